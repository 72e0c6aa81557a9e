//! Builds the ConfigMaps that store each agency's record of client keys and revocations. Like the keys, they outlive the
//! Agency's manifest and are part of key backups, which a status is not.

use althing_planner::health::status::ObjectRef;
use serde_json::{Map, json};

use super::context::LoweringContext;
use crate::child::{Child, ChildKind, Retention};
use crate::names;

impl LoweringContext<'_> {
    pub(super) fn access_records(&self) -> impl Iterator<Item = Child> {
        self.desired.access.iter().filter_map(|(agency, record)| {
            let data = json!({names::ACCESS_RECORD_FILE: json!(record).to_string()});
            let content = Map::from_iter([("data".to_owned(), data)]);
            let builder = self.builder(&ObjectRef::Agency(agency.clone()))?;
            Some(builder.child(
                ChildKind::ConfigMap,
                names::access_record(agency),
                Retention::Unowned,
                content,
            ))
        })
    }
}
