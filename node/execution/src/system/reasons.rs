//! The reasons that the governance contract 0x1100 gives for refused calls and expired changes. Each is an identifier
//! followed by `name=value` pairs, and is explained in docs/spec/governance.md 7.
//!
//! Contracts can read them, so they are part of the protocol. They must not include human-readable messages or text
//! from libraries.

use althing_governance::{
    BlockedReason, ChangeSyntaxError, GovernanceLimits, GovernanceRefusal, LapseReason, LinkError, ProposalError,
    RecoveryRefusal,
};
use althing_types::extension::ExtensionError;

pub(super) fn of_refusal(refusal: &GovernanceRefusal) -> String {
    use GovernanceRefusal as Refusal;
    match refusal {
        Refusal::InChange { index, refusal } => with_position(of_refusal(refusal), Some(index + 1)),
        Refusal::NoSeat(_) => "NoSeat".into(),
        Refusal::Number { next, .. } => format!("WrongNumber next={next}"),
        Refusal::NoChange => "NoChange".into(),
        Refusal::LastSealer => "LastSealer".into(),
        Refusal::NoCommittee => "NoCommittee".into(),
        Refusal::LastSeat => "LastSeat".into(),
        Refusal::Range { found, .. } => format!("OutOfRange found={found}"),
        Refusal::Config { .. } => "InvalidSetting".into(),
        Refusal::Unknown(_) => "NotFound".into(),
        Refusal::VersionMismatch { found, .. } => format!("VersionMismatch height={found}"),
        Refusal::StaleVote { height, .. } => format!("StaleVote height={height}"),
        Refusal::VoteTooOld { accepted, .. } => format!("VoteTooOld limit={accepted}"),
        Refusal::UnknownBlock(_) => "WrongBlock".into(),
        Refusal::CallExpired(_) => "CallExpired".into(),
        Refusal::Voided { height, .. } => format!("Voided height={height}"),
        Refusal::ContractCannotHaveSeat(_) => "IsContract".into(),
        Refusal::Full { accepted, .. } => format!("LimitReached limit={accepted}"),
        Refusal::ProofHeight { accepted, .. } => format!("WrongProofHeight limit={accepted}"),
        Refusal::NotAMember(_) => "NotAMember".into(),
        Refusal::LeaseHeld { until_ms, .. } => format!("LeaseHeld untilMs={until_ms}"),
        Refusal::LeaseAwaited => "LeaseAwaited".into(),
        Refusal::NodeNeeded(_) => "NodeNeeded".into(),
        Refusal::PauseRequired(_) => "PauseRequired".into(),
        Refusal::SeatCannotBeOperator(_) | Refusal::SeatCannotBeFrozen(_) => "HasSeat".into(),
        Refusal::OperatorCannotHaveSeat(_) => "IsOperator".into(),
        Refusal::FrozenCannotHaveSeat(_) => "IsFrozen".into(),
        Refusal::Extension(error) => of_extension(*error).into(),
        Refusal::Link(error) => of_link(*error).into(),
        Refusal::OtherExtensions => "OtherExtensions".into(),
        Refusal::Recovery(refusal) => of_recovery(refusal),
    }
}

/// Appends the position of the refused change, counted from 1, to a reason.
pub(super) fn with_position(reason: String, position: Option<usize>) -> String {
    match position {
        Some(position) => format!("{reason} change={position}"),
        None => reason,
    }
}

pub(super) fn of_proposal(error: &ProposalError) -> String {
    match error {
        ProposalError::Empty => "EmptyProposal".into(),
        ProposalError::TooLong => format!("LimitReached limit={}", GovernanceLimits::CHANGES),
        ProposalError::Title => "InvalidTitle".into(),
        ProposalError::Repeated(_) => "RepeatedSubject".into(),
        ProposalError::Force => "InvalidForce".into(),
        ProposalError::Version => "VersionNotAlone".into(),
        ProposalError::Extension => "ExtensionNotAlone".into(),
        ProposalError::Malformed { position, error } => {
            let reason = match error {
                ChangeSyntaxError::Form => "InvalidChange",
                ChangeSyntaxError::NodeId => "InvalidNodeId",
                ChangeSyntaxError::Role => "InvalidRole",
                ChangeSyntaxError::Permission(_) => "InvalidPermission",
                ChangeSyntaxError::Rule(_) => "InvalidRule",
                ChangeSyntaxError::Link(error) => of_link(*error),
                ChangeSyntaxError::Extension(error) => of_extension(*error),
            };
            with_position(reason.into(), Some(*position))
        }
    }
}

const fn of_link(error: LinkError) -> &'static str {
    match error {
        LinkError::Peer | LinkError::Range | LinkError::GenerationStep | LinkError::Close | LinkError::Itself => {
            "InvalidLink"
        }
        LinkError::Raft => "LinkNeedsPbft",
        LinkError::Generation => "OldGeneration",
        LinkError::OldOffer => "OldOffer",
    }
}

const fn of_extension(error: ExtensionError) -> &'static str {
    match error {
        ExtensionError::Form | ExtensionError::Name | ExtensionError::Address => "InvalidExtension",
        ExtensionError::AddressTaken | ExtensionError::AddressHasCode => "AddressTaken",
        ExtensionError::Moved => "ExtensionMoved",
        ExtensionError::TooMany => "TooManyExtensions",
    }
}

fn of_recovery(refusal: &RecoveryRefusal) -> String {
    match refusal {
        RecoveryRefusal::NotFirstCall => "NotFirstCall".into(),
        RecoveryRefusal::Document(_) | RecoveryRefusal::Earlier => "InvalidDocument".into(),
        RecoveryRefusal::Genesis { .. } => "WrongGenesis".into(),
        RecoveryRefusal::Block { .. } => "WrongBlock".into(),
        RecoveryRefusal::NoCommittee => "NoCommittee".into(),
        RecoveryRefusal::NotAMember(_) => "NotAMember".into(),
        RecoveryRefusal::Signature(index) => format!("InvalidSignature index={index}"),
        RecoveryRefusal::Weight { found, needed } => format!("TooLittleWeight found={found} needed={needed}"),
    }
}

pub(super) fn of_lapse(reason: &LapseReason) -> String {
    match reason {
        LapseReason::Step(BlockedReason::NotLive(_)) => "NotLive".into(),
        LapseReason::Step(BlockedReason::Quorum { live, needed }) => format!("NoQuorum live={live} needed={needed}"),
        LapseReason::Step(BlockedReason::SealersAlreadyChanged) => "SealersAlreadyChanged".into(),
        LapseReason::Step(BlockedReason::LastSealer) => "LastSealer".into(),
        LapseReason::Expired => "Expired".into(),
        LapseReason::Superseded => "Superseded".into(),
        LapseReason::Recovered => "Recovered".into(),
        LapseReason::Outdated => "Outdated".into(),
        LapseReason::CommitteeChanged => "CommitteeChanged".into(),
    }
}

#[cfg(test)]
mod tests {
    /// Nodes with different identifiers would compute different blocks. The page is the published list.
    #[test]
    fn every_reason_is_the_documented_one() {
        let page = include_str!("../../../../docs/spec/governance.md");
        let code = include_str!("reasons.rs").split("#[cfg(test)]").next().unwrap();
        let reasons: Vec<&str> = code.split('"').skip(1).step_by(2).collect();
        assert!(reasons.len() > 30, "{reasons:?}");
        for reason in reasons {
            let without_values: String = reason.split(['{', '}']).step_by(2).collect();
            assert!(page.contains(&format!("`{}`", without_values.trim())), "{reason}");
        }
    }
}
