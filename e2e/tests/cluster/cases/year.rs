//! A year of a consortium in minutes: mistakes, drains, power cuts, cut wires, refused writes, operators that die and a store that is put back, drawn from
//! a seed. Every acknowledged transaction is on every node in the end.
//!
//! `make year MINUTES=60` runs a whole one, `ALTHING_YEAR_SEED` chooses another.

use std::time::{Duration, Instant};

use althing_e2e::SeededRng;
use althing_e2e::cluster::{Case, Cluster, Machine};
use althing_e2e::mistakes::Catalogue;
use althing_e2e::operator::{Ledger, Object, Options, Watchdog, condition_of, pods, uid};
use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use kube::api::EvictParams;
use serde_json::json;

use super::consortium::CONVERGENCE;
use super::mistakes::number;
use super::mistakes::world::{World, is_calm};
use super::outages::{MACHINES, RIGHTS, change_machine};
use super::rollout::evictions;

pub(super) const MINUTES: &str = "ALTHING_YEAR_MINUTES";
const USUAL: u64 = 2;
const SEED: &str = "ALTHING_YEAR_SEED";
/// The longest that a power cut or a cut wire lasts, in milliseconds.
const CUT: u64 = 15_000;
/// The pause after a refused eviction.
const RETRY: Duration = Duration::from_millis(500);
/// The longest pause of a group: with the store, every pod is put back.
const PAUSE: Duration = Duration::from_secs(110);

/// A policy that admits no change of a StatefulSet.
const FREEZE: &str = "apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: freeze}
spec:
  matchConstraints: {resourceRules: [{apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: [statefulsets]}]}
  validations: [{expression: 'false', message: changes are frozen}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: freeze}
spec: {policyName: freeze, validationActions: [Deny]}
";

/// The events of a year; mistakes are as frequent as all others together.
#[derive(Clone, Copy, Debug)]
enum Event {
    Mistake,
    PowerCut,
    WiresCut,
    Drain,
    OperatorKilled,
    WritesRefused,
    StorePutBack,
}

const EVENTS: [Event; 12] = [
    Event::Mistake,
    Event::Mistake,
    Event::Mistake,
    Event::Mistake,
    Event::Mistake,
    Event::Mistake,
    Event::PowerCut,
    Event::WiresCut,
    Event::Drain,
    Event::OperatorKilled,
    Event::WritesRefused,
    Event::StorePutBack,
];

pub(crate) async fn a_random_year_loses_no_transaction_and_stops_no_group(case: Case) -> anyhow::Result<()> {
    if case.target().cluster().is_none() {
        // Power is cut on machines of our own only.
        return Ok(());
    }
    let minutes = number(MINUTES, USUAL)?;
    let seed = number(SEED, 1)?;
    case.on_machines(MACHINES, async |case| {
        case.apply(&RIGHTS.replace("NAMESPACE", case.namespace())).await?;
        let options = Options {
            environment: vec![("ALTHING_WATCH_MACHINES".to_owned(), "true".to_owned())],
            ..Options::default()
        };
        let cluster = case.target().cluster().context("a cluster")?.clone();
        let mut year = Year {
            world: World::under(&case, options, None).await?,
            machines: cluster.machines()?,
            cluster,
            catalogue: Catalogue::read()?,
            dice: SeededRng::of(seed),
        };
        let ledger = Ledger::new(&case, 1, &["node-0", "node-1", "node-2", "node-3"]);
        let watchdog = Watchdog::start(&ledger).await?;
        let begun = Instant::now();
        let mut day = 0;
        while begun.elapsed() < Duration::from_secs(60 * minutes) {
            let event = EVENTS.get(year.dice.index(EVENTS.len())).context("an event")?;
            let started = Instant::now();
            let happened = year.happens(*event, day).await;
            if let Err(error) = happened {
                let told = year.world.told().await?;
                return Err(error.context(format!("{SEED}={seed}, event {day}: {event:?}\n{told}")));
            }
            eprintln!("    {day}: {event:?}, {} ms", started.elapsed().as_millis());
            day += 1;
        }
        let watched = watchdog.finish(PAUSE).await?;
        eprintln!(
            "    {day} events, {} transactions, longest pause {:?}",
            watched.acknowledged.len(),
            watched.longest_pause
        );
        ensure!(!watched.acknowledged.is_empty(), "nothing was acknowledged");
        Ok(())
    })
    .await
}

struct Year {
    world: World,
    cluster: Cluster,
    machines: Vec<Machine>,
    catalogue: Catalogue,
    dice: SeededRng,
}

impl Year {
    /// Lets something happen, and waits until everything is well again.
    async fn happens(&mut self, event: Event, day: u64) -> anyhow::Result<()> {
        let length = self.dice.milliseconds(CUT);
        let machine = self
            .machines
            .get(self.dice.index(self.machines.len()))
            .context("a machine")?
            .clone();
        match event {
            Event::Mistake => self.mistake(day).await?,
            Event::PowerCut => {
                machine.turn_off().await?;
                tokio::time::sleep(length).await;
                machine.turn_on().await?;
            }
            Event::WiresCut => {
                machine.cut_off().await?;
                tokio::time::sleep(length).await;
                machine.join_again().await?;
            }
            Event::Drain => self.drain(machine.name()).await?,
            Event::OperatorKilled => self.world.kill_operator().await?,
            Event::WritesRefused => self.refuse_writes(day, length).await?,
            Event::StorePutBack => self.put_store_back().await?,
        }
        self.world.is_well().await.map(drop)
    }

    /// Makes a mistake and takes it back, unless it lasts.
    async fn mistake(&mut self, day: u64) -> anyhow::Result<()> {
        let before = self.world.manifests.clone();
        let change = self.catalogue.draw(&mut self.dice, day);
        eprintln!("    {day}: {change}");
        let refused = self.world.turn_into(&change.of(&before)?).await?;
        let is_well = refused.is_empty() && is_calm(&self.world.settles().await?);
        if !is_well || !self.catalogue.is_lasting(&change) {
            self.world.turn_into(&before).await?;
        }
        Ok(())
    }

    /// An admission policy refuses every write of a StatefulSet while a restart is due: the pod stays until the policy is gone.
    async fn refuse_writes(&mut self, day: u64, length: Duration) -> anyhow::Result<()> {
        let case = self.world.case.clone();
        let node = format!("node-{}", self.dice.index(4));
        let set = format!("statefulset/{node}");
        case.apply(FREEZE).await?;
        case.eventually("the policy to be in force", CONVERGENCE, || async {
            let probe = case.kubectl(&["annotate", &set, "probe=1", "--dry-run=server"]).await;
            probe.err().context("a write is admitted")
        })
        .await?;
        let before = pods(&case).await?.get(&node).map(uid);
        let mut wanted = self.world.manifests.clone();
        let spec = wanted
            .get_mut(&("Node".to_owned(), node.clone()))
            .context("its manifest")?;
        spec["resources"]["limits"]["memory"] = json!(format!("{}Mi", 1025 + day));
        // Groups of two that earlier mistakes have left ask for a pause before the restart.
        for ((kind, name), spec) in &mut wanted {
            if kind == "Group" && name.starts_with("new-") {
                spec["local"]["pauseUntil"] = json!("2100-01-01T00:00:00Z");
            }
        }
        self.world.turn_into(&wanted).await?;
        Object::node(&case, &node)
            .wait_for_condition("Reconciling", "ApplyRefused", CONVERGENCE)
            .await?;
        tokio::time::sleep(length).await;
        ensure!(
            pods(&case).await?.get(&node).map(uid) == before,
            "{node} was taken away"
        );
        case.kubectl(&["delete", "validatingadmissionpolicybinding/freeze"])
            .await
            .map(drop)
    }

    /// Closes a machine and evicts the nodes on it, as `kubectl drain` does.
    async fn drain(&self, machine: &str) -> anyhow::Result<()> {
        let case = &self.world.case;
        change_machine(case, machine, &json!({"spec": {"unschedulable": true}})).await?;
        let on_it = |pod: &Pod| pod.spec.as_ref().and_then(|spec| spec.node_name.as_deref()) == Some(machine);
        let mut left: Vec<String> = pods(case)
            .await?
            .into_iter()
            .filter(|(_, pod)| on_it(pod))
            .map(|(node, _)| node)
            .collect();
        let evictions = evictions(case).await?;
        let deadline = Instant::now() + CONVERGENCE;
        // In any order: the operator lets them go one after the other, and says which.
        while let Some(node) = left.pop() {
            // Never cancelled: an eviction that is counted and not carried out closes the budget for two minutes.
            let evicted = evictions.evict(&format!("{node}-0"), &EvictParams::default()).await;
            // The pod of a Node that the last event deleted may have ended meanwhile.
            let is_gone = matches!(&evicted, Err(kube::Error::Api(status)) if status.is_not_found());
            if !is_gone && evicted.is_err() {
                tokio::time::sleep(RETRY).await;
                left.insert(0, node.clone());
                if Instant::now() > deadline {
                    // A node whose group cannot spare it says so; a person then opens the machine again.
                    let found = Object::node(case, &node).get().await?;
                    let told = condition_of(&found, "RestartPending")?["message"].to_string();
                    ensure!(
                        told.contains("the drain of its machine waits"),
                        "{node} is not evicted, and says {told}: {evicted:?}"
                    );
                    break;
                }
            }
        }
        change_machine(case, machine, &json!({"spec": {"unschedulable": null}})).await
    }

    /// Something is changed after the backup and forgotten with it; then the manifests are applied again.
    async fn put_store_back(&mut self) -> anyhow::Result<()> {
        let copy = self.cluster.copy_store().await?;
        let louder = json!({"spec": {"log": {"level": "Debug"}}});
        self.world.case.patch("ledgernode/node-4", &louder).await?;
        self.world.case.delete("service/node-3").await?;
        self.world.settles().await?;
        self.cluster.put_store_back(copy.path()).await?;
        self.world.operator.restart_after_exit().await?;
        self.world.apply_again().await
    }
}
