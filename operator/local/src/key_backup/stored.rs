//! The files in which a state directory keeps the state of its key backups and of its last restore.

use std::collections::BTreeSet;

use althing_key_backup::contents::origin_of;
use althing_key_backup::encryption::AuthorTag;
use althing_key_backup::record::Record;
use althing_planner::name::{GroupName, Namespace};
use althing_planner::plan::Restore;
use serde::{Deserialize, Serialize};
use zeroize::Zeroize;

use crate::durable::{self, Mode};
use crate::error::LocalError;
use crate::keys::random_hex;
use crate::layout::Layout;

/// The random values that are generated once for a Consortium's `spec.backup`.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct BackupSecret {
    /// The key of the ledger backups.
    pub encryption_key: String,
    /// The value whose hash is the origin of the key backups.
    origin_secret: String,
}

impl Drop for BackupSecret {
    fn drop(&mut self) {
        self.encryption_key.zeroize();
        self.origin_secret.zeroize();
    }
}

impl BackupSecret {
    pub(crate) fn read(layout: &Layout, namespace: &Namespace) -> Result<Option<Self>, LocalError> {
        durable::read_json(&layout.backup_secret(namespace))
    }

    /// Generates and stores the values, unless they exist. They belong to `record`.
    pub(crate) fn create(layout: &Layout, namespace: &Namespace, record: &Record) -> Result<(), LocalError> {
        let secret = serde_json::json!(Self {
            encryption_key: record.ledger_key(&random_hex::<32>()?),
            origin_secret: random_hex::<32>()?,
        });
        let path = layout.backup_secret(namespace);
        durable::create_once(&path, secret.to_string().as_bytes(), Mode::Private).map(drop)
    }

    pub(crate) fn origin(&self) -> String {
        origin_of(&self.origin_secret)
    }

    pub(crate) fn author_tag(&self, number: u32) -> AuthorTag {
        AuthorTag::new(&self.origin_secret, number)
    }
}

/// Reads the record of the key backups. It counts only together with the secret that it belongs to.
pub(crate) fn record(layout: &Layout, namespace: &Namespace) -> Result<Record, LocalError> {
    if !layout.backup_secret(namespace).exists() {
        return Ok(Record::default());
    }
    Ok(Record::parse(
        durable::read_text(&layout.backup_record(namespace))?.as_ref(),
    ))
}

pub(crate) fn store_record(layout: &Layout, namespace: &Namespace, record: &Record) -> Result<(), LocalError> {
    durable::write_json(&layout.backup_record(namespace), record, Mode::Private)
}

/// The form in which a [`Restore`] is stored. A copy of a state directory is recognised by other means.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct StoredRestore {
    id: String,
    is_complete: bool,
    new_groups: BTreeSet<GroupName>,
}

/// Returns the last restore, or `None` if the state directory was never restored.
pub(crate) fn restore(layout: &Layout, namespace: &Namespace) -> Result<Option<Restore>, LocalError> {
    let stored: Option<StoredRestore> = durable::read_json(&layout.restore(namespace))?;
    Ok(stored.map(|it| Restore {
        id: it.id,
        is_declared: true,
        is_complete: it.is_complete,
        new_groups: it.new_groups,
    }))
}

pub(crate) fn store_restore(layout: &Layout, namespace: &Namespace, restore: Restore) -> Result<(), LocalError> {
    let stored = StoredRestore {
        id: restore.id,
        is_complete: restore.is_complete,
        new_groups: restore.new_groups,
    };
    durable::write_json(&layout.restore(namespace), &stored, Mode::Public)
}

/// Records a new restore that is not complete, and returns it. The decisions about an earlier one end.
pub(crate) fn begin_restore(layout: &Layout, namespace: &Namespace) -> Result<Restore, LocalError> {
    let restore = Restore {
        id: random_hex::<4>()?,
        is_declared: true,
        ..Restore::default()
    };
    store_restore(layout, namespace, restore.clone())?;
    Ok(restore)
}
