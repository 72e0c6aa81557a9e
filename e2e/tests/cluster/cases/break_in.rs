//! A bank with an HSM and a shared web console follows docs/guides/break-in.md, while its group is under load.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use althing_e2e::cluster::Case;
use althing_e2e::load::{Load, is_all_there};
use althing_e2e::operator::{Ledger, Watchdog};
use althing_e2e::{PATIENCE, Page, Rpc, RpcError, report_time, repository, run};
use althing_signer_client::{RemoteKey, probe};
use althing_signer_types::{KeyReference, PORT};
use anyhow::{Context, ensure};
use serde_json::json;
use tokio::process::Command;

use super::backups::Reader;
use super::certificates::text;
use super::consortium::{API, pods, whole};
use super::hsm;
use super::scene::CONVERGED;
use super::shared_console::Login;

const PARTNERS: [&str; 3] = ["carrier-0", "exporter-0", "importer-0"];

pub(crate) async fn intruder_is_locked_out_under_load_with_an_hsm_and_the_shared_console(
    case: Case,
) -> anyhow::Result<()> {
    if case.target().cluster().is_none() {
        return Ok(());
    }
    let _operator = hsm::start(&case, &["bank"]).await?;
    let reader = Reader::of(&case)?;
    let login = open_private_group_and_console(&case).await?;
    let objects = hsm::sample_objects(&case, &["bank"])?;
    let objects = objects.iter().filter(|it| it["apiVersion"] == "althing.dev/v1alpha1");
    std::fs::create_dir(reader.folder().join("manifests"))?;
    let documents: Vec<_> = objects.map(serde_yaml::to_string).collect::<Result<_, _>>()?;
    std::fs::write(reader.folder().join("manifests/all.yaml"), documents.join("---\n"))?;

    // An application of the bank, which fetches its certificate again for each transaction.
    let private = Ledger::new(&case, 2, &["bank-0"]).for_application_of("bank");
    console_shows_a_new_block(&login, &private).await?;
    let token = reader
        .types("kubectl althing token create thief --as bank -n trade")
        .await?;
    let token = BTreeMap::from([("bank-0".to_owned(), token.trim().to_owned())]);
    let thief = Ledger::new(&case, 2, &["bank-0"]).with_tokens(token);
    thief.rpc("bank-0").await?.height().await?;
    let stolen = reference(&case).await?;

    let shared = Ledger::new(&case, 1, &PARTNERS);
    let load = start_load(&shared).await?;
    let watchdogs = [Watchdog::start(&shared).await?, Watchdog::start(&private).await?];
    let node = pods(&case).await?.remove("bank-0-0");
    Box::pin(follow_the_page(&case, &reader)).await?;

    let refusal = thief.rpc("bank-0").await?.height().await;
    ensure!(matches!(refusal, Err(RpcError::Refused { .. })), "{refusal:?}");
    console_shows_a_new_block(&login, &private).await?;
    let [of_shared, of_private] = watchdogs;
    of_shared.finish(Duration::from_secs(20)).await?;
    of_private.finish(Duration::from_secs(60)).await?;
    let acknowledged = load.stop().await;
    eprintln!("    {} transactions of the load were acknowledged", acknowledged.len());
    let all = Ledger::new(&case, 1, &["bank-0", PARTNERS[0], PARTNERS[1], PARTNERS[2]]);
    all.advance(CONVERGED).await?;
    for member in all.members() {
        is_all_there(&acknowledged, &all.rpc(member).await?).await;
    }
    ensure!(pods(&case).await?.remove("bank-0-0") == node, "bank-0 was restarted");
    stolen_credential_is_refused(&case, &stolen).await
}

/// Adds a group that only the bank runs and reads, so that the console can get its blocks from no other node.
async fn open_private_group_and_console(case: &Case) -> anyhow::Result<Login> {
    let genesis = json!({
        "timestamp": "2026-01-01T00:00:00Z",
        "sealers": ["bank-0"],
        "committee": {"seats": [{"agency": "bank"}]},
        "permissions": {"read": ["agency/bank"], "send": ["everybody"], "deploy": ["everybody"]},
    });
    let spec = json!({"consortium": "trade", "groupId": 2, "genesis": genesis});
    case.apply(&format!(
        "{{{API}, kind: Group, metadata: {{name: group-2}}, spec: {spec}}}"
    ))
    .await?;
    let mut login = Login::start(case).await?;
    let secret = "--from-literal=client-secret=a secret/+%";
    case.kubectl(&["create", "secret", "generic", "login", secret]).await?;
    case.kubectl(&["label", "secret/login", "althing.dev/secret-of=consortium.trade"])
        .await?;
    case.patch("consortium/trade", &json!({"spec": {"console": login.console()}}))
        .await?;
    whole(case, CONVERGED).await?;
    case.kubectl(&["wait", "--for=create", "statefulset/althing-console"])
        .await?;
    case.kubectl(&["rollout", "status", "statefulset/althing-console", "--timeout=170s"])
        .await?;
    let service = case.get("service/althing-console").await?.context("the Service")?;
    login.forward_to(&service["spec"]["clusterIP"]).await?;
    Ok(login)
}

async fn console_shows_a_new_block(login: &Login, ledger: &Ledger) -> anyhow::Result<()> {
    let height = ledger.advance(CONVERGED).await?;
    let hash = ledger.rpc("bank-0").await?.block_hash(height).await?;
    let block = [height.to_string(), hash.context("the block")?.to_string()];
    let mut browser = Command::new("node");
    browser
        .args(["shared_block.mjs", &login.origin, &login.issuer, "2"])
        .args(block);
    run(
        browser.current_dir(repository().join("e2e/clients/browser")),
        PATIENCE * 4,
    )
    .await
    .map(drop)
}

async fn start_load(ledger: &Ledger) -> anyhow::Result<Load> {
    let mut accounts = vec![];
    let mut nodes: Vec<Rpc> = vec![];
    for member in ledger.members() {
        accounts.push(ledger.account(&format!("load at {member}")).await?);
        nodes.push(ledger.following_rpc(member).await?);
    }
    Ok(Load::start(accounts, &nodes))
}

/// Runs the page's commands for Kubernetes, which are the last block of each section.
async fn follow_the_page(case: &Case, reader: &Reader) -> anyhow::Result<()> {
    let page = Page::read("guides/break-in.md")?;
    let commands = |heading: &str| page.section(heading)?.blocks("sh")?.pop().context("a block");
    reader.types(&commands("## Keep the evidence")?).await?;
    reader
        .types("grep -q signature bank-signer-0.log bank-signer-1.log")
        .await?;

    let tokens = hsm::volume(case, "softhsm").await?;
    let tokens = tokens.display();
    let change = page.section("## Change the PIN")?.commands()?;
    reader
        .types(&format!(
            "echo directories.tokendir = {tokens} >softhsm2.conf; export SOFTHSM2_CONF=softhsm2.conf; printf 4321 >pin
            {change}
            chown -R 65532 {tokens}"
        ))
        .await?;

    let start = Instant::now();
    let said = reader.types(&commands("## Lock the intruder out")?).await?;
    report_time("the lock-out", start.elapsed(), Duration::from_secs(60))?;
    for words in ["every running node: bank-0", "group-1: ", "group-2: "] {
        ensure!(said.replace("\n  ", " ").contains(words), "{said}");
    }
    ensure!(
        said.replace("\n  ", " ").matches("that was signed earlier").count() == 2,
        "{said}"
    );
    reader.types(&commands("## Reconnect your applications")?).await?;
    case.eventually("the second CA key to be in use", CONVERGED, || async {
        let status = case.get("agency/bank").await?.context("the Agency")?["status"].take();
        ensure!(
            status["caKey"] == 2 && status["keys"]["agency-ca/bank.2"].is_string(),
            "{status}"
        );
        Ok(())
    })
    .await
}

/// Reads the reference to the bank's governance key.
async fn reference(case: &Case) -> anyhow::Result<KeyReference> {
    KeyReference::read(text(case, "bank-governance", "key.pem").await?.as_bytes()).context("a key reference")
}

/// Checks that both pods of the signer sign with the present credential, and neither with the `stolen` one.
async fn stolen_credential_is_refused(case: &Case, stolen: &KeyReference) -> anyhow::Result<()> {
    let present = reference(case).await?;
    for pod in ["pod/bank-signer-0", "pod/bank-signer-1"] {
        case.kubectl(&["wait", pod, "--for=condition=Ready", "--timeout=120s"])
            .await?;
        let address = case.kubectl(&["get", pod, "--output=jsonpath={.status.podIP}"]).await?;
        let sign_with = async |credential: &KeyReference| {
            let key = RemoteKey::new(KeyReference {
                signer_address: format!("{address}:{PORT}"),
                signer_key: present.signer_key,
                ..credential.clone()
            });
            tokio::task::spawn_blocking(move || probe(&key)).await
        };
        sign_with(&present).await??;
        ensure!(sign_with(stolen).await?.is_err(), "{pod} signs for the intruder");
    }
    Ok(())
}
