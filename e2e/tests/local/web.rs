//! The web console in Chromium: its frame, its guard, and the pages Overview, Network and Certificates.

use alloy_primitives::U256;
use alloy_sol_types::SolCall;
use althing_e2e::{Browser, Consortium, Manifests, Member, PATIENCE, Rpc, repository, token, until};
use serde_json::json;

use crate::membership::{id, listed, removeCall, send};
use crate::room;

const HEIGHT: &str = "#group-1 .height";
const VERDICT: &str = "#group-1 header .badge";

/// Gives the number of its block.
async fn transact(consortium: &Consortium, rpc: &Rpc, seed: &str) -> u64 {
    let (raw, hash) = consortium.account(seed, rpc).await.unwrap().nothing(0);
    rpc.send_raw(&raw).await.unwrap();
    let receipt = rpc.mined(hash, PATIENCE).await.unwrap();
    u64::from_str_radix(receipt.block_number.trim_start_matches("0x"), 16).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn overview_follows_blocks_and_failures_without_a_reload() {
    let _room = room::enter().await;
    let consortium = Consortium::start(&Manifests::uniform(4, 1)).await.unwrap();
    let nodes = consortium.members().unwrap();
    let mut browser = Browser::start(&consortium).await.unwrap();
    browser.sees(VERDICT, "Healthy").await.unwrap();
    browser.sees("#link", "Live").await.unwrap();
    // Typed text and the focus outlast every update below, and a reload would lose them.
    browser.fill("#search", "half a wor").await.unwrap();

    let block = transact(&consortium, &nodes[0].rpc(1).unwrap(), "a reader").await;
    browser.sees(HEIGHT, &block.to_string()).await.unwrap();

    browser.sees("h1", "trade").await.unwrap();
    // An empty transaction is housekeeping.
    browser.sees("#latest", "No application has sent").await.unwrap();
    let rpc = nodes[0].rpc(1).unwrap();
    let owner = consortium.account("an owner", &rpc).await.unwrap();
    token::deploy_code(&owner, &rpc, [0].into()).await.unwrap();
    browser.sees("#latest li", "Creation").await.unwrap();

    nodes[0].kill().await.unwrap();
    browser.sees(VERDICT, "One more failure stops it").await.unwrap();
    browser.sees("#silence", "node-0").await.unwrap();
    nodes[1].kill().await.unwrap();
    browser.sees(VERDICT, "Stalled").await.unwrap();
    // The findings follow the summary directly, above the groups.
    browser
        .sees(".summary + #findings .command", "althing up --state")
        .await
        .unwrap();
    browser.sees("#network .dot.bad", "node-1").await.unwrap();

    consortium.up().await.unwrap();
    browser.sees(VERDICT, "Healthy").await.unwrap();
    let kept = "return page.evaluate(() => document.activeElement.value)";
    assert_eq!(browser.run(kept, json!([])).await.unwrap(), "half a wor");
    assert_eq!(browser.count("#silence").await.unwrap(), 0);

    browser.end_server().await.unwrap();
    browser.sees("#link .off", "Connection lost").await.unwrap();
    browser.sees("#notice", "no longer updates").await.unwrap();
    browser.finish().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn other_origins_and_strangers_read_and_change_nothing() {
    let _room = room::enter().await;
    let consortium = Consortium::start(&Manifests::uniform(1, 1)).await.unwrap();
    let mut browser = Browser::start(&consortium).await.unwrap();
    // Another program has the port by the time the page asks for its update.
    browser.open("/approvals").await.unwrap();
    browser.sees("#link", "Live").await.unwrap();
    let usurp = "await page.route((url) => url.pathname === '/approvals',
        (route) => route.fulfill({ contentType: 'text/html', body: '<main id=main><p id=planted>x</p></main>' }));
        await page.evaluate('refresh()')";
    browser.run(usurp, json!([])).await.unwrap();
    browser.sees("#notice", "no longer updates").await.unwrap();
    assert_eq!(browser.count("#planted").await.unwrap(), 0);

    let attack = "await (await load('./hostile.mjs')).attack({ context, origin, address })";
    browser.run(attack, json!([])).await.unwrap();
    browser.finish().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_work_by_keyboard_and_without_scripts() {
    let _room = room::enter().await;
    let consortium = Consortium::start(&Manifests::uniform(4, 1)).await.unwrap();
    let mut browser = Browser::start(&consortium).await.unwrap();
    browser.sees(VERDICT, "Healthy").await.unwrap();
    let checks = "const { byKeyboard, withoutScripts } = await load('./access.mjs');
        await byKeyboard({ context, page });
        await withoutScripts({ browser, address })";
    browser.run(checks, json!([])).await.unwrap();
    browser.finish().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn every_page_is_accessible_and_says_when_no_node_answers() {
    let _room = room::enter().await;
    let sample = repository().join("deploy/samples/four-agencies");
    let consortium = Consortium::start_folder(&sample).await.unwrap();
    let nodes = consortium.members().unwrap();
    let rpc = nodes[1].rpc(1).unwrap();
    // One of two votes leaves a change open, so that no page is empty.
    let seat = consortium.governance("agency-a", &rpc).await.unwrap();
    send(&rpc, &seat, 0, removeCall { node: id(&nodes[0]) }.abi_encode()).await;
    let owner = consortium.account("an owner", &rpc).await.unwrap();
    token::deploy(&owner, &rpc, "TRD", U256::from(1000)).await.unwrap();
    let mut browser = Browser::start(&consortium).await.unwrap();
    browser.sees("#waiting", "node-0 leaves the group").await.unwrap();

    let sweep = "const paths = [];
        for await (const { name, path } of walk(page)) {
          paths.push(path);
          faults.push(...await examine(page, path, name));
        }
        return paths";
    let paths = browser.run(sweep, json!([])).await.unwrap();

    consortium.down().await.unwrap();
    for path in paths.as_array().unwrap() {
        browser.open(path.as_str().unwrap()).await.unwrap();
        browser.sees("#silence", "No node answers").await.unwrap();
    }
    browser.open("/").await.unwrap();
    browser.examine().await.unwrap();
    browser.finish().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn leaders_and_signers_are_shown_under_every_protocol() {
    let _room = room::enter().await;
    let mut manifests = Manifests::uniform(4, 3);
    manifests.groups[1].consensus = "type: Raft";
    manifests.groups[2].consensus = "type: Aura, stepDuration: 1s";
    let consortium = Consortium::start(&manifests).await.unwrap();
    let mut browser = Browser::start(&consortium).await.unwrap();
    browser.open("/network").await.unwrap();
    for group in 1..=3 {
        transact(
            &consortium,
            &consortium.member(0).unwrap().rpc(group).unwrap(),
            "a reader",
        )
        .await;
        browser
            .sees(&format!("#signers-{group} .leads"), "Leader")
            .await
            .unwrap();
        // Three of four are a quorum under each protocol, and every block has one proposer.
        let marks = "await page.waitForFunction((card) => {
              const count = (mark) => [...document.querySelectorAll(`${card} .strip .${mark}`)]
                .reduce((sum, it) => sum + it.getAttribute('d').split('M').length - 1, 0);
              const blocks = (count('led') + count('signed') + count('missed')) / 4;
              return blocks > 0 && count('led') === blocks && count('signed') >= 2 * blocks;
            }, args)";
        browser.run(marks, json!(format!("#signers-{group}"))).await.unwrap();
    }
    browser.sees(".legend", "Links up: 6").await.unwrap();
    consortium.member(3).unwrap().kill().await.unwrap();
    browser.sees(".legend", "Links down: 3").await.unwrap();
    browser.finish().await.unwrap();
}

/// The lines of a node's metrics that count reads of blocks and of the chain's state.
async fn reads(node: &Member) -> Vec<String> {
    let metrics = node.page("/metrics").await.unwrap();
    let counts = metrics
        .lines()
        .filter(|it| it.starts_with("althing_rpc_requests_total"));
    let mut reads: Vec<_> = counts
        .filter(|it| !it.contains("althing_status"))
        .map(str::to_owned)
        .collect();
    reads.sort();
    reads
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_left_a_group_is_not_asked_about_it() {
    let _room = room::enter().await;
    let consortium = Consortium::start(&Manifests::uniform(4, 1)).await.unwrap();
    let nodes = consortium.members().unwrap();
    let rpc = nodes[1].rpc(1).unwrap();
    let mut browser = Browser::start(&consortium).await.unwrap();
    browser.open("/network/groups/1").await.unwrap();
    browser.sees("#source", "node-0").await.unwrap();
    assert!(!reads(&nodes[0]).await.is_empty());

    let seat = consortium.governance("agency-a", &rpc).await.unwrap();
    send(&rpc, &seat, 0, removeCall { node: id(&nodes[0]) }.abi_encode()).await;
    let is_out = || async { listed(&rpc, "getSealerList").await.len() == 3 };
    until("node-0 to leave", PATIENCE, is_out).await.unwrap();
    browser
        .sees("#signers-1 tr:has-text('node-0')", "Removed")
        .await
        .unwrap();
    browser.open("/").await.unwrap();
    let block = transact(&consortium, &rpc, "after it left").await;
    browser.sees(HEIGHT, &block.to_string()).await.unwrap();

    let before = reads(&nodes[0]).await;
    let block = transact(&consortium, &rpc, "once more").await;
    browser.sees(HEIGHT, &block.to_string()).await.unwrap();
    browser.open(&format!("/groups/1/block/{block}")).await.unwrap();
    assert_eq!(reads(&nodes[0]).await, before);
    browser.finish().await.unwrap();
}
