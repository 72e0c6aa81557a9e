//! The signatures that validators have published on the group in its present era (spec/bridge.md 4).

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use alloy_primitives::{Address, B256};
use althing_bridge_types::{Side, Sides};

use super::history::{History, View};
use super::reading::Sent;
use crate::abi::Hook;
use crate::deployment::Deployment;
use crate::key::Signature;

/// Of each signer. An honest one has such signatures only while this agent's endpoints lag.
pub(super) const UNKNOWN_MAX: usize = 1024;
/// Of each signer. It needs one for each side, and replaces them when its manifest changes.
const CHANGES_MAX: usize = 8;
/// The `kind` of an entry for a Safe's transaction.
pub(super) const CHANGE: u8 = 2;

/// The `kind` of an entry for a transfer.
pub(super) const fn kind(origin: Side) -> u8 {
    match origin {
        Side::Foreign => 0,
        Side::Home => 1,
    }
}

/// A transfer as an entry names it: origin, nonce and id.
pub(super) type Subject = (Side, u32, B256);

#[derive(Clone, Copy, Debug)]
struct Held {
    signer: Address,
    signature: Signature,
    is_checked: bool,
    /// Since when its message has been unknown.
    unknown_ms: Option<u64>,
}

#[derive(Debug, Default)]
pub(super) struct SignaturePool {
    era: u64,
    /// The accounts whose entries are kept.
    signers: BTreeSet<Address>,
    /// The first block that was not yet read.
    pub next: u64,
    /// Each list is in the order of publication.
    transfers: BTreeMap<Subject, Vec<Held>>,
    /// The last of each signer, with their position on the board.
    changes: BTreeMap<Address, VecDeque<(u64, B256, Signature)>>,
    position: u64,
    unknown: BTreeMap<Address, usize>,
    /// The signers that no honest agent can be, with the reason.
    pub muted: BTreeMap<Address, &'static str>,
}

impl SignaturePool {
    /// Begins anew if the era or the signers have changed, since a new signer's entries may be in blocks that were read.
    pub(super) fn follow(&mut self, view: View<'_>, own: Address) {
        let settings = Side::BOTH.map(|side| &view.snapshots[side].settings);
        let accounts = settings.iter().flat_map(|it| it.validators.iter().chain(&it.owners));
        let signers: BTreeSet<Address> = accounts.copied().chain([own]).collect();
        let home = &view.snapshots.home.settings;
        if (self.era, &self.signers) != (home.era, &signers) {
            *self = Self {
                era: home.era,
                signers,
                next: view.histories.home.era_began().unwrap_or(home.first_block),
                ..Self::default()
            };
        }
    }

    /// The accounts whose entries are worth reading. An agent that missed its own would publish them for ever.
    pub(super) fn senders(&self, own: Address) -> Vec<Address> {
        let heeded = |signer: &Address| *signer == own || !self.muted.contains_key(signer);
        self.signers.iter().copied().filter(heeded).collect()
    }

    /// Checks no signature: most are of transfers that are long delivered.
    pub(super) fn add(&mut self, histories: &Sides<History>, entry: &Hook::Signed) {
        let Hook::Signed { signer, r, s, v, .. } = *entry;
        if entry.era != self.era || !self.signers.contains(&signer) {
            return;
        }
        let signature = Signature { r, s, v };
        let Some(origin) = Side::BOTH.into_iter().find(|side| kind(*side) == entry.kind) else {
            let last = self.changes.entry(signer).or_default();
            self.position += 1;
            last.push_front((self.position, entry.subject, signature));
            last.truncate(CHANGES_MAX);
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

    /// Drops the signatures of settled transfers, checks those that a delivery may need, and notes those of unknown messages.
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
            all.retain_mut(|held| {
                held.unknown_ms = None;
                if held.is_checked || view.is_delivered(origin, sent) {
                    return true;
                }
                let digest = deployment.digest(origin, &sent.message, self.era);
                held.is_checked = held.signature.signer(digest) == Some(held.signer);
                if !held.is_checked {
                    self.muted.insert(held.signer, "an invalid signature");
                }
                held.is_checked
            });
            true
        });
    }

    fn held(&self, subject: Subject) -> &[Held] {
        self.transfers.get(&subject).map_or(&[], Vec::as_slice)
    }

    /// The valid signatures of these accounts for a transfer under way, in the order of publication.
    pub(super) fn signatures(&self, origin: Side, sent: &Sent, accounts: &[Address]) -> Vec<(Address, Signature)> {
        let held = self.held((origin, sent.message.nonce, sent.id)).iter();
        let valid = held.filter(|it| it.is_checked && accounts.contains(&it.signer));
        valid.map(|it| (it.signer, it.signature)).collect()
    }

    /// Likewise for a Safe's transaction.
    pub(super) fn approvals(&self, hash: B256, accounts: &[Address]) -> Vec<(Address, Signature)> {
        let valid = |signer: &Address| {
            let mut last = self.changes.get(signer)?.iter();
            let found = last.find(|it| it.1 == hash && it.2.signer(hash) == Some(*signer))?;
            Some((found.0, (*signer, found.2)))
        };
        let ordered: BTreeMap<_, _> = accounts.iter().filter_map(valid).collect();
        ordered.into_values().collect()
    }

    /// Each signature for a message that its origin lacks, with the time since which that is so.
    pub(super) fn unknown(&self) -> impl Iterator<Item = (Subject, Address, u64)> {
        self.transfers.iter().flat_map(|(subject, all)| {
            all.iter()
                .filter_map(|held| Some((*subject, held.signer, held.unknown_ms?)))
        })
    }
}
