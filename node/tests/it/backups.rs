//! Backups of one node's ledger: a full target, damage, kills, and ledgers that lack their older blocks. e2e/tests/local has the returns of groups.

use std::fs;
use std::io::{self, BufRead, BufReader, Write};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

use alloy_primitives::{Address, TxKind, address, keccak256};
use alloy_sol_types::{SolCall, sol};
use althing_servers::{Engine, Server};
use serde_json::{Value, json};

use crate::suite::account::Account;
use crate::suite::client::Client;
use crate::suite::folder::{Folder, genesis, identity};
use crate::suite::running::{PATIENCE, Running, names_in};
use crate::suite::surroundings::program_on;
use crate::suite::voted::{number, receipt};

sol! {
    function addObserver(string node) returns (int256);
}

const CONSENSUS: Address = address!("0000000000000000000000000000000000001003");
const FAST: &str = "[consensus]\nmin_block_generation_time=0\n";

/// Gives the node the folder `target`, and its group one transaction in a block. Unless `settings` begins with an
/// interval, no scheduled backup comes between those that a test requests.
pub(crate) fn backed_up(folder: Folder, sealer: Option<&Folder>, settings: &str) -> Folder {
    let interval = if settings.starts_with("interval=") {
        ""
    } else {
        "interval=3600\n"
    };
    for name in ["target", "backup"] {
        fs::create_dir(folder.file(name)).unwrap();
    }
    folder.write("backup/encryption-key", "k".repeat(32));
    folder.replace(
        "config.ini",
        "[p2p]",
        &format!("[backup]\ntarget=target\n{interval}{settings}\n[p2p]"),
    );
    let text = genesis(&[&sealer.unwrap_or(&folder).node_id], 1)
        .replace("max_trans_num=1000", "max_trans_num=1")
        .replace("type=storage", "type=storage\nsnapshot_interval=50");
    folder.write("conf/group.1.genesis", text);
    folder.write("conf/group.1.ini", FAST);
    folder
}

fn start(folder: &Folder) -> Running {
    Running::start(&folder.file("config.ini"), folder.ports)
}

fn status(running: &Running) -> Value {
    running.ask("althing_status", json!([]))["result"].clone()
}

fn is_ready(running: &Running) {
    running.until("ready", |it| it.page("/readyz") == "ready\n");
}

fn command(folder: &Folder, words: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_althing-node"));
    command.current_dir(&folder.path).args(["backup", "--json"]);
    command.args(words.split(' '));
    command
}

/// The report of `althing-node backup`.
pub(crate) fn backup(folder: &Folder, words: &str) -> Value {
    let ended = command(folder, words).output().unwrap();
    let report = serde_json::from_slice::<Value>(&ended.stdout);
    report.unwrap_or_else(|_| panic!("{ended:?}"))["1"].clone()
}

#[track_caller]
fn reaches(folder: &Folder, words: &str, height: u64) {
    let report = backup(folder, words);
    assert_eq!(report["height"], height, "{words}: {report}");
}

/// Makes blocks with inputs that no compression shrinks, and returns the height.
fn load(account: &mut Account<'_>, blocks: u64, words: u64) -> u64 {
    let request = |id: u64| {
        let input = (0..words).flat_map(|word| keccak256((account.nonce << 16 | word).to_be_bytes()).0);
        let raw = account.sign(TxKind::Call(Address::repeat_byte(7)), input.collect(), 5_000_000);
        account.nonce += 1;
        json!({"jsonrpc": "2.0", "id": id, "method": "eth_sendRawTransaction", "params": [raw]})
    };
    let batch = (0..blocks).rev().map(request).collect();
    let answers = account.running.ask_together(&batch);
    let last = answers.as_array().unwrap().iter().find(|answer| answer["id"] == 0);
    number(&receipt(account.running, &last.unwrap()["result"])["blockNumber"])
}

/// A node may delete some meanwhile.
pub(crate) fn files(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).into_iter().flatten().flatten().map(|it| it.path());
    paths
        .flat_map(|it| if it.is_dir() { files(&it) } else { vec![it] })
        .collect()
}

fn is_index(object: &Path) -> bool {
    object.iter().any(|it| it == "index")
}

/// Returns the objects in the target, in ascending order.
fn objects(folder: &Folder) -> Vec<PathBuf> {
    let mut all = files(&folder.file("target"));
    all.sort();
    all
}

/// The number of words in a transaction, of which ten make an increment that is too large to be stored in its index.
const MANY_WORDS: u64 = 3_500;

#[test]
fn frequent_backups_are_merged_into_few_objects() {
    let folder = backed_up(Folder::new(), None, "keep=1");
    let running = start(&folder);
    is_ready(&running);
    reaches(&folder, "now", 0);
    let mut account = Account::new(&running, 1);
    for _ in 0..20 {
        reaches(&folder, "now", load(&mut account, 1, 1));
        // The full backup, and increments of which each is more than twice as large as the next.
        assert!(objects(&folder).len() <= 5, "{:?}", objects(&folder));
    }
    reaches(&folder, "verify", 20);
    // A large increment supersedes all small ones, and stays.
    reaches(&folder, "now", load(&mut account, 10, MANY_WORDS));
    let large = objects(&folder);
    assert_eq!(large.len(), 3, "{large:?}");
    reaches(&folder, "now", load(&mut account, 10, MANY_WORDS));
    reaches(&folder, "now", load(&mut account, 1, 1));
    assert!(large.iter().all(|it| it.exists()));
    assert_eq!(backup(&folder, "list").as_array().unwrap().len(), 2);
    running.stop();
    reaches(&folder, "verify", 41);

    // Without an increment in the middle, the series ends before it.
    let middle = objects(&folder).into_iter().find(|it| it.ends_with("00000022"));
    fs::remove_file(middle.unwrap()).unwrap();
    refuses(
        &folder,
        "verify",
        "00000022 is missing. Put it back; or, to return to block 30 ",
    );
    reaches(&folder, "restore --height 7", 7);
}

/// Returns the first object in the target whose path contains `text`.
fn object(folder: &Folder, text: &str) -> PathBuf {
    let mut all = objects(folder).into_iter();
    all.find(|it| it.to_str().unwrap().contains(text)).expect(text)
}

#[test]
fn backup_begins_a_new_series_after_damage_in_the_middle() {
    let folder = backed_up(Folder::new(), None, "keep=9");
    let running = start(&folder);
    is_ready(&running);
    reaches(&folder, "now", 0);
    let mut account = Account::new(&running, 1);
    for (damaged, is_removed) in [
        ("index/00000001/00000000/00000001", true),
        ("parts/00000002/00000001/", true),
        ("index/00000003/00000000/00000001", false),
    ] {
        reaches(&folder, "now", load(&mut account, 10, MANY_WORDS));
        // No later increment reads the first, because the second is large too.
        let height = load(&mut account, 10, MANY_WORDS);
        reaches(&folder, "now", height);
        reaches(&folder, "now", height);
        let damaged = object(&folder, damaged);
        if is_removed {
            fs::remove_file(damaged).unwrap();
        } else {
            fs::write(damaged, "damaged").unwrap();
        }
        reaches(&folder, "now", height);
        reaches(&folder, "verify", height);
    }
}

#[test]
fn backup_status_counts_everything_as_unsaved_once_the_target_is_empty() {
    let folder = backed_up(Folder::new(), None, "");
    let running = start(&folder);
    is_ready(&running);
    let mut account = Account::new(&running, 1);
    reaches(&folder, "now --full", load(&mut account, 2, 1));
    let parts = object(&folder, "/parts/").ancestors().nth(3).unwrap().to_owned();
    fs::remove_dir_all(parts.with_file_name("index")).unwrap();
    // A file in the place of this folder fails the new full backup.
    fs::remove_dir_all(&parts).unwrap();
    fs::write(&parts, "").unwrap();
    load(&mut account, 1, 1);
    refuses(&folder, "now", "failed");
    let reported = &status(&running)["backups"]["1"];
    assert!(reported["lastGood"].is_null(), "{reported}");
    let unsaved = &reported["unsaved"];
    assert!(unsaved["blocks"] == 3 && unsaved["transactions"] == 3, "{unsaved}");
    fs::remove_file(parts).unwrap();
    reaches(&folder, "now", 3);
    assert_eq!(status(&running)["backups"]["1"]["unsaved"], Value::Null);
}

#[test]
fn superseded_backup_that_was_left_behind_is_deleted_later() {
    let folder = backed_up(Folder::new(), None, "");
    let running = start(&folder);
    is_ready(&running);
    reaches(&folder, "now", 0);
    let mut account = Account::new(&running, 1);
    reaches(&folder, "now", load(&mut account, 1, 1));
    let first = object(&folder, "index/00000001/00000000/00000001");
    let bytes = fs::read(&first).unwrap();
    reaches(&folder, "now", load(&mut account, 1, 1));
    assert!(!first.exists());
    fs::write(&first, bytes).unwrap();
    reaches(&folder, "now", 2);
    assert!(!first.exists());
    reaches(&folder, "verify", 2);
}

#[test]
fn orderly_stop_backs_up_what_a_disaster_would_lose() {
    let folder = backed_up(Folder::new(), None, "");
    let running = start(&folder);
    is_ready(&running);
    reaches(&folder, "now", 0);
    assert_eq!(status(&running)["backups"]["1"]["unsaved"], Value::Null);
    let height = load(&mut Account::new(&running, 1), 3, 1);
    let unsaved = &status(&running)["backups"]["1"]["unsaved"];
    assert!(unsaved["blocks"] == 3 && unsaved["transactions"] == 3, "{unsaved}");
    running.until("the metric of unsaved blocks", |it| {
        it.page("/metrics")
            .contains("althing_backup_unsaved_blocks{group=\"1\"} 3")
    });
    running.stop();
    reaches(&folder, "verify", height);
}

#[test]
fn silent_backup_target_does_not_prevent_a_stop() {
    // Connections wait in its backlog for an answer, longer than a test waits for a stop.
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let folder = backed_up_to_s3(&listener);
    // A node without a ledger would wait for the target.
    folder.replace("config.ini", "s3://ledgers/trade", "target");
    let running = start(&folder);
    is_ready(&running);
    running.stop();
    folder.replace("config.ini", "target=target", "target=s3://ledgers/trade");
    let running = start(&folder);
    is_ready(&running);
    load(&mut Account::new(&running, 1), 1, 1);
    running.stop();
}

#[test]
fn idle_ledger_writes_no_backup_for_empty_blocks_and_is_not_overdue() {
    let folder = backed_up(Folder::new(), None, "interval=1");
    folder.replace("conf/group.1.genesis", "[state]", "[block]\nheartbeat_ms=500\n[state]");
    let running = start(&folder);
    is_ready(&running);
    let height = load(&mut Account::new(&running, 1), 1, 1);
    let last_good = |running: &Running| status(running)["backups"]["1"]["lastGood"].take();
    running.until("a scheduled backup", |it| {
        last_good(it)["height"].as_u64() >= Some(height)
    });
    let first = last_good(&running);
    let before = objects(&folder);
    running.until("empty blocks and several intervals", |it| {
        status(it)["groups"]["1"]["height"].as_u64() > first["height"].as_u64().map(|it| it + 2)
            && last_good(it)["takenAt"].as_u64() > first["takenAt"].as_u64().map(|it| it + 2)
    });
    assert_eq!(last_good(&running)["height"], first["height"]);
    assert_eq!(status(&running)["backups"]["1"]["unsaved"], Value::Null);
    assert!(objects(&folder).iter().all(|it| before.contains(it)));
}

#[test]
fn full_backup_includes_the_blocks_that_were_backed_up_meanwhile() {
    let folder = backed_up(Folder::new(), None, "interval=1");
    let running = start(&folder);
    is_ready(&running);
    let mut account = Account::new(&running, 1);
    for _ in 0..4 {
        load(&mut account, 10, MANY_WORDS);
    }
    let height = load(&mut account, 1, 1);
    reaches(&folder, "now", height);
    let began = Instant::now();
    let mut was_overtaken = false;
    while !was_overtaken {
        assert!(began.elapsed() < PATIENCE, "no increment came during a full backup");
        let mut request = command(&folder, "now --full").stdout(Stdio::null()).spawn().unwrap();
        let mut loaded = Vec::new();
        while request.try_wait().unwrap().is_none() {
            loaded.push(load(&mut account, 1, 1));
        }
        let listed = backup(&folder, "list");
        let listed = listed.as_array().unwrap();
        let full = listed.iter().rposition(|it| it["full"] == true).unwrap();
        let [previous, newest] = [full - 1, full].map(|it| listed[it]["height"].as_u64().unwrap());
        assert!(previous <= newest, "{listed:?}");
        was_overtaken = previous == newest && loaded.contains(&previous);
    }
    let last = load(&mut account, 1, 1);
    running.stop();
    reaches(&folder, "verify", last);
}

#[test]
fn full_target_keeps_its_backups_and_takes_the_new_blocks() {
    const PAGE: u64 = 4_096;
    let folder = backed_up(Folder::new(), None, "keep=1\nfull_interval=1");
    let Some(program) = program_on(&folder, "target", "size=4m") else {
        eprintln!("skipped: this machine allows no mount namespace");
        return;
    };
    let running = Running::start_by(program, &folder.file("config.ini"), folder.ports);
    is_ready(&running);
    let target = running.path_inside(&folder.file("target"));
    let mut account = Account::new(&running, 1);
    // The command sees the folder below the mount.
    let verified = |height| {
        fs::remove_dir_all(folder.file("target").join(&folder.node_id[..16])).unwrap_or_default();
        let mut copy = Command::new("cp");
        copy.arg("-r").arg(target.join(&folder.node_id[..16]));
        assert!(copy.arg(folder.file("target")).status().unwrap().success());
        reaches(&folder, "verify", height);
    };
    let saved = load(&mut account, 2, 200);
    reaches(&folder, "now --full", saved);
    let mut ballast = fs::File::create(target.join("ballast")).unwrap();
    while ballast.write_all(&[0; PAGE as usize]).is_ok() {}
    assert_eq!(ballast.write(&[0]).unwrap_err().kind(), io::ErrorKind::StorageFull);

    // With a page more each time, the backup fails at each of its objects.
    let before = files(&target);
    let mut room = 0;
    let height = load(&mut account, 1, 200);
    running.until("a full backup is due", |it| {
        let page = it.page("/metrics");
        let age = page
            .lines()
            .find_map(|it| it.strip_prefix("althing_backup_unsaved_age_seconds{group=\"1\"} "));
        age.unwrap().parse::<u64>().unwrap() > 1
    });
    while let Some(said) = backup(&folder, "now").get("error") {
        let said = said.to_string();
        assert!(said.contains("No space left") && said.contains("free space"), "{said}");
        let has_increment = files(&target).len() > before.len();
        let reported = &status(&running)["backups"]["1"];
        assert_eq!(
            reported["lastGood"]["height"],
            if has_increment { height } else { saved }
        );
        assert_eq!(reported["unsaved"].is_null(), has_increment);
        assert!(before.iter().all(|it| it.exists()) && room < 100);
        if room == 6 {
            // The increment is there, and nothing of the full backup.
            assert_eq!(files(&target).len(), before.len() + 1);
            verified(height);
        }
        room += 1;
        ballast.set_len(ballast.metadata().unwrap().len() - PAGE).unwrap();
    }
    assert!(room > 6);
    verified(height);
    assert_eq!(backup(&folder, "list").as_array().unwrap().len(), 1);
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

#[test]
fn hidden_or_planted_indexes_cost_no_backup() {
    let folder = backed_up(Folder::new(), None, "keep=2");
    let running = start(&folder);
    is_ready(&running);
    let mut account = Account::new(&running, 1);
    reaches(&folder, "now", 0);
    let height = load(&mut account, 1, 1);
    reaches(&folder, "now", height);
    let mut all = files(&folder.file("target")).into_iter();
    let increment = all.find(|it| it.ends_with("index/00000001/00000000/00000001")).unwrap();
    let indexes = increment.ancestors().nth(3).unwrap();
    let hidden = folder.file("hidden");
    fs::rename(indexes, &hidden).unwrap();
    reaches(&folder, "now", height);
    fs::rename(hidden.join("00000001"), indexes.join("00000001")).unwrap();
    reaches(&folder, "now", height);
    reaches(&folder, "verify", height);

    fs::write(indexes.join("00000007-00000000"), "").unwrap();
    reaches(&folder, "now --full", height);
    assert!(indexes.join("00000002-00000000").exists());
    let last = indexes.join(format!("{}-00000000", u32::MAX));
    fs::write(&last, "").unwrap();
    let refusal = backup(&folder, "now --full").to_string();
    assert!(refusal.contains("no backup can follow"), "{refusal}");
    fs::remove_file(last).unwrap();
    reaches(&folder, "verify", height);
}

#[test]
fn series_that_has_lost_a_part_displaces_no_complete_one() {
    let folder = backed_up(Folder::new(), None, "keep=2");
    let running = start(&folder);
    is_ready(&running);
    reaches(&folder, "now", 0);
    let height = load(&mut Account::new(&running, 1), 1, 1);
    for _ in 0..2 {
        reaches(&folder, "now --full", height);
    }
    let complete = object(&folder, "index/00000002-");
    fs::remove_file(object(&folder, "parts/00000003/")).unwrap();
    reaches(&folder, "now --full", height);
    assert!(complete.exists());
}

/// Gives a node a bucket on the server that `listener` stands for.
fn backed_up_to_s3(listener: &TcpListener) -> Folder {
    let endpoint = format!("endpoint=http://{}", listener.local_addr().unwrap());
    let folder = backed_up(Folder::new(), None, &endpoint);
    folder.replace("config.ini", "target=target", "target=s3://ledgers/trade");
    folder.write("backup/access-key-id", "id");
    folder.write("backup/secret-access-key", "secret");
    folder
}

/// Amazon S3 requires a checksum in a bucket with Object Lock. SeaweedFS does not, so this test reads the request.
#[test]
fn upload_to_s3_carries_a_checksum() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let folder = backed_up_to_s3(&listener);
    let server = std::thread::spawn(move || {
        loop {
            let (mut stream, _) = listener.accept().unwrap();
            let lines = BufReader::new(&stream).lines().map(Result::unwrap);
            let head = lines.take_while(|it| !it.is_empty()).collect::<Vec<_>>().join("\n");
            if head.starts_with("PUT ") {
                return head;
            }
            let empty = b"HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n<ListBucketResult></ListBucketResult>";
            stream.write_all(empty).unwrap();
        }
    });
    start(&folder).until("an upload", |_| server.is_finished());
    let head = server.join().unwrap();
    assert!(head.contains("\nx-amz-checksum-sha256: "), "{head}");
}

#[test]
fn backup_after_an_interrupted_one_reuses_no_name_of_a_part() {
    let folder = backed_up(Folder::new(), None, "keep=9");
    let target = folder.file("target");
    let running = start(&folder);
    is_ready(&running);
    reaches(&folder, "now", 0);
    let mut account = Account::new(&running, 1);
    for (words, blocks) in [("now --full", 1), ("now", 10)] {
        let before = files(&target);
        let height = load(&mut account, blocks, MANY_WORDS);
        reaches(&folder, words, height);
        let mut added = files(&target);
        added.retain(|it| !before.contains(it));
        added.sort();
        // An attempt that is killed just before its end leaves its parts, but no index.
        let [index, part]: [PathBuf; 2] = added.try_into().unwrap();
        fs::remove_file(index).unwrap();
        reaches(&folder, words, height);
        assert!(!part.exists(), "{words}: {part:?}");
        reaches(&folder, "verify", height);
    }
}

/// Otherwise a bucket's lifecycle rule would expire the only backup of such a ledger.
#[test]
fn ledger_without_new_blocks_gets_new_full_backups() {
    let folder = backed_up(Folder::new(), None, "interval=1\nfull_interval=1\nkeep=99");
    start(&folder).until("a second full backup", |_| {
        let objects = files(&folder.file("target"));
        objects.iter().any(|it| it.ends_with("index/00000002-00000000"))
    });
}

#[test]
fn expiry_of_the_oldest_objects_breaks_no_later_backup_or_restore() {
    let folder = backed_up(Folder::new(), None, "keep=9");
    folder.replace("conf/group.1.genesis", "snapshot_interval=50", "snapshot_interval=10");
    let expire = |prefix: &str| {
        let mut objects = files(&folder.file("target"));
        objects.retain(|it| it.to_str().unwrap().contains(prefix));
        assert!(!objects.is_empty(), "{prefix}");
        objects.iter().for_each(|it| fs::remove_file(it).unwrap());
    };
    let running = start(&folder);
    is_ready(&running);
    reaches(&folder, "now", 0);
    let mut account = Account::new(&running, 1);
    reaches(&folder, "now", load(&mut account, 5, 1));
    // The only series loses its full backup, so the node begins series 2.
    expire("index/00000001-00000000");
    reaches(&folder, "now", 5);
    reaches(&folder, "verify", 5);
    reaches(&folder, "now", load(&mut account, 1, 1));
    reaches(&folder, "now --full", load(&mut account, 7, 1));
    running.stop();
    // Parts are older than their index. A restore to a height below the snapshot of series 3 prefers series 2.
    expire("parts/00000002/00000000/");
    reaches(&folder, "restore --height 4", 4);
}

#[test]
fn requests_at_the_same_time_are_all_carried_out() {
    let folder = backed_up(Folder::new(), None, "keep=9");
    let running = start(&folder);
    is_ready(&running);
    reaches(&folder, "now", 0);
    let ask = |words| command(&folder, words).stdout(Stdio::null()).spawn().unwrap();
    for mut request in ["now --full", "now", "now --full", "now"].map(ask) {
        assert!(request.wait().unwrap().success());
    }
    assert_eq!(backup(&folder, "list").as_array().unwrap().len(), 3);
}

#[track_caller]
fn refuses(folder: &Folder, words: &str, expected: &str) {
    let report = backup(folder, words);
    assert!(report["error"].to_string().contains(expected), "{words}: {report}");
}

/// Runs a sealer until it has a full backup of block 13, with the snapshot of block 10, and an increment up to block 15.
fn write_snapshot_and_increment(folder: &Folder) {
    folder.replace("conf/group.1.genesis", "snapshot_interval=50", "snapshot_interval=10");
    let running = start(folder);
    is_ready(&running);
    let mut account = Account::new(&running, 1);
    reaches(folder, "now --full", load(&mut account, 13, 1));
    reaches(folder, "now", load(&mut account, 2, 1));
    running.stop();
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

fn start_at(folder: &Folder, height: u64) -> Running {
    let running = start(folder);
    running.until("it has its ledger", |it| status(it)["groups"]["1"]["height"] == height);
    running
}

/// Returns the nonce of account 1 in the state of a block, or `None` if the node lacks that state.
fn nonce_at(running: &Running, height: u64) -> Option<u64> {
    let params = json!([Account::new(running, 1).address(), format!("{height:#x}")]);
    running.ask("eth_getTransactionCount", params).get("result").map(number)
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

/// Without a pause: the steps of a small backup are less than a millisecond apart.
fn watch(mut has_come: impl FnMut() -> bool) {
    let began = Instant::now();
    while !has_come() {
        assert!(began.elapsed() < PATIENCE);
        std::thread::yield_now();
    }
}

#[test]
fn kills_during_backups_and_restores_lose_no_saved_block() {
    let folder = backed_up(Folder::new(), None, "keep=1");
    let target = folder.file("target");
    let data = folder.file("data/group1");
    let mut running = start(&folder);
    is_ready(&running);
    let height = load(&mut Account::new(&running, 1), 5, 100);
    reaches(&folder, "now --full", height);
    let objects = files(&target).len();
    // The last is the index, after which the older series is deleted.
    for written in [1, objects / 2, objects - 1, objects] {
        let before = files(&target);
        folder.write("data/group1/backup.new", "full");
        fs::rename(data.join("backup.new"), data.join("backup.asked")).unwrap();
        watch(|| files(&target).iter().filter(|it| !before.contains(it)).count() >= written);
        drop(running);
        reaches(&folder, "verify", height);
        running = start(&folder);
        reaches(&folder, "now --full", height);
        assert_eq!(backup(&folder, "list").as_array().unwrap().len(), 1);
    }

    for sign in ["block.restoring", "replaced-"] {
        drop(running);
        let mut restore = command(&folder, "restore").stdout(Stdio::null()).spawn().unwrap();
        watch(|| names_in(&data).iter().any(|it| it.starts_with(sign)) || restore.try_wait().unwrap().is_some());
        let _ = (restore.kill(), restore.wait());
        running = start(&folder);
        running.until("it has its ledger, and no other", |it| {
            status(it)["groups"]["1"]["height"] == height && !data.join("block.restoring").exists()
        });
    }
}

mod postgres {
    use super::*;

    #[test]
    fn node_with_a_database_restores_its_backup_into_an_empty_one() {
        let server = Server::start(Engine::PostgreSql).unwrap();
        let folder = backed_up(Folder::new(), None, "keep=1");
        folder.write(
            "conf/group.1.ini",
            format!("{FAST}[storage]\ntype=postgresql\nconnection=store\n"),
        );
        server.connection("lost", &folder.file("store")).unwrap();
        write_snapshot_and_increment(&folder);
        refuses(&folder, "restore", "connect an empty database first");

        for database in ["by_hand", "automatic"] {
            server.connection(database, &folder.file("store")).unwrap();
            if database == "by_hand" {
                reaches(&folder, "restore", 15);
            } else {
                fs::remove_dir_all(folder.file("data")).unwrap();
            }
            let running = start_at(&folder, 15);
            assert_eq!(
                [3, 10, 15].map(|height| nonce_at(&running, height)),
                [None, Some(10), Some(15)]
            );
            assert_eq!(
                server.rows(database, 1, "receipts").unwrap(),
                server.rows("lost", 1, "receipts").unwrap()
            );
            running.until("it abstains, because its votes were in the lost database", |it| {
                it.page("/readyz").contains("abstains")
            });
            let mut verify = Command::new(env!("CARGO_BIN_EXE_althing-node"));
            let verified = verify.current_dir(&folder.path).arg("verify-store").output().unwrap();
            assert!(verified.status.success(), "{verified:?}");
        }
    }
}

mod long {
    use std::collections::{BTreeMap, BTreeSet};
    use std::io::Read;
    use std::net::TcpStream;
    use std::sync::mpsc;
    use std::time::Duration;

    use super::*;

    /// Answers one request as an S3 server that refuses deletions. `on_upload` receives the name of a new object.
    fn answer(mut stream: &TcpStream, objects: &mut BTreeMap<String, Vec<u8>>, on_upload: impl Fn(&str)) -> Option<()> {
        let mut reader = BufReader::new(stream);
        let lines = reader.by_ref().lines().map_while(Result::ok);
        let head: Vec<_> = lines.take_while(|it| !it.is_empty()).collect();
        let length = head.iter().find_map(|it| it.strip_prefix("content-length: "));
        let mut sent = vec![0; length.map_or(0, |it| it.parse().unwrap())];
        reader.read_exact(&mut sent).ok()?;
        let (method, rest) = head.first()?.split_once(" /ledgers")?;
        let url = rest.split(' ').next()?.trim_start_matches('/').replace("%2F", "/");
        let prefix = url.split(['?', '&']).find_map(|it| it.strip_prefix("prefix="));
        let (code, body) = match (method, prefix) {
            ("PUT", _) => {
                on_upload(&url);
                objects.insert(url, sent);
                (200, Vec::new())
            }
            ("GET", None) => objects.get(&url).map_or((404, Vec::new()), |it| (200, it.clone())),
            ("GET", Some(prefix)) => {
                let rows = objects.iter().filter_map(|(key, bytes)| {
                    let folder = key.strip_prefix(prefix)?.split_once('/');
                    Some(match folder.filter(|_| url.contains("delimiter=")) {
                        Some((folder, _)) => format!("<CommonPrefixes><Prefix>{prefix}{folder}/</Prefix></CommonPrefixes>"),
                        None => format!(
                            "<Contents><Key>{key}</Key><Size>{}</Size><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>",
                            bytes.len()
                        ),
                    })
                });
                let rows: String = rows.collect::<BTreeSet<_>>().into_iter().collect();
                (200, format!("<ListBucketResult>{rows}</ListBucketResult>").into())
            }
            _ => (403, Vec::new()),
        };
        let head = format!(
            "HTTP/1.1 {code} \r\nconnection: close\r\netag: \"0\"\r\ncontent-length: {}\r\n\r\n",
            body.len()
        );
        stream.write_all(&[head.as_bytes(), &body].concat()).ok()
    }

    #[test]
    fn full_backup_ends_although_the_ledger_grows_as_fast_as_it_is_uploaded() {
        let load_one_part = |account: &mut Account<'_>| (0..4).fold(0, |_, _| load(account, 10, MANY_WORDS));
        for is_requested in [false, true] {
            let listener = TcpListener::bind("127.0.0.1:0").unwrap();
            let folder = backed_up_to_s3(&listener);
            folder.replace("config.ini", "interval=3600", "interval=1\nfull_interval=3600");
            folder.replace(
                "conf/group.1.genesis",
                "snapshot_interval=50",
                "snapshot_interval=10000",
            );
            // Each part of the second full backup takes an interval, and waits until the test drops what it receives.
            let (uploading, uploads) = mpsc::channel();
            let (completing, completions) = mpsc::channel();
            std::thread::spawn(move || {
                let mut objects = BTreeMap::new();
                for stream in listener.incoming() {
                    answer(&stream.unwrap(), &mut objects, |name| {
                        if name.ends_with("/index/00000002-00000000") {
                            let _ = completing.send(());
                        }
                        let (hold, released) = mpsc::channel::<()>();
                        if name.contains("/parts/00000002/00000000/") && uploading.send(hold).is_ok() {
                            std::thread::sleep(Duration::from_secs(1));
                            let _ = released.recv();
                        }
                    });
                }
            });
            let running = start(&folder);
            is_ready(&running);
            reaches(&folder, "now", 0);
            let mut height = load_one_part(&mut Account::new(&running, 1));
            running.stop();
            if !is_requested {
                folder.replace("config.ini", "full_interval=3600", "full_interval=1");
            }
            let running = start(&folder);
            is_ready(&running);
            let mut account = Account::new(&running, 2);
            let ask = || command(&folder, "now --full").stdout(Stdio::null()).spawn().unwrap();
            let mut request = is_requested.then(ask);
            let error = || status(&running)["backups"]["1"]["error"].take();
            let mut parts = 0;
            let mut is_complete = || match &mut request {
                Some(request) => request.try_wait().unwrap().is_some(),
                None => completions.try_recv().is_ok(),
            };
            while !is_complete() {
                assert_eq!(error(), Value::Null);
                if let Ok(_hold) = uploads.recv_timeout(Duration::from_millis(100)) {
                    parts += 1;
                    assert!(parts < 30, "the full backup does not end");
                    height = load_one_part(&mut account);
                }
            }
            drop(uploads);
            assert!(parts > 2, "the full backup has not followed the increments");
            assert!(request.is_none_or(|mut it| it.wait().unwrap().success()));
            running.until("the last blocks are saved", |it| {
                status(it)["backups"]["1"]["lastGood"]["height"] == height
            });
            running.stop();
            reaches(&folder, "verify", height);
        }
    }

    #[test]
    fn backups_under_load_include_the_blocks_that_only_the_database_has() {
        let server = Server::start(Engine::PostgreSql).unwrap();
        let folder = backed_up(Folder::new(), None, "keep=1");
        folder.replace("conf/group.1.genesis", "snapshot_interval=50", "snapshot_interval=10");
        folder.write(
            "conf/group.1.ini",
            format!("{FAST}[storage]\ntype=postgresql\nconnection=store\nlocal_blocks=16\n"),
        );
        server.connection("node", &folder.file("store")).unwrap();
        // From the second round on, the node has taken the database over with an empty disk.
        for round in 1..=3 {
            let running = start(&folder);
            is_ready(&running);
            let mut account = Account::new(&running, round);
            load(&mut account, 30, 1);
            let request = command(&folder, "now --full").stdout(Stdio::piped()).spawn().unwrap();
            let height = load(&mut account, 30, 1);
            let ended = request.wait_with_output().unwrap();
            assert!(ended.status.success(), "{ended:?}");
            reaches(&folder, "now", height);
            let report = backup(&folder, "verify");
            assert!(report["height"] == height && report["firstBlock"].is_null(), "{report}");
            running.stop();
            fs::remove_dir_all(folder.file("data")).unwrap();
        }
    }

    #[test]
    fn restart_during_an_outage_prunes_no_block_that_the_backups_lack() {
        let folder = backed_up(Folder::new(), None, "");
        let running = start(&folder);
        is_ready(&running);
        let mut account = Account::new(&running, 1);
        reaches(&folder, "now", load(&mut account, 20, 1));
        fs::rename(folder.file("target"), folder.file("unmounted")).unwrap();
        while load(&mut account, 100, 1) < 1_100 {}
        running.stop();
        folder.write(
            "conf/group.1.ini",
            format!("{FAST}[retention]\nblocks=1000\ncopies=0\n"),
        );
        let running = start(&folder);
        let oldest = |it: &Running| status(it)["groups"]["1"]["past"]["oldest"]["body"].as_u64();
        running.until("it prunes", |it| oldest(it) > Some(1));
        assert_eq!(oldest(&running), Some(21));
    }

    #[test]
    fn pruned_and_joined_ledgers_return_from_their_backups() {
        let sealer = backed_up(Folder::new(), None, "");
        let joiner = backed_up(sealer.beside(), Some(&sealer), "");
        sealer.write(
            "conf/group.1.ini",
            format!("{FAST}[retention]\nblocks=1000\ncopies=0\n"),
        );
        let address = format!("127.0.0.1:{}", sealer.ports.p2p);
        joiner.write("nodes.json", json!({"nodes": [address]}).to_string());
        let first = start(&sealer);
        is_ready(&first);
        let mut account = Account::new(&first, 1);
        let node = joiner.node_id.clone();
        let admitted = account.send(CONSENSUS, addObserverCall { node }.abi_encode(), 5_000_000);
        receipt(&first, &admitted.unwrap());
        while load(&mut account, 100, 1) < 1_100 {}
        // Blocks are not pruned before they are backed up, so an increment can add them all.
        assert!(backup(&sealer, "now")["height"].as_u64() >= Some(1_100));
        assert_eq!(backup(&sealer, "list")[1]["full"], false);
        first.until("it prunes", |it| {
            status(it)["groups"]["1"]["past"]["oldest"]["body"].as_u64() > Some(10)
        });
        let mut second = start(&joiner);
        second.until_said("the snapshot is checked and stored");
        second.until_barrier_is_committed();

        // A full backup before a snapshot's mark, and increments over that mark and the next.
        let mut height = 0;
        for (blocks, words) in [(1, "now --full"), (10, "now"), (55, "now")] {
            height = load(&mut account, blocks, 1);
            second.until("it follows", |it| status(it)["groups"]["1"]["height"] == height);
            for folder in [&sealer, &joiner] {
                reaches(folder, words, height);
                reaches(folder, "verify", height);
            }
        }

        let first_block = &backup(&sealer, "verify")["firstBlock"];
        assert!(first_block.as_u64() > Some(10));
        let listed = backup(&sealer, "list");
        assert!(listed.as_array().unwrap().last().unwrap()["firstBlock"].as_u64() >= first_block.as_u64());

        drop(second);
        fs::remove_dir_all(joiner.file("data")).unwrap();
        let next = load(&mut account, 1, 1);
        let mut second = start(&joiner);
        second.until_said(&format!("restored to block {height} "));
        // Its new barrier transaction adds a block.
        second.until("it follows", |it| {
            status(it)["groups"]["1"]["height"].as_u64() >= Some(next)
        });
    }
}
