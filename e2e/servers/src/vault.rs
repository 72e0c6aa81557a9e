//! A Vault in memory, with TLS and the transit engine. `scripts/setup.sh vault` installs it.

use std::process::Command;

use anyhow::Context;
use rustix::process::Signal;
use tempfile::TempDir;

use crate::process::{Process, free_port, output, program, until};

const ROOT_TOKEN: &str = "root";

#[derive(Debug)]
pub struct Vault {
    /// Before `folder`, so that it ends before its files go.
    process: Process,
    folder: TempDir,
    host: String,
}

impl Vault {
    /// Starts a server that listens on the IP address `host`.
    pub fn start(host: &str) -> anyhow::Result<Self> {
        let folder = tempfile::Builder::new().prefix("althing-vault-").tempdir()?;
        let port = free_port()?;
        let mut command = Command::new(program("vault", "vault")?);
        command.env("HOME", folder.path()).args([
            "server".to_owned(),
            "-dev-tls".to_owned(),
            "-dev-no-store-token".to_owned(),
            format!("-dev-tls-cert-dir={}", folder.path().display()),
            format!("-dev-root-token-id={ROOT_TOKEN}"),
            format!("-dev-listen-address={host}:{port}"),
        ]);
        let process = Process::spawn(command, folder.path().join("log"), port, Signal::KILL)?;
        let mut vault = Self {
            process,
            folder,
            host: host.to_owned(),
        };
        until("Vault has its transit engine", || {
            vault.process.check()?;
            Ok(vault.run(&["secrets", "enable", "transit"]))
        })?;
        Ok(vault)
    }

    /// Returns the URL of the server.
    pub fn address(&self) -> String {
        format!("https://{}:{}", self.host, self.process.port)
    }

    /// Runs the program `vault` with the root token, and returns its output.
    pub fn run(&self, arguments: &[&str]) -> anyhow::Result<String> {
        let mut command = Command::new(program("vault", "vault")?);
        command
            .env("HOME", self.folder.path())
            .env("VAULT_ADDR", self.address());
        command.env("VAULT_CACERT", self.folder.path().join("vault-ca.pem"));
        output(command.env("VAULT_TOKEN", ROOT_TOKEN).args(arguments))
    }

    /// Makes a transit key, and returns its URL.
    pub fn key(&self, name: &str) -> anyhow::Result<String> {
        self.run(&["write", "-f", &format!("transit/keys/{name}")])?;
        Ok(format!("{}/v1/transit/keys/{name}", self.address()))
    }

    /// Makes a policy that may update these paths, such as `transit/encrypt/althing`, and returns its name.
    pub fn policy(&self, paths: &[&str]) -> anyhow::Result<String> {
        let name = format!("policy-{}", rand::random::<u32>());
        let file = self.folder.path().join("policy.hcl");
        let rules = paths
            .iter()
            .map(|path| format!("path \"{path}\" {{ capabilities = [\"update\"] }}\n"));
        std::fs::write(&file, rules.collect::<Vec<_>>().concat())?;
        self.run(&["policy", "write", &name, &file.to_string_lossy()])?;
        Ok(name)
    }

    /// Makes a periodic token that may update these paths.
    pub fn token(&self, paths: &[&str]) -> anyhow::Result<String> {
        let name = self.policy(paths)?;
        self.run(&[
            "token",
            "create",
            "-orphan",
            "-period=768h",
            "-field=token",
            "-policy",
            &name,
        ])
    }

    /// The certificate (PEM) against which its own is verified.
    pub fn authority(&self) -> anyhow::Result<String> {
        Ok(std::fs::read_to_string(self.folder.path().join("vault-ca.pem"))?)
    }

    /// Reverts `vault operator seal`.
    pub fn unseal(&self) -> anyhow::Result<()> {
        let log = std::fs::read_to_string(self.folder.path().join("log"))?;
        let key = log.lines().find_map(|line| line.strip_prefix("Unseal Key: "));
        self.run(&["operator", "unseal", key.context("Vault's log has no unseal key")?])
            .map(drop)
    }

    /// Its sockets stay open and silent until [`Vault::thaw`].
    pub fn freeze(&self) -> anyhow::Result<()> {
        self.process.signal(Signal::STOP).map(drop)
    }

    pub fn thaw(&self) -> anyhow::Result<()> {
        self.process.signal(Signal::CONT).map(drop)
    }
}
