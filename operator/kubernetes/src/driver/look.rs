//! One look at a namespace: observe, plan, write what is missing, look again until nothing is; then say how it stands.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use althing_operator::manifest::NamespaceManifests;
use althing_operator::name::{Namespace, NodeName};
use althing_operator::plan::{
    DisruptionReason, Identity, NamespacePlan, Observed, Placement, ProcessState, Step, Verdict,
};
use althing_operator::status::{ConditionType, ObjectRef, ObjectStatus, Obstacle, Progress, Reason};
use althing_operator::{in_force, plan};
use futures::{StreamExt, stream};
use jiff::Timestamp;
use tracing::{debug, info, warn};

use super::admission::DryRuns;
use super::backoff_key::BackoffKey;
use super::claim::claim;
use super::context::Remembered;
use super::failures::{Failures, told};
use super::rounds::{doors, pace};
use super::written::Written;
use super::{Backoff, Context, endpoints, keys, pods, statuses, votes};
use crate::apply::{Steps, Target, WriteError, object_of};
use crate::ask::Pace;
use crate::child::{Child, ChildKind};
use crate::diff::{self, Apply, LiveChildren, Withheld, Writes};
use crate::lower::{LiveFacts, Lowering, lower};
use crate::metrics::Failure;
use crate::names;
use crate::observe::{Gathered, Seen, gather, live_children, observe, proven_images};
use crate::placement::placement;
use crate::secrets::{Contents, KeyPlace, key_places};
use crate::world::{Kind, Shelf};

/// Rounds of one look: keys, certificates of three levels, records, children; and as many again for what others do meanwhile.
const ROUNDS_MAX: usize = 16;
/// Writes on their way at the same time.
const SIDE_BY_SIDE: usize = 16;
/// When a namespace at rest is looked at again, give or take a fifth, so that many do not come together.
const AT_REST: Duration = Duration::from_secs(600);
/// When to look again at what no watch will tell: a Secret that a person may restore.
const UNWATCHED: Duration = Duration::from_secs(5);
/// When to look again while something waits for what may not come: then it goes on without.
const WAITING: Duration = Duration::from_secs(30);
/// When to look again while a node starts or waits for its turn, a lease is held, or a dry run stands.
const BLOCKED: Duration = Duration::from_secs(5);

/// Everything one round is made from.
pub(super) struct Picture {
    pub(super) shelf: Shelf,
    /// With the manifests in force.
    pub(super) gathered: Gathered,
    pub(super) sight: Sight,
    pub(super) plan: NamespacePlan,
    /// Whether nodes run that nobody has asked since the operator began: the last one wrote down more than is known now.
    pub(super) is_unasked: bool,
    pub(super) now: Timestamp,
}

/// The observed state of the objects that manifests refer to.
pub(super) struct Sight {
    pub(super) contents: Contents,
    pub(super) places: BTreeMap<Identity, KeyPlace>,
    pub(super) observed: Observed,
    live: LiveChildren,
    pub(super) facts: LiveFacts,
    placement: Placement,
}

/// Looks at a namespace once. Returns when to look again if nothing happens before.
pub async fn look(context: &Context, namespace: &str) -> Option<Duration> {
    let name = match Namespace::new(namespace) {
        Ok(name) => name,
        Err(error) => {
            warn!("the manifests of a namespace are passed over: {error}");
            return None;
        }
    };
    if context.world.is_forbidden(namespace) {
        warn!(%namespace, "not reconciled: the operator may not list its objects; install the operator's Role there again");
        context.metrics.failed(Failure::ForbiddenNamespace);
        // The absence of its series fires AlthingNamespaceWithoutOperator.
        context.metrics.forget(namespace);
        return Some(WAITING);
    }
    let Remembered {
        backoff,
        withheld,
        dry_runs,
    } = context.backoffs.take(namespace);
    let mut look = Look {
        context,
        namespace: &name,
        backoff,
        failures: Failures::default(),
        withheld,
        dry_runs,
        written: Written::default(),
    };
    let next = look.run().await;
    let Look {
        backoff,
        withheld,
        dry_runs,
        ..
    } = look;
    context.backoffs.put(
        namespace,
        Remembered {
            backoff,
            withheld,
            dry_runs,
        },
    );
    next
}

pub(super) struct Look<'a> {
    pub(super) context: &'a Context,
    pub(super) namespace: &'a Namespace,
    pub(super) backoff: Backoff,
    pub(super) failures: Failures,
    /// Nodes of which something could not be written, and why: they are not restarted.
    withheld: BTreeMap<NodeName, Withheld>,
    pub(super) dry_runs: DryRuns,
    written: Written,
}

impl Look<'_> {
    async fn run(&mut self) -> Option<Duration> {
        let started = Timestamp::now();
        let mut was_refused = false;
        for _ in 0..ROUNDS_MAX {
            let picture = match self.picture().await {
                Ok(Some(picture)) => picture,
                Ok(None) => return None,
                Err(error) => return Some(self.unseen(&error)),
            };
            // Before the writes, which open a budget for a drain.
            if self.dry_runs.refresh(&self.context.writer, &picture, started).await {
                continue;
            }
            self.failures = Failures::default();
            let Some(children) = self.write(&picture).await else {
                continue;
            };
            let failed = self.failures.withheld(&self.backoff).into_iter();
            let withheld: BTreeMap<_, _> = failed
                .map(|(node, why)| (node.clone(), Withheld::of(&node, why, &children, &picture.sight.live)))
                .collect();
            if withheld != self.withheld {
                // The choice of the next node depends on it.
                self.withheld = withheld;
                continue;
            }
            let refusals = self.dry_runs.refusals();
            // One refused deletion a look, so that statuses are written however many pods a policy protects.
            if !was_refused {
                pods::replace(self, &picture).await;
            }
            if self.dry_runs.refusals() != refusals {
                was_refused = true;
                continue;
            }
            endpoints::report_excess(self, &picture);
            endpoints::label(self, &picture).await;
            votes::cast(self, &picture).await;
            return Some(self.conclude(&picture).await);
        }
        // Somebody undoes what is written, or changes it as fast: let others have a turn.
        warn!(namespace = %self.namespace, "still writing after {ROUNDS_MAX} rounds");
        Some(Duration::from_secs(1))
    }

    /// The API server cannot be read: nothing is planned on half a picture.
    fn unseen(&mut self, error: &WriteError) -> Duration {
        warn!(namespace = %self.namespace, "{error}");
        self.context.metrics.failed(Failure::Namespace(error));
        let now = Timestamp::now();
        self.backoff.failed(BackoffKey::ReadNamespace, "", now, None);
        self.backoff.next(now).unwrap_or(UNWATCHED)
    }

    pub(super) async fn picture(&self) -> Result<Option<Picture>, WriteError> {
        let context = self.context;
        let namespace = self.namespace.as_str();
        let shelf = context.world.shelf(namespace);
        context.secrets.forget(namespace, &shelf);
        if context.is_over_budget(namespace, &shelf).await {
            return Ok(None);
        }
        let mut gathered = gather(self.namespace.clone(), &shelf);
        if gathered.manifests.is_empty() && gathered.unreadable.is_empty() {
            context.forget(namespace);
            context.ceded.lock().remove(namespace);
            return Ok(None);
        }
        if !claim(context, &shelf, &gathered.manifests).await? {
            // A mark without labels is not watched.
            context.queue.push_after(namespace, WAITING);
            return Ok(None);
        }
        let now = Timestamp::now();
        let is_unasked = !context.reports.were_asked(namespace) && !doors(&gathered.manifests, &shelf).is_empty();
        let mut sight = self.sight(&shelf, &gathered.manifests, now).await?;
        let in_force = in_force(&gathered.manifests, &sight.observed, &sight.placement, now);
        if let Cow::Owned(manifests) = &in_force.manifests {
            // Another spec holds than the one that is written: keys, records and places are looked for as it has them.
            sight = self.sight(&shelf, manifests, now).await?;
        }
        let plan = plan(&in_force, &sight.observed, &sight.placement, now);
        if let Cow::Owned(manifests) = in_force.manifests {
            gathered.manifests = manifests;
        }
        Ok(Some(Picture {
            shelf,
            gathered,
            sight,
            plan,
            is_unasked,
            now,
        }))
    }

    /// Observes the objects that these manifests refer to.
    async fn sight(&self, shelf: &Shelf, manifests: &NamespaceManifests, now: Timestamp) -> Result<Sight, WriteError> {
        let context = self.context;
        let namespace = self.namespace.as_str();
        let places = key_places(manifests);
        let contents = context.secrets.read(&context.writer, namespace, shelf, &places).await?;
        let observed = observe(&Seen {
            shelf,
            manifests,
            contents: &contents,
            heard: &context.reports.of(namespace),
            machines: &context.world.machines(),
            withheld: &self.withheld,
            refused: &self.dry_runs.refusals(),
            now,
        });
        let live = live_children(shelf, &contents);
        let mut facts = LiveFacts::of(&live);
        let proven = proven_images(shelf, &facts.images, now);
        facts.images.extend(proven);
        let running = observed.processes.iter();
        let running = running.filter(|(_, found)| found.state != ProcessState::Stopped);
        facts.ports = running
            .map(|(node, found)| (node.clone(), found.process.ports))
            .collect();
        let placement = placement(manifests, &context.settings, &facts);
        Ok(Sight {
            contents,
            places,
            observed,
            live,
            facts,
            placement,
        })
    }

    /// Writes what is missing; returns the wanted children when nothing was written, so that the picture still holds.
    async fn write(&mut self, picture: &Picture) -> Option<Vec<Child>> {
        let live = &picture.sight.live;
        let mut open_budgets = open_budgets(&picture.plan);
        // A template that is about to be written has not been tried yet.
        open_budgets.retain(|node| self.withheld.contains_key(node) || pods::has_wanted_template(picture, node));
        let lowering = Lowering {
            manifests: &picture.gathered.manifests,
            desired: &picture.plan.desired,
            identities: &picture.sight.observed.identities,
            settings: &self.context.settings,
            live: &picture.sight.facts,
            open_budgets: &open_budgets,
        };
        if self.steps(picture, &lowering).await > 0 {
            return None;
        }
        for node in picture.gathered.manifests.nodes.keys() {
            let mut differences = lowering.volume_differences(node);
            differences.extend(lowering.node_port_difference(node));
            self.failures.note(ObjectRef::Node(node.clone()), differences);
        }
        let mut children = lower(&lowering);
        children.retain(|child| !picture.gathered.leaving.contains(&child.owner.object));
        let writes = diff::writes(&children, live);
        let has_written = self.children(picture, writes).await > 0 || keys::settle(self, picture, &lowering).await > 0;
        (!has_written).then_some(children)
    }

    /// Keys, certificates, requests, records.
    async fn steps(&mut self, picture: &Picture, lowering: &Lowering<'_>) -> usize {
        // A step follows from several manifests: a change of any ends its pause.
        let manifests = picture
            .plan
            .statuses
            .iter()
            .filter_map(|status| picture.gathered.manifests.metadata(&status.object));
        let generations = format!("{:?}", manifests.map(|it| it.generation).collect::<Vec<_>>());
        let open = |step: &&Step| {
            BackoffKey::of_step(step).is_none_or(|key| self.backoff.is_open(&key, &generations, picture.now))
        };
        let mut steps: Vec<Step> = picture.plan.steps.iter().filter(open).cloned().collect();
        let is_dated = |step: &Step| matches!(step, Step::IssueCertificate(_));
        if steps.iter().any(is_dated)
            && let Err(error) = self.context.leadership.confirm_clock().await
        {
            let text = format!("no certificate is issued: {error:#}");
            warn!(namespace = %self.namespace, "{text}");
            for step in steps.extract_if(.., |step| is_dated(step)) {
                let held = Progress::Reconciling(Obstacle::new(Reason::DependencyNotReady, text.clone()));
                let told = object_of(&step).map(|object| (object, held));
                if let Some(key) = BackoffKey::of_step(&step) {
                    self.backoff.failed(key, &generations, picture.now, told);
                }
            }
        }
        let carrier = Steps {
            writer: &self.context.writer,
            namespace: self.namespace.as_str(),
            live: &picture.sight.live,
            observed: &picture.sight.observed,
            places: &picture.sight.places,
            lowering,
        };
        let (done, failed) = carrier.carry_out(&steps).await;
        for _ in 0..done {
            self.context.metrics.wrote();
        }
        for failure in failed {
            warn!(namespace = %self.namespace, object = %failure.object, "{}", failure.error);
            self.context.metrics.failed(Failure::Step(&failure.error));
            let told = told(&failure.object, &failure.error);
            if let Some(key) = BackoffKey::of_step(&failure.step) {
                self.backoff.failed(key, &generations, picture.now, told);
            }
        }
        done
    }

    async fn children(&mut self, picture: &Picture, writes: Writes) -> usize {
        for conflict in &writes.conflicts {
            self.failures
                .stalled(&conflict.owner.object, Reason::ApplyRefused, conflict.to_string());
        }
        for taken in &writes.taken {
            self.failures
                .stalled(&taken.owner.object, Reason::NameTaken, taken.to_string());
        }
        for (kind, name, owner) in &writes.leaving {
            self.failures.leaving(owner, *kind, name);
        }
        let (namespace, now) = (self.namespace.as_str(), picture.now);
        let mut written = 0;
        let mut lacking: BTreeSet<ObjectRef> = BTreeSet::new();
        for sort in writes.apply.chunk_by(|one, other| one.child.kind == other.child.kind) {
            let due: Vec<&Apply> = sort
                .iter()
                .filter(|apply| self.is_due(apply, &mut lacking, now))
                .collect();
            let (context, live) = (self.context, &picture.sight.live);
            let writes = due
                .into_iter()
                .map(|apply| async move { (apply, apply_one(context, namespace, apply, live).await) });
            let mut results = stream::iter(writes.collect::<Vec<_>>()).buffer_unordered(SIDE_BY_SIDE);
            while let Some((apply, result)) = results.next().await {
                let (kind, object) = (apply.child.kind, &apply.child.owner.object);
                match result {
                    Ok(()) => {
                        written += 1;
                        context.metrics.wrote();
                        debug!(%namespace, "applied {kind} {}: {}", apply.child.name, what_differed(apply));
                        self.written.note(&apply.child);
                    }
                    Err(error) => {
                        warn!(%namespace, %object, "{error}");
                        context.metrics.failed(Failure::Child(kind, &error));
                        let content = apply.child.body.to_string();
                        self.backoff
                            .failed(BackoffKey::of_child(&apply.child), &content, now, told(object, &error));
                        lacking.insert(object.clone());
                    }
                }
            }
        }
        for delete in &writes.delete {
            let target = Target::of(Kind::Child(delete.kind));
            let deleted =
                self.context
                    .writer
                    .delete(namespace, &target, &delete.name, &delete.uid, &delete.resource_version);
            match deleted.await {
                Ok(()) => {
                    info!(%namespace, "pruned {} {}", delete.kind, delete.name);
                    self.context
                        .world
                        .remove(namespace, Kind::Child(delete.kind), &delete.name, Some(&delete.uid));
                    written += 1;
                }
                Err(error) => self.context.metrics.failed(Failure::Child(delete.kind, &error)),
            }
        }
        if written == 0 {
            let children = writes.apply.iter().map(|apply| BackoffKey::of_child(&apply.child));
            let steps = picture.plan.steps.iter().filter_map(BackoffKey::of_step);
            let acts = picture.plan.acts.iter().map(BackoffKey::of_act);
            let pending: BTreeSet<_> = children.chain(steps).chain(acts).collect();
            self.backoff.retain(|key| pending.contains(key));
        }
        written
    }

    /// Whether a child is written now. A pod is not made from half of what it needs.
    fn is_due(&mut self, apply: &Apply, lacking: &mut BTreeSet<ObjectRef>, now: Timestamp) -> bool {
        let child = &apply.child;
        let object = &child.owner.object;
        if child.kind == ChildKind::StatefulSet && lacking.contains(object) {
            return false;
        }
        if self.written.take(child) {
            let fields = apply.differs.join(", ");
            let text = format!(
                "{} {}: {fields} are changed back by somebody else as soon as they are written",
                child.kind, child.name
            );
            warn!(namespace = %self.namespace, %object, "{text}");
            let progress = Progress::Reconciling(Obstacle::new(Reason::ApplyRefused, text));
            self.backoff.failed(
                BackoffKey::of_child(child),
                &child.body.to_string(),
                now,
                Some((object.clone(), progress)),
            );
            return false;
        }
        if !self
            .backoff
            .is_open(&BackoffKey::of_child(child), &child.body.to_string(), now)
        {
            lacking.insert(object.clone());
            return false;
        }
        true
    }

    /// Writes statuses and events, shows metrics, and says when to look again.
    async fn conclude(&mut self, picture: &Picture) -> Duration {
        let mut plan = picture.plan.clone();
        self.failures.remember(&self.backoff);
        plan.statuses = self
            .failures
            .onto(plan.statuses, &picture.sight.observed.statuses, picture.now);
        self.context.metrics.show(&plan, &picture.sight.observed);
        for unreadable in &picture.gathered.unreadable {
            let (kind, name, why) = (unreadable.kind, &unreadable.name, &unreadable.why);
            warn!(namespace = %self.namespace, "{kind:?} {name} cannot be read and is passed over: {why}");
            self.context.metrics.failed(Failure::UnreadableManifest(kind));
        }
        if !picture.is_unasked {
            statuses::write(self, picture, &plan.statuses).await;
        }
        let pace = pace(picture);
        self.context.reports.set_pace(self.namespace.as_str(), pace);
        let mut next = AT_REST.mul_f64(0.8 + 0.4 * spread(self.namespace.as_str()));
        let stalled_by_key = plan.statuses.iter().any(|status| {
            let stalled = status.condition(ConditionType::Stalled);
            stalled.is_some_and(|condition| matches!(condition.reason, Reason::KeyMissing | Reason::KeyUnreadable))
        });
        // A pair that a person brought is not watched, and may be missing or wrong in many ways.
        let awaits_pair = plan.statuses.iter().any(|status| {
            let mut brought = picture.sight.places.iter().filter(|(_, place)| place.is_brought);
            !status.is(ConditionType::Ready) && brought.any(|(identity, _)| names::owner_of(identity) == status.object)
        });
        if stalled_by_key || awaits_pair {
            next = next.min(UNWATCHED);
        }
        if !plan.disruptions.is_empty() || pace != Pace::AtRest || !self.dry_runs.is_empty() {
            next = next.min(BLOCKED);
        }
        let is_waiting = |status: &ObjectStatus| status.is(ConditionType::Reconciling);
        if plan.statuses.iter().any(is_waiting) {
            next = next.min(WAITING);
        }
        match self.backoff.next(picture.now) {
            Some(pause) => next.min(pause.max(Duration::from_millis(100))),
            None => next,
        }
    }
}

async fn apply_one(context: &Context, namespace: &str, apply: &Apply, live: &LiveChildren) -> Result<(), WriteError> {
    let child = &apply.child;
    if let Some(removal) = &apply.removal {
        let target = Target::of(Kind::from(child.kind));
        context.writer.merge(namespace, &target, &child.name, removal).await?;
    }
    let known = live.get(&(child.kind, child.name.clone()));
    context.writer.child(namespace, child, known).await
}

fn what_differed(apply: &Apply) -> String {
    match apply.differs.as_slice() {
        [] => "it was missing".to_owned(),
        fields => fields.join(", "),
    }
}

/// The nodes whose eviction is allowed now.
fn open_budgets(plan: &NamespacePlan) -> BTreeSet<NodeName> {
    let allowed = plan.disruptions.iter().filter(|disruption| {
        disruption.reason == DisruptionReason::MachineDrained && disruption.verdict == Verdict::Allowed
    });
    allowed.map(|disruption| disruption.node.clone()).collect()
}

/// A number in [0, 1) that is always the same for a namespace.
fn spread(namespace: &str) -> f64 {
    let digest = alloy_primitives::keccak256(namespace);
    f64::from(digest.first().copied().unwrap_or_default()) / 256.0
}
