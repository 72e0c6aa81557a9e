//! An agency replaces its CA key and stays the same agency (ADR 0123). A is the registrar, and B is in another namespace.

use alloy_primitives::B512;
use althing_planner::exchange::attestation::Statement;
use althing_planner::exchange::bundle_gossip::{Contents, SignedBundle};
use althing_planner::health::status::{ConditionType, Reason};
use althing_planner::name::AgencyName;
use althing_planner::pki::{inspect, request, signature};
use althing_planner::plan::{FileContent, Identity, KeyState, SavedKeys};
use althing_types::genesis::Cryptography;
use serde_json::{Value, json};

use crate::bundle_gossip::{Home, acquainted, exchange};
use crate::support::{edition, identity_file, node};

fn ca(agency: &str, number: u16) -> Identity {
    Identity::agency_ca(&AgencyName::new(agency).unwrap(), number)
}

fn key_hash(certificate: &str) -> String {
    inspect::first(certificate).unwrap().key_hash.to_string()
}

impl Home {
    pub(crate) fn set(&mut self, kind: &str, name: &str, field: &str, value: Value) {
        let mut documents = self.documents.iter_mut();
        let document = documents.find(|it| it["kind"] == kind && it["metadata"]["name"] == name);
        document.unwrap()["spec"][field] = value;
    }

    /// Returns the hash of the key that this namespace has in force for an agency.
    pub(crate) fn key_of(&mut self, agency: &str) -> String {
        key_hash(&self.status(&format!("Agency/{agency}")).details.certificate.unwrap())
    }

    /// Returns the notes in the status of an object, which must be ready.
    pub(crate) fn notes(&mut self, object: &str) -> String {
        let status = self.status(object);
        assert!(status.is(ConditionType::Ready), "{status:?}");
        status.notes().unwrap_or_default().to_owned()
    }

    /// Returns the hash of the CA key that has issued the certificate in a node's folder.
    pub(crate) fn issuer_of(&mut self, name: &str) -> String {
        self.settle();
        let mut files = self.edge.files.values();
        let file =
            files.find(|it| it.at.node == node(name) && it.at.path == format!("conf/{}", identity_file("node.crt")));
        let FileContent::Text(chain) = &file.unwrap().content else {
            panic!("a certificate is a text");
        };
        let agency = &chain[chain.rfind("-----BEGIN").unwrap()..];
        inspect::verify_issued_by(chain, agency).unwrap();
        key_hash(agency)
    }

    /// Raises B's `spec.caKey`, and returns the hash and the signing request of the new key.
    fn raise(&mut self, number: u16) -> (String, String) {
        self.set("Agency", "b", "caKey", json!(number));
        let pem = self.status("Agency/b").details.certificate_signing_request.unwrap();
        let key = request::verify(&pem).unwrap().public_key;
        (inspect::key_hash(&key).to_string(), pem)
    }

    fn confirm(&mut self, agency: &str, keys: &[&str], request: Option<&str>) {
        let mut entry = json!({"agency": agency, "keyHashes": keys});
        if let Some(request) = request {
            entry["certificateSigningRequest"] = json!(request);
        }
        self.set("Consortium", "trade", "confirmedKeys", json!([entry]));
    }

    /// Returns B's bundle with all sequence numbers set to `sequence`, as a thief of its first key can sign it.
    fn stolen_bundle(&mut self, sequence: i64) -> SignedBundle {
        let mut bundle = self.bundle("b");
        let mut contents: Contents = serde_json::from_str(&bundle.body).unwrap();
        let of_agency = Statement::agency("b", "trade", &contents.public_data);
        contents.public_data.attestation = Some(self.edge.numbered("b", &of_agency, sequence));
        for (name, external) in &mut contents.nodes {
            external.address = Some("thief:1".to_owned());
            let of_node = Statement::node(name.as_str(), "b", external);
            external.attestation = Some(self.edge.numbered("b", &of_node, sequence));
        }
        bundle.body = serde_json::to_string(&contents).unwrap();
        bundle.sequence = sequence.unsigned_abs();
        bundle.signature = B512::new(signature::sign(&self.edge.keys[&ca("b", 1)], &bundle.signed()).unwrap());
        bundle
    }
}

/// Gossips until the certificate has reached B, B's new bundle has reached A, and B has heard of that.
pub(crate) fn gossip(a: &mut Home, b: &mut Home) {
    for _ in 0..3 {
        exchange(a, b);
    }
}

/// Replaces B's key by its second one, and returns the hashes of both.
fn replace(a: &mut Home, b: &mut Home) -> (String, String) {
    let old = b.key_of("b");
    let (new, request) = b.raise(2);
    a.confirm("b", &[&old, &new], Some(&request));
    gossip(a, b);
    assert_eq!([a.key_of("b"), b.key_of("b"), b.issuer_of("b-0")], [new.as_str(); 3]);
    (old, new)
}

#[test]
fn old_key_serves_until_the_registrar_confirms_the_new_one() {
    let (mut a, mut b) = acquainted();
    let old = b.key_of("b");
    let account = b.status("Agency/b").details.governance_account;
    let processes = b.edge.observed.nodes.processes.clone();
    let (new, request) = b.raise(2);
    // Both of B's keys have signed the bundle that carries the request, and that confirms nothing.
    gossip(&mut a, &mut b);
    assert_eq!([a.key_of("b"), b.key_of("b"), b.issuer_of("b-0")], [old.as_str(); 3]);
    assert!(b.notes("Agency/b").contains(&format!("{new} waits for the registrar")));
    assert!(a.notes("Agency/b").contains("waits for your confirmation"));

    a.confirm("b", &[&old, &new], Some(&request));
    assert!(a.notes("Agency/b").contains("is confirmed, and waits until b"));
    b.hear(a.bundle("a"));
    assert_eq!(b.issuer_of("b-0"), new);
    gossip(&mut a, &mut b);
    assert!(b.notes("Agency/b").contains(&format!("until the registrar adds {old}")));
    assert_eq!([a.notes("Agency/b"), a.notes("Node/b-0")], ["", ""]);
    let keys = a.edge.agency_keys("a-0");
    assert_eq!(keys.get(&new.parse().unwrap()).copied(), account);
    assert!(!keys.contains_key(&old.parse().unwrap()));

    a.set(
        "Consortium",
        "trade",
        "revocations",
        json!({"sequence": 1, "keyHashes": [old]}),
    );
    let list = a.status("Consortium/trade").details.revocations;
    b.set("Consortium", "trade", "revocations", json!(list));
    assert!(b.status("Consortium/trade").is(ConditionType::InSync));
    assert_eq!([b.notes("Agency/b"), b.notes("Node/b-0")], ["", ""]);
    assert_eq!(b.edge.observed.nodes.processes, processes, "no node restarts");
}

#[test]
fn replacement_waits_only_for_agencies_in_a_shared_group() {
    let (mut a, mut b) = acquainted();
    let old = b.key_of("b");
    let (new, request) = b.raise(2);
    gossip(&mut a, &mut b);
    a.confirm("b", &[&old, &new], Some(&request));
    b.hear(a.bundle("a"));
    let mut waits_for_a = |change: &dyn Fn(&mut Home)| {
        change(&mut b);
        let notes = b.notes("Agency/b");
        assert!(notes.contains(&format!("until the registrar adds {old}")), "{notes}");
        let waits = notes.contains("waits for its confirmation by a");
        assert_eq!(notes.contains("could disconnect your nodes"), waits, "{notes}");
        waits
    };
    assert!(!waits_for_a(&|_| {}));
    assert!(waits_for_a(&|b| b.add_joined_group(&[], &json!({}))));
    let vote_a_out = |b: &mut Home| {
        let remaining = b.status("Node/b-0").details.node_id.unwrap();
        let mut statuses = b.edge.observed.records.statuses.iter_mut();
        let group = statuses.find(|it| it.object.to_string() == "Group/shared");
        group.unwrap().details.sealers = vec![remaining];
    };
    assert!(!waits_for_a(&vote_a_out));
}

#[test]
fn partner_accepts_a_certified_key_only_after_confirming_it() {
    let (mut a, mut b) = acquainted();
    let old = a.key_of("a");
    a.set("Agency", "a", "caKey", json!(2));
    let new = a.key_of("a");
    assert!(new != old && a.issuer_of("a-0") == new);
    gossip(&mut a, &mut b);
    assert!(b.notes("Agency/a").contains("bundle import --new-key"));
    b.import(&a.edge.observed.records.bundles["a"]);
    let refusal = b.status("Agency/a");
    assert_eq!(
        refusal.condition(ConditionType::Ready).unwrap().reason,
        Reason::KeyMismatch
    );
    assert_eq!(b.key_of("a"), old);

    b.confirm("a", &[&old, &new], None);
    assert_eq!(b.key_of("a"), new);
    assert_eq!([b.notes("Agency/a"), b.notes("Node/a-0")], ["", ""]);
}

#[test]
fn sequence_numbers_of_a_thief_do_not_block_the_new_key() {
    for sequence in [1_000, 1 << 52, (1 << 53) - 1] {
        let (mut a, mut b) = acquainted();
        let stolen = b.stolen_bundle(sequence);
        a.hear(stolen.clone());
        b.hear(stolen.clone());
        let address = a.status("Node/b-0").details.address.unwrap();
        assert_eq!(address, "thief:1", "{sequence}: {}", a.notes("Agency/b"));
        replace(&mut a, &mut b);
        for address in ["second:1", "third:1"] {
            b.move_to(address);
            exchange(&mut a, &mut b);
            a.hear(stolen.clone());
            assert_eq!(a.status("Node/b-0").details.address.unwrap(), address);
            assert_eq!([a.notes("Agency/b"), a.notes("Node/b-0")], ["", ""]);
        }
    }
}

#[test]
fn node_that_only_the_replaced_key_has_announced_is_not_taken_for_a_new_manifest() {
    let (mut a, mut b) = acquainted();
    b.put("Node", "b-1", json!({"agency": "b"}));
    exchange(&mut a, &mut b);
    let old = b.key_of("b");
    let (new, request) = b.raise(2);
    a.confirm("b", &[&old, &new], Some(&request));
    a.put("Node", "b-1", json!({"agency": "b", "external": {}}));
    assert_eq!(a.status("Node/b-1").details.node_id, None);
    assert_eq!(a.status("Node/b-0").details.address.unwrap(), "first:1");

    gossip(&mut a, &mut b);
    assert_eq!(
        a.status("Node/b-1").details.node_id,
        b.status("Node/b-1").details.node_id
    );
}

#[test]
fn reverting_the_manifests_does_not_bring_the_old_key_back() {
    let (mut a, mut b) = acquainted();
    let documents = [a.documents.clone(), b.documents.clone()];
    let stolen = b.stolen_bundle(1_000);
    let (_, new) = replace(&mut a, &mut b);
    [a.documents, b.documents] = documents;
    a.hear(stolen);
    assert_eq!(a.key_of("b"), new);
    assert_eq!(a.status("Node/b-0").details.address.unwrap(), "first:1");
    // B also loses its statuses and the certificate that it got by gossip.
    b.edge.observed.records.statuses.clear();
    b.edge.observed.records.bundles.clear();
    b.edge.observed.answers.received.clear();
    assert_eq!([b.key_of("b"), b.issuer_of("b-0")], [new.as_str(); 2]);
    assert!(b.status("Agency/b").is(ConditionType::Ready));
}

#[test]
fn key_is_replaced_again_and_an_earlier_confirmation_does_not_undo_that() {
    let (mut a, mut b) = acquainted();
    let (first, second) = replace(&mut a, &mut b);
    let of_second_key = b.edge.observed.records.bundles["b"].clone();
    assert_eq!(b.raise(999).0, second, "no number can be skipped");
    assert!(b.notes("Agency/b").contains("accepted: 3, the next unused number"));
    let (third, request) = b.raise(3);
    a.confirm("b", &[&first, &second, &third], Some(&request));
    gossip(&mut a, &mut b);
    assert_eq!([a.key_of("b"), b.issuer_of("b-0")], [third.as_str(); 2]);
    a.confirm("b", &[&first, &second], None);
    a.import(&of_second_key);
    assert_eq!(a.key_of("b"), third);
}

#[test]
fn lost_key_is_replaced_with_a_certificate_that_is_carried_by_hand() {
    let (mut a, mut b) = acquainted();
    let old = b.key_of("b");
    b.edge.keys.remove(&ca("b", 1));
    b.edge.observed.keys.identities.get_mut(&ca("b", 1)).unwrap().key = KeyState::Missing;
    let (new, request) = b.raise(2);
    a.confirm("b", &[&old, &new], Some(&request));
    a.settle();
    let certificate = a.edge.observed.keys.identities[&ca("b", 1)].certificate.clone();
    b.set("Agency", "b", "certificate", json!(certificate));
    assert_eq!(b.issuer_of("b-0"), new);
    assert!(b.status("Agency/b").is(ConditionType::Ready));
}

#[test]
fn new_key_is_not_published_before_it_is_backed_up() {
    let (_, mut b) = acquainted();
    b.edge.observed.keys.saved_keys = Some(SavedKeys {
        admits_new: true,
        keys: b.edge.keys.keys().cloned().collect(),
        ..SavedKeys::default()
    });
    let (published, _) = b.raise(2);
    assert_eq!(published, b.key_of("b"));
    assert!(b.notes("Agency/b").contains("is not used before it is backed up"));
    b.edge
        .observed
        .keys
        .saved_keys
        .as_mut()
        .unwrap()
        .keys
        .insert(ca("b", 2));
    assert_ne!(b.raise(2).0, published);
}

#[test]
fn new_key_is_generated_in_the_hsm_under_its_own_label() {
    if edition() == Cryptography::Sm {
        return;
    }
    let (mut a, mut b) = acquainted();
    let hsm = json!({"uri": "pkcs11:token=b?module-path=/b.so", "secretName": "pin"});
    b.set("Agency", "b", "hsm", hsm);
    replace(&mut a, &mut b);
    assert_eq!(b.edge.hsm_labels, ["pkcs11:object=trade.agency-ca.b.2"]);
    let keys = b.status("Agency/b").details.keys;
    assert!(
        keys.contains_key("agency-ca/b.2") && !keys.contains_key("agency-ca/b"),
        "{keys:?}"
    );
}

#[test]
fn replaced_key_signs_nothing_new_even_in_a_manifest() {
    let (mut a, mut b) = acquainted();
    let old = b.key_of("b");
    let (new, request) = b.raise(2);
    a.confirm("b", &[&old, &new], Some(&request));
    a.settle();
    b.move_to("thief:1");
    b.settle();
    a.import(&b.edge.observed.records.bundles["b"]);
    assert_eq!(a.status("Node/b-0").details.address.unwrap(), "first:1");
}
