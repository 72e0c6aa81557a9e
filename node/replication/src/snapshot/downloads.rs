//! Schedules the downloads of a joining node. It distributes the wanted items among peers, requests one page at a time
//! from each, retries elsewhere after a failure, and reassembles the pages.

use std::collections::{BTreeMap, VecDeque};

use althing_types::{DecodeError, NodeId};

use super::wire::{Ask, Item, PAGE_BYTES, Page};

/// The timeout for downloading one page of snapshot data. It doubles with each timeout of the peer, up to three times,
/// which is enough for a link of 256 kbit/s.
const PAGE_MS: u64 = 10_000;
/// The time after which an unfinished download of several pages is also requested from idle peers. None of it can be
/// verified before its last page arrives.
const ITEM_MS: u64 = 30_000;
/// How long a peer is not asked again after it has answered that it lacks an item.
const REST_MS: u64 = 250;

/// The scheduler that downloads the parts of a snapshot from several peers. All times are monotonic milliseconds.
#[derive(Debug)]
pub struct Downloads {
    waiting: VecDeque<Wanted>,
    sources: BTreeMap<NodeId, Source>,
    last_id: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Wanted {
    item: Item,
    /// The only peer to request the item from, without retries; `None` if any peer will do.
    from: Option<NodeId>,
}

#[derive(Debug, Default)]
struct Source {
    transfer: Option<Transfer>,
    rests_until: u64,
    /// The total time that downloads have waited for this peer. The peer with the least is asked first, so a slow one
    /// gets few items.
    spent_ms: u64,
    missed: u32,
    is_refused: bool,
}

#[derive(Debug)]
struct Transfer {
    wanted: Wanted,
    bytes: Vec<u8>,
    began_ms: u64,
    /// The id and the sending time of the outstanding page request; `None` if the next page has not been requested yet.
    asked: Option<(u64, u64)>,
}

impl Downloads {
    /// Creates an idle scheduler whose request ids follow `first_id`. It must be above the ids of any earlier instance,
    /// whose late answers would otherwise be taken for invalid answers to new requests.
    pub fn new(first_id: u64) -> Self {
        Self {
            waiting: VecDeque::new(),
            sources: BTreeMap::new(),
            last_id: first_id,
        }
    }

    /// Queues an item for download from any peer. It is retried until a peer delivers it.
    pub fn want(&mut self, item: Item) {
        self.waiting.push_back(Wanted { item, from: None });
    }

    /// Queues an item for download from `peer` only. It is abandoned if that peer lacks it, times out or disconnects.
    pub fn want_from(&mut self, peer: NodeId, item: Item) {
        self.waiting.push_back(Wanted { item, from: Some(peer) });
    }

    /// Cancels all queued and running downloads, and keeps the statistics and exclusions of peers.
    pub fn clear(&mut self) {
        self.waiting.clear();
        self.sources.values_mut().for_each(|source| source.transfer = None);
    }

    /// Returns whether no download is queued or running.
    pub fn is_idle(&self) -> bool {
        self.waiting.is_empty() && self.sources.values().all(|source| source.transfer.is_none())
    }

    /// Returns how many bytes the most advanced unfinished item has so far.
    pub fn longest_transfer(&self) -> usize {
        self.transfers().map(|it| it.bytes.len()).max().unwrap_or(0)
    }

    /// Excludes `peer` from downloads until `forgive` is called.
    pub fn refuse(&mut self, peer: NodeId) {
        self.sources.entry(peer).or_default().is_refused = true;
    }

    /// Allows downloads again from all peers that `refuse` excluded.
    pub fn forgive(&mut self) {
        self.sources.values_mut().for_each(|source| source.is_refused = false);
    }

    /// Returns whether `peer` is excluded from downloads.
    pub fn is_refused(&self, peer: &NodeId) -> bool {
        self.sources.get(peer).is_some_and(|source| source.is_refused)
    }

    /// Assigns queued items to idle peers, and returns the page requests to send now. `peers` are the nodes that may be
    /// asked.
    pub fn asks(&mut self, now_ms: u64, peers: &[NodeId]) -> Vec<(NodeId, Ask)> {
        self.take_back(now_ms, peers);
        let mut order: Vec<(u64, NodeId)> = peers
            .iter()
            .map(|peer| (self.sources.entry(*peer).or_default().spent_ms, *peer))
            .collect();
        order.sort_unstable();
        let is_slow =
            |it: &&Transfer| it.wanted.from.is_none() && !it.bytes.is_empty() && now_ms >= it.began_ms + ITEM_MS;
        let slow = self.transfers().find(is_slow).map(|it| it.wanted.clone());
        let mut asks = Vec::new();
        for (_, peer) in order {
            let Some(source) = self.sources.get_mut(&peer).filter(|source| !source.is_refused) else {
                continue;
            };
            if source.transfer.is_none() && source.rests_until <= now_ms {
                let next = self
                    .waiting
                    .iter()
                    .position(|it| it.from.is_none_or(|from| from == peer));
                let next = next.and_then(|next| self.waiting.remove(next));
                source.transfer = next.or_else(|| slow.clone()).map(|wanted| Transfer {
                    began_ms: now_ms,
                    wanted,
                    bytes: Vec::new(),
                    asked: None,
                });
            }
            if let Some(transfer) = source.transfer.as_mut().filter(|it| it.asked.is_none()) {
                self.last_id += 1;
                transfer.asked = Some((self.last_id, now_ms));
                let ask = Ask {
                    id: self.last_id,
                    page: (transfer.bytes.len() / PAGE_BYTES) as u64,
                    item: transfer.wanted.item.clone(),
                };
                asks.push((peer, ask));
            }
        }
        asks
    }

    fn transfers(&self) -> impl Iterator<Item = &Transfer> {
        self.sources.values().filter_map(|source| source.transfer.as_ref())
    }

    /// Queues the item of a failed transfer again, unless it was meant for one peer only, or is already queued or being
    /// downloaded.
    fn put_back(&mut self, Transfer { wanted, .. }: Transfer) {
        if wanted.from.is_none() && !self.waiting.contains(&wanted) && self.transfers().all(|it| it.wanted != wanted) {
            self.waiting.push_front(wanted);
        }
    }

    /// Cancels the transfers from peers that have timed out, disconnected or been excluded, and queues their items
    /// again.
    fn take_back(&mut self, now_ms: u64, peers: &[NodeId]) {
        let mut lost = Vec::new();
        for (peer, source) in &mut self.sources {
            let patience_ms = PAGE_MS << source.missed.min(3);
            let asked = source.transfer.as_ref().and_then(|transfer| transfer.asked);
            let is_late = asked.is_some_and(|(_, at)| now_ms >= at + patience_ms);
            if is_late {
                source.missed += 1;
                source.spent_ms += patience_ms;
                source.rests_until = now_ms + patience_ms / 2;
                self.waiting.retain(|wanted| wanted.from != Some(*peer));
            }
            let is_lost = is_late || source.is_refused || !peers.contains(peer);
            lost.extend(source.transfer.take_if(|_| is_lost));
        }
        for transfer in lost {
            self.put_back(transfer);
        }
        let is_usable = |peer: &NodeId| peers.contains(peer) && self.sources.get(peer).is_none_or(|it| !it.is_refused);
        self.waiting.retain(|wanted| wanted.from.as_ref().is_none_or(is_usable));
    }

    /// Handles a page from a peer, and returns the item with all its bytes if that page completes it. A page from a
    /// peer without a running transfer is not decoded.
    ///
    /// # Errors
    ///
    /// Fails if the page is malformed or has a wrong size, which no honest peer causes. The item goes to another peer
    /// once the caller has excluded this one with `refuse`.
    pub fn receive(
        &mut self,
        now_ms: u64,
        peer: &NodeId,
        frame: &[u8],
    ) -> Result<Option<(Item, Vec<u8>)>, DecodeError> {
        let Some(source) = self.sources.get_mut(peer) else {
            return Ok(None);
        };
        let Some(transfer) = source.transfer.as_mut() else {
            return Ok(None);
        };
        let page = Page::decode(frame)?;
        let Some((_, asked_ms)) = transfer.asked.take_if(|(id, _)| *id == page.id) else {
            return Ok(None);
        };
        source.spent_ms += now_ms.saturating_sub(asked_ms) + 1;
        let total = usize::try_from(page.total).unwrap_or(usize::MAX);
        if total == 0 {
            source.spent_ms += REST_MS;
            source.rests_until = now_ms + REST_MS;
            if let Some(transfer) = source.transfer.take() {
                self.put_back(transfer);
            }
            return Ok(None);
        }
        // Only the last page may be short, or a peer could drag out a transfer indefinitely.
        let due = total.saturating_sub(transfer.bytes.len()).min(PAGE_BYTES);
        if total > transfer.wanted.item.bytes_max() || due == 0 || page.bytes.len() != due {
            let why = format!("it has {} bytes of an item of {total}", page.bytes.len());
            return Err(DecodeError::malformed("a page of a snapshot", why));
        }
        transfer.bytes.extend_from_slice(&page.bytes);
        let Some(whole) = source.transfer.take_if(|transfer| transfer.bytes.len() == total) else {
            return Ok(None);
        };
        for other in self.sources.values_mut() {
            other.transfer.take_if(|transfer| transfer.wanted == whole.wanted);
        }
        Ok(Some((whole.wanted.item, whole.bytes)))
    }
}
