//! Real database servers for tests and benchmarks, on loopback. `scripts/setup.sh postgres mongodb` installs them.
//! MongoDB also needs the Cargo feature `mongodb`.
//!
//! ```text
//! Server::start(engine) ──▶ connection(database, folder) ──▶ the files that a node reads
//!        └──▶ kill, restart, freeze, back_up, restore, sql, command, rows
//! ```
//!
//! All calls block, also inside a tokio runtime. Dropping a server ends its processes and removes its data.

mod azurite;
mod gcs;
#[cfg(feature = "mongodb")]
mod mongo;
#[cfg(not(feature = "mongodb"))]
mod mongo_absent;
mod postgres;
mod process;
mod s3;
mod soft_hsm;
mod tls;
mod vault;

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context;
use parking_lot::Mutex;
use rustix::process::Signal;
use tempfile::TempDir;

pub use azurite::Azurite;
pub use gcs::Gcs;
pub use process::program;
use process::{Process, output};
pub use s3::S3;
pub use soft_hsm::{HsmFault, SoftHsm};
pub use vault::Vault;

/// The user in every uri. It has only the rights that the documentation asks for.
pub const USER: &str = "althing";
/// No log or status may contain it.
pub const PASSWORD: &str = "password-of-the-store";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Engine {
    PostgreSql,
    MongoDb,
}

impl Engine {
    /// As in `[storage] type` and in a uri.
    pub const fn name(self) -> &'static str {
        match self {
            Self::PostgreSql => "postgresql",
            Self::MongoDb => "mongodb",
        }
    }
}

#[derive(Clone, Debug, Default)]
pub struct Options {
    /// Accepts only TLS, with a certificate for 127.0.0.1 from an authority of its own.
    pub tls: bool,
    /// With `tls`, also demands a client's certificate from that authority.
    pub client_certificates: bool,
    /// MongoDB without a replica set.
    pub standalone: bool,
    /// Each `name=value`, passed as `--name=value`.
    pub settings: Vec<String>,
}

/// A copy of all data of a [`Server`].
#[derive(Debug)]
pub struct Backup(TempDir);

/// PostgreSQL, a replica set of MongoDB, or a sharded cluster.
#[derive(Debug)]
pub struct Server {
    engine: Engine,
    options: Options,
    port: u16,
    /// Before `folder`, so that they end before their files go.
    processes: Mutex<Vec<Process>>,
    folder: TempDir,
}

impl Server {
    /// One process; for MongoDB, a replica set of one member.
    pub fn start(engine: Engine) -> anyhow::Result<Self> {
        Self::start_with(engine, &Options::default())
    }

    pub fn start_with(engine: Engine, options: &Options) -> anyhow::Result<Self> {
        let server = Self::empty(engine, options)?;
        match engine {
            Engine::PostgreSql => server.start_postgres()?,
            Engine::MongoDb => server.start_mongo()?,
        }
        Ok(server)
    }

    fn empty(engine: Engine, options: &Options) -> anyhow::Result<Self> {
        let folder = tempfile::Builder::new().prefix("althing-server-").tempdir()?;
        std::fs::create_dir(folder.path().join("data"))?;
        if options.tls {
            tls::issue(folder.path())?;
        }
        Ok(Self {
            engine,
            options: options.clone(),
            port: process::free_port()?,
            processes: Mutex::default(),
            folder,
        })
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub const fn engine(&self) -> Engine {
        self.engine
    }

    pub const fn port(&self) -> u16 {
        self.port
    }

    /// Of all its processes that run.
    pub fn pids(&self) -> Vec<i32> {
        self.processes.lock().iter().flat_map(Process::family).collect()
    }

    /// Creates the database if it is missing.
    pub fn uri(&self, database: &str) -> anyhow::Result<String> {
        match self.engine {
            Engine::PostgreSql => self.create_postgres_database(database)?,
            Engine::MongoDb => self.create_mongo_user(database)?,
        }
        let scheme = self.engine.name();
        let port = self.port;
        Ok(format!("{scheme}://{USER}:{PASSWORD}@127.0.0.1:{port}/{database}"))
    }

    /// Writes the files that a node needs for a database into `folder`. Creates both if they are missing.
    pub fn connection(&self, database: &str, folder: &Path) -> anyhow::Result<()> {
        std::fs::create_dir_all(folder)?;
        std::fs::write(folder.join("uri"), self.uri(database)?)?;
        for (name, is_needed) in [
            ("ca.crt", self.options.tls),
            ("client.pem", self.options.client_certificates),
        ] {
            if is_needed {
                std::fs::copy(self.path(name), folder.join(name))?;
            }
        }
        Ok(())
    }

    /// kill -9 of all its processes; returns when they are gone.
    pub fn kill(&self) -> anyhow::Result<()> {
        self.processes.lock().iter_mut().try_for_each(Process::kill)
    }

    /// Starts the processes that do not run, and waits until the server answers.
    pub fn restart(&self) -> anyhow::Result<()> {
        self.processes.lock().iter_mut().try_for_each(Process::start)?;
        match self.engine {
            Engine::PostgreSql => self.until("PostgreSQL answers", || self.sql("postgres", "SELECT 1").map(drop)),
            Engine::MongoDb => self.await_mongo(),
        }
    }

    /// Its sockets stay open and silent until [`Server::thaw`].
    pub fn freeze(&self) -> anyhow::Result<()> {
        self.signal(Signal::STOP)
    }

    pub fn thaw(&self) -> anyhow::Result<()> {
        self.signal(Signal::CONT)
    }

    fn signal(&self, signal: Signal) -> anyhow::Result<()> {
        self.processes
            .lock()
            .iter()
            .try_for_each(|it| it.signal(signal).map(drop))
    }

    /// Copies its files as a snapshot of the disk would. It is frozen meanwhile.
    pub fn back_up(&self) -> anyhow::Result<Backup> {
        let backup = Backup(tempfile::Builder::new().prefix("althing-backup-").tempdir()?);
        self.freeze()?;
        let copied = output(Command::new("cp").arg("-a").arg(self.path("data")).arg(backup.0.path()));
        self.thaw()?;
        copied.map(|_| backup)
    }

    /// Kills it, and starts it with the data of the backup.
    pub fn restore(&self, backup: &Backup) -> anyhow::Result<()> {
        self.kill()?;
        std::fs::remove_dir_all(self.path("data"))?;
        output(
            Command::new("cp")
                .arg("-a")
                .arg(backup.0.path().join("data"))
                .arg(self.folder.path()),
        )?;
        self.restart()
    }

    /// The bytes of a database's tables and indexes on the disk, without the server's log of writes.
    pub fn size(&self, database: &str) -> anyhow::Result<u64> {
        match self.engine {
            Engine::PostgreSql => Ok(self
                .sql(database, "SELECT pg_database_size(current_database())")?
                .parse()?),
            Engine::MongoDb => self.mongo_size(database),
        }
    }

    /// The keys and values of a column of a group's store, such as `slots`, ascending. In MongoDB: those that fit one answer.
    pub fn rows(&self, database: &str, group: u32, column: &str) -> anyhow::Result<Vec<(Vec<u8>, Vec<u8>)>> {
        if self.engine == Engine::MongoDb {
            return self.mongo_rows(database, group, column);
        }
        let sql = format!("SELECT encode(key, 'hex'), encode(value, 'hex') FROM store_{group}.{column} ORDER BY key");
        let row = |line: &str| {
            let (key, value) = line.split_once('|').context("two columns")?;
            Ok((hex::decode(key)?, hex::decode(value)?))
        };
        self.sql(database, &sql)?.lines().map(row).collect()
    }

    /// Changes or adds a row behind the node's back.
    pub fn set_row(&self, database: &str, group: u32, column: &str, key: &[u8], value: &[u8]) -> anyhow::Result<()> {
        if self.engine == Engine::MongoDb {
            return self.set_mongo_row(database, group, column, key, value);
        }
        let key = hex::encode(key);
        let value = hex::encode(value);
        let sql = format!(
            "INSERT INTO store_{group}.{column} VALUES ('\\x{key}', '\\x{value}') ON CONFLICT (key) DO UPDATE SET value = excluded.value"
        );
        self.sql(database, &sql).map(drop)
    }

    /// Repeats `attempt` until it succeeds. Fails early, with its log, if a process has ended by itself.
    pub fn until<T>(&self, event: &str, mut attempt: impl FnMut() -> anyhow::Result<T>) -> anyhow::Result<T> {
        process::until(event, || {
            self.processes.lock().iter_mut().try_for_each(Process::check)?;
            Ok(attempt())
        })
    }
}
