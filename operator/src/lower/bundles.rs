//! Builds the ConfigMaps that store each agency's signed bundle of certificates and addresses, which nodes gossip. The
//! Consortium owns them, because the agency may have no manifest in this namespace.

use std::collections::BTreeMap;

use althing_planner::health::status::ObjectRef;
use serde_json::{Map, json};

use super::context::LoweringContext;
use crate::child::{Child, ChildKind, Retention};
use crate::names;

impl LoweringContext<'_> {
    pub(super) fn bundles(&self) -> impl Iterator<Item = Child> {
        self.desired.bundles.iter().filter_map(|(agency, record)| {
            let data = BTreeMap::from([(names::BUNDLE_FILE, record.to_text())]);
            let content = Map::from_iter([("data".to_owned(), json!(data))]);
            let builder = self.builder(&ObjectRef::Consortium(record.consortium.clone()))?;
            Some(builder.child(ChildKind::ConfigMap, names::bundle(agency), Retention::Owned, content))
        })
    }
}
