//! The rules that each committed block must follow, given its parent.

use std::collections::BTreeSet;

use althing_consensus::Domains;
use althing_types::{CommitCertificate, SealerSet};

use super::history::Decided;
use super::{Verdict, require};
use crate::plan::Plan;

/// The sealers that have decided a block.
pub(crate) fn sealers_of(block: &Decided, parent: &Decided) -> SealerSet {
    match block.carried_recovery() {
        Some(_) => block.governance.sealers(),
        None => parent.governance.sealers(),
    }
}

/// Requires that a quorum of the block's sealers has signed the certificate (spec/safety.md 12).
pub(crate) fn check_certificate(
    plan: &Plan,
    block: &Decided,
    parent: &Decided,
    certificate: &CommitCertificate,
) -> Verdict {
    const NAME: &str = "certificate quorum";
    require(
        (certificate.height, certificate.block) == (block.height(), block.hash),
        NAME,
        "the certificate is for another block",
    )?;
    let sealers = sealers_of(block, parent);
    let signers: BTreeSet<u64> = certificate.signatures.iter().map(|it| it.sealer).collect();
    require(
        signers.len() >= plan.quorum(sealers.len()),
        NAME,
        "too few sealers have signed",
    )?;
    let domains = Domains::new(block.governance.genesis(), block.recovery());
    let verified = plan
        .protocol()
        .verify_certificate(certificate, &*plan.crypto.suite, domains, &sealers);
    verified.or_else(|error| require(false, NAME, error))
}

/// Requires that the block follows its parent, and changes one sealer at most (spec/safety.md 7 and 12).
pub(crate) fn check_succession(plan: &Plan, block: &Decided, parent: &Decided) -> Verdict {
    let section = &block.block.section;
    require(
        block.height() == parent.height() + 1 && section.unix_ms > parent.block.section.unix_ms,
        "validity",
        "its height or time does not follow its parent's",
    )?;
    require(
        section.protocol_version == parent.governance.protocol_version(),
        "validity",
        "it has the wrong protocol version",
    )?;

    let before = parent.governance.sealers();
    let after = block.governance.sealers();
    let changes = plan
        .ids
        .iter()
        .filter(|id| before.contains(id) != after.contains(id))
        .count();
    require(
        changes <= 1 || block.carried_recovery().is_some(),
        "governance",
        "it changes several sealers",
    )
}

/// Requires that an Aura block is in a new step of its author. It may skip only the steps of failed rounds, and those before
/// `latest_ms`, the latest time that any clock has shown (spec/ledger.md 3). Any other block may be 15 s ahead of that time.
pub(crate) fn check_schedule(plan: &Plan, block: &Decided, parent: &Decided, view: u64, latest_ms: u64) -> Verdict {
    let Some(step_ms) = plan.genesis.consensus.step_ms else {
        return require(
            block.block.section.unix_ms <= (latest_ms + 15_000).max(parent.block.section.unix_ms + 1),
            "validity",
            "its time is in the future",
        );
    };
    let [step, parent_step] = [block, parent].map(|it| it.block.section.unix_ms / step_ms);
    require(step > parent_step, "schedule", "its step is not after its parent's")?;
    let sealers = sealers_of(block, parent);
    let primary = sealers.get((step % sealers.len() as u64) as usize);
    require(
        primary.copied() == block.block.section.proposer(),
        "schedule",
        "its step belongs to another sealer",
    )?;
    require(
        step <= (parent_step + 1 + view).max(latest_ms / step_ms + 1),
        "schedule",
        "its step is in the future",
    )
}
