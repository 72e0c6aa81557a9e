//! Companies whose nodes share one address, behind a real Traefik that routes by the TLS server name.

use std::net::Ipv4Addr;
use std::process::Stdio;

use althing_e2e::cluster::Case;
use althing_e2e::{Edition, go_module, repository};
use anyhow::{Context, ensure};
use serde_json::json;
use tokio::process::{Child, Command};

use super::consortium::CONVERGENCE;
use super::invitations::found;
use super::sovereign::{Home, Reach};

/// The kinds of the Gateway API that Traefik watches.
const GATEWAY_KINDS: [&str; 7] = [
    "backendtlspolicies",
    "gatewayclasses",
    "gateways",
    "grpcroutes",
    "httproutes",
    "referencegrants",
    "tlsroutes",
];
const GATEWAY_CLASS: &str = "apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: traefik}
spec: {controllerName: traefik.io/gateway-controller}
";
/// The last label of the advertised names, and the namespace that serves them.
const TOP_LEVEL_DOMAIN: &str = "example";

pub(crate) async fn two_clusters_found_a_ledger_behind_one_address_each(case: Case) -> anyhow::Result<()> {
    case.on_a_second_cluster(async |second| {
        let outcome = found_and_commit(&case, &second).await;
        if outcome.is_err() {
            eprintln!("{}", second.evidence().await);
        }
        outcome
    })
    .await
}

async fn found_and_commit(first: &Case, second: &Case) -> anyhow::Result<()> {
    let company = |place, agency| Home::new(place, Edition::Standard, agency, Reach::Names);
    let a = company(first, ("agency-a", &["node-0", "node-1"])).await?;
    let b = company(second, ("agency-b", &["node-2", "node-3"])).await?;
    let _proxies = [start_traefik(&a, "bank").await?, start_traefik(&b, "shop").await?];
    publish_names(first, &b, "shop").await?;
    publish_names(second, &a, "bank").await?;

    found(
        (&a, &["--advertise={node}.bank.example", "--passthrough"]),
        (&b, &["--advertise={node}.shop.example", "--passthrough"]),
    )
    .await?;

    // A block needs three of the four sealers, so both companies take part in it.
    for (sender, reader) in [(&a, &b), (&b, &a)] {
        let ledger = sender.ledger(1, sender.nodes());
        let account = ledger.account(sender.agency).await?;
        let transaction = ledger.commit(&account, CONVERGENCE).await?;
        let partner = reader.ledger(1, reader.nodes());
        partner.holds(&[transaction], CONVERGENCE).await?;
    }
    for home in [&a, &b] {
        let services = home.case.list("service").await?;
        ensure!(
            services.iter().all(|it| it["spec"]["type"] == "ClusterIP"),
            "{services:?}"
        );
        // Blocks would also be made if the proxy led every name to one node.
        for node in home.nodes() {
            reaches_all_others(home, node).await?;
        }
    }
    Ok(())
}

async fn reaches_all_others(home: &Home, node: &str) -> anyhow::Result<()> {
    let ledger = home.ledger(1, &[node]);
    let what = format!("{node} to have three peers");
    home.case
        .eventually(&what, CONVERGENCE, || async {
            let peers = ledger.rpc(node).await?.quantity("net_peerCount", json!([])).await?;
            ensure!(peers == 3, "it has {peers}");
            Ok(())
        })
        .await
}

/// Returns the only address of a company that the other cluster has a route to.
fn public_address(home: &Home) -> anyhow::Result<Ipv4Addr> {
    let cluster = home.case.target().cluster().context("a cluster of this machine")?;
    Ok(cluster.network().node())
}

/// Applies the sample's Gateway and routes for the names `NODE.COMPANY.example`, and starts Traefik on port 443 of the
/// cluster's machine. Traefik ends with the returned value.
async fn start_traefik(home: &Home, company: &str) -> anyhow::Result<Child> {
    let case = &home.case;
    // cert-manager's module pins a release of the Gateway API, which includes the definitions.
    let module = go_module("cert-manager", "sigs.k8s.io/gateway-api").await?;
    let files = GATEWAY_KINDS.map(|kind| {
        let folder = module.display();
        format!("--filename={folder}/config/crd/standard/gateway.networking.k8s.io_{kind}.yaml")
    });
    let files = files.each_ref().map(String::as_str);
    let apply = ["apply", "--server-side"];
    case.kubectl(&[apply.as_slice(), &files].concat()).await?;
    let wait = ["wait", "--for=condition=Established", "--timeout=170s"];
    case.kubectl(&[wait.as_slice(), &files].concat()).await?;
    let mut sample = std::fs::read_to_string(repository().join("deploy/samples/passthrough/gateway.yaml"))?;
    for (index, node) in home.nodes().iter().enumerate() {
        sample = sample.replace(&format!("node-{index}"), node);
    }
    case.apply(GATEWAY_CLASS).await?;
    case.apply(&sample.replace(".bank.", &format!(".{company}."))).await?;

    let cluster = case.target().cluster().context("a cluster of this machine")?;
    let traefik = Command::new("nsenter")
        .arg(format!("--net=/run/netns/{}", cluster.name()))
        .args(["setpriv", "--pdeathsig", "KILL"])
        .arg(althing_servers::program("traefik", "traefik")?)
        .arg(format!("--entrypoints.peers.address={}:443", public_address(home)?))
        .arg(format!("--providers.kubernetesgateway.namespaces={}", case.namespace()))
        .args(["--global.checknewversion=false", "--log.level=FATAL"])
        .env("KUBECONFIG", case.target().kubeconfig())
        .stdin(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .context("start Traefik")?;
    case.condition(
        "gateway.networking.k8s.io/v1/Gateway",
        "peers",
        "Programmed",
        CONVERGENCE,
    )
    .await?;
    Ok(traefik)
}

/// Makes the names `NODE.COMPANY.example` of `partner` resolve to its public address in the pods of `cluster`.
///
/// The cluster's name server knows only Services. Pods also try each name with the suffix `svc.cluster.local`, which
/// turns it into that of the endpoint NODE of the headless Service COMPANY in the namespace `example`.
async fn publish_names(cluster: &Case, partner: &Home, company: &str) -> anyhow::Result<()> {
    cluster.own_namespace(TOP_LEVEL_DOMAIN).await?;
    let zone = cluster.within(TOP_LEVEL_DOMAIN);
    let service = json!({
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": company},
        "spec": {"clusterIP": "None"},
    });
    zone.apply(&service.to_string()).await?;
    for node in partner.nodes() {
        let record = json!({
            "apiVersion": "discovery.k8s.io/v1",
            "kind": "EndpointSlice",
            "metadata": {"name": node, "labels": {"kubernetes.io/service-name": company}},
            "addressType": "IPv4",
            "endpoints": [{"hostname": node, "addresses": [public_address(partner)?]}],
        });
        zone.apply(&record.to_string()).await?;
    }
    Ok(())
}
