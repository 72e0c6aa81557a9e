//! Folders of FISCO's tools become manifests that start, as docs/add-ons/fisco.md says.

#[path = "../../../cli/local/tests/it/fisco_folders.rs"]
mod fisco_folders;

use std::time::Duration;

use althing_e2e::{Page, Shell, until_some};

use crate::room;

/// For the commands of one block.
const COMMANDS: Duration = Duration::from_secs(180);

async fn run(desk: &Shell, commands: &str) -> String {
    desk.run_commands(commands, COMMANDS).await.unwrap()
}

/// Returns a block of the migration's commands: 0 writes the manifests, and 1 starts them.
fn block(number: usize) -> String {
    let page = Page::read("add-ons/fisco.md").unwrap();
    let section = page.section("## Migrate a FISCO network").unwrap();
    section.blocks("sh").unwrap().swap_remove(number)
}

#[tokio::test]
async fn folders_of_build_chain_are_imported_and_start() {
    let _room = room::enter().await;
    let desk = Shell::new().unwrap();
    fisco_folders::build_chain(&desk.folder().join("nodes"), "rpbft");
    run(&desk, &block(0)).await;
    // `up` returns when each group has made blocks, also group 2, whose allowlist has no key of anybody here.
    run(&desk, &block(1)).await;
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
    run(&desk, &block(0)).await;
    run(&desk, &block(1)).await;
    let version = run(&desk, "althing console getNodeVersion").await;
    assert!(version.contains(" gm"), "{version}");
}
