//! Decides which Secrets and ConfigMaps go into a backup of a namespace's keys, and in which order they are restored.
//! This module performs no I/O.

use std::collections::BTreeMap;

use althing_key_backup::contents::{
    USER_KEY_FILES, add_missing_checkpoints, fingerprint, latest_recovery, origin_of, user_key_secrets,
};
use althing_planner::backup::access::BACKUP_SECRET;
use althing_planner::health::status::ObjectRef;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{Namespace, NodeName};
use althing_planner::pki::PrivateKey;
use althing_planner::plan::Identity;
use althing_planner::plan::file::is_checkpoint_record;
use althing_types::backup;
use althing_types::key_backup::KeyBackupId;
use anyhow::{anyhow, ensure};
use k8s_openapi::api::core::v1::Secret;
use serde::{Deserialize, Serialize};

use crate::names::{self, annotation, label};
use crate::secrets::{SecretKeyError, key_locations, private_key};
use althing_key_backup::provenance::may_be_planted;
use althing_key_backup::record::Record;

/// The version of the format of a backup's content. Every release must read all earlier versions.
const FORMAT: u32 = 1;

/// The annotation by which cert-manager names the Certificate that a Secret or a CertificateRequest belongs to.
pub const CERTIFICATE_NAME: &str = "cert-manager.io/certificate-name";

/// The decrypted content of a backup of keys. It has the form of a Kubernetes `List`, so that `kubectl create` can also
/// restore it.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Archive {
    api_version: String,
    kind: String,
    format: u32,
    /// The namespace in which the backup was written.
    pub namespace: Namespace,
    pub items: Vec<Item>,
}

/// A Secret or ConfigMap in a backup, without the fields that tie it to one cluster. The type does not implement
/// `Debug`, because it may hold a private key.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Item {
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

/// The kinds of Kubernetes objects in a backup, in the order in which they are restored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Kind {
    ConfigMap,
    Secret,
}

impl Kind {
    /// Formats the name of an object of this kind as `Kind/name`.
    pub(crate) fn title(self, name: &str) -> String {
        format!("{self:?}/{name}")
    }
}

/// The part of a Kubernetes object's metadata that a backup keeps.
#[derive(Clone, Serialize, Deserialize)]
pub struct Metadata {
    pub name: String,
    #[serde(default, skip_serializing)]
    uid: String,
    #[serde(default)]
    labels: BTreeMap<String, String>,
    #[serde(default)]
    annotations: BTreeMap<String, String>,
}

/// Returns whether creating the `missing` objects rebuilds a lost namespace, node or group, and does not merely repair a
/// namespace that is in use.
pub fn is_rebuilding(missing: &[&Item], live: &[Item]) -> bool {
    let is_empty = !is_in_use(live);
    missing
        .iter()
        .any(|it| is_empty || it.is_node_config() || it.data.contains_key(names::GENESIS_FILE))
}

/// Returns whether a namespace has recorded a genesis, without which it runs no group.
pub fn has_genesis(live: &[Item]) -> bool {
    live.iter().any(|it| it.data.contains_key(names::GENESIS_FILE))
}

/// Returns whether a namespace has a genesis or an irreplaceable key, apart from the pairs that an issuer supplies.
fn is_in_use(live: &[Item]) -> bool {
    live.iter().any(|it| it.is_irreplaceable() && it.authority().is_none())
}

impl Item {
    /// Removes the annotation by which the operator would take the namespace for a copy.
    pub fn forget_uid(&mut self) {
        self.metadata.annotations.remove(annotation::UID);
    }

    /// Returns the Consortium or Agency whose key is in this Secret, if it is a pair from an outside issuer.
    pub fn authority(&self) -> Option<ObjectRef> {
        let labels = &self.metadata.labels;
        let owner = ObjectRef::new(labels.get(label::KIND)?, labels.get(label::OWNER)?)?;
        let is_authority = matches!(owner, ObjectRef::Consortium(_) | ObjectRef::Agency(_));
        (is_authority && self.data.contains_key(names::PROVIDED_KEY_FILE)).then_some(owner)
    }

    /// Returns the name of the Certificate for which cert-manager has issued this pair, if the operator has never used it.
    /// Only such a Secret may be overwritten. `live` has the namespace's objects.
    pub fn unused_certificate(&self, live: &[Self]) -> Option<String> {
        let accepted = names::accepted(&self.authority()?);
        let is_used = is_in_use(live) || live.iter().any(|it| it.metadata.name == accepted);
        if is_used {
            return None;
        }
        self.metadata.annotations.get(CERTIFICATE_NAME).cloned()
    }

    /// Returns the object's kind and name, formatted as `Kind/name`.
    pub fn title(&self) -> String {
        self.kind.title(&self.metadata.name)
    }

    /// Returns whether the `live` object in the cluster holds a different irreplaceable key or genesis than this
    /// backed-up object. Certificates, signatures and client keys never conflict, because they change over time and the
    /// live ones are newer. Either object can show that the key is irreplaceable, because a forged backup chooses its labels.
    pub fn conflicts_with(&self, live: &Self) -> bool {
        let mut fixed = [
            names::KEY_FILE,
            names::PROVIDED_KEY_FILE,
            names::GENESIS_FILE,
            names::ORIGIN_FILE,
        ]
        .into_iter();
        (self.is_irreplaceable() || live.is_irreplaceable())
            && fixed.any(|file| self.data.get(file) != live.data.get(file))
    }

    /// Returns whether this backed-up object should take the place of `live`, which comes from an older copy of the namespace.
    /// That concerns the objects that change over time, such as client keys and the record of revocations.
    pub fn updates(&self, live: &Self) -> bool {
        let is_own = live.metadata.labels.contains_key(label::OWNER);
        is_own
            && !live.is_irreplaceable()
            && !live.is_user_secret()
            && self.significant_data() != live.significant_data()
    }

    /// Converts a Secret that was read from the API server.
    pub(crate) fn of_secret(secret: &Secret) -> anyhow::Result<Self> {
        // Discard the parser's error message, because it could quote a private key.
        let item = serde_json::to_value(secret).and_then(serde_json::from_value);
        item.map_err(|_| anyhow!("the API server has returned a malformed Secret"))
    }

    /// Returns whether this is the Secret that the operator generates for `Consortium.spec.backup`.
    pub fn is_backup_secret(&self) -> bool {
        self.kind == Kind::Secret && self.metadata.name == BACKUP_SECRET
    }

    /// Returns the name of the key backup that a user has given up, if the backup Secret records one.
    pub(crate) fn superseded_backup(&self) -> Option<String> {
        self.metadata.annotations.get(annotation::SUPERSEDES).cloned()
    }

    /// Returns the [`KeyBackupId::origin`] that follows from the backup Secret.
    pub fn origin(&self) -> Option<String> {
        self.data.get(names::ORIGIN_FILE).map(|it| origin_of(it))
    }

    /// Returns a short hash of the key for ledger backups, if this is a user's Secret that has one.
    pub(super) fn ledger_key_fingerprint(&self) -> Option<String> {
        if !self.is_user_secret() {
            return None;
        }
        self.data.get(backup::KEY_FILE).map(fingerprint)
    }

    /// Returns whether the object holds signed public data, which agencies exchange through their nodes.
    pub(super) fn is_gossip(&self) -> bool {
        self.data.contains_key(names::BUNDLE_FILE) || self.data.contains_key(names::ATTESTATIONS_FILE)
    }

    /// Returns the entries and annotations whose change needs a new backup. A checkpoint counts only by its existence
    /// and its latest recovery, because it moves with the chain.
    pub(super) fn significant_data(&self) -> [BTreeMap<String, String>; 2] {
        let mut item = self.clone();
        item.keep_only_membership();
        if self.is_user_secret() {
            item.data.retain(|file, _| USER_KEY_FILES.contains(&file.as_str()));
        }
        item.data.retain(|file, text| {
            if file.ends_with(".checkpoint") {
                *text = latest_recovery(text);
                return true;
            }
            !is_checkpoint_record(file)
        });
        let ignored = [annotation::UID, annotation::ALLOW_DELETE];
        let mut annotations = item.metadata.annotations;
        annotations.retain(|key, _| key.starts_with(althing_crds::GROUP) && !ignored.contains(&key.as_str()));
        [item.data, annotations]
    }

    pub(super) fn is_irreplaceable(&self) -> bool {
        self.metadata.labels.contains_key(label::KEEP) || self.data.contains_key(names::PROVIDED_KEY_FILE)
    }

    /// Returns the reason why the private key of `identity` cannot be read from this Secret, or `None` if it can. Also
    /// returns `None` if the Secret belongs to another object and merely has the same name.
    fn damage(&self, identity: &Identity) -> Option<String> {
        let owner = names::owner_of(identity);
        let has = |label, value: &str| self.metadata.labels.get(label).is_some_and(|found| found == value);
        if !has(label::KIND, owner.kind()) || !has(label::OWNER, owner.name()) {
            return None;
        }
        self.private_key(identity).err().map(|error| error.to_string())
    }

    fn private_key(&self, identity: &Identity) -> Result<PrivateKey, SecretKeyError> {
        let secret = serde_json::to_value(self).and_then(serde_json::from_value);
        private_key(identity, &secret.unwrap_or_default())
    }

    /// Reduces a node's ConfigMap to the spec that the operator last accepted, and the genesis and checkpoint files of
    /// its groups. These let a restored node resume the groups that it joined after their founding, whichever members
    /// the Group's `spec.agreed` lists by then. Other objects are left unchanged.
    fn keep_only_membership(&mut self) {
        if self.is_node_config() {
            self.data
                .retain(|file, _| file.ends_with(".genesis") || is_checkpoint_record(file));
            self.metadata
                .annotations
                .retain(|key, _| key == annotation::ACCEPTED || key == annotation::VOLUME_SIZE);
        }
    }

    /// Adds the checkpoint files that a node's ConfigMap lacks ([`add_missing_checkpoints`]).
    pub fn add_missing_checkpoints(&mut self) {
        if self.is_node_config() {
            add_missing_checkpoints(&mut self.data);
        }
    }

    fn is_node_config(&self) -> bool {
        self.kind == Kind::ConfigMap && self.metadata.annotations.contains_key(annotation::ACCEPTED)
    }

    /// Returns whether the object belongs in a backup. This is true of the operator's Secrets, its ConfigMaps with a
    /// genesis, signed agency data, a recorded spec, an agency's revocations or a node's configuration, and Secrets that
    /// users have provided for nodes. Other ConfigMaps can be regenerated from the manifests.
    pub(crate) fn is_kept(&self) -> bool {
        let is_record = [
            names::GENESIS_FILE,
            names::ATTESTATIONS_FILE,
            names::SPEC_FILE,
            names::BUNDLE_FILE,
            names::ACCESS_RECORD_FILE,
        ]
        .iter()
        .any(|file| self.data.contains_key(*file));
        // Kubernetes fills Secrets of other types, for example with a token.
        let is_plain = matches!(self.r#type.as_deref(), None | Some("Opaque" | "kubernetes.io/tls"));
        let has = |label| self.metadata.labels.contains_key(label);
        let is_own = has(label::OWNER) && (self.kind == Kind::Secret || is_record || self.is_node_config());
        is_plain && (self.is_user_secret() || is_own)
    }

    /// Returns whether the object is a user's Secret with the key of a node's ledger backups or disk. A Secret that has only
    /// credentials is not, because they rotate.
    ///
    /// The label alone does not tell. A database's operator puts it on all its Secrets, including its private keys, and
    /// creates them anew in a restored namespace, where they would conflict with the backup.
    pub(super) fn is_user_secret(&self) -> bool {
        self.kind == Kind::Secret
            && self.metadata.labels.contains_key(label::SECRET_OF)
            && USER_KEY_FILES.iter().any(|file| self.data.contains_key(*file))
    }
}

impl Archive {
    /// Builds a backup from a namespace's Secrets and ConfigMaps. Also returns a warning for each damaged Secret that
    /// is left out. Fails if a key that should exist is missing, or if an irreplaceable key is unreadable.
    ///
    /// The objects are sorted in restore order, with the backup Secret last, because its presence ends the operator's wait.
    pub fn of(manifests: &NamespaceManifests, mut items: Vec<Item>) -> anyhow::Result<(Self, Vec<String>)> {
        items.retain(Item::is_kept);
        let mut warnings = Vec::new();
        for (identity, location) in key_locations(manifests) {
            let is_it = |item: &Item| item.kind == Kind::Secret && item.metadata.name == location.secret;
            let found = items.iter().find(|item| is_it(item));
            let exists = found.is_some();
            if let Some(why) = found.and_then(|item| item.damage(&identity)) {
                let fault = format!(
                    "the key of {identity} in Secret {} cannot be read ({why})",
                    location.secret
                );
                ensure!(
                    identity.kind().is_replaceable(),
                    "{fault}, so the backup would be incomplete; restore the Secret from an earlier backup"
                );
                // A damaged client key must not prevent the backup of all other keys, and restoring its Secret would
                // bring the fault back.
                items.retain(|item| !is_it(item));
                warnings.push(format!(
                    "{fault}, so the backup lacks it; delete the Secret, then restore an earlier backup or let the key be made again"
                ));
            }
            // A Node or Agency with a mistake in its manifest never gets a key, and must not block the backup.
            let is_new = location.recorded.is_none() && !matches!(identity, Identity::ChainCa(_));
            ensure!(
                exists || is_unused(manifests, &identity) || is_new,
                "Secret {} with the key of {identity} is missing or not labelled, so the backup would be incomplete; kubectl althing doctor \
                 says what it waits for",
                location.secret
            );
        }
        items.sort_by_key(|item| (item.kind, item.is_backup_secret()));
        for item in &mut items {
            item.metadata.annotations.remove(annotation::ALLOW_DELETE);
            item.keep_only_membership();
        }
        let archive = Self {
            api_version: "v1".to_owned(),
            kind: "List".to_owned(),
            format: FORMAT,
            namespace: manifests.namespace.clone(),
            items,
        };
        Ok((archive, warnings))
    }

    /// Treats the `live` objects of a copied namespace as a backup of the namespace `original`, however incomplete they are.
    pub fn of_copy(original: Namespace, mut live: Vec<Item>) -> Self {
        live.retain(Item::is_kept);
        Self {
            api_version: "v1".to_owned(),
            kind: "List".to_owned(),
            format: FORMAT,
            namespace: original,
            items: live,
        }
    }

    /// Stores `record` on the backup Secret inside this backup.
    pub(crate) fn set_record(&mut self, record: &Record) {
        if let Some(secret) = self.items.iter_mut().find(|it| it.is_backup_secret()) {
            secret
                .metadata
                .annotations
                .insert(annotation::KEY_BACKUP.to_owned(), record.to_text());
        }
    }

    /// Returns the origin and the number that are recorded inside this backup, or `None` if it is of a namespace without
    /// `spec.backup`.
    pub fn id(&self) -> Option<KeyBackupId> {
        Some(KeyBackupId {
            origin: self.origin()?,
            number: self.record()?.last?.number,
        })
    }

    /// Returns when this backup was written, or `None` if it is of a namespace without `spec.backup`.
    pub fn time(&self) -> Option<jiff::Timestamp> {
        Some(self.record()?.last?.time)
    }

    /// Removes the keys and genesis records that [may be an intruder's](may_be_planted) from a backup that the target has
    /// offered, and returns their titles. `live` has the objects of the namespace.
    pub fn leave_out_planted(&mut self, manifests: &NamespaceManifests, live: &[Item]) -> Vec<String> {
        let own = Self::of_copy(self.namespace.clone(), live.to_vec())
            .record()
            .unwrap_or_default();
        let planted = self.items.extract_if(.., |item| {
            // A forger chooses the labels, so the entries decide what an object is.
            let guarded = [names::KEY_FILE, names::PROVIDED_KEY_FILE, names::GENESIS_FILE];
            let title = item.title();
            guarded.iter().any(|it| item.data.contains_key(*it))
                && live.iter().all(|it| it.title() != title)
                && may_be_planted(manifests, &own, &title)
        });
        planted.map(|it| it.title()).collect()
    }

    fn record(&self) -> Option<Record> {
        let secret = self.items.iter().find(|it| it.is_backup_secret())?;
        Some(Record::parse(secret.metadata.annotations.get(annotation::KEY_BACKUP)))
    }

    /// Returns the [`KeyBackupId::origin`], or `None` if the backup is of a namespace without `spec.backup`.
    pub fn origin(&self) -> Option<String> {
        self.items.iter().find(|it| it.is_backup_secret())?.origin()
    }

    /// Returns whether `live` provably are the objects of the namespace in which this backup was written: one of them still
    /// has the UID that the backup records. A copy or an earlier restore has other UIDs, even under the same name.
    pub fn was_written_among(&self, live: &[Item]) -> bool {
        let mut recorded = self
            .items
            .iter()
            .filter_map(|it| it.metadata.annotations.get(annotation::UID));
        recorded.any(|uid| !uid.is_empty() && live.iter().any(|it| it.metadata.uid == *uid))
    }

    /// Returns the Secrets with the nodes' own keys, each with the name of its node.
    pub fn node_keys(&self) -> Vec<(NodeName, &Item)> {
        let secrets = self.items.iter().filter(|it| it.kind == Kind::Secret);
        let keys = secrets.filter(|it| it.is_irreplaceable()).filter_map(|item| {
            let labels = &item.metadata.labels;
            match ObjectRef::new(labels.get(label::KIND)?, labels.get(label::OWNER)?)? {
                ObjectRef::Node(node) => Some((node, item)),
                _ => None,
            }
        });
        keys.collect()
    }

    /// Returns the public key of each node whose key this backup has.
    pub fn public_node_keys(&self) -> BTreeMap<NodeName, althing_planner::plan::PublicKey> {
        let with_key = |(node, item): (NodeName, &Item)| {
            let key = item.private_key(&Identity::Node(node.clone())).ok()?;
            Some((node, key.public()))
        };
        self.node_keys().into_iter().filter_map(with_key).collect()
    }

    /// Describes the governance account of each own agency in `manifests`, as derived from its private key in this backup.
    /// A forger cannot make these match the accounts that partners know. Certificates and references to keys in an HSM are
    /// public, so they prove nothing.
    pub fn proven_accounts(&self, manifests: &NamespaceManifests) -> Vec<String> {
        let accounts = key_locations(manifests).into_iter().filter_map(|(identity, location)| {
            let (agency, _) = identity.as_governance()?;
            let title = Kind::Secret.title(&location.secret);
            let item = self.items.iter().find(|it| it.title() == title)?;
            let key = item.private_key(&identity).ok().filter(|it| it.reference().is_none())?;
            Some(format!("{agency} has {}", key.public().account()?))
        });
        accounts.collect()
    }

    /// Returns whether this backup appears to be of another namespace: `live` contains Secrets with irreplaceable keys,
    /// and the backup has none of them.
    pub fn is_foreign_to(&self, live: &[Item]) -> bool {
        let mut keys = live
            .iter()
            .filter(|item| item.kind == Kind::Secret && item.is_irreplaceable())
            .peekable();
        keys.peek().is_some() && keys.all(|key| self.items.iter().all(|item| item.title() != key.title()))
    }

    /// Removes from `live` the users' Secrets that no Node names and that are not in this backup. The operator does not read
    /// those, so no newer backup in the target would have them.
    pub fn ignore_unused(&self, manifests: &NamespaceManifests, live: &mut Vec<Item>) {
        let used = user_key_secrets(manifests);
        live.retain(|item| {
            !item.is_user_secret()
                || used.contains(&item.metadata.name)
                || self.items.iter().any(|it| it.title() == item.title())
        });
    }

    /// Returns descriptions of the `live` objects that this backup could not restore, because it lacks them or has
    /// another key for a disk or for ledger backups. Credentials beside such a key may differ.
    pub fn lacks(&self, live: &[Item]) -> Vec<String> {
        let needed = live
            .iter()
            .filter(|it| it.is_irreplaceable() || (it.is_user_secret() && it.is_kept()));
        let lacking = needed.filter_map(|live| match self.items.iter().find(|it| it.title() == live.title()) {
            None => Some(live.title()),
            Some(saved) => {
                let differs = USER_KEY_FILES
                    .into_iter()
                    .any(|file| saved.data.get(file) != live.data.get(file));
                differs.then(|| format!("the present content of {}", live.title()))
            }
        });
        lacking.collect()
    }

    /// Reads the decrypted content of a backup. Fails if it is malformed, has a later format, or holds foreign objects.
    pub fn parse(bytes: &[u8]) -> anyhow::Result<Self> {
        #[derive(Deserialize)]
        struct Header {
            format: u32,
        }

        // Discard the parser's error message, because it could quote a private key.
        let malformed = |_| anyhow!("it was not written by kubectl althing backup");
        let Header { format } = serde_json::from_slice(bytes).map_err(malformed)?;
        ensure!(
            format == FORMAT,
            "it has format {format}, and this program reads format {FORMAT}; use the release of Althing that wrote it, or a later one"
        );
        let archive: Self = serde_json::from_slice(bytes).map_err(malformed)?;
        ensure!(
            archive.items.iter().all(Item::is_kept),
            "it holds objects that are not Althing's"
        );
        Ok(archive)
    }
}

/// Returns whether `identity` is a chain key that the Consortium no longer lists, or an agency's CA key or governance key
/// other than the one that signs. Such a key may have been deleted, or not been generated yet, so a backup does not require it.
fn is_unused(manifests: &NamespaceManifests, identity: &Identity) -> bool {
    if let Some((agency, number)) = identity.as_agency_ca() {
        let status = manifests.agencies.get(agency).and_then(|it| it.status.as_ref());
        return status.and_then(|it| it.ca_key).unwrap_or(1) != i64::from(number);
    }
    if let Some((agency, number)) = identity.as_governance() {
        let object = manifests.agencies.get(agency);
        let status = object.and_then(|it| it.status.as_ref());
        // The successor of a lost key is used only after a backup, which must therefore not wait for the lost one.
        let is_being_replaced = status.is_some_and(|it| it.next_ca_key.is_some())
            && object.and_then(|it| it.spec.governance_key) > Some(number.into());
        return is_being_replaced || Identity::voting_key(agency, status.and_then(|it| it.governance_key)) != *identity;
    }
    let Identity::ChainCa(key) = identity else { return false };
    let consortium = manifests.consortiums.get(key.consortium());
    let managed = consortium.and_then(|it| it.spec.registrar.as_ref()?.managed.as_ref());
    !key.is_provided() && managed.is_some_and(|managed| !managed.keys.contains(&i64::from(key.number())))
}

#[cfg(test)]
mod tests {
    use althing_planner::name::{AgencyName, NodeName};
    use serde_json::json;

    use althing_planner::genesis::GenesisDocument;
    use althing_types::CheckpointFile;
    use althing_types::genesis::parse_genesis;

    use super::*;

    fn archive(name: &str, kind: &str) -> anyhow::Result<Archive> {
        let metadata = json!({"name": name, "labels": {label::OWNER: "a", label::KEEP: "true"}});
        let secret = json!({"apiVersion": "v1", "kind": "Secret", "type": kind, "metadata": metadata});
        Archive::parse(
            json!({"apiVersion": "v1", "kind": "List", "format": 1, "namespace": "trade", "items": [secret]})
                .to_string()
                .as_bytes(),
        )
    }

    /// A backup of format 1, with placeholders for the keys. It must stay readable, so never edit it.
    const RECORDED: &str = include_str!("format-1.json");

    #[test]
    fn recorded_backup_of_format_1_is_read() {
        let archive = Archive::parse(RECORDED.as_bytes()).unwrap();
        assert_eq!(archive.id().unwrap().number, 3);
        assert_eq!(archive.node_keys()[0].0, NodeName::new("node-0").unwrap());
        assert!(archive.items[0].is_node_config());
        let recorded: serde_json::Value = serde_json::from_str(RECORDED).unwrap();
        assert_eq!(serde_json::to_value(&archive).unwrap(), recorded);
    }

    #[test]
    fn backup_of_a_later_format_asks_for_a_later_release() {
        let error = Archive::parse(br#"{"format": 2}"#).err().unwrap();
        assert!(error.to_string().contains("it has format 2"), "{error}");
    }

    #[test]
    fn backup_is_refused_when_it_asks_for_a_token() {
        assert!(archive("a-key", "kubernetes.io/service-account-token").is_err());
    }

    #[test]
    fn backup_has_specs_bundles_revocations_and_the_groups_of_nodes() {
        let map = |name: &str, annotations, data| {
            let metadata = json!({"name": name, "labels": {label::OWNER: "a"}, "annotations": annotations});
            serde_json::from_value(json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data}))
                .unwrap()
        };
        let items = vec![
            map(
                "a-config",
                json!({annotation::ACCEPTED: "{}"}),
                json!({"config.ini": "", "group.1.genesis": ""}),
            ),
            map("group.a.accepted", json!({}), json!({names::SPEC_FILE: ""})),
            map("agency.a.bundle", json!({}), json!({names::BUNDLE_FILE: ""})),
            map("agency.a.access", json!({}), json!({names::ACCESS_RECORD_FILE: ""})),
            map("other", json!({}), json!({"other": ""})),
        ];
        let manifests = NamespaceManifests::new(Namespace::new("trade").unwrap());
        let written = serde_json::to_vec(&Archive::of(&manifests, items).unwrap().0).unwrap();
        let read = Archive::parse(&written).unwrap().items.into_iter();
        let files: Vec<_> = read.flat_map(|item| item.data.into_keys()).collect();
        assert_eq!(files, ["group.1.genesis", "spec.json", "bundle.json", "record.json"]);
    }

    #[test]
    fn backup_requires_only_the_ca_key_that_signs() {
        let status = json!({"certificate": "PEM", "caKey": 2});
        let spec = json!({"consortium": "trade", "caKey": 3});
        let agency = json!({"apiVersion": "althing.dev/v1alpha1", "kind": "Agency", "metadata": {}, "spec": spec, "status": status});
        let name = AgencyName::new("a").unwrap();
        let mut manifests = NamespaceManifests::new(Namespace::new("trade").unwrap());
        manifests
            .agencies
            .insert(name.clone(), serde_json::from_value(agency).unwrap());
        let secret = names::key_secret(&Identity::agency_ca(&name, 2));
        let error = Archive::of(&manifests, vec![]).err().unwrap();
        assert!(error.to_string().starts_with(&format!("Secret {secret} ")), "{error}");
        Archive::of(&manifests, archive(&secret, "Opaque").unwrap().items).unwrap();
    }

    #[test]
    fn user_keys_that_are_backed_up_are_also_protected_from_deletion() {
        let policies = serde_json::to_string(&althing_crds::admission::policies()).unwrap();
        for file in USER_KEY_FILES {
            assert!(policies.contains(&format!("'{file}'")), "{file}");
        }
    }

    #[test]
    fn backup_has_the_secrets_that_are_labelled_for_nodes() {
        let item = |kind: &str, name: &str, label: &str, file: &str| {
            let metadata = json!({"name": name, "labels": {label: "node.node-0"}});
            let data = json!({file: "", "ca.crt": ""});
            serde_json::from_value(json!({"apiVersion": "v1", "kind": kind, "metadata": metadata, "data": data}))
                .unwrap()
        };
        let items = vec![
            item("Secret", "given", label::SECRET_OF, "key"),
            item("Secret", "database", label::SECRET_OF, "uri"),
            item("Secret", "database-server", label::SECRET_OF, "tls.key"),
            item("Secret", "credentials", label::SECRET_OF, "access-key-id"),
            item("Secret", "other", "app", "key"),
            item("ConfigMap", "map", label::SECRET_OF, "key"),
        ];
        let manifests = NamespaceManifests::new(Namespace::new("trade").unwrap());
        let written = serde_json::to_vec(&Archive::of(&manifests, items).unwrap().0).unwrap();
        let titles: Vec<_> = Archive::parse(&written)
            .unwrap()
            .items
            .iter()
            .map(Item::title)
            .collect();
        assert_eq!(titles, ["Secret/given"]);
    }

    #[test]
    fn backup_lacks_a_given_secret_that_is_new_or_changed() {
        let user_secret = |key: &str| -> Item {
            let metadata = json!({"name": "given", "labels": {label::SECRET_OF: "a"}});
            let data = json!({"encryption-key": key});
            serde_json::from_value(json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": data}))
                .unwrap()
        };
        let mut archive = archive("a-key", "Opaque").unwrap();
        assert_eq!(archive.lacks(&[user_secret("old")]), ["Secret/given"]);
        archive.items.push(user_secret("old"));
        assert!(archive.lacks(&archive.items).is_empty());
        assert_eq!(
            archive.lacks(&[user_secret("new")]),
            ["the present content of Secret/given"]
        );
        let mut rotated = user_secret("old");
        rotated.data.insert("secret-access-key".to_owned(), "new".to_owned());
        assert!(archive.lacks(&[rotated]).is_empty());
    }

    #[test]
    fn backup_in_the_target_needs_no_secret_that_is_unused() {
        let user_secret = |name: &str, key: &str| -> Item {
            let metadata = json!({"name": name, "labels": {label::SECRET_OF: "agency.a"}});
            let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": {"key": key}});
            serde_json::from_value(secret).unwrap()
        };
        let spec = json!({"agency": "a", "encryption": {"secretName": "used"}});
        let node = json!({"apiVersion": "althing.dev/v1alpha1", "kind": "Node", "metadata": {}, "spec": spec});
        let mut manifests = NamespaceManifests::new(Namespace::new("trade").unwrap());
        manifests
            .nodes
            .insert(NodeName::new("node-0").unwrap(), serde_json::from_value(node).unwrap());
        let mut archive = archive("a-key", "Opaque").unwrap();
        archive.items.push(user_secret("saved", "old"));
        let mut live = Vec::from(["used", "unused", "saved"].map(|name| user_secret(name, "new")));
        archive.ignore_unused(&manifests, &mut live);
        assert_eq!(
            archive.lacks(&live),
            ["Secret/used", "the present content of Secret/saved"]
        );
    }

    #[test]
    fn restored_node_has_its_saved_checkpoint_or_an_empty_one() {
        let text = format!(
            "[consensus]\nnode.0={}\n[group]\nid=7\ntimestamp=1\n[chain]\nid=20260\n",
            "a".repeat(128)
        );
        let genesis = GenesisDocument::of(parse_genesis("group.7.genesis", &text).unwrap()).unwrap();
        let metadata = json!({"name": "a-config", "annotations": {annotation::ACCEPTED: "{}"}});
        let map =
            json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"group.7.genesis": text}});
        let mut item: Item = serde_json::from_value(map).unwrap();
        item.add_missing_checkpoints();
        assert_eq!(
            item.data["group.7.checkpoint"],
            CheckpointFile {
                seen_height: 1,
                ..CheckpointFile::new(genesis.hash)
            }
            .render()
        );
        item.data.insert("group.7.checkpoint".to_owned(), "saved".to_owned());
        item.keep_only_membership();
        item.add_missing_checkpoints();
        assert_eq!(item.data["group.7.checkpoint"], "saved");
    }

    fn owned(kind: &str, name: &str, file: &str) -> Item {
        let metadata = json!({"name": name, "labels": {label::KIND: "Consortium", label::OWNER: "trade"}});
        serde_json::from_value(json!({"apiVersion": "v1", "kind": kind, "metadata": metadata, "data": {file: ""}}))
            .unwrap()
    }

    #[test]
    fn backup_secret_is_restored_last_and_identifies_the_backup() {
        let manifests = NamespaceManifests::new(Namespace::new("trade").unwrap());
        let items = vec![
            owned("Secret", BACKUP_SECRET, names::ORIGIN_FILE),
            owned("Secret", "z-key", names::KEY_FILE),
        ];
        let (mut archive, _) = Archive::of(&manifests, items).unwrap();
        assert_eq!(archive.id(), None);
        archive.set_record(&Record::default().inside(&althing_key_backup::record::Backup {
            number: 7,
            time: jiff::Timestamp::UNIX_EPOCH,
            contents: Default::default(),
        }));
        let mut read = Archive::parse(&serde_json::to_vec(&archive).unwrap()).unwrap();
        let id = read.id().unwrap();
        assert_eq!(KeyBackupId::parse(&id.file_name()).unwrap().number, 7);
        read.items[1]
            .data
            .insert(names::ORIGIN_FILE.to_owned(), "forged".to_owned());
        assert_ne!(read.id().unwrap().origin, id.origin);
    }

    #[test]
    fn only_an_unused_pair_from_cert_manager_may_be_replaced() {
        let mut pair = owned("Secret", "chain-pair", "tls.key");
        assert_eq!(pair.unused_certificate(&[]), None);
        pair.metadata
            .annotations
            .insert(CERTIFICATE_NAME.to_owned(), "chain".to_owned());
        assert_eq!(pair.unused_certificate(std::slice::from_ref(&pair)).unwrap(), "chain");
        let accepted = owned("ConfigMap", "consortium.trade.accepted", names::SPEC_FILE);
        assert_eq!(pair.unused_certificate(&[accepted]), None);
        assert_eq!(
            pair.unused_certificate(&archive("a-key", "Opaque").unwrap().items),
            None
        );
    }

    #[test]
    fn only_a_recorded_uid_proves_the_original_namespace() {
        let mut saved = archive("a-key", "Opaque").unwrap();
        let mut live = saved.items.clone();
        assert!(!saved.was_written_among(&live));
        let annotations = &mut saved.items[0].metadata.annotations;
        annotations.insert(annotation::UID.to_owned(), "original".to_owned());
        for (uid, expected) in [("copy", false), ("original", true)] {
            live[0].metadata.uid = uid.to_owned();
            assert_eq!(saved.was_written_among(&live), expected);
        }
    }

    #[test]
    fn repairing_a_secret_opens_no_restore() {
        let live = archive("a-key", "Opaque").unwrap().items;
        let key = owned("Secret", "b-key", names::KEY_FILE);
        let genesis = owned("ConfigMap", "a-genesis", names::GENESIS_FILE);
        assert!(!is_rebuilding(&[&key], &live) && !is_rebuilding(&[], &[]));
        assert!(is_rebuilding(&[&key], &[]) && is_rebuilding(&[&genesis], &live));
    }

    #[test]
    fn backup_is_foreign_when_it_has_none_of_the_live_keys() {
        let [a, b] = ["a-key", "b-key"].map(|name| archive(name, "Opaque").unwrap());
        assert!(a.is_foreign_to(&b.items));
        assert!(!a.is_foreign_to(&a.items) && !a.is_foreign_to(&[]));
    }

    #[test]
    fn stub_without_labels_conflicts_with_a_live_key() {
        let mut live = owned("Secret", "a-key", names::KEY_FILE);
        live.metadata.labels.insert(label::KEEP.to_owned(), "true".to_owned());
        assert!(owned("Secret", "a-key", "other").conflicts_with(&live));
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

    #[test]
    fn unreadable_key_fails_the_backup_unless_it_is_replaceable() {
        let mut manifests = NamespaceManifests::new(Namespace::new("trade").unwrap());
        manifests
            .agencies
            .insert(AgencyName::new("a").unwrap(), althing_crds::examples::agency());
        let without_key = |name: &str, owner: &str| {
            let metadata = json!({"name": name, "labels": {label::KIND: "Agency", label::OWNER: owner}});
            let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata});
            let made = Archive::of(&manifests, vec![serde_json::from_value(secret).unwrap()]);
            made.map(|(archive, warnings)| (archive.items.len(), warnings.concat()))
        };
        let (count, warning) = without_key("a-sdk-key", "a").unwrap();
        assert!(count == 0 && warning.contains("a-sdk-key cannot be read"), "{warning}");
        let refusal = without_key("a-ca-key", "a").unwrap_err().to_string();
        assert!(refusal.contains("a-ca-key cannot be read"), "{refusal}");
        assert_eq!(without_key("a-ca-key", "other").unwrap(), (1, String::new()));
    }
}
