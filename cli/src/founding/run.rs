//! Runs the founding commands, and prints their reports.
//!
//! A command first runs its checks. It then writes the folder of manifests, applies it through the backend, waits for
//! the operator, and writes the file to send to the other agency.

use std::fs::File;
use std::io::{IsTerminal, Read, stdin};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use althing_planner::manifest::FILE_BYTES_MAX;
use althing_planner::name::{AgencyName, GroupName};
use anyhow::{Context, bail, ensure};
use clap::Args;

use super::accept::Acceptance;
use super::args::{AcceptArgs, AdmitArgs, ApproveArgs, Command, INVITATION_LIFETIME, InitArgs, InviteArgs, JoinArgs};
use super::folder::{DRAFT, INVITED, name_of};
use super::init::{self, FIRST_GROUP};
use super::letter::{Invitation, Letter, Welcome};
use super::session::{NotApplied, POLL_INTERVAL, Report, Session};
use super::view::View;
use super::{accept, admit, approve, founders, invite, join, members, tolerance};
use crate::backend::Backend;
use crate::phrase::{GroupPhrase, Phrase};
use crate::status::{Approval, Platform, StatusClient, render};
use crate::terminal::output::{self, Format};
use crate::terminal::paint::Painter;
use crate::terminal::wrap::{WIDTH, wrap};
use crate::{describe_error, vote};

/// The name of the file in the manifest folder that keeps an invited agency's own phrase.
const PHRASE_FILE: &str = "phrase.txt";

/// Runs a consortium set-up command (such as `init` or `join`), and prints its report with the next steps. Returns true
/// on success; every failure is an error.
pub async fn run<P: Args>(backend: &Arc<dyn Backend>, command: &Command<P>, format: Format) -> anyhow::Result<bool> {
    let mut report = Box::pin(carry_out(backend, command, None)).await?;
    if format == Format::Json {
        return output::json(&report).map(|()| true);
    }
    if report.unconfirmed && stdin().is_terminal() {
        report.next.clear();
        print(command, &report)?;
        ensure!(
            output::ask("Has every founder in this list confirmed on the call that it sees this same phrase?")?,
            "you have not accepted the group, and nothing was changed. Repeat this command when all founders have the newest welcome and \
             see the same phrase; docs/guides/found.md says what to do if they do not"
        );
        let phrase = report.phrase.as_deref().map(str::parse).transpose()?;
        report = Box::pin(carry_out(backend, command, phrase)).await?;
    }
    print(command, &report).map(|()| true)
}

fn print<P: Args>(command: &Command<P>, report: &Report) -> anyhow::Result<()> {
    let label = match command {
        // The digits alone go to standard output, for scripts.
        Command::Phrase { .. } => {
            report.notes.iter().for_each(output::note);
            return output::text(&format!("{}\n", report.phrase.as_deref().unwrap_or_default()));
        }
        Command::Join { .. } => "Your agency's phrase",
        _ => "The group's phrase",
    };
    let written: Vec<_> = report.written.iter().map(|it| it.display().to_string()).collect();
    let written = (!written.is_empty()).then(|| format!("Written, for Git: {}", written.join(", ")));
    let notes = written.iter().chain(&report.notes).flat_map(|note| wrap(note, WIDTH));
    let phrase = report.phrase.iter().map(|it| format!("{label}:\n  {it}"));
    // Not wrapped, so that a command can be copied.
    let next = report.next.iter().map(|it| format!("Next, {it}"));
    let groups = render::endpoint_table(&report.groups, Painter::for_stdout());
    let groups = (!groups.is_empty()).then(|| format!("\n{}", groups.trim_end()));
    let lines = notes.chain(phrase).chain(groups).chain([String::new()]).chain(next);
    output::text(&lines.map(|line| line + "\n").collect::<String>())
}

/// Runs a consortium set-up command (such as `init` or `join`), and returns its report without printing it. `confirmed`
/// is the phrase that the user of `accept` has confirmed at its prompt.
///
/// # Errors
///
/// Fails if a check refuses the input, if the manifests cannot be written or applied, or if a wait exceeds `--timeout`.
pub async fn carry_out<P: Args>(
    backend: &Arc<dyn Backend>,
    command: &Command<P>,
    confirmed: Option<GroupPhrase>,
) -> anyhow::Result<Report> {
    let common = command.common();
    let dir = common.folder(backend.source());
    let mut session = Session {
        backend,
        dir: &dir,
        applies: !common.no_apply,
        timeout: Duration::from_secs(common.timeout),
        senders: vec![],
        report: Report::default(),
    };
    let done = match command {
        Command::Init { args, .. } => Box::pin(session.init(args)).await,
        Command::Invite { args, .. } => Box::pin(session.invite(args)).await,
        Command::Join { args, .. } => Box::pin(session.join(args)).await,
        Command::Admit { args, .. } => Box::pin(session.admit(args)).await,
        Command::Accept { args, .. } => Box::pin(session.accept(args, confirmed)).await,
        Command::Phrase { group, .. } => Box::pin(session.phrase(group.as_deref())).await,
        Command::Approve { args, .. } => Box::pin(session.approve(args)).await,
    };
    if let Err(error) = done {
        let NotApplied(why) = error.downcast()?;
        session.note(format!("The rest waits until the manifests are applied: {why}."));
        session.next(
            "you",
            format!("have {} applied, and repeat this command", dir.display()),
        );
    }
    Ok(session.report)
}

fn read_letter(path: &Path) -> anyhow::Result<Letter> {
    let mut bytes = vec![];
    let read = File::open(path).and_then(|file| file.take(FILE_BYTES_MAX as u64 + 1).read_to_end(&mut bytes));
    read.with_context(|| format!("read {}", path.display()))?;
    Letter::read(&String::from_utf8_lossy(&bytes)).with_context(|| path.display().to_string())
}

impl Session<'_> {
    /// Adds a note on how the `requests` of a new `agency` change what single agencies can do to a running group.
    async fn note_tolerance(&mut self, view: &View, agency: &AgencyName, requests: &approve::Requests) {
        let client = StatusClient::new(Arc::clone(self.backend));
        let status = Box::pin(client.fetch()).await.ok();
        self.report
            .notes
            .extend(tolerance::after_joining(view, status.as_ref(), agency, requests));
    }

    async fn init(&mut self, args: &InitArgs) -> anyhow::Result<()> {
        let view = self.view().await?;
        let mut random = [0; 4];
        getrandom::fill(&mut random).map_err(|error| anyhow::anyhow!("draw a chain id: {error}"))?;
        let chain_id = 100_000 + i64::from(u32::from_be_bytes(random) % 900_000);
        let folder = init::init(
            &view,
            args,
            (self.backend.platform(), self.backend.first_port()),
            chain_id,
        )?;
        let group = folder.get("Group", FIRST_GROUP).is_ok().then_some(FIRST_GROUP);
        self.commit(&view, folder, group.is_some()).await?;
        let view = self.until_running(group).await?;
        if group.is_some() {
            self.note(format!("{FIRST_GROUP} runs."));
            self.note_endpoints().await;
            self.report.notes.extend(tolerance::at_start(&view, FIRST_GROUP));
            self.next("you", self.status_command(&view));
            self.next("you, to add another company", self.command(&view, "invite AGENCY"));
        } else {
            self.note(format!(
                "{FIRST_GROUP} waits for its other founders. Until you admit them, you can edit its terms in {FIRST_GROUP}.{DRAFT}."
            ));
            if args.invite.is_empty() {
                self.next("you", self.command(&view, "invite AGENCY..."));
                return Ok(());
            }
            let invite = InviteArgs {
                agencies: args.invite.clone(),
                group: None,
                expires_in: crate::lifetime::parse(INVITATION_LIFETIME).map_err(anyhow::Error::msg)?,
                out: None,
            };
            Box::pin(self.invite(&invite)).await?;
        }
        Ok(())
    }

    async fn invite(&mut self, args: &InviteArgs) -> anyhow::Result<()> {
        ensure!(
            args.out.is_none() || args.agencies.len() == 1,
            "--out names one file, so invite one agency at a time, or leave it out"
        );
        let outbox = |it: &AgencyName| self.outbox(args.out.as_deref(), it.as_str(), "invitation");
        let paths = args.agencies.iter().map(outbox).collect::<anyhow::Result<Vec<_>>>()?;
        // The invitation must name a member that has joined a moment ago.
        self.backend.catch_up().await?;
        let view = self.view().await?;
        invite::registrar(&view)?;
        let group = invite::chosen_group(&view, args.group.as_deref())?;
        invite::check(&view, &args.agencies, &group)?;
        let mut recorded = None;
        if view.may_have_started(&group) {
            self.until(|view| view.genesis_hash(group.as_str()).map(drop)).await?;
            recorded = Some(self.recorded(&group).await?);
        }
        self.senders = view.known.agencies.keys().cloned().collect();
        let (view, terms) = self
            .until(|view| invite::terms(view, &group, recorded.as_ref()))
            .await?;
        if let Some(recorded) = &recorded {
            members::check_spec(&view, &terms, recorded)?;
        }
        for (agency, path) in args.agencies.iter().zip(paths) {
            let invitation = invite::invitation(&view, agency, &terms, args.expires_in)?;
            self.note(describe(&invitation));
            let letter = Letter::Invitation(Box::new(invitation));
            self.keep(&view, format!("{agency}.{INVITED}"), letter.to_text()?)?;
            let file = self.send(&letter, path)?;
            self.next(agency, format!("[kubectl] althing join {file} --advertise HOST"));
        }
        self.report.notes.extend(view.address_notes());
        Ok(())
    }

    async fn join(&mut self, args: &JoinArgs) -> anyhow::Result<()> {
        let invitation = match read_letter(&args.file)? {
            Letter::Invitation(it) => it,
            other => return Err(other.misplaced()),
        };
        let out = self.outbox(args.out.as_deref(), invitation.to.as_str(), "application")?;
        let view = self.view().await?;
        let ground = (self.backend.platform(), self.backend.first_port());
        let folder = join::join(&view, &invitation, args, ground)?;
        self.note(describe(&invitation));
        self.commit(&view, folder, false).await?;
        let (view, application) = self.until(|view| join::application(view, &invitation)).await?;
        self.report.notes.extend(view.address_notes());
        let asked = view.own_nodes().len();
        if asked > usize::from(invitation.nodes) {
            self.note(format!(
                "warning: you have {asked} nodes, and the invitation suggests {}. The other agencies may not agree to so many sealers.",
                invitation.nodes
            ));
        }
        let (name, agency) = view.own_agency()?;
        let phrase = Phrase::of(name.as_str(), agency)?;
        self.keep(&view, PHRASE_FILE.to_owned(), format!("{phrase}\n"))?;
        let file = self.send(&Letter::Application(application), out)?;
        let admit = if invitation.terms.is_founding() {
            format!("[kubectl] althing admit {file}, with the other founders' applications")
        } else {
            self.report.phrase = Some(phrase.to_string());
            self.next("you", format!("call {}, and read out your phrase", invitation.from));
            format!("[kubectl] althing admit {file} --phrase \"PHRASE OF {name}\"")
        };
        self.next(&invitation.from, admit);
        Ok(())
    }

    async fn admit(&mut self, args: &AdmitArgs) -> anyhow::Result<()> {
        let read = |path| match read_letter(path)? {
            Letter::Application(it) => Ok(it),
            other => Err(other.misplaced().context(path.display().to_string())),
        };
        let applications = args
            .files
            .iter()
            .map(|it| read(it))
            .collect::<anyhow::Result<Vec<_>>>()?;
        self.backend.catch_up().await?;
        let view = self.view().await?;
        let admission = admit::admit(&view, &applications, args)?;
        let group = &admission.group;
        let newcomer = admission.agencies.first().filter(|_| args.phrase.is_some());
        let subject = newcomer.map_or(group.as_str(), AgencyName::as_str);
        let out = self.outbox(args.out.as_deref(), subject, "welcome")?;
        self.replace(&view, &admission.obsolete, None, admission.folder).await?;
        for name in &args.without {
            self.note(format!(
                "{name} is no longer a founder, and a certificate that it had is revoked."
            ));
        }
        if !admission.obsolete.is_empty() {
            self.note(format!(
                "Earlier welcomes are void. All founders must accept the new one, for {group}."
            ));
        }
        if admission.agencies.is_empty() {
            let words = if admission.silent.is_empty() {
                self.note(format!("{group} has no other founder now."));
                "invite AGENCY..."
            } else {
                self.note(format!("Still invited: {}.", admit::list(&admission.silent)));
                "admit APPLICATION..."
            };
            self.next("you", self.command(&view, words));
            return Ok(());
        }
        let certificates = |view: &View| admit::certificates(view, &admission.agencies);
        let Some(name) = newcomer else {
            let ready = |view: &View| admit::founding_welcome(view, group, certificates(view)?);
            let (view, (welcome, phrase)) = self.until(ready).await?;
            self.keep(&view, founders::PHRASE_FILE.to_owned(), format!("{phrase}\n"))?;
            self.report.phrase = Some(phrase.to_string());
            self.note(describe_founders(&welcome));
            let file = self.send(&Letter::Welcome(Box::new(welcome)), out)?;
            self.next(
                "every founder, including you, during one conference call",
                format!("[kubectl] althing accept {file}"),
            );
            return Ok(());
        };
        self.senders = view.known.agencies.keys().cloned().collect();
        let recorded = self.recorded(group).await?;
        let has_blocks = self.has_blocks(group).await;
        let ready = |view: &View| admit::joining_welcome(view, group, &recorded, has_blocks, certificates(view)?);
        let (view, (welcome, notes)) = self.until(ready).await?;
        self.note(format!("{name} has its certificate."));
        self.report.notes.extend(notes);
        self.report.notes.extend(members::doubts(&view, group));
        let file = self.send(&Letter::Welcome(Box::new(welcome)), out)?;
        self.next(
            format!("the other members, when {name} calls"),
            format!("read out what `[kubectl] althing phrase --group {group}` shows"),
        );
        self.next(
            name,
            format!("[kubectl] althing accept {file} --phrase \"PHRASE OF {group}\""),
        );
        self.next("you, after that", self.command(&view, &format!("approve {name}")));
        Ok(())
    }

    async fn accept(&mut self, args: &AcceptArgs, confirmed: Option<GroupPhrase>) -> anyhow::Result<()> {
        let welcome = match read_letter(&args.file)? {
            Letter::Welcome(it) => it,
            other => return Err(other.misplaced()),
        };
        let view = self.view().await?;
        let group = &welcome.terms.group;
        let acceptance = accept::accept(&view, &welcome)?;
        let is_new = acceptance.folder != view.folder;
        let given = args.phrase.clone().or(confirmed);
        if is_new && given.is_none() && welcome.terms.is_founding() {
            return self.show_founding(&view, &welcome, acceptance, &args.file);
        }
        if is_new || given.is_some() {
            check_phrase(&welcome, given.as_ref(), &acceptance.phrase)?;
        }
        let is_reused = is_new && welcome.terms.is_founding() && self.backend.genesis(group).await.is_ok();
        let running = is_reused.then(|| self.backend.inventory()).transpose()?;
        let mut run = running.iter().flat_map(|it| &it.running).flat_map(|it| &it.groups);
        ensure!(
            view.applied.groups.contains_key(group) || run.all(|(_, name)| name != group),
            "your nodes run a group {group} that has no manifest; restore its manifest, or found the new group in another namespace"
        );
        let is_on_cluster = self.backend.platform() == Platform::Cluster;
        if is_new
            && is_on_cluster
            && view
                .known
                .groups
                .keys()
                .any(|it| it != group && view.may_have_started(it))
        {
            let restart = self.backend.platform().command(&view.known.namespace, "restart NODE");
            self.next("you, so that each node leaves the earlier group", restart);
        }
        let reused = is_reused.then_some(group);
        self.replace(&view, &acceptance.obsolete, reused, acceptance.folder)
            .await?;
        let view = if welcome.terms.is_founding() {
            Box::pin(self.await_founders(group, args.no_wait)).await?
        } else {
            let view = self.until_running(None).await?;
            for member in welcome.terms.running.iter().flat_map(|it| it.members.keys()) {
                if !view.known.agencies.contains_key(member) {
                    self.note(format!(
                        "warning: the welcome lacks the keys and addresses of the member {member}. Have {} run `admit` again and accept the \
                         new file, or get them from {member} with `bundle import`.",
                        welcome.from
                    ));
                }
            }
            self.note(format!("Your nodes run, and wait to be voted into {group}."));
            let approve = format!(
                "[kubectl] althing approve {0} --phrase \"PHRASE OF {0}\"",
                view.own_agency()?.0
            );
            self.next(
                format!("each agency with a seat, after you have read out {PHRASE_FILE}"),
                approve,
            );
            view
        };
        let status = self.status_command(&view);
        self.next("you", format!("commit the folder, back up your keys, and see {status}"));
        Ok(())
    }

    /// Reports the terms and the phrase of a new group, for the founders' call.
    fn show_founding(
        &mut self,
        view: &View,
        welcome: &Welcome,
        acceptance: Acceptance,
        file: &Path,
    ) -> anyhow::Result<()> {
        let group = &welcome.terms.group;
        let accepted = view.without(&acceptance.obsolete)?.with(acceptance.folder)?;
        self.note(describe_founders(welcome));
        self.report
            .notes
            .extend(tolerance::founding_terms(&accepted, group.as_str()));
        self.report.phrase = Some(acceptance.phrase.to_string());
        self.report.unconfirmed = true;
        self.next(
            "all founders",
            "compare this phrase in one conference call; nothing has been changed yet",
        );
        let words = format!("accept {} --phrase \"PHRASE OF {group}\"", file.display());
        self.next("you, when every founder has confirmed it", self.command(view, &words));
        Ok(())
    }

    /// Waits until this namespace has signed the genesis of `group`. Unless `no_wait` is set, then waits until the other
    /// founders have signed it too and the group runs.
    async fn await_founders(&mut self, group: &GroupName, no_wait: bool) -> anyhow::Result<View> {
        self.until_running(None).await?;
        let (view, ()) = self.until(|view| view.genesis_hash(group.as_str()).map(drop)).await?;
        if no_wait {
            self.note(format!("You have accepted {group}. It starts when all founders have."));
            return Ok(view);
        }
        let confirmed = self.until(|view| {
            if view.awaits_founders(group) {
                view.check_ready("Group", group.as_str())?;
            }
            Ok(())
        });
        let (view, ()) = confirmed.await.map_err(|error| {
            if error.is::<NotApplied>() {
                return error;
            }
            error.context(format!(
                "you have accepted {group}, which starts by itself when all founders have. If one never does, the registrar drops it \
                 with `admit --without AGENCY`"
            ))
        })?;
        self.commit(&view, view.folder.clone(), true).await?;
        let view = self.until_running(Some(group.as_str())).await?;
        self.note(format!("{group} runs."));
        self.note_endpoints().await;
        self.report.notes.extend(tolerance::at_start(&view, group.as_str()));
        Ok(view)
    }

    async fn phrase(&mut self, group: Option<&str>) -> anyhow::Result<()> {
        self.backend.catch_up().await?;
        let view = self.view().await?;
        let group = invite::chosen_group(&view, group)?;
        ensure!(
            view.may_have_started(&group),
            "{group} has not started; its founders see its phrase when they run `accept`"
        );
        let recorded = self.recorded(&group).await?;
        self.senders = view.known.agencies.keys().cloned().collect();
        let has_blocks = self.has_blocks(&group).await;
        let (view, (phrase, summary)) = self
            .until(|view| members::own_phrase(view, &group, &recorded, has_blocks))
            .await?;
        self.note(format!("the phrase of {group} covers: {summary}"));
        self.report.notes.extend(members::doubts(&view, &group));
        self.report.phrase = Some(phrase.to_string());
        Ok(())
    }

    async fn approve(&mut self, args: &ApproveArgs) -> anyhow::Result<()> {
        self.view().await?.consortium()?;
        self.senders = vec![args.agency.clone()];
        let (view, asked) = self.until(|view| approve::asked(view, args)).await?;
        let (folder, requests) = approve::approve(&view, &asked, args)?;
        let members = requests
            .members
            .iter()
            .map(|it| format!("{} of {} as {:?}", it.node, args.agency, it.role));
        let seat = requests
            .seat
            .map(|it| format!("a seat of weight {} for {}", it.weight, args.agency));
        let declared: Vec<_> = members.chain(seat).collect();
        if !declared.is_empty() {
            self.note(format!("You declare in {}: {}.", requests.group, declared.join(", ")));
            self.note_tolerance(&view.with(folder.clone())?, &args.agency, &requests)
                .await;
        }
        self.commit(&view, folder, false).await?;
        let (view, ()) = self
            .until(|view| approve::check_accepted(view, args, &requests))
            .await?;
        let mut missing = Box::pin(self.vote(&args.agency, &requests)).await?;
        missing.sort();
        missing.dedup();
        if missing.is_empty() {
            self.note("The votes have passed. A node begins to seal once it has caught up.".to_owned());
            self.next("you", self.status_command(&view));
        } else {
            let approve = format!("[kubectl] althing approve {0} --phrase \"PHRASE OF {0}\"", args.agency);
            self.next(missing.join(", "), approve);
        }
        Ok(())
    }

    /// Casts the outstanding votes of this namespace's agencies for a new agency's requested node roles and committee
    /// seat. Returns the names of the committee members that have yet to vote.
    async fn vote(&self, agency: &AgencyName, requests: &approve::Requests) -> anyhow::Result<Vec<String>> {
        let client = StatusClient::new(Arc::clone(self.backend));
        let started = Instant::now();
        let is_asked = |it: &&Approval| {
            let is_subject =
                it.subject == agency.as_str() || requests.members.iter().any(|member| member.node == it.subject);
            it.group.as_str() == requests.group && it.declared && is_subject
        };
        loop {
            let status = client.fetch().await?;
            let is_it = |name: &GroupName| name.as_str() == requests.group;
            let group = status.groups.iter().find(|it| it.name.as_ref().is_some_and(is_it));
            let open = || status.approvals.iter().filter(is_asked);
            let why = match open().find_map(|it| Some((it, it.may_vote.first()?))) {
                _ if group.is_none_or(|it| it.chain.is_none()) => {
                    format!("no node gives the state of {}", requests.group)
                }
                None => return Ok(open().flat_map(|it| it.missing.clone()).collect()),
                // The operator may cast the same vote at this moment, so after a failure the state is read again.
                Some((approval, voter)) => {
                    match vote::cast(&client, &status, approval, &vote::Voter::agency(&status, voter)?, false).await {
                        Ok(_) if started.elapsed() < self.timeout => continue,
                        Ok(_) => format!("the time ran out after the vote on {}", approval.subject),
                        Err(error) => describe_error(&error),
                    }
                }
            };
            if started.elapsed() >= self.timeout {
                bail!("the votes are not cast: {why}; repeat this command to continue");
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}

/// Fails unless the phrase that the user has `given` is the `expected` one of the welcome. The message does not show the
/// phrase of a running group, because a copy of it would verify nothing.
fn check_phrase(welcome: &Welcome, given: Option<&GroupPhrase>, expected: &GroupPhrase) -> anyhow::Result<()> {
    if given == Some(expected) {
        return Ok(());
    }
    let Welcome { from, terms, .. } = welcome;
    let Some(running) = &terms.running else {
        bail!(
            "the welcome does not have this phrase, so the founders have different files. Check that everybody has the newest file of \
             {from}. If so, one was forged, and nobody must accept"
        );
    };
    let summary = running.summary(terms.trusted())?;
    ensure!(
        given.is_some(),
        "call the members other than {from}, have them read out what `althing phrase --group {}` shows, and give that to --phrase. The \
         welcome has: {summary}",
        terms.group
    );
    bail!(
        "the welcome does not have this phrase. Compare this with what the member sees: {summary}. If the group has changed since, {from} \
         runs `admit` again. If one side lacks a member, a chain certificate or a revocation, it must add that first. If the members \
         agree with each other and nothing has changed, the welcome is forged"
    )
}

fn describe_founders(welcome: &Welcome) -> String {
    let agencies = welcome.objects.iter().filter(|it| it["kind"] == "Agency");
    let names: Vec<_> = agencies.map(name_of).collect();
    format!("The founders of {} are {}.", welcome.terms.group, names.join(", "))
}

fn describe(invitation: &Invitation) -> String {
    let Invitation { from, to, expires, .. } = invitation;
    let terms = &invitation.terms;
    let verb = if terms.is_founding() { "found" } else { "join" };
    format!(
        "{from} invites {to} to {verb} {} of {} (chain id {}, {:?} edition), until {expires}.",
        terms.group, terms.consortium, terms.chain_id, terms.cryptography
    )
}
