//! Decides the next action for the key backups of a namespace.

use std::collections::BTreeSet;

use alloy_primitives::B256;
use althing_types::backup::lock_out_folder;
use jiff::{SignedDuration, Timestamp};

use super::record::{Contents, Record, Upload};

/// The time after which the target is listed again, to notice that the last backup has expired, or was deleted or overwritten.
const RECHECK_AFTER: SignedDuration = SignedDuration::from_hours(24);
/// The minimum age of the last backup before a change of signed public data alone causes another one.
const GOSSIP_PAUSE: SignedDuration = SignedDuration::from_mins(10);
/// The highest number of somebody else's backup from which a namespace continues. A higher one could use up its numbers.
pub const SUPERSEDED_MAX: u32 = u32::MAX / 2;

/// The present state of a namespace, as far as it concerns key backups.
#[derive(Clone, Debug, Default)]
pub struct Situation {
    /// The UID of the backup Secret, if that exists.
    pub uid: Option<String>,
    /// What a backup would contain now.
    pub contents: Contents,
    /// The irreplaceable objects that the manifests need, by `Kind/name`.
    pub needed: BTreeSet<String>,
    /// Those of them whose key must equal the saved one: keys for ledger backups, and keys that their owner's status doubts.
    pub suspect: BTreeSet<String>,
    /// The hash of `spec.backup.target`.
    pub target: B256,
    /// The result of [`lock_out_of`].
    pub lock_out: String,
    /// The backup that a user has named in `kubectl althing namespace supersede-backup`.
    pub supersedes: Option<String>,
    /// Whether the namespace has a restore that is not complete.
    pub is_restore_open: bool,
    /// The id of the namespace's restore once that is complete.
    pub completed_restore: Option<String>,
    pub now: Timestamp,
}

/// The next action for the key backups of a namespace.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// The target has everything.
    Rest,
    /// List the target.
    List,
    /// Bind the record to the new or restored backup Secret.
    Adopt,
    /// Encrypt a backup with this number.
    Prepare(u32),
    /// Send the encrypted backup to the target.
    Put(Upload),
    /// Wait until the secret and the target belong to the same lock-out. The text says how to get there.
    AwaitLockOut(String),
    /// Wait until these objects of the last backup are restored.
    AwaitObjects(Vec<String>),
    /// Wait for a decision about the target's newer backup, which has this number.
    AwaitDecision(u32),
    /// Wait until the restore is complete.
    AwaitCompletion,
}

/// Returns the folder that a lock-out has added to the prefix in `spec.backup.target`, or an empty string.
pub fn lock_out_of(target: &impl serde::Serialize) -> String {
    lock_out_folder(&serde_json::json!(target).to_string()).to_owned()
}

fn describe_lock_out(of_secret: &str, of_target: &str) -> String {
    if of_secret < of_target {
        "no backup is written, because a lock-out has changed the prefix and has not replaced the secret yet; repeat the command \
         lock-out with --resume"
            .to_owned()
    } else {
        format!(
            "no backup is written, because the prefix in spec.backup.target does not end with {of_secret}, where a lock-out has \
             started new backups; apply the manifests that it has written"
        )
    }
}

/// Returns the next action. After the record has changed, the caller must ask again.
pub fn decide(record: &Record, situation: &Situation) -> Action {
    let Some(uid) = &situation.uid else {
        return Action::List;
    };
    if record.lock_out != situation.lock_out {
        return Action::AwaitLockOut(describe_lock_out(&record.lock_out, &situation.lock_out));
    }
    let is_adopted = *uid == record.uid;
    let lost = lost(record, situation, is_adopted);
    if !lost.is_empty() {
        return Action::AwaitObjects(lost);
    }
    if !is_adopted {
        return Action::Adopt;
    }
    // The absolute value keeps a time in the future from postponing anything for ever.
    let age = |time| situation.now.duration_since(time).abs();
    let is_just_restored = situation.completed_restore.is_some() && situation.completed_restore != record.restore;
    let newest = match &record.listing {
        Some(it) if it.target == situation.target && age(it.time) < RECHECK_AFTER && !is_just_restored => it.newest,
        _ => return Action::List,
    };
    let is_superseded = situation.supersedes == Some(record.file_name(newest));
    if let Some(upload) = &record.upload
        && (upload.backup.number > newest || !is_superseded)
    {
        return Action::Put(upload.clone());
    }
    if record.is_behind() && !is_superseded {
        return Action::AwaitDecision(newest);
    }
    let is_current = record.last.as_ref().is_some_and(|last| {
        // A restored backup is replaced, because a listing cannot check its content.
        let is_unchecked = record.hash.is_none() && !situation.is_restore_open && age(last.time) >= RECHECK_AFTER;
        last.number == newest
            && !is_unchecked
            && last.contents.digest == situation.contents.digest
            && (last.contents.gossip == situation.contents.gossip || age(last.time) < GOSSIP_PAUSE)
    });
    let written = record.last.as_ref().map_or(0, |it| it.number);
    match (situation.is_restore_open, written.max(newest).checked_add(1)) {
        _ if is_current => Action::Rest,
        // A restore of the newest backup counts as complete, so an incomplete namespace must not write one.
        (true, _) => Action::AwaitCompletion,
        (false, Some(number)) if newest <= written.max(SUPERSEDED_MAX) => Action::Prepare(number),
        (false, _) => Action::AwaitDecision(newest),
    }
}

/// Returns the objects of the last backup that another backup would lose. An object that no manifest needs was deleted on
/// purpose, unless the namespace is still being restored.
fn lost(record: &Record, situation: &Situation, is_adopted: bool) -> Vec<String> {
    let saved = record.saved().iter();
    let lost = saved.filter(|(title, fingerprint)| match situation.contents.keys.get(*title) {
        None => !is_adopted || situation.needed.contains(*title),
        Some(present) => present != *fingerprint && situation.suspect.contains(*title),
    });
    lost.map(|(title, _)| title.clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::super::record::{Backup, Listing};
    use super::*;

    const KEY: &str = "Secret/node-0-key";

    fn listing(situation: &Situation, newest: u32) -> Listing {
        Listing {
            target: situation.target,
            time: situation.now,
            newest,
        }
    }

    fn list(record: &mut Record, situation: &Situation, newest: u32) {
        assert_eq!(decide(record, situation), Action::List);
        record.note_listing(listing(situation, newest), situation.completed_restore.as_deref());
    }

    fn prepare(record: &mut Record, situation: &Situation, number: u32) -> Upload {
        assert_eq!(decide(record, situation), Action::Prepare(number));
        let upload = Upload {
            backup: Backup {
                number,
                time: situation.now,
                contents: situation.contents.clone(),
            },
            hash: B256::ZERO,
            parts: 1,
        };
        record.upload = Some(upload.clone());
        assert_eq!(decide(record, situation), Action::Put(upload.clone()));
        upload
    }

    fn write(record: &mut Record, situation: &Situation, number: u32) {
        prepare(record, situation, number);
        record.confirm(listing(situation, number));
        assert_eq!(decide(record, situation), Action::Rest);
    }

    /// Returns a namespace with one key, which is in backup 1.
    fn backed_up() -> (Record, Situation) {
        let mut record = Record::default();
        let mut situation = Situation::default();
        list(&mut record, &situation, 0);
        situation.uid = Some("first".to_owned());
        assert_eq!(decide(&record, &situation), Action::Adopt);
        record.adopt("first", "origin".to_owned());
        situation.contents.keys.insert(KEY.to_owned(), "a".to_owned());
        write(&mut record, &situation, 1);
        (record, situation)
    }

    #[test]
    fn backup_follows_a_change_at_once_but_gossip_after_a_pause() {
        let (mut record, mut situation) = backed_up();
        situation.contents.digest = B256::repeat_byte(1);
        write(&mut record, &situation, 2);
        situation.contents.gossip = B256::repeat_byte(1);
        assert_eq!(decide(&record, &situation), Action::Rest);
        situation.now += GOSSIP_PAUSE;
        write(&mut record, &situation, 3);
    }

    #[test]
    fn backup_is_written_again_if_the_target_lacks_it() {
        let (mut record, mut situation) = backed_up();
        situation.now += RECHECK_AFTER;
        list(&mut record, &situation, 1);
        assert_eq!(decide(&record, &situation), Action::Rest);
        situation.now += RECHECK_AFTER;
        list(&mut record, &situation, 0);
        write(&mut record, &situation, 2);
        situation.target = B256::repeat_byte(1);
        list(&mut record, &situation, 0);
        write(&mut record, &situation, 3);
    }

    #[test]
    fn restored_backup_is_replaced_by_one_with_a_known_hash() {
        let (record, mut situation) = backed_up();
        let mut record = record.inside(record.last.as_ref().unwrap());
        list(&mut record, &situation, 1);
        assert_eq!(decide(&record, &situation), Action::Rest);
        situation.now += RECHECK_AFTER;
        list(&mut record, &situation, 1);
        write(&mut record, &situation, 2);
    }

    #[test]
    fn secret_is_used_only_with_the_target_of_its_lock_out() {
        let (mut record, mut situation) = backed_up();
        let awaited = |record: &Record, situation: &Situation| match decide(record, situation) {
            Action::AwaitLockOut(advice) => advice,
            other => panic!("{other:?}"),
        };
        situation.lock_out = "after-lock-out-2".to_owned();
        assert!(awaited(&record, &situation).contains("--resume"));
        record.lock_out = "after-lock-out-3".to_owned();
        assert!(awaited(&record, &situation).contains("does not end with after-lock-out-3"));
        situation.lock_out.clone_from(&record.lock_out);
        assert_eq!(decide(&record, &situation), Action::Rest);
    }

    #[test]
    fn planted_backup_cannot_use_up_the_numbers() {
        let (mut record, mut situation) = backed_up();
        let planted = u32::MAX - 1;
        situation.now += RECHECK_AFTER;
        list(&mut record, &situation, planted);
        situation.supersedes = Some(record.file_name(planted));
        assert_eq!(decide(&record, &situation), Action::AwaitDecision(planted));
        situation.target = B256::repeat_byte(1);
        list(&mut record, &situation, 0);
        write(&mut record, &situation, 2);
    }

    #[test]
    fn failed_upload_keeps_its_bytes_only_if_its_number_is_taken() {
        let (mut record, mut situation) = backed_up();
        situation.contents.digest = B256::repeat_byte(1);
        prepare(&mut record, &situation, 2);
        record.listing = None;
        list(&mut record, &situation, 1);
        let upload = prepare(&mut record, &situation, 2);
        record.listing = None;
        list(&mut record, &situation, 2);
        assert_eq!(decide(&record, &situation), Action::Put(upload));
        situation.supersedes = Some(record.file_name(2));
        write(&mut record, &situation, 3);
    }

    #[test]
    fn needed_key_that_is_missing_or_wrong_prevents_a_backup() {
        let (record, mut situation) = backed_up();
        let waits = Action::AwaitObjects(vec![KEY.to_owned()]);
        situation.contents = Contents::default();
        situation.contents.digest = B256::repeat_byte(1);
        assert_eq!(decide(&record, &situation), Action::Prepare(2));
        situation.needed.insert(KEY.to_owned());
        assert_eq!(decide(&record, &situation), waits);
        situation.contents.keys.insert(KEY.to_owned(), "b".to_owned());
        assert_eq!(decide(&record, &situation), Action::Prepare(2));
        situation.suspect.insert(KEY.to_owned());
        assert_eq!(decide(&record, &situation), waits);
    }

    #[test]
    fn copy_waits_for_all_its_keys_and_supersedes_newer_backups_only_once_it_is_completed() {
        let (mut record, mut situation) = backed_up();
        situation.uid = Some("copy".to_owned());
        situation.is_restore_open = true;
        let keys = std::mem::take(&mut situation.contents.keys);
        assert_eq!(decide(&record, &situation), Action::AwaitObjects(vec![KEY.to_owned()]));
        situation.contents.keys = keys;
        assert_eq!(decide(&record, &situation), Action::Adopt);
        record.adopt("copy", "origin".to_owned());
        list(&mut record, &situation, 0);
        assert_eq!(decide(&record, &situation), Action::AwaitCompletion);
        situation.now += RECHECK_AFTER;
        list(&mut record, &situation, 5);
        assert_eq!(decide(&record, &situation), Action::AwaitDecision(5));
        situation.is_restore_open = false;
        situation.completed_restore = Some("1".to_owned());
        list(&mut record, &situation, 5);
        write(&mut record, &situation, 6);

        // Earlier decisions do not apply to a later conflict.
        situation.supersedes = Some(record.file_name(5));
        situation.now += RECHECK_AFTER;
        list(&mut record, &situation, 7);
        assert_eq!(decide(&record, &situation), Action::AwaitDecision(7));
    }
}
