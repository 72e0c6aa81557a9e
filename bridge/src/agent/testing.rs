//! The agent's program as a child process, for the tests of all crates.

use std::fs::File;
use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use alloy_primitives::keccak256;
use althing_bridge_types::{
    CONFIG_FILE, Cause, Chain, Config, Endpoints, Founding, Problem, STATUS_PATH, Settings, Side, Sides, Status,
    Timing, arguments,
};
use anyhow::{Context, bail};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep};

use crate::deployment::Deployment;

const PATIENCE: Duration = Duration::from_secs(180);
const LOG_FILE: &str = "agent.log";

/// A bridge agent that a test runs as a child process in its own folder. Dropping it kills the process.
#[derive(Debug)]
pub struct Agent {
    /// The agent's configuration. Changes take effect with [`Self::write`] or [`Self::start`].
    pub config: Config,
    program: PathBuf,
    folder: PathBuf,
    running: Option<(Child, SocketAddr)>,
}

impl Agent {
    /// Prepares an agent without starting it. Its key is derived from `seed`, and both chains are configured as groups,
    /// whose blocks are final at once.
    pub fn new(
        program: &Path,
        folder: &Path,
        seed: &str,
        deployment: &Deployment,
        urls: &Sides<Vec<String>>,
        settings: &Settings,
    ) -> anyhow::Result<Self> {
        let folder = folder.join(seed);
        std::fs::create_dir_all(&folder)?;
        std::fs::write(folder.join("key"), keccak256(seed).to_string())?;
        let chain = |side: Side| Chain {
            chain_id: deployment.sides[side].chain_id,
            endpoints: Endpoints::Nodes {
                urls: urls[side].clone(),
                tls: None,
                tokens: Vec::new(),
            },
            finality: althing_bridge_types::Finality::Depth(0),
            contracts: deployment.sides[side].founder,
            owners: None,
        };
        let config = Config {
            bridge: "test".to_owned(),
            agency: seed.to_owned(),
            key_file: "key".into(),
            chains: Sides::from_fn(chain),
            token: deployment.token,
            founding: Some(Founding::of(settings)),
            settings: settings.clone(),
            paid_deliveries_per_day: 100_000,
            timing: Timing::default(),
        };
        Ok(Self {
            config,
            program: program.to_owned(),
            folder,
            running: None,
        })
    }

    /// Configures the agent to read the foreign chain through `urls`, of which a majority must agree.
    pub fn set_urls(&mut self, urls: &[&str]) -> anyhow::Result<()> {
        self.config.chains.foreign.endpoints = Endpoints::File("urls".into());
        self.replace("urls", &urls.join("\n"))?;
        self.write()
    }

    pub fn write(&self) -> anyhow::Result<()> {
        self.replace(CONFIG_FILE, &self.config.render())
    }

    /// Atomically replaces the file `name` in the agent's folder with `text`.
    pub fn replace(&self, name: &str, text: &str) -> anyhow::Result<()> {
        let draft = self.folder.join("draft");
        std::fs::write(&draft, text)?;
        Ok(std::fs::rename(draft, self.folder.join(name))?)
    }

    /// Writes the configuration and starts the agent. A running process is killed first, so the agent starts without
    /// any state.
    pub fn start(&mut self) -> anyhow::Result<()> {
        self.kill();
        self.write()?;
        // An address of its own, so that no other test can take the port in between.
        let [first, second, ..] = keccak256(self.folder.as_os_str().as_encoded_bytes()).0;
        let address = TcpListener::bind((std::net::Ipv4Addr::new(127, first, second, 2), 0))?.local_addr()?;
        let log = File::options()
            .append(true)
            .create(true)
            .open(self.folder.join(LOG_FILE))?;
        let mut command = Command::new(&self.program);
        command.args(arguments(CONFIG_FILE, address)).current_dir(&self.folder);
        let child = command.stdin(Stdio::null()).stderr(log).spawn();
        self.running = Some((child.context("start the agent")?, address));
        Ok(())
    }

    pub fn kill(&mut self) {
        if let Some((mut child, _)) = self.running.take() {
            let _ = child.kill();
            let _ = child.wait();
        }
    }

    pub fn pid(&self) -> Option<u32> {
        self.running.as_ref().map(|it| it.0.id())
    }

    pub fn log(&self) -> String {
        std::fs::read_to_string(self.folder.join(LOG_FILE)).unwrap_or_default()
    }

    pub async fn page(&self, path: &str) -> Option<String> {
        let mut stream = TcpStream::connect(self.running.as_ref()?.1).await.ok()?;
        let request = format!("GET {path} HTTP/1.0\r\n\r\n");
        let mut answer = String::new();
        stream.write_all(request.as_bytes()).await.ok()?;
        stream.read_to_string(&mut answer).await.ok()?;
        Some(answer.split_once("\r\n\r\n")?.1.to_owned())
    }

    pub async fn status(&self) -> Option<Status> {
        serde_json::from_str(&self.page(STATUS_PATH).await?).ok()
    }

    /// Polls the agent until its status satisfies `fits`, and returns that status. On timeout, the error contains the
    /// last status and the log.
    pub async fn until(&self, fits: impl Fn(&Status) -> bool) -> anyhow::Result<Status> {
        let begun = Instant::now();
        loop {
            match self.status().await {
                Some(status) if fits(&status) => return Ok(status),
                last if begun.elapsed() > PATIENCE => bail!("{}: {last:?}\n{}", self.config.agency, self.log()),
                _ => sleep(Duration::from_millis(25)).await,
            }
        }
    }

    /// Waits until the agent reports a problem with this `cause` whose message contains `words`, and returns it.
    pub async fn reports(&self, cause: Cause, words: &str) -> anyhow::Result<Problem> {
        let find = |status: &Status| {
            let mut problems = status.problems.iter();
            problems
                .find(|it| it.cause == cause && it.message.contains(words))
                .cloned()
        };
        find(&self.until(|status| find(status).is_some()).await?).context("the problem")
    }

    /// Waits until the agent is ready and has seen exactly the given numbers of deposits and withdrawals, all
    /// delivered.
    pub async fn completes(&self, deposits: u64, withdrawals: u64) -> anyhow::Result<Status> {
        self.until(|status| {
            let counts = |side| status.chains.as_ref().map(|it| (it[side].sent, it[side].under_way));
            status.obstacle().is_none() && Side::BOTH.map(counts) == [Some((deposits, 0)), Some((withdrawals, 0))]
        })
        .await
    }
}

impl Drop for Agent {
    fn drop(&mut self) {
        self.kill();
    }
}
