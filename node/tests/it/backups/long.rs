//! Backups under sustained load, and of ledgers that lack their older blocks. These tests are slow.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::sync::mpsc;
use std::time::Duration;

use alloy_primitives::address;
use alloy_sol_types::{SolCall, sol};
use althing_servers::{Engine, Server};

use super::*;

sol! {
    function addObserver(string node) returns (int256);
}

const CONSENSUS: Address = address!("0000000000000000000000000000000000001003");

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
