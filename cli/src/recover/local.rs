//! `althing recover`: the nodes and keys of this machine.

use althing_operator::name::GroupName;
use clap::Args;

use super::{RecoverArgs, RecoveryBackend, Survivor};
use crate::args::GlobalArgs;
use crate::chain;
use crate::status::local::{LocalBackend, read_index};

#[derive(Debug, Args)]
pub(crate) struct Options {
    #[command(flatten)]
    recover: RecoverArgs,
    /// The namespace [default: the only one]
    #[arg(short, long, value_name = "NAMESPACE")]
    namespace: Option<String>,
}

pub(crate) async fn run(global: &GlobalArgs, options: &Options) -> anyhow::Result<bool> {
    let backend = LocalBackend::open(global, options.namespace.as_deref())?;
    let index = read_index(&backend.local, &backend.namespace)?;
    super::run(&backend, index, &options.recover, global.output).await
}

impl RecoveryBackend for LocalBackend {
    async fn newest_survivor(&self, group: &GroupName, _is_forced: bool) -> anyhow::Result<Option<Survivor>> {
        chain::newest_survivor(&self.local, &self.namespace, group).await
    }
}
