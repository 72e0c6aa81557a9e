//! `althing import fisco` without the state: the manifests that it writes, and the folders that it refuses.

use std::fs;
use std::path::Path;

use crate::fisco_folders::{build_chain, build_chain_of, generator, replace, write};
use crate::{Outcome, althing};

const NODE: &str = "old/10.0.0.1/node1";

fn import(folder: &Path) -> Outcome {
    let [old, out] = ["old", "out"].map(|name| folder.join(name).display().to_string());
    althing(
        &folder.join("state"),
        &[
            "import",
            "fisco",
            &old,
            "-f",
            &out,
            "--without-state",
            "--chain-id",
            "10007",
        ],
    )
}

/// All manifests in one text, which must have these words.
fn imported(folder: &Path, words: &[&str]) -> String {
    let outcome = import(folder);
    assert!(outcome.out.contains("gets new keys"), "{}", outcome.err);
    let files = fs::read_dir(folder.join("out")).unwrap();
    let text: String = files
        .map(|file| fs::read_to_string(file.unwrap().path()).unwrap())
        .collect();
    for word in words {
        assert!(text.contains(word), "no {word:?} in\n{text}");
    }
    text + &outcome.err
}

#[test]
fn settings_of_build_chain_are_carried_over_or_named() {
    let folder = tempfile::tempdir().unwrap();
    build_chain(&folder.path().join("old"), "raft");
    let unknown = "[plugin]\nmotto=a\u{2028}kind: Secret\n[log]";
    replace(&folder.path().join(NODE).join("config.ini"), "[log]", unknown);
    let words = [
        "chainId: 10007\n  cryptography: Standard",
        "name: node-3\n  namespace: fisco\nspec:\n  agency: agency-b\n  settings:",
        "log.level: \"debug\"",
        "flow_control.limit_req: \"900\"\n    flow_control.outgoing_bandwidth_limit: \"20.5\"",
        "#   network_security.check_cert_issuer=false: ",
        "\"2020-09-13T12:26:40Z\"\n    sealers: [node-0, node-1, node-2]",
        "sealers: [node-2]\n    consensus:\n      type: Raft\n      maxTransactions: 500",
        "{node: node-3, role: Observer, change: 1}",
        "fiscoSemantics: true",
        "tx_pool.limit: \"20000\"",
        "sdk_allowlist.public_key.0: \"abab",
        "#   tx_pool.limit=20001 of ",
        "#   storage.type=mysql: ",
        "#   storage.db_passwd: ",
        "#   sync.idle_wait_ms=100: ",
        "#   storage_security.enable=true: ",
        "#   rpc.channel_listen_port=20201: ",
        "#   plugin.motto=a\\u{2028}kind: Secret: ",
    ];
    let text = imported(folder.path(), &words);
    assert!(!text.contains("hush") && text.matches("warning").count() == 5, "{text}");
    assert_eq!(text.matches("disk encryption is dropped").count(), 4, "{text}");
    assert!(text.contains("warning: group 2 has an sdk_allowlist"), "{text}");
    assert_eq!(text.matches("p2p.node.N").count(), 1);
}

#[test]
fn rpbft_becomes_pbft_with_a_line() {
    let folder = tempfile::tempdir().unwrap();
    build_chain(&folder.path().join("old"), "rpbft");
    imported(
        folder.path(),
        &[
            "consensus_type=rpbft: there is no rPBFT",
            "[node-2]\n    consensus:\n      type: PBFT",
        ],
    );
}

#[test]
fn aura_stays_and_too_little_gas_becomes_the_default() {
    let folder = tempfile::tempdir().unwrap();
    build_chain(&folder.path().join("old"), "aura\nstep_duration=2");
    let conf = folder.path().join("old/10.0.0.2/node0/conf");
    replace(&conf.join("group.2.genesis"), "300000000", "100000");
    write(
        &conf.join("group.2.ini"),
        "[consensus]\nmin_block_generation_time=500\n",
    );
    let words = [
        "type: Aura",
        "stepDuration: 2000ms",
        "10000000 gas",
        "is 500 ms, as on the old chain",
    ];
    let text = imported(folder.path(), &words);
    assert_eq!(text.matches("gasLimit").count(), 1, "{text}");
}

#[test]
fn dropped_whitelist_and_skipped_link_are_warned_of() {
    let folder = tempfile::tempdir().unwrap();
    let old = folder.path().join("old");
    fs::create_dir(&old).unwrap();
    std::os::unix::fs::symlink(folder.path(), old.join("host")).unwrap();
    assert!(import(folder.path()).err.contains("host is a link"));
    build_chain(&old, "pbft");
    let list = format!("[certificate_whitelist]\ncal.0={}\n[log]", "ab".repeat(64));
    replace(&folder.path().join(NODE).join("config.ini"), "[log]", &list);
    let err = import(folder.path()).err;
    assert!(
        err.contains("host is a link") && err.contains("certificate_whitelist is dropped"),
        "{err}"
    );
}

#[test]
fn partners_sealer_comes_from_its_certificate_or_is_left_out() {
    let folder = tempfile::tempdir().unwrap();
    generator(&folder.path().join("old"));
    let words = [
        "cryptography: SM",
        "evmHash: SM3",
        "sealers: [node-0, node-1]",
        "agency: bank-one",
        "agency: bank2",
    ];
    let text = imported(folder.path(), &words);
    let mut warnings = text.lines().filter(|line| line.contains("warning"));
    assert!(warnings.all(|line| line.contains("disk encryption")), "{text}");
    for gone in ["out", "old/meta"] {
        fs::remove_dir_all(folder.path().join(gone)).unwrap();
    }
    let text = imported(folder.path(), &["sealers: [node-0]", "is left out"]);
    assert!(text.contains("add one of them and import again"), "{text}");
}

#[test]
fn bad_folder_is_refused_with_its_file_and_a_remedy() {
    for (file, from, to, words) in [
        (
            "config.ini",
            "id=7",
            "id=8",
            "import each chain from a folder of its own",
        ),
        (
            "config.ini",
            "limit_req=900",
            "limit_req=0",
            "accepted is a whole number",
        ),
        ("config.ini", "[log]", "[log", "accepted are [section]"),
        ("conf/node.crt", "MII", "!", "copy the file from the node again"),
        ("conf/group.1.genesis", "=500", "=501", "import each chain separately"),
        ("conf/group.1.genesis", "node.1=", "node.1=x", "accepted is a nodeID"),
        ("conf/group.1.genesis", "pbft", "pow", "accepted is pbft"),
    ] {
        let folder = tempfile::tempdir().unwrap();
        build_chain(&folder.path().join("old"), "pbft");
        replace(&folder.path().join(NODE).join(file), from, to);
        let Outcome { code, err, .. } = import(folder.path());
        assert!(
            code == Some(1) && err.contains(&format!("{NODE}/{file}")) && err.contains(words),
            "{to}: {err}"
        );
        assert!(!folder.path().join("out").exists());
    }
}

#[test]
fn folder_without_nodes_and_full_output_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    fs::create_dir(folder.path().join("old")).unwrap();
    assert!(import(folder.path()).err.contains("has no folder of a node"));
    generator(&folder.path().join("old"));
    write(&folder.path().join("out/nodes.yaml"), "mine");
    assert!(import(folder.path()).err.contains("nothing is overwritten"));
    assert_eq!(
        fs::read_to_string(folder.path().join("out/nodes.yaml")).unwrap(),
        "mine"
    );
    assert_eq!(fs::read_dir(folder.path().join("out")).unwrap().count(), 1);
}

#[test]
fn agencies_of_one_name_are_told_apart_by_their_keys() {
    let folder = tempfile::tempdir().unwrap();
    build_chain_of(&folder.path().join("old"), "pbft", ["agency_cert"; 2]);
    let seats = ["{agency: agency-cert, weight: 1}", "{agency: agency-cert-2, weight: 1}"];
    assert_eq!(imported(folder.path(), &seats).matches("kind: Agency").count(), 2);
}

#[test]
fn namesake_without_its_agencys_certificate_is_warned_of() {
    let folder = tempfile::tempdir().unwrap();
    build_chain(&folder.path().join("old"), "pbft");
    let file = folder.path().join(NODE).join("conf/node.crt");
    let chain = fs::read_to_string(&file).unwrap();
    write(&file, chain.rsplit_once("-----BEGIN").unwrap().0);
    assert!(import(folder.path()).err.contains("whose keys cannot be compared"));
}
