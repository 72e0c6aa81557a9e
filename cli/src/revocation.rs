//! The steps that `token revoke` and `lock-out` share: editing an Agency's manifest, applying it, and waiting until every
//! running node has confirmed the result.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use althing_crds::v1alpha1::{AccessRecord, AgencySpec};
use althing_planner::health::status::{ConditionStatus, ConditionType, ObjectRef};
use althing_planner::kinds::agency::clients::unconfirmed_nodes;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{AgencyName, NodeName};
use anyhow::{Context, bail, ensure};
use clap::Args;
use serde_json::Value;

use crate::backend::Backend;
use crate::founding::Common;
use crate::founding::folder::Folder;
use crate::status::{Observation, Unreachable};
use crate::terminal::progress::Progress;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The time after which the nodes that have not confirmed are told again to look at their files.
const REFRESH_INTERVAL: Duration = Duration::from_secs(3);

/// The manifest of a local Agency, in the user's folder.
pub(crate) struct AgencyManifest {
    pub(crate) name: AgencyName,
    /// The spec as the folder has it.
    pub(crate) spec: AgencySpec,
    /// The annotations as the folder has them.
    pub(crate) annotations: BTreeMap<String, String>,
    dir: PathBuf,
    folder: Folder,
    applies: bool,
}

impl AgencyManifest {
    /// Reads the Agency that `--as` names, or the only local one. `applied` has the objects of the namespace.
    pub(crate) fn load<F: Args>(
        backend: &dyn Backend,
        applied: &NamespaceManifests,
        common: &Common<F>,
        wanted: Option<&str>,
    ) -> anyhow::Result<Self> {
        let dir = common.folder(backend.source());
        let folder = Folder::load(&dir, applied.namespace.clone())?;
        let mut manifests = folder.agencies()?;
        ensure!(
            !manifests.agencies.is_empty(),
            "{} has no Agency; give -f the folder that has your manifests",
            dir.display()
        );
        let name = AgencyName::new(own_agency(&manifests, wanted)?)?;
        let agency = manifests.agencies.remove(&name).context("the Agency has disappeared")?;
        Ok(Self {
            spec: agency.spec,
            annotations: agency.metadata.annotations.unwrap_or_default(),
            name,
            dir,
            folder,
            applies: !common.no_apply,
        })
    }

    /// Sets the `fields`, each given by its path, and applies them unless `--no-apply` was given. The folder may be
    /// out of date, so none of its other fields are applied. Returns the files that have changed.
    pub(crate) async fn change(
        &mut self,
        backend: &dyn Backend,
        fields: &[(&[&str], Value)],
    ) -> anyhow::Result<Vec<PathBuf>> {
        let agency = ObjectRef::Agency(self.name.clone());
        self.change_object(backend, &agency, fields).await
    }

    /// Returns another manifest of the folder.
    pub(crate) fn object(&self, object: &ObjectRef) -> anyhow::Result<Value> {
        self.folder.get(object.kind(), object.name())
    }

    /// Returns the path of the file that has `object`.
    pub(crate) fn path_of(&self, object: &ObjectRef) -> anyhow::Result<PathBuf> {
        Ok(self.dir.join(self.folder.file_of(object.kind(), object.name())?))
    }

    /// Does the same as [`Self::change`] to any `object` of the folder.
    pub(crate) async fn change_object(
        &mut self,
        backend: &dyn Backend,
        object: &ObjectRef,
        fields: &[(&[&str], Value)],
    ) -> anyhow::Result<Vec<PathBuf>> {
        let mut edited = self.folder.clone();
        let mut patch = Value::Null;
        for (path, value) in fields {
            edited.set((object.kind(), object.name()), path, value.clone())?;
            *path.iter().fold(&mut patch, |parent, key| &mut parent[*key]) = value.clone();
        }
        edited.agencies().context("nothing was changed")?;
        let written = edited.save(&self.folder, &self.dir)?;
        self.folder = edited;
        if self.applies && !fields.is_empty() {
            backend.patch(object, &patch).await?;
        }
        Ok(written)
    }
}

/// Returns the local agency that `--as` names, or the only one.
pub(crate) fn own_agency(manifests: &NamespaceManifests, wanted: Option<&str>) -> anyhow::Result<String> {
    let own = manifests.agencies.iter().filter(|(_, it)| it.spec.external.is_none());
    let own: Vec<&str> = own.map(|(name, _)| name.as_str()).collect();
    match (wanted, own.as_slice()) {
        (_, []) => bail!(
            "namespace {} has no agency of yours, or its folder of manifests has moved",
            manifests.namespace
        ),
        (None, [only]) => Ok((*only).to_owned()),
        (Some(wanted), _) if own.contains(&wanted) => Ok(wanted.to_owned()),
        (None, _) => bail!("give --as with one of your agencies: {}", own.join(", ")),
        (Some(_), _) => bail!("name one of your agencies: {}", own.join(", ")),
    }
}

/// How far a revocation has got.
#[derive(Debug, PartialEq, Eq)]
enum Confirmation {
    /// The operator's record does not have the revocation yet. The text says why, if the Agency reports a problem.
    NotRecorded(Option<String>),
    /// These running nodes have not reported the new access policy, each with the reason.
    Unconfirmed(Vec<(NodeName, String)>),
    /// The operator knows of something else that still accepts a revoked key, as this message says.
    Reported(String),
    /// These nodes, which are all that run, enforce the revocation.
    Confirmed(Vec<NodeName>),
}

fn confirmation(
    observation: &Observation,
    agency: &AgencyName,
    is_recorded: impl Fn(&AccessRecord) -> bool,
) -> Confirmation {
    let object = ObjectRef::Agency(agency.clone());
    let status = observation.statuses.iter().find(|it| it.object == object);
    let ready = status.and_then(|it| it.condition(ConditionType::Ready));
    let problem = ready.filter(|it| it.status == ConditionStatus::False);
    let status = status.filter(|it| it.details.access.as_ref().is_some_and(&is_recorded));
    let Some((status, digest)) = status.and_then(|it| Some((it, it.details.access_digest?))) else {
        return Confirmation::NotRecorded(problem.map(|it| it.message.clone()));
    };
    let own = observation
        .nodes
        .iter()
        .filter(|(_, it)| it.agency.as_ref() == Some(agency));
    let answers = own.filter_map(|(name, _)| Some((name, &observation.answers.get(name)?.report)));
    // A stopped node reads its files when it starts.
    let running: BTreeMap<_, _> = answers
        .filter(|(_, it)| !matches!(it, Err(Unreachable::Stopped(_))))
        .collect();
    let unconfirmed = unconfirmed_nodes(digest, running.iter().map(|(name, it)| (*name, it.as_ref().ok())));
    if !unconfirmed.is_empty() {
        let with_reason = |node: &NodeName| match running[node] {
            Err(unreachable) => (node.clone(), unreachable.message().to_owned()),
            Ok(_) => (node.clone(), "it has not loaded the new file access.json".to_owned()),
        };
        return Confirmation::Unconfirmed(unconfirmed.into_iter().map(with_reason).collect());
    }
    match status.condition(ConditionType::InSync) {
        Some(condition) if condition.status == ConditionStatus::False => {
            Confirmation::Reported(condition.message.clone())
        }
        _ => Confirmation::Confirmed(running.into_keys().cloned().collect()),
    }
}

/// Waits until the agency's record satisfies `is_recorded`, and every running node of the agency enforces that record.
/// Returns those nodes.
///
/// # Errors
///
/// Fails if that takes longer than `timeout`. The error names what is missing.
pub(crate) async fn confirm(
    backend: &dyn Backend,
    agency: &AgencyName,
    timeout: Duration,
    is_recorded: impl Fn(&AccessRecord) -> bool,
) -> anyhow::Result<Vec<NodeName>> {
    let start = Instant::now();
    let mut progress = Progress::new();
    let mut refreshed: Option<Instant> = None;
    let result = loop {
        let missing = match backend
            .observe()
            .await
            .map(|it| confirmation(&it, agency, &is_recorded))
        {
            Ok(Confirmation::Confirmed(nodes)) => break Ok(nodes),
            Ok(Confirmation::NotRecorded(problem)) => {
                let problem = problem.map(|text| format!(" ({text})")).unwrap_or_default();
                format!("the status of Agency {agency} does not show it yet{problem}")
            }
            Ok(Confirmation::Unconfirmed(nodes)) => {
                let reasons: Vec<_> = nodes
                    .iter()
                    .map(|(node, why)| format!("{node} has not confirmed it ({why})"))
                    .collect();
                reasons.join("; ")
            }
            Ok(Confirmation::Reported(message)) => message,
            Err(error) => crate::describe_error(&error),
        };
        if start.elapsed() > timeout {
            break Err(anyhow::anyhow!(
                "{missing}. The revocation is NOT in force everywhere, but stays in the manifest; doctor shows what holds it up, and a node that \
                 cannot confirm it must be stopped"
            ));
        }
        progress.waiting_since(start, &format!("waiting for the revocation: {missing}"));
        if refreshed.is_none_or(|at| at.elapsed() > REFRESH_INTERVAL) {
            backend.refresh_files(agency).await;
            refreshed = Some(Instant::now());
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    };
    progress.finish();
    result
}

/// Describes the nodes that have confirmed a revocation, as a sentence.
pub(crate) fn confirmed_by(nodes: &[NodeName]) -> String {
    if nodes.is_empty() {
        return "No node runs at present.".to_owned();
    }
    let names: Vec<_> = nodes.iter().map(NodeName::as_str).collect();
    format!("Confirmed by every running node: {}.", names.join(", "))
}

/// Returns a line for each changed file, which tells the user to commit it.
pub(crate) fn written_lines(files: &[PathBuf]) -> String {
    files
        .iter()
        .map(|file| format!("Written, for Git: {}\n", file.display()))
        .collect()
}
