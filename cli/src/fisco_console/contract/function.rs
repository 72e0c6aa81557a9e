//! Encodes calls of the system contract functions that change state and therefore need a transaction.

use alloy_primitives::I256;
use alloy_sol_types::{SolCall, SolValue};
use althing_governance::fisco_abi::{
    Accounts, CHAIN_GOVERNANCE, CONSENSUS, Committee, Configuration, Consensus, FIRST_WEIGHT, LIFE_CYCLE, LifeCycle,
    PERMISSION, Permission, SYSTEM_CONFIG,
};
use althing_governance::{AccessRule, ChangeRequest, Role};

use super::Call;
use crate::fisco_console::argument::Argument;

/// A state-changing function of a system contract, which a console command calls in a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Function {
    /// Votes to make a node a sealer (validator) of the group.
    AddSealer,
    /// Votes to make a node an observer, which follows the ledger without voting on blocks.
    AddObserver,
    /// Votes to remove a node from the group.
    RemoveNode,
    /// Votes to set a key of the group's system configuration.
    SetConfig,
    /// Votes to add an account to the governance committee.
    GrantMember,
    /// Votes to remove an account from the governance committee.
    RevokeMember,
    /// Votes to change a committee member's voting weight.
    UpdateWeight,
    /// Votes to change the percentage of the committee's weight that a change must exceed to pass.
    UpdateThreshold,
    /// Votes to make an account an operator, FISCO's role for accounts that may deploy contracts.
    GrantOperator,
    /// Votes to take away an account's operator role, FISCO's role for accounts that may deploy contracts.
    RevokeOperator,
    /// Votes to freeze an account, so that its transactions have no effect.
    FreezeAccount,
    /// Votes to unfreeze an account, so that its transactions take effect again.
    UnfreezeAccount,
    /// Freezes a contract, so that calls to it fail.
    FreezeContract,
    /// Unfreezes a contract, so that it can be called again.
    UnfreezeContract,
    /// Allows an account to freeze and unfreeze a contract.
    GrantStatusManager,
    /// Revokes an account's right to freeze and unfreeze a contract.
    RevokeStatusManager,
    /// Votes to grant an account write access to the named system table.
    Grant(&'static str),
    /// Votes to revoke an account's write access to the named system table.
    Revoke(&'static str),
    /// Votes to grant an account write access to a user table.
    GrantTable,
    /// Votes to revoke an account's write access to a user table.
    RevokeTable,
    /// Grants an account write access to a contract.
    GrantWrite,
    /// Revokes an account's write access to a contract.
    RevokeWrite,
}

impl Function {
    /// Encodes a call of this function. Returns `None` if the arguments do not match its parameters.
    pub(crate) fn call(self, arguments: &[Argument]) -> Option<Call> {
        match arguments {
            [Argument::Node(node)] => {
                let node = node.to_string();
                let input = match self {
                    Self::AddSealer => Consensus::addSealerCall { node }.abi_encode(),
                    Self::AddObserver => Consensus::addObserverCall { node }.abi_encode(),
                    Self::RemoveNode => Consensus::removeCall { node }.abi_encode(),
                    _ => return None,
                };
                Some(Call::new(CONSENSUS, input))
            }
            [Argument::Text(key), Argument::Text(value)] if self == Self::SetConfig => {
                let key = key.clone();
                let value = value.clone();
                Some(Call::new(
                    SYSTEM_CONFIG,
                    Configuration::setValueByKeyCall { key, value }.abi_encode(),
                ))
            }
            [Argument::Number(percent)] if self == Self::UpdateThreshold => {
                let threshold = I256::try_from(*percent).ok()?;
                Some(Call::new(
                    CHAIN_GOVERNANCE,
                    Committee::updateThresholdCall { threshold }.abi_encode(),
                ))
            }
            [Argument::Address(user), Argument::Number(weight)] if self == Self::UpdateWeight => {
                let user = *user;
                let weight = I256::try_from(*weight).ok()?;
                let call = Committee::updateCommitteeMemberWeightCall { user, weight };
                Some(Call::new(CHAIN_GOVERNANCE, call.abi_encode()))
            }
            [Argument::Text(table), Argument::Address(address)] => self.call_about_table(table, *address),
            [Argument::Address(address)] => self.call_with_address(*address),
            [Argument::Address(contract), Argument::Address(user)] => self.call_with_addresses(*contract, *user),
            _ => None,
        }
    }

    fn call_with_address(self, address: althing_types::Address) -> Option<Call> {
        let user = address;
        let account = address;
        let target = address;
        Some(match self {
            Self::GrantMember => Call::new(
                CHAIN_GOVERNANCE,
                Committee::grantCommitteeMemberCall { user }.abi_encode(),
            ),
            Self::RevokeMember => Call::new(
                CHAIN_GOVERNANCE,
                Committee::revokeCommitteeMemberCall { user }.abi_encode(),
            ),
            Self::GrantOperator => Call::new(CHAIN_GOVERNANCE, Accounts::grantOperatorCall { user }.abi_encode()),
            Self::RevokeOperator => Call::new(CHAIN_GOVERNANCE, Accounts::revokeOperatorCall { user }.abi_encode()),
            Self::FreezeAccount => Call::new(CHAIN_GOVERNANCE, Accounts::freezeAccountCall { account }.abi_encode()),
            Self::UnfreezeAccount => {
                Call::new(CHAIN_GOVERNANCE, Accounts::unfreezeAccountCall { account }.abi_encode())
            }
            Self::FreezeContract => Call::new(LIFE_CYCLE, LifeCycle::freezeCall { target }.abi_encode()),
            Self::UnfreezeContract => Call::new(LIFE_CYCLE, LifeCycle::unfreezeCall { target }.abi_encode()),
            Self::Grant(table) | Self::Revoke(table) => return self.call_about_table(table, address),
            _ => return None,
        })
    }

    fn call_about_table(self, table: &str, address: althing_types::Address) -> Option<Call> {
        let table = table.to_owned();
        let account = format!("{address:#x}");
        let input = match self {
            Self::Grant(_) | Self::GrantTable => Permission::insertCall { table, account }.abi_encode(),
            Self::Revoke(_) | Self::RevokeTable => Permission::removeCall { table, account }.abi_encode(),
            _ => return None,
        };
        Some(Call::new(PERMISSION, input))
    }

    fn call_with_addresses(self, target: althing_types::Address, account: althing_types::Address) -> Option<Call> {
        Some(match self {
            Self::GrantStatusManager => {
                Call::new(LIFE_CYCLE, LifeCycle::grantManagerCall { target, account }.abi_encode())
            }
            Self::RevokeStatusManager => Call::new(
                LIFE_CYCLE,
                LifeCycle::revokeManagerCall { target, account }.abi_encode(),
            ),
            Self::GrantWrite => Call::new(PERMISSION, Permission::grantWriteCall { target, account }.abi_encode()),
            Self::RevokeWrite => Call::new(PERMISSION, Permission::revokeWriteCall { target, account }.abi_encode()),
            _ => return None,
        })
    }

    /// Returns the governance change that this call votes for. Returns `None` if the function needs no committee vote,
    /// or if the arguments do not match. A contract's manager makes the returned change without a vote.
    pub(crate) fn change_request(self, arguments: &[Argument]) -> Option<ChangeRequest> {
        Some(match (self, arguments) {
            (Self::AddSealer, [Argument::Node(node)]) => ChangeRequest::Role(*node, Role::Sealer),
            (Self::AddObserver, [Argument::Node(node)]) => ChangeRequest::Role(*node, Role::Observer),
            (Self::RemoveNode, [Argument::Node(node)]) => ChangeRequest::Role(*node, Role::Free),
            (Self::SetConfig, [Argument::Text(key), Argument::Text(value)]) => {
                ChangeRequest::Config(key.clone(), value.clone())
            }
            (Self::GrantMember, [Argument::Address(account)]) => ChangeRequest::Weight(*account, FIRST_WEIGHT),
            (Self::RevokeMember, [Argument::Address(account)]) => ChangeRequest::Weight(*account, 0),
            (Self::UpdateWeight, [Argument::Address(account), Argument::Number(weight)]) => {
                ChangeRequest::Weight(*account, u32::try_from(*weight).ok()?)
            }
            (Self::GrantOperator, [Argument::Address(account)]) => ChangeRequest::Operator(*account, true),
            (Self::RevokeOperator, [Argument::Address(account)]) => ChangeRequest::Operator(*account, false),
            (Self::FreezeAccount, [Argument::Address(account)]) => ChangeRequest::Frozen(*account, true),
            (Self::UnfreezeAccount, [Argument::Address(account)]) => ChangeRequest::Frozen(*account, false),
            (Self::FreezeContract | Self::UnfreezeContract, [Argument::Address(contract)]) => {
                ChangeRequest::Access(AccessRule::frozen(*contract), self == Self::FreezeContract)
            }
            (
                Self::GrantStatusManager | Self::RevokeStatusManager,
                [Argument::Address(contract), Argument::Address(account)],
            ) => ChangeRequest::Access(
                AccessRule::manager(*contract, *account),
                self == Self::GrantStatusManager,
            ),
            (Self::Grant(table) | Self::Revoke(table), [Argument::Address(account)]) => {
                ChangeRequest::Access(AccessRule::writer(table, *account)?, matches!(self, Self::Grant(_)))
            }
            (Self::GrantTable | Self::RevokeTable, [Argument::Text(table), Argument::Address(account)]) => {
                ChangeRequest::Access(AccessRule::writer(table, *account)?, self == Self::GrantTable)
            }
            (Self::UpdateThreshold, [Argument::Number(percent)]) => {
                ChangeRequest::Threshold(u32::try_from(*percent).ok()?)
            }
            _ => return None,
        })
    }
}

/// Decodes the result code that a system contract returned. Returns `None` if the output is not a 64-bit integer, as
/// when the contract does not exist.
pub(crate) fn code(output: &[u8]) -> Option<i64> {
    i64::try_from(I256::abi_decode(output).ok()?).ok()
}

#[cfg(test)]
mod tests {
    use althing_types::NodeId;

    use super::*;

    #[test]
    fn arguments_of_another_command_make_no_call() {
        let node = [Argument::Node(NodeId::new([1; 64]))];
        assert_eq!(Function::GrantMember.call(&node), None);
        assert_eq!(Function::AddSealer.call(&[]), None);
        assert_eq!(Function::AddSealer.change_request(&[]), None);
    }

    #[test]
    fn an_answer_is_a_signed_number_or_none() {
        let answer = |number: i64| I256::try_from(number).unwrap().abi_encode();
        assert_eq!(code(&answer(1)), Some(1));
        assert_eq!(code(&answer(-51_100)), Some(-51_100));
        assert_eq!(code(&[]), None);
        assert_eq!(code(&[0xff; 7]), None);
        assert_eq!(code(&I256::MAX.abi_encode()), None);
    }

    #[test]
    fn single_account_function_makes_no_change_request() {
        let account = [Argument::Address(althing_types::Address::ZERO)];
        let pair = [althing_types::Address::ZERO; 2].map(Argument::Address);
        assert_eq!(Function::GrantWrite.change_request(&pair), None);
        assert!(Function::GrantStatusManager.change_request(&pair).is_some());
        for voted in [
            Function::GrantMember,
            Function::GrantOperator,
            Function::FreezeAccount,
            Function::FreezeContract,
            Function::Grant("_sys_cns_"),
        ] {
            assert!(voted.change_request(&account).is_some(), "{voted:?}");
        }
    }
}
