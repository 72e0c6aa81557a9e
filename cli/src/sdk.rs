//! `sdk`: writes the folder of certificates, key and configuration with which an agency's applications connect through
//! FISCO's SDKs.
//!
//! Each program reads the credentials from its own platform. This module validates and writes them.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder};
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;

use althing_planner::name::AgencyName;
use althing_planner::pki::{PrivateKey, inspect};
use althing_planner::plan::KeyPurpose;
use althing_planner::sdk;
use anyhow::{Context, ensure};
use clap::Args;
use serde_json::json;

use crate::key_file;
use crate::terminal::output::{self, Format};

/// The contents of an SDK folder's files, by file name. One of the files is a private key.
pub type Files = BTreeMap<String, String>;

/// The files of an SDK folder, in the order in which they are written. The configuration comes first because the
/// command overwrites only a folder whose configuration has this agency's heading, and an interrupted run must be
/// repeatable.
const FILES: [&str; 4] = [sdk::CONFIG, sdk::TRUST, sdk::CERTIFICATE, sdk::KEY];

/// The arguments of the `sdk` command, shared by `althing` and `kubectl althing`.
#[derive(Debug, Args)]
pub struct SdkArgs {
    /// The agency whose applications connect
    #[arg(value_name = "AGENCY", value_parser = |text: &str| AgencyName::new(text))]
    pub agency: AgencyName,
    /// List this channel address instead of the agency's nodes; may be given several times. java-sdk accepts no host names
    #[arg(long = "peer", value_name = "IP:PORT")]
    pub peers: Vec<SocketAddr>,
}

/// The credentials and node addresses for an agency's applications, ready to be written to a destination. The type does
/// not implement `Debug`, because it holds a private key.
pub struct SdkFolder {
    agency: AgencyName,
    /// The certificate files and the private key file. The configuration file is generated separately.
    credentials: Files,
    peers: Vec<String>,
    /// The public key of the SDK certificate, as 128 hex digits.
    public_key: String,
    key_hash: althing_types::AgencyKeyHash,
    not_after: jiff::Timestamp,
}

impl SdkFolder {
    /// Builds an SDK folder from the certificates and the key in `found`. `peers` holds the addresses of the agency's
    /// nodes, as [`sdk::peer`] formats them, and is used unless `--peer` was given.
    ///
    /// # Errors
    ///
    /// Fails if a file is missing or invalid, if the key does not match the certificate, or if there is no node
    /// address.
    pub fn new(args: &SdkArgs, mut found: Files, peers: Vec<String>) -> anyhow::Result<Self> {
        let agency = args.agency.clone();
        found.retain(|file, _| file != sdk::CONFIG && FILES.contains(&file.as_str()));
        let text = |file| {
            found
                .get(file)
                .with_context(|| format!("{agency} has no {file} yet; try again when it is Ready"))
        };
        text(sdk::TRUST)?;
        let info = inspect::first(text(sdk::CERTIFICATE)?).context(sdk::CERTIFICATE)?;
        let key = PrivateKey::from_pem(KeyPurpose::Identity, text(sdk::KEY)?).context(sdk::KEY)?;
        let public_key = key.public().node_id().filter(|key| Some(*key) == info.public_key);
        let public_key = public_key
            .with_context(|| format!("the new key of {agency} has no certificate yet; try again when it is Ready"))?;
        let peers = if args.peers.is_empty() {
            peers
        } else {
            args.peers.iter().copied().map(sdk::peer).collect()
        };
        ensure!(
            !peers.is_empty(),
            "{agency} has no node in a group here; declare one, or name an address with --peer"
        );
        Ok(Self {
            agency,
            credentials: found,
            peers,
            public_key: public_key.to_string(),
            key_hash: info.key_hash,
            not_after: info.not_after,
        })
    }

    /// Returns the files to write to a destination that currently holds `found`. `destination` names it in messages,
    /// and `path` is the directory at which applications will see it. A configuration that the user has edited is left
    /// out, with a warning.
    ///
    /// # Errors
    ///
    /// Fails if the destination holds SDK files that this command did not write for the same agency.
    pub fn changes(&self, destination: &str, path: &str, found: &Files) -> anyhow::Result<Files> {
        let config = found.get(sdk::CONFIG);
        let is_own = config.is_some_and(|text| text.starts_with(&sdk::heading(&self.agency)));
        let taken: Vec<_> = FILES.into_iter().filter(|file| found.contains_key(*file)).collect();
        ensure!(
            is_own || taken.is_empty(),
            "{destination} holds {}, which this command did not write for {}; nothing was changed. Choose another destination",
            taken.join(", "),
            self.agency
        );
        let mut files = self.credentials.clone();
        if config.is_some_and(|text| !sdk::is_unedited(&self.agency, text)) {
            output::warning(format!(
                "{} was edited and stays as it is; a new one would have certPath = {} and peers = {}",
                sdk::CONFIG,
                json!(path),
                json!(self.peers)
            ));
        } else {
            files.insert(sdk::CONFIG.to_owned(), sdk::config(&self.agency, path, &self.peers));
        }
        Ok(files)
    }

    /// Creates or updates the SDK files in the directory `out`, and prints how to use them.
    ///
    /// # Errors
    ///
    /// Fails if the directory cannot be written, or holds SDK files from another source.
    pub fn write(&self, out: &Path, format: Format) -> anyhow::Result<()> {
        let created = DirBuilder::new().recursive(true).mode(0o700).create(out);
        // The path must be absolute, because java-sdk resolves a relative one against the application's working
        // directory.
        let out = created
            .and_then(|()| out.canonicalize())
            .with_context(|| format!("create {}", out.display()))?;
        let path = out.to_str().context("the folder's path is not UTF-8")?;
        let changes = self.changes(path, path, &read(&out)?)?;
        for (file, text) in FILES.into_iter().filter_map(|file| Some((file, changes.get(file)?))) {
            // Write a temporary file and rename it, so that an application never reads a partial file.
            let new = out.join(format!(".{file}.{}", std::process::id()));
            key_file::create(&new, text)?;
            fs::rename(&new, out.join(file)).with_context(|| format!("write {path}/{file}"))?;
        }
        self.report(path, path, "", format)
    }

    /// Prints where the SDK files were written and how to use them. `path` is the directory at which applications see
    /// them, and `steps` holds additional instructions to follow before starting the SDK.
    pub fn report(&self, destination: &str, path: &str, steps: &str, format: Format) -> anyhow::Result<()> {
        let Self {
            agency,
            peers,
            public_key,
            key_hash,
            not_after,
            ..
        } = self;
        let config = format!("{path}/{}", sdk::CONFIG);
        match format {
            Format::Json => output::json(&json!({
                "agency": agency, "config": config, "peers": peers, "publicKey": public_key, "keyHash": key_hash,
                "notAfter": not_after,
            })),
            Format::Table => output::text(&format!(
                "{destination} has the SDK files of {agency}, with a private key.\n\
                 nodes       {}\n\
                 valid until {}; run this command again before then\n\
                 public key  {public_key} (for sdk_allowlist)\n\
                 key hash    {key_hash} (for spec.clientKeys and spec.revokedKeys)\n\n\
                 {steps}A new application in Java: BcosSDK.build({}).getClient(GROUP_NUMBER)\n\
                 An existing one keeps its own config.toml, because this one has no [account], [[amop]] or [threadPool].\n\
                 Give it ca.crt, sdk.crt and sdk.key in place of its old ones, and set peers = {}\n",
                peers.join(", "),
                not_after.strftime("%Y-%m-%d"),
                json!(config),
                json!(peers)
            )),
        }
    }
}

/// Reads the SDK files that already exist in `folder`.
fn read(folder: &Path) -> anyhow::Result<Files> {
    let mut found = Files::new();
    for file in FILES {
        let path = folder.join(file);
        match fs::read(&path) {
            Ok(bytes) => drop(found.insert(file.to_owned(), String::from_utf8_lossy(&bytes).into_owned())),
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => return Err(error).with_context(|| format!("read {}", path.display())),
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    fn folder(agency: &str, text: &str) -> SdkFolder {
        SdkFolder {
            agency: AgencyName::new(agency).unwrap(),
            credentials: FILES[1..]
                .iter()
                .map(|file| ((*file).to_owned(), text.to_owned()))
                .collect(),
            peers: vec![text.to_owned()],
            public_key: String::new(),
            key_hash: althing_types::AgencyKeyHash::default(),
            not_after: jiff::Timestamp::UNIX_EPOCH,
        }
    }

    #[test]
    fn own_folder_is_renewed_and_an_edited_config_stays() {
        let destination = tempfile::tempdir().unwrap();
        let out = destination.path().join("sdk");
        for text in ["first", "second"] {
            folder("a", text).write(&out, Format::Json).unwrap();
            let found = read(&out).unwrap();
            assert_eq!(found[sdk::KEY], text);
            assert_eq!(sdk::peers(&found[sdk::CONFIG]), [text]);
            assert_eq!(
                fs::metadata(out.join(sdk::KEY)).unwrap().permissions().mode() & 0o777,
                0o600
            );
        }
        let edited = format!("{}[account]\n", read(&out).unwrap()[sdk::CONFIG]);
        fs::write(out.join(sdk::CONFIG), &edited).unwrap();
        folder("a", "third").write(&out, Format::Json).unwrap();
        let found = read(&out).unwrap();
        assert_eq!((&*found[sdk::CONFIG], &*found[sdk::CERTIFICATE]), (&*edited, "third"));
        assert_eq!(fs::read_dir(&out).unwrap().count(), FILES.len());
    }

    #[test]
    fn edited_peers_stay_and_a_moved_folder_gets_its_new_path() {
        let first = folder("a", "first").changes("", "/old", &Files::new()).unwrap();
        let moved = folder("a", "second").changes("", "/new", &first).unwrap();
        assert!(moved[sdk::CONFIG].contains("certPath = \"/new\""));
        let edited = Files::from([(sdk::CONFIG.to_owned(), first[sdk::CONFIG].replace("first", "mine"))]);
        let renewed = folder("a", "second").changes("", "/old", &edited).unwrap();
        assert!(!renewed.contains_key(sdk::CONFIG) && renewed.contains_key(sdk::KEY));
    }

    #[test]
    fn foreign_files_are_never_overwritten() {
        let other = tempfile::tempdir().unwrap();
        let fisco = tempfile::tempdir().unwrap();
        folder("ab", "of ab").write(other.path(), Format::Json).unwrap();
        fs::write(fisco.path().join(sdk::KEY), [0xff]).unwrap();
        for destination in [other.path(), fisco.path()] {
            let before = read(destination).unwrap();
            let refusal = folder("a", "of a")
                .write(destination, Format::Json)
                .unwrap_err()
                .to_string();
            assert!(
                refusal.contains("sdk.key, which this command did not write for a"),
                "{refusal}"
            );
            assert_eq!(read(destination).unwrap(), before);
        }
    }
}
