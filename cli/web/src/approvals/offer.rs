//! Determines which votes the user can cast or withdraw on a pending governance change, and what prevents the others.
//! This module performs no I/O.

use althing_cli::status::{Approval, GroupState, Verdict};
use althing_governance::{ChangeId, ChangeRequest, GovernanceRefusal};
use althing_planner::governance::short;
use althing_planner::name::AgencyName;

use crate::change::{self, Consequences};
use crate::context::Context;
use crate::t;
use crate::ui::Tone;

/// A governance change that is open for voting, with its group and the title and consequences to display.
pub(super) struct Open<'a> {
    pub(super) approval: &'a Approval,
    pub(super) group: &'a GroupState,
    pub(super) title: String,
    pub(super) consequences: Consequences,
}

/// An action offered to the user on a pending governance change: casting or withdrawing one agency's vote.
#[derive(Clone, Copy)]
pub(super) struct Offer<'a> {
    pub(super) agency: &'a AgencyName,
    pub(super) is_withdrawal: bool,
}

/// The reason why a local agency cannot vote although it is on the governance committee: the user may not read its key,
/// the group is stalled, the change is for an unverified key, or the chain would reject the vote.
pub(super) enum VoteBlocker {
    NoRight,
    NoQuorum,
    Unverified,
    Refused(GovernanceRefusal),
}

impl<'a> Open<'a> {
    pub(super) fn find(cx: &'a Context, id: ChangeId) -> Option<Self> {
        Self::of(cx, cx.status.approvals.iter().find(|it| it.id == id)?)
    }

    pub(super) fn of(cx: &'a Context, approval: &'a Approval) -> Option<Self> {
        let group = cx.status.group(approval.group_id)?;
        let request = approval.ballot.as_ref().map(|it| &it.request);
        let effect = approval.effect.as_ref();
        let mut consequences = effect
            .map(|it| Consequences::of(cx, group, request, it))
            .unwrap_or_default();
        if approval.force {
            let text = t!(
                cx,
                "This change is forced: it does not wait for the sealers' liveness attestations, so it can stall the group.",
                "这是强制变更：不等待在线证明，可能导致群组停止出块。"
            );
            consequences.say(Tone::Bad, text);
        }
        for sealer in approval.awaited.iter() {
            let node = &sealer.name;
            let text = match sealer.supports {
                Some(newest) => t!(
                    cx,
                    "It waits for an upgrade of {node}, which supports only up to {newest}.",
                    "等待 {node} 升级：它最高只支持 {newest}。"
                ),
                None => t!(
                    cx,
                    "It waits for a liveness attestation of {node}.",
                    "等待 {node} 的在线证明。"
                ),
            };
            consequences.say(Tone::Info, text);
        }
        if !approval.unverified.is_empty() {
            consequences.remove_reassurances();
        }
        let title = change::title_of(cx, approval);
        Some(Self {
            approval,
            group,
            title,
            consequences,
        })
    }

    /// Returns the available action for each local agency on the governance committee: voting, or withdrawing a vote
    /// that it has cast.
    pub(super) fn offers(&self) -> impl Iterator<Item = Offer<'a>> {
        let of = |agencies: &'a [AgencyName], is_withdrawal| {
            agencies.iter().map(move |agency| Offer { agency, is_withdrawal })
        };
        of(&self.approval.may_vote, false).chain(of(&self.approval.may_withdraw, true))
    }

    pub(super) fn blocker(&self, cx: &Context, offer: &Offer<'_>) -> Option<VoteBlocker> {
        if !offer.is_withdrawal && !self.approval.unverified.is_empty() {
            return Some(VoteBlocker::Unverified);
        }
        if !cx
            .status
            .agencies
            .iter()
            .any(|it| it.name == *offer.agency && it.may_sign)
        {
            return Some(VoteBlocker::NoRight);
        }
        if matches!(self.group.verdict, Verdict::Stalled | Verdict::Forked) {
            return Some(VoteBlocker::NoQuorum);
        }
        if offer.is_withdrawal {
            return None;
        }
        let chain = self.group.chain.as_ref()?;
        let account = cx.status.index.accounts.get(offer.agency)?;
        let ballot = self.approval.ballot.as_ref()?;
        let trial = chain
            .governance
            .clone()
            .vote(chain.now, *account, ballot, chain.now.height);
        trial.err().map(VoteBlocker::Refused)
    }

    /// Returns the vote or withdrawal that the URL's `as` and `do` parameters request, or `None` if it is not currently
    /// possible.
    pub(super) fn offer_asked_for(&self, cx: &Context) -> Option<Offer<'a>> {
        let agency = cx.address.query.get("as")?;
        let verb = cx.address.query.get("do")?;
        let offer = self
            .offers()
            .find(|it| it.agency.as_str() == agency && it.verb() == verb)?;
        self.blocker(cx, &offer).is_none().then_some(offer)
    }

    /// Returns the name that the user must type to confirm a dangerous governance change, or `None` if no typed
    /// confirmation is needed.
    pub(super) fn name_to_type(&self, cx: &Context, offer: &Offer<'_>) -> Option<String> {
        let name = match &self.approval.ballot.as_ref()?.request {
            ChangeRequest::Role(node, _) => cx.status.node_by_id(node).map(|it| it.name.to_string()),
            ChangeRequest::Weight(account, _) => {
                let agency = cx.status.agencies.iter().find(|it| it.account == Some(*account));
                agency.map(|it| it.name.to_string())
            }
            _ => None,
        };
        let is_needed = self.consequences.is_dangerous() && !offer.is_withdrawal;
        is_needed.then(|| name.unwrap_or_else(|| self.approval.group.to_string()))
    }

    /// Returns a token for the state that a vote's confirmation form shows, so that an outdated form can be rejected.
    ///
    /// The token holds the number of sealers before and after the governance change, and the block of the agency's own
    /// vote. The change's id already identifies its content and the voting committee. Other agencies' votes are
    /// excluded, so that several people can vote at the same time.
    pub(super) fn footing(&self, cx: &Context, offer: &Offer<'_>) -> String {
        let voted_in = || {
            let subject = self.approval.ballot.as_ref()?.request.subject();
            let account = cx.status.index.accounts.get(offer.agency)?;
            Some(
                self.group
                    .chain
                    .as_ref()?
                    .governance
                    .vote_of(&subject, account)?
                    .at
                    .height,
            )
        };
        let effect = self.approval.effect.as_ref();
        let sealers = effect.and_then(|it| match it {
            althing_planner::governance::Effect::Sealers { now, then } => Some((now.sealers, then.sealers)),
            _ => None,
        });
        let (now, then) = sealers.unwrap_or_default();
        format!("{now}-{then}-{}", voted_in().unwrap_or_default())
    }

    pub(super) fn href(&self) -> String {
        format!("/approvals/{}", self.approval.id)
    }

    /// Returns the command line that casts or withdraws the same vote as `offer`.
    pub(super) fn command(&self, cx: &Context, offer: &Offer<'_>) -> String {
        let id = short(&self.approval.id);
        let withdraw = if offer.is_withdrawal { " --withdraw" } else { "" };
        let words = format!("vote {id} --as {}{withdraw}", offer.agency);
        cx.status.platform.command(&cx.status.namespace, &words)
    }
}

impl Offer<'_> {
    /// Returns the value of the URL parameter `do` for this action: `approve` or `withdraw`.
    pub(super) const fn verb(&self) -> &'static str {
        if self.is_withdrawal { "withdraw" } else { "approve" }
    }

    pub(super) fn label(&self, cx: &Context) -> String {
        let agency = self.agency;
        if self.is_withdrawal {
            t!(cx, "Take back as {agency}", "以 {agency} 撤回")
        } else {
            t!(cx, "Approve as {agency}", "以 {agency} 批准")
        }
    }
}
