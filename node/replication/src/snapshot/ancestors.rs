//! Proves the hashes of the blocks below a checkpoint by following parent hashes.
//!
//! Hashes are proved downwards, while blocks are executed upwards. To bound the memory, the way down keeps only one hash of each answer,
//! and the headers in between are fetched again shortly before their blocks are needed.

use std::collections::BTreeMap;

use althing_types::block::header_hash;
use althing_types::{B256, HashFn, Header};

use super::wire::{HEADERS_MAX, Item, list};
use crate::trust::{Anchor, Unproven};

/// The number of consecutive block hashes that are kept, starting at the lowest height still needed. Above that range,
/// only one hash per batch of headers is kept.
const WINDOW: u64 = 4 * HEADERS_MAX as u64;

/// The known hashes of one block's ancestors, by height.
#[derive(Clone, Debug)]
pub struct Ancestors {
    hashes: BTreeMap<u64, B256>,
    /// The block hashes that were proved from an earlier trusted checkpoint. They are reused once that checkpoint
    /// proves to be an ancestor of the current one.
    earlier: BTreeMap<u64, B256>,
}

impl Ancestors {
    /// Creates the set of proven hashes with only that of the trusted block `anchor`, if there is one.
    pub fn new(anchor: Option<&Anchor>) -> Self {
        Self {
            hashes: anchor.map(|it| (it.height, it.hash)).into_iter().collect(),
            earlier: BTreeMap::new(),
        }
    }

    /// Takes over the hashes that `old` proved from an earlier trusted checkpoint. Walking down a long chain can take
    /// longer than the interval at which checkpoints are replaced.
    pub fn inherit(&mut self, old: Self) {
        if self.hashes.last_key_value() == old.hashes.last_key_value() {
            *self = old;
        } else {
            self.earlier = if old.hashes.len() > old.earlier.len() {
                old.hashes
            } else {
                old.earlier
            };
        }
    }

    /// Returns the hash of the block at this height, if it has been proved.
    pub fn hash(&self, height: u64) -> Option<B256> {
        self.hashes.get(&height).copied()
    }

    /// Returns the next headers to fetch in order to know the hashes at `from` and just above, or `None` if they are known.
    pub fn wanted(&self, from: u64) -> Option<Item> {
        let missing = (from..from + WINDOW / 2).find(|height| !self.hashes.contains_key(height))?;
        let (&last, &block) = self.hashes.range(missing..).next()?;
        Some(Item::Headers {
            first: missing + 1,
            last,
            block,
        })
    }

    /// Verifies the headers that a peer sent for `item` and records their parent hashes. Also forgets the hashes below
    /// `from`, which must be the value that was passed to [`Self::wanted`].
    ///
    /// # Errors
    ///
    /// Fails without recording anything if the headers are not the requested ones.
    pub fn take(&mut self, from: u64, item: &Item, answer: &[u8], hash: HashFn) -> Result<(), Unproven> {
        let &Item::Headers { first, last, block } = item else {
            return Ok(());
        };
        // The checkpoint may have been replaced since the request.
        if self.hash(last) != Some(block) {
            return Ok(());
        }
        let headers: Vec<Header> = list(answer, HEADERS_MAX).unwrap_or_default();
        let mut proved = Vec::new();
        let mut due = block;
        // Only full answers count, or a peer could make the node keep every hash.
        for (index, height) in (first..=last).rev().take(HEADERS_MAX).enumerate() {
            let header = headers
                .get(index)
                .filter(|header| header.number == height && header_hash(header, hash) == due);
            due = header
                .ok_or_else(|| {
                    Unproven::False(format!(
                        "the hash of its header {height} is not the one that the chain names"
                    ))
                })?
                .parent_hash;
            proved.push((height - 1, due));
        }
        if self
            .earlier
            .last_key_value()
            .is_some_and(|(height, hash)| proved.contains(&(*height, *hash)))
        {
            self.hashes.append(&mut self.earlier);
        }
        self.hashes = self.hashes.split_off(&from);
        self.hashes.extend(proved.pop());
        self.hashes
            .extend(proved.into_iter().filter(|(height, _)| *height < from + WINDOW));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use althing_crypto::{StandardSuite, Suite};
    use althing_types::SealerSet;

    use super::*;

    #[test]
    fn a_long_chain_is_proved_in_two_passes_with_few_hashes_in_memory() {
        const HEIGHT: u64 = 10_000;
        let hash = StandardSuite.hash_fn();
        let child = |parent: &Header| {
            Some(Header {
                number: parent.number + 1,
                parent_hash: header_hash(parent, hash),
                ..Header::default()
            })
        };
        let chain: Vec<Header> = std::iter::successors(Some(Header::default()), child)
            .take(HEIGHT as usize + 2)
            .collect();
        let hash_at = |height: u64| chain[height as usize + 1].parent_hash;
        let anchor = Anchor {
            height: HEIGHT,
            hash: hash_at(HEIGHT),
            sealers: SealerSet::new(Vec::new()),
        };
        let mut ancestors = Ancestors::new(Some(&anchor));
        let mut fetched = 0;
        for head in (0..=HEIGHT).step_by(25) {
            while let Some(item @ Item::Headers { first, last, .. }) = ancestors.wanted(head) {
                let headers = Vec::from_iter(
                    chain[first as usize..=last as usize]
                        .iter()
                        .rev()
                        .take(HEADERS_MAX)
                        .cloned(),
                );
                let mut forged = headers.clone();
                forged.last_mut().unwrap().gas_used += 1;
                for wrong in [forged, headers[..headers.len() - 1].to_vec()] {
                    assert!(ancestors.take(head, &item, &alloy_rlp::encode(wrong), hash).is_err());
                }
                fetched += headers.len() as u64;
                ancestors.take(head, &item, &alloy_rlp::encode(headers), hash).unwrap();
            }
            assert_eq!(ancestors.hash(head), Some(hash_at(head)));
            assert!(ancestors.hashes.len() as u64 <= WINDOW + 30);
        }
        assert!(fetched <= 2 * HEIGHT);
    }
}
