//! What commands have asked of the supervisor. It is kept in files, so that it holds after a reboot too.

use std::collections::BTreeSet;
use std::path::PathBuf;

use althing_planner::name::{Namespace, NodeName};
use jiff::SignedDuration;
use serde::{Deserialize, Serialize};

use super::durable::{self, Mode};
use super::program::Executable;
use super::{Layout, LocalError};

/// The requests for single nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeRequests {
    /// The nodes that `althing stop` has stopped.
    pub stopped: BTreeSet<NodeName>,
    /// The nodes for which `althing restart` has asked, and that have not been started since.
    pub restarts: BTreeSet<NodeName>,
}

impl NodeRequests {
    pub(super) fn read(layout: &Layout, namespace: &Namespace) -> Result<Self, LocalError> {
        Ok(durable::read_json(&layout.requests(namespace))?.unwrap_or_default())
    }

    /// Changes the stored requests. The file is written only if they differ.
    pub(super) fn update(
        layout: &Layout,
        namespace: &Namespace,
        change: impl FnOnce(&mut Self),
    ) -> Result<(), LocalError> {
        let before = Self::read(layout, namespace)?;
        let mut after = before.clone();
        change(&mut after);
        if after == before {
            return Ok(());
        }
        durable::write_json(&layout.requests(namespace), &after, Mode::Public)
    }
}

/// The options of the last `althing up`, with which the supervisor goes on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct RecordedSettings {
    pub node_binary: PathBuf,
    /// The node's executable as it was then. Only another `up` upgrades running nodes to a different one.
    pub executable: Executable,
    pub port_offset: u16,
    pub canary_period: SignedDuration,
}
