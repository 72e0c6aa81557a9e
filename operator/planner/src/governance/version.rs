//! Finds the sealers that delay a protocol upgrade. Even with enough votes, a new protocol version passes only when
//! every sealer has attested that it supports it.

use std::fmt;

use althing_governance::{ChangeRequest, PROTOCOL_VERSION, Subject};
use serde::Serialize;

use super::{ChainView, Names};

/// A sealer that has not yet attested that its software supports the proposed protocol version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AwaitedSealer {
    /// The name of the sealer's Node, or its nodeID if it has no name in this namespace.
    pub name: String,
    /// The highest protocol version that the sealer supports, or `None` if it has no current liveness attestation.
    pub supports: Option<u32>,
}

impl fmt::Display for AwaitedSealer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.supports {
            Some(newest) => write!(f, "{} supports only up to {newest} and needs an upgrade", self.name),
            None => write!(f, "{} has no current liveness attestation", self.name),
        }
    }
}

/// Returns the sealers that delay the protocol upgrade `request`, those with outdated software first. Returns `None`
/// unless `request` sets the protocol version and has enough votes.
pub fn awaited_sealers(chain: &ChainView, request: &ChangeRequest, names: Names<'_>) -> Option<Vec<AwaitedSealer>> {
    let ChangeRequest::Config(key, value) = request else {
        return None;
    };
    let awaited = chain.governance.awaited_version(chain.now)?;
    let named = awaited.sealers.into_iter().map(|(node, supports)| AwaitedSealer {
        name: names.subject(&Subject::Node(node)),
        supports,
    });
    let mut all: Vec<_> = named.collect();
    all.sort_by_key(|it| (it.supports.is_none(), it.name.clone()));
    (key == PROTOCOL_VERSION && *value == awaited.version.to_string()).then_some(all)
}
