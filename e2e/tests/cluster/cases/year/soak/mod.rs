//! `make soak`: the images of a release, with the features of [`setup`] in use together, under load and random faults.
//!
//! After the random events, the nodes are upgraded to the invented next release of `e2e/next`, still under load.
//! `scripts/release/soak.sh` provides the images and the programs.

mod checks;
mod deals;
mod mill;
mod programs;
mod setup;
mod usage;

use std::collections::BTreeMap;
use std::time::Duration;

use alloy_primitives::{B256, Bytes, TxKind, hex};
use althing_e2e::cluster::Case;
use althing_e2e::load::Load;
use althing_e2e::operator::{Ledger, NodeProcess, is_up, pods, uid};
use althing_e2e::{Account, Rpc, SeededRng};
use althing_servers::S3;
use anyhow::{Context, ensure};
use serde_json::{Value, json};

use super::super::backups::Reader;
use super::super::bridge::ForeignChain;
use super::super::consortium::{self, delete_kept, whole};
use super::super::outages::MACHINES;
use super::super::stores::Store;
use super::super::votes::agreed;
use super::machines::MachineFault;
use super::{Run, Scenario};
use deals::Deals;
use mill::{Mill, MillFault};
use programs::Programs;
use setup::{NODES, OPERATOR_NAMESPACE};
use usage::{Usage, without_crash};

/// The longest time from the end of a fault until the consortium is healthy. A kubelet waits up to five minutes before it
/// restarts a container that has ended several times.
const RECOVERY: Duration = Duration::from_secs(420);
/// The longest time for a rolling upgrade, with its canary period.
const UPGRADE: Duration = Duration::from_secs(900);
/// The longest time to copy all blocks of the run, from peers or from a backup.
const BACKFILL: Duration = Duration::from_secs(900);
/// The number of accounts that each send one transaction after the other.
const SENDERS: usize = 32;
/// Creates a contract with one storage slot, so that the state grows with every transaction.
const CREATION: [u8; 5] = hex!("6001600155");
/// The time between two transfers over the bridge.
const TRANSFER_INTERVAL: Duration = Duration::from_secs(20);
const TRANSFER_COMMANDS: [&str; 2] = ["deposit 2", "withdraw 1"];
const NEXT_IMAGE: &str = "localhost/althing/node:next";
/// The line with which a node of that release reports its first start in protocol version 2.
const MIGRATED: &str = "the ledger is migrated to format 2";
const GROUP: &str = "ledgergroup/group-1";
/// The share of the run in which `bank-0`, its signers and the operator may be killed. They run undisturbed afterwards,
/// so that a leak has time to show.
const EARLY: f64 = 0.15;

#[derive(Clone, Copy, Debug)]
enum Event {
    Machine(MachineFault),
    Mill(MillFault),
    ProcessKilled(&'static str),
    PodDeleted(&'static str),
    DiskWiped(&'static str),
    /// The importer's observer leaves the group and joins it again.
    ObserverRejoins,
    /// The importer's two nodes exchange their roles, in two proposals. The first also changes a setting.
    SealerReplaced,
    SignersKilled,
    OperatorKilled,
}

pub(crate) async fn release_survives_load_and_faults_with_all_features(case: Case) -> anyhow::Result<()> {
    let run = Run::from_environment(&case)?;
    case.on_machines(MACHINES, async |case| {
        let result = Box::pin(soak(&case, run)).await;
        if result.is_err() {
            let doctor = Reader::of(&case)?
                .types("kubectl althing doctor -n trade || true")
                .await;
            eprintln!("{}\n{}", case.within(OPERATOR_NAMESPACE).evidence().await, doctor?);
        }
        result
    })
    .await
}

async fn soak(case: &Case, run: Run) -> anyhow::Result<()> {
    let host = case
        .target()
        .cluster()
        .context("a cluster")?
        .network()
        .gateway()
        .to_string();
    let s3 = S3::start(&host)?;
    let store = Store::start(case)?.context("a database server")?;
    let foreign = ForeignChain::start(case, &host).await?;
    let reader = Reader::of(case)?;
    setup::install_operator(case).await?;
    let objects = setup::apply_manifests(case, &reader, &store, &format!("http://{host}:{}", s3.port())).await?;
    whole(case, RECOVERY).await?;
    foreign.deploy(["bank", "carrier"]).await?;
    foreign.transfer().await?;
    let mill = Mill::admit(case, &host, &objects).await.context("admit the mill")?;
    let result = Box::pin(endure(case, run, &reader, &foreign, &mill)).await;
    if result.is_err() {
        eprintln!("{}", mill.evidence().await);
    }
    result
}

async fn endure(case: &Case, run: Run, reader: &Reader, foreign: &ForeignChain<'_>, mill: &Mill) -> anyhow::Result<()> {
    let admitted = agreed(case).await?;
    ensure!(admitted["sealers"].as_array().map(Vec::len) == Some(5), "{admitted}");
    let ledger = setup::ledger(case, reader).await?;
    let anonymous = Ledger::new(case, 1, &NODES).rpc(NODES[0]).await?.height().await;
    ensure!(anonymous.is_err(), "a client without a token can read the group");
    let mut deals = Deals::set_up(case, &ledger).await.context("link a second group")?;
    let payments = deals.payments.clone();

    let mut senders = vec![];
    for number in 0..SENDERS {
        senders.push(ledger.account(&format!("sender {number}")).await?);
    }
    let mill_client = mill.client().await?;
    let mut named_clients = clients_of(&ledger).await?;
    named_clients.push((mill::NODE.to_owned(), mill_client.clone()));
    let clients: Vec<Rpc> = named_clients.iter().map(|(_, rpc)| rpc.clone()).collect();
    let load = Load::start_with(senders.clone(), &clients, create_contract, 2 * RECOVERY);
    let mut programs = Programs::new(ledger.account("a programmer").await?, run.seed);
    let group = case.get(GROUP).await?.context("the group")?;
    let mut scenario = Soak {
        case,
        ledger: &ledger,
        payments: &payments,
        mill,
        mill_client: &mill_client,
        load: &load,
        admission: group["spec"]["agreed"]["proposals"][0].clone(),
        roles: BTreeMap::from([("importer-1", ("Observer", 1))]),
        replacements: 0,
        importer: ["importer-0", "importer-1"],
    };
    let mut usage = Usage::default();
    let namespaces = [case.clone(), case.within(OPERATOR_NAMESPACE)];
    let disturb = async {
        let endured = tokio::select! {
            endured = run.endure(&mut scenario) => endured,
            crash = usage.record_until_crash(&namespaces) => Err(crash),
        };
        usage.print();
        endured?;
        let is_level = usage.levels_off();
        without_crash(&namespaces, scenario.upgrade())
            .await
            .context("the upgrade")?;
        anyhow::Ok(is_level)
    };
    let mut transfers = Transfers::default();
    // Growing memory fails the test only at its end, so that it cannot hide a fork or a loss.
    let is_level = tokio::select! {
        disturbed = Box::pin(disturb) => disturbed?,
        failure = Box::pin(deals.trade(&clients)) => return Err(failure),
        () = use_bridge(foreign, &mut transfers) => unreachable!("it sends transfers for ever"),
        () = programs.send(&clients) => unreachable!("it sends programs for ever"),
    };

    let acknowledged = load.stop().await;
    case.eventually("the nodes to fetch all old blocks", BACKFILL, || {
        checks::history_is_complete(&named_clients)
    })
    .await?;
    let height = advance(case, &ledger, &mill_client).await?;
    let check = checks::nothing_is_lost(
        &named_clients,
        height,
        (&acknowledged, &senders),
        &programs.acknowledged,
    );
    without_crash(&namespaces, check).await?;
    mill.has_not_crashed()?;
    programs.were_varied()?;
    checks::common_block(&clients_of(&payments).await?, payments.advance(RECOVERY).await?).await?;
    case.eventually("the link to deliver all decisions", RECOVERY, || deals.are_settled())
        .await?;
    ensure!(
        transfers.failed < transfers.delivered,
        "most transfers failed: {transfers:?}"
    );
    for command in TRANSFER_COMMANDS {
        foreign.plugin(command).await.context("the bridge after the upgrade")?;
    }
    case.eventually("the bridge to deliver all transfers", RECOVERY, || {
        checks::bridge_is_balanced(foreign)
    })
    .await?;
    let backups = "kubectl althing backup now -n trade && kubectl althing backup verify -n trade";
    eprintln!("{}", reader.types_within(backups, BACKFILL).await?);
    is_level
}

/// Returns a client of each member of a group on the cluster, with the member's name.
async fn clients_of(ledger: &Ledger) -> anyhow::Result<Vec<(String, Rpc)>> {
    let mut clients = vec![];
    for node in ledger.members() {
        clients.push((node.clone(), ledger.following_rpc(node).await?));
    }
    Ok(clients)
}

/// Commits a transaction in the main group, and returns a height with that transaction that all its nodes have reached.
async fn advance(case: &Case, ledger: &Ledger, mill: &Rpc) -> anyhow::Result<u64> {
    let height = ledger.advance(RECOVERY).await?;
    let has_followed = || async {
        let own = mill.height().await?;
        ensure!(own >= height, "it is at block {own} of {height}");
        Ok(height)
    };
    case.eventually("the mill's node to catch up", RECOVERY, has_followed)
        .await
}

fn create_contract(account: &Account, nonce: u64) -> (String, B256) {
    account.sign(nonce, TxKind::Create, Bytes::from_static(&CREATION), 100_000)
}

/// The outcomes of the commands that used the bridge.
#[derive(Debug, Default)]
struct Transfers {
    delivered: u64,
    failed: u64,
}

/// Deposits and withdraws for as long as the future is polled. A command may fail during a fault; the final check shows
/// whether every transfer that was sent has arrived.
async fn use_bridge(foreign: &ForeignChain<'_>, transfers: &mut Transfers) {
    for command in TRANSFER_COMMANDS.iter().cycle() {
        match foreign.plugin(command).await {
            Ok(_) => transfers.delivered += 1,
            Err(error) => {
                transfers.failed += 1;
                let reason = format!("{error:#}");
                let reason = reason.trim().lines().last().unwrap_or_default();
                eprintln!("    bridge {command}: {reason}");
            }
        }
        tokio::time::sleep(TRANSFER_INTERVAL).await;
    }
}

struct Soak<'a> {
    case: &'a Case,
    ledger: &'a Ledger,
    /// The second group.
    payments: &'a Ledger,
    mill: &'a Mill,
    mill_client: &'a Rpc,
    load: &'a Load,
    /// The entry of `spec.agreed.proposals` that has admitted the mill.
    admission: Value,
    /// The role that `spec.agreed.members` declares for a node, with the number of that change.
    roles: BTreeMap<&'static str, (&'static str, u64)>,
    /// The number of times that the importer's nodes have exchanged their roles.
    replacements: u64,
    /// The importer's sealer and its observer.
    importer: [&'static str; 2],
}

impl Scenario for Soak<'_> {
    type Event = Event;

    fn events(&self, progress: f64) -> Vec<Event> {
        let faults = [MachineFault::PowerCut, MachineFault::LinksCut, MachineFault::Drain];
        let mut events = faults.map(Event::Machine).to_vec();
        events.extend([Event::ObserverRejoins, Event::SealerReplaced]);
        // This weights them like the faults of single nodes.
        events = events.repeat(2);
        events.extend([MillFault::NodeKilled, MillFault::PowerCut, MillFault::DiskWiped].map(Event::Mill));
        let is_early = progress < EARLY;
        if is_early {
            events.extend([Event::SignersKilled, Event::OperatorKilled].repeat(3));
        }
        for node in NODES.into_iter().filter(|node| is_early || *node != "bank-0") {
            events.extend([
                Event::ProcessKilled(node),
                Event::PodDeleted(node),
                Event::DiskWiped(node),
            ]);
        }
        events
    }

    async fn happens(&mut self, event: Event, _number: u64, random: &mut SeededRng) -> anyhow::Result<()> {
        let case = self.case;
        let [sealer, observer] = self.importer;
        match event {
            Event::Machine(fault) => fault.strike(case, random).await?,
            Event::Mill(fault) => self.mill.strike(fault).await?,
            Event::ProcessKilled(node) => NodeProcess::of(case, node).await?.kill()?,
            Event::PodDeleted(node) => self.replace_pod(node).await?,
            Event::DiskWiped(node) => self.wipe_disk(node).await?,
            Event::ObserverRejoins => {
                self.vote(&[(observer, "Free")], &[]).await?;
                self.vote(&[(observer, "Observer")], &[]).await?;
            }
            Event::SealerReplaced => {
                self.replacements += 1;
                let change = self.replacements;
                let setting = format!("{change} configuration tx_count_limit {}", 1_000 + change);
                self.vote(&[(sealer, "Observer")], &[setting]).await?;
                self.vote(&[(observer, "Sealer")], &[]).await?;
                self.importer = [observer, sealer];
            }
            Event::SignersKilled => {
                for pod in ["bank-signer-0", "bank-signer-1"] {
                    NodeProcess::of_signer(case, pod).await?.kill()?;
                }
            }
            Event::OperatorKilled => {
                let system = case.within(OPERATOR_NAMESPACE);
                system.kubectl(&["delete", "pods", "--all", "--grace-period=1"]).await?;
                system
                    .kubectl(&["rollout", "status", "deployment/althing-operator"])
                    .await?;
            }
        }
        self.recovers().await
    }
}

impl Soak<'_> {
    /// Waits until every node has a new block, the load goes on, every pod is ready, and the operator reports no problem.
    async fn recovers(&self) -> anyhow::Result<()> {
        let before = self.load.count();
        advance(self.case, self.ledger, self.mill_client).await?;
        self.payments.advance(RECOVERY).await?;
        let goes_on = || async {
            ensure!(self.load.count() > before, "it stays at {before} transactions");
            Ok(())
        };
        self.case.eventually("the load to go on", RECOVERY, goes_on).await?;
        let are_up = || async {
            let pods = pods(self.case).await?;
            let down = NODES.iter().find(|node| !pods.get(**node).is_some_and(is_up));
            ensure!(down.is_none(), "{down:?} is not");
            Ok(())
        };
        self.case.eventually("all pods to be ready", RECOVERY, are_up).await?;
        self.mill.votes().await?;
        whole(self.case, RECOVERY).await
    }

    /// Deletes a node's pod, and waits until it has another.
    async fn replace_pod(&self, node: &str) -> anyhow::Result<()> {
        let pod = format!("pod/{node}-0");
        let before = consortium::uid(self.case, &pod).await?;
        self.case.kubectl(&["delete", &pod, "--wait=false"]).await?;
        let is_replaced = || async {
            let now = consortium::uid(self.case, &pod).await?;
            ensure!(now.is_some() && now != before, "it has none yet");
            Ok(())
        };
        self.case
            .eventually(&format!("a new pod of {node}"), RECOVERY, is_replaced)
            .await
    }

    /// Deletes a node's volume. A node with a database has none, and loses its local copy with its pod.
    async fn wipe_disk(&self, node: &str) -> anyhow::Result<()> {
        let claim = format!("persistentvolumeclaim/{node}-data");
        if self.case.get(&claim).await?.is_some() {
            delete_kept(self.case, &claim).await?;
        }
        self.replace_pod(node).await
    }

    /// Declares one proposal with these roles and other changes, and waits until the committee has passed it.
    async fn vote(&mut self, roles: &[(&'static str, &'static str)], other_changes: &[String]) -> anyhow::Result<()> {
        let entry = |node: &str, (role, change): (&str, u64)| json!({"node": node, "role": role, "change": change});
        // The roles of the last proposal become single entries, because the list of proposals is short.
        let settled: Vec<_> = self.roles.iter().map(|(node, it)| entry(node, *it)).collect();
        let mut members = vec![];
        for (node, role) in roles {
            let change = self.roles.get(node).map_or(1, |(_, change)| change + 1);
            self.roles.insert(node, (role, change));
            members.push(entry(node, (role, change)));
        }
        let proposals = json!([self.admission, {"members": members, "otherChanges": other_changes}]);
        let declared = json!({"members": settled, "proposals": proposals});
        self.case.patch(GROUP, &json!({"spec": {"agreed": declared}})).await?;
        agreed(self.case).await.map(drop)
    }

    /// Follows docs/guides/upgrade.md: rolls out the next release, votes for its protocol version, and restarts the
    /// nodes so that they migrate their ledgers.
    async fn upgrade(&self) -> anyhow::Result<()> {
        let case = self.case;
        case.patch("consortium/trade", &json!({"spec": {"image": NEXT_IMAGE}}))
            .await?;
        self.image_is_rolled_out().await?;
        self.mill.upgrade().await?;
        self.recovers().await?;
        eprintln!("    all nodes run the next release");

        let version = json!([{"key": "protocol_version", "value": "2", "change": 1}]);
        case.patch(GROUP, &json!({"spec": {"agreed": {"systemConfig": version}}}))
            .await?;
        agreed(case).await?;
        self.recovers().await?;
        for node in NODES {
            let before = pods(case).await?.get(node).map(uid);
            case.kubectl(&["rollout", "restart", &format!("statefulset/{node}")])
                .await?;
            let has_migrated = || async {
                ensure!(pods(case).await?.get(node).map(uid) != before, "it has its former pod");
                let log = case.kubectl(&["logs", &format!("{node}-0")]).await?;
                ensure!(log.contains(MIGRATED), "its log does not say so");
                Ok(())
            };
            case.eventually(&format!("{node} to migrate its ledger"), UPGRADE, has_migrated)
                .await?;
            self.recovers().await?;
        }
        self.mill.restart(MIGRATED).await?;
        self.recovers().await?;
        eprintln!("    the main group has protocol version 2, and all its ledgers have format 2");
        Ok(())
    }

    async fn image_is_rolled_out(&self) -> anyhow::Result<()> {
        let have_image = || async {
            let pods = pods(self.case).await?;
            for node in NODES {
                let spec = pods.get(node).and_then(|pod| pod.spec.as_ref()).context(node)?;
                let images = spec
                    .containers
                    .iter()
                    .filter_map(|container| container.image.as_deref());
                ensure!(images.eq([NEXT_IMAGE]), "{node} has another image");
            }
            Ok(())
        };
        self.case
            .eventually("all nodes to run the new image", UPGRADE, have_image)
            .await?;
        self.recovers().await
    }
}
