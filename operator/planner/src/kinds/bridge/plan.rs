//! Plans a key for each local agency that signs for a bridge, and the configuration of the agent process that uses the
//! key.

use std::collections::{BTreeMap, BTreeSet};

use althing_bridge_types::{Chain, ClientTls, Config, Endpoints, Finality, Sides, Timing};
use althing_crds::v1alpha1::{AgencyTolerance, BridgeSignerStatus};
use althing_types::Address;
use althing_types::genesis::Cryptography;

use super::ValidatedBridge;
use crate::governance::tolerance::{Owners, bridge_hazards, caveats, describe_powers};
use crate::health::status::{ObjectRef, Reason};
use crate::kinds::group::PlannedGroup;
use crate::kinds::key::{self, KeyEvidence};
use crate::kinds::{Context, Outcome, PlanError, own_nodes};
use crate::name::{AgencyName, AgentName, BridgeName, GroupName, NodeName};
use crate::plan::agent::{Agent, KEY_FILE, URLS_FILE, token_file};
use crate::plan::{Identity, KeyOrder, KeyState, RpcSecurity, UserSecret};
use crate::sdk;

/// The result of planning a bridge whose group and agencies all exist.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlannedBridge {
    pub bridge: ValidatedBridge,
    /// The known account of each signer.
    pub accounts: BTreeMap<AgencyName, Address>,
    pub own: BTreeMap<AgencyName, OwnSigner>,
    /// Why a group has become unsafe for the deployed bridge, if it has. The agents see that themselves, and pause it.
    pub hazard: Option<PlanError>,
}

/// The planned bridge agent of a local signer, or the reason why it cannot be planned. A failure does not
/// affect other agents.
pub type OwnSigner = Outcome<Agent>;

/// The planning results for the groups that a bridge refers to.
#[derive(Clone, Copy)]
pub struct BridgeDependencies<'a> {
    pub groups: &'a BTreeMap<GroupName, Outcome<PlannedGroup>>,
    /// Whether a node takes part in a group.
    pub takes_part: &'a dyn Fn(&NodeName, &GroupName) -> bool,
    /// What each agency can do to a group alone, or `None` if that is not known.
    pub tolerance: &'a dyn Fn(&GroupName) -> Option<AgencyTolerance>,
    pub owners: &'a Owners,
}

/// Lists the local agents in a Bridge's `status.signers`, each with the unparsed text of its account.
pub fn recorded_agents<'a>(
    bridge: &'a BridgeName,
    signers: &'a [BridgeSignerStatus],
) -> impl Iterator<Item = (AgentName, &'a String)> {
    let own = signers.iter().filter(|it| it.reason.is_some());
    own.filter_map(|it| {
        Some((
            AgentName::new(bridge.clone(), AgencyName::new(&*it.agency).ok()?),
            &it.account,
        ))
    })
}

/// Plans the agents of one bridge, and adds their missing keys to `orders`.
///
/// # Errors
///
/// Fails if a Group or Agency that the bridge names is unavailable, or if the chain ids or the signers' accounts
/// conflict. Also fails for a bridge that is not deployed yet if one agency controls its group.
pub fn plan(
    ctx: &Context<'_>,
    bridge: ValidatedBridge,
    known: &BridgeDependencies<'_>,
    orders: &mut Vec<KeyOrder>,
) -> Outcome<PlannedBridge> {
    let home = group(ctx, &bridge.group, known)?;
    let foreign_id = bridge.foreign_chain_id;
    if foreign_id == home.genesis.genesis.evm_chain_id {
        let accepted = format!("another chain id than that of Group {}", bridge.group);
        return Err(PlanError::field(
            "spec.foreign",
            format!("the chain id {foreign_id}"),
            &accepted,
        ));
    }
    let hazard = (known.tolerance)(&bridge.group).and_then(|it| group_hazard(&bridge.group, &it));
    let recorded = recorded(ctx, &bridge.name);
    let hazard = match hazard {
        // A Bridge that already has keys is planned further, so that the agents of contracts that were given up are removed.
        Some(why) if bridge.contracts.is_none() && recorded.is_empty() => {
            return Err(PlanError::stalled(Reason::UnsafeGroup, why));
        }
        Some(why) if bridge.contracts.is_none() => Some(PlanError::stalled(Reason::UnsafeGroup, why)),
        why => why.map(|why| {
            let pause = "the bridge must pause, which its agents do if enough of them run";
            PlanError::stalled(
                Reason::UnsafeGroup,
                format!("{pause} (otherwise see docs/add-ons/bridge-emergency.md): {why}"),
            )
        }),
    };
    let mut accounts = BTreeMap::new();
    let mut keys = BTreeMap::new();
    for (agency, given) in bridge.signers.clone() {
        if !ctx.manifests.agencies.contains_key(&agency) {
            return Err(PlanError::missing(
                "spec.signers",
                "Agency",
                agency.as_str(),
                ctx.manifests.agencies.keys(),
            ));
        }
        let mut account = given;
        if is_own(ctx, &agency) {
            let recorded = recorded.get(&agency).copied();
            let key = own_account(
                ctx,
                AgentName::new(bridge.name.clone(), agency.clone()),
                (given, recorded),
                orders,
            )?;
            // The recorded account must not stand in for a key that is being replaced, because it may be the stolen one.
            account = key.clone().ok().or(given);
            keys.insert(agency.clone(), key);
        }
        accounts.extend(account.map(|account| (agency, account)));
    }
    check_distinct(&accounts, &bridge.owners, &known.owners.known().seats)?;
    let planner = Planner {
        ctx,
        known,
        bridge: &bridge,
        accounts: &accounts,
        home,
    };
    let own = keys.into_iter().map(|(agency, key)| {
        let agent = key.and_then(|_| planner.agent(&agency));
        (agency, agent)
    });
    let own = own.collect();
    Ok(PlannedBridge {
        bridge,
        accounts,
        own,
        hazard,
    })
}

/// Explains why the group `name` is unsafe for a bridge, and what to do. Returns `None` if it is safe.
pub fn group_hazard(name: &GroupName, tolerance: &AgencyTolerance) -> Option<String> {
    let hazards = bridge_hazards(tolerance);
    let clauses = [vec![describe_powers(&hazards)], caveats(tolerance)].concat();
    (!hazards.is_empty()).then(|| {
        format!(
            "in Group {name}, {}, and could thereby take or freeze tokens. A bridge needs PBFT or Aura, not Raft, with less than a third \
             of the sealers at each agency, and a committee in which none decides alone (docs/add-ons/bridge.md)",
            clauses.join("; ")
        )
    })
}

impl PlannedBridge {
    /// Returns why no agent of the bridge can run yet: a signer's account is unknown, or the contracts are
    /// not deployed. Returns `None` if neither applies.
    pub fn lack(&self) -> Option<PlanError> {
        lack(&self.bridge, &self.accounts)
    }
}

fn lack(bridge: &ValidatedBridge, accounts: &BTreeMap<AgencyName, Address>) -> Option<PlanError> {
    if let Err(text) = bridge.settings_with(accounts) {
        let meanwhile = if bridge.contracts.is_some() {
            ". Until then, no edit of this Bridge reaches its agents, not even spec.paused"
        } else {
            ""
        };
        return Some(PlanError::pending(Reason::AwaitingAccount, text + meanwhile));
    }
    bridge.contracts.is_none().then(|| {
        let name = &bridge.name;
        let text = format!("its contracts are not deployed; run althing bridge deploy --bridge {name} --key FILE (on a cluster: kubectl althing), and put the addresses into spec.contracts");
        PlanError::pending(Reason::NotDeployed, text)
    })
}

fn group<'a>(ctx: &Context<'_>, name: &GroupName, known: &BridgeDependencies<'a>) -> Outcome<&'a PlannedGroup> {
    let field = "spec.group";
    let found = known
        .groups
        .get(name)
        .ok_or_else(|| PlanError::missing(field, "Group", name.as_str(), known.groups.keys()))?;
    let found = found.as_ref().map_err(|_| PlanError::not_ready(field, "Group", name))?;
    if ctx.manifests.edition(found.group.consortium.as_str()) == Some(Cryptography::Sm) {
        let accepted =
            "a Group of a consortium with the cryptography Standard, because the contracts need Keccak and secp256k1";
        return Err(PlanError::field(field, format!("{name}, of the SM edition"), accepted));
    }
    Ok(found)
}

fn is_own(ctx: &Context<'_>, agency: &AgencyName) -> bool {
    let found = ctx.manifests.agencies.get(agency);
    found.is_some_and(|it| it.spec.external.is_none())
}

fn recorded(ctx: &Context<'_>, bridge: &BridgeName) -> BTreeMap<AgencyName, Address> {
    let details = ctx.status_details(&ObjectRef::Bridge(bridge.clone()));
    let agents = recorded_agents(bridge, details.map_or(&[], |it| &it.signers));
    agents
        .filter_map(|(name, account)| Some((name.agency().clone(), account.parse().ok()?)))
        .collect()
}

/// Returns the account of a local bridge agent, and plans the generation of its key if it is new. `given` is
/// the account in the spec, and `recorded` the one in the status.
///
/// A missing key is made again unless the spec gives its account. That is how a stolen one is replaced, and it is safe because
/// the key has no rights over the contracts, and counts only once the owners have signed it in.
///
/// The outer error means that the spec contradicts the key. The inner error means that the key is unavailable.
fn own_account(
    ctx: &Context<'_>,
    agent: AgentName,
    (given, recorded): (Option<Address>, Option<Address>),
    orders: &mut Vec<KeyOrder>,
) -> Outcome<Outcome<Address>> {
    let field = format!("spec.signers, account of {}", agent.agency());
    let identity = Identity::Agent(agent);
    let stored = ctx.identity(&identity).map(|it| &it.key);
    let evidence = KeyEvidence {
        found: given.map(|account| format!("spec.signers gives its account {account:#x} (to replace a stolen key, remove that account, and ignore the following)")),
        recorded: recorded.filter(|_| matches!(stored, Some(KeyState::Present(key)) if key.account() == recorded)),
    };
    let key = key::account(ctx, &identity, Ok(Cryptography::Standard), &evidence, orders);
    match (given, &key) {
        (Some(given), Ok(key)) if given != *key => Err(PlanError::field(
            &field,
            format!("{given:#x}"),
            &format!("{key:#x}, the account of the agent's key, or no value"),
        )),
        _ => Ok(key),
    }
}

/// Fails if a key has two roles. `seats` are the agencies' governance accounts, whose keys are online like those of the agents.
pub fn check_distinct(
    agents: &BTreeMap<AgencyName, Address>,
    owners: &BTreeMap<AgencyName, Address>,
    seats: &BTreeMap<Address, String>,
) -> Outcome<()> {
    let seats = seats
        .iter()
        .map(|(account, agency)| (account, format!("the governance account of {agency}")));
    let mut roles: BTreeMap<_, _> = seats.collect();
    for (role, accounts) in [("agent", agents), ("owner", owners)] {
        for (agency, account) in accounts {
            let role = format!("the {role} of {agency}");
            if let Some(other) = roles.insert(account, role.clone()) {
                let found = format!("{account:#x} as both {other} and {role}");
                let accepted = "an account of its own for each agent and each owner, so that no key counts twice and no owner's key is online";
                return Err(PlanError::field("spec.signers", found, accepted));
            }
        }
    }
    Ok(())
}

/// The inputs from which the configuration of each agent of one bridge is built.
struct Planner<'a> {
    ctx: &'a Context<'a>,
    known: &'a BridgeDependencies<'a>,
    bridge: &'a ValidatedBridge,
    accounts: &'a BTreeMap<AgencyName, Address>,
    home: &'a PlannedGroup,
}

impl Planner<'_> {
    fn agent(&self, agency: &AgencyName) -> Outcome<Agent> {
        let bridge = self.bridge;
        let (home, nodes) = self.endpoints(agency)?;
        lack(bridge, self.accounts).map_or(Ok(()), Err)?;
        let contracts = bridge.contracts.unwrap_or_default();
        let spec = self.ctx.manifests.bridges.get(&bridge.name).map(|it| &it.spec);
        let secret = spec.map_or_default(|spec| spec.endpoints_secret(agency.as_str()).to_owned());
        let key = (ObjectRef::Bridge(bridge.name.clone()), UserSecret::endpoints(&secret));
        if let Some(fault) = self.ctx.observed.credentials.secret_faults.get(&key) {
            return Err(PlanError::pending(Reason::WrongEndpoints, fault));
        }
        let config = Config {
            bridge: bridge.name.to_string(),
            agency: agency.to_string(),
            key_file: KEY_FILE.into(),
            chains: Sides {
                foreign: Chain {
                    chain_id: bridge.foreign_chain_id,
                    endpoints: Endpoints::File(URLS_FILE.into()),
                    finality: bridge.finality,
                    contracts: contracts.foreign,
                    owners: None,
                },
                home: Chain {
                    chain_id: self.home.genesis.genesis.evm_chain_id,
                    endpoints: home,
                    finality: Finality::Depth(0),
                    contracts: contracts.home,
                    owners: Some(self.known.owners.known()),
                },
            },
            token: bridge.token,
            founding: bridge.founding.clone(),
            settings: bridge.settings_with(self.accounts).unwrap_or_default(),
            paid_deliveries_per_day: bridge.paid_deliveries_per_day,
            timing: Timing::default(),
        };
        Ok(Agent {
            config,
            endpoints_secret: secret,
            nodes,
        })
    }

    /// Returns the RPC endpoints through which an agency's bridge agent reads the group, and their nodes.
    ///
    /// Only the agency's own nodes are used. An agent that trusted another agency's node would in effect give that
    /// agency a second signature.
    fn endpoints(&self, agency: &AgencyName) -> Outcome<(Endpoints, BTreeSet<NodeName>)> {
        let takes_part = |node: &NodeName| (self.known.takes_part)(node, &self.home.group.name);
        let nodes = own_nodes::of(self.ctx, agency, self.home, takes_part)?;
        let plain = nodes.iter().filter(|it| it.security == RpcSecurity::Plain);
        let endpoints = Endpoints::Nodes {
            tokens: plain.map(|it| token_file(it.name).into()).collect(),
            urls: nodes.iter().map(|it| it.url.clone()).collect(),
            tls: (nodes[0].security == RpcSecurity::Tls).then(|| ClientTls {
                ca_file: sdk::TRUST.into(),
                certificate_file: sdk::CERTIFICATE.into(),
                key_file: sdk::KEY.into(),
            }),
        };
        Ok((endpoints, nodes.iter().map(|it| it.name.clone()).collect()))
    }
}
