//! Detects a fork: two different certified blocks at one height (ADR 0055).
//!
//! Two nodes exchange samples of their block hashes (`BlockRefs`) to find the first height at which their ledgers differ.
//! They then send each other their certified blocks at that height, so that both have the proof.
//!
//! ```text
//! a member announces a hash that this ledger does not have at that height
//!   ─▶ Marks ◀─▶ Marks … ─▶ Claim ─▶ verified: evidence, alarm ─▶ Answer ─▶ verified: evidence, alarm
//! ```
//!
//! The node whose ledger is at least as long begins, because only it can compare the announced hash.
//!
//! A node on a false branch may regard the real members as non-members. It shows a non-member no block until that peer
//! has proved a fork, so it sends such a peer a `Request` instead of its own hashes and blocks.

mod evidence;
mod message;
mod rules;
pub(crate) mod watch;

use std::collections::BTreeSet;
use std::time::Duration;

use althing_types::{B256, Bytes, NodeId};
use tracing::{info, warn};

pub use self::message::ForkMessage;
use self::message::{Certified, HeightRange};
use self::rules::{Decided, Step};
use crate::context::Context;
use crate::halt_reason::HaltReason;
use crate::recovery::recovery_in_force;

/// The maximum time spent on incoming fork messages in one tick. Remaining messages wait for the next tick.
const TICK_BUDGET: Duration = Duration::from_millis(20);

/// Performs the periodic work of fork detection: clears the alarm of a resolved fork, answers at most one message per
/// peer, and starts a search with each peer whose ledger appears to differ.
pub(crate) fn tick(context: &Context) {
    let forks = &context.forks;
    if let Some(height) = forks.height().filter(|height| forks.folder.is_settled(*height)) {
        info!(height, "the fork is settled");
        forks.read_folder();
    }
    let began = context.clock.monotonic();
    let mut answered = BTreeSet::new();
    let mut take = |peer: &NodeId, payload: &Bytes| {
        // Two nodes at the same height both start a search. One of the searches is dropped here, and the other serves
        // both.
        if answered.insert(*peer) {
            receive(context, peer, payload);
        }
    };
    while context.clock.elapsed(began) < TICK_BUDGET && forks.inbox.serve(&mut take) {}

    let head = context.ledger.head();
    let genesis_height = context.ledger.genesis().height();
    let now_ms = context.clock.monotonic_ms();
    for (peer, status) in &context.view.load().peers {
        let is_member = context.group_sender.members().receives(peer);
        // A ledger that began with a snapshot lacks the headers before it.
        let first = context
            .ledger
            .oldest()
            .header
            .max(status.available.oldest.header)
            .max(genesis_height);
        let last = status.height.min(head.height);
        // A member that is ahead makes the comparison itself. A non-member cannot, because it is not sent this node's
        // status.
        let is_ahead = status.height > head.height;
        let may_differ = status.hash != head.hash && last > genesis_height && !(is_member && is_ahead);
        let is_due = may_differ && forks.compared.lock().admits(*peer, now_ms);
        if is_due && (is_ahead || hash_at(context, last).is_some_and(|own| own != status.hash)) {
            advance(context, peer, rules::step(first, last, |at| hash_at(context, at)));
        }
    }
}

/// Returns the connected members that announce another block than this node has at that height, in ascending order. That is no
/// proof of a fork: a recovery leaves such members behind, and a member can announce anything.
pub(crate) fn members_on_other_branches(context: &Context) -> Vec<NodeId> {
    let head = context.ledger.head();
    let view = context.view.load();
    let differing = view.peers.iter().filter(|(peer, status)| {
        status.hash != head.hash
            && status.height <= head.height
            && context.group_sender.members().receives(peer)
            && hash_at(context, status.height).is_some_and(|own| own != status.hash)
    });
    differing.map(|(peer, _)| *peer).collect()
}

fn receive(context: &Context, peer: &NodeId, payload: &[u8]) {
    match ForkMessage::decode(payload) {
        Ok(ForkMessage::BlockRefs(block_refs)) => {
            advance(context, peer, rules::compare(&block_refs, |at| hash_at(context, at)))
        }
        Ok(ForkMessage::Claim(other)) => {
            if let Some(own) = judge(context, peer, &other) {
                context
                    .group_sender
                    .fork_to(peer, ForkMessage::Answer(own.into()).encode());
            }
        }
        Ok(ForkMessage::Answer(other)) => drop(judge(context, peer, &other)),
        Ok(ForkMessage::Request(range)) if context.group_sender.members().receives(peer) => advance(
            context,
            peer,
            rules::step(range.first, range.last, |at| hash_at(context, at)),
        ),
        Ok(ForkMessage::Request(_)) => context.metrics.message_refused("no_member"),
        Err(error) => {
            context.metrics.message_refused("malformed");
            warn!(peer = %peer.short(), "{error}");
            context.group_sender.network().punish(peer);
        }
    }
}

fn advance(context: &Context, peer: &NodeId, step: Option<Step>) {
    let is_member = context.group_sender.members().receives(peer);
    let request = |first, last| Some(ForkMessage::Request(HeightRange { first, last }));
    let message = step.and_then(|step| match step {
        Step::Narrow(block_refs) if !is_member => request(block_refs.first()?.height, block_refs.last()?.height),
        Step::Parted(height) if !is_member => request(height, height),
        Step::Narrow(block_refs) => Some(ForkMessage::BlockRefs(block_refs)),
        Step::Parted(height) => Some(ForkMessage::Claim(certified(context, height)?.into())),
    });
    if let Some(message) = message {
        context.group_sender.fork_to(peer, message.encode());
    }
}

/// Records a fork if the peer's block proves one, and returns this node's conflicting block if it should be sent in
/// reply. A peer is not punished for a block that proves nothing, because it may honestly follow a different
/// quorum-recovery document, or none.
fn judge(context: &Context, peer: &NodeId, other: &Certified) -> Option<Certified> {
    let ledger = &context.ledger;
    let height = other.certificate.height;
    let own = Decided {
        block: certified(context, height)?,
        genesis: ledger.genesis_hash(),
        sealers: readable(ledger.sealers(height))??,
        recovery: readable(recovery_in_force(ledger, height))?.map(|it| it.digest),
    };
    if !own.conflicts_with(other, context.protocol, &*context.suite) {
        context.metrics.message_refused("no_fork");
        return None;
    }
    if is_refuted_by_checkpoint(context, &own, other) {
        context.metrics.message_refused("former_sealers");
        let source = context.group_sender.network().describe(peer);
        warn!(
            alarm = "checkpoint_missed",
            "{source} has a different block {height}, which former sealers have certified and this node's checkpoint rules out; tell that \
             node's agency"
        );
        // A member that was led onto that chain needs this block to notice it.
        return context.group_sender.members().receives(peer).then_some(own.block);
    }
    // Once a fork has been resolved, only a member's block with the same parent counts. Otherwise each later block of
    // that fork would raise the alarm again, as would each block that an expelled sealer still signs.
    let is_direct =
        other.header.parent_hash == own.block.header.parent_hash && context.group_sender.members().receives(peer);
    if !is_direct && context.forks.folder.has_settled_any() {
        context.metrics.message_refused("settled_fork");
        return None;
    }
    if let Err(error) = context.forks.record(&own, other, peer) {
        let file = context.forks.folder.file(height);
        warn!(
            "{} cannot be written, so the fork alarm will not survive a restart: {error}",
            file.display()
        );
    }
    Some(own.block)
}

/// Returns whether a conflicting block can be ignored: it is at or below the trusted checkpoint, and no more of the
/// checkpoint's sealers have signed it than may be faulty. Former sealers can forge such a block at any time with their
/// old keys, so it is no evidence of a real fork.
fn is_refuted_by_checkpoint(context: &Context, own: &Decided, other: &Certified) -> bool {
    let trust = context.trust();
    let Some(anchor) = trust.anchor().filter(|anchor| own.height() <= anchor.height) else {
        return false;
    };
    let signers = other
        .certificate
        .signatures
        .iter()
        .filter_map(|it| own.sealers.get(it.sealer as usize));
    let tolerated = context
        .ledger
        .genesis()
        .consensus
        .kind
        .fault_model()
        .liars_tolerated(anchor.sealers.len());
    signers.filter(|signer| anchor.sealers.contains(signer)).count() <= tolerated
}

fn certified(context: &Context, height: u64) -> Option<Certified> {
    Some(Certified {
        certificate: readable(context.ledger.certificate(height))??,
        header: readable(context.ledger.header(height))??.header,
    })
}

fn hash_at(context: &Context, height: u64) -> Option<B256> {
    if (context.ledger.genesis().first_sealed()..context.ledger.oldest().header).contains(&height) {
        return None;
    }
    Some(readable(context.ledger.header(height))??.hash)
}

fn readable<T>(read: Result<T, impl Into<HaltReason>>) -> Option<T> {
    let warn = |error: &HaltReason| warn!("the ledger cannot be compared with a peer's: {error}");
    read.map_err(Into::into).inspect_err(warn).ok()
}
