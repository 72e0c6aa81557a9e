//! `althing doctor` on a real state directory whose node exits at its start.

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU16, Ordering};

use althing_planner::name::{AgencyName, NodeName};
use althing_planner::pki::{IssuerMaterial, PrivateKey, Profile, Role, issue};
use althing_planner::plan::{CertificateOrder, Identity, IssueReason, KeyPurpose};
use althing_types::config::IdentityFiles;
use althing_types::genesis::Cryptography;

use crate::{Outcome, althing};

/// Ends at once, as a node does whose files are not accepted.
const NODE: &str =
    "#!/bin/sh\necho 'althing-node: config.ini line 7: [rpc] what it found; accepted is else' >&2\nexit 1\n";
/// The sample of each edition.
const SAMPLES: [(Cryptography, &str); 2] = [
    (Cryptography::Standard, "four-agencies"),
    (Cryptography::Sm, "four-agencies-sm"),
];
/// The first p2p port of this machine's nodes.
const P2P: u16 = 30300;

/// Counts the port offsets that were tried, so that concurrent tests do not probe each other's ports.
static TRIES: AtomicU16 = AtomicU16::new(0);

/// The sample, of which `up` tried to start the first node.
struct Sample {
    folder: tempfile::TempDir,
    offset: u16,
    up: Outcome,
}

impl Sample {
    fn new() -> Self {
        Self::of(SAMPLES[0].1)
    }

    fn of(name: &str) -> Self {
        // Another test or program may have the ports of an offset: then the next is tried.
        let first = 5000 + u16::try_from(std::process::id() % 20_000).unwrap();
        let offsets = (0..50).map(|_| first + TRIES.fetch_add(1, Ordering::Relaxed) % 100 * 100);
        let mut tries = offsets.map(|offset| Self::at(name, offset));
        tries
            .find(|sample| sample.up.err.contains("ended right after its start"))
            .unwrap()
    }

    fn at(name: &str, offset: u16) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let binary = folder.path().join("althing-node");
        fs::write(&binary, NODE).unwrap();
        fs::set_permissions(&binary, fs::Permissions::from_mode(0o755)).unwrap();
        let manifests = Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("../../deploy/samples")
            .join(name);
        let offset_text = offset.to_string();
        let binary = binary.display().to_string();
        let arguments = ["--port-offset", &offset_text, "--node-binary", &binary];
        let up = [&["up", "-f", manifests.to_str().unwrap()][..], &arguments].concat();
        let up = althing(&folder.path().join("state"), &up);
        // The supervisor would repair what the tests break.
        let layout = althing_local_edge::Layout::new(folder.path().join("state"));
        let turn = althing_local_edge::Turn::of_command(&layout).unwrap();
        turn.end_background_supervisor().unwrap();
        Self { folder, offset, up }
    }

    fn state(&self) -> PathBuf {
        self.folder.path().join("state")
    }

    fn node(&self, file: &str) -> PathBuf {
        self.state().join("trade/nodes/node-0").join(file)
    }

    fn doctor(&self) -> String {
        let outcome = althing(&self.state(), &["doctor"]);
        assert_eq!(outcome.code, Some(1), "{}", outcome.err);
        outcome.out
    }
}

fn assert_says(text: &str, words: &[&str]) {
    for word in words {
        assert!(text.contains(word), "no {word:?} in:\n{text}");
    }
}

#[test]
fn doctor_quotes_start_error_when_node_did_not_start() {
    let sample = Sample::new();
    assert_eq!(sample.up.code, Some(1));
    assert_says(
        &sample.up.err,
        &["node-0 ended right after its start", "config.ini line 7"],
    );
    let text = sample.doctor();
    assert_says(
        &text,
        &["node-0: it is not running", "config.ini line 7: [rpc]", "althing up"],
    );
    assert!(!text.contains("genesis") && !text.contains("certificate of"), "{text}");
    assert_says(
        &althing(&sample.state(), &["logs", "node-0"]).out,
        &["config.ini line 7"],
    );
}

#[test]
fn doctor_blames_no_log_when_a_node_was_killed() {
    let sample = Sample::new();
    fs::write(sample.node("log/output.log"), "2026 INFO node started\n").unwrap();
    let text = sample.doctor();
    assert_says(&text, &["it was killed", "althing up starts it"]);
    assert!(!text.contains("node started"), "{text}");
}

#[test]
fn a_taken_port_is_explained_by_doctor_and_up_with_who_has_it() {
    let sample = Sample::new();
    let holder = TcpListener::bind(("127.0.0.1", P2P + sample.offset)).unwrap();
    let location = format!("node-0, p2p port {}", P2P + sample.offset);
    let own = format!("process {}", std::process::id());
    assert_says(
        &sample.doctor(),
        &[&location, "the port is taken", &own, "spec.p2p.port"],
    );
    drop(holder);
    assert!(!sample.doctor().contains("the port is taken"));
}

fn read_key(path: PathBuf) -> PrivateKey {
    PrivateKey::from_pem(KeyPurpose::Identity, &fs::read_to_string(path).unwrap()).unwrap()
}

#[test]
fn an_expired_certificate_is_explained_with_its_date() {
    for (edition, name) in SAMPLES {
        let sample = Sample::of(name);
        let files = IdentityFiles::of(edition);
        let agency = sample.state().join("trade/identities/agency-ca/agency-a");
        let above = fs::read_to_string(agency.join("certificate.pem")).unwrap();
        let order = CertificateOrder {
            subject: Identity::Node(NodeName::new("node-0").unwrap()),
            issuer: Identity::AgencyCa(AgencyName::new("agency-a").unwrap()),
            profile: Profile {
                role: Role::Node,
                organization: "trade".to_owned(),
                governance_account: None,
            },
            common_name: "node-0".to_owned(),
            not_before: "2020-01-01T00:00:00Z".parse().unwrap(),
            not_after: "2021-01-01T00:00:00Z".parse().unwrap(),
            dns_names: vec![],
            request: None,
            reason: IssueReason::First,
        };
        let issuer = IssuerMaterial {
            key: &read_key(agency.join("key.pem")),
            certificate: Some(&above),
        };
        let key = read_key(sample.node("conf").join(files.key));
        let leaf = issue(&order, &key.public(), &issuer, &mut |bytes| bytes.fill(7)).unwrap();
        let file = format!("conf/{}", files.certificate);
        fs::write(sample.node(&file), leaf + &above).unwrap();
        let words = [
            &*file,
            "has expired",
            "has expired at 2021-01-01T00:00:00Z",
            "althing up renews",
        ];
        assert_says(&sample.doctor(), &words);
    }
}

#[test]
fn doctor_names_changed_genesis_field_until_restored() {
    let sample = Sample::new();
    let file = sample.node("conf/group.1.genesis");
    let sound = fs::read_to_string(&file).unwrap();
    fs::write(&file, sound.replace("consensus_timeout=3", "consensus_timeout=4")).unwrap();
    let words = [
        "conf/group.1.genesis differs from the genesis block",
        "consensus.timeoutMs is 4000, recorded is 3000",
    ];
    assert_says(&sample.doctor(), &words);
    fs::write(&file, sound.replace("consensus_timeout", "consensus_time")).unwrap();
    assert_says(
        &sample.doctor(),
        &["unknown key \"consensus_time\"", "restore the file"],
    );
    fs::remove_file(&file).unwrap();
    assert_says(&sample.doctor(), &["group.1.genesis", "No such file"]);
    fs::write(&file, sound).unwrap();
    assert!(!sample.doctor().contains("genesis"));
}

#[test]
fn a_missing_key_and_one_of_another_node_are_explained() {
    for (edition, name) in SAMPLES {
        let sample = Sample::of(name);
        let file = format!("conf/{}", IdentityFiles::of(edition).key);
        let key = sample.node(&file);
        let other = sample.state().join("trade/identities/node/node-1/key.pem");
        fs::write(&key, fs::read_to_string(other).unwrap()).unwrap();
        let text = sample.doctor();
        assert_says(
            &text,
            &["the key does not match the certificate", "the key is another node's"],
        );
        fs::remove_file(&key).unwrap();
        assert_says(&sample.doctor(), &[&file, "the file cannot be read"]);
    }
}

#[test]
fn a_full_disk_is_explained_with_its_folder() {
    let sample = Sample::new();
    let data = sample.node("data");
    let program = env!("CARGO_BIN_EXE_althing");
    // A small file system in a mount namespace of its own, which ends with the command.
    let mount = "mount -t tmpfs -o size=4k tmpfs \"$1\" && { head -c 8192 /dev/zero > \"$1/fill\" || true; }";
    let run = |script: &str| {
        let mut command = Command::new("unshare");
        command.args(["--user", "--map-root-user", "--mount", "sh", "-c", script, "sh"]);
        let folders = [data.as_os_str(), sample.folder.path().join("state").as_os_str()].map(ToOwned::to_owned);
        command.args(folders).arg(program).output()
    };
    if !run(mount).is_ok_and(|output| output.status.success()) {
        // This machine allows no user namespaces; `doctor/disk.rs` has unit tests.
        return;
    }
    let output = run(&format!("{mount}; exec \"$3\" --state \"$2\" doctor")).unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!(
        output.status.code(),
        Some(1),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    assert_says(
        &text,
        &[
            "nodes/node-0/data",
            "the disk is full",
            "No space left on device",
            "free space",
        ],
    );
}
