//! The commands that back up and restore ledgers.
//!
//! They select the nodes, and run `althing-node backup` with each node's configuration to do the work.

use althing_planner::name::NodeName;
use althing_types::backup::{BackupStatus, Unsaved};
use althing_types::text::printable;
use anyhow::ensure;
use clap::{Args, Subcommand};
use jiff::{SignedDuration, Timestamp};

use crate::backend::Backend;
use crate::store::{Scratch, group_argument, nodes_with, run_on_nodes};
use crate::terminal::output::Format;
use crate::terminal::paint::Style;

/// The arguments that select the nodes and groups whose ledgers a backup command works on.
#[derive(Clone, Debug, Default, Args)]
pub struct Ledgers {
    /// The nodes [default: each that has backups]
    #[arg(value_name = "NODE")]
    nodes: Vec<String>,
    /// The group, by name or number [default: each group of the node]
    #[arg(long, value_name = "GROUP")]
    group: Option<String>,
}

/// The option `--from` of the commands that read backups.
#[derive(Debug, Default, Args)]
pub struct Source {
    /// Read another node's backups in the same target: its nodeID, or the first 16 digits [default: the node's own]
    #[arg(long, value_name = "NODEID")]
    from: Option<String>,
}

impl Source {
    fn argument(&self) -> Option<String> {
        self.from.as_ref().map(|id| format!("--from={id}"))
    }
}

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Back up the ledgers of running nodes to their targets, and wait until that is done
    Now {
        #[command(flatten)]
        ledgers: Ledgers,
        /// Write a full backup, and not only the new blocks
        #[arg(long)]
        full: bool,
    },
    /// List the backups of ledgers in the nodes' targets
    List {
        #[command(flatten)]
        ledgers: Ledgers,
        #[command(flatten)]
        source: Source,
    },
    /// Restore the newest backup of each ledger into a scratch folder, and check it against its last block, which the sealers signed
    Verify {
        #[command(flatten)]
        ledgers: Ledgers,
        #[command(flatten)]
        source: Source,
        #[command(flatten)]
        scratch: Scratch,
    },
    /// Replace the ledgers of stopped nodes with their backups; the former files are moved aside
    Restore(RestoreOptions),
}

/// Runs a `backup` subcommand on each selected node, and returns whether it succeeded on all of them.
///
/// # Errors
///
/// Fails if no node has a backup target, if a named node has none, or if the node's program cannot be run.
pub async fn run(backend: &dyn Backend, command: &Command, format: Format) -> anyhow::Result<bool> {
    let (ledgers, doing, action, options) = match command {
        Command::Now { ledgers, full } => (ledgers, "backing up", "now", vec![full.then(|| "--full".to_owned())]),
        Command::List { ledgers, source } => (ledgers, "listing the backups of", "list", vec![source.argument()]),
        Command::Verify {
            ledgers,
            source,
            scratch,
        } => {
            let options = vec![source.argument(), scratch.argument()?];
            (ledgers, "verifying the backups of", "verify", options)
        }
        Command::Restore(options) => return restore(backend, options, format).await,
    };
    let arguments = ledgers.arguments(backend, action, options)?;
    run_on_nodes(backend, &ledgers.select(backend)?, arguments, doing, format).await
}

impl Ledgers {
    /// Returns the argument of `--group`, if one was given.
    pub fn group(&self) -> Option<&str> {
        self.group.as_deref()
    }

    /// Returns the option that selects that group in `althing-node`. Fails if there is no such group.
    pub fn group_option(&self, backend: &dyn Backend) -> anyhow::Result<Option<String>> {
        group_argument(backend, self.group())
    }

    /// Returns the selected nodes. Fails if no node has backups, or a named node has none.
    pub fn select(&self, backend: &dyn Backend) -> anyhow::Result<Vec<NodeName>> {
        let all = nodes_with(backend, |it| it.has_backups)?;
        ensure!(
            !all.is_empty(),
            "no node has backups; spec.backup gives it a target (docs/guides/backup.md)"
        );
        if self.nodes.is_empty() {
            return Ok(all);
        }
        let find = |wanted: &String| crate::node_arg::find(wanted, "with backups", all.iter());
        self.nodes.iter().map(find).collect()
    }

    fn arguments(
        &self,
        backend: &dyn Backend,
        action: &str,
        options: Vec<Option<String>>,
    ) -> anyhow::Result<Vec<String>> {
        let group = self.group_option(backend)?;
        let words = ["backup", action].map(String::from).into_iter();
        Ok(words.chain(options.into_iter().flatten()).chain(group).collect())
    }
}

/// The arguments of `backup restore`.
#[derive(Debug, Args)]
pub struct RestoreOptions {
    /// The nodes to restore, which must be stopped
    #[arg(value_name = "NODE", required = true)]
    nodes: Vec<String>,
    /// The group, by name or number [default: each group of the node]
    #[arg(long, value_name = "GROUP")]
    group: Option<String>,
    /// The last block to restore [default: the newest in the backups]
    #[arg(long, value_name = "NUMBER", requires = "group")]
    height: Option<u64>,
    #[command(flatten)]
    source: Source,
}

/// Replaces the ledgers of stopped nodes with their backups, and returns whether all were restored.
async fn restore(backend: &dyn Backend, options: &RestoreOptions, format: Format) -> anyhow::Result<bool> {
    let ledgers = Ledgers {
        nodes: options.nodes.clone(),
        group: options.group.clone(),
    };
    let height = options.height.map(|height| format!("--height={height}"));
    let arguments = ledgers.arguments(backend, "restore", vec![options.source.argument(), height])?;
    run_on_nodes(backend, &ledgers.select(backend)?, arguments, "restoring", format).await
}

/// Describes a ledger's last successful backup, what it lacks, and any failure since, for `status`. Returns the style and a text that
/// continues a sentence beginning with "group N".
pub(crate) fn note(backup: &BackupStatus) -> (Style, String) {
    let last = backup.last_good.and_then(|it| {
        let time = Timestamp::from_second(it.taken_at.try_into().ok()?).ok()?;
        Some(format!("was backed up at {time}, to block {}", it.height))
    });
    let text = last.unwrap_or_else(|| "has recorded no backup of its present ledger".to_owned());
    let text = match backup.unsaved {
        Some(unsaved) => format!("{text}; {}", loss(unsaved, Timestamp::now())),
        None => text,
    };
    match &backup.error {
        None if backup.unsaved.is_some_and(|it| it.is_late) => (Style::Waiting, text),
        None => (Style::Plain, text),
        Some(why) => (
            Style::Waiting,
            format!("{text}; the last attempt failed: {}", printable(why)),
        ),
    }
}

/// Describes what a disaster at the time `now` would lose of a ledger.
fn loss(unsaved: Unsaved, now: Timestamp) -> String {
    let age = now.as_second().unsigned_abs().saturating_sub(unsaved.since);
    let age = SignedDuration::from_secs(age.try_into().unwrap_or(i64::MAX));
    let count = |number: u64, noun: &str| format!("{number} {noun}{}", if number == 1 { "" } else { "s" });
    format!(
        "a disaster now would lose {} with {}, up to {age:#} old",
        count(unsaved.blocks, "block"),
        count(unsaved.transactions, "transaction")
    )
}
