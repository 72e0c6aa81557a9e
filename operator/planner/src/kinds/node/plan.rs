//! Plans a node's keys and the certificates that its agency issues for them, and checks its image and Secrets.

use std::collections::BTreeMap;
use std::iter;

use althing_crds::v1alpha1::NodeStoreStatus;
use althing_types::NodeId;

use super::listener::Listener;
use super::{NodeForm, OwnNodeSpec, ValidatedNode, store};
use crate::backup::{key_backup, target};
use crate::health::status::{ObjectRef, Reason};
use crate::kinds::agency::{Orders, PlannedAgency};
use crate::kinds::certificate::{self, Certificate, DesiredCertificate, Issuer};
use crate::kinds::key::{self, KeyEvidence};
use crate::kinds::{Context, Outcome, PlanError, edition, inherited, template};
use crate::name::{AgencyName, NodeName};
use crate::pki::{Profile, Role};
use crate::plan::{Endpoint, Identity, SecretLabel, UserSecret};

/// The result of planning a node: its nodeID and, for a local node, what is needed to run it.
#[derive(Clone, Debug, PartialEq)]
pub struct PlannedNode {
    pub name: NodeName,
    pub agency: AgencyName,
    /// The node's public key, which identifies it to peers and on the chain.
    pub node_id: NodeId,
    /// The certificates and settings of a node that this namespace runs, or `None` for an external node.
    pub own: Option<OwnNode>,
}

/// The certificates and settings of a local node.
#[derive(Clone, Debug, PartialEq)]
pub struct OwnNode {
    pub certificate: Certificate,
    /// The certificate of the agency that issued the node's certificate.
    pub agency_certificate: Certificate,
    /// The certificates that the node shows to clients.
    pub listener: Listener,
    /// Whether the node's main key is in an HSM.
    pub is_key_in_hsm: bool,
    pub endpoint: Endpoint,
    pub spec: OwnNodeSpec,
    /// How far the node's ledgers have moved into or out of its external database, or `None` if it has no such
    /// database.
    pub store: Option<NodeStoreStatus>,
    /// The user's Secrets whose files the node gets.
    pub secrets: Vec<UserSecret>,
}

/// Returns a node's nodeID, and plans the generation of the key of a new local node. Fails with a `PlanError` while the
/// key is unavailable.
///
/// This is separate from `plan`, because a genesis needs only the nodeID and does not wait for certificates.
pub fn identity(ctx: &Context<'_>, node: &ValidatedNode, orders: &mut Orders) -> Outcome<NodeId> {
    match &node.form {
        NodeForm::External { node_id, .. } => node_id.ok_or_else(|| {
            PlanError::pending(
                Reason::ReferenceMissing,
                "spec.external: neither nodeId nor certificate is given yet",
            )
        }),
        NodeForm::Own(_) => {
            let recorded = ctx
                .status_details(&ObjectRef::Node(node.name.clone()))
                .and_then(|details| details.node_id);
            let evidence = KeyEvidence {
                found: evidence(ctx, node),
                recorded,
            };
            let identity = Identity::Node(node.name.clone());
            let edition = edition::of_agency(ctx, node.agency.as_str());
            key::identity(ctx, &identity, edition, &evidence, &mut orders.keys)
        }
    }
}

/// Describes any evidence that the node's key has existed.
fn evidence(ctx: &Context<'_>, node: &ValidatedNode) -> Option<String> {
    if ctx.observed.folders.data.contains(&node.name) {
        return Some("the node already has data".to_owned());
    }
    if ctx.observed.nodes.processes.contains_key(&node.name) {
        return Some("it has run".to_owned());
    }
    let mut groups = ctx.manifests.groups.iter().filter(|(name, group)| {
        ctx.observed.groups.genesis.contains_key(*name)
            && group.spec.genesis.sealers.iter().any(|s| s == node.name.as_str())
    });
    groups
        .next()
        .map(|(name, _)| format!("the genesis of Group {name} names it"))
}

/// Returns the planning result of the node's agency, or `PlanError::Pending` if that Agency is missing or not ready.
pub(super) fn agency_of<'a>(
    node: &ValidatedNode,
    agencies: &'a BTreeMap<AgencyName, Outcome<PlannedAgency>>,
) -> Outcome<&'a PlannedAgency> {
    match agencies.get(&node.agency) {
        Some(Ok(agency)) => Ok(agency),
        Some(Err(_)) => Err(PlanError::not_ready("spec.agency", "Agency", &node.agency)),
        None => Err(PlanError::missing(
            "spec.agency",
            "Agency",
            node.agency.as_str(),
            agencies.keys(),
        )),
    }
}

/// Plans a node whose nodeID is known, and adds its missing keys and certificates to `orders`. An external node must
/// have passed `accept` before. `listener` is the result for the client ports of a local node.
///
/// # Errors
///
/// Fails while the agency, the certificates or a Secret are unavailable, and if the image, backup target or storage is
/// not allowed.
pub fn plan(
    ctx: &Context<'_>,
    node: &ValidatedNode,
    node_id: NodeId,
    agencies: &BTreeMap<AgencyName, Outcome<PlannedAgency>>,
    listener: Option<&Outcome<Listener>>,
    orders: &mut Orders,
) -> Outcome<PlannedNode> {
    let agency = agency_of(node, agencies)?;
    let planned = |own| PlannedNode {
        name: node.name.clone(),
        agency: node.agency.clone(),
        node_id,
        own,
    };
    let spec = match &node.form {
        NodeForm::External { .. } => return Ok(planned(None)),
        NodeForm::Own(spec) => spec.as_ref(),
    };
    let Some(listener) = listener else {
        let text = format!(
            "spec.agency: Agency {} is external; its nodes need spec.external",
            node.agency
        );
        return Err(PlanError::stalled(Reason::InvalidSpec, text));
    };
    let endpoint = endpoint(ctx, &node.name)?.clone();
    let by_agency = Issuer {
        identity: ctx.agency_ca(&node.agency),
        certificate: &agency.certificate,
    };
    let subject = Identity::Node(node.name.clone());
    let certificate = leaf(ctx, (subject, node_id), &node.name, &by_agency, orders);
    // The image is checked after the certificates are ordered, so that they are renewed even if it is no longer
    // allowed.
    let mut spec = spec.clone();
    spec.container.image = inherited::image(ctx.manifests, &node.name).cloned();
    let usual = endpoint.container.as_ref().and_then(|usual| usual.image.as_ref());
    if let Some(image) = spec.container.image.as_ref().or(usual) {
        inherited::check_allowed(image, &endpoint.allowed_images)?;
    }
    if endpoint.container.is_some() {
        target::check_in_pod(ctx.manifests, &node.name)?;
    }
    if let Some(access) = target::node_access(ctx.manifests, &node.name)? {
        spec.config.backup = access.config;
    }
    let secrets = usable_secrets(ctx, &node.name, endpoint.container.is_some())?;
    account_error(ctx, &node.name).map_or(Ok(()), Err)?;
    let certificate = certificate?;
    let providers = [&spec.config.encryption.current, &spec.config.encryption.previous];
    if endpoint.container.is_none() && providers.iter().any(|it| it.vault_role.is_some()) {
        let found = "vault.auth.kubernetes, which needs a pod";
        return Err(PlanError::field("spec.encryption", found, "vault.auth.tokenSecretName"));
    }
    let listener = listener.clone()?;
    let store = store::plan(ctx, &node.name, &spec.storage)?;
    for secret in &secrets {
        key_backup::check_secret(ctx, &node.name, secret)?;
    }
    Ok(planned(Some(OwnNode {
        certificate,
        agency_certificate: agency.certificate.clone(),
        listener,
        is_key_in_hsm: ctx
            .identity(&Identity::Node(node.name.clone()))
            .is_some_and(|it| it.reference.is_some()),
        endpoint,
        store,
        secrets,
        spec,
    })))
}

/// Returns why a Node must wait, if it names or inherits a ServiceAccount that was observed to be unusable.
fn account_error(ctx: &Context<'_>, node: &NodeName) -> Option<PlanError> {
    let account = target::account_of(ctx.manifests, node)?;
    let field = account.field();
    let fault = ctx.observed.credentials.account_faults.get(&(node.clone(), account))?;
    let text = format!("{field}: {fault}");
    Some(PlanError::pending(Reason::ReferenceMissing, text))
}

/// Returns the Secrets whose files a Node gets. Fails if one of them, or a Secret of its environment, was observed to be
/// unusable.
fn usable_secrets(ctx: &Context<'_>, node: &NodeName, is_in_container: bool) -> Outcome<Vec<UserSecret>> {
    let secrets = target::node_secrets(ctx.manifests, node, is_in_container);
    let variables = template::secret_variables(ctx.manifests, node);
    for secret in secrets.iter().chain(variables.values()) {
        let key = (ObjectRef::Node(node.clone()), secret.clone());
        if let Some(fault) = ctx.observed.credentials.secret_faults.get(&key) {
            if !ctx.observed.platform.may_gain_secrets() && *secret == target::generated_key() {
                return Err(PlanError::pending(Reason::AwaitingKeyBackup, fault.clone()));
            }
            let text = match secret.label {
                Some(SecretLabel::Consortium) => format!("the Consortium's {}: {fault}", secret.field),
                _ => format!("{}: {fault}", secret.field),
            };
            return Err(if ctx.observed.platform.may_gain_secrets() {
                PlanError::pending(Reason::ReferenceMissing, text)
            } else {
                PlanError::stalled(Reason::ReferenceMissing, text)
            });
        }
    }
    Ok(secrets)
}

fn endpoint<'a>(ctx: &Context<'a>, node: &NodeName) -> Outcome<&'a Endpoint> {
    let missing = || PlanError::pending(Reason::DependencyNotReady, "the node has no listen address yet");
    ctx.placement.get(node).ok_or_else(missing)
}

/// Returns one of a node's TLS certificates, valid for all its DNS names, and plans a new one when needed.
pub(super) fn leaf(
    ctx: &Context<'_>,
    (subject, public_key): (Identity, NodeId),
    node: &NodeName,
    issuer: &Issuer<'_>,
    orders: &mut Orders,
) -> Outcome<Certificate> {
    let name = node.to_string();
    let others = endpoint(ctx, node)?.dns_names.iter().filter(|other| **other != name);
    let dns_names = iter::once(&name).chain(others).cloned().collect();
    let role = match subject {
        Identity::Node(_) => Role::Node,
        _ => Role::Listener,
    };
    let consortium = ctx.manifests.consortium_of(&ObjectRef::Node(node.clone()));
    let desired = DesiredCertificate {
        subject,
        public_key,
        issuer: issuer.identity.clone(),
        issuer_certificate: Some(issuer.certificate),
        profile: Profile {
            role,
            organization: consortium.map(String::from).unwrap_or_default(),
            governance_account: None,
        },
        common_name: name,
        dns_names,
        validity: role.validity(),
        request: None,
    };
    certificate::ensure(ctx, &desired, &mut orders.certificates)
}
