//! Failures of the environment: ports, folders and disks.

use std::fs;
use std::io::{self, BufRead, BufReader};
use std::net::TcpListener;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use alloy_primitives::Address;
use rustix::process::{Pid, Signal, kill_process};

use super::account::Account;
use super::folder::{Folder, identity, refuses};
use super::running::{PATIENCE, Running};
use super::voted::receipt;
use crate::ports::Ports;

#[test]
fn a_taken_port_is_named_with_its_section() {
    for (section, port) in [
        (
            "config.ini [p2p] listen_ip, listen_port",
            (|ports| ports.p2p) as fn(Ports) -> u16,
        ),
        ("config.ini [rpc]", |ports| ports.rpc),
        ("config.ini [metrics]", |ports| ports.metrics),
    ] {
        let folder = Folder::new();
        let taken = port(folder.ports);
        let _holder = TcpListener::bind(("127.0.0.1", taken)).unwrap();
        refuses(&folder, &[section, &format!("127.0.0.1:{taken}"), "in use", "stop"]);
    }
}

#[test]
fn a_port_taken_by_another_node_keeps_this_one_off_the_ledger() {
    let folder = Folder::new();
    let _holder = TcpListener::bind(("127.0.0.1", folder.ports.p2p)).unwrap();
    refuses(&folder, &["perhaps this node, already running"]);
    assert!(!folder.has_data());
}

#[test]
fn an_address_of_another_machine_is_named() {
    let folder = Folder::new();
    // TEST-NET-1 (RFC 5737) is nobody's.
    folder.replace("config.ini", "[p2p]\nlisten_ip=127.0.0.1", "[p2p]\nlisten_ip=192.0.2.1");
    refuses(&folder, &["config.ini [p2p]", "192.0.2.1", "no such address"]);
}

#[test]
fn a_file_where_a_folder_should_be_is_named() {
    let folder = Folder::new();
    folder.write("data", "");
    let said = folder.start();
    assert!(said.code.is_none() && said.line.contains("data/group1"), "{said:?}");
    assert!(said.line.contains("group 1 does not start") && said.line.contains("Not a directory"));

    let folder = Folder::new();
    folder.replace(
        "config.ini",
        "enable_console_output=true",
        "enable_console_output=false",
    );
    folder.write("log", "");
    refuses(
        &folder,
        &["config.ini [log] log_path", "make it writable or name another"],
    );
}

/// A command that becomes the program in a mount namespace of its own, with `place` a small file system mounted so. None where this
/// machine allows no such namespace.
pub(crate) fn program_on(folder: &Folder, place: &str, options: &str) -> Option<Command> {
    fs::create_dir_all(folder.file(place)).unwrap();
    let script = format!("mount -t tmpfs -o {options} tmpfs {}", folder.file(place).display());
    let command = |script: &str| {
        let mut command = Command::new("unshare");
        command.args(["--user", "--map-root-user", "--mount", "sh", "-c", script]);
        command
    };
    let mut trial = command(&script);
    let trial = trial
        .current_dir(&folder.path)
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    if !trial.status().is_ok_and(|status| status.success()) {
        return None;
    }
    let mut program = command(&format!("{script} && exec \"$0\" \"$@\""));
    program.arg(env!("CARGO_BIN_EXE_althing-node"));
    Some(program)
}

#[test]
fn a_full_disk_and_a_read_only_one_halt_the_group_and_say_so() {
    for (options, words) in [
        ("size=16k", ["the disk is full", "free space, and the group resumes"]),
        ("ro", ["Read-only file system", "right to write there"]),
    ] {
        let folder = Folder::new();
        let Some(program) = program_on(&folder, "data", options) else {
            // The same words are tested on a path that is a file, above, and by the ledger's own tests.
            continue;
        };
        let said = folder.run(program);
        assert_eq!(said.code, None, "{said:?}");
        for word in words.into_iter().chain(["group 1 does not start", "data/group1"]) {
            assert!(said.line.contains(word), "no {word:?} in: {}", said.line);
        }
        assert_eq!(said.line.matches(words[0]).count(), 1, "{}", said.line);
    }
}

#[test]
fn halted_group_goes_on_when_the_disk_has_room_again() {
    let folder = Folder::new();
    let Some(program) = program_on(&folder, "data", "size=256m") else {
        eprintln!("skipped: this machine allows no mount namespace");
        return;
    };
    let mut running = Running::start_by(program, &folder.file("config.ini"), folder.ports);
    let ballast = running.path_inside(&folder.file("data/ballast"));
    let mut account = Account::new(&running, 1);
    let acknowledged = account.send(Address::ZERO, vec![], 21_000).unwrap();
    receipt(&running, &acknowledged);

    let filled = io::copy(&mut io::repeat(0), &mut fs::File::create(&ballast).unwrap());
    assert_eq!(filled.unwrap_err().kind(), io::ErrorKind::StorageFull);
    // A block that does not fit into the last page of any file.
    account.send(Address::ZERO, vec![1; 50_000], 5_000_000).unwrap();
    running.until_said("has halted");

    fs::remove_file(ballast).unwrap();
    running.until("the group is ready", |running| {
        running.page("/readyz").starts_with("ready")
    });
    receipt(&running, &acknowledged);
    let later = Account::new(&running, 2).send(Address::ZERO, vec![], 21_000);
    receipt(&running, &later.unwrap());
}

#[test]
fn node_listens_on_the_ports_of_its_environment_when_given() {
    let folder = Folder::new();
    let ports @ Ports {
        p2p,
        channel,
        rpc,
        metrics,
    } = Ports::free();
    let mut program = Command::new(env!("CARGO_BIN_EXE_althing-node"));
    program.env("ALTHING_PORTS", format!("{p2p},{channel},{rpc},{metrics}"));
    let mut running = Running::start_by(program, &folder.file("config.ini"), ports);
    let started = running.until_said("node started");
    for port in [p2p, rpc, metrics] {
        assert!(started.contains(&format!("127.0.0.1:{port}")), "{started}");
    }
}

#[test]
fn error_names_the_given_ports_only_when_one_is_taken() {
    let folder = Folder::new();
    let Ports {
        p2p,
        channel,
        rpc,
        metrics,
    } = folder.ports;
    let error = || {
        let mut program = Command::new(env!("CARGO_BIN_EXE_althing-node"));
        program.env("ALTHING_PORTS", format!("{p2p},{channel},{rpc},{metrics}"));
        folder.run(program).line
    };
    let _holder = TcpListener::bind(("127.0.0.1", rpc)).unwrap();
    let taken = error();
    assert!(taken.contains("ALTHING_PORTS"), "{taken}");
    folder.remove(&identity("node.key"));
    let keyless = error();
    assert!(
        keyless.contains("node.key") && !keyless.contains("ALTHING_PORTS"),
        "{keyless}"
    );
}

#[test]
fn a_node_stops_on_sigterm_when_its_log_is_closed() {
    let folder = Folder::new();
    let mut child = Command::new(env!("CARGO_BIN_EXE_althing-node"))
        .args(["-c", "config.ini"])
        .current_dir(&folder.path)
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let log = BufReader::new(child.stderr.take().unwrap());
    assert!(
        log.lines()
            .map_while(Result::ok)
            .any(|line| line.contains("node started"))
    );
    kill_process(Pid::from_child(&child), Signal::TERM).unwrap();
    let deadline = Instant::now() + PATIENCE;
    let ended = loop {
        match child.try_wait().unwrap() {
            Some(status) => break Some(status),
            None if Instant::now() > deadline => break None,
            None => std::thread::sleep(Duration::from_millis(20)),
        }
    };
    let _ = child.kill();
    assert!(ended.is_some_and(|status| status.success()), "it ended with {ended:?}");
}
