//! The objects in a target: how increments are merged and deleted, and how a node continues after objects are lost or damaged.

use super::*;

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
