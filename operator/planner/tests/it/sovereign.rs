//! The sovereign form: a registrar in one namespace, an agency in another, public data between them.

use althing_crds::v1alpha1::Revocations;
use althing_planner::health::status::{ConditionType, ObjectRef, Reason, StatusDetails};
use althing_planner::manifest::{Manifests, SourceFile};
use althing_planner::name::AgencyName;
use althing_planner::pki::{IssuerMaterial, PrivateKey, Profile, Role, issue, request};
use althing_planner::plan::{CertificateOrder, Identity, IssueReason, NamespacePlan, RequestContent, RequestOrder};

use crate::support::{MemoryEdge, changed, edition, manifests, now};

fn file(text: String) -> SourceFile {
    SourceFile {
        name: "test.yaml".into(),
        text,
    }
}

fn indent(pem: &str, by: usize) -> String {
    pem.lines().map(|line| format!("{}{line}\n", " ".repeat(by))).collect()
}

fn registrar(agency_d: &str, admit: &str) -> Manifests {
    let edition = edition();
    let text = format!(
        "apiVersion: althing.dev/v1alpha1\nkind: Consortium\nmetadata: {{name: trade, namespace: hub}}\nspec:\n  chainId: 20260\n  cryptography: {edition}\n  registrar:\n    managed: {{}}\n{admit}{agency_d}"
    );
    manifests(&[file(text)])
}

fn sovereign(chain: &str, certificate: Option<&str>) -> Manifests {
    let certificate = certificate
        .map(|pem| format!("  certificate: |\n{}", indent(pem, 4)))
        .unwrap_or_default();
    let edition = edition();
    let text = format!(
        "apiVersion: althing.dev/v1alpha1\nkind: Consortium\nmetadata: {{name: trade, namespace: home}}\nspec:\n  chainId: 20260\n  cryptography: {edition}\n  trust:\n    certificates:\n    - |\n{}---\napiVersion: althing.dev/v1alpha1\nkind: Agency\nmetadata: {{name: agency-d, namespace: home}}\nspec:\n  consortium: trade\n{certificate}",
        indent(chain, 6)
    );
    manifests(&[file(text)])
}

fn details(plan: &NamespacePlan, object: &ObjectRef) -> StatusDetails {
    plan.statuses
        .iter()
        .find(|status| status.object == *object)
        .unwrap()
        .details
        .clone()
}

fn reason(plan: &NamespacePlan, object: &ObjectRef) -> Reason {
    let status = plan.statuses.iter().find(|status| status.object == *object).unwrap();
    status.condition(ConditionType::Ready).unwrap().reason
}

fn agency_d() -> ObjectRef {
    ObjectRef::Agency(AgencyName::new("agency-d").unwrap())
}

#[test]
fn agency_requests_certificate_when_chain_key_is_remote() {
    let mut hub = MemoryEdge::default();
    let mut home = MemoryEdge {
        draws: 1000,
        ..MemoryEdge::default()
    };
    let (_, plan) = hub.converge(&registrar("", ""), "hub", now());
    let consortium = ObjectRef::Consortium("trade".to_owned().try_into().unwrap());
    let chain = details(&plan, &consortium).certificate.unwrap();

    let (steps, plan) = home.converge(&sovereign(&chain, None), "home", now());
    assert!(
        !steps.iter().any(|step| step.contains("chain-ca")),
        "the chain key is not here: {steps:#?}"
    );
    assert_eq!(reason(&plan, &agency_d()), Reason::AwaitingCertificate);
    assert!(format!("{:?}", plan.statuses).contains("`accept` on the welcome file"));
    let asked = details(&plan, &agency_d());
    let request = asked.certificate_signing_request.unwrap();

    let external = format!(
        "---\napiVersion: althing.dev/v1alpha1\nkind: Agency\nmetadata: {{name: agency-d, namespace: hub}}\nspec:\n  consortium: trade\n  external:\n    certificateSigningRequest: |\n{}",
        indent(&request, 6)
    );
    let (steps, plan) = hub.converge(&registrar(&external, ""), "hub", now());
    assert!(steps.is_empty(), "nobody is signed who is not admitted: {steps:#?}");
    assert_eq!(reason(&plan, &agency_d()), Reason::AwaitingCertificate);
    let wrong = format!(
        "    admit: [{{agency: agency-d, csrFingerprint: \"{}\"}}]\n",
        "0".repeat(64)
    );
    let (steps, _) = hub.converge(&registrar(&external, &wrong), "hub", now());
    assert!(steps.is_empty(), "nor who is admitted with another request: {steps:#?}");
    let admit = format!(
        "    admit: [{{agency: agency-d, csrFingerprint: \"{}\"}}]\n",
        asked.csr_fingerprint.unwrap()
    );
    let (steps, plan) = hub.converge(&registrar(&external, &admit), "hub", now());
    assert_eq!(
        steps,
        ["issue certificate of agency-ca/agency-d by chain-ca/trade", "--"]
    );
    let answer = details(&plan, &agency_d());
    assert_eq!(
        answer.governance_account, asked.governance_account,
        "the account came through the request"
    );

    let (steps, plan) = home.converge(&sovereign(&chain, answer.certificate.as_deref()), "home", now());
    assert!(
        steps.contains(&"keep certificate of agency-ca/agency-d".to_owned()),
        "{steps:#?}"
    );
    assert_eq!(reason(&plan, &agency_d()), Reason::Done);
    let sdk = Identity::Sdk(AgencyName::new("agency-d").unwrap());
    assert!(
        home.observed.keys.identities[&sdk].certificate.is_some(),
        "and issues its own from now on"
    );
}

/// A certificate from an authority that rewrites the subject and keeps only the request's key.
fn signed_elsewhere(authority: &mut MemoryEdge, request: &str) -> String {
    let chain = Identity::first_chain_ca("trade".to_owned().try_into().unwrap());
    let order = CertificateOrder {
        subject: Identity::AgencyCa(AgencyName::new("agency-d").unwrap()),
        issuer: chain.clone(),
        profile: Profile {
            role: Role::Agency,
            organization: "An SM Authority".to_owned(),
            governance_account: None,
        },
        common_name: "Subordinate 7".to_owned(),
        not_before: now(),
        not_after: now() + Role::Sdk.validity(),
        dns_names: vec![],
        request: None,
        reason: IssueReason::First,
    };
    let issuer = IssuerMaterial {
        key: &authority.keys[&chain],
        certificate: authority.observed.keys.identities[&chain].certificate.as_deref(),
    };
    let subject = request::verify(request).unwrap().key();
    issue(&order, &subject, &issuer, &mut |bytes| bytes.fill(7)).unwrap()
}

#[test]
fn answer_without_account_is_accepted_and_own_account_reported() {
    let mut authority = MemoryEdge::default();
    let (_, plan) = authority.converge(&registrar("", ""), "hub", now());
    let consortium = ObjectRef::Consortium("trade".to_owned().try_into().unwrap());
    let chain = details(&plan, &consortium).certificate.unwrap();
    let mut home = MemoryEdge {
        draws: 1000,
        ..MemoryEdge::default()
    };
    let (_, plan) = home.converge(&sovereign(&chain, None), "home", now());
    let asked = details(&plan, &agency_d());
    let answer = signed_elsewhere(&mut authority, &asked.certificate_signing_request.unwrap());
    let (_, plan) = home.converge(&sovereign(&chain, Some(&answer)), "home", now());
    assert_eq!(reason(&plan, &agency_d()), Reason::Done);
    let reported = details(&plan, &agency_d());
    assert!(reported.governance_account.is_some());
    assert_eq!(reported.governance_account, asked.governance_account);
}

#[test]
fn agency_stalls_when_answer_has_wrong_chain_or_key() {
    let mut hub = MemoryEdge::default();
    let mut other = MemoryEdge {
        draws: 500,
        ..MemoryEdge::default()
    };
    let consortium = ObjectRef::Consortium("trade".to_owned().try_into().unwrap());
    let chain_of = |edge: &mut MemoryEdge| {
        let (_, plan) = edge.converge(&registrar("", ""), "hub", now());
        details(&plan, &consortium).certificate.unwrap()
    };
    let chain = chain_of(&mut hub);
    let foreign = chain_of(&mut other);
    let mut home = MemoryEdge {
        draws: 1000,
        ..MemoryEdge::default()
    };
    for (answer, expected) in [(&foreign, Reason::CertificateInvalid), (&chain, Reason::InvalidSpec)] {
        let (_, plan) = home.converge(&sovereign(&chain, Some(answer)), "home", now());
        let status = plan.statuses.iter().find(|status| status.object == agency_d()).unwrap();
        assert!(status.is(ConditionType::Stalled));
        assert_eq!(reason(&plan, &agency_d()), expected);
    }
}

#[test]
fn revocation_list_is_signed_and_refused_when_altered() {
    let mut hub = MemoryEdge::default();
    let id = "ab".repeat(64);
    let list = format!(
        "  revocations:\n    sequence: 3\n    nodeIds: [\"{id}\"]\n    keyHashes: [\"{id:.64}\"]\n    accounts: [\"0x{id:.40}\"]\n"
    );
    let (steps, plan) = hub.converge(&registrar("", &list), "hub", now());
    assert!(
        steps.contains(&"attest for chain-ca/trade: Consortium/trade".to_owned()),
        "{steps:#?}"
    );
    let consortium = ObjectRef::Consortium("trade".to_owned().try_into().unwrap());
    let reported = details(&plan, &consortium);
    let chain = reported.certificate.unwrap();
    let signed = reported.revocations.unwrap();
    let (steps, _) = hub.converge(&registrar("", &list), "hub", now());
    assert!(steps.is_empty(), "it is signed once: {steps:#?}");

    let taken = |list: &Revocations| {
        let all = changed(&sovereign(&chain, None), "home", |namespace| {
            let consortium = namespace.consortiums.values_mut().next().unwrap();
            consortium.spec.revocations = Some(list.clone());
        });
        let plan = MemoryEdge::default().plan(&all, "home", now());
        reason(&plan, &consortium)
    };
    assert_eq!(taken(&signed), Reason::Done);
    let changes: [fn(&mut Revocations); 5] = [
        |list| list.sequence += 1,
        |list| list.node_ids.clear(),
        |list| list.key_hashes.push("cd".repeat(32)),
        |list| list.accounts[0] = format!("0x{}", "cd".repeat(20)),
        |list| list.signature = Some("0".repeat(128)),
    ];
    for change in changes {
        let mut other = signed.clone();
        change(&mut other);
        assert_eq!(taken(&other), Reason::InvalidSpec, "{other:?}");
    }
}

/// The hub with agency D admitted, and D's home with the answer taken in; D's status.
fn admitted() -> (MemoryEdge, String, StatusDetails) {
    let mut hub = MemoryEdge::default();
    let mut home = MemoryEdge {
        draws: 1000,
        ..MemoryEdge::default()
    };
    let consortium = ObjectRef::Consortium("trade".to_owned().try_into().unwrap());
    let chain = details(&hub.converge(&registrar("", ""), "hub", now()).1, &consortium)
        .certificate
        .unwrap();
    let asked = details(&home.converge(&sovereign(&chain, None), "home", now()).1, &agency_d());
    let admit = format!(
        "    admit: [{{agency: agency-d, csrFingerprint: \"{}\"}}]\n",
        asked.csr_fingerprint.unwrap()
    );
    let request = asked.certificate_signing_request.unwrap();
    let external = format!("    certificateSigningRequest: |\n{}", indent(&request, 6));
    let plan = hub.converge(&registrar(&external_d(&external), &admit), "hub", now()).1;
    let answer = details(&plan, &agency_d()).certificate.unwrap();
    let plan = home.converge(&sovereign(&chain, Some(&answer)), "home", now()).1;
    (hub, admit, details(&plan, &agency_d()))
}

fn external_d(external: &str) -> String {
    format!(
        "---\napiVersion: althing.dev/v1alpha1\nkind: Agency\nmetadata: {{name: agency-d, namespace: hub}}\nspec:\n  consortium: trade\n  external:\n{external}"
    )
}

/// Agency D's manifest in its bundle, once it has a certificate.
fn bundle_of_d(reported: &StatusDetails) -> String {
    let attestation = reported.attestation.as_ref().unwrap();
    external_d(&format!(
        "    certificate: |\n{}    certificateSigningRequest: |\n{}    governanceAccount: \"{}\"\n    governanceProof: \"{}\"\n    attestation: {}\n",
        indent(reported.certificate.as_ref().unwrap(), 6),
        indent(reported.certificate_signing_request.as_ref().unwrap(), 6),
        reported.governance_account.unwrap(),
        reported.governance_proof.as_ref().unwrap(),
        serde_json::json!(attestation),
    ))
}

#[test]
fn registrar_renews_when_bundle_carries_current_certificate() {
    let (mut hub, admit, reported) = admitted();
    let all = registrar(&bundle_of_d(&reported), &admit);
    let (steps, plan) = hub.converge(&all, "hub", now());
    assert!(steps.is_empty(), "it holds: {steps:#?}");
    assert_eq!(reason(&plan, &agency_d()), Reason::Done);
    let later = now() + jiff::SignedDuration::from_hours(3 * 365 * 24);
    let (steps, plan) = hub.converge(&all, "hub", later);
    assert!(
        steps.contains(&"issue certificate of agency-ca/agency-d by chain-ca/trade".to_owned()),
        "{steps:#?}"
    );
    let renewed = details(&plan, &agency_d()).certificate;
    assert!(
        renewed.is_some() && renewed != reported.certificate,
        "it is told for D to take home"
    );
    assert_eq!(reason(&plan, &agency_d()), Reason::Done);
}

#[test]
fn request_is_unanswered_when_certificate_was_not_admitted() {
    let (_, _, reported) = admitted();
    let (mut stranger, _, _) = admitted();
    let later = now() + jiff::SignedDuration::from_hours(3 * 365 * 24);
    let (steps, plan) = stranger.converge(&registrar(&bundle_of_d(&reported), ""), "hub", later);
    assert!(
        !steps.iter().any(|step| step.contains("agency-ca/agency-d")),
        "{steps:#?}"
    );
    assert_eq!(reason(&plan, &agency_d()), Reason::Done);
}

/// The registrar's response to a request under `name`: the steps, the reason and the message.
fn registrar_response(name: &str, request: &str, fingerprint: &str) -> (Vec<String>, Reason, String) {
    let external = format!(
        "---\napiVersion: althing.dev/v1alpha1\nkind: Agency\nmetadata: {{name: {name}, namespace: hub}}\nspec:\n  consortium: trade\n  external:\n    certificateSigningRequest: |\n{}",
        indent(request, 6)
    );
    let admit = format!("    admit: [{{agency: {name}, csrFingerprint: \"{fingerprint}\"}}]\n");
    let mut hub = MemoryEdge::default();
    hub.converge(&registrar("", ""), "hub", now());
    let (steps, plan) = hub.converge(&registrar(&external, &admit), "hub", now());
    let object = ObjectRef::Agency(AgencyName::new(name).unwrap());
    let status = plan.statuses.iter().find(|status| status.object == object).unwrap();
    let ready = status.condition(ConditionType::Ready).unwrap();
    (steps, ready.reason, ready.message.clone())
}

#[test]
fn admitted_request_is_not_signed_when_name_is_foreign() {
    let (_, _, reported) = admitted();
    let request = reported.certificate_signing_request.unwrap();
    let fingerprint = reported.csr_fingerprint.unwrap();
    let (steps, _, _) = registrar_response("agency-d", &request, &fingerprint);
    assert!(
        steps.iter().any(|step| step.contains("agency-ca/agency-d")),
        "{steps:#?}"
    );
    let (steps, reason, message) = registrar_response("agency-e", &request, &fingerprint);
    assert!(
        !steps.iter().any(|step| step.contains("agency-ca")),
        "nobody gets a certificate: {steps:#?}"
    );
    assert_eq!(reason, Reason::InvalidSpec, "{message}");
    for part in ["spec.external.certificateSigningRequest", "\"agency-d\"", "agency-e"] {
        assert!(message.contains(part), "{message}");
    }
}

#[test]
fn bundle_is_refused_when_its_request_was_swapped() {
    let (mut hub, admit, reported) = admitted();
    let plan = hub
        .converge(&registrar(&bundle_of_d(&reported), &admit), "hub", now())
        .1;
    assert_eq!(reason(&plan, &agency_d()), Reason::Done);
    // Somebody who writes to Git puts in a request for other keys.
    let governance = Identity::Governance(AgencyName::new("agency-d").unwrap());
    let kind = governance.kind().key(edition());
    let governance_key = PrivateKey::generate(kind, &mut |bytes: &mut [u8]| bytes.fill(7)).unwrap();
    let order = RequestOrder {
        identity: Identity::AgencyCa(AgencyName::new("agency-d").unwrap()),
        common_name: "agency-d".to_owned(),
        organization: "trade".to_owned(),
        content: RequestContent::SignedBy(governance),
    };
    let other = &hub.keys[&Identity::first_chain_ca("trade".to_owned().try_into().unwrap())];
    let swapped = StatusDetails {
        certificate_signing_request: request::make(&order, other, Some(&governance_key)).ok(),
        ..reported
    };
    let (steps, plan) = hub.converge(&registrar(&bundle_of_d(&swapped), &admit), "hub", now());
    assert!(steps.is_empty(), "{steps:#?}");
    assert_eq!(reason(&plan, &agency_d()), Reason::AttestationInvalid);
}
