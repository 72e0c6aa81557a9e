//! Reads and writes process records. A record is a node's pid file, which also has the settings that the node was
//! started with.

use std::time::Duration;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::LocalError;
use super::children::STABLE_AFTER;
use super::durable::{self, Mode};
use super::layout::Layout;
use super::process::ProcessId;
use althing_planner::name::{Namespace, NodeName};
use althing_planner::plan::{Process, Run};

/// The number of crashes in a row from which a node counts as crashing repeatedly.
const LOOP_CRASHES: u32 = 5;
/// How long such a node must run before it no longer does.
const LOOP_ENDS_AFTER: Duration = Duration::from_secs(60);

/// The persistent record of a started process.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ProcessRecord {
    /// The settings with which the node was started.
    pub process: Process,
    /// The node's operating system process, or `None` if the record was written before the process was spawned.
    pub id: Option<ProcessId>,
    /// The node's start time and crash history, as of this start.
    #[serde(default)]
    pub run: Run,
    /// How many processes in a row had ended soon after their starts, before this one was started.
    #[serde(default)]
    pub crashes: u32,
}

impl ProcessRecord {
    /// Returns the crash history to report for a recorded process that is no longer running. A deliberate stop removes
    /// the record, so this exit was unexpected.
    pub(super) fn ended(&self) -> Run {
        Run {
            ended: Some("its process was found dead".to_owned()),
            is_looping: self.crashes_with_this_one() >= LOOP_CRASHES,
            since: None,
        }
    }

    /// Returns the number of crashes in a row, given that this process has ended.
    pub(super) fn crashes_with_this_one(&self) -> u32 {
        if self.is_recent() {
            self.crashes.saturating_add(1)
        } else {
            1
        }
    }

    /// Returns the crash history to report for a process that is running. It counts as crashing until it has run for a while.
    pub(super) fn running(&self) -> Run {
        Run {
            is_looping: self.run.is_looping && self.age() < LOOP_ENDS_AFTER,
            ..self.run.clone()
        }
    }

    fn age(&self) -> Duration {
        let since = self.run.since.map(|since| Timestamp::now().duration_since(since));
        since.map_or(Duration::MAX, |it| it.unsigned_abs())
    }

    fn is_recent(&self) -> bool {
        self.age() < STABLE_AFTER
    }
}

pub(super) fn read(
    layout: &Layout,
    namespace: &Namespace,
    node: &NodeName,
) -> Result<Option<ProcessRecord>, LocalError> {
    durable::read_json(&layout.process(namespace, node))
}

pub(super) fn write(layout: &Layout, record: &ProcessRecord) -> Result<(), LocalError> {
    let path = layout.process(&record.process.namespace, &record.process.node);
    durable::write_json(&path, record, Mode::Private)
}

/// Reads the process records of all nodes in a namespace, sorted by file name.
pub(super) fn all(layout: &Layout, namespace: &Namespace) -> Result<Vec<ProcessRecord>, LocalError> {
    let mut records = Vec::new();
    for name in durable::entries(&layout.processes(namespace))? {
        let path = layout.processes(namespace).join(&name);
        let Some(record) = durable::read_json::<ProcessRecord>(&path)? else {
            continue;
        };
        if layout.process(namespace, &record.process.node) != path {
            return Err(LocalError::Malformed {
                path,
                why: format!("it records {}", record.process.node),
            });
        }
        records.push(record);
    }
    Ok(records)
}
