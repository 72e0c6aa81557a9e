//! The sample under a platform team's rules, used from another namespace (docs/guides/platform.md and applications.md).

use althing_e2e::cluster::{Case, LOOKUP, documents, lookup_pod};
use althing_e2e::operator::four_agencies;
use althing_e2e::{Page, Shell};
use anyhow::{Context, ensure};
use serde_json::json;

use crate::site::{CONVERGENCE, SAMPLE, Site};

const NODE_IMAGE: &str = concat!("localhost/althing/node:", env!("CARGO_PKG_VERSION"));
const BLOCK_2: &str = r#"{"jsonrpc":"2.0","id":1,"method":"eth_getBlockByNumber","params":["0x2",false]}"#;

pub(crate) async fn sample_is_used_when_a_platform_enforces_rules(site: &Site) -> anyhow::Result<()> {
    let case = site.case();
    let cluster = if case.target().is_own() {
        case.target().cluster()
    } else {
        None
    };
    let cluster = cluster.context("this case leaves rules on its cluster; unset ALTHING_E2E_KUBECONFIG")?;
    site.install_by_kubectl().await?;
    let image = format!("ALTHING_NODE_IMAGE={}", cluster.name_by_digest(NODE_IMAGE).await?);
    let system = case.within(site.form().system());
    system
        .kubectl(&["set", "env", "deployment/althing-operator", &image])
        .await?;
    case.own_namespace("shop").await?;
    let shop = case.within("shop");
    shop.apply(&lookup_pod("application", "[stay]", "", "")).await?;
    enforce_rules(case, &shop).await?;
    system
        .kubectl(&["rollout", "status", "deployment/althing-operator"])
        .await?;

    for mut object in documents(&four_agencies(SAMPLE)?)? {
        if object.metadata.name.as_deref() == Some("trade") {
            object.data["spec"]["template"] = json!({"labels": {"cost-centre": "4711"}});
        }
        case.apply(&json!(object).to_string()).await?;
    }
    site.is_whole().await?;
    let pod = case.get("pod/node-0-0").await?.context("the pod")?;
    ensure!(pod["spec"]["nodeSelector"]["kubernetes.io/os"] == "linux", "{pod}");
    ensure!(
        case.get("configmap/althing.operator").await?.is_some(),
        "the namespace claim was refused"
    );

    let traces = site.traces().await?;
    connect_application(case, &shop).await?;
    site.is_whole().await?;
    site.is_untouched(&traces, "connecting an application").await?;
    node_resolves_a_peer_when_its_pod_is_isolated(case).await
}

/// Nodes dial before the test cluster isolates their new pods, so only a later connection shows that egress is allowed.
async fn node_resolves_a_peer_when_its_pod_is_isolated(case: &Case) -> anyhow::Result<()> {
    let probe =
        format!("debug node-0-0 --container=probe --profile=restricted --image={LOOKUP} -- /lookup name node-1-p2p");
    case.kubectl(&probe.split(' ').collect::<Vec<_>>()).await?;
    case.eventually("node-0 to reach the name server", CONVERGENCE, || async {
        let log = case.kubectl(&["logs", "node-0-0", "--container=probe"]).await?;
        ensure!(log.starts_with("node-1-p2p is "), "{log}");
        Ok(())
    })
    .await
}

async fn enforce_rules(case: &Case, shop: &Case) -> anyhow::Result<()> {
    shop.apply(&lookup_pod("webhook", "[mutate, webhook.shop.svc]", "", ""))
        .await?;
    shop.kubectl(&["expose", "pod/webhook", "--port=8443"]).await?;
    let certificate = shop.eventually("the webhook's certificate", CONVERGENCE, || async {
        let log = shop.kubectl(&["logs", "webhook"]).await?;
        Ok(log.lines().next().context("no line yet")?.to_owned())
    });
    case.apply(&include_str!("platform.yaml").replace("CERTIFICATE", &certificate.await?))
        .await?;
    case.eventually("the policy to be in force", CONVERGENCE, || async {
        let tried = case
            .kubectl(&["create", "configmap", "probe", "--dry-run=server"])
            .await;
        ensure!(format!("{tried:?}").contains("cost centre"), "{tried:?}");
        Ok(())
    })
    .await
}

async fn connect_application(case: &Case, shop: &Case) -> anyhow::Result<()> {
    let trust = case
        .kubectl(&["get", "secret/agency-a-sdk", r"--output=jsonpath={.data.ca\.crt}"])
        .await?;
    let gets = async |host: &str, group: u8, words: &str| {
        let url = format!("https://{host}.trade:8545/group/{group}");
        shop.eventually(&format!("{words} from {url}"), CONVERGENCE, || async {
            let answer = shop
                .kubectl(&["exec", "application", "--", "/lookup", "post", &url, &trust, BLOCK_2])
                .await?;
            ensure!(answer.contains(words), "{answer}");
            Ok(())
        })
        .await
    };
    let block = r#""number":"0x2""#;
    let dropped = ":8545: i/o timeout";
    // Neither label admits a pod of a namespace that no manifest names.
    shop.kubectl(&[
        "label",
        "pod/application",
        "althing.dev/client=true",
        "app.kubernetes.io/name=althing-operator",
    ])
    .await?;
    gets("node-0", 1, dropped).await?;

    let mut desk = Shell::new()?;
    case.install_kubectl(&mut desk)?;
    let page = Page::read("guides/applications.md")?;
    for heading in ["### Admit another namespace", "### Use one address for a group"] {
        let commands = page.section(heading)?.commands()?;
        desk.run_commands(&commands, CONVERGENCE).await?;
    }
    gets("node-0", 1, block).await?;
    gets("group-2-rpc", 2, r#""result""#).await?;
    let behind = ["get", "pods", "--selector=serves.althing.dev/group-2", "--output=name"];
    ensure!(
        case.kubectl(&behind)
            .await?
            .lines()
            .eq(["pod/node-3-0", "pod/node-4-0"])
    );
    gets("node-5", 1, dropped).await?;
    case.patch("ledgergroup/group-2", &json!({"spec": {"local": null}}))
        .await?;
    gets("node-3", 2, dropped).await?;
    shop.kubectl(&["label", "pod/application", "althing.dev/client-"])
        .await?;
    gets("node-0", 1, dropped).await
}
