//! Converts the `alloc` of a geth or Besu genesis file, or the `accounts` of a Parity chain specification, into genesis
//! accounts.
//!
//! Such files may contain private keys, so messages never quote a value other than an address. For the same reason the
//! module avoids serde's type errors, which quote the offending value.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use althing_operator::status::abridge_list;
use althing_types::genesis::{AccountText, Accounts, is_precompile, parse_quantity};
use althing_types::{Address, U256};
use anyhow::{Context, bail, ensure};
use serde::de::{Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;

/// The maximum length in bytes of an unknown field name that a warning quotes. A longer name could be a private key,
/// which has 64 digits.
const NAME_BYTES_MAX: usize = 24;

/// The accounts converted from another client's genesis file, with warnings about data that was left out.
#[derive(Debug)]
pub(super) struct Imported {
    pub(super) accounts: Accounts,
    pub(super) warnings: BTreeSet<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Dialect {
    Geth,
    /// Parity's format, in which storage keys and values without `0x` are decimal. geth and Besu read them as hex.
    Parity,
}

/// The members of a JSON object in file order, with unparsed values. This preserves duplicate keys, which a map would
/// hide, and large numbers, which a float would round.
type Members<'a> = Vec<(String, &'a RawValue)>;

pub(super) fn import(text: &str) -> anyhow::Result<Imported> {
    let file: &RawValue = serde_json::from_str(text.trim_start_matches('\u{feff}')).context("the file is not JSON")?;
    let (dialect, entries) = find_accounts(file)?;
    let mut texts = vec![];
    let mut warnings = BTreeSet::new();
    let mut listed = BTreeSet::new();
    let mut empty = BTreeSet::new();
    for (index, (name, entry)) in entries.iter().enumerate() {
        let address: Address = (name.parse().ok()).with_context(|| {
            format!(
                "entry {}: the address is not 40 hex digits, with or without 0x",
                index + 1
            )
        })?;
        // Check for duplicates now, because dropping an empty entry below would hide them.
        ensure!(
            listed.insert(address),
            "account {address:#x} is listed twice; remove one"
        );
        let account = account(address, entry, dialect, &mut warnings);
        match account.with_context(|| format!("account {address:#x}"))? {
            Some(text) if is_empty(&text) => drop(empty.insert(text.address)),
            // Keep the file's spelling of the address, because its letter case may be a checksum.
            text => texts.extend(text.map(|text| AccountText {
                address: format!("0x{}", &name[name.len() - 40..]),
                ..text
            })),
        }
    }
    if !empty.is_empty() {
        let empty = abridge_list(empty.iter()).join(", ");
        warnings.insert(format!(
            "accounts without balance, nonce, code and storage are left out: {empty}"
        ));
    }
    ensure!(
        !texts.is_empty(),
        "the file gives no account a balance, a nonce or code"
    );
    let accounts = Accounts::try_from(texts)?;
    Ok(Imported { accounts, warnings })
}

fn find_accounts(file: &RawValue) -> anyhow::Result<(Dialect, Members<'_>)> {
    let top = members(file).context("the file is not a JSON object")?;
    // The input of Besu's `operator generate-blockchain-config` has the genesis one level down.
    let genesis = top.iter().filter(|(name, _)| name == "genesis");
    let inner: Members<'_> = genesis.filter_map(|(_, value)| members(value)).flatten().collect();
    let lists = top
        .iter()
        .chain(&inner)
        .filter_map(|(name, value)| match name.as_str() {
            "alloc" => Some((Dialect::Geth, *value)),
            "accounts" => Some((Dialect::Parity, *value)),
            _ => None,
        });
    match lists.collect::<Vec<_>>()[..] {
        [(dialect, list)] => {
            let entries = members(list).context("its accounts are not a JSON object from addresses to accounts")?;
            Ok((dialect, entries))
        }
        [] => bail!("the file has neither \"alloc\", as for geth and Besu, nor \"accounts\", as for Parity"),
        _ => bail!("the file has more than one \"alloc\" or \"accounts\"; keep one"),
    }
}

/// Converts one account entry of the file. Returns `None` for an empty placeholder of a precompiled contract or of the
/// zero address.
fn account(
    address: Address,
    entry: &RawValue,
    dialect: Dialect,
    warnings: &mut BTreeSet<String>,
) -> anyhow::Result<Option<AccountText>> {
    let mut text = AccountText {
        address: format!("{address:#x}"),
        ..AccountText::default()
    };
    let mut seen = BTreeSet::new();
    let mut is_builtin = false;
    let fields = members(entry).context("it is not a JSON object such as {\"balance\": \"1000\"}")?;
    for (name, value) in fields.iter().filter(|(_, value)| value.get() != "null") {
        ensure!(seen.insert(name), "it has a field twice; remove one");
        let number = || {
            quantity(value)
                .with_context(|| format!("its {name} is not a whole number below 2^256, in decimal or behind 0x"))
        };
        match name.as_str() {
            "balance" => text.balance = Some(number()?).filter(|it| !it.is_zero()).map(|it| it.to_string()),
            "nonce" => text.nonce = Some(number()?.saturating_to()).filter(|it| *it != 0),
            "code" => text.code = Some(prefixed(&scalar(value))).filter(|it| it != "0x"),
            "storage" => text.storage = storage(value, dialect)?,
            "builtin" => is_builtin = true,
            "constructor" => bail!(
                "it has a constructor, and block 0 runs none; give the code and storage that it leaves, or remove the account and deploy the contract by a transaction"
            ),
            "privateKey" | "secretKey" => {
                warnings.insert(format!(
                    "the file has the private key of {address:#x}; it is left out, but every reader of the file can sign for that account"
                ));
            }
            "comment" => {}
            _ if name.len() > NAME_BYTES_MAX => bail!("it has an unknown field with a long name; remove it"),
            _ => {
                warnings.insert(format!("the field {name:?} of accounts is unknown and left out"));
            }
        }
    }
    if is_builtin {
        // Some specifications give every account a first nonce, which means nothing for a precompiled contract.
        text.nonce = None;
        if !is_precompile(&address) {
            warnings.insert(format!(
                "the builtin at {address:#x} is left out: a group has Ethereum's, at their usual addresses"
            ));
        }
    }
    let is_placeholder = is_empty(&text) && (is_builtin || is_precompile(&address) || address.is_zero());
    Ok((!is_placeholder).then_some(text))
}

fn is_empty(text: &AccountText) -> bool {
    text.balance.is_none() && text.nonce.is_none() && text.code.is_none() && text.storage.is_empty()
}

fn storage(value: &RawValue, dialect: Dialect) -> anyhow::Result<BTreeMap<String, String>> {
    let word = |text: &str| match (dialect, text) {
        (_, "0x") => Some(U256::ZERO),
        (Dialect::Geth, _) => parse_quantity(&prefixed(text)),
        (Dialect::Parity, _) => parse_quantity(text),
    };
    let mut words = BTreeMap::new();
    for (key, value) in members(value).context("its storage is not a JSON object from keys to values")? {
        let pair = word(&key).zip(word(&scalar(value)));
        let (key, value) = pair.context("a key or value of its storage is not a number of at most 32 bytes")?;
        let before = words.insert(format!("{key:#x}"), format!("{value:#x}"));
        ensure!(before.is_none(), "its storage has a key twice; remove one");
    }
    Ok(words)
}

/// Returns the contents of a JSON string, or the source text of any other JSON value.
fn scalar(value: &RawValue) -> String {
    serde_json::from_str(value.get()).unwrap_or_else(|_| value.get().to_owned())
}

fn quantity(value: &RawValue) -> Option<U256> {
    match scalar(value).to_ascii_lowercase().as_str() {
        "" | "0x" => Some(U256::ZERO),
        text => parse_quantity(text),
    }
}

fn prefixed(hex: &str) -> String {
    format!("0x{}", hex.strip_prefix("0x").unwrap_or(hex))
}

/// Returns the members of a JSON object in file order, or `None` if `value` is not an object.
fn members(value: &RawValue) -> Option<Members<'_>> {
    struct InOrder;
    impl<'de> Visitor<'de> for InOrder {
        type Value = Members<'de>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("an object")
        }

        fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
            std::iter::from_fn(|| map.next_entry().transpose()).collect()
        }
    }
    serde_json::Deserializer::from_str(value.get())
        .deserialize_map(InOrder)
        .ok()
}
