//! Limits the memory that a node's response takes, including the copies that planning makes. Responses are untrusted,
//! because a node may be compromised, and relays data from other agencies.

use std::collections::BTreeMap;

use althing_types::GroupId;
use althing_types::status::{GroupStatus, NodeStatus};
use serde::de::DeserializeOwned;

use super::RequestError;
use crate::events::truncate;

/// The maximum estimated memory, in bytes, that one response may take once it is parsed.
pub(crate) const PARSED_BYTES_MAX: usize = 8 << 20;
/// The estimated memory, in bytes, that a plan uses for each sealer or peer in a node's report.
const MEMBER_BYTES: usize = 128;
/// The estimated memory, in bytes, of an empty group in a node's report. It is doubled because the nodes of a B-tree
/// can be half empty.
const GROUP_BYTES: usize = 2 * size_of::<(GroupId, GroupStatus)>();

/// The number of Group manifests in a namespace that use each group ID.
pub type GroupCounts = BTreeMap<GroupId, usize>;

pub(super) fn check(bytes: usize, limit: usize) -> Result<(), RequestError> {
    (bytes <= limit).then_some(()).ok_or(RequestError::TooLarge { limit })
}

/// Parses a JSON response. Fails if it is malformed, or if the parsed value would take more than `limit` bytes.
pub(super) fn parse<T: DeserializeOwned>(body: &[u8], limit: usize) -> Result<T, RequestError> {
    let text = str::from_utf8(body).map_err(|error| RequestError::Answer(error.to_string()))?;
    let bytes = parsed_bytes(text);
    if bytes > limit {
        return Err(RequestError::Answer(format!(
            "it would take {} KiB of memory, and {} are allowed",
            bytes >> 10,
            limit >> 10
        )));
    }
    serde_json::from_str(text).map_err(|error| RequestError::Answer(truncate(&error.to_string())))
}

/// Estimates the bytes that a JSON text takes as a `serde_json::Value`. A megabyte of small objects can take a hundred
/// megabytes once it is parsed.
fn parsed_bytes(text: &str) -> usize {
    let marks = [('{', 512), ('[', 128), (',', 64)];
    let marks = marks.map(|(mark, bytes)| text.matches(mark).count() * bytes);
    text.len() + marks.iter().sum::<usize>()
}

/// Truncates the strings in a node's report, and fails if the report would still take more than `limit` bytes during
/// planning. A group's status counts once for each Group manifest with its ID, because the plan has a copy for each.
pub(super) fn limit_report(
    mut report: NodeStatus,
    groups: &GroupCounts,
    limit: usize,
) -> Result<NodeStatus, RequestError> {
    report.version = truncate(&report.version);
    // A peer has an ID and two hashes, and the observation has a second copy.
    let mut total = 4 * MEMBER_BYTES * report.tls.peers.len();
    for (id, group) in &mut report.groups {
        let mut bytes = GROUP_BYTES + MEMBER_BYTES * (group.sealers.len() + group.live.len() + group.silent.len());
        let history = &group.history;
        bytes += size_of_val(&*history.archive_nodes) + size_of_val(&*history.with_all_states);
        let checkpoints = history.latest_checkpoint.iter().chain(&history.common_checkpoint);
        for checkpoint in checkpoints.chain(&history.trusted_checkpoint) {
            bytes += size_of_val(checkpoint.sealers.as_slice()) + size_of_val(&*checkpoint.recoveries);
        }
        bytes += group.past.as_ref().map_or(0, |past| size_of_val(&*past.kept_by));
        let pruning_delay = group.past.iter_mut().flat_map(|past| &mut past.waits);
        for text in group.not_ready.iter_mut().chain(&mut group.halted).chain(pruning_delay) {
            *text = truncate(text);
            bytes += text.len();
        }
        // Only `doctor` shows these.
        group.faulty_transactions = vec![];
        group.slow_sealers = vec![];
        group.links = vec![];
        group.on_other_branches = vec![];
        total += bytes * groups.get(id).unwrap_or(&1);
    }
    if let Some(it) = &mut report.encryption {
        for text in [&mut it.cipher, &mut it.wrapped_by, &mut it.vault_key, &mut it.problem]
            .into_iter()
            .flatten()
        {
            *text = truncate(text);
            total += 2 * text.len();
        }
    }
    report.signer_problem = report.signer_problem.as_deref().map(truncate);
    // It is kept in the report, in the observation and in two conditions.
    total += 4 * report.signer_problem.as_ref().map_or(0, String::len);
    report.reload_failure = report.reload_failure.as_deref().map(truncate);
    total += 2 * report.reload_failure.as_ref().map_or(0, String::len);
    report.refused_peers.clear();
    for backup in report.backups.values_mut() {
        backup.error = backup.error.as_deref().map(truncate);
        total += 2 * (size_of_val(backup) + backup.error.as_ref().map_or(0, String::len));
    }
    for store in report.stores.values_mut() {
        let mut bytes = 2 * size_of_val(store);
        let texts = [&mut store.engine, &mut store.address].into_iter();
        for text in texts.chain(&mut store.server_id).chain(&mut store.message) {
            *text = truncate(text);
            bytes += text.len();
        }
        // The observation has two copies.
        total += 3 * bytes;
    }
    check(total, limit).map(|()| report)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn short_response_is_refused_when_it_has_many_small_objects() {
        let text = format!("[{}0]", r#"{"a":0},"#.repeat(20_000));
        let error = parse::<serde_json::Value>(text.as_bytes(), PARSED_BYTES_MAX).unwrap_err();
        assert!(error.to_string().contains("KiB of memory"), "{error}");
    }

    #[test]
    fn report_is_refused_when_many_groups_would_copy_it() {
        let group = json!({"notReady": "x".repeat(2 << 20), "sealers": vec!["07".repeat(64); 1000]});
        let report: NodeStatus = serde_json::from_value(json!({"groups": {"7": group}})).unwrap();
        let with_groups = |count| {
            limit_report(
                report.clone(),
                &[(GroupId::try_from(7_u32).unwrap(), count)].into(),
                1 << 20,
            )
        };
        assert!(with_groups(1).is_ok() && with_groups(100).is_err());
    }

    #[test]
    fn pruning_status_counts_against_the_limit() {
        let oldest = althing_types::available_range::Oldest::default();
        let past = json!({"oldest": oldest, "keptBy": vec!["07".repeat(64); 1000], "waits": "x".repeat(2 << 20)});
        let report: NodeStatus = serde_json::from_value(json!({"groups": {"7": {"past": past}}})).unwrap();
        assert!(limit_report(report.clone(), &GroupCounts::new(), 100_000).is_ok());
        assert!(limit_report(report, &GroupCounts::new(), 50_000).is_err());
    }

    #[test]
    fn report_is_refused_when_it_has_many_empty_groups() {
        let groups: BTreeMap<_, _> = (1..5000).map(|id| (id, json!([]))).collect();
        let report = serde_json::from_value(json!({"groups": groups})).unwrap();
        assert!(limit_report(report, &GroupCounts::new(), 1 << 20).is_err());
    }
}
