//! Derives the state of each token bridge from the reports of this namespace's bridge agents.
//!
//! This module performs no I/O. It never queries a foreign chain, and so never sees the URLs of that chain's endpoints.

use std::collections::BTreeSet;
use std::path::PathBuf;

use althing_bridge_types::{Cause, ChainStatus, Problem, Sides, Status, Sums, Token, Transfer};
use althing_planner::health::status::{ConditionStatus, ConditionType, ObjectRef, Reason};
use althing_planner::name::{AgencyName, AgentName, BridgeName, Namespace};
use althing_types::Address;
use serde::Serialize;

use super::observation::{Observation, Unreachable};
use crate::fisco_console::decoding::plain;
use crate::terminal::wrap::elide_middle;

const SYMBOL_CHARS_MAX: usize = 12;
const NAME_CHARS_MAX: usize = 48;
const SENTENCE_CHARS_MAX: usize = 600;

/// The state of a token bridge, combined from the reports of this namespace's bridge agents. Its texts are
/// escaped and shortened, because they come from untrusted contracts and endpoints.
///
/// `token`, `sums`, `chains` and `transfers` all come from the agent with the least severe problems.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct BridgeState {
    pub namespace: Namespace,
    pub name: BridgeName,
    /// The name of the Group that holds the wrapped token, or `None` if the Bridge's manifest is unavailable.
    pub group: Option<String>,
    pub verdict: BridgeVerdict,
    /// The number of signatures that a transfer needs, according to the group's bridge contracts or, if no bridge agent
    /// reports those, the manifest.
    pub threshold: usize,
    /// The agencies that sign the bridge's transfers, sorted by name.
    pub signers: Vec<SignerState>,
    /// The message of the Bridge's `Ready` condition, if that condition was not true when it was last recorded.
    #[serde(skip)]
    pub obstacle: Option<String>,
    /// The bridged token, as reported by the bridge agent with the least severe problems, or `None` if it is
    /// not known.
    pub token: Option<Token>,
    pub sums: Option<Sums>,
    pub chains: Option<Sides<ChainStatus>>,
    #[serde(skip)]
    pub transfers: Vec<Transfer>,
}

/// The overall health of a token bridge, which says whether it processes transfers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum BridgeVerdict {
    /// The bridge is healthy: all of this namespace's bridge agents are working, apart from suspended ones.
    Healthy,
    /// One of this namespace's bridge agents is not working, but the remaining agents may be enough to sign
    /// transfers.
    Impaired,
    /// Some of this namespace's bridge agents are still catching up with the chains, and none has failed.
    Starting,
    Paused,
    /// The bridge processes no transfers, because too few bridge agents sign, the contracts are wrong, or
    /// the agencies have yet to reconcile its two sides.
    Stopped,
    /// A bridge agent reports that fewer tokens are locked than there are wrapped tokens.
    Deficit,
    NotDeployed,
    /// All of this namespace's bridge agents are suspended.
    Suspended,
    Unknown,
}

/// An agency that signs a bridge's transfers, with the state of the agent (the process) that does so on its behalf.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SignerState {
    pub agency: AgencyName,
    pub account: Option<Address>,
    pub state: AgentHealth,
    /// The problems that the bridge agent reports, the most severe first.
    pub problems: Vec<Problem>,
    /// Why the bridge agent could not be queried, if it belongs to this namespace and gave no report.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unreachable: Option<Unreachable>,
    /// The operator's recorded message about the bridge agent. It is set only if the user has no way to query
    /// the agent directly.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    #[serde(skip)]
    pub log: Option<PathBuf>,
}

/// The health of a bridge agent. If several states apply, the most severe one is used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum AgentHealth {
    Works,
    /// The bridge agent has not yet caught up with both chains.
    Starting,
    /// The bridge agent has a problem and is not ready, but may still be signing transfers.
    Impaired,
    /// The bridge agent is running, but has stopped signing.
    Halted,
    /// The bridge agent is not running, or does not respond.
    Down,
    /// The bridge agent was stopped by `spec.suspend` of its Agency or Consortium.
    Suspended,
    /// The bridge agent belongs to another agency, and runs outside this namespace.
    External,
    Unknown,
}

impl BridgeVerdict {
    /// Returns whether the bridge's contracts would accept a new transfer that the bridge agents would not
    /// complete.
    pub const fn is_stop(self) -> bool {
        matches!(self, Self::Stopped | Self::Deficit | Self::Suspended)
    }

    /// Returns the bridge's health as the status table shows it.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Healthy => "healthy",
            Self::Impaired => "an agent fails",
            Self::Starting => "starting",
            Self::Paused => "paused",
            Self::Stopped => "stopped",
            Self::Deficit => "deficit",
            Self::NotDeployed => "not deployed",
            Self::Suspended => "suspended",
            Self::Unknown => "unknown",
        }
    }
}

impl BridgeState {
    /// Returns whether none of the namespace's bridge agents is known to have a problem. This is always true
    /// before the bridge is deployed, because no agent runs then.
    pub fn is_ready(&self) -> bool {
        let is_ready = |it: &SignerState| {
            matches!(
                it.state,
                AgentHealth::Works | AgentHealth::Suspended | AgentHealth::Unknown
            )
        };
        self.verdict == BridgeVerdict::NotDeployed || self.own_signers().all(is_ready)
    }

    /// Returns the signing agencies whose bridge agents belong to this namespace.
    pub fn own_signers(&self) -> impl Iterator<Item = &SignerState> {
        self.signers.iter().filter(|it| it.state != AgentHealth::External)
    }

    /// Returns the number of the bridge's agents that are in `state`.
    pub fn count(&self, state: AgentHealth) -> usize {
        self.signers.iter().filter(|it| it.state == state).count()
    }

    fn judge(&self, best: Option<&Status>, needed: usize, is_recorded_ready: bool) -> BridgeVerdict {
        let mut problems = self.signers.iter().flat_map(|it| &it.problems);
        // These causes are in the state of the chains, so they affect the other agencies' agents too.
        let is_common = |it: &Problem| {
            matches!(
                it.cause,
                Cause::Unreconciled | Cause::UnsafeGroup | Cause::WrongContracts
            )
        };
        let suspended = self.count(AgentHealth::Suspended);
        let able = self.signers.len() - self.count(AgentHealth::Halted) - self.count(AgentHealth::Down) - suspended;
        let own = self.own_signers().count() - suspended;
        let working = self.count(AgentHealth::Works);
        let starting = self.count(AgentHealth::Starting);
        if problems.any(|it| it.cause == Cause::Deficit) {
            BridgeVerdict::Deficit
        } else if own == 0 && suspended > 0 {
            BridgeVerdict::Suspended
        } else if able < needed || best.is_some_and(|it| it.problems.iter().any(is_common)) {
            BridgeVerdict::Stopped
        } else if self.chains.iter().any(|it| it.foreign.paused || it.home.paused) {
            BridgeVerdict::Paused
        } else if working == own && (best.is_some() || (own > 0 && is_recorded_ready)) {
            BridgeVerdict::Healthy
        } else if starting > 0 && working + starting == own {
            BridgeVerdict::Starting
        } else if working + self.count(AgentHealth::Unknown) == own {
            BridgeVerdict::Unknown
        } else {
            BridgeVerdict::Impaired
        }
    }
}

/// Returns the state of every bridge that has a manifest or a bridge agent in the namespace, sorted by name.
pub(super) fn all(observation: &Observation) -> Vec<BridgeState> {
    let declared = observation.manifests.iter().flat_map(|it| it.bridges.keys());
    let running = observation.agents.keys().map(AgentName::bridge);
    let names: BTreeSet<_> = declared.chain(running).collect();
    names.into_iter().map(|name| bridge(observation, name)).collect()
}

fn bridge(observation: &Observation, name: &BridgeName) -> BridgeState {
    let spec = (observation.manifests.as_ref()).and_then(|it| Some(&it.bridges.get(name)?.spec));
    let agents = || observation.agents.iter().filter(|(it, _)| it.bridge() == name);
    let declared = spec.iter().flat_map(|spec| &spec.signers);
    let declared = declared.filter_map(|it| AgencyName::new(&*it.agency).ok());
    let agencies: BTreeSet<_> = declared.chain(agents().map(|(it, _)| it.agency().clone())).collect();
    let reports = agents().filter_map(|(_, agent)| agent.report.as_ref().ok());
    // Take the first of equally healthy agents, so that the display does not jump between agents that are a block
    // apart.
    let best = reports.rev().max_by_key(|it| {
        let cause = it.obstacle().map(|it| it.cause);
        (it.chains.is_some(), cause.is_none(), cause)
    });
    let status = observation.status(&ObjectRef::Bridge(name.clone()));
    let ready = status.and_then(|it| it.condition(ConditionType::Ready));
    let is_ready = ready.is_some_and(|it| it.status == ConditionStatus::True);
    let seen = best.cloned().unwrap_or_default();
    let in_force = seen.chains.as_ref().map(|it| it.home.threshold.into());
    let mut state = BridgeState {
        namespace: observation.index.namespace.clone(),
        name: name.clone(),
        group: spec.map(|it| it.group.clone()),
        verdict: BridgeVerdict::NotDeployed,
        threshold: (in_force.or_else(|| spec?.threshold.try_into().ok())).unwrap_or_default(),
        signers: agencies.into_iter().map(|it| signer(observation, name, it)).collect(),
        obstacle: if is_ready {
            None
        } else {
            ready.map(|it| sentence(&it.message))
        },
        token: seen.token.map(|token| Token {
            name: elide_middle(&plain(&token.name), NAME_CHARS_MAX),
            symbol: elide_middle(&plain(&token.symbol), SYMBOL_CHARS_MAX),
            ..token
        }),
        sums: seen.sums,
        chains: seen.chains,
        transfers: seen.transfers,
    };
    state.transfers.truncate(Status::TRANSFERS_MAX);
    if spec.is_none_or(|it| it.contracts.is_some()) {
        // Without the manifest the external signers are unknown, so the local agents are not required to reach the
        // threshold alone.
        state.verdict = state.judge(best, spec.map_or(1, |_| state.threshold), is_ready);
    }
    state
}

fn signer(observation: &Observation, bridge: &BridgeName, agency: AgencyName) -> SignerState {
    let manifests = observation.manifests.as_ref();
    let is_external = manifests.is_some_and(|it| it.agencies.get(&agency).is_some_and(|it| it.spec.external.is_some()));
    let status = observation.status(&ObjectRef::Bridge(bridge.clone()));
    let recorded = status.and_then(|it| it.details.signers.iter().find(|it| it.agency == agency.as_str()));
    let agent = observation.agents.get(&AgentName::new(bridge.clone(), agency.clone()));
    let report = agent.map(|it| it.report.as_ref());
    let is_hidden = report.is_some_and(|it| it.is_err_and(|unreachable| !unreachable.is_conclusive()));
    let reason = recorded.and_then(|it| it.reason.as_deref());
    let state = match report {
        None if is_external => AgentHealth::External,
        Some(Ok(report)) => match report.obstacle().map(|it| it.cause) {
            None => AgentHealth::Works,
            Some(Cause::CatchingUp) => AgentHealth::Starting,
            Some(cause) if cause.stops() => AgentHealth::Halted,
            Some(_) => AgentHealth::Impaired,
        },
        _ if reason == Some(Reason::Suspended.as_str()) => AgentHealth::Suspended,
        _ if !is_hidden => AgentHealth::Down,
        _ => match reason {
            Some(reason) if reason == Reason::Done.as_str() => AgentHealth::Works,
            Some(_) => AgentHealth::Impaired,
            None => AgentHealth::Unknown,
        },
    };
    let answered = report.and_then(Result::ok);
    let escaped = |it: &Problem| Problem {
        cause: it.cause,
        message: sentence(&it.message),
        remedy: sentence(&it.remedy),
    };
    let message = if is_hidden {
        recorded.and_then(|it| it.message.as_deref())
    } else {
        None
    };
    SignerState {
        account: (recorded.and_then(|it| it.account.parse().ok())).or_else(|| Some(answered?.account)),
        agency,
        state,
        problems: answered.iter().flat_map(|it| &it.problems).map(escaped).collect(),
        unreachable: report.and_then(|it| it.err().cloned()),
        message: message.map(sentence),
        log: agent.and_then(|it| it.log.clone()),
    }
}

fn sentence(text: &str) -> String {
    elide_middle(&plain(text), SENTENCE_CHARS_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::status::bridge_status;

    #[test]
    fn verdict_follows_the_agents_that_can_sign() {
        use Cause::{CatchingUp, Deficit, EndpointFaulty, NoGas, Unreachable, Unreconciled};
        let fine: Option<&[Cause]> = Some(&[]);
        for (causes, verdict) in [
            ([fine, fine, Some(&[EndpointFaulty])], BridgeVerdict::Healthy),
            (
                [fine, Some(&[CatchingUp]), Some(&[CatchingUp])],
                BridgeVerdict::Starting,
            ),
            ([fine, Some(&[NoGas]), None], BridgeVerdict::Impaired),
            ([fine, Some(&[Unreachable]), None], BridgeVerdict::Stopped),
            ([Some(&[Unreconciled]); 3], BridgeVerdict::Stopped),
            ([fine, fine, Some(&[Deficit])], BridgeVerdict::Deficit),
        ] {
            assert_eq!(bridge_status(causes).bridges[0].verdict, verdict, "{causes:?}");
        }
    }

    #[test]
    fn suspended_agents_sign_nothing_and_are_no_fault() {
        let mut bridge = bridge_status([Some(&[]); 3]).bridges.remove(0);
        let verdicts = [BridgeVerdict::Healthy, BridgeVerdict::Stopped, BridgeVerdict::Suspended];
        for (index, verdict) in verdicts.into_iter().enumerate() {
            bridge.signers[index].state = AgentHealth::Suspended;
            assert_eq!(bridge.judge(None, 2, true), verdict);
        }
    }

    #[test]
    fn texts_of_contracts_and_endpoints_are_escaped() {
        let status = bridge_status([Some(&[Cause::NoGas]); 3]);
        let bridge = &status.bridges[0];
        assert_eq!(bridge.token.as_ref().unwrap().symbol, "R\\u202eC");
        assert_eq!(bridge.signers[0].problems[0].message, "it \\u001bsays");
    }
}
