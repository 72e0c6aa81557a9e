//! Reads the output of `geth dump`, with one account in each line or as a single object.
//!
//! geth silently leaves out every account and slot whose preimage it lacks, and a dump that is cut at the end of a line looks
//! complete. This module therefore computes the state root again, and compares it with the one that the dump begins with.

use std::io::BufRead;
use std::path::Path;

use alloy_primitives::keccak256;
use alloy_trie::TrieAccount;
use althing_execution::genesis_snapshot::Entry;
use althing_types::{Address, B256, Bytes, U256};
use anyhow::{Context, ensure};
use serde::de::{DeserializeSeed, IgnoredAny, MapAccess};

use super::builder::Builder;
use super::json::{self, Input, Members, Object, Position, at_position, scalar};
use super::sorter::Sorter;
use super::trie::Trie;

const PREIMAGES: &str = "geth must have run with --cache.preimages from its first block on, and `geth dump` without --nocode, --nostorage, --start and --limit";

/// Reads a dump into `builder`, with temporary files in `folder`. Returns its state root.
pub(super) fn read(source: &mut dyn BufRead, builder: &mut Builder, folder: &Path) -> anyhow::Result<B256> {
    let position = Position::default();
    let mut dump = Dump {
        position: &position,
        parts: Sorter::new(folder),
        root: None,
        accounts: 0,
    };
    let mut parser = serde_json::Deserializer::from_reader(Input {
        source,
        position: &position,
    });
    let first = Object {
        members: &mut dump,
        position: &position,
        otherwise: "the file is not a JSON object",
    };
    first.deserialize(&mut parser).map_err(json::explain)?;
    // `end` only looks at the next character, and fails if there is one.
    while parser.end().is_err() {
        dump.account(None, |seed| seed.deserialize(&mut parser))
            .map_err(json::explain)?;
    }
    let expected = dump.root.context("the dump has no state root")?;
    let last_line = position.line();
    let found = state_root(dump.parts, builder, folder)?;
    ensure!(
        found == expected,
        "the accounts up to line {last_line} have the state root {found}, and line 1 has {expected}. The dump is truncated, or lacks accounts: {PREIMAGES}"
    );
    Ok(found)
}

struct Dump<'a> {
    position: &'a Position,
    /// The accounts by their number in the file, each followed by its slots in the order of their hashes. An account's address
    /// may come after its storage, which can be too large for memory.
    parts: Sorter,
    root: Option<B256>,
    accounts: u64,
}

impl Members for Dump<'_> {
    fn member<'de, A: MapAccess<'de>>(&mut self, name: &str, map: &mut A) -> Result<(), A::Error> {
        match name {
            "root" => self.root = Some(at_position(hash(name, &scalar(map)?.unwrap_or_default()))?),
            "accounts" => {
                let position = self.position;
                map.next_value_seed(Object {
                    members: &mut Accounts(self),
                    position,
                    otherwise: "its accounts are not a JSON object from addresses to accounts",
                })?;
            }
            _ => drop(map.next_value::<IgnoredAny>()?),
        }
        Ok(())
    }
}

struct Accounts<'d, 'a>(&'d mut Dump<'a>);

impl Members for Accounts<'_, '_> {
    fn member<'de, A: MapAccess<'de>>(&mut self, name: &str, map: &mut A) -> Result<(), A::Error> {
        let address = at_position(json::address(name).context(PREIMAGES))?;
        self.0.account(Some(address), |seed| map.next_value_seed(seed))
    }
}

impl<'a> Dump<'a> {
    /// Reads one account with `parse`. Without an `address`, the account must name its own.
    fn account<E: serde::de::Error>(
        &mut self,
        address: Option<Address>,
        parse: impl FnOnce(Object<'_, AccountFields<'_, 'a>>) -> Result<(), E>,
    ) -> Result<(), E> {
        self.accounts += 1;
        let position = self.position;
        let mut account = AccountFields {
            dump: self,
            address,
            nonce: 0,
            balance: U256::ZERO,
            code: Bytes::new(),
            code_hash: None,
            storage_root: None,
        };
        parse(Object {
            members: &mut account,
            position,
            otherwise: "an account is not a JSON object",
        })?;
        at_position(account.finish().with_context(|| format!("line {}", position.line())))
    }
}

struct AccountFields<'d, 'a> {
    dump: &'d mut Dump<'a>,
    address: Option<Address>,
    nonce: u64,
    balance: U256,
    code: Bytes,
    code_hash: Option<B256>,
    storage_root: Option<B256>,
}

impl Members for AccountFields<'_, '_> {
    fn member<'de, A: MapAccess<'de>>(&mut self, name: &str, map: &mut A) -> Result<(), A::Error> {
        if name == "storage" {
            let position = self.dump.position;
            return map.next_value_seed(Object {
                members: &mut Storage(self.dump),
                position,
                otherwise: "the storage of an account is not a JSON object from keys to values",
            });
        }
        scalar(map)?.map_or(Ok(()), |text| at_position(self.read(name, &text)))
    }
}

impl AccountFields<'_, '_> {
    fn read(&mut self, name: &str, text: &str) -> anyhow::Result<()> {
        match name {
            "address" => self.address = Some(json::address(text)?),
            "nonce" => self.nonce = json::quantity(name, text)?.saturating_to(),
            "balance" => self.balance = json::quantity(name, text)?,
            "code" => self.code = json::bytes(name, text)?,
            "codeHash" => self.code_hash = Some(hash(name, text)?),
            "root" => self.storage_root = Some(hash(name, text)?),
            // The state root proves that no other field matters.
            _ => {}
        }
        Ok(())
    }

    fn finish(self) -> anyhow::Result<()> {
        ensure!(
            self.address.is_some() || self.code_hash.is_some(),
            "it is no account; if a second dump begins there, keep only one dump in the file"
        );
        let address = self
            .address
            .with_context(|| format!("an account has no address; {PREIMAGES}"))?;
        let hashes = self.code_hash.zip(self.storage_root);
        let (code_hash, storage_root) =
            hashes.with_context(|| format!("account {address:#x} lacks its codeHash or root"))?;
        ensure!(
            keccak256(&self.code) == code_hash,
            "the code of account {address:#x} does not match its codeHash; {PREIMAGES}"
        );
        let record = AccountRecord {
            address,
            leaf: TrieAccount::new(self.nonce, self.balance, storage_root, code_hash),
            code: self.code,
        };
        let key = [&self.dump.accounts.to_be_bytes()[..], &[0]].concat();
        self.dump
            .parts
            .add(&key, self.dump.position.line(), &alloy_rlp::encode(record))
    }
}

#[derive(alloy_rlp::RlpEncodable, alloy_rlp::RlpDecodable)]
struct AccountRecord {
    address: Address,
    leaf: TrieAccount,
    code: Bytes,
}

struct Storage<'d, 'a>(&'d mut Dump<'a>);

impl Members for Storage<'_, '_> {
    fn member<'de, A: MapAccess<'de>>(&mut self, name: &str, map: &mut A) -> Result<(), A::Error> {
        let dump = &mut *self.0;
        let text = scalar(map)?.unwrap_or_default();
        let slot = B256::from(at_position(json::hex_word(name))?);
        let value = B256::from(at_position(json::hex_word(&text))?);
        let key = [&dump.accounts.to_be_bytes()[..], &[1], keccak256(slot).as_slice()].concat();
        at_position(dump.parts.add(&key, dump.position.line(), &[slot, value].concat()))
    }
}

fn hash(name: &str, text: &str) -> anyhow::Result<B256> {
    text.parse()
        .ok()
        .with_context(|| format!("its {name} is not 64 hex digits"))
}

/// Passes the accounts and slots in `parts` to `builder`, checks each storage root, and returns the state root.
fn state_root(parts: Sorter, builder: &mut Builder, folder: &Path) -> anyhow::Result<B256> {
    let mut leaves = Sorter::new(folder);
    // The account whose slots come next: its address, line and storage root, and the trie of its slots so far.
    let mut open: Option<(Address, u64, B256, Trie)> = None;
    let close = |open: Option<(Address, u64, B256, Trie)>| {
        if let Some((address, line, root, trie)) = open {
            let is_whole = trie.root() == root;
            ensure!(
                is_whole,
                "line {line}: the storage of account {address:#x} does not match its storage root; {PREIMAGES}"
            );
        }
        Ok(())
    };
    parts.finish(|key, line, value| {
        let entry = match (key.get(9..).and_then(|hash| B256::try_from(hash).ok()), &mut open) {
            (Some(hash), Some((address, _, _, trie))) => {
                let (slot, value) = value.split_at(B256::len_bytes());
                let entry = Entry::Slot {
                    address: *address,
                    slot: U256::from_be_slice(slot),
                    value: U256::from_be_slice(value),
                };
                trie.add(hash, line, &alloy_rlp::encode(U256::from_be_slice(value)), || {
                    entry.to_string()
                })?;
                entry
            }
            _ => {
                let AccountRecord { address, leaf, code } = alloy_rlp::decode_exact(value)?;
                close(open.replace((address, line, leaf.storage_root, Trie::default())))?;
                leaves.add(
                    keccak256(address).as_slice(),
                    line,
                    &[address.as_slice(), &alloy_rlp::encode(leaf)].concat(),
                )?;
                Entry::Account {
                    address,
                    nonce: leaf.nonce,
                    balance: leaf.balance,
                    code,
                }
            }
        };
        builder
            .add_foreign(line, &entry)
            .with_context(|| format!("line {line}"))
    })?;
    close(open)?;
    let mut trie = Trie::default();
    leaves.finish(|key, line, value| {
        let (address, leaf) = value.split_at(Address::len_bytes());
        trie.add(B256::from_slice(key), line, leaf, || {
            format!("account {:#x}", Address::from_slice(address))
        })
    })?;
    Ok(trie.root())
}
