//! Commands for permissions and for the life cycle of accounts and contracts.

use althing_governance::fisco_abi::{CNS_TABLE, DEPLOY_TABLE};

use super::parameter::{Kind, Parameter};
use super::spec::{Action, CommandSpec, Section};
use crate::fisco_console::contract::{Function, View};

const ACCOUNT: &[Parameter] = &[Parameter::new("account", Kind::Account)];
const ADDRESS: &[Parameter] = &[Parameter::new("address", Kind::Account)];
const TABLE: Parameter = Parameter::new("tableName", Kind::Table);
const TABLE_AND_USER: &[Parameter] = &[TABLE, Parameter::new("address", Kind::Account)];
const CONTRACT: &[Parameter] = &[Parameter::new("contractAddress", Kind::Contract)];
const CONTRACT_AND_USER: &[Parameter] = &[
    Parameter::new("contractAddress", Kind::Contract),
    Parameter::new("userAddress", Kind::Account),
];

const fn send(
    section: Section,
    name: &'static str,
    parameters: &'static [Parameter],
    function: Function,
    summary: &'static str,
) -> CommandSpec {
    CommandSpec::new(section, name, parameters, Action::Send(function), summary)
}

const fn read(
    section: Section,
    name: &'static str,
    parameters: &'static [Parameter],
    view: View,
    summary: &'static str,
) -> CommandSpec {
    CommandSpec::new(section, name, parameters, Action::Read(view), summary)
}

const PERMISSIONS: Section = Section::Permissions;
const LIFE_CYCLE: Section = Section::LifeCycle;

pub(super) const ROWS: &[CommandSpec] = &[
    send(
        PERMISSIONS,
        "grantOperator",
        ACCOUNT,
        Function::GrantOperator,
        "Grants the operator role: deploying contracts and registering names",
    ),
    send(
        PERMISSIONS,
        "revokeOperator",
        ACCOUNT,
        Function::RevokeOperator,
        "Revokes the operator role",
    ),
    read(PERMISSIONS, "listOperators", &[], View::Operators, "The operators"),
    send(
        PERMISSIONS,
        "grantDeployAndCreateManager",
        ADDRESS,
        Function::Grant(DEPLOY_TABLE),
        "Votes to let an account deploy contracts and create tables",
    ),
    send(
        PERMISSIONS,
        "revokeDeployAndCreateManager",
        ADDRESS,
        Function::Revoke(DEPLOY_TABLE),
        "Votes to revoke the permission to deploy and create tables",
    ),
    read(
        PERMISSIONS,
        "listDeployAndCreateManager",
        &[],
        View::Granted(DEPLOY_TABLE),
        "The accounts that may deploy contracts and create tables; none means all may",
    ),
    send(
        PERMISSIONS,
        "grantUserTableManager",
        TABLE_AND_USER,
        Function::GrantTable,
        "Votes to let an account write to a table",
    ),
    send(
        PERMISSIONS,
        "revokeUserTableManager",
        TABLE_AND_USER,
        Function::RevokeTable,
        "Votes to revoke the permission to write to a table",
    ),
    read(
        PERMISSIONS,
        "listUserTableManager",
        &[TABLE],
        View::GrantedTable,
        "The accounts that may write to a table; none means all may",
    ),
    send(
        PERMISSIONS,
        "grantCNSManager",
        ADDRESS,
        Function::Grant(CNS_TABLE),
        "Votes to let an account register names of contracts",
    ),
    send(
        PERMISSIONS,
        "revokeCNSManager",
        ADDRESS,
        Function::Revoke(CNS_TABLE),
        "Votes to revoke the permission to register names",
    ),
    read(
        PERMISSIONS,
        "listCNSManager",
        &[],
        View::Granted(CNS_TABLE),
        "The accounts that may register names; none means all may",
    ),
    send(
        PERMISSIONS,
        "grantContractWritePermission",
        CONTRACT_AND_USER,
        Function::GrantWrite,
        "Lets an account write to a contract",
    ),
    send(
        PERMISSIONS,
        "revokeContractWritePermission",
        CONTRACT_AND_USER,
        Function::RevokeWrite,
        "Revokes the permission to write to a contract",
    ),
    read(
        PERMISSIONS,
        "listContractWritePermission",
        CONTRACT,
        View::GrantedWrite,
        "The accounts that may write to a contract; none means all may",
    ),
    send(
        LIFE_CYCLE,
        "freezeContract",
        CONTRACT,
        Function::FreezeContract,
        "Freezes a contract as its manager, or votes to do so",
    ),
    send(
        LIFE_CYCLE,
        "unfreezeContract",
        CONTRACT,
        Function::UnfreezeContract,
        "Unfreezes a contract as its manager, or votes to do so",
    ),
    send(
        LIFE_CYCLE,
        "grantContractStatusManager",
        CONTRACT_AND_USER,
        Function::GrantStatusManager,
        "Adds a manager of a contract, or votes to do so",
    ),
    send(
        LIFE_CYCLE,
        "revokeContractStatusManager",
        CONTRACT_AND_USER,
        Function::RevokeStatusManager,
        "Removes a manager of a contract, or votes to do so",
    ),
    read(
        LIFE_CYCLE,
        "listContractStatusManager",
        CONTRACT,
        View::StatusManagers,
        "The accounts that may freeze a contract",
    ),
    read(
        LIFE_CYCLE,
        "getContractStatus",
        CONTRACT,
        View::ContractStatus,
        "Whether a contract is frozen",
    ),
    send(
        LIFE_CYCLE,
        "freezeAccount",
        ACCOUNT,
        Function::FreezeAccount,
        "Freezes an account: its transactions are refused",
    ),
    send(
        LIFE_CYCLE,
        "unfreezeAccount",
        ACCOUNT,
        Function::UnfreezeAccount,
        "Unfreezes an account",
    ),
    read(
        LIFE_CYCLE,
        "getAccountStatus",
        ACCOUNT,
        View::AccountStatus,
        "Whether an account is frozen",
    ),
];
