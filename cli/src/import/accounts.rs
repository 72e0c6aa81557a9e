//! `althing import accounts`, which converts the genesis file of another Ethereum client into a part of a Group manifest.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;

use althing_execution::genesis_snapshot::Entry;
use althing_types::genesis::{ACCOUNTS_BYTES_MAX, AccountText, Accounts};
use anyhow::{Context, ensure};

use crate::state::builder::{Builder, Summary};
use crate::state::{alloc, open};
use crate::terminal::output::{self, Format};

/// Runs `althing import accounts`, which prints the converted accounts. Returns `true` on success.
///
/// # Errors
///
/// Fails if the file cannot be read or its accounts cannot be converted.
pub(super) fn run(file: &Path, format: Format) -> anyhow::Result<bool> {
    let (accounts, summary) = read(file).with_context(|| file.display().to_string())?;
    for warning in &summary.warnings {
        output::warning(warning);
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
        "the file has more state than a genesis can list; make a snapshot with `althing state convert`"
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
