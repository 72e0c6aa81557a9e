//! An emulator of Google Cloud Storage with one bucket: fake-gcs-server, which `scripts/setup.sh fake-gcs` builds.

use std::net::TcpStream;
use std::process::Command;

use anyhow::Context;
use rustix::process::Signal;
use tempfile::TempDir;

use crate::process::{Process, free_port, program, until};

#[derive(Debug)]
pub struct Gcs {
    process: Process,
    folder: TempDir,
}

impl Gcs {
    pub const BUCKET: &str = "ledgers";

    /// Starts the emulator on loopback, with its data in memory.
    pub fn start() -> anyhow::Result<Self> {
        // All Go programs are installed beside those of the cluster.
        let found = program("cluster", "fake-gcs").ok();
        let mut command = Command::new(found.context("fake-gcs is not installed; run scripts/setup.sh fake-gcs")?);
        let folder = tempfile::Builder::new().prefix("althing-gcs-").tempdir()?;
        let port = free_port()?;
        let address = format!("127.0.0.1:{port}");
        command.current_dir(folder.path()).arg(&address).arg(Self::BUCKET);
        let mut process = Process::spawn(command, folder.path().join("log"), port, Signal::KILL)?;
        until("fake-gcs-server listens", || {
            process.check()?;
            Ok(TcpStream::connect(&address).context("connect"))
        })?;
        Ok(Self { process, folder })
    }

    pub fn endpoint(&self) -> String {
        format!("http://127.0.0.1:{}", self.process.port)
    }

    /// Returns the key file of a service account.
    pub fn service_account(&self) -> anyhow::Result<String> {
        Ok(std::fs::read_to_string(
            self.folder.path().join("service-account.json"),
        )?)
    }
}
