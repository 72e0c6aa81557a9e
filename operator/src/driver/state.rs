//! The state of one reconciliation, and the code that reads a namespace and computes its plan for each round.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::time::Duration;

use althing_planner::backup::target::declared;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{Namespace, NodeName};
use althing_planner::plan::ProcessState;
use althing_planner::{in_force, plan};
use jiff::Timestamp;

use super::admission::DryRuns;
use super::backoff::Backoff;
use super::claim::claim;
use super::context::{Context, KeyBackupFailure};
use super::failures::Failures;
use super::polling::node_endpoints;
use super::snapshot::{NamespaceSnapshot, ObservedState};
use super::stores;
use super::unreadable::check_readable;
use super::written::WrittenChildren;
use crate::apply::WriteError;
use crate::cache::{Kind, NamespaceObjects};
use crate::diff::{Admitted, IncompleteNode};
use crate::key_backup::contents::saved_keys;
use crate::lower::LiveValues;
use crate::observe::{ObservationInput, agents, collect_manifests, live_children, observe, proven_images};
use crate::placement::placement;
use crate::secrets::{key_locations, replacement_key_locations};

/// The interval for checking whether a namespace is still assigned to another installation of the operator.
const CLAIM_POLL: Duration = Duration::from_secs(30);

/// The state of one reconciliation of a namespace, shared by its rounds of planning and writing.
pub(super) struct Reconciliation<'a> {
    pub(super) context: &'a Context,
    pub(super) namespace: &'a Namespace,
    pub(super) backoff: Backoff,
    pub(super) failures: Failures,
    /// The nodes for which some generated object could not be written. They are not restarted.
    pub(super) incomplete: BTreeMap<NodeName, IncompleteNode>,
    pub(super) dry_runs: DryRuns,
    pub(super) admitted: Admitted,
    pub(super) key_backup: Option<KeyBackupFailure>,
    pub(super) written: WrittenChildren,
}

impl Reconciliation<'_> {
    pub(super) async fn take_snapshot(&self) -> Result<Option<NamespaceSnapshot>, WriteError> {
        let context = self.context;
        let namespace = self.namespace.as_str();
        let objects = context.cache.objects(namespace);
        context.secrets.forget(namespace, &objects);
        check_readable(&objects)?;
        let mut cached = collect_manifests(self.namespace.clone(), &objects);
        if cached.manifests.is_empty() && cached.unreadable.is_empty() {
            context.forget(namespace);
            context.foreign.lock().remove(namespace);
            return Ok(None);
        }
        if !claim(context, &objects, &cached.manifests).await? {
            // A claim without labels is not watched.
            context.queue.push_after(namespace, CLAIM_POLL);
            return Ok(None);
        }
        let now = Timestamp::now();
        let awaits_first_poll =
            !context.reports.was_polled(namespace) && !node_endpoints(&cached.manifests, &objects).is_empty();
        let mut state = self.read_state(&objects, &cached.manifests, now).await?;
        let in_force = in_force(&cached.manifests, &state.observed, &state.placement, now);
        if let Cow::Owned(manifests) = &in_force.manifests {
            // Public data from peers or an earlier accepted spec is in force, and may refer to other keys and records.
            // The old state is dropped first, because each holds a copy of the responses.
            let secret_faults = std::mem::take(&mut state.observed.credentials.secret_faults);
            let account_faults = std::mem::take(&mut state.observed.credentials.account_faults);
            let is_backup_declared = state.observed.keys.saved_keys.is_some();
            drop(state);
            state = self.read_state(&objects, manifests, now).await?;
            // Keep the Secret faults of rejected specs, so that those Secrets are checked again too.
            state.observed.credentials.secret_faults.extend(secret_faults);
            state.observed.credentials.account_faults.extend(account_faults);
            // New keys also wait for a `spec.backup` that is part of a rejected spec.
            if is_backup_declared {
                state.observed.keys.saved_keys.get_or_insert_default();
            }
        }
        let plan = plan(&in_force, &state.observed, &state.placement, now);
        if let Cow::Owned(manifests) = in_force.manifests {
            cached.manifests = manifests;
        }
        Ok(Some(NamespaceSnapshot {
            objects,
            cached,
            state,
            plan,
            awaits_first_poll,
            now,
        }))
    }

    /// Gathers the planner's input for these manifests from the cached objects, the Secrets and the nodes' latest
    /// reports.
    async fn read_state(
        &self,
        objects: &NamespaceObjects,
        manifests: &NamespaceManifests,
        now: Timestamp,
    ) -> Result<ObservedState, WriteError> {
        let context = self.context;
        let namespace = self.namespace.as_str();
        let mut locations = key_locations(manifests);
        let secrets = objects.keys().filter(|(kind, _)| *kind == Kind::Secret);
        locations.extend(replacement_key_locations(
            manifests,
            secrets.map(|(_, name)| name.as_str()),
        ));
        let contents = context
            .secrets
            .read(&context.writer, namespace, objects, &locations)
            .await?;
        let mut observed = observe(&ObservationInput {
            objects,
            manifests,
            contents: &contents,
            poll: &context.reports.of(namespace),
            machines: &context.cache.machines(),
            incomplete: &self.incomplete,
            refused: &self.dry_runs.refusals(),
            now,
        });
        observed.nodes.canary_period = context.settings.canary_period;
        observed.credentials.secret_faults =
            super::user_secrets::secret_faults(&context.writer, objects, manifests).await?;
        observed.credentials.account_faults =
            super::user_secrets::account_faults(&context.writer, objects, manifests).await?;
        observed.credentials.cluster_issuer = context.cluster_issuer.get(&context.writer, manifests).await?;
        observed.services.agents = agents(objects, &context.reports.agents(namespace).unwrap_or_default());
        observed.keys.saved_keys = declared(manifests).map(|_| saved_keys(objects, &locations, &observed));
        let live = live_children(objects, &contents);
        let mut live_values = LiveValues::of(&live);
        let user_accounts = super::user_secrets::account_uids(&context.writer, objects, manifests).await?;
        live_values.accounts.extend(user_accounts);
        live_values.on_volume = stores::on_volume(objects);
        let proven = proven_images(objects, &live_values.images, now);
        live_values.images.extend(proven);
        let running = observed.nodes.processes.iter();
        let running = running.filter(|(_, found)| found.state != ProcessState::Stopped);
        live_values.ports = running
            .map(|(node, found)| (node.clone(), found.process.ports))
            .collect();
        let placement = placement(manifests, &context.settings, &live_values);
        Ok(ObservedState {
            contents,
            locations,
            observed,
            live,
            live_values,
            placement,
        })
    }
}
