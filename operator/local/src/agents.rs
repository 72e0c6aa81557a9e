//! Runs bridge agents as processes on this machine. Each agent has a folder with its configuration, its key and a
//! record of its process.

use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::time::Instant;

use althing_bridge_types::{CONFIG_FILE, PROGRAM, STATUS_BYTES_MAX, STATUS_PATH, Status};
use althing_types::config::ADMIN_TOKEN_FILE;
use serde::{Deserialize, Serialize};

use super::durable::{self, Mode};
use super::process::{ProcessId, health, pid, port, start, stop};
use super::supervise::{Children, POLL_INTERVAL, Supervisor};
use super::{LocalError, apply, given};
use althing_operator::manifest::Manifests;
use althing_operator::name::{AgentName, Namespace};
use althing_operator::plan::agent::{Agent, KEY_FILE, ObservedAgent, token_file};
use althing_operator::plan::{GivenSecret, Identity, NamespacePlan, PodProblem, PodProblemKind};

const RECORD_FILE: &str = "process.json";
const OUTPUT_FILE: &str = "log/output.log";

/// A bridge agent that was started from this state directory and has not been deliberately stopped. It may have
/// crashed.
#[derive(Clone, Debug)]
pub struct LocalAgent {
    pub name: AgentName,
    /// The process id of the bridge agent (relayer), or `None` if it is not running.
    pub pid: Option<u32>,
    /// The loopback port on which the bridge agent (relayer) serves its status and metrics.
    pub port: u16,
    /// The file that captures standard output and error.
    pub output: PathBuf,
}

#[derive(Debug, Default, Serialize, Deserialize)]
struct Record {
    port: u16,
    /// The process of the bridge agent (relayer), or `None` if it has not been spawned yet or could not be.
    id: Option<ProcessId>,
    /// The reason why the bridge agent (relayer) could not be started, if it could not.
    failure: Option<String>,
    /// The SHA-256 digest of the executable that was started, in hex.
    program: Option<String>,
}

impl Supervisor {
    fn agent_records(&self, namespace: &Namespace) -> Result<Vec<(AgentName, PathBuf, Record)>, LocalError> {
        let mut records = vec![];
        for name in durable::entries(&self.layout.agents(namespace))? {
            let Ok(name) = AgentName::try_from(name) else { continue };
            let folder = self.layout.agent(namespace, &name);
            records.extend(read_record(&folder).map(|record| (name, folder, record)));
        }
        Ok(records)
    }

    pub(super) fn agents(&self, namespace: &Namespace) -> Result<Vec<LocalAgent>, LocalError> {
        let records = self.agent_records(namespace)?.into_iter();
        let agents = records.map(|(name, folder, record)| LocalAgent {
            name,
            pid: live(&folder, &record).map(|id| id.pid),
            port: record.port,
            output: folder.join(OUTPUT_FILE),
        });
        Ok(agents.collect())
    }

    pub(super) fn observe_agents(
        &self,
        namespace: &Namespace,
    ) -> Result<BTreeMap<AgentName, ObservedAgent>, LocalError> {
        let observe = |folder: &Path, record: Record| {
            if live(folder, &record).is_some() {
                let answer = health::get(SocketAddr::new(self.listen, record.port), STATUS_PATH, STATUS_BYTES_MAX);
                let status = answer.and_then(|body| serde_json::from_str::<Status>(&body).ok());
                return status.map_or(ObservedAgent::Silent, |it| ObservedAgent::Reports((&it).into()));
            }
            let output = folder.join(OUTPUT_FILE);
            let (kind, message) = match record.failure {
                Some(why) => (PodProblemKind::PodCannotStart, why),
                None => (
                    PodProblemKind::ContainerCrashes,
                    format!("{} ends with: {}", output.display(), start::last_lines(&output, 1)),
                ),
            };
            ObservedAgent::Stopped(Some(PodProblem { kind, message }))
        };
        let records = self.agent_records(namespace)?.into_iter();
        Ok(records
            .map(|(name, folder, record)| (name, observe(&folder, record)))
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
        for (name, folder, record) in self.agent_records(namespace)? {
            if goes(&name) {
                ended.extend(self.stop_agent(&name, &folder, &record)?);
                durable::remove(&folder.join(RECORD_FILE))?;
            }
        }
        Ok(ended)
    }

    fn stop_agent(&self, name: &AgentName, folder: &Path, record: &Record) -> Result<Option<ProcessId>, LocalError> {
        match live(folder, record) {
            Some(id) if !stop::stop(&id, self.stop_timeout) => Err(LocalError::AgentWillNotEnd {
                agent: name.clone(),
                pid: id.pid,
            }),
            ended => Ok(ended),
        }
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
            let folder = self.layout.agent(namespace, name);
            let has_changed = self.write_agent_files(all, namespace, name, agent)?;
            let record = read_record(&folder).unwrap_or_default();
            let is_replaced = program.is_some() && program != record.program.as_deref();
            // The agent would reload its files by itself, but its next status might still reflect the old ones.
            if has_changed || is_replaced {
                self.stop_agent(name, &folder, &record)?;
            }
            if live(&folder, &record).is_none() {
                self.start_agent(&folder, record.port, program, children)?;
            }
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
        let endpoints = agent.endpoints_secret.as_deref().map(GivenSecret::endpoints);
        let mut has_changed = given::update_private_file(&folder.join(KEY_FILE), Some(&key))?;
        has_changed |= given::update_private_file(&folder.join(CONFIG_FILE), Some(config.as_bytes()))?;
        has_changed |= given::write_files(&folder, all, namespace, endpoints.as_slice())?;
        // Link instead of copying, because a node generates a new token at each start.
        for node in &agent.nodes {
            let token = self.layout.data(namespace, node).join(ADMIN_TOKEN_FILE);
            durable::link(&folder.join(token_file(node)), &token)?;
        }
        Ok(has_changed)
    }

    /// Starts a bridge agent, on `last_port` if that is free, and waits until it listens, exits or times out. A failure
    /// to start is recorded instead of returned.
    ///
    /// The process record is written before and after the start, so a crash in between leaves no untracked process.
    fn start_agent(
        &self,
        folder: &Path,
        last_port: u16,
        program: Option<&str>,
        children: &mut Children,
    ) -> Result<(), LocalError> {
        let any_port = || {
            TcpListener::bind((self.listen, 0))
                .and_then(|it| it.local_addr())
                .map_or(0, |it| it.port())
        };
        let port = Some(last_port)
            .filter(|it| *it != 0 && port::is_free(self.listen, *it))
            .unwrap_or_else(any_port);
        let write = |id, failure| {
            let record = Record {
                port,
                id,
                failure,
                program: program.map(str::to_owned),
            };
            durable::write_json(&folder.join(RECORD_FILE), &record, Mode::Private)
        };
        let binary = self.agent_binary();
        if !binary.is_file() {
            let why = format!(
                "{} is missing; copy it there from the release archive, or build it (cargo build -p {PROGRAM})",
                binary.display()
            );
            return write(None, Some(why));
        }
        write(None, None)?;
        let arguments = althing_bridge_types::arguments(CONFIG_FILE, SocketAddr::new(self.listen, port));
        let (mut child, id) = match start::start_with(&binary, &arguments, folder, &folder.join(OUTPUT_FILE)) {
            Ok(started) => started,
            Err(error) => return write(None, Some(error.to_string())),
        };
        let started = Instant::now();
        while started.elapsed() < self.start_timeout
            && matches!(child.try_wait(), Ok(None))
            && !health::is_listening(self.listen, port)
        {
            std::thread::sleep(POLL_INTERVAL);
        }
        children.push(child);
        write(Some(id), None)
    }
}

/// Reads the process record (pid file) in the folder of a bridge agent, or returns `None` if there is none. An
/// unreadable file gives an empty record instead of an error, so that it does not keep the nodes from being managed.
/// The process can still be found by its working directory.
fn read_record(folder: &Path) -> Option<Record> {
    durable::read_json(&folder.join(RECORD_FILE)).unwrap_or_else(|_| Some(Record::default()))
}

fn live(folder: &Path, record: &Record) -> Option<ProcessId> {
    let recorded = record.id.clone().filter(ProcessId::is_alive);
    recorded.or_else(|| pid::find_in(folder, Path::new(PROGRAM)))
}
