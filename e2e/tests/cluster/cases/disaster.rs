//! Git adds a node and a group under load, and the namespace is deleted at a random moment. Git is then applied again, and
//! the commands of docs/guides/disaster-recovery.md restore the namespace. The credentials of the bucket cannot delete.
//! Another case repeats the deletion with the default schedule of backups, and measures what is lost.
//!
//! `ALTHING_DISASTER_SEED` repeats the choice of the moments.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::{Duration, Instant};

use alloy_primitives::B256;
use althing_e2e::cluster::{Case, documents};
use althing_e2e::operator::{Ledger, Operator};
use althing_e2e::{Page, SeededRng};
use althing_servers::S3;
use anyhow::{Context, ensure};
use serde_json::{Value, json};

use super::backups::{Reader, block, with_credentials};
use super::cert_manager;
use super::consortium::{group, manifests, node, node_id, whole};
use super::deletion::ends;
use super::relay::{Link, Relay};
use super::scene::CONVERGED;

const PAGE: &str = "guides/disaster-recovery.md";
const BACKUP_PAGE: &str = "guides/backup.md";
const SEED: &str = "ALTHING_DISASTER_SEED";
const NODES: [&str; 3] = ["node-0", "node-1", "node-2"];
/// The pause between two transactions of the load.
const LOAD_INTERVAL: Duration = Duration::from_millis(500);
/// How long the load waits for a pod, whose address does not answer once it is deleted.
const ATTEMPT: Duration = Duration::from_secs(10);
/// The age beyond which no acknowledged transaction may be lost with the default schedule.
const LOSS_MAX: Duration = Duration::from_secs(60);

pub(crate) async fn namespace_deleted_at_a_random_moment_is_restored(case: Case) -> anyhow::Result<()> {
    let home = case.within(&case.another_namespace("lost").await?);
    let mut git = Git::default();
    git.add(&manifests(2))?;
    Box::pin(lose_and_restore(&case, &home, git)).await
}

pub(crate) async fn namespace_with_cert_manager_as_issuer_is_restored(case: Case) -> anyhow::Result<()> {
    let home = case.within(&case.another_namespace("lost").await?);
    let mut controllers = cert_manager::start(&home).await?;
    let mut git = Git::default();
    git.add(&cert_manager::manifests()?)?;
    git.add(&manifests(2))?;
    git.spec("trade")?["registrar"] = json!({"secretName": "chain-pair"});
    Box::pin(lose_and_restore(&case, &home, git)).await?;
    ensure!(controllers.try_wait()?.is_none(), "cert-manager has ended");
    Ok(())
}

/// The manifests of a namespace.
#[derive(Default)]
struct Git(Vec<Value>);

impl Git {
    fn add(&mut self, yaml: &str) -> anyhow::Result<()> {
        self.0.extend(documents(yaml)?.iter().map(|it| json!(it)));
        Ok(())
    }

    fn spec(&mut self, name: &str) -> anyhow::Result<&mut Value> {
        let object = self.0.iter_mut().find(|it| it["metadata"]["name"] == name);
        Ok(&mut object.with_context(|| format!("Git has no {name}"))?["spec"])
    }

    /// Adds node-2, which observes group 1 and is the sealer of a new group 2. node-0 observes that group.
    fn grow(&mut self) -> anyhow::Result<()> {
        self.add(&node("node-2", "storage: {size: 1Gi}"))?;
        self.add(&group("group-2", 2, "sealers: [node-2]"))?;
        let committee = self.spec("group-1")?["genesis"]["committee"].clone();
        self.spec("group-2")?["genesis"]["committee"] = committee;
        for (name, observer) in [("group-1", "node-2"), ("group-2", "node-0")] {
            self.spec(name)?["agreed"] = json!({"members": [{"node": observer, "role": "Observer", "change": 1}]});
        }
        Ok(())
    }

    /// Applies the manifests with the page's `command`.
    async fn apply(&self, reader: &Reader, command: &str) -> anyhow::Result<()> {
        let list = json!({"apiVersion": "v1", "kind": "List", "items": self.0});
        std::fs::write(reader.folder().join("YOUR-MANIFESTS"), list.to_string())?;
        reader.types(command).await.map(drop)
    }
}

/// Sets up backups to an S3 server, as their page says. Returns the Consortium's `spec.backup`.
async fn set_up(reader: &Reader, host: &str, port: u16) -> anyhow::Result<Value> {
    let section = "## Set up backups";
    let steps = Page::read(BACKUP_PAGE)?.section(section)?.blocks("sh")?;
    let [generate_key, credentials] = steps.as_slice() else {
        anyhow::bail!("{BACKUP_PAGE} has other steps: {steps:?}")
    };
    let recipient = reader.types(generate_key).await?;
    reader.types(&with_credentials(credentials)).await?;
    let mut consortium: Value = serde_yaml::from_str(&block(BACKUP_PAGE, section, "yaml")?)?;
    let mut backup = consortium["spec"]["backup"].take();
    backup["recipients"] = json!([recipient.trim()]);
    backup["target"]["s3"]["endpoint"] = json!(format!("http://{host}:{port}"));
    Ok(backup)
}

/// Chooses and prints the seed of a case.
fn seed(case: &Case) -> anyhow::Result<u64> {
    let seed = match std::env::var(SEED) {
        Ok(text) => text.parse().context(SEED)?,
        Err(_) => jiff::Timestamp::now().as_millisecond().unsigned_abs(),
    };
    eprintln!("    {}: {SEED}={seed}", case.namespace());
    Ok(seed)
}

async fn lose_and_restore(case: &Case, home: &Case, mut git: Git) -> anyhow::Result<()> {
    let Some(cluster) = case.target().cluster() else {
        return Ok(());
    };
    let seed = seed(case)?;
    let steps = Page::read(PAGE)?.section("## Restore a lost namespace")?.blocks("sh")?;
    let [create, credentials, apply, restore, ..] = steps.as_slice() else {
        anyhow::bail!("{PAGE} has other steps: {steps:?}")
    };
    let host = cluster.network().gateway().to_string();
    let s3 = S3::start(&host)?;
    s3.lock_bucket()?;
    let reader = Reader::of(home)?;
    let operator = Operator::start(home).await?;
    let mut backup = set_up(&reader, &host, s3.port()).await?;
    backup["schedule"]["every"] = json!("3s");
    git.spec("trade")?["backup"] = backup;
    git.apply(&reader, apply).await?;
    whole(home, CONVERGED).await?;
    let trusted = consortium_status(home).await?["trusted"].take();
    ensure!(trusted.is_array(), "the Consortium trusts no certificate");
    let origin = reader.types(&block(BACKUP_PAGE, "## Note the origin", "sh")?).await?;
    let origin = origin.trim();
    // Options are appended to this command.
    let restore = restore.trim_end().replace("ORIGIN", origin);

    let first = Ledger::new(home, 1, &NODES);
    let second = Ledger::new(home, 2, &["node-2", "node-0"]);
    let mut first_history = History::default();
    let mut second_history = History::default();
    let mut used_ids = BTreeMap::new();
    let mut backed_up = BTreeMap::new();
    let disaster = Box::pin(async {
        has_backed_up_blocks(home, &reader, 1).await?;
        git.grow()?;
        git.apply(&reader, apply).await?;
        wait_for_the_moment(home, &reader, seed).await?;
        // A key that no pod has had yet need not be in a backup.
        for name in NODES {
            if home.get(&format!("pod/{name}-0")).await?.is_some() {
                used_ids.insert(
                    name,
                    home.eventually("a nodeID", CONVERGED, || node_id(home, name)).await?,
                );
            }
        }
        case.kubectl(&[
            "annotate",
            "namespace",
            home.namespace(),
            "althing.dev/allow-delete=true",
        ])
        .await?;
        backed_up = backed_up_heights(&reader).await?;
        ends(case, home.namespace()).await
    });
    tokio::select! {
        ended = disaster => ended?,
        never = Box::pin(first_history.record(&first)) => match never {},
        never = Box::pin(second_history.record(&second)) => match never {},
    }
    // Its rights went with the namespace.
    drop(operator);
    eprintln!("    backed-up heights by group: {backed_up:?}");
    ensure!(backed_up.contains_key(&1), "no node has reported a backup of group 1");

    let begun = Instant::now();
    reader.types(create).await?;
    // This labels the namespace, so that it is deleted with the case.
    case.another_namespace("lost").await?;
    let operator = Operator::start(home).await?;
    reader.types(&with_credentials(credentials)).await?;
    git.apply(&reader, apply).await?;
    waits_for_the_restore(home).await?;
    let unverified = restore.replace(&format!(" --origin {origin}"), "");
    let refusal = reader.types(&format!("{unverified} 2>&1 || true")).await?;
    ensure!(
        refusal.contains(&format!("unverified origin is {origin}")) && refusal.contains("agency-a has 0x"),
        "{refusal}"
    );
    // The command fails if group 2 has no block in the backups.
    let mut said = reader.types(&format!("{restore} --timeout 150 2>&1 || true")).await?;
    eprintln!("    from the new namespace to new blocks: {:.0?}", begun.elapsed());
    commit_recovery(&mut git, "group-1", &said)?;
    if said.contains("Group group-2 has no block") {
        ensure!(!backed_up.contains_key(&2), "{said}");
        said = reader
            .types(&format!("{restore} --timeout 150 --start-empty group-2"))
            .await?;
    } else if said.contains("Group group-2 was not recovered: no block was restored") {
        // The backup of the keys has a checkpoint of group 2, but no backup has its blocks.
        ensure!(!backed_up.contains_key(&2), "{said}");
        let recover = "kubectl althing recover -n trade group-2 --restored --sealers node-2 --as agency-a --force";
        git.spec("group-2")?["recovery"] = json!(reader.types(recover).await?);
        git.apply(&reader, apply).await?;
        said = reader.types(&format!("{restore} --timeout 150")).await?;
    }
    commit_recovery(&mut git, "group-2", &said)?;
    git.apply(&reader, apply).await?;
    whole(home, CONVERGED).await?;

    for (ledger, history) in [(&first, &first_history), (&second, &second_history)] {
        let height = backed_up.get(&u64::from(ledger.group())).copied().unwrap_or_default();
        Box::pin(history.check(ledger, height)).await?;
    }
    for (name, id) in used_ids {
        ensure!(node_id(home, name).await? == id, "{name} has another key");
    }
    let repeated: Value = serde_json::from_str(&reader.types(&format!("{restore} -o json")).await?)?;
    ensure!(
        repeated["created"] == json!([]) && repeated["isOpen"] == false,
        "{repeated}"
    );
    for (page, section) in [
        (BACKUP_PAGE, "## Check the backups"),
        ("guides/drills.md", "## Rehearse a restore"),
    ] {
        reader.types(&block(page, section, "sh")?).await?;
    }
    ensure!(
        consortium_status(home).await?["trusted"] == trusted,
        "the chain certificate has changed"
    );
    operator.stop().await
}

/// Deletes a namespace under load and restores it, five times. Kubernetes stops the pods in an orderly way, which must lose
/// nothing. In two rounds the target is cut off first, so it receives no more than after a power failure.
pub(crate) async fn five_disasters_each_lose_at_most_a_minute(case: Case) -> anyhow::Result<()> {
    let Some(cluster) = case.target().cluster() else {
        return Ok(());
    };
    let mut rng = SeededRng::of(seed(&case)?);
    let steps = Page::read(PAGE)?.section("## Restore a lost namespace")?.blocks("sh")?;
    let [create, credentials, apply, restore, ..] = steps.as_slice() else {
        anyhow::bail!("{PAGE} has other steps: {steps:?}")
    };
    let host = cluster.network().gateway().to_string();
    let s3 = S3::start(&host)?;
    s3.lock_bucket()?;
    let relay = Relay::start(&host, s3.port()).await?;
    let home = case.within(&case.another_namespace("lost").await?);
    let reader = Reader::of(&home)?;
    let mut operator = Operator::start(&home).await?;
    let backup = set_up(&reader, &host, relay.port).await?;
    ensure!(backup["schedule"].is_null(), "{BACKUP_PAGE} sets a schedule");
    let mut git = Git::default();
    git.add(&manifests(2))?;
    git.spec("trade")?["backup"] = backup;
    git.apply(&reader, apply).await?;
    whole(&home, CONVERGED).await?;
    let origin = reader.types(&block(BACKUP_PAGE, "## Note the origin", "sh")?).await?;
    let restore = format!(
        "{} --timeout 150 2>&1 || true",
        restore.trim_end().replace("ORIGIN", origin.trim())
    );
    let ledger = Ledger::new(&home, 1, &NODES[..2]);
    let mut history = History::default();

    for link in [Link::Open, Link::Silent, Link::Open, Link::Refusing, Link::Open] {
        // A shorter load could lose everything and still pass.
        let least = if link == Link::Open { Duration::ZERO } else { LOSS_MAX };
        let load_time = least + Duration::from_secs(5) + rng.milliseconds(10_000);
        let began = Instant::now();
        let disaster = Box::pin(async {
            let allow = [
                "annotate",
                "namespace",
                home.namespace(),
                "althing.dev/allow-delete=true",
            ];
            case.kubectl(&allow).await?;
            tokio::time::sleep(load_time).await;
            relay.link.send_replace(link);
            let moment = Instant::now();
            ends(&case, home.namespace()).await.map(|()| moment)
        });
        let moment = tokio::select! {
            moment = disaster => moment?,
            never = Box::pin(history.record(&ledger)) => match never {},
        };
        // Its rights went with the namespace.
        drop(operator);
        relay.link.send_replace(Link::Open);

        reader.types(create).await?;
        // This labels the namespace, so that it is deleted with the case.
        case.another_namespace("lost").await?;
        operator = Operator::start(&home).await?;
        reader.types(&with_credentials(credentials)).await?;
        git.apply(&reader, apply).await?;
        waits_for_the_restore(&home).await?;
        let mut said = reader.types(&restore).await?;
        if let Some((_, rest)) = said.split_once("Group group-1 needs a new recovery") {
            git.spec("group-1")?["recovery"] = printed_recovery(rest)?;
            git.apply(&reader, apply).await?;
            // Until the nodes have read the document, the command would sign another one.
            ledger.advance(CONVERGED).await?;
            said = reader.types(&restore).await?;
        }
        commit_recovery(&mut git, "group-1", &said)?;
        git.apply(&reader, apply).await?;
        whole(&home, CONVERGED).await?;

        let safe_until = if link == Link::Open {
            Instant::now()
        } else {
            began + (moment - began).saturating_sub(LOSS_MAX)
        };
        ensure!(
            history.0.iter().any(|it| (began..safe_until).contains(&it.at)),
            "the load had no transaction that must survive"
        );
        let oldest_lost = history.forget_lost(&ledger).await?;
        let age = oldest_lost.map(|at| moment.saturating_duration_since(at));
        eprintln!("    {link:?} target: the oldest lost transaction was {age:.0?} old");
        ensure!(
            oldest_lost.is_none_or(|at| at >= safe_until),
            "with a target that was {link:?}, a transaction from {age:?} before the disaster is lost"
        );
        Box::pin(history.check(&ledger, u64::MAX)).await?;
    }
    operator.stop().await
}

async fn consortium_status(home: &Case) -> anyhow::Result<Value> {
    Ok(home
        .get("consortium/trade")
        .await?
        .context("the Consortium is missing")?["status"]
        .take())
}

/// Waits for a stage of the growth and then for a delay, both chosen by the seed. A delay alone would reach only the
/// first stage on a busy machine.
async fn wait_for_the_moment(home: &Case, reader: &Reader, seed: u64) -> anyhow::Result<()> {
    match seed % 3 {
        0 => {}
        1 => home.condition("v1/Pod", "node-2-0", "Initialized", CONVERGED).await?,
        _ => has_backed_up_blocks(home, reader, 2).await?,
    }
    let delay = SeededRng::of(seed).milliseconds(6_000);
    tokio::time::sleep(delay).await;
    Ok(())
}

/// Returns the greatest height that a node reports as backed up, for each group with a block in the backups.
async fn backed_up_heights(reader: &Reader) -> anyhow::Result<BTreeMap<u64, u64>> {
    let status = reader.nodes().await?;
    let nodes = status.as_array().context("status lists no nodes")?;
    let mut heights = BTreeMap::new();
    for member in nodes.iter().filter_map(|it| it["groups"].as_array()).flatten() {
        if let Some(height @ 1..) = member["backup"]["lastGood"]["height"].as_u64() {
            let greatest = heights
                .entry(member["group"].as_u64().context("a group's id")?)
                .or_insert(height);
            *greatest = height.max(*greatest);
        }
    }
    Ok(heights)
}

/// Waits until the backups of a group have several blocks of the load.
async fn has_backed_up_blocks(home: &Case, reader: &Reader, id: u64) -> anyhow::Result<()> {
    home.eventually(&format!("a backup of group {id}"), CONVERGED, || async {
        let heights = backed_up_heights(reader).await?;
        ensure!(heights.get(&id).is_some_and(|height| *height >= 5), "{heights:?}");
        Ok(())
    })
    .await
}

/// Checks that the operator has found the backup, names the command that restores it, and has generated no key.
async fn waits_for_the_restore(home: &Case) -> anyhow::Result<()> {
    home.eventually("the Consortium to ask for a restore", CONVERGED, || async {
        let said = consortium_status(home).await?.to_string();
        ensure!(
            said.contains("RestoreRequired") && said.contains("kubectl althing namespace restore"),
            "{said}"
        );
        Ok(())
    })
    .await?;
    let doctor = Reader::of(home)?.types("! kubectl althing doctor -n trade").await?;
    ensure!(doctor.contains("--original-stopped"), "{doctor}");
    let kept = home
        .kubectl(&[
            "get",
            "secrets,configmaps",
            "--selector=althing.dev/keep",
            "--output=name",
        ])
        .await?;
    ensure!(kept.is_empty(), "the operator has created {kept}");
    Ok(())
}

/// Copies the field `recovery` that `restore` has printed for a running group into Git.
fn commit_recovery(git: &mut Git, name: &str, said: &str) -> anyhow::Result<()> {
    let found = said.split_once(&format!("Group {name} is running"));
    let (_, rest) = found.with_context(|| format!("{name} is not running: {said}"))?;
    git.spec(name)?["recovery"] = printed_recovery(rest)?;
    Ok(())
}

/// Returns the field `recovery` that follows the first line of `said`.
fn printed_recovery(said: &str) -> anyhow::Result<Value> {
    let lines = said.split_inclusive('\n').skip(1);
    let field: String = lines.take_while(|it| it.starts_with(' ')).collect();
    let mut spec: Value = serde_yaml::from_str(&field)?;
    ensure!(spec["recovery"].is_string(), "no recovery is printed: {said}");
    Ok(spec["recovery"].take())
}

/// A transaction whose receipt a client has seen before the disaster.
struct Acknowledged {
    transaction: B256,
    height: u64,
    block: B256,
    at: Instant,
}

/// The acknowledged transactions of one group.
#[derive(Default)]
struct History(Vec<Acknowledged>);

impl History {
    /// Sends transactions until it is dropped. Failures are expected before the group starts and after it is deleted.
    async fn record(&mut self, ledger: &Ledger) -> Infallible {
        loop {
            if let Ok(Ok(acknowledged)) = tokio::time::timeout(ATTEMPT, Box::pin(send(ledger))).await {
                self.0.push(acknowledged);
            }
            tokio::time::sleep(LOAD_INTERVAL).await;
        }
    }

    /// Removes the first transaction that is no longer in its block, and all later ones. Returns when it was acknowledged.
    async fn forget_lost(&mut self, ledger: &Ledger) -> anyhow::Result<Option<Instant>> {
        ledger.advance(CONVERGED).await?;
        let rpc = ledger.rpc(&ledger.members()[0]).await?;
        for (position, it) in self.0.iter().enumerate() {
            if rpc.receipt(it.transaction).await?.map(|it| it.block_hash) != Some(it.block) {
                let at = it.at;
                self.0.truncate(position);
                return Ok(Some(at));
            }
        }
        Ok(None)
    }

    /// Checks that the group makes blocks, that all members have the same chain, and that each transaction up to the
    /// height `backed_up` is in its former block.
    async fn check(&self, ledger: &Ledger, backed_up: u64) -> anyhow::Result<()> {
        let id = ledger.group();
        let head = ledger.advance(CONVERGED).await?;
        let saved: Vec<_> = self.0.iter().filter(|it| it.height <= backed_up).collect();
        ensure!(id != 1 || !saved.is_empty(), "no transaction of the load was backed up");
        let mut heads = vec![];
        for member in ledger.members() {
            let rpc = ledger.rpc(member).await?;
            heads.push(rpc.block_hash(head).await?.context("a member lacks the newest block")?);
            for Acknowledged {
                transaction,
                height,
                block,
                ..
            } in &saved
            {
                let found = rpc.receipt(*transaction).await?.map(|it| it.block_hash);
                ensure!(
                    found == Some(*block),
                    "{member} has lost {transaction} in block {height} of group {id}"
                );
            }
        }
        heads.dedup();
        ensure!(heads.len() == 1, "group {id} has forked at or before block {head}");
        Ok(())
    }
}

async fn send(ledger: &Ledger) -> anyhow::Result<Acknowledged> {
    let transaction = ledger.commit(&ledger.account("load").await?, ATTEMPT).await?;
    let receipt = ledger
        .rpc(&ledger.members()[0])
        .await?
        .mined(transaction, ATTEMPT)
        .await?;
    Ok(Acknowledged {
        transaction,
        height: u64::from_str_radix(receipt.block_number.trim_start_matches("0x"), 16)?,
        block: receipt.block_hash,
        at: Instant::now(),
    })
}
