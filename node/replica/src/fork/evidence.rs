//! Stores the evidence of forks in a group's data folder (docs/guides/quorum-recovery.md).
//!
//! `fork-H.json` holds the evidence of a fork at height H, and keeps the alarm raised across restarts. An administrator
//! ends the alarm by creating `fork-H.settled`.

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use althing_ledger::files::FileSystem;
use althing_types::{Bytes, NodeId};
use serde_json::{Value, json};

use super::message::Certified;
use super::rules::Decided;

/// The maximum number of evidence files of unresolved forks. A quorum of faulty sealers could prove a fork at every height.
const UNSETTLED_MAX: usize = 16;

/// The folder that holds the evidence files of forks.
#[derive(Debug)]
pub(super) struct EvidenceFolder {
    pub(super) files: Arc<dyn FileSystem>,
    pub(super) path: PathBuf,
}

impl EvidenceFolder {
    pub(super) fn file(&self, height: u64) -> PathBuf {
        self.path.join(format!("fork-{height}.json"))
    }

    /// Returns whether an administrator has marked the fork at `height` as resolved with a `.settled` file. Deleting
    /// the evidence would not be enough, because any member that has kept the other block could raise the alarm again.
    pub(super) fn is_settled(&self, height: u64) -> bool {
        self.files.exists(&self.file(height).with_extension("settled"))
    }

    /// Returns the lowest height of a fork that has an evidence file and is not marked as resolved. Only file names are
    /// read, so a damaged file still raises the alarm.
    pub(super) fn unsettled(&self) -> io::Result<Option<u64>> {
        Ok(self.heights(".json")?.filter(|height| !self.is_settled(*height)).min())
    }

    pub(super) fn has_settled_any(&self) -> bool {
        self.heights(".settled")
            .is_ok_and(|mut settled| settled.next().is_some())
    }

    /// Returns the height H of each file named `fork-H` with the given extension.
    fn heights(&self, extension: &str) -> io::Result<impl Iterator<Item = u64>> {
        Ok(self.files.list(&self.path)?.into_iter().filter_map(move |entry| {
            let name = entry.file_name()?.to_str()?;
            name.strip_prefix("fork-")?.strip_suffix(extension)?.parse().ok()
        }))
    }

    /// Writes two conflicting certified blocks to an evidence file, unless there already is one for their height.
    pub(super) fn keep(&self, own: &Decided, other: &Certified, peer: &NodeId) -> io::Result<()> {
        let file = self.file(own.height());
        if self.files.exists(&file) {
            return Ok(());
        }
        let evidence = json!({
            "height": own.height(),
            "genesisHash": own.genesis,
            "recovery": own.recovery,
            "sealers": own.sealers.as_slice(),
            "signedBoth": signed_both(own, other),
            "peer": peer,
            "own": describe(&own.block),
            "other": describe(other),
        });
        self.files.replace(&file, format!("{evidence:#}\n").as_bytes())?;
        self.remove_excess()
    }

    /// Deletes the evidence of the highest unresolved forks beyond the limit. The lowest decides where the alarm begins.
    fn remove_excess(&self) -> io::Result<()> {
        let unsettled = BTreeSet::from_iter(self.heights(".json")?.filter(|it| !self.is_settled(*it)));
        let mut excess = unsettled.into_iter().skip(UNSETTLED_MAX);
        excess.try_for_each(|height| self.files.remove_file(&self.file(height)))
    }
}

fn signed_both<'a>(own: &'a Decided, other: &Certified) -> Vec<&'a NodeId> {
    let signers = |block: &Certified| -> Vec<u64> { block.certificate.signatures.iter().map(|it| it.sealer).collect() };
    let of_other = signers(other);
    let both = signers(&own.block).into_iter().filter(|it| of_other.contains(it));
    both.filter_map(|sealer| own.sealers.get(usize::try_from(sealer).ok()?))
        .collect()
}

fn describe(Certified { header, certificate }: &Certified) -> Value {
    let signatures = certificate.signatures.iter();
    let signatures = signatures.map(|it| json!({"sealer": it.sealer, "signature": it.signature}));
    json!({
        "hash": certificate.block,
        "header": Bytes::from(alloy_rlp::encode(header)),
        "view": certificate.view,
        "signatures": signatures.collect::<Vec<_>>(),
    })
}

#[cfg(test)]
mod tests {
    use althing_ledger::files::OsFileSystem;

    use super::*;

    #[test]
    fn lowest_forks_keep_their_evidence() {
        let directory = tempfile::tempdir().unwrap();
        let folder = EvidenceFolder {
            files: Arc::new(OsFileSystem),
            path: directory.path().to_owned(),
        };
        for height in 1..=UNSETTLED_MAX as u64 + 2 {
            folder.files.replace(&folder.file(height), b"").unwrap();
        }
        folder
            .files
            .replace(&folder.file(1).with_extension("settled"), b"")
            .unwrap();
        folder.remove_excess().unwrap();
        let kept = BTreeSet::from_iter(folder.heights(".json").unwrap());
        assert_eq!(kept, BTreeSet::from_iter(1..=UNSETTLED_MAX as u64 + 1));
        assert_eq!(folder.unsettled().unwrap(), Some(2));
    }
}
