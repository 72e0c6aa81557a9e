//! The sealers for which a vote on the protocol version waits.

use std::fmt;

use althing_governance::{ChangeRequest, PROTOCOL_VERSION, Subject};
use serde::Serialize;

use super::{ChainView, Names};

/// A sealer that has not proved that its program supports a version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AwaitedSealer {
    /// The Node's name, else its nodeID.
    pub name: String,
    /// The newest version of its program; none without a current proof of life.
    pub supports: Option<u32>,
}

impl fmt::Display for AwaitedSealer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.supports {
            Some(newest) => write!(f, "{} supports only up to {newest} and needs an upgrade", self.name),
            None => write!(f, "{} has no current proof of life", self.name),
        }
    }
}

/// The sealers that a request waits for, those with old programs first; none unless it is for a protocol version and has its votes.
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
