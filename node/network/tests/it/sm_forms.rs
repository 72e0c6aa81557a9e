//! Features specific to the SM edition: the identifier in signatures, and alternative key algorithm encodings.

use althing_network::RefusalReason;
use althing_test_edition::Edition;

use crate::suite::pki::{self, NodeFiles, SM2_CURVE, chain};
use crate::suite::raw::Dial;
use crate::suite::running::{start, within};

#[tokio::test]
async fn handshake_fails_when_signed_with_certificate_identifier() {
    if Edition::Sm.rerun() {
        return;
    }
    let root = chain("trade");
    let agency = root.agency("agency-a");
    let node = start(&agency.node("node-0"), &root, &[]).await;
    let key = pki::key();
    let files = agency.issue("node-1", &key, |_| {});
    let dial = Dial::signing(&files, move |message| key.sign(message));
    assert!(within("refusal", dial.is_turned_away(node.local_address())).await);
    node.refuses(RefusalReason::WrongIdentifier).await;
    assert!(node.peers().is_empty());
}

/// A node whose key, and whose agency's, is named by the curve alone, as commercial authorities may name it, and whose certificate is
/// signed with an algorithm that has NULL for parameters.
fn of_a_commercial_authority(root: &pki::Authority) -> NodeFiles {
    let other_form = |key: &pki::Key| Some(pki::spki(&[SM2_CURVE, SM2_CURVE], &key.point()));
    let agency_key = pki::key();
    let key = pki::key();
    let agency_spki = other_form(&agency_key);
    let agency = root.agency_for("agency-b", agency_key, |params| {
        params.spki = agency_spki;
        params.has_null = true;
    });
    agency.issue("node-1", &key, |params| {
        params.spki = other_form(&key);
        params.has_null = true;
    })
}

#[tokio::test]
async fn nodes_connect_both_ways_with_either_algorithm_encoding() {
    if Edition::Sm.rerun() {
        return;
    }
    let root = chain("trade");
    let one = root.agency("agency-a").node("node-0");
    let other = of_a_commercial_authority(&root);
    for (first, second) in [(&one, &other), (&other, &one)] {
        let serving = start(first, &root, &[]).await;
        let dialling = start(second, &root, &[&serving]).await;
        serving.is_connected_to(&second.node_id).await;
        dialling.is_connected_to(&first.node_id).await;
    }
}
