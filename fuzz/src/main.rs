//! Every decoder of bytes from outside, one at a time: `ALTHING_DECODER` names it when this is compiled. `make fuzz` runs them.

#![no_main]

use std::sync::Arc;

use althing_consensus::{BlockSummary, Limits, PROTOCOLS};
use althing_crypto::{SmSuite, StandardSuite, Suite};
use althing_operator::name::Namespace;
use althing_operator::{manifest, pki, bundle_gossip};
use althing_types::{
    Block, Bytes, CheckpointFile, CommitCertificate, Recovery, Transaction, config, genesis, recovery,
};
use libfuzzer_sys::fuzz_target;

type Decoder = fn(&[u8]);

/// The decoders, as scripts/check/fuzz.sh names them.
const DECODERS: [(&str, Decoder); 18] = [
    ("frame", althing_network::fuzzing::frame),
    ("handshake", althing_network::fuzzing::handshake),
    ("consensus", consensus),
    ("sync", althing_node::fuzzing::sync_message),
    ("gossip", althing_node::fuzzing::transactions),
    ("block", block),
    ("transaction", transaction),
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
