//! The roots over a block's transactions and receipts: Ethereum's for the header, and FISCO's for the section.

use althing_crypto::Suite;
use althing_types::{B256, ProofRoots, ProofTree, Receipt, RecoveredTransaction};

use crate::env::Clock;

pub(crate) struct Roots {
    pub(crate) transactions: B256,
    pub(crate) receipts: B256,
    pub(crate) proofs: ProofRoots,
    /// The processor time of all of them.
    pub(crate) seconds: f64,
}

impl Roots {
    /// Computes them side by side; Ethereum's transactions root only unless it is `known`.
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
