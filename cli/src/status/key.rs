//! Where the keys of agencies and consortiums with an HSM are.

use althing_crds::v1alpha1::KEY_IN_FILE;
use althing_planner::name::Namespace;
use althing_planner::plan::Identity;
use althing_types::text::printable;
use serde::{Serialize, Serializer};

use super::Observation;

/// The place of one key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct KeyPlace {
    pub namespace: Namespace,
    /// The key's name, such as `node/node-0`.
    #[serde(rename = "name", serialize_with = "as_text")]
    pub identity: Identity,
    /// The key's PKCS#11 URI, or `None` if it is not in an HSM.
    pub uri: Option<String>,
}

fn as_text<S: Serializer>(identity: &Identity, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_str(identity)
}

/// Returns the keys that the statuses list.
pub(super) fn all(observation: &Observation) -> Vec<KeyPlace> {
    let listed = observation.statuses.iter().flat_map(|status| &status.details.keys);
    let places = listed.filter_map(|(name, place)| {
        Some(KeyPlace {
            namespace: observation.index.namespace.clone(),
            identity: Identity::parse(name)?,
            uri: (place != KEY_IN_FILE).then(|| printable(place)),
        })
    });
    places.collect()
}
