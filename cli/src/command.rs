//! The commands that `althing` and `kubectl althing` share, and their dispatcher.

use std::fmt::Debug;
use std::io::{IsTerminal, stdout};
use std::sync::Arc;
use std::time::Duration;

use clap::{Args, Subcommand};

use crate::backend::Backend;
use crate::status::{NamespaceStatus, StatusClient, render};
use crate::terminal::output::{self, Format};
use crate::terminal::paint::Painter;
use crate::{ExitStatus, bridge, console, describe_error, doctor, founding, recover, state, store, token, vote};

/// The pause between two queries of `status --watch`.
const WATCH_INTERVAL: Duration = Duration::from_secs(1);

/// The parts in which `althing` and `kubectl althing` differ: the options that a program adds to the shared commands,
/// and how it opens backends from those options.
#[allow(async_fn_in_trait, reason = "a program runs its one command on one thread")]
pub trait Program: Sized {
    /// The additional options of `recover`, `console`, `token create`, `state` and `bridge`.
    type NamespaceOptions: Args + Debug;
    /// The additional options of `init`, the invitation commands and `token revoke`.
    type FoundingOptions: Args + Debug;
    /// The additional options of `approvals` and `vote`.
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
    Namespace(&'a P::NamespaceOptions),
    Founding(&'a founding::Common<P::FoundingOptions>),
    Vote(&'a P::VoteOptions),
    Node(&'a P::NodeOptions),
}

// A doc comment here would replace the description of the program in its help.
#[derive(Debug, Subcommand)]
pub enum Command<P: Program> {
    #[command(flatten)]
    Founding(founding::Command<P::FoundingOptions>),
    /// Show each node and group: state, height, leader, and whether a failure would stop it
    Status {
        /// Keep running, and show the status again whenever it changes
        #[arg(short, long)]
        watch: bool,
        /// Also show each node's view, nodeID, addresses and program
        #[arg(long)]
        wide: bool,
    },
    /// Diagnose problems and suggest fixes
    Doctor,
    /// List the changes that can be voted on, with their votes and effects
    Approvals(P::VoteOptions),
    /// Vote for a change as one of your agencies
    Vote {
        #[command(flatten)]
        args: vote::VoteArgs,
        #[command(flatten)]
        options: P::VoteOptions,
    },
    /// Create, sign or check the recovery document of a group that has permanently lost its quorum
    Recover {
        #[command(flatten)]
        args: recover::RecoverArgs,
        #[command(flatten)]
        options: P::NamespaceOptions,
    },
    /// Query nodes, vote and administer groups with the commands of FISCO's console
    #[command(after_help = console::ABOUT)]
    Console {
        #[command(flatten)]
        args: console::ConsoleArgs,
        #[command(flatten)]
        options: P::NamespaceOptions,
    },
    /// Issue and revoke the bearer tokens with which applications use a group
    #[command(subcommand)]
    Token(token::Command<P::NamespaceOptions, P::FoundingOptions>),
    /// Move the state of another chain, or of a group, into a new group
    #[command(subcommand)]
    State(state::Command<P::NamespaceOptions>),
    /// Check the database servers that hold the nodes' ledgers
    Store {
        #[command(subcommand)]
        args: store::Command,
        #[command(flatten)]
        options: P::NodeOptions,
    },
    /// Deploy a token bridge, deposit, withdraw, and follow transfers
    Bridge {
        #[command(flatten)]
        args: bridge::Options,
        #[command(flatten)]
        options: P::NamespaceOptions,
    },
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
            Self::Doctor => diagnose(program, format).await,
            Self::Approvals(options) => {
                vote::show(&StatusClient::new(open(Selection::Vote(options)).await?), format).await
            }
            Self::Vote { args, options } => {
                vote::run(&StatusClient::new(open(Selection::Vote(options)).await?), args, format).await
            }
            Self::Recover { args, options } => {
                recover::run(&*open(Selection::Namespace(options)).await?, args, format).await
            }
            Self::Console { args, options } => {
                return console::run(open(Selection::Namespace(options)).await?, args, format).await;
            }
            Self::Token(token::Command::Create { args, options }) => {
                token::create(&*open(Selection::Namespace(options)).await?, args, format).await
            }
            Self::Token(token::Command::Revoke { args, common }) => {
                token::revoke(&*open(Selection::Founding(common)).await?, args, common, format).await
            }
            Self::State(state::Command::Import(args)) => state::import(args, format),
            Self::State(state::Command::Export { args, options }) => {
                state::export(&*open(Selection::Namespace(options)).await?, args, format).await
            }
            Self::State(state::Command::Load { args, options }) => {
                state::load(&*open(Selection::Namespace(options)).await?, args, format).await
            }
            Self::Store {
                args: store::Command::Verify(args),
                options,
            } => store::verify(&*open(Selection::Node(options)).await?, args, format).await,
            Self::Bridge { args, options } => {
                Box::pin(bridge::run(open(Selection::Namespace(options)).await?, args, format)).await
            }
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
    let clear = (watch && stdout().is_terminal()).then_some("\u{1b}[H\u{1b}[2J");
    let statuses = fetch().await?;
    let mut shown = text_of(&statuses)?;
    output::text(&format!("{}{shown}", clear.unwrap_or_default()))?;
    let is_current = program.print_warnings(&statuses, format).await?;
    if !watch {
        return Ok(is_current && statuses.iter().all(NamespaceStatus::is_healthy));
    }
    loop {
        tokio::time::sleep(WATCH_INTERVAL).await;
        let text = fetch().await.and_then(|it| text_of(&it));
        // A failure may be temporary, as when the API server restarts.
        let text = text.unwrap_or_else(|error| describe_error(&error) + "\n");
        if text != shown && !output::is_read(&format!("{}{text}", clear.unwrap_or("\n")))? {
            return Ok(true);
        }
        shown = text;
    }
}

/// Prints the findings of `doctor`, and returns false if one of them is a problem.
async fn diagnose(program: &impl Program, format: Format) -> anyhow::Result<bool> {
    let mut findings = vec![];
    let mut nodes = 0;
    for client in program.open_all().await? {
        let observation = client.observe().await?;
        let status = NamespaceStatus::of(&observation);
        nodes += status.own_nodes().count();
        findings.extend(doctor::examine(client.backend(), &observation, &status).await?);
        findings.extend(doctor::hsm::test_keys(client.backend(), &observation, &status).await);
    }
    let otherwise = match nodes {
        0 => program.without_nodes()?,
        _ => format!("{nodes} nodes examined; nothing is wrong"),
    };
    doctor::show(findings, &otherwise, format)
}
