//! The functions of system contract 0x1100 that need a committee seat: votes and their withdrawal, resuming a blocked
//! change (`advance`), and disruption leases.
//!
//! Each of them names the newest block that its signer knew, which is checked before anything else happens (ADR 0030).

use alloy_sol_types::SolInterface;
use althing_governance::abi::InterfaceCalls;
use althing_governance::{
    ChangeRequest, ChangeSyntaxError, Governance, GovernanceOutcome, GovernanceRefusal, LeaseRequest, Proposal,
    ProposalError, ProposalId, SeenBlock,
};
use althing_types::extension::ExtensionError;
use althing_types::{Address, NodeId};

use crate::prices::DISK_READ_WORK;
use crate::system::access_rules::AccessChanges;
use crate::system::budget::ContractError;
use crate::system::call::Call;
use crate::system::codes::{BAD_NODE_ID, NO_ACCOUNT, NO_PERMISSION};
use crate::system::governance_state::{VoteResult, check_new_seat};
use crate::system::reasons;
use crate::system::storage::AddressKind;

/// The gas for reading the headers of the block that a call names and of its successor.
const HEADERS_GAS: u64 = 2 * DISK_READ_WORK;
/// The gas for checking and hashing one change of a proposal. Parsing it is paid for by the length of the input.
const CHANGE_GAS: u64 = 3_000;

/// The code and reason for arguments that were rejected before any governance rule was applied.
type Invalid = (i32, String);
/// The result of a function of 0x1100.
pub(super) type CallResult = Result<VoteResult, Invalid>;

/// Parses a nodeID.
pub(super) fn parse_node(text: &str) -> Result<NodeId, Invalid> {
    text.parse().map_err(|_| (BAD_NODE_ID, "InvalidNodeId".into()))
}

/// What a seat asks for, with its arguments parsed.
enum Action {
    Vote(Proposal),
    Withdraw { id: ProposalId, voted_in: u64 },
    WithdrawAll,
    Advance(ProposalId),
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
        Action::Vote(proposal) => return vote(governance, env, account, &proposal, seen.height),
        Action::Withdraw { id, voted_in } => governance.withdraw(now, account, id, voted_in),
        Action::WithdrawAll => governance.withdraw_all(now, account),
        Action::Advance(id) => governance.advance(now, account, id),
        Action::AskLease(request) => governance.ask_lease(now, account, &request),
        Action::ReturnLease { node, asked_in } => governance.return_lease(now, account, node, asked_in),
    }))
}

/// Casts a vote, after the checks that need more than the governance state. They run for every change before anything
/// is stored, so that no part of a proposal takes effect alone.
fn vote(
    governance: &mut Governance,
    env: &mut Call<'_, '_>,
    account: Address,
    proposal: &Proposal,
    seen: u64,
) -> Result<CallResult, ContractError> {
    env.charge(CHANGE_GAS * proposal.changes().len() as u64)?;
    let invalid = |code, reason: &str, index| {
        let position = (proposal.changes().len() > 1).then_some(index + 1);
        Ok(Err((code, reasons::with_position(reason.to_owned(), position))))
    };
    for (index, request) in proposal.requests().enumerate() {
        // Unlike FISCO's interface, this accepts an account that is not in the state, so a stolen key can be frozen before
        // it is used.
        if let ChangeRequest::Frozen(target, _) = request
            && matches!(env.address_kind(*target)?, AddressKind::Contract | AddressKind::System)
        {
            return invalid(NO_ACCOUNT, "NotAnAccount", index);
        }
        // Nobody can deploy to so low an address, so a contract there came with the genesis, and none can come later.
        if let ChangeRequest::Extension(setting) = request
            && governance.extensions().at(&setting.address.full()).is_none()
            && env.address_kind(setting.address.full())? == AddressKind::Contract
        {
            return Ok(Ok(Err(GovernanceRefusal::Extension(ExtensionError::AddressHasCode))));
        }
        if let Err(refusal) = check_new_seat(governance, env, request)? {
            return Ok(Ok(Err(refusal.in_change(proposal, index))));
        }
    }
    // Unlike in FISCO's interface, the call is a vote even if the voter manages the contract.
    let access = AccessChanges::of(proposal);
    if let Some((index, code)) = access.check(governance, &mut env.storage())? {
        return invalid(code, "NotApplicable", index);
    }
    let outcome = governance.vote(env.now(), account, proposal, seen);
    if outcome == Ok(GovernanceOutcome::Passed) {
        access.apply(&mut env.storage())?;
    }
    Ok(Ok(outcome))
}

fn invalid_proposal(error: &ProposalError) -> Invalid {
    let code = match error {
        ProposalError::Malformed {
            error: ChangeSyntaxError::NodeId,
            ..
        } => BAD_NODE_ID,
        _ => NO_PERMISSION,
    };
    (code, reasons::of_proposal(error))
}

/// Parses the arguments of a call. Returns `None` if the function is not one for seats.
fn parse(call: InterfaceCalls) -> Result<Option<(Action, SeenBlock)>, Invalid> {
    use InterfaceCalls as Calls;
    let (height, hash, action) = match call {
        Calls::vote(it) => {
            let proposal = Proposal::parse(&it.title, &it.changes).map_err(|error| invalid_proposal(&error))?;
            (it.seen, it.seenHash, Action::Vote(proposal))
        }
        Calls::withdraw(it) => {
            let action = Action::Withdraw {
                id: it.id,
                voted_in: it.votedIn,
            };
            (it.seen, it.seenHash, action)
        }
        Calls::withdrawAll(it) => (it.seen, it.seenHash, Action::WithdrawAll),
        Calls::advance(it) => (it.seen, it.seenHash, Action::Advance(it.id)),
        Calls::askLease(it) => {
            let request = LeaseRequest {
                node: parse_node(&it.node)?,
                reason: it.reason,
                until_ms: it.untilMs,
                pause: it.pause,
                asked_in: it.askedIn,
            };
            (it.seen, it.seenHash, Action::AskLease(request))
        }
        Calls::returnLease(it) => {
            let node = parse_node(&it.node)?;
            let asked_in = it.askedIn;
            (it.seen, it.seenHash, Action::ReturnLease { node, asked_in })
        }
        Calls::alive(_) | Calls::recover(_) | Calls::state(_) => return Ok(None),
    };
    Ok(Some((action, SeenBlock { height, hash })))
}
