//! The functions of system contract 0x1100 that need a committee seat: votes and their withdrawal, resuming a blocked
//! change (`advance`), and disruption leases.
//!
//! Each of them names the newest block that its signer knew, which is checked before anything else happens (ADR 0030).

use alloy_sol_types::SolInterface;
use althing_governance::abi::InterfaceCalls;
use althing_governance::{Ballot, ChangeId, ChangeRequest, Governance, LeaseRequest, Role, SeenBlock, Subject};
use althing_types::permissions::Grantees;
use althing_types::{Address, NodeId};

use crate::prices::DISK_READ_WORK;
use crate::system::access_rules::AccessChange;
use crate::system::budget::ContractError;
use crate::system::call::Call;
use crate::system::codes::{BAD_NODE_ID, NO_ACCOUNT, NO_PERMISSION};
use crate::system::governance_state::{VoteResult, check_new_seat};
use crate::system::storage::AddressKind;

/// The gas for reading the headers of the block that a call names and of its successor.
const HEADERS_GAS: u64 = 2 * DISK_READ_WORK;

/// The code and reason for arguments that were rejected before any governance rule was applied.
type Invalid = (i32, &'static str);
/// The result of a function of 0x1100.
pub(super) type CallResult = Result<VoteResult, Invalid>;

/// The code and reason for a malformed nodeID.
pub(super) const NO_NODE_ID: Invalid = (BAD_NODE_ID, "InvalidNodeId");
/// The result code and reason for an unknown permission or an invalid list of those who should have it.
const INVALID_PERMISSION: Invalid = (NO_PERMISSION, "InvalidPermission");
/// The result code and reason for a malformed access rule.
const INVALID_RULE: Invalid = (NO_PERMISSION, "InvalidRule");

/// What a seat asks for, with its arguments parsed.
enum Action {
    Vote(Ballot),
    Withdraw { subject: Subject, voted_in: u64 },
    WithdrawAll,
    Advance(ChangeId),
    AskLease(LeaseRequest),
    ReturnLease { node: NodeId, asked_in: u64 },
}

/// Runs a function for seats. Returns `None` if `input` calls none of them, or its encoding is malformed.
pub(super) fn run(
    governance: &mut Governance,
    env: &mut Call<'_, '_>,
    input: &[u8],
) -> Result<Option<CallResult>, ContractError> {
    let Ok(call) = InterfaceCalls::abi_decode(input) else {
        return Ok(None);
    };
    match parse(call) {
        Ok(Some((action, seen))) => act(governance, env, action, seen).map(Some),
        Ok(None) => Ok(None),
        Err(invalid) => Ok(Some(Err(invalid))),
    }
}

fn act(
    governance: &mut Governance,
    env: &mut Call<'_, '_>,
    action: Action,
    seen: SeenBlock,
) -> Result<CallResult, ContractError> {
    let now = env.now();
    let account = match env.voter(governance) {
        Ok(account) => account,
        Err(refusal) => return Ok(Ok(Err(refusal))),
    };
    env.charge(HEADERS_GAS)?;
    if let Err(refusal) = governance.check_seen(now, &account, seen, |height| env.ancestor(height))? {
        return Ok(Ok(Err(refusal)));
    }
    Ok(Ok(match action {
        Action::Vote(ballot) => return vote(governance, env, account, &ballot, seen.height),
        Action::Withdraw { subject, voted_in } => governance.withdraw(now, account, &subject, voted_in),
        Action::WithdrawAll => governance.withdraw_all(now, account),
        Action::Advance(id) => governance.advance(now, account, id),
        Action::AskLease(request) => governance.ask_lease(now, account, &request),
        Action::ReturnLease { node, asked_in } => governance.return_lease(now, account, node, asked_in),
    }))
}

/// Casts a vote, after the checks that need more than the governance state.
fn vote(
    governance: &mut Governance,
    env: &mut Call<'_, '_>,
    account: Address,
    ballot: &Ballot,
    seen: u64,
) -> Result<CallResult, ContractError> {
    let now = env.now();
    let cast = |governance: &mut Governance| governance.vote(now, account, ballot, seen);
    Ok(match &ballot.request {
        // Unlike in FISCO's interface, the call is a vote even if the voter manages the contract.
        ChangeRequest::Access(rule, is_set) => {
            let change = AccessChange {
                rule: rule.clone(),
                is_set: *is_set,
            };
            let result = change.vote_with(governance, env, |governance, _, _| Ok(cast(governance)))?;
            result.map_err(|code| (code, "NotApplicable"))
        }
        // Unlike FISCO's interface, this accepts an account that is not in the state, so a stolen key can be frozen before
        // it is used.
        ChangeRequest::Frozen(target, _) => match env.address_kind(*target)? {
            AddressKind::Contract | AddressKind::System => Err((NO_ACCOUNT, "NotAnAccount")),
            AddressKind::Empty | AddressKind::Account => Ok(cast(governance)),
        },
        request => Ok(check_new_seat(governance, env, request)?.and_then(|()| cast(governance))),
    })
}

/// Parses the arguments of a call. Returns `None` if the function is not one for seats.
fn parse(call: InterfaceCalls) -> Result<Option<(Action, SeenBlock)>, Invalid> {
    use InterfaceCalls as Calls;
    let node = |text: &str| text.parse::<NodeId>().map_err(|_| NO_NODE_ID);
    let permission = |text: &str| text.parse().map_err(|_| INVALID_PERMISSION);
    let rule = |text: &str| text.parse().map_err(|_| INVALID_RULE);
    let vote = |request, number| {
        Action::Vote(Ballot {
            request,
            number,
            force: false,
        })
    };
    let withdraw = |subject, voted_in| Action::Withdraw { subject, voted_in };
    let (height, hash, action) = match call {
        Calls::voteRole(it) => {
            let node = node(&it.node)?;
            let role = Role::from_number(it.role).ok_or((NO_PERMISSION, "InvalidRole"))?;
            let ballot = Ballot {
                request: ChangeRequest::Role(node, role),
                number: it.number,
                force: it.force,
            };
            (it.seen, it.seenHash, Action::Vote(ballot))
        }
        Calls::voteWeight(it) => {
            let request = ChangeRequest::Weight(it.account, it.weight);
            (it.seen, it.seenHash, vote(request, it.number))
        }
        Calls::voteThreshold(it) => {
            let request = ChangeRequest::Threshold(it.percent);
            (it.seen, it.seenHash, vote(request, it.number))
        }
        Calls::voteSetting(it) => {
            let request = ChangeRequest::Config(it.key, it.value);
            (it.seen, it.seenHash, vote(request, it.number))
        }
        Calls::voteOperator(it) => {
            let request = ChangeRequest::Operator(it.account, it.operator);
            (it.seen, it.seenHash, vote(request, it.number))
        }
        Calls::voteAccount(it) => {
            let request = ChangeRequest::Frozen(it.account, it.frozen);
            (it.seen, it.seenHash, vote(request, it.number))
        }
        Calls::voteAccess(it) => {
            let request = ChangeRequest::Access(rule(&it.rule)?, it.isSet);
            (it.seen, it.seenHash, vote(request, it.number))
        }
        Calls::votePermission(it) => {
            let permission = permission(&it.permission)?;
            let grantees = Grantees::parse(permission, &it.entries).map_err(|_| INVALID_PERMISSION)?;
            let request = ChangeRequest::Permission(permission, grantees);
            (it.seen, it.seenHash, vote(request, it.number))
        }
        Calls::withdrawRole(it) => {
            let subject = Subject::Node(node(&it.node)?);
            (it.seen, it.seenHash, withdraw(subject, it.votedIn))
        }
        Calls::withdrawWeight(it) => {
            let subject = Subject::Seat(it.account);
            (it.seen, it.seenHash, withdraw(subject, it.votedIn))
        }
        Calls::withdrawSetting(it) => {
            let subject = Subject::Config(it.key);
            (it.seen, it.seenHash, withdraw(subject, it.votedIn))
        }
        Calls::withdrawOperator(it) => {
            let subject = Subject::Operator(it.account);
            (it.seen, it.seenHash, withdraw(subject, it.votedIn))
        }
        Calls::withdrawAccount(it) => {
            let subject = Subject::Account(it.account);
            (it.seen, it.seenHash, withdraw(subject, it.votedIn))
        }
        Calls::withdrawPermission(it) => {
            let subject = Subject::Permission(permission(&it.permission)?);
            (it.seen, it.seenHash, withdraw(subject, it.votedIn))
        }
        Calls::withdrawAccess(it) => {
            let subject = Subject::Access(rule(&it.rule)?);
            (it.seen, it.seenHash, withdraw(subject, it.votedIn))
        }
        Calls::withdrawThreshold(it) => (it.seen, it.seenHash, withdraw(Subject::Threshold, it.votedIn)),
        Calls::withdrawAll(it) => (it.seen, it.seenHash, Action::WithdrawAll),
        Calls::advance(it) => (it.seen, it.seenHash, Action::Advance(it.id)),
        Calls::askLease(it) => {
            let request = LeaseRequest {
                node: node(&it.node)?,
                reason: it.reason,
                until_ms: it.untilMs,
                pause: it.pause,
                asked_in: it.askedIn,
            };
            (it.seen, it.seenHash, Action::AskLease(request))
        }
        Calls::returnLease(it) => {
            let node = node(&it.node)?;
            let asked_in = it.askedIn;
            (it.seen, it.seenHash, Action::ReturnLease { node, asked_in })
        }
        Calls::alive(_) | Calls::recover(_) | Calls::state(_) => return Ok(None),
    };
    Ok(Some((action, SeenBlock { height, hash })))
}
