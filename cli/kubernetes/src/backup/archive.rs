//! The content of a backup, and its order. Pure.

use std::collections::BTreeMap;

use althing_kubernetes::names::{self, annotation, label};
use althing_kubernetes::secrets::key_locations;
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
        let mut fixed = [names::KEY_FILE, names::PROVIDED_KEY_FILE, names::GENESIS_FILE].into_iter();
        self.is_irreplaceable() && fixed.any(|file| self.data.get(file) != live.data.get(file))
    }

    pub(super) fn is_irreplaceable(&self) -> bool {
        self.metadata.labels.contains_key(label::KEEP) || self.data.contains_key(names::PROVIDED_KEY_FILE)
    }

    /// Other ConfigMaps follow from manifests.
    fn is_kept(&self) -> bool {
        let is_record = [names::GENESIS_FILE, names::ATTESTATIONS_FILE]
            .iter()
            .any(|file| self.data.contains_key(*file));
        // Kubernetes fills Secrets of other types, for example with a token.
        let is_plain = matches!(self.r#type.as_deref(), None | Some("Opaque" | "kubernetes.io/tls"));
        is_plain && self.metadata.labels.contains_key(label::OWNER) && (self.kind == Kind::Secret || is_record)
    }
}

impl Archive {
    /// Records and certificates come first and the keys of authorities last, so that a running operator never finds a reason to make a key
    /// in the middle of a restore.
    pub(super) fn of(manifests: &NamespaceManifests, mut items: Vec<Item>) -> anyhow::Result<Self> {
        items.retain(Item::is_kept);
        let mut ranks = BTreeMap::new();
        for (identity, place) in key_locations(manifests) {
            let exists = items
                .iter()
                .any(|item| item.kind == Kind::Secret && item.metadata.name == place.secret);
            // A mistyped Node or Agency never gets a key.
            let is_new = place.recorded.is_none() && !matches!(identity, Identity::ChainCa(_));
            ensure!(
                exists || is_retired(manifests, &identity) || is_new,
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

    /// Whether a namespace has keys, and none of them is in this backup.
    pub(super) fn is_foreign_to(&self, live: &[Item]) -> bool {
        let mut keys = live
            .iter()
            .filter(|item| item.kind == Kind::Secret && item.is_irreplaceable())
            .peekable();
        keys.peek().is_some() && keys.all(|key| self.items.iter().all(|item| item.title() != key.title()))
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

    fn archive(name: &str, kind: &str) -> anyhow::Result<Archive> {
        let metadata = json!({"name": name, "labels": {label::OWNER: "a", label::KEEP: "true"}});
        let secret = json!({"apiVersion": "v1", "kind": "Secret", "type": kind, "metadata": metadata});
        Archive::parse(
            json!({"apiVersion": "v1", "kind": "List", "items": [secret]})
                .to_string()
                .as_bytes(),
        )
    }

    #[test]
    fn backup_is_refused_when_it_asks_for_a_token() {
        assert!(archive("a-key", "kubernetes.io/service-account-token").is_err());
    }

    #[test]
    fn backup_is_foreign_when_it_has_none_of_the_live_keys() {
        let [a, b] = ["a-key", "b-key"].map(|name| archive(name, "Opaque").unwrap());
        assert!(a.is_foreign_to(&b.items));
        assert!(!a.is_foreign_to(&a.items) && !a.is_foreign_to(&[]));
    }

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
