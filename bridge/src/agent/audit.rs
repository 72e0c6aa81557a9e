//! Safety checks that decide whether the agent must stop signing and delivering transfers.
//!
//! The agent stops if the locked tokens do not cover the wrapped tokens and the pending transfers (a deficit), or if
//! there is evidence that a chain has lost final blocks. After such a loss the owners must resume the bridge in
//! a new epoch, which invalidates all earlier signatures of transfers (spec/bridge.md 3 and 5, ADR 0086).
//! It also stops while one agency can fork a group of the bridge, or decides its votes.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::{Address, B256, U256};
use althing_bridge_types::{Cause, Config, Founding, Problem, Side, Sides, Sums};

use super::history::View;
use super::reading::{Arrival, BlockId};
use super::signature_pool::{SignaturePool, Subject};
use crate::verify::check_same_token;

/// The maximum number of transfers that a problem's message lists individually.
const NAMED_MAX: usize = 3;

/// The state that the bridge agent's safety checks keep between runs. They detect unbacked wrapped tokens, and final
/// blocks that a chain has lost.
#[derive(Debug, Default)]
pub(super) struct Audit {
    /// For each chain, a block that was read as final and has since disappeared, with the bridge epoch (the period in
    /// which transfer signatures stay valid) in which that happened.
    pub lost: Sides<Option<(BlockId, u64)>>,
    /// Messages that were delivered but are missing on their origin chain. Maps each id to the time at which this was
    /// first noticed, in milliseconds.
    unknown: BTreeMap<B256, u64>,
}

/// The result of the safety checks.
#[derive(Debug)]
pub(super) struct Verdict {
    pub sums: Sums,
    pub problems: Vec<Problem>,
    /// The groups whose present sealers have not certified a block yet. Transfers wait until they have.
    pub unconfirmed: Vec<Side>,
}

/// Descriptions of the evidence that a chain has lost final blocks in the present epoch.
type Signs = Vec<String>;

impl Audit {
    pub(super) fn check(
        &mut self,
        view: View<'_>,
        signature_pool: &SignaturePool,
        config: &Config,
        own: Address,
        now_ms: u64,
    ) -> Verdict {
        let is_old = |since_ms: u64| now_ms.saturating_sub(since_ms) >= config.timing.patience_ms;
        let under_way = Side::BOTH.into_iter().flat_map(|origin| view.under_way(origin));
        let sums = Sums {
            locked: view.snapshots.foreign.held,
            supply: view.snapshots.home.held,
            under_way: under_way.fold(U256::ZERO, |sum, sent| sum.saturating_add(sent.message.amount)),
        };
        let mut signs = self.lost_blocks(view);
        signs.extend(self.unknown_deliveries(view, now_ms, is_old));
        let (mut problems, is_own_unknown) = false_signatures(view, signature_pool, config, own, is_old, &mut signs);

        if !signs.is_empty() {
            problems.push(unreconciled(signs, sums, config));
        } else if let Some(side) = Side::BOTH.into_iter().find(|side| !view.is_epoch_final(*side)) {
            problems.push(waiting(format!(
                "the last resumption of the bridge is not final on {side} yet"
            )));
        } else if !self.unknown.is_empty() || is_own_unknown {
            problems.push(waiting(
                "one chain shows a transfer that the other does not show yet".to_owned(),
            ));
        }
        // The amount of an unknown delivery is on one side of the sums only, so a lagging endpoint would look like a theft.
        let may_lag = !self.unknown.is_empty() && !self.unknown.values().copied().any(is_old);
        if !may_lag && !sums.deficit().is_zero() {
            problems.push(deficit(sums));
        }
        let unsafe_groups = Side::BOTH.map(|side| unsafe_group(view, config, side));
        let is_unconfirmed = |side: &Side| {
            let changed = view.snapshots[*side].group.as_ref().and_then(|it| it.sealers_changed);
            changed.is_some() && changed == view.histories[*side].tip.map(|it| it.number)
        };
        // The former sealers have certified that block, and one agency may have been able to fork them.
        let unconfirmed: Vec<_> = Side::BOTH.into_iter().filter(is_unconfirmed).collect();
        let is_awaited = |side| waiting(format!("the new sealers of {side} have not made a block yet"));
        problems.extend(unconfirmed.iter().map(is_awaited));
        problems.extend(unsafe_groups.into_iter().flatten());
        problems.extend(other_token(view));
        problems.extend(
            Side::BOTH
                .into_iter()
                .find_map(|side| other_founders(view, config, side)),
        );
        Verdict {
            sums,
            problems,
            unconfirmed,
        }
    }

    fn lost_blocks(&mut self, view: View<'_>) -> Signs {
        let mut signs = Signs::new();
        let epochs = view.epochs();
        for side in Side::BOTH {
            self.lost[side].take_if(|(_, epoch)| *epoch < epochs.home.min(epochs.foreign));
            if let Some((BlockId { number, .. }, _)) = self.lost[side] {
                signs.push(format!(
                    "{side} has taken back its final block {number}, so transfers may have been lost"
                ));
            }
            let recovered = view.snapshots[side].group.as_ref().and_then(|it| it.recovered);
            if let Some(block) = recovered.filter(|block| view.is_in_epoch(side, *block)) {
                signs.push(format!("{side} was recovered in block {block}"));
            }
        }
        if epochs.foreign != epochs.home {
            let side = if epochs.foreign < epochs.home {
                Side::Foreign
            } else {
                Side::Home
            };
            signs.push(format!(
                "{side} has not executed the last resumption of the bridge yet, or has lost it"
            ));
        }
        signs
    }

    fn unknown_deliveries(&mut self, view: View<'_>, now_ms: u64, is_old: impl Fn(u64) -> bool) -> Signs {
        let mut signs = Signs::new();
        let before = std::mem::take(&mut self.unknown);
        for origin in Side::BOTH {
            let known: BTreeSet<B256> = view.histories[origin].open.values().map(|sent| sent.id).collect();
            let destination = &view.histories[origin.other()];
            let mut old = Vec::new();
            for Arrival { id, block, .. } in destination.arrivals.values().filter(|it| !it.is_cancelled) {
                if !known.contains(id) && view.is_in_epoch(origin.other(), *block) {
                    let since_ms = before.get(id).copied().unwrap_or(now_ms);
                    self.unknown.insert(*id, since_ms);
                    old.extend(is_old(since_ms).then(|| format!("{id} in block {block}")));
                }
            }
            if !old.is_empty() {
                let count = old.len();
                let named = old[..old.len().min(NAMED_MAX)].join(", ");
                let sign = format!(
                    "{} has delivered transfers that {origin} does not have, {count} in all ({named})",
                    origin.other()
                );
                signs.push(sign);
            }
        }
        signs
    }
}

/// Looks for bridge validators that have published invalid signatures, or signatures of messages that do not exist.
///
/// Returns one problem per offender, and whether this agent has itself signed a message that its origin chain lacks. If
/// such a message stays missing, and this agent or a threshold of validators has signed it, that is evidence of lost
/// blocks and is added to `signs`.
fn false_signatures(
    view: View<'_>,
    signature_pool: &SignaturePool,
    config: &Config,
    own: Address,
    is_old: impl Fn(u64) -> bool,
    signs: &mut Signs,
) -> (Vec<Problem>, bool) {
    let mut offences: BTreeMap<Address, String> = BTreeMap::new();
    let mut counts: BTreeMap<Subject, u8> = BTreeMap::new();
    let mut is_own_unknown = false;
    let mut sign = None;
    for (subject, signer, since_ms) in signature_pool.unknown() {
        is_own_unknown |= signer == own;
        if !is_old(since_ms) {
            continue;
        }
        let (origin, nonce, id) = subject;
        let transfer = || {
            format!(
                "the {} {id} with nonce {nonce}, which {origin} does not have",
                origin.transfer()
            )
        };
        let count = counts.entry(subject).or_default();
        *count = count.saturating_add(1);
        if signer == own {
            sign.get_or_insert_with(|| format!("this agent has signed {}", transfer()));
            continue;
        }
        if *count >= view.snapshots[origin.other()].settings.threshold {
            sign.get_or_insert_with(|| format!("enough agents to reach the threshold have signed {}", transfer()));
        }
        offences
            .entry(signer)
            .or_insert_with(|| format!("a signature for {}", transfer()));
    }
    signs.extend(sign);
    offences.extend(
        signature_pool
            .muted
            .iter()
            .map(|(signer, why)| (*signer, (*why).to_owned())),
    );
    let problem = |(account, offence): (Address, String)| {
        let signer = config.settings.signers.iter().find(|it| it.account == account);
        let name = signer.map_or("a validator", |signer| &signer.agency);
        Problem {
            cause: Cause::FalseSignature,
            message: format!("{name} ({account}) has published {offence}"),
            remedy: "ask that agency to check its endpoints and its key; if the key is stolen, replace it \
                (docs/add-ons/bridge-emergency.md)"
                .to_owned(),
        }
    };
    (offences.into_iter().map(problem).collect(), is_own_unknown)
}

/// Returns a problem if `side` is a group that one agency can fork, or whose votes it decides. That agency could show the
/// agents different withdrawals of the same tokens.
fn unsafe_group(view: View<'_>, config: &Config, side: Side) -> Option<Problem> {
    let known = config.chains[side].owners.as_ref()?;
    let problem = |message: String, remedy: &str| Problem {
        cause: Cause::UnsafeGroup,
        message,
        remedy: remedy.to_owned(),
    };
    let Some(group) = &view.snapshots[side].group else {
        return Some(problem(
            format!("the sealers of {side} cannot be read"),
            "check that its nodes and this agent have the same version",
        ));
    };
    let name = |party: Option<&String>| party.map_or("an unknown party", String::as_str).to_owned();
    let owners: Vec<_> = group.sealers.iter().map(|id| known.nodes.get(id)).collect();
    if let Some(party) = owners.iter().find(|party| group.fault_model.can_fork(party, &owners)) {
        let mut message = format!("{} alone can fork {side}", name(*party));
        if owners.contains(&None) {
            message += ", assuming that it also owns the sealers whose agency is unknown";
        }
        return Some(problem(
            message,
            "declare the Node of every sealer, and vote until each agency has less than a third of the sealers; the agents \
             pause the bridge, and its owners must then resume it",
        ));
    }
    let seats = group.seats.iter();
    let seats: Vec<_> = seats
        .map(|(account, weight)| (known.seats.get(account), u64::from(*weight)))
        .collect();
    // Seats without a known agency count for every party.
    let decides = |party: &Option<&String>| {
        let own = seats.iter().filter(|(owner, _)| owner.is_none() || owner == party);
        own.map(|(_, weight)| weight).sum::<u64>() >= group.required_weight
    };
    let party = [None]
        .into_iter()
        .chain(seats.iter().map(|(owner, _)| *owner))
        .find(decides)?;
    Some(problem(
        format!("{} alone can decide a vote on {side}", name(party)),
        "declare the Agency of every seat, and change the weights or the threshold until no agency decides alone; the agents \
         pause the bridge, and its owners must then resume it",
    ))
}

/// Returns a problem if the deployer has described the token differently on the two sides.
fn other_token(view: View<'_>) -> Option<Problem> {
    let error = check_same_token(Sides::from_fn(|side| &view.snapshots[side].settings)).err()?;
    Some(Problem {
        cause: Cause::WrongContracts,
        message: error.to_string(),
        remedy: "deploy the bridge again".to_owned(),
    })
}

/// Returns a problem if the contracts on `side` began with owners that this agency does not trust.
fn other_founders(view: View<'_>, config: &Config, side: Side) -> Option<Problem> {
    let found @ Founding { threshold, accounts } = &view.snapshots[side].settings.founding;
    (!found.is_accepted(config.founding.as_ref(), &config.settings)).then(|| {
        let accounts: Vec<String> = accounts.iter().map(|it| format!("\"{it}\"")).collect();
        Problem {
            cause: Cause::WrongContracts,
            message: format!(
                "on {side}, the contracts' first owners had a lower threshold or other accounts than the manifest names: {{threshold: \
                 {threshold}, accounts: [{}]}}",
                accounts.join(", ")
            ),
            remedy: "those first owners could together have left a back door to all tokens; if your agency trusts that they have not, \
                write this value into spec.contracts.founding, and otherwise deploy a new bridge"
                .to_owned(),
        }
    })
}

fn waiting(message: String) -> Problem {
    Problem {
        cause: Cause::CatchingUp,
        message,
        remedy: "wait".to_owned(),
    }
}

fn unreconciled(mut facts: Signs, sums: Sums, config: &Config) -> Problem {
    if !sums.deficit().is_zero() {
        facts.push(format!(
            "the lock lacks {} of the token's smallest unit, so the wrapped tokens are not fully backed",
            sums.deficit()
        ));
    }
    Problem {
        cause: Cause::Unreconciled,
        message: facts.join("; "),
        remedy: format!(
            "unless a node or endpoint only lags, pause the bridge. If no chain has lost blocks, replace the agents' keys \
             (docs/add-ons/bridge-emergency.md). Then reconcile both sides (docs/guides/quorum-recovery.md), and have the owners sign \
             `althing bridge propose resume --bridge {}`",
            config.bridge
        ),
    }
}

fn deficit(sums: Sums) -> Problem {
    let Sums {
        locked,
        supply,
        under_way,
    } = sums;
    Problem {
        cause: Cause::Deficit,
        message: format!(
            "the lock lacks {} of the token's smallest unit: that contract holds {locked}, but must back {supply} in wrapped tokens and \
             {under_way} in pending transfers",
            sums.deficit()
        ),
        remedy: "pause the bridge (docs/add-ons/bridge-emergency.md) and find the cause: unless a chain has lost blocks, agents' keys may be stolen and must be replaced; then \
         transfer the missing amount to the contract that locks the tokens".to_owned(),
    }
}
