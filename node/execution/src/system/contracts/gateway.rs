//! The gateway at `0x1102`, through which a group exchanges messages with others (spec/links.md).
//!
//! `althing-link` has the rules. This module decodes the calls, charges for them, and stores the results. A message's
//! recipient is called by `crate::delivery`, because a system contract makes no calls.

use alloy_sol_types::{SolCall, SolError, SolEvent, SolInterface, SolValue};
use althing_governance::LinkSetting;
use althing_link::abi::Gateway::{self, GatewayCalls};
use althing_link::abi::{
    GATEWAY, gasLimitCall, interoperable_address, parse_interoperable_address, receiveMessageCall,
};
use althing_link::{Accepted, End, Freeze, LinkRefusal, MESSAGE_GAS_DEFAULT, PAYLOAD_BYTES_MAX, Store};
use althing_types::{B256, Bytes, StateError, StateReader, U256};

use crate::evm_hash::selector;
use crate::system::arguments::arguments;
use crate::system::budget::ContractError;
use crate::system::call::{Call, Contract, Reply};
use crate::system::events;
use crate::system::storage::{AddressKind, Storage, StorageWriter, slot_of};

const CALL_GAS: u64 = 3_000;
/// The gas for each byte of input, which is decoded, encoded again and hashed.
const INPUT_BYTE_GAS: u64 = 12;
/// The gas for each sealer of the peer, whose signature a certificate may have.
const P256_GAS: u64 = 15_000;
const SM2_GAS: u64 = 50_000;
/// The gas for deriving a slot from a key.
const KEY_GAS: u64 = 400;
/// The gas that `crate::delivery` needs besides the recipient's.
const DELIVERY_GAS: u64 = 20_000;

pub(in crate::system) const CONTRACT: Contract = Contract {
    address: GATEWAY,
    interfaces: &[GatewayCalls::SIGNATURES],
    gas: |input| CALL_GAS + INPUT_BYTE_GAS * input.len() as u64,
    run,
};

impl From<LinkRefusal> for ContractError {
    fn from(refusal: LinkRefusal) -> Self {
        Self::Exception(refusal.to_string())
    }
}

/// The gateway's storage, in which every slot has the hash of a byte string.
struct Values<'b, 'a>(Storage<'b, 'a>);

impl Store for Values<'_, '_> {
    type Error = ContractError;

    fn get(&mut self, key: &[u8]) -> Result<Option<Bytes>, ContractError> {
        self.0.charge(KEY_GAS)?;
        self.0.read_bytes(GATEWAY, slot_of(&[key]))
    }

    fn set(&mut self, key: &[u8], value: Option<Bytes>) -> Result<(), ContractError> {
        self.0.charge(KEY_GAS)?;
        match value {
            Some(value) => self.0.write_bytes(GATEWAY, slot_of(&[key]), value),
            None => self.0.write(GATEWAY, slot_of(&[key]), U256::ZERO),
        }
    }
}

/// Reads a group's end of its link to the group with this chain id. Returns `None` if no vote has opened it.
///
/// # Errors
///
/// Fails if the state is unreadable.
pub fn link_end(state: &dyn StateReader, peer_chain_id: u64) -> Result<Option<End>, StateError> {
    let hash = state.storage(&GATEWAY, &slot_of(&[&End::key(peer_chain_id)]))?;
    if hash.is_zero() {
        return Ok(None);
    }
    Ok(alloy_rlp::decode_exact(state.code(&hash.into())?).ok())
}

/// Applies the `setting` of a link that a vote has just passed in the group with this `genesis` hash.
pub(in crate::system) fn apply(
    call: &mut Call<'_, '_>,
    setting: LinkSetting,
    genesis: B256,
) -> Result<(), ContractError> {
    let chain_id = call.context.cfg.chain_id;
    let now_ms = call.now().unix_ms;
    End::open(&mut Values(call.storage()), setting, chain_id, genesis, now_ms)
}

fn run(call: &mut Call<'_, '_>, input: &[u8]) -> Result<Reply, ContractError> {
    // Nobody could take the coins out again.
    if call.has_value {
        return Err(LinkRefusal::Value.into());
    }
    // The items of an array may overlap, so decoding them could take far more memory than the input has.
    if input.starts_with(&Gateway::sendMessageCall::SELECTOR) {
        return send(call, input).map(|id| Reply::Output(id.abi_encode()));
    }
    let Ok(function) = GatewayCalls::abi_decode(input) else {
        return Ok(Reply::Unknown);
    };
    let now_ms = call.now().unix_ms;
    let output = match function {
        GatewayCalls::sendMessage(_) => return Ok(Reply::Unknown),
        GatewayCalls::supportsAttribute(it) => is_gas_limit(call, &it.selector.0).abi_encode(),
        GatewayCalls::announce(it) => {
            let announcement = end(call, it.chainId)?.announce(&mut Values(call.storage()), it.count)?;
            emit(call, &announcement.event())?
        }
        GatewayCalls::follow(it) => {
            let mut end = end_for_proofs(call, it.chainId, &it.sealers, 1)?;
            end.follow(
                &mut Values(call.storage()),
                now_ms,
                &it.sealers,
                &it.blockProof,
                &it.newSealers,
            )?;
            let event = Gateway::Followed {
                chainId: it.chainId,
                height: end.view.height,
                sealers: end.view.sealers,
            };
            emit(call, &event)?
        }
        GatewayCalls::accept(it) => accept(call, &it)?,
        GatewayCalls::execute(it) => begin_execution(call, &it)?,
        GatewayCalls::freeze(it) => {
            let mut end = end_for_proofs(call, it.chainId, &it.sealers, 2)?;
            let proofs = [&it.blockProof[..], &it.otherBlockProof[..]];
            end.freeze(&mut Values(call.storage()), now_ms, &it.sealers, proofs)?;
            emit_frozen(call, it.chainId, Freeze::Fork)?
        }
        GatewayCalls::link(it) => {
            let end = End::load(&mut Values(call.storage()), it.chainId)?;
            end.map_or_default(alloy_rlp::encode).abi_encode()
        }
        GatewayCalls::outbox(it) => {
            joined(&end(call, it.chainId)?.outbox(&mut Values(call.storage()), it.first, it.count)?)
        }
        GatewayCalls::inbox(it) => {
            joined(&end(call, it.chainId)?.inbox(&mut Values(call.storage()), it.first, it.count)?)
        }
    };
    Ok(Reply::Output(output))
}

fn end(call: &mut Call<'_, '_>, chain_id: u64) -> Result<End, ContractError> {
    Ok(End::load(&mut Values(call.storage()), chain_id)?.ok_or(LinkRefusal::Closed)?)
}

/// Reads a link, and charges for verifying this many `certificates` of `sealers`.
fn end_for_proofs(
    call: &mut Call<'_, '_>,
    chain_id: u64,
    sealers: &[u8],
    certificates: u64,
) -> Result<End, ContractError> {
    let end = end(call, chain_id)?;
    let price = if end.setting.peer.is_sm { SM2_GAS } else { P256_GAS };
    call.charge(certificates * price * (sealers.len() as u64 / 64))?;
    Ok(end)
}

/// Returns whether `found` is the selector of the attribute `gasLimit`, by Keccak-256 or by the group's own hash function.
fn is_gas_limit(call: &Call<'_, '_>, found: &[u8; 4]) -> bool {
    [
        gasLimitCall::SELECTOR,
        selector(call.context.chain.hash, gasLimitCall::SIGNATURE),
    ]
    .contains(found)
}

fn send(call: &mut Call<'_, '_>, input: &[u8]) -> Result<B256, ContractError> {
    let (recipient, payload, attributes) = arguments::<Gateway::sendMessageCall>(input)?;
    let (chain_id, account) = parse_interoperable_address(recipient.0).ok_or(LinkRefusal::Recipient)?;
    if payload.0.len() > PAYLOAD_BYTES_MAX {
        return Err(LinkRefusal::Payload.into());
    }
    let mut gas = None;
    for attribute in &attributes.0 {
        let (found, value) = attribute.0.split_first_chunk().unwrap_or((&[0; 4], &[]));
        if !is_gas_limit(call, found) {
            let mut error = Gateway::UnsupportedAttribute { selector: found.into() }.abi_encode();
            error[..4].copy_from_slice(&selector(
                call.context.chain.hash,
                Gateway::UnsupportedAttribute::SIGNATURE,
            ));
            return Err(ContractError::Revert(error.into()));
        }
        let value = <[u8; 32]>::try_from(value).ok().filter(|_| gas.is_none());
        gas = Some(U256::from_be_bytes(value.ok_or(LinkRefusal::GasLimit)?).saturating_to());
    }
    let mut end = end(call, chain_id)?;
    let sender = call.caller;
    let payload = Bytes::copy_from_slice(payload.0);
    let gas = gas.unwrap_or(MESSAGE_GAS_DEFAULT);
    let now_ms = call.now().unix_ms;
    let id = end.send(
        &mut Values(call.storage()),
        now_ms,
        sender,
        account,
        gas,
        payload.clone(),
    )?;
    let event = Gateway::MessageSent {
        sendId: id,
        sender: interoperable_address(end.chain_id, sender),
        recipient: Bytes::copy_from_slice(recipient.0),
        payload,
        value: U256::ZERO,
        attributes: attributes.0.iter().map(|it| Bytes::copy_from_slice(it.0)).collect(),
    };
    emit(call, &event)?;
    Ok(id)
}

fn accept(call: &mut Call<'_, '_>, it: &Gateway::acceptCall) -> Result<Vec<u8>, ContractError> {
    let mut end = end_for_proofs(call, it.chainId, &it.sealers, 1)?;
    let now_ms = call.now().unix_ms;
    match end.accept(
        &mut Values(call.storage()),
        now_ms,
        &it.sealers,
        &it.receiptProof,
        &it.messages,
    )? {
        Accepted::Frozen(why) => emit_frozen(call, it.chainId, why),
        Accepted::Applied => {
            let event = Gateway::Accepted {
                chainId: it.chainId,
                received: end.received.count,
                acknowledged: end.acknowledged.count,
            };
            emit(call, &event)
        }
    }
}

/// Takes a message out of the inbox, and returns what `crate::delivery` needs: the words of the recipient and of its gas, and
/// then its input.
fn begin_execution(call: &mut Call<'_, '_>, it: &Gateway::executeCall) -> Result<Vec<u8>, ContractError> {
    // Only the code of a delivery runs at the gateway's address.
    if call.caller != GATEWAY {
        return Err(LinkRefusal::NotDirect.into());
    }
    let mut end = end(call, it.chainId)?;
    let message = end.take(&mut Values(call.storage()), it.sequence)?;
    if call.address_kind(message.recipient)? != AddressKind::Contract {
        return Err(LinkRefusal::NoContract.into());
    }
    let id = message.id(end.inbound());
    let event = Gateway::MessageExecuted {
        receiveId: id,
        chainId: it.chainId,
        sequence: it.sequence,
    };
    emit(call, &event)?;
    // A call keeps a 64th of the gas. With less than the message names, a recipient could catch a failure that the relayer has chosen.
    if call.budget.gas_left < message.gas + message.gas / 32 + DELIVERY_GAS {
        return Err(LinkRefusal::TooLittleGas.into());
    }
    let arguments = receiveMessageCall {
        receiveId: id,
        sender: interoperable_address(it.chainId, message.sender),
        payload: message.payload,
    };
    let mut output = (message.recipient, message.gas).abi_encode();
    output.extend(selector(call.context.chain.hash, receiveMessageCall::SIGNATURE));
    arguments.abi_encode_raw(&mut output);
    Ok(output)
}

/// Emits an event of the gateway, and returns an empty output.
fn emit(call: &mut Call<'_, '_>, event: &impl SolEvent) -> Result<Vec<u8>, ContractError> {
    events::emit(&mut call.storage(), GATEWAY, event).map(|()| Vec::new())
}

fn emit_frozen(call: &mut Call<'_, '_>, chain_id: u64, why: Freeze) -> Result<Vec<u8>, ContractError> {
    let event = Gateway::Frozen {
        chainId: chain_id,
        reason: why.to_string(),
    };
    emit(call, &event)
}

/// Returns the output that has the encodings of `messages`, joined.
fn joined(messages: &[althing_link::Message]) -> Vec<u8> {
    Vec::from_iter(messages.iter().flat_map(alloy_rlp::encode)).abi_encode()
}
