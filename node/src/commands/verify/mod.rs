//! The subcommand `althing-node verify-store`. It rebuilds each ledger from its external database in a temporary
//! folder, and compares the rows. It never writes to the database, so it can run while the node does.

mod report;

use std::io::Write;
use std::path::PathBuf;
use std::sync::Arc;

use althing_crypto::Suite;
use althing_ledger::storage::Lane;
use althing_ledger::store::{Comparison, StoreReader, Verdict, is_whole};
use althing_ledger::{Ledger, OpenError};
use althing_replica::folder::{LEDGER, SCRATCH};
use althing_replica::join::{JoinError, Joiner, Scope, StoredLedger};
use althing_types::config::NodeConfig;
use althing_types::{GroupId, NodeId};
use anyhow::{Context, ensure};
use clap::Args;

use self::report::Report;
use crate::commands::scratch::{ProgressLines, Scratch, require_confirmed};
use crate::files::NodeFiles;
use crate::group::environment;
use crate::os::clock::Clock;

#[derive(Debug, Args)]
pub(crate) struct Options {
    /// The group's number [default: each group that has an external database]
    #[arg(long, value_name = "NUMBER")]
    group: Option<u32>,
    /// The folder in which the scratch folder is made [default: that of the group's data]
    #[arg(long, value_name = "FOLDER")]
    scratch: Option<PathBuf>,
    /// Print one JSON document
    #[arg(long)]
    json: bool,
}

/// Verifies the external database of each selected group and prints a report. Returns whether all are intact.
pub(crate) fn run(files: &NodeFiles, options: &Options) -> anyhow::Result<bool> {
    let config = files.config()?;
    let suite = crate::app::suite_of(config.chain.cryptography);
    let node = Node {
        own: files.own_id(&config, &*suite)?,
        files,
        config,
        suite,
    };
    let mut groups = files.group_ids(&node.config)?;
    groups.retain(|group| options.group.is_none_or(|wanted| wanted == group.get()));
    let mut reports = Vec::new();
    for group in groups {
        let verdict = node.verify(group, options.scratch.as_ref());
        reports.extend(verdict.transpose().map(|verdict| Report::new(group, verdict)));
    }
    let which = options.group.map_or_else(String::new, |group| format!(" {group}"));
    ensure!(
        !reports.is_empty(),
        "this node has no group{which} with an external database"
    );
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
    /// Verifies one group's external database, or returns `None` if the group has none.
    fn verify(&self, group: GroupId, scratch: Option<&PathBuf>) -> anyhow::Result<Option<Verdict>> {
        let spec = self.files.group_spec(&self.config, group, self.own, &*self.suite)?;
        let connection = &spec.config.store.connection;
        if connection.is_empty() {
            return Ok(None);
        }
        let store = althing_store::connect(&self.files.base().join(connection), self.own, group)?;
        let owner = store.owner(Lane::Blocks)?;
        owner.context("the database is empty; check the connection, or start the node")?;
        let reader = StoreReader::new(store);
        let is_whole = is_whole(&reader)?;
        ensure!(
            is_whole,
            "the ledger is still moving into the database, or has moved out; `status` shows which"
        );
        let stored = match Ledger::open_reader(Arc::new(reader), &spec.genesis, self.own, Arc::clone(&self.suite)) {
            Err(OpenError::Damaged { source, .. }) => return Err(JoinError::refused(source).into()),
            opened => opened?,
        };
        let engines = crate::encryption::engines(self.files, &self.config, &self.suite)?;
        let env = environment(&spec, &self.suite, engines, Clock::start());
        let scratch = Scratch::create(&spec, scratch)?;
        let lines = ProgressLines::new(group, Some(&scratch));
        let joiner = Joiner {
            spec: &spec,
            env: &env,
            source: &StoredLedger {
                ledger: stored.clone(),
                scratch: None,
            },
            scope: Scope::Audit,
            topic_salt: Some(stored.topic_salt()),
            progress: &|progress| lines.show(progress),
            stopped: &lines.stopped,
        };
        let open = |name| Ledger::open_folder(&scratch.path.join(name), env.engines.select(&spec.config));
        let last = stored.head().height;
        let comparison = Arc::new(Comparison::new(stored, open(LEDGER)?, joiner.first_state(last)?)?);
        let built = joiner.build(last, comparison.clone(), &*open(SCRATCH)?)?;
        require_confirmed(&spec, &built, "the database")?;
        Ok(Some(comparison.finish(&built, &|rows| {
            lines.show(format_args!("{rows} rows are compared"))
        })?))
    }
}
