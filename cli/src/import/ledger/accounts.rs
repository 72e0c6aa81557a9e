//! Converts FISCO's accounts. Each has a table, whose keys are its slots in decimal and names such as `code`.

use std::collections::BTreeSet;

use alloy_primitives::hex;
use althing_execution::genesis_snapshot::{Entry, MANAGERS_MAX, frozen_count, managers};
use althing_types::genesis::check_address;
use althing_types::{Address, HashFn, U256};
use anyhow::{Context, ensure};

use super::archive::Row;
use super::database::Tables;
use super::layout::Layout;
use super::notes::{Notes, Topic};
use super::precompiled;
use crate::state::builder::Builder;

/// The accounts of a ledger.
pub(super) struct Accounts<'a> {
    pub(super) tables: &'a Tables<'a>,
    pub(super) layout: &'a Layout,
    /// The hash function of the chain's edition.
    pub(super) hash: HashFn,
}

/// An account whose keys are being read.
#[derive(Default)]
struct Account {
    address: Address,
    /// Whether its slots are moved, or `None` before the first slot.
    keeps_storage: Option<bool>,
    nonce: u64,
    balance: U256,
    code: Vec<u8>,
    code_hash: Vec<u8>,
    managers: Vec<Address>,
    is_frozen: bool,
    /// The unknown precompiled contracts whose addresses it has.
    precompiled: BTreeSet<u16>,
}

impl Accounts<'_> {
    /// Adds all accounts to `builder`, with their slots and managers.
    pub(super) fn convert(&self, builder: &mut Builder, notes: &mut Notes) -> anyhow::Result<()> {
        let mut current: Option<Account> = None;
        // The address of `current` as the keys spell it, so that it is not parsed again for each slot.
        let mut spelled = Vec::new();
        let mut frozen = 0;
        self.tables.scan(self.layout.account_prefix, |key, rows| {
            // Another table whose name has this prefix is reported with the list of tables.
            let Some((address, key)) = self.split(key) else {
                return Ok(());
            };
            if address != spelled {
                let Ok(parsed) = hex::decode_to_array(address) else {
                    return Ok(());
                };
                spelled = address.to_vec();
                let next = Account {
                    address: Address::new(parsed),
                    ..Account::default()
                };
                if let Some(finished) = current.replace(next) {
                    frozen += u64::from(self.finish(finished, builder, notes)?);
                }
            }
            let account = current.as_mut().context("it has no address")?;
            self.read_key(account, key, rows, builder, notes)
        })?;
        if let Some(last) = current {
            frozen += u64::from(self.finish(last, builder, notes)?);
        }
        builder.add(0, &frozen_count(frozen))
    }

    /// Returns whether a snapshot has a contract at `address`.
    pub(super) fn is_contract(&self, address: Address) -> anyhow::Result<bool> {
        let code = self.tables.value(&format!("{}_code", self.layout.table_of(address)))?;
        Ok(code.is_some_and(|code| !code.is_empty()) && check_address(&address, true).is_ok())
    }

    /// Splits a key of the database, without the prefix of accounts, into the address in hex and the key of the account.
    fn split<'k>(&self, key: &'k [u8]) -> Option<(&'k [u8], &'k [u8])> {
        let (address, rest) = key.split_at_checked(2 * Address::len_bytes())?;
        let rest = rest.strip_prefix(self.layout.account_suffix.as_bytes())?;
        Some((address, rest.strip_prefix(b"_")?))
    }

    fn read_key(
        &self,
        account: &mut Account,
        key: &[u8],
        rows: &[Row<'_>],
        builder: &mut Builder,
        notes: &mut Notes,
    ) -> anyhow::Result<()> {
        let address = account.address;
        let value = rows[0].get("value");
        match key {
            [b'0'..=b'9', ..] => {
                // Digits sort before `code`, so the code is looked up. No instruction can read the storage of a contract that has
                // destroyed itself, although FISCO keeps it.
                if account.keeps_storage.is_none() {
                    let is_contract = self.is_contract(address)?;
                    account.keeps_storage = Some(is_contract);
                    if !is_contract {
                        notes.add(Topic::UnreachableStorage, format!("{address:#x}"));
                    }
                }
                if account.keeps_storage == Some(true) {
                    let slot = decimal(key)?;
                    let value = decimal(value)?;
                    account.precompiled.extend(precompiled::in_slot(slot, value));
                    builder.add(0, &Entry::Slot { address, slot, value })?;
                }
            }
            b"nonce" => account.nonce = u64::try_from(decimal(value)?).context("the nonce is too large")?,
            b"balance" => account.balance = decimal(value)?,
            b"code" => account.code = value.to_vec(),
            b"codeHash" => account.code_hash = value.to_vec(),
            b"frozen" => account.is_frozen = value == b"true",
            b"authority" => {
                for row in rows {
                    let manager = row.text("value")?.parse().context("a manager is no address")?;
                    if !account.managers.contains(&manager) {
                        account.managers.push(manager);
                    }
                }
            }
            // A destroyed contract has no code either, and may have received coins since.
            b"alive" => {}
            other => notes.add(Topic::Account, format!("{} of {address:#x}", other.escape_ascii())),
        }
        Ok(())
    }

    /// Adds an account whose keys have all been read. Returns whether it is a frozen contract.
    fn finish(&self, mut account: Account, builder: &mut Builder, notes: &mut Notes) -> anyhow::Result<bool> {
        let address = account.address;
        let failed = || format!("the account {address:#x}");
        let code = self.checked_code(&account).with_context(failed)?;
        let is_contract = !code.is_empty();
        if let Err(fault) = check_address(&address, is_contract || account.nonce > 0) {
            notes.add(Topic::Account, format!("{address:#x} ({fault})"));
            return Ok(false);
        }
        if is_contract {
            account.precompiled.extend(precompiled::in_code(&code));
            for number in &account.precompiled {
                notes.add(Topic::Precompiled, format!("{address:#x} calls {number:#x}"));
            }
        } else if account.is_frozen {
            notes.add(Topic::FrozenAccount, format!("{address:#x}"));
        }
        let mut entries = vec![Entry::Account {
            address,
            nonce: account.nonce,
            balance: account.balance,
            code: code.into(),
        }];
        if is_contract && (account.is_frozen || !account.managers.is_empty()) {
            let count = account.managers.len().min(MANAGERS_MAX as usize);
            let (kept, surplus) = account.managers.split_at(count);
            for manager in surplus {
                notes.add(Topic::Surplus, format!("{manager:#x} (a manager of {address:#x})"));
            }
            entries.extend(managers(address, kept, account.is_frozen).with_context(failed)?);
        }
        entries.iter().try_for_each(|entry| builder.add(0, entry))?;
        Ok(is_contract && account.is_frozen)
    }

    /// Returns the code of an account, after comparing it with its stored hash.
    fn checked_code(&self, account: &Account) -> anyhow::Result<Vec<u8>> {
        // Before `supported_version` 2.5, both are in hex. The length of the hash tells which, whereas the code could be either.
        let (code, hash) = match account.code_hash.len() {
            64 => (hex::decode(&account.code)?, hex::decode(&account.code_hash)?),
            _ => (account.code.clone(), account.code_hash.clone()),
        };
        ensure!(
            (self.hash)(&code)[..] == hash,
            "its code does not have the stored codeHash; check [chain] sm_crypto in config.ini, or import the database of another node"
        );
        Ok(code)
    }
}

fn decimal(text: &[u8]) -> anyhow::Result<U256> {
    let digits = str::from_utf8(text).ok().filter(|text| !text.is_empty());
    let number = digits.and_then(|digits| U256::from_str_radix(digits, 10).ok());
    number.context("a number is not decimal, or has more than 256 bits; import the database of another node")
}
