//! A token of SoftHSM, behind a library that can add delays and faults.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::ensure;
use tempfile::TempDir;

use crate::process::output;

const LIBRARY: &str = "/usr/lib/softhsm/libsofthsm2.so";

/// A way in which an HSM can fail.
#[derive(Clone, Copy, Debug)]
pub enum HsmFault {
    /// Signing does not return until the fault ends.
    Hang,
    /// The next signature fails, and ends the login. This fault ends by itself.
    LoseSession,
    WrongSignature,
}

/// One initialised token. Its files are removed when it is dropped.
#[derive(Debug)]
pub struct SoftHsm(TempDir);

impl SoftHsm {
    /// The PIN of the token's user.
    pub const PIN: &str = "pin-of-the-token";
    /// The environment variable that must have the value of [`Self::config`] in the signer's process.
    pub const VARIABLE: &str = "SOFTHSM2_CONF";

    /// Creates an empty token, whose signatures each take `delay_ms` milliseconds.
    pub fn new(delay_ms: u64) -> anyhow::Result<Self> {
        ensure!(
            Path::new(LIBRARY).exists(),
            "SoftHSM is not installed; run scripts/setup.sh softhsm"
        );
        let hsm = Self(tempfile::Builder::new().prefix("althing-hsm-").tempdir()?);
        fs::create_dir(hsm.path("tokens"))?;
        fs::write(
            hsm.config(),
            format!("directories.tokendir = {}\n", hsm.path("tokens").display()),
        )?;
        fs::write(hsm.path("faulty.c"), include_str!("faulty_hsm.c"))?;
        output(Command::new("cc").current_dir(hsm.0.path()).args([
            "-shared",
            "-fPIC",
            "-ofaulty.so",
            "faulty.c",
            &format!("-DFOLDER=\"{}\"", hsm.0.path().display()),
            &format!("-DSOFTHSM=\"{LIBRARY}\""),
            &format!("-DDELAY_MS={delay_ms}"),
        ]))?;
        output(
            hsm.tool()
                .args(["--init-token", "--free", "--label", "test", "--so-pin", "5678"]),
        )?;
        Ok(hsm)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn tool(&self) -> Command {
        let mut command = Command::new("softhsm2-util");
        command.env(Self::VARIABLE, self.config()).args(["--pin", Self::PIN]);
        command
    }

    /// Returns the path of SoftHSM's configuration file.
    pub fn config(&self) -> PathBuf {
        self.path("softhsm2.conf")
    }

    /// Returns the token's URI, for `spec.hsm.uri`.
    pub fn uri(&self) -> String {
        format!("pkcs11:token=test?module-path={}", self.path("faulty.so").display())
    }

    /// Imports the private key in `file` under `label`. A signer that is running may not see it.
    pub fn import(&self, file: &Path, label: &str) -> anyhow::Result<()> {
        let names = ["--token", "test", "--label", label, "--id", &hex::encode(label)];
        output(self.tool().args(names).arg("--import").arg(file)).map(drop)
    }

    /// Returns the number of keys in the token, each half of a pair counted by itself.
    pub fn objects(&self) -> anyhow::Result<usize> {
        let files = output(
            Command::new("find")
                .arg(self.path("tokens"))
                .args(["-name", "*-*.object"]),
        )?;
        Ok(files.lines().count())
    }

    /// Returns how often anybody has tried to log in through [`Self::uri`].
    pub fn logins(&self) -> usize {
        fs::read(self.path("logins")).map_or(0, |log| log.len())
    }

    /// Begins a fault.
    pub fn begin(&self, fault: HsmFault) -> anyhow::Result<()> {
        Ok(fs::write(self.path(&format!("{fault:?}")), "")?)
    }

    /// Ends a fault.
    pub fn end(&self, fault: HsmFault) -> anyhow::Result<()> {
        Ok(fs::remove_file(self.path(&format!("{fault:?}")))?)
    }
}
