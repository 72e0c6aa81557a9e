//! `make year`: a year of a consortium in minutes. Besides the faults of machines, people make mistakes in manifests,
//! the API server refuses writes, the operator dies, and the cluster's store is restored.

use std::time::Duration;

use althing_e2e::SeededRng;
use althing_e2e::cluster::{Case, Cluster};
use althing_e2e::mistakes::Catalogue;
use althing_e2e::operator::{Ledger, Object, Options, Watchdog, pods, uid};
use anyhow::{Context, ensure};
use serde_json::json;

use super::super::consortium::CONVERGENCE;
use super::super::mistakes::world::{World, is_calm};
use super::super::outages::{MACHINES, RIGHTS};
use super::machines::{MachineFault, OUTAGE_MILLISECONDS};
use super::{Run, Scenario};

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
    Machine(MachineFault),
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
    Event::Machine(MachineFault::PowerCut),
    Event::Machine(MachineFault::LinksCut),
    Event::Machine(MachineFault::Drain),
    Event::OperatorKilled,
    Event::WritesRefused,
    Event::StorePutBack,
];

pub(crate) async fn a_random_year_loses_no_transaction_and_stops_no_group(case: Case) -> anyhow::Result<()> {
    let run = Run::from_environment(&case)?;
    case.on_machines(MACHINES, async |case| {
        case.apply(&RIGHTS.replace("NAMESPACE", case.namespace())).await?;
        let options = Options {
            environment: vec![("ALTHING_WATCH_MACHINES".to_owned(), "true".to_owned())],
            ..Options::default()
        };
        let cluster = case.target().cluster().context("a cluster")?.clone();
        let mut year = Year {
            world: World::under(&case, options, None).await?,
            cluster,
            catalogue: Catalogue::read()?,
        };
        let ledger = Ledger::new(&case, 1, &["node-0", "node-1", "node-2", "node-3"]);
        let watchdog = Watchdog::start(&ledger).await?;
        if let Err(error) = run.endure(&mut year).await {
            return Err(error.context(year.world.told().await?));
        }
        let watched = watchdog.finish(PAUSE).await?;
        eprintln!(
            "    {} transactions, longest pause {:?}",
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
    catalogue: Catalogue,
}

impl Scenario for Year {
    type Event = Event;

    fn events(&self, _progress: f64) -> Vec<Event> {
        EVENTS.to_vec()
    }

    async fn happens(&mut self, event: Event, day: u64, random: &mut SeededRng) -> anyhow::Result<()> {
        match event {
            Event::Mistake => self.mistake(day, random).await?,
            Event::Machine(fault) => fault.strike(&self.world.case, random).await?,
            Event::OperatorKilled => self.world.kill_operator().await?,
            Event::WritesRefused => self.refuse_writes(day, random).await?,
            Event::StorePutBack => self.put_store_back().await?,
        }
        self.world.is_well().await.map(drop)
    }
}

impl Year {
    /// Makes a mistake and takes it back, unless it lasts.
    async fn mistake(&mut self, day: u64, random: &mut SeededRng) -> anyhow::Result<()> {
        let before = self.world.manifests.clone();
        let change = self.catalogue.draw(random, day);
        eprintln!("    {day}: {change}");
        let refused = self.world.turn_into(&change.of(&before)?).await?;
        let is_well = refused.is_empty() && is_calm(&self.world.settles().await?);
        if !is_well || !self.catalogue.is_lasting(&change) {
            self.world.turn_into(&before).await?;
        }
        Ok(())
    }

    /// An admission policy refuses every write of a StatefulSet while a restart is due: the pod stays until the policy is gone.
    async fn refuse_writes(&mut self, day: u64, random: &mut SeededRng) -> anyhow::Result<()> {
        let case = self.world.case.clone();
        let node = format!("node-{}", random.index(4));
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
        tokio::time::sleep(random.milliseconds(OUTAGE_MILLISECONDS)).await;
        ensure!(
            pods(&case).await?.get(&node).map(uid) == before,
            "{node} was taken away"
        );
        case.kubectl(&["delete", "validatingadmissionpolicybinding/freeze"])
            .await
            .map(drop)
    }

    /// Something is changed after the backup and forgotten with it; then the manifests are applied again.
    async fn put_store_back(&mut self) -> anyhow::Result<()> {
        let copy = self.cluster.copy_store().await?;
        let louder = json!({"spec": {"settings": {"log.level": "debug"}}});
        self.world.case.patch("ledgernode/node-4", &louder).await?;
        self.world.case.delete("service/node-3").await?;
        self.world.settles().await?;
        self.cluster.put_store_back(copy.path()).await?;
        self.world.operator.restart_after_exit().await?;
        self.world.apply_again().await
    }
}
