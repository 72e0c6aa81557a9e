//! The subcommand `althing-node backup`, which takes, lists, verifies and restores backups. `althing` and `kubectl
//! althing` run it on a node's files.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Instant;

use althing_crypto::Suite;
use althing_replica::GroupSpec;
use althing_replica::join::Scope;
use althing_types::config::NodeConfig;
use althing_types::text::shortened;
use althing_types::{GroupId, NodeId};
use anyhow::{Context, ensure};
use clap::{Args, Subcommand};
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use crate::backup::archive::{Archive, Location, Name, Unusable};
use crate::backup::restore::Restore;
use crate::backup::{date, first_block, from_block, schedule};
use crate::commands::read_only::{self, ReadOnlyNode};
use crate::commands::scratch::{ProgressLines, Scratch, require_confirmed};
use crate::files::NodeFiles;
use crate::group::environment;
use crate::os::clock::Clock;
use crate::os::one_line::one_line;

/// The number of bytes that Kubernetes keeps of a pod's termination message.
const RESULT_BYTES_MAX: usize = 4096;

#[derive(Debug, Args)]
pub(crate) struct Options {
    #[command(subcommand)]
    action: Action,
    /// The group's number [default: each group]
    #[arg(long, value_name = "NUMBER", global = true)]
    group: Option<u32>,
    /// Read the backups of another node in the same target: its ID, or the first 16 digits
    #[arg(long, value_name = "NODE", global = true)]
    from: Option<String>,
    /// Print one JSON document, on one line
    #[arg(long, global = true)]
    json: bool,
    /// Also write the report, or else the first error, to this file, within the size of a pod's termination message
    #[arg(long, value_name = "FILE", global = true)]
    result: Option<PathBuf>,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Ask the running node for a backup, and wait for it
    Now {
        #[arg(long)]
        full: bool,
    },
    /// List the full backups in the target, and how far their increments reach
    List,
    /// Restore into a scratch folder, which checks all blocks and the state against the node's checkpoint
    Verify {
        /// The folder in which the scratch folder is made [default: that of the group's data]
        #[arg(long, value_name = "FOLDER")]
        scratch: Option<PathBuf>,
        #[command(flatten)]
        serving: read_only::Options,
    },
    /// Replace the ledger of the stopped node
    Restore {
        #[arg(long)]
        height: Option<u64>,
        /// Do nothing if this time has passed; a pod may start long after it was requested
        #[arg(long, value_name = "TIME")]
        start_by: Option<jiff::Timestamp>,
    },
}

/// The result of a backup command for one group, as JSON and as lines of text.
type Report = (Value, Vec<String>);

/// Runs a backup command for each selected group and prints the results. Returns whether it succeeded for all.
pub(crate) fn run(files: &NodeFiles, options: &Options) -> anyhow::Result<bool> {
    if let Action::Restore {
        start_by: Some(limit), ..
    } = options.action
    {
        ensure!(
            jiff::Timestamp::now() <= limit,
            "nothing was restored, because the restore had to start by {limit}; check the clocks, and run it again"
        );
    }
    let config = files.config()?;
    ensure!(
        config.backup.is_set(),
        "this node has no backups; set a target in spec.backup"
    );
    let suite = crate::app::suite_of(config.chain.cryptography);
    let own = match (files.own_id(&config, &*suite), &options.action) {
        (Ok(own), _) => own,
        // The ID is then only written into a scratch ledger.
        (Err(_), Action::List | Action::Verify { .. }) if options.from.is_some() => NodeId::new([0; 64]),
        (Err(error), Action::List | Action::Verify { .. }) => {
            return Err(error).context("without a node key, --from must name the node");
        }
        (Err(error), _) => return Err(error.into()),
    };
    let read_only = match &options.action {
        Action::Verify { serving, .. } => ReadOnlyNode::new(serving, &*suite)?,
        _ => None,
    };
    let node = Node {
        own,
        read_only,
        from: options.from.as_ref(),
        files,
        config,
        suite,
    };
    let mut groups = files.group_ids(&node.config)?;
    groups.retain(|group| options.group.is_none_or(|wanted| wanted == group.get()));
    ensure!(!groups.is_empty(), "this node has no such group");
    let mut first_error = None;
    let mut report = String::new();
    let mut values = serde_json::Map::new();
    let mut out = std::io::stdout();
    for group in groups {
        let (value, lines) = node.act(group, &options.action).unwrap_or_else(|error| {
            first_error.get_or_insert_with(|| format!("group {group}: {}", one_line(&error)));
            (json!({"error": one_line(&error)}), vec![one_line(&error)])
        });
        values.insert(group.to_string(), value);
        if !options.json {
            for line in &lines {
                let line = format!("group {group}: {line}\n");
                out.write_all(line.as_bytes())?;
                report += &line;
            }
        }
    }
    if options.json {
        report = Value::Object(values).to_string();
    }
    let finish = || finish(options, &report, first_error.as_deref());
    match node.read_only.filter(|_| first_error.is_none()) {
        // The caller takes the JSON document as the sign that it can connect.
        Some(read_only) => read_only.serve(&node.config, finish)?,
        None => finish()?,
    }
    Ok(first_error.is_none())
}

/// Prints `report` if it is a JSON document, and writes the file of `--result`.
fn finish(options: &Options, report: &str, first_error: Option<&str>) -> anyhow::Result<()> {
    if options.json {
        writeln!(std::io::stdout(), "{report}")?;
    }
    if let Some(file) = &options.result {
        let text = match first_error {
            // A character has at most four bytes.
            Some(error) => shortened(error, RESULT_BYTES_MAX / 4),
            None if report.len() <= RESULT_BYTES_MAX => report.to_owned(),
            None => json!("it succeeded for every group; --group shows the details of one").to_string(),
        };
        std::fs::write(file, text).with_context(|| format!("write {}", file.display()))?;
    }
    Ok(())
}

struct Node<'a> {
    files: &'a NodeFiles,
    config: NodeConfig,
    suite: Arc<dyn Suite>,
    own: NodeId,
    from: Option<&'a String>,
    /// The node that will serve the verified ledgers, with `--serve`.
    read_only: Option<ReadOnlyNode>,
}

impl Node<'_> {
    fn act(&self, group: GroupId, action: &Action) -> anyhow::Result<Report> {
        let spec = self.files.group_spec(&self.config, group, self.own, &*self.suite)?;
        match action {
            Action::Now { full } => {
                ensure!(self.from.is_none(), "a node writes only its own backups; remove --from");
                let good = schedule::request(&spec.folder, *full)?;
                Ok((json!(good), vec![format!("backed up to block {}", good.height)]))
            }
            Action::List => list(&self.archive(&spec)?),
            Action::Verify { scratch, .. } => self.verify(&spec, Scratch::create(&spec, scratch.as_ref())?),
            Action::Restore { height, .. } => self.restore(&spec, *height, None, |restore| {
                self.require_empty_store(&spec)?;
                let restored = restore.install()?.with_context(|| none(restore.archive))?;
                let head = &restored.head;
                let lost = restored.lost.count;
                let value = json!({
                    "height": head.height, "hash": head.hash, "time": date(head.unix_ms()), "lostTransactions": lost,
                    "lostFile": (lost > 0).then_some(&restored.lost_file), "replaced": restored.replaced, "firstBlock": restored.first,
                });
                Ok((value, vec![restored.sentences()]))
            }),
        }
    }

    /// Verifies a group's backups in `scratch`, and passes the restored ledger to the read-only node, if there is one.
    fn verify(&self, spec: &GroupSpec, scratch: Scratch) -> anyhow::Result<Report> {
        let restored = GroupSpec {
            own: self.read_only.as_ref().map_or(spec.own, ReadOnlyNode::id),
            ..spec.clone()
        };
        let mut env = None;
        let report = self.restore(spec, None, Some(&scratch), |restore| {
            env = Some(restore.env.clone());
            verify(
                &Restore {
                    spec: &restored,
                    ..*restore
                },
                &scratch.path,
            )
        })?;
        if let Some((read_only, env)) = self.read_only.as_ref().zip(env) {
            read_only.add(restored, env, scratch)?;
        }
        Ok(report)
    }

    fn archive(&self, spec: &GroupSpec) -> anyhow::Result<Archive> {
        let own = Location::of(spec, self.files.base(), &self.suite);
        match self.from.cloned() {
            Some(node) => Archive::open(&Location { node, ..own }, CancellationToken::new()),
            None => Archive::to_restore(&own, &CancellationToken::new()),
        }
    }

    /// Fails if the group's external database already has a ledger. A restored ledger is uploaded at the next start,
    /// and the node never overwrites an existing one for that.
    fn require_empty_store(&self, spec: &GroupSpec) -> anyhow::Result<()> {
        let connection = &spec.config.store.connection;
        if !connection.is_empty() {
            let store = althing_store::connect(&self.files.base().join(connection), self.own, spec.genesis.group_id)?;
            ensure!(
                !althing_ledger::store::is_occupied(store)?,
                "its database has a ledger; connect an empty database first"
            );
        }
        Ok(())
    }

    fn restore(
        &self,
        spec: &GroupSpec,
        height: Option<u64>,
        scratch: Option<&Scratch>,
        work: impl FnOnce(&Restore<'_>) -> anyhow::Result<Report>,
    ) -> anyhow::Result<Report> {
        let engines = match scratch {
            Some(_) => crate::encryption::scratch_engines(&self.config, &*self.suite)?,
            None => crate::encryption::engines(self.files, &self.config, &self.suite)?,
        };
        let lines = ProgressLines::new(spec.genesis.group_id, scratch);
        let (mut value, mut text) = work(&Restore {
            archive: &self.archive(spec)?,
            env: &environment(spec, &self.suite, engines, Clock::start()),
            spec,
            height,
            // Read before the listing, because the running node may add a backup meanwhile.
            last_written: if self.from.is_none() {
                schedule::last_written(&spec.folder, &self.config.backup)
            } else {
                None
            },
            progress: &|progress| lines.show(progress),
            stopped: &lines.stopped,
        })
        .map_err(|error| lines.lack_of_room.take().unwrap_or(error))?;
        let checkpoint = spec.trust(&self.suite).height();
        if let Some(fields) = value
            .as_object_mut()
            .filter(|it| it.get("height").and_then(Value::as_u64) < Some(checkpoint))
        {
            fields.insert("belowCheckpoint".to_owned(), checkpoint.into());
            text.push(format!(
                "this ledger ends below the checkpoint at block {checkpoint}. A node with this ledger neither votes nor is ready until it \
                 has fetched the blocks up to the checkpoint from its peers, or a recovery has replaced the checkpoint"
            ));
        }
        Ok((value, text))
    }
}

fn none(archive: &Archive) -> String {
    format!("{} has no backup", archive.shown("index"))
}

fn list(archive: &Archive) -> anyhow::Result<Report> {
    let mut indexes = Vec::new();
    let mut lines = Vec::new();
    let series: Vec<_> = archive.list()?.collect::<anyhow::Result<_>>()?;
    for last in series.into_iter().rev() {
        // A series can have thousands of increments, so the last one stands for all.
        let increments = Some(last).filter(|it| it.number > 0);
        for name in std::iter::once(Name::full(last.series)).chain(increments) {
            let index = match archive.index(name) {
                // Keep listing, so that the user can choose among the remaining backups.
                Err(error) if error.is::<Unusable>() => {
                    indexes.push(json!({"error": error.to_string()}));
                    lines.push(error.to_string());
                    continue;
                }
                index => index?,
            };
            let is_full = name.number == 0;
            let kind = if is_full { "full" } else { "increments" };
            let time = date(index.taken_ms);
            let height = index.height;
            let bytes = is_full.then_some(index.bytes);
            let size = bytes.map(|bytes| format!(", {bytes} bytes")).unwrap_or_default();
            lines.push(format!(
                "{time}  {kind:10}  to block {height}{size}{}",
                from_block(index.first)
            ));
            indexes
                .push(json!({"time": time, "full": is_full, "height": height, "hash": index.hash, "bytes": bytes, "firstBlock": index.first}));
        }
    }
    ensure!(!indexes.is_empty(), none(archive));
    let opens = indexes.iter().any(|it| it.get("error").is_none());
    ensure!(
        opens,
        "no backup can be read: {}",
        lines.last().map_or("", String::as_str)
    );
    lines.push(format!("these backups are in {}", archive.shown("")));
    Ok((indexes.into(), lines))
}

fn verify(restore: &Restore<'_>, folder: &Path) -> anyhow::Result<Report> {
    let started = Instant::now();
    let (ledger, _) = restore
        .build(folder, Scope::AllBlocks)?
        .with_context(|| none(restore.archive))?;
    require_confirmed(restore.spec, &ledger, &restore.archive.shown(""))?;
    let head = ledger.head();
    let first = first_block(&ledger);
    let height = head.height;
    let hash = head.hash;
    let time = date(head.unix_ms());
    let count = head.transactions_total;
    let line = format!(
        "the backup is sound: it restores to certified block {height} {hash} of {time}, with {count} transactions{}",
        from_block(first)
    );
    let seconds = started.elapsed().as_secs();
    let value = json!({"height": height, "hash": hash, "time": time, "transactions": count, "firstBlock": first, "seconds": seconds});
    Ok((value, vec![line]))
}
