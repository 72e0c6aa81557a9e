//! The functions of the system contracts and of table handles, with the meaning of each parameter.
//!
//! A test compares this list with the one in `althing-execution`, so a new function must be added here.

use alloy_primitives::address;
use althing_execution::{CRYPTO, GOVERNANCE};
use althing_governance::fisco_abi::{
    CHAIN_GOVERNANCE, CNS, CONSENSUS, CRUD, DAG_TRANSFER, KV_TABLE_FACTORY, LIFE_CYCLE, PARALLEL_CONFIG, PERMISSION,
    SYSTEM_CONFIG, TABLE_FACTORY,
};
use althing_types::Address;

use super::scope::Focus;

/// The kind of a table handle: an object with a temporary address, which exists for one transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Handle {
    Table,
    KvTable,
    Entry,
    Entries,
    Condition,
}

/// The receiver of a function.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Receiver {
    Contract(Address),
    Handle(Handle),
}

/// The meaning of a parameter, which determines its Solidity type and the values that are drawn for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Parameter {
    Account,
    Accounts,
    Contract,
    HandleOf(Handle),
    Flag,
    /// An integer of this Solidity type.
    Integer(&'static str),
    /// A percentage of this Solidity type.
    Percent(&'static str),
    /// The title of a proposal.
    Title,
    /// The list of changes of a proposal.
    Changes,
    ProposalId,
    Height,
    /// The height of the block that a call of a seat names.
    SeenHeight,
    /// The hash of that block.
    SeenHash,
    Time,
    Hash,
    Data,
    Text,
    AccountText,
    Node,
    TableName,
    /// The name of a table, or of one of FISCO's permission tables.
    GuardedTable,
    Key,
    KeyField,
    Field,
    Fields,
    EntryJson,
    ConditionJson,
    SettingName,
    SettingValue,
    PermissionName,
    FunctionSignature,
    Selector,
    /// The chain id of a link's peer.
    Peer,
    /// A position or a number of messages.
    Sequence,
    /// The interoperable address to which a message is sent.
    Recipient,
    Attributes,
}

impl Parameter {
    const fn solidity_type(self) -> &'static str {
        match self {
            Self::Account | Self::Contract | Self::HandleOf(_) => "address",
            Self::Accounts => "address[]",
            Self::Flag => "bool",
            Self::Integer(name) | Self::Percent(name) => name,
            Self::Height | Self::SeenHeight | Self::Time | Self::Peer | Self::Sequence => "uint64",
            Self::Hash | Self::SeenHash | Self::ProposalId => "bytes32",
            Self::Data | Self::Recipient => "bytes",
            Self::Attributes => "bytes[]",
            Self::Selector => "bytes4",
            _ => "string",
        }
    }
}

/// A function of a system contract or of a handle.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Function {
    pub(crate) receiver: Receiver,
    pub(crate) name: &'static str,
    pub(crate) parameters: &'static [Parameter],
}

impl Function {
    pub(crate) fn signature(&self) -> String {
        let types: Vec<_> = self.parameters.iter().map(|it| it.solidity_type()).collect();
        format!("{}({})", self.name, types.join(","))
    }

    /// Returns the kind of handle that is the last word of the function's result, if any.
    pub(crate) fn result(&self) -> Option<Handle> {
        match (self.receiver, self.name) {
            (Receiver::Contract(TABLE_FACTORY), "openTable") => Some(Handle::Table),
            (Receiver::Contract(KV_TABLE_FACTORY), "openTable") => Some(Handle::KvTable),
            (Receiver::Handle(Handle::Table), "select") => Some(Handle::Entries),
            (Receiver::Handle(_), "newEntry" | "get") => Some(Handle::Entry),
            (Receiver::Handle(_), "newCondition") => Some(Handle::Condition),
            _ => None,
        }
    }
}

/// Returns all functions that a case with this focus calls.
pub(crate) fn functions(focus: Focus) -> impl Iterator<Item = Function> {
    let interfaces = INTERFACES
        .iter()
        .filter(move |(_, areas, _)| focus == Focus::Everything || areas.contains(&focus));
    interfaces.flat_map(|(receiver, _, functions)| {
        functions.iter().map(|(name, parameters)| Function {
            receiver: *receiver,
            name,
            parameters,
        })
    })
}

/// A receiver, the focuses that include it, and the name and parameters of each of its functions.
type Interface = (
    Receiver,
    &'static [Focus],
    &'static [(&'static str, &'static [Parameter])],
);

#[rustfmt::skip]
const INTERFACES: &[Interface] = {
    use Parameter::*;
    const INT: Parameter = Integer("int256");
    const UINT: Parameter = Integer("uint256");
    const ENTRY: Parameter = HandleOf(Handle::Entry);
    const CONDITION: Parameter = HandleOf(Handle::Condition);
    &[
        (Receiver::Contract(TABLE_FACTORY), &[Focus::Tables, Focus::Access], &[
            ("createTable", &[TableName, KeyField, Fields]),
            ("openTable", &[TableName]),
        ]),
        (Receiver::Contract(KV_TABLE_FACTORY), &[Focus::Tables], &[
            ("createTable", &[TableName, KeyField, Fields]),
            ("openTable", &[TableName]),
        ]),
        (Receiver::Contract(CRUD), &[Focus::Tables, Focus::Access], &[
            ("insert", &[TableName, Key, EntryJson, Text]),
            ("update", &[TableName, Key, EntryJson, ConditionJson, Text]),
            ("remove", &[TableName, Key, ConditionJson, Text]),
            ("select", &[TableName, Key, ConditionJson, Text]),
            ("desc", &[TableName]),
        ]),
        (Receiver::Contract(CNS), &[Focus::Tables], &[
            ("insert", &[Key, Key, AccountText, Text]),
            ("selectByName", &[Key]),
            ("selectByNameAndVersion", &[Key, Key]),
            ("getContractAddress", &[Key, Key]),
        ]),
        (Receiver::Handle(Handle::Table), &[Focus::Tables], &[
            ("newEntry", &[]),
            ("newCondition", &[]),
            ("select", &[Key, CONDITION]),
            ("insert", &[Key, ENTRY]),
            ("update", &[Key, ENTRY, CONDITION]),
            ("remove", &[Key, CONDITION]),
        ]),
        (Receiver::Handle(Handle::KvTable), &[Focus::Tables], &[
            ("newEntry", &[]),
            ("get", &[Key]),
            ("set", &[Key, ENTRY]),
        ]),
        (Receiver::Handle(Handle::Entry), &[Focus::Tables], &[
            ("getInt", &[Field]),
            ("getUInt", &[Field]),
            ("getAddress", &[Field]),
            ("getBytes32", &[Field]),
            ("getBytes64", &[Field]),
            ("getString", &[Field]),
            ("set", &[Field, INT]),
            ("set", &[Field, UINT]),
            ("set", &[Field, Text]),
            ("set", &[Field, Account]),
        ]),
        (Receiver::Handle(Handle::Entries), &[Focus::Tables], &[
            ("get", &[INT]),
            ("size", &[]),
        ]),
        (Receiver::Handle(Handle::Condition), &[Focus::Tables], &[
            ("EQ", &[Field, INT]),
            ("EQ", &[Field, Text]),
            ("EQ", &[Field, Account]),
            ("NE", &[Field, INT]),
            ("NE", &[Field, Text]),
            ("GT", &[Field, INT]),
            ("GE", &[Field, INT]),
            ("LT", &[Field, INT]),
            ("LE", &[Field, INT]),
            ("limit", &[INT]),
            ("limit", &[INT, INT]),
        ]),
        (Receiver::Contract(SYSTEM_CONFIG), &[Focus::Governance], &[
            ("setValueByKey", &[SettingName, SettingValue]),
            ("getValueByKey", &[SettingName]),
        ]),
        (Receiver::Contract(CONSENSUS), &[Focus::Governance], &[
            ("addSealer", &[Node]),
            ("addObserver", &[Node]),
            ("remove", &[Node]),
        ]),
        (Receiver::Contract(PERMISSION), &[Focus::Access], &[
            ("insert", &[GuardedTable, AccountText]),
            ("remove", &[GuardedTable, AccountText]),
            ("queryByName", &[GuardedTable]),
            ("grantWrite", &[Contract, Account]),
            ("revokeWrite", &[Contract, Account]),
            ("queryPermission", &[Contract]),
            ("addAccounts", &[PermissionName, Accounts]),
            ("removeAccounts", &[PermissionName, Accounts]),
            ("listAccounts", &[PermissionName, Account, Integer("uint64")]),
            ("isPermitted", &[PermissionName, Account]),
        ]),
        (Receiver::Contract(LIFE_CYCLE), &[Focus::Access], &[
            ("freeze", &[Contract]),
            ("unfreeze", &[Contract]),
            ("grantManager", &[Contract, Account]),
            ("revokeManager", &[Contract, Account]),
            ("getStatus", &[Contract]),
            ("listManager", &[Contract]),
        ]),
        (Receiver::Contract(CHAIN_GOVERNANCE), &[Focus::Governance], &[
            ("grantCommitteeMember", &[Account]),
            ("revokeCommitteeMember", &[Account]),
            ("updateCommitteeMemberWeight", &[Account, INT]),
            ("updateThreshold", &[Percent("int256")]),
            ("listCommitteeMembers", &[]),
            ("queryCommitteeMemberWeight", &[Account]),
            ("queryThreshold", &[]),
            ("queryVotesOfMember", &[Account]),
            ("queryVotesOfThreshold", &[]),
        ]),
        (Receiver::Contract(CHAIN_GOVERNANCE), &[Focus::Access], &[
            ("grantOperator", &[Account]),
            ("revokeOperator", &[Account]),
            ("listOperators", &[]),
            ("freezeAccount", &[Account]),
            ("unfreezeAccount", &[Account]),
            ("getAccountStatus", &[Account]),
        ]),
        (Receiver::Contract(GOVERNANCE), &[Focus::Governance], &[
            ("withdraw", &[ProposalId, Height, SeenHeight, SeenHash]),
            ("withdrawAll", &[SeenHeight, SeenHash]),
            ("advance", &[ProposalId, SeenHeight, SeenHash]),
            ("alive", &[Node, Height, Hash, Integer("uint32"), Data]),
            ("askLease", &[Node, Text, Time, Flag, Height, SeenHeight, SeenHash]),
            ("returnLease", &[Node, Height, SeenHeight, SeenHash]),
            ("recover", &[Data]),
            ("state", &[]),
        ]),
        (Receiver::Contract(GOVERNANCE), &[Focus::Governance, Focus::Access], &[
            ("vote", &[Title, Changes, SeenHeight, SeenHash]),
        ]),
        (Receiver::Contract(althing_link::abi::GATEWAY), &[Focus::Governance], &[
            ("supportsAttribute", &[Selector]),
            ("sendMessage", &[Recipient, Data, Attributes]),
            ("announce", &[Peer, Sequence]),
            ("follow", &[Peer, Data, Data, Data]),
            ("accept", &[Peer, Data, Data, Data]),
            ("execute", &[Peer, Sequence]),
            ("freeze", &[Peer, Data, Data, Data]),
            ("link", &[Peer]),
            ("outbox", &[Peer, Sequence, Sequence]),
            ("inbox", &[Peer, Sequence, Sequence]),
        ]),
        (Receiver::Contract(PARALLEL_CONFIG), &[], &[
            ("registerParallelFunctionInternal", &[Contract, FunctionSignature, UINT]),
            ("unregisterParallelFunctionInternal", &[Contract, FunctionSignature]),
        ]),
        (Receiver::Contract(DAG_TRANSFER), &[Focus::Tables], &[
            ("userAdd", &[Key, UINT]),
            ("userSave", &[Key, UINT]),
            ("userDraw", &[Key, UINT]),
            ("userTransfer", &[Key, Key, UINT]),
            ("userBalance", &[Key]),
        ]),
        (Receiver::Contract(crate::extension::ADDRESS), &[Focus::Tables, Focus::Access], &[
            ("add", &[UINT, UINT]),
            ("addCarelessly", &[UINT, UINT]),
            ("addAndRevert", &[UINT, UINT]),
            ("sumOf", &[UINT]),
        ]),
        (Receiver::Contract(CRYPTO), &[], &[
            ("sm3", &[Data]),
            ("keccak256Hash", &[Data]),
            ("keccak256", &[Data]),
            ("sm2Verify", &[Hash, Data, Hash, Hash]),
            ("curve25519VRFVerify", &[Text, Text, Text]),
        ]),
        (Receiver::Contract(address!("0000000000000000000000000000000000005003")), &[], &[
            ("paillierAdd", &[Text, Text]),
        ]),
        (Receiver::Contract(address!("0000000000000000000000000000000000005004")), &[], &[
            ("groupSigVerify", &[Text, Text, Text, Text]),
        ]),
        (Receiver::Contract(address!("0000000000000000000000000000000000005005")), &[], &[
            ("ringSigVerify", &[Text, Text, Text]),
        ]),
    ]
};

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_function_of_every_system_contract_and_handle_is_listed() {
        let address = |function: &Function| match function.receiver {
            Receiver::Contract(address) => address,
            Receiver::Handle(_) => Address::ZERO,
        };
        let listed: BTreeSet<_> = functions(Focus::Everything)
            .map(|function| (address(&function), function.signature()))
            .collect();
        let of_extension = crate::extension::TALLY.functions.iter();
        let existing: BTreeSet<_> = althing_execution::system_functions()
            .chain(of_extension.map(|signature| (crate::extension::ADDRESS, *signature)))
            .map(|(address, signature)| (address, signature.to_owned()))
            .collect();
        let differing: Vec<_> = existing.symmetric_difference(&listed).collect();
        assert!(differing.is_empty(), "add or remove these in INTERFACES: {differing:?}");
    }
}
