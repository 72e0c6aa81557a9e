//! The page of a bridge in Chromium, with an injected wallet.

use alloy_primitives::{U256, keccak256};
use althing_bridge::state::Bridge;
use althing_bridge_types::Side;
use althing_e2e::Browser;
use althing_e2e::bridge::{Bridged, SUPPLY};
use serde_json::{Value, json};

use crate::room;

const SAID: &str = "#progress";

async fn send(browser: &mut Browser, amount: &str, recipient: &str, expected: &str) {
    browser.fill("[name=amount]", amount).await.unwrap();
    browser.fill("[name=recipient]", recipient).await.unwrap();
    browser.click("#send").await.unwrap();
    browser.sees(SAID, expected).await.unwrap();
}

async fn wallet(browser: &mut Browser, code: &str) -> Value {
    browser.run(code, json!([])).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wallet_deposits_withdraws_and_delivers_by_hand() {
    let _room = room::enter().await;
    let user = althing_bridge::testing::key("user").unwrap().address();
    let fields = format!(
        "  limits: {{minimum: \"1\", maximum: \"50000000000\", daily: \"900000000000\"}}\n  allowList: [\"{user}\"]\n"
    );
    let bridged = Bridged::start(&fields).await.unwrap();
    let bridge = Bridge::open(&bridged.clients, bridged.deployment).await.unwrap();
    let mut browser = Browser::start(&bridged.consortium).await.unwrap();
    browser.sees("#bridges", "2 of 2 own agents work").await.unwrap();
    browser.click("#bridges a").await.unwrap();
    browser.fill("[name=amount]", "1.50").await.unwrap();
    browser.sees("#transfer .command", "deposit 1.5").await.unwrap();
    browser.sees("#transfer", "no wallet").await.unwrap();

    let install = "globalThis.wallet = await (await load('./wallet.mjs')).install(context, ...args)";
    let account = json!([keccak256("user"), bridged.anvil.url]);
    browser.run(install, account).await.unwrap();
    browser.open("/bridges/test").await.unwrap();
    browser.click("#connect").await.unwrap();
    browser.sees("#balance", "1,000,000 TEST").await.unwrap();

    let zero = format!("0x{:040}", 0);
    let stranger = format!("0x{:040}", 77);
    send(&mut browser, "50.000000001", "", "limit for one transfer is 50 TEST").await;
    send(&mut browser, "1", &zero, "address 0").await;
    send(&mut browser, "1", &stranger, "not on the bridge's allow-list").await;
    wallet(&mut browser, "wallet.declines = 'eth_sendTransaction'").await;
    send(&mut browser, "1", "", "You declined").await;
    assert_eq!(
        wallet(&mut browser, "wallet.declines = null; return wallet.sent").await,
        json!([])
    );

    send(&mut browser, "12.000000001", "", "on their way").await;
    browser
        .sees("#transfers tr:has-text('Yours')", "Delivered")
        .await
        .unwrap();
    let approval = wallet(&mut browser, "return Number(`0x${wallet.sent[0].data.slice(-64)}`)").await;
    assert_eq!(approval, 12_000_000_001_u64);
    let wrapped = bridge.balance(Side::Home, user).await.unwrap();
    assert_eq!(wrapped, U256::from(12_000_000_001_u64));

    // The agents still sign, since that costs nothing on the group.
    for agent in &bridge.settings.foreign.validators {
        let emptied = (bridged.clients.foreign).request::<Value>("anvil_setBalance", json!([agent, "0x0"]));
        emptied.await.unwrap();
    }
    browser.click("[value=withdraw]").await.unwrap();
    send(&mut browser, "13", "", "less than 13.013 TEST on group-1").await;
    send(&mut browser, "2", "", "on their way").await;
    assert_eq!(wallet(&mut browser, "return wallet.added.length").await, 1);
    browser.sees("#transfers", "2 of 2 signatures").await.unwrap();
    browser.sees("#agents", "cannot pay for gas").await.unwrap();
    browser.examine().await.unwrap();
    let text = wallet(&mut browser, "return page.content()").await;
    assert!(!text.as_str().unwrap().contains(&bridged.anvil.url));

    browser.click(".deliver").await.unwrap();
    browser
        .sees("#transfers tr:has-text('Withdrawal')", "Delivered")
        .await
        .unwrap();
    browser.sees("#sums", "10.000000001").await.unwrap();
    let held = bridge.balance(Side::Foreign, user).await.unwrap();
    assert_eq!(held, U256::from(SUPPLY - 10_000_000_001));
    browser.finish().await.unwrap();
}
