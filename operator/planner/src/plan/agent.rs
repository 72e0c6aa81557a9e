//! The desired and the observed state of bridge agents. An agent is the process with which one agency signs and
//! delivers a bridge's transfers.

use std::collections::{BTreeMap, BTreeSet};

use althing_bridge_types::{Cause, Config, Problem, Status};
use althing_types::B256;
use althing_types::text::{printable, shortened};
use serde::Serialize;

use crate::name::{AgentName, NodeName};
use crate::plan::PodProblem;

/// The name of the private key file in a bridge agent's folder.
pub const KEY_FILE: &str = "agent.key";
/// The name of the file with the foreign chain's RPC URLs in a bridge agent's folder. It is also the key of that entry
/// in the Secret.
pub const URLS_FILE: &str = "urls";
/// The maximum number of bridge agents in one namespace. Each has a copy of its allow list, so small
/// manifests could otherwise demand gigabytes (ADR 0121).
pub const AGENTS_MAX: usize = 64;

/// The number of characters to which each message from a bridge agent is truncated.
const TEXT_CHARS_MAX: usize = 480;

/// The desired bridge agents. An agent that is not in the map is stopped. `None` means that the agent cannot
/// be planned now and is left unchanged.
pub type Agents = BTreeMap<AgentName, Option<Agent>>;

/// Returns the name of the file in a bridge agent's folder that holds a node's admin token. The token is needed if the
/// node's RPC port has no TLS.
pub fn token_file(node: &NodeName) -> String {
    format!("{node}.token")
}

/// A bridge agent that should run. Besides the configuration, its folder needs its key, the foreign chain's
/// URLs, and either the agency's [`crate::sdk`] files for TLS or the [`token_file`] of each of its nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Agent {
    pub config: Config,
    /// The name of the Secret with the foreign chain's RPC URLs ([`URLS_FILE`]).
    pub endpoints_secret: String,
    /// The local nodes to which the agent sends RPC requests.
    pub nodes: BTreeSet<NodeName>,
}

/// The observed state of a bridge agent's process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ObservedAgent {
    /// The agent's process is not running. The value is the cause, if one is known.
    Stopped(Option<PodProblem>),
    /// The agent's process is running, but has not answered the status request.
    Silent,
    Reports(AgentReport),
}

/// The part of a bridge agent's status that does not change with every block. Its size is bounded, because a tenant of
/// the cluster can forge its agents' answers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AgentReport {
    /// The most serious problem that keeps the agent from working, if any.
    pub obstacle: Option<Problem>,
    /// The most serious problem that does not keep the agent from working, if any.
    pub warning: Option<Problem>,
    /// How the contracts differ from the declared settings, if they do.
    pub difference: Option<Problem>,
    /// The fingerprint of those settings, or `None` until the agent has read both chains.
    pub compared: Option<B256>,
}

impl From<&Status> for AgentReport {
    fn from(status: &Status) -> Self {
        let problem = |it: &Problem| Problem {
            cause: it.cause,
            message: plain(&it.message),
            remedy: plain(&it.remedy),
        };
        let is_warning = |it: &&Problem| it.cause.is_warning() && it.cause != Cause::SettingsDiffer;
        Self {
            obstacle: status.obstacle().map(problem),
            warning: status.problems.iter().find(is_warning).map(problem),
            difference: status.problem(Cause::SettingsDiffer).map(problem),
            compared: status.compared,
        }
    }
}

/// Replaces control characters in an agent's message and truncates it. Untrusted endpoints and contracts choose parts
/// of these messages, which are shown on terminals.
fn plain(text: &str) -> String {
    printable(&shortened(text, TEXT_CHARS_MAX))
}
