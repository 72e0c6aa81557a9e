//! The permissions read, send and deploy as subjects of votes, and their part of the encoded state (ADR 0076).

use alloy_primitives::Bytes;
use alloy_rlp::{RlpDecodable, RlpEncodable};
use althing_types::Address;
use althing_types::permissions::{Grantees, Permission, Permissions};

use crate::{Governance, GovernanceLimits, GovernanceRefusal, Subject, Value, Vote};

/// The stored form of a group's permissions and of the proposals to change them. It is encoded before the rest of the
/// governance state, so that other votes and liveness attestations do not shift it in storage.
#[derive(Default, RlpEncodable, RlpDecodable)]
pub(crate) struct PermissionsDocument {
    stated: Vec<StatedRow>,
    /// The encoded grantee lists that open votes propose. Each is stored once, however many accounts vote for it, and
    /// votes refer to it by index.
    proposed: Vec<Bytes>,
}

#[derive(RlpEncodable, RlpDecodable)]
struct StatedRow {
    permission: u8,
    grantees: Bytes,
}

impl PermissionsDocument {
    /// Builds the stored form of the permissions and the proposed grantee lists. Returns `None` if there is nothing to
    /// store.
    pub(crate) fn of(permissions: &Permissions, proposed: &[&Grantees]) -> Option<Self> {
        let stated = permissions.stated().map(|(permission, grantees)| StatedRow {
            permission: permission as u8,
            grantees: grantees.to_bytes().into(),
        });
        let document = Self {
            stated: stated.collect(),
            proposed: proposed.iter().map(|grantees| grantees.to_bytes().into()).collect(),
        };
        (!document.stated.is_empty() || !document.proposed.is_empty()).then_some(document)
    }

    pub(crate) fn value(self) -> Option<(Permissions, Vec<Grantees>)> {
        if self.proposed.len() > Permission::ALL.len() * GovernanceLimits::PROPOSALS {
            return None;
        }
        let mut permissions = Permissions::default();
        for row in self.stated {
            permissions.set(
                Permission::from_number(row.permission)?,
                Grantees::of_bytes(&row.grantees)?,
            );
        }
        let proposed = self.proposed.iter().map(|bytes| Grantees::of_bytes(bytes));
        Some((permissions, proposed.collect::<Option<_>>()?))
    }
}

impl Governance {
    /// Returns the permissions as the genesis and votes have set them. The account lists that administrators manage are
    /// stored elsewhere.
    pub const fn permissions(&self) -> &Permissions {
        &self.permissions
    }

    /// Returns the distinct grantee lists that open votes on permissions propose.
    pub(crate) fn proposed_grantees(&self) -> Vec<&Grantees> {
        distinct(self.votes.values().flat_map(|votes| votes.values()))
    }

    pub(crate) fn check_proposal(
        &self,
        account: &Address,
        permission: Permission,
        grantees: &Grantees,
    ) -> Result<(), GovernanceRefusal> {
        // Without a committee, either anybody could vote the restriction away, or nobody.
        if self.seats.is_empty() {
            return Err(GovernanceRefusal::NoCommittee);
        }
        let votes = self.votes.get(&Subject::Permission(permission)).into_iter().flatten();
        let others = distinct(votes.filter(|(voter, _)| *voter != account).map(|(_, vote)| vote));
        if others.len() < GovernanceLimits::PROPOSALS || others.contains(&grantees) {
            Ok(())
        } else {
            Err(GovernanceRefusal::Full {
                what: "different proposals for this permission",
                found: others.len(),
                accepted: GovernanceLimits::PROPOSALS,
            })
        }
    }
}

fn distinct<'a>(votes: impl Iterator<Item = &'a Vote>) -> Vec<&'a Grantees> {
    let mut found = vec![];
    for vote in votes {
        if let Value::Grantees(grantees) = &vote.to
            && !found.contains(&grantees)
        {
            found.push(grantees);
        }
    }
    found
}
