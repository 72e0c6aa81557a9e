//! An S3 server with one bucket: SeaweedFS, which `scripts/setup.sh seaweedfs` installs.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::ensure;
use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::process::{Process, curl, free_port, output, program, until};

#[derive(Debug)]
pub struct S3 {
    /// Before the folder, so that it ends before its files go.
    process: Process,
    /// The address on which S3 listens.
    address: String,
    /// The port of the file server behind S3, which asks for no signature.
    filer: u16,
    folder: TempDir,
}

impl S3 {
    pub const BUCKET: &str = "ledgers";
    pub const ACCESS_KEY: &str = "althing";
    pub const SECRET_KEY: &str = "secret-of-the-bucket";
    /// The role of [`S3::start_with_role`].
    pub const ROLE: &str = "arn:aws:iam::role/backups";

    /// S3 listens on `address`, and the other parts of the server on loopback.
    pub fn start(address: &str) -> anyhow::Result<Self> {
        Self::start_with(address, &[], |_, _| Ok(()))
    }

    /// Starts a server on loopback that accepts only TLS, with a certificate from the authority in [`S3::ca_file`].
    pub fn start_with_tls() -> anyhow::Result<Self> {
        let options = ["-s3.cert.file=server.pem", "-s3.key.file=server.pem"];
        Self::start_with("127.0.0.1", &options, |folder, _| crate::tls::issue(folder))
    }

    /// Starts a server whose token service lets the Kubernetes ServiceAccount `subject` assume [`S3::ROLE`]. `keys` is the
    /// JSON Web Key Set of its cluster.
    pub fn start_with_role(address: &str, keys: &str, subject: &str) -> anyhow::Result<Self> {
        // SeaweedFS takes keys only from a URL, so its own file server supplies them.
        let keys_url = |filer: u16| format!("http://127.0.0.1:{filer}/jwks");
        let server = Self::start_with(address, &["-s3.iam.config=iam.json"], |folder, filer| {
            let config = role_config(&keys_url(filer), subject);
            Ok(std::fs::write(folder.join("iam.json"), config.to_string())?)
        })?;
        let upload = ["-H", "content-type:text/plain", "-X", "PUT", "--data-binary", keys];
        output(curl().args(upload).arg(keys_url(server.filer)))?;
        Ok(server)
    }

    /// Starts a server with more options. `prepare` writes their files, given the server's folder and the filer's port.
    fn start_with(
        address: &str,
        options: &[&str],
        prepare: impl FnOnce(&Path, u16) -> anyhow::Result<()>,
    ) -> anyhow::Result<Self> {
        let folder = tempfile::Builder::new().prefix("althing-s3-").tempdir()?;
        let mut ports = std::collections::BTreeSet::new();
        while ports.len() < 8 {
            ports.insert(free_port()?);
        }
        let ports = Vec::from_iter(ports);
        let mut command = Command::new(program("seaweedfs", "weed")?);
        command.current_dir(folder.path()).env("HOME", folder.path());
        command.env("AWS_ACCESS_KEY_ID", Self::ACCESS_KEY);
        command.env("AWS_SECRET_ACCESS_KEY", Self::SECRET_KEY);
        command.args([
            "server",
            "-s3",
            "-dir=.",
            "-ip=127.0.0.1",
            "-ip.bind=127.0.0.1",
            "-s3.port.iceberg=0",
        ]);
        command.args([
            "-master.volumeSizeLimitMB=64",
            "-volume.max=64",
            "-volume.minFreeSpace=0",
            "-master.telemetry=false",
        ]);
        command.arg(format!("-s3.ip.bind={address}"));
        // Their sockets would stay in /tmp.
        command.args(["-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock"]);
        let parts = ["s3.port", "filer.port", "master.port", "volume.port"];
        let names = parts
            .map(str::to_owned)
            .into_iter()
            .chain(parts.map(|it| format!("{it}.grpc")));
        command.args(names.zip(&ports).map(|(name, port)| format!("-{name}={port}")));
        command.args(options);
        prepare(folder.path(), ports[1])?;
        let mut server = Self {
            process: Process::spawn(command, folder.path().join("log"), ports[0], Signal::KILL)?,
            address: address.to_owned(),
            filer: ports[1],
            folder,
        };
        until("SeaweedFS has its bucket", || {
            server.process.check()?;
            Ok(server.has_bucket(address))
        })?;
        Ok(server)
    }

    /// A file makes its folder, which is the bucket, and shows that the volumes take writes.
    fn has_bucket(&self, address: &str) -> anyhow::Result<()> {
        let mut filer = TcpStream::connect(("127.0.0.1", self.filer))?;
        let mut answer = String::new();
        filer.set_read_timeout(Some(Duration::from_secs(30)))?;
        let bucket = Self::BUCKET;
        write!(
            filer,
            "PUT /buckets/{bucket}/first HTTP/1.0\r\nContent-Length: 1\r\n\r\nx"
        )?;
        filer.read_to_string(&mut answer)?;
        ensure!(answer.starts_with("HTTP/1.0 201"), "{answer}");
        Ok(TcpStream::connect((address, self.process.port)).map(drop)?)
    }

    /// Turns on Object Lock for the bucket, and forbids all deletions in it.
    pub fn lock_bucket(&self) -> anyhow::Result<()> {
        self.configure(
            "versioning",
            "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>",
        )?;
        self.configure(
            "object-lock",
            "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>\
             <Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>",
        )?;
        // SeaweedFS checks a request that deletes several objects against the bucket, and not against each object.
        let resources = ["", "/*"].map(|objects| format!("arn:aws:s3:::{}{objects}", Self::BUCKET));
        let denial = json!({"Effect": "Deny", "Principal": "*", "Action": "s3:DeleteObject", "Resource": resources});
        let policy = json!({"Version": "2012-10-17", "Statement": [denial]});
        self.configure("policy", &policy.to_string())
    }

    /// Returns the names of the bucket's first thousand objects. The server must not use TLS.
    pub fn objects(&self) -> anyhow::Result<Vec<String>> {
        let listing = output(signed_curl().arg(format!("http://{}:{}/{}", self.address, self.port(), Self::BUCKET)))?;
        let keys = listing.split("<Key>").filter_map(|it| it.split_once("</Key>"));
        Ok(keys.map(|(key, _)| key.to_owned()).collect())
    }

    /// Replaces one setting of the bucket, with a request that curl signs.
    fn configure(&self, setting: &str, body: &str) -> anyhow::Result<()> {
        let ended = signed_curl()
            .args(["-H", "content-type:text/plain", "-X", "PUT", "--data-binary", body])
            .arg(format!(
                "http://{}:{}/{}?{setting}=",
                self.address,
                self.port(),
                Self::BUCKET
            ))
            .output()?;
        ensure!(ended.status.success(), "set the bucket's {setting}: {ended:?}");
        Ok(())
    }

    /// Returns the file with the certificate authority of [`S3::start_with_tls`].
    pub fn ca_file(&self) -> PathBuf {
        self.folder.path().join("ca.crt")
    }

    /// Returns the kinds of server-side encryption among the objects below `prefix`, with an empty string for none. The
    /// server must use TLS.
    pub fn encryption_below(&self, prefix: &str) -> anyhow::Result<Vec<String>> {
        let request = |path: String, options: &[&str]| {
            let url = format!("https://127.0.0.1:{}/{}{path}", self.port(), Self::BUCKET);
            output(signed_curl().arg("--cacert").arg(self.ca_file()).args(options).arg(url))
        };
        let head = [
            "--head",
            "-o",
            "/dev/null",
            "-w",
            "%header{x-amz-server-side-encryption}",
        ];
        let listing = request(format!("?prefix={prefix}"), &[])?;
        let mut kinds = std::collections::BTreeSet::new();
        for (key, _) in listing.split("<Key>").filter_map(|it| it.split_once("</Key>")) {
            kinds.insert(request(format!("/{key}"), &head)?);
        }
        Ok(Vec::from_iter(kinds))
    }

    pub const fn port(&self) -> u16 {
        self.process.port
    }

    /// Ends it at once. Its files stay for [`S3::restart`].
    pub fn kill(&mut self) -> anyhow::Result<()> {
        self.process.kill()
    }

    pub fn restart(&mut self) -> anyhow::Result<()> {
        self.process.start()
    }
}

/// Returns a curl command that signs its request with the static credentials.
fn signed_curl() -> Command {
    let mut command = curl();
    command.args(["--aws-sigv4", "aws:amz:us-east-1:s3", "--user"]);
    command.arg(format!("{}:{}", S3::ACCESS_KEY, S3::SECRET_KEY));
    command.args(["-H", "x-amz-content-sha256:UNSIGNED-PAYLOAD"]);
    command
}

/// Returns the IAM configuration for [`S3::ROLE`], which may list, read and write, but not delete.
fn role_config(keys_url: &str, subject: &str) -> Value {
    let policy = |statement: Value| json!({"Version": "2012-10-17", "Statement": [statement]});
    let trust = policy(json!({
        "Effect": "Allow", "Principal": {"Federated": "cluster"}, "Action": ["sts:AssumeRoleWithWebIdentity"],
        "Condition": {"StringEquals": {"oidc:sub": subject}},
    }));
    let resources = ["", "/*"].map(|objects| format!("arn:aws:s3:::{}{objects}", S3::BUCKET));
    let actions = ["s3:ListBucket", "s3:GetObject", "s3:PutObject"];
    let access = policy(json!({"Effect": "Allow", "Action": actions, "Resource": resources}));
    let cluster =
        json!({"issuer": "https://kubernetes.default.svc", "clientId": "sts.amazonaws.com", "jwksUri": keys_url});
    json!({
        "sts": {"tokenDuration": "1h", "maxSessionLength": "12h", "issuer": "althing-tests", "signingKey": "k".repeat(44)},
        "providers": [{"name": "cluster", "type": "oidc", "enabled": true, "config": cluster}],
        "policy": {"defaultEffect": "Deny"},
        "roles": [{"roleName": "backups", "roleArn": S3::ROLE, "trustPolicy": trust, "attachedPolicies": ["backups"]}],
        "policies": [{"name": "backups", "document": access}],
    })
}
