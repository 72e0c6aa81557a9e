//! Draws the input of a call to a system contract or a table handle.

use alloy_dyn_abi::DynSolValue;
use alloy_primitives::keccak256;
use alloy_sol_types::SolCall;
use althing_crypto::{SmSuite, Suite};
use althing_execution::{alive_call, alive_digest, recover_call};
use althing_governance::fisco_abi::{CNS_TABLE, DEPLOY_TABLE};
use althing_governance::{GovernanceLimits, LinkPeer, Proposal, SolePower, setting_names};
use althing_link::abi::{gasLimitCall, interoperable_address};
use althing_types::genesis::handle_address;
use althing_types::text::shortened;
use althing_types::{Address, B256, GroupId, Recovery, SealerSet, U256};

use super::functions::{Function, Parameter};
use super::scope::{Scope, word};
use super::statement::Input;
use crate::choices::Choices;

pub(super) const TABLES: [&str; 2] = ["t", "u"];
pub(super) const KEYS: [&str; 2] = ["k", "l"];
pub(super) const KEY_FIELD: &str = "id";
pub(super) const VALUE_FIELDS: &str = "a,b";
/// The signature of the function that some calls of ordinary contracts name, and that is declared as parallel.
pub(super) const DECLARED_FUNCTION: &str = "f(uint256,string)";
/// The group to which votes open a link. It does not exist, so only the simulator gets messages accepted and executed.
const PEER: LinkPeer = LinkPeer {
    chain_id: 9,
    genesis: B256::repeat_byte(9),
    is_sm: false,
    height: 0,
    sealers: B256::repeat_byte(9),
    recovery: B256::ZERO,
    sole_power: SolePower::Nothing,
};

/// Draws the input of a call to `function`. Most inputs are well-formed and have plausible arguments.
pub(super) fn input(choices: &mut Choices<'_>, scope: &Scope, function: &Function) -> Input {
    match function.name {
        "alive" if !choices.one_in(4) => return attestation(choices, scope),
        "recover" if !choices.one_in(4) => return recovery(choices, scope),
        _ => {}
    }
    let arguments: Vec<_> = function
        .parameters
        .iter()
        .map(|parameter| argument(choices, scope, *parameter))
        .collect();
    let shown: Vec<_> = arguments.iter().map(show).collect();
    let mut description = format!("{}({})", function.name, shown.join(", "));
    let signature = function.signature();
    let hash = if choices.one_in(8) {
        SmSuite.hash_fn()(signature.as_bytes())
    } else {
        keccak256(signature)
    };
    let mut bytes = [&hash[..4], &DynSolValue::Tuple(arguments).abi_encode_params()].concat();
    if choices.one_in(24) {
        let position = choices.index(bytes.len());
        if choices.one_in(2) {
            bytes.truncate(position);
            description += &format!(", cut to {position} bytes");
        } else {
            bytes[position] = choices.pick(&[0xff, 0x20, 1]);
            description += &format!(", with byte {position} set to {}", bytes[position]);
        }
    }
    Input::described(bytes, description)
}

fn show(argument: &DynSolValue) -> String {
    match argument {
        DynSolValue::Bytes(bytes) if bytes.len() > 150 => {
            let start = shortened(&bytes.escape_ascii().to_string(), 20);
            format!("'{start}' of {} bytes", bytes.len())
        }
        DynSolValue::Bytes(bytes) => format!("'{}'", bytes.escape_ascii()),
        DynSolValue::Uint(number, _) => number.to_string(),
        DynSolValue::Address(address) => format!("{address:#x}"),
        other => format!("{other:?}"),
    }
}

fn argument(choices: &mut Choices<'_>, scope: &Scope, parameter: Parameter) -> DynSolValue {
    let number = |number: u64| DynSolValue::from(U256::from(number));
    match parameter {
        Parameter::Account => account(choices, scope).into(),
        Parameter::Accounts => DynSolValue::Array(choices.list(0..=3, |choices| account(choices, scope).into())),
        Parameter::Contract => contract(choices, scope).into(),
        // A program usually replaces this address with that of a handle that it has obtained.
        Parameter::HandleOf(_) => handle_address(choices.number(0..=4)).into(),
        Parameter::Flag => (!choices.one_in(3)).into(),
        Parameter::Integer(_) => word(choices).into(),
        Parameter::Percent(_) => number(choices.mostly(&[50, 66, 99], &[0, 49, 100, u64::MAX])),
        Parameter::ProposalId => DynSolValue::FixedBytes(proposal_id(choices, scope), 32),
        Parameter::Height => number(choices.mostly(&[scope.height, scope.height + 1], &[0, 1_000, u64::MAX])),
        Parameter::SeenHeight => number(choices.mostly(&[scope.height], &[scope.height + 1, 0, u64::MAX])),
        Parameter::SeenHash => DynSolValue::FixedBytes(choices.mostly(&[scope.block_hash], &[B256::ZERO]), 32),
        Parameter::Time => number(choices.mostly(&[scope.unix_ms + 60_000], &[0, u64::MAX])),
        Parameter::Hash => DynSolValue::FixedBytes(choices.pick(&[scope.block_hash, B256::ZERO]), 32),
        Parameter::Selector => DynSolValue::FixedBytes(B256::right_padding_from(&attribute(choices)[..4]), 4),
        Parameter::Peer => number(choices.mostly(&[PEER.chain_id], &[0, u64::MAX])),
        Parameter::Sequence => number(choices.mostly(&[1, 2], &[0, 256, u64::MAX])),
        Parameter::Recipient => interoperable_address(PEER.chain_id, contract(choices, scope))
            .to_vec()
            .into(),
        Parameter::Attributes => DynSolValue::Array(choices.list(0..=2, |choices| attribute(choices).into())),
        // A string is encoded as `bytes`, which has the same encoding and need not be UTF-8.
        _ if choices.one_in(16) => odd_text(choices, scope).into(),
        _ => text(choices, scope, parameter).into_bytes().into(),
    }
}

/// Draws an attribute of a message.
fn attribute(choices: &mut Choices<'_>) -> Vec<u8> {
    let gas = U256::from(choices.mostly(&[100_000], &[0, u64::MAX]));
    let mut attribute = gasLimitCall { gas }.abi_encode();
    attribute[0] ^= u8::from(choices.one_in(6));
    attribute
}

fn account(choices: &mut Choices<'_>, scope: &Scope) -> Address {
    if choices.one_in(5) {
        scope.address(choices)
    } else {
        choices.pick(&scope.users)
    }
}

fn contract(choices: &mut Choices<'_>, scope: &Scope) -> Address {
    match (choices.index(6), scope.contracts.last()) {
        // Only a contract that a transaction has deployed has a manager.
        (0..=2, Some(newest)) => *newest,
        (5, _) => scope.address(choices),
        _ => scope.contract(choices),
    }
}

/// Draws a plausible value for a parameter that is a string.
fn text(choices: &mut Choices<'_>, scope: &Scope, parameter: Parameter) -> String {
    let fixed = match parameter {
        Parameter::AccountText => return format!("{:#x}", account(choices, scope)),
        Parameter::Node => return choices.pick(&scope.keys.nodes).0.to_string(),
        Parameter::EntryJson => return entry_json(choices, scope),
        Parameter::ConditionJson => return condition_json(choices),
        Parameter::Changes => return changes(choices, scope),
        Parameter::Title => choices.mostly(&["", "", "a title"], &["é", "a\nb"]),
        Parameter::TableName => choices.mostly(&[TABLES[0]], &[TABLES[1], TABLES[1], DEPLOY_TABLE]),
        Parameter::GuardedTable => choices.pick(&[
            TABLES[0],
            TABLES[0],
            DEPLOY_TABLE,
            CNS_TABLE,
            "_sys_table_access_",
            "_sys_consensus_",
            "_sys_config_",
        ]),
        Parameter::Key => choices.pick(&[KEYS[0], KEYS[0], KEYS[1]]),
        Parameter::KeyField => choices.mostly(&[KEY_FIELD], &["a", "_id_", " id "]),
        Parameter::Field => choices.mostly(&["a", "b"], &[KEY_FIELD, "c", "_status_"]),
        Parameter::Fields => choices.mostly(&[VALUE_FIELDS], &["a", "a,a", "a, b,", "_a"]),
        Parameter::SettingName => choices.pick(&Vec::from_iter(setting_names())),
        Parameter::SettingValue => choices.mostly(&["10", "60", "2", "10000000"], &["0", "-1", "9007199254740991"]),
        Parameter::PermissionName => choices.mostly(&["deploy", "send"], &["read"]),
        Parameter::FunctionSignature => choices.mostly(&[DECLARED_FUNCTION], &["f(", "f(uint256[],bytes)", "f()"]),
        _ if choices.one_in(6) => return long_text(choices, scope),
        _ => choices.pick(&["1", "2", "-3", "x", "0xc1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1c1"]),
    };
    fixed.to_owned()
}

/// Draws a string whose length is near a power of two, where limits usually lie.
fn long_text(choices: &mut Choices<'_>, scope: &Scope) -> String {
    let exponent = choices.number(5..=if scope.is_cheap { 8 } else { 13 });
    let length = (1 << exponent) + choices.index(3) - 1;
    choices.pick(&["x", "7", "é"]).repeat(length)
}

fn odd_text(choices: &mut Choices<'_>, scope: &Scope) -> Vec<u8> {
    match choices.index(4) {
        0 => Vec::new(),
        1 => long_text(choices, scope).into_bytes(),
        2 => choices
            .pick(&[&b"\xff\xfe"[..], b"\0", b"\"\\", b"a/b", b"a,b", b" "])
            .into(),
        _ => choices.bytes(64),
    }
}

fn entry_json(choices: &mut Choices<'_>, scope: &Scope) -> String {
    let members = choices.list(0..=2, |choices| {
        let name = text(choices, scope, Parameter::Field);
        let quoted = format!("\"{}\"", text(choices, scope, Parameter::Text));
        let value = choices.mostly(&[quoted.as_str()], &["1", "null", "true", "[]", "\"\\u0000\""]);
        format!("\"{name}\":{value}")
    });
    format!("{{{}}}", members.join(","))
}

fn condition_json(choices: &mut Choices<'_>) -> String {
    let members = choices.list(0..=2, |choices| {
        let operation = choices.mostly(&["eq", "ne", "gt", "ge", "lt", "le", "limit"], &["like"]);
        let value = match operation {
            "limit" => choices.mostly(
                &["0,1", "1,2"],
                &["-1,-1", "1", "9223372036854775807,9223372036854775807"],
            ),
            _ => choices.pick(&["1", "2", "x", ""]),
        };
        let field = choices.mostly(&["a", "b"], &[KEY_FIELD, "c"]);
        format!("\"{field}\":{{\"{operation}\":\"{value}\"}}")
    });
    format!("{{{}}}", members.join(","))
}

/// Draws the changes of a proposal. Short lists prevail, because one refused change refuses them all.
fn changes(choices: &mut Choices<'_>, scope: &Scope) -> String {
    if choices.one_in(24) && !scope.is_cheap {
        let count = GovernanceLimits::CHANGES + choices.index(2);
        let accounts = (0..count).map(|index| Address::left_padding_from(&[0xaa, index as u8]));
        return Vec::from_iter(accounts.map(|account| format!("1 frozen {account:#x} true"))).join(";");
    }
    let count = choices.mostly(&[1, 1, 1, 2, 2, 3], &[0, 6]);
    choices.list(count..=count, |choices| change(choices, scope)).join("; ")
}

fn change(choices: &mut Choices<'_>, scope: &Scope) -> String {
    let number = choices.mostly(&[1, 1, 1, 1, 2], &[0, u64::MAX]);
    let flag = !choices.one_in(3);
    let request = match choices.index(11) {
        0 => {
            let node = text(choices, scope, Parameter::Node);
            let role = choices.mostly(&["free", "observer", "sealer"], &["2"]);
            format!("node {node} {role}{}", if flag { "" } else { " force" })
        }
        1 => {
            let weight = choices.mostly(&[0, 1, 3], &[1_000_001, u64::MAX]);
            format!("seat {:#x} {weight}", account(choices, scope))
        }
        2 => format!(
            "threshold {}",
            choices.mostly(&["50", "66", "99"], &["49", "100", "60 force"])
        ),
        3 => {
            let key = text(choices, scope, Parameter::SettingName);
            format!("configuration {key} {}", text(choices, scope, Parameter::SettingValue))
        }
        4 => format!("operator {:#x} {flag}", account(choices, scope)),
        5 => format!("frozen {:#x} {flag}", account(choices, scope)),
        6 => {
            let permission = text(choices, scope, Parameter::PermissionName);
            format!("permission {permission} {}", grantees(choices, scope))
        }
        7 => {
            let name = choices.mostly(&["tally"], &["other", "Tally"]);
            let version = choices.mostly(&[1, 0, 2], &[u64::MAX]);
            format!(
                "extension {name} {version} {}",
                choices.mostly(&["0x5001"], &["0x5002", "0xffff"])
            )
        }
        10 => {
            let trust_days = choices.mostly(&[14], &[0, 366]);
            format!(
                "link {} {trust_days} {} {PEER}",
                PEER.chain_id,
                choices.mostly(&[1, 1, 2], &[0])
            )
        }
        _ => format!("access {} {flag}", access_rule(choices, scope)),
    };
    format!("{number} {request}")
}

/// Draws the id of a proposal that an earlier vote may have opened.
fn proposal_id(choices: &mut Choices<'_>, scope: &Scope) -> B256 {
    let proposal = Proposal::parse("", &change(choices, scope));
    proposal.map_or(B256::ZERO, |proposal| proposal.id(scope.genesis_hash, 0))
}

/// Draws the list of those who hold a permission. Not every list suits every permission.
pub(super) fn grantees(choices: &mut Choices<'_>, scope: &Scope) -> String {
    let entries = choices.list(1..=3, |choices| match choices.index(8) {
        0..=2 => format!("account/{:#x}", scope.user(choices)),
        3..=5 => format!("administrator/{:#x}", scope.user(choices)),
        6 => format!("factory/{:#x}", scope.contract(choices)),
        _ => choices.pick(&["everybody", "nobody"]).to_owned(),
    });
    entries.join(",")
}

fn access_rule(choices: &mut Choices<'_>, scope: &Scope) -> String {
    let contract = contract(choices, scope);
    let account = account(choices, scope);
    match choices.index(4) {
        0 => format!("frozen/{contract:#x}"),
        1 => format!("manager/{contract:#x}/{account:#x}"),
        2 => format!("writer/{contract:#x}/{account:#x}"),
        _ => format!("writer/{}/{account:#x}", text(choices, scope, Parameter::GuardedTable)),
    }
}

/// Draws a node's signed statement that it has the newest block.
fn attestation(choices: &mut Choices<'_>, scope: &Scope) -> Input {
    let (node, key) = choices.pick(&scope.keys.nodes);
    let version = choices.mostly(&[1, 2], &[0, u32::MAX]);
    let hash = scope.keys.suite.hash_fn();
    let digest = alive_digest(
        hash,
        &scope.genesis_hash,
        &node,
        scope.height,
        &scope.block_hash,
        version,
        &choices.pick(&[Default::default(), crate::extension::switched_on()]),
    );
    let call = alive_call(&node, scope.height, scope.block_hash, version, &key.sign(&digest));
    Input::described(call.into(), format!("alive, signed by {node}, for version {version}"))
}

/// Draws a recovery document for the newest block, which some of the users have signed.
fn recovery(choices: &mut Choices<'_>, scope: &Scope) -> Input {
    let keys = scope.keys;
    let sealers = choices.list(0..=3, |choices| choices.pick(&keys.nodes).0);
    let mut recovery = Recovery {
        genesis: scope.genesis_hash,
        group: GroupId::try_from(1_u32).expect("1 is a group id"),
        height: scope.height,
        block: scope.block_hash,
        replaces: None,
        earlier: Vec::new(),
        sealers: SealerSet::new(sealers),
        incarnations: Vec::new(),
        signatures: Vec::new(),
    };
    let digest = recovery.digest(keys.suite.hash_fn());
    let signers = &keys.users[..=choices.index(keys.users.len())];
    let signatures = signers.iter().map(|key| key.sign(&digest).to_bytes()[..].try_into());
    recovery.add_signatures(signatures.flatten());
    let description = format!("recover, with {:?} and {} signers", recovery.sealers, signers.len());
    Input::described(recover_call(&recovery).into(), description)
}
