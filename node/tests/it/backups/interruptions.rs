//! Backups and restores that are interrupted before they end.

use std::time::Instant;

use super::*;
use crate::suite::running::{PATIENCE, names_in};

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
