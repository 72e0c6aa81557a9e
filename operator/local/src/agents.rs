//! Runs bridge agents as processes on this machine. Each agent has a folder with its configuration, its key and a
//! record of its process.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;

use althing_bridge_types::{CONFIG_FILE, PROGRAM, STATUS_BYTES_MAX, STATUS_PATH, Status};
use althing_types::config::ADMIN_TOKEN_FILE;

use super::children::Children;
use super::nodes::Runner;
use super::process::{ProcessId, health};
use super::stateless::{Record, Stateless};
use super::{LocalError, apply, durable, user_secrets};
use althing_planner::manifest::Manifests;
use althing_planner::name::{AgentName, Namespace};
use althing_planner::plan::agent::{Agent, KEY_FILE, ObservedAgent, token_file};
use althing_planner::plan::{Identity, NamespacePlan, PodProblem, PodProblemKind, UserSecret};

/// A bridge agent that was started from this state directory and has not been deliberately stopped. It may have
/// crashed.
#[derive(Clone, Debug)]
pub struct LocalAgent {
    pub name: AgentName,
    /// The process id of the bridge agent, or `None` if it is not running.
    pub pid: Option<u32>,
    /// The loopback port on which the bridge agent serves its status and metrics.
    pub port: u16,
    /// The file that captures standard output and error.
    pub output: PathBuf,
}

impl Runner {
    fn agent_process(&self, namespace: &Namespace, name: &AgentName) -> Stateless {
        Stateless {
            program: PROGRAM,
            folder: self.layout.agent(namespace, name),
            listens: true,
        }
    }

    fn agent_records(&self, namespace: &Namespace) -> Result<Vec<(AgentName, Stateless, Record)>, LocalError> {
        let mut records = vec![];
        for name in durable::entries(&self.layout.agents(namespace))? {
            let Ok(name) = AgentName::try_from(name) else { continue };
            let process = self.agent_process(namespace, &name);
            records.extend(process.record().map(|record| (name, process, record)));
        }
        Ok(records)
    }

    pub(super) fn agents(&self, namespace: &Namespace) -> Result<Vec<LocalAgent>, LocalError> {
        let records = self.agent_records(namespace)?.into_iter();
        let agents = records.map(|(name, process, record)| LocalAgent {
            name,
            pid: process.live().map(|id| id.pid),
            port: record.port,
            output: process.output(),
        });
        Ok(agents.collect())
    }

    pub(super) fn observe_agents(
        &self,
        namespace: &Namespace,
    ) -> Result<BTreeMap<AgentName, ObservedAgent>, LocalError> {
        let observe = |process: &Stateless, record: Record| {
            if process.live().is_some() {
                let answer = health::get(SocketAddr::new(self.listen, record.port), STATUS_PATH, STATUS_BYTES_MAX);
                let status = answer.and_then(|body| serde_json::from_str::<Status>(&body).ok());
                return status.map_or(ObservedAgent::Silent, |it| ObservedAgent::Reports((&it).into()));
            }
            let (kind, message) = match record.failure {
                Some(why) => (PodProblemKind::PodCannotStart, why),
                None => (PodProblemKind::ContainerCrashes, process.last_words()),
            };
            ObservedAgent::Stopped(Some(PodProblem { kind, message }))
        };
        let records = self.agent_records(namespace)?.into_iter();
        Ok(records
            .map(|(name, process, record)| (name, observe(&process, record)))
            .collect())
    }

    /// Stops the bridge agents for which `goes` returns true, and returns the processes that were terminated. Their
    /// folders are kept.
    pub(super) fn stop_agents(
        &self,
        namespace: &Namespace,
        goes: impl Fn(&AgentName) -> bool,
    ) -> Result<Vec<ProcessId>, LocalError> {
        let mut ended = vec![];
        for (name, process, _) in self.agent_records(namespace)? {
            if goes(&name) {
                ended.extend(process.stop(self)?);
            }
        }
        Ok(ended)
    }

    pub(super) fn agent_binary(&self) -> PathBuf {
        self.binary.with_file_name(PROGRAM)
    }

    /// Starts, restarts and stops bridge agents to match the plan. An agent is restarted if its files or its executable
    /// have changed.
    ///
    /// `program` is the SHA-256 digest of [`Self::agent_binary`]. With `None`, the executable is assumed to be
    /// unchanged.
    pub(super) fn run_agents(
        &self,
        all: &Manifests,
        plan: &NamespacePlan,
        program: Option<&str>,
        children: &mut Children,
    ) -> Result<(), LocalError> {
        let namespace = &plan.namespace;
        self.stop_agents(namespace, |name| !plan.desired.agents.contains_key(name))?;
        for (name, agent) in &plan.desired.agents {
            let Some(agent) = agent else { continue };
            // The agent would reload its files by itself, but its next status might still reflect the old ones.
            let has_changed = self.write_agent_files(all, namespace, name, agent)?;
            let arguments = |address| althing_bridge_types::arguments(CONFIG_FILE, address);
            let process = self.agent_process(namespace, name);
            process.run(self, has_changed, program, arguments, children)?;
        }
        Ok(())
    }

    /// Writes a bridge agent's key, configuration and endpoints, and links its nodes' admin tokens. Returns whether any
    /// file has changed.
    fn write_agent_files(
        &self,
        all: &Manifests,
        namespace: &Namespace,
        name: &AgentName,
        agent: &Agent,
    ) -> Result<bool, LocalError> {
        let key = apply::private_key(&self.layout, namespace, &Identity::Agent(name.clone()))?;
        let config = agent.config.render();
        let folder = self.layout.agent(namespace, name);
        let endpoints = UserSecret::endpoints(&agent.endpoints_secret);
        let mut has_changed = user_secrets::update_private_file(&folder.join(KEY_FILE), Some(&key))?;
        has_changed |= user_secrets::update_private_file(&folder.join(CONFIG_FILE), Some(config.as_bytes()))?;
        has_changed |= user_secrets::write_files(&folder, all, namespace, &[endpoints])?;
        // Link instead of copying, because a node generates a new token at each start.
        for node in &agent.nodes {
            let token = self.layout.data(namespace, node).join(ADMIN_TOKEN_FILE);
            durable::link(&folder.join(token_file(node)), &token)?;
        }
        Ok(has_changed)
    }
}
