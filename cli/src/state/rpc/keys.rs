//! Collects the accounts and slots that may exist in the source, and sorts them in the order of its state trie.

use std::path::Path;

use alloy_primitives::{U64, address, keccak256};
use althing_execution::genesis_snapshot::Entry;
use althing_types::{Address, B256, Bytes, U256};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::node::{Node, USE_ARCHIVE};
use crate::state::alloc::{self, Sink};
use crate::state::builder::Builder;
use crate::state::json::open;
use crate::state::sorter::Sorter;

/// The length of the ring buffers of EIP-4788 and EIP-2935.
const RING_SLOTS: u64 = 8191;
/// The slots with the excess, the count, the head and the tail of a queue of requests. Transactions write its entries.
const QUEUE_SLOTS: u64 = 4;
/// The contracts that the protocol calls outside transactions, each with the number of slots from 0 on that those calls write.
const SYSTEM_CONTRACTS: [(Address, u64); 6] = [
    // EIP-4788 keeps timestamps and beacon roots.
    (address!("0x000F3df6D732807Ef1319fB7B8bB8522d0Beac02"), 2 * RING_SLOTS),
    // EIP-2935 keeps block hashes.
    (address!("0x0000F90827F1C53a10cb7A02335B175320002935"), RING_SLOTS),
    // The queues of EIP-7002 and EIP-7251, and the two of EIP-8282.
    (address!("0x00000961Ef480Eb55e80D19ad83579A64c007002"), QUEUE_SLOTS),
    (address!("0x0000BBdDc7CE488642fb579F8B00f3a590007251"), QUEUE_SLOTS),
    (address!("0x0000BFF46984E3725691FA540A8C7589300D8282"), QUEUE_SLOTS),
    (address!("0x000064D678505AD48F8CCB093BC65613800E8282"), QUEUE_SLOTS),
];
/// The sender of those calls, which some nodes have left in the state as an empty account.
const SYSTEM_SENDER: Address = address!("0xfffffffffffffffffffffffffffffffffffffffe");

/// An account, or one of its slots.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Key(pub(super) Address, pub(super) Option<U256>);

/// A set of keys of any size.
pub(super) struct Keys(Sorter);

impl Keys {
    /// Creates an empty set, with its temporary files in `folder`.
    pub(super) fn new(folder: &Path) -> Self {
        Self(Sorter::new(folder))
    }

    /// Adds an account and these of its slots.
    pub(super) fn add(&mut self, address: Address, slots: impl IntoIterator<Item = U256>) -> anyhow::Result<()> {
        let account = keccak256(address);
        self.0
            .add(&[account.as_slice(), &[0]].concat(), 0, address.as_slice())?;
        for slot in slots.into_iter().map(B256::from) {
            let order = [account.as_slice(), &[1], keccak256(slot).as_slice()].concat();
            self.0.add(&order, 0, &[address.as_slice(), slot.as_slice()].concat())?;
        }
        Ok(())
    }

    /// Adds the accounts and slots of a genesis file, and passes its warnings to `builder`. Returns the file's chain id.
    pub(super) fn add_genesis(&mut self, file: &Path, builder: &mut Builder) -> anyhow::Result<Option<u64>> {
        alloc::read(&mut open(file)?, &mut Genesis { keys: self, builder })
    }

    /// Adds what the protocol itself writes, which no trace shows. Only the contracts that exist at block `number` get slots.
    pub(super) async fn add_system_contracts(&mut self, node: &Node, number: u64) -> anyhow::Result<()> {
        let parameters = SYSTEM_CONTRACTS.map(|(address, _)| json!([address, U64::from(number)]));
        let has_code = |_, code: Bytes| Some(!code.is_empty());
        let exists = node.call_each("eth_getCode", &parameters, has_code).await;
        let remedy = format!("if it has pruned the state of block {number}, {USE_ARCHIVE}");
        let exists = exists.map_err(|failure| failure.advise(&remedy))?;
        for ((address, slots), exists) in SYSTEM_CONTRACTS.into_iter().zip(exists) {
            if exists {
                self.add(address, (0..slots).map(U256::from))?;
            }
        }
        self.add(SYSTEM_SENDER, [])
    }

    /// Passes each key to `visit` once: the accounts in the order of their hashes, each followed by its slots in the order of theirs.
    pub(super) fn finish(self, mut visit: impl FnMut(Key) -> anyhow::Result<()>) -> anyhow::Result<()> {
        let mut previous = Vec::new();
        self.0.finish(|order, _, key| {
            if previous == order {
                return Ok(());
            }
            order.clone_into(&mut previous);
            let (address, slot) = key.split_at(Address::len_bytes());
            let slot = (!slot.is_empty()).then(|| U256::from_be_slice(slot));
            visit(Key(Address::from_slice(address), slot))
        })
    }
}

/// Takes the keys of a genesis file, and ignores its values.
struct Genesis<'a> {
    keys: &'a mut Keys,
    builder: &'a mut Builder,
}

impl Sink for Genesis<'_> {
    fn add_foreign(&mut self, _: u64, entry: &Entry) -> anyhow::Result<()> {
        match entry {
            Entry::Account { address, .. } => self.keys.add(*address, []),
            Entry::Slot { address, slot, .. } => self.keys.add(*address, [*slot]),
            _ => Ok(()),
        }
    }

    fn warn(&mut self, warning: String) {
        self.builder.warn(warning);
    }
}
