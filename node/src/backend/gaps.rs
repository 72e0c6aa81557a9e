//! Decides whether a node may tell a client that a block or a transaction does not exist.
//!
//! A ledger can have a gap at either end. It lacks new blocks while the node joins or catches up, and old blocks after pruning or after
//! joining from a snapshot. If the answer may be in a gap, the client gets an error instead of `null`.

use althing_replication::sync::SyncView;
use althing_rpc::backend::BackendError;

/// The greatest lag, in blocks, that counts as ordinary operation. Clients poll for receipts and for the next block, and most of them give
/// up at an error, so a node that trails its group under load must still answer `null`.
const ORDINARY_LAG_MAX: u64 = 16;

/// Returns whether a node whose newest block is `head` lacks more new blocks than it would in ordinary operation.
pub(super) fn is_far_behind(head: u64, genesis_height: u64, sync: &SyncView) -> bool {
    match sync.highest {
        Some(highest) => highest.height.saturating_sub(head) > ORDINARY_LAG_MAX,
        None => head == genesis_height && sync.group_has_begun,
    }
}

/// Looks something up with `read`. If it is not found, returns `None` only if `may_deny` confirms that it cannot be in
/// a block that this node lacks, and otherwise the error of `may_deny`.
pub(super) fn find<T>(
    read: impl Fn() -> Result<Option<T>, BackendError>,
    may_deny: impl FnOnce() -> Result<(), BackendError>,
) -> Result<Option<T>, BackendError> {
    if let Some(found) = read()? {
        return Ok(Some(found));
    }
    let verdict = may_deny();
    // Since the first read, a transaction may have moved from the pool to the ledger, or the last missing block may have arrived.
    read()?.map_or_else(|| verdict.map(|()| None), |found| Ok(Some(found)))
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use althing_replication::sync::Status;

    use super::*;

    #[test]
    fn a_few_blocks_of_lag_are_ordinary_and_an_empty_disk_in_an_old_group_is_not() {
        let status = |height| Status {
            height,
            hash: Default::default(),
            begun: true,
            unix_ms: 0,
            abstains_through: 0,
            can_sign: true,
            available: Default::default(),
            distance: None,
        };
        for (head, highest, group_has_begun, expected) in [
            (100, Some(116), false, false),
            (100, Some(117), false, true),
            (100, Some(50), false, false),
            (100, None, true, false),
            (0, None, false, false),
            (0, None, true, true),
        ] {
            let sync = SyncView {
                syncing: true,
                highest: highest.map(status),
                group_has_begun,
                ..SyncView::default()
            };
            assert_eq!(is_far_behind(head, 0, &sync), expected, "block {head} of {highest:?}");
        }
    }

    #[test]
    fn what_reaches_the_ledger_during_a_lookup_is_found() {
        for verdict in [
            Ok(()),
            Err(BackendError::Syncing {
                head: 0,
                holders: vec![],
            }),
        ] {
            let ledger = Cell::new(None);
            let read = || Ok(ledger.get());
            assert_eq!(find(read, || verdict.clone()), verdict.clone().map(|()| None));
            let commit_meanwhile = || {
                ledger.set(Some(7));
                verdict
            };
            assert_eq!(find(read, commit_meanwhile), Ok(Some(7)));
        }
    }
}
