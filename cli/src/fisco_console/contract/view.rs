//! Encodes calls of the system contracts' read-only functions, and decodes their results.

use alloy_primitives::I256;
use alloy_sol_types::SolCall;
use althing_governance::fisco_abi::{
    Accounts, CHAIN_GOVERNANCE, Committee, LIFE_CYCLE, LifeCycle, PERMISSION, Permission,
};
use althing_types::Address;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::Call;
use crate::fisco_console::argument::Argument;

/// A read-only function of a system contract.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum View {
    /// Lists the members of the governance committee.
    Members,
    /// Returns the voting weight of one committee member.
    MemberWeight,
    /// Returns the percentage of the committee's weight that a change must exceed to pass.
    Threshold,
    /// Lists the pending votes on an account's committee membership.
    VotesOfMember,
    /// Lists the pending votes on changing the committee's threshold.
    VotesOfThreshold,
    Operators,
    /// Returns whether an account is frozen.
    AccountStatus,
    /// Returns whether a contract is frozen.
    ContractStatus,
    /// Lists the accounts that may freeze and unfreeze a contract.
    StatusManagers,
    /// Lists the accounts that may write to the named system table.
    Granted(&'static str),
    /// Lists the accounts that may write to a user table.
    GrantedTable,
    /// Lists the accounts that may write to a contract.
    GrantedWrite,
}

/// One holder of a permission or role, as FISCO's system contracts list it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Grant {
    /// The address of the account that holds the permission.
    pub address: String,
    /// The number of the block from which the grant is effective, as a string (FISCO's format).
    pub enable_num: String,
}

/// The decoded result of a read-only system contract call.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum ViewResult {
    /// The accounts that hold the queried permission or role.
    Grants(Vec<Grant>),
    Accounts(Vec<Address>),
    Number(i64),
    Text(String),
    Json(Value),
    /// The FISCO error code with which the contract rejected the query.
    Code(i64),
}

impl View {
    /// Encodes a call of this read-only function. Returns `None` if the arguments do not match its parameters.
    pub(crate) fn call(self, arguments: &[Argument]) -> Option<Call> {
        Some(match (self, arguments) {
            (Self::Members, []) => Call::new(CHAIN_GOVERNANCE, Committee::listCommitteeMembersCall {}.abi_encode()),
            (Self::Threshold, []) => Call::new(CHAIN_GOVERNANCE, Committee::queryThresholdCall {}.abi_encode()),
            (Self::VotesOfThreshold, []) => {
                Call::new(CHAIN_GOVERNANCE, Committee::queryVotesOfThresholdCall {}.abi_encode())
            }
            (Self::Operators, []) => Call::new(CHAIN_GOVERNANCE, Accounts::listOperatorsCall {}.abi_encode()),
            (Self::Granted(table), []) => {
                let table = table.to_owned();
                Call::new(PERMISSION, Permission::queryByNameCall { table }.abi_encode())
            }
            (Self::GrantedTable, [Argument::Text(table)]) => {
                let table = table.clone();
                Call::new(PERMISSION, Permission::queryByNameCall { table }.abi_encode())
            }
            (_, [Argument::Address(address)]) => return self.call_with_address(*address),
            _ => return None,
        })
    }

    fn call_with_address(self, address: Address) -> Option<Call> {
        let user = address;
        let account = address;
        let target = address;
        Some(match self {
            Self::MemberWeight => Call::new(
                CHAIN_GOVERNANCE,
                Committee::queryCommitteeMemberWeightCall { user }.abi_encode(),
            ),
            Self::VotesOfMember => Call::new(
                CHAIN_GOVERNANCE,
                Committee::queryVotesOfMemberCall { user }.abi_encode(),
            ),
            Self::AccountStatus => Call::new(
                CHAIN_GOVERNANCE,
                Accounts::getAccountStatusCall { account }.abi_encode(),
            ),
            Self::ContractStatus => Call::new(LIFE_CYCLE, LifeCycle::getStatusCall { target }.abi_encode()),
            Self::StatusManagers => Call::new(LIFE_CYCLE, LifeCycle::listManagerCall { target }.abi_encode()),
            Self::GrantedWrite => Call::new(PERMISSION, Permission::queryPermissionCall { target }.abi_encode()),
            _ => return None,
        })
    }

    /// Decodes a call's output; `None` if it is malformed, as when the contract does not exist.
    pub(crate) fn decode(self, output: &[u8]) -> Option<ViewResult> {
        Some(match self {
            Self::Members => grants(&Committee::listCommitteeMembersCall::abi_decode_returns(output).ok()?)?,
            Self::Operators => grants(&Accounts::listOperatorsCall::abi_decode_returns(output).ok()?)?,
            Self::Granted(_) | Self::GrantedTable => {
                grants(&Permission::queryByNameCall::abi_decode_returns(output).ok()?)?
            }
            Self::GrantedWrite => grants(&Permission::queryPermissionCall::abi_decode_returns(output).ok()?)?,
            Self::MemberWeight => {
                let returned = Committee::queryCommitteeMemberWeightCall::abi_decode_returns(output).ok()?;
                let number = number(returned.weight)?;
                if returned.found {
                    ViewResult::Number(number)
                } else {
                    ViewResult::Code(number)
                }
            }
            Self::Threshold => {
                ViewResult::Number(number(Committee::queryThresholdCall::abi_decode_returns(output).ok()?)?)
            }
            Self::VotesOfMember => json(&Committee::queryVotesOfMemberCall::abi_decode_returns(output).ok()?)?,
            Self::VotesOfThreshold => json(&Committee::queryVotesOfThresholdCall::abi_decode_returns(output).ok()?)?,
            Self::AccountStatus => ViewResult::Text(Accounts::getAccountStatusCall::abi_decode_returns(output).ok()?),
            Self::ContractStatus => {
                let returned = LifeCycle::getStatusCall::abi_decode_returns(output).ok()?;
                refusal_code(returned.code)?.unwrap_or(ViewResult::Text(returned.status))
            }
            Self::StatusManagers => {
                let returned = LifeCycle::listManagerCall::abi_decode_returns(output).ok()?;
                refusal_code(returned.code)?.unwrap_or(ViewResult::Accounts(returned.managers))
            }
        })
    }
}

fn number(returned: I256) -> Option<i64> {
    i64::try_from(returned).ok()
}

/// Interprets the status code that accompanies a query's result. Returns `Some(Some(_))` with the error if the code is
/// negative, `Some(None)` on success, and `None` if the code overflows `i64`.
fn refusal_code(code: I256) -> Option<Option<ViewResult>> {
    let code = number(code)?;
    Some((code < 0).then_some(ViewResult::Code(code)))
}

fn json(text: &str) -> Option<ViewResult> {
    serde_json::from_str(text).ok().map(ViewResult::Json)
}

fn grants(text: &str) -> Option<ViewResult> {
    serde_json::from_str(text).ok().map(ViewResult::Grants)
}

#[cfg(test)]
mod tests {
    use alloy_sol_types::SolValue;
    use serde_json::json;

    use super::*;

    #[test]
    fn answers_are_read_as_fisco_s_contracts_give_them() {
        let text = |text: &str| text.to_owned().abi_encode();
        let list = text(r#"[{"address":"0x22","enable_num":"0","table_name":"t"}]"#);
        let granted = ViewResult::Grants(vec![Grant {
            address: "0x22".to_owned(),
            enable_num: "0".to_owned(),
        }]);
        for view in [View::Members, View::Operators, View::Granted("t"), View::GrantedWrite] {
            assert_eq!(view.decode(&list), Some(granted.clone()), "{view:?}");
        }
        let signed = |number: i64| I256::try_from(number).unwrap();
        let weight = |found: bool, number| View::MemberWeight.decode(&(found, signed(number)).abi_encode_params());
        assert_eq!(weight(true, 3), Some(ViewResult::Number(3)));
        assert_eq!(weight(false, -52_001), Some(ViewResult::Code(-52_001)));
        assert_eq!(
            View::Threshold.decode(&signed(50).abi_encode()),
            Some(ViewResult::Number(50))
        );
        let votes = View::VotesOfThreshold.decode(&text(r#"{"60":[]}"#));
        assert_eq!(votes, Some(ViewResult::Json(json!({"60": []}))));
        let status = (signed(0), "frozen".to_owned()).abi_encode_params();
        assert_eq!(
            View::ContractStatus.decode(&status),
            Some(ViewResult::Text("frozen".to_owned()))
        );
        let missing = (signed(-51_904), String::new()).abi_encode_params();
        assert_eq!(View::ContractStatus.decode(&missing), Some(ViewResult::Code(-51_904)));
        let managers = (signed(0), vec![Address::ZERO]).abi_encode_params();
        assert_eq!(
            View::StatusManagers.decode(&managers),
            Some(ViewResult::Accounts(vec![Address::ZERO]))
        );
    }

    #[test]
    fn view_decodes_nothing_when_output_is_empty_or_short() {
        for view in [
            View::Members,
            View::Threshold,
            View::ContractStatus,
            View::AccountStatus,
        ] {
            assert_eq!(view.decode(&[]), None, "{view:?}");
            assert_eq!(view.decode(&[0xff; 31]), None, "{view:?}");
        }
    }
}
