//! Limits the exemption of nodes' own transactions, such as liveness attestations, from the `send` permission (ADR
//! 0076).
//!
//! These transactions come from accounts that are on no permission list, so a member without the permission could
//! disguise its data as one. Exempt transactions must therefore have a fixed form, and those from observers are
//! rate-limited.

use std::collections::HashMap;
use std::sync::LazyLock;
use std::time::Duration;

use althing_execution::alive_call;
use althing_types::bucket::Bucket;
use althing_types::{B256, NodeId, SealerSet, Transaction};

use super::scheduler::Origin;

/// The rate at which an observer may deliver transactions that are exempt from the `send` permission. No honest node
/// submits its own more often (see `liveness`), and a refused transaction is announced again later.
const PER_SECOND: u64 = 1;

static PROOF_BYTES: LazyLock<usize> =
    LazyLock::new(|| alive_call(&NodeId::new([0; 64]), 0, B256::ZERO, 1, &[0; 64]).len());

/// Returns whether a transaction has the form of a node's liveness attestation or empty transaction, with no additional
/// data.
pub(super) fn has_form_of_a_node(transaction: &Transaction) -> bool {
    transaction.fisco().is_some_and(|fisco| {
        let request = &fisco.request;
        let is_bare = request.extra_data.is_empty() && request.gas.is_zero() && request.gas_price.is_zero();
        is_bare && [0, *PROOF_BYTES].contains(&request.input.len())
    })
}

/// Rate limiters for transactions that are exempt from the `send` permission. Each observer has one for its own
/// transactions and one for those that it relays, so other nodes cannot use up the first.
#[derive(Debug, Default)]
pub(super) struct Allowances(HashMap<(NodeId, bool), Bucket>);

impl Allowances {
    /// Counts one transaction that is exempt from the `send` permission against the rate limit of its origin. Returns
    /// `false` if the transaction must be refused.
    pub(super) fn take(&mut self, origin: Origin, sealers: &SealerSet, now_ms: u64) -> bool {
        let Some(peer) = origin.peer() else {
            return origin == Origin::OWN;
        };
        // Sealers are not limited: they choose the contents of their own blocks anyway, and relay the attestations of
        // any number of observers.
        if sealers.contains(&peer) {
            return true;
        }
        let now = Duration::from_millis(now_ms);
        let entry = self.0.entry((peer, origin.own_number() == 0));
        let bucket = entry.or_insert_with(|| Bucket::new(PER_SECOND, now));
        let is_left = bucket.debt(now).is_zero();
        bucket.take(is_left.into(), now);
        is_left
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusals_do_not_delay_the_return_of_an_allowance() {
        let mut allowances = Allowances::default();
        let sealers = SealerSet::new(vec![NodeId::new([1; 64])]);
        let observer = Origin::of_peer(NodeId::new([2; 64]), 0);
        let taken = |now_ms| (0..100).filter(|_| allowances.take(observer, &sealers, now_ms)).count();
        assert_eq!([0, 500, 1_000, 60_000].map(taken), [3, 0, 1, 3]);
    }
}
