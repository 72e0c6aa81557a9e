//! An emulator of Azure Blob Storage with one container: Azurite, which `scripts/setup.sh azurite` installs.

use std::path::Path;
use std::process::Command;

use anyhow::ensure;
use rustix::process::Signal;
use tempfile::TempDir;

use crate::process::{Process, curl, free_port, output, until};

#[derive(Debug)]
pub struct Azurite {
    process: Process,
    _folder: TempDir,
}

impl Azurite {
    pub const ACCOUNT: &str = "althing";
    pub const CONTAINER: &str = "ledgers";
    pub const ACCOUNT_KEY: &str = "a2V5LW9mLXRoZS1hY2NvdW50";
    /// A shared access signature made with [`Self::ACCOUNT_KEY`]. It may read, write, list and create, but not delete.
    pub const SAS_TOKEN: &str =
        "sv=2019-12-12&ss=b&srt=co&sp=rwlc&se=2099-01-01&sig=aLyne7QvOgilJ%2Fe81si7v%2BgZnhHFNgueJAKC2DKjAyU%3D";

    /// Starts the emulator on loopback, with its data in memory.
    pub fn start() -> anyhow::Result<Self> {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../clients/azurite/node_modules/.bin/azurite-blob");
        ensure!(
            script.exists(),
            "Azurite is not installed; run scripts/setup.sh azurite"
        );
        let folder = tempfile::Builder::new().prefix("althing-azurite-").tempdir()?;
        let port = free_port()?;
        let mut command = Command::new(script);
        command.current_dir(folder.path());
        command.env("AZURITE_ACCOUNTS", format!("{}:{}", Self::ACCOUNT, Self::ACCOUNT_KEY));
        command
            .args(["--inMemoryPersistence", "--disableTelemetry", "--blobPort"])
            .arg(port.to_string());
        let mut server = Self {
            process: Process::spawn(command, folder.path().join("log"), port, Signal::KILL)?,
            _folder: folder,
        };
        let container = format!(
            "{}/{}?restype=container&{}",
            server.endpoint(),
            Self::CONTAINER,
            Self::SAS_TOKEN
        );
        until("Azurite has its container", || {
            server.process.check()?;
            Ok(output(curl().args(["-X", "PUT"]).arg(&container)))
        })?;
        Ok(server)
    }

    /// Returns the URL of the storage account.
    pub fn endpoint(&self) -> String {
        format!("http://127.0.0.1:{}/{}", self.process.port, Self::ACCOUNT)
    }
}
