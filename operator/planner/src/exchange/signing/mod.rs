//! Plans the signatures with which other namespaces verify this namespace's public data.
//!
//! Each local agency signs its own data, its nodes, the genesis of its groups, its requests to those groups, and
//! finally its bundles. Each node's key signs its agency's account, and the chain key signs the revocation list.
//! Planning has no private keys, so it orders missing
//! signatures from the edge and finds them in the next observation.

mod applicant;
mod bundle;
mod group_bundles;
mod key_proofs;
mod requests;
mod trust;

use std::collections::BTreeMap;

use althing_crds::v1alpha1::{Attestation, ExternalAgency, ExternalNode, Revocations, ServiceType, SignedRequests};
use althing_types::Address;
use althing_types::config::PeerAddress;

use crate::exchange::attestation::{AttestationPlanner, Statement};
use crate::exchange::attestation_record::AttestationRecord;
use crate::exchange::bundle_gossip::SignedBundle;
use crate::exchange::bundle_gossip::received::{Echo, GroupBundles};
use crate::exchange::participants;
use crate::health::status::ObjectRef;
use crate::kinds::Context;
use crate::kinds::agency::{Orders, PlannedAgency};
use crate::kinds::consortium::{PlannedConsortium, revocations_message};
use crate::kinds::group::PlannedGroup;
use crate::kinds::node::{OwnNode, OwnNodeSpec, PlannedNode};
use crate::name::{AgencyName, ConsortiumName, GroupName, NodeName};
use crate::pipeline::checkpoints::Checkpoints;
use crate::pipeline::outcomes::Outcomes;
use crate::plan::{Identity, ProcessState};

/// The maximum total size of the checkpoints (trusted blocks) that one agency signs, so that its group bundles
/// stay small enough to be gossiped. The schemas have the same bound.
const CHECKPOINT_BYTES_MAX: usize = 48 << 10;

/// The up-to-date signatures of local agencies and the root CA over their public data. Signatures that are planned but
/// not yet made are absent.
#[derive(Debug, Default)]
pub(crate) struct Signatures {
    /// Each local agency's attestation of itself, with the proof of its account and the signed report of which
    /// certificates its nodes trust.
    pub(crate) agencies: BTreeMap<AgencyName, AttestationRecord>,
    pub(crate) nodes: BTreeMap<NodeName, Attestation>,
    /// The signature of each local node's key over its agency's governance account, in hex.
    pub(crate) key_proofs: BTreeMap<NodeName, String>,
    /// The attestations of genesis hashes, each with the checkpoint (trusted block) that it covers.
    pub(crate) groups: BTreeMap<GroupName, BTreeMap<AgencyName, (Attestation, Option<String>)>>,
    /// The signed requests for node roles or a committee seat, from local agencies that cannot vote in the group.
    pub(crate) requests: BTreeMap<GroupName, BTreeMap<AgencyName, SignedRequests>>,
    /// The public bundle of each local agency, which its nodes gossip to all other agencies.
    pub(crate) bundles: BTreeMap<AgencyName, SignedBundle>,
    /// The group bundles of each local agency whose group bundles are all signed.
    pub(crate) group_bundles: BTreeMap<AgencyName, GroupBundles>,
    /// For each local agency whose bundle of public data cannot be gossiped, the reason.
    pub(crate) gossip_faults: BTreeMap<AgencyName, String>,
    /// The `host:port` at which other agencies connect to each local node.
    pub(crate) addresses: BTreeMap<NodeName, String>,
    /// The revocation list of each consortium with the root CA's signature, ready for other namespaces to import.
    pub(crate) revocations: BTreeMap<ConsortiumName, Revocations>,
}

/// A local agency that signs statements about groups. It need not have a certificate yet.
struct Signer {
    name: AgencyName,
    governance_account: Address,
}

/// Returns the peer address of a local node within its cluster or machine. Nodes of one namespace always use this
/// address, so that they do not depend on a load balancer.
///
/// The port is the one that the running process listens on, which can differ from the desired port until the next
/// restart.
pub(crate) fn internal_address(ctx: &Context<'_>, node: &NodeName) -> Option<String> {
    let endpoint = ctx.placement.get(node)?;
    let process = ctx.observed.nodes.processes.get(node);
    let running = process.filter(|found| found.state != ProcessState::Stopped);
    let port = running.map_or(endpoint.ports.p2p, |found| found.process.ports.p2p);
    Some(PeerAddress::new(&endpoint.advertise, port).ok()?.to_string())
}

/// Returns the address at which other agencies connect to a local node. Returns `None` for a node behind a NodePort or
/// a load balancer whose manifest gives no address.
fn advertised_address(ctx: &Context<'_>, node: &NodeName, spec: &OwnNodeSpec) -> Option<String> {
    let p2p = ctx
        .manifests
        .nodes
        .get(node)
        .and_then(|object| object.spec.p2p.as_ref());
    let is_inside = matches!(
        p2p.and_then(|p2p| p2p.service_type()),
        None | Some(ServiceType::ClusterIP)
    );
    match &spec.advertise {
        Some(address) => Some(address.to_string()),
        None if is_inside => internal_address(ctx, node),
        None => None,
    }
}

impl Outcomes {
    /// Collects the local agencies' valid signatures over the data that they publish to other agencies, such as node
    /// addresses. For each missing or outdated signature, adds a signing request to `orders`, which the edge carries
    /// out. `echoes` has the local agencies' own published data as received back from the network.
    pub(crate) fn sign(
        &self,
        ctx: &Context<'_>,
        checkpoints: &Checkpoints<'_>,
        echoes: &[Echo],
        orders: &mut Orders,
    ) -> Signatures {
        let mut signed = Signatures::default();
        self.sign_key_proofs(ctx, orders, &mut signed);
        let own = self.agencies.values().flatten().filter(|agency| agency.is_own);
        for agency in own {
            let mut signing = signing_of(ctx, ctx.agency_ca(&agency.name));
            bundle::continue_after(&agency.name, echoes, &mut signing);
            sign_agency(ctx, agency, &mut signing, &mut signed);
            for node in self.nodes.values().flatten().filter(|node| node.agency == agency.name) {
                if let Some(own) = &node.own {
                    sign_node(ctx, node, own, &mut signing, &mut signed);
                }
            }
            let signer = Signer {
                name: agency.name.clone(),
                governance_account: agency.governance_account,
            };
            let checkpoints = bundle::has_partner(ctx, agency).then_some(checkpoints);
            self.sign_groups(ctx, &signer, checkpoints, &mut signing, &mut signed);
            // The bundles wait until all their parts are signed, so that each change produces only one new bundle.
            if bundle::has_partner(ctx, agency) && signing.is_complete() {
                bundle::sign(ctx, self, agency, &mut signing, &mut signed);
                group_bundles::sign(ctx, self, agency, &mut signing, &mut signed);
            }
            let can_sign = agency.certificate.has_key(ctx, &ctx.agency_ca(&agency.name));
            if can_sign && let Some(mut order) = signing.order() {
                // The old governance key may be lost, and the new one must not vouch for a CA key that may be stolen.
                let is_replacing = ctx.is_replacing_governance_key(&agency.name);
                order.governance = (!is_replacing).then(|| ctx.governance_key(&agency.name));
                orders.attestations.push(order);
            }
        }
        self.sign_applicants(ctx, orders, &mut signed);
        for chain in self.chains.values().flatten() {
            if let Some(signer) = &chain.issuer {
                let mut signing = signing_of(ctx, signer.clone());
                sign_revocations(ctx, chain, &mut signing, &mut signed);
                orders.attestations.extend(signing.order());
            }
        }
        signed
    }

    fn sign_groups(
        &self,
        ctx: &Context<'_>,
        agency: &Signer,
        checkpoints: Option<&Checkpoints<'_>>,
        signing: &mut AttestationPlanner,
        signed: &mut Signatures,
    ) {
        let mut available = CHECKPOINT_BYTES_MAX;
        for group in self
            .groups
            .values()
            .flatten()
            .filter(|group| participants::of_group(ctx, &group.group.name).contains(agency.name.as_str()))
        {
            let name = &group.group.name;
            let last = signing.last(&ObjectRef::Group(name.clone()).to_string());
            let last = last.and_then(|it| it.checkpoint.as_deref());
            let checkpoint = checkpoints.and_then(|all| all.get(name)?.text_to_sign(&agency.name, last));
            let checkpoint = checkpoint.filter(|text| text.len() <= available);
            available -= checkpoint.as_ref().map_or(0, String::len);
            sign_genesis(ctx, agency, group, checkpoint, signing, signed);
            let chain = self.chains(ctx).find(|(known, _)| known.group.name == group.group.name);
            let chain = chain.map(|(_, chain)| &chain.view.governance);
            requests::sign(ctx, agency, group, chain, signing, signed);
        }
    }
}

fn signing_of(ctx: &Context<'_>, signer: Identity) -> AttestationPlanner {
    let record = ctx.identity(&signer).and_then(|found| found.attestations.as_deref());
    let key = match ctx.identity(&signer) {
        Some(found) if ctx.is_rekeyed_elsewhere(&signer) => found.key.public().copied(),
        _ => None,
    };
    AttestationPlanner::new(signer, record).by_key(key)
}

fn sign_revocations(
    ctx: &Context<'_>,
    chain: &PlannedConsortium,
    signing: &mut AttestationPlanner,
    signed: &mut Signatures,
) {
    let consortium = &chain.consortium;
    let object = ctx.manifests.consortiums.get(&consortium.name);
    let Some(list) = object.and_then(|object| object.spec.revocations.as_ref()) else {
        return;
    };
    let message = revocations_message(list, &consortium.revocations);
    let subject = ObjectRef::Consortium(consortium.name.clone()).to_string();
    if let Some(signature) = signing.sign(subject, list.sequence, message) {
        let list = Revocations {
            signature: Some(signature),
            ..list.clone()
        };
        signed.revocations.insert(consortium.name.clone(), list);
    }
}

fn sign_agency(ctx: &Context<'_>, agency: &PlannedAgency, signing: &mut AttestationPlanner, signed: &mut Signatures) {
    let mut external = ExternalAgency {
        certificate: Some(agency.certificate.pem.clone()),
        certificate_signing_request: ctx.agency_request(&agency.name).cloned(),
        governance_account: Some(agency.governance_account.to_string()),
        governance_proof: None,
        trust: None,
        attestation: None,
        genesis: vec![],
        requests: vec![],
    };
    external.trust = trust::trust(ctx, agency, &external, signing);
    let statement = Statement::agency(agency.name.as_str(), agency.consortium.as_str(), &external);
    let known = ctx.status_details(&ObjectRef::Agency(agency.name.clone()));
    let attestation = signing.attest(&statement, known.and_then(|details| details.attestation.as_ref()));
    let record = attestation.and_then(|_| signing.last(&statement.object()));
    signed.agencies.extend(record.map(|it| {
        (
            agency.name.clone(),
            AttestationRecord {
                trust: external.trust,
                ..it.clone()
            },
        )
    }));
}

fn sign_node(
    ctx: &Context<'_>,
    node: &PlannedNode,
    own: &OwnNode,
    signing: &mut AttestationPlanner,
    signed: &mut Signatures,
) {
    let external = ExternalNode {
        node_id: Some(node.node_id.to_string()),
        address: advertised_address(ctx, &node.name, &own.spec),
        certificate: Some(own.certificate.pem.clone()),
        ..ExternalNode::default()
    };
    sign_external_node(ctx, (&node.name, &node.agency), external, signing, signed);
}

fn sign_external_node(
    ctx: &Context<'_>,
    (name, agency): (&NodeName, &AgencyName),
    external: ExternalNode,
    signing: &mut AttestationPlanner,
    signed: &mut Signatures,
) {
    let statement = Statement::node(name.as_str(), agency.as_str(), &external);
    let known = ctx.status_details(&ObjectRef::Node(name.clone()));
    let attestation = signing.attest(&statement, known.and_then(|details| details.attestation.as_ref()));
    signed.nodes.extend(attestation.map(|it| (name.clone(), it)));
    signed
        .addresses
        .extend(external.address.map(|address| (name.clone(), address)));
}

fn sign_genesis(
    ctx: &Context<'_>,
    agency: &Signer,
    group: &PlannedGroup,
    checkpoint: Option<String>,
    signing: &mut AttestationPlanner,
    signed: &mut Signatures,
) {
    let name = &group.group.name;
    let hash = group.genesis.hash.to_string();
    let known = ctx.status_details(&ObjectRef::Group(name.clone()));
    let known = known.and_then(|details| details.attestations.get(&agency.name));
    let statement = Statement::genesis(name.as_str(), &hash).with_checkpoint(checkpoint.as_deref());
    if let Some(attestation) = signing.attest(&statement, known) {
        let of_group = signed.groups.entry(name.clone()).or_default();
        of_group.insert(agency.name.clone(), (attestation, checkpoint));
    }
}
