//! Lists the governance changes that are open to a vote, with their votes and effects. This module performs no I/O.

use althing_governance::{Ballot, BlockTime, ChangeId, ChangeRequest, Role, Subject, SystemConfig};
use althing_planner::governance::tolerance::{Owners, ToleranceChange};
use althing_planner::governance::{
    AwaitedSealer, ChainView, Change, Effect, OpenChange, Stage, UnverifiedKey, awaited_sealers, entries, open,
    role_text,
};
use althing_planner::health::status::ObjectRef;
use althing_planner::name::{AgencyName, GroupName};
use althing_types::{Address, GroupId};
use serde::Serialize;

use super::model::GroupState;
use super::observation::{Gap, Observation};

/// A change to a group that its committee can vote on.
///
/// If no node supplied the governance state, the change is taken from the Group's status. `ballot` is then `None`, and
/// the lists of voters are empty.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Approval {
    pub group: GroupName,
    pub group_id: GroupId,
    pub id: ChangeId,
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
    /// Whether the change is forced, so that it takes effect without the nodes' signed statements that they are running
    /// and in sync.
    pub force: bool,
    /// The total weight of the committee members that have voted for the change.
    pub votes: u64,
    pub needed: u64,
    /// The committee members that have voted for the change, earliest first. Each is given by its agency's name, or by
    /// its account if the name is unknown.
    pub voted: Vec<String>,
    /// The height and time of the block that recorded each vote, in the same order as `voted`.
    #[serde(skip)]
    pub voted_at: Vec<BlockTime>,
    pub missing: Vec<String>,
    /// The sealers that a protocol upgrade still waits for, although it has enough votes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub awaited: Vec<AwaitedSealer>,
    /// The agencies that have requested the change but have no committee seat.
    pub asked_by: Vec<String>,
    /// Whether a manifest in this namespace declares the change.
    pub declared: bool,
    /// The keys that would gain a right although no manifest in this namespace names them. `vote` and the web console
    /// refuse the change unless this list is empty.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unverified: Vec<UnverifiedKey>,
    /// The description of `effect`, with agencies shown by name.
    #[serde(rename = "effect")]
    pub effect_text: Option<String>,
    #[serde(skip)]
    pub effect: Option<Effect>,
    #[serde(skip)]
    pub ballot: Option<Ballot>,
    /// How the change affects what single agencies can do to the group. This is `None` if it changes no sealer, seat
    /// or threshold, or if no node supplied the governance state.
    pub tolerance: Option<ToleranceChange>,
    /// This namespace's agencies that have a committee seat and have not voted for the change.
    /// [`super::AgencyState::may_sign`] says whether the user can act for such an agency.
    #[serde(skip)]
    pub may_vote: Vec<AgencyName>,
    /// This namespace's agencies that have voted for the change, and can therefore withdraw a vote.
    #[serde(skip)]
    pub may_withdraw: Vec<AgencyName>,
}

/// Returns the changes that are open to a vote in `group`. Changes in the manifests that refer to something unknown,
/// such as a node without a nodeID, are reported in `gaps`.
pub(super) fn of_group(
    observation: &Observation,
    owners: &Owners,
    group: &GroupState,
    gaps: &mut Vec<Gap>,
) -> Vec<Approval> {
    let Some(name) = &group.name else { return vec![] };
    let Some(view) = &group.chain else {
        // On a machine, the recorded status dates from the last `up` and may be outdated, so it is not used.
        if observation.platform != super::Platform::Cluster {
            return vec![];
        }
        let status = observation.status(&ObjectRef::Group(name.clone()));
        let changes = status.iter().flat_map(|status| &status.details.changes);
        return changes
            .filter_map(|change| recorded(observation, owners, name, group, change))
            .collect();
    };
    let index = &observation.index;
    let (declared, lacking) = entries(index.agreed.get(name), &index.nodes, &index.accounts);
    gaps.extend(lacking.into_iter().map(|why| Gap::Entry {
        group: name.clone(),
        why: why.to_string(),
    }));
    let asks = || index.asks.get(name).into_iter().flatten();
    let all: Vec<_> = declared.iter().chain(asks().map(|ask| &ask.entry)).cloned().collect();
    let declared_requests: Vec<_> = declared.iter().map(|entry| entry.request.clone()).collect();
    let manifests = observation.manifests.as_ref();
    let bridges = manifests.map(|it| it.bridges_on(name.as_str())).unwrap_or_default();
    let described = open(view, &all).into_iter().map(|change| {
        let is_it = |entry: &althing_planner::governance::Entry| {
            entry.request == change.ballot.request && entry.number_on(&view.governance) == change.ballot.number
        };
        let askers = asks().filter(|ask| is_it(&ask.entry));
        let owner = match &change.ballot.request {
            ChangeRequest::Role(node, _) => owners.of_node(node),
            _ => None,
        };
        Approval {
            owner: owner.map(str::to_owned),
            asked_by: askers.map(|ask| ask.agency.to_string()).collect(),
            declared: declared.iter().any(is_it),
            unverified: index
                .names()
                .unverified(&view.governance, &change.ballot.request, &declared_requests),
            tolerance: ToleranceChange::of(view, owners, std::slice::from_ref(&change.ballot.request), &bridges),
            ..on_chain(observation, (name, group), view, &change)
        }
    });
    described.collect()
}

fn on_chain(
    observation: &Observation,
    (name, group): (&GroupName, &GroupState),
    view: &ChainView,
    change: &OpenChange,
) -> Approval {
    let index = &observation.index;
    let governance = &view.governance;
    let ballot = &change.ballot;
    let subject = ballot.request.subject();
    let to = ballot.request.to();
    let names = index.names();
    let has_voted = |account: &&Address| governance.has_voted(account, ballot);
    let (voted, missing): (Vec<_>, Vec<_>) = governance.seats().keys().partition(has_voted);
    let with_time = |account| Some((account, governance.vote_of(&subject, account)?.at));
    let mut voted: Vec<_> = voted.into_iter().filter_map(with_time).collect();
    voted.sort_by_key(|(_, at)| at.height);
    let own = index.accounts.iter();
    let own = own.filter(|(agency, account)| index.own.contains(*agency) && governance.may_decide(account));
    let (may_withdraw, may_vote): (Vec<_>, Vec<_>) = own.partition(|(_, account)| has_voted(account));
    let in_force = match (&subject, &group.genesis) {
        (Subject::Config(key), Some(genesis)) => governance.system_config(&SystemConfig::from(&**genesis)).text(key),
        _ => None,
    };
    Approval {
        group: name.clone(),
        group_id: group.id,
        id: change.id,
        subject: names.subject(&subject),
        owner: None,
        from: in_force.unwrap_or_else(|| names.value(&governance.value(&subject))),
        to: names.value(&to),
        force: ballot.force,
        votes: governance.tally(&subject, &to, ballot.force).0,
        needed: governance.required_weight(),
        voted: voted.iter().map(|(account, _)| names.agency(account)).collect(),
        voted_at: voted.iter().map(|(_, at)| *at).collect(),
        missing: missing.into_iter().map(|account| names.agency(account)).collect(),
        awaited: awaited_sealers(view, &ballot.request, names).unwrap_or_default(),
        asked_by: vec![],
        declared: false,
        unverified: vec![],
        effect_text: Some(change.effect.describe(names)),
        effect: Some(change.effect.clone()),
        ballot: Some(ballot.clone()),
        tolerance: None,
        may_vote: may_vote.into_iter().map(|(agency, _)| agency.clone()).collect(),
        may_withdraw: may_withdraw.into_iter().map(|(agency, _)| agency.clone()).collect(),
    }
}

fn recorded(
    observation: &Observation,
    owners: &Owners,
    name: &GroupName,
    group: &GroupState,
    change: &Change,
) -> Option<Approval> {
    if !matches!(change.stage, Stage::Voting | Stage::Asked | Stage::AwaitingApproval) {
        return None;
    }
    let role = |text: &str| {
        let mut roles = [Role::Sealer, Role::Observer, Role::Free].into_iter();
        roles.find(|role| role_text(*role) == text)
    };
    let roles = role(&change.from).zip(role(&change.to)).zip(group.protocol);
    let effect = roles.map(|((from, to), kind)| Effect::of_role(group.sealers.len(), from, to, kind.fault_model()));
    let node = role(&change.to).and_then(|_| observation.index.nodes.get(change.subject.as_str()));
    Some(Approval {
        group: name.clone(),
        group_id: group.id,
        id: change.id.parse().ok()?,
        subject: change.subject.clone(),
        owner: node.and_then(|id| owners.of_node(id)).map(str::to_owned),
        from: change.from.clone(),
        to: change.to.clone(),
        force: false,
        votes: change.votes,
        needed: change.needed,
        voted: vec![],
        voted_at: vec![],
        missing: vec![],
        awaited: vec![],
        asked_by: vec![],
        declared: change.stage == Stage::AwaitingApproval,
        unverified: vec![],
        effect_text: effect.as_ref().map(|it| it.describe(observation.index.names())),
        effect,
        ballot: None,
        tolerance: None,
        may_vote: vec![],
        may_withdraw: vec![],
    })
}
