//! Interprets the result of a call or transaction: its output, or the reason why it failed.

use alloy_json_abi::JsonAbi;
use alloy_primitives::{Address, B256, Bytes, U64};
use anyhow::anyhow;
use serde::Deserialize;

use super::abi::{self, Log};
use super::error::Refusal;

/// FISCO's status of a call that ran out of gas.
const OUT_OF_GAS: u64 = 12;

/// The result of an execution, parsed from a FISCO transaction receipt or from the response to `call`. The latter has
/// only a status and an output.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Outcome {
    /// The transaction's hash as computed by the console; `None` for a read-only call.
    #[serde(skip)]
    pub hash: Option<B256>,
    pub status: U64,
    pub output: Bytes,
    #[serde(default)]
    pub logs: Vec<Log>,
    #[serde(default)]
    pub contract_address: Address,
}

impl Outcome {
    /// Returns the output data, or `None` if the execution failed.
    pub(super) fn returned(&self) -> Option<&[u8]> {
        self.status.is_zero().then_some(&self.output)
    }

    /// Describes why the execution failed in one escaped line, decoding custom errors with `abi`. Returns `None` if it
    /// succeeded.
    pub(super) fn failure(&self, abi: &JsonAbi) -> Option<String> {
        let status = match self.status.to::<u64>() {
            0 => return None,
            10 => "bad instruction, as after a failed assert",
            OUT_OF_GAS => "out of gas",
            21 => "refused by a system contract",
            22 => "reverted",
            25 => "permission denied",
            26 => "there is no contract at the address",
            30 => "the contract is frozen",
            31 => "the account is frozen",
            _ => "the EVM stopped",
        };
        Some(match abi::reason(abi, &self.output) {
            // The node's reason already states that there is no contract, and includes the address.
            Some(reason) if self.status == U64::from(26) => reason,
            Some(reason) => format!("{status}: {reason}"),
            None => status.to_owned(),
        })
    }

    /// Returns the output of a call to one of FISCO's system contracts for tables. A failed execution or a negative
    /// result becomes an error, with FISCO's code where there is one.
    pub(super) fn checked(&self) -> Result<&[u8], Refusal> {
        let none = JsonAbi::new();
        if let Some(message) = self.failure(&none) {
            let reason = abi::reason(&none, &self.output).unwrap_or_default();
            let code = reason.split([' ', ':']).next().and_then(|word| word.parse().ok());
            return Err(match code {
                Some(code) => Refusal::Node { code, message },
                None if self.status == U64::from(OUT_OF_GAS) => Refusal::OutOfGas { message },
                None => anyhow!(message).into(),
            });
        }
        match super::contract::code(&self.output) {
            Some(code) if code < 0 => Err(Refusal::Code(code)),
            _ => Ok(&self.output),
        }
    }
}

#[cfg(test)]
mod tests {
    use alloy_sol_types::{Revert, SolError};

    use super::*;

    #[test]
    fn a_missing_contract_is_reported_once() {
        let reason = "there is no contract at 0x12";
        let output = Bytes::from(Revert::from(reason).abi_encode());
        let outcome: Outcome = serde_json::from_value(serde_json::json!({"status": "0x1a", "output": output})).unwrap();
        assert_eq!(outcome.failure(&JsonAbi::new()).unwrap(), reason);
    }
}
