//! Runs the founding commands and performs their input and output.
//!
//! A command first runs its checks. It then writes the folder of manifests, applies it through the backend, waits for
//! the operator, and writes the file to send to the other agency.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use althing_planner::manifest::FILE_BYTES_MAX;
use althing_planner::name::{AgencyName, GroupName};
use anyhow::{Context, bail, ensure};
use clap::Args;
use jiff::Timestamp;
use serde::Serialize;

use super::args::{AcceptArgs, AdmitArgs, ApproveArgs, Command, InitArgs, InviteArgs, JoinArgs};
use super::folder::{DRAFT, Folder, INVITED, name_of};
use super::init::{self, FIRST_GROUP};
use super::letter::{Invitation, Letter};
use super::view::View;
use super::{applicant, approve, registrar, tolerance};
use crate::backend::Backend;
use crate::phrase::Phrase;
use crate::status::{Approval, Platform, StatusClient, render};
use crate::terminal::output::{self, Format};
use crate::terminal::paint::Painter;
use crate::terminal::progress::Progress;
use crate::terminal::wrap::{WIDTH, wrap};
use crate::yaml_text::documents;
use crate::{describe_error, vote};

const POLL_INTERVAL: Duration = Duration::from_millis(300);
/// The name of the file in the manifest folder that keeps the agency's verification phrase (key fingerprint), for
/// telephone calls with agencies that join later.
const PHRASE_FILE: &str = "phrase.txt";

/// The result of a consortium set-up command (such as `init` or `join`): the files that it wrote, and what the user
/// should do next.
#[derive(Debug, Default, Serialize)]
pub struct Report {
    /// The files in the manifest folder that the command created or changed.
    written: Vec<PathBuf>,
    notes: Vec<String>,
    /// The URL and chain id of each group, once the command has started the groups.
    groups: Vec<render::Endpoint>,
    /// The file that the user must send to the other agency, if the command wrote one.
    send: Option<PathBuf>,
    /// The verification phrase (key fingerprint) that the user must read out to the other agency, if any.
    phrase: Option<String>,
    /// The next steps, each with the agency that takes it.
    next: Vec<String>,
}

/// The error that ends a command run with `--no-apply` when it cannot continue until somebody else has applied the
/// manifests. The text says what is pending.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct NotApplied(String);

struct Session<'a> {
    backend: &'a Arc<dyn Backend>,
    dir: &'a Path,
    applies: bool,
    timeout: Duration,
    /// The agencies whose public manifests, relayed by peer nodes, the command needs to read.
    senders: Vec<AgencyName>,
    report: Report,
}

/// Runs a consortium set-up command (such as `init` or `join`), and prints its report with the next steps. Returns true
/// on success; every failure is an error.
pub async fn run<P: Args>(backend: &Arc<dyn Backend>, command: &Command<P>, format: Format) -> anyhow::Result<bool> {
    let report = Box::pin(carry_out(backend, command)).await?;
    if format == Format::Json {
        return output::json(&report).map(|()| true);
    }
    let written: Vec<_> = report.written.iter().map(|it| it.display().to_string()).collect();
    let written = (!written.is_empty()).then(|| format!("Written, for Git: {}", written.join(", ")));
    let notes = written.iter().chain(&report.notes).flat_map(|note| wrap(note, WIDTH));
    let label = match command {
        Command::Join { .. } => "Your application phrase, for the registrar only",
        _ => "Your phrase",
    };
    let phrase = report.phrase.iter().map(|it| format!("{label}: {it}"));
    // Not wrapped, so that a command can be copied.
    let next = report.next.iter().map(|it| format!("Next, {it}"));
    let groups = render::endpoint_table(&report.groups, Painter::for_stdout());
    let groups = (!groups.is_empty()).then(|| format!("\n{}", groups.trim_end()));
    let lines = notes.chain(phrase).chain(groups).chain([String::new()]).chain(next);
    output::text(&lines.map(|line| line + "\n").collect::<String>()).map(|()| true)
}

/// Runs a consortium set-up command (such as `init` or `join`), and returns its report without printing it.
///
/// # Errors
///
/// Fails if a check refuses the input, if the manifests cannot be written or applied, or if a wait exceeds `--timeout`.
pub async fn carry_out<P: Args>(backend: &Arc<dyn Backend>, command: &Command<P>) -> anyhow::Result<Report> {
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
        Command::Accept { args, .. } => Box::pin(session.accept(args)).await,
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
    fn note(&mut self, text: String) {
        self.report.notes.push(text);
    }

    fn next(&mut self, who: impl std::fmt::Display, what: impl std::fmt::Display) {
        self.report.next.push(format!("{who}: {what}"));
    }

    /// Adds a note on how the `requests` of a new `agency` change what single agencies can do to a running group.
    async fn note_tolerance(&mut self, view: &View, agency: &AgencyName, requests: &approve::Requests) {
        let client = StatusClient::new(Arc::clone(self.backend));
        let status = Box::pin(client.fetch()).await.ok();
        self.report
            .notes
            .extend(tolerance::after_joining(view, status.as_ref(), agency, requests));
    }

    async fn view(&self) -> anyhow::Result<View> {
        let applied = self.backend.applied().await?;
        let folder = Folder::load(self.dir, applied.namespace.clone())?;
        let mut received = vec![];
        for agency in &self.senders {
            let text = self.backend.received(agency).await?.unwrap_or_default();
            received.extend(documents(&text).into_iter().map(|(_, object)| object));
        }
        View::new(folder, applied, received, Timestamp::now())
    }

    /// Validates the edited manifest folder, writes it to disk, and applies it unless `--no-apply` was given. With
    /// `until_blocks`, applying on this machine also waits for the groups' first blocks.
    async fn commit(&mut self, view: &View, folder: Folder, until_blocks: bool) -> anyhow::Result<()> {
        let edited = view.with(folder)?;
        self.report.written.extend(edited.folder.save(&view.folder, self.dir)?);
        if self.applies {
            self.backend
                .apply(self.dir, &edited.objects_to_apply(), until_blocks)
                .await?;
        }
        Ok(())
    }

    /// Polls the namespace until `ready` succeeds, and returns the last view with the result. The error from `ready` is
    /// shown as the reason for waiting.
    ///
    /// Fails after the timeout, or with `NotApplied` after the first attempt if `--no-apply` was given.
    async fn until<T>(&self, ready: impl Fn(&View) -> anyhow::Result<T>) -> anyhow::Result<(View, T)> {
        let started = Instant::now();
        let mut progress = Progress::new();
        let found = loop {
            let view = self.view().await?;
            let why = match ready(&view) {
                Ok(found) => break Ok((view, found)),
                Err(error) => [vec![describe_error(&error)], view.stalled()].concat().join("; "),
            };
            if !self.applies {
                break Err(NotApplied(why).into());
            }
            if started.elapsed() >= self.timeout {
                let seconds = self.timeout.as_secs();
                let program = self.backend.platform().program();
                break Err(anyhow::anyhow!(
                    "timed out after {seconds} s: {why}. `{program} doctor` may say why; repeat this command to continue"
                ));
            }
            progress.waiting_since(started, &format!("waiting: {why}"));
            tokio::time::sleep(POLL_INTERVAL).await;
            self.backend.catch_up().await?;
        };
        progress.finish();
        found
    }

    /// Waits until this namespace's Agency is `Ready`. On a cluster, also waits for the local Nodes, and for `group` to
    /// have a quorum if one is given.
    async fn until_running(&self, group: Option<&str>) -> anyhow::Result<View> {
        let is_cluster = self.backend.platform() == Platform::Cluster;
        let running = self.until(|view| {
            view.check_ready("Agency", view.own_agency()?.0.as_str())?;
            if is_cluster {
                view.own_nodes()
                    .iter()
                    .try_for_each(|it| view.check_ready("Node", it.as_str()))?;
                group.iter().try_for_each(|it| view.check_ready("Group", it))?;
            }
            Ok(())
        });
        Ok(running.await?.0)
    }

    /// Returns the path for the file to send to the other agency: `given`, or else `AGENCY-KIND.yaml`. Fails if the
    /// path is in the manifest folder, where the file would be mistaken for a manifest.
    fn outbox(&self, given: Option<&Path>, agency: &AgencyName, kind: &str) -> anyhow::Result<PathBuf> {
        let path = given.map_or_else(|| format!("{agency}-{kind}.yaml").into(), Path::to_owned);
        let full = |path: &Path| path.canonicalize().or_else(|_| std::path::absolute(path));
        ensure!(
            std::path::absolute(&path)?.parent().map(full).transpose()? != Some(full(self.dir)?),
            "{} would be written into the folder of manifests; give --out a file outside {}",
            path.display(),
            self.dir.display()
        );
        Ok(path)
    }

    /// Writes `letter` to `path`, and adds sending it to the user's next steps. Returns the file name, for use in the
    /// command suggested to the recipient.
    fn send(&mut self, letter: &Letter, path: PathBuf) -> anyhow::Result<String> {
        fs::write(&path, letter.to_text()?).with_context(|| format!("write {}", path.display()))?;
        let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        self.next(
            "you",
            format!("send {} to {}, by any channel", path.display(), letter.route().1),
        );
        self.report.send = Some(path);
        Ok(name)
    }

    /// Adds the agency's verification phrase (key fingerprint) to the report and to `folder`, and saves the folder with
    /// all its changes.
    fn keep_phrase(&mut self, view: &View, mut folder: Folder, phrase: &Phrase) -> anyhow::Result<()> {
        folder.files.insert(PHRASE_FILE.to_owned(), format!("{phrase}\n"));
        self.report.written.extend(folder.save(&view.folder, self.dir)?);
        self.report.phrase = Some(phrase.to_string());
        Ok(())
    }

    /// Formats a command line to suggest to the user: the program's name, `words`, and the options for this namespace
    /// and folder.
    fn command(&self, view: &View, words: &str) -> String {
        let words = format!("{words} -f {}", self.dir.display());
        self.backend.platform().command(&view.known.namespace, &words)
    }

    fn status_command(&self, view: &View) -> String {
        self.backend.platform().command(&view.known.namespace, "status")
    }

    /// Adds the URL and chain id of each running group to the report. They are left out if the nodes cannot be queried.
    async fn note_endpoints(&mut self) {
        let client = StatusClient::new(Arc::clone(self.backend));
        let statuses = Vec::from_iter(Box::pin(client.fetch()).await);
        self.report.groups = render::endpoints(&statuses);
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
                "{FIRST_GROUP} waits for a second founder. Until you invite one, you can edit its terms in {FIRST_GROUP}.{DRAFT}. \
                 With equal shares, either founder alone will be able to stop the group."
            ));
            self.next("you", self.command(&view, "invite AGENCY"));
        }
        Ok(())
    }

    async fn invite(&mut self, args: &InviteArgs) -> anyhow::Result<()> {
        let out = self.outbox(args.out.as_deref(), &args.agency, "invitation")?;
        // The invitation must name a member that has joined a moment ago.
        self.backend.catch_up().await?;
        let view = self.view().await?;
        let group = registrar::check_invite(&view, args)?;
        self.senders = view.known.agencies.into_keys().collect();
        let (view, invitation) = self.until(|view| registrar::invitation(view, args, &group)).await?;
        self.note(terms(&invitation));
        self.report.notes.extend(view.address_notes());
        let letter = Letter::Invitation(Box::new(invitation));
        let mut folder = view.folder.clone();
        folder
            .files
            .insert(format!("{}.{INVITED}", args.agency), letter.to_text()?);
        self.keep_phrase(&view, folder, &registrar::phrase(&view)?)?;
        let file = self.send(&letter, out)?;
        self.next(&args.agency, format!("[kubectl] althing join {file} --advertise HOST"));
        Ok(())
    }

    async fn join(&mut self, args: &JoinArgs) -> anyhow::Result<()> {
        let invitation = match read_letter(&args.file)? {
            Letter::Invitation(it) => it,
            other => return Err(other.misplaced()),
        };
        let out = self.outbox(args.out.as_deref(), &invitation.to, "application")?;
        let view = self.view().await?;
        let folder = applicant::join(
            &view,
            &invitation,
            args,
            (self.backend.platform(), self.backend.first_port()),
        )?;
        self.note(terms(&invitation));
        if invitation.terms.is_founding() {
            let group = invitation.terms.group.as_str();
            self.report
                .notes
                .extend(tolerance::founding_terms(&view.with(folder.clone())?, group));
            self.note(format!(
                "Your application signs this genesis, which is in {group}.yaml. Send it only if you agree. An address that you \
                 do not know could belong to anybody."
            ));
        }
        self.commit(&view, folder, false).await?;
        let (view, application) = self.until(|view| applicant::application(view, &invitation)).await?;
        self.report.notes.extend(view.address_notes());
        let asked = view.own_nodes().len();
        let allowed = applicant::nodes_allowed(&invitation);
        if asked > allowed {
            self.note(format!(
                "warning: you have {asked} nodes, and a member has only {allowed}. That member may have to pass --allow-more to admit or \
                 approve you."
            ));
        }
        let (name, agency) = view.own_agency()?;
        let own = Phrase::of(name.as_str(), agency, &[])?;
        let answer = own.answering(application.invitation);
        let mut folder = view.folder.clone();
        folder
            .files
            .insert(registrar::APPLICATION_PHRASE_FILE.to_owned(), format!("{answer}\n"));
        self.keep_phrase(&view, folder, &own)?;
        // Report the application's phrase instead, because that is the one that `admit` expects.
        self.report.phrase = Some(answer.to_string());
        let file = self.send(&Letter::Application(application), out)?;
        // The members' phrases are not shown, because giving `accept` a copy of them would verify nothing.
        for (member, _) in applicant::phrases_of_members(&view, &invitation.from)? {
            let yours = if member == invitation.from { &answer } else { &own };
            self.next(
                format!("you and {member}"),
                format!(
                    "read out your phrases by telephone; yours for them is {yours}, and you need theirs for `accept`"
                ),
            );
        }
        self.next(
            &invitation.from,
            format!("[kubectl] althing admit {file} --phrase \"APPLICATION PHRASE OF {name}\""),
        );
        Ok(())
    }

    async fn admit(&mut self, args: &AdmitArgs) -> anyhow::Result<()> {
        let application = match read_letter(&args.file)? {
            Letter::Application(it) => it,
            other => return Err(other.misplaced()),
        };
        let name = &application.from;
        let out = self.outbox(args.out.as_deref(), name, "welcome")?;
        let view = self.view().await?;
        let (folder, invitation) = registrar::admit(&view, &application, args)?;
        self.commit(&view, folder, false).await?;
        let (view, welcome) = self.until(|view| registrar::welcome(view, &invitation)).await?;
        self.note(format!("{name} has its certificate."));
        let group = invitation.terms.group.as_str();
        if invitation.terms.is_founding() {
            self.report.notes.extend(tolerance::at_start(&view, group));
        } else if let Some(requests) = approve::Requests::declared(&view, name.as_str(), group) {
            self.note_tolerance(&view, name, &requests).await;
        }
        self.report.phrase = Some(registrar::phrase(&view)?.to_string());
        let file = self.send(&Letter::Welcome(welcome), out)?;
        let members = invitation.objects.iter().filter(|it| it["kind"] == "Agency");
        let phrases = applicant::phrase_options(members.map(name_of));
        self.next(name, format!("[kubectl] althing accept {file} {phrases}"));
        if !invitation.terms.is_founding() {
            self.next("you, after that", self.command(&view, &format!("approve {name}")));
        }
        Ok(())
    }

    async fn accept(&mut self, args: &AcceptArgs) -> anyhow::Result<()> {
        let welcome = match read_letter(&args.file)? {
            Letter::Welcome(it) => it,
            other => return Err(other.misplaced()),
        };
        let view = self.view().await?;
        let group = &welcome.group;
        let folder = applicant::accept(&view, &welcome, &args.phrases)?;
        let is_founder = is_founder(&view, group);
        self.commit(&view, folder, is_founder).await?;
        let view = self.until_running(is_founder.then_some(group.as_str())).await?;
        if is_founder {
            self.note(format!("{group} runs."));
            self.note_endpoints().await;
            self.report
                .notes
                .extend(tolerance::founding_terms(&view, group.as_str()));
        } else {
            self.note(format!("Your nodes run, and wait to be voted into {group}."));
            self.report.phrase = Some(Phrase::of(welcome.to.as_str(), view.own_agency()?.1, &[])?.to_string());
            let approve = format!("[kubectl] althing approve {0} --phrase \"PHRASE OF {0}\"", welcome.to);
            self.next("each agency with a seat", approve);
        }
        self.next(
            "you",
            format!(
                "commit the folder, back up your keys, and see {}",
                self.status_command(&view)
            ),
        );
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

fn is_founder(view: &View, group: &GroupName) -> bool {
    let mut sealers = view
        .known
        .groups
        .get(group)
        .into_iter()
        .flat_map(|it| &it.spec.genesis.sealers);
    sealers.any(|sealer| view.own_nodes().iter().any(|it| it.as_str() == sealer))
}

fn terms(invitation: &Invitation) -> String {
    let Invitation { from, to, expires, .. } = invitation;
    let terms = &invitation.terms;
    let verb = if terms.is_founding() { "found" } else { "join" };
    format!(
        "{from} invites {to} to {verb} {} of {} (chain id {}, {:?} edition), until {expires}.",
        terms.group, terms.consortium, terms.chain_id, terms.cryptography
    )
}
