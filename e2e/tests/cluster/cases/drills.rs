//! Rehearsals and a staging ledger, by the commands of docs/guides/drills.md.

use althing_e2e::cluster::Case;
use althing_e2e::operator::{Ledger, Operator, Options};
use althing_e2e::{Page, Rpc, table};
use althing_servers::S3;
use anyhow::{Context, ensure};
use serde_json::{Value, json};

use super::backups::{Reader, with_key_backups};
use super::consortium::manifests;
use super::scene::{CONVERGED, Scene};

const PAGE: &str = "guides/drills.md";

pub(crate) async fn rehearsal_serves_the_restored_ledger_and_changes_nothing(case: Case) -> anyhow::Result<()> {
    let Some(cluster) = case.target().cluster() else {
        return Ok(());
    };
    let host = cluster.network().gateway().to_string();
    let s3 = S3::start(&host)?;
    let reader = Reader::of(&case)?;
    let endpoint = format!("http://{host}:{}", s3.port());
    let git = with_key_backups(&case, &reader, &manifests(1), &endpoint).await?;
    reader.types("mv recipient.key backup.key").await?;
    let scene = Scene::from_text(&case, &git, 1, Options::default()).await?;
    let production = scene.ledger.rpc("node-0").await?;
    let saved = scene.ledger.account("saved").await?;
    let saved = scene.ledger.commit(&saved, CONVERGED).await?;
    let height = production.height().await?;
    reader.types("kubectl althing backup now -n trade").await?;
    let pods = scene.uids().await?;

    let rehearsals = Page::read(PAGE)?.section("## Rehearse a restore")?.commands()?;
    let said = reader.types(&rehearsals).await?;
    let hash = production.block_hash(height).await?.context("no block")?.to_string();
    ensure!(said.contains("Rehearsal:  passed") && said.contains(&hash), "{said}");
    let report: Value = serde_json::from_str(&reader.types("cat rehearsal.json").await?)?;
    let ledger = &report["ledgers"][0];
    ensure!(
        ledger["result"] == "sound" && ledger["height"] == height && ledger["blocksBehind"] == 0,
        "{report}"
    );
    ensure!(
        report["keyBackup"].is_string() && ledger["ageSeconds"].is_u64() && ledger["restoreSeconds"].is_u64(),
        "{report}"
    );

    // The listing has the ETag and the time of every object.
    let list_bucket = format!(
        "curl -sf --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 --user {}:{} -H x-amz-content-sha256:UNSIGNED-PAYLOAD {endpoint}/{}",
        S3::ACCESS_KEY,
        S3::SECRET_KEY,
        S3::BUCKET
    );
    let objects = reader.types(&list_bucket).await?;
    ensure!(objects.contains("/ledgers/"), "{objects}");
    let section = Page::read(PAGE)?
        .section("## Query the restored ledger")?
        .blocks("sh")?;
    let [serve, query] = section.as_slice() else {
        anyhow::bail!("the page has other commands: {section:?}");
    };
    let first_terminal = format!(
        "{} 2>serve.log &\necho $! >serve.pid\nwait $! || {{ cat serve.log; false; }}",
        serve.trim_end()
    );
    let second_terminal = async {
        let url = printed_url(&case, &reader, "serve.log").await?;
        let answer = reader.types(&format!("URL={url}\n{query}")).await?;
        ensure!(
            serde_json::from_str::<Value>(&answer)?["result"] == format!("{height:#x}"),
            "{answer}"
        );
        let restored = Rpc::new(&url)?;
        ensure!(
            restored.receipt(saved).await?.is_some(),
            "the transaction is not restored"
        );
        let (unsent, _) = scene.ledger.account("a drill").await?.nothing(0);
        let refusal = restored.send_raw(&unsent).await;
        ensure!(format!("{refusal:?}").contains("this node is read-only"), "{refusal:?}");
        is_closed_to_others(&case, &url).await?;
        reader.types("kill -INT $(cat serve.pid)").await
    };
    let (said, _) = tokio::try_join!(reader.types(&first_terminal), second_terminal)?;
    ensure!(
        said.contains("Rehearsal:  passed") && said.contains("Served:"),
        "{said}"
    );
    nothing_is_left(&case).await?;

    let short = serve.trim_end().replace("30m", "20s");
    reader
        .types(&format!("{short} >short.log 2>&1 &\necho $! >serve.pid"))
        .await?;
    printed_url(&case, &reader, "short.log").await?;
    reader.types("kill -KILL $(cat serve.pid)").await?;
    nothing_is_left(&case).await?;

    let now = reader.types(&list_bucket).await?;
    ensure!(now == objects, "the bucket has changed from {objects} to {now}");
    ensure!(production.height().await? == height, "production has a new block");
    ensure!(scene.uids().await? == pods, "the node was restarted");
    scene.operator.stop().await
}

/// Waits until a rehearsal has written the URL of its read-only node to the file `log`.
async fn printed_url(case: &Case, reader: &Reader, log: &str) -> anyhow::Result<String> {
    case.eventually("the restored ledger to be served", CONVERGED, || async {
        let said = std::fs::read_to_string(reader.folder().join(log))?;
        let url = said
            .lines()
            .find(|it| it.starts_with("http://") && it.ends_with("/group/1"));
        url.map(str::to_owned).with_context(|| said.clone())
    })
    .await
}

/// Checks that the read-only node at `url` cannot be read without its password, nor reached from the pod network.
async fn is_closed_to_others(case: &Case, url: &str) -> anyhow::Result<()> {
    let (credentials, address) = url.split_once('@').context("the URL has no password")?;
    let refusal = Rpc::new(format!("http://{address}"))?.height().await;
    ensure!(format!("{refusal:?}").contains("needs the password"), "{refusal:?}");
    let pods: Value = serde_json::from_str(&case.kubectl(&["get", "pods", "-o", "json"]).await?)?;
    let mut pods = pods["items"].as_array().into_iter().flatten();
    let pod = pods.find(|it| it["spec"].to_string().contains("--serve="));
    let pod = pod.context("no pod serves the ledger")?;
    let password = credentials.rsplit(':').next().unwrap_or_default();
    ensure!(!pod.to_string().contains(password), "the pod shows the password");
    let ip = pod["status"]["podIP"].as_str().context("the pod has no address")?;
    let connected = tokio::net::TcpStream::connect((ip, 8545)).await;
    ensure!(connected.is_err(), "the pod network reaches the node");
    let endpoints = case.kubectl(&["get", "endpointslices", "-o", "json"]).await?;
    ensure!(!endpoints.contains("node-0-verify"), "{endpoints}");
    Ok(())
}

async fn nothing_is_left(case: &Case) -> anyhow::Result<()> {
    case.eventually("the pod and its volume to be deleted", CONVERGED, || async {
        let left = case.kubectl(&["get", "pods,pvc", "-o", "name"]).await?;
        ensure!(!left.contains("node-0-verify"), "{left}");
        Ok(())
    })
    .await
}

pub(crate) async fn staging_has_the_state_of_production_and_never_its_ids(case: Case) -> anyhow::Result<()> {
    let scene = Scene::from_text(&case, &manifests(1).replace("group-1", "main"), 1, Options::default()).await?;
    let production = scene.ledger.rpc("node-0").await?;
    let shop = scene.ledger.account("a shop").await?;
    table::create(&shop, &production).await?;
    table::add(&shop, &production, "tea").await?;

    let namespace = case.another_namespace("staging").await?;
    let home = case.within(&namespace);
    let operator = Operator::start(&home).await?;
    let reader = Reader::of(&case)?;
    let in_staging = |commands: &str| commands.replace(" -n staging", &format!(" -n {namespace}"));
    let section = Page::read(PAGE)?.section("## Make a staging ledger")?;
    reader.types(&in_staging(&section.commands()?)).await?;

    let ledger = Ledger::new(&home, 1, &["node-0"]).for_application_of("testers");
    let staging = ledger.rpc("node-0").await?;
    table::add(&ledger.account("a shop").await?, &staging, "salt").await?;
    ensure!(table::names(&staging).await? == ["tea", "salt"]);
    let tester = ledger.account("a tester").await?;
    for signer in [tester.in_fisco_format(production.height().await?)?, tester] {
        let (raw, hash) = signer.nothing(0);
        let refusal = production.send_raw(&raw).await;
        ensure!(format!("{refusal:?}").contains("invalid chain id"), "{refusal:?}");
        staging.send_raw(&raw).await?;
        staging.mined(hash, CONVERGED).await?;
    }
    ensure!(table::names(&production).await? == ["tea"]);

    let declared = reader.types("cat staging.yaml").await?;
    let group = declared.rsplit("---\n").next().context("the page has no Group")?;
    let id = production.quantity("eth_chainId", json!([])).await?;
    let twin = group
        .replace("name: main", "name: twin")
        .replace("groupId: 1", "groupId: 2");
    home.apply(&format!("{twin}    evmChainId: {id}\n")).await?;
    let load = section.blocks("sh")?.pop().context("the page loads no state")?;
    let load = in_staging(&load)
        .replace("/main", "/twin")
        .replace("--group main", "--group twin");
    let refusal = reader.types(&load).await;
    ensure!(
        format!("{refusal:?}").contains(&format!("also has the evmChainId {id}")),
        "{refusal:?}"
    );
    operator.stop().await?;
    scene.operator.stop().await
}
