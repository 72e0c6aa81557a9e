//! `althing-node backup`, which the commands of `althing` and `kubectl althing` start beside a node.

use std::cell::Cell;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use althing_crypto::Suite;
use althing_ledger::copy::audit;
use althing_replica::folder::LEDGER;
use althing_replica::{GroupSpec, check_certificate};
use althing_types::config::NodeConfig;
use althing_types::{GroupId, NodeId};
use anyhow::{Context, ensure};
use clap::{Args, Subcommand};
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::archive::{Archive, Name, Source, Unusable};
use super::lost::Lost;
use super::restore::Restore;
use super::{date, first_block, from_block, lock, schedule, scratch_in};
use crate::files::NodeFiles;
use crate::one_line::one_line;

/// The interval of lines about progress.
const PROGRESS: Duration = Duration::from_secs(5);

#[derive(Debug, Args)]
pub(crate) struct Options {
    #[command(subcommand)]
    action: Action,
    /// The group's number [default: each group]
    #[arg(long, value_name = "NUMBER", global = true)]
    group: Option<u32>,
    /// Print one JSON document
    #[arg(long, global = true)]
    json: bool,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Ask the running node for a backup, and wait for it
    Now {
        #[arg(long)]
        full: bool,
    },
    /// List the backups in the target
    List,
    /// Restore into a scratch folder, and check the result against its certified head
    Verify {
        /// The folder in which the scratch folder is made [default: that of the group's data]
        #[arg(long, value_name = "FOLDER")]
        scratch: Option<PathBuf>,
    },
    /// Replace the ledger of the stopped node
    Restore {
        #[arg(long)]
        height: Option<u64>,
    },
}

/// The outcome for one group, for programs and for people.
type Report = (Value, Vec<String>);

/// Prints a report for each group, and returns whether all went well.
pub(crate) fn run(files: &NodeFiles, options: &Options) -> anyhow::Result<bool> {
    let config = files.config()?;
    ensure!(
        config.backup.is_set(),
        "this node has no backups; spec.backup gives it a target"
    );
    let suite = crate::app::suite_of(config.chain.cryptography);
    let node = Node {
        own: NodeId::new(files.key(&config, &*suite)?.public_key()),
        files,
        config,
        suite,
    };
    let mut groups = files.group_ids(&node.config)?;
    groups.retain(|group| options.group.is_none_or(|wanted| wanted == group.get()));
    ensure!(!groups.is_empty(), "this node has no such group");
    let (mut is_good, mut values, mut out) = (true, serde_json::Map::new(), std::io::stdout());
    for group in groups {
        let (value, lines) = node.act(group, &options.action).unwrap_or_else(|error| {
            is_good = false;
            (json!({"error": one_line(&error)}), vec![one_line(&error)])
        });
        values.insert(group.to_string(), value);
        for line in lines.iter().filter(|_| !options.json) {
            writeln!(out, "group {group}: {line}")?;
        }
    }
    if options.json {
        writeln!(out, "{:#}", Value::Object(values))?;
    }
    Ok(is_good)
}

struct Node<'a> {
    files: &'a NodeFiles,
    config: NodeConfig,
    suite: Arc<dyn Suite>,
    own: NodeId,
}

impl Node<'_> {
    fn act(&self, group: GroupId, action: &Action) -> anyhow::Result<Report> {
        let spec = self.files.group_spec(&self.config, group, self.own, &*self.suite)?;
        let source = Source::of(&spec, self.files.base(), &self.suite);
        ensure!(
            spec.config.store.connection.is_empty(),
            "it has a store; back up the database server"
        );
        match action {
            Action::Now { full } => {
                let good = schedule::request(&spec.folder, *full)?;
                Ok((json!(good), vec![format!("backed up to block {}", good.height)]))
            }
            Action::List => list(&Archive::open(&source, CancellationToken::new())?),
            Action::Verify { scratch } => {
                let folder = scratch_in(scratch.as_ref().unwrap_or(&spec.folder), &source);
                self.restore(&source, &spec, None, |restore| verify(restore, &folder))
            }
            Action::Restore { height } => self.restore(&source, &spec, *height, |restore| {
                let restored = restore.install()?.with_context(|| none(restore.archive))?;
                let (head, lost) = (&restored.head, restored.lost.count);
                if height.is_some() {
                    crate::durable::replace(&spec.folder.join(schedule::CHOSEN_FILE), head.hash.as_slice())?;
                }
                let value = json!({
                    "height": head.height, "hash": head.hash, "time": date(head.unix_ms()), "lostTransactions": lost,
                    "lostFile": (lost > 0).then_some(&restored.lost_file), "replaced": restored.replaced, "firstBlock": restored.first,
                });
                Ok((value, vec![restored.sentences()]))
            }),
        }
    }

    fn restore(
        &self,
        source: &Source,
        spec: &GroupSpec,
        height: Option<u64>,
        work: impl FnOnce(&Restore<'_>) -> anyhow::Result<Report>,
    ) -> anyhow::Result<Report> {
        let (shown, stop) = (Cell::new(Instant::now()), CancellationToken::new());
        let progress = |at, of| {
            if shown.get().elapsed() < PROGRESS {
                return;
            }
            shown.set(Instant::now());
            // The reader is gone, and in a pod nothing else would end this process.
            if writeln!(std::io::stderr(), "group {}: {at} of {of}", source.group).is_err() {
                stop.cancel();
            }
        };
        work(&Restore {
            archive: &Archive::open(source, stop.clone())?,
            engines: &crate::encryption::engines(self.files, &self.config, &self.suite)?,
            source,
            spec,
            height,
            progress: &progress,
        })
    }
}

fn none(archive: &Archive) -> String {
    format!("{} has no backup", archive.shown("index"))
}

fn list(archive: &Archive) -> anyhow::Result<Report> {
    let (mut indexes, mut lines) = (Vec::new(), Vec::new());
    for (series, numbers) in archive.list()? {
        for number in numbers {
            let index = match archive.index(Name { series, number }) {
                // The others are the choice that a person then has.
                Err(error) if error.is::<Unusable>() => {
                    indexes.push(json!({"error": error.to_string()}));
                    lines.push(error.to_string());
                    continue;
                }
                index => index?,
            };
            let kind = if number == 0 { "full" } else { "increment" };
            let (time, height, bytes) = (date(index.taken_ms), index.height, index.bytes);
            lines.push(format!(
                "{time}  {kind:9}  to block {height}, {bytes} bytes{}",
                from_block(index.first)
            ));
            indexes
                .push(json!({"time": time, "full": number == 0, "height": height, "hash": index.hash, "bytes": bytes, "firstBlock": index.first}));
        }
    }
    ensure!(!indexes.is_empty(), none(archive));
    let opens = indexes.iter().any(|it| it.get("error").is_none());
    ensure!(opens, "no backup opens: {}", lines.last().map_or("", String::as_str));
    lines.push(format!("these are in {}", archive.shown("")));
    Ok((indexes.into(), lines))
}

/// A disk that the check fills would halt the running node. The copy is about as large as the ledger, and compaction needs more.
fn require_room(ledger: &Path, scratch: &Path) -> anyhow::Result<()> {
    let files = std::fs::read_dir(ledger).into_iter().flatten().flatten();
    let bytes: u64 = files.filter_map(|file| Some(file.metadata().ok()?.len())).sum();
    let disk = rustix::fs::statvfs(scratch)?;
    let (free, needed) = (disk.f_bavail.saturating_mul(disk.f_frsize), bytes + bytes / 2);
    ensure!(
        free >= needed,
        "the disk of {} has {} MiB free, and the check needs {}; raise spec.storage.size, or name another disk with --scratch",
        scratch.display(),
        free >> 20,
        needed >> 20
    );
    Ok(())
}

fn verify(restore: &Restore<'_>, folder: &Path) -> anyhow::Result<Report> {
    let _lock = lock(folder)?.context("another check of this backup runs")?;
    let check = || {
        require_room(&restore.spec.folder.join(LEDGER), folder)?;
        let built = restore.build(&folder.join(LEDGER), &mut Lost::default())?;
        let (ledger, _) = built.with_context(|| none(restore.archive))?;
        let head = ledger.head();
        if head.height > 0 {
            check_certificate(&ledger, head.height)?;
        }
        audit(&ledger).context("the backup is not the certified ledger; make a full one on a node that is sound")?;
        anyhow::Ok((head, first_block(&ledger)))
    };
    let checked = check();
    let _ = std::fs::remove_dir_all(folder);
    let (head, first) = checked?;
    let (height, hash, time, count) = (head.height, head.hash, date(head.unix_ms()), head.transactions_total);
    let line = format!(
        "the backup is sound: it restores to certified block {height} {hash} of {time}, with {count} transactions{}",
        from_block(first)
    );
    let value = json!({"height": height, "hash": hash, "time": time, "transactions": count, "firstBlock": first});
    Ok((value, vec![line]))
}
