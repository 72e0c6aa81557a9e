//! Targets that are full or silent, and the requests that an S3 server receives.

use std::io::{self, BufRead, BufReader, Write};

use super::*;
use crate::suite::surroundings::program_on;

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
