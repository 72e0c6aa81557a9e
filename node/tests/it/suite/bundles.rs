//! Bundles that an operator hands to one node, and the nodes of other agencies that receive them.

use alloy_primitives::{B512, Bytes};
use althing_replication::bundles::{Bundle, LISTED_MAX, PUBLIC};
use althing_types::B256;
use serde_json::{Value, json};

use super::edition;
use super::folder::{Folder, identity};
use super::pki::{self, Authority};
use super::running::Running;

/// Starts a node of `agency` that dials `peers`.
fn start(chain: &Authority, agency: &Authority, peers: &[&Folder]) -> (Folder, Running) {
    let folder = Folder::new();
    let certificate = agency.issue("node-0", &folder.key, |_| {}).certificate;
    folder.write(&identity("node.crt"), certificate);
    folder.write(&identity("ca.crt"), &chain.pem);
    let addresses: Vec<_> = peers.iter().map(|it| format!("127.0.0.1:{}", it.ports.p2p)).collect();
    folder.write("nodes.json", json!({"nodes": addresses}).to_string());
    let running = Running::start(&folder.file("config.ini"), folder.ports);
    (folder, running)
}

/// Returns a bundle's digest, and the bundle as JSON.
fn signed(agency: &Authority, group: u32, audience: &[&Authority]) -> (B256, Value) {
    let bundle = Bundle {
        certificate: agency.pem.clone(),
        sequence: 1,
        group,
        audience: audience.iter().map(|it| B256::new(it.key.hash().0)).collect(),
        body: "{}".to_owned(),
        signature: B512::ZERO,
    };
    let suite = edition().suite();
    let key = suite.node_key(&agency.key.serialize_pem()).unwrap();
    let mut value = json!({
        "certificate": Bytes::from(bundle.certificate.clone().into_bytes()),
        "sequence": bundle.sequence,
        "body": Bytes::from(bundle.body.clone().into_bytes()),
        "signature": B512::new(key.sign(&suite.hash_fn()(&bundle.signed()))),
    });
    if group != PUBLIC {
        value["group"] = json!(group);
        value["audience"] = json!(bundle.audience);
    }
    (bundle.digest(), value)
}

fn exchange(node: &Running, known: &[B256], given: &[&Value]) -> Value {
    let mut answer = node.ask("althing_exchangeBundles", json!([known, given]));
    assert_eq!(answer["result"]["refusals"], json!([]), "{answer}");
    answer["result"].take()
}

#[test]
fn group_bundle_reaches_the_nodes_of_its_audience_and_of_its_signer_only() {
    let chain = pki::chain("chain");
    let [signer, partner, stranger] = ["agency-a", "agency-b", "agency-c"].map(|name| chain.agency(name));
    let (first_folder, first) = start(&chain, &signer, &[]);
    let (member_folder, member) = start(&chain, &partner, &[&first_folder]);
    let (_sibling_folder, sibling) = start(&chain, &signer, &[&member_folder]);
    let (_outsider_folder, outsider) = start(&chain, &stranger, &[&first_folder, &member_folder]);
    let held = |node: &Running| exchange(node, &[], &[])["held"].take();

    let (private_digest, private) = signed(&signer, 7, &[&partner]);
    exchange(&first, &[], &[&private]);
    sibling.until("it has the group bundle", |node| held(node) == json!([private_digest]));
    // A node sends an agency's bundles in the order of their groups, so group 7 would arrive before group 8.
    let (public_digest, public) = signed(&signer, PUBLIC, &[]);
    let (other_digest, other) = signed(&signer, 8, &[&stranger]);
    exchange(&first, &[], &[&public, &other]);
    outsider.until("it has its bundles", |node| held(node)[1].is_string());
    let answer = exchange(&outsider, &[], &[]);
    assert_eq!(answer["held"], json!([public_digest, other_digest]));
    assert_eq!(answer["bundles"], json!([public, other]));

    member.until("it has its bundles", |node| held(node)[1].is_string());
    let unrelated = (1..LISTED_MAX).map(|number| B256::left_padding_from(&number.to_be_bytes()));
    let known: Vec<_> = unrelated.chain([public_digest]).collect();
    let answer = exchange(&member, &known, &[]);
    assert_eq!(answer["held"], json!([private_digest, public_digest]));
    assert_eq!(answer["bundles"], json!([private]));
}
