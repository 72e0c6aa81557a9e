//! ConfigMap with the last accepted spec of an object, which stays in force while the manifest is invalid. A node's is an annotation of
//! its existing ConfigMap.

use std::collections::BTreeMap;

use althing_operator::status::ObjectRef;
use serde_json::{Map, json};

use super::context::LoweringContext;
use crate::child::{Child, ChildKind, Retention};
use crate::names;

impl LoweringContext<'_> {
    /// One for each object that has such a record.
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
