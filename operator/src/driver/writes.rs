//! Performs one round of writes: first the plan's steps (keys, certificates and records), then the generated objects,
//! then the metadata of key Secrets. The round ends after the first of these stages that writes anything. The `round`
//! module decides which generated objects are due.

use std::collections::BTreeSet;

use althing_planner::health::status::{NotReadyCause, ObjectRef, Progress, Reason};
use althing_planner::plan::Step;
use futures::{StreamExt, stream};
use tracing::{debug, info, warn};

use super::backoff_key::BackoffKey;
use super::context::Context;
use super::failures::failure_status;
use super::round::{Round, Turn, batches, open_budgets};
use super::snapshot::NamespaceSnapshot;
use super::state::Reconciliation;
use super::{history, keys};
use crate::apply::{CONCURRENCY, StepExecutor, Target, WriteError, object_of};
use crate::cache::Kind;
use crate::child::Child;
use crate::diff::{self, Apply, Delete, Deviation, Effect, LiveChildren, Writes};
use crate::lower::{LoweringContext, lower, pod_identity};
use crate::metrics::Failure;

impl Reconciliation<'_> {
    /// Performs the next writes that the plan in `snapshot` requires. Returns `None` if anything was written, in which
    /// case the caller must take a new snapshot and plan again. Otherwise returns the desired Kubernetes objects.
    pub(super) async fn write(&mut self, snapshot: &NamespaceSnapshot) -> Result<Option<Vec<Child>>, WriteError> {
        if history::mark_copy(self.context, self.namespace.as_str(), snapshot).await? {
            return Ok(None);
        }
        let live = &snapshot.state.live;
        let open_budgets = open_budgets(snapshot, &self.incomplete);
        let lowering = LoweringContext {
            manifests: &snapshot.cached.manifests,
            desired: &snapshot.plan.desired,
            identities: &snapshot.state.observed.keys.identities,
            settings: &self.context.settings,
            live: &snapshot.state.live_values,
            open_budgets: &open_budgets,
        };
        if self.write_steps(snapshot, &lowering).await > 0 {
            return Ok(None);
        }
        for node in snapshot.cached.manifests.nodes.keys() {
            let mut differences = lowering.volume_differences(node);
            differences.extend(lowering.node_port_difference(node));
            self.failures.note(ObjectRef::Node(node.clone()), differences);
        }
        let mut children = lower(&lowering, &snapshot.objects);
        self.context
            .withdraw_refusal(self.namespace.as_str(), &snapshot.objects)
            .await;
        children.retain(|child| !snapshot.cached.terminating.contains(&child.owner.object));
        let mut writes = diff::writes(&children, live);
        writes.stop_agents(lowering.manifests, &lowering.desired.agents, live);
        // The ServiceAccount is written in this round, and its UID is known in the next.
        writes.apply.retain(|it| !pod_identity::awaits_account(&it.child));
        self.admitted.excuse(&mut writes, &children, live);
        let has_written = self.write_children(snapshot, writes).await > 0
            || keys::patch_metadata(self, snapshot, &lowering).await > 0;
        Ok((!has_written).then_some(children))
    }

    /// Runs the plan's steps that create keys, certificates, signing requests, and the ConfigMaps with signed public
    /// data or a genesis. Steps in back-off are skipped. Returns the number of successful steps.
    async fn write_steps(&mut self, snapshot: &NamespaceSnapshot, lowering: &LoweringContext<'_>) -> usize {
        // Prune the back-off entries in every round, because constant changes can keep a reconciliation from reaching its end.
        let transactions = snapshot.plan.transactions.iter().map(BackoffKey::of_transaction);
        let pending: BTreeSet<_> = snapshot
            .plan
            .steps
            .iter()
            .filter_map(BackoffKey::of_step)
            .chain(transactions)
            .collect();
        self.backoff.retain(|key| key.is_child() || pending.contains(key));
        // A step depends on several manifests, so a change to any manifest ends its back-off. So does one of a signer.
        let manifests = snapshot
            .plan
            .statuses
            .iter()
            .filter_map(|status| snapshot.cached.manifests.metadata(&status.object));
        let generations: Vec<_> = manifests.map(|it| it.generation).collect();
        let generations = format!("{generations:?} {:?}", snapshot.state.observed.services.signers);
        let is_due = |step: &&Step| {
            BackoffKey::of_step(step).is_none_or(|key| self.backoff.is_due(&key, &generations, snapshot.now))
        };
        let mut steps: Vec<Step> = snapshot.plan.steps.iter().filter(is_due).cloned().collect();
        let is_dated = |step: &Step| matches!(step, Step::IssueCertificate(_));
        if steps.iter().any(is_dated)
            && let Err(error) = self.context.leadership.confirm_clock().await
        {
            let text = format!("no certificate is issued: {error:#}");
            warn!(namespace = %self.namespace, "{text}");
            for step in steps.extract_if(.., |step| is_dated(step)) {
                let held = Progress::Reconciling(NotReadyCause::new(Reason::DependencyNotReady, text.clone()));
                let status = object_of(&step).map(|object| (object, held));
                if let Some(key) = BackoffKey::of_step(&step) {
                    self.backoff.record_failure(key, &generations, snapshot.now, status);
                }
            }
        }
        let executor = StepExecutor {
            writer: &self.context.writer,
            namespace: self.namespace.as_str(),
            live: &snapshot.state.live,
            observed: &snapshot.state.observed,
            locations: &snapshot.state.locations,
            lowering,
        };
        let (done, failed) = executor.execute_all(&steps).await;
        for _ in 0..done {
            self.context.metrics.count_write();
        }
        for failure in failed {
            warn!(namespace = %self.namespace, object = %failure.object, "{}", failure.error);
            self.context.metrics.count_failure(Failure::Step(&failure.error));
            let status = failure_status(&failure.object, &failure.error);
            if let Some(key) = BackoffKey::of_step(&failure.step) {
                self.backoff.record_failure(key, &generations, snapshot.now, status);
            }
        }
        done
    }

    async fn write_children(&mut self, snapshot: &NamespaceSnapshot, mut writes: Writes) -> usize {
        for conflict in &writes.conflicts {
            self.failures
                .record_stall(&conflict.owner.object, Reason::ApplyRefused, conflict.to_string());
        }
        for taken in &writes.taken {
            self.failures
                .record_stall(&taken.owner.object, Reason::NameTaken, taken.to_string());
        }
        for (kind, name, owner) in &writes.terminating {
            self.failures.record_terminating(owner, *kind, name);
        }
        let namespace = self.namespace.as_str();
        let mut round = Round::new(&mut self.backoff, &mut self.written, snapshot.now);
        let mut outdated_console = None;
        for batch in batches(&mut writes.apply) {
            let mut due = vec![];
            for apply in batch {
                match round.turn(apply) {
                    Turn::Write => due.push(apply),
                    Turn::Wait => {}
                    Turn::ChangedBack(text) => warn!(%namespace, object = %apply.child.owner.object, "{text}"),
                }
            }
            let context = self.context;
            let live = &snapshot.state.live;
            let writes = due
                .into_iter()
                .map(|apply| async move { (apply, apply_one(context, namespace, apply, live).await) });
            let mut results = stream::iter(writes.collect::<Vec<_>>()).buffer_unordered(CONCURRENCY);
            while let Some((apply, result)) = results.next().await {
                let kind = apply.child.kind;
                let object = &apply.child.owner.object;
                match result {
                    Ok(effect) => {
                        context.metrics.count_write();
                        debug!(%namespace, "applied {kind} {}: {}", apply.child.name, describe_difference(apply));
                        round.record_write(&apply.child);
                        match effect {
                            Effect::AsWritten => {}
                            Effect::Unclear => round.allow_repeat(&apply.child),
                            Effect::Admitted(deviation) => {
                                info!(%namespace, "an admission controller modifies {kind} {}; the operator accepts the modification", apply.child.name);
                                self.admitted.insert(&apply.child, deviation);
                            }
                        }
                    }
                    Err(error) => {
                        warn!(%namespace, %object, "{error}");
                        context.metrics.count_failure(Failure::Child(kind, &error));
                        round.record_failure(&apply.child, &error);
                        // A console that cannot get its new grants must not go on with the old ones.
                        if apply.changes_console()
                            && matches!(error, WriteError::Refused { .. } | WriteError::Forbidden { .. })
                        {
                            outdated_console = live.get(&(kind, apply.child.name.clone())).map(Delete::of);
                        }
                    }
                }
            }
        }
        let mut written = round.write_count();
        for delete in writes.delete.iter().chain(&outdated_console) {
            let target = Target::of(Kind::Child(delete.kind));
            let deleted =
                self.context
                    .writer
                    .delete(namespace, &target, &delete.name, &delete.uid, &delete.resource_version);
            match deleted.await {
                Ok(()) => {
                    info!(%namespace, "pruned {} {}", delete.kind, delete.name);
                    self.context
                        .cache
                        .remove(namespace, Kind::Child(delete.kind), &delete.name, Some(&delete.uid));
                    written += 1;
                }
                Err(error) => self.context.metrics.count_failure(Failure::Child(delete.kind, &error)),
            }
        }
        let pending: BTreeSet<_> = writes
            .apply
            .iter()
            .map(|apply| BackoffKey::of_child(&apply.child))
            .collect();
        self.backoff.retain(|key| !key.is_child() || pending.contains(key));
        written
    }
}

async fn apply_one(
    context: &Context,
    namespace: &str,
    apply: &Apply,
    live: &LiveChildren,
) -> Result<Effect, WriteError> {
    let child = &apply.child;
    let mut results = vec![];
    if let Some(removal) = &apply.removal {
        let target = Target::of(Kind::from(child.kind));
        let stored = context
            .writer
            .merge_as_stored(namespace, &target, &child.name, removal)
            .await?;
        results.push(Deviation::of(child, &stored));
    }
    let known = live.get(&(child.kind, child.name.clone()));
    let stored = context.writer.child_as_stored(namespace, child, known).await?;
    results.push(Deviation::of(child, &stored));
    Ok(Effect::of(child, known, &results))
}

fn describe_difference(apply: &Apply) -> String {
    match apply.differs.as_slice() {
        [] => "it was missing".to_owned(),
        fields => fields.join(", "),
    }
}
