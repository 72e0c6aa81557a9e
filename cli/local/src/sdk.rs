//! `althing sdk`: collects the credentials and node addresses for an agency's applications from the state directory,
//! and writes them to a folder.

use std::fs;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use althing_cli::sdk::{SdkArgs, SdkFolder};
use althing_local_edge::LocalView;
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
        Ok(parse_node_config(
            "config.ini",
            &read(&node.folder.join("config.ini"))?,
        )?)
    });
    let own = own.collect::<anyhow::Result<Vec<_>>>()?;
    ensure!(
        !own.is_empty(),
        "no node of {agency} runs here; start one with althing up -f DIR"
    );

    let layout = local.layout();
    let identity = Identity::Sdk(agency.clone());
    let authority = Identity::ClientAuthority(agency.clone());
    let files = [
        (sdk::TRUST, read(&layout.certificate(&namespace, &authority))?),
        (sdk::CERTIFICATE, read(&layout.certificate(&namespace, &identity))?),
        (sdk::KEY, read(&layout.key(&namespace, &identity))?),
    ];
    let files = files.map(|(file, text)| (file.to_owned(), text)).into();
    let peers = own.iter().map(|config| sdk::peer(channel(config))).collect();
    let folder = SdkFolder::new(&options.sdk, files, peers)?;
    folder.write(&options.out, global.output)?;
    Ok(true)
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
