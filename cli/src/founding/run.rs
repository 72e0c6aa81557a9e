//! Runs the founding commands, and prints their reports.
//!
//! A command first runs its checks. It then writes the folder of manifests, applies it through the backend, waits for
//! the operator, and writes the file to send to the other agency.

use std::fs::File;
use std::io::{IsTerminal, Read, stdin};
use std::path::Path;
use std::sync::Arc;

use althing_planner::governance::{AgencyRole, Decision, DecisionError};
use althing_planner::manifest::FILE_BYTES_MAX;
use althing_planner::name::{AgencyName, GroupName};
use anyhow::{Context, bail, ensure};
use clap::Args;

use super::accept::Acceptance;
use super::args::{AcceptArgs, AdmitArgs, Command, INVITATION_LIFETIME, InitArgs, InviteArgs, JoinArgs};
use super::folder::{DRAFT, INVITED, name_of};
use super::init::{self, FIRST_GROUP};
use super::letter::{ChangeNumbers, Invitation, Letter, Welcome};
use super::session::{NotApplied, Report, Session, Workspace};
use super::view::View;
use super::{accept, admit, founders, invite, join, members, tolerance};
use crate::backend::Backend;
use crate::phrase::{GroupPhrase, PHRASE_FILE, Phrase};
use crate::status::{Platform, Review};
use crate::terminal::output::{self, Format};
use crate::vote;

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
    match command {
        // The digits alone go to standard output, for scripts.
        Command::Phrase { .. } => {
            report.notes.iter().for_each(output::note);
            output::text(&format!("{}\n", report.phrase.as_deref().unwrap_or_default()))
        }
        Command::Join { .. } => report.print(Format::Table, "Your agency's phrase"),
        _ => report.print(Format::Table, "The group's phrase"),
    }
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
    let workspace = Workspace::new(Arc::clone(backend), command.common());
    let mut session = workspace.session();
    let done = match command {
        Command::Init { args, .. } => Box::pin(session.init(args)).await,
        Command::Invite { args, .. } => Box::pin(session.invite(args)).await,
        Command::Join { args, .. } => Box::pin(session.join(args)).await,
        Command::Admit { args, .. } => Box::pin(session.admit(args)).await,
        Command::Accept { args, .. } => Box::pin(session.accept(args, confirmed)).await,
        Command::Phrase { group, .. } => Box::pin(session.phrase(group.as_deref())).await,
    };
    let (report, done) = session.finish(done);
    done.map(|()| report)
}

fn read_letter(path: &Path) -> anyhow::Result<Letter> {
    let mut bytes = vec![];
    let read = File::open(path).and_then(|file| file.take(FILE_BYTES_MAX as u64 + 1).read_to_end(&mut bytes));
    read.with_context(|| format!("read {}", path.display()))?;
    Letter::read(&String::from_utf8_lossy(&bytes)).with_context(|| path.display().to_string())
}

impl Session<'_> {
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
                role: AgencyRole::Member,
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
        invite::check(&view, &args.agencies, args.role, &group)?;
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
            let invitation = invite::invitation(&view, agency, args.role, &terms, args.expires_in)?;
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
        let is_running = args.phrase.is_some() || args.agency.is_some();
        let newcomer = admission.agencies.first().filter(|_| is_running);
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
        self.until(certificates).await?;
        // The vote comes before the welcome, because it may make the group's first block, which the phrase then covers.
        let role = admission.role;
        let noted = self.report.notes.len();
        let changes = Box::pin(self.propose_admission(group, name, role, args.allow_more)).await?;
        let votes = std::mem::take(&mut self.report.next);
        let recorded = self.recorded(group).await?;
        let has_blocks = self.has_blocks(group).await;
        let ready = |view: &View| {
            let request = (role, changes.clone());
            admit::joining_welcome(view, group, &recorded, has_blocks, request, certificates(view)?)
        };
        let (view, (welcome, notes)) = self.until(ready).await?;
        if args.agency.is_none() {
            self.report.notes.insert(noted, format!("{name} has its certificate."));
        }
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
        self.report.next.extend(votes);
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
            && welcome.terms.is_founding()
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
            let is_return = is_new && accept::knows_chain(&view, group);
            Box::pin(self.await_nodes(&welcome, is_return)).await?
        };
        let status = self.status_command(&view);
        self.next("you", format!("commit the folder, back up your keys, and see {status}"));
        Ok(())
    }

    /// Waits for the nodes of an agency that has accepted the welcome to a running group, and reports what is left to do.
    /// `is_return` says whether they have been in that group before.
    async fn await_nodes(&mut self, welcome: &Welcome, is_return: bool) -> anyhow::Result<View> {
        let group = &welcome.terms.group;
        let view = self.until_running(None).await?;
        let own = view.own_agency()?.0;
        let mut is_admitted = accept::knows_chain(&view, group) && members::has_node(&view, group, own);
        for member in welcome.terms.running.iter().flat_map(|it| it.members.keys()) {
            is_admitted |= member == own;
            if !view.known.agencies.contains_key(member) {
                self.note(format!(
                    "warning: the welcome lacks the keys and addresses of the member {member}. Have {} run `admit` again and accept the \
                     new file, or get them from {member} with `bundle import`.",
                    welcome.from
                ));
            }
        }
        if is_admitted {
            self.note(format!("Your nodes run, and you have been admitted to {group}."));
        } else {
            let role = welcome.role.with_article();
            self.note(format!(
                "Your nodes run. They fetch {group} as soon as its members have admitted you as {role}."
            ));
            self.next(
                format!("each agency with a seat that has not voted, after you have read out {PHRASE_FILE}"),
                format!("[kubectl] althing vote ID --phrase \"PHRASE OF {own}\", with the id from `approvals`"),
            );
        }
        if is_return {
            let approvals = self.backend.platform().command(&view.known.namespace, "approvals");
            self.next(
                "you, when your nodes have caught up",
                format!("{approvals}, and vote on the proposals that have passed without you"),
            );
        }
        Ok(view)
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

    /// Waits until this namespace has computed the genesis of `group`. Unless `no_wait` is set, then waits until all
    /// founders have signed it and the group runs.
    async fn await_founders(&mut self, group: &GroupName, no_wait: bool) -> anyhow::Result<View> {
        self.until_running(None).await?;
        let is_computed = |view: &View| {
            // While another founder's signature of an earlier welcome stands, the status has no hash.
            if !view.awaits_founders(group) {
                view.genesis_hash(group.as_str())?;
            }
            Ok(())
        };
        let (view, ()) = self.until(is_computed).await?;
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

    /// Opens the proposal that admits an agency with all its Nodes. If that is not possible yet, says who opens it and when.
    /// Returns the numbers of the changes that the agency is to request.
    async fn propose_admission(
        &mut self,
        group: &GroupName,
        agency: &AgencyName,
        role: AgencyRole,
        allow_more: bool,
    ) -> anyhow::Result<ChangeNumbers> {
        let decision = Decision::Admit(agency.clone(), role);
        let observed = self.view_with_status().await.ok();
        let reviewed = observed.as_ref().and_then(|(view, status)| {
            let state = status.groups.iter().find(|it| it.name.as_ref() == Some(group))?;
            Some((view, status, Review::of(status, state)?))
        });
        // The welcome is still of use, because the agency can start its nodes meanwhile.
        let Some((view, status, review)) = reviewed else {
            let program = self.backend.platform().program();
            self.note(format!(
                "warning: no proposal to {decision} was opened, because none of your nodes reports the state of {group}."
            ));
            self.next(
                "you",
                format!("correct what `{program} doctor` reports, and repeat this command"),
            );
            return Ok(ChangeNumbers::default());
        };
        let chain = review.state();
        let changes = admit::change_numbers(view, chain, agency, role);
        let nodes = status.owners.nodes_of(agency.as_str()).collect();
        let approval = match decision.proposal(chain, status.directory(), &nodes) {
            Err(DecisionError::NothingToChange) => return Ok(changes),
            proposal => review.proposal(proposal?),
        };
        vote::check_share(&approval, allow_more || approval.declared)?;
        let Some(own) = approval.may_withdraw.iter().chain(&approval.may_vote).next().cloned() else {
            self.next(
                format!("one agency with a seat, after {agency} has accepted"),
                format!("import the bundle of {agency} with its phrase, and vote on what `approvals` then lists"),
            );
            return Ok(changes);
        };
        let own_accounts = status.index.own.iter().filter_map(|it| status.index.accounts.get(it));
        if chain.weight_of(&own_accounts.copied().collect()) < chain.required_weight() {
            return self.propose(view, status, vec![approval], &own).await.map(|()| changes);
        }
        // A seat for an agency that never starts its nodes could keep the group from passing anything again.
        self.note(format!(
            "Your vote alone decides, so the proposal waits until {agency} has accepted."
        ));
        let more = if allow_more { " --allow-more" } else { "" };
        let words = format!("vote {} --as {own}{more}", approval.id);
        self.next("you, after that", self.command(view, &words));
        self.report.proposals.push(approval);
        Ok(changes)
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
    let (verb, role) = if terms.is_founding() {
        ("found", String::new())
    } else {
        ("join", format!(" as {}", invitation.role.with_article()))
    };
    format!(
        "{from} invites {to} to {verb} {} of {} (a consortium with chainId {}, {:?} edition){role}, until {expires}.",
        terms.group, terms.consortium, terms.chain_id, terms.cryptography
    )
}
