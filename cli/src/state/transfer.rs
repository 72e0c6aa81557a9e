//! The commands `state export` and `state load`, which read a state from a node and send one to it.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use althing_client::jsonrpc;
use althing_execution::genesis_snapshot::{Entry, Options, ReadAt, Reader, SourceIds};
use althing_planner::health::status::abridge_list;
use althing_planner::name::{GroupName, NodeName};
use althing_types::Genesis;
use althing_types::GroupId;
use althing_types::genesis::{EvmHash, GenesisSnapshot};
use althing_types::state_transfer::{ExportPage, LoadStatus};
use althing_types::status::{GroupStatus, NodeStatus};
use anyhow::{Context, ensure};
use clap::Args;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::builder::Builder;
use super::{folder_for, report, write};
use crate::backend::{Access, Backend};
use crate::terminal::output::{self, Format};
use crate::terminal::progress::Progress;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long the group may load no chunk before the chunks are sent again, and before the command gives up.
const RESEND: Duration = Duration::from_secs(20);
const PATIENCE: Duration = Duration::from_secs(120);
/// The interval at which the progress is shown.
const REPORT_INTERVAL: Duration = Duration::from_secs(5);

/// The options that select a group and one of its nodes.
#[derive(Debug, Args)]
struct Selection {
    /// The group, by name or number
    #[arg(long, value_name = "GROUP")]
    group: String,
    /// The Node to ask [default: the first one here that runs the group]
    #[arg(long)]
    node: Option<String>,
}

/// The arguments of `state export`.
#[derive(Debug, Args)]
pub struct ExportArgs {
    #[command(flatten)]
    selection: Selection,
    /// Export the state as it was after this block. All agencies must name the same block [default: the newest]
    #[arg(long, value_name = "NUMBER")]
    height: Option<u64>,
    /// The snapshot to write
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
}

/// The arguments of `state load`.
#[derive(Debug, Args)]
pub struct LoadArgs {
    /// The snapshot
    file: PathBuf,
    #[command(flatten)]
    selection: Selection,
}

/// A running node of a group, and the group's genesis.
struct Member<'a> {
    backend: &'a dyn Backend,
    node: NodeName,
    name: GroupName,
    genesis: Genesis,
}

impl<'a> Member<'a> {
    async fn find(backend: &'a dyn Backend, Selection { group, node }: &Selection) -> anyhow::Result<Self> {
        let inventory = backend.inventory()?;
        let members = inventory
            .running
            .iter()
            .flat_map(|it| it.groups.iter().map(move |group| (&it.name, group)));
        let is_selected = |(own, (id, name)): &(&NodeName, &(u32, GroupName))| {
            crate::group_arg::matches(group, name, id) && node.as_deref().is_none_or(|it| it == own.as_str())
        };
        let (node, (_, name)) = members.clone().find(is_selected).with_context(|| {
            let running: Vec<_> = members.map(|(node, (_, name))| format!("{name} on {node}")).collect();
            let on = node
                .as_ref()
                .map_or_else(|| "any node here".to_owned(), |node| format!("the node {node}"));
            format!(
                "the group {group} does not run on {on}; running are: {}",
                abridge_list(running.iter()).join(", ")
            )
        })?;
        Ok(Self {
            backend,
            node: node.clone(),
            name: name.clone(),
            genesis: backend.genesis(name).await?,
        })
    }

    /// Returns the node's own report on the group.
    async fn status(&self) -> anyhow::Result<GroupStatus> {
        let mut status: NodeStatus = self.request("althing_status", Vec::new()).await?;
        let group = status.groups.remove(&self.genesis.group_id);
        group.with_context(|| format!("Node {} does not run Group {}", self.node, self.name))
    }

    /// Calls a method whose first parameter is the group, with the administrator's credentials.
    async fn call<T: DeserializeOwned>(&self, method: &str, further: &[Value]) -> anyhow::Result<T> {
        self.request(method, [&[json!(self.genesis.group_id)], further].concat())
            .await
    }

    async fn request<T: DeserializeOwned>(&self, method: &str, parameters: Vec<Value>) -> anyhow::Result<T> {
        let request = jsonrpc::request(method, parameters);
        let response = self.backend.post(&self.node, "/", &request, Access::Admin).await;
        let result = response.and_then(|response| Ok(jsonrpc::result(&response)?));
        result.with_context(|| format!("Node {}", self.node))
    }
}

/// Runs `state export`, and prints the fields that name the snapshot in a new Group.
///
/// # Errors
///
/// Fails if the node does not have the state of that block, or the snapshot cannot be written.
pub async fn export(backend: &dyn Backend, args: &ExportArgs, format: Format) -> anyhow::Result<bool> {
    let folder = folder_for(&args.out)?;
    let member = Member::find(backend, &args.selection).await?;
    let status = member.status().await?;
    ensure!(
        args.height.is_some() || status.takes_part(),
        "Node {} may lack the newest blocks, because it is not in sync with a quorum; choose another with --node, or name a --height",
        member.node
    );
    let block = args.height.unwrap_or(status.height);
    let mut builder = Builder::new(&folder, &[]);
    let mut progress = Progress::new();
    let mut reported = Instant::now();
    let mut page: ExportPage = member.call("althing_exportState", &[json!(block)]).await?;
    let extensions = serde_json::to_string(&page.extensions)?;
    let has_extensions = !page.extensions.is_empty();
    let frozen_accounts = std::mem::take(&mut page.frozen);
    builder.add(0, &Entry::Options(Options::of(&member.genesis)))?;
    for ids in SourceIds::of(&member.genesis) {
        builder.record_source(ids)?;
    }
    let block_hash = page.block_hash;
    builder.record_block(block, block_hash)?;
    let mut count = 0_u64;
    loop {
        let mut encoded = &page.entries[..];
        while !encoded.is_empty() {
            count += 1;
            builder.add(count, &Entry::decode(&mut encoded)?)?;
        }
        if reported.elapsed() >= REPORT_INTERVAL {
            reported = Instant::now();
            progress.waiting(&format!("{count} accounts and slots are read"));
        }
        let Some(cursor) = page.next else { break };
        page = member
            .call("althing_exportState", &[json!(block), json!(cursor)])
            .await?;
        ensure!(
            page.block_hash == block_hash,
            "Node {} has replaced its block {block}; export again",
            member.node
        );
    }
    progress.finish();
    let newest = member.status().await?.height;
    if newest > block {
        builder.warn(format!(
            "the group has gone on to block {newest}; check that the blocks after {block} have no transaction that you need"
        ));
    }
    let (snapshot, mut summary) =
        write(builder, &args.out, &folder).with_context(|| format!("the state of Group {}", member.name))?;
    summary.frozen_accounts = frozen_accounts;
    output::line_to_stderr(&format!(
        "The snapshot has no transaction after block {block}, and no blocks or events. It also lacks the group's settings, and the lists of \
         accounts that may deploy, register names, or write to tables that do not exist.\nGive the new Group a committee and permissions. \
         Without them, any account can read it and decide its votes."
    ));
    let genesis = &member.genesis;
    let options = [
        (genesis.evm_hash == EvmHash::Sm3).then_some(("evmHash", "SM3")),
        genesis
            .evm_options
            .fisco_semantics
            .then_some(("fiscoSemantics", "true")),
        genesis
            .evm_options
            .privacy_contracts
            .then_some(("privacyContracts", "true")),
        has_extensions.then_some(("extensions", extensions.as_str())),
    ];
    report(
        &args.out,
        &snapshot,
        &Vec::from_iter(options.into_iter().flatten()),
        &summary,
        format,
    )
}

struct LocalFile(File);

impl ReadAt for LocalFile {
    fn size(&self) -> io::Result<u64> {
        Ok(self.0.metadata()?.len())
    }

    fn read(&self, range: Range<u64>) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0; (range.end - range.start) as usize];
        self.0.read_exact_at(&mut bytes, range.start)?;
        Ok(bytes)
    }
}

/// Returns whether one of these local `groups` has the source block of `snapshot`. A number alone would prove nothing,
/// because another consortium can use the same ones.
async fn has_source_block(backend: &dyn Backend, groups: &[GroupId], snapshot: &GenesisSnapshot) -> bool {
    for group in groups {
        let selection = Selection {
            group: group.to_string(),
            node: None,
        };
        let Ok(member) = Member::find(backend, &selection).await else {
            continue;
        };
        let hash = member
            .call("getBlockHashByNumber", &[json!(snapshot.source_block)])
            .await;
        if hash.is_ok_and(|hash| Some(hash) == snapshot.source_block_hash) {
            return true;
        }
    }
    false
}

/// Runs `state load`: sends the chunks that the group lacks, and waits until its blocks have them all. It can be interrupted
/// and run again, by any agency.
///
/// # Errors
///
/// Fails if the file is not the snapshot that the genesis names, has an entry that the group refuses, the node refuses a
/// chunk, or the group makes no blocks. Also fails if a transaction of the snapshot's source could be executed again in the group.
pub async fn load(backend: &dyn Backend, args: &LoadArgs, format: Format) -> anyhow::Result<bool> {
    let member = Member::find(backend, &args.selection).await?;
    let name = &member.name;
    let snapshot = member.genesis.snapshot.with_context(|| {
        format!(
            "the genesis of Group {name} names no snapshot; only a new Group with spec.genesis.snapshot can load one"
        )
    })?;
    let shown = || args.file.display().to_string();
    let reader =
        Reader::open(LocalFile(File::open(&args.file).with_context(shown)?), snapshot.hash).with_context(shown)?;
    // A group that refuses a later chunk would stay half loaded.
    reader.check(&member.genesis).with_context(shown)?;
    let chain_id = member.genesis.chain_id;
    let sources = reader.source_groups(chain_id).with_context(shown)?;
    ensure!(
        sources.is_empty() || has_source_block(backend, &sources, &snapshot).await,
        "the source of {} also has the chainId {chain_id}, and no running node here has its last block. If it is a group of this \
         consortium, run this command where one of its nodes runs. Otherwise its consortium's transactions could be valid in this \
         one, so start a Consortium with another chainId (docs/guides/import-state.md#keep-old-transactions-from-running-again)",
        shown()
    );
    let count = reader.count();
    let mut progress = Progress::new();
    let mut reported = Instant::now();
    let mut advanced = (0, Instant::now());
    // The chunks that were sent last, and when.
    let mut sent = (Vec::new(), Instant::now());
    loop {
        let status: LoadStatus = member.call("althing_loadSnapshot", &[json!(count)]).await?;
        if status.missing.is_empty() {
            break;
        }
        if status.loaded != advanced.0 {
            advanced = (status.loaded, Instant::now());
        }
        ensure!(
            advanced.1.elapsed() < PATIENCE,
            "Group {name} has loaded {} of {count} chunks, and none for two minutes; `{} doctor` says why. Then run this command again",
            status.loaded,
            backend.platform().program()
        );
        if reported.elapsed() >= REPORT_INTERVAL {
            reported = Instant::now();
            progress.waiting(&format!("{} of {count} chunks are loaded", status.loaded));
        }
        if sent.1.elapsed() >= RESEND {
            sent.0.clear();
        }
        let unsent: Vec<_> = status.missing.iter().filter(|index| !sent.0.contains(*index)).collect();
        for index in &unsent {
            let chunk = json!(reader.call(**index).with_context(shown)?);
            member
                .call::<LoadStatus>("althing_loadSnapshot", &[json!(count), chunk])
                .await
                .with_context(|| {
                    format!("load chunk {index} (if blockBytes or gasLimit is too small for it, you need a new Group with higher limits)")
                })?;
        }
        if unsent.is_empty() {
            tokio::time::sleep(POLL_INTERVAL).await;
        } else {
            sent = (status.missing, Instant::now());
        }
    }
    progress.finish();
    match format {
        Format::Json => output::json(&json!({"group": name, "snapshot": snapshot, "chunks": count}))?,
        Format::Table => output::text(&format!(
            "Group {name} has loaded all {count} chunks of its snapshot, and serves its clients.\n"
        ))?,
    }
    Ok(true)
}
