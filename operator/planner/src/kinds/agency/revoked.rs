//! Maintains the record of the keys and tokens that an agency has revoked.
//!
//! The record only grows. A key enters it when the manifest revokes it, when another key takes its place, when it
//! leaves `spec.clientKeys`, and in a lock-out. An older manifest or a restored Secret therefore cannot bring a key back. A revoked token
//! leaves the record when it has expired, or when `spec.tokens.sequence` is raised.

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::{AccessRecord, AgencySpec};
use althing_types::tokens::Revocation;
use jiff::Timestamp;

use crate::health::status::{Reason, abridge_list};
use crate::kinds::PlanError;

/// Returns the stored record, with the revocations and the lock-outs of its copy in the Agency's status. Either may be
/// the newer one, because they are written separately.
pub(super) fn combined(stored: Option<&AccessRecord>, copy: Option<&AccessRecord>) -> AccessRecord {
    let mut record = stored.or(copy).cloned().unwrap_or_default();
    if let Some(copy) = copy {
        record.revoked_keys = merged(
            record.revoked_keys.iter().chain(&copy.revoked_keys),
            &[],
            AccessRecord::REVOKED_KEYS_MAX,
        );
        record.lock_outs = merged(
            record.lock_outs.iter().chain(&copy.lock_outs),
            &[],
            AccessRecord::LOCK_OUTS_MAX,
        );
        if copy.token_sequence > record.token_sequence {
            record.token_sequence = copy.token_sequence;
            record.revoked_tokens.clear();
        }
        if copy.token_sequence == record.token_sequence {
            let all = record.revoked_tokens.iter().chain(&copy.revoked_tokens);
            record.revoked_tokens = merged(all, &[], AccessRecord::REVOKED_TOKENS_MAX);
        }
    }
    record
}

/// Revokes every key that `record` knows, and the `stored` ones, if `spec.lockOut` has a new value. Returns
/// whether it has.
///
/// The operator chooses these keys, and not the command, because an intruder may have swapped one since the last status.
/// Keys that only `spec.clientKeys` lists are spared: after a restore, they are those that were issued since the lock-out.
pub(super) fn lock_out(record: &mut AccessRecord, spec: &AgencySpec, stored: &[String]) -> bool {
    let Some(name) = spec.lock_out.as_ref().filter(|it| !record.lock_outs.contains(it)) else {
        return false;
    };
    let known = record.keys.values().chain(&record.listed_keys);
    let all = record.revoked_keys.iter().chain(known).chain(stored);
    record.revoked_keys = merged(all, &[], AccessRecord::REVOKED_KEYS_MAX);
    record.lock_outs = merged(record.lock_outs.iter().chain([name]), &[], AccessRecord::LOCK_OUTS_MAX);
    true
}

/// Returns the record that follows `before`. `stored` has the hash of each generated key by the key's name, or `None` for
/// a key that is missing or unreadable.
pub(super) fn next_record(
    before: &AccessRecord,
    spec: &AgencySpec,
    stored: BTreeMap<String, Option<String>>,
    now: Timestamp,
) -> AccessRecord {
    let is_revoked = |hash: &String| before.revoked_keys.contains(hash) || spec.revoked_keys.contains(hash);
    let mut keys = BTreeMap::new();
    for (name, hash) in stored {
        // A Secret that cannot be read at present locks no client out. Nor does an old Secret that was put back revoke
        // its successor, whose holders may still be served until the old key has been replaced again.
        let recorded = before.keys.get(&name).cloned();
        let current = match hash {
            Some(hash) if !is_revoked(&hash) => Some(hash),
            hash => recorded.or(hash),
        };
        keys.extend(current.map(|hash| (name, hash)));
    }
    let listed: BTreeSet<&String> = listed_keys(spec).filter(|hash| !is_revoked(hash)).collect();
    let is_in_use = |hash: &&String| listed.contains(*hash) || keys.values().any(|it| it == *hash);
    let dropped = before
        .keys
        .values()
        .chain(&before.listed_keys)
        .filter(|hash| !is_in_use(hash));
    let earlier_keys = before.revoked_keys.iter().chain(dropped);
    let revoked_keys = merged(earlier_keys, &spec.revoked_keys, AccessRecord::REVOKED_KEYS_MAX);

    let tokens = spec.tokens.clone().unwrap_or_default();
    // A larger step has no effect, so that nobody can use up all numbers with one edit.
    let is_new = before.keys.is_empty();
    let sequence = tokens.sequence.filter(|it| is_new || *it == before.token_sequence + 1);
    let is_needed = |entry: &&String| entry.parse::<Revocation>().is_ok_and(|it| !it.is_obsolete(now));
    let earlier_tokens = if sequence.is_some() {
        &[]
    } else {
        before.revoked_tokens.as_slice()
    };
    let declared: Vec<String> = tokens.revoked.iter().filter(is_needed).cloned().collect();
    AccessRecord {
        listed_keys: listed.into_iter().cloned().collect(),
        revoked_keys,
        revoked_tokens: merged(
            earlier_tokens.iter().filter(is_needed),
            &declared,
            AccessRecord::REVOKED_TOKENS_MAX,
        ),
        token_sequence: sequence.unwrap_or(before.token_sequence),
        lock_outs: before.lock_outs.clone(),
        keys,
    }
}

fn listed_keys(spec: &AgencySpec) -> impl Iterator<Item = &String> {
    let lists = spec.client_keys.iter();
    lists.flat_map(|it| it.administrators.iter().chain(&it.applications))
}

/// Returns `earlier` followed by `declared`, without duplicates. Beyond `limit`, the oldest entries that are not
/// declared are left out.
fn merged<'a>(earlier: impl Iterator<Item = &'a String>, declared: &'a [String], limit: usize) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let mut all: Vec<String> = earlier.chain(declared).filter(|it| seen.insert(*it)).cloned().collect();
    let mut excess = all.len().saturating_sub(limit);
    all.retain(|entry| {
        let is_left_out = excess > 0 && !declared.contains(entry);
        excess -= usize::from(is_left_out);
        !is_left_out
    });
    all
}

/// Returns the problem to report if `spec.clientKeys` lists a revoked key.
pub(super) fn fault(record: &AccessRecord, spec: &AgencySpec) -> Option<PlanError> {
    let hash = listed_keys(spec).find(|hash| record.revoked_keys.contains(hash))?;
    let text = format!(
        "spec.clientKeys lists {hash}, but that key has been revoked or replaced, so the nodes refuse it. Remove the entry, and give its \
         holder a new key"
    );
    Some(PlanError::stalled(Reason::InvalidSpec, text))
}

/// Returns a note on the revoked tokens that the manifest no longer lists, if there are any.
pub(crate) fn unlisted_tokens_note(record: &AccessRecord, spec: &AgencySpec) -> Option<String> {
    let is_listed = |entry: &&String| spec.tokens.as_ref().is_some_and(|it| it.revoked.contains(entry));
    let unlisted: Vec<_> = record.revoked_tokens.iter().filter(|entry| !is_listed(entry)).collect();
    (!unlisted.is_empty()).then(|| {
        format!(
            "the nodes still refuse {}, which spec.tokens.revoked no longer lists. List these entries again, or readmit them by setting \
             spec.tokens.sequence to {}",
            abridge_list(unlisted.iter()).join(", "),
            record.token_sequence + 1
        )
    })
}
