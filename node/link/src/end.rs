//! One group's end of a link, and every operation on it (spec/links.md 4).

use alloy_rlp::{Decodable, Encodable, RlpDecodable, RlpEncodable};
use althing_governance::LinkSetting;
use althing_types::status::LinkStatus;
use althing_types::{Address, B256, Bytes};

use crate::peer::Verifier;
use crate::{Announcement, Freeze, LinkRefusal, MESSAGE_GAS_MAX, Message, PAYLOAD_BYTES_MAX, PeerView, Route, Stream};

pub(crate) const DAY_MS: u64 = 86_400_000;
/// The number of acknowledged messages that one call deletes, and of sequence numbers that one query covers.
pub(crate) const PAGE: u64 = 256;

/// The gateway's storage. A failed call must undo its writes.
pub trait Store {
    type Error: From<LinkRefusal>;

    fn get(&mut self, key: &[u8]) -> Result<Option<Bytes>, Self::Error>;

    /// Stores `value`, or deletes the key if that is `None`.
    fn set(&mut self, key: &[u8], value: Option<Bytes>) -> Result<(), Self::Error>;
}

/// The state of a link in one of its two groups.
#[derive(Clone, Debug, PartialEq, Eq, RlpEncodable, RlpDecodable)]
#[rlp(trailing)]
pub struct End {
    /// The setting of the last vote, but with the offer from which `view` was followed.
    pub setting: LinkSetting,
    /// This group's own EVM chain id.
    pub chain_id: u64,
    /// This group's own genesis hash.
    pub genesis: B256,
    pub view: PeerView,
    /// The certified time of the peer's newest announcement, or that of the vote which has opened the link, in milliseconds since 1970.
    pub announced_ms: u64,
    pub sent: Stream,
    /// The sent messages that the peer has accepted.
    pub acknowledged: Stream,
    /// The certified time of the announcement that has acknowledged them.
    pub acknowledged_ms: u64,
    /// The time since which sent messages have waited without any of them being acknowledged.
    pub backlog_since_ms: u64,
    /// The number of acknowledged messages that have been deleted.
    pub deleted: u64,
    pub received: Stream,
    /// The number of received messages that wait for their execution.
    pub waiting: u64,
    pub frozen: Option<Freeze>,
}

/// A sent message, with the hash of its stream up to it.
#[derive(RlpEncodable, RlpDecodable)]
struct Sent {
    hash: B256,
    message: Message,
}

/// The result of a valid announcement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Accepted {
    Applied,
    /// It contradicts what this end knows. Nothing else of it was applied.
    Frozen(Freeze),
}

fn read<T: Decodable, S: Store>(store: &mut S, key: &[u8]) -> Result<Option<T>, S::Error> {
    Ok(store.get(key)?.and_then(|bytes| alloy_rlp::decode_exact(bytes).ok()))
}

fn write<S: Store>(store: &mut S, key: &[u8], value: &impl Encodable) -> Result<(), S::Error> {
    store.set(key, Some(alloy_rlp::encode(value).into()))
}

fn message_key(route: B256, sequence: u64) -> Vec<u8> {
    [route.as_slice(), &sequence.to_be_bytes()].concat()
}

impl End {
    /// Reads the end of the link to the group with this chain id.
    pub fn load<S: Store>(store: &mut S, peer_chain_id: u64) -> Result<Option<Self>, S::Error> {
        read(store, &Self::key(peer_chain_id))
    }

    /// Returns the key under which the end of the link to the group with this chain id is stored.
    pub const fn key(peer_chain_id: u64) -> [u8; 8] {
        peer_chain_id.to_be_bytes()
    }

    fn save<S: Store>(&self, store: &mut S) -> Result<(), S::Error> {
        write(store, &Self::key(self.setting.peer.chain_id), self)
    }

    /// Applies a `setting` that a vote has passed, in the group with this `chain_id` and `genesis`. The link is no longer frozen
    /// or expired, and keeps its messages unless the generation has changed.
    ///
    /// It does not take the checkpoint from which it has followed its present sealers, nor an overtaken one while it works.
    /// It would otherwise trust former sealers again. An offer that it has not taken counts as new after the link was closed.
    pub fn open<S: Store>(
        store: &mut S,
        setting: LinkSetting,
        chain_id: u64,
        genesis: B256,
        now_ms: u64,
    ) -> Result<(), S::Error> {
        let new = Self {
            setting,
            chain_id,
            genesis,
            view: PeerView {
                height: setting.peer.height,
                sealers: setting.peer.sealers,
            },
            announced_ms: now_ms,
            sent: Stream::default(),
            acknowledged: Stream::default(),
            acknowledged_ms: 0,
            backlog_since_ms: 0,
            deleted: 0,
            received: Stream::default(),
            waiting: 0,
            frozen: None,
        };
        let Some(old) = Self::load(store, setting.peer.chain_id)? else {
            return new.save(store);
        };
        let (taken, peer) = (old.setting.peer, setting.peer);
        let is_working = old.require_working(now_ms).is_ok();
        let is_overtaken =
            (taken.genesis, taken.recovery) == (peer.genesis, peer.recovery) && old.view.height > peer.height;
        let keeps_view = !setting.is_open() || taken.has_same_checkpoint(&peer) || (is_working && is_overtaken);
        let (peer, view) = if keeps_view {
            (taken, old.view)
        } else {
            (peer, new.view)
        };
        let is_undisturbed = keeps_view && is_working;
        let announced_ms = if is_undisturbed { old.announced_ms } else { now_ms };
        let messages = if old.outbound() == new.outbound() { old } else { new };
        let end = Self {
            setting: LinkSetting { peer, ..setting },
            view,
            announced_ms,
            frozen: None,
            ..messages
        };
        end.save(store)
    }

    /// Returns the hash of the route from this group to its peer.
    pub fn outbound(&self) -> B256 {
        self.route(
            (self.chain_id, self.genesis),
            (self.setting.peer.chain_id, self.setting.peer.genesis),
        )
    }

    /// Returns the hash of the route from the peer to this group.
    pub fn inbound(&self) -> B256 {
        self.route(
            (self.setting.peer.chain_id, self.setting.peer.genesis),
            (self.chain_id, self.genesis),
        )
    }

    fn route(&self, source: (u64, B256), destination: (u64, B256)) -> B256 {
        let route = Route {
            source_chain_id: source.0,
            source_genesis: source.1,
            destination_chain_id: destination.0,
            destination_genesis: destination.1,
            generation: self.setting.generation,
        };
        route.hash()
    }

    /// Returns the time from which the link accepts nothing, unless a newer announcement arrives before.
    pub fn expires_ms(&self) -> u64 {
        self.announced_ms
            .saturating_add(u64::from(self.setting.trust_days) * DAY_MS)
    }

    /// Returns what a node reports about the link.
    pub fn status(&self) -> LinkStatus {
        let unacknowledged = self.sent.count - self.acknowledged.count;
        LinkStatus {
            chain_id: self.setting.peer.chain_id,
            closed: !self.setting.is_open(),
            frozen: self.frozen.map(|why| why.to_string()),
            has_lost_messages: self.frozen.is_some_and(|why| why != Freeze::Fork),
            generation: self.setting.generation,
            unacknowledged,
            backlog_since_ms: (unacknowledged > 0).then_some(self.backlog_since_ms),
            unexecuted: self.waiting,
            announced_ms: self.announced_ms,
            expires_ms: self.expires_ms(),
        }
    }

    /// Fails if a vote has closed the link, or it is frozen.
    pub const fn require_open(&self) -> Result<(), LinkRefusal> {
        if !self.setting.is_open() {
            Err(LinkRefusal::Closed)
        } else if self.frozen.is_some() {
            Err(LinkRefusal::Frozen)
        } else {
            Ok(())
        }
    }

    /// Fails if the link is closed, frozen or has expired.
    pub fn require_working(&self, now_ms: u64) -> Result<(), LinkRefusal> {
        self.require_open()?;
        (now_ms < self.expires_ms()).then_some(()).ok_or(LinkRefusal::Expired)
    }

    /// Returns a verifier of the peer's proofs, if the link is working.
    fn verifier(&self, sealers: &[u8], now_ms: u64) -> Result<Verifier, LinkRefusal> {
        self.require_working(now_ms)?;
        Verifier::new(&self.setting.peer, self.view, sealers)
    }

    /// Appends a message to the outbox, and returns its id.
    pub fn send<S: Store>(
        &mut self,
        store: &mut S,
        now_ms: u64,
        sender: Address,
        recipient: Address,
        gas: u64,
        payload: Bytes,
    ) -> Result<B256, S::Error> {
        self.require_open()?;
        let message = Message {
            sequence: self.sent.count + 1,
            sender,
            recipient,
            gas,
            payload,
        };
        check_bounds(&message)?;
        let route = self.outbound();
        let id = message.id(route);
        if self.sent == self.acknowledged {
            self.backlog_since_ms = now_ms;
        }
        self.sent = self.sent.with(id);
        let hash = self.sent.hash;
        write(store, &message_key(route, self.sent.count), &Sent { hash, message })?;
        self.save(store)?;
        Ok(id)
    }

    /// Returns the announcement of the first `count` messages, or of the nearest number that is neither acknowledged nor unsent.
    pub fn announce<S: Store>(&self, store: &mut S, count: u64) -> Result<Announcement, S::Error> {
        self.require_open()?;
        let count = count.clamp(self.acknowledged.count, self.sent.count);
        Ok(Announcement {
            route: self.outbound(),
            sent: self.sent_up_to(store, count)?.unwrap_or(self.sent),
            received: self.received,
        })
    }

    /// Returns the stream of the first `count` sent messages, or `None` if fewer were sent or more are acknowledged.
    fn sent_up_to<S: Store>(&self, store: &mut S, count: u64) -> Result<Option<Stream>, S::Error> {
        if count <= self.acknowledged.count {
            return Ok(Some(self.acknowledged).filter(|it| it.count == count));
        }
        let sent: Option<Sent> = read(store, &message_key(self.outbound(), count))?;
        Ok(sent.map(|Sent { hash, .. }| Stream { count, hash }))
    }

    /// Follows a change of the peer's sealers. It does not renew the link.
    pub fn follow<S: Store>(
        &mut self,
        store: &mut S,
        now_ms: u64,
        sealers: &[u8],
        block_proof: &[u8],
        new_sealers: &[u8],
    ) -> Result<(), S::Error> {
        self.view = self.verifier(sealers, now_ms)?.change(block_proof, new_sealers)?;
        self.save(store)
    }

    /// Freezes the link, given two blocks that the peer's present sealers have certified at one height.
    pub fn freeze<S: Store>(
        &mut self,
        store: &mut S,
        now_ms: u64,
        sealers: &[u8],
        proofs: [&[u8]; 2],
    ) -> Result<(), S::Error> {
        self.verifier(sealers, now_ms)?.fork(proofs[0], proofs[1])?;
        self.frozen = Some(Freeze::Fork);
        self.save(store)
    }

    /// Applies an announcement of the peer. `messages` has the encodings of the announced messages that this end lacks, joined,
    /// and may begin with some that it has.
    pub fn accept<S: Store>(
        &mut self,
        store: &mut S,
        now_ms: u64,
        sealers: &[u8],
        receipt_proof: &[u8],
        messages: &[u8],
    ) -> Result<Accepted, S::Error> {
        let (announcement, certified_ms) = self
            .verifier(sealers, now_ms)?
            .announcement(receipt_proof, self.inbound())?;
        // Contracts know the time only in whole seconds.
        if certified_ms / 1_000 > now_ms / 1_000 {
            return Err(LinkRefusal::Future.into());
        }
        self.frozen = self.contradiction(store, &announcement, certified_ms)?;
        if let Some(why) = self.frozen {
            self.save(store)?;
            return Ok(Accepted::Frozen(why));
        }
        if announcement.sent.count > self.received.count {
            self.receive(store, announcement.sent, messages)?;
        }
        if announcement.received.count > self.acknowledged.count {
            self.acknowledged = announcement.received;
            self.acknowledged_ms = certified_ms;
            self.backlog_since_ms = now_ms;
        }
        let route = self.outbound();
        for _ in 0..(self.acknowledged.count - self.deleted).min(PAGE) {
            self.deleted += 1;
            store.set(&message_key(route, self.deleted), None)?;
        }
        self.announced_ms = self.announced_ms.max(certified_ms);
        self.save(store)?;
        Ok(Accepted::Applied)
    }

    /// Returns how a certified announcement contradicts this end, if it does. One of the groups has then lost or forked blocks.
    fn contradiction<S: Store>(
        &self,
        store: &mut S,
        announced: &Announcement,
        certified_ms: u64,
    ) -> Result<Option<Freeze>, S::Error> {
        if announced.sent.count == self.received.count && announced.sent != self.received {
            return Ok(Some(Freeze::OtherMessages));
        }
        if announced.received.count < self.acknowledged.count {
            // An older announcement has fewer messages, and anybody can replay it.
            return Ok((certified_ms > self.acknowledged_ms).then_some(Freeze::LostMessages));
        }
        let own = self.sent_up_to(store, announced.received.count)?;
        Ok((own != Some(announced.received)).then_some(Freeze::UnknownMessages))
    }

    /// Puts the messages up to `announced` into the inbox.
    fn receive<S: Store>(&mut self, store: &mut S, announced: Stream, mut encoded: &[u8]) -> Result<(), S::Error> {
        let route = self.inbound();
        while self.received.count < announced.count {
            let message = Message::decode(&mut encoded).map_err(|_| LinkRefusal::OtherMessages)?;
            // Another relayer may have been faster with the first ones.
            if message.sequence <= self.received.count {
                continue;
            }
            if message.sequence != self.received.count + 1 || check_bounds(&message).is_err() {
                return Err(LinkRefusal::OtherMessages.into());
            }
            self.received = self.received.with(message.id(route));
            self.waiting += 1;
            write(store, &message_key(route, message.sequence), &message)?;
        }
        if self.received != announced {
            return Err(LinkRefusal::OtherMessages.into());
        }
        Ok(())
    }

    /// Removes a message from the inbox for its execution. If that fails, the removal must be undone.
    ///
    /// An expired link still executes, because its sealers were trusted when the message was accepted.
    pub fn take<S: Store>(&mut self, store: &mut S, sequence: u64) -> Result<Message, S::Error> {
        self.require_open()?;
        let key = message_key(self.inbound(), sequence);
        let message = read(store, &key)?.ok_or(LinkRefusal::NotWaiting)?;
        store.set(&key, None)?;
        self.waiting -= 1;
        self.save(store)?;
        Ok(message)
    }

    /// Returns the sent messages that are not deleted, among at most 256 sequence numbers from `first` on.
    pub fn outbox<S: Store>(&self, store: &mut S, first: u64, count: u64) -> Result<Vec<Message>, S::Error> {
        let sent: Vec<Sent> = page(store, self.outbound(), first, count)?;
        Ok(sent.into_iter().map(|it| it.message).collect())
    }

    /// Returns the messages that wait for their execution, among at most 256 sequence numbers from `first` on.
    pub fn inbox<S: Store>(&self, store: &mut S, first: u64, count: u64) -> Result<Vec<Message>, S::Error> {
        page(store, self.inbound(), first, count)
    }
}

fn page<T: Decodable, S: Store>(store: &mut S, route: B256, first: u64, count: u64) -> Result<Vec<T>, S::Error> {
    let sequences = first..first.saturating_add(count.min(PAGE));
    sequences
        .filter_map(|sequence| read(store, &message_key(route, sequence)).transpose())
        .collect()
}

fn check_bounds(message: &Message) -> Result<(), LinkRefusal> {
    if message.payload.len() > PAYLOAD_BYTES_MAX {
        Err(LinkRefusal::Payload)
    } else if message.gas > MESSAGE_GAS_MAX {
        Err(LinkRefusal::GasLimit)
    } else if message.recipient.starts_with(&[0; 18]) {
        // Precompiled contracts, system contracts and extensions all have such addresses.
        Err(LinkRefusal::Recipient)
    } else {
        Ok(())
    }
}
