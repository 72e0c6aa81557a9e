//! The text form of subjects and changes, which the governance contract takes as an argument and writes into its events
//! (spec/governance.md 7). It is part of the protocol, so its wording must never change.
//!
//! A change is its number, its subject and its value, separated by spaces, as in `2 threshold 60`.

use std::fmt;
use std::str::FromStr;

use althing_types::Address;
use althing_types::extension::{ExtensionError, ExtensionSetting};
use althing_types::permissions::{Grantees, PermissionError};

use crate::{AccessRuleError, Change, ChangeRequest, LinkError, LinkPeer, LinkSetting, Role, Subject, Value};

/// The reason why a text is not a [`Change`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ChangeSyntaxError {
    #[error(
        "a change is its number, then node, seat, threshold, configuration, operator, frozen, permission, access, \
         extension or link, then the subject's name and the new value, as in \"1 operator 0x… false\""
    )]
    Form,
    #[error("a nodeID has 128 hex digits")]
    NodeId,
    #[error("a role is free, observer or sealer")]
    Role,
    #[error(transparent)]
    Permission(#[from] PermissionError),
    #[error(transparent)]
    Rule(#[from] AccessRuleError),
    #[error(transparent)]
    Extension(#[from] ExtensionError),
    #[error(transparent)]
    Link(#[from] LinkError),
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Node(node) => write!(f, "node {node}"),
            Self::Seat(account) => write!(f, "seat {account:#x}"),
            Self::Threshold => f.write_str("threshold"),
            Self::Config(key) => write!(f, "configuration {}", word(key)),
            Self::Operator(account) => write!(f, "operator {account:#x}"),
            Self::Account(account) => write!(f, "frozen {account:#x}"),
            Self::Permission(permission) => write!(f, "permission {permission}"),
            Self::Access(rule) => write!(f, "access {rule}"),
            Self::Extension(name) => write!(f, "extension {name}"),
            Self::Link(chain_id) => write!(f, "link {chain_id}"),
        }
    }
}

/// Returns a setting's key or value with `?` for each character that no valid one has. Otherwise an unchecked text could
/// end its change, and add others to the list that is signed.
fn word(text: &str) -> String {
    text.replace(|it: char| !it.is_ascii_alphanumeric() && !"_-.".contains(it), "?")
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} ", self.number, self.request.subject())?;
        match self.request.to() {
            Value::Role(Role::Free) => f.write_str("free"),
            Value::Role(Role::Observer) => f.write_str("observer"),
            Value::Role(Role::Sealer) => f.write_str("sealer"),
            Value::Number(number) => write!(f, "{number}"),
            Value::Text(text) => f.write_str(&word(&text)),
            Value::Flag(flag) => write!(f, "{flag}"),
            Value::Grantees(grantees) => write!(f, "{grantees}"),
            Value::Extension(setting) => setting.map_or(Ok(()), |it| write!(f, "{} {}", it.version, it.address)),
            Value::Link(setting) => setting.map_or(Ok(()), |it| {
                write!(f, "{} {} {}", it.trust_days, it.generation, it.peer)
            }),
        }?;
        if self.force { f.write_str(" force") } else { Ok(()) }
    }
}

impl FromStr for Change {
    type Err = ChangeSyntaxError;

    fn from_str(text: &str) -> Result<Self, ChangeSyntaxError> {
        // No change has six words, so a longer text is refused without being read.
        let words: Vec<_> = text.split_ascii_whitespace().take(6).collect();
        let (number, words, force) = match words.as_slice() {
            [number, words @ .., "force"] => (number, words, true),
            [number, words @ ..] => (number, words, false),
            [] => return Err(ChangeSyntaxError::Form),
        };
        let request = match *words {
            ["node", node, role] => {
                let node = node.parse().map_err(|_| ChangeSyntaxError::NodeId)?;
                ChangeRequest::Role(node, parse_role(role)?)
            }
            ["seat", account, weight] => ChangeRequest::Weight(parse::<Address>(account)?, parse(weight)?),
            ["threshold", percent] => ChangeRequest::Threshold(parse(percent)?),
            ["configuration", key, value] => ChangeRequest::Config(key.to_owned(), value.to_owned()),
            ["operator", account, flag] => ChangeRequest::Operator(parse(account)?, parse(flag)?),
            ["frozen", account, flag] => ChangeRequest::Frozen(parse(account)?, parse(flag)?),
            ["permission", permission, entries] => {
                let permission = permission.parse()?;
                ChangeRequest::Permission(permission, Grantees::parse(permission, entries)?)
            }
            ["access", rule, flag] => ChangeRequest::Access(rule.parse()?, parse(flag)?),
            ["link", chain_id, trust_days, generation, peer] => {
                let peer: LinkPeer = peer.parse()?;
                if peer.chain_id != parse::<u64>(chain_id)? {
                    return Err(LinkError::Peer.into());
                }
                ChangeRequest::Link(Box::new(LinkSetting {
                    peer,
                    trust_days: parse(trust_days)?,
                    generation: parse(generation)?,
                }))
            }
            ["extension", name, version, address] => ChangeRequest::Extension(ExtensionSetting {
                name: name.parse()?,
                version: parse(version)?,
                address: address.parse()?,
            }),
            _ => return Err(ChangeSyntaxError::Form),
        };
        Ok(Self {
            request,
            number: parse(number)?,
            force,
        })
    }
}

fn parse<T: FromStr>(word: &str) -> Result<T, ChangeSyntaxError> {
    word.parse().map_err(|_| ChangeSyntaxError::Form)
}

fn parse_role(word: &str) -> Result<Role, ChangeSyntaxError> {
    match word {
        "free" => Ok(Role::Free),
        "observer" => Ok(Role::Observer),
        "sealer" => Ok(Role::Sealer),
        _ => Err(ChangeSyntaxError::Role),
    }
}
