//! The commands `state convert`, `state export` and `state load`, which move a state into a new group
//! (docs/guides/import-state.md).
//!
//! ```text
//! alloc, dump, lines, rpc ─ convert ─┐
//! a running group ────────── export ─┴─▶ Builder ─▶ the file of a snapshot ── load ─▶ a group whose genesis names its hash
//! ```

pub(crate) mod alloc;
pub(crate) mod builder;
mod dump;
mod json;
mod lines;
mod rpc;
mod sorter;
mod transfer;
mod trie;

use std::fmt::Write as _;
use std::io::{self, BufRead, BufWriter};
use std::path::{Path, PathBuf};

use althing_execution::genesis_snapshot::{Entry, SourceIds, Writer};
use althing_types::genesis::GenesisSnapshot;
use althing_types::{Address, B256};
use anyhow::{Context, bail, ensure};
use clap::{Args, Subcommand};
use serde_json::json;

use self::builder::{Builder, Summary};
pub(crate) use self::json::open;
pub use self::transfer::{ExportArgs, LoadArgs, export, load};
use crate::terminal::output::{self, Format};

const WITHOUT_HISTORY: &str =
    "The snapshot has no blocks, receipts or events, and none of the source chain's validators and settings.";

/// The subcommands of `state`. `O` holds the options that select a namespace.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Make a snapshot from a running Ethereum-compatible chain, a dump of geth, a genesis file of geth, Besu or Parity, or JSON Lines
    Convert(ConvertArgs),
    /// Make a snapshot of a group's state at a block, with its tables, names and contract managers
    Export(ExportArgs),
    /// Load a snapshot into the group whose genesis names it
    Load(LoadArgs),
}

/// The arguments of `state convert`.
#[derive(Debug, Args)]
pub struct ConvertArgs {
    /// The file to read; - is the standard input
    #[arg(required_unless_present_any = ["rpc", "genesis"], conflicts_with_all = ["rpc", "genesis"])]
    file: Option<PathBuf>,
    #[command(flatten)]
    chain: rpc::Options,
    /// The snapshot to write. Its folder also needs room for temporary files, about three times its size
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
    /// The number of the source chain's last block, which the new group continues
    #[arg(long, value_name = "NUMBER", requires = "block_hash")]
    height: Option<u64>,
    /// The hash of that block
    #[arg(long, value_name = "HASH", requires = "height")]
    block_hash: Option<B256>,
    /// The chain id of the source, if it is an Ethereum chain. A group with this evmChainId loads the snapshot only if its genesis
    /// declares the source stopped
    #[arg(long, value_name = "NUMBER", conflicts_with = "genesis")]
    evm_chain_id: Option<u64>,
    /// The chain id of the source, if it is a FISCO BCOS chain. No consortium with this chainId loads the snapshot
    #[arg(long, value_name = "NUMBER", conflicts_with = "genesis")]
    fisco_chain_id: Option<u64>,
    /// Declare that the file is not the state of a chain that has run, so it has no block to continue and no old transactions
    #[arg(long, conflicts_with_all = ["genesis", "height", "evm_chain_id", "fisco_chain_id"])]
    no_source: bool,
    /// Leave out this account and its storage, except for the nonce of an account that can sign; can be repeated
    #[arg(long, value_name = "ADDRESS")]
    skip: Vec<Address>,
}

/// Runs `state convert`, and prints the field that names the snapshot in a Group.
///
/// # Errors
///
/// Fails if the file or the chain is unreadable, incomplete or invalid, or the snapshot cannot be written. No snapshot is left then.
pub async fn convert(args: &ConvertArgs, format: Format) -> anyhow::Result<bool> {
    match &args.file {
        Some(file) => convert_file(file, args, format),
        None => Box::pin(convert_chain(args, format)).await,
    }
}

/// Converts the running chain that `--rpc` names. Without a last block, only traces its blocks.
async fn convert_chain(args: &ConvertArgs, format: Format) -> anyhow::Result<bool> {
    let folder = folder_for(&args.out)?;
    let mut builder = Builder::new(&folder, &args.skip);
    let chain = rpc::Chain::open(&args.chain, &args.out, &folder, &mut builder).await?;
    let Some((number, block_hash)) = args.height.zip(args.block_hash) else {
        let traced = chain.trace().await?;
        output::line_to_stderr(&format!(
            "The blocks up to {traced} are traced, and no snapshot is written yet. Once the source takes no more transactions, \
             run the command again with the --height and --block-hash of its last block."
        ));
        if format == Format::Json {
            output::json(&json!({"tracedBlock": traced}))?;
        }
        return Ok(true);
    };
    builder.record_block(number, block_hash).context("--height")?;
    let work = chain.read_state(number, block_hash, &mut builder).await?;
    let (snapshot, summary) = write(builder, &args.out, &folder)?;
    output::line_to_stderr(&format!(
        "The state matches the state root of block {number}. {WITHOUT_HISTORY}\nYou can delete {} once the new group runs.",
        work.display()
    ));
    report(&args.out, &snapshot, &[], &summary, format)
}

fn convert_file(file: &Path, args: &ConvertArgs, format: Format) -> anyhow::Result<bool> {
    let folder = folder_for(&args.out)?;
    let mut builder = Builder::new(&folder, &args.skip);
    describe_source(args, &mut builder)?;
    let mut state_root = None;
    let read = || {
        let mut source = open(file)?;
        ensure!(
            args.height.is_some() || first_name(&mut source)? != "root",
            "it is a dump of a chain that has run; replace --no-source with --height, --block-hash and --evm-chain-id"
        );
        state_root = read_any_format(&mut source, &mut builder, &folder)?;
        write(builder, &args.out, &folder)
    };
    let (snapshot, summary) = read().with_context(|| file.display().to_string())?;
    if let Some(root) = state_root {
        output::line_to_stderr(&format!(
            "The dump is complete. Compare its state root with that of the last block: {root}"
        ));
    }
    output::line_to_stderr(WITHOUT_HISTORY);
    report(&args.out, &snapshot, &[], &summary, format)
}

/// Records the last block and the ids of a file's source. Fails unless the options give both, or declare that there is no source.
fn describe_source(args: &ConvertArgs, builder: &mut Builder) -> anyhow::Result<()> {
    if args.no_source {
        return Ok(());
    }
    let (number, hash) = args.height.zip(args.block_hash).context(
        "the new group must continue the block numbers of the chain that the file is from; add --height and --block-hash of \
         its last block, and its chain id. If the file is not from a chain that has run, add --no-source instead",
    )?;
    ensure!(
        args.evm_chain_id.is_some() || args.fisco_chain_id.is_some(),
        "the snapshot must record the ids of its source, or a group with the same ids could execute old transactions again; \
         add --evm-chain-id for an Ethereum chain, or --fisco-chain-id for FISCO BCOS"
    );
    builder.record_block(number, hash).context("--height")?;
    if let Some(chain_id) = args.evm_chain_id {
        builder.record_source(SourceIds::Evm(chain_id))?;
    }
    if let Some(chain_id) = args.fisco_chain_id {
        builder.record_source(SourceIds::FiscoChain(chain_id))?;
    }
    Ok(())
}

/// Detects the format of `source` and reads it into `builder`, with temporary files in `folder`. Returns the state root if the
/// source is a dump of geth.
fn read_any_format(source: &mut dyn BufRead, builder: &mut Builder, folder: &Path) -> anyhow::Result<Option<B256>> {
    match first_name(source)?.as_str() {
        "root" => return dump::read(source, builder, folder).map(Some),
        "format" => lines::read(source, builder, folder)?,
        "" if source.fill_buf()?.is_empty() => bail!("the file is empty"),
        "type" => bail!("its first line must be {{\"format\": \"{}\"}}", lines::FORMAT),
        "balance" => bail!("it lacks the line with the state root, with which a dump of geth begins"),
        _ => alloc::read(source, builder).map(drop)?,
    }
    Ok(None)
}

/// Fuzzing entry point: converts `data` without writing a snapshot, and asserts that the entries are in strictly ascending
/// order.
#[cfg(feature = "fuzzing")]
pub(crate) fn convert_in_memory(mut data: &[u8]) -> anyhow::Result<()> {
    // A constructor may run for seconds, which the fuzzer would report as a timeout.
    if String::from_utf8_lossy(data).contains("constructor") {
        return Ok(());
    }
    let folder = std::env::temp_dir();
    let mut builder = Builder::new(&folder, &[]);
    read_any_format(&mut data, &mut builder, &folder)?;
    let mut previous: Vec<u8> = Vec::new();
    builder.finish(|entry| {
        let key = entry.key();
        assert!(previous < key, "{entry} is out of order");
        previous = key;
        Ok(())
    })?;
    Ok(())
}

/// Returns the name of the first member of a JSON object, which identifies the format, without consuming it.
fn first_name(source: &mut dyn BufRead) -> io::Result<String> {
    let name = source.fill_buf()?.split(|byte| *byte == b'"').nth(1);
    Ok(String::from_utf8_lossy(name.unwrap_or_default()).into_owned())
}

/// Returns the folder in which the snapshot `out` is written. Fails if `out` exists, so that no work is wasted and no file is lost.
pub(crate) fn folder_for(out: &Path) -> anyhow::Result<PathBuf> {
    ensure!(
        !out.exists(),
        "{} exists already; remove it, or choose another file",
        out.display()
    );
    let folder = out
        .parent()
        .filter(|it| !it.as_os_str().is_empty())
        .unwrap_or_else(|| Path::new("."));
    tempfile::tempfile_in(folder).with_context(|| format!("write in {}", folder.display()))?;
    Ok(folder.to_owned())
}

/// Writes the snapshot, and returns the value that names it in a genesis. The file gets its name only when it is complete.
pub(crate) fn write(builder: Builder, out: &Path, folder: &Path) -> anyhow::Result<(GenesisSnapshot, Summary)> {
    let failed = || format!("write {}", out.display());
    let file = tempfile::NamedTempFile::new_in(folder).with_context(failed)?;
    let mut writer = Writer::new(BufWriter::new(file.as_file())).with_context(failed)?;
    let mut source_block = None;
    let summary = builder.finish(|entry| {
        if let Entry::SourceBlock { number, hash } = entry {
            source_block = Some((number, hash));
        }
        Ok(writer.push(&entry)?)
    })?;
    let hash = writer.finish().with_context(failed)?;
    file.as_file().sync_all().with_context(failed)?;
    file.persist_noclobber(out).with_context(failed)?;
    let (source_block, source_block_hash) = source_block.unzip();
    let snapshot = GenesisSnapshot {
        hash,
        source_block,
        source_block_hash,
        source_stopped: false,
    };
    Ok((snapshot, summary))
}

/// Renders the field `snapshot` as lines of YAML, indented for a Group's `spec.genesis`.
pub(crate) fn genesis_field(snapshot: &GenesisSnapshot) -> String {
    let mut text = format!("    snapshot:\n      hash: \"{}\"\n", snapshot.hash);
    if let Some(block) = snapshot.source_block {
        let _ = writeln!(text, "      sourceBlock: {block}");
    }
    if let Some(hash) = snapshot.source_block_hash {
        let _ = writeln!(text, "      sourceBlockHash: \"{hash}\"");
    }
    text
}

/// Prints the fields for the new Group's `spec.genesis`, and on standard error the warnings and a summary. `options` are further
/// fields that the snapshot's contracts need, each with its value in YAML.
fn report(
    out: &Path,
    snapshot: &GenesisSnapshot,
    options: &[(&str, &str)],
    summary: &Summary,
    format: Format,
) -> anyhow::Result<bool> {
    for warning in &summary.warnings {
        output::warning(warning);
    }
    for account in &summary.frozen_accounts {
        output::warning(format!(
            "the account {account:#x} is frozen here, but not in the new group; do not grant it the permission `send` in the new group \
             until a vote there freezes it"
        ));
    }
    if let Some(warning) = summary.size_warning() {
        output::warning(warning);
    }
    output::line_to_stderr(&format!(
        "Wrote {}. Accounts: {}. Slots of contracts: {}. Pages of tables and names: {}.\nAdd this to spec.genesis of the new Group:",
        out.display(),
        summary.accounts,
        summary.slots,
        summary.pages_of_rows
    ));
    if format == Format::Json {
        let options: serde_json::Map<_, _> = options
            .iter()
            .map(|(name, value)| ((*name).to_owned(), serde_yaml::from_str(value).unwrap_or_default()))
            .collect();
        output::json(&json!({"snapshot": snapshot, "options": options, "summary": summary}))?;
        return Ok(true);
    }
    let mut text = genesis_field(snapshot);
    for (name, value) in options {
        let _ = writeln!(text, "    {name}: {value}");
    }
    output::text(&text)?;
    Ok(true)
}
