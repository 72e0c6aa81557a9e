//! `althing sdk`: collects the credentials and node addresses for an agency's applications from the state directory,
//! and writes them to a folder.

use std::fs;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use althing_cli::sdk::{SdkArgs, SdkFolder};
use althing_local_edge::LocalView;
use althing_planner::clients::ClientSet;
use althing_planner::health::status::ObjectStatus;
use althing_planner::pki::inspect;
use althing_planner::plan::Identity;
use althing_planner::sdk;
use althing_types::config::{NodeConfig, parse_node_config};
use anyhow::{Context, ensure};
use clap::Args;

use crate::args::GlobalArgs;
use crate::state;

#[derive(Debug, Args)]
pub(crate) struct Options {
    #[command(flatten)]
    sdk: SdkArgs,
    /// The folder to write; run the command again to renew it
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
}

pub(crate) fn run(global: &GlobalArgs, options: &Options) -> anyhow::Result<bool> {
    let local = LocalView::new(&state::directory(global)?);
    let namespace = state::namespace(&local)?;
    let agency = &options.sdk.agency;
    let known = local.voters(&namespace)?;
    let names: Vec<_> = known.iter().map(|it| it.as_str()).collect();
    ensure!(
        known.contains(agency),
        "no agency {agency} has its keys here; there are: {}",
        names.join(", ")
    );
    let nodes = local.nodes()?.into_iter();
    let own = nodes.filter(|node| node.process.namespace == namespace && node.process.agency == *agency);
    let own = own.map(|node| {
        let config = parse_node_config("config.ini", &read(&node.folder.join("config.ini"))?)?;
        Ok((node, config))
    });
    let own = own.collect::<anyhow::Result<Vec<_>>>()?;
    let (node, config) = own
        .first()
        .with_context(|| format!("no node of {agency} runs here; start one with althing up -f DIR"))?;

    let layout = local.layout();
    let identity = Identity::Sdk(agency.clone());
    let mut chain = read(&layout.certificate(&namespace, &identity))?;
    if ClientSet::of(config.chain.cryptography) == ClientSet::Chain {
        chain += &read(&layout.certificate(&namespace, &Identity::AgencyCa(agency.clone())))?;
    }
    // Applications trust the authorities that the node trusts for them: during a rollover, both chain certificates.
    let trust = config.rpc.channel_tls.client_ca.as_ref();
    let trust = trust.context("the node's config.ini has no channel_client_ca; run althing up again")?;
    let trust = with_issuers(&read(&node.folder.join(trust))?, &local.statuses(&namespace)?)?;
    let files = [
        (sdk::TRUST, trust),
        (sdk::CERTIFICATE, chain),
        (sdk::KEY, read(&layout.key(&namespace, &identity))?),
    ];
    let files = files.map(|(file, text)| (file.to_owned(), text)).into();
    let peers = own.iter().map(|(_, config)| sdk::peer(channel(config))).collect();
    let replace = format!(
        "delete {} and run althing up",
        layout.key(&namespace, &identity).display()
    );
    let folder = SdkFolder::new(&options.sdk, files, peers)?.unless_revoked(&config.blacklist, &replace)?;
    folder.write(&options.out, global.output)?;
    Ok(true)
}

/// Returns the certificates in `trust`, each followed by the issuers that a Consortium's status lists for it.
fn with_issuers(trust: &str, statuses: &[ObjectStatus]) -> anyhow::Result<String> {
    let mut all = String::new();
    for der in althing_key_files::certificates(trust.as_bytes())? {
        let pem = althing_key_files::certificate_pem(&der);
        let mut paths = statuses.iter().flat_map(|status| &status.details.trusted);
        let path = paths.find(|path| inspect::first(path) == inspect::first(&pem));
        all.push_str(path.unwrap_or(&pem).trim());
        all.push('\n');
    }
    Ok(all)
}

fn channel(config: &NodeConfig) -> SocketAddr {
    let ip = Some(config.rpc.channel_listen_ip).filter(|ip| !ip.is_unspecified());
    SocketAddr::new(
        ip.unwrap_or(IpAddr::V4(Ipv4Addr::LOCALHOST)),
        config.rpc.channel_listen_port,
    )
}

fn read(path: &Path) -> anyhow::Result<String> {
    fs::read_to_string(path).with_context(|| format!("read {}", path.display()))
}
