//! `althing privacy`: creates keys, ciphertexts and signatures for the privacy contracts (docs/add-ons/privacy.md), without
//! contacting a node.
//!
//! Each secret is stored in a file with one line, which holds its kind and its bytes in hex. Secrets are never printed,
//! and no file is overwritten.

use std::fs;
use std::path::{Path, PathBuf};

use alloy_primitives::hex;
use althing_privacy::paillier::{self, BigInt, KeySize};
use althing_privacy::{Seed, group, ring};
use anyhow::{Context, anyhow, bail, ensure};
use clap::{Subcommand, ValueEnum};

use crate::key_file;
use crate::terminal::output::{self, Format};

const PAILLIER_KEY: &str = "paillier-key";
const RING_KEY: &str = "ring-key";
const GROUP_KEY: &str = "group-key";
const CREDENTIAL: &str = "group-credential";

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Write a new secret key to a file, and print its public key
    Keygen {
        kind: KeyKind,
        /// The file to create
        file: PathBuf,
    },
    /// Print the public key of a secret key
    PublicKey {
        /// The file of the secret key
        file: PathBuf,
    },
    /// Encrypt a number for paillierAdd (0x5003)
    Encrypt {
        /// The Paillier public key
        #[arg(long, value_name = "HEX")]
        public_key: String,
        /// A whole number, which may be negative
        #[arg(allow_negative_numbers = true)]
        number: BigInt,
    },
    /// Decrypt a ciphertext or a sum of ciphertexts
    Decrypt {
        /// The Paillier secret key
        #[arg(long, value_name = "FILE")]
        key: PathBuf,
        ciphertext: String,
    },
    /// Sign as one of several keys, for ringSigVerify (0x5005)
    RingSign {
        /// The signer's secret ring key
        #[arg(long, value_name = "FILE")]
        key: PathBuf,
        /// 2 to 128 public keys with commas between them, the signer's included
        #[arg(long, value_name = "KEYS")]
        ring: String,
        message: String,
    },
    /// Write a new member's secret credential to a file
    Issue {
        /// The issuer's secret key for group signatures
        #[arg(long, value_name = "FILE")]
        key: PathBuf,
        /// The public text that all members share, such as auditors-2026
        #[arg(long, value_name = "TEXT")]
        label: String,
        /// The file to create
        file: PathBuf,
    },
    /// Sign as an anonymous member, for groupSigVerify (0x5004)
    GroupSign {
        /// The file with the signer's secret credential, as written by issue
        #[arg(long, value_name = "FILE")]
        credential: PathBuf,
        message: String,
    },
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum KeyKind {
    /// A 2,048-bit Paillier encryption key
    Paillier,
    /// A 4,096-bit Paillier encryption key
    #[value(name = "paillier-4096")]
    Paillier4096,
    /// A key for ring signatures
    Ring,
    /// A key that issues credentials for group signatures
    Group,
}

/// Runs a `privacy` subcommand and prints its result. Returns true on success.
///
/// # Errors
///
/// Fails if an argument or a key file is invalid, or if the file to create already exists.
pub fn run(command: &Command, format: Format) -> anyhow::Result<bool> {
    let (name, value) = result(command)?;
    match format {
        Format::Table => output::text(&format!("{value}\n"))?,
        Format::Json => output::json(&serde_json::json!({ name: value }))?,
    }
    Ok(true)
}

/// Executes a `privacy` subcommand. Returns the name of the result's field in JSON output, and the result itself.
fn result(command: &Command) -> anyhow::Result<(&'static str, String)> {
    Ok(match command {
        Command::Keygen { kind, file } => {
            let (kind, secret) = match kind {
                KeyKind::Paillier => (PAILLIER_KEY, paillier::generate(KeySize::Bits2048, seed()?)),
                KeyKind::Paillier4096 => (PAILLIER_KEY, paillier::generate(KeySize::Bits4096, seed()?)),
                KeyKind::Ring => (RING_KEY, ring::generate(seed()?)),
                KeyKind::Group => (GROUP_KEY, group::generate(seed()?)?),
            };
            write(file, kind, &secret)?;
            ("publicKey", public_key(file)?)
        }
        Command::PublicKey { file } => ("publicKey", public_key(file)?),
        Command::Encrypt { public_key, number } => ("ciphertext", paillier::encrypt(public_key, number, seed()?)?),
        Command::Decrypt { key, ciphertext } => {
            // Foundry's `cast` prints a string in quotation marks, so accept those around the ciphertext.
            let number = paillier::decrypt(&read_as(key, PAILLIER_KEY)?, ciphertext.trim_matches('"'))?;
            ("number", number.to_string())
        }
        Command::RingSign { key, ring, message } => {
            let secret = read_as(key, RING_KEY)?;
            ("signature", ring::sign(&secret, message.as_bytes(), ring)?)
        }
        Command::Issue { key, label, file } => {
            let credential = group::issue(&read_as(key, GROUP_KEY)?, label.as_bytes(), seed()?)?;
            write(file, CREDENTIAL, &credential)?;
            ("file", file.display().to_string())
        }
        Command::GroupSign { credential, message } => {
            let credential = read_as(credential, CREDENTIAL)?;
            ("signature", group::sign(&credential, message.as_bytes())?)
        }
    })
}

fn seed() -> anyhow::Result<Seed> {
    let mut seed = Seed::default();
    getrandom::fill(&mut seed).context("get random bytes from the operating system")?;
    Ok(seed)
}

fn public_key(file: &Path) -> anyhow::Result<String> {
    let (kind, secret) = read(file)?;
    Ok(match kind {
        PAILLIER_KEY => paillier::public_key(&secret)?,
        RING_KEY => ring::public_key(&secret)?,
        GROUP_KEY => group::public_key(&secret)?,
        _ => bail!(
            "{} is a {kind}, which has no public key; ask its issuer",
            file.display()
        ),
    })
}

fn write(file: &Path, kind: &str, secret: &[u8]) -> anyhow::Result<()> {
    key_file::create(file, &format!("{kind} {}\n", hex::encode(secret)))
}

/// Reads a file with a secret key or credential, and returns the secret's kind and bytes. Error messages never include
/// the file's content.
fn read(file: &Path) -> anyhow::Result<(&'static str, Vec<u8>)> {
    let text = fs::read_to_string(file).with_context(|| format!("read {}", file.display()))?;
    [PAILLIER_KEY, RING_KEY, GROUP_KEY, CREDENTIAL]
        .into_iter()
        .find_map(|kind| Some((kind, hex::decode(text.strip_prefix(kind)?.trim()).ok()?)))
        .ok_or_else(|| anyhow!("{} is not a file of althing privacy keygen or issue", file.display()))
}

fn read_as(file: &Path, wanted: &str) -> anyhow::Result<Vec<u8>> {
    let (kind, secret) = read(file)?;
    ensure!(kind == wanted, "{} is a {kind}; accepted is a {wanted}", file.display());
    Ok(secret)
}
