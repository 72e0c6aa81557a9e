//! Builds the ConfigMaps that record the last accepted spec of each manifest, which stays in effect while the manifest
//! is invalid. A Node's record is instead an annotation on its existing ConfigMap.

use std::collections::BTreeMap;

use althing_planner::health::status::ObjectRef;
use serde_json::{Map, json};

use super::context::LoweringContext;
use crate::child::{Child, ChildKind, Retention};
use crate::names;

impl LoweringContext<'_> {
    /// Builds a ConfigMap with the last accepted spec for each manifest that has one, except Nodes.
    pub(super) fn accepted(&self) -> impl Iterator<Item = Child> {
        let records = self.desired.accepted.iter();
        let records = records.filter(|(object, _)| !matches!(object, ObjectRef::Node(_)));
        records.filter_map(|(object, spec)| {
            let data = BTreeMap::from([(names::SPEC_FILE, spec)]);
            let content = Map::from_iter([("data".to_owned(), json!(data))]);
            let builder = self.builder(object)?;
            Some(builder.child(ChildKind::ConfigMap, names::accepted(object), Retention::Owned, content))
        })
    }
}
