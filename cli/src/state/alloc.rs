//! Reads the `alloc` of a geth or Besu genesis file, or the `accounts` of a Parity chain specification.

use std::collections::{BTreeMap, BTreeSet};
use std::io::BufRead;

use althing_execution::genesis_snapshot::{Entry, run_constructor};
use althing_execution::memory::MemoryState;
use althing_types::genesis::is_precompile;
use althing_types::state::EMPTY_CODE_HASH;
use althing_types::{Account, Address, Bytes, ChangeSet, U256};
use anyhow::{Context, bail, ensure};
use serde::de::{DeserializeSeed, IgnoredAny, MapAccess};
use serde_json::Value;

use super::builder::Builder;
use super::json::{self, Input, Members, Object, Position, at_position, scalar};

/// The maximum length in bytes of an unknown field name that a warning quotes. A longer name could be a private key,
/// which has 64 digits.
const NAME_BYTES_MAX: usize = 24;
/// The size in bytes of the accounts and slots that are kept in memory, in case that a constructor reads or changes them.
const HELD_BYTES_MAX: usize = 32 << 20;
/// The settings with which Parity and Besu let contracts decide who may seal, connect or send. They have no effect on a group.
const PERMISSION_SETTINGS: [&str; 6] = [
    "transactionPermissionContract",
    "nodePermissionContract",
    "safeContract",
    "contract",
    "blockRewardContractAddress",
    "validatorcontractaddress",
];
/// The addresses at which Besu looks for its contracts with the permissions of accounts and of nodes.
const BESU_PERMISSION_CONTRACTS: [u16; 2] = [0x8888, 0x9999];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Dialect {
    Geth,
    /// Parity's format, in which storage keys and values without `0x` are decimal. geth and Besu read them as hex.
    Parity,
}

/// Receives the contents of a genesis file.
pub(crate) trait Sink {
    /// Takes an account or a slot from `line` of the file.
    fn add_foreign(&mut self, line: u64, entry: &Entry) -> anyhow::Result<()>;

    fn warn(&mut self, warning: String);
}

impl Sink for Builder {
    fn add_foreign(&mut self, line: u64, entry: &Entry) -> anyhow::Result<()> {
        Self::add_foreign(self, line, entry)
    }

    fn warn(&mut self, warning: String) {
        Self::warn(self, warning);
    }
}

/// Reads a genesis file into `builder`, and returns its chain id if it has one.
pub(crate) fn read(source: &mut dyn BufRead, builder: &mut dyn Sink) -> anyhow::Result<Option<u64>> {
    let position = Position::default();
    let mut file = File {
        position: &position,
        builder,
        dialect: None,
        is_nested: false,
        entries: 0,
        held: Some(Vec::new()),
        held_bytes: 0,
        constructors: BTreeMap::new(),
        chain_id: 0,
        unix_seconds: 0,
    };
    let mut parser = serde_json::Deserializer::from_reader(Input {
        source,
        position: &position,
    });
    let top = Object {
        members: &mut file,
        position: &position,
        otherwise: "the file is not a JSON object",
    };
    top.deserialize(&mut parser)
        .and_then(|()| parser.end())
        .map_err(json::explain)?;
    ensure!(
        file.dialect.is_some(),
        "the file has neither \"alloc\", as for geth and Besu, nor \"accounts\", as for Parity"
    );
    let chain_id = Some(file.chain_id).filter(|id| *id != 0);
    file.finish().map(|()| chain_id)
}

struct File<'a> {
    position: &'a Position,
    builder: &'a mut dyn Sink,
    dialect: Option<Dialect>,
    /// Whether the members that are read are those of the object `genesis`.
    is_nested: bool,
    /// The number of accounts so far.
    entries: u64,
    /// The entries that are not passed to the builder yet, each with its line. It is `None` once there were too many.
    held: Option<Vec<(u64, Entry)>>,
    held_bytes: usize,
    /// The line and the initialisation code of each account that has a constructor.
    constructors: BTreeMap<Address, (u64, Bytes)>,
    /// What a constructor sees as the chain id and the time.
    chain_id: u64,
    unix_seconds: u64,
}

impl Members for File<'_> {
    fn member<'de, A: MapAccess<'de>>(&mut self, name: &str, map: &mut A) -> Result<(), A::Error> {
        let position = self.position;
        match name {
            "alloc" | "accounts" => {
                let dialect = if name == "alloc" {
                    Dialect::Geth
                } else {
                    Dialect::Parity
                };
                if self.dialect.replace(dialect).is_some() {
                    return Err(serde::de::Error::custom(
                        "the file has more than one \"alloc\" or \"accounts\"; keep one",
                    ));
                }
                map.next_value_seed(Object {
                    members: &mut Accounts(self),
                    position,
                    otherwise: "its accounts are not a JSON object from addresses to accounts",
                })
            }
            // The input of Besu's `operator generate-blockchain-config` has the genesis one level down, and Parity has block 0 there.
            "genesis" if !self.is_nested => {
                self.is_nested = true;
                map.next_value_seed(Object {
                    members: &mut *self,
                    position,
                    otherwise: "its genesis is not a JSON object",
                })?;
                self.is_nested = false;
                Ok(())
            }
            "root" => Err(serde::de::Error::custom(DUMP)),
            "timestamp" => {
                let text = scalar(map)?.unwrap_or_default();
                self.unix_seconds = at_position(json::quantity(name, &text))?.saturating_to();
                Ok(())
            }
            "config" | "params" | "engine" => {
                self.read_settings(&map.next_value()?);
                Ok(())
            }
            _ => map.next_value().map(|IgnoredAny| ()),
        }
    }
}

const DUMP: &str = "the file is a dump of geth, not a genesis file; give it to `althing state convert` as geth has written it, with \"root\" first";

impl File<'_> {
    /// Notes the chain id, and warns of the settings that give contracts a power.
    fn read_settings(&mut self, settings: &Value) {
        for (name, value) in settings.as_object().into_iter().flatten() {
            if ["chainId", "chainID"].contains(&name.as_str()) || (name == "networkID" && self.chain_id == 0) {
                let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
                self.chain_id = json::quantity(name, &text).unwrap_or_default().saturating_to();
            }
            if name == "accountStartNonce" && !matches!(value.as_str(), Some("0" | "0x0" | "0x00")) && *value != 0 {
                self.builder.warn(
                    "the setting accountStartNonce is left out, so a new account begins with the nonce 0".to_owned(),
                );
            }
            if PERMISSION_SETTINGS.contains(&name.as_str()) {
                self.builder.warn(format!(
                    "the setting {name} is left out, so its contract controls nothing; declare the sealers and the permissions in the Group"
                ));
            }
            self.read_settings(value);
        }
    }

    fn add(&mut self, entry: Entry) -> anyhow::Result<()> {
        let line = self.position.line();
        let Some(held) = &mut self.held else {
            return self.builder.add_foreign(line, &entry);
        };
        self.held_bytes += size_of::<Entry>()
            + if let Entry::Account { code, .. } = &entry {
                code.len()
            } else {
                0
            };
        held.push((line, entry));
        if self.held_bytes > HELD_BYTES_MAX {
            self.release(&ChangeSet::default())?;
        }
        Ok(())
    }

    /// Passes the held entries to the builder, except those that constructors have `changed`.
    fn release(&mut self, changed: &ChangeSet) -> anyhow::Result<()> {
        let mut replaced = BTreeSet::new();
        for (line, entry) in self.held.take().unwrap_or_default() {
            let is_changed = match &entry {
                Entry::Account { address, .. } => changed.accounts.contains_key(address),
                Entry::Slot { address, slot, .. } => changed.storage.contains_key(&(*address, *slot)),
                _ => false,
            };
            // A second entry for the same thing goes to the builder, which refuses it.
            if !(is_changed && replaced.insert(entry.key())) {
                self.builder
                    .add_foreign(line, &entry)
                    .with_context(|| format!("line {line}"))?;
            }
        }
        Ok(())
    }

    /// Runs the constructors in the order of their addresses, as Parity does, and passes everything to the builder.
    fn finish(mut self) -> anyhow::Result<()> {
        let Some((line, _)) = self.constructors.values().next().cloned() else {
            return self.release(&ChangeSet::default());
        };
        let held = self.held.as_ref().with_context(|| {
            format!("line {line}: a file with a constructor may have at most about 250,000 accounts and slots; replace the constructor with \
                the code and storage that it produces")
        })?;
        let mut initial = ChangeSet::default();
        for (_, entry) in held {
            match entry {
                Entry::Account {
                    address,
                    nonce,
                    balance,
                    code,
                } => {
                    let code_hash = alloy_primitives::keccak256(code);
                    let account = Account {
                        nonce: *nonce,
                        balance: *balance,
                        code_hash,
                    };
                    initial.accounts.insert(*address, Some(account));
                    initial.code.insert(code_hash, code.clone());
                }
                Entry::Slot { address, slot, value } => drop(initial.storage.insert((*address, *slot), *value)),
                _ => {}
            }
        }
        let mut state = MemoryState::new(&initial);
        let mut changed = ChangeSet::default();
        for (address, (line, init_code)) in &self.constructors {
            let changes = run_constructor(&state, *address, init_code.clone(), self.chain_id, self.unix_seconds);
            let changes = changes.with_context(|| format!("line {line}: account {address:#x}"))?;
            state.apply(&changes);
            changed.accounts.extend(changes.accounts);
            changed.storage.extend(changes.storage);
            initial.code.extend(changes.code);
        }
        self.release(&changed)?;
        let accounts = changed.accounts.iter().filter_map(|(address, account)| {
            let account = (*account)?;
            let code = if account.code_hash == EMPTY_CODE_HASH {
                None
            } else {
                initial.code.get(&account.code_hash)
            };
            Some(Entry::Account {
                address: *address,
                nonce: account.nonce,
                balance: account.balance,
                code: code.cloned().unwrap_or_default(),
            })
        });
        let slots = changed.storage.iter().map(|((address, slot), value)| Entry::Slot {
            address: *address,
            slot: *slot,
            value: *value,
        });
        accounts
            .chain(slots)
            .try_for_each(|entry| self.builder.add_foreign(line, &entry))
    }
}

/// The members of the object that maps addresses to accounts.
struct Accounts<'f, 'a>(&'f mut File<'a>);

impl Members for Accounts<'_, '_> {
    fn member<'de, A: MapAccess<'de>>(&mut self, name: &str, map: &mut A) -> Result<(), A::Error> {
        let file = &mut *self.0;
        file.entries += 1;
        let address = at_position(json::address(name).with_context(|| format!("entry {}", file.entries)))?;
        let position = file.position;
        let mut account = AccountFields {
            file,
            address,
            seen: BTreeSet::new(),
            balance: U256::ZERO,
            nonce: 0,
            code: Bytes::new(),
        };
        map.next_value_seed(Object {
            members: &mut account,
            position,
            otherwise: "an account is not a JSON object such as {\"balance\": \"1000\"}",
        })?;
        at_position(account.finish().with_context(|| format!("account {address:#x}")))
    }
}

struct AccountFields<'f, 'a> {
    file: &'f mut File<'a>,
    address: Address,
    /// The known fields that the account has had so far.
    seen: BTreeSet<&'static str>,
    balance: U256,
    nonce: u64,
    code: Bytes,
}

impl Members for AccountFields<'_, '_> {
    fn member<'de, A: MapAccess<'de>>(&mut self, name: &str, map: &mut A) -> Result<(), A::Error> {
        let address = self.address;
        let read = if name == "storage" {
            let position = self.file.position;
            map.next_value_seed(Object {
                members: &mut Storage(self.file, address),
                position,
                otherwise: "the storage of an account is not a JSON object from keys to values",
            })?;
            self.note(name)
        } else {
            scalar(map)?.map_or(Ok(()), |text| self.read(name, &text))
        };
        at_position(read.with_context(|| format!("account {address:#x}")))
    }
}

impl AccountFields<'_, '_> {
    fn note(&mut self, name: &str) -> anyhow::Result<()> {
        let known = ["balance", "nonce", "code", "storage", "builtin", "constructor"];
        let is_new = known
            .iter()
            .find(|it| **it == name)
            .is_none_or(|it| self.seen.insert(it));
        ensure!(is_new, "it has a field twice; remove one");
        Ok(())
    }

    fn read(&mut self, name: &str, text: &str) -> anyhow::Result<()> {
        self.note(name)?;
        let address = self.address;
        match name {
            "balance" => self.balance = json::quantity(name, text)?,
            "nonce" => self.nonce = json::quantity(name, text)?.saturating_to(),
            "code" => self.code = json::bytes(name, text)?,
            "constructor" => {
                let init_code = json::bytes(name, text)?;
                self.file.held_bytes += init_code.len() + size_of::<Entry>();
                ensure!(self.file.held_bytes <= HELD_BYTES_MAX, "the file is too large to have constructors; replace them with the code and \
                    storage that they produce");
                self.file.constructors.insert(address, (self.file.position.line(), init_code));
            }
            "privateKey" | "secretKey" => self.file.builder.warn(format!(
                "the file has the private key of {address:#x}; it is left out, but every reader of the file can sign for that account"
            )),
            "codeHash" | "root" => bail!(DUMP),
            "builtin" | "comment" => {}
            _ if name.len() > NAME_BYTES_MAX => bail!("it has an unknown field with a long name; remove it"),
            _ => self.file.builder.warn(format!("the field {name:?} of accounts is unknown and left out")),
        }
        Ok(())
    }

    fn finish(mut self) -> anyhow::Result<()> {
        let address = self.address;
        if self.seen.contains("builtin") {
            // Some specifications give every account a first nonce, which means nothing for a precompiled contract.
            self.nonce = 0;
            if !is_precompile(&address) {
                let warning = format!(
                    "the builtin at {address:#x} is left out: a group has Ethereum's precompiled contracts, at their usual addresses"
                );
                self.file.builder.warn(warning);
            }
        }
        if self.seen.contains("constructor") {
            ensure!(
                self.code.is_empty() && self.nonce == 0 && !self.seen.contains("storage"),
                "it has a constructor, and also code, storage or a nonce; remove one or the other"
            );
        }
        let is_at = |number: &u16| address == Address::left_padding_from(&number.to_be_bytes());
        if !self.code.is_empty() && BESU_PERMISSION_CONTRACTS.iter().any(is_at) {
            self.file.builder.warn(format!(
                "Besu's permission contract at {address:#x} is kept, but controls nothing; declare the permissions in the Group"
            ));
        }
        self.file.add(Entry::Account {
            address,
            nonce: self.nonce,
            balance: self.balance,
            code: self.code,
        })
    }
}

/// The members of the storage of the account at this address.
struct Storage<'f, 'a>(&'f mut File<'a>, Address);

impl Members for Storage<'_, '_> {
    fn member<'de, A: MapAccess<'de>>(&mut self, name: &str, map: &mut A) -> Result<(), A::Error> {
        let Self(file, address) = self;
        let text = scalar(map)?.unwrap_or_else(|| "null".to_owned());
        let dialect = file.dialect;
        let word = |text: &str| match dialect {
            Some(Dialect::Parity) => json::quantity("storage key or value", text),
            _ => json::hex_word(text),
        };
        let mut add = || {
            file.add(Entry::Slot {
                address: *address,
                slot: word(name)?,
                value: word(&text)?,
            })
        };
        at_position(add().with_context(|| format!("account {address:#x}")))
    }
}
