//! The `althing genesis` command, which converts the genesis files of other Ethereum clients into parts of a Group
//! manifest.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use althing_execution::genesis_snapshot::Entry;
use althing_types::genesis::{ACCOUNTS_BYTES_MAX, AccountText, Accounts};
use anyhow::{Context, ensure};
use clap::Subcommand;

use crate::state::builder::{Builder, Summary};
use crate::state::{alloc, open};
use crate::terminal::output::{self, Format};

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
    let (accounts, summary) = read(file).with_context(|| file.display().to_string())?;
    for warning in &summary.warnings {
        output::line_to_stderr(&format!("warning: {warning}"));
    }
    match format {
        Format::Json => output::json(&serde_json::json!({"accounts": accounts}))?,
        Format::Table => output::text(&yaml(&accounts))?,
    }
    Ok(true)
}

fn read(file: &Path) -> anyhow::Result<(Accounts, Summary)> {
    let mut builder = Builder::new(&std::env::temp_dir(), &[]);
    alloc::read(&mut open(file)?, &mut builder)?;
    let mut texts: Vec<AccountText> = Vec::new();
    let mut bytes = 0;
    let mut is_too_large = false;
    let summary = builder.finish(|entry| {
        // The encoded entries are smaller than their JSON, so this only bounds the memory. `Accounts` has the exact limit.
        bytes += entry.encode().len();
        is_too_large = bytes > ACCOUNTS_BYTES_MAX;
        match (entry, texts.last_mut()) {
            _ if is_too_large => {}
            (
                Entry::Account {
                    address,
                    nonce,
                    balance,
                    code,
                },
                _,
            ) => texts.push(AccountText {
                address: format!("{address:#x}"),
                balance: Some(balance.to_string()),
                code: Some(code.to_string()),
                nonce: Some(nonce),
                storage: BTreeMap::new(),
            }),
            (Entry::Slot { slot, value, .. }, Some(account)) => {
                drop(account.storage.insert(format!("{slot:#x}"), format!("{value:#x}")))
            }
            _ => {}
        }
        Ok(())
    })?;
    ensure!(
        !is_too_large,
        "it has more than a genesis can list; make a snapshot with `althing state import`"
    );
    Ok((Accounts::try_from(texts)?, summary))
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
