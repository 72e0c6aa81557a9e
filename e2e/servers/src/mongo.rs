//! MongoDB, as a replica set or a sharded cluster. conda-forge has no shell for it, so commands go through the driver.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, anyhow, ensure};
use mongodb::Client;
use mongodb::bson::spec::BinarySubtype;
use mongodb::bson::{Binary, Document, doc};
use rustix::process::Signal;
use serde_json::Value;

use crate::process::{Process, free_port};
use crate::{Engine, Options, PASSWORD, Server, USER, tls};

const ROOT: &str = "root";

fn program(name: &str) -> anyhow::Result<PathBuf> {
    crate::process::program("mongodb", name)
}

fn collection(group: u32, column: &str) -> String {
    format!("group_{group}.{}", if column == "votes" { "votes" } else { "ledger" })
}

impl Server {
    /// A sharded cluster of MongoDB with one router. Its shards are named `shard-0` and so on, and have so many members each.
    pub fn sharded(shards: usize, members: usize) -> anyhow::Result<Self> {
        let server = Self::empty(Engine::MongoDb, &Options::default())?;
        server.write_key()?;
        let config = server.start_set("config", &["--configsvr"], &[free_port()?])?;
        let mut router = server.mongo_command("mongos", server.port)?;
        router.args(["--configdb", &config]);
        let router = Process::spawn(router, server.path("router.log"), server.port, Signal::KILL)?;
        server.processes.lock().push(router);
        server.create_root()?;
        (0..shards).try_for_each(|_| server.start_shard(members))?;
        Ok(server)
    }

    /// Adds a shard of one member.
    pub fn add_shard(&self) -> anyhow::Result<()> {
        self.start_shard(1)
    }

    /// kill -9 of the primary of the shard with this number. [`Server::restart`] brings it back.
    pub fn kill_primary(&self, shard: usize) -> anyhow::Result<()> {
        let port = self.primary(&format!("shard-{shard}"))?;
        let mut processes = self.processes.lock();
        processes
            .iter_mut()
            .filter(|it| it.port == port)
            .try_for_each(Process::kill)
    }

    /// Runs a command as root. It is JSON text, since the order of its keys matters.
    pub fn command(&self, database: &str, command: &str) -> anyhow::Result<Value> {
        let command = serde_json::from_str(command).with_context(|| format!("parse {command}"))?;
        Ok(serde_json::to_value(self.as_root(database, command)?)?)
    }

    fn as_root(&self, database: &str, command: Document) -> anyhow::Result<Document> {
        self.ask(&format!("{ROOT}:{ROOT}@"), self.port, database, command)
    }

    /// On a thread of its own, because the caller's may belong to a runtime.
    fn ask(&self, credentials: &str, port: u16, database: &str, command: Document) -> anyhow::Result<Document> {
        let mut uri =
            format!("mongodb://{credentials}127.0.0.1:{port}/?directConnection=true&serverSelectionTimeoutMS=5000");
        if self.options.tls {
            let folder = self.folder.path().display();
            uri += &format!("&tls=true&tlsCAFile={folder}/ca.crt&tlsCertificateKeyFile={folder}/client.pem");
        }
        let ask = || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            let client = runtime.block_on(Box::pin(Client::with_uri_str(uri)))?;
            let answer = runtime.block_on(client.database(database).run_command(command).into_future())?;
            ensure!(!answer.contains_key("writeErrors"), "{answer}");
            Ok(answer)
        };
        std::thread::scope(|scope| scope.spawn(ask).join()).map_err(|_| anyhow!("the driver panicked"))?
    }

    fn write_key(&self) -> anyhow::Result<()> {
        tls::write_private(&self.path("key"), "keyofthecluster")
    }

    fn mongo_command(&self, name: &str, port: u16) -> anyhow::Result<Command> {
        let mut command = Command::new(program(name)?);
        command.args(["--port", &port.to_string(), "--nounixsocket", "--quiet", "--keyFile"]);
        command
            .arg(self.path("key"))
            .args(["--setParameter", "diagnosticDataCollectionEnabled=false"]);
        if self.options.tls {
            command
                .args(["--tlsMode", "requireTLS", "--tlsCAFile"])
                .arg(self.path("ca.crt"));
            command.arg("--tlsCertificateKeyFile").arg(self.path("server.pem"));
            if !self.options.client_certificates {
                command.arg("--tlsAllowConnectionsWithoutCertificates");
            }
        }
        command.args(self.options.settings.iter().map(|setting| format!("--{setting}")));
        Ok(command)
    }

    fn spawn_member(&self, set: Option<&str>, role: &[&str], port: u16) -> anyhow::Result<()> {
        let data = self.path(&format!("data/{port}"));
        std::fs::create_dir(&data)?;
        let mut command = self.mongo_command("mongod", port)?;
        command
            .args(role)
            .args(["--wiredTigerCacheSizeGB", "2", "--dbpath"])
            .arg(data);
        if let Some(set) = set {
            command.args(["--replSet", set, "--oplogSize", "1000"]);
        }
        if role.contains(&"--shardsvr") {
            // Else a range cannot return to a shard, and is counted there, for 15 minutes after it has moved.
            command.args(["--setParameter", "orphanCleanupDelaySecs=0"]);
        }
        let mut process = Process::spawn(command, self.path(&format!("{port}.log")), port, Signal::KILL)?;
        process.set = set.map(str::to_owned);
        self.processes.lock().push(process);
        Ok(())
    }

    pub(crate) fn start_mongo(&self) -> anyhow::Result<()> {
        self.write_key()?;
        if self.options.standalone {
            self.spawn_member(None, &[], self.port)?;
        } else {
            self.start_set("ledgers", &[], &[self.port])?;
        }
        self.create_root()
    }

    /// Returns the name and the hosts, as a router wants them.
    fn start_set(&self, name: &str, role: &[&str], ports: &[u16]) -> anyhow::Result<String> {
        ports
            .iter()
            .try_for_each(|port| self.spawn_member(Some(name), role, *port))?;
        ports.iter().try_for_each(|port| self.hello(*port).map(drop))?;
        let hosts: Vec<_> = ports.iter().map(|port| format!("127.0.0.1:{port}")).collect();
        let members: Vec<_> = (0..)
            .zip(&hosts)
            .map(|(id, host): (i32, _)| doc! { "_id": id, "host": host })
            .collect();
        let config = doc! { "_id": name, "members": members, "settings": { "electionTimeoutMillis": 5_000 } };
        self.ask("", ports[0], "admin", doc! { "replSetInitiate": config })?;
        self.primary(name)?;
        Ok(format!("{name}/{}", hosts.join(",")))
    }

    fn start_shard(&self, members: usize) -> anyhow::Result<()> {
        let name = format!("shard-{}", self.sets().len() - 1);
        let ports = (0..members).map(|_| free_port()).collect::<anyhow::Result<Vec<_>>>()?;
        let hosts = self.start_set(&name, &["--shardsvr"], &ports)?;
        self.until("the shard is added", || {
            self.as_root("admin", doc! { "addShard": &hosts }).map(drop)
        })
    }

    /// The first user needs no login, on loopback.
    fn create_root(&self) -> anyhow::Result<()> {
        self.hello(self.port)?;
        let user = doc! { "createUser": ROOT, "pwd": ROOT, "roles": ["root"] };
        self.ask("", self.port, "admin", user).map(drop)
    }

    fn hello(&self, port: u16) -> anyhow::Result<Document> {
        self.until("MongoDB answers", || self.ask_hello(port))
    }

    /// The driver would wait for a port that is closed.
    fn ask_hello(&self, port: u16) -> anyhow::Result<Document> {
        std::net::TcpStream::connect(("127.0.0.1", port))?;
        self.ask("", port, "admin", doc! { "hello": 1 })
    }

    fn sets(&self) -> BTreeSet<String> {
        self.processes.lock().iter().filter_map(|it| it.set.clone()).collect()
    }

    /// Waits for the primary of a replica set, and returns its port.
    fn primary(&self, set: &str) -> anyhow::Result<u16> {
        let port = |process: &Process| (process.set.as_deref() == Some(set)).then_some(process.port);
        let ports: Vec<_> = self.processes.lock().iter().filter_map(port).collect();
        let is_primary = |port: &u16| {
            self.ask_hello(*port)
                .is_ok_and(|it| matches!(it.get_bool("isWritablePrimary"), Ok(true)))
        };
        self.until(&format!("{set} has a primary"), || {
            ports.iter().copied().find(is_primary).context("it has none")
        })
    }

    pub(crate) fn await_mongo(&self) -> anyhow::Result<()> {
        self.sets().iter().try_for_each(|set| self.primary(set).map(drop))?;
        self.hello(self.port).map(drop)
    }

    pub(crate) fn create_mongo_user(&self, database: &str) -> anyhow::Result<()> {
        if self
            .as_root(database, doc! { "usersInfo": USER })?
            .get_array("users")?
            .is_empty()
        {
            let mut roles = vec![doc! { "role": "readWrite", "db": database }];
            if self.sets().len() > 1 {
                roles.push(doc! { "role": "clusterManager", "db": "admin" });
            }
            self.as_root(database, doc! { "createUser": USER, "pwd": PASSWORD, "roles": roles })?;
        }
        Ok(())
    }

    pub(crate) fn mongo_size(&self, database: &str) -> anyhow::Result<u64> {
        self.as_root("admin", doc! { "fsync": 1 })?;
        let size = self.command(database, r#"{"dbStats": 1}"#)?["totalSize"].as_f64();
        Ok(size.context("totalSize in dbStats")? as u64)
    }

    pub(crate) fn mongo_rows(
        &self,
        database: &str,
        group: u32,
        column: &str,
    ) -> anyhow::Result<Vec<(Vec<u8>, Vec<u8>)>> {
        let prefix = format!("{column}/");
        let filter = doc! { "_id": { "$gte": &prefix, "$lt": format!("{prefix}g") } };
        let find =
            doc! { "find": collection(group, column), "filter": filter, "sort": { "_id": 1 }, "batchSize": 1_000_000 };
        let answer = self.as_root(database, find)?;
        let rows = answer
            .get_document("cursor")?
            .get_array("firstBatch")?
            .iter()
            .map(|row| {
                let row = row.as_document().context("a document")?;
                let key = hex::decode(&row.get_str("_id")?[prefix.len()..])?;
                Ok((key, row.get_binary_generic("v")?.clone()))
            });
        rows.collect()
    }

    pub(crate) fn set_mongo_row(
        &self,
        database: &str,
        group: u32,
        column: &str,
        key: &[u8],
        value: &[u8],
    ) -> anyhow::Result<()> {
        let subtype = BinarySubtype::Generic;
        let bytes = value.to_vec();
        let id = format!("{column}/{}", hex::encode(key));
        let value = Binary { subtype, bytes };
        let update = doc! { "q": { "_id": id }, "u": { "$set": { "v": value } }, "upsert": true };
        self.as_root(
            database,
            doc! { "update": collection(group, column), "updates": [update] },
        )
        .map(drop)
    }
}
