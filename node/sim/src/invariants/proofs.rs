//! Checks that an outsider who has only the genesis accepts the proofs of a ledger's blocks.

use althing_ledger::{Ledger, LedgerError};
use althing_proof::TrustAnchor;
use althing_replica::{NoProof, block_proof};

use super::{Verdict, require, stored};

const INVARIANT: &str = "proofs are complete";

/// Verifies the proofs of the newest block, and of the blocks on both sides of each change of sealers.
pub(crate) fn check(ledger: &Ledger) -> Verdict {
    let suite = &**ledger.suite();
    let Ok(anchor) = TrustAnchor::of_genesis(ledger.genesis(), suite) else {
        let is_refused = matches!(block_proof(ledger, ledger.head().height, 0), Err(NoProof::Raft));
        return require(is_refused, INVARIANT, "it proves a block of a group with Raft");
    };
    let head = ledger.head().height;
    let changes = stored(ledger.sealer_changes(0).map(Some), "the changes of sealers")?;
    let heights = changes.into_iter().flat_map(|first| [first - 1, first]).chain([head]);
    for height in heights.filter(|height| (ledger.genesis().first_sealed()..=head).contains(height)) {
        let proof = match block_proof(ledger, height, 0) {
            Err(NoProof::Ledger(LedgerError::Pruned { height: lacking, .. })) if lacking + 1 >= height => continue,
            built => stored(built.map(Some), "a proof")?,
        };
        let changes = proof.changes.iter();
        let recoveries = changes.filter_map(|change| change.new_sealers(suite.hash_fn()).ok()?.recovery);
        if let Err(error) = proof.verify(&anchor, &Vec::from_iter(recoveries), suite) {
            return require(
                false,
                INVARIANT,
                format_args!("the proof of block {height} is refused: {error}"),
            );
        }
    }
    Ok(())
}
