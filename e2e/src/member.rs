//! One node of a running consortium.

use std::collections::BTreeMap;
use std::fs::File;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use althing_types::config::ADMIN_TOKEN_FILE;
use althing_types::store::StoreStatus;
use anyhow::Context;
use rustix::process::{Pid, Signal, kill_process, test_kill_process};
use serde::Deserialize;
use tokio::net::TcpStream;
use tokio::process::{Child, Command};

use crate::{Rpc, Session, binary, until};

/// Copies a folder with everything below it.
pub fn copy_folder(from: &Path, to: &Path) -> anyhow::Result<()> {
    std::fs::create_dir_all(to)?;
    for entry in std::fs::read_dir(from).with_context(|| format!("list {}", from.display()))? {
        let entry = entry?;
        let there = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy_folder(&entry.path(), &there)?;
        } else {
            std::fs::copy(entry.path(), &there)?;
        }
    }
    Ok(())
}

/// The kernel's USER_HZ, which is 100 on every architecture we build for (proc(5), time(7)).
const TICKS_PER_SECOND: f64 = 100.0;

/// The record that `althing up` keeps of a process, as far as it is read here.
#[derive(Debug, Deserialize)]
struct Record {
    process: RecordedProcess,
    id: Option<RecordedId>,
}

#[derive(Debug, Deserialize)]
struct RecordedProcess {
    node: String,
    ports: RecordedPorts,
}

#[derive(Debug, Deserialize)]
struct RecordedPorts {
    channel: u16,
    rpc: u16,
    metrics: u16,
}

#[derive(Debug, Deserialize)]
struct RecordedId {
    pid: u32,
}

/// Suspends the supervisor of a state directory between two rounds, so that it does not repair what a case breaks. The next
/// `althing up` replaces it.
pub fn suspend_supervisor(state: &Path) -> anyhow::Result<()> {
    let is_supervised = File::open(state.join("supervisor.lock")).is_ok_and(|it| it.try_lock_shared().is_err());
    if !is_supervised {
        return Ok(());
    }
    let turn = File::open(state.join("turn"))?;
    turn.lock_shared()?;
    let status: serde_json::Value = serde_json::from_slice(&std::fs::read(state.join("supervisor.json"))?)?;
    let pid = status["process"]["pid"]
        .as_i64()
        .and_then(|it| Pid::from_raw(it.try_into().ok()?));
    kill_process(pid.context("the supervisor's process id")?, Signal::STOP)?;
    Ok(turn.unlock()?)
}

/// A node: where it is and which process it is.
#[derive(Clone, Debug)]
pub struct Member {
    pub name: String,
    /// Its process, when it was looked up.
    pub pid: u32,
    /// The folder it runs in.
    pub folder: PathBuf,
    pub rpc_port: u16,
    /// The port for FISCO's SDKs.
    pub channel_port: u16,
    pub metrics_port: u16,
}

impl Member {
    /// Reads the record of a process.
    pub(crate) fn read(namespace: &Path, record: &Path) -> anyhow::Result<Self> {
        let text = std::fs::read(record).with_context(|| format!("read {}", record.display()))?;
        let Record { process, id } =
            serde_json::from_slice(&text).with_context(|| format!("parse {}", record.display()))?;
        let pid = id
            .map(|id| id.pid)
            .with_context(|| format!("{}: it was never started", process.node))?;
        let folder = namespace.join("nodes").join(&process.node);
        let RecordedPorts { channel, rpc, metrics } = process.ports;
        Ok(Self {
            name: process.node,
            pid,
            folder,
            rpc_port: rpc,
            channel_port: channel,
            metrics_port: metrics,
        })
    }

    /// Its client for a group.
    pub fn rpc(&self, group: u32) -> anyhow::Result<Rpc> {
        Rpc::new(format!("http://127.0.0.1:{}/group/{group}", self.rpc_port))
    }

    /// Its client for a group, with the admin token of its present start.
    pub fn admin(&self, group: u32) -> anyhow::Result<Rpc> {
        self.with_token(self.rpc(group)?)
    }

    fn with_token(&self, rpc: Rpc) -> anyhow::Result<Rpc> {
        let file = self.folder.join("data").join(ADMIN_TOKEN_FILE);
        let token = std::fs::read_to_string(&file).with_context(|| format!("read {}", file.display()))?;
        rpc.with_token(&token)
    }

    /// A session with it.
    pub async fn session(&self, group: u32) -> anyhow::Result<Session> {
        let stream = TcpStream::connect(("127.0.0.1", self.rpc_port)).await?;
        Session::begin(stream, "127.0.0.1", group).await
    }

    /// Its WebSocket endpoint for a group.
    pub fn web_socket(&self, group: u32) -> String {
        format!("ws://127.0.0.1:{}/group/{group}", self.rpc_port)
    }

    /// Whether its process is alive.
    pub fn is_alive(&self) -> bool {
        self.raw_pid()
            .is_some_and(|pid| test_kill_process(pid).is_ok() && !self.is_zombie())
    }

    /// Whether the process has ended, and its parent has not waited for it yet. The main thread can become a zombie while other
    /// threads still hold the process's ports and file locks, so those must have ended too.
    fn is_zombie(&self) -> bool {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.pid)).unwrap_or_default();
        status.contains("State:\tZ") && status.contains("Threads:\t1\n")
    }

    fn raw_pid(&self) -> Option<Pid> {
        i32::try_from(self.pid).ok().and_then(Pid::from_raw)
    }

    /// kill -9, and waits until it is gone.
    pub async fn kill(&self) -> anyhow::Result<()> {
        self.end(Signal::KILL).await
    }

    /// SIGTERM, and waits until it is gone.
    pub async fn stop(&self) -> anyhow::Result<()> {
        self.end(Signal::TERM).await
    }

    /// SIGSTOP, as when its machine hangs.
    pub fn freeze(&self) -> anyhow::Result<()> {
        self.signal(Signal::STOP)
    }

    pub fn thaw(&self) -> anyhow::Result<()> {
        self.signal(Signal::CONT)
    }

    fn signal(&self, signal: Signal) -> anyhow::Result<()> {
        let pid = self.raw_pid().context("a process id")?;
        kill_process(pid, signal).with_context(|| format!("signal {}", self.name))
    }

    /// Ends the node. Its supervisor is suspended first, so that the node stays down until the next `althing up`.
    async fn end(&self, signal: Signal) -> anyhow::Result<()> {
        // The node's folder is STATE/NAMESPACE/nodes/NAME.
        self.folder.ancestors().nth(3).map_or(Ok(()), suspend_supervisor)?;
        self.signal(signal)?;
        until(
            &format!("the end of {}", self.name),
            Duration::from_secs(30),
            || async { !self.is_alive() },
        )
        .await
    }

    /// Starts the node's program in its folder without any operator, its files as they are.
    pub fn start_as_it_is(&self) -> anyhow::Result<Child> {
        let mut command = Command::new(binary("althing-node")?);
        command
            .args(["-c", "config.ini"])
            .current_dir(&self.folder)
            .stdin(Stdio::null());
        let log = File::create(self.folder.join("log").join("alone.log"))?;
        command.stdout(log.try_clone()?).stderr(log).kill_on_drop(true);
        command.spawn().with_context(|| format!("start {}", self.name))
    }

    /// A copy of it in another folder, with its keys, ledger and votes as they are now, and ports of its own. Nothing runs there yet.
    pub fn twin(&self, folder: &Path) -> anyhow::Result<Self> {
        copy_folder(&self.folder, folder)?;
        let free = [(); 4].map(|()| TcpListener::bind(("127.0.0.1", 0)));
        let mut ports = [0; 4];
        for (port, listener) in ports.iter_mut().zip(free) {
            *port = listener?.local_addr()?.port();
        }
        let file = folder.join("config.ini");
        let text = std::fs::read_to_string(&file)?;
        let mut new = ports.iter();
        let lines = text.lines().map(|line| match line.split_once("listen_port=") {
            Some((before, _)) => format!("{before}listen_port={}\n", new.next().copied().unwrap_or_default()),
            None => format!("{line}\n"),
        });
        std::fs::write(&file, lines.collect::<String>())?;
        let [rpc_port, channel_port, _, metrics_port] = ports;
        Ok(Self {
            name: format!("{}-twin", self.name),
            pid: 0,
            folder: folder.to_owned(),
            rpc_port,
            channel_port,
            metrics_port,
        })
    }

    /// Keeps its data as they are; it does not run.
    pub fn keep_data(&self, folder: &Path) -> anyhow::Result<()> {
        copy_folder(&self.folder.join("data"), folder)
    }

    /// Puts kept data in the place of what it has; it does not run.
    pub fn restore_data(&self, folder: &Path) -> anyhow::Result<()> {
        let data = self.folder.join("data");
        std::fs::remove_dir_all(&data)?;
        copy_folder(folder, &data)
    }

    /// Empties its data folder; it does not run.
    pub fn lose_disk(&self) -> anyhow::Result<()> {
        let data = self.folder.join("data");
        std::fs::remove_dir_all(&data)?;
        Ok(std::fs::create_dir(data)?)
    }

    /// Its report on a group's store; none while it gives none.
    pub async fn store(&self, group: u32) -> Option<StoreStatus> {
        // The path of a group that does not run refuses every method.
        let rpc = Rpc::new(format!("http://127.0.0.1:{}/", self.rpc_port)).ok()?;
        let rpc = self.with_token(rpc).ok()?;
        let status: serde_json::Value = rpc.call("althing_status", serde_json::json!([])).await.ok()?;
        serde_json::from_value(status["stores"][group.to_string()].clone()).ok()
    }

    /// The contents of the node's log; empty if it is unreadable.
    pub fn log(&self) -> String {
        std::fs::read_to_string(self.folder.join("log").join("althing-node.log")).unwrap_or_default()
    }

    /// The page of its own port, such as `/metrics`; none while it does not answer with success.
    pub async fn page(&self, path: &str) -> Option<String> {
        let url = format!("http://127.0.0.1:{}{path}", self.metrics_port);
        let client = reqwest::Client::builder()
            .no_proxy()
            .timeout(crate::PATIENCE)
            .build()
            .ok()?;
        let answer = client.get(url).send().await.ok()?.error_for_status().ok()?;
        answer.text().await.ok()
    }

    /// Waits until this sealer is ready in a group, which includes that it does not abstain.
    pub async fn votes_in(&self, group: u16) -> anyhow::Result<()> {
        let path = format!("/readyz?group={group}");
        let is_ready = || async { self.page(&path).await.is_some() };
        crate::until(
            &format!("{} to vote in group {group}", self.name),
            crate::PATIENCE,
            is_ready,
        )
        .await?;
        Ok(())
    }

    /// The value of a metric with exactly these labels, such as `althing_group_halted{group="1"}`.
    pub async fn metric(&self, series: &str) -> Option<f64> {
        value_of(&self.page("/metrics").await?, series)
    }

    /// Resident memory, bytes.
    pub fn resident_bytes(&self) -> anyhow::Result<u64> {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.pid))?;
        let line = status
            .lines()
            .find_map(|line| line.strip_prefix("VmRSS:"))
            .context("VmRSS in status")?;
        let kibibytes: u64 = line.trim().trim_end_matches("kB").trim().parse()?;
        Ok(kibibytes * 1024)
    }

    /// The allocated bytes of its data folder.
    pub fn disk_bytes(&self) -> anyhow::Result<u64> {
        let output = std::process::Command::new("du")
            .arg("-sk")
            .arg(self.folder.join("data"))
            .output()?;
        let text = String::from_utf8(output.stdout)?;
        let kibibytes: u64 = text.split_whitespace().next().context("a size from du")?.parse()?;
        Ok(kibibytes * 1024)
    }

    /// Processor time used so far, user and system.
    pub fn cpu(&self) -> anyhow::Result<Duration> {
        cpu_of(&self.pid.to_string())
    }

    /// Processor time used so far by threads that still run, by their name without a number at its end.
    pub fn cpu_by_thread(&self) -> anyhow::Result<BTreeMap<String, Duration>> {
        let mut threads = BTreeMap::new();
        for entry in std::fs::read_dir(format!("/proc/{}/task", self.pid))? {
            let thread = entry?.file_name().to_string_lossy().into_owned();
            let folder = format!("{}/task/{thread}", self.pid);
            // A thread may end meanwhile.
            let Ok(name) = std::fs::read_to_string(format!("/proc/{folder}/comm")) else {
                continue;
            };
            let Ok(cpu) = cpu_of(&folder) else { continue };
            let name = name.trim().trim_end_matches(|c: char| c.is_ascii_digit() || c == '-');
            *threads.entry(name.to_owned()).or_default() += cpu;
        }
        Ok(threads)
    }
}

/// Processor time this very program used so far.
pub fn own_cpu() -> anyhow::Result<Duration> {
    cpu_of("self")
}

/// Processor time of a process, by the name of its folder in /proc.
fn cpu_of(process: &str) -> anyhow::Result<Duration> {
    let stat = std::fs::read_to_string(format!("/proc/{process}/stat"))?;
    let fields = stat
        .rsplit_once(')')
        .context("the name in stat")?
        .1
        .split_ascii_whitespace();
    // proc(5): fields 14 and 15, counted from the state, which is field 3.
    let ticks: u64 = fields
        .skip(11)
        .take(2)
        .filter_map(|field| field.parse::<u64>().ok())
        .sum();
    Ok(Duration::from_secs_f64(ticks as f64 / TICKS_PER_SECOND))
}

fn value_of(page: &str, series: &str) -> Option<f64> {
    page.lines()
        .find_map(|line| line.strip_prefix(series)?.strip_prefix(' ')?.trim().parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_metric_is_found_by_name_and_labels() {
        let page = "# TYPE a gauge\na{group=\"1\"} 0\na{group=\"2\"} 3.5\nab 7\n";
        assert_eq!(value_of(page, "a{group=\"2\"}"), Some(3.5));
        assert_eq!((value_of(page, "a"), value_of(page, "ab")), (None, Some(7.0)));
    }

    #[test]
    fn processor_time_of_this_very_process_is_read() {
        assert!(own_cpu().is_ok());
    }
}
