//! Determines what the user can do about a proposal, and what prevents the rest. This module performs no I/O.

use althing_cli::status::{Approval, GroupState, Verdict};
use althing_governance::{ChangeRequest, ProposalId};
use althing_planner::name::AgencyName;

use super::consequences::Consequences;
use crate::context::Context;
use crate::{change, t};

/// A proposal that waits for votes or for the manifests, with its group and the heading and consequences to display.
pub(super) struct Open<'a> {
    pub(super) approval: &'a Approval,
    pub(super) group: &'a GroupState,
    pub(super) title: String,
    pub(super) consequences: Consequences,
}

/// An action that a proposal offers to the user.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Offer<'a> {
    Vote(&'a AgencyName),
    Withdrawal(&'a AgencyName),
    /// Writing a decision that has passed already into the manifests.
    Adoption,
}

/// The reason why the console cannot carry out an [`Offer`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Blocker {
    /// The proposal is refused, or gives a right to a key that no phrase on this page can verify.
    Unacceptable,
    /// The user may not read the agency's governance key.
    NoRight,
    NoQuorum,
    /// The manifests must be edited, and the console has no folder.
    NoFolder,
}

impl<'a> Open<'a> {
    pub(super) fn find(cx: &'a Context, id: ProposalId) -> Option<Self> {
        Self::of(cx, cx.status.approvals.iter().find(|it| it.id == id)?)
    }

    pub(super) fn of(cx: &'a Context, approval: &'a Approval) -> Option<Self> {
        let group = cx.status.group(approval.group_id)?;
        Some(Self {
            approval,
            group,
            title: change::heading(cx, approval),
            consequences: Consequences::of(cx, group, approval),
        })
    }

    /// Returns a vote or a withdrawal for each local agency with a seat, or the adoption of a decision that has passed.
    pub(super) fn offers(&self) -> impl Iterator<Item = Offer<'a>> + use<'a> {
        let votes = self.approval.may_vote.iter().map(Offer::Vote);
        let withdrawals = self.approval.may_withdraw.iter().map(Offer::Withdrawal);
        votes
            .chain(withdrawals)
            .chain(self.approval.passed.then_some(Offer::Adoption))
    }

    /// Returns whether the proposal gives a right to a key that must be verified outside the console.
    pub(super) const fn has_unverifiable_keys(&self) -> bool {
        !self.approval.unverified.is_empty() && self.approval.newcomer.is_none()
    }

    /// Returns the agency whose phrase the user must enter for `offer`, if any.
    pub(super) fn phrase_of(&self, offer: Offer<'_>) -> Option<&'a AgencyName> {
        self.approval.newcomer.as_ref().filter(|_| !offer.is_withdrawal())
    }

    /// Returns whether the user must expressly grant an agency more than an equal share.
    pub(super) const fn needs_allowance(&self, offer: Offer<'_>) -> bool {
        self.approval.excess.is_some() && !self.approval.declared && !offer.is_withdrawal()
    }

    /// Returns whether carrying out `offer` edits the manifests.
    pub(super) fn edits_manifests(&self, offer: Offer<'_>) -> bool {
        self.approval.needs_adoption(offer.is_withdrawal()) || self.phrase_of(offer).is_some()
    }

    pub(super) fn blocker(&self, cx: &Context, offer: Offer<'_>) -> Option<Blocker> {
        if !offer.is_withdrawal() && (self.approval.refusal.is_some() || self.has_unverifiable_keys()) {
            return Some(Blocker::Unacceptable);
        }
        if let Some(agency) = offer.agency() {
            if !cx.status.agencies.iter().any(|it| it.name == *agency && it.may_sign) {
                return Some(Blocker::NoRight);
            }
            if matches!(self.group.verdict, Verdict::Stalled | Verdict::Forked) {
                return Some(Blocker::NoQuorum);
            }
        }
        (self.edits_manifests(offer) && cx.folder.is_none()).then_some(Blocker::NoFolder)
    }

    /// Returns the action that the URL's `as` and `do` parameters request, or `None` if it is not currently possible.
    pub(super) fn offer_asked_for(&self, cx: &Context) -> Option<Offer<'a>> {
        let agency = cx.address.query.get("as");
        let verb = cx.address.query.get("do")?;
        let mut offers = self.offers();
        let offer = offers.find(|it| it.agency().map(AgencyName::as_str) == agency && it.verb() == verb)?;
        self.blocker(cx, offer).is_none().then_some(offer)
    }

    /// Returns the name that the user must type to confirm a dangerous proposal, or `None` if that is not needed.
    pub(super) fn name_to_type(&self, cx: &Context, offer: Offer<'_>) -> Option<String> {
        let approval = self.approval;
        let of_only_change = || match approval.changes.as_array::<1>()?[0].request.as_ref()? {
            ChangeRequest::Role(node, _) => Some(cx.status.node_by_id(node)?.name.to_string()),
            ChangeRequest::Weight(account, _) => Some(cx.status.index.names().agency_name(account)?.to_string()),
            _ => None,
        };
        let agency = approval.decision.as_ref().map(|it| it.agency().to_string());
        let name = agency
            .or_else(of_only_change)
            .unwrap_or_else(|| approval.group.to_string());
        (self.consequences.is_dangerous() && !offer.is_withdrawal()).then_some(name)
    }

    /// Returns a token for the state that a confirmation form shows, so that an outdated form can be rejected.
    ///
    /// The token holds the proposal's whole id, the number of sealers, the block of the agency's own vote, and whether the
    /// manifests get edited. Other agencies' votes are excluded, so that several people can vote at the same time.
    pub(super) fn footing(&self, cx: &Context, offer: Offer<'_>) -> String {
        let id = self.approval.id;
        let state = self.group.chain.as_ref().map(|it| &it.governance);
        let sealers = state.map_or(0, |it| it.after([]).sealers().len());
        let vote = || state?.vote_of(&id, cx.status.index.accounts.get(offer.agency()?)?);
        let voted_in = vote().map_or(0, |it| it.height);
        format!("{id}-{sealers}-{voted_in}-{}", self.edits_manifests(offer))
    }

    pub(super) fn href(&self) -> String {
        format!("/approvals/{}", self.approval.id)
    }

    /// Returns the URL of the form that confirms `offer`.
    pub(super) fn href_of(&self, offer: Offer<'_>) -> String {
        let agency = offer.agency().map(|it| format!("as={it}&"));
        format!("{}?{}do={}", self.href(), agency.unwrap_or_default(), offer.verb())
    }

    /// Returns the command line that does the same as `offer`, with placeholders in capitals.
    pub(super) fn command(&self, cx: &Context, offer: Offer<'_>) -> String {
        let folder = cx.folder.as_ref().and_then(|it| shlex::try_quote(it.to_str()?).ok());
        let words = [
            Some(format!("vote {}", self.approval.id)),
            offer.agency().map(|it| format!("--as {it}")),
            offer.is_withdrawal().then(|| "--withdraw".to_owned()),
            self.phrase_of(offer).map(|it| format!("--phrase \"PHRASE OF {it}\"")),
            self.needs_allowance(offer).then(|| "--allow-more".to_owned()),
            self.edits_manifests(offer)
                .then(|| format!("-f {}", folder.as_deref().unwrap_or("DIR"))),
        ];
        let words: Vec<_> = words.into_iter().flatten().collect();
        cx.status.platform.command(&cx.status.namespace, &words.join(" "))
    }
}

impl<'a> Offer<'a> {
    /// Returns the agency whose vote is cast or withdrawn.
    pub(super) const fn agency(self) -> Option<&'a AgencyName> {
        match self {
            Self::Vote(agency) | Self::Withdrawal(agency) => Some(agency),
            Self::Adoption => None,
        }
    }

    pub(super) const fn is_withdrawal(self) -> bool {
        matches!(self, Self::Withdrawal(_))
    }

    /// Returns the value of the URL parameter `do` for this action.
    const fn verb(self) -> &'static str {
        match self {
            Self::Vote(_) => "approve",
            Self::Withdrawal(_) => "withdraw",
            Self::Adoption => "adopt",
        }
    }

    pub(super) fn label(self, cx: &Context) -> String {
        match self {
            Self::Vote(agency) => t!(cx, "Approve as {agency}", "以 {agency} 批准"),
            Self::Withdrawal(agency) => t!(cx, "Take back as {agency}", "以 {agency} 撤回"),
            Self::Adoption => t!(cx, "Update the manifests", "更新清单"),
        }
    }
}
