//! Loads and stores the governance state during a call to a system contract. Only contracts that need it load it, and
//! the caller pays for each slot.

use althing_governance::{ChangeRequest, Governance, GovernanceOutcome, GovernanceRefusal};
use althing_types::{Address, U256};
use revm::context::{ContextTr, JournalTr};
use revm::interpreter::InstructionResult;

use super::account_index::AccountSnapshot;
use super::addresses::GOVERNANCE;
use super::budget::{Budget, ContractError};
use super::call::{Call, Reply};
use super::governance_layout::{Layout, MalformedGovernance};
use super::permits::VotedPermits;
use super::storage::{AddressKind, READ_GAS};
use super::{events, governance_layout};
use crate::host::Host;
use crate::prices;

const CALL_GAS: u64 = 3_000;
/// The gas for each storage slot of the governance state that a call changes.
const WRITE_GAS: u64 = 5_000;
/// The revert message of a seat's vote through one of FISCO's contracts in Ethereum's format. Its wording is part of the
/// protocol.
const ETHEREUM_FORMAT: &str = "a vote through this contract must be a transaction in FISCO's format, because one in Ethereum's \
                               format never expires; use the console or a FISCO SDK, or vote at 0x1100";

/// The result of a vote or another call of a seat, according to the rules of governance.
pub(super) type VoteResult = Result<GovernanceOutcome, GovernanceRefusal>;

impl From<MalformedGovernance> for ContractError {
    fn from(_: MalformedGovernance) -> Self {
        Self::Halt(InstructionResult::PrecompileError)
    }
}

/// Returns the base cost of calling a contract that uses the governance state, including the surcharge for long input.
pub(super) fn gas(input: &[u8]) -> u64 {
    CALL_GAS + prices::long_arguments_gas(input.len())
}

/// Loads the governance state and runs `change` on it. If that returns [`Reply::GovernanceChanged`], stores the new
/// state and emits its events.
pub(super) fn update(
    call: &mut Call<'_, '_>,
    change: impl FnOnce(&mut Governance, &mut Call<'_, '_>) -> Result<Reply, ContractError>,
) -> Result<Reply, ContractError> {
    let (mut governance, before) = read(call.context, call.budget)?;
    let accounts = AccountSnapshot::of(&governance);
    let links = governance.links().clone();
    let reply = change(&mut governance, call)?;
    if let Reply::GovernanceChanged(_) = reply {
        if call.is_static {
            return Err(ContractError::Halt(InstructionResult::StateChangeDuringStaticCall));
        }
        write(call.context, &mut governance, &before, call.budget)?;
        accounts.write_changes(&mut call.storage(), &governance)?;
        for (chain_id, setting) in governance.links() {
            if links.get(chain_id) != Some(setting) {
                super::contracts::gateway::apply(call, *setting, governance.genesis())?;
            }
        }
    }
    Ok(reply)
}

/// Returns the storage slots of block 0 that hold the initial governance state and its permissions.
pub(crate) fn genesis_storage(governance: &Governance) -> impl Iterator<Item = ((Address, U256), U256)> {
    // The limits of a genesis are far below those of the layout.
    let words = Layout::default().changes(&governance.encode()).unwrap_or_default();
    words
        .into_iter()
        .map(|(slot, word)| ((GOVERNANCE, slot), word))
        .chain(VotedPermits::of(governance).genesis_storage())
}

/// Loads the governance state, charging for each slot. Also returns the slots read, so that only differences
/// need to be written back.
fn read(context: &mut Host<'_>, budget: &mut Budget) -> Result<(Governance, Layout), ContractError> {
    let journal = context.journal_mut();
    journal.load_account(GOVERNANCE).map_err(|error| error.0)?;
    let found = governance_layout::load(|slot| {
        // Charge before each read, so that a call with little gas cannot cause many reads.
        budget.charge(READ_GAS)?;
        Ok::<_, ContractError>(journal.sload(GOVERNANCE, slot).map_err(|error| error.0)?.data)
    })?;
    found.ok_or(ContractError::Halt(InstructionResult::PrecompileError))
}

/// Stores the slots of the governance state that differ from `before`, and emits its pending events as logs.
fn write(
    context: &mut Host<'_>,
    governance: &mut Governance,
    before: &Layout,
    budget: &mut Budget,
) -> Result<(), ContractError> {
    let events = governance.take_events();
    let encoded = governance.encode();
    // A state that could not be read again is never written.
    let changed = before
        .changes(&encoded)
        .filter(|_| Governance::decode(&encoded).is_ok());
    let changed = changed.ok_or(ContractError::Halt(InstructionResult::PrecompileError))?;
    budget.charge(WRITE_GAS * changed.len() as u64)?;
    let hash = context.chain.hash;
    let journal = context.journal_mut();
    for (slot, word) in changed {
        journal.sstore(GOVERNANCE, slot, word).map_err(|error| error.0)?;
    }
    for event in events {
        let log = events::log(&event, hash);
        budget.charge(prices::event_work(log.data.data.len()))?;
        journal.log(log);
    }
    Ok(())
}

/// Casts a governance vote that came through one of FISCO's contracts. A vote normally names the change's sequence
/// number and the block that the voter last saw. FISCO's functions have neither argument, so the next number for the
/// vote's subject and the current block are used.
///
/// Only the transaction's `blockLimit` makes such a vote expire, so the call reverts if a seat uses Ethereum's format.
pub(super) fn vote(
    governance: &mut Governance,
    env: &mut Call<'_, '_>,
    request: ChangeRequest,
) -> Result<VoteResult, ContractError> {
    let account = match env.voter(governance) {
        Ok(account) => account,
        Err(refusal) => return Ok(Err(refusal)),
    };
    if governance.seats().contains_key(&account) && !env.context.chain.is_fisco {
        return Err(ContractError::Exception(ETHEREUM_FORMAT.to_owned()));
    }
    if let Err(refusal) = check_new_seat(governance, env, &request)? {
        return Ok(Err(refusal));
    }
    Ok(governance.vote_for_next(env.now(), account, request))
}

/// Refuses a request that gives a seat to a contract. Such a seat could never vote, but its weight would count.
pub(super) fn check_new_seat(
    governance: &Governance,
    env: &mut Call<'_, '_>,
    request: &ChangeRequest,
) -> Result<Result<(), GovernanceRefusal>, ContractError> {
    if let ChangeRequest::Weight(account, 1..) = *request
        && governance.seats().contains_key(&env.signer())
        && matches!(env.address_kind(account)?, AddressKind::Contract | AddressKind::System)
    {
        return Ok(Err(GovernanceRefusal::ContractCannotHaveSeat(account)));
    }
    Ok(Ok(()))
}
