//! Collects the entries of a snapshot in any order, checks the rules between them, and yields them sorted.

use std::collections::BTreeSet;
use std::path::Path;

use althing_execution::genesis_snapshot::{Entry, EntryError, SourceIds};
use althing_governance::fisco_abi::CNS;
use althing_planner::accounts::has_well_known_key;
use althing_types::genesis::{AccountFault, check_address, is_precompile};
use althing_types::{Address, B256, U256};
use anyhow::{Context, anyhow, bail, ensure};
use serde::Serialize;

use super::sorter::Sorter;
use crate::terminal::output;

/// The maximum number of different warnings, and of empty accounts that a warning names.
const WARNINGS_MAX: usize = 200;
const EMPTY_NAMED_MAX: usize = 5;
/// The size in bytes of a contract or row above which the smallest limits of a group could refuse its transaction.
const LARGE_BYTES: usize = 56 << 10;
/// The number of entries after which the progress is reported again.
const REPORT_ENTRIES: u64 = 5_000_000;
/// The first bytes of the code of an account that has a delegation (EIP-7702), and therefore a key.
const DELEGATION_PREFIX: &[u8] = &[0xef, 0x01, 0x00];

/// What a snapshot holds, and what was left out of it.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Summary {
    pub(crate) accounts: u64,
    /// The number of slots, without those of system contracts.
    pub(crate) slots: u64,
    pub(crate) pages_of_rows: u64,
    /// The size of the largest contract or page of rows, in bytes.
    pub(crate) largest_bytes: usize,
    pub(crate) warnings: BTreeSet<String>,
    /// The accounts that are frozen in the source. The snapshot has them, but not their freeze.
    pub(crate) frozen_accounts: Vec<Address>,
}

impl Summary {
    /// Returns a warning with the limits that a group needs for the largest entry, unless every group can load it.
    pub(crate) fn size_warning(&self) -> Option<String> {
        let bytes = self.largest_bytes + (8 << 10);
        (self.largest_bytes > LARGE_BYTES).then(|| {
            format!(
                "for its largest contract or row, the Group needs a blockBytes of at least {bytes} and a gasLimit of at least {}",
                40 * bytes
            )
        })
    }

    fn warn(&mut self, warning: String) {
        if self.warnings.len() < WARNINGS_MAX {
            self.warnings.insert(warning);
        } else {
            self.warnings
                .insert("there are more warnings than are shown".to_owned());
        }
    }
}

/// Builds the sorted entries of a snapshot.
pub(crate) struct Builder {
    sorter: Sorter,
    /// The accounts that the user has asked to leave out.
    skipped: BTreeSet<Address>,
    /// The ids that are recorded so far. A group may have an id in common with its own source.
    sources: BTreeSet<SourceIds>,
    summary: Summary,
}

impl Builder {
    /// Creates a builder that sorts in `folder`, and leaves out the `skipped` accounts with their storage.
    pub(crate) fn new(folder: &Path, skipped: &[Address]) -> Self {
        Self {
            sorter: Sorter::new(folder),
            skipped: skipped.iter().copied().collect(),
            sources: BTreeSet::new(),
            summary: Summary::default(),
        }
    }

    /// Records the ids of a source in the snapshot, so that it is not loaded where the source's transactions would be valid.
    pub(crate) fn record_source(&mut self, ids: SourceIds) -> anyhow::Result<()> {
        self.add(0, &Entry::Source(ids))
    }

    /// Records the source's last block in the snapshot, so that only a group that continues that block loads it.
    pub(crate) fn record_block(&mut self, number: u64, hash: B256) -> anyhow::Result<()> {
        self.add(0, &Entry::SourceBlock { number, hash })
    }

    pub(crate) fn warn(&mut self, warning: String) {
        self.summary.warn(warning);
    }

    /// Adds an entry from `line` of the input. An empty account and a slot with the value 0 count only as duplicates.
    pub(crate) fn add(&mut self, line: u64, entry: &Entry) -> anyhow::Result<()> {
        let owner = match entry {
            Entry::Account { address, .. } => Some(*address),
            other => other.required_account(),
        };
        if let Some(owner) = owner.filter(|it| self.skipped.contains(it)) {
            self.warn(format!("the account {owner:#x} is left out, as --skip asks"));
            return match nonce_of_signer(entry) {
                Some(kept) => self.add_unskipped(line, &kept),
                None => Ok(()),
            };
        }
        if let Entry::Source(ids) = entry
            && !self.sources.insert(*ids)
        {
            return Ok(());
        }
        self.add_unskipped(line, entry)
    }

    fn add_unskipped(&mut self, line: u64, entry: &Entry) -> anyhow::Result<()> {
        let is_empty = match entry {
            Entry::Account {
                nonce, balance, code, ..
            } => *nonce == 0 && balance.is_zero() && code.is_empty(),
            Entry::Slot { value, .. } => value.is_zero(),
            _ => false,
        };
        if is_empty {
            return self.sorter.add(&entry.key(), line, &[]);
        }
        entry.check().map_err(|error| match error {
            EntryError::Account(address, _) => {
                anyhow!("{error}, or leave it out with `althing state convert --skip {address:#x}`")
            }
            other => other.into(),
        })?;
        self.sorter.add(&entry.key(), line, &entry.encode())
    }

    /// Adds an account or a slot of another chain. A slot of a system contract's address is refused, although a snapshot can have some.
    pub(crate) fn add_foreign(&mut self, line: u64, entry: &Entry) -> anyhow::Result<()> {
        match entry {
            // Anybody can send coins to such an address, and nobody has its key.
            Entry::Account {
                address,
                nonce: 0,
                code,
                ..
            } if code.is_empty() && check_address(address, false).is_err() => {
                self.warn(format!(
                    "the balance of {address:#x} is left out, because that address is reserved"
                ));
                Ok(())
            }
            Entry::Slot { address, .. } if entry.required_account().is_none() => {
                // The error, or the warning, is that of the account.
                let account = Entry::Account {
                    address: *address,
                    nonce: 1,
                    balance: U256::ZERO,
                    code: Default::default(),
                };
                self.add(line, &account)
            }
            other => self.add(line, other),
        }
    }

    /// Passes the entries to `visit`, in the order that gives equal states the same hash.
    ///
    /// # Errors
    ///
    /// Fails if two entries set the same thing, an account lacks the code that its storage needs, the balances overflow, or there
    /// is no entry.
    pub(crate) fn finish(self, mut visit: impl FnMut(Entry) -> anyhow::Result<()>) -> anyhow::Result<Summary> {
        let mut summary = self.summary;
        let mut previous: Option<(Vec<u8>, u64)> = None;
        // The last account that may have storage.
        let mut holder = None;
        let mut supply = U256::ZERO;
        let mut empty = Vec::new();
        let mut empty_count = 0_u64;
        let mut count = 0_u64;
        self.sorter.finish(|key, line, mut encoded| {
            let entry = (!encoded.is_empty()).then(|| Entry::decode(&mut encoded)).transpose()?;
            // Every key begins with an address, and that of an account has one more byte.
            let address = Address::from_slice(&key[..Address::len_bytes()]);
            let is_account = key.len() == Address::len_bytes() + 1;
            if let Some((_, first)) = previous.replace((key.to_vec(), line)).filter(|(other, _)| other == key) {
                let kind = if is_account { "account" } else { "a slot of account" };
                let what = match entry {
                    _ if address == CNS => "a version of a name".to_owned(),
                    Some(entry) => entry.to_string(),
                    None => format!("{kind} {address:#x}"),
                };
                bail!("{what} is listed twice, in lines {first} and {line}; remove one");
            }
            let Some(entry) = entry else {
                if is_account && !is_precompile(&address) && !address.is_zero() {
                    empty_count += 1;
                    empty.extend((empty.len() < EMPTY_NAMED_MAX).then(|| format!("{address:#x}")));
                }
                return Ok(());
            };
            let refused = |fault| match (line, EntryError::Account(address, fault)) {
                // The entry does not come from a file.
                (0, error) => anyhow!("{error}"),
                (_, error) => anyhow!("line {line}: {error}"),
            };
            match &entry {
                Entry::Account {
                    nonce, balance, code, ..
                } => {
                    // Coins are never minted, so no later balance can overflow.
                    supply = supply
                        .checked_add(*balance)
                        .ok_or_else(|| refused(AccountFault::SupplyOverflow))?;
                    holder = (*nonce > 0 || !code.is_empty()).then_some(address);
                    summary.accounts += 1;
                    summary.largest_bytes = summary.largest_bytes.max(code.len());
                    if has_well_known_key(&address) {
                        summary.warn(format!(
                            "{address:#x} has a well-known private key, so anyone can sign in its name"
                        ));
                    }
                }
                Entry::Slot { .. } => summary.slots += u64::from(entry.required_account().is_some()),
                Entry::Page(stored) => {
                    summary.pages_of_rows += 1;
                    summary.largest_bytes = summary.largest_bytes.max(stored.len());
                }
                Entry::ContractWriters { .. } | Entry::TableWriters { .. } | Entry::Options(_) => {}
                // These describe the source, so a state that has nothing else is empty.
                Entry::Source(_) | Entry::SourceBlock { .. } => return visit(entry).context("write the snapshot"),
            }
            if entry
                .required_account()
                .is_some_and(|required| Some(required) != holder)
            {
                return Err(refused(AccountFault::StorageWithoutCode));
            }
            count += 1;
            if count.is_multiple_of(REPORT_ENTRIES) {
                output::line_to_stderr(&format!("{} million entries are written", count / 1_000_000));
            }
            visit(entry).context("write the snapshot")
        })?;
        ensure!(
            count > 0,
            "the state is empty: it gives no account a balance, a nonce or code, and has no table"
        );
        if empty_count > 0 {
            let more = if empty_count > empty.len() as u64 {
                format!(", {empty_count} in all")
            } else {
                String::new()
            };
            summary.warn(format!(
                "accounts without balance, nonce, code and storage are left out: {}{more}",
                empty.join(", ")
            ));
        }
        Ok(summary)
    }
}

/// Returns an entry with only the nonce of an account that may have signed transactions, or `None` for any other entry.
/// Without its nonce, all transactions of that account could be executed again.
fn nonce_of_signer(entry: &Entry) -> Option<Entry> {
    let Entry::Account {
        address, nonce, code, ..
    } = entry
    else {
        return None;
    };
    let is_contract = !code.is_empty() && !code.starts_with(DELEGATION_PREFIX);
    (*nonce > 0 && !is_contract && check_address(address, true).is_ok()).then(|| Entry::Account {
        address: *address,
        nonce: *nonce,
        balance: U256::ZERO,
        code: Default::default(),
    })
}
