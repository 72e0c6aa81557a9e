//! The receiver's side: rebuilds compact messages from the pool, and decides when to request missing transactions.
//!
//! A missing transaction is usually still on its way by gossip, and requesting it would send it twice over a link that
//! is already full. But one that the pool has refused never arrives, and a client can arrange that. The receiver
//! therefore waits a small multiple of the time that a request would take.
//!
//! Invariant: the end of a wait is fixed when it begins, within a third of the round. A member controls when
//! transactions arrive, so an arrival must never prolong the wait.

use std::collections::BTreeMap;

use alloy_rlp::{Encodable, Header};
use althing_consensus::BlockRole;
use althing_types::codec::SEALERS_MAX;
use althing_types::{B256, Bytes, DecodeError, HashFn, NodeId};

use super::named::Named;
use super::wire::{Answer, Compact, Message, Request, ShortId, WHAT, digest};

/// The minimum wait for gossip to deliver missing transactions. Verifying the signatures of one gossip frame takes
/// about as long.
const WAIT_MIN_MS: u64 = 20;
/// The assumed speed of a link, 1 Mbit/s, until a peer's answer to a request for transactions has shown that it is
/// faster.
const SLOW_BYTES_PER_MS: u64 = 128;
/// The wait for gossip, as a multiple of the time that requesting the missing transactions would take. Gossip is slower
/// because it shares its sender's link with the copies for other members.
const ANSWER_TIMES: u64 = 4;
/// The divisor that limits the wait for gossip to deliver a proposed block's missing transactions: at most `1 /
/// ROUND_PARTS` of the consensus round's remaining time. The rest is left for requesting them from the sender.
const ROUND_PARTS: u64 = 3;
/// The maximum number of incomplete compact-block messages that are kept for each sealer, and for all other members
/// together.
const WAITING_MAX: usize = 3;

/// The sender of a compact-block message, with the attributes that select which rate limit applies to it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Source {
    pub peer: NodeId,
    pub role: BlockRole,
    pub is_sealer: bool,
}

/// The next action or the outcome in rebuilding a compact-block message.
#[derive(Debug, PartialEq, Eq)]
pub enum Step {
    /// The host must send `request` to the message's sender, to fetch `misses` missing transactions.
    Ask { request: Bytes, misses: usize },
    /// The original message is complete. `hits` of its transactions were found locally, without a request.
    Rebuilt { message: Bytes, hits: usize },
    /// The message cannot be rebuilt: even the transactions that its sender supplied do not match its digest.
    Failed(DecodeError),
}

/// The received compact-block messages that still lack transactions, oldest first.
#[derive(Debug, Default)]
pub struct Rebuilds {
    waiting: Vec<Rebuild>,
    /// The size in bytes and the duration in milliseconds of each sealer's last answer to a request for transactions,
    /// used to estimate link speed. It is kept per peer, so that no peer can make another's link look slow.
    last_answers: BTreeMap<NodeId, (u64, u64)>,
}

#[derive(Debug)]
struct Rebuild {
    source: Source,
    compact: Compact,
    parts: Vec<Option<Part>>,
    missing: usize,
    /// The total encoded size in bytes of the transactions found so far.
    held: usize,
    /// A position in `parts` before which no transaction is missing.
    cursor: usize,
    /// Whether transactions may be taken from the local pool. It is cleared when a short id has matched the wrong
    /// transaction.
    trusts_pool: bool,
    state: State,
    requested: usize,
    /// The number of requests for missing transactions that have not been answered yet.
    awaited: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// Waiting until `due_ms` for gossip to deliver the missing transactions.
    Waiting {
        due_ms: u64,
    },
    ToAsk,
    Asked {
        at_ms: u64,
    },
}

#[derive(Clone, Debug)]
struct Part {
    named: Named,
    is_answer: bool,
}

impl Rebuilds {
    /// Starts to rebuild a received compact-block message. `decoded` has the transactions of its block if this node has
    /// seen that block before, and `find` looks one up in the pool. `round_ms` is the time that is left of the current
    /// round.
    pub fn begin(
        &mut self,
        source: Source,
        compact: Compact,
        decoded: Vec<Named>,
        (now_ms, round_ms): (u64, u64),
        find: &impl Fn(ShortId) -> Option<Named>,
    ) {
        if let Some(known) = self.waiting.iter_mut().find(|it| it.names_same(&source.peer, &compact)) {
            // Messages are repeated after a reconnection, which may have lost the request or its answer.
            if matches!(known.state, State::Asked { .. }) {
                known.state = State::ToAsk;
            }
            known.source = source;
            known.compact = compact;
            return;
        }
        let mut rebuild = Rebuild::new(source, compact);
        for (position, transaction) in (0..rebuild.parts.len()).rev().zip(decoded.into_iter().rev()) {
            rebuild.put(position, Some(transaction.into()));
        }
        rebuild.find_all(find);
        let wait_ms = self.wait_ms(&source.peer, rebuild.compact.bytes.saturating_sub(rebuild.held) as u64);
        let due_ms = now_ms + wait_ms.min(round_ms / ROUND_PARTS);
        rebuild.state = State::Waiting { due_ms };

        let shares_room = |it: &Rebuild| it.source.peer == source.peer || !(it.source.is_sealer || source.is_sealer);
        if self.waiting.iter().filter(|it| shares_room(it)).count() >= WAITING_MAX
            && let Some(oldest) = self.waiting.iter().position(shares_room)
        {
            self.waiting.remove(oldest);
        }
        self.waiting.push(rebuild);
    }

    fn wait_ms(&self, peer: &NodeId, missing_bytes: u64) -> u64 {
        let as_last = |&(bytes, ms): &(u64, u64)| ANSWER_TIMES * ms * missing_bytes.div_ceil(bytes);
        let measured_ms = self.last_answers.get(peer).map_or(u64::MAX, as_last);
        WAIT_MIN_MS + measured_ms.min(missing_bytes / SLOW_BYTES_PER_MS)
    }

    /// Fills incomplete messages with transactions that have since reached the pool. It runs after every event, so it
    /// stops at a message's first missing transaction unless the wait for gossip is over.
    pub fn look(&mut self, now_ms: u64, find: &impl Fn(ShortId) -> Option<Named>) {
        for rebuild in self.waiting.iter_mut().filter(|it| it.trusts_pool) {
            while rebuild.cursor < rebuild.parts.len() && rebuild.find(rebuild.cursor, find) {
                rebuild.cursor += 1;
            }
            if matches!(rebuild.state, State::Waiting { due_ms } if now_ms >= due_ms) {
                rebuild.find_all(find);
                rebuild.state = State::ToAsk;
            }
        }
    }

    /// Adds the transactions of a peer's answer to the message that lacked them, and returns that message's source.
    /// Returns `None` if no message awaits the answer, as when gossip was faster. Fails if the answer is malformed.
    pub fn answered(
        &mut self,
        peer: &NodeId,
        answer: &Answer,
        now_ms: u64,
        hash_fn: HashFn,
    ) -> Result<Option<Source>, DecodeError> {
        let Answer { request, transactions } = answer;
        let awaits =
            |it: &&mut Rebuild| it.source.peer == *peer && it.compact.digest == request.digest && it.awaited > 0;
        let Some(rebuild) = self.waiting.iter_mut().find(awaits) else {
            return Ok(None);
        };
        rebuild.awaited -= 1;
        let mut rest = &transactions[..];
        let mut bytes = 0;
        for position in request.positions(rebuild.parts.len()) {
            let raw = Header::decode_bytes(&mut rest, false).map_err(|error| DecodeError::malformed(WHAT, error))?;
            let named = Named::new(raw, hash_fn);
            bytes += named.bytes as u64;
            rebuild.put(position, Some(Part { named, is_answer: true }));
        }
        if let State::Asked { at_ms } = rebuild.state
            && rebuild.source.is_sealer
        {
            // The sealers change over time, so the table needs a bound.
            if self.last_answers.len() > SEALERS_MAX {
                self.last_answers.clear();
            }
            let ms = now_ms.saturating_sub(at_ms);
            self.last_answers.insert(*peer, (bytes.max(1), ms.max(1)));
        }
        Ok(Some(rebuild.source))
    }

    /// Returns the next request to send, or the next message that is complete or has failed. After calling any other
    /// method, the host repeats this one until it returns `None`.
    pub fn step(&mut self, now_ms: u64, hash_fn: HashFn) -> Option<(Source, Step)> {
        let is_due = |it: &Rebuild| it.is_full() || it.state == State::ToAsk;
        let index = self.waiting.iter().position(is_due)?;
        let rebuild = &mut self.waiting[index];
        let source = rebuild.source;
        let step = rebuild.step(now_ms, hash_fn);
        if !matches!(step, Step::Ask { .. }) {
            self.waiting.remove(index);
        }
        Some((source, step))
    }

    /// Drops the incomplete messages that are too old or too far ahead for a node that is deciding `height`.
    pub fn retain(&mut self, height: u64) {
        self.waiting.retain(|it| it.compact.is_of_use_at(height));
    }

    /// Returns whether no compact-block message is waiting for transactions.
    pub const fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Returns whether a compact-block message with this block is waiting for transactions.
    pub fn awaits(&self, block: &B256) -> bool {
        self.waiting.iter().any(|it| it.compact.block == *block)
    }

    /// Returns the time at which the next wait for gossip ends and [`Self::look`] must be called, if there is one.
    pub fn wake_ms(&self) -> Option<u64> {
        let due = self.waiting.iter().filter_map(|it| match it.state {
            State::Waiting { due_ms } => Some(due_ms),
            State::ToAsk | State::Asked { .. } => None,
        });
        due.min()
    }
}

impl Rebuild {
    fn new(source: Source, compact: Compact) -> Self {
        let count = compact.ids().len();
        Self {
            source,
            compact,
            parts: vec![None; count],
            missing: count,
            held: 0,
            cursor: 0,
            trusts_pool: true,
            state: State::ToAsk,
            requested: 0,
            awaited: 0,
        }
    }

    fn names_same(&self, peer: &NodeId, other: &Compact) -> bool {
        let own = &self.compact;
        self.source.peer == *peer && (own.digest, own.bytes, &own.ids) == (other.digest, other.bytes, &other.ids)
    }

    fn put(&mut self, position: usize, part: Option<Part>) {
        let weight = |part: &Option<Part>| part.as_ref().map_or((1, 0), |part| (0, part.named.bytes));
        let new = weight(&part);
        let old = weight(&self.parts[position]);
        self.missing = self.missing + new.0 - old.0;
        self.held = self.held + new.1 - old.1;
        self.parts[position] = part;
    }

    /// Looks up the transaction at `position` by its short id if it is missing. Returns whether it is present
    /// afterwards.
    fn find(&mut self, position: usize, find: &impl Fn(ShortId) -> Option<Named>) -> bool {
        if self.parts[position].is_none() {
            self.put(position, find(self.compact.ids()[position]).map(Part::from));
        }
        self.parts[position].is_some()
    }

    fn find_all(&mut self, find: &impl Fn(ShortId) -> Option<Named>) {
        for position in self.cursor..self.parts.len() {
            self.find(position, find);
        }
    }

    /// Returns whether collecting transactions is over: none is missing, or those found exceed the size that the sender
    /// declared. The size check bounds memory, because an id of eight bytes can name half a MiB.
    const fn is_full(&self) -> bool {
        self.missing == 0 || self.held > self.compact.bytes
    }

    fn step(&mut self, now_ms: u64, hash_fn: HashFn) -> Step {
        if self.is_full() {
            let hashes = self.parts.iter().flatten().map(|part| part.named.hash);
            if self.held == self.compact.bytes && digest(hashes, hash_fn) == self.compact.digest {
                let message = self.message();
                let hits = self.parts.len().saturating_sub(self.requested);
                return Step::Rebuilt { message, hits };
            }
            self.distrust_pool();
            if self.is_full() {
                return Step::Failed(DecodeError::malformed(
                    WHAT,
                    "its transactions do not match the transaction ids that it lists",
                ));
            }
        }
        let wanted: Vec<bool> = self.parts.iter().map(Option::is_none).collect();
        self.state = State::Asked { at_ms: now_ms };
        self.requested += self.missing;
        self.awaited += 1;
        Step::Ask {
            request: Message::Request(Request::new(self.compact.digest, &wanted)).encode(),
            misses: self.missing,
        }
    }

    fn distrust_pool(&mut self) {
        self.trusts_pool = false;
        for position in 0..self.parts.len() {
            if self.parts[position].as_ref().is_some_and(|part| !part.is_answer) {
                self.put(position, None);
            }
        }
    }

    fn message(&self) -> Bytes {
        let Compact { before, after, .. } = &self.compact;
        let raws = || self.parts.iter().flatten().map(|part| &part.named.raw);
        let length: usize = raws().map(Encodable::length).sum();
        let mut message = Vec::with_capacity(before.len() + length + after.len());
        message.extend_from_slice(before);
        raws().for_each(|raw| raw.encode(&mut message));
        message.extend_from_slice(after);
        message.into()
    }
}

impl From<Named> for Part {
    fn from(named: Named) -> Self {
        Self {
            named,
            is_answer: false,
        }
    }
}
