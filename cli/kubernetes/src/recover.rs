//! `kubectl althing recover`: survivors are asked by port-forward, and the agency's key comes from its Secret.

use althing_cli::recover::{self, RecoverArgs, RecoveryBackend, Survivor};
use althing_cli::status::Backend;
use althing_cli::terminal::output::Format;
use althing_operator::governance::rpc;
use althing_operator::group_id;
use althing_operator::name::GroupName;
use anyhow::{Context, bail};

use crate::backend::ClusterBackend;
use crate::target::Target;

pub(crate) async fn run(target: &Target, options: &RecoverArgs, output: Format) -> anyhow::Result<bool> {
    let (backend, index) = ClusterBackend::connect(target).await?;
    recover::run(&backend, index, options, output).await
}

impl RecoveryBackend for ClusterBackend {
    async fn newest_survivor(&self, group: &GroupName, is_forced: bool) -> anyhow::Result<Option<Survivor>> {
        let snapshot = self.snapshot();
        let id = snapshot.manifests.groups.get(group).and_then(group_id);
        let id = id.with_context(|| format!("there is no Group {group} in {}", self.namespace()))?;
        let mut survivors = vec![];
        for node in self.running().keys() {
            let status = snapshot.manifests.nodes.get(node).and_then(|node| node.status.as_ref());
            if !status.is_some_and(|status| status.groups.iter().any(|name| name == group.as_str())) {
                continue;
            }
            let answer = self.post(node, &format!("/group/{id}"), &rpc::state_request()).await;
            match answer.and_then(|it| Ok((node.clone(), rpc::parse_state(&it)?, rpc::parse_hash(&it)?))) {
                Ok(survivor) => survivors.push(survivor),
                Err(_) if is_forced => {}
                Err(error) => {
                    bail!("Node {node} runs and may have the newest block; --force goes on without it: {error:#}")
                }
            }
        }
        Ok(survivors.into_iter().max_by_key(|(_, state, _)| state.now.height))
    }
}
