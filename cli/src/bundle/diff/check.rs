//! Validates a bundle. Each error names the object, the field, the value found and the accepted values.
//!
//! The operator repeats these checks on every reconciliation; here they fail before anything is written.

use std::collections::BTreeSet;

use althing_crds::v1alpha1::{Agency, ExternalAgency, ExternalNode, Group, Node};
use althing_planner::exchange::attestation::{
    Baseline, FIELD, Statement, check, check_account, check_genesis, check_requests,
};
use althing_planner::exchange::claims::{Claims, check_account_unchanged, effective_account};
use althing_planner::exchange::confirmed_keys::{ConfirmedKeys, accepted_key, under_key};
use althing_planner::health::status::StatusDetails;
use althing_planner::kinds::PlanError;
use althing_planner::kinds::node::external_id;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{AgencyName, GroupName, NodeName};
use althing_planner::pki::inspect::{CertificateInfo, first, verify_issued_by};
use althing_planner::pki::request;
use althing_types::NodeId;
use serde_json::json;

use super::super::export::takes_part;
use super::{ImportContext, differences, fields};

/// The manifests to import from another agency, and the context in which they are validated.
#[derive(Clone, Copy)]
pub(super) struct Checks<'a> {
    pub(super) context: ImportContext<'a>,
    pub(super) bundle: &'a NamespaceManifests,
}

/// Collects the error messages that explain why one manifest from another agency cannot be imported.
struct Refusals {
    object: String,
    all: Vec<String>,
}

impl Refusals {
    fn of(kind: &str, name: &str) -> Self {
        Self {
            object: format!("{kind}/{name}"),
            all: vec![],
        }
    }

    fn refuse(&mut self, field: &str, found: &str, accepted: &str) {
        let text = format!("{}: {field}: found {found}; accepted: {accepted}", self.object);
        self.all.push(text);
    }

    fn add_error(&mut self, error: PlanError) {
        let (PlanError::Pending(cause) | PlanError::Stalled(cause)) = error;
        self.all.push(cause.message);
    }

    /// Parses a certificate, and records an error if it is malformed, expired or not yet valid. Returns `None` only if
    /// it is malformed.
    fn certificate(&mut self, pem: &str, context: ImportContext<'_>) -> Option<CertificateInfo> {
        const CERTIFICATE: &str = "spec.external.certificate";
        let found = match first(pem) {
            Ok(found) => found,
            Err(error) => {
                self.refuse(CERTIFICATE, &error.to_string(), "a certificate in PEM");
                return None;
            }
        };
        if !found.is_valid_at(context.now) {
            let dates = format!(
                "a certificate that is valid from {} to {}",
                found.not_before, found.not_after
            );
            self.refuse(
                CERTIFICATE,
                &dates,
                "one that is valid now; take a new bundle from the agency",
            );
        }
        Some(found)
    }
}

impl Checks<'_> {
    pub(super) fn agency(&self, name: &AgencyName, agency: &Agency) -> Vec<String> {
        let mut found = Refusals::of("Agency", name.as_str());
        self.consortium(&agency.spec.consortium, &mut found);
        let known = self.context.known.agencies.get(name);
        let Some(external) = &agency.spec.external else {
            found.refuse(
                "spec.external",
                "none",
                "the agency's public data; without this field it would become an own agency, run in this namespace",
            );
            return found.all;
        };
        if known.is_some_and(|known| known.spec.external.is_none()) {
            let accepted = "public data of other agencies only; this agency is your own";
            found.refuse("spec.external", "public data", accepted);
            return found.all;
        }
        let claims = Claims::of_agency(name.as_str(), &agency.spec.consortium, external);
        let checked = claims
            .check(self.context.known)
            .and_then(|()| claims.check(self.bundle));
        checked.err().into_iter().for_each(|error| found.add_error(error));
        if let Some(Err(error)) = external.certificate_signing_request.as_deref().map(request::verify) {
            let accepted = "a certificate signing request in PEM";
            found.refuse("spec.external.certificateSigningRequest", &error.to_string(), accepted);
        }
        let certificate = external.certificate.as_deref();
        let certificate = certificate.and_then(|pem| Some((pem, found.certificate(pem, self.context)?)));
        if let Some((pem, info)) = &certificate {
            if !info.is_ca {
                found.refuse(
                    "spec.external.certificate",
                    "a certificate that may not issue certificates (not a CA)",
                    "an agency certificate",
                );
            }
            self.check_trusted(&agency.spec.consortium, pem, &mut found);
            check_same_account(external, info, &mut found);
        }
        let certified = certificate.as_ref().and_then(|(_, info)| info.governance_account);
        let key = certificate.and_then(|(_, info)| info.key());
        let status = self.status_of(name.as_str());
        let point = key.and_then(|key| key.node_id());
        let confirmed = ConfirmedKeys::of(self.context.known, name.as_str());
        if point.is_some()
            && let Err(error) = confirmed.check(status.as_ref().and_then(accepted_key), point)
        {
            found.add_error(error);
        }
        let kept = known.and_then(|it| it.spec.external.as_ref()?.attestation.as_ref());
        if let Err(error) = confirmed.check_signer(point, external.attestation.as_ref(), kept) {
            found.add_error(error);
        }
        // A mere applicant may apply again with new keys, which then need their own phrase.
        let before = known.and_then(|known| known.spec.external.as_ref());
        let account = before.filter(|it| it.certificate.is_some()).and_then(effective_account);
        if let Err(error) = check_account_unchanged(account, external) {
            found.add_error(error);
        }
        let newest = under_key(status.as_ref(), point).and_then(|status| status.attestation.as_ref());
        // An agency that has no certificate yet cannot attest anything. The registrar authenticates its signing request
        // out of band instead, by comparing the fingerprint.
        let is_first = external.certificate.is_none() && external.attestation.is_none() && newest.is_none();
        if !is_first {
            let before = Baseline { key, newest };
            let statement = Statement::agency(name.as_str(), &agency.spec.consortium, external);
            let checked = check(FIELD, external.attestation.as_ref(), &statement, before)
                .and_then(|()| check_account(external, certified, key));
            checked.err().into_iter().for_each(|error| found.add_error(error));
        }
        let checked = check_genesis(&external.genesis, key);
        checked.err().into_iter().for_each(|error| found.add_error(error));
        let checked = check_requests(name.as_str(), &external.requests, key, |node| self.owner(node));
        checked.err().into_iter().for_each(|error| found.add_error(error));
        found.all
    }

    pub(super) fn node(&self, name: &NodeName, node: &Node) -> Vec<String> {
        let mut found = Refusals::of("Node", name.as_str());
        let known = self.context.known.nodes.get(name);
        let Some(external) = &node.spec.external else {
            found.refuse(
                "spec.external",
                "none",
                "the node's public data; without this field it would become an own node, run in this namespace",
            );
            return found.all;
        };
        if known.is_some_and(|known| known.spec.external.is_none()) {
            found.refuse(
                "spec.external",
                "public data",
                "public data of other agencies' nodes only; this node is your own",
            );
            return found.all;
        }
        if let Err(error) = Claims::of_node(&node.spec.agency, name.as_str()).check(self.context.known) {
            found.add_error(error);
            return found.all;
        }
        let Some(issuer) = self.issuer(&node.spec.agency) else {
            let accepted = "an agency whose certificate is in this bundle, or in an external Agency of this namespace";
            found.refuse("spec.agency", &node.spec.agency, accepted);
            return found.all;
        };
        if let Some(pem) = &external.certificate {
            let info = found.certificate(pem, self.context);
            if let Err(error) = verify_issued_by(pem, issuer) {
                let accepted = format!("a certificate issued by Agency/{}", node.spec.agency);
                found.refuse(
                    "spec.external.certificate",
                    &format!("a certificate that fails verification ({error})"),
                    &accepted,
                );
            }
            check_same_id(external, info.and_then(|info| info.public_key), &mut found);
        }
        self.known_id(name, external, &mut found);
        let key = first(issuer).ok().and_then(|info| info.key());
        let accepted = known.and_then(|known| known.status.as_ref()?.attestation.as_ref());
        let status = self.status_of(&node.spec.agency);
        let confirmed = ConfirmedKeys::of(self.context.known, &node.spec.agency);
        let kept = known.and_then(|it| it.spec.external.as_ref()?.attestation.as_ref());
        let point = key.and_then(|key| key.node_id());
        if let Err(error) = confirmed.check_signer(point, external.attestation.as_ref(), kept) {
            found.add_error(error);
        }
        let newest = confirmed.node_baseline(status.as_ref(), point, name.as_str(), accepted);
        let before = Baseline { key, newest };
        let statement = Statement::node(name.as_str(), &node.spec.agency, external);
        let checked = check(FIELD, external.attestation.as_ref(), &statement, before);
        checked.err().into_iter().for_each(|error| found.add_error(error));
        found.all
    }

    pub(super) fn group(&self, name: &GroupName, group: &Group) -> Vec<String> {
        let mut found = Refusals::of("Group", name.as_str());
        self.consortium(&group.spec.consortium, &mut found);
        for (field, is_given) in [
            ("spec.agreed", group.spec.agreed.is_some()),
            ("spec.local", group.spec.local.is_some()),
        ] {
            if is_given {
                found.refuse(field, "entries", "none; each namespace writes this field itself");
            }
        }
        let known = self.context.known.groups.get(name);
        let is_joined = self
            .context
            .joins
            .iter()
            .any(|join| crate::group_arg::matches(join, name, group.spec.group_id));
        if known.is_none() && !is_joined && !self.has_part(group) {
            let accepted = format!(
                "a group in which one of your agencies has a seat or a sealer; to join this group, add --join {name}"
            );
            found.refuse("spec.genesis", "a group that you have no part in", &accepted);
        }
        if let Some(known) = known {
            check_same_genesis(known, group, &mut found);
        }
        found.all
    }

    fn status_of(&self, agency: &str) -> Option<StatusDetails> {
        Some(self.context.known.agencies.get(agency)?.status.as_ref()?.into())
    }

    fn consortium(&self, named: &str, found: &mut Refusals) {
        let known = &self.context.known.consortiums;
        if known.keys().all(|name| name.as_str() != named) {
            let names: Vec<_> = known.keys().map(|name| name.as_str()).collect();
            let accepted = if names.is_empty() {
                format!(
                    "a Consortium of {}; apply its manifest first",
                    self.context.known.namespace
                )
            } else {
                names.join(", ")
            };
            found.refuse("spec.consortium", named, &accepted);
        }
    }

    /// Records an error in `found` unless the certificate `pem` was issued by one of the consortium's trusted root
    /// (chain) certificates. Skips the check if the namespace knows no root yet.
    fn check_trusted(&self, consortium: &str, pem: &str, found: &mut Refusals) {
        let Some(known) = self.context.known.consortiums.get(consortium) else {
            return;
        };
        let listed = known.spec.trust.iter().flat_map(|trust| &trust.certificates);
        let own = known
            .status
            .iter()
            .flat_map(|status| status.certificate.iter().chain(&status.trusted));
        let mut errors = vec![];
        for chain in listed.chain(own) {
            match verify_issued_by(pem, chain) {
                Ok(()) => return,
                Err(error) => errors.push(error.to_string()),
            }
        }
        if !errors.is_empty() {
            let accepted = format!("a certificate issued by a trusted chain certificate of Consortium/{consortium}");
            found.refuse(
                "spec.external.certificate",
                &format!("a certificate that fails verification ({})", errors.join("; ")),
                &accepted,
            );
        }
    }

    /// Returns the PEM certificate of an agency that is run elsewhere, taken from the manifests being imported or,
    /// failing that, from the namespace.
    fn issuer(&self, agency: &str) -> Option<&str> {
        let of_bundle = self.bundle.agencies.get(agency);
        let of_bundle = of_bundle.and_then(|agency| agency.spec.external.as_ref()?.certificate.as_deref());
        let known = self.context.known.agencies.get(agency);
        let known = known.filter(|known| known.spec.external.is_some());
        let accepted = known.and_then(|known| known.status.as_ref()?.certificate.as_deref());
        of_bundle.or(accepted)
    }

    /// Returns the name of the agency that owns a Node, according to the manifests being imported or, failing that, the
    /// namespace.
    fn owner(&self, node: &str) -> Option<&str> {
        let found = self
            .bundle
            .nodes
            .get(node)
            .or_else(|| self.context.known.nodes.get(node))?;
        Some(found.spec.agency.as_str())
    }

    /// Records an error in `found` if the imported manifest changes the nodeID of an existing Node, or uses the nodeID
    /// of a Node with another name.
    fn known_id(&self, name: &NodeName, external: &ExternalNode, found: &mut Refusals) {
        const ID: &str = "spec.external.nodeId";
        let Some(id) = external_id(external) else { return };
        for (other, node) in &self.context.known.nodes {
            let Some(taken) = known_id(node) else { continue };
            match (other == name, taken == id) {
                (true, false) => {
                    let accepted = format!(
                        "{taken}, the nodeID that this Node already has here; a node with a new key needs a new name"
                    );
                    found.refuse(ID, &id.to_string(), &accepted);
                }
                (false, true) => found.refuse(ID, &format!("that of Node/{other}"), "a nodeID that no other Node has"),
                _ => {}
            }
        }
    }

    fn has_part(&self, group: &Group) -> bool {
        let known = self.context.known;
        let own = known
            .agencies
            .iter()
            .filter(|(_, agency)| agency.spec.external.is_none());
        let own: BTreeSet<&str> = own.map(|(name, _)| name.as_str()).collect();
        own.into_iter().any(|agency| takes_part(known, group, agency))
    }
}

/// Records an error in `found` if the agency declares a different governance account from the one in its certificate.
fn check_same_account(external: &ExternalAgency, certificate: &CertificateInfo, found: &mut Refusals) {
    let (Some(signed), Some(stated)) = (certificate.governance_account, &external.governance_account) else {
        return;
    };
    if stated.parse() != Ok(signed) {
        let accepted = format!("{signed}, which the agency's certificate names");
        found.refuse("spec.external.governanceAccount", stated, &accepted);
    }
}

fn check_same_id(external: &ExternalNode, certified: Option<NodeId>, found: &mut Refusals) {
    let (Some(stated), Some(certified)) = (&external.node_id, certified) else {
        return;
    };
    if !stated.eq_ignore_ascii_case(&certified.to_string()) {
        let accepted = format!("{certified}, the nodeID in the node's certificate");
        found.refuse("spec.external.nodeId", stated, &accepted);
    }
}

fn known_id(node: &Node) -> Option<NodeId> {
    let reported = || node.status.as_ref()?.node_id.as_ref()?.parse().ok();
    let external = node.spec.external.as_ref().and_then(external_id);
    external.or_else(reported)
}

/// Records an error in `found` for each genesis field in which the imported `group` differs from the existing Group
/// `known`. A genesis is immutable.
fn check_same_genesis(known: &Group, group: &Group, found: &mut Refusals) {
    let fixed = |group: &Group| {
        let mut genesis = group.spec.genesis.clone();
        genesis.hash = None;
        let spec = json!({"consortium": group.spec.consortium, "groupId": group.spec.group_id, "genesis": genesis});
        fields(&spec)
    };
    let word = |value: Option<String>| value.unwrap_or_else(|| "nothing".to_owned());
    for change in differences(&fixed(known), &fixed(group)) {
        let accepted = format!("{}, as it is known here: the genesis is immutable", word(change.before));
        found.refuse(&change.field, &word(change.after), &accepted);
    }
    let here = known.status.as_ref().and_then(|status| status.genesis_hash.as_ref());
    if let (Some(here), Some(pinned)) = (here, &group.spec.genesis.hash)
        && here != pinned
    {
        found.refuse("spec.genesis.hash", pinned, &format!("{here}, which was computed here"));
    }
}
