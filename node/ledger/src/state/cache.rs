//! An in-memory cache of recently used accounts, slots and code, which speeds up the execution of the next block.

use std::ops::RangeInclusive;

use althing_types::{Account, Address, B256, Bytes, U256};
use lru::LruCache;
use parking_lot::Mutex;

use super::Layer;

/// The number of separately locked parts of the cache. Sharding reduces contention during parallel execution.
const SHARDS: usize = 16;
/// The estimated memory of one cache entry in bytes, including the overhead of the LRU list and the hash table.
const ENTRY_BYTES: usize = 208;
/// The divisor that gives the part of the cache reserved for code: 2 means half.
const CODE_SHARE: usize = 2;

/// A size-bounded LRU cache of the accounts, slots and code of the latest state.
pub(crate) struct StateCache {
    shards: Box<[Mutex<Shard>]>,
    entries_per_shard: usize,
    code: Mutex<CodeCache>,
    code_bytes_max: usize,
}

/// One separately locked part of the cache. Its values are those at `height`, and lookups for any other height miss.
struct Shard {
    height: u64,
    accounts: LruCache<Address, Option<Account>>,
    slots: LruCache<(Address, U256), U256>,
}

struct CodeCache {
    bytes: usize,
    code: LruCache<B256, Bytes>,
}

impl StateCache {
    /// Creates an empty cache with a capacity of `bytes`, for the state at `height`.
    pub(crate) fn new(bytes: usize, height: u64) -> Self {
        let shard = |_| {
            Mutex::new(Shard {
                height,
                accounts: LruCache::unbounded(),
                slots: LruCache::unbounded(),
            })
        };
        let code_bytes_max = bytes / CODE_SHARE;
        Self {
            shards: (0..SHARDS).map(shard).collect(),
            entries_per_shard: (bytes - code_bytes_max) / ENTRY_BYTES / SHARDS,
            code: Mutex::new(CodeCache {
                bytes: 0,
                code: LruCache::unbounded(),
            }),
            code_bytes_max,
        }
    }

    fn shard(&self, byte: u8) -> Option<&Mutex<Shard>> {
        self.shards.get(usize::from(byte) % SHARDS)
    }

    fn of_account(&self, address: &Address) -> Option<&Mutex<Shard>> {
        self.shard(address.0.0[19])
    }

    /// Returns the shard for a slot. It is chosen by the lowest byte, which spreads both hashed and small slot numbers
    /// evenly.
    fn of_slot(&self, slot: &U256) -> Option<&Mutex<Shard>> {
        self.shard(slot.byte(0))
    }

    pub(crate) fn account(&self, heights: RangeInclusive<u64>, address: &Address) -> Option<Option<Account>> {
        let mut shard = self.of_account(address)?.lock();
        if heights.contains(&shard.height) {
            shard.accounts.get(address).copied()
        } else {
            None
        }
    }

    pub(crate) fn slot(&self, heights: RangeInclusive<u64>, address: &Address, slot: &U256) -> Option<U256> {
        let mut shard = self.of_slot(slot)?.lock();
        if heights.contains(&shard.height) {
            shard.slots.get(&(*address, *slot)).copied()
        } else {
            None
        }
    }

    /// Caches an account whose value is the same at all `heights`. Does nothing if the cache is at another height.
    pub(crate) fn insert_account(&self, heights: RangeInclusive<u64>, address: &Address, account: Option<Account>) {
        if let Some(mut shard) = self
            .of_account(address)
            .map(|shard| shard.lock())
            .filter(|shard| heights.contains(&shard.height))
        {
            shard.accounts.put(*address, account);
            shard.trim(self.entries_per_shard);
        }
    }

    /// Caches a slot whose value is the same at all `heights`. Does nothing if the cache is at another height.
    pub(crate) fn insert_slot(&self, heights: RangeInclusive<u64>, address: &Address, slot: &U256, value: U256) {
        if let Some(mut shard) = self
            .of_slot(slot)
            .map(|shard| shard.lock())
            .filter(|shard| heights.contains(&shard.height))
        {
            shard.slots.put((*address, *slot), value);
            shard.trim(self.entries_per_shard);
        }
    }

    pub(crate) fn code(&self, hash: &B256) -> Option<Bytes> {
        self.code.lock().code.get(hash).cloned()
    }

    /// Caches contract code or a table row under its hash, which is valid at every height. The entry's overhead is
    /// counted too, because it often exceeds the size of a table row.
    pub(crate) fn insert_code(&self, hash: B256, code: &Bytes) {
        if code.len() > self.code_bytes_max {
            return;
        }
        let mut cache = self.code.lock();
        let replaced = cache
            .code
            .put(hash, code.clone())
            .map_or(0, |old| ENTRY_BYTES + old.len());
        cache.bytes = cache.bytes + ENTRY_BYTES + code.len() - replaced;
        while cache.bytes > self.code_bytes_max {
            let Some((_, dropped)) = cache.code.pop_lru() else {
                break;
            };
            cache.bytes -= ENTRY_BYTES + dropped.len();
        }
    }

    /// Applies the changes of a newly committed block, and advances the cache to its height.
    pub(crate) fn advance(&self, layer: &Layer) {
        for (index, shard) in self.shards.iter().enumerate() {
            let mut shard = shard.lock();
            shard.height = layer.height;
            let own = |byte: u8| usize::from(byte) % SHARDS == index;
            for change in layer.accounts.iter().filter(|change| own(change.address.0.0[19])) {
                shard.accounts.put(change.address, change.new);
            }
            for change in layer.slots.iter().filter(|change| own(change.slot.byte(0))) {
                shard.slots.put((change.address, change.slot), change.new);
            }
            shard.trim(self.entries_per_shard);
        }
    }
}

impl Shard {
    fn trim(&mut self, entries: usize) {
        while self.accounts.len() + self.slots.len() > entries {
            let dropped = if self.accounts.len() > self.slots.len() {
                self.accounts.pop_lru().is_some()
            } else {
                self.slots.pop_lru().is_some()
            };
            if !dropped {
                return;
            }
        }
    }
}

impl std::fmt::Debug for StateCache {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("StateCache")
            .field("entries_per_shard", &self.entries_per_shard)
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::super::layer::SlotChange;
    use super::*;

    fn layer(height: u64, slot: u64, new: u64) -> Layer {
        let change = SlotChange {
            address: Address::ZERO,
            slot: U256::from(slot),
            old: U256::ZERO,
            new: U256::from(new),
        };
        Layer {
            height,
            slots: vec![change],
            ..Layer::default()
        }
    }

    #[test]
    fn old_reader_neither_sees_nor_overwrites_latest_values() {
        let cache = StateCache::new(1 << 20, 1);
        let address = Address::ZERO;
        let slot = U256::from(7);
        cache.insert_slot(1..=1, &address, &slot, U256::from(1));
        assert_eq!(cache.slot(1..=1, &address, &slot), Some(U256::from(1)));
        cache.advance(&layer(2, 7, 2));
        assert_eq!(cache.slot(1..=1, &address, &slot), None);
        cache.insert_slot(1..=1, &address, &slot, U256::from(1));
        assert_eq!(cache.slot(2..=2, &address, &slot), Some(U256::from(2)));
    }

    #[test]
    fn the_cache_stays_within_its_bytes() {
        let cache = StateCache::new(SHARDS * ENTRY_BYTES * 2 * 3, 0);
        for slot in 0..1000 {
            cache.insert_slot(0..=0, &Address::ZERO, &U256::from(slot), U256::from(1));
            cache.insert_account(0..=0, &Address::with_last_byte(slot as u8), None);
        }
        let entries = |shard: &Mutex<Shard>| {
            let shard = shard.lock();
            shard.slots.len() + shard.accounts.len()
        };
        let kept: usize = cache.shards.iter().map(entries).sum();
        assert!(kept <= SHARDS * 3, "{kept}");
        let code = Bytes::from(vec![0; 400]);
        for byte in 0..200 {
            cache.insert_code(B256::repeat_byte(byte), &code);
        }
        assert!(cache.code.lock().bytes <= cache.code_bytes_max);
        for byte in 0..200 {
            cache.insert_code(B256::with_last_byte(byte), &Bytes::from_static(&[1]));
        }
        assert!(cache.code.lock().code.len() * ENTRY_BYTES <= cache.code_bytes_max);
    }
}
