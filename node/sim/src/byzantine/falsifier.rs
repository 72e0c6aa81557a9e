//! Sends false parts of a ledger, or false hints for signatures. A group must tolerate any number of such members, under any consensus protocol.

use alloy_rlp::{Decodable, Encodable};
use althing_crypto::HashFn;
use althing_replica::env::Module;
use althing_replication::gossip;
use althing_replication::snapshot::{Ask, BLOCKS_MAX, Item, Page, WholeBlock, list};
use althing_replication::sync::SyncMessage;
use althing_types::Bytes;

use super::tree::Tree;
use crate::env::frame::Frame;
use crate::random::Random;

/// The kind of answer that a [`Falsifier`] alters. It keeps to one, because a joining node asks it nothing more after a lie.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Target {
    Hints,
    SyncedBlocks,
    SnapshotProofs,
    Chunks,
    Code,
    SnapshotBlocks,
}

/// Changes one field, one bit or the length of a list in most answers of one kind.
#[derive(Debug)]
pub(crate) struct Falsifier {
    target: Target,
    /// The ID of the last request for such a part of a snapshot.
    request: Option<u64>,
    is_active: bool,
}

impl Falsifier {
    pub(crate) const fn new(target: Target) -> Self {
        Self {
            target,
            request: None,
            is_active: true,
        }
    }

    /// Makes the node truthful, and returns whether that is a change. Its earlier lies may still be under way.
    pub(crate) fn stop(&mut self) -> bool {
        std::mem::take(&mut self.is_active)
    }

    /// Notes a message that the node receives.
    pub(crate) fn incoming(&mut self, frame: &Frame) {
        if frame.module == Module::SnapshotRequests
            && let Ok(ask) = Ask::decode(&frame.bytes)
        {
            let kind = match ask.item {
                Item::Offer { .. } | Item::Headers { .. } | Item::Changes { .. } | Item::Hashes { .. } => {
                    Target::SnapshotProofs
                }
                Item::Chunks { .. } => Target::Chunks,
                Item::Values(_) => Target::Code,
                Item::Blocks { .. } => Target::SnapshotBlocks,
            };
            self.request = (kind == self.target).then_some(ask.id);
        }
    }

    /// Returns the false form of a message that the node sends, or `None` to leave it as it is.
    pub(crate) fn outgoing(&self, random: &mut Random, hash: HashFn, frame: &Frame) -> Option<Bytes> {
        if !self.is_active {
            return None;
        }
        // Certificates are a small part of an answer, which a random bit would rarely hit.
        let aims_at_certificate = self.target == Target::SnapshotBlocks && random.per_mille(600);
        let has_lists = matches!(self.target, Target::Chunks | Target::Code | Target::SnapshotBlocks);
        let aims_at_length = has_lists && random.per_mille(300);
        let empties_list = aims_at_length && random.per_mille(250);
        // A page whose length does not fit the stated size is refused before its contents are read.
        let corrects_size = random.per_mille(800);
        let aims_at_transaction = self.target == Target::Hints && random.per_mille(300);
        let mut alter = |bytes: &Bytes| {
            let mut altered = bytes.to_vec();
            if random.per_mille(500) {
                random.flip_bit(&mut altered);
            } else {
                let mut tree = Tree::parse(bytes);
                tree.mutate(random, hash, &[]);
                altered = tree.encode().into();
            }
            (altered != bytes[..] && random.per_mille(700)).then(|| Bytes::from(altered))
        };
        match frame.module {
            Module::Sync if self.target == Target::SyncedBlocks && SyncMessage::is_blocks(&frame.bytes) => {
                alter(&frame.bytes)
            }
            Module::Transactions if aims_at_transaction => alter(&frame.bytes),
            Module::Transactions if self.target == Target::Hints => {
                // A frame ends with the hints of its last client.
                let hints = gossip::decode(&frame.bytes).ok()?.batches.pop()?.hints?;
                let before = &frame.bytes[..frame.bytes.len() - hints.len()];
                Some([before, &alter(&hints)?].concat().into())
            }
            Module::SnapshotPages => {
                let mut page = Page::decode(&frame.bytes)
                    .ok()
                    .filter(|page| Some(page.id) == self.request)?;
                let is_whole_item = page.total == page.bytes.len() as u64;
                page.bytes = if empties_list {
                    Bytes::from_static(&[alloy_rlp::EMPTY_LIST_CODE])
                } else if aims_at_length && self.target == Target::SnapshotBlocks {
                    with_last_repeated::<WholeBlock>(&page.bytes)?
                } else if aims_at_length {
                    with_last_repeated::<Bytes>(&page.bytes)?
                } else if aims_at_certificate {
                    let mut blocks: Vec<WholeBlock> = list(&page.bytes, BLOCKS_MAX).ok()?;
                    let block = blocks.first_mut()?;
                    block.certificate = alter(&block.certificate)?;
                    alloy_rlp::encode(blocks).into()
                } else {
                    alter(&page.bytes)?
                };
                if is_whole_item && corrects_size {
                    page.total = page.bytes.len() as u64;
                }
                Some(page.encode())
            }
            _ => None,
        }
    }
}

/// Appends the last element of an encoded list to that list.
fn with_last_repeated<T: Clone + Decodable + Encodable>(bytes: &[u8]) -> Option<Bytes> {
    let mut elements: Vec<T> = list(bytes, usize::MAX).ok()?;
    elements.push(elements.last()?.clone());
    Some(alloy_rlp::encode(elements).into())
}
