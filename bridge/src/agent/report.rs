//! Builds the `Status` that the bridge agent serves, from its state after a decision step: problems, chain settings and
//! the progress of transfers.

use std::collections::{BTreeMap, VecDeque};

use alloy_primitives::Address;
use althing_bridge_types::{Cause, ChainStatus, Config, Problem, Side, Sides, Stage, Status, Transfer};

use super::audit::Verdict;
use super::history::View;
use super::outbox::{Failure, Outbox, Purpose};
use super::reading::{Arrival, Sent};
use super::signature_pool::SignaturePool;
use crate::change::next_change;
use crate::deployment::Deployment;
use crate::settings::OnChain;

/// The parts of the bridge agent's state from which its status is built.
pub(super) struct Report<'a> {
    pub config: &'a Config,
    pub deployment: &'a Deployment,
    pub own: Address,
    pub view: View<'a>,
    pub signature_pool: &'a SignaturePool,
    pub outboxes: &'a Sides<Outbox>,
    pub failures: &'a BTreeMap<Purpose, Failure>,
    pub settled: &'a VecDeque<(Side, Sent, Arrival)>,
    /// How many more deliveries the agent's budget allows on each chain.
    pub deliveries_left: Sides<usize>,
    pub now_ms: u64,
}

impl Report<'_> {
    /// `wants_pause` says whether the agent signs a pause.
    pub(super) fn status(&self, verdict: Verdict, wants_pause: bool) -> Status {
        let mut problems = verdict.problems;
        problems.extend(self.outsider());
        problems.extend(self.difference(wants_pause));
        problems.extend(Side::BOTH.into_iter().filter_map(|side| self.sending(side)));
        problems.extend(self.refusals());
        problems.extend(Side::BOTH.into_iter().filter_map(|side| self.spent_budget(side)));
        problems.sort_by_key(|problem| problem.cause);
        Status {
            account: self.own,
            problems,
            token: Some(self.view.snapshots.home.settings.token.clone()),
            chains: Some(Sides::from_fn(|side| self.chain(side))),
            sums: Some(verdict.sums),
            compared: Some(self.config.settings.fingerprint()),
            transfers: self.transfers(),
        }
    }

    fn outsider(&self) -> Option<Problem> {
        let is_listed = |side: Side| self.view.snapshots[side].settings.validators.contains(&self.own);
        (!Side::BOTH.into_iter().any(is_listed)).then(|| Problem {
            cause: Cause::NotASigner,
            message: format!("{} is no validator of the bridge", self.own),
            remedy: "have every agency enter this account in spec.signers, and the owners sign the change \
                (docs/add-ons/bridge.md)"
                .to_owned(),
        })
    }

    /// Returns a warning if the contracts differ from the manifest, with the command that proposes the change.
    fn difference(&self, wants_pause: bool) -> Option<Problem> {
        let settings = |side: Side| &self.view.snapshots[side].settings;
        let change = |side| {
            let effects = next_change(self.deployment, side, settings(side), &self.config.settings).effects;
            (!effects.is_empty()).then(|| format!("on {side}, {}", effects.join(", ")))
        };
        let changes: Vec<_> = Side::BOTH.into_iter().filter_map(change).collect();
        let (message, action) = match Side::BOTH.into_iter().find(|it| settings(*it).paused != wants_pause) {
            Some(side) if wants_pause => {
                let OnChain {
                    validators, threshold, ..
                } = settings(side);
                let digest = self.deployment.pause_digest(side, settings(side));
                let signed = self.signature_pool.pauses(digest, validators).len();
                (
                    format!(
                        "the bridge is not paused on {side} yet: {signed} of {threshold} agents have signed the pause"
                    ),
                    "pause",
                )
            }
            Some(side) => (
                format!("the bridge is paused on {side}, although the manifest has no spec.paused"),
                "resume",
            ),
            None if changes.is_empty() => return None,
            None => (
                format!("the manifest needs a change of the contracts: {}", changes.join("; ")),
                "change",
            ),
        };
        let bridge = &self.config.bridge;
        Some(Problem {
            cause: Cause::SettingsDiffer,
            message,
            remedy: format!(
                "if the agencies agree, have the owners sign `althing bridge propose {action} --bridge {bridge}` (docs/add-ons/bridge.md)"
            ),
        })
    }

    fn sending(&self, side: Side) -> Option<Problem> {
        let outbox = &self.outboxes[side];
        let own = self.own;
        if let Some(needed) = outbox.lacks() {
            let balance = self.view.snapshots[side].balance;
            return Some(Problem {
                cause: Cause::NoGas,
                message: format!("{own} has {balance} wei on {side}, and a transaction needs {needed}"),
                remedy: format!("send coins of {side} to that account"),
            });
        }
        let (nonce, refusal) = outbox.stuck(self.now_ms, self.config.timing.turn_ms)?;
        let why = refusal.map(|it| format!(": {it}")).unwrap_or_default();
        Some(Problem {
            cause: Cause::TransactionsStuck,
            message: format!("{side} does not include the transaction of {own} with nonce {nonce}{why}"),
            remedy: "check that the chain makes blocks, and allows this account to send transactions".to_owned(),
        })
    }

    /// Returns a warning if transfers wait for `side` while the agent pays for no more deliveries there.
    fn spent_budget(&self, side: Side) -> Option<Problem> {
        let is_waiting = self.view.under_way(side.other()).next().is_some();
        (is_waiting && self.deliveries_left[side] == 0).then(|| Problem {
            cause: Cause::Undeliverable,
            message: format!(
                "the agent has used up its {} paid deliveries a day on {side}",
                self.config.paid_deliveries_per_day
            ),
            remedy: "the agent still signs, and delivers the largest transfers as its budget refills. Users can run althing bridge deliver, or \
             you can raise spec.paidDeliveriesPerDay"
                .to_owned(),
        })
    }

    /// Returns problems for the calls that failed in simulation, at most one for each cause.
    fn refusals(&self) -> impl Iterator<Item = Problem> {
        let mut problems = BTreeMap::new();
        for (purpose, failure) in self.failures {
            let Some(reason) = &failure.reason else { continue };
            let (cause, refused, remedy) = match purpose {
                Purpose::Deliver(id) => (
                    Cause::Undeliverable,
                    format!("the delivery of {id}"),
                    "nothing, if the cause is temporary, such as a daily limit: the agents try again. Otherwise see \
                     docs/add-ons/bridge-emergency.md",
                ),
                Purpose::Publish(_) => (
                    Cause::TransactionsStuck,
                    "the publication of signatures".to_owned(),
                    "give the agent's account the group's permission to send transactions",
                ),
                Purpose::Pause(_) => (
                    Cause::TransactionsStuck,
                    "the pause".to_owned(),
                    "have the owners pause the bridge (docs/add-ons/bridge-emergency.md)",
                ),
            };
            problems.entry(cause).or_insert_with(|| Problem {
                cause,
                message: format!("{refused} is refused: {reason}"),
                remedy: remedy.to_owned(),
            });
        }
        problems.into_values()
    }

    fn chain(&self, side: Side) -> ChainStatus {
        let contracts = &self.deployment.sides[side];
        let history = &self.view.histories[side];
        let snapshot = self.view.snapshots[side];
        let settings = &snapshot.settings;
        ChainStatus {
            chain_id: contracts.chain_id,
            domain: contracts.domain,
            router: contracts.router,
            mailbox: contracts.mailbox,
            hook: contracts.hook,
            safe: contracts.safe,
            head: history.tip.map_or(0, |tip| tip.number),
            final_height: history.final_height(),
            finality: self.config.chains[side].finality,
            gas_balance: snapshot.balance,
            validators: settings.validators.clone(),
            threshold: settings.threshold,
            limits: settings.limits,
            fee: settings.fee,
            left_today: snapshot.left,
            has_allow_list: settings.restricted,
            paused: settings.paused,
            epoch: settings.epoch,
            sent: history.end().sent.into(),
            under_way: self.view.under_way(side).count() as u64,
        }
    }

    fn transfers(&self) -> Vec<Transfer> {
        let view = self.view;
        // The directions alternate, so that a queue in one does not hide the other.
        let mut waiting = Vec::new();
        let mut delivered = Vec::new();
        for origin in Side::BOTH {
            let under_way = view.under_way(origin).take(Status::TRANSFERS_MAX);
            waiting.extend(under_way.enumerate().map(|(rank, sent)| (rank, origin, sent)));
            let open = view.histories[origin].open.values().rev();
            let done = open.filter_map(|sent| Some(ended(origin, sent, view.arrival(origin, sent)?)));
            delivered.extend(done.take(Status::TRANSFERS_MAX));
        }
        waiting.sort_by_key(|it| it.0);
        let waiting = waiting.into_iter().map(|(_, origin, sent)| self.progress(origin, sent));
        let settled = self
            .settled
            .iter()
            .map(|(origin, sent, arrival)| ended(*origin, sent, arrival));
        let all = waiting.chain(delivered).chain(settled);
        all.take(Status::TRANSFERS_MAX).collect()
    }

    fn progress(&self, origin: Side, sent: &Sent) -> Transfer {
        let settings = &self.view.snapshots[origin.other()].settings;
        let signed = self.signature_pool.signatures(origin, sent, settings);
        let signed: BTreeMap<_, _> = signed.into_iter().collect();
        let delivery = self.deployment.delivery(origin, &sent.message, settings, &signed);
        let stage = match delivery {
            Some(_) => Stage::Deliverable,
            None if self.view.is_final(origin, sent) => Stage::Signing,
            None => Stage::Confirming,
        };
        Transfer {
            signers: signed.into_keys().collect(),
            delivery: delivery.map(|call| call.data),
            ..transfer(origin, sent, stage)
        }
    }
}

fn ended(origin: Side, sent: &Sent, arrival: &Arrival) -> Transfer {
    let stage = if arrival.is_cancelled {
        Stage::Cancelled
    } else {
        Stage::Delivered
    };
    transfer(origin, sent, stage)
}

fn transfer(origin: Side, sent: &Sent, stage: Stage) -> Transfer {
    Transfer {
        id: sent.id,
        origin,
        nonce: sent.message.nonce,
        transaction: None,
        block: sent.block,
        recipient: sent.message.recipient,
        amount: sent.message.amount,
        stage,
        signers: Vec::new(),
        delivery: None,
    }
}
