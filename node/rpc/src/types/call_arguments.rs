//! Parses the transaction object and the overrides of `eth_call` and related methods. Unknown keys are accepted,
//! because tools send many.

use std::collections::BTreeMap;

use alloy_consensus::TxType;
use alloy_eips::eip2930::{AccessList, AccessListItem};
use alloy_eips::eip7702::SignedAuthorization;
use alloy_primitives::U128;
use althing_types::call::{AccountOverride, BlockOverrides, CallRequest, PlannedCall, StateOverrides, StorageOverride};
use althing_types::{Address, B256, Bytes, U256};
use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::backend::BackendError;
use crate::error::RpcError;
use crate::types::{Quantity, slot};

/// The JSON object that describes the call in `eth_call`, `eth_estimateGas` and related methods.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct CallArguments {
    from: Option<Address>,
    to: Option<Address>,
    gas: Option<Quantity>,
    #[serde(rename = "type")]
    kind: Option<Quantity>,
    gas_price: Option<U128>,
    max_fee_per_gas: Option<U128>,
    max_priority_fee_per_gas: Option<U128>,
    value: Option<U256>,
    input: Option<Bytes>,
    data: Option<Bytes>,
    nonce: Option<Quantity>,
    access_list: Option<Vec<AccessListArgument>>,
    authorization_list: Option<Vec<SignedAuthorization>>,
    blob_versioned_hashes: Option<Vec<IgnoredAny>>,
    chain_id: Option<Quantity>,
}

/// An entry of an access list in a request. Unlike [`AccessListItem`], it may omit `storageKeys`.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct AccessListArgument {
    address: Address,
    #[serde(default)]
    storage_keys: Vec<B256>,
}

/// The type of a transaction, and the prices that it offers in wei.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Offer {
    /// The transaction type, which supports the call's access list and authorisations.
    kind: TxType,
    /// The maximum fee per gas, from `gasPrice` or `maxFeePerGas`.
    max_fee: u128,
    /// The maximum priority fee per gas, from `maxPriorityFeePerGas`.
    tip: u128,
}

/// Returns whether the list is present and not empty.
fn has_items<T>(list: Option<&Vec<T>>) -> bool {
    list.is_some_and(|list| !list.is_empty())
}

impl CallArguments {
    /// Returns the given transaction type, or infers it from the other fields. Fails if the type is unsupported, or
    /// does not match the access list or authorisations.
    fn kind(&self) -> Result<TxType, RpcError> {
        let has_access_list = has_items(self.access_list.as_ref());
        let has_authorizations = has_items(self.authorization_list.as_ref());
        let number = match self.kind {
            _ if has_items(self.blob_versioned_hashes.as_ref()) => 3,
            Some(Quantity(named)) => named,
            None if has_authorizations => 4,
            None if self.gas_price.is_some() => u64::from(has_access_list),
            None => 2,
        };
        let fault = match number {
            3 | 5.. => "is not accepted",
            0..=2 if has_authorizations => "has no authorizationList; use type 4, or leave the type out",
            0 if has_access_list => "has no accessList; use type 1 or 2, or leave the type out",
            4 if !has_authorizations => "needs an authorizationList that is not empty",
            0 => return Ok(TxType::Legacy),
            1 => return Ok(TxType::Eip2930),
            2 => return Ok(TxType::Eip1559),
            4 => return Ok(TxType::Eip7702),
        };
        Err(RpcError::invalid(format!("transaction type {number} {fault}")))
    }

    /// Validates and returns the transaction type and fees. A missing fee gets the lowest valid value.
    fn offer(&self) -> Result<Offer, RpcError> {
        if self.gas_price.is_some() && self.max_fee_per_gas.or(self.max_priority_fee_per_gas).is_some() {
            return Err(RpcError::invalid(
                "both gasPrice and (maxFeePerGas or maxPriorityFeePerGas) specified",
            ));
        }
        let kind = self.kind()?;
        let tip = self.max_priority_fee_per_gas.unwrap_or_default().to();
        let max_fee = self.gas_price.or(self.max_fee_per_gas).map_or(tip, |fee| fee.to());
        if max_fee < tip {
            return Err(RpcError::invalid(format!(
                "maxFeePerGas ({max_fee}) < maxPriorityFeePerGas ({tip})"
            )));
        }
        Ok(Offer { kind, max_fee, tip })
    }

    /// Converts the arguments into a call with a nonce, type and fees, so that it can be represented as a transaction.
    pub(crate) fn planned(self, chain_id: u64) -> Result<PlannedCall, RpcError> {
        let Offer { kind, max_fee, tip } = self.offer()?;
        let nonce = self.nonce.map(|nonce| nonce.0);
        Ok(PlannedCall {
            request: self.request(chain_id)?,
            nonce,
            kind,
            max_fee,
            tip,
        })
    }

    /// Converts the arguments into a call request. Fails if fields contradict each other, or name a chain other than
    /// `chain_id`.
    pub(crate) fn request(self, chain_id: u64) -> Result<CallRequest, RpcError> {
        if let Some(Quantity(found)) = self.chain_id.filter(|id| id.0 != chain_id) {
            return Err(RpcError::invalid(format!(
                "chainId does not match node's (have={found}, want={chain_id})"
            )));
        }
        self.kind()?;
        let input = match (self.input, self.data) {
            (Some(input), Some(data)) if input != data => {
                return Err(RpcError::invalid(
                    "both \"data\" and \"input\" are set and not equal; use \"input\"",
                ));
            }
            (input, data) => input.or(data).unwrap_or_default(),
        };
        let authorizations = self.authorization_list.unwrap_or_default();
        if self.to.is_none() && !authorizations.is_empty() {
            return Err(RpcError::invalid(
                "a call with \"authorizationList\" cannot create a contract; set \"to\"",
            ));
        }
        let items = self.access_list.into_iter().flatten();
        let items = items.map(|AccessListArgument { address, storage_keys }| AccessListItem { address, storage_keys });
        Ok(CallRequest {
            from: self.from.unwrap_or_default(),
            to: self.to,
            gas: self.gas.map(|gas| gas.0),
            value: self.value.unwrap_or_default(),
            input,
            is_fisco: false,
            access_list: AccessList(items.collect()),
            authorizations,
        })
    }
}

/// The JSON form of one account's state overrides.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct AccountOverrideObject {
    balance: Option<U256>,
    nonce: Option<Quantity>,
    code: Option<Bytes>,
    state: Option<BTreeMap<String, B256>>,
    state_diff: Option<BTreeMap<String, B256>>,
    pub(super) move_precompile_to_address: Option<Address>,
}

impl AccountOverrideObject {
    /// Returns how much this override counts towards the limit: one for the account, plus one per storage slot.
    pub(crate) fn values(&self) -> usize {
        1 + self.state.as_ref().map_or(0, BTreeMap::len) + self.state_diff.as_ref().map_or(0, BTreeMap::len)
    }
}

/// Validates and converts state overrides. Fails if they have more than `limit` accounts and slots in total.
pub(crate) fn state_overrides(
    objects: BTreeMap<Address, AccountOverrideObject>,
    limit: usize,
) -> Result<StateOverrides, RpcError> {
    let found: usize = objects.values().map(AccountOverrideObject::values).sum();
    if found > limit {
        return Err(RpcError::limit(format!(
            "the state overrides name {found} accounts and slots, at most {limit}"
        )));
    }
    objects
        .into_iter()
        .map(|(address, object)| Ok((address, account_override(address, object)?)))
        .collect()
}

fn account_override(address: Address, object: AccountOverrideObject) -> Result<AccountOverride, RpcError> {
    if object.move_precompile_to_address.is_some() {
        return Err(RpcError::invalid(format!(
            "account {address}: movePrecompileToAddress is supported only by eth_simulateV1"
        )));
    }
    let storage = match (object.state, object.state_diff) {
        (Some(_), Some(_)) => {
            return Err(RpcError::invalid(format!(
                "account {address} has both 'state' and 'stateDiff'"
            )));
        }
        (Some(slots), None) => StorageOverride::Replace(storage(address, slots)?),
        (None, Some(slots)) if !slots.is_empty() => StorageOverride::Patch(storage(address, slots)?),
        (None, _) => StorageOverride::Keep,
    };
    Ok(AccountOverride {
        balance: object.balance,
        nonce: object.nonce.map(|nonce| nonce.0),
        code: object.code,
        storage,
    })
}

fn storage(address: Address, slots: BTreeMap<String, B256>) -> Result<BTreeMap<U256, U256>, RpcError> {
    let read = |(key, value): (String, B256)| match slot(&key) {
        Some(key) => Ok((key, U256::from_be_bytes(value.0))),
        None => Err(RpcError::invalid(format!(
            "account {address}: a slot is hex of at most 32 bytes with 0x"
        ))),
    };
    slots.into_iter().map(read).collect()
}

/// The JSON form of the overrides for the block environment.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct BlockOverridesObject {
    number: Option<Quantity>,
    #[serde(alias = "timestamp")]
    time: Option<Quantity>,
    gas_limit: Option<Quantity>,
    #[serde(alias = "coinbase")]
    fee_recipient: Option<Address>,
    #[serde(alias = "random")]
    prev_randao: Option<B256>,
    #[serde(alias = "baseFee")]
    pub(super) base_fee_per_gas: Option<U256>,
    block_hash: Option<BTreeMap<String, B256>>,
    /// The override for `BLOBBASEFEE`. Like `withdrawals`, it is read only by `eth_simulateV1`.
    pub(super) blob_base_fee: Option<Quantity>,
    pub(super) withdrawals: Option<Vec<IgnoredAny>>,
}

/// Validates and converts block overrides. Overriding block hashes, or setting a base fee other than zero, is not
/// supported and fails.
pub(crate) fn block_overrides(object: BlockOverridesObject, limit: usize) -> Result<BlockOverrides, RpcError> {
    let hashes = object.block_hash.unwrap_or_default();
    if hashes.len() > limit {
        return Err(RpcError::limit(format!(
            "the block overrides name {} hashes, at most {limit}",
            hashes.len()
        )));
    }
    let is_height = |text: &String| Quantity::parse(text).is_some() || text.parse::<u64>().is_ok();
    if !hashes.keys().all(is_height) {
        return Err(RpcError::invalid(
            "block overrides: a key of blockHash is a block number",
        ));
    }
    // These two overrides would otherwise be silently ignored.
    if let Some(found) = object.base_fee_per_gas.filter(|fee| !fee.is_zero()) {
        let why = format!("block override baseFee: found {found}, the base fee of this ledger is always 0");
        return Err(BackendError::Unsupported(why).into());
    }
    if !hashes.is_empty() {
        let why = "block override blockHash: block hashes cannot be replaced; leave it out";
        return Err(BackendError::Unsupported(why.to_owned()).into());
    }
    Ok(BlockOverrides {
        number: object.number.map(|n| n.0),
        timestamp: object.time.map(|n| n.0),
        gas_limit: object.gas_limit.map(|n| n.0),
        beneficiary: object.fee_recipient,
        prevrandao: object.prev_randao,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(json: &str) -> Result<CallRequest, RpcError> {
        serde_json::from_str::<CallArguments>(json).unwrap().request(17)
    }

    #[test]
    fn call_accepts_input_data_both_and_unknown_keys() {
        let expected = CallRequest {
            input: Bytes::from_static(&[1, 2]),
            ..Default::default()
        };
        for json in [
            r#"{"input":"0x0102"}"#,
            r#"{"data":"0x0102"}"#,
            r#"{"data":"0x0102","input":"0x0102","type":"0x2","chainId":"0x11","customData":{"a":[]}}"#,
        ] {
            assert_eq!(read(json).unwrap(), expected, "{json}");
        }
        assert!(read(r#"{"data":"0x01","input":"0x02"}"#).is_err());
        assert!(
            read(r#"{"chainId":"0x12"}"#)
                .unwrap_err()
                .message
                .contains("have=18, want=17")
        );
    }

    #[test]
    fn type_and_prices_follow_from_the_fields_that_are_given() {
        let to = Address::repeat_byte(1);
        let access = format!(r#""accessList":[{{"address":"{to}"}}]"#);
        let signed = format!(
            r#""authorizationList":[{{"chainId":"0x11","address":"{to}","nonce":"0x2","yParity":"0x1","r":"0x3","s":"0x4"}}]"#
        );
        for (fields, expected) in [
            ("", Some((2, 0, 0))),
            (r#""gasPrice":"0x5""#, Some((0, 5, 0))),
            (r#""gasPrice":"0x5",ACCESS"#, Some((1, 5, 0))),
            (r#""type":"0x0","accessList":[]"#, Some((0, 0, 0))),
            (r#""maxPriorityFeePerGas":"0x3""#, Some((2, 3, 3))),
            ("SIGNED", Some((4, 0, 0))),
            (r#""authorizationList":[]"#, Some((2, 0, 0))),
            (r#""type":"0x0",ACCESS"#, None),
            (r#""type":"0x2",SIGNED"#, None),
            (r#""type":"0x4""#, None),
            (r#""type":"0x4","authorizationList":[]"#, None),
            (r#""maxPriorityFeePerGas":"0x3","maxFeePerGas":"0x2""#, None),
            (r#""gasPrice":"0x3","maxFeePerGas":"0x3""#, None),
            (r#""blobVersionedHashes":["0x01"]"#, None),
        ] {
            let json = format!("{{{}}}", fields.replace("ACCESS", &access).replace("SIGNED", &signed));
            let offer = serde_json::from_str::<CallArguments>(&json).unwrap().offer();
            assert_eq!(
                offer.ok().map(|it| (u8::from(it.kind), it.max_fee, it.tip)),
                expected,
                "{json}"
            );
        }
        assert!(read(r#"{"type":"0x4"}"#).is_err());
    }

    #[test]
    fn authorisations_are_read_and_need_a_recipient() {
        let to = Address::repeat_byte(1);
        let list = format!(
            r#""authorizationList":[{{"chainId":"0x11","address":"{to}","nonce":"0x2","yParity":"0x1","r":"0x3","s":"0x4"}}]"#
        );
        let found = read(&format!(r#"{{"to":"{to}",{list}}}"#)).unwrap().authorizations;
        assert_eq!((found[0].address, found[0].nonce, found[0].y_parity()), (to, 2, 1));
        let refused = read(&format!("{{{list}}}")).unwrap_err();
        assert!(refused.message.contains("cannot create a contract"));
    }

    #[test]
    fn overrides_refuse_state_with_diff_and_too_many_slots() {
        let read = |json: &str, limit| state_overrides(serde_json::from_str(json).unwrap(), limit);
        let account = Address::repeat_byte(1);
        let zero = B256::ZERO;
        let both = format!(r#"{{"{account}":{{"state":{{"0x0":"{zero}"}},"stateDiff":{{}}}}}}"#);
        assert!(
            read(&both, 10)
                .unwrap_err()
                .message
                .contains("both 'state' and 'stateDiff'")
        );
        let one = format!(r#"{{"{account}":{{"stateDiff":{{"0x1":"{zero}"}},"balance":"0x5"}}}}"#);
        assert_eq!(read(&one, 2).unwrap()[&account].balance, Some(U256::from(5)));
        assert_eq!(read(&one, 1).unwrap_err().code, althing_types::rpc_code::LIMIT_EXCEEDED);
    }
}
