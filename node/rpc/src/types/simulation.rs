//! Parses the first parameter of `eth_simulateV1`, which lists the blocks and calls to simulate.

use std::collections::BTreeMap;

use althing_types::Address;
use althing_types::call::{BlockPlan, Simulation};
use serde::Deserialize;

use crate::backend::SimulationFault;
use crate::error::RpcError;
use crate::types::{AccountOverrideObject, BlockOverridesObject, CallArguments, block_overrides, state_overrides};

/// The JSON form of an `eth_simulateV1` request.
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
    block_overrides: Option<BlockOverridesObject>,
    state_overrides: Option<BTreeMap<Address, AccountOverrideObject>>,
    calls: Option<Vec<CallArguments>>,
}

impl SimulationArguments {
    /// Validates and converts an `eth_simulateV1` request for the chain `chain_id`. The state overrides of all blocks
    /// may have at most `limit` accounts and slots in total.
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
        let mut block = self.block_overrides.unwrap_or_default();
        if block
            .withdrawals
            .as_ref()
            .is_some_and(|withdrawals| !withdrawals.is_empty())
        {
            return Err(RpcError::invalid(
                "block override withdrawals: this ledger has none; override the balances",
            ));
        }
        let calls = self.calls.into_iter().flatten();
        let calls = calls.map(|call| call.planned(chain_id));
        let mut accounts = self.state_overrides.unwrap_or_default();
        let moves = accounts
            .iter_mut()
            .filter_map(|(from, it)| Some((*from, it.move_precompile_to_address.take()?)));
        Ok(BlockPlan {
            moves: moves.collect(),
            state: state_overrides(accounts, limit)?,
            // Unlike a call, a simulation may have a base fee.
            base_fee: block.base_fee_per_gas.take().unwrap_or_default().saturating_to(),
            blob_base_fee: block.blob_base_fee.map(|fee| fee.0),
            block: block_overrides(block, limit)?,
            calls: calls.collect::<Result<_, RpcError>>()?,
        })
    }
}
