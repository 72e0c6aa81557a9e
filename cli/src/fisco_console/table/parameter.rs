//! Command parameters, parsed and validated once into typed values.

use althing_governance::setting_names;
use althing_planner::governance::Names;
use althing_types::permissions::Permission;
use althing_types::{GroupId, NodeId};

use crate::fisco_console::argument::Argument;

/// One parameter of a command.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Parameter {
    /// The parameter's name in help and error messages, following FISCO's console.
    pub name: &'static str,
    pub kind: Kind,
    /// Whether the parameter is required, optional or repeatable.
    pub arity: Arity,
}

/// How many arguments a command's parameter takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Arity {
    /// The parameter takes exactly one argument.
    One,
    /// The parameter takes one argument, which may be omitted.
    Optional,
    /// The parameter takes one or more arguments.
    Several,
    /// The parameter takes zero or more arguments.
    Any,
}

impl Arity {
    pub(crate) const fn repeats(self) -> bool {
        matches!(self, Self::Several | Self::Any)
    }
}

impl Parameter {
    pub(super) const fn new(name: &'static str, kind: Kind) -> Self {
        let arity = Arity::One;
        Self { name, kind, arity }
    }

    pub(super) const fn optional(name: &'static str, kind: Kind) -> Self {
        let arity = Arity::Optional;
        Self { name, kind, arity }
    }

    pub(super) const fn any(name: &'static str, kind: Kind) -> Self {
        let arity = Arity::Any;
        Self { name, kind, arity }
    }

    pub(super) const fn several(name: &'static str, kind: Kind) -> Self {
        let arity = Arity::Several;
        Self { name, kind, arity }
    }
}

/// The type of a command's parameter, which determines how its argument is parsed, completed and described in help.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// A node, given by its nodeID or by the name of its Node manifest.
    NodeId,
    Account,
    Contract,
    /// The hash of a block or a transaction.
    Hash,
    /// A block number, or a transaction's index in a block.
    Number,
    /// The number of receipts to return, or -1 for all.
    Count,
    Group,
    /// A flag, given as `true` or `false`.
    Boolean,
    /// A key of the system configuration.
    Key,
    /// A value for the system configuration key in the preceding argument.
    Setting,
    /// The name of a permission: `read`, `send` or `deploy`.
    Permission,
    /// The voting weight of a committee member.
    Weight,
    /// The committee's voting threshold, as a percentage from 50 to 99.
    Percent,
    /// A time in milliseconds since the Unix epoch.
    Timestamp,
    /// The running node to send the request to, given by its name or its `IP:Port`.
    EndPoint,
    /// The `host:port` at which a node accepts peer-to-peer connections.
    Peer,
    Command,
    /// A compiled contract, given by its name or by the path of its file.
    Artifact,
    /// A contract's address, or `latest` for the session's most recent deployment of that contract.
    Deployed,
    Function,
    /// An argument of a contract function, which is parsed later according to the ABI.
    Value,
    /// A name that is registered in the contract name service (CNS).
    Registered,
    Version,
    Table,
    /// The rest of an SQL statement after its first keyword.
    Sql,
    /// The path of a key file to create, which must end in `.pem`.
    KeyFile,
    /// An account to sign with: the path of a key file, a stored account's address, or a local Agency's name.
    Signer,
}

/// The error for an argument that is not a valid value of its parameter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ParameterError {
    /// FISCO's error code for this mistake, if it defines one.
    pub code: Option<i64>,
    /// A description of the values that the parameter accepts.
    pub accepted: String,
}

/// FISCO's error code for a malformed nodeID.
const BAD_NODE_ID: i64 = -51_100;
const BAD_SETTING: i64 = -51_300;
const OUT_OF_RANGE: i64 = -52_003;

impl Kind {
    /// Describes the values that a parameter of this kind accepts, for help and error messages.
    pub(crate) const fn accepts(self) -> &'static str {
        match self {
            Self::NodeId => "128 hex digits, or the name of a Node of this namespace",
            Self::Account => "0x and 40 hex digits, or the name of an Agency of this namespace",
            Self::Contract => "0x and 40 hex digits",
            Self::Hash => "0x and 64 hex digits",
            Self::Number => "a whole number from 0, in decimal or as 0x and hex digits",
            Self::Count => "a whole number from 0, or -1 for all",
            Self::Group => "a whole number from 1 to 32767",
            Self::Boolean => "true or false",
            Self::Key => {
                "tx_count_limit, tx_gas_limit, consensus_timeout, heartbeat, snapshot_interval or protocol_version"
            }
            Self::Setting => {
                "1 to 100000 for tx_count_limit, 10000000 to 2^53 - 1 for tx_gas_limit, 3 to 60 for consensus_timeout, 0 to 3600 for heartbeat, 10 to 1000000 for snapshot_interval, a higher one for protocol_version"
            }
            Self::Permission => "read, send or deploy",
            Self::Weight => "a whole number from 1 to 1000000",
            Self::Percent => "a whole number from 50 to 99",
            Self::Timestamp => "milliseconds since 1970, such as 1767225600000",
            Self::EndPoint => "the name of a Node that runs here, or its IP:Port; getAvailableConnections lists them",
            Self::Peer => "host:port",
            Self::Command => "the name of a command; help lists them",
            Self::Artifact => {
                "the name of a compiled contract in the folder of --contracts, or the path of its .abi, .bin or .json file"
            }
            Self::Deployed => "0x and 40 hex digits, or latest for the one that this run of the console deployed last",
            Self::Function => "the name of a function, or its signature such as set(string,uint256)",
            Self::Value => {
                "numbers, true or false, addresses and bytes as 0x..., text, arrays as [1,2], tuples as (1,\"a b\")"
            }
            Self::Registered => "the name under which a contract was registered",
            Self::Version => "text of at most 128 bytes, such as 1.0",
            Self::Table => "the name of a table",
            Self::Sql => "the rest of the statement; in a shell, put the whole statement in double quotes",
            Self::KeyFile => "the path of a new file that ends in .pem",
            Self::Signer => {
                "the path of a PEM file, an address that listAccount shows without a name, or the name of a local Agency"
            }
        }
    }

    /// Parses `word` as an argument of this kind. `before` holds the preceding arguments, and `names` resolves the
    /// names of Nodes and Agencies.
    pub(crate) fn read(self, word: &str, before: &[Argument], names: &Names<'_>) -> Result<Argument, ParameterError> {
        let invalid = |code| ParameterError {
            code,
            accepted: self.accepts().to_owned(),
        };
        let address = |word: &str| word.starts_with("0x").then(|| word.parse().ok()).flatten();
        let read = match self {
            Self::NodeId => return node(word, names),
            Self::Account => {
                // Also accept the notation of permission entries, such as `agency/NAME`.
                let agency = word.strip_prefix("agency/").unwrap_or(word);
                let bare = word
                    .strip_prefix("account/")
                    .or_else(|| word.strip_prefix("administrator/"));
                let named = names.accounts.get(agency).copied();
                named.or_else(|| address(bare.unwrap_or(word))).map(Argument::Address)
            }
            Self::Contract => address(word).map(Argument::Address),
            Self::Hash => {
                let hash = word.starts_with("0x").then(|| word.parse().ok()).flatten();
                hash.map(Argument::Hash)
            }
            Self::Count if word == "-1" => Some(Argument::Text(word.to_owned())),
            Self::Number | Self::Count => number(word).map(Argument::Number),
            Self::Group => {
                let group = decimal(word).and_then(|number| u32::try_from(number).ok());
                group.and_then(|id| GroupId::try_from(id).ok()).map(Argument::Group)
            }
            Self::Boolean => word.parse().ok().map(Argument::Boolean),
            Self::Key => {
                let key = word.to_lowercase();
                let known = setting_names().any(|name| name == key);
                return known
                    .then_some(Argument::Text(key))
                    .ok_or_else(|| invalid(Some(BAD_SETTING)));
            }
            Self::Setting => return setting(word, before),
            Self::Weight => decimal(word)
                .filter(|weight| (1..=1_000_000).contains(weight))
                .map(Argument::Number),
            Self::Percent => decimal(word)
                .filter(|percent| (50..=99).contains(percent))
                .map(Argument::Number),
            Self::Timestamp => decimal(word).map(Argument::Number),
            Self::EndPoint => Some(Argument::EndPoint(word.to_owned())),
            Self::Deployed if word == "latest" => Some(Argument::Latest),
            Self::Deployed => address(word).map(Argument::Address),
            Self::KeyFile => word.ends_with(".pem").then(|| Argument::Text(word.to_owned())),
            Self::Permission => word
                .parse::<Permission>()
                .is_ok()
                .then(|| Argument::Text(word.to_owned())),
            Self::Value => Some(Argument::Text(word.to_owned())),
            Self::Artifact
            | Self::Function
            | Self::Peer
            | Self::Registered
            | Self::Version
            | Self::Table
            | Self::Signer => (!word.is_empty()).then(|| Argument::Text(word.to_owned())),
            // `parse` handles these kinds itself: it looks up command names in the table, and parses SQL statements as
            // a whole.
            Self::Command | Self::Sql => None,
        };
        let is_ranged = matches!(self, Self::Weight | Self::Percent);
        read.ok_or_else(|| invalid(is_ranged.then_some(OUT_OF_RANGE)))
    }
}

fn node(word: &str, names: &Names<'_>) -> Result<Argument, ParameterError> {
    if let Some((_, node)) = names.nodes.iter().find(|(name, _)| name.as_str() == word) {
        return Ok(Argument::Node(*node));
    }
    let read = word.parse::<NodeId>().map(Argument::Node);
    read.map_err(|error| ParameterError {
        code: Some(BAD_NODE_ID),
        accepted: format!("{} ({error})", Kind::NodeId.accepts()),
    })
}

/// Validates `word` as a value for the configuration key that is the last argument in `before`.
fn setting(word: &str, before: &[Argument]) -> Result<Argument, ParameterError> {
    let key = match before.last() {
        Some(Argument::Text(key)) => key.as_str(),
        _ => "",
    };
    let checked = althing_governance::check_setting(key, word);
    checked
        .map(|()| Argument::Text(word.to_owned()))
        .map_err(|refusal| ParameterError {
            code: Some(BAD_SETTING),
            accepted: match refusal {
                althing_governance::GovernanceRefusal::Config { accepted, .. } => accepted.to_owned(),
                other => other.to_string(),
            },
        })
}

fn decimal(word: &str) -> Option<u64> {
    let is_decimal = !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_digit());
    is_decimal.then(|| word.parse().ok()).flatten()
}

fn number(word: &str) -> Option<u64> {
    let Some(digits) = word.strip_prefix("0x") else {
        return decimal(word);
    };
    let is_hex = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_hex.then(|| u64::from_str_radix(digits, 16).ok()).flatten()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use althing_planner::name::{AgencyName, NodeName};
    use althing_types::{Address, B256};

    use super::*;

    fn read(kind: Kind, word: &str, before: &[Argument]) -> Result<Argument, ParameterError> {
        let nodes = BTreeMap::from([(NodeName::new("node-0").unwrap(), NodeId::new([7; 64]))]);
        let account = (AgencyName::new("agency-a").unwrap(), Address::repeat_byte(9));
        let accounts = BTreeMap::from([account]);
        let names = Names {
            nodes: &nodes,
            accounts: &accounts,
        };
        kind.read(word, before, &names)
    }

    #[test]
    fn valid_parameters_are_parsed() {
        let long = "0x".to_owned() + &"ab".repeat(32);
        for (kind, word, wanted) in [
            (Kind::NodeId, "node-0", Argument::Node(NodeId::new([7; 64]))),
            (Kind::NodeId, &"AB".repeat(64), Argument::Node(NodeId::new([0xab; 64]))),
            (Kind::Account, "agency-a", Argument::Address(Address::repeat_byte(9))),
            (
                Kind::Account,
                "agency/agency-a",
                Argument::Address(Address::repeat_byte(9)),
            ),
            (
                Kind::Account,
                &format!("account/{}", Address::ZERO),
                Argument::Address(Address::ZERO),
            ),
            (
                Kind::Contract,
                &("0x".to_owned() + &"22".repeat(20)),
                Argument::Address(Address::repeat_byte(0x22)),
            ),
            (Kind::Hash, &long, Argument::Hash(B256::repeat_byte(0xab))),
            (Kind::Number, "0x1b4", Argument::Number(436)),
            (Kind::Number, "436", Argument::Number(436)),
            (
                Kind::Group,
                "32767",
                Argument::Group(GroupId::try_from(32_767).unwrap()),
            ),
            (Kind::Boolean, "true", Argument::Boolean(true)),
            (Kind::Key, "TX_Count_Limit", Argument::Text("tx_count_limit".to_owned())),
            (Kind::Weight, "1000000", Argument::Number(1_000_000)),
            (Kind::Percent, "50", Argument::Number(50)),
            (
                Kind::EndPoint,
                "127.0.0.1:8545",
                Argument::EndPoint("127.0.0.1:8545".to_owned()),
            ),
        ] {
            assert_eq!(read(kind, word, &[]).unwrap(), wanted, "{kind:?} {word}");
        }
    }

    #[test]
    fn invalid_parameter_is_refused_with_fisco_code_if_any() {
        for (kind, word, code) in [
            (Kind::NodeId, "abc", Some(-51_100)),
            (Kind::NodeId, &"zz".repeat(64), Some(-51_100)),
            (Kind::NodeId, &format!("0x{}", "ab".repeat(64)), Some(-51_100)),
            (Kind::Account, "agency-z", None),
            (Kind::Account, &"22".repeat(20), None),
            (Kind::Contract, "agency-a", None),
            (Kind::Hash, "0x12", None),
            (Kind::Number, "-1", None),
            (Kind::Number, "+1", None),
            (Kind::Number, "0x", None),
            (Kind::Number, "99999999999999999999", None),
            (Kind::Group, "0", None),
            (Kind::Group, "32768", None),
            (Kind::Boolean, "yes", None),
            (Kind::Key, "colour", Some(-51_300)),
            (Kind::Weight, "0", Some(-52_003)),
            (Kind::Percent, "49", Some(-52_003)),
            (Kind::Percent, "100", Some(-52_003)),
            (Kind::Timestamp, "soon", None),
            (Kind::Command, "compile", None),
        ] {
            let invalid = read(kind, word, &[]).unwrap_err();
            assert_eq!(invalid.code, code, "{kind:?} {word}");
            assert!(
                invalid.accepted.starts_with(kind.accepts()),
                "{kind:?} {word}: {}",
                invalid.accepted
            );
        }
    }

    #[test]
    fn setting_is_validated_against_its_key() {
        let key = |key: &str| [Argument::Text(key.to_owned())];
        assert!(read(Kind::Setting, "2000", &key("tx_count_limit")).is_ok());
        let invalid = read(Kind::Setting, "2000", &key("consensus_timeout")).unwrap_err();
        assert_eq!(
            (invalid.code, invalid.accepted.as_str()),
            (Some(-51_300), "3 to 60 seconds")
        );
        assert!(read(Kind::Setting, "007", &key("tx_count_limit")).is_err());
    }
}
