//! `proof verify`, which reads only files.

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use althing_proof::{PROOF_BYTES_MAX, ProofError, ReceiptProof, TrustAnchor};
use althing_types::CheckpointFile;
use althing_types::genesis::parse_canonical;
use althing_types::recovery::RecoveredHeight;
use anyhow::{Context, anyhow, ensure};
use clap::Args;

use super::report::{Basis, Report};
use super::{fingerprint, recovery_text};
use crate::fisco_console::decoding::Interface;
use crate::terminal::output::{self, Format};

/// The maximum size of any file in bytes. A proof may be in hexadecimal.
const FILE_BYTES_MAX: u64 = 2 * PROOF_BYTES_MAX as u64 + 1024;

/// The arguments of `proof verify`.
#[derive(Debug, Args)]
pub struct VerifyArgs {
    /// The proof
    file: PathBuf,
    /// The group's genesis, as `proof genesis` writes it. Get it from the group's members, not from whoever presents the proof
    #[arg(long, value_name = "FILE", required_unless_present = "checkpoint")]
    genesis: Option<PathBuf>,
    /// A checkpoint from before the transaction, as `proof checkpoint` writes it, in place of the genesis
    #[arg(long, value_name = "FILE", conflicts_with = "genesis")]
    checkpoint: Option<PathBuf>,
    /// A recovery of the group that its members have confirmed to you; can be repeated. A block that it has abandoned is refused
    #[arg(long, value_name = "HEIGHT:DIGEST", value_parser = parse_recovery)]
    recovery: Vec<RecoveredHeight>,
    /// Decode the call and the events with this ABI, or artifact of Foundry or Hardhat; can be repeated
    #[arg(long, value_name = "FILE")]
    abi: Vec<PathBuf>,
}

fn parse_recovery(text: &str) -> Result<RecoveredHeight, &'static str> {
    let parsed = text.split_once(':').and_then(|(height, digest)| {
        Some(RecoveredHeight {
            height: height.parse().ok()?,
            digest: digest.parse().ok()?,
        })
    });
    parsed.ok_or("expected the number of the first block after the recovery, a colon, and the recovery's digest")
}

/// Runs `proof verify`.
///
/// # Errors
///
/// Fails if a file cannot be read, or the proof is not valid. A valid proof of a failed transaction is no error.
pub fn verify(args: &VerifyArgs, format: Format) -> anyhow::Result<bool> {
    let (anchor, basis) = read_anchor(args)?;
    let interfaces = args.abi.iter().map(|path| read_abi(path));
    let interfaces = interfaces.collect::<anyhow::Result<Vec<_>>>()?;
    let shown = args.file.display();
    let proof = ReceiptProof::decode(&read(&args.file)?);
    let proof =
        proof.map_err(|error| anyhow!("{shown} is not a proof, or is damaged ({error}); ask for the file again"))?;
    let suite = althing_planner::suite::of(proof.block.edition());
    let proven = proof.verify(&anchor, &args.recovery, suite).map_err(|error| {
        let advice = advice(&error, &basis);
        anyhow!("{shown} is not accepted: {error}. {advice}")
    })?;
    let report = Report::new(&proof.block, &basis, &proven, &interfaces)?;
    match format {
        Format::Json => output::json(&report)?,
        Format::Table => output::text(&report.to_string())?,
    }
    Ok(true)
}

/// Says what to do about a proof that is refused.
fn advice(error: &ProofError, basis: &Basis) -> String {
    match (error, basis) {
        (ProofError::UnconfirmedRecovery(recovery), _) => format!(
            "Anybody can invent a recovery, so ask the group's members whether it is theirs. If it is, add --recovery {}",
            recovery_text(recovery)
        ),
        (ProofError::OtherGroup { .. }, _) => "Ask the members of the group in question for its genesis".to_owned(),
        (ProofError::TooOld { .. }, Basis::Checkpoint { checkpoint, .. }) => {
            let options = checkpoint
                .recoveries
                .iter()
                .map(|it| format!(" --recovery {}", recovery_text(it)));
            let options: String = options.collect();
            let with = if options.is_empty() { "" } else { ", with" };
            format!("Use the genesis, or a checkpoint from before that block{with}{options}")
        }
        (ProofError::AbandonedCheckpoint(_), _) => {
            "Ask the members whether there was such a recovery. If so, use the genesis or a newer checkpoint".to_owned()
        }
        (ProofError::Abandoned(_), _) => "Do not rely on it".to_owned(),
        _ => "Do not rely on it. It is forged or damaged, unless it was made for a later checkpoint than you have"
            .to_owned(),
    }
}

fn read_anchor(args: &VerifyArgs) -> anyhow::Result<(TrustAnchor, Basis)> {
    if let Some(path) = &args.checkpoint {
        return read_checkpoint(path);
    }
    let path = args.genesis.as_ref().context("give --genesis or --checkpoint")?;
    let text = read(path)?;
    let text = String::from_utf8_lossy(&text);
    ensure!(
        CheckpointFile::parse(&text).is_err(),
        "{} is a checkpoint, which needs --checkpoint",
        path.display()
    );
    // Some editors put a byte order mark before what they save.
    let genesis =
        parse_canonical(text.trim_start_matches('\u{feff}').trim_ascii_end().as_bytes()).with_context(|| {
            format!(
                "{} is not a file that `proof genesis` has written, or has been changed since",
                path.display()
            )
        })?;
    let anchor = TrustAnchor::of_genesis(&genesis, althing_planner::suite::of(genesis.cryptography))?;
    Ok((anchor, Basis::Genesis(genesis.evm_hash)))
}

/// Reads a file that `proof checkpoint` has written.
pub(super) fn read_checkpoint(path: &Path) -> anyhow::Result<(TrustAnchor, Basis)> {
    let wrong = || format!("{} is not a file that `proof checkpoint` has written", path.display());
    let bytes = read(path)?;
    let file = CheckpointFile::parse(&String::from_utf8_lossy(&bytes)).with_context(wrong)?;
    let anchor = TrustAnchor::of_checkpoint(&file).with_context(wrong)?;
    let basis = Basis::Checkpoint {
        checkpoint: file.checkpoint.with_context(wrong)?,
        sha256: fingerprint(&bytes),
    };
    Ok((anchor, basis))
}

fn read_abi(path: &Path) -> anyhow::Result<Interface> {
    let name = path.file_stem().unwrap_or_default().to_string_lossy();
    Interface::parse(&name, &String::from_utf8_lossy(&read(path)?)).with_context(|| format!("--abi {}", path.display()))
}

fn read(path: &Path) -> anyhow::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes));
    read.with_context(|| format!("read {}", path.display()))?;
    ensure!(
        bytes.len() as u64 <= FILE_BYTES_MAX,
        "{} has more than {FILE_BYTES_MAX} bytes, so it is the wrong file",
        path.display()
    );
    Ok(bytes)
}
