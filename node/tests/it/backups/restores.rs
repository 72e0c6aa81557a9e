//! Restores: what a node has afterwards, and the backups that it refuses.

use super::*;
use crate::suite::client::Client;
use crate::suite::folder::identity;
use crate::suite::running::names_in;

fn is_index(object: &Path) -> bool {
    object.iter().any(|it| it == "index")
}

#[test]
fn restore_names_a_cut_or_foreign_object_and_changes_nothing() {
    let [folder, other] = [(); 2].map(|()| backed_up(Folder::new(), None, "keep=1"));
    for folder in [&folder, &other] {
        let running = start(folder);
        is_ready(&running);
        reaches(folder, "now --full", 0);
        reaches(folder, "now", load(&mut Account::new(&running, 1), 2, 1));
    }
    let data = folder.file("data/group1");
    let before = names_in(&data);
    let foreign = files(&other.file("target"));
    for object in files(&folder.file("target")) {
        let whole = fs::read(&object).unwrap();
        let alike = foreign.iter().find(|it| is_index(it) == is_index(&object)).unwrap();
        let words = format!("{} does not open", object.strip_prefix(&folder.path).unwrap().display());
        for wrong in [&whole[..whole.len() / 2], &fs::read(alike).unwrap()] {
            fs::write(&object, wrong).unwrap();
            let said = backup(&folder, "restore")["error"].to_string();
            assert!(said.contains(&words) && said.contains("Put it back"), "{said}");
            assert_eq!(names_in(&data), before);
        }
        let listed = backup(&folder, "list");
        assert_eq!(listed.as_array().unwrap().len(), 2);
        assert_eq!(listed.to_string().contains(&words), is_index(&object));
        fs::write(&object, whole).unwrap();
    }
    reaches(&folder, "restore", 2);
}

#[test]
fn truncated_or_deleted_newest_objects_are_named_and_change_nothing() {
    let folder = backed_up(Folder::new(), None, "keep=1");
    write_snapshot_and_increment(&folder);
    let objects = objects(&folder);
    let increment = objects.iter().find(|it| it.ends_with("00000000/00000001")).unwrap();
    let part = objects.last().unwrap();
    let shown = |object: &Path| object.strip_prefix(&folder.path).unwrap().display().to_string();
    let data = folder.file("data/group1");
    let before = names_in(&data);
    let both_refuse = |expected: &str| {
        refuses(&folder, "verify", expected);
        refuses(&folder, "restore", expected);
        assert_eq!(names_in(&data), before);
    };
    let whole = fs::read(part).unwrap();
    fs::remove_file(part).unwrap();
    both_refuse(&format!(
        "{} is missing. Put it back; or, to return to an older full backup",
        shown(part)
    ));
    fs::write(part, whole).unwrap();
    fs::write(increment, fs::read(increment).unwrap().split_last().unwrap().1).unwrap();
    both_refuse(&format!("{} does not open", shown(increment)));
    both_refuse("Put it back; or, to return to block 13 ");
    fs::remove_file(increment).unwrap();
    both_refuse("end at block 13, but this node has backed up block 15");
    reaches(&folder, "restore --height 13", 13);
}

#[test]
fn restores_name_every_later_transaction_and_forget_none() {
    let folder = backed_up(Folder::new(), None, "keep=9");
    let running = start(&folder);
    is_ready(&running);
    reaches(&folder, "now", 0);
    let mut account = Account::new(&running, 1);
    // Block 2 is only in a full backup, and block 4 only in the ledger.
    for words in ["now", "now --full", "now"] {
        reaches(&folder, words, load(&mut account, 1, 1));
    }
    load(&mut account, 1, 1);
    drop(running);
    let listed = || {
        let text = fs::read_to_string(folder.file("data/group1/lost-transactions.txt")).unwrap();
        text.lines().map(|line| &line[..1]).collect::<String>()
    };
    reaches(&folder, "restore", 3);
    assert_eq!(listed(), "4");
    fs::remove_dir_all(folder.file("data/group1/block")).unwrap();
    reaches(&folder, "restore --group 1 --height 0", 0);
    assert_eq!(listed(), "4123");

    folder.write("backup/encryption-key", "x".repeat(32));
    assert!(!command(&folder, "list").output().unwrap().status.success());
}

#[test]
fn restore_waits_for_the_key_of_an_encrypted_vote_log() {
    let folder = backed_up(Folder::new(), None, "");
    crate::suite::encryption::encrypt(&folder);
    let running = start(&folder);
    is_ready(&running);
    reaches(&folder, "now", load(&mut Account::new(&running, 1), 1, 1));
    drop(running);
    fs::remove_dir_all(folder.file("data/group1/block")).unwrap();
    folder.replace("config.ini", "security]\nenable=true", "security]\nenable=false");
    let mut running = start(&folder);
    assert!(running.until_said("restore_failed").contains("is encrypted"));
    drop(running);
    folder.replace("config.ini", "security]\nenable=false", "security]\nenable=true");
    let running = start(&folder);
    is_ready(&running);
    assert_eq!(load(&mut Account::new(&running, 2), 1, 1), 2);
}

/// Creates a node with a new key that has the genesis, the checkpoint and the target of `predecessor`.
fn successor_of(predecessor: &Folder, settings: &str) -> Folder {
    let folder = backed_up(predecessor.beside(), None, settings);
    folder.replace(
        "config.ini",
        "target=target",
        &format!("target={}", predecessor.file("target").display()),
    );
    for name in ["conf/group.1.genesis", "conf/group.1.checkpoint"] {
        fs::copy(predecessor.file(name), folder.file(name)).unwrap();
    }
    folder
}

#[test]
fn node_with_a_new_key_restores_the_backup_of_its_predecessor() {
    let predecessor = backed_up(Folder::new(), None, "keep=1");
    write_snapshot_and_increment(&predecessor);
    let id = &predecessor.node_id;

    let by_hand = successor_of(&predecessor, "");
    refuses(&by_hand, "restore", "has no backup");
    // Below the snapshot, between the snapshot and its mark, and inside the increment.
    for height in [4, 11, 14] {
        reaches(&by_hand, &format!("restore --from {id} --height {height}"), height);
    }
    assert_eq!(nonce_at(&start_at(&by_hand, 14), 14), Some(14));

    let automatic = successor_of(&predecessor, "restore_from=0123456789abcdef");
    assert!(
        start(&automatic)
            .until_said("restore_failed")
            .contains("0123456789abcdef has no backups")
    );
    automatic.replace("config.ini", "0123456789abcdef", &id[..16]);
    let running = start_at(&automatic, 15);
    assert_eq!(
        [3, 10, 15].map(|height| nonce_at(&running, height)),
        [None, Some(10), Some(15)]
    );
    reaches(&automatic, "now", 15);
    reaches(&automatic, &format!("verify --from {}", automatic.node_id), 15);

    let auditor = successor_of(&predecessor, "");
    auditor.remove(&identity("node.key"));
    reaches(&auditor, &format!("verify --from {id}"), 15);
    let unnamed = command(&auditor, "verify").output().unwrap();
    assert!(
        String::from_utf8_lossy(&unnamed.stderr).contains("--from must name the node"),
        "{unnamed:?}"
    );
}

/// Starts the group anew, backs this many blocks up in a new series, and stops.
fn back_up_new_chain(folder: &Folder, blocks: u64) {
    let _ = fs::remove_dir_all(folder.file("data"));
    let _ = fs::remove_file(folder.file("conf/group.1.checkpoint"));
    let running = start(folder);
    is_ready(&running);
    let height = load(&mut Account::new(&running, 1), blocks, blocks);
    reaches(folder, "now --full", height);
    running.stop();
}

#[test]
fn short_chain_of_former_sealers_replaces_no_ledger_and_reaches_no_client() {
    let folder = backed_up(Folder::new(), None, "");
    back_up_new_chain(&folder, 3);
    fs::rename(folder.file("target"), folder.file("forged")).unwrap();
    fs::create_dir(folder.file("target")).unwrap();
    back_up_new_chain(&folder, 5);
    folder.replace("config.ini", "target=target", "target=forged");
    let mut file: Value = serde_json::from_slice(&fs::read(folder.file("conf/group.1.checkpoint")).unwrap()).unwrap();
    file["checkpoint"]["height"] = json!(40);
    file["checkpoint"]["sealers"] = json!([folder.beside().node_id]);
    folder.write("conf/group.1.checkpoint", file.to_string());
    refuses(&folder, "verify", "cannot be confirmed");
    refuses(&folder, "restore", "this node's ledger has another one");

    fs::remove_dir_all(folder.file("data")).unwrap();
    let running = start(&folder);
    running.until("the restore", |it| {
        status(it)["groups"]["1"]["history"]["unconfirmed"] == true
    });
    let answer = Client::plain(folder.ports.rpc)
        .ask("eth_getBlockByNumber", json!(["0x2", false]))
        .unwrap();
    assert!(answer["error"].to_string().contains("this node is syncing"), "{answer}");
    refuses(&folder, "now", "does not confirm the ledger");
}

#[test]
fn restore_to_an_old_height_skips_a_damaged_series_and_denies_no_later_block() {
    let folder = backed_up(Folder::new(), None, "");
    let running = start(&folder);
    is_ready(&running);
    let mut account = Account::new(&running, 1);
    reaches(&folder, "now", load(&mut account, 1, 1));
    running.until("a checkpoint", |it| {
        status(it)["groups"]["1"]["history"]["trustedCheckpoint"]["height"] == 1
    });
    reaches(&folder, "now --full", load(&mut account, 60, 1));
    running.stop();
    let oldest = files(&folder.file("target"))
        .into_iter()
        .find(|it| it.ends_with("index/00000001-00000000"));
    fs::write(oldest.unwrap(), "damaged").unwrap();
    reaches(&folder, "restore --height 30", 30);

    let running = start_at(&folder, 30);
    assert_eq!(
        running.ask("eth_getBlockByNumber", json!(["0x28", false]))["error"]["data"],
        "Syncing"
    );
    assert_eq!(running.ask("eth_syncing", json!([]))["result"]["highestBlock"], "0x3d");
}

#[test]
fn archive_node_has_all_states_after_a_restore() {
    let folder = backed_up(Folder::new(), None, "keep=1");
    folder.write("conf/group.1.ini", format!("{FAST}[storage]\narchive=true\n"));
    write_snapshot_and_increment(&folder);
    fs::remove_dir_all(folder.file("data")).unwrap();
    let running = start_at(&folder, 15);
    for height in 0..=15 {
        assert_eq!(nonce_at(&running, height), Some(height));
    }
}
