//! The answers of the two administrative methods that move a group's state: `althing_exportState` and `althing_loadSnapshot`.

use serde::{Deserialize, Serialize};

use crate::extension::ExtensionSetting;
use crate::{Address, B256, Bytes};

/// One page of a group's state at a block.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ExportPage {
    pub block_hash: B256,
    /// The encoded entries of a genesis snapshot, one after the other.
    pub entries: Bytes,
    /// The cursor of the next page, or `None` after the last.
    pub next: Option<Bytes>,
    /// On the first page, the accounts that a vote has frozen. A snapshot does not keep them frozen.
    pub frozen: Vec<Address>,
    /// On the first page, the extensions that are switched on. A snapshot has only their storage.
    pub extensions: Vec<ExportedExtension>,
}

/// An extension of an exported group, with the fields of `spec.genesis.extensions`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExportedExtension {
    pub name: String,
    pub version: u32,
    /// `0x` and four hex digits.
    pub address: String,
}

impl From<ExtensionSetting> for ExportedExtension {
    fn from(setting: ExtensionSetting) -> Self {
        Self {
            name: setting.name.to_string(),
            version: setting.version,
            address: setting.address.to_string(),
        }
    }
}

/// How much of its genesis snapshot a group has loaded.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LoadStatus {
    /// The number of loaded chunks.
    pub loaded: u64,
    /// The next chunks to send. It is empty once the snapshot is loaded.
    pub missing: Vec<u64>,
}
