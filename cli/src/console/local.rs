//! The backend for the nodes of this machine.

use std::time::Duration;

use althing_local_edge::{LocalNode, LocalView};
use althing_operator::name::{AgencyName, Namespace};
use althing_operator::pki::PrivateKey;
use althing_types::genesis::Cryptography;
use anyhow::Context;
use clap::Args;
use serde_json::Value;

use super::args::ConsoleArgs;
use super::backend::{Access, ConsoleBackend, RunningNode};
use super::run::run;
use crate::args::GlobalArgs;
use crate::outcome::ExitStatus;
use crate::rpc::NodeClient;
use crate::state;
use crate::status::local::read_index;
use crate::vote::NamespaceIndex;

/// How long a node may take to change one of its groups: it waits for the requests under way.
const ADMIN_TIMEOUT: Duration = Duration::from_secs(30);

/// `althing console`.
#[derive(Debug, Args)]
pub(crate) struct LocalConsoleArgs {
    /// The namespace of the nodes [default: the only one]
    #[arg(short, long, value_name = "NAMESPACE")]
    namespace: Option<String>,
    #[command(flatten)]
    options: ConsoleArgs,
}

/// Opens the console on the nodes of this machine.
pub(crate) async fn console(global: &GlobalArgs, args: &LocalConsoleArgs) -> anyhow::Result<ExitStatus> {
    let local = LocalView::new(&state::directory(global)?);
    let namespace = state::namespace(&local, args.namespace.as_deref())?;
    let index = read_index(&local, &namespace)?;
    let machine = LocalConsole {
        local,
        namespace,
        index,
    };
    run(machine, &args.options, global.output).await
}

/// A namespace of this machine. Its nodes serve plain HTTP on loopback, and administration requires their admin token.
#[derive(Debug)]
struct LocalConsole {
    local: LocalView,
    namespace: Namespace,
    index: NamespaceIndex,
}

impl LocalConsole {
    fn running(&self) -> anyhow::Result<Vec<LocalNode>> {
        let nodes = self.local.nodes()?.into_iter();
        let own = nodes.filter(|node| node.process.namespace == self.namespace && node.pid.is_some());
        Ok(own.collect())
    }
}

impl ConsoleBackend for LocalConsole {
    fn index(&self) -> &NamespaceIndex {
        &self.index
    }

    fn program(&self) -> &'static str {
        "althing"
    }

    fn nodes(&self) -> anyhow::Result<Vec<RunningNode>> {
        let running = self.running()?.into_iter().map(|node| node.process);
        let seen = running.map(|process| RunningNode {
            name: process.node,
            agency: process.agency,
            end_point: format!("127.0.0.1:{}", process.ports.rpc),
            groups: process
                .groups
                .into_iter()
                .map(|group| (group.id.get(), group.name))
                .collect(),
        });
        Ok(seen.collect())
    }

    async fn request(&self, node: &RunningNode, path: &str, request: &Value, access: Access) -> anyhow::Result<Value> {
        let running = self.running()?;
        let found = running.iter().find(|running| running.process.node == node.name);
        let found = found.context("it does not run any more")?;
        let ports = &found.process.ports;
        let client = match access {
            Access::Public => NodeClient::reader(found)?,
            Access::Admin => NodeClient::with_timeout(ports.rpc, ports.metrics, ADMIN_TIMEOUT)?.with_admin_token(found),
        };
        client.post(path, request).await
    }

    async fn key(&self, agency: &AgencyName) -> anyhow::Result<PrivateKey> {
        Ok(self.local.governance_key(&self.namespace, agency)?)
    }

    async fn cryptography(&self) -> anyhow::Result<Cryptography> {
        let nodes = self.local.nodes()?.into_iter();
        let own = nodes.filter(|node| node.process.namespace == self.namespace);
        for group in own.flat_map(|node| node.process.groups) {
            if let Some(recorded) = self.local.genesis(&self.namespace, &group.name)? {
                return Ok(recorded.genesis.cryptography);
            }
        }
        anyhow::bail!("no genesis of a group is recorded in {}", self.namespace)
    }
}
