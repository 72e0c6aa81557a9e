//! An agency replaces its CA key, as "Replace an agency's CA key" in docs/guides/keys.md describes.

use std::time::Duration;

use althing_e2e::Page;

use crate::invitations::founded;
use crate::room;

const PATIENCE: Duration = Duration::from_secs(120);

#[tokio::test(flavor = "multi_thread")]
async fn agency_replaces_its_ca_key_and_the_old_one_is_revoked() {
    let _room = room::enter().await;
    let desk = founded("").await;
    let page = Page::read("guides/keys.md").unwrap();
    let section = page.section("## Replace an agency's CA key").unwrap();
    let [export, confirm, refresh] = &section.blocks("sh").unwrap()[..] else {
        panic!("the section has three blocks of commands");
    };
    let run = async |commands: &str| desk.run_commands(commands, PATIENCE).await.unwrap();
    let at = |company: &str, commands: &str| commands.replace("althing ", &format!("{company} "));
    let newest_key = "althing bundle export | althing bundle inspect - | awk '/newest key/ {print $3}'";
    let pids = "grep -w pid ../state-*/default/processes/*.json";
    let old = run(&at("b", newest_key)).await.trim().to_owned();
    let processes = run(pids).await;

    let raised = section.blocks("yaml").unwrap().remove(0);
    let field = raised.lines().last().unwrap();
    let edit = format!("sed -i '/^kind: Agency/,/^spec:/s/^spec:/&\\n{field}/' agency-b/agency.yaml");
    let said = run(&format!("{edit}\nb up 2>&1\n{}", at("b", export))).await;
    let new = run(&at("b", newest_key)).await.trim().to_owned();
    assert!(said.contains(&format!("{new} waits for the registrar")), "{said}");

    // The file alone confirms nothing, and neither does another hash.
    let wrong = "0".repeat(64);
    run(&format!(
        "if a bundle import new-key.yaml --new-key agency-b={wrong}; then exit 1; fi
        if a bundle import new-key.yaml --new-key agency-a={new}; then exit 1; fi
        if grep -q confirmedKeys agency-a/consortium.yaml; then exit 1; fi"
    ))
    .await;

    run(&format!("HASH={new}\n{}", at("a", confirm))).await;
    run("if a bundle import new-key.yaml 2>&1 >said; then exit 1; fi; grep -q 'replaced CA' said").await;
    let revocable = format!("until the registrar adds {old}");
    run(&format!(
        "until b up >said 2>&1 && grep -q '{revocable}' said; do a up >/dev/null; sleep 0.5; done"
    ))
    .await;
    let (export_again, import) = refresh.split_once('\n').unwrap();
    run(&format!("{}\n{}a up", at("b", export_again), at("a", import))).await;

    let section = page.section("## Revoke a node or an agency").unwrap();
    let [revoke, adopt] = &section.blocks("sh").unwrap()[..] else {
        panic!("the section has two blocks of commands");
    };
    let revoke = format!("HASH={old}\n{}", at("a", revoke));
    let said = run(&format!("{} --no-apply\na up --dry-run", revoke.trim_end())).await;
    assert!(said.contains("disconnects no further sealer"), "{said}");
    run(&format!(
        "{revoke}grep -q {old} ../state-a/default/nodes/node-0/config.ini"
    ))
    .await;
    let said = run(&format!(
        "{}grep -q {old} ../state-b/default/nodes/*/config.ini\nb up 2>&1",
        at("b", adopt)
    ))
    .await;
    assert!(!said.contains("replaced CA key"), "{said}");

    // The registrar's own new key is certified at once, so B confirms a bundle that this key has signed.
    let edit = edit.replace("agency-b", "agency-a");
    run(&format!("{edit}\na up\n{}", at("a", export))).await;
    let hash = run(&at("a", newest_key)).await;
    run("if b bundle import new-key.yaml; then exit 1; fi").await;
    run(&format!(
        "HASH={}\n{}",
        hash.trim(),
        at("b", confirm).replace("agency-b=", "agency-a=")
    ))
    .await;

    // A block needs sealers of both companies, and A's nodes now refuse B's old key.
    run("a console 'create table goods (shelf text primary key, name text)'").await;
    assert_eq!(run(pids).await, processes, "no node restarts");
}
