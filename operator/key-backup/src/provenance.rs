//! Decides whether a key backup may be restored into a namespace or a state directory. This module performs no I/O.
//!
//! Anybody can encrypt to a backup's recipients, so whoever can write to the target can offer keys of their own. They cannot
//! forge a backup of a given origin, so the expected origin must come from the namespace or from the user, never from the target.
//!
//! Two running copies of a quorum of sealers fork a group, and no program can tell a dead cluster from an unreachable one.
//! Keys therefore go to another place only if the user declares the original stopped, and no evidence contradicts that.

use althing_planner::backup::access::BACKUP_SECRET;
use althing_planner::backup::target::of_node;
use althing_planner::health::status::abridge_list;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::plan::Platform;
use althing_types::key_backup::KeyBackupId;
use anyhow::{Context, bail, ensure};
use jiff::{SignedDuration, Timestamp};

use crate::record::Record;

const GUIDE: &str = "docs/guides/disaster-recovery.md";
/// For how long another namespace's write to the target counts as evidence that it still runs.
const QUIET_PERIOD: SignedDuration = SignedDuration::from_mins(15);
/// The time that a node may need to upload a backup.
const UPLOAD_TIME: SignedDuration = SignedDuration::from_secs(15);
/// The longest interval between backups for which the target is watched.
const WATCHED_INTERVAL_MAX: SignedDuration = SignedDuration::from_mins(1);

/// The warning that every restore of a lost namespace or machine prints.
pub const OLD_NODES_MUST_BE_OFF: &str = "the old nodes must be off, wherever they ran, and their disks must never start again. Two copies of a sealer can fork the ledger";

/// Parses the name of a key backup on a command line.
pub fn parse_backup_name(name: &str) -> Result<KeyBackupId, &'static str> {
    KeyBackupId::parse(name).ok_or("expected ORIGIN-NUMBER.age, the name of an object in the target's folder keys/")
}

/// Fails unless the backup that was downloaded as `name` records that name. Anybody can encrypt to the recipients, and can copy
/// an old backup to a higher number.
pub fn check_name(name: &KeyBackupId, recorded: Option<&KeyBackupId>) -> anyhow::Result<()> {
    ensure!(
        recorded == Some(name),
        "the key backup {} was not written under that name, so it is renamed or forged. Find out who can write to the target, \
         and select an earlier backup with --backup NAME",
        name.file_name()
    );
    Ok(())
}

/// The end of every advice to restore a backup that the namespace has not written itself.
pub const UNLESS_BROKEN_INTO: &str = "After a break-in, that backup may be the intruder's: restore nothing, and run the command lock-out, which starts new backups (docs/guides/break-in.md)";

/// Returns whether a restore from the target must leave out the key or genesis `title`, which the namespace lacks. `record` is
/// the namespace's own, and has no backup while the namespace is being rebuilt.
///
/// An intruder knew the secret of the origin, so he can have uploaded keys of his own under the names of future ones, which the
/// operator would use in place of generating any. After a lock-out, a repair therefore adds only what the namespace has had.
pub fn may_be_planted(manifests: &NamespaceManifests, record: &Record, title: &str) -> bool {
    let is_locked_out = manifests.agencies.values().any(|it| it.spec.lock_out.is_some());
    is_locked_out && record.last.is_some() && !record.saved().contains_key(title)
}

/// Returns the warning about the objects with these `titles`, which [`may_be_planted`] has selected, if there are any.
pub fn left_out(titles: &[String]) -> Option<String> {
    (!titles.is_empty()).then(|| {
        format!(
            "the restore leaves out {}, which the intruder whom you have locked out can have put into the backup \
             (docs/guides/break-in.md). If you need one of these and are sure of the backup, download it and \
             restore it as a file",
            abridge_list(titles.iter()).join(", ")
        )
    })
}

/// Converts the time of a target's last write. Fails if the target could not be searched, which must not pass for silence.
pub fn last_write(seconds: Option<i64>) -> anyhow::Result<Timestamp> {
    seconds.and_then(|it| Timestamp::from_second(it).ok()).context(
        "the backup target could not be searched for recent writes, which would show that the original still runs. Check that its \
         credentials may list all objects, and repeat this command",
    )
}

/// Returns how long to wait until a node that still runs would have written again after `last_write`, or `None` if that time
/// has passed.
pub fn time_to_watch(
    manifests: &NamespaceManifests,
    last_write: Timestamp,
    now: Timestamp,
) -> Option<std::time::Duration> {
    let accesses = manifests.nodes.keys().filter_map(|node| of_node(manifests, node).ok()?);
    let shortest = accesses.map(|it| it.config.interval_seconds).min();
    let interval = shortest
        .and_then(|it| i64::try_from(it).ok())
        .map_or(WATCHED_INTERVAL_MAX, SignedDuration::from_secs);
    let window = interval.min(WATCHED_INTERVAL_MAX) + UPLOAD_TIME;
    let remaining = (window - now.duration_since(last_write)).min(window);
    remaining.is_positive().then(|| remaining.unsigned_abs())
}

/// What a backup says about its source, and what the cluster and the user say.
#[derive(Clone, Copy, Default)]
pub struct Provenance<'a> {
    pub platform: Platform,
    /// Whether the backup is a file, whose storage the user trusts.
    pub is_file: bool,
    /// The backup's origin. Only a file can lack one.
    pub origin: Option<&'a str>,
    /// The governance accounts whose private keys the backup has.
    pub accounts: &'a [String],
    /// The namespace in which the backup was written.
    pub source: &'a str,
    /// The present origin of that namespace in this cluster, if it has one that the user may read.
    pub source_origin: Option<&'a str>,
    /// The namespace into which the backup is restored.
    pub destination: &'a str,
    /// The present origin of that namespace.
    pub destination_origin: Option<&'a str>,
    /// The value of `--origin`.
    pub expected_origin: Option<&'a str>,
    /// Whether the destination is provably the namespace that wrote the backup. An equal name or origin does not prove that.
    pub is_original: bool,
    /// The nodes that still run with the backup's keys, each with its namespace in this cluster or its public address.
    pub running: &'a [String],
    /// The time of the target's newest object, if another namespace wrote it after the destination's Consortium was applied.
    pub foreign_write: Option<Timestamp>,
    /// The claims of a copied namespace, unless the user has given `--keep-volumes`.
    pub copied_volumes: &'a [String],
    /// The value of `--original-stopped`.
    pub original_stopped: Option<&'a str>,
}

impl Provenance<'_> {
    /// Fails if the backup may be forged.
    pub fn check_origin(&self) -> anyhow::Result<()> {
        let found = self.origin.unwrap_or("none");
        let (destination, kind) = match self.platform {
            Platform::Cluster => (format!("namespace {}", self.destination), "namespace"),
            Platform::Machine => ("this state directory".to_owned(), "state directory"),
        };
        // A file without an origin was written before the namespace had `spec.backup`.
        if let (Some(origin), Some(live)) = (self.origin, self.destination_origin) {
            ensure!(
                origin == live,
                "the backup's origin is {origin}, but that of {destination} is {live}, so the backup is forged or of \
                 another {kind}. Check the {kind}, and find out who can write to the backup's storage. If new keys have just been \
                 generated, see {GUIDE}#restore-from-a-file"
            );
        }
        if let Some(expected) = self.expected_origin {
            ensure!(
                self.origin == Some(expected),
                "the backup's origin is {found}, but --origin is {expected}. Unless that is mistyped, the backup is forged or of \
                 another {kind}. Find out who can write to the backup's storage"
            );
        } else if !self.is_file && self.destination_origin.is_none() {
            let accounts = match self.accounts {
                [] => "none".to_owned(),
                accounts => accounts.join(", "),
            };
            bail!(
                "anybody who can write to the target could have forged this backup. Add \
                 --origin with the origin that you noted when you set up backups. If you have no note, verify the backup \
                 first ({GUIDE}#if-you-do-not-know-the-origin). Its unverified origin is {found}. Governance accounts whose \
                 private keys it holds: {accounts}"
            );
        }
        Ok(())
    }

    /// Fails if restoring the backup may run a second copy of its sealers.
    pub fn check_single_copy(&self, now: Timestamp) -> anyhow::Result<()> {
        if self.is_original {
            return Ok(());
        }
        if self.platform == Platform::Machine {
            return self.check_single_machine();
        }
        let source = self.source;
        ensure!(
            self.original_stopped == Some(source),
            "the backup was written in a namespace {source}, and nothing proves that this is the same one. Two running copies fork \
             the ledgers, and this command cannot see other clusters. If the nodes of the original and of every other copy are \
             stopped for good, add --original-stopped {source}. To test a backup, use `namespace rehearse` or --dry-run"
        );
        ensure!(
            self.running.is_empty(),
            "the original, or another copy of it, still runs {} with the same keys, and two copies would fork the ledgers. To \
             test your backups, run `namespace rehearse` in the original. To move it, see {GUIDE}#restore-under-another-name",
            self.running.join(", ")
        );
        ensure!(
            source == self.destination || self.origin.is_none() || self.origin != self.source_origin,
            "namespace {source} still exists in this cluster with the same origin, and two copies would fork its ledgers. Stop its \
             nodes and delete its Secret {BACKUP_SECRET} first ({GUIDE}#restore-under-another-name)"
        );
        if let Some(time) = self
            .foreign_write
            .filter(|time| now.duration_since(*time) < QUIET_PERIOD)
        {
            bail!(
                "the backup target received an object at {time}, after the manifests were applied here, so the original namespace \
                 seems to run. Stop its nodes, or whatever else writes there, and repeat this command when the target has been \
                 unchanged for {} minutes",
                QUIET_PERIOD.as_mins()
            );
        }
        ensure!(
            self.copied_volumes.is_empty(),
            "this is a copy, and its claims {} may hold an older state than the original had when it stopped. A sealer would then \
             forget its later votes and blocks, which can fork the ledger. Decide whether to delete or keep them \
             ({GUIDE}#restore-a-copied-namespace)",
            self.copied_volumes.join(", ")
        );
        Ok(())
    }

    fn check_single_machine(&self) -> anyhow::Result<()> {
        ensure!(
            self.original_stopped.is_some(),
            "two running copies of a node can fork the ledger, and this command cannot see the machine that wrote the backup. If its \
             nodes, and those of every other copy, are stopped for good, add --original-stopped. To test a backup, add --dry-run"
        );
        ensure!(
            self.running.is_empty(),
            "the old nodes still run: {}. Two copies of a node can fork the ledger, so stop them for good, and repeat this command",
            self.running.join(", ")
        );
        if let Some(time) = self.foreign_write {
            bail!(
                "the backup target received an object at {time}, while this command was watching it, so the old nodes seem to run. Stop \
                 them, or whatever else writes there, and repeat this command"
            );
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn into_empty_namespace() -> Provenance<'static> {
        Provenance {
            origin: Some("found"),
            source: "trade",
            destination: "trade",
            ..Provenance::default()
        }
    }

    #[test]
    fn backup_in_a_target_needs_an_origin_from_the_namespace_or_the_user() {
        for (is_file, destination_origin, expected_origin, is_accepted) in [
            (false, None, None, false),
            (false, None, Some("found"), true),
            (false, None, Some("other"), false),
            (false, Some("found"), None, true),
            (false, Some("other"), None, false),
            (false, Some("other"), Some("found"), false),
            (true, None, None, true),
            (true, None, Some("other"), false),
            (true, Some("other"), None, false),
        ] {
            let provenance = Provenance {
                is_file,
                destination_origin,
                expected_origin,
                ..into_empty_namespace()
            };
            assert_eq!(
                provenance.check_origin().is_ok(),
                is_accepted,
                "{is_file} {destination_origin:?} {expected_origin:?}"
            );
        }
    }

    fn refusal(provenance: &Provenance<'_>) -> String {
        let checked = provenance.check_single_copy(Timestamp::UNIX_EPOCH);
        checked.err().map(|it| it.to_string()).unwrap_or_default()
    }

    #[test]
    fn every_place_but_the_proven_original_needs_the_declaration() {
        for destination in ["trade", "copy"] {
            for origin in [Some("found"), None] {
                for (original_stopped, is_accepted) in [(None, false), (Some("other"), false), (Some("trade"), true)] {
                    let provenance = Provenance {
                        origin,
                        destination,
                        destination_origin: origin,
                        original_stopped,
                        ..into_empty_namespace()
                    };
                    assert_eq!(refusal(&provenance).is_empty(), is_accepted);
                }
            }
        }
        let repair = Provenance {
            is_original: true,
            ..into_empty_namespace()
        };
        assert_eq!(refusal(&repair), "");
    }

    #[test]
    fn evidence_of_a_live_original_overrides_the_declaration() {
        let declared = Provenance {
            destination: "copy",
            source_origin: Some("other"),
            original_stopped: Some("trade"),
            foreign_write: Some(Timestamp::UNIX_EPOCH - QUIET_PERIOD),
            ..into_empty_namespace()
        };
        assert_eq!(refusal(&declared), "");
        let with_secret = Provenance {
            source_origin: Some("found"),
            ..declared
        };
        assert!(refusal(&with_secret).contains("with the same origin"));
        let with_write = Provenance {
            foreign_write: Some(Timestamp::UNIX_EPOCH),
            ..declared
        };
        assert!(refusal(&with_write).contains("seems to run"));
        let claims = ["node-0-data".to_owned()];
        let with_volume = Provenance {
            copied_volumes: &claims,
            ..declared
        };
        assert!(refusal(&with_volume).contains("its claims node-0-data"));
        let running = ["node-0".to_owned()];
        let with_pod = Provenance {
            origin: None,
            running: &running,
            ..declared
        };
        assert!(refusal(&with_pod).contains("still runs node-0"));
    }
}
