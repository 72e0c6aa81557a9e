//! The decisions that a consortium takes about a whole agency, and the lists of changes that carry them out.
//!
//! A decision is the title of its proposal. Anybody with a seat can give any list any title, so [`check_title`] accepts
//! only the titles of decisions, and only for the list that the decision requires (ADR 0126).

use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

use althing_governance::{ChangeRequest, Governance, Proposal, ProposalError, Role};
use althing_types::permissions::{Grantee, Grantees, Permission, PermissionError};
use althing_types::{Address, NodeId};
use serde::{Deserialize, Serialize};

use super::names::account_of;
use super::owners::Owners;
use super::{Names, replacement};
use crate::name::AgencyName;

/// The voting weight of a new member's seat.
const FIRST_WEIGHT: u32 = 1;

/// The part that an agency is admitted to play in a group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AgencyRole {
    /// Its nodes are sealers, it has a seat, and it has the permissions that the other members have.
    #[default]
    Member,
    /// Its nodes are observers, it has no seat, and it may only read.
    Observer,
}

impl AgencyRole {
    /// Returns the role of the agency's nodes.
    pub const fn of_nodes(self) -> Role {
        match self {
            Self::Member => Role::Sealer,
            Self::Observer => Role::Observer,
        }
    }

    /// Returns "a member" or "an observer".
    pub const fn with_article(self) -> &'static str {
        match self {
            Self::Member => "a member",
            Self::Observer => "an observer",
        }
    }
}

/// A decision about one agency in one group. `Display` and `FromStr` convert it to and from a proposal's title.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decision {
    Admit(AgencyName, AgencyRole),
    /// The agency loses its nodes, its seat and its permissions, and its governance account is frozen.
    Expel(AgencyName),
    /// The same as an expulsion, at the agency's own request.
    Leave(AgencyName),
    /// The agency's seat and rights move to its new governance account.
    ReplaceKey(AgencyName),
}

/// What a namespace knows about the keys on a chain: their names, and the agencies that own them.
#[derive(Clone, Copy, Debug)]
pub struct Directory<'a> {
    pub names: Names<'a>,
    pub owners: &'a Owners,
}

/// The reason why no proposal can be made for a decision.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecisionError {
    #[error("no manifest here names the agency {0}")]
    UnknownAgency(AgencyName),
    #[error("the group is already as the decision would make it")]
    NothingToChange,
    #[error("a permission would get too long: {0}")]
    Permission(#[from] PermissionError),
    #[error(transparent)]
    Proposal(#[from] ProposalError),
}

/// The reason why a proposal's title cannot be believed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TitleError {
    #[error(
        "the title {0:?} names no decision, so it cannot be checked against the list; propose the list without a title"
    )]
    Unknown(String),
    /// The title may be true, but the voter must first verify the keys of this agency.
    #[error("the title cannot be checked until you have verified the keys of {0}")]
    Unverified(AgencyName),
    #[error(
        "{0} has a new governance key that you have not confirmed. Confirm it as the command approvals shows, or, to expel {0}, vote \
         for the proposal of a member that has"
    )]
    UnconfirmedKey(AgencyName),
    #[error("the title {0:?} misdescribes the list, which skips the liveness attestations; propose it without force")]
    Forced(String),
    #[error("the title {title:?} misdescribes the list, because {agency} is a member already")]
    AlreadyMember { title: String, agency: AgencyName },
    #[error("the title {title:?} misdescribes the list, which also says that {change}")]
    Surplus { title: String, change: String },
    #[error("the title {title:?} misdescribes the list, which does not say that {change}")]
    Missing { title: String, change: String },
    #[error("the title {title:?} misdescribes the list, which gives no node of {agency} that role")]
    NoNode { title: String, agency: AgencyName },
}

impl Decision {
    /// Returns the agency that the decision is about.
    pub const fn agency(&self) -> &AgencyName {
        let (Self::Admit(agency, _) | Self::Expel(agency) | Self::Leave(agency) | Self::ReplaceKey(agency)) = self;
        agency
    }

    /// Returns the decision that the title of `proposal` claims, without checking it.
    pub fn claimed_by(proposal: &Proposal) -> Option<Self> {
        proposal.title().parse().ok()
    }

    /// Builds the proposal that carries out the decision in `state`. The same inputs give the same id to every member.
    ///
    /// For an admission, `nodes` are the nodes that join. For a removal, they are nodes without a known owner that are
    /// removed together with those of the agency.
    ///
    /// # Errors
    ///
    /// Fails if the agency is unknown, if nothing would change, or if the list would exceed a limit.
    pub fn proposal(
        &self,
        state: &Governance,
        directory: Directory<'_>,
        nodes: &BTreeSet<NodeId>,
    ) -> Result<Proposal, DecisionError> {
        let account = directory.names.accounts.get(self.agency());
        let account = account.ok_or_else(|| DecisionError::UnknownAgency(self.agency().clone()))?;
        let requests = self.requests(state, directory, *account, nodes)?;
        if requests.is_empty() {
            return Err(DecisionError::NothingToChange);
        }
        let changes = requests.into_iter().map(|request| state.next_change(request));
        Ok(Proposal::new(self.to_string(), changes.collect())?)
    }

    /// Returns the changes that the decision requires and that are not in force yet.
    fn requests(
        &self,
        state: &Governance,
        directory: Directory<'_>,
        account: Address,
        nodes: &BTreeSet<NodeId>,
    ) -> Result<Vec<ChangeRequest>, PermissionError> {
        let agency = self.agency();
        let mut requests = match self {
            Self::Admit(_, role) => admission(state, account, *role, nodes)?,
            Self::Expel(_) | Self::Leave(_) => {
                let own = directory.owners.nodes_of(agency.as_str());
                // Members that have confirmed a new key and members that have not must arrive at the same list.
                let account = replacement::waiting_account(state, directory, agency).unwrap_or(account);
                removal(state, account, &own.chain(nodes.iter().copied()).collect())?
            }
            Self::ReplaceKey(_) => replacement::requests(state, directory.owners.former_accounts(agency), account)?,
        };
        requests.retain(|request| !state.is_in_force(request));
        Ok(requests)
    }
}

fn admission(
    state: &Governance,
    account: Address,
    role: AgencyRole,
    nodes: &BTreeSet<NodeId>,
) -> Result<Vec<ChangeRequest>, PermissionError> {
    let roles = nodes.iter().map(|node| ChangeRequest::Role(*node, role.of_nodes()));
    let mut requests: Vec<_> = roles.collect();
    // An agency that returns was frozen when it left.
    requests.push(ChangeRequest::Frozen(account, false));
    if state.seats().is_empty() {
        return Ok(requests);
    }
    let mut grants = vec![(Permission::Read, Grantee::Agency(account))];
    if role == AgencyRole::Member {
        if !state.seats().contains_key(&account) {
            requests.push(ChangeRequest::Weight(account, FIRST_WEIGHT));
        }
        let usual = [Permission::Send, Permission::Deploy].into_iter();
        let usual = usual.filter(|permission| is_usual_for_members(state, *permission));
        grants.extend(usual.map(|permission| (permission, Grantee::Administrator(account))));
    }
    for (permission, grantee) in grants {
        let current = state.permissions().get(permission);
        if !current.is_open() {
            let entries = current.entries().iter().cloned().chain([grantee]);
            requests.push(ChangeRequest::Permission(permission, Grantees::new(entries)?));
        }
    }
    Ok(requests)
}

/// Returns whether at least half of the seats administer `permission`. A new member gets no right that the present ones
/// have denied themselves.
fn is_usual_for_members(state: &Governance, permission: Permission) -> bool {
    let entries = state.permissions().get(permission).entries();
    let seats = state.seats().keys();
    let holders = seats.filter(|account| entries.contains(&Grantee::Administrator(**account)));
    2 * holders.count() >= state.seats().len()
}

/// Returns the changes that take everything from the agency with this `account`. They are empty if it has nothing.
fn removal(
    state: &Governance,
    account: Address,
    nodes: &BTreeSet<NodeId>,
) -> Result<Vec<ChangeRequest>, PermissionError> {
    let roles = nodes.iter().map(|node| ChangeRequest::Role(*node, Role::Free));
    let mut requests: Vec<_> = roles.collect();
    requests.push(ChangeRequest::Weight(account, 0));
    requests.push(ChangeRequest::Operator(account, false));
    for permission in Permission::ALL {
        let entries = state.permissions().get(permission).entries().iter();
        let others = entries.filter(|entry| account_of(entry) != Some(&account));
        requests.push(ChangeRequest::Permission(permission, Grantees::new(others.cloned())?));
    }
    requests.retain(|request| !state.is_in_force(request));
    // Freezing ends the account's rights on all contracts and tables. A list of those rights would not do, because the
    // agency could keep making it out of date: a manager changes them without a vote.
    if !requests.is_empty() {
        requests.push(ChangeRequest::Frozen(account, true));
    }
    Ok(requests)
}

/// Checks that the changes of `proposal` are exactly those that its title requires in `state`. Returns the decision, or
/// `None` if the proposal has no title.
///
/// # Errors
///
/// Fails if the title is not that of a decision, is about an unknown agency, or does not match the list. With or without
/// a title, fails if the list would restore an account that still has an agency's name here, although it has been replaced.
pub fn check_title(
    proposal: &Proposal,
    state: &Governance,
    directory: Directory<'_>,
) -> Result<Option<Decision>, TitleError> {
    let mut restored = proposal.requests().filter_map(|request| match request {
        ChangeRequest::Frozen(account, false) | ChangeRequest::Weight(account, 1..) => {
            directory.names.agency_name(account)
        }
        _ => None,
    });
    if let Some(agency) = restored.find(|it| replacement::is_replaced(state, directory, it)) {
        return Err(TitleError::UnconfirmedKey(agency.clone()));
    }
    if proposal.title().is_empty() {
        return Ok(None);
    }
    let title = || proposal.title().to_owned();
    let decision: Decision = proposal.title().parse()?;
    let agency = decision.agency();
    check_agency(proposal, &decision, state, directory)?;
    let listed = proposal.requests().filter_map(|request| match request {
        ChangeRequest::Role(node, _) => Some((*node, directory.owners.of_node(node))),
        _ => None,
    });
    let mut nodes = BTreeSet::new();
    for (node, owner) in listed {
        match (&decision, owner) {
            (Decision::Admit(..), None) => return Err(TitleError::Unverified(agency.clone())),
            (Decision::Admit(..), Some(owner)) if owner == agency.as_str() => drop(nodes.insert(node)),
            // An agency could otherwise keep a node by no longer publishing it. Voters see that its owner is unknown.
            (Decision::Expel(_) | Decision::Leave(_), None) => drop(nodes.insert(node)),
            _ => {}
        }
    }
    // Taking rights away needs no verified key, so a member that has never verified an agency can still expel it.
    // That an unknown agency wants to leave cannot be checked.
    let stranger = proposal.requests().find_map(|request| match (&decision, request) {
        (Decision::Expel(_), ChangeRequest::Frozen(account, true)) => {
            (!directory.owners.accounts.contains_key(account)).then_some(account)
        }
        _ => None,
    });
    let account = if replacement::is_unconfirmed(state, directory, agency) {
        // An agency could otherwise prevent its expulsion by keeping the phrase of a new key from one voter.
        stranger.ok_or_else(|| TitleError::UnconfirmedKey(agency.clone()))?
    } else {
        let known = directory.names.accounts.get(agency).or(stranger);
        known.ok_or_else(|| TitleError::Unverified(agency.clone()))?
    };
    let required = decision
        .requests(state, directory, *account, &nodes)
        .unwrap_or_default();
    if let Some(surplus) = proposal.requests().find(|request| !required.contains(request)) {
        let change = directory.names.request(surplus);
        return Err(TitleError::Surplus { title: title(), change });
    }
    let is_listed = |request: &&ChangeRequest| proposal.requests().any(|listed| listed == *request);
    if let Some(missing) = required.iter().find(|request| !is_listed(request)) {
        let change = directory.names.request(missing);
        return Err(TitleError::Missing { title: title(), change });
    }
    if let Decision::Admit(_, role) = &decision {
        let after = state.after(proposal.requests());
        let mut own = directory.owners.nodes_of(agency.as_str());
        if !own.any(|node| after.role(&node) == role.of_nodes()) {
            let agency = agency.clone();
            return Err(TitleError::NoNode { title: title(), agency });
        }
    }
    Ok(Some(decision))
}

/// Checks that `decision`, which is the title of `proposal`, can be taken about its agency at all.
fn check_agency(
    proposal: &Proposal,
    decision: &Decision,
    state: &Governance,
    directory: Directory<'_>,
) -> Result<(), TitleError> {
    let title = proposal.title().to_owned();
    let agency = decision.agency().clone();
    if proposal.is_forced() {
        return Err(TitleError::Forced(title));
    }
    match decision {
        Decision::ReplaceKey(_) => {
            let confirmed = decision.proposal(state, directory, &BTreeSet::new());
            let is_announced = || replacement::announced(state, directory, &agency).contains(proposal);
            if confirmed.as_ref() != Ok(proposal) && (confirmed.is_err() || is_announced()) {
                return Err(TitleError::Unverified(agency));
            }
            Ok(())
        }
        Decision::Admit(_, AgencyRole::Observer) if is_member(state, directory, &agency) => {
            Err(TitleError::AlreadyMember { title, agency })
        }
        _ => Ok(()),
    }
}

/// Returns whether `agency` has a seat, or a node that is a sealer or is approved to become one.
fn is_member(state: &Governance, directory: Directory<'_>, agency: &AgencyName) -> bool {
    let account = replacement::acting_account(state, directory, agency);
    let mut nodes = directory.owners.nodes_of(agency.as_str());
    account.is_some_and(|it| state.seats().contains_key(&it))
        || nodes.any(|it| state.is_in_force(&ChangeRequest::Role(it, Role::Sealer)))
}

impl fmt::Display for Decision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Admit(agency, role) => write!(f, "admit {agency} as {}", role.with_article()),
            Self::Expel(agency) => write!(f, "expel {agency}"),
            Self::Leave(agency) => write!(f, "{agency} leaves"),
            Self::ReplaceKey(agency) => write!(f, "replace the governance key of {agency}"),
        }
    }
}

impl FromStr for Decision {
    type Err = TitleError;

    fn from_str(title: &str) -> Result<Self, TitleError> {
        let unknown = || TitleError::Unknown(title.to_owned());
        let name = |text: &str| AgencyName::new(text).map_err(|_| unknown());
        match *title.split(' ').collect::<Vec<_>>() {
            ["admit", agency, "as", "a", "member"] => Ok(Self::Admit(name(agency)?, AgencyRole::Member)),
            ["admit", agency, "as", "an", "observer"] => Ok(Self::Admit(name(agency)?, AgencyRole::Observer)),
            // An agency with either name would make the other form ambiguous.
            ["expel", "leaves"] => Err(unknown()),
            ["expel", agency] => Ok(Self::Expel(name(agency)?)),
            [agency, "leaves"] => Ok(Self::Leave(name(agency)?)),
            ["replace", "the", "governance", "key", "of", agency] => Ok(Self::ReplaceKey(name(agency)?)),
            _ => Err(unknown()),
        }
    }
}
