//! The three files that two agencies send each other. Pure.
//!
//! The checksum only finds damage and careless edits. Forgeries fail on the phrases, on the attestations of the objects, and on the
//! registrar's own copy of the invitation.

use alloy_primitives::{B256, keccak256};
use althing_crds::v1alpha1::{Cryptography, Revocations, Trust};
use althing_operator::manifest::FILE_BYTES_MAX;
use althing_operator::name::{AgencyName, ConsortiumName, GroupName, NodeName};
use anyhow::{Context, anyhow, ensure};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::bundle::export::PRIVATE_KEY_MARKER;
use crate::yaml_text::to_yaml;

const CHECKSUM: &str = "checksum";

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind")]
pub enum Letter {
    Invitation(Box<Invitation>),
    Application(Application),
    Welcome(Welcome),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Invitation {
    pub from: AgencyName,
    pub to: AgencyName,
    pub expires: Timestamp,
    pub terms: Terms,
    /// The Agencies and Nodes of the members.
    pub objects: Vec<Value>,
}

/// Not a whole Consortium, whose template would let the registrar choose metadata in another company's cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct Terms {
    pub consortium: ConsortiumName,
    pub chain_id: i64,
    pub cryptography: Cryptography,
    pub trust: Trust,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revocations: Option<Revocations>,
    pub group: GroupName,
    /// The Group's spec: with the hash of its genesis, or a draft that lacks the invited agency.
    pub spec: Value,
}

impl Terms {
    /// Whether the invited agency goes into the genesis.
    pub fn is_founding(&self) -> bool {
        self.spec["genesis"]["hash"].is_null()
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Application {
    pub from: AgencyName,
    /// [`Invitation::id`]. Unsigned, and only for a clear error: the phrase of the application covers it.
    pub invitation: B256,
    /// A founder's nodes in the genesis.
    pub sealers: Vec<NodeName>,
    /// Its Agency and Nodes, signed by the key of its request.
    pub objects: Vec<Value>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Welcome {
    pub from: AgencyName,
    pub to: AgencyName,
    pub group: GroupName,
    pub certificate: String,
    /// The registrar's Agencies, with their signed genesis hashes and checkpoints, and their Nodes.
    pub objects: Vec<Value>,
}

impl Invitation {
    pub fn id(&self) -> B256 {
        digest(&json!(self))
    }

    pub fn check_date(&self, now: Timestamp) -> anyhow::Result<()> {
        ensure!(
            now <= self.expires,
            "the invitation of {to} expired at {}; {} runs `invite {to}` again, and {to} answers the new one with `join`",
            self.expires,
            self.from,
            to = self.to,
        );
        Ok(())
    }
}

fn digest(value: &Value) -> B256 {
    keccak256(value.to_string())
}

impl Letter {
    /// Its name, its recipient and the command that takes it.
    pub fn route(&self) -> (&'static str, &str, &'static str) {
        match self {
            Self::Invitation(it) => ("an invitation", it.to.as_str(), "join"),
            Self::Application(_) => ("an application", "the registrar", "admit"),
            Self::Welcome(it) => ("a welcome", it.to.as_str(), "accept"),
        }
    }

    /// The error of a command that takes another kind.
    pub fn misplaced(&self) -> anyhow::Error {
        let (kind, reader, command) = self.route();
        anyhow!("this file is {kind}, which {reader} gives to `{command}`; the order is invite, join, admit, accept")
    }

    pub fn to_text(&self) -> anyhow::Result<String> {
        let mut value = serde_json::to_value(self)?;
        value[CHECKSUM] = json!(digest(&value));
        let (kind, reader, command) = self.route();
        let text = format!(
            "# This is {kind}. It holds no secret. Do not edit or apply it: {reader} gives it to `althing {command}`.\n{}",
            to_yaml(&value)?
        );
        ensure!(!text.contains(PRIVATE_KEY_MARKER), "{kind} must hold no private key");
        Ok(text)
    }

    pub fn read(text: &str) -> anyhow::Result<Self> {
        ensure!(
            text.len() <= FILE_BYTES_MAX,
            "the file has more than {FILE_BYTES_MAX} bytes, which no invitation, application or welcome has"
        );
        ensure!(
            !text.contains(PRIVATE_KEY_MARKER),
            "the file holds a private key, which must not leave its namespace; treat the key as compromised"
        );
        let mut value = serde_yaml::from_str::<Value>(text).unwrap_or_default();
        let stated = value.as_object_mut().and_then(|fields| fields.remove(CHECKSUM));
        let stated = stated.context("the file is no invitation, application or welcome, or it is damaged")?;
        ensure!(
            stated == json!(digest(&value)),
            "the file was altered after it was written; ask its sender for it again"
        );
        serde_json::from_value(value).context("the file cannot be read; if a newer Althing wrote it, upgrade first")
    }
}
