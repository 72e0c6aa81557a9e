//! Every decoder of bytes from outside, one at a time: `ALTHING_DECODER` names it when this is compiled. `make fuzz` runs them.

#![no_main]

mod execution;

use std::sync::{Arc, LazyLock};

use althing_bridge::proposal::Proposal;
use althing_bridge::safe::SafeState;
use althing_bridge::{Deployment, Message, Signature};
use althing_bridge_types::{Side, Sides};
use althing_consensus::{BlockSummary, Limits, PROTOCOLS};
use althing_crypto::{SmSuite, StandardSuite, Suite};
use althing_operator::key_backup::archive::Archive;
use althing_planner::exchange::bundle_gossip;
use althing_planner::name::Namespace;
use althing_planner::{manifest, pki};
use althing_proof::{ReceiptProof, TrustAnchor};
use althing_signer_types::protocol::{Open, Reply, line};
use althing_signer_types::{KeyReference, KeyUri, TokenUri};
use althing_types::{
    Address, B256, Block, Bytes, CheckpointFile, CommitCertificate, Recovery, Transaction, config, genesis, recovery,
};
use libfuzzer_sys::fuzz_target;

type Decoder = fn(&[u8]);

/// The decoders, as scripts/check/fuzz.sh names them.
const DECODERS: [(&str, Decoder); 30] = [
    ("frame", althing_network::fuzzing::frame),
    ("handshake", althing_network::fuzzing::handshake),
    ("consensus", consensus),
    ("sync", althing_node::fuzzing::sync_message),
    ("gossip", althing_node::fuzzing::transactions),
    ("block", block),
    ("transaction", transaction),
    ("proof", proof),
    ("rpc", |data| text(data, althing_rpc::fuzzing::parameters)),
    ("websocket", althing_rpc::fuzzing::frames),
    ("channel", althing_rpc::fuzzing::channel),
    ("amop", althing_rpc::fuzzing::amop),
    ("token", althing_tokens::fuzzing::token),
    ("ini", |data| text(data, ini)),
    ("genesis", |data| text(data, genesis_file)),
    ("pem", |data| text(data, pem)),
    ("csr", |data| text(data, csr)),
    ("bundle", |data| text(data, bundle)),
    ("bundle_gossip", bundle_gossip),
    ("snapshot", althing_node::fuzzing::snapshot_answer),
    ("backup", althing_node::fuzzing::backup),
    ("key_backup", key_backup),
    ("invitation", |data| text(data, althing_cli::fuzzing::letter)),
    ("fisco_rows", althing_cli::fuzzing::fisco_rows),
    ("state", althing_cli::fuzzing::state),
    ("genesis_snapshot", execution::genesis_snapshot),
    ("contracts", execution::contracts),
    ("programs", execution::programs),
    ("signer", signer),
    ("bridge", bridge),
];

/// Chosen at compile time, so that only its code is linked: libFuzzer reads the counters of all linked code after every input.
const CHOSEN: Decoder = {
    let mut rest = DECODERS.as_slice();
    loop {
        match rest {
            [(name, decoder), ..] if name.eq_ignore_ascii_case(env!("ALTHING_DECODER")) => break *decoder,
            [_, others @ ..] => rest = others,
            [] => panic!("ALTHING_DECODER names none of DECODERS"),
        }
    }
};

fuzz_target!(|data: &[u8]| CHOSEN(data));

fn text(data: &[u8], decoder: fn(&str)) {
    if let Ok(text) = std::str::from_utf8(data) {
        decoder(text);
    }
}

/// A consensus message, its block and its proofs included, and a record of the vote log.
fn consensus(data: &[u8]) {
    let hash = StandardSuite.hash_fn();
    let describe = |bytes: &Bytes| {
        let block = Block::decode(bytes, hash).ok()?;
        Some(BlockSummary {
            height: block.height(),
            parent: block.header.parent_hash,
            hash: block.hash(hash),
            unix_ms: block.section.unix_ms,
        })
    };
    althing_node::fuzzing::compact_message(data);
    for protocol in PROTOCOLS {
        if let Ok(message) = protocol.read_message(data, Limits { block_bytes: 1 << 20 }) {
            let _ = message.verify(None, &describe, &StandardSuite, hash(&[]).into());
        }
        let _ = protocol.decode_record(data);
    }
}

fn block(data: &[u8]) {
    let _ = Block::decode(data, StandardSuite.hash_fn());
    let _ = CommitCertificate::decode(data);
    let _ = genesis::parse_canonical(data);
}

/// A transaction of either format, and who signed it in either edition.
fn transaction(data: &[u8]) {
    let suites: [Arc<dyn Suite>; 2] = [Arc::new(StandardSuite), Arc::new(SmSuite)];
    for suite in suites {
        if let Ok(transaction) = Transaction::decode(Bytes::copy_from_slice(data), suite.hash_fn()) {
            let _ = althing_node::fuzzing::sender(suite.as_ref(), transaction);
        }
    }
    let _ = Recovery::decode(data);
}

/// A receipt proof, against the genesis of the test vectors. Without the sealers' keys, no input can prove anything but
/// what those vectors do.
fn proof(data: &[u8]) {
    static VECTORS: LazyLock<Vec<serde_json::Value>> =
        LazyLock::new(|| serde_json::from_str(include_str!("../../node/proof/tests/vectors/standard.json")).unwrap());
    static ANCHOR: LazyLock<TrustAnchor> = LazyLock::new(|| {
        let genesis = genesis::parse_canonical(VECTORS[0]["anchor"].as_str().unwrap().as_bytes()).unwrap();
        TrustAnchor::of_genesis(&genesis, &StandardSuite).unwrap()
    });
    let Ok(proof) = ReceiptProof::decode(data) else { return };
    let Ok(proven) = proof.verify(&ANCHOR, &[], &StandardSuite) else { return };
    let is_known = |vector: &serde_json::Value| {
        let expected = &vector["expected"];
        expected["blockHash"] == proven.block.hash.to_string()
            && expected["transactionHash"] == proven.transaction.hash().to_string()
            && expected["logs"] == serde_json::to_value(&proven.receipt.logs).unwrap()
    };
    assert!(VECTORS.iter().any(is_known), "a forgery is accepted: {proven:?}");
}

fn ini(text: &str) {
    let _ = config::parse_node_config("config.ini", text);
    let _ = config::parse_group_config("group.1.ini", text);
    let _ = config::parse_nodes_json("nodes.json", text);
}

fn genesis_file(text: &str) {
    let _ = genesis::parse_genesis("group.1.genesis", text);
    let _ = recovery::parse_recovery("group.1.recovery", text);
    let _ = CheckpointFile::parse(text);
}

/// Keys and certificates.
fn pem(text: &str) {
    for suite in [&StandardSuite as &dyn Suite, &SmSuite] {
        let _ = suite.node_key(text);
        let _ = suite.account_key(text);
    }
    let _ = pki::inspect::all(text);
    let _ = althing_key_files::Key::read(text.as_bytes(), None);
    let _ = althing_key_files::certificates(text.as_bytes());
}

fn csr(text: &str) {
    let _ = pki::request::verify(text);
}

/// Bundles are parsed as manifests.
fn bundle(text: &str) {
    let file = manifest::SourceFile {
        name: "bundle.yaml".to_owned(),
        text: text.to_owned(),
    };
    if let Ok(namespace) = Namespace::new("default") {
        let _ = manifest::read(&[file], &namespace);
    }
}

/// Bundles between nodes, and the operator's record of one.
fn bundle_gossip(data: &[u8]) {
    althing_node::fuzzing::bundle_message(data);
    text(data, |text| drop(bundle_gossip::manifests_of(text)));
}

/// The decrypted content of a key backup. Anybody who knows a recipient's public key can write one.
fn key_backup(data: &[u8]) {
    let Ok(mut archive) = Archive::parse(data) else { return };
    let _ = archive.id();
    let _ = archive.node_keys();
    let _ = archive.lacks(&archive.items);
    for item in &mut archive.items {
        let _ = item.authority();
        item.add_missing_checkpoints();
    }
}

/// The messages between the signer and its callers, the file that refers to a key in an HSM, and PKCS#11 URIs.
fn signer(data: &[u8]) {
    if let Ok(open) = serde_json::from_slice::<Open>(data) {
        assert_eq!(serde_json::from_str::<Open>(&line(&open)).ok(), Some(open));
    }
    if let Ok(reply) = serde_json::from_slice::<Reply>(data) {
        assert_eq!(serde_json::from_str::<Reply>(&line(&reply)).ok(), Some(reply));
    }
    if let Some(reference) = KeyReference::read(data) {
        assert_eq!(
            serde_json::from_str::<KeyReference>(&reference.to_text()).ok(),
            Some(reference)
        );
    }
    text(data, |text| {
        let _ = text.parse::<TokenUri>();
        let _ = KeyUri::try_from(text.to_owned());
    });
}

/// A bridge's transfer message, an agent's signature, and the file of a proposal.
fn bridge(data: &[u8]) {
    let founders = Sides::from_fn(|_| Address::repeat_byte(1));
    let deployment = Deployment::new(Address::ZERO, Sides { foreign: 1, home: 2 }, founders);
    if let Some(message) = Message::decode(data) {
        assert_eq!(&message.encode()[..], data);
        let _ = deployment.decode(Side::Foreign, data);
    }
    if let Some(bytes) = data.first_chunk::<65>() {
        let signature = Signature::from_bytes(bytes);
        assert_eq!(signature.bytes(), *bytes);
        let _ = signature.signer(B256::repeat_byte(1));
    }
    if let Ok(proposal) = Proposal::parse(data, &deployment) {
        for proposed in &proposal.transactions {
            let safe = SafeState {
                owners: proposed.signatures().into_keys().collect(),
                threshold: 1,
                nonce: proposed.nonce,
            };
            let _ = proposed.transaction(&deployment).execution(&safe, &proposed.signatures());
        }
        assert_eq!(
            Proposal::parse(proposal.render().as_bytes(), &deployment).ok(),
            Some(proposal)
        );
    }
}
