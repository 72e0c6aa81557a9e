//! The exemption of nodes' own transactions from the permission send. They come from accounts that no list knows, so a member without the
//! permission could pass off its data as such. They therefore have one form, and observers a rate (ADR 0076).

use std::collections::HashMap;
use std::sync::LazyLock;
use std::time::Duration;

use althing_execution::alive_call;
use althing_types::bucket::Bucket;
use althing_types::{B256, NodeId, SealerSet, Transaction};

use super::scheduler::Origin;

/// No node sends its own more often (`liveness`). One that is refused is announced again.
const PER_SECOND: u64 = 1;

static PROOF_BYTES: LazyLock<usize> =
    LazyLock::new(|| alive_call(&NodeId::new([0; 64]), 0, B256::ZERO, 1, &[0; 64]).len());

/// Whether a transaction has no more in it than `OwnAccount` puts into a proof of life or an empty one.
pub(super) fn has_form_of_a_node(transaction: &Transaction) -> bool {
    transaction.fisco().is_some_and(|fisco| {
        let request = &fisco.request;
        let is_bare = request.extra_data.is_empty() && request.gas.is_zero() && request.gas_price.is_zero();
        is_bare && [0, *PROOF_BYTES].contains(&request.input.len())
    })
}

/// For each observer, the allowances of its own transactions and of those that it passes on. Others can use up only the second.
#[derive(Debug, Default)]
pub(super) struct Allowances(HashMap<(NodeId, bool), Bucket>);

impl Allowances {
    /// Charges one exempt transaction to its origin; false if that has no allowance left.
    pub(super) fn take(&mut self, origin: Origin, sealers: &SealerSet, now_ms: u64) -> bool {
        let Some(peer) = origin.peer() else {
            return origin == Origin::OWN;
        };
        // A sealer fills its own blocks as it likes, and passes on the proofs of any number of observers.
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
