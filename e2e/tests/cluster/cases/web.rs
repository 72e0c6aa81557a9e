//! `kubectl althing web`, with the rights of an administrator and with those of the role `view`.

use althing_e2e::Browser;
use althing_e2e::cluster::Case;
use anyhow::{Context, ensure};
use serde_json::json;

use super::consortium::{CONVERGENCE, Running};
use super::kubectl::Plugin;
use super::votes::agreed;

const GROUP: &str = "ledgergroup/group-1";
const APPROVE: &str = "main a.button[href*='as=agency-a']";

pub(crate) async fn a_viewer_sees_the_consortium_and_votes_nothing(case: Case) -> anyhow::Result<()> {
    let running = Running::start(&case, 4).await?;
    let id = a_change_waits(&case).await?;
    let plugin = Plugin::new(&case)?;

    // The administrator reaches the nodes, and is offered the vote.
    let mut browser = Browser::start_with(&mut plugin.command(&["web"])).await?;
    browser.sees("#group-1 header", "Healthy").await?;
    browser.sees("#group-1", "4 of 4 live").await?;
    browser.open("/network").await?;
    browser.sees("#signers-1 .leads", "Leader").await?;
    browser.open("/approvals").await?;
    browser.click(APPROVE).await?;
    let read_form = "await page.waitForSelector('form[method=post]');
        return page.evaluate(() => [location.pathname + location.search,
          `${new URLSearchParams(new FormData(document.querySelector('form[method=post]')))}`.replace('name=', 'name=node-3')])";
    let form = browser.run(read_form, json!([])).await?;
    browser.finish().await?;

    // The role `view` reads objects and their statuses. It opens no tunnel and reads no Secret.
    let viewer = plugin.as_holder_of(token_of_a_viewer(&case).await?.trim())?;
    let mut browser = Browser::start_with(&mut viewer.command(&["web"])).await?;
    browser.sees("#group-1 header", "Healthy").await?;
    browser.sees("#no-right", "pods/portforward").await?;
    for (path, selector, text) in [
        ("/network", "#nodes tr:has-text('node-3')", "Ready"),
        ("/network/groups/1", "#signers-1 tr:has-text('node-0')", "Sealer"),
        ("/certificates", "#certificates tr:has-text('node-3')", "Valid"),
        ("/approvals", "#content", "node-3"),
    ] {
        browser.open(path).await?;
        browser.sees(selector, text).await?;
    }
    ensure!(browser.count(APPROVE).await? == 0, "a viewer is offered a vote");
    let post = "return page.evaluate(async ([path, body]) =>
        (await fetch(path, { method: 'POST', body, headers: { 'Althing-Key': localStorage.getItem('key') } })).status, args)";
    let status = browser.run(post, form).await?;
    // Not 401 or 403: the request has passed the console's own guard.
    ensure!(
        status == 409 || status == 502,
        "the administrator's form was answered with {status}"
    );
    browser.finish().await?;

    running.ledger.advance(CONVERGENCE).await?;
    let listed = plugin.run(&["approvals", "-o", "json"]).await?;
    let open: serde_json::Value = serde_json::from_str(&listed.out).with_context(|| format!("{listed:?}"))?;
    ensure!(
        open[0]["changes"][0]["subject"] == "node-3" && open[0]["votes"] == 0,
        "{open}"
    );
    let voted = plugin.run(&["vote", &id]).await?;
    ensure!(voted.code == Some(0), "{voted:?}");
    agreed(&case).await?;
    running.ends_well().await
}

/// Declares a change that waits for a person's vote, and gives its id.
async fn a_change_waits(case: &Case) -> anyhow::Result<String> {
    case.patch("agency/agency-a", &json!({"spec": {"approval": "Manual"}}))
        .await?;
    // The operator must know of that before it sees the change, or it would vote.
    case.eventually("the operator to see the Agency", CONVERGENCE, || async {
        let agency = case.get("agency/agency-a").await?.context("the agency")?;
        ensure!(
            agency["status"]["observedGeneration"] == agency["metadata"]["generation"],
            "{agency}"
        );
        Ok(())
    })
    .await?;
    let members = json!([{"node": "node-3", "role": "Observer", "change": 1}]);
    case.patch(GROUP, &json!({"spec": {"agreed": {"members": members}}}))
        .await?;
    case.eventually("the change to wait", CONVERGENCE, || async {
        let group = case.get(GROUP).await?.context("the group")?;
        let change = &group["status"]["changes"][0];
        ensure!(change["state"] == "AwaitingApproval", "{change}");
        Ok(change["id"].as_str().context("the id of the change")?.to_owned())
    })
    .await
}

async fn token_of_a_viewer(case: &Case) -> anyhow::Result<String> {
    let account = format!("--serviceaccount={}:viewer", case.namespace());
    case.kubectl(&["create", "serviceaccount", "viewer"]).await?;
    case.kubectl(&["create", "rolebinding", "viewer", "--clusterrole=view", &account])
        .await?;
    case.kubectl(&["create", "token", "viewer"]).await
}
