//! Summarises what a key backup would contain, and compares the namespace with its last backup. Keys are represented by
//! their public keys, so the Secrets that the operator has generated are read only when a backup is written.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::Keccak256;
use althing_crds::v1alpha1::ConsortiumBackup;
use althing_key_backup::contents::fingerprint;
use althing_planner::backup::access::BACKUP_SECRET;
use althing_planner::backup::target::node_secrets;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::GroupName;
use althing_planner::plan::{Identity, Observed, SavedKeys};
use althing_types::backup::KEY_FILE;
use serde_json::json;

use super::archive::{Item, Kind};
use crate::cache::{self, NamespaceObjects};
use crate::names;
use crate::secrets::KeyLocation;
use althing_key_backup::record::{Contents, Record};

type Locations = BTreeMap<Identity, KeyLocation>;

/// Returns the cached backup Secret and its record.
pub(crate) fn stored(objects: &NamespaceObjects) -> Option<(&cache::Entry, Record)> {
    let entry = objects.get(&(cache::Kind::Secret, BACKUP_SECRET.to_owned()))?;
    match &entry.item {
        cache::Item::Secret(secret_metadata) => Some((
            &**entry,
            Record::parse(secret_metadata.annotations.get(names::annotation::KEY_BACKUP)),
        )),
        _ => None,
    }
}

/// Tells the planner which of the observed keys and genesis records are in the last confirmed backup.
pub(crate) fn saved_keys(objects: &NamespaceObjects, locations: &Locations, observed: &Observed) -> SavedKeys {
    let Some((entry, record)) = stored(objects) else {
        return SavedKeys::default();
    };
    let present = fingerprints(locations, observed);
    let is_saved = |title: String| {
        present
            .get(&title)
            .is_some_and(|it| record.saved().get(&title) == Some(it))
    };
    let keys = locations
        .iter()
        .filter(|(_, it)| is_saved(Kind::Secret.title(&it.secret)));
    let genesis = observed.groups.genesis.keys().filter(|it| is_saved(genesis_title(it)));
    let secrets = record.saved().keys().filter_map(|it| it.strip_prefix("Secret/"));
    SavedKeys {
        admits_new: record.uid == entry.uid && !record.is_behind(),
        keys: keys.map(|(identity, _)| identity.clone()).collect(),
        genesis: genesis.cloned().collect(),
        secrets: secrets.map(str::to_owned).collect(),
    }
}

/// Returns the `Kind/name` of a group's genesis record.
pub(crate) fn genesis_title(group: &GroupName) -> String {
    Kind::ConfigMap.title(&names::genesis(group))
}

/// Returns the fingerprints of the observed irreplaceable keys and genesis documents, by the `Kind/name` of their
/// objects. A new key of any other kind is noticed by its certificate.
pub(crate) fn fingerprints(locations: &Locations, observed: &Observed) -> BTreeMap<String, String> {
    let irreplaceable = locations.iter().filter(|(it, _)| it.kind().needs_backup());
    let keys = irreplaceable.filter_map(|(identity, location)| {
        let found = observed.keys.identities.get(identity)?;
        let mut text = json!(found.key.public()?).to_string();
        // The newest backup must not keep a private key that has moved into an HSM.
        text.extend(found.reference.as_ref().map(|it| it.uri.to_string()));
        Some((Kind::Secret.title(&location.secret), fingerprint(&text)))
    });
    let genesis = observed.groups.genesis.iter();
    let genesis = genesis.map(|(group, document)| (genesis_title(group), fingerprint(document)));
    keys.chain(genesis).collect()
}

/// Returns the `Kind/name` of each Secret whose key for ledger backups is saved, and is named by a Node. Another key in
/// such a Secret would not open the existing ledger backups, so it must not displace the saved one.
pub(crate) fn saved_ledger_keys(manifests: &NamespaceManifests, record: &Record) -> BTreeSet<String> {
    let secrets = manifests
        .nodes
        .keys()
        .flat_map(|node| node_secrets(manifests, node, true));
    secrets
        .filter(|it| it.files.contains(&KEY_FILE))
        .map(|it| Kind::Secret.title(&it.name))
        .filter(|title| record.saved().get(title).is_some_and(|it| !it.is_empty()))
        .collect()
}

/// Summarises a backup of `items`, which are keyed by `Kind/name`. `present` is the result of [`fingerprints`].
pub(crate) fn summarise(
    spec: &ConsortiumBackup,
    items: &BTreeMap<String, Item>,
    present: &BTreeMap<String, String>,
    record: &Record,
) -> Contents {
    let mut digest = Keccak256::new();
    let mut gossip = Keccak256::new();
    let mut keys = BTreeMap::new();
    digest.update(json!([spec.target, spec.recipients]).to_string());
    for (title, item) in items.iter().filter(|(_, it)| !it.is_backup_secret()) {
        // A key whose manifest is absent is not observed.
        let ledger_key = item.ledger_key_fingerprint();
        let fingerprint = present
            .get(title)
            .or(ledger_key.as_ref())
            .or_else(|| record.saved().get(title));
        let fingerprint = fingerprint.cloned().unwrap_or_default();
        let hasher = if item.is_gossip() { &mut gossip } else { &mut digest };
        hasher.update(json!([title, fingerprint, item.significant_data()]).to_string());
        // The label that protects a key from deletion may have been removed.
        if item.is_irreplaceable() || item.is_user_secret() || present.contains_key(title) {
            keys.insert(title.clone(), fingerprint);
        }
    }
    Contents {
        digest: digest.finalize(),
        gossip: gossip.finalize(),
        keys,
    }
}

#[cfg(test)]
mod tests {
    use althing_planner::name::{Namespace, NodeName};
    use serde_json::{Value, from_value};

    use super::*;
    use crate::child::ChildKind;
    use crate::testing::Fixture;
    use althing_key_backup::decide::{Action, Situation, decide};
    use althing_key_backup::record::Backup;

    #[test]
    fn overwritten_ledger_key_does_not_displace_the_saved_one() {
        let summary = |key: &str, record: &Record| {
            let metadata = json!({"name": "own", "labels": {names::label::SECRET_OF: "node.a"}});
            let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": {KEY_FILE: key}});
            let item: Item = from_value(secret).unwrap();
            summarise(
                &ConsortiumBackup::default(),
                &[(item.title(), item)].into(),
                &BTreeMap::new(),
                record,
            )
        };
        let record = Record::default().inside(&Backup {
            number: 1,
            time: jiff::Timestamp::UNIX_EPOCH,
            contents: summary("old", &Record::default()),
        });
        let action = |named: &str, key: &str| {
            let target = json!({"s3": {"bucket": "ledgers"}, "credentialsSecretName": "s3"});
            let spec = json!({"agency": "a", "backup": {"target": target, "encryptionKeySecretName": named}});
            let node = json!({"apiVersion": "althing.dev/v1alpha1", "kind": "Node", "metadata": {}, "spec": spec});
            let mut manifests = NamespaceManifests::new(Namespace::new("trade").unwrap());
            manifests
                .nodes
                .insert(NodeName::new("a").unwrap(), from_value(node).unwrap());
            let situation = Situation {
                uid: Some(record.uid.clone()),
                contents: summary(key, &record),
                suspect: saved_ledger_keys(&manifests, &record),
                ..Situation::default()
            };
            decide(&record, &situation)
        };
        assert_eq!(action("own", "old"), Action::List);
        assert_eq!(
            action("own", "new"),
            Action::AwaitObjects(vec!["Secret/own".to_owned()])
        );
        assert_eq!(action("other", "new"), Action::List);
    }

    #[test]
    fn groups_and_recipients_change_the_summary_but_moving_checkpoints_do_not() {
        let summary = |spec: &ConsortiumBackup, body: &Value| {
            let item: Item = from_value(body.clone()).unwrap();
            summarise(
                spec,
                &[(item.title(), item)].into(),
                &BTreeMap::new(),
                &Record::default(),
            )
        };
        let mut spec = ConsortiumBackup::default();
        let mut config = Fixture::four_agencies()
            .child(ChildKind::ConfigMap, "node-0-config")
            .body;
        config["data"]["group.1.checkpoint"] = json!("block 1");
        let first = summary(&spec, &config);
        config["data"]["group.1.checkpoint"] = json!("block 2");
        config["data"]["nodes.json"] = json!("other peers");
        assert_eq!(summary(&spec, &config), first);
        let mut recovered = config.clone();
        let file = json!({"checkpoint": {"recoveries": [{"height": 2}]}});
        recovered["data"]["group.1.checkpoint"] = json!(file.to_string());
        assert_ne!(summary(&spec, &recovered), first);
        config["data"]["group.9.genesis"] = json!("joined");
        let joined = summary(&spec, &config);
        assert_ne!(joined, first);
        spec.recipients.push("age1".to_owned());
        assert_ne!(summary(&spec, &config), joined);
    }
}
