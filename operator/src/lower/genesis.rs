//! Builds the ConfigMap that records a group's genesis. It is immutable, and has no owner reference, so it outlives the
//! Group manifest.

use std::collections::BTreeMap;

use althing_planner::health::status::ObjectRef;
use althing_planner::plan::GenesisRecord;
use serde_json::{Map, json};

use super::context::LoweringContext;
use crate::child::{Child, ChildKind, Retention};
use crate::names;

/// Builds the immutable ConfigMap that holds a genesis document verbatim. Returns `None` if the Group does not exist.
pub(super) fn config_map(lowering: &LoweringContext<'_>, record: &GenesisRecord) -> Option<Child> {
    let builder = lowering.builder(&ObjectRef::Group(record.group.clone()))?;
    let data = BTreeMap::from([(names::GENESIS_FILE, record.document.as_str())]);
    let content = Map::from_iter([("data".to_owned(), json!(data)), ("immutable".to_owned(), json!(true))]);
    Some(builder.child(
        ChildKind::ConfigMap,
        names::genesis(&record.group),
        Retention::Protected,
        content,
    ))
}

impl LoweringContext<'_> {
    /// Builds the ConfigMap that records a group's genesis, which is created once and never changed. Returns `None` if
    /// the Group does not exist.
    pub fn genesis(&self, record: &GenesisRecord) -> Option<Child> {
        config_map(self, record)
    }
}
