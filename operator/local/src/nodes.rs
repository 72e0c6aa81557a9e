//! Starts, finds and stops the node processes on this machine. Nodes outlive the command that started them, so each is
//! tracked by a record in the state directory.

use std::net::IpAddr;
use std::path::PathBuf;
use std::process::Child;
use std::time::{Duration, Instant};

use jiff::Timestamp;

use super::LocalError;
use super::children::Children;
use super::durable;
use super::layout::Layout;
use super::process::{ProcessId, health, pid, port, start, stop};
use super::record::{self, ProcessRecord};
use althing_planner::name::{Namespace, NodeName};
use althing_planner::plan::{ObservedProcess, Process, ProcessState, Run};

/// The number of lines from the end of a node's output that an error message quotes.
const LAST_LINES: usize = 10;
/// The interval between checks whether a starting process listens or has exited.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Starts, observes and stops the node and bridge agent processes of one state directory.
#[derive(Clone, Debug)]
pub(super) struct Runner {
    pub layout: Layout,
    pub binary: PathBuf,
    pub listen: IpAddr,
    /// Whether the directory is a dry run's copy, for which the processes of the original count.
    pub is_dry_run: bool,
    /// How long to wait for a started process to listen or exit. Reaching the timeout is not an error.
    pub start_timeout: Duration,
    /// How long a process may take to exit after SIGTERM before it is killed.
    pub stop_timeout: Duration,
}

impl Runner {
    /// Finds the running process of a recorded node. Falls back on a search by working directory, in case `althing`
    /// died before it could record the pid.
    pub(super) fn live(&self, record: &ProcessRecord) -> Option<ProcessId> {
        let folder = self.layout.node(&record.process.namespace, &record.process.node);
        let recorded = record
            .id
            .clone()
            .filter(|id| id.runs_in(&folder) || (self.is_dry_run && id.is_alive()));
        recorded.or_else(|| pid::find_in(&folder, &self.binary))
    }

    /// Determines the current state of a recorded process.
    pub(super) fn observe(&self, record: &ProcessRecord) -> ObservedProcess {
        let state = match self.live(record) {
            None => ProcessState::Stopped,
            Some(_) if health::is_ready(self.listen, record.process.ports.metrics, &record.process.groups) => {
                ProcessState::Ready
            }
            Some(_) => ProcessState::Running,
        };
        ObservedProcess {
            process: record.process.clone(),
            state,
        }
    }

    /// Returns the pid of a recorded node, or `None` if it is not running.
    pub(super) fn pid(&self, record: &ProcessRecord) -> Option<u32> {
        self.live(record).map(|id| id.pid)
    }

    /// Starts a node unless it is running. The record is written before and after the start, so a crash in between leaves no untracked
    /// process.
    pub(super) fn start(&self, process: &Process, children: &mut Children) -> Result<(), LocalError> {
        let namespace = &process.namespace;
        let node = &process.node;
        let before = record::read(&self.layout, namespace, node)?;
        if before.as_ref().is_some_and(|found| self.live(found).is_some()) {
            return self.amend(process);
        }
        children.note_start(&self.layout.node(namespace, node), Instant::now());
        self.check_ports(process)?;
        super::origin::renew_stamp(&self.layout, namespace)?;
        durable::make_folder(&self.layout.data(namespace, node))?;
        let crashed = before.filter(|found| found.process.image() == process.image());
        let mut record = ProcessRecord {
            process: process.clone(),
            id: None,
            crashes: crashed.as_ref().map_or(0, ProcessRecord::crashes_with_this_one),
            run: Run {
                since: Some(Timestamp::now()),
                ..crashed.map(|found| found.ended()).unwrap_or_default()
            },
        };
        record::write(&self.layout, &record)?;
        let output = self.layout.output(namespace, node);
        let (child, id) = start::start(&self.binary, &self.layout.node(namespace, node), &output)?;
        record.id = Some(id.clone());
        let recorded = record::write(&self.layout, &record);
        if let Err(error) = recorded {
            stop::stop(&id, self.stop_timeout);
            return Err(error);
        }
        self.watch(process, child, children)
    }

    /// Updates the record of a running node that loads new groups without a restart. Does nothing if the node has
    /// exited, which the next plan handles.
    pub(super) fn amend(&self, process: &Process) -> Result<(), LocalError> {
        let before = record::read(&self.layout, &process.namespace, &process.node)?;
        let Some((id, found)) = before.and_then(|found| Some((self.live(&found)?, found))) else {
            return Ok(());
        };
        let record = ProcessRecord {
            process: process.clone(),
            id: Some(id),
            ..found
        };
        record::write(&self.layout, &record)
    }

    /// Waits until the node listens or exits, or until the timeout: a slow start is not an error.
    fn watch(&self, process: &Process, mut child: Child, children: &mut Children) -> Result<(), LocalError> {
        let started = Instant::now();
        let output = self.layout.output(&process.namespace, &process.node);
        while started.elapsed() < self.start_timeout {
            if let Ok(Some(status)) = child.try_wait() {
                return Err(LocalError::EndedAtOnce {
                    node: process.node.clone(),
                    status: status.to_string(),
                    last_lines: start::last_lines(&output, LAST_LINES),
                    log: output,
                });
            }
            if health::is_listening(self.listen, process.ports.metrics) {
                break;
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        children.push(child);
        Ok(())
    }

    fn check_ports(&self, process: &Process) -> Result<(), LocalError> {
        let ports = [
            ("p2p", process.ports.p2p),
            ("rpc", process.ports.rpc),
            ("metrics", process.ports.metrics),
        ];
        match ports
            .into_iter()
            .find(|(_, number)| !port::is_free(self.listen, *number))
        {
            None => Ok(()),
            Some((purpose, number)) => {
                let node = process.node.clone();
                let holder = port::holder(number);
                Err(LocalError::PortTaken {
                    node,
                    purpose,
                    port: number,
                    holder,
                })
            }
        }
    }

    /// Stops a node and removes its process record, but keeps its keys, files and data. Returns the terminated process,
    /// or `None` if the node was not running.
    pub(super) fn stop(&self, namespace: &Namespace, node: &NodeName) -> Result<Option<ProcessId>, LocalError> {
        let process = self.end(namespace, node)?;
        durable::remove(&self.layout.process(namespace, node))?;
        Ok(process)
    }

    /// Does the same as [`Self::stop`], but keeps the record, as a crash or a reboot would.
    pub(super) fn end(&self, namespace: &Namespace, node: &NodeName) -> Result<Option<ProcessId>, LocalError> {
        let Some(record) = record::read(&self.layout, namespace, node)? else {
            return Ok(None);
        };
        let process = self.live(&record);
        if let Some(id) = &process
            && !stop::stop(id, self.stop_timeout)
        {
            return Err(LocalError::WillNotEnd {
                node: node.clone(),
                pid: id.pid,
            });
        }
        // A node must stop even on a full disk, and in a copy.
        let _ = super::origin::renew_stamp(&self.layout, namespace);
        Ok(process)
    }
}
