//! Backups of ledgers, and the return of a node and of a whole group from them (docs/guides/backup.md).

use std::path::{Path, PathBuf};
use std::time::Duration;

use alloy_primitives::B256;
use althing_e2e::{
    BackupPlan, Consortium, Edition, Manifests, Member, PATIENCE, Page, Rpc, Shell, StateKind, run, until,
};
use althing_servers::S3;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::room;

const COMMAND: Duration = Duration::from_secs(60);

struct Scene {
    consortium: Consortium,
    manifests: Manifests,
    sent: u32,
    /// The folder of the backups. It goes after the nodes.
    target: TempDir,
}

impl Scene {
    /// The first `backed_up` nodes have backups in a folder, unless `change` says otherwise.
    async fn start(nodes: usize, backed_up: usize, change: impl FnOnce(&mut Manifests)) -> Self {
        let target = tempfile::tempdir().unwrap();
        let mut manifests = Manifests::uniform(nodes, 1);
        let mut plan = BackupPlan::to_folder(target.path());
        // The cases choose which blocks are lost, so no scheduled backup may come in between.
        plan.spec["schedule"]["every"] = "1h".into();
        manifests.backups = (0..backed_up).map(|node| (node, plan.clone())).collect();
        change(&mut manifests);
        Self {
            consortium: Consortium::start(&manifests).await.unwrap(),
            manifests,
            sent: 0,
            target,
        }
    }

    fn node(&self, number: usize) -> Member {
        self.consortium.member(number).unwrap()
    }

    fn rpc(&self, node: usize) -> Rpc {
        self.node(node).rpc(1).unwrap()
    }

    /// Each from an account of its own, because a restore takes nonces back. Every node has it afterwards.
    async fn commit(&mut self) -> B256 {
        self.sent += 1;
        let rpc = self.rpc(0);
        let seed = format!("backups {}", self.sent);
        let (raw, hash) = self.consortium.account(&seed, &rpc).await.unwrap().nothing(0);
        rpc.send_raw(&raw).await.unwrap();
        for node in 0..self.manifests.nodes {
            self.rpc(node).mined(hash, PATIENCE).await.unwrap();
        }
        hash
    }

    async fn has(&self, node: usize, hash: B256) -> bool {
        self.rpc(node).receipt(hash).await.unwrap().is_some()
    }

    /// The output of a command; of one that fails, with its errors.
    async fn althing(&self, line: &str) -> Result<String, String> {
        let ended = run(self.consortium.althing().unwrap().args(line.split(' ')), COMMAND).await;
        ended.map_err(|error| error.to_string())
    }

    async fn refuses(&self, line: &str, words: &str) {
        let said = self.althing(line).await.unwrap_err();
        assert!(said.contains(words), "{said}");
    }

    /// The heights of node-0's full backups and of the last increment of each, and whether each is full.
    async fn listed(&self) -> Vec<(u64, bool)> {
        let all: Value = serde_json::from_str(&self.althing("backup list node-0 -o json").await.unwrap()).unwrap();
        let backups = all["node-0"]["1"].as_array().unwrap().iter();
        backups
            .map(|it| (it["height"].as_u64().unwrap(), it["full"] == true))
            .collect()
    }

    async fn lose_disks(&self, nodes: impl Iterator<Item = usize>) {
        let nodes: Vec<_> = nodes.map(|node| self.node(node)).collect();
        for node in &nodes {
            node.kill().await.unwrap();
        }
        nodes.iter().for_each(|node| node.lose_disk().unwrap());
    }

    async fn lose_ledger(&self, node: usize) {
        self.node(node).kill().await.unwrap();
        std::fs::remove_dir_all(self.node(node).folder.join("data/group1/block")).unwrap();
    }

    async fn up(&self) {
        self.manifests.write(self.consortium.manifests()).unwrap();
        self.consortium.up().await.unwrap();
    }

    /// Starts the nodes of a group that cannot go on, and waits until each abstains at this height.
    async fn starts_and_stands_at(&self, height: u64) {
        self.consortium.up_with(&["--timeout", "1"]).await.unwrap_err();
        for node in self.consortium.members().unwrap() {
            says(&node, &format!("\"height\":{height},")).await;
            says(&node, "\"incarnation\"").await;
        }
    }

    async fn recover(&mut self) {
        let sealers: Vec<_> = (0..self.manifests.nodes).map(|node| format!("node-{node}")).collect();
        let line = format!("recover group-1 --as agency-a --sealers {}", sealers.join(","));
        self.refuses(&line, "--restored").await;
        self.manifests.recovery = Some(self.althing(&format!("{line} --restored")).await.unwrap());
        self.up().await;
    }
}

/// Waits until the node's status has these words.
async fn says(node: &Member, words: &str) {
    let has_words = || async { node.page("/status").await.is_some_and(|it| it.contains(words)) };
    let said = until(&format!("{} to say {words}", node.name), PATIENCE, has_words).await;
    assert!(said.is_ok(), "{said:?}: {:?}", node.page("/status").await);
}

/// Ascending.
fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let mut all: Vec<_> = entries
        .flat_map(|it| if it.is_dir() { files(&it) } else { vec![it] })
        .collect();
    all.sort();
    all
}

#[tokio::test]
async fn a_node_and_then_its_whole_group_return_from_backups() {
    let _room = room::enter().await;
    let mut scene = Scene::start(4, 3, |_| {}).await;
    let first = scene.commit().await;
    scene.althing("backup now").await.unwrap();
    let second = scene.commit().await;

    scene.lose_disks(1..2).await;
    scene.up().await;
    assert!(scene.node(1).log().contains("restored to block"));
    assert!(scene.has(1, first).await && scene.has(1, second).await);

    // The backups end at different heights, and one node has none.
    let third = scene.commit().await;
    scene.althing("backup now node-0").await.unwrap();
    let height = scene.listed().await.last().unwrap().0;
    assert!(scene.althing("backup verify node-0").await.unwrap().contains("sound"));
    let lost = scene.commit().await;
    scene.lose_disks(0..4).await;
    scene.starts_and_stands_at(height).await;
    scene.recover().await;
    scene.commit().await;
    for node in 0..4 {
        assert!(scene.has(node, third).await && !scene.has(node, lost).await);
    }
}

#[tokio::test]
async fn down_backs_up_the_blocks_that_status_shows_as_unsaved() {
    let _room = room::enter().await;
    let mut scene = Scene::start(1, 1, |_| {}).await;
    let last = scene.commit().await;
    let height = scene.rpc(0).height().await.unwrap();
    let status = scene.althing("status").await.unwrap();
    let unwrapped = status.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(unwrapped.contains("a disaster now would lose"), "{status}");
    let node = scene.node(0);
    scene.consortium.down().await.unwrap();
    node.lose_disk().unwrap();
    scene.starts_and_stands_at(height).await;
    assert!(scene.has(0, last).await);
}

#[tokio::test]
async fn group_that_had_blocks_starts_at_0_only_by_a_forced_recovery() {
    let _room = room::enter().await;
    let mut scene = Scene::start(2, 0, |it| it.groups[0].consensus = "type: Raft").await;
    let nodes = scene.consortium.members().unwrap();
    for node in &nodes {
        let file = node.folder.join("conf/group.1.checkpoint");
        until("the record of the first block", PATIENCE, || async { file.exists() })
            .await
            .unwrap();
    }
    scene.consortium.down().await.unwrap();
    for node in &nodes {
        std::fs::remove_dir_all(node.folder.join("data/group1/block")).unwrap();
    }
    scene.starts_and_stands_at(0).await;
    scene.consortium.down().await.unwrap();
    std::fs::remove_dir_all(nodes[0].folder.parent().unwrap()).unwrap();
    scene.starts_and_stands_at(0).await;
    let line = "recover group-1 --as agency-a --sealers node-0,node-1 --restored";
    scene.refuses(line, "empty at block 0").await;
    scene.manifests.recovery = Some(scene.althing(&format!("{line} --force")).await.unwrap());
    scene.up().await;
    scene.commit().await;
}

#[tokio::test]
async fn up_fails_while_a_group_is_below_its_declared_checkpoint() {
    let _room = room::enter().await;
    let scene = Scene::start(1, 0, |_| {}).await;
    let path = scene.node(0).folder.join("conf/group.1.checkpoint");
    let read = || serde_json::from_slice::<Value>(&std::fs::read(&path).unwrap_or_default()).unwrap_or_default();
    until("a checkpoint", PATIENCE, || async { read()["checkpoint"].is_object() })
        .await
        .unwrap();
    let mut file = read();
    file["checkpoint"]["height"] = json!(1_000);
    let field = format!("  local: {}\n  groupId:", json!({"checkpoint": file.to_string()}));
    let manifests = scene.manifests.render().replace("  groupId:", &field);
    std::fs::write(scene.consortium.manifests().join("consortium.yaml"), manifests).unwrap();
    let error = scene
        .consortium
        .up_with(&["--timeout", "1"])
        .await
        .unwrap_err()
        .to_string();
    assert!(error.contains("names block 1000"), "{error}");
}

#[tokio::test]
async fn new_machine_gives_up_no_backup_by_itself() {
    let _room = room::enter().await;
    let mut scene = Scene::start(1, 1, |it| {
        it.backups.get_mut(&0).unwrap().spec["schedule"]["keep"] = 1.into()
    })
    .await;
    scene.commit().await;
    scene.althing("backup now").await.unwrap();
    let saved = scene.listed().await;
    let namespace = scene.consortium.state().join("default");
    let ledger = std::fs::read_dir(scene.target.path())
        .unwrap()
        .next()
        .unwrap()
        .unwrap()
        .path();
    let unmounted = scene.consortium.scratch().join("unmounted");
    scene.consortium.down().await.unwrap();
    std::fs::remove_dir_all(namespace.join("nodes")).unwrap();
    scene.refuses("backup list", "althing up").await;
    std::fs::rename(&ledger, &unmounted).unwrap();
    scene.starts_and_stands_at(0).await;
    scene.althing("backup now").await.unwrap();
    std::fs::remove_dir_all(&ledger).unwrap();
    std::fs::rename(&unmounted, &ledger).unwrap();
    scene.refuses("backup now", "which this ledger lacks").await;
    let line = "recover group-1 --as agency-a --sealers node-0 --restored";
    scene.refuses(line, "an empty disk again").await;
    // A backup that fails for another reason does not make the node forget the later blocks.
    std::fs::rename(&ledger, &unmounted).unwrap();
    std::fs::write(&ledger, "not a folder").unwrap();
    scene.althing("backup now").await.unwrap_err();
    scene.refuses(line, "an empty disk again").await;
    std::fs::remove_file(&ledger).unwrap();
    std::fs::rename(&unmounted, &ledger).unwrap();
    scene.manifests.recovery = Some(scene.althing(&format!("{line} --force")).await.unwrap());
    scene.up().await;
    scene.althing("backup now").await.unwrap();
    scene.consortium.down().await.unwrap();
    let both = scene.listed().await;
    assert!(both.starts_with(&saved) && both.len() > saved.len(), "{both:?}");

    // A start at block 0 on purpose, as the page has it.
    std::fs::remove_dir_all(namespace.join("nodes")).unwrap();
    std::fs::remove_file(namespace.join("genesis/group-1.json")).unwrap();
    scene.manifests.recovery = None;
    std::fs::rename(&ledger, &unmounted).unwrap();
    scene.up().await;
    for _ in 0..3 {
        scene.commit().await;
    }
    scene.althing("backup now").await.unwrap();
    std::fs::remove_dir_all(&ledger).unwrap();
    std::fs::rename(&unmounted, &ledger).unwrap();
    scene.refuses("backup now --full", "without a recovery").await;
    assert_eq!(scene.listed().await, both);
}

#[tokio::test]
async fn kept_vote_logs_need_a_recovery_only_if_blocks_are_lost() {
    let _room = room::enter().await;
    let mut scene = Scene::start(2, 2, |_| {}).await;
    scene.commit().await;
    scene.althing("backup now").await.unwrap();
    scene.commit().await;
    scene.lose_ledger(1).await;
    scene.up().await;
    scene.commit().await;

    scene.althing("backup now").await.unwrap();
    let height = scene.listed().await.last().unwrap().0;
    for _ in 0..3 {
        scene.commit().await;
    }
    scene.lose_ledger(0).await;
    scene.lose_ledger(1).await;
    scene.starts_and_stands_at(height).await;
    scene.recover().await;
    // Past the heights of the lost branch, and across the recovery once more.
    for _ in 0..4 {
        scene.commit().await;
    }
    scene.lose_ledger(1).await;
    scene.up().await;
    scene.commit().await;
    scene.althing("backup now").await.unwrap();
    scene.althing("backup verify").await.unwrap();
    assert!((0..2).all(|node| !scene.node(node).log().contains("equivocation")));
}

/// A second loss must not let the sealers decide the recovered height again.
#[tokio::test]
async fn recovery_frees_only_the_vote_logs_that_it_names() {
    let _room = room::enter().await;
    let mut scene = Scene::start(1, 1, |it| {
        it.edition = Edition::Sm;
        it.groups[0].state = StateKind::Mpt;
        it.encryption.insert(0, json!({"key": "a".repeat(64)}));
    })
    .await;
    let kept = scene.commit().await;
    // A later increment would supersede an increment, and the case returns to this backup.
    scene.althing("backup now --full").await.unwrap();
    let height = scene.listed().await.last().unwrap().0;
    scene.lose_disks(0..1).await;
    scene.starts_and_stands_at(height).await;
    let before = files(scene.target.path());
    scene.recover().await;
    scene.commit().await;
    scene.althing("backup now").await.unwrap();
    scene.althing("backup verify").await.unwrap();
    assert!(scene.has(0, kept).await);

    // First with the vote log that the document has freed, then with a new one.
    scene.lose_ledger(0).await;
    for file in files(scene.target.path()).iter().filter(|it| !before.contains(it)) {
        std::fs::remove_file(file).unwrap();
    }
    scene.starts_and_stands_at(height).await;
    assert!(scene.node(0).log().contains("keeps its vote log"));
    scene.lose_disks(0..1).await;
    scene.starts_and_stands_at(height).await;
    let node = scene.node(0);
    let adopted = || async { node.log().matches("has adopted its committee's recovery").count() == 2 };
    until("the second adoption", PATIENCE, adopted).await.unwrap();
    says(&node, "\"incarnation\"").await;
    assert_eq!(scene.rpc(0).height().await.unwrap(), height);
}

#[tokio::test]
async fn damaged_or_foreign_backup_is_named_and_not_restored() {
    let _room = room::enter().await;
    let mut scene = Scene::start(1, 1, |_| {}).await;
    let kept = scene.commit().await;
    scene.althing("backup now --full").await.unwrap();
    let older = files(scene.target.path());
    let lost = scene.commit().await;
    scene.althing("backup now").await.unwrap();
    let mut added = files(scene.target.path());
    added.retain(|it| !older.contains(it));
    let [increment] = added.try_into().unwrap();
    let part = older.last().unwrap();
    for bytes in files(scene.target.path()).iter().map(|it| std::fs::read(it).unwrap()) {
        assert!(
            !bytes.windows(32).any(|it| it == kept.as_slice()),
            "a transaction's hash can be read"
        );
    }

    let whole = std::fs::read(&increment).unwrap();
    std::fs::write(&increment, "damaged").unwrap();
    scene
        .refuses("backup verify", &format!("move {}", increment.display()))
        .await;
    std::fs::write(&increment, whole).unwrap();
    let key = scene.node(0).folder.join("backup/encryption-key");
    scene.consortium.suspend_supervisor().unwrap();
    std::fs::write(&key, "x".repeat(32)).unwrap();
    scene.refuses("backup now", "put the key back").await;
    scene.refuses("doctor", "is not backed up").await;
    scene.up().await;

    scene.refuses("backup restore node-0", "stop the node first").await;
    let height = scene.listed().await.iter().rfind(|(_, is_full)| *is_full).unwrap().0;
    let unsaved = scene.commit().await;
    let data = scene.node(0).folder.join("data/group1");
    scene.consortium.down().await.unwrap();
    scene
        .refuses("backup restore node-0 --group 1 --height 900", "end at block")
        .await;
    let said = scene
        .althing(&format!("backup restore node-0 --group 1 --height {height}"))
        .await
        .unwrap();
    assert!(said.contains(&format!("restored to block {height} ")), "{said}");
    let named = std::fs::read_to_string(data.join("lost-transactions.txt")).unwrap();
    assert_eq!(
        [kept, lost, unsaved].map(|it| named.matches(&it.to_string()).count()),
        [0, 1, 1]
    );
    assert!(data.join("votes.log").exists());

    // The backups are ahead of the ledger, and stay the newest until the recovery.
    scene.starts_and_stands_at(height).await;
    scene.refuses("backup now", "was returned to block").await;
    let earlier = scene.consortium.scratch().join("earlier");
    althing_e2e::copy_folder(scene.target.path(), &earlier).unwrap();
    scene.recover().await;
    scene.commit().await;

    // Without a backup from after the recovery, a new disk returns to the recovery's block, and not to the abandoned ones after it.
    scene.lose_disks(0..1).await;
    std::fs::remove_dir_all(scene.target.path()).unwrap();
    althing_e2e::copy_folder(&earlier, scene.target.path()).unwrap();
    std::fs::rename(part, part.with_extension("away")).unwrap();
    scene.consortium.up_with(&["--timeout", "1"]).await.unwrap_err();
    says(
        &scene.node(0),
        r#""error":"group 1 has no ledger and cannot read its backups"#,
    )
    .await;
    std::fs::rename(part.with_extension("away"), part).unwrap();
    says(&scene.node(0), &format!("\"height\":{height},")).await;
    assert!(scene.has(0, kept).await);
    // If the node had refreshed its checkpoint after the recovery, it knows that it lacks blocks and denies nothing.
    match scene.rpc(0).receipt(lost).await {
        Ok(receipt) => assert!(receipt.is_none()),
        Err(error) => assert!(
            error.to_string().contains(&format!("blocks after {height} ")),
            "{error}"
        ),
    }
}

#[tokio::test]
async fn node_returns_when_its_first_starts_are_killed() {
    let _room = room::enter().await;
    let mut scene = Scene::start(1, 1, |_| {}).await;
    let last = scene.commit().await;
    scene.althing("backup now").await.unwrap();
    let node = scene.node(0);
    let height = scene.rpc(0).height().await.unwrap();
    scene.lose_disks(0..1).await;
    // The pauses only spread the kills over the work.
    for pause_ms in (0..10).map(|it| it * 30) {
        let mut process = node.start_as_it_is().unwrap();
        tokio::time::sleep(Duration::from_millis(pause_ms)).await;
        process.kill().await.unwrap();
    }
    scene.starts_and_stands_at(height).await;
    assert!(scene.has(0, last).await);
}

#[tokio::test]
async fn schedule_goes_on_after_an_outage_of_s3() {
    let _room = room::enter().await;
    let mut s3 = S3::start("127.0.0.1").unwrap();
    let endpoint = format!("http://127.0.0.1:{}", s3.port());
    let mut scene = Scene::start(1, 1, |it| {
        let plan = it.backups.get_mut(&0).unwrap();
        plan.spec = json!({
            "target": {"s3": {"bucket": S3::BUCKET, "prefix": "trade", "endpoint": endpoint}},
            "schedule": {"every": "1s", "keep": 1},
        });
        plan.secret["access-key-id"] = S3::ACCESS_KEY.into();
        plan.secret["secret-access-key"] = S3::SECRET_KEY.into();
    })
    .await;
    let node = scene.node(0);
    let has_failed = async |wanted: f64| {
        let is_so = || async { node.metric("althing_backup_failed{group=\"1\"}").await == Some(wanted) };
        until("the metric of failed backups", COMMAND, is_so).await.unwrap();
    };
    s3.kill().unwrap();
    let during = scene.commit().await;
    has_failed(1.0).await;
    let status = scene.althing("status").await.unwrap();
    let unwrapped = status.replace('\n', " ");
    assert!(unwrapped.contains("the last attempt failed"), "{status}");
    s3.restart().unwrap();
    has_failed(0.0).await;

    let secret = node.folder.join("backup/secret-access-key");
    std::fs::write(&secret, "another").unwrap();
    scene.refuses("backup now", "credentials").await;
    std::fs::write(&secret, S3::SECRET_KEY).unwrap();
    scene.althing("backup now --full").await.unwrap();
    let height = scene.rpc(0).height().await.unwrap();
    assert_eq!(scene.listed().await, [(height, true)]);
    scene.althing("backup verify").await.unwrap();

    // With Object Lock and without the permission to delete, backups succeed and the old ones stay.
    let cleanup_failed = "althing_backup_cleanup_failed{group=\"1\"}";
    s3.lock_bucket().unwrap();
    scene.althing("backup now --full").await.unwrap();
    scene.althing("backup now --full").await.unwrap();
    assert_eq!(scene.listed().await, [(height, true); 3]);
    let locked = scene.commit().await;
    scene.althing("backup now").await.unwrap();
    let height = scene.rpc(0).height().await.unwrap();
    has_failed(0.0).await;
    let is_reported = || async {
        let is_denial = |line: &str| line.contains("cannot be deleted") && line.contains("AccessDenied");
        node.metric(cleanup_failed).await == Some(1.0) && node.log().lines().any(is_denial)
    };
    until("the report of the failed clean-up", COMMAND, is_reported)
        .await
        .unwrap();
    assert!(!node.log().contains(S3::SECRET_KEY));
    scene.lose_disks(0..1).await;
    scene.starts_and_stands_at(height).await;
    assert!(scene.has(0, during).await && scene.has(0, locked).await);
}

#[tokio::test]
async fn page_about_backups_can_be_followed() {
    let _room = room::enter().await;
    let page = Page::read("guides/backup.md").unwrap();
    let commands = ["## Back up on one machine", "## Clean up"]
        .map(|heading| page.section(heading).unwrap().commands().unwrap())
        .concat();
    let said = Shell::new()
        .unwrap()
        .run_commands(&commands, 3 * COMMAND)
        .await
        .unwrap();
    assert!(
        said.contains("the backup is sound") && said.contains("restored to block"),
        "{said}"
    );
}
