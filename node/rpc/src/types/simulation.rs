//! The first parameter of `eth_simulateV1`.

use std::collections::BTreeMap;

use althing_types::Address;
use serde::de::{DeserializeOwned, Error as _, IgnoredAny};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use crate::backend::{BlockPlan, Simulation, SimulationFault};
use crate::error::RpcError;
use crate::types::{
    AccountOverrideObject, BlockOverridesObject, CallArguments, OfferArguments, Quantity, block_overrides,
    state_overrides,
};

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SimulationArguments {
    block_state_calls: Vec<BlockArguments>,
    validation: Option<bool>,
    trace_transfers: Option<bool>,
    pub(crate) return_full_transactions: Option<bool>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct BlockArguments {
    block_overrides: Option<Both<BlockOverridesObject, MoreOverrides>>,
    state_overrides: Option<BTreeMap<Address, AccountOverrideObject>>,
    calls: Option<Vec<Both<CallArguments, OfferArguments>>>,
}

/// The block overrides that `eth_call` does not have.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct MoreOverrides {
    blob_base_fee: Option<Quantity>,
    withdrawals: Option<Vec<IgnoredAny>>,
}

/// One object, read as two types. `#[serde(flatten)]` would give a key to only one of them.
#[derive(Debug, Default)]
struct Both<A, B>(A, B);

impl<'de, A: DeserializeOwned, B: DeserializeOwned> Deserialize<'de> for Both<A, B> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let json = <&RawValue>::deserialize(deserializer)?.get();
        let both = serde_json::from_str(json).and_then(|a| Ok(Self(a, serde_json::from_str(json)?)));
        both.map_err(D::Error::custom)
    }
}

impl SimulationArguments {
    /// The simulation for the chain with this id. The overrides of all blocks together name at most `limit` accounts and slots.
    pub(crate) fn simulation(self, chain_id: u64, limit: usize) -> Result<Simulation, RpcError> {
        if self.block_state_calls.is_empty() {
            return Err(RpcError::invalid("empty input: blockStateCalls has no block"));
        }
        let overrides = self.block_state_calls.iter().flat_map(|block| &block.state_overrides);
        let found: usize = overrides
            .flat_map(BTreeMap::values)
            .map(AccountOverrideObject::values)
            .sum();
        if found > limit {
            let message = format!("the state overrides name {found} accounts and slots, at most {limit}");
            return Err(RpcError::new(SimulationFault::Limit as i32, message));
        }
        let blocks = self
            .block_state_calls
            .into_iter()
            .map(|block| block.plan(chain_id, limit));
        Ok(Simulation {
            blocks: blocks.collect::<Result<_, _>>()?,
            validation: self.validation.unwrap_or_default(),
            trace_transfers: self.trace_transfers.unwrap_or_default(),
        })
    }
}

impl BlockArguments {
    fn plan(self, chain_id: u64, limit: usize) -> Result<BlockPlan, RpcError> {
        let Both(block, more) = self.block_overrides.unwrap_or_default();
        if more.withdrawals.is_some_and(|withdrawals| !withdrawals.is_empty()) {
            return Err(RpcError::invalid(
                "block override withdrawals: this ledger has none; override the balances",
            ));
        }
        let calls = self.calls.into_iter().flatten();
        let calls = calls.map(|Both(call, offer)| Ok((call.request(chain_id)?, offer.offer()?)));
        let mut accounts = self.state_overrides.unwrap_or_default();
        let moves = accounts
            .iter_mut()
            .filter_map(|(from, it)| Some((*from, it.move_precompile_to_address.take()?)));
        Ok(BlockPlan {
            moves: moves.collect(),
            state: state_overrides(accounts, limit)?,
            block: block_overrides(block, limit)?,
            blob_base_fee: more.blob_base_fee.map(|fee| fee.0),
            calls: calls.collect::<Result<_, RpcError>>()?,
        })
    }
}
