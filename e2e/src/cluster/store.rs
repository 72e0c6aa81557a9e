//! Reads etcd directly, because the API server converts stored objects before returning them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::Deserialize;
use serde_json::json;
use tempfile::TempDir;

use super::command::run;
use super::namespaces::{self, HOLDER};
use super::running::Cluster;
use crate::until;

/// Records a question: the answer is text in memory.
const PAGE: usize = 500;
/// How long one answer may take on a busy machine.
const PATIENCE: Duration = Duration::from_secs(60);
/// Behind every key of the API server, which all begin with a slash.
const END: &[u8] = b"0";
/// One question to etcd's JSON gateway, by what every machine has: etcd listens inside the cluster only.
const ASK: &str = "exec 3<>/dev/tcp/127.0.0.1/2379
printf 'POST /v3/kv/range HTTP/1.0\\r\\nHost: localhost\\r\\nContent-Type: application/json\\r\\nContent-Length: %d\\r\\n\\r\\n%s' \
     \"${#1}\" \"$1\" >&3
cat <&3";

#[derive(Deserialize)]
struct Answer {
    #[serde(default)]
    kvs: Vec<Record>,
    #[serde(default)]
    more: bool,
}

#[derive(Deserialize)]
struct Record {
    key: String,
    #[serde(default)]
    value: String,
}

/// Programs that ask an API server that is away ever less often, and are started again with it: a case need not wait for them.
const PATIENT: [&str; 4] = ["kube-controller-manager", "kube-scheduler", "volumes", "policies"];
/// Programs of machines that remember what they read, and are started again when the store is put back.
const REMEMBERING: [&str; 2] = ["kube-proxy", "kubelet"];

impl Cluster {
    /// Copies the store as it is now; the API server is away meanwhile.
    pub async fn copy_store(&self) -> anyhow::Result<TempDir> {
        let copy = tempfile::tempdir()?;
        self.without_api_server(async || self.copy(&self.store(), copy.path()).await)
            .await?;
        Ok(copy)
    }

    /// Puts a copy of the store back and starts again whatever remembers later things, as Kubernetes' manual tells to.
    pub async fn put_store_back(&self, copy: &Path) -> anyhow::Result<()> {
        let put_back = async || {
            std::fs::remove_dir_all(self.store())?;
            std::fs::create_dir(self.store())?;
            self.copy(copy, &self.store()).await
        };
        self.without_api_server(put_back).await?;
        self.restart(&REMEMBERING).await?;
        for machine in self.machines()? {
            machine.restart_programs().await?;
        }
        Ok(())
    }

    fn store(&self) -> PathBuf {
        self.layout().outside("/var/lib/etcd")
    }

    async fn copy(&self, from: &Path, to: &Path) -> anyhow::Result<()> {
        let from = from.join(".");
        let to = to.display().to_string();
        run("cp", &["--archive", &from.display().to_string(), &to])
            .await
            .map(drop)
    }

    async fn without_api_server(&self, work: impl AsyncFnOnce() -> anyhow::Result<()>) -> anyhow::Result<()> {
        self.stop("kube-apiserver").await?;
        self.stop("etcd").await?;
        let done = work().await;
        self.start("etcd").await?;
        self.start("kube-apiserver").await?;
        until("the API server to serve again", PATIENCE, || self.serves()).await?;
        self.restart(&PATIENT).await?;
        done
    }

    async fn restart(&self, programs: &[&str]) -> anyhow::Result<()> {
        for program in programs {
            self.stop(program).await?;
            self.start(program).await?;
        }
        Ok(())
    }

    /// Every record, by its key (`/registry/secrets/NAMESPACE/NAME`), with its bytes as they are stored.
    pub async fn stored(&self) -> anyhow::Result<BTreeMap<String, Vec<u8>>> {
        let mut found = BTreeMap::new();
        let mut from = b"/".to_vec();
        loop {
            let answer = self.page(&from).await?;
            for record in answer.kvs {
                let key = STANDARD.decode(&record.key)?;
                let value = STANDARD.decode(&record.value)?;
                // The next key there can be.
                from = [&key[..], &[0]].concat();
                found.insert(String::from_utf8_lossy(&key).into_owned(), value);
            }
            if !answer.more {
                return Ok(found);
            }
        }
    }

    async fn page(&self, from: &[u8]) -> anyhow::Result<Answer> {
        let holder = namespaces::noted(self.layout(), HOLDER)?;
        let question =
            json!({"key": STANDARD.encode(from), "range_end": STANDARD.encode(END), "limit": PAGE.to_string()});
        let mut command = namespaces::enter(self.layout(), holder);
        command.args(["bash", "-eu", "-c", ASK, "ask", &question.to_string()]);
        let said = crate::run(&mut command, PATIENCE).await.context("ask etcd")?;
        let (head, body) = said.split_once("\r\n\r\n").context("etcd gave no answer")?;
        let status = head.lines().next().unwrap_or_default();
        ensure!(status.contains(" 200 "), "etcd said {status}: {body}");
        serde_json::from_str(body).context("read etcd's answer")
    }
}
