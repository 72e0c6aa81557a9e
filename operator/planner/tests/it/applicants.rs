//! spec/governance.md 3: the public data that an agency signs before it has a certificate, as other founders receive it.

use althing_crds::v1alpha1::PublicDataSource;
use althing_planner::exchange::check::Checker;
use althing_planner::health::status::ConditionType;
use serde_json::{Value, json};

use crate::bundle_gossip::{Home, acquainted};
use crate::support::{namespace_of, now};

/// Returns the applicant C, and the `spec.external` of its Agency and of its Node c-0.
fn applicant(member: &Home) -> (Home, Value, Value) {
    let mut c = Home::new(2000);
    let consortium = member.documents.iter().find(|it| it["kind"] == "Consortium").unwrap();
    c.documents.push(consortium.clone());
    c.put("Agency", "c", json!({"consortium": "trade"}));
    c.put("Node", "c-0", json!({"agency": "c"}));
    let asked = c.status("Agency/c").details;
    let agency = json!({
        "certificateSigningRequest": asked.certificate_signing_request,
        "governanceAccount": asked.governance_account.unwrap().to_string(),
        "governanceProof": asked.governance_proof,
        "attestation": asked.attestation,
    });
    let node = c.status("Node/c-0").details;
    let node = json!({"nodeId": node.node_id, "address": node.address, "keyProof": node.key_proof, "attestation": node.attestation});
    (c, agency, node)
}

/// Returns whether an import into `home` accepts C with this data.
fn is_importable(home: &Home, agency: &Value, node: &Value) -> bool {
    let mut file = Home::new(0);
    file.put("Agency", "c", json!({"consortium": "trade", "external": agency}));
    file.put("Node", "c-0", json!({"agency": "c", "external": node}));
    home.import_refusal(&file).is_none()
}

impl Home {
    /// Checks the one Agency in `file` and its Nodes as `bundle import` does, and returns the first error.
    pub(crate) fn import_refusal(&self, file: &Self) -> Option<String> {
        let known = namespace_of(&self.manifests(), "default");
        let file = namespace_of(&file.manifests(), "default");
        let statuses = self.edge.observed.records.statuses.iter();
        let roots: Vec<_> = statuses
            .flat_map(|it| &it.details.trusted)
            .map(String::as_str)
            .collect();
        let checker = Checker::for_import(&known, &file, now());
        let (name, agency) = file.agencies.first_key_value().unwrap();
        let external = agency.spec.external.as_ref().unwrap();
        let checked = checker.agency(name, &agency.spec.consortium, external, &roots);
        let checked = checked.and_then(|issuer| {
            file.nodes.iter().try_for_each(|(node, object)| {
                let external = object.spec.external.as_ref().unwrap();
                checker.node(node, name, external, &issuer).map(drop)
            })
        });
        checked.err().map(|error| format!("{error:?}"))
    }
}

#[test]
fn applicants_data_holds_before_and_after_the_registrar_adds_its_certificate() {
    let (mut a, mut b) = acquainted();
    let (mut c, mut agency, node) = applicant(&b);
    assert!(is_importable(&b, &agency, &node));

    let fingerprint = c.status("Agency/c").details.csr_fingerprint;
    let consortium = a.documents.iter_mut().find(|it| it["kind"] == "Consortium").unwrap();
    let admitted = consortium["spec"]["registrar"]["admit"].as_array_mut().unwrap();
    admitted.push(json!({"agency": "c", "csrFingerprint": fingerprint}));
    a.put("Agency", "c", json!({"consortium": "trade", "external": agency}));
    let certificate = a.status("Agency/c").details.certificate.unwrap();
    agency["certificate"] = json!(certificate);
    assert!(is_importable(&b, &agency, &node));
    b.put("Agency", "c", json!({"consortium": "trade", "external": agency}));
    b.put("Node", "c-0", json!({"agency": "c", "external": node}));
    assert!(b.status("Agency/c").is(ConditionType::Ready));
    assert!(b.status("Node/c-0").is(ConditionType::Ready));

    // A user may paste the certificate with a comment and other line ends.
    let pasted = format!("from a\r\n{}", certificate.replace('\n', "\r\n"));
    c.put("Agency", "c", json!({"consortium": "trade", "certificate": pasted}));
    c.import(&a.edge.observed.records.bundles["a"]);
    b.hear(c.bundle("c"));
    for object in ["Agency/c", "Node/c-0"] {
        let status = b.status(object);
        assert!(status.is(ConditionType::Ready), "{status:?}");
        assert_eq!(status.details.source, Some(PublicDataSource::Peers));
    }
}
