//! When a node writes a backup: on request, on its schedule and at a stop, and what it reports as unsaved.

use std::time::Instant;

use super::*;
use crate::suite::running::PATIENCE;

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
