//! Identifies a failed operation across reconciliations.

use alloy_primitives::B256;
use althing_governance::ProposalId;
use althing_planner::governance::{Call, GovernanceTransaction};
use althing_planner::name::{AgencyName, GroupName};
use althing_planner::plan::{Identity, Step};
use althing_types::NodeId;

use crate::child::Child;

/// Identifies an operation that is retried with back-off. If a manifest has several failures, its status shows the
/// first in the order of these variants.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum BackoffKey {
    Child { kind: &'static str, name: String },
    Attest(Identity),
    IssueCertificate { subject: Identity, issuer: Identity },
    StoreCertificate(Identity),
    CreateRequest(Identity),
    CreateKey(Identity),
    RecordGenesis(GroupName, B256),
    Call(GroupName, AgencyName, CallKey),
    ReadNamespace,
}

/// Identifies a governance call for back-off. It omits heights and deadlines, which change from plan to plan and would
/// reset the delay.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum CallKey {
    /// A vote, with the text of its changes.
    Vote(String),
    Withdraw(ProposalId),
    WithdrawAll,
    Advance(ProposalId),
    RequestLease(NodeId),
    ReturnLease(NodeId),
}

impl BackoffKey {
    pub(super) fn of_child(child: &Child) -> Self {
        Self::Child {
            kind: child.kind.kind(),
            name: child.name.clone(),
        }
    }

    pub(super) const fn is_child(&self) -> bool {
        matches!(self, Self::Child { .. })
    }

    /// Returns the back-off key of a step of the plan. Returns `None` for file and process steps, which are carried out
    /// by writing generated objects.
    pub(super) fn of_step(step: &Step) -> Option<Self> {
        Some(match step {
            Step::CreateKey(order) => Self::CreateKey(order.identity.clone()),
            Step::ReplaceKey(order) => Self::CreateKey(order.identity.clone()),
            Step::CreateRequest(order) => Self::CreateRequest(order.identity.clone()),
            Step::IssueCertificate(order) => Self::IssueCertificate {
                subject: order.subject.clone(),
                issuer: order.issuer.clone(),
            },
            Step::StoreCertificate { subject, .. } => Self::StoreCertificate(subject.clone()),
            Step::Attest(order) => Self::Attest(order.signer.clone()),
            Step::RecordGenesis(record) => Self::RecordGenesis(record.group.clone(), record.hash),
            Step::WriteFile(_)
            | Step::StartProcess(_)
            | Step::RestartProcess(_)
            | Step::AmendProcess(_)
            | Step::StopProcess(_) => return None,
        })
    }

    pub(super) fn of_transaction(transaction: &GovernanceTransaction) -> Self {
        let call = match &transaction.call {
            Call::Vote(proposal) => CallKey::Vote(proposal.changes_text()),
            Call::Withdraw { id, .. } => CallKey::Withdraw(*id),
            Call::WithdrawAll => CallKey::WithdrawAll,
            Call::Advance(id) => CallKey::Advance(*id),
            Call::RequestLease(request) => CallKey::RequestLease(request.node),
            Call::ReturnLease { node, .. } => CallKey::ReturnLease(*node),
        };
        Self::Call(transaction.group.clone(), transaction.agency.clone(), call)
    }
}

#[cfg(test)]
mod tests {
    use althing_planner::transaction::ChainTarget;

    use super::*;

    #[test]
    fn key_of_a_call_ignores_its_description_and_height() {
        let key = |node, height, subject: &str| {
            BackoffKey::of_transaction(&GovernanceTransaction {
                group: GroupName::new("group-1").unwrap(),
                chain: ChainTarget {
                    chain_id: 1,
                    group: 1.try_into().unwrap(),
                    height,
                },
                block_hash: B256::ZERO,
                agency: AgencyName::new("agency-a").unwrap(),
                call: Call::ReturnLease {
                    node: NodeId::new([node; 64]),
                    asked_in: height,
                },
                subject: subject.to_owned(),
            })
        };
        assert_eq!(key(1, 5, "node-1"), key(1, 6, "reworded"));
        assert_ne!(key(1, 5, "node-1"), key(2, 5, "node-1"));
    }
}
