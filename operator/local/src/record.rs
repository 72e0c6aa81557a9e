//! Reads and writes process records. A record is a node's pid file, which also has the settings that the node was
//! started with.

use serde::{Deserialize, Serialize};

use super::LocalError;
use super::durable::{self, Mode};
use super::layout::Layout;
use super::process::ProcessId;
use althing_planner::name::{Namespace, NodeName};
use althing_planner::plan::{Process, Run};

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
}

impl ProcessRecord {
    /// Returns the crash history to report for a recorded process that is no longer running. A deliberate stop removes
    /// the record, so this exit was unexpected.
    pub(super) fn ended(&self) -> Run {
        Run {
            ended: Some("its process was found dead".to_owned()),
            ..Run::default()
        }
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
