//! Reads proofs, genesis documents and checkpoints from a namespace.

use std::path::PathBuf;
use std::sync::Arc;

use althing_crypto::Suite;
use althing_proof::{BlockProof, ProvenBlock, ReceiptProof, TrustAnchor};
use althing_types::genesis::canonical_document;
use althing_types::recovery::{RecoveredHeight, parse_recovery};
use althing_types::{B256, Bytes, Checkpoint, CheckpointFile, Genesis, SealerSet};
use anyhow::{Context, bail, ensure};
use clap::Args;
use serde_json::json;

use super::report::Basis;
use super::{fingerprint, recovery_text, write_new};
use crate::backend::Backend;
use crate::ledger::Reader;
use crate::ledger::chain::Chain;
use crate::status::{GroupState, NamespaceStatus, StatusClient};
use crate::terminal::output::{self, Format};
use crate::{describe_error, group_arg};

/// The arguments of `proof get`.
#[derive(Debug, Args)]
pub struct GetArgs {
    /// The hash of the transaction
    hash: B256,
    /// The group, by name or number [default: the one that has the transaction]
    #[arg(long, value_name = "GROUP")]
    group: Option<String>,
    /// The file to write [default: the beginning of the hash, with .proof]
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Leave out what the holder of this checkpoint knows already. The proof is then valid only against that checkpoint
    #[arg(long, value_name = "FILE")]
    checkpoint: Option<PathBuf>,
}

/// The arguments of `proof checkpoint`.
#[derive(Debug, Args)]
pub struct CheckpointArgs {
    #[command(flatten)]
    anchor: AnchorArgs,
    /// The checkpoint's block. All agencies get the same file for the same block [default: the newest]
    #[arg(long, value_name = "NUMBER")]
    height: Option<u64>,
}

/// The arguments of `proof genesis`.
#[derive(Debug, Args)]
pub struct AnchorArgs {
    /// The group, by name or number
    #[arg(long, value_name = "GROUP")]
    group: String,
    /// The file to write
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
}

/// Returns the default name of the file for the proof of a transaction.
pub fn file_name(hash: &B256) -> String {
    format!("{}.proof", &hash.to_string()[..10])
}

/// What the namespace knows about a group without asking a node. A node's answers are verified against it, because they are
/// passed on in the agency's name.
pub(crate) struct Known {
    pub(crate) genesis: Genesis,
    pub(crate) suite: &'static dyn Suite,
    pub(crate) anchor: TrustAnchor,
    /// The recoveries that the Group's manifest vouches for.
    recoveries: Vec<RecoveredHeight>,
}

impl Known {
    pub(crate) async fn of(backend: &dyn Backend, group: &GroupState) -> anyhow::Result<Self> {
        let name = group.name.as_ref();
        let name =
            name.with_context(|| format!("group {} has no manifest here, so its genesis is unknown", group.id))?;
        let genesis = backend.genesis(name).await?;
        let suite = althing_planner::suite::of(genesis.cryptography);
        let manifests = backend.applied().await?;
        let document = manifests.groups.get(name).and_then(|it| it.spec.recovery.as_deref());
        let document = document.map(|text| parse_recovery("spec.recovery", text)).transpose()?;
        Ok(Self {
            anchor: TrustAnchor::of_genesis(&genesis, suite)?,
            recoveries: document.map_or_default(|it| it.vouched(suite.hash_fn())),
            genesis,
            suite,
        })
    }

    /// Asks a node for the proof of the block at `height`, and verifies it.
    pub(crate) async fn block(&self, chain: Chain<'_>, height: u64) -> anyhow::Result<(BlockProof, ProvenBlock)> {
        let encoded: Bytes = chain
            .ask(("althing_getBlockProof", json!([format!("{height:#x}")])))
            .await?;
        let proof: BlockProof = alloy_rlp::decode_exact(encoded)
            .map_err(|error| anyhow::anyhow!("the node's proof is malformed: {error}"))?;
        let block = proof.verify(&self.anchor, &self.recoveries, self.suite);
        let block = block.with_context(|| format!("the node's proof of block {height} is refused"))?;
        ensure!(block.height == height, "the node has sent the proof of another block");
        Ok((proof, block))
    }
}

pub(crate) fn find_group<'a>(
    backend: &dyn Backend,
    status: &'a NamespaceStatus,
    wanted: &str,
) -> anyhow::Result<&'a GroupState> {
    let id = group_arg::number(wanted, &backend.inventory()?)?;
    status.group(id).with_context(|| format!("there is no group {id} here"))
}

/// Runs `proof get`.
///
/// # Errors
///
/// Fails if no node provides a valid proof, or the file cannot be written.
pub async fn get(backend: Arc<dyn Backend>, args: &GetArgs, format: Format) -> anyhow::Result<bool> {
    let checkpoint = args
        .checkpoint
        .as_deref()
        .map(super::verify::read_checkpoint)
        .transpose()?;
    let after = match &checkpoint {
        Some((_, Basis::Checkpoint { checkpoint, .. })) => checkpoint.height,
        _ => 0,
    };
    let reader = Reader::new(StatusClient::new(Arc::clone(&backend)));
    let status = reader.client().fetch().await?;
    let groups = match &args.group {
        Some(wanted) => vec![find_group(&*backend, &status, wanted)?],
        None => status.groups.iter().collect(),
    };
    let (group, file) = search(&reader, &status, groups, args.hash, after).await?;

    let known = Known::of(&*backend, group).await?;
    let anchor = checkpoint.as_ref().map_or(&known.anchor, |(anchor, _)| anchor);
    let proof = ReceiptProof::decode(&file)?;
    let proven = proof.verify(anchor, &known.recoveries, known.suite);
    let proven = proven.context("the node's proof is not written, because it would be refused")?;
    ensure!(
        proven.transaction.hash() == args.hash,
        "the node has sent the proof of another transaction"
    );
    let out = args.out.clone().unwrap_or_else(|| file_name(&args.hash).into());
    write_new(&out, &file)?;

    let block = &proven.block;
    if proven.receipt.status != 0 || proven.refusal_code().is_some() {
        output::warning("this transaction has failed or was refused, and the proof shows that");
    }
    for recovery in &block.recoveries {
        output::warning(format!(
            "the group was recovered before this block, so whoever verifies the proof must have the members confirm the recovery {}",
            recovery_text(recovery)
        ));
    }
    if format == Format::Json {
        output::json(&json!({
            "file": out, "bytes": file.len(), "group": group.id, "genesisHash": proof.block.genesis, "height": block.height,
            "recoveries": block.recoveries,
        }))?;
        return Ok(true);
    }
    let signers: Vec<_> = block.signers.iter().map(|id| status.node_with_agency(id)).collect();
    output::text(&format!(
        "Wrote {} ({} bytes), which proves a transaction of block {} in group {}.\nCertified by {}.\n\
         The file reveals the whole transaction, and lets its reader test guesses about others (docs/guides/proofs.md#make-a-proof).\n",
        out.display(),
        file.len(),
        block.height,
        group.id,
        signers.join(", "),
    ))?;
    Ok(true)
}

/// Asks each of `groups` for the proof of the transaction with this `hash`, and returns the first that has it.
async fn search<'a>(
    reader: &Reader,
    status: &NamespaceStatus,
    groups: Vec<&'a GroupState>,
    hash: B256,
    after: u64,
) -> anyhow::Result<(&'a GroupState, Bytes)> {
    let mut findings = Vec::new();
    for group in groups {
        let chain = Chain {
            backend: reader,
            status,
            group,
        };
        match chain.receipt_proof(hash, after).await {
            Ok(Some(file)) => return Ok((group, file)),
            Ok(None) => findings.push(format!("no block of group {} has this transaction", group.id)),
            Err(error) => findings.push(format!("group {}: {}", group.id, describe_error(&error))),
        }
    }
    ensure!(!findings.is_empty(), "there is no group here");
    bail!("could not make a proof of {hash}: {}", findings.join("; "))
}

/// Runs `proof genesis`.
///
/// # Errors
///
/// Fails if the group is unknown or uses Raft, or the file cannot be written.
pub async fn genesis(backend: Arc<dyn Backend>, args: &AnchorArgs, format: Format) -> anyhow::Result<bool> {
    let status = StatusClient::new(Arc::clone(&backend)).fetch().await?;
    let known = Known::of(&*backend, find_group(&*backend, &status, &args.group)?).await?;
    write_new(&args.out, &canonical_document(&known.genesis))?;
    let hash = known.anchor.genesis_hash();
    if format == Format::Json {
        output::json(&json!({"file": args.out, "genesisHash": hash, "recoveries": known.recoveries}))?;
        return Ok(true);
    }
    let mut text = format!(
        "Wrote {}, for the group with the genesis hash {hash}.\nIt reveals the group's first sealers, committee, permissions and accounts.\n",
        args.out.display()
    );
    for recovery in &known.recoveries {
        text += &format!("Publish with it the recovery {}.\n", recovery_text(recovery));
    }
    output::text(&text).map(|()| true)
}

/// Runs `proof checkpoint`.
///
/// # Errors
///
/// Fails if the group is unknown or uses Raft, no node provides a valid proof of the block, or the file cannot be written.
pub async fn checkpoint(backend: Arc<dyn Backend>, args: &CheckpointArgs, format: Format) -> anyhow::Result<bool> {
    let AnchorArgs { group, out } = &args.anchor;
    let reader = Reader::new(StatusClient::new(Arc::clone(&backend)));
    let status = reader.client().fetch().await?;
    let group = find_group(&*backend, &status, group)?;
    let known = Known::of(&*backend, group).await?;
    let chain = Chain {
        backend: &reader,
        status: &status,
        group,
    };
    let height = match args.height {
        Some(height) => height,
        None => chain.head().await?,
    };
    ensure!(
        height > known.genesis.height(),
        "block {height} is not after the genesis block; use `proof genesis`, or wait for the group's first transaction"
    );
    let (proof, block) = known.block(chain, height).await?;
    // The block has only the hash of the next sealers.
    let mut candidates = [block.sealers, SealerSet::new(group.sealers.clone())].into_iter();
    let sealers = candidates.find(|set| set.hash(known.suite.hash_fn()) == proof.block.section.next_sealers);
    let checkpoint = Checkpoint {
        height,
        hash: block.hash,
        unix_ms: block.unix_ms,
        sealers: sealers
            .with_context(|| format!("block {height} changes the sealers; choose the next one with --height"))?,
        recoveries: block.recoveries,
    };
    let file = CheckpointFile {
        checkpoint: Some(checkpoint),
        ..CheckpointFile::new(proof.genesis)
    };
    let file = file.render();
    write_new(out, file.as_bytes())?;
    let sha256 = fingerprint(file.as_bytes());
    if format == Format::Json {
        output::json(&json!({"file": out, "height": height, "sha256": sha256}))?;
        return Ok(true);
    }
    let out = out.display();
    let text = format!(
        "Wrote {out}, which proves the blocks after block {height}.\nOutsiders identify it by its SHA-256: {sha256}\n"
    );
    output::text(&text).map(|()| true)
}
