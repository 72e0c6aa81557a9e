//! The interface for creating, starting, stopping, removing and recovering groups while the node runs. It follows
//! `GroupManager` in the JSON-RPC API of FISCO BCOS 2.x.

use althing_types::GroupId;
use serde_json::Value;

/// The state of a group on one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lifecycle {
    /// The group does not exist on this node.
    Inexistent,
    /// The group is writing its last block and closing its ledger.
    Stopping,
    /// The group is running.
    Running,
    /// An administrator has created or stopped the group. It stays stopped until an administrator starts it.
    Stopped,
    /// An administrator has removed the group. Its data is kept, so that it can be recovered.
    Deleted,
    /// The group should be running but is not, or its recorded state cannot be read.
    Unknown,
}

impl Lifecycle {
    /// Returns the name of this state in FISCO's API.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Inexistent => "INEXISTENT",
            Self::Stopping => "STOPPING",
            Self::Running => "RUNNING",
            Self::Stopped => "STOPPED",
            Self::Deleted => "DELETED",
            Self::Unknown => "UNKNOWN",
        }
    }
}

/// FISCO's result code for a request to create, start, stop, remove or recover a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum LifecycleCode {
    /// The request succeeded.
    Success = 0x0,
    /// The node failed to carry out the request; the message gives the reason.
    Internal = 0x1,
    /// The group to be created already exists.
    Exists = 0x2,
    /// The request was refused because the group is running.
    Running = 0x3,
    /// The group is already stopped.
    Stopped = 0x4,
    /// The request was refused because the group has been removed.
    Deleted = 0x5,
    /// There is no such group.
    NotFound = 0x6,
    /// A parameter is invalid.
    Parameters = 0x7,
    /// One of the new group's sealers is not connected to this node.
    NotConnected = 0x8,
    /// The file `group.N.genesis` already exists.
    GenesisExists = 0x9,
    /// The file `group.N.ini` already exists.
    SettingsExist = 0xa,
    /// The file `group.N.genesis` is missing.
    GenesisMissing = 0xb,
    /// The group is still stopping.
    Stopping = 0xd,
    /// The group cannot be recovered, because it has not been removed.
    NotDeleted = 0xe,
}

/// The response to a request that creates, starts, stops, removes or recovers a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LifecycleAnswer {
    /// FISCO's result code for the request.
    pub code: LifecycleCode,
    /// An explanation for the user.
    pub message: String,
}

impl LifecycleAnswer {
    /// Creates a response from a result code and an explanation.
    pub fn new(code: LifecycleCode, message: impl Into<String>) -> Self {
        let message = message.into();
        Self { code, message }
    }
}

/// Changes the set of groups that a node runs. Every method may wait for the disk or for a block in progress, so it is called on a blocking
/// thread of the runtime.
pub trait GroupLifecycle: Send + Sync {
    /// Creates a group's files without starting it. `asked` is the client's parameter, `{"timestamp": "ms", "sealers":
    /// [nodeID, ...]}`.
    fn generate(&self, group: GroupId, asked: &Value) -> LifecycleAnswer;
    /// Starts a group that was newly created or stopped.
    fn start(&self, group: GroupId) -> LifecycleAnswer;
    /// Stops a group after the block in progress. It stays stopped even if the node restarts.
    fn stop(&self, group: GroupId) -> LifecycleAnswer;
    /// Marks a stopped group as removed. Its files and data are kept.
    fn remove(&self, group: GroupId) -> LifecycleAnswer;
    /// Undoes the removal of a group, leaving it stopped.
    fn recover(&self, group: GroupId) -> LifecycleAnswer;
    /// Returns the group's state, with an explanation if it is abnormal.
    fn status(&self, group: GroupId) -> (Lifecycle, Option<String>);
}
