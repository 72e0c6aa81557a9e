//! The read-only node of `backup verify --serve`.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

use alloy_primitives::{Address, TxKind, keccak256};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use crate::backups::files;
use crate::suite::account::Account;
use crate::suite::client::Client;
use crate::suite::folder::{Folder, genesis};
use crate::suite::running::{Running, names_in};
use crate::suite::voted::{number, receipt};

const PASSWORD: &str = "open sesame";

fn backup(folder: &Folder, words: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_althing-node"));
    command.current_dir(&folder.path).args(["backup", "--json"]);
    command.args(words.split(' '));
    command
}

/// A read-only node that is killed when it is dropped.
struct Serving {
    process: Child,
    port: u16,
    report: Value,
}

impl Serving {
    fn start(folder: &Folder, seconds: u32) -> Self {
        let hash = keccak256(PASSWORD);
        let mut command = backup(
            folder,
            &format!("verify --scratch scratch --serve {seconds} --password-hash {hash}"),
        );
        let mut process = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let mut report = String::new();
        BufReader::new(process.stdout.as_mut().unwrap())
            .read_line(&mut report)
            .unwrap();
        let said = BufReader::new(process.stderr.as_mut().unwrap())
            .lines()
            .map(Result::unwrap);
        let port = said
            .inspect(|line| eprintln!("{line}"))
            .find_map(|line| line.split_once("listens on 127.0.0.1:")?.1.parse().ok());
        Self {
            process,
            port: port.unwrap_or_else(|| panic!("it does not listen: {report}")),
            report: serde_json::from_str(&report).unwrap(),
        }
    }
}

impl Drop for Serving {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[test]
fn restored_ledger_is_served_only_for_reading_and_only_with_the_password() {
    let folder = Folder::new();
    for name in ["target", "backup", "scratch"] {
        fs::create_dir(folder.file(name)).unwrap();
    }
    folder.write("backup/encryption-key", "k".repeat(32));
    folder.replace("config.ini", "[p2p]", "[backup]\ntarget=target\n[p2p]");
    crate::suite::encryption::encrypt(&folder);
    let reader = Address::repeat_byte(9);
    let closed = format!(
        "[committee]\nseat.0={reader:#x}:1\n[permissions]\nread=agency/{reader:#x}\nsend=everybody\ndeploy=everybody\n[state]"
    );
    folder.write(
        "conf/group.1.genesis",
        genesis(&[&folder.node_id], 1).replace("[state]", &closed),
    );
    let running = Running::start(&folder.file("config.ini"), folder.ports);
    running.until("ready", |it| it.page("/readyz") == "ready\n");
    let mut account = Account::new(&running, 1);
    let hash = account.send(Address::repeat_byte(7), vec![], 100_000).unwrap();
    let saved = receipt(&running, &hash);
    assert!(backup(&folder, "now").output().unwrap().status.success());
    let unsent = account.sign(TxKind::Call(Address::repeat_byte(7)), vec![], 100_000);
    running.stop();
    let contents = || {
        let mut all = ["target", "conf", "data"]
            .map(|name| files(&folder.file(name)))
            .concat();
        all.sort();
        Vec::from_iter(all.into_iter().map(|path| (keccak256(fs::read(&path).unwrap()), path)))
    };
    let before = contents();

    let mut serving = Serving::start(&folder, 3_600);
    assert_eq!(serving.report["1"]["height"], number(&saved["blockNumber"]));
    let mut client = Client::with_token(serving.port, PASSWORD);
    let mut ask = |method: &str, params: Value| client.ask(method, params).unwrap();
    assert_eq!(ask("eth_getTransactionReceipt", json!([hash]))["result"], saved);
    assert_eq!(ask("eth_call", json!([{"to": reader}, "latest"]))["result"], "0x");
    assert_eq!(ask("eth_syncing", json!([]))["result"], false);
    assert_eq!(ask("net_listening", json!([]))["result"], false);
    let own = ask("getNodeInfo", json!([]))["result"]["NodeID"].take();
    assert!(own.is_string() && own != folder.node_id, "{own}");
    for (method, params) in [
        ("eth_sendRawTransaction", json!([unsent])),
        ("sendRawTransaction", json!([1, unsent])),
    ] {
        let refusal = ask(method, params)["error"].to_string();
        assert!(refusal.contains("this node is read-only"), "{method}: {refusal}");
    }
    assert!(ask("stopGroup", json!([1]))["error"].is_object());
    let hash_as_password = keccak256(PASSWORD).to_string();
    for mut stranger in [
        Client::plain(serving.port),
        Client::with_token(serving.port, &hash_as_password),
    ] {
        let refusal = stranger.ask("eth_blockNumber", json!([])).unwrap()["error"].to_string();
        assert!(refusal.contains("needs the password"), "{refusal}");
    }

    kill_process(Pid::from_child(&serving.process), Signal::INT).unwrap();
    assert!(serving.process.wait().unwrap().success());
    assert_eq!(names_in(&folder.file("scratch")), [""; 0]);
    // Without a signal, it ends when its time is up.
    assert!(Serving::start(&folder, 1).process.wait().unwrap().success());
    assert_eq!(names_in(&folder.file("scratch")), [""; 0]);
    assert_eq!(contents(), before);
}
