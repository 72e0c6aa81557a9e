//! The sections of docs/guides/import-state.md about accounts in the genesis, followed word by word.

use std::time::Duration;

use althing_e2e::{Page, Shell, repository};

use crate::room;

/// For the commands of one block.
const COMMANDS: Duration = Duration::from_secs(180);

#[tokio::test]
async fn account_funded_in_the_genesis_pays_another() {
    let _room = room::enter().await;
    let desk = Shell::new().unwrap();
    let page = Page::read("guides/import-state.md").unwrap();
    let run = async |commands: &str| desk.run_commands(commands, COMMANDS).await.unwrap();
    let port = run("echo $((8545 + ALTHING_PORT_OFFSET))").await;
    let funding = page.section("## Fund accounts in the genesis").unwrap();
    let import = page.section("## Import accounts from geth, Besu or Parity").unwrap();
    let block = |section: &Page, language: &str, number: usize| {
        section.blocks(language).unwrap()[number].replace("8545", port.trim())
    };
    // In place of the first block, which installs ethers.
    let modules = repository().join("e2e/clients/js/node_modules");
    std::os::unix::fs::symlink(modules, desk.folder().join("node_modules")).unwrap();

    run(&block(&funding, "sh", 1)).await;
    std::fs::write(desk.folder().join("pay.mjs"), block(&funding, "js", 0)).unwrap();
    assert_eq!(run("node pay.mjs").await, block(&funding, "text", 0));

    std::fs::write(desk.folder().join("genesis.json"), block(&import, "json", 0)).unwrap();
    let said = run(&format!("exec 2>&1\n{}", block(&import, "sh", 0))).await;
    assert!(said.contains(&format!("0x{:064x}", 42)), "{said}");
    // The conversion warns of the key, and then `up` does.
    assert!(said.contains("73 has a well-known private key"), "{said}");
    assert_eq!(said.matches(block(&import, "text", 0).trim()).count(), 1, "{said}");
    let said = run("althing doctor || true").await;
    assert!(said.contains("because their keys are public"), "{said}");
}
