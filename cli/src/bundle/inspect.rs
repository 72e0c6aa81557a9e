//! Lists the contents of a bundle and checks their consistency, without a cluster.

use althing_crds::v1alpha1::{Agency, Attestation, Group, Node, SignedRequests};
use althing_planner::accounts;
use althing_planner::exchange::attestation::{Baseline, FIELD, Statement, check, check_genesis, check_requests};
use althing_planner::exchange::check::{pinned_key, signed_statement};
use althing_planner::exchange::claims::effective_account;
use althing_planner::kinds::PlanError;
use althing_planner::manifest::{Manifests, NamespaceManifests};
use althing_planner::name::Namespace;
use althing_planner::pki::inspect::{first, key_hash, verify_issued_by};
use althing_planner::pki::request;
use althing_planner::plan::PublicKey;
use anyhow::Context;
use jiff::Timestamp;
use serde::Serialize;

use super::args::InspectArgs;
use super::read;
use crate::phrase::Phrase;
use crate::terminal::output::{self, Format};
use crate::terminal::wrap::{WIDTH, wrap};

/// The width in terminal columns of the report's label column, including its indentation.
const MARGIN: usize = 16;

/// The details and problems that `bundle inspect` reports for one manifest in an agency's exported file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
struct ObjectReport {
    /// The inspected object, written as `Kind/name`.
    object: String,
    /// The lines of the report as pairs of label and value, in display order.
    details: Vec<(&'static str, String)>,
    problems: Vec<String>,
}

/// Runs `bundle inspect`, which prints the contents of a bundle (a file of an agency's public manifests). Returns
/// `false` if any object has a problem.
///
/// # Errors
///
/// Fails if the file cannot be read or is not a bundle.
pub fn run(args: &InspectArgs, output: Format) -> anyhow::Result<bool> {
    // The parser requires a namespace, and any name will do.
    let namespace = Namespace::new("bundle").context("a namespace")?;
    let found = inspect_objects(&read::bundle(&args.file, &namespace)?, Timestamp::now());
    match output {
        Format::Json => output::json(&found)?,
        Format::Table => output::text(&found.iter().map(block).collect::<Vec<_>>().join("\n"))?,
    }
    Ok(found.iter().all(|report| report.problems.is_empty()))
}

fn inspect_objects(bundle: &Manifests, now: Timestamp) -> Vec<ObjectReport> {
    let namespaces = bundle.namespaces.values();
    namespaces.flat_map(|manifests| of(manifests, now)).collect()
}

fn of(manifests: &NamespaceManifests, now: Timestamp) -> Vec<ObjectReport> {
    let consortiums = manifests.consortiums.keys().map(|name| ObjectReport {
        object: format!("Consortium/{name}"),
        problems: vec!["a bundle has agencies, nodes and groups; each namespace writes its own Consortium".to_owned()],
        ..ObjectReport::default()
    });
    let agencies = manifests
        .agencies
        .iter()
        .map(|(name, agency)| of_agency(name.as_str(), agency, manifests, now));
    let nodes = manifests
        .nodes
        .iter()
        .map(|(name, node)| of_node(name.as_str(), node, manifests, now));
    let groups = manifests
        .groups
        .iter()
        .map(|(name, group)| of_group(name.as_str(), group));
    consortiums.chain(agencies).chain(nodes).chain(groups).collect()
}

fn of_agency(name: &str, agency: &Agency, manifests: &NamespaceManifests, now: Timestamp) -> ObjectReport {
    let mut report = ObjectReport {
        object: format!("Agency/{name}"),
        ..ObjectReport::default()
    };
    report.add_detail("consortium", &agency.spec.consortium);
    let Some(external) = &agency.spec.external else {
        report.add_problem("it has no spec.external: if applied, it would become an own agency, run in your namespace");
        return report;
    };
    report.certificate(external.certificate.as_deref(), now);
    match external.certificate_signing_request.as_deref().map(request::verify) {
        None => {}
        Some(Ok(request)) => report.add_detail("request", &request.fingerprint),
        Some(Err(error)) => report.add_problem(&format!("its request: {error}")),
    }
    let requested = external
        .certificate_signing_request
        .as_deref()
        .and_then(|pem| request::verify(pem).ok());
    let certified = || Some(first(external.certificate.as_deref()?).ok()?.key_hash);
    if let Some(hash) = requested.map(|it| key_hash(&it.public_key)).or_else(certified) {
        report.add_detail("newest key", &hash.to_string());
    }
    let effective = effective_account(external).map(|it| it.to_string());
    let account = external.governance_account.clone().or(effective);
    report.add_detail("account", account.as_deref().unwrap_or("none"));
    let key = pinned_key(external);
    let statement = signed_statement(name, &agency.spec.consortium, external);
    match (&external.certificate, &external.attestation) {
        (None, None) => report.add_detail(
            "attestation",
            "none: compare the fingerprint with the agency over another channel",
        ),
        (_, attestation) => report.attestation(attestation.as_ref(), &statement, key),
    }
    if let Some(found) = external.certificate.as_deref().and_then(|pem| first(pem).ok()) {
        report.add_detail(
            "subject",
            &format!("{:?} of {:?}", found.common_name, found.organization),
        );
    }
    if let Ok(phrase) = Phrase::of(name, agency) {
        report.add_detail("phrase", &phrase.to_string());
        report.add_detail("", "The signature does not show who sent this. At a first contact, have the agency read out the phrase of its own file by telephone, and give what you hear to bundle import --phrase.");
    }
    for signed in external.genesis.iter().filter(|it| it.attestation.undecoded.is_none()) {
        report.add_detail("genesis", &format!("{} {}", signed.group, signed.hash));
        if let Some(block) = signed
            .checkpoint
            .as_deref()
            .and_then(super::public_data::describe_checkpoint)
        {
            report.add_detail("checkpoint", &block);
        }
        if check_genesis(std::slice::from_ref(signed), key).is_ok() {
            let sequence = signed.attestation.sequence;
            report.add_detail(
                "",
                &format!("attestation holds (the agency's signature is valid), sequence {sequence}"),
            );
        }
    }
    if let Err(error) = check_genesis(&external.genesis, key) {
        report.add_error(error);
    }
    if let Some(trust) = external.trust.as_ref().filter(|it| it.undecoded.is_none()) {
        report.add_detail(
            "trusts",
            &format!("{} (SHA-256 of the set of chain certificates)", trust.certificates),
        );
    }
    external.requests.iter().for_each(|requests| report.requests(requests));
    let owner = |node: &str| Some(manifests.nodes.get(node)?.spec.agency.as_str());
    if let Err(error) = check_requests(name, &external.requests, key, owner) {
        report.add_error(error);
    }
    report
}

fn of_node(name: &str, node: &Node, manifests: &NamespaceManifests, now: Timestamp) -> ObjectReport {
    let mut report = ObjectReport {
        object: format!("Node/{name}"),
        ..ObjectReport::default()
    };
    report.add_detail("agency", &node.spec.agency);
    let Some(external) = &node.spec.external else {
        report.add_problem("it has no spec.external: if applied, it would become an own node, run in your namespace");
        return report;
    };
    report.add_detail("nodeID", external.node_id.as_deref().unwrap_or("none"));
    report.add_detail("address", external.address.as_deref().unwrap_or("none"));
    report.certificate(external.certificate.as_deref(), now);
    let issuer = manifests.agencies.get(node.spec.agency.as_str());
    let issuer = issuer.and_then(|agency| agency.spec.external.as_ref()?.certificate.as_ref());
    match issuer {
        Some(issuer) => {
            let key = first(issuer).ok().and_then(|found| found.key());
            let statement = Statement::node(name, &node.spec.agency, external);
            report.attestation(external.attestation.as_ref(), &statement, key);
        }
        None => report.add_detail(
            "attestation",
            "not checked: the certificate of its agency is not in this file",
        ),
    }
    let Some(pem) = &external.certificate else {
        return report;
    };
    let certified = first(pem)
        .ok()
        .and_then(|found| found.public_key)
        .map(|id| id.to_string());
    if let (Some(stated), Some(certified)) = (&external.node_id, certified)
        && !stated.eq_ignore_ascii_case(&certified)
    {
        report.add_problem(&format!("its certificate is of another nodeID: {certified}"));
    }
    if let Some(Err(error)) = issuer.map(|issuer| verify_issued_by(pem, issuer)) {
        report.add_problem(&format!(
            "its certificate was not issued by Agency/{}: {error}",
            node.spec.agency
        ));
    }
    report
}

fn of_group(name: &str, group: &Group) -> ObjectReport {
    let spec = &group.spec;
    let mut report = ObjectReport {
        object: format!("Group/{name}"),
        ..ObjectReport::default()
    };
    report.add_detail("consortium", &spec.consortium);
    report.add_detail("group ID", &spec.group_id.to_string());
    report.add_detail("sealers", &spec.genesis.sealers.join(", "));
    for (option, is_on) in [
        ("fiscoSemantics", spec.genesis.fisco_semantics),
        ("privacyContracts", spec.genesis.privacy_contracts),
    ] {
        if is_on {
            report.add_detail("option", option);
        }
    }
    for extension in &spec.genesis.extensions {
        let text = format!(
            "{}, version {} at {}",
            extension.name, extension.version, extension.address
        );
        report.add_detail("extension", &text);
    }
    for (permission, entries) in althing_planner::permissions::of_genesis(spec.genesis.permissions.as_ref()) {
        report.add_detail("permission", &format!("{permission}: [{}]", entries.join(", ")));
    }
    match accounts::of_spec(&spec.genesis.accounts) {
        Ok(found) if found.is_empty() => {}
        Ok(found) => {
            report.add_detail("accounts", &format!("{} in block 0", spec.genesis.accounts.len()));
            report
                .details
                .extend(accounts::key_warning(&found).map(|text| ("warning", text)));
        }
        Err(error) => report.add_error(error),
    }
    match &spec.genesis.hash {
        Some(hash) => report.add_detail("genesis", hash),
        None => report.add_problem("spec.genesis.hash is not given: nothing pins the genesis"),
    }
    if spec.recovery.is_some() {
        report.add_detail(
            "recovery",
            "nodes will follow spec.recovery; confirm it with another agency",
        );
    }
    if spec.local.is_some() {
        report.add_problem("spec.local applies to one namespace and must not be in a bundle");
    }
    report
}

impl ObjectReport {
    fn add_detail(&mut self, label: &'static str, value: &str) {
        self.details.push((label, value.to_owned()));
    }

    fn add_problem(&mut self, problem: &str) {
        self.problems.push(problem.to_owned());
    }

    fn certificate(&mut self, pem: Option<&str>, now: Timestamp) {
        let Some(pem) = pem else {
            self.add_detail("certificate", "none");
            return;
        };
        match first(pem) {
            Ok(found) => {
                self.add_detail("certificate", &found.fingerprint);
                self.add_detail("until", &found.not_after.to_string());
                if !found.is_valid_at(now) {
                    self.add_problem(&format!(
                        "its certificate is valid from {} to {}",
                        found.not_before, found.not_after
                    ));
                }
            }
            Err(error) => self.add_problem(&format!("its certificate: {error}")),
        }
    }

    fn attestation(&mut self, found: Option<&Attestation>, statement: &Statement<'_>, key: Option<PublicKey>) {
        let before = Baseline { key, newest: None };
        match check(FIELD, found, statement, before) {
            Ok(()) => {
                let sequence = found.map(|attestation| attestation.sequence).unwrap_or_default();
                self.add_detail("attestation", &format!("holds, sequence {sequence}"));
            }
            Err(error) => self.add_error(error),
        }
    }

    fn requests(&mut self, requests: &SignedRequests) {
        let members = requests.members.iter();
        let members =
            members.map(|it| format!("{}: {} as {:?}, change {}", requests.group, it.node, it.role, it.change));
        let seat = requests.seat.iter();
        let seat = seat.map(|it| {
            format!(
                "{}: a seat of weight {}, change {}",
                requests.group, it.weight, it.change
            )
        });
        let lines: Vec<String> = members.chain(seat).collect();
        lines.iter().for_each(|line| self.add_detail("asks for", line));
    }

    fn add_error(&mut self, error: PlanError) {
        let (PlanError::Pending(cause) | PlanError::Stalled(cause)) = error;
        self.problems.push(cause.message);
    }
}

fn block(report: &ObjectReport) -> String {
    let mut text = format!("{}\n", report.object);
    let details = report.details.iter().map(|(label, value)| (*label, value));
    for (label, value) in details.chain(report.problems.iter().map(|problem| ("PROBLEM", problem))) {
        for (position, line) in wrap(value, WIDTH - MARGIN).into_iter().enumerate() {
            let label = if position == 0 { label } else { "" };
            text.push_str(&format!("  {label:<width$}{line}\n", width = MARGIN - 2));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The agency certificate of the examples, which is also an authority.
    const AGENCY: &str = include_str!("../../../crds/examples/agency-external.yaml");

    fn at(text: &str, now: &str) -> Vec<ObjectReport> {
        let namespace = Namespace::new("bundle").unwrap();
        let bundle = read::manifests("bundle.yaml", text.to_owned(), &namespace).unwrap();
        inspect_objects(&bundle, now.parse().unwrap())
    }

    fn found(text: &str) -> Vec<ObjectReport> {
        at(text, "2027-01-01T00:00:00Z")
    }

    #[test]
    fn an_agency_s_fingerprint_and_account_are_shown() {
        let found = found(AGENCY);
        let text = block(&found[0]);
        assert!(
            text.starts_with("Agency/agency-b\n  consortium    trade\n  certificate   "),
            "{text}"
        );
        assert!(
            text.contains("account       0x9d8a62f656a8d1615c1294fd71e9cfb3e4855a4f\n"),
            "{text}"
        );
        for word in ["subject", "phrase", "telephone"] {
            assert!(text.contains(word), "{text}");
        }
        assert!(
            found[0].problems[0].contains("spec.external.attestation: found none"),
            "{text}"
        );
    }

    #[test]
    fn a_node_whose_certificate_is_another_s_is_found_out() {
        let agency: serde_json::Value = serde_yaml::from_str(AGENCY).unwrap();
        let certificate = &agency["spec"]["external"]["certificate"];
        let node = serde_json::json!({
            "apiVersion": "althing.dev/v1alpha1", "kind": "Node", "metadata": {"name": "node-3"},
            "spec": {"agency": "agency-b", "external": {"nodeId": "6b".repeat(64), "certificate": certificate}},
        });
        let found = found(&format!("{AGENCY}---\n{node}\n"));
        let problems = found[1].problems.join("; ");
        assert!(problems.contains("of another nodeID"), "{problems}");
        let late = at(AGENCY, "2050-01-01T00:00:00Z");
        let problems = late[0].problems.join("; ");
        assert!(problems.contains("is valid from"), "{problems}");
    }

    #[test]
    fn inspect_reports_agency_that_is_not_external() {
        let own = "apiVersion: althing.dev/v1alpha1\nkind: Agency\nmetadata: {name: a}\nspec: {consortium: trade}\n";
        assert!(found(own)[0].problems[0].contains("would become an own agency"));
    }

    #[test]
    fn genesis_options_are_shown_when_on() {
        let group = serde_json::json!({
            "apiVersion": "althing.dev/v1alpha1", "kind": "Group", "metadata": {"name": "g"},
            "spec": {"consortium": "trade", "groupId": 1, "genesis": {
                "timestamp": "2026-01-01T00:00:00Z", "sealers": ["n"], "privacyContracts": true,
            }},
        });
        let mut group: Group = serde_json::from_value(group).unwrap();
        let text = block(&of_group("g", &group));
        assert!(
            text.contains("privacyContracts") && !text.contains("millisecond"),
            "{text}"
        );
        group.spec.genesis.fisco_semantics = true;
        assert!(block(&of_group("g", &group)).contains("fiscoSemantics"));
    }
}
