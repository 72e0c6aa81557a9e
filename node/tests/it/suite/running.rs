//! The program while it runs: what it logs, what it answers, its end.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use althing_types::config::{ADMIN_TOKEN_FILE, parse_node_config};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use super::client::Client;
use crate::ports::Ports;

/// How long what must happen may take.
pub(crate) const PATIENCE: Duration = Duration::from_secs(60);
/// The pause between two looks.
const PAUSE: Duration = Duration::from_millis(20);

/// A node's process; ends with the test.
pub(crate) struct Running {
    child: Child,
    lines: Receiver<String>,
    /// Everything it said so far.
    said: Vec<String>,
    /// How many of them a test has waited for or passed over.
    heard: usize,
    ports: Ports,
    token_file: PathBuf,
}

impl Running {
    /// Starts the program with this configuration, and returns once it has started.
    pub(crate) fn start(config: &Path, ports: Ports) -> Self {
        Self::start_by(Command::new(env!("CARGO_BIN_EXE_althing-node")), config, ports)
    }

    /// The same by a command that ends with the program's name.
    pub(crate) fn start_by(mut command: Command, config: &Path, ports: Ports) -> Self {
        let parsed = parse_node_config("config.ini", &fs::read_to_string(config).unwrap()).unwrap();
        let data = config.parent().unwrap().join(parsed.groups.data_path);
        let mut child = command
            .arg("-c")
            .arg(config)
            .current_dir("/")
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let stderr = BufReader::new(child.stderr.take().unwrap());
        let (sender, lines) = channel();
        std::thread::spawn(move || {
            stderr
                .lines()
                .map_while(Result::ok)
                .try_for_each(|line| sender.send(line))
        });
        let mut running = Self {
            child,
            lines,
            said: Vec::new(),
            heard: 0,
            ports,
            token_file: data.join(ADMIN_TOKEN_FILE),
        };
        running.until_said("node started");
        // Others know the node before it says that it has started: a test may wait for what it said of them.
        running.heard = 0;
        running
    }

    /// Ends it in good order, by SIGTERM.
    pub(crate) fn stop(mut self) {
        kill_process(Pid::from_child(&self.child), Signal::TERM).unwrap();
        self.until_said("node stopped");
    }

    /// Waits for a line with these words after the last that was waited for, and returns it.
    pub(crate) fn until_said(&mut self, words: &str) -> String {
        let deadline = Instant::now() + PATIENCE;
        loop {
            while let Some(line) = self.said.get(self.heard) {
                self.heard += 1;
                if line.contains(words) {
                    return line.clone();
                }
            }
            let left = deadline.saturating_duration_since(Instant::now());
            match self.lines.recv_timeout(left) {
                Ok(line) => self.said.push(line),
                Err(_) => panic!("it never said {words:?}: {:#?}", self.said),
            }
        }
    }

    /// Waits until a node that started without a vote log has the block with its barrier transaction (ADR 0007). Returns the log line.
    pub(crate) fn until_barrier_is_committed(&mut self) -> String {
        self.until_said("votes were lost: this node abstains up to this height")
    }

    /// How often it has said these words so far.
    pub(crate) fn times_said(&mut self, words: &str) -> usize {
        self.said.extend(self.lines.try_iter());
        self.said.iter().filter(|line| line.contains(words)).count()
    }

    /// An absolute path as the process sees it, which may have mounts of its own.
    pub(crate) fn path_inside(&self, path: &Path) -> PathBuf {
        format!("/proc/{}/root{}", self.child.id(), path.display()).into()
    }

    /// Lets it open only so many more files.
    pub(crate) fn limit_files(&self, more: usize) {
        let open = fs::read_dir(format!("/proc/{}/fd", self.child.id())).unwrap().count();
        let arguments = [
            format!("--pid={}", self.child.id()),
            format!("--nofile={}:", open + more),
        ];
        assert!(Command::new("prlimit").args(arguments).status().unwrap().success());
    }

    /// The most resident memory that it has had, bytes.
    pub(crate) fn peak_bytes(&self) -> u64 {
        let status = fs::read_to_string(format!("/proc/{}/status", self.child.id())).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
        line.trim_end_matches("kB").trim().parse::<u64>().unwrap() << 10
    }

    /// The admin token of this start.
    pub(crate) fn token(&self) -> String {
        fs::read_to_string(self.path_inside(&self.token_file)).unwrap()
    }

    /// Asks the plain RPC port as an administrator.
    pub(crate) fn ask(&self, method: &str, params: Value) -> Value {
        Client::with_token(self.ports.rpc, &self.token())
            .ask(method, params)
            .unwrap()
    }

    /// Posts a batch to the plain RPC port.
    pub(crate) fn ask_together(&self, batch: &Value) -> Value {
        Client::with_token(self.ports.rpc, &self.token()).post(batch).unwrap()
    }

    /// The body of a page of the metrics port.
    pub(crate) fn page(&self, path: &str) -> String {
        Client::plain(self.ports.metrics).get(path).unwrap()
    }

    /// Waits until `done`. If that takes too long, the panic shows the node's readiness and its log.
    pub(crate) fn until(&self, what: &str, mut done: impl FnMut(&Self) -> bool) {
        let deadline = Instant::now() + PATIENCE;
        while !done(self) {
            if Instant::now() >= deadline {
                let log: Vec<_> = self.said.iter().cloned().chain(self.lines.try_iter()).collect();
                let readiness = Client::plain(self.ports.metrics).get("/readyz");
                panic!("never: {what}\n/readyz: {readiness:?}\n{}", log.join("\n"));
            }
            std::thread::sleep(PAUSE);
        }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// The names in a folder, ascending.
pub(crate) fn names_in(folder: &Path) -> Vec<String> {
    let entries = fs::read_dir(folder).unwrap();
    let mut names: Vec<String> = entries
        .map(|entry| entry.unwrap().file_name().to_string_lossy().into_owned())
        .collect();
    names.sort();
    names
}
