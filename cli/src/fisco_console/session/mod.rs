//! Executes commands for the selected group, node and signing agency.
//!
//! ```text
//! line ─▶ parse ─▶ Command ─▶ Session ─┬─ query   a node, over RPC
//!                                      ├─ group   a node, as its administrator
//!                                      ├─ read    a contract
//!                                      ├─ send    an account's transaction to a contract
//!                                      └─ contracts, names, sql   users' contracts and tables, through read and send
//! ```

mod accounts;
mod admitted;
mod contracts;
mod group;
mod membership;
mod names;
mod permissions;
mod query;
mod read;
mod send;
mod sql;
#[cfg(test)]
mod tests;
mod trace;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use althing_planner::governance::Names;
use althing_planner::name::{AgencyName, NodeName};
use althing_types::Address;
use althing_types::genesis::Cryptography;
use anyhow::{Context, anyhow};
use serde_json::{Value, json};

use super::account::Account;
use super::answer::{Answer, Reply};
use super::args::ConsoleArgs;
use super::argument::{Argument, texts};
use super::complete::Completions;
use super::error::Refusal;
use super::parse::Command;
use super::table::Action;
use super::{abi, help};
use crate::backend::{Backend, RunningNode};
use crate::status::NamespaceIndex;
pub(crate) use permissions::permit_accounts;

/// The state that the console keeps between commands: the selected node, group and signing account.
pub(super) struct Session {
    index: NamespaceIndex,
    backend: Arc<dyn Backend>,
    /// The node selected with `--node`. If `None`, requests go to any node that runs the group.
    node: Option<NodeName>,
    /// The agency whose governance account signs, if one was selected with `--as` or `loadAccount`.
    agency: Option<AgencyName>,
    /// The account loaded from a key file by `--key` or `loadAccount`. It takes precedence over an agency's account.
    loaded: Option<Arc<Account>>,
    /// Whether a vote may give a committee seat to an account that no manifest names.
    allow_unverified_seat: bool,
    group: u32,
    /// The folder of compiled contracts.
    contracts: PathBuf,
    /// The address of this session's most recent deployment of each contract, by group id and contract name. The
    /// keyword `latest` resolves to it.
    deployed: BTreeMap<(u32, String), Address>,
}

impl Session {
    /// Creates a session from the command-line options. Fails if `--node` does not name a running node, or `--as` does
    /// not name a local agency.
    pub(super) fn new(backend: Arc<dyn Backend>, options: &ConsoleArgs) -> anyhow::Result<Self> {
        let mut session = Self {
            index: backend.inventory()?.index,
            backend,
            node: None,
            agency: None,
            loaded: None,
            allow_unverified_seat: options.allow_unverified_seat,
            group: 1,
            contracts: options.contracts.clone(),
            deployed: BTreeMap::new(),
        };
        if let Some(name) = &options.node {
            session.node = Some(session.running(name)?.name);
        }
        if let Some(name) = &options.agency {
            session.agency = Some(session.own_agency(name)?);
        }
        let declared = |node: RunningNode| node.groups.into_iter().map(|(id, _)| id).min();
        let first = || session.candidates().ok()?.into_iter().filter_map(declared).min();
        session.group = match &options.group {
            Some(wanted) => crate::group_arg::number(wanted, &session.backend.inventory()?)?.get(),
            None => first().unwrap_or(1),
        };
        Ok(session)
    }

    /// Returns the prompt text, such as `[group:1]> `, as in FISCO's console.
    pub(super) fn prompt(&self) -> String {
        format!("[group:{}]> ", self.group)
    }

    /// Returns the tables that map the namespace's Node names to nodeIDs and its Agency names to accounts.
    pub(super) fn names(&self) -> Names<'_> {
        let index = &self.index;
        Names {
            nodes: &index.nodes,
            accounts: &index.accounts,
        }
    }

    /// Executes a command and returns its result. `quit` gives an empty result, and the caller ends the console.
    pub(super) async fn execute(&mut self, command: &Command) -> Result<Reply, Refusal> {
        let arguments = command.arguments.as_slice();
        match command.row.action {
            Action::Query(request) => self.query(request, arguments).await.map(Reply::from),
            Action::Group(method) => self.administer_group(method, arguments).await,
            Action::Send(function) => self.send(command.row.name, function, arguments).await,
            Action::Read(view) => self.read(command.row.name, view, arguments).await.map(Reply::from),
            Action::Contract(action) => self.contract(action, arguments).await,
            Action::Permission(action) => self.permission(action, arguments).await,
            Action::Sql => self.sql(arguments).await.map(Reply::from),
            Action::Trace => self.trace(arguments).await,
            Action::Connections => self.connections().map(Reply::from),
            Action::CryptoType => self.crypto_type().map(Reply::from),
            Action::CurrentAccount => Ok(Answer::Line(json!(self.current_account()?)).into()),
            Action::Accounts => Ok(self.accounts().into()),
            Action::NewAccount => Ok(self.new_account(texts(arguments).first().copied())?),
            Action::LoadAccount => Ok(self.load_account(&texts(arguments).concat())?),
            Action::Switch => self.switch(arguments).await.map(Reply::from),
            Action::Help => {
                let name = match arguments {
                    [Argument::Text(name)] => Some(name.as_str()),
                    _ => None,
                };
                Ok(help::answer(name).into())
            }
            Action::Quit => Ok(Answer::Nothing("").into()),
        }
    }

    /// Finds the running node of this namespace that has the given name or `IP:Port`. The error lists the nodes that
    /// are running.
    fn running(&self, name: &str) -> anyhow::Result<RunningNode> {
        let nodes = self.nodes()?;
        let found = nodes
            .iter()
            .find(|node| node.name.as_str() == name || node.end_point == name);
        found.cloned().with_context(|| {
            let known: Vec<_> = nodes
                .iter()
                .map(|node| format!("{} ({})", node.name, node.end_point))
                .collect();
            let known_or_none = match known.as_slice() {
                [] => format!("none; {}", self.index.remedy),
                known => known.join(", "),
            };
            format!(
                "no node {name:?} runs here{}; those that do: {known_or_none}",
                althing_planner::name::suggestion(name, nodes.iter().map(|it| &it.name))
            )
        })
    }

    /// Lists the running nodes anew, because they can start and stop during a session.
    fn nodes(&self) -> anyhow::Result<Vec<RunningNode>> {
        Ok(self.backend.inventory()?.running)
    }

    fn cryptography(&self) -> anyhow::Result<Cryptography> {
        let edition = self.backend.inventory()?.edition;
        edition.context("no genesis of a group is recorded here")
    }

    fn own_agency(&self, name: &str) -> anyhow::Result<AgencyName> {
        let index = &self.index;
        let found = index.own.iter().find(|agency| agency.as_str() == name);
        found.cloned().with_context(|| {
            let own: Vec<_> = index.own.iter().map(AgencyName::as_str).collect();
            format!(
                "--as {name}: you do not have the voting key of that agency; accepted: {}",
                own.join(", ")
            )
        })
    }

    /// Returns the nodes to send a request to, in order: only the one named by `--node`, or else all running nodes,
    /// beginning with the group's declared members.
    fn candidates(&self) -> anyhow::Result<Vec<RunningNode>> {
        if let Some(name) = &self.node {
            return Ok(vec![self.running(name.as_str())?]);
        }
        let mut nodes = self.nodes()?;
        let index = &self.index;
        if nodes.is_empty() {
            return Err(anyhow!("none of your nodes runs; {}", index.remedy));
        }
        nodes.sort_by_key(|node| !node.groups.iter().any(|(id, _)| *id == self.group));
        Ok(nodes)
    }

    fn connections(&self) -> Result<Answer, Refusal> {
        let nodes = self.nodes()?;
        let lines = nodes.iter().map(|node| format!("{} {}", node.end_point, node.name));
        let value = nodes
            .iter()
            .map(|node| json!({"endPoint": node.end_point, "node": node.name.as_str()}));
        Ok(Answer::Text(lines.collect::<Vec<_>>().join("\n"), value.collect()))
    }

    fn crypto_type(&self) -> Result<Answer, Refusal> {
        let kind = match self.cryptography()? {
            Cryptography::Standard => "ECDSA",
            Cryptography::Sm => "SM",
        };
        let text = format!("ledger crypto type: {kind}\nssl crypto type: {kind}");
        Ok(Answer::Text(text, json!({"ledger": kind, "ssl": kind})))
    }

    async fn switch(&mut self, arguments: &[Argument]) -> Result<Answer, Refusal> {
        let [Argument::Group(group)] = arguments else {
            return Err(anyhow!("switch takes a group").into());
        };
        let before = std::mem::replace(&mut self.group, group.get());
        // Keep the previous group selected if no node runs the new one.
        let response: Result<Value, Refusal> = self.call("getBlockNumber", json!([group])).await;
        if let Err(refusal) = response {
            self.group = before;
            return Err(refusal);
        }
        Ok(Answer::Text(
            format!("switched to group {group}"),
            json!({"group": group}),
        ))
    }

    /// Collects the current candidates for tab completion. A query that fails is ignored.
    pub(super) async fn completions(&self) -> Completions {
        let index = &self.index;
        let connected = self.call("getNodeIDList", json!([self.group])).await;
        let groups = self.call("getGroupList", json!([])).await;
        let nodes = self.nodes().unwrap_or_default();
        let texts = |value: Option<Value>| -> Vec<String> {
            let list = value.as_ref().and_then(Value::as_array).cloned().unwrap_or_default();
            let text = |one: &Value| one.as_str().map_or_else(|| one.to_string(), str::to_owned);
            // These untrusted strings end up on the user's command line, so accept only alphanumeric ones.
            list.iter()
                .map(text)
                .filter(|text| text.bytes().all(|byte| byte.is_ascii_alphanumeric()))
                .collect()
        };
        let own_ids = index.nodes.values().map(ToString::to_string);
        let stored = self.stored_accounts();
        // The node that answered may not run every group.
        let declared = nodes.iter().flat_map(|node| &node.groups).map(|(id, _)| id.to_string());
        let groups: BTreeSet<_> = declared.chain(texts(groups.ok())).collect();
        Completions {
            stored: stored.iter().map(|account| format!("{account:#x}")).collect(),
            contracts: abi::functions_by_contract(&self.contracts),
            nodes: index.nodes.keys().map(ToString::to_string).collect(),
            node_ids: own_ids.chain(texts(connected.ok())).collect(),
            agencies: index.accounts.keys().map(ToString::to_string).collect(),
            accounts: index.accounts.values().map(ToString::to_string).collect(),
            groups: groups.into_iter().collect(),
            end_points: nodes
                .iter()
                .flat_map(|node| [node.name.to_string(), node.end_point.clone()])
                .collect(),
        }
    }
}
