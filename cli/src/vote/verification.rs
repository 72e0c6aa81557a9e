//! Tells a voter how to verify a key that no manifest names. This module performs no I/O.
//!
//! The suggested commands have placeholders instead of keys, because a key that is copied from the proposal verifies
//! nothing.

use std::collections::BTreeSet;

use althing_governance::AccessRule;
use althing_governance::fisco_abi::{CNS_TABLE, DEPLOY_TABLE};
use althing_planner::governance::UnverifiedKey;
use althing_planner::health::status::abridge_list;
use althing_types::GroupId;
use althing_types::permissions::{Grantee, Permission};

use crate::status::Platform;

/// A way to verify a key. Which one applies depends on who owns the key, which only the voter can find out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verification {
    /// Run `bundle import` with the phrase of an agency.
    Import,
    /// Declare a Node of a known agency, whose signed nodeID then arrives by gossip.
    DeclareNode,
    /// List the account in `spec.agreed.permissions`.
    DeclarePermission(Permission),
    /// Type the account into this command of the console, which casts the same vote.
    Console(&'static str),
    /// Type a person's account into the console's command for a seat.
    PersonalSeat,
}

impl Verification {
    /// Returns the ways to verify `keys`, without duplicates.
    pub fn of(keys: &[UnverifiedKey]) -> BTreeSet<Self> {
        let ways = |key: &UnverifiedKey| match key {
            UnverifiedKey::Seat(_) => vec![Self::Import, Self::PersonalSeat],
            UnverifiedKey::Node(_) => vec![Self::Import, Self::DeclareNode],
            UnverifiedKey::Grantee(Permission::Read, _) => vec![Self::Import],
            UnverifiedKey::Grantee(permission, Grantee::Administrator(_)) => {
                vec![Self::Import, Self::DeclarePermission(*permission)]
            }
            UnverifiedKey::Grantee(permission, _) => vec![Self::DeclarePermission(*permission)],
            UnverifiedKey::Account(_) => vec![Self::Console("grantOperator")],
            UnverifiedKey::Access(_, AccessRule::Writer { table, .. }) => vec![Self::Console(match table.as_str() {
                DEPLOY_TABLE => "grantDeployAndCreateManager",
                CNS_TABLE => "grantCNSManager",
                _ => "grantUserTableManager TABLE",
            })],
            UnverifiedKey::Access(..) => vec![Self::Console("grantContractStatusManager CONTRACT")],
        };
        keys.iter().flat_map(ways).collect()
    }

    /// Returns the sentence that introduces [`Self::template`].
    pub const fn instruction(self) -> &'static str {
        match self {
            Self::Import => "For an agency, get its bundle, have it read out its phrase by telephone, and run:",
            Self::DeclareNode => "For a new node of an agency that you know, apply a Node with its name and:",
            Self::DeclarePermission(_) => {
                "For an account, get the address from its owner, and add to spec.agreed.permissions of the Group:"
            }
            Self::Console(_) => "Get the address from its owner, and type it into the console's command for this vote:",
            Self::PersonalSeat => {
                "For a person, get the address from them, and run this (or updateCommitteeMemberWeight, to change a weight):"
            }
        }
    }

    /// Returns the command or the manifest entry, with placeholders in capitals.
    pub fn template(self, platform: Platform, group: GroupId) -> String {
        let program = platform.program();
        let folder = if platform == Platform::Machine { " -f DIR" } else { "" };
        match self {
            Self::Import => format!("{program} bundle import FILE --phrase DIGITS{folder}"),
            Self::DeclareNode => "spec: {agency: AGENCY, external: {}}".to_owned(),
            Self::DeclarePermission(permission) => {
                format!("{{permission: {permission:?}, allow: [ALL_ENTRIES], change: NEXT_NUMBER}}")
            }
            Self::Console(command) => format!("{program} console --group {group} --as AGENCY {command} ADDRESS"),
            Self::PersonalSeat => {
                Self::Console("--allow-unverified-seat grantCommitteeMember").template(platform, group)
            }
        }
    }
}

/// The error for a change that would give a right to unverified keys. Its message says how to verify them.
#[derive(Debug, thiserror::Error)]
#[error("{}. {}", warning(keys), instructions(keys, *platform, *group))]
pub(crate) struct Unverified {
    keys: Vec<UnverifiedKey>,
    platform: Platform,
    group: GroupId,
}

/// Fails unless `keys`, the unverified keys of a change, is empty.
pub(crate) fn check_verified(keys: &[UnverifiedKey], platform: Platform, group: GroupId) -> Result<(), Unverified> {
    if keys.is_empty() {
        return Ok(());
    }
    Err(Unverified {
        keys: keys.to_vec(),
        platform,
        group,
    })
}

/// Returns the warning that marks `keys` as unverified.
pub(super) fn warning(keys: &[UnverifiedKey]) -> String {
    format!(
        "unverified key: the change concerns {}, which no manifest here names, so it could belong to anybody",
        abridge_list(keys.iter()).join(", ")
    )
}

/// Returns the instructions for verifying `keys`, with each command or manifest entry on a line of its own.
pub(super) fn instructions(keys: &[UnverifiedKey], platform: Platform, group: GroupId) -> String {
    let ways = Verification::of(keys).into_iter();
    let texts: Vec<_> = ways
        .map(|way| format!("{}\n  {}", way.instruction(), way.template(platform, group)))
        .collect();
    texts.join("\n")
}
