//! Collects the signatures that validators have published in the current epoch (spec/bridge.md 4).
//!
//! Agents exchange signatures as events of the group's hook contract. The pool verifies a signature before it is used,
//! limits how much each signer can make it store, and stops reading from signers that misbehave.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use alloy_primitives::{Address, B256};
use althing_bridge_types::{Side, Sides};

use super::history::{History, View};
use super::reading::Sent;
use crate::abi::Hook;
use crate::deployment::Deployment;
use crate::key::Signature;
use crate::settings::OnChain;

/// The maximum number of signatures kept per signer for messages that are not found on their origin chain. An honest
/// signer has such signatures only while this bridge agent's endpoints lag.
pub(super) const UNKNOWN_MAX: usize = 1024;
/// The maximum number of signatures of pauses kept per signer. A signer needs one for each chain, and another if a
/// reorganisation changes the id of a resumption.
const PAUSES_MAX: usize = 8;
/// An honest agent publishes one entry for each transfer, and repeats some after a restart. A signer is muted if it
/// publishes more than this many for each transfer, plus [`SPARE_ENTRIES`].
const ENTRIES_PER_TRANSFER: u64 = 4;
pub(super) const SPARE_ENTRIES: u64 = 4096;
/// The value of `Hook::Entry::kind` that marks the signature of a pause.
pub(super) const PAUSE: u8 = 2;

/// Returns the value of `Hook::Entry::kind` that marks the signature of a transfer from `origin`.
pub(super) const fn kind(origin: Side) -> u8 {
    match origin {
        Side::Foreign => 0,
        Side::Home => 1,
    }
}

const INVALID: &str = "an invalid signature";

/// Returns the origin of the transfer that `entry` signs, or `None` if it is of another kind.
fn origin_of(entry: &Hook::Signed) -> Option<Side> {
    Side::BOTH.into_iter().find(|side| kind(*side) == entry.kind)
}

fn is_valid_pause(entry: &Hook::Signed) -> bool {
    let Hook::Signed { r, s, v, .. } = *entry;
    entry.kind == PAUSE && Signature { r, s, v }.signer(entry.subject) == Some(entry.signer)
}

/// Identifies the transfer that a signature is for: origin chain, nonce and message id.
pub(super) type Subject = (Side, u32, B256);

#[derive(Clone, Copy, Debug)]
struct Held {
    signer: Address,
    signature: Signature,
    is_checked: bool,
    /// The time since which the signed message has been missing from its origin chain. `None` if it was found.
    unknown_ms: Option<u64>,
}

/// The signatures of transfers and pauses that were published on the group in the present epoch.
#[derive(Debug, Default)]
pub(super) struct SignaturePool {
    epoch: u64,
    /// The accounts whose signatures are kept: the validators of both chains, and this bridge agent.
    signers: BTreeSet<Address>,
    /// The number of the first block of the group that has not yet been searched for signatures.
    pub next: u64,
    /// The signatures of each transfer, in order of publication.
    transfers: BTreeMap<Subject, Vec<Held>>,
    /// Each signer's latest valid signatures of pauses, newest first: position in the order of publication, digest and signature.
    pauses: BTreeMap<Address, VecDeque<(u64, B256, Signature)>>,
    position: u64,
    /// The number of each signer's entries, without those for messages that their origin chain lacks.
    published: BTreeMap<Address, u64>,
    unknown: BTreeMap<Address, usize>,
    /// For each signer that has exceeded [`UNKNOWN_MAX`], a block at or before the first signature that was dropped. Such a
    /// signer is not read until its messages appear.
    dropped: BTreeMap<Address, u64>,
    /// The signers that have misbehaved and whose further signatures are not read, each with a description of the
    /// offence.
    pub muted: BTreeMap<Address, &'static str>,
}

impl SignaturePool {
    /// Discards the collected signatures if the bridge epoch (the period in which transfer signatures stay valid) or
    /// the set of signers has changed. The epoch's blocks are then searched again, because a new signer may have
    /// published in blocks that were already read.
    pub(super) fn follow(&mut self, view: View<'_>, own: Address) {
        let settings = Side::BOTH.map(|side| &view.snapshots[side].settings);
        let accounts = settings.iter().flat_map(|it| &it.validators);
        let signers: BTreeSet<Address> = accounts.copied().chain([own]).collect();
        let home = &view.snapshots.home.settings;
        if (self.epoch, &self.signers) != (home.epoch, &signers) {
            *self = Self {
                epoch: home.epoch,
                signers,
                next: home.epoch_began,
                ..Self::default()
            };
        }
    }

    /// Returns the accounts whose signatures should be read: all signers that have not misbehaved. The bridge agent's
    /// `own` account is never excluded, or it would republish its signatures for ever.
    pub(super) fn senders(&self, own: Address) -> Vec<Address> {
        let heeded = |signer: &Address| {
            *signer == own || !(self.muted.contains_key(signer) || self.dropped.contains_key(signer))
        };
        self.signers.iter().copied().filter(heeded).collect()
    }

    /// Adds a published signature to the pool, unless it is irrelevant or a duplicate, and mutes its signer if no honest agent
    /// would have published it. The signature of a transfer is not verified yet, because most were delivered long ago.
    pub(super) fn add(&mut self, histories: &Sides<History>, entry: &Hook::Signed) {
        let Hook::Signed { signer, r, s, v, .. } = *entry;
        if !self.signers.contains(&signer) {
            return;
        }
        if let Some(offence) = self.offence(histories, entry) {
            self.muted.entry(signer).or_insert(offence);
        }
        // An entry of an earlier epoch may have been pending when this one began.
        if entry.epoch != self.epoch {
            return;
        }
        let signature = Signature { r, s, v };
        let Some(origin) = origin_of(entry) else {
            let last = self.pauses.entry(signer).or_default();
            if is_valid_pause(entry) && last.iter().all(|it| it.1 != entry.subject) {
                self.position += 1;
                last.push_front((self.position, entry.subject, signature));
                last.truncate(PAUSES_MAX);
            }
            return;
        };
        let history = &histories[origin];
        let subject = (origin, entry.nonce, entry.subject);
        if self.held(subject).iter().any(|held| held.signer == signer) {
            return;
        }
        if !history.has(entry.nonce, entry.subject) {
            let count = self.unknown.entry(signer).or_default();
            if *count >= UNKNOWN_MAX {
                self.dropped.entry(signer).or_insert(self.next);
                return;
            }
            *count += 1;
        } else if !history.open.contains_key(&entry.nonce) {
            return;
        }
        self.transfers.entry(subject).or_default().push(Held {
            signer,
            signature,
            is_checked: false,
            unknown_ms: None,
        });
    }

    /// Counts an entry, and describes it if no honest agent would have published it.
    fn offence(&mut self, histories: &Sides<History>, entry: &Hook::Signed) -> Option<&'static str> {
        if entry.epoch > self.epoch {
            return Some("an entry for an epoch that has not begun");
        }
        match origin_of(entry) {
            None if entry.kind != PAUSE => return Some("an entry of an unknown kind"),
            None if !is_valid_pause(entry) => return Some(INVALID),
            // This agent may be the one that lags, so only `UNKNOWN_MAX` bounds these.
            Some(origin) if entry.epoch == self.epoch && self.is_new_and_unknown(histories, origin, entry) => {
                return None;
            }
            _ => {}
        }
        let transfers: u64 = Side::BOTH.iter().map(|it| u64::from(histories[*it].end().sent)).sum();
        let published = self.published.entry(entry.signer).or_default();
        *published += 1;
        (*published > ENTRIES_PER_TRANSFER * transfers + SPARE_ENTRIES)
            .then_some("far more entries than there are transfers")
    }

    fn is_new_and_unknown(&self, histories: &Sides<History>, origin: Side, entry: &Hook::Signed) -> bool {
        let held = self.held((origin, entry.nonce, entry.subject));
        !histories[origin].has(entry.nonce, entry.subject) && held.iter().all(|it| it.signer != entry.signer)
    }

    /// Drops the signatures of completed transfers, verifies those of undelivered transfers, and records which are for
    /// messages that their origin chain lacks.
    pub(super) fn review(&mut self, deployment: &Deployment, view: View<'_>, now_ms: u64) {
        self.unknown.clear();
        self.transfers.retain(|&(origin, nonce, id), all| {
            let history = &view.histories[origin];
            if !history.has(nonce, id) {
                for held in all {
                    held.unknown_ms.get_or_insert(now_ms);
                    *self.unknown.entry(held.signer).or_default() += 1;
                }
                return true;
            }
            let Some(sent) = history.open.get(&nonce) else {
                return false;
            };
            // In any other state, this agent may see another state id than an honest signer has signed.
            let destination = &view.snapshots[origin.other()].settings;
            let is_checkable =
                !destination.paused && destination.epoch == self.epoch && view.is_epoch_final(origin.other());
            all.retain_mut(|held| {
                held.unknown_ms = None;
                if held.is_checked || !is_checkable || view.arrival(origin, sent).is_some() {
                    return true;
                }
                let digest = deployment.digest(origin, &sent.message, destination);
                held.is_checked = held.signature.signer(digest) == Some(held.signer);
                if !held.is_checked {
                    self.muted.insert(held.signer, INVALID);
                }
                held.is_checked
            });
            true
        });
        // Once all kept signatures of a signer have proved real, it was this agent that lagged, and it needs the dropped ones.
        for (_, block) in self
            .dropped
            .extract_if(.., |signer, _| !self.unknown.contains_key(signer))
        {
            self.next = self.next.min(block);
            // The entries that are read again must not count twice.
            self.published.clear();
        }
    }

    fn held(&self, subject: Subject) -> &[Held] {
        self.transfers.get(&subject).map_or(&[], Vec::as_slice)
    }

    /// Returns the verified signatures that the validators of `destination` have published for an undelivered transfer, in order of
    /// publication. A pause has voided them all.
    pub(super) fn signatures(&self, origin: Side, sent: &Sent, destination: &OnChain) -> Vec<(Address, Signature)> {
        let held = self.held((origin, sent.message.nonce, sent.id)).iter();
        let valid =
            held.filter(|it| it.is_checked && !destination.paused && destination.validators.contains(&it.signer));
        valid.map(|it| (it.signer, it.signature)).collect()
    }

    /// Returns the signatures that `accounts` have published for the pause with this `digest`, in order of publication.
    pub(super) fn pauses(&self, digest: B256, accounts: &[Address]) -> Vec<(Address, Signature)> {
        let valid = |signer: &Address| {
            let found = self.pauses.get(signer)?.iter().find(|it| it.1 == digest)?;
            Some((found.0, (*signer, found.2)))
        };
        let ordered: BTreeMap<_, _> = accounts.iter().filter_map(valid).collect();
        ordered.into_values().collect()
    }

    /// Lists the signatures of messages that their origin chain lacks. Each item is the transfer, the signer, and the
    /// time in milliseconds at which this was first noticed.
    pub(super) fn unknown(&self) -> impl Iterator<Item = (Subject, Address, u64)> {
        self.transfers.iter().flat_map(|(subject, all)| {
            all.iter()
                .filter_map(|held| Some((*subject, held.signer, held.unknown_ms?)))
        })
    }
}
