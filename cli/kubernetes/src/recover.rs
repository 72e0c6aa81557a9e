//! `kubectl althing recover`: survivors are asked by port-forward, and the agency's key comes from its Secret.

use althing_cli::output::Format;
use althing_cli::recover::{self, Health, Place, Recover, Survivor};
use althing_operator::governance::rpc;
use althing_operator::group_id;
use althing_operator::name::{AgencyName, GroupName};
use althing_operator::pki::PrivateKey;
use anyhow::{Context, bail};

use crate::heard::GroupHeard;
use crate::target::Target;
use crate::there::There;

pub(crate) async fn run(target: &Target, options: &Recover, output: Format) -> anyhow::Result<bool> {
    let (there, known) = There::find(target).await?;
    recover::run(&there, known, options, output).await
}

impl Place for There {
    const DIAGNOSIS: &'static str = "kubectl althing why";

    async fn newest(&self, group: &GroupName, is_forced: bool) -> anyhow::Result<Option<Survivor>> {
        let id = self.manifests().groups.get(group).and_then(group_id);
        let id = id.with_context(|| format!("there is no Group {group} in {}", self.namespace()))?;
        let mut survivors = vec![];
        for node in self.doors().keys() {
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

    async fn health(&self, group: u32) -> anyhow::Result<Health> {
        let heard = self.metrics().await;
        let of = |node| heard.get(node)?.as_ref().ok()?.groups.get(&group);
        let can_vote = |found: &GroupHeard| !(found.is_halted || found.is_outside || found.abstains);
        let has_quorum = |found: &GroupHeard| {
            let count = |number: Option<u64>| usize::try_from(number?).ok();
            let counts = count(found.sealers_live).zip(count(found.sealers));
            can_vote(found) && counts.is_some_and(|(live, all)| live >= althing_types::quorum(all))
        };
        Ok(Health {
            has_quorum: heard.keys().filter_map(of).any(has_quorum),
            unable: heard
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
