//! The implementation of [`Backend`] for a namespace of this machine.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use althing_cli::backend::{ADMIN_TIMEOUT, AbiFile, Access, Backend, ConfiguredNode, Inventory, Pending, RunningNode};
use althing_cli::doctor::Finding;
use althing_cli::status::{NamespaceStatus, Observation, Platform};
use althing_planner::backup::target::generated_key;
use althing_planner::exchange::bundle_gossip::manifests_of;
use althing_planner::health::status::ObjectRef;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::manifest::status;
use althing_planner::name::{AgencyName, GroupName, NodeName};
use althing_planner::pki::PrivateKey;
use althing_planner::plan::Identity;
use althing_planner::plan::Ports;
use althing_types::backup::{KEY_FILE, SECRET_FOLDER, lock_out_folder};
use althing_types::genesis::Genesis;
use anyhow::{Context, bail};
use futures::future::LocalBoxFuture;
use serde_json::Value;

use crate::namespace::{LocalBackend, read_index};
use crate::rpc::{self, NodeClient};
use crate::{binary, doctor, up};

impl Backend for LocalBackend {
    fn platform(&self) -> Platform {
        Platform::Machine
    }

    fn timeout(&self) -> Duration {
        rpc::TIMEOUT
    }

    fn first_port(&self) -> u16 {
        let offset = self.apply.as_ref().map_or(0, |(settings, _)| settings.port_offset);
        Ports::FIRST.p2p.saturating_add(offset)
    }

    fn source(&self) -> Option<std::path::PathBuf> {
        let recorded = || crate::state::last_source(&self.local, &self.namespace);
        self.source.clone().or_else(recorded)
    }

    fn inventory(&self) -> anyhow::Result<Inventory> {
        let nodes = self.local.processes(&self.namespace)?;
        let mut groups = nodes.iter().flat_map(|node| &node.process.groups);
        let edition = groups.find_map(|group| Some(self.recorded_genesis(&group.name)?.cryptography));
        let running = nodes
            .into_iter()
            .filter(|node| node.pid.is_some())
            .map(|node| node.process);
        let running = running.map(|process| RunningNode {
            name: process.node,
            agency: process.agency,
            end_point: format!("127.0.0.1:{}", process.ports.rpc),
            groups: process.groups.into_iter().map(|it| (it.id.get(), it.name)).collect(),
        });
        let groups = self.local.statuses(&self.namespace)?.into_iter().filter_map(|status| {
            let ObjectRef::Group(name) = status.object else {
                return None;
            };
            let id = self.recorded_genesis(&name)?.group_id;
            Some((name, id))
        });
        Ok(Inventory {
            groups: groups.collect(),
            index: read_index(&self.local, &self.namespace)?,
            edition,
            configured: configured_nodes(&self.local.layout().nodes(&self.namespace))?,
            running: running.collect(),
        })
    }

    fn observe(&self) -> Pending<'_, Observation> {
        Box::pin(self.read_namespace())
    }

    fn examine<'a>(&'a self, observation: &'a Observation, status: &'a NamespaceStatus) -> Pending<'a, Vec<Finding>> {
        Box::pin(async move { doctor::examine(&self.local, observation, status) })
    }

    fn log<'a>(&'a self, node: &'a NodeName) -> Pending<'a, String> {
        Box::pin(async move {
            let layout = self.local.layout();
            Ok(doctor::log::recent(
                &layout.node(&self.namespace, node),
                &layout.output(&self.namespace, node),
            ))
        })
    }

    fn post<'a>(&'a self, node: &'a NodeName, path: &'a str, request: &'a Value, access: Access) -> Pending<'a, Value> {
        Box::pin(async move {
            let mut nodes = self.local.processes(&self.namespace)?.into_iter();
            let found = nodes.find(|it| it.process.node == *node && it.pid.is_some());
            let found = found.with_context(|| format!("Node {node} has stopped; althing up starts it"))?;
            let ports = found.process.ports;
            let client = match access {
                Access::Public => NodeClient::sharing(&self.http, &found),
                Access::Admin => {
                    NodeClient::with_timeout(ports.rpc, ports.metrics, ADMIN_TIMEOUT)?.with_admin_token(&found)
                }
            };
            client.post(path, request).await
        })
    }

    fn run_node<'a>(&'a self, node: &'a NodeName, arguments: &'a [String]) -> Pending<'a, (bool, String)> {
        Box::pin(async move {
            self.local.require_original()?;
            let program = binary::of(self.node_binary.as_deref(), &self.local)?;
            let ended = std::process::Command::new(&program)
                .args(arguments)
                .current_dir(self.local.layout().node(&self.namespace, node))
                .stderr(Stdio::inherit())
                .output()
                .with_context(|| format!("start {}", program.display()))?;
            if ended.status.code().is_none() {
                bail!("the program of {node} was ended: {}", ended.status);
            }
            Ok((
                ended.status.success(),
                String::from_utf8_lossy(&ended.stdout).into_owned(),
            ))
        })
    }

    fn key(&self, identity: Identity) -> Pending<'_, PrivateKey> {
        Box::pin(async move { Ok(self.local.private_key(&self.namespace, &identity)?) })
    }

    fn voting_key(&self, agency: &AgencyName) -> anyhow::Result<Identity> {
        Ok(self.local.voting_key(&self.namespace, agency)?)
    }

    fn secret_text<'a>(&'a self, name: &'a str, key: &'a str) -> Pending<'a, String> {
        Box::pin(async move {
            let all = up::read(&self.source().context("no folder of manifests is recorded")?)?;
            let secret = all.secrets.get(&(self.namespace.clone(), name.to_owned()));
            let bytes = secret.and_then(|it| it.get(key));
            let bytes = bytes.with_context(|| format!("the manifests have no Secret {name} with the key {key}"))?;
            Ok(String::from_utf8_lossy(bytes).into_owned())
        })
    }

    fn genesis<'a>(&'a self, group: &'a GroupName) -> Pending<'a, Genesis> {
        Box::pin(async move {
            let recorded = self.local.genesis(&self.namespace, group)?;
            let recorded = recorded.with_context(|| format!("the genesis of group {group} is not recorded here"))?;
            Ok(recorded.genesis)
        })
    }

    fn abi_files(&self) -> Pending<'_, Vec<AbiFile>> {
        Box::pin(async move { Ok(self.read_abi_files()) })
    }

    fn received<'a>(&'a self, agency: &'a AgencyName) -> Pending<'a, Option<String>> {
        Box::pin(async move {
            let stored = self.local.bundles(&self.namespace)?;
            Ok(stored.get(agency).and_then(|text| manifests_of(text)))
        })
    }

    fn applied(&self) -> Pending<'_, NamespaceManifests> {
        Box::pin(async move {
            let found = up::last_applied(&self.local, &self.namespace)?;
            let mut found = found.unwrap_or_else(|| NamespaceManifests::new(self.namespace.clone()));
            status::attach(&mut found, &self.local.statuses(&self.namespace)?);
            Ok(found)
        })
    }

    fn stored_keys(&self) -> Pending<'_, Vec<(String, althing_planner::health::status::ObjectRef)>> {
        Box::pin(async move {
            let keys = self.local.stored_keys(&self.namespace)?;
            let place = |identity| self.local.layout().key(&self.namespace, identity).display().to_string();
            Ok(keys.iter().map(|identity| (place(identity), identity.into())).collect())
        })
    }

    fn catch_up(&self) -> LocalBoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            match &self.apply {
                Some((settings, _)) => up::catch_up(settings).await,
                None => Ok(()),
            }
        })
    }

    fn patch<'a>(&'a self, object: &'a ObjectRef, patch: &'a Value) -> LocalBoxFuture<'a, anyhow::Result<()>> {
        Box::pin(async move {
            let (settings, timeout) = self.apply.as_ref().context("this command cannot apply manifests")?;
            up::patch(
                settings,
                &self.namespace,
                (object.kind(), object.name()),
                patch,
                *timeout,
            )
            .await
        })
    }

    fn lock_out_of_backup_secret(&self) -> Pending<'_, Option<String>> {
        Box::pin(async move {
            let path = self.local.layout().backup_secret(&self.namespace);
            match std::fs::read_to_string(&path) {
                Ok(text) => Ok(Some(lock_out_folder(&text).to_owned())),
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
                Err(error) => Err(error).with_context(|| format!("read {}", path.display())),
            }
        })
    }

    fn delete_backup_secret(&self) -> LocalBoxFuture<'_, anyhow::Result<()>> {
        Box::pin(async move {
            let path = self.local.layout().backup_secret(&self.namespace);
            match std::fs::remove_file(&path) {
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
                removed => removed.with_context(|| format!("delete {}", path.display())),
            }
        })
    }

    fn discard<'a>(&'a self, objects: &'a [ObjectRef]) -> LocalBoxFuture<'a, anyhow::Result<()>> {
        Box::pin(async move {
            // The objects went when the folder was applied, but a node runs every group whose files it has.
            let ids = objects.iter().filter_map(|object| match object {
                ObjectRef::Group(group) => Some(self.recorded_genesis(group)?.group_id),
                _ => None,
            });
            for id in ids.collect::<Vec<_>>() {
                for node in self.inventory()?.running {
                    let folder = self.local.layout().node(&self.namespace, &node.name);
                    if !folder.join(format!("conf/group.{id}.genesis")).exists() {
                        continue;
                    }
                    for method in ["stopGroup", "removeGroup"] {
                        let request = althing_client::jsonrpc::request(method, [id.get()]);
                        self.post(&node.name, "/", &request, Access::Admin).await?;
                    }
                }
            }
            Ok(())
        })
    }

    fn forget_genesis<'a>(&'a self, group: &'a GroupName) -> LocalBoxFuture<'a, anyhow::Result<()>> {
        Box::pin(async move {
            let path = self.local.layout().genesis(&self.namespace, group);
            std::fs::remove_file(&path).with_context(|| format!("delete {}", path.display()))
        })
    }

    fn apply<'a>(
        &'a self,
        folder: &'a Path,
        _: &'a [Value],
        until_blocks: bool,
    ) -> LocalBoxFuture<'a, anyhow::Result<()>> {
        Box::pin(async move {
            let (settings, timeout) = self.apply.as_ref().context("this command cannot apply manifests")?;
            up::apply(settings, folder, until_blocks, *timeout).await
        })
    }
}

/// Lists the nodes that have a directory in `folder`, sorted by name. Stopped nodes are included.
pub(crate) fn configured_nodes(folder: &Path) -> anyhow::Result<Vec<ConfiguredNode>> {
    if !folder.exists() {
        return Ok(vec![]);
    }
    let entries = std::fs::read_dir(folder).with_context(|| format!("list {}", folder.display()))?;
    let nodes = entries.flatten().filter_map(|entry| {
        let mut files = std::fs::read_dir(entry.path().join("conf"))
            .into_iter()
            .flatten()
            .flatten();
        let has_group = files.any(|it| it.path().extension().is_some_and(|it| it == "genesis"));
        Some(ConfiguredNode {
            name: NodeName::new(entry.file_name().to_str()?).ok()?,
            has_store: entry.path().join("store").exists(),
            has_backups: has_group
                && [SECRET_FOLDER, generated_key().folder]
                    .iter()
                    .any(|it| entry.path().join(it).join(KEY_FILE).exists()),
        })
    });
    let mut nodes: Vec<_> = nodes.collect();
    nodes.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(nodes)
}
