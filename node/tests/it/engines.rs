//! The storage engines of a build, with and without the Cargo feature `mongodb`.

use std::process::Command;

#[test]
fn program_lists_mongodb_only_if_it_was_built_with_it() {
    let ended = Command::new(env!("CARGO_BIN_EXE_althing-node"))
        .arg("supports")
        .output()
        .unwrap();
    let printed = String::from_utf8(ended.stdout).unwrap();
    let lists = |engine| printed.split_whitespace().any(|word| word == engine);
    assert!(lists("postgresql"), "{printed}");
    assert_eq!(lists("mongodb"), cfg!(feature = "mongodb"), "{printed}");
}

#[cfg(not(feature = "mongodb"))]
mod without_mongodb {
    use std::fs;
    use std::process::Command;

    use alloy_primitives::Address;
    use serde_json::json;

    use crate::suite::account::Account;
    use crate::suite::folder::Folder;
    use crate::suite::running::Running;
    use crate::suite::voted::receipt;

    const ADVICE: &str = "cargo build --locked -p althing-node --features mongodb";

    fn start(folder: &Folder, storage: &str) -> Running {
        folder.write("conf/group.1.ini", format!("[storage]\n{storage}\n"));
        Running::start(&folder.file("config.ini"), folder.ports)
    }

    fn start_on_disk(folder: &Folder) -> Running {
        let node = start(folder, "type=rocksdb");
        node.until("ready", |node| node.page("/readyz") == "ready\n");
        node
    }

    #[test]
    fn node_and_verification_refuse_mongodb_and_the_ledger_is_kept() {
        let folder = Folder::new();
        let node = start_on_disk(&folder);
        let hash = Account::new(&node, 1).send(Address::ZERO, Vec::new(), 21_000).unwrap();
        let committed = receipt(&node, &hash);
        node.stop();

        fs::create_dir(folder.file("store")).unwrap();
        folder.write("store/uri", "mongodb://127.0.0.1/ledger");
        let mut node = start(&folder, "type=mongodb\nconnection=store");
        node.until_said(ADVICE);
        node.until("its status has the refusal", |node| {
            let store = node.ask("althing_status", json!([]))["result"]["stores"]["1"].take();
            store["state"] == "refused" && store.to_string().contains(ADVICE)
        });
        node.stop();

        let mut verify = Command::new(env!("CARGO_BIN_EXE_althing-node"));
        let verified = verify.current_dir(&folder.path).arg("verify-store").output().unwrap();
        let printed = String::from_utf8_lossy(&verified.stdout);
        assert!(!verified.status.success() && printed.contains(ADVICE), "{verified:?}");

        assert_eq!(receipt(&start_on_disk(&folder), &hash), committed);
    }
}
