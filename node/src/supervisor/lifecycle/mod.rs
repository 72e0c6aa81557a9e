//! Creating, starting, stopping, removing and recovering groups at run time (FISCO BCOS 2.x). The state is stored in files:
//!
//! | state | `group.N.genesis` | `data/groupN/.group_status` |
//! | --- | --- | --- |
//! | inexistent | none, and no ledger either | any |
//! | running | there | none, or `RUNNING` |
//! | stopped | there | `STOPPED` |
//! | deleted | there | `DELETED` |
//!
//! The state is written before a group stops and after it starts, so a node that is killed in between restarts in either the requested
//! or the previous state.

mod record;
mod request;

use std::collections::BTreeMap;
use std::fs;
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};

use althing_replica::folder::LEDGER;
use althing_rpc::backend::{GroupLifecycle, Lifecycle, LifecycleAnswer, LifecycleCode};
use althing_types::config::{GroupConfig, render_group_config};
use althing_types::genesis::{differences, render_genesis};
use althing_types::{Genesis, GroupId, NodeId};
use parking_lot::Mutex;
use serde_json::Value;
use tracing::info;

pub(crate) use self::record::{RequestedState, StateFile};
use crate::group::{Group, wait_closed};
use crate::os::one_line::one_line;
use crate::supervisor::Supervisor;

/// Implements the administrative RPC methods for groups.
#[derive(Debug)]
pub(crate) struct GroupLifecycles {
    supervisor: Arc<Supervisor>,
    /// Stopped groups whose ledger is still in use.
    closing: Mutex<BTreeMap<GroupId, Weak<Group>>>,
}

type Step<T> = Result<T, LifecycleAnswer>;

impl GroupLifecycles {
    pub(crate) fn new(supervisor: Arc<Supervisor>) -> Self {
        Self {
            supervisor,
            closing: Mutex::default(),
        }
    }

    fn state_of(&self, id: GroupId) -> (Lifecycle, Option<String>) {
        let supervisor = &self.supervisor;
        if self.is_closing(id) {
            let why = "it stops once its current block and the requests in progress are finished";
            return (Lifecycle::Stopping, Some(why.to_owned()));
        }
        if let Some(group) = supervisor.groups.get(id) {
            let halted = group.halted().map(|why| format!("it has halted: {why}"));
            return (Lifecycle::Running, halted);
        }
        let has_genesis = supervisor.genesis_file(id).exists();
        let has_ledger = supervisor.data(id).join(LEDGER).exists();
        if !has_genesis && !has_ledger {
            return (Lifecycle::Inexistent, None);
        }
        match supervisor.record(id).read() {
            Err(error) => (Lifecycle::Unknown, Some(error.to_string())),
            Ok(Some(RequestedState::Stopped)) => (Lifecycle::Stopped, None),
            Ok(Some(RequestedState::Deleted)) => (Lifecycle::Deleted, None),
            Ok(None | Some(RequestedState::Running)) if !has_genesis => {
                let why = format!("its ledger exists, but group.{id}.genesis is missing; put the file back");
                (Lifecycle::Unknown, Some(why))
            }
            Ok(None | Some(RequestedState::Running)) => {
                let why = supervisor.groups.failure(id);
                (
                    Lifecycle::Unknown,
                    Some(why.unwrap_or_else(|| "it does not run yet".to_owned())),
                )
            }
        }
    }

    fn is_closing(&self, id: GroupId) -> bool {
        let mut closing = self.closing.lock();
        closing.retain(|_, group| group.strong_count() > 0);
        closing.contains_key(&id)
    }

    /// Succeeds if the group is stopped or has failed to start; otherwise returns the refusal for its state.
    fn require_idle(&self, id: GroupId) -> Step<Lifecycle> {
        let (state, why) = self.state_of(id);
        let refuse = |code, what: &str| {
            let because = why.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
            Err(LifecycleAnswer::new(code, format!("group {id} {what}{because}")))
        };
        match state {
            Lifecycle::Inexistent => Err(unknown(id)),
            Lifecycle::Running => refuse(LifecycleCode::Running, "runs"),
            Lifecycle::Stopping => refuse(LifecycleCode::Stopping, "is being stopped"),
            Lifecycle::Deleted => refuse(LifecycleCode::Deleted, "was removed; recoverGroup brings it back"),
            Lifecycle::Stopped | Lifecycle::Unknown => Ok(state),
        }
    }

    fn write_state(&self, id: GroupId, requested: RequestedState) -> Step<()> {
        let written = self.supervisor.record(id).write(requested);
        written.map_err(|error| internal(format!("group {id}: {error}")))
    }

    fn try_generate(&self, id: GroupId, asked: &Value) -> Step<String> {
        let config = &self.supervisor.config;
        let genesis = request::genesis(config.chain.id, config.chain.cryptography, id, asked);
        let genesis = genesis.and_then(|genesis| request::not_ahead(genesis, crate::os::clock::unix_seconds()));
        let genesis = genesis.map_err(|why| LifecycleAnswer::new(LifecycleCode::Parameters, why.to_string()))?;
        let _guard = self.supervisor.change_lock();
        if self.state_of(id).0 != Lifecycle::Inexistent {
            return Err(self.exists(id, &genesis));
        }
        self.all_connected(&genesis)?;
        let (genesis_file, settings_file) = self.supervisor.files.group_paths(config, id);
        if settings_file.exists() {
            let message = format!("{} is there already; move it away", settings_file.display());
            return Err(LifecycleAnswer::new(LifecycleCode::SettingsExist, message));
        }
        // Written first, so that the file watcher does not start the group when its genesis appears.
        self.write_state(id, RequestedState::Stopped)?;
        let files = [
            (genesis_file, render_genesis(&genesis), LifecycleCode::GenesisExists),
            (
                settings_file,
                render_group_config(&GroupConfig::default()),
                LifecycleCode::SettingsExist,
            ),
        ];
        write_all_new(&files).inspect_err(|_| self.supervisor.record(id).forget())?;
        self.supervisor.groups.deactivate(id, RequestedState::Stopped);
        info!(group = %id, "the files of the group were made; startGroup starts it");
        Ok(format!("group {id} was made; startGroup starts it"))
    }

    /// Builds the response to a request to create a group that already exists. It lists any differences in the genesis.
    fn exists(&self, id: GroupId, asked: &Genesis) -> LifecycleAnswer {
        let supervisor = &self.supervisor;
        let found = match supervisor.groups.get(id) {
            Some(group) => Ok(group.ledger().genesis().clone()),
            None => supervisor.files.group(&supervisor.config, id).map(|read| read.genesis),
        };
        let what = match found {
            Err(error) => format!("and its files cannot be read: {}", one_line(&error.into())),
            Ok(found) => {
                let fields = differences(&found, asked);
                let fields = fields
                    .iter()
                    .map(|one| format!("{} is {}, but the request has {}", one.field, one.left, one.right));
                let fields: Vec<String> = fields.collect();
                match fields.as_slice() {
                    [] => "with the same genesis".to_owned(),
                    fields => format!("with another genesis: {}", fields.join("; ")),
                }
            }
        };
        LifecycleAnswer::new(LifecycleCode::Exists, format!("group {id} is there already, {what}"))
    }

    /// Checks that all other sealers of a new group are connected, as FISCO does.
    fn all_connected(&self, genesis: &Genesis) -> Step<()> {
        let peers = self.supervisor.network.peers();
        let is_here = |node: &&NodeId| **node == self.supervisor.own || peers.iter().any(|peer| peer.node_id == **node);
        let missing = genesis.sealers.as_slice().iter().filter(|node| !is_here(node));
        let missing: Vec<String> = missing.map(NodeId::short).collect();
        if missing.is_empty() {
            return Ok(());
        }
        let message = format!("sealers that are not connected to this node: {}", missing.join(", "));
        Err(LifecycleAnswer::new(LifecycleCode::NotConnected, message))
    }

    fn try_start(&self, id: GroupId) -> Step<String> {
        let _guard = self.supervisor.change_lock();
        self.require_idle(id)?;
        if !self.supervisor.genesis_file(id).exists() {
            let message = format!(
                "{} is not there; put it back",
                self.supervisor.genesis_file(id).display()
            );
            return Err(LifecycleAnswer::new(LifecycleCode::GenesisMissing, message));
        }
        self.supervisor
            .start_one(id)
            .map_err(|error| internal(one_line(&error)))?;
        self.write_state(id, RequestedState::Running)?;
        Ok(self
            .supervisor
            .groups
            .opening()
            .remove(&id)
            .unwrap_or_else(|| format!("group {id} runs")))
    }

    fn try_stop(&self, id: GroupId) -> Step<String> {
        let _guard = self.supervisor.change_lock();
        match self.state_of(id).0 {
            Lifecycle::Running | Lifecycle::Unknown => {}
            Lifecycle::Stopped => {
                let message = format!("group {id} is stopped already");
                return Err(LifecycleAnswer::new(LifecycleCode::Stopped, message));
            }
            _ => drop(self.require_idle(id)?),
        }
        self.write_state(id, RequestedState::Stopped)?;
        let running = self.supervisor.groups.get(id);
        if let Some(group) = &running {
            self.closing.lock().insert(id, Arc::downgrade(group));
        }
        self.supervisor.retire(id, RequestedState::Stopped);
        let is_closed = running.is_none_or(|group| {
            group.stop();
            wait_closed(group)
        });
        Ok(if is_closed {
            format!("group {id} is stopped")
        } else {
            format!("group {id} has stopped sealing; its ledger closes once the requests under way have ended")
        })
    }

    fn try_remove(&self, id: GroupId) -> Step<String> {
        let _guard = self.supervisor.change_lock();
        if self.require_idle(id)? == Lifecycle::Unknown {
            let why = self.state_of(id).1.unwrap_or_default();
            let message = format!("group {id} is not stopped ({why}); stopGroup it first");
            return Err(LifecycleAnswer::new(LifecycleCode::Running, message));
        }
        self.write_state(id, RequestedState::Deleted)?;
        self.supervisor.groups.deactivate(id, RequestedState::Deleted);
        info!(group = %id, "the group was removed; its files and its data are kept");
        Ok(format!(
            "group {id} was removed; its data is kept, recoverGroup brings it back"
        ))
    }

    fn try_recover(&self, id: GroupId) -> Step<String> {
        let _guard = self.supervisor.change_lock();
        match self.state_of(id).0 {
            Lifecycle::Deleted => {}
            Lifecycle::Inexistent => return Err(unknown(id)),
            _ => {
                let message = format!("group {id} was not removed");
                return Err(LifecycleAnswer::new(LifecycleCode::NotDeleted, message));
            }
        }
        self.write_state(id, RequestedState::Stopped)?;
        self.supervisor.groups.deactivate(id, RequestedState::Stopped);
        Ok(format!("group {id} is back and stopped; startGroup starts it"))
    }
}

fn unknown(id: GroupId) -> LifecycleAnswer {
    let message = format!("there is no group {id} on this node");
    LifecycleAnswer::new(LifecycleCode::NotFound, message)
}

fn internal(message: String) -> LifecycleAnswer {
    LifecycleAnswer::new(LifecycleCode::Internal, message)
}

/// Creates several new files, each given as its path, its text and the result code if it already exists. If one fails,
/// removes those already written.
fn write_all_new(files: &[(PathBuf, String, LifecycleCode)]) -> Step<()> {
    for (index, (path, text, exists)) in files.iter().enumerate() {
        write_new(path, text, *exists).inspect_err(|_| {
            for (written, ..) in &files[..index] {
                let _ = fs::remove_file(written);
            }
        })?;
    }
    Ok(())
}

/// Creates a new file atomically. Fails with the result code `exists` if the file already exists.
fn write_new(path: &Path, text: &str, exists: LifecycleCode) -> Step<()> {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let folder = path.parent().unwrap_or_else(|| Path::new("."));
    let new = folder.join(format!(".{name}.new"));
    let write = || {
        let mut file = fs::File::create(&new)?;
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        // Unlike a rename, a hard link never replaces an existing file.
        fs::hard_link(&new, path)?;
        fs::remove_file(&new)?;
        fs::File::open(folder)?.sync_all()
    };
    write().map_err(|error| {
        let _ = fs::remove_file(&new);
        match error.kind() {
            ErrorKind::AlreadyExists => {
                let message = format!("{} is there already; move it away", path.display());
                LifecycleAnswer::new(exists, message)
            }
            _ => internal(format!(
                "{} cannot be written: {error}; if the group files are managed for the node, as on Kubernetes, create the group with a \
                 manifest instead",
                path.display()
            )),
        }
    })
}

fn answer(step: Step<String>) -> LifecycleAnswer {
    step.map_or_else(
        |refused| refused,
        |message| LifecycleAnswer::new(LifecycleCode::Success, message),
    )
}

impl GroupLifecycle for GroupLifecycles {
    fn generate(&self, group: GroupId, asked: &Value) -> LifecycleAnswer {
        answer(self.try_generate(group, asked))
    }

    fn start(&self, group: GroupId) -> LifecycleAnswer {
        answer(self.try_start(group))
    }

    fn stop(&self, group: GroupId) -> LifecycleAnswer {
        answer(self.try_stop(group))
    }

    fn remove(&self, group: GroupId) -> LifecycleAnswer {
        answer(self.try_remove(group))
    }

    fn recover(&self, group: GroupId) -> LifecycleAnswer {
        answer(self.try_recover(group))
    }

    fn status(&self, group: GroupId) -> (Lifecycle, Option<String>) {
        self.state_of(group)
    }
}
