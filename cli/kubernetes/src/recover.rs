//! `kubectl althing recover`: survivors are asked by port-forward, and the agency's key comes from its Secret.

use althing_cli::output::Format;
use althing_cli::recover::{self, GroupHealth, RecoverArgs, RecoveryBackend, Survivor};
use althing_operator::governance::rpc;
use althing_operator::group_id;
use althing_operator::name::{AgencyName, GroupName, NodeName};
use althing_operator::pki::PrivateKey;
use althing_types::GroupId;
use anyhow::{Context, bail};
use serde_json::Value;

use crate::backend::ClusterBackend;
use crate::reports::GroupReport;
use crate::target::Target;

pub(crate) async fn run(target: &Target, options: &RecoverArgs, output: Format) -> anyhow::Result<bool> {
    let (backend, index) = ClusterBackend::connect(target).await?;
    recover::run(&backend, index, options, output).await
}

impl RecoveryBackend for ClusterBackend {
    const DIAGNOSIS: &'static str = "kubectl althing why";

    async fn newest_survivor(&self, group: &GroupName, is_forced: bool) -> anyhow::Result<Option<Survivor>> {
        let id = self.manifests().groups.get(group).and_then(group_id);
        let id = id.with_context(|| format!("there is no Group {group} in {}", self.namespace()))?;
        let mut survivors = vec![];
        for node in self.endpoints().keys() {
            let status = self.manifests().nodes.get(node).and_then(|node| node.status.as_ref());
            if !status.is_some_and(|status| status.groups.iter().any(|name| name == group.as_str())) {
                continue;
            }
            let answer = self.post_group(node, id, &rpc::state_request()).await;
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

    async fn ask(&self, node: &NodeName, group: GroupId, request: &Value) -> anyhow::Result<Value> {
        self.post_group(node, group, request).await
    }

    async fn health(&self, group: u32) -> anyhow::Result<GroupHealth> {
        let reports = self.metrics().await;
        let of = |node| reports.get(node)?.as_ref().ok()?.groups.get(&group);
        let can_vote = |found: &GroupReport| !(found.is_halted || found.is_free || found.abstains);
        let has_quorum = |found: &GroupReport| {
            can_vote(found)
                && found
                    .sealers_live
                    .zip(found.quorum)
                    .is_some_and(|(live, quorum)| live >= quorum)
        };
        Ok(GroupHealth {
            has_quorum: reports.keys().filter_map(of).any(has_quorum),
            non_voters: reports
                .keys()
                .filter(|node| !of(*node).is_some_and(can_vote))
                .cloned()
                .collect(),
        })
    }

    async fn signing_key(&self, agency: &AgencyName) -> anyhow::Result<PrivateKey> {
        self.governance_key(agency).await
    }
}
