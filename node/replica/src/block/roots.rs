//! Computes the Merkle roots of a block's transactions and receipts: Ethereum's roots for the header, and the roots of
//! FISCO's proof trees for the block's extra fields (its section).

use althing_crypto::Suite;
use althing_types::{B256, ProofRoots, ProofTree, Receipt, RecoveredTransaction};

use crate::env::Clock;

/// The Merkle roots of a block's transactions and receipts.
pub(crate) struct Roots {
    pub(crate) transactions: B256,
    pub(crate) receipts: B256,
    pub(crate) proofs: ProofRoots,
    /// The CPU time spent computing all the roots, in seconds.
    pub(crate) seconds: f64,
}

impl Roots {
    /// Computes a block's Merkle roots in parallel. If `known` is given, it is used as Ethereum's transactions root
    /// instead of computing that root again.
    pub(crate) fn of(
        clock: &dyn Clock,
        suite: &dyn Suite,
        transactions: &[RecoveredTransaction],
        receipts: &[Receipt],
        state_root: B256,
        known: Option<B256>,
    ) -> Self {
        let hash = suite.hash_fn();
        let each = || transactions.iter().map(|it| &*it.transaction);
        let of_transactions = || {
            let raw = || each().map(|it| it.raw().to_vec()).collect::<Vec<_>>();
            known.unwrap_or_else(|| suite.ordered_root(&raw()))
        };
        let of_receipts = || suite.ordered_root(&receipts.iter().map(Receipt::consensus_bytes).collect::<Vec<_>>());
        let of_proofs = || ProofRoots {
            transactions: ProofTree::of_transactions(each(), hash).root(),
            receipts: ProofTree::of_receipts(each(), receipts, state_root, hash).root(),
        };
        let ((receipts, a), ((proofs, b), (transactions, c))) = rayon::join(
            || timed(clock, of_receipts),
            || rayon::join(|| timed(clock, of_proofs), || timed(clock, of_transactions)),
        );
        Self {
            transactions,
            receipts,
            proofs,
            seconds: a + b + c,
        }
    }
}

fn timed<T>(clock: &dyn Clock, work: impl FnOnce() -> T) -> (T, f64) {
    let cpu = clock.cpu_timer();
    (work(), cpu.seconds())
}
