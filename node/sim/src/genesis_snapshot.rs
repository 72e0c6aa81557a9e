//! The snapshot with which a group begins if its run has the feature `GenesisSnapshot`.

use std::sync::LazyLock;

use althing_execution::genesis_snapshot::{Entry, Progress, Reader, Writer};
use althing_types::genesis::GenesisSnapshot;
use althing_types::{Address, B256, Bytes, StateError, StateReader, U256};

/// The number of contracts. Each is so large that it fills a chunk.
const CONTRACTS: u8 = 4;
/// The total of all balances, in wei. Each contract has as many as its number.
pub(crate) const COINS: u8 = CONTRACTS * (CONTRACTS + 1) / 2;
const CODE_BYTES: usize = 29 << 10;

/// The hash of the snapshot, and the input of the transaction of each chunk.
static SNAPSHOT: LazyLock<(B256, Vec<Bytes>)> = LazyLock::new(|| write().expect("a snapshot in memory is readable"));

fn write() -> Result<(B256, Vec<Bytes>), Box<dyn std::error::Error>> {
    let mut file = Vec::new();
    let mut writer = Writer::new(&mut file)?;
    for number in 1..=CONTRACTS {
        writer.push(&Entry::Account {
            address: Address::repeat_byte(number),
            nonce: 1,
            balance: U256::from(number),
            code: vec![number; CODE_BYTES].into(),
        })?;
    }
    // The slots are in the last chunk, so that they can arrive before their accounts.
    for number in 1..=CONTRACTS {
        writer.push(&Entry::Slot {
            address: Address::repeat_byte(number),
            slot: U256::ZERO,
            value: U256::from(number),
        })?;
    }
    let hash = writer.finish()?;
    let reader = Reader::open(&file[..], hash)?;
    let calls = (0..reader.count()).map(|index| reader.call(index));
    Ok((hash, calls.collect::<Result<_, _>>()?))
}

/// Returns the field by which a genesis names the snapshot, as that of a chain that ends with `source_block`.
pub(crate) fn named(source_block: Option<u64>) -> GenesisSnapshot {
    GenesisSnapshot {
        hash: SNAPSHOT.0,
        source_block,
        source_block_hash: source_block.map(|_| B256::repeat_byte(0x50)),
        source_stopped: false,
    }
}

/// Returns the input of the transaction of each chunk.
pub(crate) fn chunks() -> &'static [Bytes] {
    &SNAPSHOT.1
}

/// Returns whether `state` claims to have loaded the snapshot, and lacks a part of it. No client changes these accounts.
pub(crate) fn is_incomplete(state: &dyn StateReader) -> Result<bool, StateError> {
    let mut lacks_part = false;
    for number in 1..=CONTRACTS {
        let address = Address::repeat_byte(number);
        let balance = state.account(&address)?.map(|account| account.balance);
        lacks_part |=
            balance != Some(U256::from(number)) || state.storage(&address, &U256::ZERO)? != U256::from(number);
    }
    Ok(lacks_part && Progress::of(state)?.is_complete())
}
