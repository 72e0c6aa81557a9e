//! `althing-node verify-store`: checks the stores of a node beside its running process. It claims nothing and writes nothing.

mod report;
mod rules;

use std::io::Write;
use std::sync::Arc;
use std::time::Duration;

use althing_crypto::Suite;
use althing_ledger::copy::{StoreReader, is_whole};
use althing_ledger::storage::{Column, Lane, StorageError};
use althing_ledger::{Progress, Verdict, Verification};
use althing_types::config::NodeConfig;
use althing_types::{GroupId, NodeId};
use anyhow::{Context, ensure};
use clap::Args;
use crossbeam_channel::{RecvTimeoutError, bounded};
use parking_lot::Mutex;

use self::report::Report;
use self::rules::Rules;
use crate::files::NodeFiles;
use crate::one_line::one_line;

/// The interval of lines about progress. They also keep a connection of `kubectl althing` from looking dead.
const PROGRESS: Duration = Duration::from_secs(5);

#[derive(Debug, Args)]
pub(crate) struct Options {
    /// The group's number [default: each group that has a store]
    #[arg(long, value_name = "NUMBER")]
    group: Option<u32>,
    /// Print one JSON document
    #[arg(long)]
    json: bool,
}

/// Prints a report, and returns whether all stores are intact.
pub(crate) fn run(files: &NodeFiles, options: &Options) -> anyhow::Result<bool> {
    let config = files.config()?;
    let suite = crate::app::suite_of(config.chain.cryptography);
    let node = Node {
        own: NodeId::new(files.key(&config, &*suite)?.public_key()),
        files,
        config,
        suite,
    };
    let mut groups = files.group_ids(&node.config)?;
    groups.retain(|group| options.group.is_none_or(|wanted| wanted == group.get()));
    let mut reports = Vec::new();
    for group in groups {
        let verdict = node.verify(group).map_err(|error| one_line(&error));
        reports.extend(verdict.transpose().map(|verdict| Report::new(group, verdict)));
    }
    let which = options.group.map_or_else(String::new, |group| format!(" {group}"));
    ensure!(!reports.is_empty(), "this node has no group{which} with a store");
    let text = if options.json {
        serde_json::to_string_pretty(&reports)? + "\n"
    } else {
        reports.iter().map(Report::text).collect()
    };
    std::io::stdout().write_all(text.as_bytes())?;
    Ok(reports.iter().all(|report| report.intact))
}

struct Node<'a> {
    files: &'a NodeFiles,
    config: NodeConfig,
    suite: Arc<dyn Suite>,
    own: NodeId,
}

impl Node<'_> {
    /// None for a group without a store.
    fn verify(&self, group: GroupId) -> anyhow::Result<Option<Verdict>> {
        let found = self.files.group(&self.config, group)?;
        let connection = &found.config.store.connection;
        if connection.is_empty() {
            return Ok(None);
        }
        let store = althing_store::connect(&self.files.base().join(connection), self.own, group)?;
        let owner = store.owner(Lane::Blocks)?;
        owner.context("the store is empty; check the connection, or start the node")?;
        let reader = StoreReader::new(store);
        let is_whole = is_whole(&reader)?;
        ensure!(
            is_whole,
            "the ledger is still moving into the store, or has moved out; `status` shows which"
        );
        let rules = Rules {
            suite: &*self.suite,
            genesis: &found.genesis,
            installed: self.files.recovery(&self.config, group),
            crossed: None.into(),
        };
        let verdict = with_progress(group, |progress| {
            let verification = Verification {
                store: &reader,
                genesis: &found.genesis,
                node: self.own,
                hash: self.suite.hash_fn(),
                rules: &rules,
                progress,
            };
            verification.run()
        });
        Ok(Some(verdict?))
    }
}

/// Writes the latest progress of `check` to standard error at intervals.
fn with_progress(
    group: GroupId,
    check: impl FnOnce(&dyn Fn(Progress)) -> Result<Verdict, StorageError>,
) -> Result<Verdict, StorageError> {
    let latest = Mutex::new(Progress::Rows {
        column: Column::Meta,
        done: 0,
    });
    let (running, ended) = bounded::<()>(0);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            while ended.recv_timeout(PROGRESS) == Err(RecvTimeoutError::Timeout) {
                let line = match *latest.lock() {
                    Progress::Block { height, head } => format!("block {height} of {head}"),
                    Progress::Rows { column, done } => format!("{done} rows compared, now in {}", column.name()),
                };
                // The reader is gone, and in a pod nothing else would end this process.
                if writeln!(std::io::stderr(), "group {group}: {line}").is_err() {
                    std::process::exit(1);
                }
            }
        });
        let _running = running;
        check(&|progress| *latest.lock() = progress)
    })
}
