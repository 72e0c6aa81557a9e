//! The options that `althing` adds to the shared commands, and how they select a namespace of the state directory.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use althing_cli::backend::Backend;
use althing_cli::command::{Program, Selection};
use althing_cli::founding::Common;
use althing_cli::status::{NamespaceStatus, NodeHealth, StatusClient, render};
use althing_cli::terminal::output::{self, Format};
use althing_local_edge::{LocalSettings, LocalView};
use althing_operator::name::Namespace;
use clap::Args;

use crate::args::GlobalArgs;
use crate::namespace::{self, LocalBackend};
use crate::{binary, state, up};

#[derive(Debug, Args)]
pub(crate) struct NamespaceOptions {
    /// The namespace [default: the only one]
    #[arg(short, long, value_name = "NAMESPACE", global = true)]
    namespace: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct VoteOptions {
    #[command(flatten)]
    namespace: NamespaceOptions,
    /// The manifests to read proposed governance changes from [default: those of the last up]
    #[arg(short, long, value_name = "DIR")]
    file: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(crate) struct NodeOptions {
    #[command(flatten)]
    namespace: NamespaceOptions,
    /// The node's binary [default: beside this program, else on PATH]
    #[arg(long, value_name = "FILE", env = "ALTHING_NODE_BINARY", global = true)]
    node_binary: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(crate) struct FoundingOptions {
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

impl Program for GlobalArgs {
    type NamespaceOptions = NamespaceOptions;
    type FoundingOptions = FoundingOptions;
    type VoteOptions = VoteOptions;
    type NodeOptions = NodeOptions;

    async fn open(&self, selection: Selection<'_, Self>) -> anyhow::Result<Arc<dyn Backend>> {
        let open = |options: &NamespaceOptions| LocalBackend::open(self, options.namespace.as_deref());
        Ok(Arc::new(match selection {
            Selection::Namespace(options) => open(options)?,
            Selection::Founding(common) => open_for_founding(self, common)?,
            Selection::Vote(options) => open(&options.namespace)?.with_manifests(options.file.as_deref())?,
            Selection::Node(options) => {
                let mut backend = open(&options.namespace)?;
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
        if format == Format::Table && LocalView::new(&directory).nodes()?.is_empty() {
            let advice = if render::own_nodes(statuses).any(|node| node.state == NodeHealth::Suspended) {
                "to resume, remove spec.suspend and run"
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
fn open_for_founding(global: &GlobalArgs, common: &Common<FoundingOptions>) -> anyhow::Result<LocalBackend> {
    let options = &common.options;
    let mut settings = LocalSettings::new(state::directory(global)?, binary::find(options.node_binary.as_deref())?);
    settings.port_offset = options.port_offset;
    let declared = up::read(&common.dir).unwrap_or_default().namespaces;
    let namespace = match (&options.namespace, Vec::from_iter(declared.keys()).as_slice()) {
        (Some(name), _) => Namespace::new(name.clone())?,
        (None, [only]) => (*only).clone(),
        (None, _) => Namespace::new("default")?,
    };
    let mut backend = LocalBackend::new(LocalView::new(&settings.state), namespace)?;
    backend.apply = Some((settings, Duration::from_secs(common.timeout)));
    Ok(backend)
}
