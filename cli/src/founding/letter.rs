//! The three files that the registrar and an invited agency exchange: the invitation, the application and the welcome.
//! This module performs no I/O.
//!
//! Each file has a checksum, which detects only damage and accidental edits. Forgeries are detected by the verification
//! phrases, by the signatures on the objects, and by the registrar's own copy of the invitation.

use std::collections::BTreeMap;

use alloy_primitives::{Address, B256, keccak256};
use althing_crds::v1alpha1::{Cryptography, Revocations, Trust};
use althing_planner::governance::AgencyRole;
use althing_planner::manifest::FILE_BYTES_MAX;
use althing_planner::name::{AgencyName, ConsortiumName, GroupName, NodeName};
use anyhow::{Context, anyhow, ensure};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::bundle::export::PRIVATE_KEY_MARKER;
use crate::yaml_text::to_yaml;

pub(super) const CHECKSUM: &str = "checksum";

/// One of the three files exchanged when an agency joins a consortium: its invitation, its application for a
/// certificate, or the welcome that carries the certificate.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind")]
pub enum Letter {
    Invitation(Box<Invitation>),
    Application(Application),
    Welcome(Box<Welcome>),
}

/// The file with which the agency that runs the consortium's root CA invites another agency to a group. `invite` writes
/// it and `join` reads it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Invitation {
    pub from: AgencyName,
    pub to: AgencyName,
    pub expires: Timestamp,
    /// The part that the agency is to play. A founder is always a member.
    pub role: AgencyRole,
    /// The number of nodes with which the agency gets the same share as the other members.
    pub nodes: u8,
    pub terms: Terms,
}

/// The settings of the consortium and the group that an invitation offers, and that a welcome brings up to date.
///
/// This is deliberately not a whole Consortium manifest, because that would let the inviting agency choose the metadata
/// of Kubernetes objects in the invited agency's cluster.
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
    /// The Group's spec. For a running group it includes the genesis hash. In an invitation to a new group it is a draft,
    /// which lacks the invited founders.
    pub spec: Value,
    /// The state of the group, or `None` if it has yet to be founded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub running: Option<RunningGroup>,
}

/// What an agency must know to join a running group. Its members confirm all of it with the group's phrase.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RunningGroup {
    /// The recorded genesis document.
    pub genesis: String,
    /// A block that the ledger must contain, in the format of `group.N.checkpoint`. It is absent if the group has no
    /// block. An invitation also lacks it if the registrar has had no partner yet, because it then signs none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checkpoint: Option<String>,
    /// The governance account of each agency that has a node in the group.
    pub members: BTreeMap<AgencyName, Address>,
}

impl Terms {
    /// Returns whether the invited agency becomes a founder, named in the group's genesis, instead of joining an
    /// existing group by vote.
    pub const fn is_founding(&self) -> bool {
        self.running.is_none()
    }
}

/// The file with which an invited agency answers its invitation and requests a certificate. `join` writes it and
/// `admit` reads it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Application {
    pub from: AgencyName,
    /// The [`Invitation::id`] of the invitation that is being answered. This field is unsigned, and only reveals mistakes
    /// early. An altered invitation changes nothing that counts, because the terms of the welcome are confirmed.
    pub invitation: B256,
    /// The applicant's public Agency and Node manifests, signed with the key of its certificate signing request.
    pub objects: Vec<Value>,
}

/// The file with which the registrar sends admitted agencies their certificates and the group's terms. `admit` writes it
/// and `accept` reads it. All founders of a group get the same file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Welcome {
    pub from: AgencyName,
    /// The certificate of each admitted agency, in PEM.
    pub certificates: BTreeMap<AgencyName, String>,
    /// The role in the invitation. It decides only what the agency requests: the members vote on the role that they see.
    pub role: AgencyRole,
    #[serde(default, skip_serializing_if = "ChangeNumbers::is_empty")]
    pub changes: ChangeNumbers,
    pub terms: Terms,
    /// The public Agency and Node manifests of the founders, or of the members of a running group.
    pub objects: Vec<Value>,
}

/// The values of `change` with which an agency requests its roles and its seat. Only those above 1 are listed, which an
/// agency has if it returns to a group. They need no verification, because a wrong number makes the request void.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ChangeNumbers {
    pub nodes: BTreeMap<NodeName, i64>,
    pub seat: Option<i64>,
}

impl ChangeNumbers {
    fn is_empty(&self) -> bool {
        self.nodes.is_empty() && self.seat.is_none()
    }
}

impl Invitation {
    /// Returns the Keccak-256 hash of the invitation's content, which identifies it.
    pub fn id(&self) -> B256 {
        digest(&json!(self))
    }

    /// Returns an error if the invitation has expired at the time `now`.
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
    /// Returns three texts for messages about this file: its kind (such as "an invitation"), its recipient, and the
    /// command that reads it.
    pub fn route(&self) -> (&'static str, &str, &'static str) {
        match self {
            Self::Invitation(it) => ("an invitation", it.to.as_str(), "join"),
            Self::Application(_) => ("an application", "the registrar", "admit"),
            Self::Welcome(it) => match it.certificates.first_key_value() {
                Some((to, _)) if !it.terms.is_founding() => ("a welcome", to.as_str(), "accept"),
                _ => ("a welcome", "every founder", "accept"),
            },
        }
    }

    /// Returns the error for a user who passed this file to a command that expects another kind. The message names the
    /// right command.
    pub fn misplaced(&self) -> anyhow::Error {
        let (kind, reader, command) = self.route();
        anyhow!("this file is {kind}, which {reader} gives to `{command}`; the order is invite, join, admit, accept")
    }

    /// Serialises the file as YAML, with a checksum and an explanatory comment.
    ///
    /// # Errors
    ///
    /// Fails if the text would contain a private key.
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

    /// Parses one of the files exchanged when an agency joins: an invitation, an application or a welcome. Signatures
    /// are not verified here.
    ///
    /// # Errors
    ///
    /// Fails if the text is too large or malformed, contains a private key, or does not match its checksum.
    pub fn read(text: &str) -> anyhow::Result<Self> {
        ensure!(
            text.len() <= FILE_BYTES_MAX,
            "the file has more than {FILE_BYTES_MAX} bytes, which no invitation, application or welcome has"
        );
        ensure!(
            !text.contains(PRIVATE_KEY_MARKER),
            "the file holds a private key, which must never leave its owner; treat the key as compromised"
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
