//! Switching on an extension: a vote that passes only once every sealer has attested that its program has it
//! (spec/governance.md 1, ADR 0128).
//!
//! Each liveness attestation covers a list of extensions: those in force, with the *awaited* one if the node has it.
//! Only one is awaited at a time, so an attestation and its stored form have a fixed size.

use althing_types::NodeId;
use althing_types::extension::{ExtensionSetting, Extensions};

use crate::open::StoredProposal;
use crate::{BlockTime, Governance, GovernanceRefusal, LapseReason, Value};

/// An extension that has enough votes, and waits for all sealers to attest that they have it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AwaitedExtension {
    pub setting: ExtensionSetting,
    /// The sealers that have attested without it, in ascending order.
    pub lacking: Vec<NodeId>,
    /// The sealers that have no current attestation, in ascending order.
    pub silent: Vec<NodeId>,
}

/// A proposal of an extension that has enough votes.
pub(crate) struct Agreed<'a> {
    proposal: &'a StoredProposal,
    setting: ExtensionSetting,
    /// The block of the deciding vote.
    since: BlockTime,
}

impl Governance {
    /// Returns the extensions of the next block.
    pub const fn extensions(&self) -> &Extensions {
        &self.extensions
    }

    /// Returns the extensions as they will be once the awaited one has passed, or `None` if none is awaited.
    pub fn next_extensions(&self) -> Option<Extensions> {
        self.extensions.with(self.agreed_extension()?.setting).ok()
    }

    /// Returns the extension that passes next, with the sealers that it waits for.
    pub fn awaited_extension(&self, now: BlockTime) -> Option<AwaitedExtension> {
        let agreed = self.agreed_extension()?;
        let sealers = self.sealers();
        let with_answer = |answer: Option<bool>| {
            let answer_of = |node: &NodeId| self.answer_of(node, &agreed).filter(|_| self.is_live(node, now));
            let all = sealers.as_slice().iter();
            all.filter(|node| answer_of(node) == answer).copied().collect()
        };
        Some(AwaitedExtension {
            setting: agreed.setting,
            lacking: with_answer(Some(false)),
            silent: with_answer(None),
        })
    }

    /// Returns whether `setting` has enough votes, even if another extension is awaited first.
    pub fn is_extension_agreed(&self, setting: &ExtensionSetting) -> bool {
        self.agreed_extensions().any(|agreed| agreed.setting == *setting)
    }

    /// Returns whether `node` has the agreed extension, or `None` if it has not said so since the deciding vote. An
    /// earlier attestation does not count, because its node may have got another program since.
    pub(crate) fn answer_of(&self, node: &NodeId, agreed: &Agreed<'_>) -> Option<bool> {
        let proven = self.proofs.get(node)?;
        let is_current = self.attested_proposal == Some(agreed.proposal.id) && proven.unix_ms >= agreed.since.unix_ms;
        proven.has_extension.filter(|_| is_current)
    }

    /// Returns the awaited extension: of those with enough votes, the one that has had them the longest.
    pub(crate) fn agreed_extension(&self) -> Option<Agreed<'_>> {
        self.agreed_extensions().min_by_key(|agreed| agreed.since.height)
    }

    fn agreed_extensions(&self) -> impl Iterator<Item = Agreed<'_>> {
        self.proposals.iter().filter_map(|proposal| {
            Some(Agreed {
                proposal,
                setting: setting_of(proposal)?,
                since: self.deciding_vote(proposal)?,
            })
        })
    }

    pub(crate) fn check_extension(&self, setting: ExtensionSetting) -> Result<(), GovernanceRefusal> {
        if !setting.is_on() && self.extensions.get(&setting.name).is_none() {
            return Err(GovernanceRefusal::NoChange);
        }
        Ok(self.extensions.with(setting).map(drop)?)
    }

    /// Returns whether an attestation may cover `attested`: the extensions in force, or those after the awaited one.
    pub(crate) fn may_attest(&self, attested: &Extensions) -> bool {
        self.is_next(attested) == Some(true) || self.extensions.active().eq(attested.active())
    }

    fn is_next(&self, attested: &Extensions) -> Option<bool> {
        self.next_extensions().map(|next| next.active().eq(attested.active()))
    }

    /// Returns what an attestation that covers `attested` says about the awaited extension, or `None` if none is awaited.
    /// If the awaited proposal has changed, this first discards the answers about the earlier one.
    pub(crate) fn take_answer(&mut self, attested: &Extensions) -> Option<bool> {
        let awaited = self.agreed_extension().map(|agreed| agreed.proposal.id);
        if self.attested_proposal != awaited {
            self.attested_proposal = awaited;
            for proven in self.proofs.values_mut() {
                proven.has_extension = None;
            }
        }
        self.is_next(attested)
    }

    pub(crate) fn try_pass_extension(&mut self, now: BlockTime) {
        let awaited = self.awaited_extension(now);
        if awaited.is_some_and(|it| it.lacking.is_empty() && it.silent.is_empty())
            && let Some(Agreed { proposal: stored, .. }) = self.agreed_extension()
            && let Some(proposal) = stored.proposal(&self.permissions)
        {
            self.pass(now, &proposal, stored.id);
            // Observers without the extension halt here, and must not be made sealers on the strength of their last
            // attestations.
            self.proofs.retain(|_, it| it.has_extension == Some(true));
            // Another proposal may want the address, or the last place in the list.
            let extensions = self.extensions;
            self.void_proposals(LapseReason::Outdated, |other| {
                setting_of(other).is_some_and(|setting| extensions.with(setting).is_err())
            });
        }
    }
}

/// Returns the setting that a proposal asks for, if it is about an extension.
fn setting_of(proposal: &StoredProposal) -> Option<ExtensionSetting> {
    let subject = proposal.subjects().next().filter(|it| it.is_extension())?;
    match proposal.only_value(subject)? {
        Value::Extension(setting) => setting,
        _ => None,
    }
}
