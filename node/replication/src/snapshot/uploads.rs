//! Keeps the items of several pages that peers are downloading, so that each is read and encoded only once.

use std::collections::BTreeMap;

use althing_types::NodeId;

use super::wire::{Ask, Item, PAGE_BYTES, Page};

/// The total size of the kept items. It has room for two of the largest size.
const BYTES_MAX: usize = 128 << 20;
/// How long an item is kept after its peer's last request. A peer waits at most 80 s for a page.
const IDLE_MS: u64 = 120_000;

/// At most one unfinished item for each peer. All times are monotonic milliseconds.
#[derive(Debug, Default)]
pub struct Uploads {
    of_peers: BTreeMap<NodeId, Upload>,
}

#[derive(Debug)]
struct Upload {
    item: Item,
    bytes: Vec<u8>,
    next_page: u64,
    asked_ms: u64,
}

/// The page to send to a peer.
#[derive(Debug)]
pub struct Answer {
    pub page: Page,
    /// Whether the peer has skipped pages or left an item unfinished, so that more was read for it than it has received.
    pub is_wasteful: bool,
}

impl Uploads {
    /// Answers a peer's request. `read` encodes the whole item, and is called only if that is not kept already.
    pub fn answer(&mut self, now_ms: u64, peer: NodeId, ask: &Ask, read: impl FnOnce() -> Vec<u8>) -> Answer {
        let (bytes, is_wasteful) = match self.of_peers.remove(&peer) {
            Some(kept) if kept.item == ask.item => (kept.bytes, ask.page > kept.next_page),
            other => (read(), other.is_some() || ask.page > 0),
        };
        let page = Page::of(ask, &bytes);
        if ask.page.saturating_add(1) < bytes.len().div_ceil(PAGE_BYTES) as u64 {
            self.make_room(bytes.len());
            let upload = Upload {
                item: ask.item.clone(),
                bytes,
                next_page: ask.page + 1,
                asked_ms: now_ms,
            };
            self.of_peers.insert(peer, upload);
        }
        Answer { page, is_wasteful }
    }

    /// Drops the items that were requested least recently, until `bytes` more fit.
    fn make_room(&mut self, bytes: usize) {
        while self.of_peers.values().map(|it| it.bytes.len()).sum::<usize>() + bytes > BYTES_MAX
            && let Some((&peer, _)) = self.of_peers.iter().min_by_key(|(_, it)| it.asked_ms)
        {
            self.of_peers.remove(&peer);
        }
    }

    /// Drops the items of the peers that have stopped asking.
    pub fn expire(&mut self, now_ms: u64) {
        self.of_peers.retain(|_, it| now_ms < it.asked_ms + IDLE_MS);
    }

    /// Returns whether no item is kept.
    pub fn is_empty(&self) -> bool {
        self.of_peers.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Requests a page of an item of `pages` pages, and returns whether the item was read and whether that was wasteful.
    fn ask(uploads: &mut Uploads, peer: u8, after: u64, page: u64, pages: usize) -> (bool, bool) {
        let item = Item::Changes { after };
        let mut was_read = false;
        let answer = uploads.answer(peer.into(), NodeId::new([peer; 64]), &Ask { id: 1, page, item }, || {
            was_read = true;
            vec![after as u8; pages * PAGE_BYTES]
        });
        assert!(answer.page.bytes == vec![after as u8; PAGE_BYTES]);
        (was_read, answer.is_wasteful)
    }

    #[test]
    fn item_is_read_once_and_dropped_with_its_last_page() {
        let mut uploads = Uploads::default();
        let asked = [0, 1, 2].map(|page| ask(&mut uploads, 1, 7, page, 3));
        assert_eq!(asked, [(true, false), (false, false), (false, false)]);
        assert!(uploads.is_empty());
    }

    #[test]
    fn peer_that_skips_pages_is_wasteful() {
        let mut uploads = Uploads::default();
        assert_eq!(ask(&mut uploads, 1, 7, 2, 3), (true, true));
        assert_eq!(ask(&mut uploads, 1, 7, 0, 3), (true, false));
        assert_eq!(ask(&mut uploads, 1, 8, 0, 3), (true, true));
        assert_eq!(ask(&mut uploads, 1, 8, 2, 3), (false, true));
    }

    #[test]
    fn memory_is_bounded_and_returned() {
        let mut uploads = Uploads::default();
        for peer in 1..=3 {
            ask(&mut uploads, peer, 7, 0, 64);
        }
        assert_eq!(
            [3, 2, 1].map(|peer| ask(&mut uploads, peer, 7, 1, 64).0),
            [false, false, true]
        );
        uploads.expire(3 + IDLE_MS);
        assert!(uploads.is_empty());
    }
}
