//! `althing recover`: the nodes and keys of this machine.

use althing_operator::edge::local::LocalView;
use althing_operator::name::{AgencyName, GroupName, NodeName};
use althing_operator::pki::PrivateKey;
use clap::Args;

use super::{Health, Place, Recover, Survivor};
use crate::vote::{Here, known};
use crate::{Common, chain, facts, state};

#[derive(Debug, Args)]
pub(crate) struct Options {
    #[command(flatten)]
    recover: Recover,
    /// The namespace [default: the only one]
    #[arg(short, long, value_name = "NAMESPACE")]
    namespace: Option<String>,
}

pub(crate) async fn run(common: &Common, options: &Options) -> anyhow::Result<bool> {
    let local = LocalView::new(&state::directory(common)?);
    let namespace = state::namespace(&local, options.namespace.as_deref())?;
    let known = known(&local, &namespace)?;
    super::run(&Here { local, namespace }, known, &options.recover, common.output).await
}

impl Place for Here {
    const DIAGNOSIS: &'static str = "althing doctor";

    async fn newest(&self, group: &GroupName, _is_forced: bool) -> anyhow::Result<Option<Survivor>> {
        chain::newest(&self.local, &self.namespace, group).await
    }

    async fn health(&self, id: u32) -> anyhow::Result<Health> {
        let (facts, namespace) = (facts::gather(&self.local).await?, self.namespace.as_str());
        let mut groups = facts
            .groups
            .iter()
            .filter(|group| group.namespace == namespace && group.id == id);
        let unable = facts.nodes.iter().filter(|node| {
            node.namespace == namespace && !node.groups.iter().any(|member| member.group == id && member.can_vote())
        });
        Ok(Health {
            has_quorum: groups
                .any(|group| group.live_sealers >= althing_types::quorum(group.sealers) && !facts.stands_still(group)),
            unable: unable
                .map(|node| NodeName::new(node.name.as_str()))
                .collect::<Result<_, _>>()?,
        })
    }

    async fn signing_key(&self, agency: &AgencyName) -> anyhow::Result<PrivateKey> {
        Ok(self.local.governance_key(&self.namespace, agency)?)
    }
}
