//! The steps of a plan: the individual actions that bring a namespace from its observed state to its desired state.

use std::fmt;

use serde::Serialize;

use crate::exchange::attestation_record::AttestationOrder;
use crate::name::NodeName;
use crate::plan::{
    CertificateOrder, File, FileContent, GenesisRecord, KeyOrder, KeyReplacement, Process, RequestOrder,
};

/// One action of a plan, such as generating a key, writing a file or restarting a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum Step {
    /// Generate and store a private key. An existing key is never overwritten.
    CreateKey(KeyOrder),
    /// Replace a revoked private key with a new one.
    ReplaceKey(KeyReplacement),
    /// Create and store a certificate signing request.
    CreateRequest(RequestOrder),
    /// Issue a certificate and store it with the subject's key.
    IssueCertificate(CertificateOrder),
    /// Store a certificate that was issued elsewhere for a key of this namespace.
    StoreCertificate {
        subject: crate::plan::Identity,
        /// The certificate in PEM.
        certificate: String,
    },
    /// Sign public data that is shared with other agencies, and store the signatures.
    Attest(AttestationOrder),
    /// Store a group's genesis document permanently.
    RecordGenesis(GenesisRecord),
    /// Write one of a node's files atomically: write to a temporary name, sync, and rename.
    WriteFile(File),
    /// Start a node that is not running.
    StartProcess(Process),
    /// Stop the node and start it with the given settings. The disruption rules allowed this at the time of planning.
    RestartProcess(Process),
    /// Update the recorded settings of a running node, which loads new groups from its files without a restart. Nothing
    /// needs doing on a platform that keeps no separate record of the process.
    AmendProcess(Process),
    /// Stop a node that is suspended or whose manifest was deleted. Its folder is kept (spec/safety.md 2).
    StopProcess(NodeName),
}

impl Step {
    /// Returns the node whose process this step starts, stops or changes, or `None` for a step that only writes data.
    pub const fn process(&self) -> Option<&NodeName> {
        match self {
            Self::StartProcess(process) | Self::RestartProcess(process) | Self::AmendProcess(process) => {
                Some(&process.node)
            }
            Self::StopProcess(node) => Some(node),
            _ => None,
        }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::CreateKey(KeyOrder {
                identity,
                hsm: Some(hsm),
                ..
            }) => {
                let verb = if hsm.new_for.is_some() { "make" } else { "find" };
                write!(f, "{verb} key {identity} in the HSM, as {}", hsm.uri)
            }
            Self::CreateKey(order) => write!(f, "make key {}", order.identity),
            Self::ReplaceKey(order) => write!(f, "replace key {}", order.identity),
            Self::CreateRequest(order) => write!(f, "make certificate request of {}", order.identity),
            Self::IssueCertificate(order) => write!(f, "issue certificate of {} by {}", order.subject, order.issuer),
            Self::StoreCertificate { subject, .. } => write!(f, "keep certificate of {subject}"),
            Self::Attest(order) => {
                let objects: Vec<_> = order.unsigned.iter().map(|wanted| wanted.object.as_str()).collect();
                write!(f, "attest for {}: {}", order.signer, objects.join(", "))
            }
            Self::RecordGenesis(record) => write!(f, "record genesis of {}: {}", record.group, record.hash),
            Self::WriteFile(File {
                at,
                content: FileContent::Text(_),
                ..
            }) => write!(f, "write {at}"),
            Self::WriteFile(File {
                at,
                content: FileContent::PrivateKey(_),
                ..
            }) => write!(f, "write {at} (private)"),
            Self::StartProcess(process) => write!(f, "start {}", process.node),
            Self::RestartProcess(process) => write!(f, "restart {}", process.node),
            Self::AmendProcess(process) => write!(f, "load new groups on {}", process.node),
            Self::StopProcess(node) => write!(f, "stop {node}"),
        }
    }
}
