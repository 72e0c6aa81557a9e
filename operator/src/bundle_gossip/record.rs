//! The record of one agency: a ConfigMap on Kubernetes, an entry of `bundles.json` on a machine.

use std::collections::BTreeMap;
use std::iter;

use althing_crds::API_VERSION;
use althing_crds::v1alpha1::ExternalNode;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::SignedBundle;
use crate::name::{ConsortiumName, NodeName};
use crate::pki::inspect;

/// All that has travelled of an agency. Its signatures are verified at every use, because others may write it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    pub consortium: ConsortiumName,
    /// The newest one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bundle: Option<SignedBundle>,
    /// Declared Nodes that only earlier bundles had. Their manifests may be older still.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub nodes: BTreeMap<NodeName, ExternalNode>,
    /// Of an own agency: the newest certificate that came from the registrar, in PEM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<String>,
}

impl Record {
    pub const fn empty(consortium: ConsortiumName) -> Self {
        Self {
            consortium,
            bundle: None,
            nodes: BTreeMap::new(),
            certificate: None,
        }
    }

    /// One that cannot be read is as none: the nodes still hold the bundle.
    pub fn read(text: &str) -> Option<Self> {
        serde_json::from_str(text).ok()
    }

    pub fn to_text(&self) -> String {
        // Texts and numbers only: there is nothing that JSON could not hold.
        serde_json::to_string(self).unwrap_or_default()
    }
}

/// The bundle in a record as the text of a bundle's file: the Agency, then its Nodes. As with a file, its signatures do not show who sent it.
pub fn manifests_of(record: &str) -> Option<String> {
    let bundle = Record::read(record)?.bundle?;
    let contents = bundle.open(&inspect::first(&bundle.certificate).ok()?.key()?).ok()?;
    let document = |kind: &str, name: &str, spec| {
        let manifest = json!({"apiVersion": API_VERSION, "kind": kind, "metadata": {"name": name}, "spec": spec});
        serde_yaml::to_string(&manifest).ok()
    };
    let spec = json!({"consortium": contents.consortium, "external": contents.facts});
    let nodes = contents.nodes.iter().map(|(name, external)| {
        document(
            "Node",
            name.as_str(),
            json!({"agency": contents.agency, "external": external}),
        )
    });
    let all = iter::once(document("Agency", contents.agency.as_str(), spec)).chain(nodes);
    Some(all.collect::<Option<Vec<_>>>()?.join("---\n"))
}
