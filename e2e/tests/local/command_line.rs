//! The everyday commands of `althing`, on a copy of the quickstart sample.

use std::collections::BTreeMap;
use std::time::Duration;

use althing_e2e::{Page, Shell};
use serde_json::Value;

use crate::room;

/// The time limit for one call of [`Sample::run`].
const COMMANDS: Duration = Duration::from_secs(240);

/// A shell whose folder `sample` has the manifests.
struct Sample(Shell);

impl Sample {
    async fn copy() -> Self {
        let sample = Self(Shell::new().unwrap());
        sample.run("cp -r deploy/samples/quickstart sample").await;
        sample
    }

    async fn start() -> Self {
        let sample = Self::copy().await;
        sample.run("althing up -f sample").await;
        sample
    }

    /// Runs commands that must succeed, and returns their standard output and error.
    async fn run(&self, commands: &str) -> String {
        self.0
            .run_commands(&format!("exec 2>&1\n{commands}"), COMMANDS)
            .await
            .unwrap()
    }

    /// Runs a command that must fail with all of `words`.
    async fn refuses(&self, command: &str, words: &[&str]) {
        let said = self.run(&format!("if {command}; then exit 1; fi")).await;
        assert_says(&said, &[&["error: "], words].concat());
    }

    async fn status(&self) -> Value {
        serde_json::from_str(&self.run("althing status -o json 2>/dev/null || true").await).unwrap()
    }

    /// Returns the process id of each running node.
    async fn pids(&self) -> BTreeMap<String, u64> {
        let status = self.status().await;
        let nodes = status["nodes"].as_array().unwrap().iter();
        nodes
            .filter_map(|it| Some((it["name"].as_str()?.to_owned(), it["pid"].as_u64()?)))
            .collect()
    }

    fn edit(&self, file: &str, old: &str, new: &str) {
        let path = self.0.folder().join("sample").join(file);
        let text = std::fs::read_to_string(&path).unwrap();
        assert!(text.contains(old), "{old:?} is not in {file}");
        std::fs::write(path, text.replacen(old, new, 1)).unwrap();
    }
}

#[track_caller]
fn assert_says(said: &str, words: &[&str]) {
    for words in words {
        assert!(said.contains(words), "{words:?} is not in:\n{said}");
    }
}

#[tokio::test]
async fn one_node_stops_and_restarts_only_while_the_quorum_stays() {
    let _room = room::enter().await;
    let sample = Sample::start().await;
    let first = sample.pids().await;

    sample.run("althing restart bank-0").await;
    let mut expected = sample.pids().await;
    let changed: Vec<_> = first.keys().filter(|it| expected[*it] != first[*it]).collect();
    assert_eq!(changed, ["bank-0"]);

    sample.run("althing stop carrier-0").await;
    expected.remove("carrier-0");
    for command in ["althing stop bank-0", "althing restart bank-0"] {
        sample.refuses(command, &["bank-0 was left running", "carrier-0"]).await;
    }
    sample.refuses("althing stop bank0", &["did you mean bank-0?"]).await;
    assert_eq!(sample.pids().await, expected);
    sample.run("althing token revoke subject/nobody --as bank").await;
    assert_eq!(sample.pids().await, expected);
    sample.run("althing restart carrier-0; althing status").await;

    // A restart neither applies an edit nor starts the other nodes.
    sample.edit("agencies.yaml", "approval: Manifest", "approval: Manual");
    sample
        .refuses("althing restart bank-0", &["have changed since the last althing up"])
        .await;
    sample.run("althing up; althing down").await;
    sample
        .refuses("althing restart bank-0 --timeout 2", &["not ready"])
        .await;
    assert_eq!(Vec::from_iter(sample.pids().await.into_keys()), ["bank-0"]);
    sample.run("althing up").await;

    sample
        .refuses(
            "althing up -f deploy/samples/four-agencies",
            &["holds the consortium quickstart", "--state DIR"],
        )
        .await;
    sample
        .refuses("althing init other -f other", &["holds the consortium quickstart"])
        .await;
    sample
        .run("cp -r sample namesake; sed -i 's/chainId: .*/chainId: 7/' namesake/consortium.yaml")
        .await;
    sample
        .refuses("althing up -f namesake", &["another chain id", "--state DIR"])
        .await;
    sample.run("test ! -e other; althing status").await;
    metrics_are_in_the_reference(&sample).await;
}

/// Checks the page of metrics, which is generated from the sources, against a running node.
async fn metrics_are_in_the_reference(sample: &Sample) {
    let status = sample.status().await;
    let served = sample.run(&format!("curl -sS {}", status["nodes"][0]["metrics"])).await;
    let page = Page::read("reference/metrics.md").unwrap().table_rows().join("\n");
    let types = served
        .lines()
        .filter_map(|line| line.strip_prefix("# TYPE ")?.split_once(' '));
    assert!(types.clone().count() > 40, "{served}");
    for (name, kind) in types {
        let suffix = if kind == "counter" { "_total" } else { "" };
        assert!(
            page.contains(&format!("| `{name}{suffix}` | {kind} |")),
            "the page lacks the {kind} {name}"
        );
    }
}

#[tokio::test]
async fn dry_run_shows_restarts_and_votes_and_changes_nothing() {
    let _room = room::enter().await;
    let sample = Sample::copy().await;
    let said = sample
        .run("althing up -f sample --dry-run; test ! -e $ALTHING_STATE")
        .await;
    assert_says(&said, &["start    bank-0", "the genesis"]);

    let said = sample.run("althing up -f sample").await;
    let group = sample.status().await["groups"][0].take();
    let request = r#"{"jsonrpc":"2.0","id":1,"method":"eth_chainId"}"#;
    let answer = sample
        .run(&format!("curl -sS -d '{request}' {}", group["endpoint"]))
        .await;
    assert_says(&answer, &[&format!("{:#x}", group["chainId"].as_u64().unwrap())]);
    assert_says(
        &said,
        &[&format!(
            "{}  {}",
            group["chainId"],
            group["endpoint"].as_str().unwrap()
        )],
    );
    assert_says(&sample.run("althing up --dry-run").await, &["would change nothing"]);

    let bank_1 = "  agency: bank\n  settings: {rpc.max_connections: '99'}\n---\napiVersion: althing.dev/v1alpha1\nkind: Node\n\
        metadata: {name: bank-1, namespace: quickstart}\nspec: {agency: bank}\n";
    sample.edit("nodes.yaml", "  agency: bank\n", bank_1);
    sample.edit(
        "groups.yaml",
        "  # agreed:",
        "  agreed: {members: [{node: bank-1, role: Observer, change: 1}]}",
    );
    // Running nodes write to their logs, ledgers and checkpoints.
    let files = "cd $ALTHING_STATE; find . \\( -name data -o -name log -o -name '*.checkpoint' \\) -prune -o -type f -exec cksum {} + | sort";
    let before = (sample.run(files).await, sample.pids().await);
    let said = sample.run("althing up --dry-run").await;
    assert_says(
        &said,
        &[
            "keys for bank-1",
            "start    bank-1",
            "restart  bank-0",
            "vote     as bank in trade: bank-1",
        ],
    );
    assert!(!said.contains("restart  carrier-0"), "{said}");
    assert_eq!((sample.run(files).await, sample.pids().await), before);
    assert_eq!(sample.status().await["groups"][0]["height"], group["height"]);

    sample
        .run("mkdir $ALTHING_STATE/.dry-run-left; althing up; test ! -e $ALTHING_STATE/.dry-run-left")
        .await;
    let after = sample.pids().await;
    assert!(after["bank-0"] != before.1["bank-0"] && after["carrier-0"] == before.1["carrier-0"]);
    for group in ["trade", "1"] {
        assert_says(
            &sample
                .run(&format!("althing console --group {group} -o json getObserverList"))
                .await,
            &["[\""],
        );
    }
}

#[tokio::test]
async fn mistakes_in_manifests_name_their_line_and_the_nearest_name() {
    let _room = room::enter().await;
    let sample = Sample::copy().await;
    sample.edit("groups.yaml", "sealers: [bank-0,", "sealrs: [bank-o,");
    sample
        .refuses(
            "althing up -f sample",
            &[
                "sample/groups.yaml:15: Group/trade: spec.genesis.sealrs",
                "did you mean sealers?",
            ],
        )
        .await;
    sample.edit("groups.yaml", "sealrs", "sealers");
    for command in ["althing up -f sample --dry-run", "althing up -f sample"] {
        sample
            .refuses(
                command,
                &["sample/groups.yaml:15: Group/trade: ", "did you mean bank-0?"],
            )
            .await;
    }
    sample.edit("groups.yaml", "bank-o", "bank-0");
    sample.edit("groups.yaml", "agency: carrier", "agency: carier");
    sample
        .refuses(
            "althing up",
            &["groups.yaml:24: Group/trade: ", "did you mean carrier?"],
        )
        .await;
    sample.edit("groups.yaml", "carier", "carrier");
    sample.run("althing up").await;
    sample.edit(
        "groups.yaml",
        "  # agreed:",
        "  agreed: {members: [{node: bank0, role: Observer, change: 1}]}",
    );
    for command in ["althing up --dry-run", "althing up"] {
        sample
            .refuses(command, &["groups.yaml:35: Group/trade: ", "did you mean bank-0?"])
            .await;
    }
}

#[tokio::test]
async fn up_fails_until_the_backup_target_works() {
    let _room = room::enter().await;
    let sample = Sample::start().await;
    let target = sample.0.folder().join("backups");
    let backup = format!(
        "  agency: bank\n  backup: {{target: {{folder: '{}'}}, encryptionKeySecretName: key}}\n---\napiVersion: v1\nkind: Secret\n\
         metadata: {{name: key, namespace: quickstart}}\nstringData: {{encryption-key: '{}'}}\n",
        target.display(),
        "5a".repeat(32)
    );
    sample.edit("nodes.yaml", "  agency: bank\n", &backup);
    sample
        .refuses("althing up -f sample", &["backups do not work", "bank-0"])
        .await;
    sample
        .run("mkdir backups; althing up; althing backup list --group trade")
        .await;

    sample.edit("nodes.yaml", "5a5a", "6b6b");
    assert_says(
        &sample.run("althing up --dry-run").await,
        &["update   nodes/bank-0/backup/encryption-key"],
    );
    sample.refuses("althing up", &["backups do not work", "bank-0"]).await;
    sample.edit("nodes.yaml", "6b6b", "5a5a");
    sample.run("althing up; mv backups elsewhere; touch backups").await;
    sample.refuses("althing up", &["backups do not work", "bank-0"]).await;
}

#[tokio::test]
async fn person_with_a_seat_votes_with_a_key_file() {
    let _room = room::enter().await;
    let sample = Sample::start().await;
    let made = sample.run("althing console newAccount person.pem").await;
    let account = &made[made.find("0x").unwrap()..][..42];
    let seat = format!(
        "for agency in bank carrier exporter; do althing console --as $agency --allow-unverified-seat grantCommitteeMember {account}; done"
    );
    sample.run(&seat).await;
    sample
        .run("althing console --as bank setSystemConfigByKey heartbeat 60")
        .await;
    let open: Value = serde_json::from_str(&sample.run("althing approvals -o json 2>/dev/null").await).unwrap();
    let vote = format!("althing vote {} --key", open[0]["id"]);
    sample.run("althing console newAccount stranger.pem").await;
    sample.refuses(&format!("{vote} stranger.pem"), &["has no seat"]).await;
    assert_says(&sample.run(&format!("{vote} person.pem")).await, &["2 of the 3"]);
}

#[tokio::test]
async fn bare_programs_print_their_commands_under_headings() {
    let sample = Sample::copy().await;
    assert_says(
        &sample.run("althing").await,
        &["Everyday commands:\n  up ", "Back up and repair:"],
    );
    assert_says(&sample.run("kubectl-althing").await, &["Everyday commands:\n  status "]);
}
