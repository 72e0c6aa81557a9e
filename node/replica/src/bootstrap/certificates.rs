//! Checks the certificate of a block that is already in a ledger, such as one from a backup or a store.

use althing_consensus::{Domains, RecoveredHeight, protocol_of};
use althing_execution::carried_recovery;
use althing_ledger::{Ledger, LedgerError};

use crate::recovery::recovery_in_force;

/// Requires that a quorum of the sealers that a block's parent names has certified it. A block with a recovery names its own sealers; the
/// committee's signatures in it are not checked.
pub fn check_certificate(ledger: &Ledger, height: u64) -> anyhow::Result<()> {
    check_certificate_after(ledger, height, recovery_in_force(ledger, height)?)?;
    Ok(())
}

/// As [`check_certificate`], for a ledger whose state is not proven. `before` is the last recovery below the block.
/// Returns the last recovery up to the block.
pub fn check_certificate_after(
    ledger: &Ledger,
    height: u64,
    before: Option<RecoveredHeight>,
) -> Result<Option<RecoveredHeight>, LedgerError> {
    let wrong = |why: String| LedgerError::Corrupt {
        what: format!("certificate of block {height}"),
        why,
    };
    let missing = || wrong("its block is missing".into());
    let suite = ledger.suite();
    let header = ledger.header(height)?.ok_or_else(missing)?;
    let parent = ledger.header(height.saturating_sub(1))?.ok_or_else(missing)?;
    let certificate = ledger.certificate(height)?.ok_or_else(missing)?;
    if (certificate.height, certificate.block, header.header.parent_hash) != (height, header.hash, parent.hash) {
        return Err(wrong("it is not of the stored header and its parent".into()));
    }
    let sealers = ledger.sealers(height)?.ok_or_else(missing)?;
    let first = ledger.transaction(height, 0)?.map(|first| first.transaction);
    let recovery = carried_recovery(first.as_ref()).ok().flatten();
    let is_named = match &recovery {
        Some(recovery) => recovery.sealers == sealers,
        None if height == 1 => sealers == ledger.genesis().sealers,
        None => sealers.hash(suite.hash_fn()) == parent.section.next_sealers,
    };
    if !is_named {
        return Err(wrong("the stored sealers are not those that the chain names".into()));
    }
    let digest = recovery.map(|recovery| recovery.digest(suite.hash_fn()));
    let recovered = digest.map(|digest| RecoveredHeight { height, digest }).or(before);
    let domains = Domains::new(ledger.genesis_hash(), recovered);
    protocol_of(ledger.genesis().consensus.kind)
        .verify_certificate(&certificate, &**suite, domains, &sealers)
        .map_err(|error| wrong(error.to_string()))?;
    Ok(recovered)
}
