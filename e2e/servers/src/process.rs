//! A server's process and its children.

use std::fs::File;
use std::net::TcpListener;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use rustix::process::{Pid, Signal, kill_process};

/// As long as the end-to-end cases wait: tests share their machine.
const PATIENCE: Duration = Duration::from_secs(180);
const GLANCE: Duration = Duration::from_millis(50);

#[derive(Debug)]
pub(crate) struct Process {
    command: Command,
    log: PathBuf,
    pub(crate) port: u16,
    /// The replica set of a member of MongoDB.
    #[cfg_attr(
        not(feature = "mongodb"),
        expect(dead_code, reason = "only the module `mongo` reads it")
    )]
    pub(crate) set: Option<String>,
    /// Ends it at once, but lets it free its shared memory.
    last_signal: Signal,
    child: Option<Child>,
}

impl Process {
    pub(crate) fn spawn(command: Command, log: PathBuf, port: u16, last_signal: Signal) -> anyhow::Result<Self> {
        let mut process = Self {
            command,
            log,
            port,
            set: None,
            last_signal,
            child: None,
        };
        process.start()?;
        Ok(process)
    }

    pub(crate) fn start(&mut self) -> anyhow::Result<()> {
        if self.child.is_none() {
            let log = File::options().create(true).append(true).open(&self.log)?;
            let command = self.command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
            self.child = Some(command.spawn().with_context(|| format!("start {command:?}"))?);
        }
        Ok(())
    }

    pub(crate) fn check(&mut self) -> anyhow::Result<()> {
        let Some(status) = self.child.as_mut().map(Child::try_wait).transpose()?.flatten() else {
            return Ok(());
        };
        self.child = None;
        let log = std::fs::read_to_string(&self.log)?;
        let lines: Vec<_> = log.lines().collect();
        let last = lines[lines.len().saturating_sub(40)..].join("\n");
        bail!("{:?} ended with {status}:\n{last}", self.command)
    }

    fn pid(&self) -> Option<Pid> {
        self.child.as_ref().map(Pid::from_child)
    }

    /// PostgreSQL's children each have a process group of their own, so they are found by their parent.
    pub(crate) fn family(&self) -> Vec<i32> {
        let Some(own) = self.pid().map(Pid::as_raw_pid) else {
            return Vec::new();
        };
        let all = std::fs::read_dir("/proc").into_iter().flatten().flatten();
        let all = all.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
        all.filter(|pid| *pid == own || living_parent(*pid) == Some(own))
            .collect()
    }

    /// Returns the processes that got it. The parent is stopped first, or it could start another child meanwhile.
    pub(crate) fn signal(&self, signal: Signal) -> anyhow::Result<Vec<i32>> {
        let Some(own) = self.pid() else { return Ok(Vec::new()) };
        kill_process(own, Signal::STOP)?;
        let family = self.family();
        for pid in family.iter().filter_map(|pid| Pid::from_raw(*pid)) {
            // A child may have ended meanwhile.
            let _ = kill_process(pid, signal);
        }
        Ok(family)
    }

    pub(crate) fn kill(&mut self) -> anyhow::Result<()> {
        let family = self.signal(Signal::KILL)?;
        self.child.take().as_mut().map(Child::wait).transpose()?;
        until("the end of the server's processes", || {
            let left = family.iter().find(|pid| living_parent(**pid).is_some());
            Ok(left.map_or(Ok(()), |pid| Err(anyhow::anyhow!("{pid} still runs"))))
        })
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.signal(Signal::CONT);
        if let Some(mut child) = self.child.take() {
            let _ = kill_process(Pid::from_child(&child), self.last_signal);
            let _ = child.wait();
        }
    }
}

/// The parent of a process that has not ended (proc(5)).
fn living_parent(pid: i32) -> Option<i32> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let mut fields = stat.rsplit_once(')')?.1.split_ascii_whitespace();
    fields.next().filter(|state| *state != "Z")?;
    fields.next()?.parse().ok()
}

/// The outer error of `attempt` ends the wait, and the inner one repeats it.
pub(crate) fn until<T>(
    event: &str,
    mut attempt: impl FnMut() -> anyhow::Result<anyhow::Result<T>>,
) -> anyhow::Result<T> {
    let started = Instant::now();
    loop {
        match attempt()? {
            Err(_) if started.elapsed() < PATIENCE => std::thread::sleep(GLANCE),
            result => return result.with_context(|| format!("{event}: not within {PATIENCE:?}")),
        }
    }
}

/// Above the ports of nodes' metrics and below those of their channels. The system gives none of these to a connection, so it is still free
/// after a kill.
pub(crate) fn free_port() -> anyhow::Result<u16> {
    let mut ports = (0..100).map(|_| rand::random_range(14_000..20_000));
    let free = ports.find(|port| TcpListener::bind(("127.0.0.1", *port)).is_ok());
    free.context("no free port from 14000 to 20000")
}

/// Returns the path of a program that `scripts/setup.sh PACKAGE` has installed, or else of the one on the path.
pub fn program(package: &str, name: &str) -> anyhow::Result<PathBuf> {
    let home = || std::env::home_dir().unwrap_or_default().join(".cache/althing");
    let cache = std::env::var_os("ALTHING_CACHE").map_or_else(home, PathBuf::from);
    let path = std::env::var_os("PATH").unwrap_or_default();
    let folders = std::iter::once(cache.join(package).join("bin")).chain(std::env::split_paths(&path));
    let found = folders.map(|folder| folder.join(name)).find(|file| file.is_file());
    found.with_context(|| format!("{name} is not installed; run scripts/setup.sh {package}"))
}

/// Returns a curl command that uses no proxy, and fails if the server answers with an error.
pub(crate) fn curl() -> Command {
    let mut command = Command::new("curl");
    command.args(["-sS", "--fail-with-body", "--max-time", "30", "--noproxy", "*"]);
    command
}

/// Runs a program to its end, and returns its output without the last line break.
pub(crate) fn output(command: &mut Command) -> anyhow::Result<String> {
    let ended = command.stdin(Stdio::null()).output();
    let ended = ended.with_context(|| format!("start {command:?}"))?;
    let errors = String::from_utf8_lossy(&ended.stderr);
    ensure!(ended.status.success(), "{command:?}: {}\n{errors}", ended.status);
    Ok(String::from_utf8_lossy(&ended.stdout).trim_end().to_owned())
}
