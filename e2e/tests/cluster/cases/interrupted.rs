//! The operator is interrupted at every one of its writes, in four ways: killed before it, killed after it and shown old lists, refused, and
//! told of a conflict. A consortium is made, grows, changes its image, renews its certificates and shrinks all the same as if nothing had been.
//!
//! Writes are those to the API server. Votes go to a node and pass no proxy.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use althing_e2e::cluster::{Case, MANIFESTS};
use althing_e2e::operator::{Audit, Call, Inventory, Operator, Options, Proxy, ProxyAction};
use anyhow::{Context, ensure};
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};
use tokio::sync::OnceCell;
use tokio::time::Instant;

use super::certificates::age;
use super::consortium::{CONVERGENCE, allow_delete, end_group, group, manifests, node};
use super::rollout::{NEXT, load_next};

/// How long no write must be tried before what is there is looked at.
const QUIET: Duration = Duration::from_secs(3);
/// One step, with a start of the operator for each of its writes.
const PATIENCE: Duration = Duration::from_secs(300);
/// How many writes an undisturbed run has at least: fewer would mean that the proxy is passed by.
const WRITES_MIN: usize = 100;
/// How late the watches of an API server are that shows old lists.
const LATE: Duration = Duration::from_secs(1);
/// The nodes that get another image.
const CHANGED: [&str; 2] = ["ledgernode/node-0", "ledgernode/node-1"];
/// How often a refused write is tried until it passes.
const TRIES: usize = 3;
/// The founding sealers.
const SEALERS: usize = 4;
const GROUP: &str = "ledgergroup/group-1";
/// One more group, which ends before the consortium does.
const SECOND: &str = "group-2";

/// The scenes of a consortium's life, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    Create,
    Join,
    Image,
    Renew,
    Leave,
    Remove,
}

const STEPS: [Step; 6] = [
    Step::Create,
    Step::Join,
    Step::Image,
    Step::Renew,
    Step::Leave,
    Step::Remove,
];

impl Step {
    async fn take(self, case: &Case) -> anyhow::Result<()> {
        match self {
            Self::Create => {
                let second = group(SECOND, 2, "sealers: [node-2, node-3]");
                case.apply(&format!("{}---\n{second}", manifests(SEALERS)))
                    .await
                    .map(drop)
            }
            Self::Join => {
                case.apply(&node("node-9", "storage: {size: 1Gi}, deletionPolicy: Delete"))
                    .await?;
                agree(case, "Sealer", 1).await
            }
            Self::Image => {
                load_next(case).await?;
                for node in CHANGED {
                    case.patch(node, &json!({"spec": {"image": NEXT}})).await?;
                }
                let larger = json!({"spec": {"storage": {"size": "2Gi"}}});
                case.patch("ledgernode/node-2", &larger).await
            }
            Self::Renew => {
                let nodes: Vec<String> = (0..SEALERS).map(|node| format!("node-{node}")).collect();
                age(case, &nodes).await.map(drop)
            }
            Self::Leave => agree(case, "Free", 2).await,
            Self::Remove => {
                allow_delete(case, "ledgernode/node-9").await?;
                case.delete("ledgernode/node-9").await?;
                end_group(case, SECOND).await
            }
        }
    }

    /// Whether the step is done, as far as the objects say.
    async fn is_done(self, case: &Case) -> anyhow::Result<()> {
        let sealers = match self {
            Self::Create | Self::Leave | Self::Remove => SEALERS,
            Self::Join | Self::Image | Self::Renew => SEALERS + 1,
        };
        let group = case.get(GROUP).await?.context("no group yet")?;
        let found = group["status"]["sealers"].as_array().map_or(0, Vec::len);
        ensure!(found == sealers, "{found} sealers");
        let far = Timestamp::now().checked_add(SignedDuration::from_hours(300 * 24))?;
        for kind in MANIFESTS {
            for object in case.list(kind).await? {
                ensure!(is_well(&object), "{}: {}", object["metadata"]["name"], object["status"]);
                // An agency signs its nodes' trust only after it has heard of them.
                let is_signed = kind != "Agency" || object["status"].get("trust").is_some();
                ensure!(is_signed, "{} has not signed yet", object["metadata"]["name"]);
                let end = object["status"]["certificateNotAfter"].as_str();
                let end = end.map(str::parse::<Timestamp>).transpose()?;
                ensure!(
                    end.is_none_or(|end| end > far),
                    "{} is not renewed",
                    object["metadata"]["name"]
                );
            }
        }
        let left = case.get("statefulset/node-9").await?;
        ensure!(self != Self::Remove || left.is_none(), "node-9 is still there");
        Ok(())
    }
}

async fn agree(case: &Case, role: &str, change: u32) -> anyhow::Result<()> {
    let members = json!([{"node": "node-9", "role": role, "change": change}]);
    case.patch(GROUP, &json!({"spec": {"agreed": {"members": members}}}))
        .await
}

/// Ready, in sync where that is said, and nothing waits; all of it for the present generation.
fn is_well(object: &Value) -> bool {
    let conditions = || object["status"]["conditions"].as_array().into_iter().flatten();
    let says = |wanted: &str, status: &str| {
        conditions()
            .find(|it| it["type"] == wanted)
            .map(|it| it["status"] == status && it["observedGeneration"] == object["metadata"]["generation"])
    };
    says("Ready", "True") == Some(true)
        && says("InSync", "True").unwrap_or(true)
        && says("Reconciling", "False").unwrap_or(true)
        && says("RestartPending", "False").unwrap_or(true)
}

/// The inventory after each step of an undisturbed run; computed once for all cases.
static UNDISTURBED: OnceCell<Vec<Inventory>> = OnceCell::const_new();

async fn undisturbed(case: &Case) -> anyhow::Result<&'static Vec<Inventory>> {
    UNDISTURBED
        .get_or_try_init(|| async {
            let calm = case.within(&case.another_namespace("calm").await?);
            let audit = Audit::begin(&calm)?;
            let operator = Operator::start(&calm).await?;
            let mut ends = vec![];
            for step in STEPS {
                step.take(&calm).await?;
                let what = format!("{step:?}, undisturbed");
                loop {
                    calm.eventually(&what, CONVERGENCE, || step.is_done(&calm)).await?;
                    if let Some(audit) = &audit {
                        audit.settled(operator.user(), QUIET * 2, CONVERGENCE).await?;
                    }
                    // A renewal begins with everything in order, and is done when the nodes show the new certificate.
                    if step.is_done(&calm).await.is_ok() {
                        break;
                    }
                }
                ends.push(Inventory::of(&calm).await?.essence());
            }
            if let Some(audit) = &audit {
                let writes = audit.check(operator.user(), &[calm.namespace()])?;
                ensure!(writes >= WRITES_MIN, "only {writes} writes");
            }
            operator.stop().await?;
            Ok(ends)
        })
        .await
}

pub(crate) async fn a_kill_at_every_write_ends_where_an_undisturbed_run_ends(case: Case) -> anyhow::Result<()> {
    interrupt(&case, Way::Killed).await
}

pub(crate) async fn a_refusal_of_every_write_ends_where_an_undisturbed_run_ends(case: Case) -> anyhow::Result<()> {
    interrupt(&case, Way::Refused).await
}

/// How it is interrupted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Way {
    /// In turn: killed before a write, after a write, and after a write that was planned from old lists.
    Killed,
    /// Each write is forbidden at first, and a conflict the second time.
    Refused,
}

async fn interrupt(case: &Case, way: Way) -> anyhow::Result<()> {
    let wanted = undisturbed(case).await?;
    let audit = Audit::begin(case)?;
    let mut interrupted = Interrupted::start(case, way).await?;
    let mut keys: Option<Inventory> = None;
    for (step, wanted) in STEPS.into_iter().zip(wanted) {
        let before = interrupted.count();
        step.take(case).await?;
        interrupted
            .until_it_is(step, wanted, before)
            .await
            .with_context(|| format!("{step:?}"))?;
        eprintln!("    {way:?}, {step:?}: {} interruptions", interrupted.count() - before);
        // Keys outlive everything but the node that goes: those of the first step are those of the last.
        let found = Inventory::of(case).await?;
        let first = keys.get_or_insert_with(|| found.clone());
        let is_kept = |(name, uid): (&str, &str)| found.keys().get(name) == Some(&uid);
        ensure!(
            first.keys().into_iter().all(is_kept),
            "a key is another one: {:?}, then {:?}",
            first.keys(),
            found.keys()
        );
    }
    ensure!(
        interrupted.count() >= WRITES_MIN / 2,
        "only {} interruptions",
        interrupted.count()
    );
    let Some(audit) = audit else { return Ok(()) };
    let user = interrupted.operator.user();
    audit.keys_made_once(&[user])?;
    audit.check(user, &[case.namespace()])?;
    let mut deleted = BTreeMap::<String, usize>::new();
    for write in audit.writes_of(user)? {
        let is_counted = write.code() < 300 && !["events", "leases"].contains(&write.resource());
        ensure!(
            !is_counted || interrupted.has_hit(write.resource(), write.name()),
            "never interrupted: {write}"
        );
        if write.verb() == "delete" && write.resource() == "pods" && write.code() == 200 {
            *deleted.entry(write.name().to_owned()).or_default() += 1;
        }
    }
    let once = BTreeMap::from(["node-0-0", "node-1-0"].map(|pod| (pod.to_owned(), 1)));
    ensure!(
        deleted == once,
        "two nodes were to be restarted, once each; pods deleted: {deleted:?}"
    );
    Ok(())
}

/// Counts a write; how often it has been tried.
fn note(writes: &Mutex<BTreeMap<String, usize>>, call: &Call) -> usize {
    let path = call.path.split('?').next().unwrap_or_default();
    let mut writes = writes.lock().unwrap_or_else(PoisonError::into_inner);
    let name = call.creates.as_ref().map(|name| format!("{name}/")).unwrap_or_default();
    let count = writes.entry(format!("{} {path}/{name}", call.method)).or_default();
    *count += 1;
    *count
}

/// An operator that is interrupted at each write.
struct Interrupted {
    case: Case,
    way: Way,
    proxy: Proxy,
    operator: Operator,
    /// How often each write was interrupted, by method and object.
    writes: Arc<Mutex<BTreeMap<String, usize>>>,
}

impl Interrupted {
    async fn start(case: &Case, way: Way) -> anyhow::Result<Self> {
        let proxy = Proxy::start(case).await?;
        let options = Options {
            server: Some(proxy.server()),
            ..Options::default()
        };
        let interrupted = Self {
            operator: Operator::start_with(case, options).await?,
            case: case.clone(),
            way,
            proxy,
            writes: Arc::default(),
        };
        // Before the first manifest: the operator begins to write while the others are still being applied.
        match way {
            Way::Killed => interrupted.arm(),
            Way::Refused => interrupted.refuse(),
        }
        Ok(interrupted)
    }

    fn refuse(&self) {
        let writes = Arc::clone(&self.writes);
        self.proxy.schedule(move |call: &Call| {
            // Events are told once, and nobody waits for them.
            let is_hit = call.is_write() && !call.path.contains("/events");
            match if is_hit { note(&writes, call) % TRIES } else { 0 } {
                0 => ProxyAction::Pass,
                1 => ProxyAction::Answer(403),
                _ => ProxyAction::Answer(409),
            }
        });
    }

    fn count(&self) -> usize {
        let writes = self.writes.lock().unwrap_or_else(PoisonError::into_inner);
        let interrupted = |tries: &usize| match self.way {
            Way::Refused => tries - tries / TRIES,
            Way::Killed => *tries,
        };
        writes.values().map(interrupted).sum()
    }

    fn distinct(&self) -> usize {
        self.writes.lock().unwrap_or_else(PoisonError::into_inner).len()
    }

    fn has_hit(&self, resource: &str, name: &str) -> bool {
        let writes = self.writes.lock().unwrap_or_else(PoisonError::into_inner);
        writes
            .keys()
            .any(|write| write.contains(&format!("/{resource}/{name}/")))
    }

    /// The writes that were interrupted most often.
    fn most(&self) -> Vec<(usize, String)> {
        let writes = self.writes.lock().unwrap_or_else(PoisonError::into_inner);
        let mut writes: Vec<_> = writes.iter().map(|(write, count)| (*count, write.clone())).collect();
        writes.sort_unstable_by(|one, other| other.cmp(one));
        writes.truncate(8);
        writes
    }

    async fn is_so(&self, step: Step, wanted: &Inventory) -> anyhow::Result<()> {
        step.is_done(&self.case).await?;
        Inventory::of(&self.case).await?.essence().same_as(wanted)
    }

    /// Goes on until nothing is written and the namespace is as it should be.
    async fn until_it_is(&mut self, step: Step, wanted: &Inventory, before: usize) -> anyhow::Result<()> {
        if self.way == Way::Refused {
            // Before a renewal begins everything is in order, so the check counts only after a first write.
            let is_so = || async {
                ensure!(self.count() > before, "nothing has been written yet");
                self.is_so(step, wanted).await
            };
            let ended = self.case.eventually("the step to end as usual", PATIENCE, is_so).await;
            return ended.with_context(|| self.operator.log_tail());
        }
        let mut deadline = Instant::now() + PATIENCE;
        let mut known = self.distinct();
        loop {
            // A write that was never tried before is progress, however slowly the machine starts operators.
            if self.distinct() > known {
                (deadline, known) = (Instant::now() + PATIENCE, self.distinct());
            }
            let mut held = self.proxy.held();
            self.operator.halt().await?;
            self.proxy.cut();
            let interruptions = self.count();
            self.arm();
            self.operator.restart()?;
            while tokio::time::timeout(QUIET, held.changed()).await.is_err() {
                // A last write of the killed process took the turn and was cut off: every write of this one would hang.
                if self.count() > interruptions {
                    break;
                }
                match self.is_so(step, wanted).await {
                    Ok(()) => return Ok(()),
                    Err(difference) if Instant::now() > deadline => {
                        return Err(difference.context(self.operator.log_tail()));
                    }
                    Err(_) => {}
                }
            }
            ensure!(
                Instant::now() < deadline,
                "after {} kills it still writes {:?}",
                self.count(),
                self.most()
            );
        }
    }

    /// The first write is held, before it is forwarded or after it was answered; no later one gets through. At every third start the
    /// lists are those of three starts ago, and the write that follows from them reaches the API server.
    fn arm(&self) {
        let armed = AtomicBool::new(true);
        let writes = Arc::clone(&self.writes);
        let turn = self.count() % 3;
        let is_before = turn == 0;
        let is_old = turn == 2;
        self.proxy.schedule(move |call: &Call| {
            if call.is_write() {
                if !armed.swap(false, Ordering::Relaxed) {
                    return ProxyAction::Hang;
                }
                note(&writes, call);
                if is_before {
                    ProxyAction::Hold
                } else {
                    ProxyAction::HoldAfter
                }
            } else if is_old && call.is_watch() {
                ProxyAction::Late(LATE)
            } else if is_old && call.path.contains("limit=") {
                // A question for a list has a limit, and one for an object has none.
                ProxyAction::Old
            } else {
                ProxyAction::Pass
            }
        });
    }
}
