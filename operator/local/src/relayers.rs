//! Runs the relayers of links as processes on this machine. Each has a folder with its keys, its endpoints and a record of its
//! process.

use std::collections::BTreeMap;
use std::path::Path;

use althing_planner::manifest::Manifests;
use althing_planner::name::{GroupName, Namespace};
use althing_planner::plan::NamespacePlan;
use althing_planner::plan::relayer::{Access, FOLDERS, Relayer, URLS_FILE, node_token_file, urls};
use althing_types::config::ADMIN_TOKEN_FILE;

use super::children::Children;
use super::nodes::Runner;
use super::process::ProcessId;
use super::stateless::Stateless;
use super::{LocalError, apply, durable, user_secrets};

/// The file that has a relayer's plan, so that a change of it can be noticed.
const PLAN_FILE: &str = "relayer.json";

impl Runner {
    fn relayer_process(&self, namespace: &Namespace, name: &str) -> Stateless {
        Stateless {
            program: "althing",
            folder: self.layout.relayers(namespace).join(name),
            listens: false,
        }
    }

    /// Returns the reason why each relayer that was started does not run.
    pub(super) fn relayer_problems(
        &self,
        namespace: &Namespace,
    ) -> Result<BTreeMap<(GroupName, u64), String>, LocalError> {
        let problem = |name: String| {
            let (group, peer) = name.split_once('.')?;
            let process = self.relayer_process(namespace, &name);
            let record = process.record().filter(|_| process.live().is_none())?;
            let why = record.failure.unwrap_or_else(|| process.last_words());
            Some(((GroupName::new(group).ok()?, peer.parse().ok()?), why))
        };
        Ok(durable::entries(&self.layout.relayers(namespace))?
            .into_iter()
            .filter_map(problem)
            .collect())
    }

    /// Stops the relayers whose folder's name `goes` selects, and returns the processes that were terminated.
    pub(super) fn stop_relayers(
        &self,
        namespace: &Namespace,
        goes: impl Fn(&str) -> bool,
    ) -> Result<Vec<ProcessId>, LocalError> {
        let mut ended = vec![];
        for name in durable::entries(&self.layout.relayers(namespace))? {
            let process = self.relayer_process(namespace, &name);
            if goes(&name) && process.record().is_some() {
                ended.extend(process.stop(self)?);
                remove_files(&process.folder)?;
            }
        }
        Ok(ended)
    }

    /// Starts, restarts and stops relayers to match the plan. `program` is the SHA-256 digest of their executable, if it is known.
    pub(super) fn run_relayers(
        &self,
        all: &Manifests,
        plan: &NamespacePlan,
        program: Option<&str>,
        children: &mut Children,
    ) -> Result<(), LocalError> {
        let namespace = &plan.namespace;
        let mut wanted = BTreeMap::new();
        for (group, relayers) in &plan.desired.relayers {
            wanted.extend(relayers.iter().map(|(peer, it)| (format!("{group}.{peer}"), it)));
        }
        self.stop_relayers(namespace, |name| !wanted.contains_key(name))?;
        for (name, relayer) in wanted {
            let process = self.relayer_process(namespace, &name);
            let has_changed = self.write_relayer_files(all, namespace, &process.folder, relayer)?;
            process.run(self, has_changed, program, |_| relayer.arguments("."), children)?;
        }
        Ok(())
    }

    /// Writes a relayer's two folders, and returns whether any file has changed.
    fn write_relayer_files(
        &self,
        all: &Manifests,
        namespace: &Namespace,
        home: &Path,
        relayer: &Relayer,
    ) -> Result<bool, LocalError> {
        let described = serde_json::to_vec(relayer).unwrap_or_default();
        let mut has_changed = std::fs::read(home.join(PLAN_FILE)).ok().as_ref() != Some(&described);
        // Credentials for the former endpoints must not be sent to the new ones.
        if has_changed {
            remove_files(home)?;
        }
        for (folder, access) in FOLDERS.map(|name| home.join(name)).iter().zip(&relayer.sides) {
            for (identity, file) in relayer.keys() {
                let key = apply::private_key(&self.layout, namespace, &identity)?;
                has_changed |= user_secrets::update_private_file(&folder.join(file), Some(&key))?;
            }
            match access {
                Access::Secret(secret) => {
                    has_changed |= user_secrets::write_files(home, all, namespace, std::slice::from_ref(secret))?
                }
                Access::Nodes(nodes) => {
                    has_changed |=
                        user_secrets::update_private_file(&folder.join(URLS_FILE), Some(urls(nodes).as_bytes()))?;
                    // Link instead of copying, because a node generates a new token at each start.
                    for (position, (node, _)) in nodes.iter().enumerate() {
                        let token = self.layout.data(namespace, node).join(ADMIN_TOKEN_FILE);
                        durable::link(&folder.join(node_token_file(position)), &token)?;
                    }
                }
            }
        }
        user_secrets::update_private_file(&home.join(PLAN_FILE), Some(&described))?;
        Ok(has_changed)
    }
}

/// Removes a relayer's keys and credentials. Its output is kept.
fn remove_files(home: &Path) -> Result<(), LocalError> {
    for folder in FOLDERS.map(|name| home.join(name)) {
        for name in durable::entries(&folder)? {
            durable::remove(&folder.join(name))?;
        }
    }
    durable::remove(&home.join(PLAN_FILE))
}
