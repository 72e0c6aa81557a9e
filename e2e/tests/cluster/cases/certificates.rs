//! Certificates: issued, shown with their ends, renewed in time under the same keys, taken up by nodes that go on running.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use althing_e2e::cluster::Case;
use althing_e2e::operator::{Object, Operator, Watchdog, condition_of, footprints};
use althing_planner::pki::{CertificateInfo, inspect};
use anyhow::{Context, ensure};
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{Pod, Secret};
use kube::api::{DeleteParams, Patch, PatchParams};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use serde_json::json;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use super::authority::Authority;
use super::scene::Scene;

/// How soon the operator answers what it sees.
const TOLD: Duration = Duration::from_secs(10);
/// How soon a kubelet brings a changed Secret into a pod, and the node takes it up.
const TAKEN_UP: Duration = Duration::from_secs(120);
/// Three quarters of a leaf's year: one third of its life is left when it is renewed.
const NINE_MONTHS: SignedDuration = SignedDuration::from_hours(274 * 24);
/// More than half of the five years of an agency's certificate.
const THREE_YEARS: SignedDuration = SignedDuration::from_hours(3 * 365 * 24);
/// The ports under TLS.
const RPC: u16 = 8545;
const P2P: u16 = 30300;

/// A text in a Secret.
pub(super) async fn text(case: &Case, secret: &str, file: &str) -> anyhow::Result<String> {
    let found = case.api::<Secret>().get(secret).await?;
    let bytes = found.data.and_then(|mut data| data.remove(file));
    let bytes = bytes.with_context(|| format!("{secret} has no {file}"))?;
    Ok(String::from_utf8(bytes.0)?)
}

/// The first certificate in a Secret.
async fn certificate_info(case: &Case, secret: &str, file: &str) -> anyhow::Result<CertificateInfo> {
    Ok(inspect::first(&text(case, secret, file).await?)?)
}

/// Returns the name of the Secret with the certificate of a node's port.
fn secret_of(node: &str, port: u16) -> String {
    format!("{node}-{}", if port == RPC { "tls" } else { "certificate" })
}

/// The certificate that a port of a node shows, to whoever trusts its authority.
#[expect(deprecated, reason = "ring stays the provider of our connections")]
async fn shown(case: &Case, node: &str, port: u16) -> anyhow::Result<CertificateDer<'static>> {
    let mut roots = RootCertStore::empty();
    let trust = text(case, &secret_of(node, port), "ca.crt").await?;
    for certificate in CertificateDer::pem_slice_iter(trust.as_bytes()) {
        roots.add(certificate?)?;
    }
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth();
    let pod = case.api::<Pod>().get(&format!("{node}-0")).await?;
    let address: IpAddr = pod
        .status
        .and_then(|status| status.pod_ip)
        .context("an address")?
        .parse()?;
    let stream = TcpStream::connect(SocketAddr::new(address, port)).await?;
    let name = ServerName::try_from(format!("{node}.{}.svc", case.namespace()))?;
    let stream = TlsConnector::from(Arc::new(config)).connect(name, stream).await?;
    let shown = stream.get_ref().1.peer_certificates();
    let leaf = shown
        .and_then(|shown| shown.first())
        .context("no certificate is shown")?;
    Ok(leaf.clone().into_owned())
}

/// Waits until both ports of a node show what its Secret holds.
async fn takes_up(case: &Case, node: &str) -> anyhow::Result<()> {
    for port in [RPC, P2P] {
        let what = format!("port {port} of {node} to show its newest certificate");
        case.eventually(&what, TAKEN_UP, || async {
            let held = text(case, &secret_of(node, port), "node.crt").await?;
            let mut held = CertificateDer::pem_slice_iter(held.as_bytes());
            let held = held.next().context("a certificate")??;
            ensure!(shown(case, node, port).await? == held, "it shows another one");
            Ok(())
        })
        .await?;
    }
    Ok(())
}

/// Of a node's own certificate and those for its clients, the one that ends first.
async fn earlier(case: &Case, node: &str, own: &CertificateInfo) -> anyhow::Result<CertificateInfo> {
    let mut first = own.clone();
    for secret in [format!("{node}-tls"), format!("{node}-channel")] {
        first = std::cmp::min_by_key(first, certificate_info(case, &secret, "node.crt").await?, |it| {
            it.not_after
        });
    }
    Ok(first)
}

/// The object is Ready, and its status comes to say when its certificate ends.
async fn says_the_end(case: &Case, object: &Object<'_>, info: &CertificateInfo) -> anyhow::Result<()> {
    object.is_ready(TOLD).await?;
    let what = format!("its status to say that the certificate ends at {}", info.not_after);
    case.eventually(&what, TOLD, || async {
        let found = object.get().await?;
        let told = found["status"]["certificateNotAfter"].as_str().context("an end")?;
        let told: Timestamp = told.parse()?;
        ensure!(told == info.not_after, "it says {told}");
        let valid = condition_of(&found, "CertificatesValid")?;
        ensure!(valid["status"] == "True", "{valid}");
        Ok(())
    })
    .await
}

pub(crate) async fn a_lost_certificate_is_issued_again_under_the_same_key(case: Case) -> anyhow::Result<()> {
    let scene = Scene::of(&case, 2).await?;
    let watchdog = Watchdog::start(&scene.ledger).await?;
    let before = footprints(&case).await?;
    let node = Object::node(&case, "node-0");
    let first = certificate_info(&case, "node-0-certificate", "node.crt").await?;
    says_the_end(&case, &node, &earlier(&case, "node-0", &first).await?).await?;
    let agency = certificate_info(&case, "agency-a-ca", "tls.crt").await?;
    let clients = certificate_info(&case, "agency-a-clients", "tls.crt").await?;
    let agency = std::cmp::min_by_key(agency, clients, |it| it.not_after);
    says_the_end(&case, &Object::agency(&case, "agency-a"), &agency).await?;
    let chain = certificate_info(&case, "trade-chain", "tls.crt").await?;
    says_the_end(&case, &Object::of(&case, "consortiums", "trade"), &chain).await?;
    takes_up(&case, "node-0").await?;

    let secrets = case.api::<Secret>();
    secrets.delete("node-0-certificate", &DeleteParams::default()).await?;
    let second = case
        .eventually("the certificate to be issued again", TOLD, || async {
            certificate_info(&case, "node-0-certificate", "node.crt").await
        })
        .await?;
    ensure!(second.serial != first.serial, "it has the serial of the lost one");
    ensure!(second.public_key == first.public_key, "it is over another key");
    says_the_end(&case, &node, &earlier(&case, "node-0", &second).await?).await?;
    takes_up(&case, "node-0").await?;
    ensure!(footprints(&case).await? == before, "a pod or a StatefulSet was touched");
    watchdog.finish(TOLD).await?;
    scene.ends_well().await
}

/// The Secrets with certificates of the agency, and the file in each.
fn leaves(nodes: &[String]) -> BTreeMap<String, &'static str> {
    let nodes = nodes
        .iter()
        .flat_map(|node| [RPC, P2P].map(|port| (secret_of(node, port), "node.crt")));
    let others = ["agency-a-sdk", "agency-a-admin"].map(|name| (name.to_owned(), "tls.crt"));
    nodes.chain(others).collect()
}

/// Puts every certificate of the agency into the past, as if nobody had looked after them for a long time: the same keys,
/// names and issuers, other dates. No clock is moved, so that nodes and clients judge by the real one.
pub(super) async fn age(case: &Case, nodes: &[String]) -> anyhow::Result<BTreeMap<String, CertificateInfo>> {
    let chain = Authority::of(
        &text(case, "trade-chain-key", "key.pem").await?,
        &text(case, "trade-chain", "tls.crt").await?,
    )?;
    let agency = text(case, "agency-a-ca", "tls.crt").await?;
    let agency = Authority::of(
        &text(case, "agency-a-ca-key", "key.pem").await?,
        &chain.aged(&agency, THREE_YEARS)?,
    )?;
    let key = text(case, "agency-a-clients-key", "key.pem").await?;
    let clients = text(case, "agency-a-clients", "tls.crt").await?;
    let clients = Authority::of(&key, &Authority::of(&key, &clients)?.aged(&clients, THREE_YEARS)?)?;
    let mut aged = BTreeMap::new();
    for (secret, written) in [
        ("agency-a-ca", agency.certificate.clone() + &chain.certificate),
        ("agency-a-clients", clients.certificate.clone()),
    ] {
        put(case, secret, "tls.crt", &written).await?;
        aged.insert(secret.to_owned(), inspect::first(&written)?);
    }
    for (secret, file) in leaves(nodes) {
        let present = text(case, &secret, file).await?;
        let written = if secret.ends_with("-certificate") {
            agency.aged(&present, NINE_MONTHS)? + &agency.certificate
        } else {
            clients.aged(&present, NINE_MONTHS)?
        };
        put(case, &secret, file, &written).await?;
        aged.insert(secret, inspect::first(&written)?);
    }
    Ok(aged)
}

async fn put(case: &Case, secret: &str, file: &str, text: &str) -> anyhow::Result<()> {
    let patch = Patch::Merge(json!({"stringData": {file: text}}));
    let secrets = case.api::<Secret>();
    secrets.patch(secret, &PatchParams::default(), &patch).await.map(drop)?;
    Ok(())
}

pub(crate) async fn certificates_are_renewed_in_time_while_blocks_go_on(case: Case) -> anyhow::Result<()> {
    let scene = Scene::of(&case, 4).await?;
    let nodes = scene.nodes.clone();
    let watchdog = Watchdog::start(&scene.ledger).await?;
    let before = footprints(&case).await?;
    scene.operator.stop().await?;
    let aged = age(&case, &nodes).await?;
    for node in &nodes {
        takes_up(&case, node).await?;
    }

    let scene = Scene {
        operator: Operator::start(&case).await?,
        ..scene
    };
    let year = SignedDuration::from_hours(364 * 24);
    for (secret, old) in &aged {
        let file = leaves(&nodes).get(secret).copied().unwrap_or("tls.crt");
        let what = format!("{secret} to be renewed");
        let new = case.eventually(&what, TOLD * 3, || async {
            let new = certificate_info(&case, secret, file).await?;
            ensure!(new.serial != old.serial, "it is the old one");
            Ok(new)
        });
        let new = new.await?;
        ensure!(new.public_key == old.public_key, "{secret} is over another key");
        ensure!(
            new.dns_names == old.dns_names && new.role == old.role && new.organization == old.organization,
            "{secret} says something else: {new:?}, {old:?}"
        );
        ensure!(
            new.not_after > Timestamp::now().checked_add(year)?,
            "{secret} ends at {}",
            new.not_after
        );
    }
    for node in &nodes {
        takes_up(&case, node).await?;
        let renewed = certificate_info(&case, &format!("{node}-certificate"), "node.crt").await?;
        says_the_end(
            &case,
            &Object::node(&case, node),
            &earlier(&case, node, &renewed).await?,
        )
        .await?;
    }
    ensure!(footprints(&case).await? == before, "a pod or a StatefulSet was touched");
    watchdog.finish(TOLD).await?;
    scene.ends_well().await
}
