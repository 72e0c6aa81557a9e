//! Raising the protocol version: a vote that passes only once every sealer has proved that its program supports the version
//! (spec/governance.md 1, ADR 0097).

use althing_types::NodeId;
use althing_types::genesis::PROTOCOL_VERSION_DEFAULT;

use crate::change::PROTOCOL_VERSION;
use crate::open::StoredProposal;
use crate::{BlockTime, Governance, GovernanceRefusal, LapseReason, Subject, Value};

/// A protocol upgrade that has enough votes, and waits for all sealers to attest that they support it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AwaitedVersion {
    pub version: u32,
    /// The sealers that hold up the upgrade, in ascending order. Each comes with the newest version that it supports,
    /// or `None` if it has no current liveness attestation.
    pub sealers: Vec<(NodeId, Option<u32>)>,
}

impl Governance {
    /// Returns the protocol version of the next block.
    pub fn protocol_version(&self) -> u32 {
        let voted = self.config(PROTOCOL_VERSION).and_then(|value| value.parse().ok());
        voted.unwrap_or(PROTOCOL_VERSION_DEFAULT)
    }

    /// Returns the protocol upgrade that has enough votes but has not taken effect, with the sealers that it waits for.
    pub fn awaited_version(&self, now: BlockTime) -> Option<AwaitedVersion> {
        let (version, since_ms) = self.agreed_version()?;
        // An attestation from before the vote does not count, because its node may have been downgraded since.
        let supported = |node: &NodeId| {
            let proven = self.proofs.get(node)?;
            if proven.unix_ms >= since_ms && self.is_live(node, now) {
                Some(proven.version)
            } else {
                None
            }
        };
        let sealers = self.sealers();
        let all = sealers.as_slice().iter().map(|node| (*node, supported(node)));
        Some(AwaitedVersion {
            version,
            sealers: all.filter(|(_, supported)| *supported < Some(version)).collect(),
        })
    }

    /// Returns whether the chain has a valid liveness attestation of `node` that states `version` and is recent enough
    /// for any pending upgrade or extension, so that another would add nothing.
    pub fn has_current_proof(&self, node: &NodeId, version: u32, now: BlockTime) -> bool {
        let since_ms = self.agreed_version().map_or(0, |(_, since_ms)| since_ms);
        let proven = self.proofs.get(node);
        let has_answered = self
            .agreed_extension()
            .is_none_or(|agreed| self.answer_of(node, &agreed).is_some());
        has_answered
            && self.is_proven(node, now)
            && proven.is_some_and(|it| it.version == version && it.unix_ms >= since_ms)
    }

    /// Returns the protocol version that has enough votes, if any, and the time of the deciding vote. Sealers must
    /// attest their support for the version from that time on. Later votes therefore must not move it, or one account
    /// could keep invalidating those attestations.
    pub(crate) fn agreed_version(&self) -> Option<(u32, u64)> {
        self.agreed_upgrade().map(|(_, version, since_ms)| (version, since_ms))
    }

    /// Returns the proposal of a protocol version that has enough votes, with that version and the time of the deciding
    /// vote. There is at most one, because a seat has one vote on the version.
    fn agreed_upgrade(&self) -> Option<(&StoredProposal, u32, u64)> {
        let subject = Subject::protocol_version();
        self.proposals.iter().find_map(|stored| {
            let Value::Text(text) = stored.only_value(&subject)? else {
                return None;
            };
            let deciding = self.deciding_vote(stored)?;
            Some((stored, text.parse().ok()?, deciding.unix_ms))
        })
    }

    pub(crate) fn check_version(&self, value: &str) -> Result<(), GovernanceRefusal> {
        if value
            .parse()
            .is_ok_and(|version: u32| version > self.protocol_version())
        {
            return Ok(());
        }
        Err(GovernanceRefusal::Config {
            key: PROTOCOL_VERSION.to_owned(),
            value: value.to_owned(),
            accepted: "a version above the one in force",
        })
    }

    /// In a group without a committee, discards all votes on the protocol version before a new one is recorded. Any
    /// account can vote there, and only votes on the version stay open, so they would otherwise grow without bound.
    pub(crate) fn make_room_for_version_vote(&mut self) {
        if self.seats.is_empty() {
            self.void_proposals(LapseReason::Superseded, |_| true);
            self.ended.clear();
        }
    }

    pub(crate) fn try_pass_version(&mut self, now: BlockTime) {
        if let Some(awaited) = self.awaited_version(now).filter(|it| it.sealers.is_empty())
            && let Some((stored, ..)) = self.agreed_upgrade()
            && let Some(proposal) = stored.proposal(&self.permissions)
        {
            self.pass(now, &proposal, stored.id);
            // Observers with older programs halt here, and must not be made sealers on the strength of their last
            // attestations.
            self.proofs.retain(|_, it| it.version >= awaited.version);
        }
    }
}
