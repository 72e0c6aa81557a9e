//! The `althing genesis` command, which converts the genesis files of other Ethereum clients into parts of a Group
//! manifest.

mod alloc;

use std::fmt::Write as _;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use althing_operator::accounts::key_warning;
use althing_types::genesis::{AccountText, Accounts};
use anyhow::{Context, ensure};
use clap::Subcommand;

use crate::terminal::output::{self, Format};

/// The maximum size in bytes of the input file. It is twenty times the size limit of a genesis's accounts, which leaves
/// room for white space and comments.
const FILE_BYTES_MAX: usize = 4 << 20;

/// The subcommands of `althing genesis`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Print spec.genesis.accounts from a genesis file of geth or Besu, or a chain specification of Parity
    Accounts {
        /// The JSON file; - is the standard input
        file: PathBuf,
    },
}

/// Runs `althing genesis accounts`, which prints the converted accounts. Returns `true` on success.
///
/// # Errors
///
/// Fails if the file cannot be read or its accounts cannot be converted.
pub fn run(command: &Command, format: Format) -> anyhow::Result<bool> {
    let Command::Accounts { file } = command;
    let imported = read(file).and_then(|text| alloc::import(&text));
    let imported = imported.with_context(|| file.display().to_string())?;
    for warning in imported.warnings.into_iter().chain(key_warning(&imported.accounts)) {
        output::line_to_stderr(&format!("warning: {warning}"));
    }
    match format {
        Format::Json => output::json(&serde_json::json!({"accounts": imported.accounts}))?,
        Format::Table => output::text(&yaml(&imported.accounts))?,
    }
    Ok(true)
}

fn read(file: &Path) -> anyhow::Result<String> {
    let source: Box<dyn Read> = match file.to_str() {
        Some("-") => Box::new(io::stdin()),
        _ => Box::new(File::open(file)?),
    };
    let mut bytes = vec![];
    source.take(FILE_BYTES_MAX as u64 + 1).read_to_end(&mut bytes)?;
    ensure!(
        bytes.len() <= FILE_BYTES_MAX,
        "the file exceeds {} MiB, far more than a genesis holds; keep the accounts that must be in block 0, and create the rest by transactions",
        FILE_BYTES_MAX >> 20
    );
    String::from_utf8(bytes).context("the file is not text")
}

/// Formats the accounts as YAML, indented for pasting under a Group's `spec.genesis`. All strings are quoted, because
/// YAML parsers would read `0x10` as a number.
fn yaml(accounts: &Accounts) -> String {
    let mut text = "    accounts:\n".to_owned();
    for account in accounts.texts() {
        let AccountText {
            address,
            balance,
            code,
            nonce,
            storage,
        } = account;
        let _ = writeln!(text, "      - address: {address:?}");
        text.extend(balance.map(|balance| format!("        balance: {balance:?}\n")));
        text.extend(nonce.map(|nonce| format!("        nonce: {nonce}\n")));
        text.extend(code.map(|code| format!("        code: {code:?}\n")));
        text.extend((!storage.is_empty()).then_some("        storage:\n"));
        for (key, value) in storage {
            let _ = writeln!(text, "          {key:?}: {value:?}");
        }
    }
    text
}
