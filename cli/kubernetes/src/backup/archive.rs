//! The content of a backup, and its order. Pure.

use std::collections::BTreeMap;

use althing_kubernetes::names::{self, annotation, label};
use althing_kubernetes::secrets::key_places;
use althing_operator::manifest::NamespaceManifests;
use althing_operator::plan::Identity;
use anyhow::{anyhow, ensure};
use serde::{Deserialize, Serialize};

/// A Kubernetes `List`, so that `kubectl create` reads it too.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Archive {
    api_version: String,
    kind: String,
    pub items: Vec<Item>,
}

/// A Secret or ConfigMap without the fields that tie it to one cluster. It has no `Debug`, because it may hold a key.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Item {
    api_version: String,
    pub kind: Kind,
    pub metadata: Metadata,
    #[serde(default)]
    immutable: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    r#type: Option<String>,
    #[serde(default)]
    data: BTreeMap<String, String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Kind {
    ConfigMap,
    Secret,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Metadata {
    pub name: String,
    #[serde(default)]
    labels: BTreeMap<String, String>,
    #[serde(default)]
    annotations: BTreeMap<String, String>,
}

impl Item {
    /// `Kind/name`.
    pub(super) fn title(&self) -> String {
        format!("{:?}/{}", self.kind, self.metadata.name)
    }

    /// Whether the live object holds another key or genesis. Certificates, signatures and the keys of clients change, and the live ones are the newer.
    pub(super) fn conflicts_with(&self, live: &Self) -> bool {
        let mut fixed = [names::KEY_FILE, names::BOUGHT_KEY_FILE, names::GENESIS_FILE].into_iter();
        self.is_irreplaceable() && fixed.any(|file| self.data.get(file) != live.data.get(file))
    }

    pub(super) fn is_irreplaceable(&self) -> bool {
        self.metadata.labels.contains_key(label::KEEP) || self.data.contains_key(names::BOUGHT_KEY_FILE)
    }

    /// Other ConfigMaps follow from manifests.
    fn is_kept(&self) -> bool {
        let is_record = [names::GENESIS_FILE, names::ATTESTATIONS_FILE]
            .iter()
            .any(|file| self.data.contains_key(*file));
        self.metadata.labels.contains_key(label::OWNER) && (self.kind == Kind::Secret || is_record)
    }
}

impl Archive {
    /// Records and certificates come first and the keys of authorities last, so that a running operator never finds a reason to make a key
    /// in the middle of a restore.
    pub(super) fn of(manifests: &NamespaceManifests, mut items: Vec<Item>) -> anyhow::Result<Self> {
        items.retain(Item::is_kept);
        let mut ranks = BTreeMap::new();
        for (identity, place) in key_places(manifests) {
            let is_there = items
                .iter()
                .any(|item| item.kind == Kind::Secret && item.metadata.name == place.secret);
            // A mistyped Node or Agency never gets a key.
            let is_new = place.recorded.is_none() && !matches!(identity, Identity::ChainCa(_));
            ensure!(
                is_there || is_retired(manifests, &identity) || is_new,
                "Secret {} with the key of {identity} is missing or not labelled, so the backup would be incomplete; kubectl althing why \
                 says what it waits for",
                place.secret
            );
            ranks.insert(
                place.secret,
                matches!(identity, Identity::ChainCa(_) | Identity::AgencyCa(_)),
            );
        }
        items.sort_by_key(|item| (item.kind, ranks.get(&item.metadata.name).copied()));
        for item in &mut items {
            item.metadata.annotations.remove(annotation::ALLOW_DELETE);
        }
        Ok(Self {
            api_version: "v1".to_owned(),
            kind: "List".to_owned(),
            items,
        })
    }

    pub(super) fn parse(bytes: &[u8]) -> anyhow::Result<Self> {
        // The parser's own message may quote a key.
        let archive: Self =
            serde_json::from_slice(bytes).map_err(|_| anyhow!("it was not written by kubectl althing backup"))?;
        ensure!(
            archive.items.iter().all(Item::is_kept),
            "it holds objects that are not Althing's"
        );
        Ok(archive)
    }
}

/// A chain key of an earlier rollover may have been deleted.
fn is_retired(manifests: &NamespaceManifests, identity: &Identity) -> bool {
    let Identity::ChainCa(key) = identity else { return false };
    let consortium = manifests.consortiums.get(key.consortium());
    let managed = consortium.and_then(|it| it.spec.registrar.as_ref()?.managed.as_ref());
    managed.is_some_and(|managed| !managed.keys.contains(&i64::from(key.number())))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn bought_pair_conflicts_only_when_its_key_differs() {
        let pair = |key: &str, certificate: &str| -> Item {
            let data = json!({"tls.key": key, "tls.crt": certificate});
            let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "chain"}, "data": data});
            serde_json::from_value(secret).unwrap()
        };
        assert!(pair("a", "1").conflicts_with(&pair("b", "1")));
        assert!(!pair("a", "1").conflicts_with(&pair("a", "2")));
    }
}
