//! The logic of `join`, which turns an invitation into an agency's own manifests and an application. This module performs
//! no I/O.
//!
//! Nothing in an invitation is verified, so `join` writes neither a Group nor another agency's manifests. Those come from
//! the welcome, once its phrase is confirmed.

use althing_crds::v1alpha1::{ExternalAgency, ExternalNode};
use althing_planner::exchange::attestation::{Baseline, FIELD, Statement, check};
use althing_planner::pki::request;
use anyhow::{Context, bail, ensure};
use serde_json::json;

use super::args::JoinArgs;
use super::folder::Folder;
use super::init::{Ground, add_agency, check_node_options};
use super::letter::{Application, Invitation, Terms};
use super::view::View;
use crate::bundle::export::document;

const CONSORTIUM: &str =
    "The consortium. The registrar keeps the chain key. `accept` confirms the chain certificates that are listed here.";
/// What an agency needs to apply with new keys, for messages.
pub(super) const FRESH_START: &str =
    "a new folder, and a new namespace or, on one machine, a new state directory (--state)";
/// The highest number of nodes that an invitation can suggest.
pub(super) const SUGGESTED_NODES_MAX: u8 = 8;

/// Checks an invitation, and returns the manifest folder extended by the Consortium and by the invited agency with its
/// Nodes. If the folder already has these manifests, they are left unchanged.
pub(super) fn join(view: &View, invitation: &Invitation, args: &JoinArgs, ground: Ground) -> anyhow::Result<Folder> {
    let Invitation { from, to, terms, .. } = invitation;
    let mut own = args.agency.iter().chain(view.own_agencies().map(|(name, _)| name));
    if let Some(other) = own.find(|it| *it != to) {
        bail!("the invitation is for {to}, and you are {other}; ask {from} for your own");
    }
    invitation.check_date(view.now)?;
    let group = view.group_spec(terms)?;
    let mut folder = view.folder.clone();
    if !view.known.consortiums.is_empty() {
        ensure!(
            view.own_agency()?.1.spec.certificate.is_none(),
            "the invitation has been used: {to} has its certificate. To wait for its nodes, run `accept` again"
        );
        check_same_consortium(view, terms)?;
        check_node_options(&folder, std::slice::from_ref(to), &args.nodes, ground)?;
        return Ok(folder);
    }
    let spec = json!({
        "chainId": terms.chain_id,
        "cryptography": terms.cryptography,
        "trust": {"certificates": terms.trust.certificates, "issuing": terms.trust.issuing},
    });
    let consortium = terms.consortium.as_str();
    folder.add("consortium.yaml", CONSORTIUM, ("Consortium", consortium), spec)?;
    let count = invitation.nodes.clamp(1, SUGGESTED_NODES_MAX);
    let nodes = add_agency(&mut folder, (consortium, to), &args.nodes, count, ground, 0)?;
    if let Some(taken) = nodes.iter().find(|it| group.genesis.sealers.contains(&it.to_string())) {
        bail!(
            "the genesis of {} has a sealer named {taken}; give your nodes other names with --nodes",
            terms.group
        );
    }
    Ok(folder)
}

/// Fails unless `terms` are about the namespace's Consortium, as far as its immutable fields tell.
pub(super) fn check_same_consortium(view: &View, terms: &Terms) -> anyhow::Result<()> {
    let (name, found) = view.consortium()?;
    ensure!(
        (name, found.spec.chain_id, found.spec.cryptography) == (&terms.consortium, terms.chain_id, terms.cryptography),
        "the file is about {} with chain id {}, but your keys were made for {name} with chain id {}, or for another edition. If the \
         file is the right one, answer the registrar's invitation with {FRESH_START}",
        terms.consortium,
        terms.chain_id,
        found.spec.chain_id
    );
    Ok(())
}

/// Builds the file with which an agency answers `invitation` and requests its certificate. Fails until the operator has
/// generated the agency's keys and signed its public identity data, so the caller retries.
pub(super) fn application(view: &View, invitation: &Invitation) -> anyhow::Result<Application> {
    let (name, agency) = view.own_agency()?;
    let status = agency.status.clone().unwrap_or_default();
    let pem = status.certificate_signing_request.as_deref();
    let pem = pem.with_context(|| format!("the operator has not made the keys of Agency/{name} yet"))?;
    let before = Baseline {
        key: Some(request::verify(pem)?.key()),
        newest: None,
    };
    let external = ExternalAgency {
        certificate: None,
        certificate_signing_request: Some(pem.to_owned()),
        governance_account: status.governance_account.clone(),
        governance_proof: status.governance_proof.clone(),
        trust: None,
        attestation: status.attestation.clone(),
        genesis: vec![],
        requests: vec![],
    };
    let statement = Statement::agency(name.as_str(), &agency.spec.consortium, &external);
    let is_signed = check(FIELD, external.attestation.as_ref(), &statement, before).is_ok();
    ensure!(is_signed, "Agency/{name} is not signed yet");
    let spec = json!({"consortium": agency.spec.consortium, "external": external});
    let mut objects = vec![document("Agency", name.as_str(), spec)];
    for (node, object) in view.known.nodes.iter().filter(|(_, it)| it.spec.external.is_none()) {
        let status = object.status.clone().unwrap_or_default();
        let external = ExternalNode {
            node_id: status.node_id,
            address: status.address,
            certificate: None,
            key_proof: status.key_proof,
            attestation: status.attestation,
        };
        let advertised = object.spec.p2p.as_ref().and_then(|it| it.advertise.as_ref());
        let statement = Statement::node(node.as_str(), name.as_str(), &external);
        let is_signed = check(FIELD, external.attestation.as_ref(), &statement, before).is_ok()
            && external.key_proof.is_some()
            && advertised.is_none_or(|it| {
                external
                    .address
                    .as_ref()
                    .is_some_and(|signed| signed.eq_ignore_ascii_case(it))
            });
        ensure!(is_signed, "Node/{node} is not signed yet");
        objects.push(document(
            "Node",
            node.as_str(),
            json!({"agency": name, "external": external}),
        ));
    }
    Ok(Application {
        from: name.clone(),
        invitation: invitation.id(),
        objects,
    })
}
