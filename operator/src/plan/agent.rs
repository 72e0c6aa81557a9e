//! The agents of bridges: how they should run, and what is seen of them.

use std::collections::{BTreeMap, BTreeSet};

use althing_bridge_types::{ChainStatus, Change, Config, Problem, Sides, Status};
use althing_types::Address;
use althing_types::text::{printable, shortened};
use serde::Serialize;

use crate::name::{AgentName, NodeName};
use crate::plan::PodProblem;

/// The key in an agent's folder.
pub const KEY_FILE: &str = "agent.key";
/// The foreign endpoints in an agent's folder, and their key in a Secret.
pub const URLS_FILE: &str = "urls";
/// The agents that one namespace may run. Each has a copy of its allow-list, so that small manifests could ask for gigabytes (ADR 0050).
pub const AGENTS_MAX: usize = 64;

/// The characters that are kept of each text of an agent.
const TEXT_CHARS_MAX: usize = 480;
/// More than the contracts hold on one side.
const VALIDATORS_MAX: usize = 64;

/// The agents that may run; any other is stopped. One without a value cannot be planned now, and stays as it is.
pub type Agents = BTreeMap<AgentName, Option<Agent>>;

/// The admin token of a node with a plain port, in an agent's folder.
pub fn token_file(node: &NodeName) -> String {
    format!("{node}.token")
}

/// An agent that should run. Beside its configuration, its folder needs its key, the URLs, and either the agency's [`crate::sdk`] files for
/// TLS or the [`token_file`] of each of its nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Agent {
    pub config: Config,
    /// The Secret with [`URLS_FILE`]; none if the foreign chain is a group.
    pub endpoints_secret: Option<String>,
    /// The nodes that it asks.
    pub nodes: BTreeSet<NodeName>,
}

/// An agent as the edge finds it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ObservedAgent {
    /// Its process does not run, for this cause if one is known.
    Stopped(Option<PodProblem>),
    /// It runs and has not answered.
    Silent,
    Reports(AgentReport),
}

/// The part of an agent's status that does not change with every block, bounded: a tenant can answer in the place of its agents.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AgentReport {
    /// The gravest problem that keeps it from working.
    pub obstacle: Option<Problem>,
    /// The gravest of the others.
    pub warning: Option<Problem>,
    /// The changes of the contracts that wait for signatures or for their execution, in words.
    pub changes: Vec<String>,
    /// None until it has read both chains.
    pub in_force: Option<Sides<InForce>>,
}

/// The settings of one side that an agent reports in full.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InForce {
    pub validators: BTreeSet<Address>,
    pub threshold: u8,
    pub paused: bool,
    pub epoch: u64,
}

impl From<&Status> for AgentReport {
    fn from(status: &Status) -> Self {
        let problem = |it: &Problem| Problem {
            cause: it.cause,
            message: plain(&it.message),
            remedy: plain(&it.remedy),
        };
        let change = |it: &Change| {
            let summary = plain(&it.summary);
            let signed = it.signers.len();
            let next = if it.is_signed() {
                "waits for an agent with coins to execute it"
            } else {
                "takes effect when enough signers declare the same"
            };
            format!(
                "on {}, {summary}: {signed} of {} signatures, so it {next}",
                it.side, it.needed
            )
        };
        let in_force = |it: &ChainStatus| InForce {
            validators: it.validators.iter().take(VALIDATORS_MAX).copied().collect(),
            threshold: it.threshold,
            paused: it.paused,
            epoch: it.epoch,
        };
        Self {
            obstacle: status.obstacle().map(problem),
            warning: status.problems.iter().find(|it| it.cause.is_warning()).map(problem),
            changes: status.changes.iter().take(2).map(change).collect(),
            in_force: (status.chains.as_ref()).map(|chains| Sides::from_fn(|side| in_force(&chains[side]))),
        }
    }
}

/// Endpoints and contracts choose parts of these texts, and they end up on terminals.
fn plain(text: &str) -> String {
    printable(&shortened(text, TEXT_CHARS_MAX))
}
