//! `kubectl althing namespace rehearse`, which proves that a namespace could be restored from its backup target and one private
//! age key (docs/guides/drills.md). It creates only short-lived pods, and writes nothing to the target.
//!
//! This module runs the pods. [`althing_cli::rehearsal`] compares their results with the live ledgers, and makes the report.

use std::path::PathBuf;
use std::time::Duration;

use althing_cli::backup::Ledgers;
use althing_cli::describe_error;
use althing_cli::group_arg::in_manifests;
use althing_cli::rehearsal::{Baseline, Report, Restores, Served};
use althing_cli::terminal::output::{self, Format};
use althing_crypto::{StandardSuite, Suite};
use althing_operator::key_backup::archive::{Archive, Item};
use althing_planner::backup::target::declared;
use althing_planner::edge::entropy::with_entropy;
use althing_planner::kinds::duration;
use althing_planner::name::NodeName;
use althing_types::B256;
use anyhow::{Context, bail, ensure};
use clap::Args;
use jiff::{SignedDuration, Timestamp};
use tokio::signal::unix::{Signal, SignalKind, signal};

use super::ledger_pods::LedgerPods;
use super::pod::Created;
use super::{Store, download};
use crate::backend::{ClusterBackend, Purpose};
use crate::local_port::LocalPort;
use crate::target::Target;

/// The port of the read-only node on its pod's loopback address.
const PORT: u16 = 8545;
/// The shortest and the longest time for which a restored ledger is served.
const SERVE_MIN: SignedDuration = SignedDuration::from_secs(10);
const SERVE_MAX: SignedDuration = SignedDuration::from_hours(24);
/// The interval at which the log of a pod that will serve its ledgers is searched for its results.
const LOG_INTERVAL: Duration = Duration::from_secs(2);
/// The number of lines at the end of a pod's log among which its results are. The runtime may split a long line.
const LOG_LINES: i64 = 100;

#[derive(Debug, Args)]
pub(crate) struct RehearseArgs {
    /// The file with the private key of one of the backup's recipients
    #[arg(short, long, value_name = "FILE")]
    identity: PathBuf,
    #[command(flatten)]
    ledgers: Ledgers,
    /// Keep the last node's restored ledgers running as a read-only node for this long, such as 30m, and print their URLs
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    serve: Option<SignedDuration>,
}

fn parse_duration(text: &str) -> Result<SignedDuration, String> {
    let parsed = duration::parse("--serve", text, SERVE_MIN, SERVE_MAX);
    parsed.map_err(|_| format!("accepted are {SERVE_MIN:#} to {SERVE_MAX:#}, in whole s, m or h"))
}

/// Checks the newest key backup and then the ledger backups, and prints the report. Returns whether the rehearsal has passed.
pub(super) async fn run(target: &Target, options: &RehearseArgs, format: Format) -> anyhow::Result<bool> {
    let backend = ClusterBackend::connect(target, Purpose::Command).await?;
    let manifests = &backend.snapshot().manifests;
    ensure!(
        declared(manifests).is_some(),
        "no Consortium has spec.backup. Check a file of keys with `namespace restore FILE --dry-run`, and ledgers with `backup verify`"
    );
    let mut nodes = options.ledgers.select(&backend)?;
    let group = options
        .ledgers
        .group()
        .map(|it| in_manifests(it, manifests))
        .transpose()?;
    let is_selected = |name: &String| group.is_none_or(|(wanted, _)| name == wanted.as_str());
    // A node that is in none of the selected groups has nothing to restore.
    nodes.retain(|node| {
        let status = manifests.nodes.get(node).and_then(|it| it.status.as_ref());
        status.is_none_or(|it| it.groups.iter().any(is_selected))
    });
    let mut arguments = vec!["--json".to_owned()];
    arguments.extend(options.ledgers.group_option(&backend)?);
    let store = Store::connect(target).await?;
    let mut report = Report::new(&store.namespace, Timestamp::now());
    if let Err(error) = Box::pin(open_keys(&backend, &store, options, &mut report)).await {
        report.fail(describe_error(&error));
    }
    if nodes.is_empty() {
        report.fail("no selected node with backups is in a group, so there is no ledger to restore".to_owned());
    }
    // The encryption keys in the backup equal those that the pods mount, so no decrypted key has to be sent to the cluster.
    let mut rehearsal = Rehearsal {
        backend: &backend,
        store: &store,
        arguments,
        signals: Signals::listen()?,
        report,
    };
    for node in &nodes {
        let serve = options.serve.filter(|_| nodes.last() == Some(node));
        if let Err(error) = Box::pin(rehearsal.restore(node, serve)).await {
            rehearsal.report.fail(format!("{node}: {}", describe_error(&error)));
        }
        if rehearsal.signals.has_arrived {
            break;
        }
    }
    rehearsal.report.finish(Timestamp::now(), format)
}

/// Opens the newest key backup, and records its name in `report`. Fails unless it has all the keys that are in use.
async fn open_keys(
    backend: &ClusterBackend,
    store: &Store,
    options: &RehearseArgs,
    report: &mut Report,
) -> anyhow::Result<()> {
    // Read first, so that a key which is created during the download does not count as missing.
    let mut live = store.all_with_given().await?;
    let fetch = download::fetch(&store.client, &store.namespace, &options.identity, None);
    let (downloaded, archive) = Box::pin(fetch).await?;
    let name = downloaded.id.file_name();
    report.key_backup = Some(name.clone());
    archive.ignore_unused(&backend.snapshot().manifests, &mut live);
    let gaps = gaps(&archive, &live);
    ensure!(
        gaps.is_empty(),
        "the newest key backup, {name}, lacks {}; see the Consortium's condition KeysBackedUp",
        gaps.join(", ")
    );
    output::line_to_stderr(&format!("the key backup {name} opens, and has every key and genesis"));
    Ok(())
}

/// The signals that end a rehearsal early. They are caught so that its pod is deleted and its report is printed.
struct Signals {
    interrupt: Signal,
    terminate: Signal,
    has_arrived: bool,
}

impl Signals {
    fn listen() -> std::io::Result<Self> {
        Ok(Self {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
            has_arrived: false,
        })
    }

    /// Runs `work`, or returns `None` if a signal arrives first.
    async fn unless_arrived<T>(&mut self, work: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            done = work => return Some(done),
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
        }
        self.has_arrived = true;
        None
    }
}

/// The part of a rehearsal that restores ledgers.
struct Rehearsal<'a> {
    backend: &'a ClusterBackend,
    store: &'a Store,
    /// The options of `althing-node backup verify` that all pods get.
    arguments: Vec<String>,
    signals: Signals,
    report: Report,
}

impl Rehearsal<'_> {
    /// Restores the ledgers of `node` in a pod, adds them to the report, and serves them for the time `serve`, if it is given.
    async fn restore(&mut self, node: &NodeName, serve: Option<SignedDuration>) -> anyhow::Result<()> {
        output::line_to_stderr(&format!("restoring the backups of {node}"));
        let mut secret = B256::ZERO;
        with_entropy(|fill| fill(secret.as_mut_slice()))?;
        let password = format!("{secret:x}");
        let mut arguments = self.arguments.clone();
        if let Some(duration) = serve {
            // Whoever may read the pod or forward its port learns only the hash.
            let hash = StandardSuite.hash_fn()(password.as_bytes());
            arguments.push(format!("--serve={}", duration.as_secs()));
            arguments.push(format!("--password-hash={hash}"));
            arguments.push(format!("--port={PORT}"));
        }
        let pods = LedgerPods {
            client: &self.store.client,
            manifests: &self.backend.snapshot().manifests,
            node,
        };
        let manifest = Box::pin(pods.verification(&arguments)).await?;
        let manifest = manifest.context("it has left its groups; run the command again")?;
        let baseline = Baseline::read(self.backend).await?;
        let pod = Box::pin(Created::new(&self.store.client, &self.store.namespace, *manifest)).await?;
        let followed = async {
            let restores = self
                .signals
                .unless_arrived(Box::pin(results(&pod, serve.is_some())))
                .await;
            let restores = restores.context("the rehearsal was interrupted")??;
            let groups = restores.groups();
            self.report.add(self.backend, node, restores, &baseline).await?;
            match serve.zip(groups) {
                Some((duration, groups)) => Box::pin(self.serve(&pod, node, &groups, &password, duration)).await,
                None => Ok(()),
            }
        };
        let followed = followed.await;
        pod.delete().await;
        followed.with_context(|| format!("pod {}", pod.name))
    }

    /// Forwards a local port to the read-only node in `pod`, until that ends or the user interrupts.
    async fn serve(
        &mut self,
        pod: &Created,
        node: &NodeName,
        groups: &[u32],
        password: &str,
        duration: SignedDuration,
    ) -> anyhow::Result<()> {
        let port = LocalPort::open(pod.api.clone(), pod.name.clone(), PORT).await?;
        let started = Timestamp::now();
        output::line_to_stderr(&format!(
            "the restored ledgers of {node} are served read-only for {duration:#}, or until you press Ctrl-C:"
        ));
        for group in groups {
            output::line_to_stderr(&format!("http://drill:{password}@{}/group/{group}", port.address));
        }
        let ended = self.signals.unless_arrived(Box::pin(pod.wait())).await;
        self.report.served = Some(Served::new(node, started, Timestamp::now()));
        ended.transpose().map(drop)
    }
}

/// Waits for the results of a pod's restores. A pod that `will_serve` its ledgers prints them while it still runs.
///
/// They are read from the log, because a termination message has only the first error, and no room for many groups.
async fn results(pod: &Created, will_serve: bool) -> anyhow::Result<Restores> {
    let read = || async { anyhow::Ok(Restores::in_log(&pod.log(Some(LOG_LINES)).await?)) };
    let printed = async {
        loop {
            tokio::time::sleep(LOG_INTERVAL).await;
            // A container that has not started has no log.
            if let Ok(Some(restores)) = read().await {
                return restores;
            }
        }
    };
    let ended = tokio::select! {
        restores = printed, if will_serve => return Ok(restores),
        ended = pod.wait() => ended,
    };
    match (read().await, ended) {
        (Ok(Some(restores)), _) => Ok(restores),
        (_, Err(error)) | (Err(error), _) => Err(error),
        (Ok(None), Ok(_)) => bail!("its log has no results"),
    }
}

/// Describes what a restore of `archive` would not bring back of the `live` objects, including the keys that encrypt
/// ledger backups.
fn gaps(archive: &Archive, live: &[Item]) -> Vec<String> {
    let mut gaps = archive.lacks(live);
    for item in live {
        let saved = archive.items.iter().find(|saved| saved.title() == item.title());
        if saved.is_some_and(|saved| saved.conflicts_with(item)) {
            gaps.push(format!("the present content of {}", item.title()));
        }
    }
    gaps.sort();
    gaps.dedup();
    gaps
}

#[cfg(test)]
mod tests {
    use althing_operator::names::{self, label};
    use althing_types::backup::KEY_FILE;
    use serde_json::json;

    use super::*;

    fn secret(name: &str, file: &str, content: &str) -> Item {
        let metadata = json!({"name": name, "labels": {label::OWNER: "a", label::KEEP: "true"}});
        let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": {file: content}});
        serde_json::from_value(secret).unwrap()
    }

    #[test]
    fn missing_and_different_keys_are_gaps() {
        let saved = [
            secret("node", names::KEY_FILE, "AA=="),
            secret("ledgers", KEY_FILE, "AA=="),
        ];
        let list = json!({"apiVersion": "v1", "kind": "List", "format": 1, "namespace": "trade", "items": saved});
        let archive = serde_json::from_value(list).unwrap();
        assert_eq!(gaps(&archive, &saved), [""; 0]);
        for (name, file) in [
            ("new", names::KEY_FILE),
            ("node", names::KEY_FILE),
            ("ledgers", KEY_FILE),
        ] {
            assert!(!gaps(&archive, &[secret(name, file, "AQ==")]).is_empty(), "{name}");
        }
    }
}
