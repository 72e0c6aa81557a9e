//! The commands that `althing` and `kubectl althing` share, and their dispatcher.

use std::fmt::Debug;
use std::io::{IsTerminal, stdout};
use std::sync::Arc;
use std::time::Duration;

use clap::{Args, Subcommand};

use crate::backend::Backend;
use crate::status::{NamespaceStatus, NodeHealth, StatusClient, render};
use crate::terminal::output::{self, Format};
use crate::terminal::paint::Painter;
use crate::{
    ExitStatus, app, backup, bridge, describe_error, doctor, fisco_console, founding, link, lock_out, members, proof,
    recover, state, store, token, vote,
};

/// The pause between two queries of `status --watch`.
const WATCH_INTERVAL: Duration = Duration::from_secs(1);

/// The parts in which `althing` and `kubectl althing` differ: the options that a program adds to the shared commands,
/// and how it opens backends from those options.
#[allow(async_fn_in_trait, reason = "a program runs its one command on one thread")]
pub trait Program: Sized {
    /// The additional options of the commands that edit a folder of manifests, such as `init`, `expel` and `vote`.
    type FoundingOptions: Args + Debug;
    /// The additional options of `approvals`.
    type VoteOptions: Args + Debug;
    /// The additional options of commands that run the `althing-node` executable.
    type NodeOptions: Args + Debug;

    /// Opens the one namespace that a command acts in. It may be empty only for the commands that found or join a
    /// consortium ([`Selection::Founding`]).
    async fn open(&self, selection: Selection<'_, Self>) -> anyhow::Result<Arc<dyn Backend>>;

    /// Opens every namespace that `status` and `doctor` report on. `status --watch` calls this repeatedly.
    async fn open_all(&self) -> anyhow::Result<Vec<StatusClient>>;

    /// Prints the warnings that accompany `status` to standard error. Returns false if the statuses are known to be outdated.
    async fn print_warnings(&self, statuses: &[NamespaceStatus], format: Format) -> anyhow::Result<bool>;

    /// Returns what `doctor` prints if it has found no nodes, or an error if the user has probably selected the wrong namespace.
    fn without_nodes(&self) -> anyhow::Result<String>;
}

/// The program-specific options of the running command, from which `Program::open` determines the namespace to open.
pub enum Selection<'a, P: Program> {
    /// The command has no such options.
    Namespace,
    Founding(&'a founding::Common<P::FoundingOptions>),
    Vote(&'a P::VoteOptions),
    Node(&'a P::NodeOptions),
}

// A doc comment here would replace the description of the program in its help.
#[derive(Debug, Subcommand)]
pub enum Command<P: Program> {
    #[command(flatten)]
    Founding(founding::Command<P::FoundingOptions>),
    /// Show the nodes and groups, with their health, URLs and chain ids
    Status {
        /// Keep running, and show the status again whenever it changes
        #[arg(short, long)]
        watch: bool,
        /// Also show each node's view, nodeID, addresses and program
        #[arg(long)]
        wide: bool,
    },
    /// Find problems, and show their root causes and remedies
    Doctor {
        /// Show only the findings about this object, such as node-0 or group/main [default: all]
        #[arg(value_name = "[KIND/]NAME")]
        object: Option<String>,
    },
    /// List the proposals that are open to a vote
    Approvals(P::VoteOptions),
    /// Adopt a proposal into your manifests, and vote for it
    ///
    /// A proposal that admits an agency needs the phrase of that agency. For a proposal that has passed already, the command
    /// only updates your manifests.
    Vote {
        #[command(flatten)]
        args: vote::VoteArgs,
        #[command(flatten)]
        common: founding::Common<P::FoundingOptions>,
    },
    #[command(flatten)]
    Members(members::Command<P::FoundingOptions>),
    /// Restart a group that has permanently lost its quorum
    ///
    /// The command creates, signs or checks the recovery document, which then goes into spec.recovery of the Group.
    Recover(recover::RecoverArgs),
    /// Replace an agency's keys after a break-in, and list what needs its partners
    ///
    /// The command revokes the agency's client keys and tokens, voids its earlier votes, and starts the replacement of its CA key.
    LockOut {
        #[command(flatten)]
        args: lock_out::LockOutArgs,
        #[command(flatten)]
        common: founding::Common<P::FoundingOptions>,
    },
    /// Run the commands of FISCO's console
    #[command(after_help = fisco_console::ABOUT)]
    Console(fisco_console::ConsoleArgs),
    /// Admit an application to a closed group
    #[command(subcommand)]
    App(app::Command<P::FoundingOptions>),
    /// Issue and revoke bearer tokens for applications
    #[command(subcommand)]
    Token(token::Command<P::FoundingOptions>),
    /// Prove a transaction to somebody who has no node, or check such a proof
    #[command(subcommand)]
    Proof(proof::Command),
    /// Exchange messages with another group, also of another consortium
    #[command(subcommand)]
    Link(link::Command<P::FoundingOptions>),
    /// Move the state of another chain or group into a new group
    #[command(subcommand)]
    State(state::Command),
    /// Back up, list, verify and restore the nodes' ledgers
    Backup {
        #[command(subcommand)]
        args: backup::Command,
        #[command(flatten)]
        options: P::NodeOptions,
    },
    /// Check the external databases that hold the nodes' ledgers
    Store {
        #[command(subcommand)]
        args: store::Command,
        #[command(flatten)]
        options: P::NodeOptions,
    },
    /// Deploy and use a token bridge to another chain
    Bridge(bridge::Options),
}

impl<P: Program> Command<P> {
    /// Runs the command, and prints its result in `format`.
    pub async fn run(&self, program: &P, format: Format) -> anyhow::Result<ExitStatus> {
        let open = |selection| Box::pin(program.open(selection));
        let is_success = match self {
            Self::Founding(command) => {
                founding::run(&open(Selection::Founding(command.common())).await?, command, format).await
            }
            Self::Status { watch, wide } => show_status(program, *watch, *wide, format).await,
            Self::Doctor { object } => diagnose(program, object.as_deref(), format).await,
            Self::Approvals(options) => {
                vote::show(&StatusClient::new(open(Selection::Vote(options)).await?), format).await
            }
            Self::Vote { args, common } => {
                let client = StatusClient::new(open(Selection::Namespace).await?);
                let editor = open(Selection::Founding(common)).await;
                let workspace = editor.map(|backend| founding::Workspace::new(backend, common));
                Box::pin(vote::run(&client, &workspace, args, format)).await
            }
            Self::Members(command) => {
                Box::pin(members::run(
                    &open(Selection::Founding(command.common())).await?,
                    command,
                    format,
                ))
                .await
            }
            Self::Recover(args) => recover::run(&*open(Selection::Namespace).await?, args, format).await,
            Self::LockOut { args, common } => {
                Box::pin(lock_out::run(
                    open(Selection::Founding(common)).await?,
                    args,
                    common,
                    format,
                ))
                .await
            }
            Self::Console(args) => {
                return fisco_console::run(open(Selection::Namespace).await?, args, format).await;
            }
            Self::App(app::Command::Admit { args, common }) => {
                let workspace = async {
                    Ok(founding::Workspace::new(
                        open(Selection::Founding(common)).await?,
                        common,
                    ))
                };
                Box::pin(app::admit(open(Selection::Namespace).await?, workspace, args, format)).await
            }
            Self::Token(token::Command::Create(args)) => {
                token::create(&*open(Selection::Namespace).await?, args, format).await
            }
            Self::Token(token::Command::Revoke { args, common }) => {
                token::revoke(&*open(Selection::Founding(common)).await?, args, common, format).await
            }
            Self::Proof(proof::Command::Verify(args)) => proof::verify(args, format),
            Self::Proof(proof::Command::Get(args)) => {
                Box::pin(proof::get(open(Selection::Namespace).await?, args, format)).await
            }
            Self::Proof(proof::Command::Genesis(args)) => {
                Box::pin(proof::genesis(open(Selection::Namespace).await?, args, format)).await
            }
            Self::Proof(proof::Command::Checkpoint(args)) => {
                Box::pin(proof::checkpoint(open(Selection::Namespace).await?, args, format)).await
            }
            Self::Link(link::Command::Offer(args)) => {
                Box::pin(link::offer(open(Selection::Namespace).await?, args, format)).await
            }
            Self::Link(link::Command::Open { args, common }) => {
                Box::pin(link::open(
                    open(Selection::Founding(common)).await?,
                    args,
                    common,
                    format,
                ))
                .await
            }
            Self::Link(link::Command::Close { args, common }) => {
                Box::pin(link::close(
                    open(Selection::Founding(common)).await?,
                    args,
                    common,
                    format,
                ))
                .await
            }
            Self::Link(link::Command::Account(args)) => Box::pin(link::account(args, format)).await,
            Self::Link(link::Command::Relay(args)) => Box::pin(link::relay(args)).await,
            Self::State(state::Command::Convert(args)) => state::convert(args, format).await,
            Self::State(state::Command::Export(args)) => {
                state::export(&*open(Selection::Namespace).await?, args, format).await
            }
            Self::State(state::Command::Load(args)) => {
                state::load(&*open(Selection::Namespace).await?, args, format).await
            }
            Self::Backup { args, options } => {
                Box::pin(backup::run(&*open(Selection::Node(options)).await?, args, format)).await
            }
            Self::Store {
                args: store::Command::Verify(args),
                options,
            } => store::verify(&*open(Selection::Node(options)).await?, args, format).await,
            Self::Bridge(args) => Box::pin(bridge::run(open(Selection::Namespace).await?, args, format)).await,
        };
        is_success.map(ExitStatus::from)
    }
}

/// Prints the status, and returns whether everything is healthy. With `watch`, prints every change until the output is closed.
async fn show_status(program: &impl Program, watch: bool, wide: bool, format: Format) -> anyhow::Result<bool> {
    let fetch = async || StatusClient::fetch_all(&program.open_all().await?).await;
    let text_of = |statuses: &[NamespaceStatus]| match format {
        Format::Json => render::json(statuses),
        Format::Table => Ok(render::tables(statuses, wide, Painter::for_stdout())),
    };
    let redraws = watch && stdout().is_terminal();
    let show = |separator: &str, text: &str| {
        if redraws {
            output::clear_screen()?;
        }
        output::is_read(&format!("{}{text}", if redraws { "" } else { separator }))
    };
    let statuses = fetch().await?;
    let mut shown = text_of(&statuses)?;
    show("", &shown)?;
    let is_current = program.print_warnings(&statuses, format).await?;
    if !watch {
        return Ok(is_current && statuses.iter().all(NamespaceStatus::is_healthy));
    }
    loop {
        tokio::time::sleep(WATCH_INTERVAL).await;
        let text = fetch().await.and_then(|it| text_of(&it));
        // A failure may be temporary, as when the API server restarts.
        let text = text.unwrap_or_else(|error| describe_error(&error) + "\n");
        if text != shown && !show("\n", &text)? {
            return Ok(true);
        }
        shown = text;
    }
}

/// Prints the findings of `doctor`, or only those about `object`. Returns false if one of them is a problem.
async fn diagnose(program: &impl Program, object: Option<&str>, format: Format) -> anyhow::Result<bool> {
    let mut namespaces = vec![];
    for client in program.open_all().await? {
        let observation = client.observe().await?;
        let mut status = NamespaceStatus::of(&observation);
        let mut findings = doctor::examine(client.backend(), &observation, &status).await?;
        findings.extend(doctor::hsm::test_keys(client.backend(), &observation, &status).await);
        status.findings = findings;
        namespaces.push(status);
    }
    let examined = match (render::own_nodes(&namespaces).count(), object) {
        (0, _) => return doctor::show(&namespaces, object, &program.without_nodes()?, format),
        (_, Some(object)) => object.to_owned(),
        (1, None) => "1 node".to_owned(),
        (nodes, None) => format!("{nodes} nodes"),
    };
    let suspended = render::own_nodes(&namespaces).filter(|it| it.state == NodeHealth::Suspended);
    let suspended: String = suspended
        .map(|it| format!("\n{} is stopped on request (suspended)", it.name))
        .collect();
    let otherwise = format!("{examined} examined; nothing is wrong{suspended}");
    doctor::show(&namespaces, object, &otherwise, format)
}
