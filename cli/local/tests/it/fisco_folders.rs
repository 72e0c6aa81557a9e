//! Folders in the shapes that FISCO's `build_chain.sh` and generator leave. The end-to-end cases use them too.
//!
//! The keys are on P-256 in both editions: the import reads a point of 64 bytes, whatever its curve.

use std::fs;
use std::path::Path;

use rcgen::{CertificateParams, DnType, Issuer, KeyPair};

struct Identity {
    certificate: String,
    node_id: String,
}

fn identity(agency: &str) -> Identity {
    issued_by(agency, &KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap())
}

/// A node's certificate, followed by its agency's.
fn issued_by(agency: &str, agency_key: &KeyPair) -> Identity {
    let named = |name: &str| {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, name);
        params
    };
    let above = named(agency).self_signed(agency_key).unwrap().pem();
    let issuer = Issuer::new(named(agency), agency_key);
    let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap();
    Identity {
        certificate: named("node").signed_by(&key, &issuer).unwrap().pem() + &above,
        node_id: alloy_primitives::hex::encode(&key.public_key_raw()[1..]),
    }
}

/// Replaces a text in a file that must have it.
pub(crate) fn replace(file: &Path, from: &str, to: &str) {
    let text = fs::read_to_string(file).unwrap();
    assert!(text.contains(from), "no {from:?} in {}", file.display());
    write(file, &text.replace(from, to));
}

pub(crate) fn write(file: &Path, text: &str) {
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(file, text).unwrap();
}

fn config(port: usize, chain: &str, more: &str) -> String {
    format!(
        "[rpc]\n    channel_listen_ip=0.0.0.0\n    channel_listen_port=2020{port}\n    jsonrpc_listen_ip=127.0.0.1\n\
         [p2p]\n    listen_port=3030{port}\n    ; peers\n    node.0=10.0.0.1:30300\n    node.1=10.0.0.2:30300\n\
         [certificate_blacklist]\n[group]\n    group_data_path=data/\n    group_config_path=conf/\n\
         [storage_security]\n    enable=true\n    key_manager_ip=\n    cipher_data_key=hush\n\
         [compatibility]\n    supported_version=2.9.1\n[log]\n    level=debug\n[chain]\n{chain}\n{more}"
    )
}

fn genesis(group: &str, consensus: &str, sealers: &[&Identity]) -> String {
    let sealers = sealers.iter().enumerate();
    let sealers: String = sealers
        .map(|(index, it)| format!("    node.{index}={}\n", it.node_id))
        .collect();
    format!(
        "[consensus]\n    consensus_type={consensus}\n    max_trans_num=500\n    epoch_block_num=1000\n{sealers}\
         [state]\n    type=storage\n[tx]\n    gas_limit=300000000\n[group]\n{group}\n[evm]\n    enable_free_storage=false\n"
    )
}

/// The standard edition on two hosts, each of one agency. Group 1 has three sealers and a fourth node; group 2 has one sealer and an
/// allowlist. Returns the nodeIDs.
pub(crate) fn build_chain(folder: &Path, second_consensus: &str) -> [String; 4] {
    build_chain_of(folder, second_consensus, ["agencyA", "agencyB"])
}

/// The same, with these common names for the two agencies.
pub(crate) fn build_chain_of(folder: &Path, second_consensus: &str, agencies: [&str; 2]) -> [String; 4] {
    let [a, b] = agencies.map(|name| (name, KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap()));
    let nodes = [&a, &a, &b, &b].map(|(name, key)| issued_by(name, key));
    let first = genesis(
        "id=1\ntimestamp=1600000000123",
        "pbft",
        &[&nodes[0], &nodes[1], &nodes[2]],
    );
    for (number, node) in nodes.iter().enumerate() {
        let folder = folder.join(format!("10.0.0.{}/node{}", number / 2 + 1, number % 2));
        let more = "[network_security]\ncheck_cert_issuer=false\n[flow_control]\nlimit_req=900\noutgoing_bandwidth_limit=20.5\n";
        write(
            &folder.join("config.ini"),
            &config(number % 2, "id=7\nsm_crypto=false", more),
        );
        write(&folder.join("conf/node.crt"), &node.certificate);
        write(&folder.join("conf/group.1.genesis"), &first);
        let storage = "[storage]\ntype=mysql\ndb_passwd=hush\n[sync]\nidle_wait_ms=100\n";
        write(
            &folder.join("conf/group.1.ini"),
            &format!("{storage}[tx_pool]\nlimit=2000{}\n", number / 3),
        );
    }
    let conf = folder.join("10.0.0.2/node0/conf");
    write(
        &conf.join("group.2.genesis"),
        &genesis("id=2\ntimestamp=1600000000123", second_consensus, &[&nodes[2]]),
    );
    write(
        &conf.join("group.2.ini"),
        &format!("[sdk_allowlist]\npublic_key.0={}\n", "ab".repeat(64)),
    );
    write(&folder.join("cert/agencyA/node0/node.crt"), &nodes[0].certificate);
    nodes.map(|node| node.node_id)
}

/// The SM edition of an old release, as one agency has it: its own package, and the certificate of its partner's sealer.
/// Returns the nodeID of its own node.
pub(crate) fn generator(folder: &Path) -> String {
    let own = identity("bank_one");
    let partner = identity("Bank2");
    let node = folder.join("nodeA/node_10.0.0.1_30300");
    write(&node.join("config.ini"), &config(0, "id = 1", ""));
    write(&node.join("conf/gmnode.crt"), &own.certificate);
    write(
        &node.join("conf/origin_cert/node.crt"),
        &identity("bank_one").certificate,
    );
    write(
        &node.join("conf/group.3.genesis"),
        &genesis("id = 3", "pbft", &[&own, &partner]),
    );
    write(&folder.join("meta/gmcert_10.0.0.1_30300.crt"), &own.certificate);
    write(&folder.join("meta/gmcert_10.0.0.2_30300.crt"), &partner.certificate);
    write(&folder.join("tpl/config.ini"), "[p2p]\nlisten_port=\n");
    own.node_id
}
