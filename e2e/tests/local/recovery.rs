//! A group that lost its quorum for ever goes on by its committee's word (spec/governance.md 5, ADR 0016), as two agencies do it with the
//! commands and manifests of docs/guides/quorum-recovery.md.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use althing_e2e::{Account, Consortium, MACHINE_FUNCTIONS, Manifests, Member, PATIENCE, Rpc, Shell, run, until};
use serde_json::json;
use tokio::process::Child;

use crate::room;

const GROUP: u32 = 1;
/// How long one command may take.
const COMMAND: Duration = Duration::from_secs(60);

/// Two agencies with two nodes each; group 1 is sealed by all four, and both have a seat. `recovery` is a field of the group.
fn manifest(recovery: &str) -> String {
    let plain = Manifests::uniform(4, 1).render();
    let agency_a = "---\napiVersion: althing.dev/v1alpha1\nkind: Agency\nmetadata: {name: agency-a}\nspec: {consortium: trade, approval: Manifest}\n";
    let agencies = format!("{agency_a}{}", agency_a.replace("agency-a", "agency-b"));
    let seat_a = "seats: [{agency: agency-a, weight: 1}]";
    let seats = "seats: [{agency: agency-a, weight: 1}, {agency: agency-b, weight: 1}]";
    let of = |node: usize, agency: &str| format!("metadata: {{name: node-{node}}}\nspec: {{agency: {agency}}}\n");
    let mut changed = vec![
        (agency_a.to_owned(), agencies),
        (seat_a.to_owned(), seats.to_owned()),
        ("  groupId: 1\n".to_owned(), format!("  groupId: 1\n{recovery}")),
    ];
    changed.extend([1, 3].map(|node| (of(node, "agency-a"), of(node, "agency-b"))));
    changed.into_iter().fold(plain, |text, (from, to)| {
        assert!(text.contains(&from), "{from} in {text}");
        text.replacen(&from, &to, 1)
    })
}

struct Scene {
    /// Dropped after the consortium that reads it.
    consortium: Consortium,
    folder: tempfile::TempDir,
    nodes: Vec<Member>,
    account: Account,
    nonce: u64,
}

impl Scene {
    async fn start() -> Self {
        let folder = tempfile::Builder::new().prefix("althing-recovery-").tempdir().unwrap();
        let manifests = folder.path().join("manifests");
        std::fs::create_dir(&manifests).unwrap();
        std::fs::write(manifests.join("trade.yaml"), manifest("")).unwrap();
        let consortium = Consortium::start_folder(&manifests).await.unwrap();
        let nodes = consortium.members().unwrap();
        let account = consortium
            .account("recovery", &nodes[0].rpc(GROUP).unwrap())
            .await
            .unwrap();
        Self {
            consortium,
            folder,
            nodes,
            account,
            nonce: 0,
        }
    }

    fn rpc(&self, node: usize) -> Rpc {
        self.nodes[node].rpc(GROUP).unwrap()
    }

    /// A transaction through a node is in a block.
    async fn commits(&mut self, node: usize) {
        let (raw, hash) = self.account.nothing(self.nonce);
        self.nonce += 1;
        let rpc = self.rpc(node);
        rpc.send_raw(&raw).await.unwrap();
        rpc.mined(hash, PATIENCE).await.unwrap();
    }

    /// `althing recover`: the document, in a file.
    async fn recover(&self, name: &str, arguments: &[&str]) -> PathBuf {
        let mut command = self.consortium.althing().unwrap();
        command.args(["recover", "group-1"]).args(arguments);
        let document = run(&mut command, COMMAND).await.unwrap();
        let file = self.folder.path().join(name);
        std::fs::write(&file, document).unwrap();
        file
    }

    /// The digest that `althing recover` prints for a document.
    async fn digest(&self, document: &Path) -> String {
        let mut command = self.consortium.althing().unwrap();
        command.args(["recover", "group-1", "--document"]).arg(document);
        let output = command.output().await.unwrap();
        let said = String::from_utf8_lossy(&output.stderr).into_owned();
        let named = said.split_once("recovery ").and_then(|(_, rest)| rest.split_once(':'));
        named.unwrap_or_else(|| panic!("{said}")).0.to_owned()
    }

    /// Puts a document into the nodes' folders, as every agency's manifest would.
    fn install(&self, document: &Path, nodes: &[usize]) {
        for node in nodes {
            let to = self.nodes[*node].folder.join("conf").join("group.1.recovery");
            std::fs::copy(document, to).unwrap();
        }
    }

    /// Puts a document into the manifest, and applies it: whatever was down is started too.
    async fn declare(&self, document: &Path) {
        let text = std::fs::read_to_string(document).unwrap();
        let lines: String = text.lines().map(|line| format!("    {line}\n")).collect();
        let manifest = manifest(&format!("  recovery: |\n{lines}"));
        std::fs::write(self.folder.path().join("manifests").join("trade.yaml"), manifest).unwrap();
        self.consortium.up().await.unwrap();
    }

    async fn sealers(&self, node: usize) -> usize {
        let rpc = self.rpc(node);
        let listed = rpc.call::<Vec<String>>("getSealerList", json!([GROUP]));
        listed.await.unwrap_or_default().len()
    }

    /// Starts a killed node with its old disk, and waits until it answers. Its ports may be taken for a moment by the one that was killed.
    async fn start_again(&self, node: usize) -> Child {
        let member = &self.nodes[node];
        let rpc = self.rpc(node);
        let begun = Instant::now();
        let mut process = member.start_as_it_is().unwrap();
        while rpc.height().await.is_err() {
            assert!(begun.elapsed() < PATIENCE, "{} does not answer", member.name);
            if process.try_wait().unwrap().is_some() {
                process = member.start_as_it_is().unwrap();
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        process
    }

    /// The ledgers of these nodes become equal, whichever of them is still starting.
    async fn become_equal(&self, nodes: &[usize]) {
        for node in nodes {
            let rpc = self.rpc(*node);
            let name = &self.nodes[*node].name;
            until(&format!("{name} to answer"), PATIENCE, || async {
                rpc.height().await.is_ok()
            })
            .await
            .unwrap();
        }
        let nodes: Vec<Member> = nodes.iter().map(|node| self.nodes[*node].clone()).collect();
        let equal = self.consortium.ledgers_are_equal(GROUP, &nodes, PATIENCE);
        equal.await.unwrap();
    }

    async fn refused(&self, node: usize, wanted: f64) {
        let series = "althing_recovery_refused{group=\"1\"}";
        until("the alarm of a recovery", PATIENCE, || async {
            self.nodes[node].metric(series).await == Some(wanted)
        })
        .await
        .unwrap();
    }

    async fn doctor(&self) -> String {
        let mut command = self.consortium.althing().unwrap();
        let output = command.arg("doctor").output().await.unwrap();
        String::from_utf8_lossy(&output.stdout).into_owned()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_group_that_lost_its_quorum_goes_on_by_its_committees_word() {
    let _room = room::enter().await;
    let mut scene = Scene::start().await;
    scene.commits(0).await;
    scene.become_equal(&[0, 1, 2, 3]).await;
    scene.nodes[2].kill().await.unwrap();
    scene.nodes[3].kill().await.unwrap();
    let height = scene.rpc(0).height().await.unwrap();

    // A member that runs but does not respond may have acknowledged later blocks.
    scene.nodes[1].freeze().unwrap();
    let mut command = scene.consortium.althing().unwrap();
    command.args(["recover", "group-1", "--sealers", "node-0", "--as", "agency-a"]);
    let outcome = run(&mut command, COMMAND).await;
    scene.nodes[1].thaw().unwrap();
    let refusal = outcome.unwrap_err().to_string();
    assert!(
        refusal.contains("Node node-1 runs and may have the newest block"),
        "{refusal}"
    );

    // A client's transaction waits: with two of four no block is made, and both have voted for the next one.
    let (raw, waiting) = scene.account.nothing(scene.nonce);
    scene.nonce += 1;
    scene.rpc(0).send_raw(&raw).await.unwrap();

    // One of two seats is not above half: the group goes on as it is, and says why.
    let half = scene
        .recover("half", &["--sealers", "node-0,node-1", "--as", "agency-a"])
        .await;
    scene.install(&half, &[0]);
    scene.refused(0, 1.0).await;
    let told = scene.doctor().await;
    assert!(told.contains("seats of weight 1 signed it, 2 are needed"), "{told}");
    assert_eq!(scene.rpc(0).height().await.unwrap(), height);
    assert_eq!(scene.sealers(0).await, 4);

    let whole = scene
        .recover(
            "whole",
            &["--document", &half.display().to_string(), "--as", "agency-b"],
        )
        .await;
    scene.install(&whole, &[0, 1]);
    let rpc = scene.rpc(1);
    rpc.mined(waiting, PATIENCE).await.unwrap();
    scene.refused(0, 0.0).await;
    assert_eq!(scene.sealers(1).await, 2);
    scene.commits(1).await;

    // The lost node returns with its old disk and without the document: the group might have abandoned that, so the node waits.
    let mut back = scene.start_again(3).await;
    scene.refused(3, 1.0).await;
    assert_eq!(scene.rpc(3).height().await.unwrap(), height);
    let told = scene.nodes[3].log();
    assert!(told.contains("which is not installed on this node"), "{told}");
    // The chain has the document. With it the node follows, but does not vote.
    scene.install(&scene.recover("recorded", &["--recorded"]).await, &[3]);
    scene.refused(3, 0.0).await;
    scene.become_equal(&[0, 1, 3]).await;
    assert_eq!(scene.sealers(3).await, 2);
    // A node that has the block needs the file no more.
    scene.nodes[0].kill().await.unwrap();
    std::fs::remove_file(scene.nodes[0].folder.join("conf").join("group.1.recovery")).unwrap();
    let mut again = scene.start_again(0).await;
    scene.commits(1).await;
    scene.become_equal(&[0, 1, 3]).await;

    // By manifest it reaches every node; the one that was still down follows as well.
    for process in [&mut back, &mut again] {
        process.kill().await.unwrap();
    }
    scene.declare(&whole).await;
    scene.become_equal(&[0, 1, 2, 3]).await;
    assert!(scene.nodes[2].folder.join("conf").join("group.1.recovery").exists());
    scene.refused(2, 0.0).await;
    assert_eq!(scene.sealers(2).await, 2);

    // No node misses the document now, but the next one with a new disk would.
    let lacks = "its manifest lacks the group's recovery";
    assert!(!scene.doctor().await.contains(lacks));
    scene.consortium.down().await.unwrap();
    std::fs::write(scene.folder.path().join("manifests").join("trade.yaml"), manifest("")).unwrap();
    scene.consortium.up().await.unwrap();
    let told = scene.doctor().await;
    assert!(told.contains(lacks), "{told}");
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_recovery_is_superseded_by_its_replacement() {
    const BOTH: [&str; 4] = ["--as", "agency-a", "--as", "agency-b"];
    let _room = room::enter().await;
    let mut scene = Scene::start().await;
    scene.commits(0).await;
    scene.become_equal(&[0, 1, 2, 3]).await;
    for lost in [2, 3] {
        scene.nodes[lost].kill().await.unwrap();
    }
    let sealers = |names: &'static str| [&["--sealers", names], &BOTH[..]].concat();
    let first = scene.recover("first", &sealers("node-0,node-1")).await;
    scene.install(&first, &[0]);
    until("node-0 to follow the first document", PATIENCE, || async {
        scene.nodes[0].log().contains("has adopted its committee's recovery")
    })
    .await
    .unwrap();
    // The second of its two sealers is lost before it has the document: the group cannot go on that way.
    scene.nodes[1].kill().await.unwrap();
    let height = scene.rpc(0).height().await.unwrap();

    // Another document from the same block, which does not say that the first one led nowhere.
    let silent = scene.recover("silent", &sealers("node-0")).await;
    scene.install(&silent, &[0]);
    scene.refused(0, 1.0).await;
    let told = scene.doctor().await;
    assert!(told.contains("follows recovery"), "{told}");
    assert_eq!(scene.rpc(0).height().await.unwrap(), height);

    let digest = scene.digest(&first).await;
    let replaces = [&sealers("node-0")[..], &["--replaces", &digest]].concat();
    let second = scene.recover("second", &replaces).await;
    scene.install(&second, &[0]);
    scene.refused(0, 0.0).await;
    scene.commits(0).await;
    assert_eq!(scene.sealers(0).await, 1);

    // After one more recovery, the newest document alone leads a lost node across both.
    let third = scene
        .recover("third", &[&sealers("node-0")[..], &["--force"]].concat())
        .await;
    let before = scene.rpc(0).height().await.unwrap();
    scene.install(&third, &[0, 1]);
    until("the block of the third document", PATIENCE, || async {
        scene.rpc(0).height().await.is_ok_and(|height| height > before)
    })
    .await
    .unwrap();
    let mut back = scene.start_again(1).await;
    scene.become_equal(&[0, 1]).await;
    assert_eq!(scene.sealers(1).await, 1);
    back.kill().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn two_companies_start_a_new_group_without_its_third_founder() {
    let _room = room::enter().await;
    let mut shell = Shell::new().unwrap();
    for company in ["a", "b", "c"] {
        shell.add_machine(company).unwrap();
    }
    let script = r#"
a init trade --agency a --nodes 3 -f a
a invite b -f a
b join b-invitation.yaml --nodes 1 -f b
a admit b-application.yaml -f a
a accept group-1-welcome.yaml --phrase "$(cat a/founding-phrase.txt)" --no-wait -f a
b accept group-1-welcome.yaml --phrase "$(cat a/founding-phrase.txt)" -f b
a invite c -f a
c join c-invitation.yaml --nodes 1 -f c
a admit c-application.yaml --phrase "$(cat c/phrase.txt)" -f a
c accept c-welcome.yaml --phrase "$(b phrase)" -f c
eventually 'b approvals | grep -o "^0x[0-9a-f]*"'
b vote $(grep ^0x last.txt) --phrase "$(cat c/phrase.txt)" -f b
eventually 'b status | grep -E "^c-0 .*connected .*sealer"'
c down --yes

tee a/rates.yaml >b/rates.yaml <<END
apiVersion: althing.dev/v1alpha1
kind: Group
metadata: {name: rates}
spec:
  consortium: trade
  groupId: 2
  genesis:
    timestamp: "2026-01-01T00:00:00Z"
    sealers: [a-0, a-1, b-0, c-0]
    committee: {seats: [{agency: a}, {agency: b}, {agency: c}], threshold: 50}
END
hash=$( (a up -f a --timeout 2 2>&1 || true) | grep -oP 'have the hash \K0x[0-9a-f]+' | sed -n 1p)
sed -i "s/^  genesis:/&\n    hash: '$hash'/" a/rates.yaml b/rates.yaml
a up -f a --timeout 2 || true
b up -f b --timeout 2 || true
advice() { ($1 doctor || true) | tr -s ' \n' ' '; }
eventually 'advice a | grep "needs all of its 4 sealers to begin; it waits for c-0"'
advice a; b doctor || true

create="a recover rates --sealers a-0,a-1,b-0 --as a"
refused 'add --new-group' $create
refused 'lets only 2 of its 3 sealers vote' $create --new-group
$create --new-group $(advice b | grep -o -- '--incarnation 0x[0-9a-f]*') >group.2.recovery
refused 'add --new-group' b recover rates --document group.2.recovery --as b
b recover rates --document group.2.recovery --as b --new-group >signed.recovery
{ echo '  recovery: |'; sed 's/^/    /' signed.recovery; } | tee -a a/rates.yaml >>b/rates.yaml
a up -f a --timeout 2 || true
b up -f b
eventually 'a status | grep -E "^2 +rates .* 3 of 3"'
[ $(b console --group 2 getBlockNumber) -gt 0 ]
"#;
    let script = format!("{MACHINE_FUNCTIONS}{script}");
    println!("{}", shell.run_commands(&script, 6 * COMMAND).await.unwrap());
}
