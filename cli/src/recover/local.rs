//! `althing recover`: the nodes and keys of this machine.

use althing_operator::edge::local::LocalView;
use althing_operator::name::{AgencyName, GroupName, NodeName};
use althing_operator::pki::PrivateKey;
use althing_types::GroupId;
use clap::Args;
use serde_json::Value;

use super::{GroupHealth, RecoverArgs, RecoveryBackend, Survivor};
use crate::args::GlobalArgs;
use crate::vote::{LocalBackend, read_index};
use crate::{chain, report, state};

#[derive(Debug, Args)]
pub(crate) struct Options {
    #[command(flatten)]
    recover: RecoverArgs,
    /// The namespace [default: the only one]
    #[arg(short, long, value_name = "NAMESPACE")]
    namespace: Option<String>,
}

pub(crate) async fn run(global: &GlobalArgs, options: &Options) -> anyhow::Result<bool> {
    let local = LocalView::new(&state::directory(global)?);
    let namespace = state::namespace(&local, options.namespace.as_deref())?;
    let index = read_index(&local, &namespace)?;
    super::run(
        &LocalBackend { local, namespace },
        index,
        &options.recover,
        global.output,
    )
    .await
}

impl RecoveryBackend for LocalBackend {
    const DIAGNOSIS: &'static str = "althing doctor";

    async fn newest_survivor(&self, group: &GroupName, _is_forced: bool) -> anyhow::Result<Option<Survivor>> {
        chain::newest_survivor(&self.local, &self.namespace, group).await
    }

    async fn ask(&self, node: &NodeName, group: GroupId, request: &Value) -> anyhow::Result<Value> {
        chain::ask(&self.local, &self.namespace, node, group, request).await
    }

    async fn health(&self, id: u32) -> anyhow::Result<GroupHealth> {
        let (report, namespace) = (report::fetch(&self.local).await?, self.namespace.as_str());
        let mut groups = report
            .groups
            .iter()
            .filter(|group| group.namespace == namespace && group.id == id);
        let non_voters = report.nodes.iter().filter(|node| {
            node.namespace == namespace && !node.groups.iter().any(|member| member.group == id && member.can_vote())
        });
        Ok(GroupHealth {
            has_quorum: groups.any(|group| group.live_sealers >= group.quorum() && !report.stands_still(group)),
            non_voters: non_voters
                .map(|node| NodeName::new(node.name.as_str()))
                .collect::<Result<_, _>>()?,
        })
    }

    async fn signing_key(&self, agency: &AgencyName) -> anyhow::Result<PrivateKey> {
        Ok(self.local.governance_key(&self.namespace, agency)?)
    }
}
