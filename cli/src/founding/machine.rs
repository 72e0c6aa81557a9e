//! The site of `althing`: a state directory, to which a folder is applied as by `up`.

use std::path::{Path, PathBuf};
use std::time::Duration;

use althing_local_edge::{LocalSettings, LocalView};
use althing_operator::bundle_gossip::manifests_of;
use althing_operator::manifest::{NamespaceManifests, status};
use althing_operator::name::{AgencyName, Namespace};
use althing_operator::plan::Ports;
use clap::Args;
use serde_json::Value;

use super::{Command, Site, run};
use crate::args::GlobalArgs;
use crate::status::{LocalBackend, Platform, StatusClient};
use crate::{binary, state, up};

#[derive(Debug, Args)]
pub(crate) struct MachineArgs {
    /// The namespace [default: the only one of the folder, else default]
    #[arg(short, long, value_name = "NAMESPACE")]
    namespace: Option<String>,
    /// The node's binary [default: beside this program, else on PATH]
    #[arg(long, value_name = "FILE", env = "ALTHING_NODE_BINARY")]
    node_binary: Option<PathBuf>,
    /// Add this offset to all ports; it cannot change after the first node is created
    #[arg(long, value_name = "N", env = "ALTHING_PORT_OFFSET", default_value_t = 0)]
    port_offset: u16,
}

struct Machine {
    settings: LocalSettings,
    namespace: Namespace,
    timeout: Duration,
}

pub(crate) async fn run_on_machine(global: &GlobalArgs, command: &Command<MachineArgs>) -> anyhow::Result<bool> {
    let common = command.common();
    let args = &common.place;
    let mut settings = LocalSettings::new(state::directory(global)?, binary::find(args.node_binary.as_deref())?);
    settings.port_offset = args.port_offset;
    let declared = up::read(&common.dir).unwrap_or_default().namespaces;
    let namespace = match (&args.namespace, Vec::from_iter(declared.keys()).as_slice()) {
        (Some(name), _) => Namespace::new(name.clone())?,
        (None, [only]) => (*only).clone(),
        (None, _) => Namespace::new("default")?,
    };
    let machine = Machine {
        settings,
        namespace,
        timeout: Duration::from_secs(common.timeout),
    };
    run(&machine, command, global.output).await
}

impl Machine {
    fn local(&self) -> LocalView {
        LocalView::new(&self.settings.state)
    }
}

impl Site for Machine {
    fn place(&self) -> Platform {
        Platform::Machine
    }

    fn first_port(&self) -> u16 {
        Ports::FIRST.p2p.saturating_add(self.settings.port_offset)
    }

    async fn applied(&self) -> anyhow::Result<NamespaceManifests> {
        let local = self.local();
        let Some(source) = up::last_source(&local, &self.namespace).filter(|it| it.exists()) else {
            return Ok(NamespaceManifests::new(self.namespace.clone()));
        };
        let found = up::read(&source)?.namespaces.remove(&self.namespace);
        let mut found = found.unwrap_or_else(|| NamespaceManifests::new(self.namespace.clone()));
        status::attach(&mut found, &local.statuses(&self.namespace)?);
        Ok(found)
    }

    async fn received(&self, agency: &AgencyName) -> anyhow::Result<Option<String>> {
        let stored = self.local().bundles(&self.namespace)?;
        Ok(stored.get(agency).and_then(|text| manifests_of(text)))
    }

    async fn apply(&self, folder: &Path, _: &[Value], until_blocks: bool) -> anyhow::Result<()> {
        up::apply(&self.settings, folder, until_blocks, self.timeout).await
    }

    async fn lookout(&self) -> anyhow::Result<StatusClient> {
        Ok(StatusClient::new(LocalBackend::new(
            self.local(),
            self.namespace.clone(),
        )?))
    }
}
