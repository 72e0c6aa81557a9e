//! An S3 server with one bucket: SeaweedFS, which `scripts/setup.sh seaweedfs` installs.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;
use std::time::Duration;

use anyhow::ensure;
use rustix::process::Signal;
use serde_json::json;
use tempfile::TempDir;

use crate::process::{Process, free_port, program, until};

#[derive(Debug)]
pub struct S3 {
    /// Before the folder, so that it ends before its files go.
    process: Process,
    /// The address on which S3 listens.
    address: String,
    /// The port of the file server behind S3, which asks for no signature.
    filer: u16,
    _folder: TempDir,
}

impl S3 {
    pub const BUCKET: &str = "ledgers";
    pub const ACCESS_KEY: &str = "althing";
    pub const SECRET_KEY: &str = "secret-of-the-bucket";

    /// S3 listens on `address`, and the other parts of the server on loopback.
    pub fn start(address: &str) -> anyhow::Result<Self> {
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
        let mut server = Self {
            process: Process::spawn(command, folder.path().join("log"), ports[0], Signal::KILL)?,
            address: address.to_owned(),
            filer: ports[1],
            _folder: folder,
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

    /// Replaces one setting of the bucket, with a request that curl signs.
    fn configure(&self, setting: &str, body: &str) -> anyhow::Result<()> {
        let ended = Command::new("curl")
            .args(["-sS", "--fail-with-body", "--max-time", "30", "--noproxy", "*"])
            .args(["--aws-sigv4", "aws:amz:us-east-1:s3", "--user"])
            .arg(format!("{}:{}", Self::ACCESS_KEY, Self::SECRET_KEY))
            .args(["-H", "x-amz-content-sha256:UNSIGNED-PAYLOAD"])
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
