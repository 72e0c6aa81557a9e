//! The three permissions: docs/regulator.md, followed word by word.

use std::time::Duration;

use althing_e2e::{Page, Shell, repository};

use crate::room;

const PATIENCE: Duration = Duration::from_secs(300);
const CAST: &str = "e2e/clients/js/node_modules/@foundry-rs/cast-linux-amd64/bin/cast";

#[tokio::test]
async fn a_regulator_reads_a_group_that_strangers_cannot_use() {
    let _room = room::enter().await;
    let shell = Shell::new().unwrap();
    shell.install("cast", &repository().join(CAST)).unwrap();
    let page = Page::read("regulator.md").unwrap();
    let commands = page.commands().unwrap();
    let commands = commands.replace(":8545", ":$((8545 + ALTHING_PORT_OFFSET))");
    let commands = commands.replace(":8549", ":$((8549 + ALTHING_PORT_OFFSET))");
    let said = shell.run_commands(&commands, PATIENCE).await.unwrap();
    assert_eq!(said, page.blocks("text").unwrap().concat());
}
