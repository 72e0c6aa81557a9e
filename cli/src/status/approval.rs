//! Describes the proposals that are open to a vote, with their votes, effects and risks. This module performs no I/O.

use std::collections::BTreeMap;

use althing_governance::{Change, ChangeRequest, Governance, Proposal, ProposalId, Role, Subject, SystemConfig};
use althing_planner::governance::tolerance::ToleranceChange;
use althing_planner::governance::{
    self, AwaitedSealer, ChainView, Decision, Directory, Effect, Entry, Stage, TitleError, UnverifiedKey, Votable,
    adopt, awaited_sealers, cannot_vote_from_outside, check_title, entries, partial_members, replacement, role_text,
    unsafe_steps, votable,
};
use althing_planner::name::{AgencyName, GroupName};
use althing_types::{Address, GroupId};
use serde::Serialize;

use super::model::{GroupState, NamespaceStatus};
use super::observation::Gap;

/// One decision that a group's committee can vote on, or has taken without this namespace.
///
/// If no node supplied the governance state, the proposal is taken from the Group's status. `proposal` is then `None`,
/// and the lists of voters are empty.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Approval {
    pub group: GroupName,
    pub group_id: GroupId,
    pub id: ProposalId,
    /// The proposal's title, if it has one that matches its changes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    /// The changes, which pass or fail together. The list is empty for a proposal that has passed.
    pub changes: Vec<ApprovalChange>,
    /// Whether the proposal has passed already, and only the manifests have yet to take it in.
    pub passed: bool,
    /// What the changes cause together, in words.
    pub effects: Vec<String>,
    /// The effects that a voter may not intend, in words.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub risks: Vec<String>,
    /// The reason why nobody should or can vote for the proposal. `vote` and the web console then refuse it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refusal: Option<String>,
    /// What a joining agency asks for beyond an equal share. `vote` then needs `--allow-more`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub excess: Option<String>,
    /// The total weight of the committee members that have voted for the proposal.
    pub votes: u64,
    pub needed: u64,
    /// The committee members that have voted for the proposal, earliest first. Each is given by its agency's name, or by
    /// its account if the name is unknown.
    pub voted: Vec<String>,
    /// The committee members that have not voted for the proposal, sorted by name.
    pub missing: Vec<String>,
    /// The sealers that a protocol upgrade still waits for, although it has enough votes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub awaited: Vec<AwaitedSealer>,
    /// The agency without a committee seat that has requested the proposal, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub asked_by: Option<AgencyName>,
    /// Whether a manifest in this namespace declares the proposal.
    pub declared: bool,
    /// The keys that would gain a right although no manifest in this namespace names them. `vote` and the web console
    /// refuse the proposal unless this list is empty.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unverified: Vec<UnverifiedKey>,
    /// The agency that the proposal claims to admit or to give a new key, if this namespace has yet to verify its keys. `vote --phrase` does
    /// that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub newcomer: Option<AgencyName>,
    /// The decision that the proposal's title claims. It has been checked only if `title` is set.
    #[serde(skip)]
    pub decision: Option<Decision>,
    #[serde(skip)]
    pub proposal: Option<Proposal>,
    /// How the changes affect what single agencies can do to the group. This is `None` if they change no sealer, seat or
    /// threshold, or if no node supplied the governance state.
    pub tolerance: Option<ToleranceChange>,
    /// This namespace's agencies that have a committee seat and have not voted for the proposal.
    /// [`super::AgencyState::may_sign`] says whether the user can act for such an agency.
    #[serde(skip)]
    pub may_vote: Vec<AgencyName>,
    /// This namespace's agencies that have voted for the proposal, and can therefore withdraw a vote.
    #[serde(skip)]
    pub may_withdraw: Vec<AgencyName>,
}

/// One change in an [`Approval`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ApprovalChange {
    /// What the change applies to: the name of a Node or Agency (or its nodeID or account, if the name is unknown), or
    /// the key of a setting.
    pub subject: String,
    /// The agency that owns the Node whose role would change. Voters must see it, because an agency can give its node
    /// a name that suggests another owner.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub owner: Option<String>,
    /// The current value that the change would replace, in the notation of the manifests.
    pub from: String,
    pub to: String,
    /// Whether the change is forced, so that it takes effect without the nodes' liveness attestations.
    pub force: bool,
    /// The change as the chain has it, or `None` if no node supplied the governance state.
    #[serde(skip)]
    pub request: Option<ChangeRequest>,
}

impl Approval {
    /// Returns whether a vote for the proposal, or with `withdraw` its withdrawal, must edit the manifests first. That is so for
    /// a decision or a list of several changes, unless the manifests agree with the vote already.
    pub const fn needs_adoption(&self, withdraw: bool) -> bool {
        (self.decision.is_some() || self.changes.len() > 1) && self.declared == withdraw
    }

    /// Returns an approval without changes and votes.
    fn empty(name: &GroupName, group: &GroupState, id: ProposalId) -> Self {
        Self {
            group: name.clone(),
            group_id: group.id,
            id,
            title: None,
            changes: vec![],
            passed: false,
            effects: vec![],
            risks: vec![],
            refusal: None,
            excess: None,
            votes: 0,
            needed: 0,
            voted: vec![],
            missing: vec![],
            awaited: vec![],
            asked_by: None,
            declared: false,
            unverified: vec![],
            newcomer: None,
            decision: None,
            proposal: None,
            tolerance: None,
            may_vote: vec![],
            may_withdraw: vec![],
        }
    }
}

/// The chain of one group, with what a namespace knows about it, for judging proposals.
pub(crate) struct Review<'a> {
    status: &'a NamespaceStatus,
    group: &'a GroupState,
    name: &'a GroupName,
    chain: &'a ChainView,
    /// The entries of the Group's `spec.agreed`.
    entries: Vec<Entry>,
    /// A gap for each entry that refers to something unknown, such as a node without a nodeID.
    pub(super) gaps: Vec<Gap>,
}

impl<'a> Review<'a> {
    /// Returns `None` if the group has no manifest, or if no node supplied its governance state.
    pub(crate) fn of(status: &'a NamespaceStatus, group: &'a GroupState) -> Option<Self> {
        let name = group.name.as_ref()?;
        let index = &status.index;
        let (entries, lacking) = entries(index.agreed.get(name), &index.nodes, &index.accounts);
        let gaps = lacking.into_iter().map(|why| Gap::Entry {
            group: name.clone(),
            why: why.to_string(),
        });
        let mut review = Self {
            status,
            group,
            name,
            chain: group.chain.as_ref()?,
            entries,
            gaps: gaps.collect(),
        };
        if review.has_seat_but_no_member() {
            review.gaps.push(Gap::Outside {
                group: name.clone(),
                why: cannot_vote_from_outside(review.chain.now.height),
            });
        }
        Some(review)
    }

    /// Returns whether an agency of the namespace has a seat, and none of the namespace's running nodes is a member.
    fn has_seat_but_no_member(&self) -> bool {
        let index = &self.status.index;
        let mut accounts = index.own.iter().filter_map(|agency| index.accounts.get(agency));
        let hosts = self.status.hosts(self.group.id).map(|(_, member)| member);
        let mut running = hosts.filter(|member| member.height.is_some()).peekable();
        accounts.any(|account| self.state().seats().contains_key(account))
            && running.peek().is_some()
            && running.all(|member| member.is_outside())
    }

    pub(crate) const fn state(&self) -> &'a Governance {
        &self.chain.governance
    }

    fn directory(&self) -> Directory<'a> {
        self.status.directory()
    }

    fn votable(&self) -> Vec<Votable> {
        let requests = self.status.index.asks.get(self.name).map_or(&[][..], Vec::as_slice);
        votable(self.state(), &self.entries, requests, self.directory())
    }

    /// Returns the proposals that are open to a vote, followed by the passed ones that the manifests have yet to take in.
    pub(crate) fn approvals(&self) -> Vec<Approval> {
        let mut open = self.votable();
        // The ledger of an agency that has left is out of date, so what is open in it may have passed long ago.
        if self.has_left() {
            open.retain(|it| it.is_declared);
        }
        // The same goes for an agency whose only node is new. It can still request roles for its nodes.
        if self.has_seat_but_no_member() {
            let own = &self.status.index.own;
            let is_request = |request: &ChangeRequest| match request {
                ChangeRequest::Role(node, _) => self.status.owners.of_node(node).is_some_and(|it| own.contains(it)),
                _ => false,
            };
            open.retain(|it| it.is_declared && it.proposal.requests().all(is_request));
        }
        let mut all: Vec<_> = open.iter().map(|it| self.approval(it)).collect();
        let mut latest = BTreeMap::new();
        for approval in self.state().passed_proposals().filter_map(|it| self.passed(&it.id)) {
            latest.insert(approval.decision.as_ref().map(|it| it.agency().clone()), approval);
        }
        all.extend(latest.into_values().filter(|approval| !approval.declared));
        all
    }

    /// Returns whether the namespace has agencies, and the group has frozen their accounts and removed their nodes.
    fn has_left(&self) -> bool {
        let state = self.state();
        let is_out = |agency: &AgencyName| {
            let account = replacement::acting_account(state, self.directory(), agency);
            let mut nodes = self.status.owners.nodes_of(agency.as_str());
            account.is_some_and(|it| state.frozen().contains(&it)) && nodes.all(|it| state.role(&it) == Role::Free)
        };
        let own = &self.status.index.own;
        !own.is_empty() && own.iter().all(is_out)
    }

    /// Returns the decision with this `id` if it has passed recently. `declared` says whether the manifests reflect it.
    pub(crate) fn passed(&self, id: &ProposalId) -> Option<Approval> {
        let passed = self.state().passed_proposals().find(|it| it.id == *id)?;
        let decision: Decision = passed.title.parse().ok()?;
        let is_behind = adopt::lags_behind(&self.entries, &decision, self.state(), self.directory());
        let is_replaced =
            |account| matches!(decision, Decision::ReplaceKey(_)) && self.state().frozen().contains(account);
        let is_unknown = self
            .status
            .index
            .accounts
            .get(decision.agency())
            .is_none_or(is_replaced);
        Some(Approval {
            title: Some(decision.to_string()),
            passed: true,
            declared: !is_behind,
            newcomer: (is_behind && is_unknown).then(|| decision.agency().clone()),
            decision: Some(decision),
            ..Approval::empty(self.name, self.group, *id)
        })
    }

    /// Describes `proposal`, whether or not anybody has opened it.
    pub(crate) fn proposal(&self, proposal: Proposal) -> Approval {
        let known = self.votable().into_iter().find(|it| it.proposal == proposal);
        self.approval(&known.unwrap_or_else(|| Votable::new(self.state(), proposal)))
    }

    fn approval(&self, votable: &Votable) -> Approval {
        let Votable { id, proposal, .. } = votable;
        let state = self.state();
        let index = &self.status.index;
        let names = index.names();
        let requests: Vec<_> = proposal.requests().collect();
        let seats = state.seats().keys();
        let mut voted: Vec<_> = seats.filter_map(|it| Some((it, state.vote_of(id, it)?))).collect();
        voted.sort_by_key(|(_, at)| at.height);
        let has_voted = |account: &Address| state.vote_of(id, account).is_some();
        let missing = state.seats().keys().filter(|account| !has_voted(account));
        let mut missing: Vec<_> = missing.map(|account| names.agency(account)).collect();
        missing.sort();
        let own = index.accounts.iter();
        let can_vote = !self.has_seat_but_no_member();
        let own = own.filter(|(agency, account)| can_vote && index.own.contains(*agency) && state.may_decide(account));
        let (may_withdraw, may_vote): (Vec<_>, Vec<_>) = own.partition(|(_, account)| has_voted(account));
        let unverified = requests
            .iter()
            .flat_map(|it| names.unverified(state, it, &self.entries));
        let decision = Decision::claimed_by(proposal);
        let checked = check_title(proposal, state, self.directory());
        let newcomer = match (&decision, &checked) {
            (Some(Decision::Admit(..)), Err(TitleError::Unverified(agency))) => Some(agency.clone()),
            (Some(Decision::ReplaceKey(_)), Err(TitleError::Unverified(agency))) if !index.own.contains(agency) => {
                Some(agency.clone())
            }
            _ => None,
        };
        let title_refusal = match &checked {
            Ok(Some(Decision::Leave(agency))) => self.unwilling(votable, agency),
            Ok(_) => None,
            Err(error) => newcomer.is_none().then(|| error.to_string()),
        };
        let chain_refusal = || Some(names.refusal(proposal, &state.check_proposal(proposal).err()?));
        let refusal = title_refusal
            .or_else(chain_refusal)
            .or_else(|| unsafe_steps(self.chain, proposal, &self.group.live, self.directory()));
        let effects = Effect::of(state, &requests);
        let manifests = self.status.manifests.as_ref();
        let bridges = manifests
            .map(|it| it.bridges_on(self.name.as_str()))
            .unwrap_or_default();
        let all: Vec<_> = proposal.requests().cloned().collect();
        // Until a new key is confirmed, the agency would seem to lose its seat to a stranger.
        let can_be_judged = newcomer.is_none() || !matches!(decision, Some(Decision::ReplaceKey(_)));
        let mut risks = if can_be_judged {
            self.risks(&requests, &effects)
        } else {
            vec![]
        };
        if let Some(decision) = decision.as_ref().filter(|_| refusal.is_none()) {
            risks.extend(self.doubt(votable, decision));
        }
        Approval {
            title: decision
                .as_ref()
                .filter(|_| checked.is_ok() && refusal.is_none())
                .map(ToString::to_string),
            changes: proposal.changes().iter().map(|it| self.change(it)).collect(),
            effects: effects.iter().map(|effect| effect.describe(names)).collect(),
            risks,
            refusal,
            excess: self.excess(votable),
            votes: state.weight_for(id),
            needed: state.required_weight(),
            voted: voted.iter().map(|(account, _)| names.agency(account)).collect(),
            missing,
            awaited: awaited_sealers(self.chain, requests[0], names).unwrap_or_default(),
            asked_by: votable.asked_by.clone(),
            declared: votable.is_declared,
            unverified: unverified.collect(),
            newcomer,
            decision,
            proposal: Some(proposal.clone()),
            tolerance: ToleranceChange::of(self.chain, &self.status.owners, &all, &bridges).filter(|_| can_be_judged),
            may_vote: may_vote.into_iter().map(|(agency, _)| agency.clone()).collect(),
            may_withdraw: may_withdraw.into_iter().map(|(agency, _)| agency.clone()).collect(),
            ..Approval::empty(self.name, self.group, *id)
        }
    }

    fn change(&self, change: &Change) -> ApprovalChange {
        let names = self.status.index.names();
        let request = &change.request;
        let subject = request.subject();
        let in_force = match (&subject, &self.group.genesis) {
            (Subject::Config(key), Some(genesis)) => {
                self.state().system_config(&SystemConfig::from(&**genesis)).text(key)
            }
            _ => None,
        };
        let owner = match &subject {
            Subject::Node(node) => self.status.owners.of_node(node),
            _ => None,
        };
        ApprovalChange {
            subject: names.subject(&subject),
            owner: owner.map(str::to_owned),
            from: in_force.unwrap_or_else(|| names.value(&self.state().replaced_value(request))),
            to: names.value(&request.to()),
            force: change.force,
            request: Some(request.clone()),
        }
    }

    /// Refuses a proposal that presents an expulsion as the wish of `agency`.
    fn unwilling(&self, votable: &Votable, agency: &AgencyName) -> Option<String> {
        let index = &self.status.index;
        let account = replacement::acting_account(self.state(), self.directory(), agency)?;
        let has_voted = self.state().vote_of(&votable.id, &account).is_some();
        let is_willing = has_voted || votable.asked_by.as_ref() == Some(agency) || index.own.contains(agency);
        (!is_willing).then(|| {
            format!("the title says that {agency} leaves, but {agency} has neither voted nor asked for that; to remove it anyway, use expel")
        })
    }

    /// Returns a warning if `votable` matches its title, and may still not be what `decision` suggests.
    fn doubt(&self, votable: &Votable, decision: &Decision) -> Option<String> {
        let state = self.state();
        let index = &self.status.index;
        let agency = decision.agency();
        let account = replacement::acting_account(state, self.directory(), agency);
        match decision {
            Decision::Expel(_) => votable.proposal.requests().find_map(|request| match request {
                ChangeRequest::Frozen(frozen, true) if Some(*frozen) != account => Some(format!(
                    "the title is unverified: no manifest here says that {frozen} is the account of {agency}"
                )),
                _ => None,
            }),
            Decision::Leave(_) => {
                let is_foreign = !votable.is_declared && state.weight_for(&votable.id) > 0;
                let has_voted = state.vote_of(&votable.id, &account?).is_some();
                (index.own.contains(agency) && is_foreign && !has_voted).then(|| {
                    format!("another member has proposed this; your manifests do not say that {agency} leaves")
                })
            }
            Decision::Admit(..) => {
                let is_rival = |other: &Proposal| {
                    let claimed = Decision::claimed_by(other);
                    matches!(&claimed, Some(it @ Decision::Admit(name, _)) if name == agency && it != decision)
                };
                let has_rival = state.proposals().any(|open| is_rival(&open.proposal));
                has_rival.then(|| {
                    format!("another proposal admits {agency} in the other role; ask it which one it was invited for")
                })
            }
            Decision::ReplaceKey(_) => None,
        }
    }

    fn risks(&self, requests: &[&ChangeRequest], effects: &[Effect]) -> Vec<String> {
        let mut risks = Vec::from_iter(tolerance_risk(effects));
        let before = partial_members(self.state(), &[], self.directory());
        let after = partial_members(self.state(), requests, self.directory()).into_iter();
        let new = after.filter(|member| before.iter().all(|it| it.agency != member.agency));
        risks.extend(new.map(|member| format!("afterwards {}", member.description)));
        risks
    }

    /// Describes what a proposal gives a joining or requesting agency beyond the share of this namespace.
    fn excess(&self, votable: &Votable) -> Option<String> {
        let decision = Decision::claimed_by(&votable.proposal).filter(|it| matches!(it, Decision::Admit(..)));
        let agency = decision.as_ref().map(Decision::agency).or(votable.asked_by.as_ref())?;
        let mut nodes = 0;
        let mut weight = 0;
        for request in votable.proposal.requests() {
            match request {
                ChangeRequest::Role(node, role) if *role > self.state().role(node) => nodes += 1,
                ChangeRequest::Weight(_, requested) => weight = *requested,
                _ => {}
            }
        }
        let own = self.status.index.own.iter();
        let own_nodes = own.flat_map(|it| self.status.owners.nodes_of(it.as_str())).count();
        (nodes > own_nodes.max(1) || weight > 1).then(|| {
            format!("{agency} asks for {nodes} nodes and a seat of weight {weight}: more nodes than you have, or more weight than 1")
        })
    }
}

/// Returns a warning if one of `effects` lowers the group's fault tolerance.
fn tolerance_risk(effects: &[Effect]) -> Option<String> {
    let is_lowered = effects.iter().any(Effect::lowers_tolerance);
    is_lowered.then(|| "the group will tolerate fewer failed sealers afterwards".to_owned())
}

/// Returns the open proposals among the `changes` of a Group's status, for a group whose state no node has supplied.
pub(super) fn recorded(status: &NamespaceStatus, group: &GroupState, changes: &[governance::Change]) -> Vec<Approval> {
    let role = |text: &str| {
        let mut roles = [Role::Sealer, Role::Observer, Role::Free].into_iter();
        roles.find(|role| role_text(*role) == text)
    };
    let describe = |change: &governance::Change| {
        let node = role(&change.to).and_then(|_| status.index.nodes.get(change.subject.as_str()));
        ApprovalChange {
            subject: change.subject.clone(),
            owner: node.and_then(|id| status.owners.of_node(id)).map(str::to_owned),
            from: change.from.clone(),
            to: change.to.clone(),
            force: false,
            request: None,
        }
    };
    let proposals = changes.chunk_by(|one, next| one.id == next.id).filter_map(|changes| {
        let first = changes.first()?;
        if !matches!(first.stage, Stage::Voting | Stage::Asked | Stage::AwaitingApproval) {
            return None;
        }
        let roles: Vec<_> = changes
            .iter()
            .filter_map(|it| role(&it.from).zip(role(&it.to)))
            .collect();
        let added = roles.iter().filter(|(_, to)| *to == Role::Sealer).count();
        let removed = roles.iter().filter(|(from, _)| *from == Role::Sealer).count();
        let now = group.sealers.len();
        let protocol = group.protocol.filter(|_| !roles.is_empty());
        let effect =
            protocol.map(|kind| Effect::of_sealers(now, (now + added).saturating_sub(removed), kind.fault_model()));
        Some(Approval {
            title: first.title.clone(),
            changes: changes.iter().map(describe).collect(),
            effects: effect.iter().map(|it| it.describe(status.index.names())).collect(),
            risks: Vec::from_iter(tolerance_risk(effect.as_slice())),
            votes: first.votes,
            needed: first.needed,
            declared: first.stage == Stage::AwaitingApproval,
            ..Approval::empty(group.name.as_ref()?, group, first.id.parse().ok()?)
        })
    });
    proposals.collect()
}
