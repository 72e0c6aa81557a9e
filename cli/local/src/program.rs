//! The options that `althing` adds to the shared commands, and how the state directory is opened for them.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use althing_cli::backend::Backend;
use althing_cli::command::{Program, Selection};
use althing_cli::founding::Common;
use althing_cli::status::{NamespaceStatus, NodeHealth, StatusClient, render};
use althing_cli::terminal::output::{self, Format};
use althing_local_edge::{LocalSettings, LocalView};
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::Namespace;
use clap::Args;

use crate::args::GlobalArgs;
use crate::namespace::{self, LocalBackend};
use crate::{binary, state, up};

#[derive(Debug, Args)]
pub(crate) struct VoteOptions {
    /// The manifests to read proposed changes from [default: those of the last up]
    #[arg(short = 'f', long, value_name = "DIR")]
    manifests: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(crate) struct NodeOptions {
    /// The program althing-node [default: beside this program, else on PATH]
    #[arg(long, value_name = "FILE", env = "ALTHING_NODE_BINARY", global = true)]
    pub(crate) node_binary: Option<PathBuf>,
}

/// The options of the commands that can start the first nodes of a state directory.
#[derive(Debug, Args)]
pub(crate) struct StartOptions {
    #[command(flatten)]
    node: NodeOptions,
    /// Add this offset to all ports; it cannot change after the first node is created
    #[arg(long, value_name = "N", env = "ALTHING_PORT_OFFSET", default_value_t = 0)]
    port_offset: u16,
}

impl StartOptions {
    /// Returns the settings for running nodes. Fails if the state directory or the node's program cannot be found.
    /// Unless one is named, the node's program is that of the last `up`, because only `up` upgrades nodes.
    pub(crate) fn settings(&self, global: &GlobalArgs) -> anyhow::Result<LocalSettings> {
        let view = LocalView::new(&state::directory(global)?);
        self.with_binary(global, binary::of(self.node.node_binary.as_deref(), &view)?)
    }

    /// Returns the settings for `up`, which looks for the node's program anew.
    pub(crate) fn settings_of_up(&self, global: &GlobalArgs) -> anyhow::Result<LocalSettings> {
        self.with_binary(global, binary::find(self.node.node_binary.as_deref())?)
    }

    fn with_binary(&self, global: &GlobalArgs, binary: PathBuf) -> anyhow::Result<LocalSettings> {
        Ok(LocalSettings {
            port_offset: self.port_offset,
            ..LocalSettings::new(state::directory(global)?, binary)
        })
    }
}

impl Program for GlobalArgs {
    type FoundingOptions = StartOptions;
    type VoteOptions = VoteOptions;
    type NodeOptions = NodeOptions;

    async fn open(&self, selection: Selection<'_, Self>) -> anyhow::Result<Arc<dyn Backend>> {
        Ok(Arc::new(match selection {
            Selection::Namespace => LocalBackend::open(self)?,
            Selection::Founding(common) => open_for_founding(self, common)?,
            Selection::Vote(options) => LocalBackend::open(self)?.with_manifests(options.manifests.as_deref())?,
            Selection::Node(options) => {
                let mut backend = LocalBackend::open(self)?;
                backend.node_binary.clone_from(&options.node_binary);
                backend
            }
        }))
    }

    async fn open_all(&self) -> anyhow::Result<Vec<StatusClient>> {
        namespace::clients(&LocalView::new(&state::directory(self)?))
    }

    async fn print_warnings(&self, statuses: &[NamespaceStatus], format: Format) -> anyhow::Result<bool> {
        let directory = state::directory(self)?;
        for finding in crate::doctor::supervisor::examine(&LocalView::new(&directory))? {
            output::warning(format!(
                "{}: {}; althing doctor says what to do",
                finding.location, finding.what
            ));
        }
        if format == Format::Table && LocalView::new(&directory).nodes()?.is_empty() {
            let is_suspended = render::own_nodes(statuses).any(|node| node.state == NodeHealth::Suspended);
            let advice = if is_suspended && !LocalView::new(&directory).is_down() {
                "to resume, remove any spec.suspend from the manifests and run"
            } else {
                "start some with"
            };
            output::line_to_stderr(&format!(
                "no node runs from {}; {advice} althing up -f DIR",
                directory.display()
            ));
        }
        Ok(true)
    }

    fn without_nodes(&self) -> anyhow::Result<String> {
        Ok(format!(
            "no node runs from {}; start nodes with althing up -f DIR",
            state::directory(self)?.display()
        ))
    }
}

/// Opens the backend for a command that creates or joins a consortium. It uses the namespace of the command's folder of
/// manifests, which need not exist in the state directory yet.
fn open_for_founding(global: &GlobalArgs, common: &Common<StartOptions>) -> anyhow::Result<LocalBackend> {
    let settings = common.options.settings(global)?;
    let view = LocalView::new(&settings.state);
    let folder = common.folder(state::required_source(&view).ok());
    let declared = up::read(&folder).unwrap_or_default().namespaces;
    let declared = match declared.into_values().next() {
        Some(manifests) => manifests,
        None => NamespaceManifests::new(Namespace::new(crate::args::DEFAULT_NAMESPACE)?),
    };
    if !common.no_apply {
        state::check_same_consortium(&view, &declared, &folder)?;
    }
    let namespace = declared.namespace;
    let mut backend = LocalBackend::new(view, namespace)?;
    backend.apply = Some((settings, Duration::from_secs(common.timeout)));
    Ok(backend)
}
