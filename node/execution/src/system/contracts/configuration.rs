//! System contract 0x1000: FISCO's interface to the system configuration (FISCO BCOS 2.x, `SystemConfigPrecompiled`,
//! with `getValueByKey` from 3.x).
//!
//! Setting a value is a committee member's vote. It returns 0 if the vote was recorded, and 1 if the change passed.

use alloy_primitives::I256;
use alloy_sol_types::{SolCall, SolValue};
use althing_governance::fisco_abi::Configuration::*;
use althing_governance::{ChangeRequest, Governance, GovernanceRefusal, SystemConfig};

use crate::system::addresses::SYSTEM_CONFIG;
use crate::system::budget::ContractError;
use crate::system::call::{Call, Contract, Reply, selector};
use crate::system::codes::{DONE, encode_code, reply};
use crate::system::governance_state::{self, vote};

pub(super) const CONTRACT: Contract = Contract {
    address: SYSTEM_CONFIG,
    interfaces: &[ConfigurationCalls::SIGNATURES],
    gas: governance_state::gas,
    run: |call, input| governance_state::update(call, |governance, call| run(governance, call, input)),
};

/// FISCO's result code for an unknown configuration key or an invalid value.
const NO_SYSTEM_CONFIG: i32 = -51_300;

fn run(governance: &mut Governance, env: &mut Call<'_, '_>, input: &[u8]) -> Result<Reply, ContractError> {
    Ok(match selector(input) {
        Some(setValueByKeyCall::SELECTOR) => match setValueByKeyCall::abi_decode(input) {
            // FISCO's keys are case-insensitive.
            Ok(call) => match vote(
                governance,
                env,
                ChangeRequest::Config(call.key.to_ascii_lowercase(), call.value),
            )? {
                // Report success, because FISCO's applications set their values at every start.
                Err(GovernanceRefusal::NoChange) => Reply::Output(encode_code(DONE)),
                outcome => reply(&outcome),
            },
            Err(_) => Reply::Unknown,
        },
        Some(getValueByKeyCall::SELECTOR) => match getValueByKeyCall::abi_decode(input) {
            Ok(call) => value(governance, env.in_force, &call.key.to_ascii_lowercase()),
            Err(_) => Reply::Unknown,
        },
        _ => Reply::Unknown,
    })
}

/// Implements `getValueByKey`: returns the most recently decided value of `key` and the height from which it applies,
/// which is 0 for a genesis value.
fn value(governance: &Governance, in_force: &SystemConfig, key: &str) -> Reply {
    let voted = governance.setting(key);
    let voted = voted.map(|setting| (setting.value.clone(), setting.since));
    match voted.or_else(|| Some((in_force.text(key)?, 0))) {
        Some((value, since)) => Reply::Output((value, I256::try_from(since).unwrap_or(I256::MAX)).abi_encode_params()),
        None => {
            let code = I256::try_from(NO_SYSTEM_CONFIG).unwrap_or_default();
            Reply::Output((String::new(), code).abi_encode_params())
        }
    }
}
