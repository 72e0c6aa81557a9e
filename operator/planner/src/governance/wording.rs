//! Words for the values and the obstacles of governance changes, as a Group's status and `doctor` show them.

use althing_governance::{BlockedReason, Governance, PendingChange, Role, Value};
use jiff::Timestamp;

use super::Names;

/// The maximum length, in bytes, of a permission's value in the status of a change. Longer values are shown as a count
/// of entries.
const VALUE_LETTERS: usize = 64;

/// Formats a governance value for a [`super::Change`], replacing a permission list that is too long with its number of
/// entries.
pub(super) fn status_text(names: Names<'_>, value: &Value) -> String {
    match (value, names.value(value)) {
        (Value::Grantees(grantees), text) if text.len() > VALUE_LETTERS => {
            format!("{} entries", grantees.entries().len())
        }
        (_, text) => text,
    }
}

/// Explains why the next step of an approved role change is blocked, or returns `None` if it is not. If sealers are
/// lacking while one is under a restart lease, the text names that lease and its holder.
pub fn obstacle(state: &Governance, pending: &PendingChange, names: Names<'_>) -> Option<String> {
    let reason = pending.blocked_by?;
    let needed: Vec<_> = state
        .extensions()
        .active()
        .map(|it| format!("{} {}", it.name, it.version))
        .collect();
    if matches!(reason, BlockedReason::NotLive(_)) && !needed.is_empty() {
        return Some(format!(
            "{reason}; to send one, its program needs the extensions {}",
            needed.join(", ")
        ));
    }
    let lease = state.lease().filter(|lease| {
        matches!(reason, BlockedReason::Quorum { .. })
            && lease.granted
            && lease.node != pending.node
            && state.role(&lease.node) == Role::Sealer
    });
    let Some(lease) = lease else {
        return Some(reason.to_string());
    };
    let until = i64::try_from(lease.until_ms / 1_000).ok();
    let until = until.and_then(|seconds| Timestamp::from_second(seconds).ok());
    Some(format!(
        "{reason}; {} counts as down because {} holds the restart lease on it until {}, unless it returns the lease or loses its seat",
        names.node_label(&lease.node),
        names.agency(&lease.holder),
        until.unwrap_or(Timestamp::MAX)
    ))
}

#[cfg(test)]
mod tests {
    use althing_types::Address;
    use althing_types::permissions::{Grantee, Grantees};

    use super::*;

    #[test]
    fn voters_read_the_entries_and_a_status_their_number() {
        let entries = [1, 2].map(|byte| Grantee::Account(Address::repeat_byte(byte)));
        let value = Value::Grantees(Grantees::new(entries.clone()).unwrap());
        let names = Names {
            nodes: &[].into(),
            accounts: &[].into(),
        };
        assert_eq!(names.value(&value), format!("{},{}", entries[0], entries[1]));
        assert_eq!(status_text(names, &value), "2 entries");
    }
}
