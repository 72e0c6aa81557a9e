//! Folders of FISCO's tools become manifests that start, as docs/add-ons/fisco.md says.

#[path = "../../../cli/local/tests/it/fisco_folders.rs"]
mod fisco_folders;
#[path = "../../../cli/local/tests/it/fisco_ledger.rs"]
mod fisco_ledger;

use std::time::Duration;

use althing_e2e::{Page, Shell, until_some};
use althing_types::Address;

use crate::room;

/// For the commands of one block.
const COMMANDS: Duration = Duration::from_secs(180);

async fn run(desk: &Shell, commands: &str) -> String {
    desk.run_commands(commands, COMMANDS).await.unwrap()
}

/// Returns a block of the migration's commands: 0 writes the manifests, 1 starts them, and 2 loads a snapshot.
fn block(number: usize) -> String {
    let page = Page::read("add-ons/fisco.md").unwrap();
    let section = page.section("## Migrate a FISCO network").unwrap();
    section.blocks("sh").unwrap().swap_remove(number)
}

#[tokio::test]
async fn folders_of_build_chain_are_imported_and_start() {
    let _room = room::enter().await;
    let desk = Shell::new().unwrap();
    let nodes = desk.folder().join("nodes");
    let ids = fisco_folders::build_chain(&nodes, "rpbft");
    let members: Vec<_> = ids
        .iter()
        .map(String::as_str)
        .zip(["sealer", "sealer", "sealer", "observer"])
        .collect();
    let mut ledger = fisco_ledger::Ledger::new(9, 2_000, &members);
    let contract = Address::repeat_byte(0xc0);
    ledger.account(contract, 0, 0, &[0x60, 0x2a, 0x00]);
    let goods = ledger.table("goods", "shelf", "name");
    ledger.insert(&goods, ("shelf", "top"), &[("name", b"tea")]);
    ledger.grant(&goods, contract);
    ledger.store(&nodes.join("10.0.0.1/node0"), 1);
    run(&desk, &format!("{} --start-empty 2", block(0).trim_end())).await;
    // `up` returns when each group has made blocks, also group 2, whose allowlist has no key of anybody here.
    run(&desk, &block(1)).await;
    run(&desk, &block(2)).await;
    let code = run(&desk, &format!("althing console getCode {contract:#x}")).await;
    assert!(code.contains("0x602a00"), "{code}");
    let rows = run(&desk, "echo 'select * from goods where shelf = top' | althing console").await;
    assert!(rows.contains("tea"), "{rows}");
    let id = |node| format!("cat $(find \"$ALTHING_STATE\" -path '*/{node}/conf/node.nodeid')");
    let observer = run(&desk, &id("node-3")).await;
    let voted_in = until_some("node-3 observes", COMMANDS, || async {
        let observers = run(&desk, "althing console getObserverList").await;
        observers.contains(observer.trim()).then_some(())
    });
    voted_in.await.unwrap();
    let sealers = run(&desk, "althing console --group 2 getSealerList").await;
    assert!(sealers.contains(run(&desk, &id("node-2")).await.trim()), "{sealers}");
}

#[tokio::test]
async fn sm_package_of_the_generator_is_imported_and_starts() {
    let _room = room::enter().await;
    let desk = Shell::new().unwrap();
    fisco_folders::generator(&desk.folder().join("nodes"));
    run(&desk, &format!("{} --start-empty 3", block(0).trim_end())).await;
    run(&desk, &block(1)).await;
    let version = run(&desk, "althing console getNodeVersion").await;
    assert!(version.contains(" gm"), "{version}");
}
