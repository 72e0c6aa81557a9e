//! Runs the two programs. A refusal returns the program's output.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::files::now;

/// An implementation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Peer {
    OpenSsl4,
    Gmsm,
}

pub(crate) const PEERS: [Peer; 2] = [Peer::OpenSsl4, Peer::Gmsm];

impl Peer {
    fn program(self) -> PathBuf {
        let name = match self {
            Self::OpenSsl4 => "openssl4",
            Self::Gmsm => "gmsm",
        };
        let cache = std::env::var_os("ALTHING_CACHE").map(PathBuf::from);
        let home = || std::env::home_dir().unwrap().join(".cache/althing");
        let program = cache.unwrap_or_else(home).join("sm-peers").join(name);
        assert!(
            program.is_file(),
            "{} is not there, and certificates are held against it; build it with `scripts/setup.sh sm-peers`",
            program.display()
        );
        program
    }

    /// Runs the program and returns its output, or an error if it fails.
    fn run(self, words: &[&str]) -> Result<String, String> {
        let mut command = Command::new(self.program());
        let done = command.args(words).env("OPENSSL_CONF", "/dev/null").output().unwrap();
        let said = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        if done.status.success() {
            Ok(said(&done.stdout))
        } else {
            Err(said(&done.stderr))
        }
    }

    /// Whether a certificate leads to a root by an authority between.
    pub(crate) fn chain(self, root: &Path, between: &Path, leaf: &Path) -> Result<(), String> {
        let at = seconds();
        let [root, between, leaf] = [root, between, leaf].map(text);
        let said = match self {
            Self::OpenSsl4 => self.run(&[
                "verify",
                "-x509_strict",
                "-purpose",
                "sslserver",
                "-attime",
                &at,
                "-CAfile",
                root,
                "-untrusted",
                between,
                leaf,
            ]),
            Self::Gmsm => self.run(&["chain", &at, root, between, leaf]),
        };
        said.map(drop)
    }

    /// Whether a request is signed with its own key.
    pub(crate) fn request(self, file: &Path) -> Result<(), String> {
        let said = match self {
            Self::OpenSsl4 => self.run(&["req", "-verify", "-noout", "-in", text(file)]),
            Self::Gmsm => self.run(&["request", text(file)]),
        };
        said.map(drop)
    }

    /// The serials on a list, in hex, when it is signed by the agency.
    pub(crate) fn list(self, agency: &Path, file: &Path) -> Result<Vec<String>, String> {
        let said = match self {
            Self::OpenSsl4 => {
                let agency = text(agency);
                let file = text(file);
                self.run(&["crl", "-noout", "-verify", "-CAfile", agency, "-in", file])?;
                let shown = self.run(&["crl", "-noout", "-text", "-in", file])?;
                let serials = shown
                    .lines()
                    .filter_map(|line| line.trim().strip_prefix("Serial Number: "));
                serials.map(|digits| format!("{}\n", digits.to_lowercase())).collect()
            }
            Self::Gmsm => self.run(&["list", text(agency), text(file)])?,
        };
        Ok(said.lines().map(str::to_owned).collect())
    }

    /// Whether OpenSSL lets a certificate through beside a list. Go's libraries leave lists to who uses them.
    pub(crate) fn revoked(root: &Path, between: &Path, list: &Path, leaf: &Path) -> Result<(), String> {
        let at = seconds();
        let [root, between, list, leaf] = [root, between, list, leaf].map(text);
        let listed = [
            "verify",
            "-attime",
            &at,
            "-crl_check",
            "-CRLfile",
            list,
            "-CAfile",
            root,
        ];
        Self::OpenSsl4
            .run(&[&listed[..], &["-untrusted", between, leaf]].concat())
            .map(drop)
    }
}

fn seconds() -> String {
    now().as_second().to_string()
}

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}
