//! Validates and plans every object in dependency order: Consortium, Agency, Node, Group and Bridge. Each kind sees
//! the complete results of the kinds before it.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::Node;
use althing_types::{Address, NodeId};

use crate::backup::target;
use crate::governance::tolerance::Owners;
use crate::health::status::{ObjectRef, Reason};
use crate::kinds::agency::{self, Orders, PlannedAccess, PlannedAgency};
use crate::kinds::bridge::PlannedBridge;
use crate::kinds::consortium::{self, PlannedConsortium};
use crate::kinds::group::{self, PlannedGroup};
use crate::kinds::node::listener::{self, Listener};
use crate::kinds::node::{self, Acceptance, NodeForm, PlannedNode, ValidatedNode};
use crate::kinds::{Context, Outcome, PlanError, inherited, signer};
use crate::name::{AgencyName, BridgeName, ConsortiumName, GroupName, NodeName, SignerName};
use crate::plan::signer::Signer;

/// The planning result of every object in a namespace: either its resolved data, or the reason why it is waiting or
/// stalled.
#[derive(Debug)]
pub(crate) struct Outcomes {
    pub(crate) chains: BTreeMap<ConsortiumName, Outcome<PlannedConsortium>>,
    pub(crate) agencies: BTreeMap<AgencyName, Outcome<PlannedAgency>>,
    /// The newest governance account of each agency.
    pub(crate) accounts: BTreeMap<AgencyName, Address>,
    /// The accounts of each agency's replaced governance keys, from the oldest to the newest.
    pub(crate) former_accounts: BTreeMap<AgencyName, Vec<Address>>,
    /// Who may use the nodes of each local agency, even of one that is waiting or stalled.
    pub(crate) access: BTreeMap<AgencyName, PlannedAccess>,
    /// The certificates for the clients of each local node, even of one that is waiting or stalled.
    pub(crate) listeners: BTreeMap<NodeName, Outcome<Listener>>,
    pub(crate) validated_nodes: BTreeMap<NodeName, ValidatedNode>,
    pub(crate) node_ids: BTreeMap<NodeName, NodeId>,
    pub(crate) nodes: BTreeMap<NodeName, Outcome<PlannedNode>>,
    pub(crate) groups: BTreeMap<GroupName, Outcome<PlannedGroup>>,
    pub(crate) bridges: BTreeMap<BridgeName, Outcome<PlannedBridge>>,
    pub(crate) relayers: super::relayers::PlannedRelayers,
    pub(crate) signers: BTreeMap<SignerName, Outcome<Signer>>,
}

impl Outcomes {
    /// Validates and plans every object; missing keys and certificates are added to `orders`.
    pub(crate) fn evaluate(ctx: &Context<'_>, orders: &mut Orders) -> Self {
        let manifests = ctx.manifests;
        let chains = each(&manifests.consortiums, |name, object| {
            let valid = consortium::validate(name, object)?;
            target::check_consortium(ctx, name, &object.spec)?;
            signer::validate(ctx, &SignerName::of_consortium(name))?;
            inherited::check_new_image(ctx, &ObjectRef::Consortium(name.clone()))?;
            consortium::plan(ctx, valid, &mut orders.keys, &mut orders.certificates)
        });
        let mut accounts = BTreeMap::new();
        let agencies = each(&manifests.agencies, |name, object| {
            inherited::check_new_image(ctx, &ObjectRef::Agency(name.clone()))?;
            signer::validate(ctx, &SignerName::of_agency(name))?;
            agency::plan(ctx, &agency::validate(name, object)?, &chains, &mut accounts, orders)
        });
        let former = accounts
            .iter()
            .map(|(name, it)| (name.clone(), ctx.former_accounts(name, *it)));
        let former_accounts: BTreeMap<_, _> = former.collect();
        let mut access = BTreeMap::new();
        for (name, object) in manifests.agencies.iter().filter(|(_, it)| it.spec.external.is_none()) {
            // A stalled agency may have lost several keys together, which a backup will bring back.
            let may_generate = !matches!(agencies.get(name), Some(Err(PlanError::Stalled(_))));
            let account = accounts.get(name).copied();
            let planned = agency::clients::plan(ctx, (name, &object.spec), account, may_generate, orders);
            access.insert(name.clone(), planned);
        }
        let mut index = NodeIndex::default();
        let nodes = each(&manifests.nodes, |name, object| {
            index.plan(ctx, name, object, &agencies, &access, orders)
        });
        let known = group::GroupDependencies {
            chains: &chains,
            agencies: &agencies,
            nodes: &index.ids,
            accounts: &accounts,
            former_accounts: &former_accounts,
        };
        let groups = each(&manifests.groups, |name, object| {
            group::plan(ctx, group::validate(ctx, name, object)?, &known)
        });
        let mut outcomes = Self {
            chains,
            agencies,
            accounts,
            former_accounts,
            access,
            listeners: index.listeners,
            validated_nodes: index.validated,
            node_ids: index.ids,
            nodes,
            groups,
            bridges: BTreeMap::new(),
            relayers: BTreeMap::new(),
            signers: signer::plan(ctx, &mut orders.keys),
        };
        outcomes.refuse_conflicts(ctx);
        outcomes.refuse_storage_conflicts(ctx);
        outcomes.refuse_low_peer_limits(ctx);
        outcomes.refuse_oversized_genesis(ctx);
        outcomes.hold_disputed_groups(ctx);
        outcomes.hold_unsaved_groups(ctx, orders);
        outcomes.bridges = outcomes.plan_bridges(ctx, &mut orders.keys);
        outcomes.relayers = outcomes.plan_relayers(ctx, &mut orders.keys);
        outcomes
    }

    /// Returns the agencies to which the known nodeIDs and governance accounts belong.
    pub(crate) fn owners(&self) -> Owners {
        let agency_of = |node: &NodeName| Some(self.validated_nodes.get(node)?.agency.as_str());
        let owners = Owners::new(&self.node_ids, &self.accounts, agency_of);
        let former = self.former_accounts.iter();
        former.fold(owners, |owners, (agency, former)| owners.with_keys(agency, former, &[]))
    }
}

fn each<N: Clone + Ord, O, F>(
    objects: &BTreeMap<N, O>,
    mut plan: impl FnMut(&N, &O) -> Outcome<F>,
) -> BTreeMap<N, Outcome<F>> {
    objects
        .iter()
        .map(|(name, object)| (name.clone(), plan(name, object)))
        .collect()
}

/// The validated specs and nodeIDs of nodes. Other objects use them even while the node itself is waiting or stalled.
#[derive(Default)]
struct NodeIndex {
    validated: BTreeMap<NodeName, ValidatedNode>,
    ids: BTreeMap<NodeName, NodeId>,
    listeners: BTreeMap<NodeName, Outcome<Listener>>,
}

impl NodeIndex {
    fn plan(
        &mut self,
        ctx: &Context<'_>,
        name: &NodeName,
        object: &Node,
        agencies: &BTreeMap<AgencyName, Outcome<PlannedAgency>>,
        access: &BTreeMap<AgencyName, PlannedAccess>,
        orders: &mut Orders,
    ) -> Outcome<PlannedNode> {
        let (valid, refused) = match node::accept(ctx, node::validate(name, object)?, agencies) {
            Acceptance::AsWritten(valid) => (valid, None),
            Acceptance::AsLastAccepted(valid, error) => (valid, Some(error)),
            Acceptance::Rejected(error) => return Err(error),
        };
        self.validated.insert(name.clone(), valid.clone());
        let id = node::identity(ctx, &valid, orders);
        // A node that has never run needs no listener before it has its own key.
        if let (NodeForm::Own(_), Some(access)) = (&valid.form, access.get(&valid.agency))
            && (id.is_ok() || ctx.observed.nodes.processes.contains_key(name))
        {
            self.listeners
                .insert(name.clone(), listener::plan(ctx, name, &valid.agency, access, orders));
        }
        let id = id?;
        if let Some((other, _)) = self.ids.iter().find(|(_, known)| **known == id) {
            let text = format!("its nodeID is that of Node {other}: two nodes cannot share a key");
            return Err(PlanError::stalled(Reason::KeyMismatch, text));
        }
        // Indexed before planning can fail: a genesis and peer lists need only the nodeID.
        self.ids.insert(name.clone(), id);
        match refused {
            Some(error) => Err(error),
            None => node::plan(ctx, &valid, id, agencies, self.listeners.get(name), orders),
        }
    }
}
