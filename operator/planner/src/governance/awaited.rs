//! Finds the sealers that delay a protocol upgrade or an extension. Even with enough votes, such a change passes only
//! when every sealer has attested that its program supports it.

use std::fmt;

use althing_governance::{ChangeRequest, PROTOCOL_VERSION, Subject};
use althing_types::NodeId;
use serde::Serialize;

use super::{ChainView, Names};

/// A sealer that has not yet attested that its program supports the proposed protocol version or extension.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AwaitedSealer {
    /// The name of the sealer's Node, or its nodeID if it has no name in this namespace.
    pub name: String,
    #[serde(flatten)]
    pub reason: AwaitedReason,
}

/// The reason why a change waits for a sealer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "reason", rename_all = "camelCase")]
pub enum AwaitedReason {
    /// The sealer's program supports only the protocol versions up to this one.
    OldVersion { supports: u32 },
    /// The sealer's program lacks this version of an extension: the proposed one, or another that has got its votes
    /// earlier and must pass first.
    LacksExtension { extension: String, version: u32 },
    /// The sealer has no current liveness attestation.
    NoAttestation,
}

impl fmt::Display for AwaitedSealer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = &self.name;
        match &self.reason {
            AwaitedReason::OldVersion { supports } => {
                write!(f, "{name} supports only up to {supports} and needs an upgrade")
            }
            AwaitedReason::LacksExtension { extension, version } => {
                write!(f, "{name} lacks version {version} of the extension {extension}")
            }
            AwaitedReason::NoAttestation => write!(f, "{name} has no current liveness attestation"),
        }
    }
}

/// Returns the sealers that delay `request`, those that need another program first. Returns `None` unless `request`
/// sets the protocol version or switches an extension on, and has enough votes.
pub fn awaited_sealers(chain: &ChainView, request: &ChangeRequest, names: Names<'_>) -> Option<Vec<AwaitedSealer>> {
    let named = reasons(chain, request)?
        .into_iter()
        .map(|(node, reason)| AwaitedSealer {
            name: names.subject(&Subject::Node(node)),
            reason,
        });
    let mut all: Vec<_> = named.collect();
    all.sort_by_key(|it| (it.reason == AwaitedReason::NoAttestation, it.name.clone()));
    Some(all)
}

fn reasons(chain: &ChainView, request: &ChangeRequest) -> Option<Vec<(NodeId, AwaitedReason)>> {
    let state = &chain.governance;
    match request {
        ChangeRequest::Config(key, value) if key == PROTOCOL_VERSION => {
            let awaited = state.awaited_version(chain.now)?;
            let reasons = awaited.sealers.into_iter().map(|(node, newest)| match newest {
                Some(supports) => (node, AwaitedReason::OldVersion { supports }),
                None => (node, AwaitedReason::NoAttestation),
            });
            (*value == awaited.version.to_string()).then(|| reasons.collect())
        }
        ChangeRequest::Extension(setting) if state.is_extension_agreed(setting) => {
            let awaited = state.awaited_extension(chain.now)?;
            let lacks = AwaitedReason::LacksExtension {
                extension: awaited.setting.name.to_string(),
                version: awaited.setting.version,
            };
            let lacking = awaited.lacking.into_iter().map(|node| (node, lacks.clone()));
            let silent = awaited
                .silent
                .into_iter()
                .map(|node| (node, AwaitedReason::NoAttestation));
            Some(lacking.chain(silent).collect())
        }
        _ => None,
    }
}
