//! The rules of disruption leases (spec/governance.md 2), as conditions on what one block may do to the lease.

use althing_governance::{Governance, Lease, Role};

use super::attestations::Attestations;
use super::committee::{Action, Transition};
use super::{Verdict, require};
use crate::plan::Plan;

const NAME: &str = "lease";
/// The longest lease.
const LEASE_MS: u64 = 3_600_000;
/// How long a request waits for attestations.
const REQUEST_MS: u64 = 600_000;

/// Checks what a block has done to the lease.
pub(super) fn check(plan: &Plan, block: &Transition<'_>, attestations: &Attestations) -> Verdict {
    let [old, new] = [block.before, block.after].map(Governance::lease);
    let terms = |it: &Lease| (it.node, it.holder, it.until_ms, it.asked);
    let is_same = old.map(terms) == new.map(terms);
    let is_returned = old.is_some_and(|it| is_returned(block, it));
    if let Some(old) = old.filter(|_| !is_same && !is_returned) {
        check_renewal(block, old, new)?;
    }
    let mut accounts = block.after.line().chain(new.map(|it| it.holder));
    require(
        accounts.all(|it| block.after.seats().contains_key(&it)),
        NAME,
        "it keeps the lease, or the place in line, of an account without a seat",
    )?;
    let Some(new) = new else { return Ok(()) };
    require(
        (1..=LEASE_MS).contains(&new.until_ms.saturating_sub(block.now.unix_ms))
            && (new.granted || block.now.unix_ms - new.asked.unix_ms < REQUEST_MS)
            && block.after.role(&new.node) != Role::Free,
        NAME,
        "it keeps a lease that is too long, has expired, or is on no member",
    )?;
    if !is_same {
        check_request(block, new, old.is_none() || is_returned)?;
    }
    let was_granted = old.is_some_and(|it| it.granted && it.node == new.node);
    let allows = |state: &Governance| {
        let sealers = state.sealers();
        let tolerates_no_fault = plan.quorum(sealers.len()) == sealers.len();
        let down = (!(new.pause && tolerates_no_fault)).then_some(new.node);
        !sealers.contains(&new.node) || attestations.has_quorum(plan, &sealers, block.now, down)
    };
    require(
        !new.granted || was_granted || allows(block.before) || allows(block.after),
        NAME,
        "it grants a lease on a sealer without which no quorum is live",
    )
}

/// Returns whether the holder has returned a lease, or a recovery or the removal of its node or its seat has ended it.
fn is_returned(block: &Transition<'_>, lease: &Lease) -> bool {
    // A renewal earlier in this block has this block's height.
    let heights = [lease.asked.height, block.now.height];
    let returns = |action: &Action| matches!(action, Action::ReturnLease(node, height) if *node == lease.node && heights.contains(height));
    block.calls_of(lease.holder).any(returns)
        || block.unseated.contains(&lease.holder)
        || block.after.role(&lease.node) == Role::Free
        || block.after.recoveries() != block.before.recoveries()
}

/// Requires that only its holder has changed a lease, and has not extended it while another account was waiting.
fn check_renewal(block: &Transition<'_>, old: &Lease, new: Option<&Lease>) -> Verdict {
    let renews = |action: &Action| matches!(action, Action::AskLease(it) if it.asked_in == old.asked.height);
    let new = new.filter(|it| (it.node, it.holder) == (old.node, old.holder));
    require(
        new.is_some() && block.calls_of(old.holder).any(renews),
        NAME,
        "it ends or changes a lease without a call of the holder that names it",
    )?;
    require(
        new.is_none_or(|it| it.until_ms <= old.until_ms) || block.before.line().all(|it| block.unseated.contains(&it)),
        NAME,
        "it extends a lease while an account is in line",
    )
}

/// Requires that a lease was requested in this block, and that a new one has overtaken nobody in line.
fn check_request(block: &Transition<'_>, lease: &Lease, is_new: bool) -> Verdict {
    let asks = |action: &Action| matches!(action, Action::AskLease(it) if (it.node, it.until_ms) == (lease.node, lease.until_ms));
    let mut ahead = block.before.line().take_while(|it| *it != lease.holder);
    let is_overtaken = |account| block.calls_of(account).next().is_none() && block.after.line().any(|it| it == account);
    require(
        block.calls_of(lease.holder).any(asks) && !(is_new && ahead.any(is_overtaken)),
        NAME,
        "it gives the lease to an account that has not asked for it, or whose turn it is not",
    )
}
