//! The state machine of transaction gossip. It pushes new transactions to peers, periodically announces the hashes of
//! those that remain pending, and answers requests for them.

use std::collections::BTreeSet;

use althing_consensus::To;
use althing_types::{B256, Bytes, DecodeError, NodeId};

use super::clients::forwarded;
use super::wire::{HASHES_MAX, Purpose, encode, encode_hashes, frames};
use super::{Carried, Frame, GossipHost, Wanted, decode, decode_hashes};
use crate::CONGESTED_BYTES;
use crate::throttle::{Throttle, ThrottledQueue};

/// The interval at which a busy node sends the transactions of its clients. A frame costs every member more than a
/// transaction in it does, so those that arrive one by one are combined.
const PUSH_MS: u64 = 20;
/// The number of pushes that may follow each other without that interval, so that a quiet group adds no delay.
const PUSHES_AT_ONCE: u64 = 8;
/// The number of full blocks in the pool from which the group has a backlog.
pub const BACKLOG_BLOCKS: usize = 2;
/// The interval at which the hashes of pending transactions are announced to peers.
const ANNOUNCE_MS: u64 = 2_000;
/// The age at which a transaction of this node's clients is announced, in case a peer missed it.
pub(crate) const OWN_AFTER_MS: u64 = 4_000;
/// The age at which a peer's transaction is announced: that peer may have crashed before reaching all members.
const OTHERS_AFTER_MS: u64 = 12_000;
/// The maximum total size of the transactions sent in answer to one request.
const ANSWER_BYTES: usize = 1 << 20;
/// The minimum interval between two announcements, or two requests, that are processed from one peer. A slow link
/// delivers them in bursts, and each would fetch the same transactions again.
const HASHES_PAUSE_MS: u64 = 1_000;
/// The minimum interval between two announcements of the whole pool to one member, which can trigger one at will by
/// declaring again that it runs this group.
const POOL_PAUSE_MS: u64 = 5_000;

/// An event that the host passes to the transaction gossip state machine.
#[derive(Debug)]
pub enum GossipEvent {
    /// A timer wake-up, at the time that `Gossip::wake_ms` requested.
    Wake,
    /// A peer of this group has connected.
    Connected(NodeId),
    /// These transactions of this node's clients have entered the pool.
    Submitted(Vec<Carried>),
    /// This node is building a block. The other sealers need its transactions now, so none may be held back.
    Building,
    /// The answer to [`GossipOutput::Admit`]: the peer's transactions that were new and have entered the pool. Only
    /// these are forwarded, so no transaction can loop, and a client that exceeds its share of the pool loads no
    /// further link.
    Admitted {
        peer: NodeId,
        wanted: Wanted,
        transactions: Vec<Carried>,
    },
}

/// An action that transaction gossip asks its host to carry out.
#[derive(Debug)]
pub enum GossipOutput {
    /// Send a gossip message. The host must deliver it only to members of the group.
    Send { to: To, message: Bytes },
    /// Offer these transactions to the pool, and answer [`GossipEvent::Admitted`].
    Admit { peer: NodeId, frame: Frame },
}

/// The state machine that spreads pending transactions among the members of one group.
#[derive(Debug)]
pub struct Gossip {
    own: NodeId,
    /// The time of the next announcement of pending transactions; `None` while there is nothing to announce.
    announce_ms: Option<u64>,
    /// The ledger's height at the last periodic announcement, and the number of announcements so far, which rotates the
    /// recipient.
    announced: (u64, usize),
    /// The number of transactions from which a push includes their hints.
    hinted_min: usize,
    /// The transactions of this node's clients that wait for the next push.
    held: Vec<Carried>,
    /// The time at which the pushes so far would end if they had been [`PUSH_MS`] apart.
    pushed_until_ms: u64,
    hashes: Throttle<(NodeId, Purpose)>,
    /// Peers that have connected and wait for this node to announce the hashes of its pending transactions.
    newcomers: ThrottledQueue<NodeId>,
    out: Vec<GossipOutput>,
}

impl Gossip {
    /// Creates the gossip state machine of the node `own`. `batch_min` is the number of signatures from which verifying
    /// them together pays.
    pub const fn new(own: NodeId, batch_min: usize) -> Self {
        Self {
            own,
            // A receiver combines the frames of a few peers. With still fewer transactions, it would not use the hints.
            hinted_min: batch_min / 4,
            // Announce at once, because the pool may have been restored from its file.
            announce_ms: Some(0),
            announced: (0, 0),
            held: Vec::new(),
            pushed_until_ms: 0,
            hashes: Throttle::new(HASHES_PAUSE_MS),
            newcomers: ThrottledQueue::new(POOL_PAUSE_MS),
            out: Vec::new(),
        }
    }

    /// Returns when the host must send [`GossipEvent::Wake`], or `None` in an idle group.
    pub fn wake_ms(&self) -> Option<u64> {
        self.announce_ms.into_iter().chain(self.push_ms()).min()
    }

    /// Returns when the held transactions may be sent, or `None` if there are none.
    fn push_ms(&self) -> Option<u64> {
        let at_ms = self.pushed_until_ms.saturating_sub((PUSHES_AT_ONCE - 1) * PUSH_MS);
        (!self.held.is_empty()).then_some(at_ms)
    }

    /// Handles a local event, and returns the actions that follow from it together with any announcements that are due.
    pub fn step(&mut self, now_ms: u64, host: &dyn GossipHost, event: GossipEvent) -> Vec<GossipOutput> {
        if !matches!(event, GossipEvent::Wake | GossipEvent::Building) {
            self.announce_ms.get_or_insert(now_ms + ANNOUNCE_MS);
        }
        match event {
            GossipEvent::Wake => {}
            GossipEvent::Connected(peer) => self.newcomers.push(peer),
            GossipEvent::Submitted(transactions) => self.held.extend(transactions),
            GossipEvent::Building => self.push(host),
            GossipEvent::Admitted {
                peer,
                wanted,
                transactions,
            } => self.pass_on(host, &peer, wanted, transactions),
        }
        if self.push_ms().is_some_and(|at_ms| at_ms <= now_ms) {
            self.pushed_until_ms = self.pushed_until_ms.max(now_ms) + PUSH_MS;
            self.push(host);
        }
        let newcomers: Vec<NodeId> = self.newcomers.take_due(now_ms).collect();
        if !newcomers.is_empty() {
            self.announce(host, |peer| newcomers.contains(peer), &|_, _| true);
        }
        if self.announce_ms.is_some_and(|at| at <= now_ms) {
            let is_idle = host.is_pool_empty() && self.newcomers.is_empty();
            self.announce_ms = (!is_idle).then_some(now_ms + ANNOUNCE_MS);
            let is_due = |is_ours, age_ms| age_ms >= if is_ours { OWN_AFTER_MS } else { OTHERS_AFTER_MS };
            let only = self.sole_recipient(host);
            self.announce(host, |peer| only.is_none_or(|only| only == *peer), &is_due);
        }
        std::mem::take(&mut self.out)
    }

    /// Handles a gossip message from a member: transactions, an announcement of hashes, or a request for transactions.
    /// Fails if it is malformed, which no honest member causes.
    pub fn receive(
        &mut self,
        now_ms: u64,
        host: &dyn GossipHost,
        peer: NodeId,
        payload: &[u8],
    ) -> Result<Vec<GossipOutput>, DecodeError> {
        match Purpose::of(payload) {
            None => self.out.push(GossipOutput::Admit {
                peer,
                frame: decode(payload)?,
            }),
            Some(purpose) if !self.hashes.admits((peer, purpose), now_ms) => {}
            Some(Purpose::Announcement) => {
                let missing = host.missing(distinct_hashes(payload)?);
                if !missing.is_empty() {
                    self.send(To::One(peer), encode_hashes(Purpose::Request, &missing));
                }
            }
            Some(Purpose::Request) => {
                let hashes = distinct_hashes(payload)?;
                // The transactions may be in a congested peer's queue, and are announced again once that is empty.
                if host.queued_bytes(&peer) <= CONGESTED_BYTES {
                    let wanted = if host.uplink() == Some(peer) {
                        self.unreached(host, &host.members(), Wanted::ALL)
                    } else {
                        Wanted::NONE
                    };
                    self.send_frames(&[To::One(peer)], wanted, &host.requested(&hashes, ANSWER_BYTES));
                }
            }
        }
        Ok(std::mem::take(&mut self.out))
    }

    /// Sends the held transactions to all members. A peer whose line is congested gets them without their hints, which
    /// save processor time at the price of bytes.
    fn push(&mut self, host: &dyn GossipHost) {
        let mut transactions = std::mem::take(&mut self.held);
        if transactions.is_empty() {
            return;
        }
        // During a backlog, the receivers collect many small frames before they verify them.
        if transactions.len() < self.hinted_min && host.waiting_blocks() < BACKLOG_BLOCKS {
            drop_hints(&mut transactions);
        }
        let members = host.members();
        let uplink = host
            .uplink()
            .map(|uplink| (uplink, self.unreached(host, &members, Wanted::ALL)));
        let (congested, free): (Vec<NodeId>, Vec<NodeId>) = members
            .iter()
            .partition(|peer| host.queued_bytes(peer) > CONGESTED_BYTES);
        if uplink.is_none() && congested.is_empty() {
            return self.send_frames(&[To::All], Wanted::NONE, &transactions);
        }
        self.spread(&free, uplink.filter(|(it, _)| !congested.contains(it)), &transactions);
        drop_hints(&mut transactions);
        self.spread(
            &congested,
            uplink.filter(|(it, _)| congested.contains(it)),
            &transactions,
        );
    }

    /// Forwards an observer's transactions to the sealers in `wanted`. If this node is an observer too, it asks its own
    /// uplink (the member that relays an observer's transactions) to forward them to the sealers that it cannot reach.
    fn pass_on(&mut self, host: &dyn GossipHost, peer: &NodeId, wanted: Wanted, mut transactions: Vec<Carried>) {
        if wanted == Wanted::NONE {
            return;
        }
        for carried in &mut transactions {
            carried.client = forwarded(peer, carried.client);
        }
        let sealers = host.sealers();
        let mut members = host.members();
        let rest = self.unreached(host, &members, wanted);
        members.retain(|member| member != peer && wanted.includes(member, &sealers));
        // A sealer that was not asked for has the transactions already.
        let lacks = |uplink: &NodeId| members.contains(uplink) || (!sealers.contains(uplink) && rest != Wanted::NONE);
        let uplink = host.uplink().filter(|uplink| uplink != peer && lacks(uplink));
        self.spread(&members, uplink.map(|uplink| (uplink, rest)), &transactions);
    }

    /// Returns the sealers in `wanted` that this node is not connected to.
    fn unreached(&self, host: &dyn GossipHost, members: &[NodeId], wanted: Wanted) -> Wanted {
        wanted.filter(&host.sealers(), |sealer| {
            *sealer != self.own && !members.contains(sealer)
        })
    }

    /// Sends the transactions once to each of `peers` and to the uplink (the member that relays an observer's
    /// transactions). Only the uplink's copy names sealers to forward them to.
    fn spread(&mut self, peers: &[NodeId], uplink: Option<(NodeId, Wanted)>, transactions: &[Carried]) {
        if let Some((uplink, rest)) = uplink {
            self.send_frames(&[To::One(uplink)], rest, transactions);
        }
        let others = peers.iter().filter(|peer| uplink.is_none_or(|(it, _)| it != **peer));
        let others: Vec<To> = others.map(|peer| To::One(*peer)).collect();
        self.send_frames(&others, Wanted::NONE, transactions);
    }

    fn send_frames(&mut self, recipients: &[To], wanted: Wanted, transactions: &[Carried]) {
        if recipients.is_empty() {
            return;
        }
        for frame in frames(transactions) {
            let message = encode(frame, wanted);
            recipients.iter().for_each(|to| self.send(*to, message.clone()));
        }
    }

    /// Returns the one sealer that gets the next announcement of pending transactions, in rotation. Returns `None`,
    /// meaning all members, if no block was made since the last announcement or no sealer is connected.
    ///
    /// While blocks are being made, pending transactions are a backlog that all members have, and announcing it to all
    /// would cost each link more than the transactions do. One sealer at a time is enough, because the rotation reaches
    /// the leader or a future leader. A Raft leader that this node cannot reach learns of the transactions later, when
    /// a sealer announces those of its peers.
    fn sole_recipient(&mut self, host: &dyn GossipHost) -> Option<NodeId> {
        let (before, turn) = self.announced;
        self.announced = (host.height(), turn.wrapping_add(1));
        let sealers = host.sealers();
        let mut members = host.members();
        members.retain(|member| sealers.contains(member));
        members.sort_unstable();
        // Each node starts the rotation at a different sealer, or all would announce to the same one at once.
        let first = members.partition_point(|member| *member < self.own);
        let next = *members.get(first.wrapping_add(turn) % members.len().max(1))?;
        if host.height() == before { None } else { Some(next) }
    }

    fn announce(
        &mut self,
        host: &dyn GossipHost,
        is_told: impl Fn(&NodeId) -> bool,
        is_due: &dyn Fn(bool, u64) -> bool,
    ) {
        let hashes = host.waiting(HASHES_MAX, is_due);
        if hashes.is_empty() {
            return;
        }
        let message = encode_hashes(Purpose::Announcement, &hashes);
        for peer in host.members() {
            if is_told(&peer) && host.queued_bytes(&peer) <= CONGESTED_BYTES {
                self.send(To::One(peer), message.clone());
            }
        }
    }

    fn send(&mut self, to: To, message: Bytes) {
        self.out.push(GossipOutput::Send { to, message });
    }
}

fn drop_hints(transactions: &mut [Carried]) {
    transactions.iter_mut().for_each(|carried| carried.hint = Bytes::new());
}

/// Decodes a list of transaction hashes and removes duplicates, each of which would cause its transaction to be sent
/// again. The order is kept, because it is that of the nonces.
fn distinct_hashes(payload: &[u8]) -> Result<Vec<B256>, DecodeError> {
    let mut hashes = decode_hashes(payload)?;
    let mut seen = BTreeSet::new();
    hashes.retain(|hash| seen.insert(*hash));
    Ok(hashes)
}

#[cfg(test)]
mod tests {
    use althing_types::SealerSet;

    use super::*;

    /// A sealer of four with one transaction that keeps waiting, at this height.
    struct Backlog(u64);

    /// The height at which the line to node 4 is congested.
    const CONGESTED: u64 = 99;
    /// The height at which the pool holds several blocks.
    const OVERLOADED: u64 = 98;

    fn node(byte: u8) -> NodeId {
        NodeId::new([byte; 64])
    }

    impl GossipHost for Backlog {
        fn height(&self) -> u64 {
            self.0
        }
        fn sealers(&self) -> SealerSet {
            SealerSet::new((1..=4).map(node).collect())
        }
        fn members(&self) -> Vec<NodeId> {
            [1, 3, 4].map(node).into()
        }
        fn uplink(&self) -> Option<NodeId> {
            None
        }
        fn queued_bytes(&self, peer: &NodeId) -> usize {
            usize::from(self.0 == CONGESTED && *peer == node(4)) * 2 * CONGESTED_BYTES
        }
        fn is_pool_empty(&self) -> bool {
            false
        }
        fn waiting_blocks(&self) -> usize {
            usize::from(self.0 == OVERLOADED) * BACKLOG_BLOCKS
        }
        fn waiting(&self, _: usize, _: &dyn Fn(bool, u64) -> bool) -> Vec<B256> {
            vec![B256::ZERO]
        }
        fn missing(&self, hashes: Vec<B256>) -> Vec<B256> {
            hashes
        }
        fn requested(&self, hashes: &[B256], _: usize) -> Vec<Carried> {
            let raws = hashes.iter().map(|hash| Bytes::from(hash.0));
            raws.map(|raw| Carried::new(0, raw)).collect()
        }
    }

    fn submitted() -> GossipEvent {
        let hint = Bytes::from_static(b"hint");
        GossipEvent::Submitted(vec![Carried {
            hint,
            ..Carried::new(1, Bytes::from_static(b"raw"))
        }])
    }

    /// The frames of transactions among `outputs`.
    fn pushed(outputs: Vec<GossipOutput>) -> Vec<(To, Vec<Carried>)> {
        let frame = |output| match output {
            GossipOutput::Send { to, message } => {
                let batches = decode(&message).ok()?.batches.into_iter();
                Some((to, batches.flat_map(|batch| batch.into_carried()).collect()))
            }
            GossipOutput::Admit { .. } => None,
        };
        outputs.into_iter().filter_map(frame).collect()
    }

    #[test]
    fn only_a_busy_node_combines_transactions_and_a_new_block_releases_them() {
        let mut gossip = Gossip::new(node(2), 4);
        let mut count = |now_ms, event| {
            let frames = pushed(gossip.step(now_ms, &Backlog(1), event));
            (frames.iter().map(|(_, all)| all.len()).sum::<usize>(), gossip.wake_ms())
        };
        let counts: Vec<usize> = (0..11).map(|_| count(1_000, submitted()).0).collect();
        assert_eq!(counts, [1, 1, 1, 1, 1, 1, 1, 1, 0, 0, 0]);
        assert_eq!(count(1_019, GossipEvent::Wake), (0, Some(1_020)));
        assert_eq!(count(1_020, GossipEvent::Wake).0, 3);
        assert_eq!(count(1_021, submitted()).0, 0);
        assert_eq!(count(1_022, GossipEvent::Building).0, 1);
        assert_eq!(count(1_500, submitted()).0, 1);
    }

    #[test]
    fn hints_are_left_out_for_a_congested_peer_and_for_few_transactions() {
        let few = pushed(Gossip::new(node(2), 8).step(0, &Backlog(1), submitted()));
        assert!(few[0].1[0].hint.is_empty());
        let few_of_many = pushed(Gossip::new(node(2), 8).step(0, &Backlog(OVERLOADED), submitted()));
        assert!(!few_of_many[0].1[0].hint.is_empty());
        let frames = pushed(Gossip::new(node(2), 4).step(0, &Backlog(CONGESTED), submitted()));
        let hints: Vec<_> = frames.iter().map(|(to, all)| (*to, all[0].hint.len())).collect();
        assert_eq!(
            hints,
            [(1, 4), (3, 4), (4, 0)].map(|(peer, bytes)| (To::One(node(peer)), bytes))
        );
    }

    #[test]
    fn repeated_hash_is_requested_and_answered_once() {
        let repeated = [9, 7, 9, 9, 7].map(B256::repeat_byte);
        let once = [9, 7].map(B256::repeat_byte);
        for (purpose, expected) in [
            (Purpose::Announcement, encode_hashes(Purpose::Request, &once)),
            (Purpose::Request, encode(&Backlog(1).requested(&once, 0), Wanted::NONE)),
        ] {
            let payload = encode_hashes(purpose, &repeated);
            let outputs = Gossip::new(node(2), 4)
                .receive(0, &Backlog(1), node(1), &payload)
                .unwrap();
            assert!(
                matches!(&outputs[..], [GossipOutput::Send { message, .. }] if *message == expected),
                "{outputs:?}"
            );
        }
    }

    #[test]
    fn backlog_goes_to_one_sealer_in_turn_until_blocks_stop() {
        let mut gossip = Gossip::new(node(2), 4);
        let mut now_ms = 0;
        let told = [1, 2, 3, 3].map(|height| {
            now_ms += ANNOUNCE_MS;
            let outputs = gossip.step(now_ms, &Backlog(height), GossipEvent::Wake);
            let peer = |output: &GossipOutput| match output {
                GossipOutput::Send { to: To::One(peer), .. } => peer.as_bytes()[0],
                other => panic!("{other:?}"),
            };
            outputs.iter().map(peer).collect::<Vec<_>>()
        });
        assert_eq!(told, [vec![3], vec![4], vec![1], vec![1, 3, 4]]);
    }
}
