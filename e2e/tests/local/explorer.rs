//! The explorer of the web console, in Chromium.

use std::path::PathBuf;
use std::time::Instant;

use alloy_primitives::{Address, Bytes, TxKind};
use althing_e2e::{Browser, Consortium, Edition, Manifests, PATIENCE, Rpc, cache, repository, run};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::Command;

use crate::room;

const BOB: &str = "0xb0b0000000000000000000000000000000000b0b";
const MARKUP: &str = "<img src=x onerror=alert(1)>";
const PAGE_BYTES_MAX: u64 = 200_000;

/// One node with two groups, the compiled contracts, and a browser.
struct Desk {
    browser: Browser,
    consortium: Consortium,
    folder: TempDir,
}

impl Desk {
    /// The SM edition's groups hash with SM3.
    async fn start(edition: Edition) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let mut text = Manifests {
            edition,
            ..Manifests::uniform(1, 2)
        }
        .render();
        let mut compiler = "ecdsa";
        if edition == Edition::Sm {
            (text, compiler) = (text.replace("predeploys: [Multicall3, Create2]", "evmHash: SM3"), "sm");
        }
        let manifests = folder.path().join("manifests");
        std::fs::create_dir_all(manifests.join("contracts")).unwrap();
        std::fs::write(manifests.join("consortium.yaml"), text).unwrap();
        let mut solc = Command::new(cache().unwrap().join(format!("bin/solcJ-0.5.2.0-{compiler}")));
        solc.current_dir(repository())
            .args(["--abi", "--bin", "-o"])
            .arg(folder.path());
        let samples = ["TableAsset", "Table"].map(|name| format!("deploy/samples/fisco/contracts/{name}.sol"));
        run(solc.arg("e2e/clients/browser/Token.sol").args(samples), PATIENCE)
            .await
            .unwrap();
        let consortium = Consortium::start_folder(&manifests).await.unwrap();
        let browser = Browser::start(&consortium).await.unwrap();
        Self {
            browser,
            consortium,
            folder,
        }
    }

    fn path(&self, file: &str) -> PathBuf {
        self.folder.path().join(file)
    }

    /// Runs a command of the console as agency-a in group 1. A transaction that fails is an answer too.
    async fn console(&self, words: &[&str]) -> Value {
        let mut althing = self.consortium.althing().unwrap();
        althing.args([
            "console",
            "-o",
            "json",
            "--group",
            "1",
            "--as",
            "agency-a",
            "--contracts",
        ]);
        let output = althing.arg(self.folder.path()).args(words).output().await.unwrap();
        serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{words:?}: {output:?}"))
    }

    async fn field(&self, words: &[&str], name: &str) -> String {
        let answer = self.console(words).await;
        answer[name]
            .as_str()
            .unwrap_or_else(|| panic!("{words:?}: {answer}"))
            .to_owned()
    }

    /// Sends a transaction, and opens its page.
    async fn show(&mut self, words: &[&str]) -> String {
        let hash = self.field(words, "transactionHash").await;
        self.browser.open(&format!("/groups/1/tx/{hash}")).await.unwrap();
        hash
    }

    async fn sees(&mut self, wanted: &[(&str, &str)]) {
        for (selector, text) in wanted {
            let shown = self
                .browser
                .run("return page.locator(args).allInnerTexts()", json!(selector))
                .await
                .unwrap();
            let has_text = |it: &Value| it.as_str().unwrap().contains(text);
            let is_shown = shown.as_array().unwrap().iter().any(has_text);
            assert!(
                is_shown,
                "no {text} in {selector}:\n{}",
                self.browser.text("main").await.unwrap()
            );
        }
    }

    /// Does something that loads another page, and gives that page's path.
    async fn follow(&mut self, action: &str, args: Value) -> String {
        let code =
            format!("await Promise.all([page.waitForEvent('load'), {action}]); return page.url().slice(origin.length)");
        self.browser
            .run(&code, args)
            .await
            .unwrap()
            .as_str()
            .unwrap()
            .to_owned()
    }

    async fn click(&mut self, selector: &str) -> String {
        self.follow("page.click(args)", json!(selector)).await
    }

    async fn search(&mut self, text: &str) -> String {
        self.browser.fill("#search", text).await.unwrap();
        self.follow("page.press('#search', 'Enter')", json!([])).await
    }

    async fn is_small(&mut self) {
        let code = "return (await (await page.request.get(page.url())).body()).length";
        let bytes = self.browser.run(code, json!([])).await.unwrap().as_u64().unwrap();
        println!("a large page has {bytes} bytes");
        assert!((10_000..PAGE_BYTES_MAX).contains(&bytes), "{bytes}");
    }

    fn rpc(&self) -> Rpc {
        self.consortium.member(0).unwrap().rpc(1).unwrap()
    }
}

#[tokio::test]
async fn a_transactions_page_offers_its_proof() {
    let _room = room::enter().await;
    let mut desk = Desk::start(Edition::Standard).await;
    let hash = desk.show(&["deploy", "TableAsset", "assets"]).await;
    let code = "const [file] = await Promise.all([page.waitForEvent('download'), page.click('#proof')]);
        return [file.suggestedFilename(), await file.path()]";
    let downloaded = desk.browser.run(code, json!([])).await.unwrap();
    assert_eq!(downloaded[0], format!("{}.proof", &hash[..10]));
    let expected: Bytes = desk.rpc().call("althing_getReceiptProof", json!([hash])).await.unwrap();
    assert_eq!(std::fs::read(downloaded[1].as_str().unwrap()).unwrap(), expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_message_is_followed_to_the_other_group_and_back() -> anyhow::Result<()> {
    let _room = room::enter().await;
    let mut desk = Desk::start(Edition::Sm).await;
    let file = desk.path("manifests/consortium.yaml");
    // The Group of this entry is the second one.
    let relayer = "  local: {relayers: [{chainId: 663879681, agency: agency-a}]}\n";
    std::fs::write(&file, std::fs::read_to_string(&file)? + relayer)?;
    desk.consortium.up().await?;
    for (own, peer) in [(1, 2), (2, 1)] {
        for words in [
            format!("link offer --group {peer} --out {peer}.offer"),
            format!("link open {peer}.offer --group {own} -f manifests"),
        ] {
            let mut althing = desk.consortium.althing()?;
            run(althing.args(words.split(' ')).current_dir(desk.folder.path()), PATIENCE).await?;
        }
    }
    let rpc = desk.consortium.member(0)?.rpc(2)?;
    let deployer = desk.consortium.account("a deployer", &rpc).await?;
    // This contract returns the selector with which it is called.
    let code = alloy_primitives::hex!("600e8060095f395ff3 5f3560e01c60e01b5f5260205ff3");
    let recipient = althing_e2e::token::deploy_code(&deployer, &rpc, code.into()).await?;
    let recipient = format!("0x0001000004{:08x}14{recipient:x}", 663_879_682);
    let gateway = "[{\"type\": \"function\", \"name\": \"sendMessage\", \"stateMutability\": \"payable\", \"outputs\": [], \"inputs\": [
        {\"name\": \"a\", \"type\": \"bytes\"}, {\"name\": \"b\", \"type\": \"bytes\"}, {\"name\": \"c\", \"type\": \"bytes[]\"}]}]";
    std::fs::write(desk.path("Sender.abi"), gateway)?;
    let gateway = "0x0000000000000000000000000000000000001102";
    let hash = desk
        .show(&["call", "Sender", gateway, "sendMessage", &recipient, "0x01", "[]"])
        .await;
    let is_executed = || async {
        let filter = json!([{"address": gateway, "fromBlock": "0x1"}]);
        let logs: Vec<Value> = rpc.call("eth_getLogs", filter).await.unwrap_or_default();
        logs.iter().any(|log| log["topics"][2].is_string())
    };
    althing_e2e::until("the message's execution", PATIENCE, is_executed).await?;
    desk.browser.open(&format!("/groups/1/tx/{hash}")).await?;
    let code = "await page.click('a.message'); await page.waitForURL('**/groups/2/tx/*');
        await page.click('a.message'); await page.waitForURL('**/groups/1/tx/*'); return page.url()";
    let url = desk.browser.run(code, json!([])).await?;
    assert!(url.as_str().is_some_and(|it| it.ends_with(&hash)), "{url}");
    desk.browser.open("/").await?;
    desk.sees(&[("#group-1 .link", "Link to group-2")]).await;

    // The relayer's calls and their events are housekeeping, except for the execution of the message.
    for (list, kept, hidden) in [
        ("transactions", "execute", "accept"),
        ("events", "MessageExecuted", "Accepted"),
    ] {
        let names = format!("#{list} code.function");
        desk.browser.open(&format!("/groups/2/{list}")).await?;
        desk.sees(&[(&names, kept)]).await;
        assert_eq!(desk.browser.count(&format!("{names}:has-text('{hidden}')")).await?, 0);
        desk.click("#housekeeping a").await;
        desk.sees(&[(&names, hidden)]).await;
    }
    Ok(())
}

/// With a Hardhat artifact beside a malformed file.
async fn transfer_is_decoded(edition: Edition) {
    let _room = room::enter().await;
    let mut desk = Desk::start(edition).await;
    let read = |file| std::fs::read_to_string(desk.path(file)).unwrap();
    let artifact = format!(
        r#"{{"abi": {}, "bytecode": "0x{}"}}"#,
        read("Token.abi"),
        read("Token.bin")
    );
    std::fs::write(desk.path("manifests/contracts/Token.json"), artifact).unwrap();
    std::fs::write(desk.path("manifests/contracts/Broken.json"), "{").unwrap();
    let token = desk.field(&["deploy", "Token", "Grain"], "contractAddress").await;
    // The console reads the files again only every few seconds.
    let is_read = "const answer = await page.request.get(`${origin}/groups/1/contracts`);
        return (await answer.text()).includes('Broken.json')";
    let began = Instant::now();
    while desk.browser.run(is_read, json!([])).await.unwrap() != true {
        assert!(began.elapsed() < PATIENCE, "the console does not read the new files");
    }
    desk.browser.open("/groups/1/blocks").await.unwrap();
    assert_eq!(desk.search("token").await, "/groups/1/contracts#files");
    desk.sees(&[("#files li", &token[..10])]).await;

    desk.show(&["call", "Token", &token, "transfer", BOB, "25"]).await;
    desk.sees(&[
        ("#call .headline", "transfer(0xb0b00000…0b0b, 25)"),
        ("#call dt", "to address"),
        ("#result", "true"),
        ("#events li", "Transfer"),
        ("#events dd", "agency-a"),
        ("#facts", "0x0 None"),
        ("#facts .tag", "Token"),
        ("#calls li", "→ (true)"),
        ("#skipped", "contracts/Broken.json: it is not JSON"),
    ])
    .await;
    desk.show(&["call", "Token", &token, "transfer", BOB, "5000"]).await;
    desk.sees(&[("#reason", "Grain"), ("#facts", "0x16 RevertInstruction")])
        .await;

    desk.click("#facts .named a").await;
    desk.sees(&[("#rights", "agency-a"), ("#transactions tbody", "Creation")])
        .await;
    desk.click("a[href$='show=events']").await;
    desk.sees(&[("#events dd", "25")]).await;
    desk.click("a[href$='show=read']").await;
    for (argument, selector, text) in [(BOB, "#result", "25"), ("bob", "#answer", "0x and 40 hex digits")] {
        desk.browser
            .fill("#function-0 [name=argument]", argument)
            .await
            .unwrap();
        desk.click("#function-0 form button").await;
        desk.sees(&[(selector, text)]).await;
    }
    desk.browser.finish().await.unwrap();
}

#[tokio::test]
async fn a_token_transfer_is_decoded_in_a_standard_group() {
    transfer_is_decoded(Edition::Standard).await;
}

#[tokio::test]
async fn a_token_transfer_is_decoded_in_an_sm3_group() {
    transfer_is_decoded(Edition::Sm).await;
}

/// Runs a function of `auditing.mjs` on a new group.
async fn audit(function: &str) {
    let _room = room::enter().await;
    let consortium = Consortium::start(&Manifests::uniform(1, 1)).await.unwrap();
    let mut browser = Browser::start(&consortium).await.unwrap();
    let rpc = consortium.member(0).unwrap().rpc(1).unwrap();
    let code = format!("await (await load('./auditing.mjs')).{function}({{ page, context, faults }}, args)");
    browser.run(&code, json!(rpc.url())).await.unwrap();
    browser.finish().await.unwrap();
}

#[tokio::test]
async fn tokens_of_three_standards_are_decoded_without_abi_files() {
    audit("tokensAreDecoded").await;
}

#[tokio::test]
async fn lists_are_filtered_and_exported() {
    audit("listsAreFilteredAndExported").await;
}

#[tokio::test]
async fn permissions_are_shown_with_their_history() {
    let _room = room::enter().await;
    let mut desk = Desk::start(Edition::Standard).await;
    let token = desk.field(&["deploy", "Token", "Grain"], "contractAddress").await;
    desk.console(&["setSystemConfigByKey", "tx_count_limit", "900"]).await;
    desk.console(&["grantOperator", BOB]).await;
    let file = desk.consortium.manifests().join("consortium.yaml");
    let senders =
        "groupId: 1\n  agreed: {permissions: [{permission: Send, allow: [everybody, agency/agency-a], change: 1}]}\n";
    let manifests = std::fs::read_to_string(&file).unwrap();
    std::fs::write(&file, manifests.replace("groupId: 1\n", senders)).unwrap();
    desk.consortium.up().await.unwrap();
    desk.console(&["addPermittedAccounts", "send", BOB]).await;
    let shown = "await page.goto('/groups/1/permissions'); return page.innerText('#in-force')";
    // The console reads the group's state twice a second.
    let deadline = std::time::Instant::now() + PATIENCE;
    while !desk
        .browser
        .run(shown, json!([]))
        .await
        .unwrap()
        .to_string()
        .contains("agency/agency-a")
    {
        assert!(std::time::Instant::now() < deadline, "the permission is not shown");
    }
    desk.sees(&[
        ("#in-force tr:has-text('agency/agency-a')", &BOB[..10]),
        ("#in-force .facts", &BOB[..10]),
        ("#changes tbody tr:first-child", "agency/agency-a"),
        ("#genesis", "everybody"),
    ])
    .await;
    assert_eq!(
        desk.browser.count("#changes tbody tr").await.unwrap(),
        2,
        "the setting is no permission"
    );
    desk.browser.examine().await.unwrap();

    desk.browser.open(&format!("/groups/1/address/{BOB}")).await.unwrap();
    desk.browser.sees("#listers", "agency-a").await.unwrap();
    desk.sees(&[("#facts", "does not prove who owns")]).await;
    desk.show(&["call", "Token", &token, "transfer", BOB, "25"]).await;
    desk.sees(&[("#events .affiliated", "listed by agency-a")]).await;
    desk.browser.finish().await.unwrap();
}

#[tokio::test]
async fn names_events_reasons_and_rows_with_markup_are_text() {
    let _room = room::enter().await;
    let mut desk = Desk::start(Edition::Standard).await;
    for extension in ["abi", "bin"] {
        std::fs::copy(
            desk.path(&format!("Token.{extension}")),
            desk.path(&format!("{MARKUP}.{extension}")),
        )
        .unwrap();
    }
    let hostile = format!("{MARKUP}\u{202e}");
    let escaped = format!("{MARKUP}\\u202e");
    let token = desk
        .field(&["deployByCNS", MARKUP, &hostile, &hostile], "contractAddress")
        .await;
    desk.console(&["create table goods (shelf text primary key, name text)"])
        .await;
    desk.console(&[&format!("insert into goods values ('{hostile}', '{hostile}')")])
        .await;
    let noted = desk
        .field(&["call", "Token", &token, "note", &hostile, "1"], "transactionHash")
        .await;
    let refused = desk
        .field(&["call", "Token", &token, "transfer", BOB, "5000"], "transactionHash")
        .await;
    for (path, selector, text) in [
        ("contracts".to_owned(), "#names td", &*escaped),
        ("transactions".to_owned(), "#transactions .tag", MARKUP),
        (format!("token/{token}"), "#name", &escaped),
        (format!("tx/{noted}"), "#events dd", &escaped),
        (format!("tx/{refused}"), "#reason", &escaped),
        (format!("address/{token}"), "#name", MARKUP),
        (
            format!("address/{token}?show=read&function=name()"),
            "#result",
            &escaped,
        ),
        (format!("tables?table=goods&key={hostile}"), "#rows td", &escaped),
        (format!("tables?table={hostile}"), "#table", &escaped),
    ] {
        desk.browser.open(&format!("/groups/1/{path}")).await.unwrap();
        desk.sees(&[(selector, text)]).await;
        assert_eq!(desk.browser.count("main img").await.unwrap(), 0, "{path}");
        assert!(!desk.browser.text("main").await.unwrap().contains('\u{202e}'), "{path}");
    }
    desk.browser.finish().await.unwrap();
}

#[tokio::test]
async fn search_finds_all_kinds_and_tables_show_their_rows() {
    let _room = room::enter().await;
    let mut desk = Desk::start(Edition::Standard).await;
    let asset = desk
        .field(&["deployByCNS", "TableAsset", "1.0", "assets"], "contractAddress")
        .await;
    let hash = desk.show(&["callByCNS", "TableAsset", "open", "alice"]).await;
    desk.sees(&[
        ("#call .headline", "open(\"alice\")"),
        ("#call", "from CNS, registered by"),
        ("#calls .depth-1", "openTable(\"assets\")"),
    ])
    .await;
    desk.browser.examine().await.unwrap();
    desk.click("#calls a:has-text('assets')").await;
    desk.browser.fill("[name=key]", "alice").await.unwrap();
    desk.click("#query button").await;
    desk.sees(&[("#rows th", "balance"), ("#rows td", "alice")]).await;
    desk.browser.examine().await.unwrap();

    desk.console(&["create table goods (shelf text primary key, name text)"])
        .await;
    for number in 0..26 {
        desk.console(&[&format!("insert into goods values (top, tea{number})")])
            .await;
    }
    desk.browser.open("/groups/1/blocks").await.unwrap();
    desk.click(".tabs a:has-text('Tables')").await;
    for link in [
        "#tables a:has-text('goods')",
        "#table a:has-text('top')",
        "#rows [rel=next]",
    ] {
        desk.click(link).await;
    }
    desk.sees(&[("#rows td", "tea25")]).await;
    assert_eq!(desk.browser.count("#rows tbody tr").await.unwrap(), 1);

    let block = desk.rpc().block_hash(2).await.unwrap().unwrap().to_string();
    let sealers: Vec<String> = desk.rpc().call("getSealerList", json!([1])).await.unwrap();
    for (text, path) in [
        ("20", "/groups/1/block/20"),
        (&block, "/groups/1/block/2"),
        (&hash, &format!("/groups/1/tx/{hash}")),
        (&asset, &format!("/groups/1/address/{asset}")),
        (&format!("0x{}", &sealers[0][..8]), "/network/nodes/node-0"),
        ("Node-0", "/network/nodes/node-0"),
        ("agency-a", "/network#agency-agency-a"),
        ("group-2", "/network/groups/2"),
        ("TableAsset", "/groups/1/contracts?name=TableAsset"),
        ("goods", "/groups/1/tables?table=goods"),
    ] {
        assert_eq!(desk.search(text).await, path, "{text}");
    }
    desk.search("0").await;
    assert_eq!(
        desk.browser.count("#results li").await.unwrap(),
        2,
        "block 0 of each group"
    );
    desk.search(&format!("0x{}", "ab".repeat(32))).await;
    desk.sees(&[(
        "#results",
        "a block or a transaction with this hash in group-1 and group-2",
    )])
    .await;
    desk.browser.finish().await.unwrap();
}

#[tokio::test]
async fn an_account_is_scanned_until_the_index_is_switched_on() {
    let _room = room::enter().await;
    let mut desk = Desk::start(Edition::Standard).await;
    let token = desk.field(&["deploy", "Token", "Grain"], "contractAddress").await;
    desk.browser.open(&format!("/groups/1/address/{token}")).await.unwrap();
    desk.sees(&[
        ("#transactions .aside", "from a scan"),
        ("#transactions td", "Creation"),
    ])
    .await;
    desk.browser.click("#scan summary").await.unwrap();
    desk.sees(&[("#scan", "pauseUntil")]).await;
    let advice = desk.browser.text("#scan pre").await.unwrap();

    let file = desk.path("manifests/consortium.yaml");
    let first_group = "spec:\n  consortium: trade\n  groupId: 1\n";
    let text = std::fs::read_to_string(&file).unwrap();
    std::fs::write(file, text.replace(first_group, &first_group.replace("spec:", &advice))).unwrap();
    // A sole sealer gets no turn to restart.
    desk.consortium.down().await.unwrap();
    desk.consortium.up().await.unwrap();
    let indexed = desk
        .field(&["call", "Token", &token, "transfer", BOB, "1"], "transactionHash")
        .await;
    desk.browser
        .sees("#transactions tbody tr:first-child", &indexed[..10])
        .await
        .unwrap();
    desk.sees(&[
        ("#transactions .aside", "from the node's index since block"),
        ("#transactions td", "Creation"),
    ])
    .await;
    assert_eq!(desk.browser.count("#scan").await.unwrap(), 0);
    desk.browser.finish().await.unwrap();
}

#[tokio::test]
async fn full_blocks_long_inputs_and_many_events_come_in_pages() {
    let _room = room::enter().await;
    let mut desk = Desk::start(Edition::Standard).await;
    let token = desk
        .field(&["deployByCNS", "Token", "1", "Grain"], "contractAddress")
        .await;
    desk.show(&["call", "Token", &token, "note", &"\"".repeat(2_000), "200"])
        .await;
    desk.sees(&[("#events .aside", "200 events"), ("#calls .aside", "201 calls")])
        .await;
    desk.is_small().await;
    desk.click("#events [rel=next]").await;
    assert!(!desk.browser.text("#events li .number").await.unwrap().contains("#0"));
    desk.browser
        .open(&format!("/groups/1/address/{token}?show=events"))
        .await
        .unwrap();
    desk.is_small().await;

    let rpc = desk.rpc();
    let sender = desk.consortium.account("explorer", &rpc).await.unwrap();
    let (raw, long) = sender.sign(
        0,
        TxKind::Call(Address::repeat_byte(7)),
        Bytes::from(vec![7; 100_000]),
        10_000_000,
    );
    rpc.send_raw(&raw).await.unwrap();
    rpc.mined(long, PATIENCE).await.unwrap();
    desk.browser
        .open(&format!("/groups/1/tx/{long}?input=98304"))
        .await
        .unwrap();
    desk.sees(&[("#input", "Bytes 98,305 to 100,000")]).await;
    desk.is_small().await;

    // The first nonce comes last, so that all become ready for one block.
    let signed: Vec<_> = (1..=60).rev().map(|nonce| sender.nothing(nonce)).collect();
    for (raw, _) in &signed {
        rpc.send_raw(raw).await.unwrap();
    }
    let height = rpc.mined(signed[0].1, PATIENCE).await.unwrap().block_number;
    let height = u64::from_str_radix(&height[2..], 16).unwrap();
    desk.browser.open(&format!("/groups/1/block/{height}")).await.unwrap();
    desk.sees(&[("#transactions .aside", "60 transactions"), ("#signers li", "sealed")])
        .await;
    desk.is_small().await;
    for _ in 0..2 {
        desk.click("#transactions [rel=next]").await;
    }
    assert_eq!(desk.browser.count("#transactions tbody tr").await.unwrap(), 10);
    desk.sees(&[("#transactions tbody tr:last-child", &signed[0].1.to_string()[..10])])
        .await;
    desk.browser.finish().await.unwrap();
}
