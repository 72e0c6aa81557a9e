//! Defines what a committee can vote on (a *subject*), and the values that it can request (spec/governance.md 1).

use althing_types::extension::{ExtensionName, ExtensionSetting};
use althing_types::permissions::{Grantees, Permission};
use althing_types::{Address, NodeId};

use crate::access::AccessRule;
use crate::{LinkSetting, Role};

/// The configuration key for the protocol version, which can only be raised. FISCO has no such key.
pub const PROTOCOL_VERSION: &str = "protocol_version";

/// Something that a governance vote can change. Each change of a subject has a higher number than the last.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Subject {
    /// A node's role.
    Node(NodeId),
    /// An account's voting weight in the committee.
    Seat(Address),
    /// The percentage of the committee's weight that a change must exceed to pass.
    Threshold,
    /// A key of the system configuration.
    Config(String),
    /// Whether an account has operator status, which lets it deploy contracts where deployment is restricted.
    Operator(Address),
    /// Whether an account is frozen.
    Account(Address),
    /// The complete list of those who are granted a permission.
    Permission(Permission),
    /// Whether an access rule of a contract or a table is set.
    Access(AccessRule),
    /// The version and the address of an extension.
    Extension(ExtensionName),
    /// The link to the group with this EVM chain id.
    Link(u64),
}

impl Subject {
    /// Returns the subject of votes on the protocol version.
    pub(crate) fn protocol_version() -> Self {
        Self::Config(PROTOCOL_VERSION.to_owned())
    }

    pub(crate) const fn is_extension(&self) -> bool {
        matches!(self, Self::Extension(_))
    }

    /// Returns whether this subject is a committee seat or the voting threshold. Changing either voids all open
    /// proposals.
    pub const fn changes_committee(&self) -> bool {
        matches!(self, Self::Seat(_) | Self::Threshold)
    }

    /// Returns the vote subject's kind number and its identifying bytes, as they are hashed and stored.
    pub(crate) fn parts(&self) -> (u8, Vec<u8>) {
        match self {
            Self::Node(node) => (0, node.as_bytes().to_vec()),
            Self::Seat(account) => (1, account.to_vec()),
            Self::Threshold => (2, vec![]),
            Self::Config(key) => (3, key.as_bytes().to_vec()),
            Self::Operator(account) => (4, account.to_vec()),
            Self::Account(account) => (5, account.to_vec()),
            Self::Permission(permission) => (6, vec![*permission as u8]),
            Self::Access(rule) => (7, rule.to_string().into_bytes()),
            Self::Extension(name) => (8, name.as_str().into()),
            Self::Link(chain_id) => (9, chain_id.to_be_bytes().into()),
        }
    }

    pub(crate) fn from_parts(kind: u8, name: &[u8]) -> Option<Self> {
        match kind {
            0 => Some(Self::Node(NodeId::new(name.try_into().ok()?))),
            1 => Some(Self::Seat(Address::new(name.try_into().ok()?))),
            2 => name.is_empty().then_some(Self::Threshold),
            3 => Some(Self::Config(String::from_utf8(name.to_vec()).ok()?)),
            4 => Some(Self::Operator(Address::new(name.try_into().ok()?))),
            5 => Some(Self::Account(Address::new(name.try_into().ok()?))),
            6 => Permission::from_number(u8::from_be_bytes(name.try_into().ok()?)).map(Self::Permission),
            7 => str::from_utf8(name).ok()?.parse().ok().map(Self::Access),
            8 => str::from_utf8(name).ok()?.parse().ok().map(Self::Extension),
            9 => Some(Self::Link(u64::from_be_bytes(name.try_into().ok()?))),
            _ => None,
        }
    }
}

/// The current or requested value of something that the committee votes on.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Value {
    /// A node's role in the group.
    Role(Role),
    /// An account's committee weight, where 0 means no seat, or the voting threshold in percent.
    Number(u32),
    /// The value of a system configuration key; empty if no vote has set it.
    Text(String),
    /// Whether an account may deploy contracts where that is restricted (operator status), whether it is frozen, or
    /// whether an access rule is set.
    Flag(bool),
    /// The list of those who are granted a permission.
    Grantees(Grantees),
    /// The setting of an extension, or `None` if the group has never had it.
    Extension(Option<ExtensionSetting>),
    /// The setting of a link, or `None` if the group has never had it.
    Link(Option<Box<LinkSetting>>),
}

impl Value {
    /// Encodes the value as it is hashed and stored. Its kind is not included, because the subject determines it.
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        match self {
            Self::Role(role) => vec![*role as u8],
            Self::Number(number) => number.to_be_bytes().to_vec(),
            Self::Text(text) => text.as_bytes().to_vec(),
            Self::Flag(is) => vec![u8::from(*is)],
            Self::Grantees(grantees) => grantees.to_bytes(),
            Self::Extension(setting) => setting.map_or_default(|setting| setting.to_string().into_bytes()),
            Self::Link(setting) => setting.as_ref().map_or_default(alloy_rlp::encode),
        }
    }

    /// Decodes a stored value of `subject`. Returns `None` if it is malformed, and for a permission, whose stored form
    /// depends on the current entries.
    pub(crate) fn from_bytes(subject: &Subject, bytes: &[u8]) -> Option<Self> {
        match (subject, bytes) {
            (Subject::Node(_), [role]) => Role::from_number(*role).map(Self::Role),
            (Subject::Seat(_) | Subject::Threshold, _) => {
                Some(Self::Number(u32::from_be_bytes(bytes.try_into().ok()?)))
            }
            (Subject::Config(_), _) => Some(Self::Text(String::from_utf8(bytes.to_vec()).ok()?)),
            (Subject::Operator(_) | Subject::Account(_) | Subject::Access(_), [is @ (0 | 1)]) => {
                Some(Self::Flag(*is == 1))
            }
            (Subject::Link(_), _) => Some(Self::Link(Some(alloy_rlp::decode_exact(bytes).ok()?))),
            (Subject::Extension(_), _) => Some(Self::Extension(Some(str::from_utf8(bytes).ok()?.parse().ok()?))),
            _ => None,
        }
    }
}

/// A requested change: a subject (the node, account or setting voted on) and a value of the matching kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChangeRequest {
    /// Give a node this role.
    Role(NodeId, Role),
    /// Set an account's voting weight in the committee. A weight of 0 removes its seat.
    Weight(Address, u32),
    /// Set the percentage of the committee's weight that a change must exceed to pass.
    Threshold(u32),
    /// Set a key of the system configuration to this value.
    Config(String, String),
    /// Grant (`true`) or revoke an account's operator status (the permission to deploy contracts).
    Operator(Address, bool),
    /// Freeze (`true`) or unfreeze an account.
    Frozen(Address, bool),
    /// Grant a permission to exactly these grantees, replacing the previous list.
    Permission(Permission, Grantees),
    /// Set (`true`) or clear an access rule of a contract or a table.
    Access(AccessRule, bool),
    /// Switch an extension on, change its version, or switch it off.
    Extension(ExtensionSetting),
    /// Open, reopen or close this group's end of a link.
    Link(Box<LinkSetting>),
}

impl ChangeRequest {
    /// Creates the request to set `subject` to the value `to`. Returns `None` if the value is of the wrong kind for the
    /// subject.
    pub fn of(subject: &Subject, to: &Value) -> Option<Self> {
        Some(match (subject, to) {
            (Subject::Node(node), Value::Role(role)) => Self::Role(*node, *role),
            (Subject::Seat(account), Value::Number(weight)) => Self::Weight(*account, *weight),
            (Subject::Threshold, Value::Number(percent)) => Self::Threshold(*percent),
            (Subject::Config(key), Value::Text(text)) => Self::Config(key.clone(), text.clone()),
            (Subject::Operator(account), Value::Flag(is)) => Self::Operator(*account, *is),
            (Subject::Account(account), Value::Flag(frozen)) => Self::Frozen(*account, *frozen),
            (Subject::Permission(permission), Value::Grantees(grantees)) => {
                Self::Permission(*permission, grantees.clone())
            }
            (Subject::Access(rule), Value::Flag(is_set)) => Self::Access(rule.clone(), *is_set),
            (Subject::Link(chain_id), Value::Link(Some(setting))) if setting.peer.chain_id == *chain_id => {
                Self::Link(setting.clone())
            }
            (Subject::Extension(name), Value::Extension(Some(setting))) if setting.name == *name => {
                Self::Extension(*setting)
            }
            _ => return None,
        })
    }

    /// Returns what the request would change, without the new value.
    pub fn subject(&self) -> Subject {
        match self {
            Self::Role(node, _) => Subject::Node(*node),
            Self::Weight(account, _) => Subject::Seat(*account),
            Self::Threshold(_) => Subject::Threshold,
            Self::Config(key, _) => Subject::Config(key.clone()),
            Self::Operator(account, _) => Subject::Operator(*account),
            Self::Frozen(account, _) => Subject::Account(*account),
            Self::Permission(permission, _) => Subject::Permission(*permission),
            Self::Access(rule, _) => Subject::Access(rule.clone()),
            Self::Extension(setting) => Subject::Extension(setting.name),
            Self::Link(setting) => Subject::Link(setting.peer.chain_id),
        }
    }

    /// Returns the value that the request would set.
    pub fn to(&self) -> Value {
        match self {
            Self::Role(_, role) => Value::Role(*role),
            Self::Weight(_, number) | Self::Threshold(number) => Value::Number(*number),
            Self::Config(_, text) => Value::Text(text.clone()),
            Self::Operator(_, is) | Self::Frozen(_, is) | Self::Access(_, is) => Value::Flag(*is),
            Self::Permission(_, grantees) => Value::Grantees(grantees.clone()),
            Self::Extension(setting) => Value::Extension(Some(*setting)),
            Self::Link(setting) => Value::Link(Some(setting.clone())),
        }
    }

    /// Returns whether the change needs more than votes: every sealer must also attest that its program supports it.
    pub fn waits_for_sealers(&self) -> bool {
        match self {
            Self::Config(key, _) => key == PROTOCOL_VERSION,
            Self::Extension(setting) => setting.is_on(),
            _ => false,
        }
    }
}

/// One change in a [`crate::Proposal`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The subject (the node, account or setting voted on) and its requested value.
    pub request: ChangeRequest,
    /// The sequence number of this change among the changes of its subject, starting at 1.
    pub number: u64,
    /// Whether a role changes without waiting for liveness attestations, for emergencies.
    pub force: bool,
}
