//! Verifies, executes and commits blocks from a backup or an external database, on a ledger whose group is not running.

use std::sync::atomic::AtomicBool;

use althing_consensus::RecoveredHeight;
use althing_ledger::{BlockCommit, Ledger};
use althing_replication::snapshot::WholeBlock;
use althing_replication::trust::Trust;
use althing_types::RecoveredTransaction;

use super::JoinError;
use super::blocks::{decode, recover_senders, wrong};
use crate::block::assemble::Assembler;
use crate::block::error::AssembleError;
use crate::recovery::recovery_in_force;

/// Verifies the child of the ledger's head, executes it and commits it.
pub(super) fn execute(
    ledger: &Ledger,
    assembler: &Assembler,
    trust: &Trust,
    whole: WholeBlock,
) -> Result<(), JoinError> {
    let tip = ledger.tip();
    let head = tip.head();
    let height = head.height + 1;
    let invalid = |error| match error {
        AssembleError::Fatal(_) | AssembleError::Fault(_) => JoinError::Local(error.into_halt_reason()),
        other => wrong(height, other),
    };
    let mut next = decode(ledger, whole, height)?;
    if next.block.header.parent_hash != head.hash {
        return Err(wrong(height, "it does not follow the block before it"));
    }
    let carried = assembler.carried(&tip, &next.block).map_err(invalid)?;
    let digest = carried.as_ref().map(|it| it.digest);
    trust.check_recovery(height, digest)?;
    let recovered = digest
        .map(|digest| RecoveredHeight { height, digest })
        .or(recovery_in_force(ledger, height)?);
    let sealers = carried.as_ref().map_or(&head.next_sealers, |it| &it.sealers);
    trust.check_certificate(&next.certificate, sealers, recovered)?;

    recover_senders(ledger, &mut next, true)?;
    let transactions = next.block.transactions.iter().cloned().zip(next.senders);
    let transactions = transactions
        .map(|(transaction, sender)| RecoveredTransaction { transaction, sender })
        .collect();
    let (sealed, _) = assembler
        .verify(&tip, &next.block, transactions, &AtomicBool::new(false))
        .map_err(invalid)?;
    let random_ids = assembler.used().of_block(&sealed.block, &sealed.senders);
    ledger.commit(BlockCommit {
        block: sealed.block,
        hash: sealed.hash,
        receipts: sealed.executed.receipts,
        senders: sealed.senders,
        prepared: sealed.prepared,
        certificate: next.certificate,
        next_sealers: sealed.next_sealers,
        recovered_sealers: carried.map(|carried| carried.sealers),
    })?;
    assembler.used().follow(random_ids);
    assembler.active_config().set(sealed.next_config);
    Ok(())
}
