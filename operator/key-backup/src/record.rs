//! The durable state of a namespace's key backups. It is stored with the generated encryption key, in the backup Secret or in
//! the state directory, so every restore or copy of that key brings the matching state with it.

use std::collections::BTreeMap;

use alloy_primitives::B256;
use althing_types::key_backup::{KeyBackupId, KeyBackups};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

/// What the operator knows about the key backups of one namespace.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Record {
    /// The UID of the Secret or state directory in which this record was written. One with another UID is new or restored.
    pub uid: String,
    /// The [`KeyBackupId::origin`] of all backups.
    pub origin: String,
    /// The highest number that this namespace has written, or that a user has decided to supersede.
    pub number: u32,
    /// The last backup that was read back from a target.
    pub last: Option<Backup>,
    /// The hash of the ciphertext of `last`. It is unknown after a restore, because no backup can contain its own hash.
    pub hash: Option<B256>,
    pub upload: Option<Upload>,
    /// The last look at the target. It is `None` if another look is needed.
    pub listing: Option<Listing>,
    /// The id of the last completed restore that has been taken into account.
    pub restore: Option<String>,
    /// The [folder of the lock-out](althing_types::backup::lock_out_folder) for which the secret was generated, if any.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub lock_out: String,
}

/// The description of one key backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Backup {
    pub number: u32,
    pub time: Timestamp,
    pub contents: Contents,
}

/// A summary of the objects in a backup.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contents {
    /// The hash of the target, the recipients and all data whose change needs a backup at once.
    pub digest: B256,
    /// The hash of the signed public data, which other agencies can change as often as they like.
    pub gossip: B256,
    /// The irreplaceable objects by `Kind/name`, each with the fingerprint of its key or genesis if that is known.
    pub keys: BTreeMap<String, String>,
}

/// A backup that is encrypted, and may or may not have reached the target.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Upload {
    pub backup: Backup,
    /// The hash of the ciphertext.
    pub hash: B256,
    /// The number of ConfigMaps or files that hold the ciphertext.
    pub parts: u8,
}

impl Upload {
    /// Returns the names of the ConfigMaps with the ciphertext, in order. A name is never reused for other bytes, because
    /// the kubelet caches immutable ConfigMaps.
    pub fn part_names(&self) -> Vec<String> {
        let hash = format!("{:x}", self.hash);
        let names = (0..self.parts).map(|part| format!("althing.key-backup.{hash:.16}.{part}"));
        names.collect()
    }
}

/// What a target held at one time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listing {
    /// The hash of `spec.backup.target`.
    pub target: B256,
    pub time: Timestamp,
    /// The highest number of this origin, or 0.
    pub newest: u32,
}

impl Record {
    /// Parses the result of [`Self::to_text`]. Without a readable record, no backup is known.
    pub fn parse(text: Option<&String>) -> Self {
        text.and_then(|text| serde_json::from_str(text).ok())
            .unwrap_or_default()
    }

    /// Returns the options with which `althing-node key-backup list` also checks the content of the last backup.
    pub fn listing_options(&self) -> Vec<String> {
        if self.origin.is_empty() {
            return vec![];
        }
        let last = self.last.as_ref().map_or(0, |it| it.number);
        let hash = self.hash.map(|hash| format!("--hash={hash:x}"));
        [format!("--last={}", self.file_name(last))]
            .into_iter()
            .chain(hash)
            .collect()
    }

    /// Returns whether the target's newest backup has everything in `contents` that needs a backup at once.
    pub fn has_saved(&self, contents: &Contents) -> bool {
        let both = self.last.as_ref().zip(self.listing.as_ref());
        both.is_some_and(|(last, listing)| last.number == listing.newest && last.contents.digest == contents.digest)
    }

    /// Returns the record that goes into `backup` itself, from which a restored namespace continues.
    pub fn inside(&self, backup: &Backup) -> Self {
        Self {
            number: backup.number,
            last: Some(backup.clone()),
            hash: None,
            upload: None,
            listing: None,
            ..self.clone()
        }
    }

    /// Returns the text of a new key for ledger backups, which names the record's lock-out. `random` is its secret part.
    pub fn ledger_key(&self, random: &str) -> String {
        match self.lock_out.as_str() {
            "" => random.to_owned(),
            folder => format!("{folder}:{random}"),
        }
    }

    /// Serialises the record as JSON.
    pub fn to_text(&self) -> String {
        serde_json::json!(self).to_string()
    }

    /// Returns the name of this origin's backup `number` in the target.
    pub fn file_name(&self, number: u32) -> String {
        let origin = self.origin.clone();
        KeyBackupId { origin, number }.file_name()
    }

    /// Returns the highest number of this origin in `found`, or 0.
    pub fn newest_in(&self, found: &KeyBackups) -> u32 {
        let own = found.newest.iter().find(|it| it.origin == self.origin);
        own.map_or(0, |it| it.number)
    }

    /// Returns the irreplaceable objects in the last backup, with their fingerprints.
    pub fn saved(&self) -> &BTreeMap<String, String> {
        static NONE: BTreeMap<String, String> = BTreeMap::new();
        self.last.as_ref().map_or(&NONE, |it| &it.contents.keys)
    }

    /// Returns whether the target has a backup that this namespace is not known to have written.
    pub fn is_behind(&self) -> bool {
        self.listing.as_ref().is_some_and(|it| it.newest > self.number)
    }

    /// Binds the record to a Secret that is new or restored.
    pub fn adopt(&mut self, uid: &str, origin: String) {
        // The namespace from which a copy was taken may have written further backups.
        if !self.uid.is_empty() {
            self.listing = None;
            self.upload = None;
        }
        self.uid = uid.to_owned();
        self.origin = origin;
    }

    /// Records a look at the target. `restore` is the id of the namespace's restore, if that is complete.
    pub fn note_listing(&mut self, listing: Listing, restore: Option<&str>) {
        // Completing a restore accepts the loss of whatever newer backups hold at that moment.
        if restore.is_some() && restore != self.restore.as_deref() {
            self.restore = restore.map(str::to_owned);
            self.number = self.number.max(listing.newest);
        }
        // If the upload's number is taken, only sending the same bytes again shows who has taken it.
        let is_unclear = |it: &Upload| it.backup.number == listing.newest && listing.newest > self.number;
        if !self.upload.as_ref().is_some_and(is_unclear) {
            self.upload = None;
        }
        self.listing = Some(listing);
    }

    /// Records that the upload has been read back from the target.
    pub fn confirm(&mut self, mut listing: Listing) {
        if let Some(Upload { backup, hash, .. }) = self.upload.take() {
            // A server's listing may lag behind its writes.
            listing.newest = listing.newest.max(backup.number);
            self.number = backup.number;
            self.last = Some(backup);
            self.hash = Some(hash);
            self.listing = Some(listing);
        }
    }
}
