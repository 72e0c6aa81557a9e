//! The examples of docs/add-ons/privacy.md, followed word by word on the samples for FISCO's contracts.

use std::time::Duration;

use althing_e2e::{Page, Shell, repository};
use serde_json::Value;

use crate::room;

const PATIENCE: Duration = Duration::from_secs(300);
const CAST: &str = "e2e/clients/js/node_modules/@foundry-rs/cast-linux-amd64/bin/cast";

/// The `sh` blocks of a section, and the output that it promises.
fn example(heading: &str) -> (Vec<String>, String) {
    let section = Page::read("add-ons/privacy.md").unwrap().section(heading).unwrap();
    (section.blocks("sh").unwrap(), section.blocks("text").unwrap().concat())
}

/// Starts a sample as the page does, and returns the output of the commands that follow in the same shell.
async fn follow(sample: &str, commands: &str) -> String {
    let _room = room::enter().await;
    let shell = Shell::new().unwrap();
    shell.install("cast", &repository().join(CAST)).unwrap();
    let start = Page::read("add-ons/privacy.md")
        .unwrap()
        .section("## Start a group")
        .unwrap();
    let start = start.commands().unwrap().replace("samples/fisco", sample);
    let start = start.replace(":8545", ":$((8545 + ALTHING_PORT_OFFSET))");
    let script = format!("{{\n{start}}} >&2\n{commands}");
    shell.run_commands(&script, PATIENCE).await.unwrap()
}

async fn system_contracts_answer(sample: &str) {
    let examples = [
        "## Add encrypted numbers",
        "## Sign as one of several keys",
        "## Sign as a member of a group",
    ];
    let mut commands = String::new();
    let mut expected = String::new();
    for (blocks, output) in examples.map(example) {
        commands += &blocks.concat();
        expected += &output;
    }
    // The last scalar of the group signature changes. The creation's code returns TIMESTAMP.
    commands += r#"
cast call 0x0000000000000000000000000000000000005004 'groupSigVerify(string,string,string,string)(bool)' \
  "${signature:0:600}00000000" 'invoice 42 is false' "$issuer" auditors-2026
stat -c %a auditor.key ann.credential
althing privacy keygen ring bob.key 2>/dev/null || echo kept
cast to-dec "$(cast call --block 0 --create 0x425f5260205ff3)"
cast block 0 --field timestamp
"#;
    expected += "false\n600\n600\nkept\n1767225600000\n1767225600\n";
    assert_eq!(follow(sample, &commands).await, expected);
}

#[tokio::test]
async fn numbers_are_added_and_only_true_signatures_accepted() {
    system_contracts_answer("samples/fisco").await;
}

#[tokio::test]
async fn the_sm_sample_has_privacy_contracts_and_milliseconds() {
    system_contracts_answer("samples/fisco-sm").await;
}

#[tokio::test]
async fn a_groth16_verifier_accepts_only_the_true_proof() {
    let (blocks, expected) = example("## Prove a statement");
    let (install, steps) = blocks.split_first().unwrap();
    // `scripts/setup.sh zk` has installed the same versions.
    let package = repository().join("e2e/clients/zk");
    let pinned: Value = serde_json::from_slice(&std::fs::read(package.join("package.json")).unwrap()).unwrap();
    for (name, version) in pinned["dependencies"].as_object().unwrap() {
        assert!(install.contains(&format!(" {name}@{}", version.as_str().unwrap())));
    }
    let modules = package.join("node_modules");
    assert!(modules.is_dir(), "run scripts/setup.sh zk");
    // Two points of the proof change places.
    let changed = r#"cast call "$verifier" "$verify" "$c" "$b" "$a" "$product""#;
    let commands = format!("ln -s '{}' .\n{}{changed}\n", modules.display(), steps.concat());
    let said = follow("samples/fisco", &commands).await;
    assert!(said.ends_with(&format!("{expected}false\n")), "{said}");
}
