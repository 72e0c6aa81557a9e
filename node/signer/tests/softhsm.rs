//! Runs the signer against SoftHSM, and uses it through the client of the other programs.

#![allow(clippy::unwrap_used, reason = "functions that tests share fail the test")]

use std::fs;
use std::io::{BufRead, BufReader};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use alloy_primitives::B256;
use althing_crypto::{SignError, SigningKey, StandardSuite, Suite};
use althing_key_files::Key;
use althing_servers::{HsmFault, SoftHsm};
use althing_signer_client::{MonitoredKey, RemoteKey, probe};
use althing_signer_types::{Curve, KEY_FILE, KeyReference, KeyUri, PIN_FILE, SECRET_FOLDER, SignerKey};
use tempfile::TempDir;

const PATIENCE: Duration = Duration::from_secs(120);

/// A running signer with its token.
struct Signer {
    hsm: SoftHsm,
    folder: TempDir,
    process: Option<Child>,
    address: String,
    /// The thread that collects the lines of the log until the process ends.
    log: Option<JoinHandle<Vec<String>>>,
}

/// Returns the file of the P-256 key that has `byte` in every position.
fn key_file(byte: u8) -> String {
    let key = Key::new(althing_key_files::Curve::P256, &[byte; 32]).unwrap();
    key.to_pem().to_string()
}

impl Signer {
    fn start(pin: &str) -> Self {
        let mut signer = Self {
            hsm: SoftHsm::new(0).unwrap(),
            folder: tempfile::tempdir().unwrap(),
            process: None,
            address: String::new(),
            log: None,
        };
        fs::write(signer.folder.path().join(KEY_FILE), key_file(1)).unwrap();
        fs::create_dir(signer.folder.path().join(SECRET_FOLDER)).unwrap();
        signer.set_pin(pin);
        signer.restart();
        signer
    }

    fn set_pin(&self, pin: &str) {
        // The signer must never read half a PIN.
        let new = self.folder.path().join("new");
        fs::write(&new, format!("{pin}\n")).unwrap();
        fs::rename(new, self.folder.path().join(SECRET_FOLDER).join(PIN_FILE)).unwrap();
    }

    fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            // It may have ended by itself.
            let _ = process.kill();
            process.wait().unwrap();
        }
    }

    /// Starts a new process, on a new port.
    fn restart(&mut self) {
        self.kill();
        let token = self.hsm.uri().parse().unwrap();
        let arguments = althing_signer_types::arguments(&token, ".", ".", "127.0.0.1:0".parse().unwrap());
        let mut command = Command::new(env!("CARGO_BIN_EXE_althing-signer"));
        command.args(arguments).current_dir(self.folder.path());
        command
            .env(SoftHsm::VARIABLE, self.hsm.config())
            .env_remove("ALTHING_LOG");
        let process = self.process.insert(command.stderr(Stdio::piped()).spawn().unwrap());
        let mut log = BufReader::new(process.stderr.take().unwrap()).lines();
        let first = log.next().unwrap().unwrap();
        self.address = first.split_once("listening at ").expect(&first).1.to_owned();
        self.log = Some(std::thread::spawn(move || log.map_while(Result::ok).collect()));
    }

    /// Ends the process as Kubernetes does, and returns its log.
    fn terminate(&mut self) -> Vec<String> {
        let kill = format!("kill -TERM {}", self.process.as_ref().unwrap().id());
        assert!(Command::new("sh").args(["-c", &kill]).status().unwrap().success());
        self.log.take().unwrap().join().unwrap()
    }

    fn find(&self, label: &str, curve: Curve, may_generate: bool) -> Result<RemoteKey, SignError> {
        let own = SignerKey::read(key_file(1).as_bytes()).unwrap();
        RemoteKey::find(
            &self.address,
            &own,
            &KeyUri::of_label(label),
            curve,
            may_generate.then_some("owner"),
        )
    }
}

impl Drop for Signer {
    fn drop(&mut self) {
        self.kill();
    }
}

fn eventually<T>(mut attempt: impl FnMut() -> Result<T, SignError>) -> T {
    let started = Instant::now();
    loop {
        match attempt() {
            Ok(value) => return value,
            Err(error) => assert!(started.elapsed() < PATIENCE, "{error}"),
        }
        std::thread::sleep(Duration::from_millis(50));
    }
}

#[track_caller]
fn assert_fails<T>(result: Result<T, SignError>, says: &str) {
    let error = result.err().expect(says).to_string();
    assert!(error.contains(says), "{error}");
}

#[test]
fn a_key_is_generated_once_and_only_on_request() {
    let mut signer = Signer::start(SoftHsm::PIN);
    assert_fails(signer.find("a", Curve::P256, false), "no such key");
    assert_eq!(signer.hsm.objects().unwrap(), 0);

    let first = signer.find("a", Curve::P256, true).unwrap();
    signer.restart();
    let second = signer.find("a", Curve::P256, true).unwrap();
    assert_eq!(first.public_key(), second.public_key());
    assert_fails(signer.find("a", Curve::Secp256k1, true), "not on the curve secp256k1");
    assert_eq!(signer.hsm.objects().unwrap(), 2);

    let own = SignerKey::read(key_file(1).as_bytes()).unwrap();
    let for_successor = RemoteKey::find(
        &signer.address,
        &own,
        &KeyUri::of_label("a"),
        Curve::P256,
        Some("another"),
    );
    assert_fails(for_successor, "from an earlier or another installation");
}

#[test]
fn the_signer_ends_if_a_call_never_returns() {
    let mut signer = Signer::start(SoftHsm::PIN);
    let key = signer.find("a", Curve::P256, true).unwrap();
    signer.hsm.begin(HsmFault::Hang).unwrap();
    assert_fails(probe(&key), "does not answer in time");
    let process = signer.process.as_mut().unwrap();
    let status = eventually(|| {
        process
            .try_wait()
            .unwrap()
            .ok_or_else(|| SignError("it runs".to_owned()))
    });
    assert!(!status.success());
}

#[test]
fn signatures_differ_and_serve_for_votes_and_accounts() {
    let signer = Signer::start(SoftHsm::PIN);
    let digest = B256::repeat_byte(9);
    let node = signer.find("node", Curve::P256, true).unwrap();
    let [first, second] = [(); 2].map(|()| node.try_sign(digest.as_slice()).unwrap());
    assert_ne!(first, second);

    // Half of a token's signatures have a high s.
    let account = signer.find("account", Curve::Secp256k1, true).unwrap();
    let address = alloy_primitives::Address::from_raw_public_key(&account.public_key());
    for _ in 0..32 {
        let vote = node.try_sign(digest.as_slice()).unwrap();
        StandardSuite.verify_node(&node.public_key(), &digest, &vote).unwrap();
        let signature = StandardSuite.sign_account(&account, &digest).unwrap();
        assert_eq!(StandardSuite.recover_account(&digest, &signature).ok(), Some(address));
    }
}

#[test]
fn a_caller_can_use_only_its_own_key_and_only_the_real_signer() {
    let signer = Signer::start(SoftHsm::PIN);
    let node = signer.find("node", Curve::P256, true).unwrap().reference().clone();
    let authority = signer.find("authority", Curve::P256, true).unwrap().reference().clone();
    let borrowed = KeyReference {
        credential: node.credential,
        ..authority
    };
    assert_fails(probe(&RemoteKey::new(borrowed)), "does not accept this caller");

    let stranger = SignerKey::read(key_file(2).as_bytes()).unwrap();
    let of_another_signer = KeyReference {
        signer_key: stranger.public_key(),
        ..node.clone()
    };
    assert_fails(probe(&RemoteKey::new(of_another_signer)), "the signer has another key");

    let silent: Vec<_> = (0..300).map(|_| TcpStream::connect(&signer.address).unwrap()).collect();
    eventually(|| probe(&RemoteKey::new(node.clone())));
    drop(silent);
}

/// Returns the lines of `log` that contain all of `words`.
fn lines_with<'a>(log: &'a [String], words: &[&str]) -> Vec<&'a String> {
    let has_all = |line: &&String| words.iter().all(|word| line.contains(word));
    log.iter().filter(has_all).collect()
}

#[test]
fn every_signature_is_logged_under_any_uri_unless_a_node_makes_it() {
    let mut signer = Signer::start(SoftHsm::PIN);
    let digest = B256::repeat_byte(9);
    let labels = ["trade.agency-ca.node", "trade.chain-ca.trade", "imported"];
    for label in labels.into_iter().chain(["trade.node.bank-0"]) {
        let key = signer.find(label, Curve::P256, true).unwrap();
        key.try_sign(digest.as_slice()).unwrap();
    }

    // An intruder with the signer's own key names the governance key by its ID, in a URI that looks like a node's.
    let label = "trade.governance.bank";
    signer.find(label, Curve::Secp256k1, true).unwrap();
    let own = SignerKey::read(key_file(1).as_bytes()).unwrap();
    let id = own.new_id(&KeyUri::of_label(label), "owner");
    let id: String = id.iter().map(|byte| format!("%{byte:02x}")).collect();
    let uri = KeyUri::try_from(format!("pkcs11:type=trade.node.bank-0;id={id}")).unwrap();
    let disguised = RemoteKey::find(&signer.address, &own, &uri, Curve::Secp256k1, None).unwrap();
    for _ in 0..50 {
        disguised.try_sign(digest.as_slice()).unwrap();
    }

    let log = signer.terminate();
    let signatures =
        |words: &[&str]| lines_with(&log, &[&[r#"audit="signature" peer=127.0.0.1:"#], words].concat()).len();
    assert_eq!(labels.map(|label| signatures(&[label])), [1; 3], "{log:#?}");
    assert_eq!(signatures(&[label, &digest.to_string()]), 50, "{log:#?}");
    assert_eq!(signatures(&[]), 53, "{log:#?}");
}

#[test]
fn refusals_of_a_stranger_are_logged_or_counted_and_hide_no_others() {
    let mut signer = Signer::start(SoftHsm::PIN);
    let node = signer.find("node", Curve::P256, true).unwrap().reference().clone();
    let borrowed = RemoteKey::new(KeyReference {
        pkcs11_uri: KeyUri::of_label("authority"),
        ..node.clone()
    });
    for _ in 0..30 {
        assert_fails(probe(&borrowed), "does not accept this caller");
    }
    assert_fails(signer.find("missing", Curve::P256, false), "no such key");

    let log = signer.terminate();
    for (words, count) in [
        ([r#"audit="caller_refused" peer=127.0.0.1:"#, "object=authority"], 20),
        (["limit_reached", "client=127.0.0.1"], 1),
        (["lines_dropped", "client=127.0.0.1 count=10"], 1),
        ([r#"audit="request_refused""#, "object=missing"], 1),
    ] {
        assert_eq!(lines_with(&log, &words).len(), count, "{words:?} in {log:#?}");
    }
    let credential = serde_json::json!(node.credential);
    assert!(lines_with(&log, &[credential.as_str().unwrap()]).is_empty());
}

#[test]
fn a_wrong_pin_is_tried_once_even_across_a_restart() {
    let mut signer = Signer::start("wrong");
    for _ in 0..2 {
        assert_fails(signer.find("a", Curve::P256, true), "refused the PIN");
        signer.restart();
    }
    assert_fails(signer.find("a", Curve::P256, true), "refused the PIN");
    assert_eq!(signer.hsm.logins(), 1);

    signer.set_pin(SoftHsm::PIN);
    eventually(|| signer.find("a", Curve::P256, true));
    assert_eq!(signer.hsm.logins(), 2);
}

#[test]
fn a_fault_is_named_and_the_key_recovers_by_itself() {
    let mut signer = Signer::start(SoftHsm::PIN);
    let mut reference = signer.find("a", Curve::P256, true).unwrap().reference().clone();
    let file = signer.folder.path().join("node.key");
    let key = MonitoredKey::start(&file, reference.clone()).unwrap();

    for (fault, says) in [
        (HsmFault::WrongSignature, "wrong signature"),
        (HsmFault::Hang, "does not answer in time"),
    ] {
        signer.hsm.begin(fault).unwrap();
        assert_fails(probe(&*key), says);
        assert!(key.fault().is_some());
        signer.hsm.end(fault).unwrap();
        eventually(|| probe(&*key));
    }

    signer.hsm.begin(HsmFault::LoseSession).unwrap();
    eventually(|| probe(&*key));
    assert_eq!(signer.hsm.logins(), 2);

    signer.restart();
    assert_fails(probe(&*key), "the signer");
    reference.signer_address.clone_from(&signer.address);
    fs::write(&file, reference.to_text()).unwrap();
    eventually(|| probe(&*key));
}

#[test]
fn another_key_under_the_same_name_is_never_used() {
    let (original, replaced) = (Signer::start(SoftHsm::PIN), Signer::start(SoftHsm::PIN));
    let key = RemoteKey::new(KeyReference {
        signer_address: replaced.address.clone(),
        ..original.find("a", Curve::P256, true).unwrap().reference().clone()
    });
    assert_fails(probe(&key), "no such key");
    assert_eq!(replaced.hsm.objects().unwrap(), 0);
    replaced.find("a", Curve::P256, true).unwrap();
    assert_fails(probe(&key), "another key under this name");
}
