//! Trusted checkpoints, and the file `group.N.checkpoint` that gives one to a node (spec/ledger.md 10, ADR 0099).
//!
//! Former sealers keep their keys, and can certify a second chain that begins while they were in office. Certificates alone therefore do
//! not identify a group's chain. A node accepts only a ledger that contains the block of its checkpoint.

use serde::{Deserialize, Serialize};

use crate::codec::SEALERS_MAX;
use crate::recovery::RecoveredHeight;
use crate::{B256, GroupId, SealerSet};

/// The minimum difference in block time, in milliseconds, before a newer checkpoint replaces one with the same sealers.
pub const REFRESH_INTERVAL_MS: u64 = 3_600_000;
/// The maximum number of recoveries (restarts of a group after it lost its quorum) that a checkpoint may list.
const RECOVERIES_MAX: usize = 1_024;

/// A block that is known to belong to a group's chain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Checkpoint {
    /// The height of the block; at least 1.
    pub height: u64,
    /// The hash of the block.
    pub hash: B256,
    /// The time of the block, in milliseconds since 1970.
    pub unix_ms: u64,
    /// The sealers of the next block.
    pub sealers: SealerSet,
    /// The recoveries (restarts after a loss of quorum) up to this block, oldest first. Consensus signatures cover the
    /// digest of the last one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub recoveries: Vec<RecoveredHeight>,
}

/// Why a checkpoint, or its file, is not accepted.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the checkpoint is malformed: {0}")]
pub struct MalformedCheckpoint(String);

impl Checkpoint {
    /// Checks the bounds of a checkpoint from an untrusted source.
    ///
    /// # Errors
    ///
    /// Fails if the height, the number of sealers or the number of recoveries (restarts after a loss of quorum) is out
    /// of range, or if a recovery lies above the checkpoint's block.
    pub fn validate(&self) -> Result<(), MalformedCheckpoint> {
        let why = if !(1..1 << 62).contains(&self.height) {
            format!("its height is {}", self.height)
        } else if !(1..=SEALERS_MAX).contains(&self.sealers.len()) {
            format!("it has {} sealers", self.sealers.len())
        } else if self.recoveries.len() > RECOVERIES_MAX || self.recoveries.iter().any(|it| it.height > self.height) {
            "its recoveries are too many, or later than its block".to_owned()
        } else {
            return Ok(());
        };
        Err(MalformedCheckpoint(why))
    }

    /// Returns whether one of `recoveries` (restarts after a loss of quorum) resumed the chain from an earlier block,
    /// and so abandoned this checkpoint's block. Those in the checkpoint's own history do not count.
    pub fn is_abandoned_by(&self, recoveries: &[RecoveredHeight]) -> bool {
        abandons(recoveries, &self.recoveries, self.height)
    }

    /// Returns whether this checkpoint is more recent than `other`. If both list the same recoveries (restarts after a
    /// loss of quorum), the higher block wins. Otherwise the one whose list extends the other's wins, or the later
    /// block time if the lists diverge.
    pub fn is_newer_than(&self, other: &Self) -> bool {
        if self.recoveries == other.recoveries {
            self.height > other.height
        } else if other.recoveries.starts_with(&self.recoveries) {
            false
        } else {
            // If each has a recovery that the other lacks, only the time tells which the committee has signed last.
            self.recoveries.starts_with(&other.recoveries) || self.unix_ms > other.unix_ms
        }
    }

    /// Returns whether this checkpoint should replace the stored one, `old`. It must be newer, and differ in its
    /// sealers, in its recoveries (restarts after a loss of quorum), or by at least `REFRESH_INTERVAL_MS` in block
    /// time. No clock is used, so an idle group's checkpoint is not rewritten.
    pub fn replaces(&self, old: &Self) -> bool {
        let has_other_signers = self.sealers != old.sealers || self.recoveries != old.recoveries;
        self.is_newer_than(old) && (has_other_signers || self.unix_ms.abs_diff(old.unix_ms) >= REFRESH_INTERVAL_MS)
    }
}

/// Returns whether one of `recoveries` (restarts after a loss of quorum) resumed the chain below the block at `height`,
/// and so abandoned it. `branch` lists the recoveries in that block's own history, which do not count.
fn abandons(recoveries: &[RecoveredHeight], branch: &[RecoveredHeight], height: u64) -> bool {
    recoveries.iter().any(|it| it.height <= height && !branch.contains(it))
}

/// The contents of `group.N.checkpoint`, which is stored beside the genesis and so outlasts the node's disk.
///
/// The file exists once the group has had blocks. Even without a checkpoint, it keeps the group from starting at block 0 again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct CheckpointFile {
    /// The genesis hash of the group. A node ignores the file of another genesis.
    pub genesis: B256,
    /// The block that the node's ledger must contain, or `None` if only the genesis is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checkpoint: Option<Checkpoint>,
    /// A height that this node is known to have reached on the chain that contains the checkpoint, or 0 if unknown. A
    /// disk whose ledger ends below it is an outdated copy, which lacks some of the node's consensus votes.
    #[serde(default)]
    pub seen_height: u64,
}

impl CheckpointFile {
    /// Creates a file without a checkpoint, which records only that the group with this genesis hash has had blocks.
    pub const fn new(genesis: B256) -> Self {
        Self {
            genesis,
            checkpoint: None,
            seen_height: 0,
        }
    }

    /// Returns the name of a group's checkpoint file, `group.N.checkpoint`.
    pub fn name(group: GroupId) -> String {
        format!("group.{group}.checkpoint")
    }

    /// Parses the JSON text of a checkpoint file.
    ///
    /// # Errors
    ///
    /// Fails if the text is malformed, or if its checkpoint fails [`Checkpoint::validate`].
    pub fn parse(text: &str) -> Result<Self, MalformedCheckpoint> {
        let file: Self = serde_json::from_str(text).map_err(|error| MalformedCheckpoint(error.to_string()))?;
        file.checkpoint.iter().try_for_each(Checkpoint::validate)?;
        Ok(file)
    }

    /// Returns the file's JSON text.
    pub fn render(&self) -> String {
        serde_json::to_string_pretty(self).unwrap_or_default() + "\n"
    }

    /// Updates the file with a checkpoint reported by the node that the file belongs to, and records its height in
    /// `seen_height`.
    ///
    /// Does nothing unless the checkpoint [replaces](Checkpoint::replaces) the stored one, or is the first from this
    /// node and not older than the stored one.
    pub fn refresh_from_own_node(&mut self, reported: &Checkpoint) {
        let is_due =
            |old: &Checkpoint| reported.replaces(old) || (self.seen_height == 0 && !old.is_newer_than(reported));
        if self.checkpoint.as_ref().is_none_or(is_due) {
            self.seen_height = reported.height;
            self.checkpoint = Some(reported.clone());
        }
    }

    /// Updates the file with a checkpoint reported by another node, if it [replaces](Checkpoint::replaces) the stored
    /// one.
    pub fn refresh_from_other_node(&mut self, reported: &Checkpoint) {
        if self.checkpoint.as_ref().is_none_or(|old| reported.replaces(old)) {
            self.seen_height = self.seen_height_after(&reported.recoveries);
            self.checkpoint = Some(reported.clone());
        }
    }

    /// Returns the height that the node is known to have reached ([`Self::seen_height`]), or 0 if one of `recoveries`
    /// (restarts after a loss of quorum) has abandoned the block at that height.
    pub fn seen_height_after(&self, recoveries: &[RecoveredHeight]) -> u64 {
        let branch = self.checkpoint.as_ref().map_or(&[][..], |it| &it.recoveries);
        if abandons(recoveries, branch, self.seen_height) {
            0
        } else {
            self.seen_height
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::NodeId;

    /// A checkpoint of a chain with one block a minute, and recoveries at the given heights.
    fn checkpoint(height: u64, sealer: u8, recoveries: &[u64]) -> Checkpoint {
        Checkpoint {
            height,
            hash: B256::repeat_byte(1),
            unix_ms: height * 60_000,
            sealers: SealerSet::new(vec![NodeId::new([sealer; 64])]),
            recoveries: recoveries
                .iter()
                .map(|&height| RecoveredHeight {
                    height,
                    digest: B256::ZERO,
                })
                .collect(),
        }
    }

    #[test]
    fn a_checkpoint_is_replaced_after_an_hour_a_change_of_sealers_or_a_recovery() {
        let old = checkpoint(100, 1, &[10]);
        for (new, replaces) in [
            (checkpoint(159, 1, &[10]), false),
            (checkpoint(160, 1, &[10]), true),
            (checkpoint(101, 2, &[10]), true),
            (checkpoint(99, 2, &[10]), false),
            (checkpoint(50, 1, &[10, 40]), true),
            (checkpoint(900, 2, &[]), false),
        ] {
            assert_eq!(new.replaces(&old), replaces, "{new:?}");
        }
    }

    #[test]
    fn the_seen_height_comes_only_from_the_own_node_and_ends_with_its_branch() {
        let mut file = CheckpointFile::new(B256::ZERO);
        file.refresh_from_own_node(&checkpoint(100, 1, &[]));
        file.refresh_from_other_node(&checkpoint(200, 2, &[150]));
        assert_eq!(file.seen_height, 100);
        file.refresh_from_other_node(&checkpoint(300, 2, &[90]));
        assert_eq!(file.seen_height, 0);
        assert_eq!(CheckpointFile::parse(&file.render()), Ok(file));
    }

    #[test]
    fn impossible_checkpoints_are_refused() {
        for wrong in [checkpoint(0, 1, &[]), checkpoint(5, 1, &[6])] {
            let file = CheckpointFile {
                checkpoint: Some(wrong),
                ..CheckpointFile::new(B256::ZERO)
            };
            assert!(CheckpointFile::parse(&file.render()).is_err());
        }
    }
}
