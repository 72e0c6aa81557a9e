//! `kubectl althing approvals` and `vote`, which reach the nodes by port-forward.

use std::collections::BTreeMap;

use althing_cli::output::Format;
use althing_cli::vote::{VoteArgs, VoteBackend, cast, show};
use althing_kubernetes::names;
use althing_operator::governance::keep_newest;
use althing_operator::governance::{Act, ChainView, rpc, sign_acts};
use althing_operator::group_id;
use althing_operator::name::{GroupName, NodeName};
use althing_types::genesis::parse_canonical;
use althing_types::{Genesis, GroupId};
use anyhow::{Context, anyhow};
use futures::{StreamExt, stream};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::Api;

use crate::backend::ClusterBackend;
use crate::snapshot::describe_api_error;
use crate::target::Target;

/// Requests in flight at the same time.
const CONCURRENCY: usize = 16;

/// `kubectl althing approvals`; false when no node answers.
pub(crate) async fn approvals(target: &Target, output: Format) -> anyhow::Result<bool> {
    let (backend, index) = ClusterBackend::connect(target).await?;
    show(&backend, index, output).await
}

/// `kubectl althing vote`.
pub(crate) async fn vote(target: &Target, vote_args: &VoteArgs) -> anyhow::Result<bool> {
    let (backend, index) = ClusterBackend::connect(target).await?;
    cast(&backend, index, vote_args).await
}

impl ClusterBackend {
    async fn fetch_state(
        &self,
        node: &NodeName,
        group: &GroupName,
        id: GroupId,
    ) -> anyhow::Result<(GroupName, ChainView)> {
        let answer = self.post_group(node, id, &rpc::state_request()).await?;
        let view = rpc::parse_state(&answer).with_context(|| format!("ask Node {node}"))?;
        Ok((group.clone(), view))
    }

    /// Signs the transaction and sends it to one node.
    async fn submit_to(
        &self,
        node: &NodeName,
        act: &Act,
        key: &althing_operator::pki::PrivateKey,
    ) -> anyhow::Result<()> {
        let group = act.chain.group;
        let signed = sign_acts(std::slice::from_ref(act), key).with_context(|| format!("sign as {}", act.agency))?;
        let answer = self.post_group(node, group, &rpc::send(&signed)).await?;
        rpc::parse_submission(&answer, signed.len()).with_context(|| format!("Node {node}: send a transaction"))
    }
}

impl VoteBackend for ClusterBackend {
    async fn fetch_chains(&self) -> anyhow::Result<BTreeMap<GroupName, ChainView>> {
        let groups = || self.manifests().groups.iter();
        let groups = || groups().filter_map(|(name, group)| Some((name, group_id(group)?)));
        let requests = self
            .endpoints()
            .keys()
            .flat_map(|node| groups().map(move |(name, id)| (node, name, id)));
        let responses = requests.map(|(node, name, id)| self.fetch_state(node, name, id));
        let responses = stream::iter(responses.collect::<Vec<_>>()).buffer_unordered(CONCURRENCY);
        let answers: Vec<_> = responses.collect().await;
        let (mut views, mut error) = (BTreeMap::new(), None);
        for answer in answers {
            match answer {
                Ok((group, view)) => keep_newest(&mut views, group, view),
                // The node may be in another group or still starting. Its error matters only if no other node responds.
                Err(found) => error = Some(found),
            }
        }
        match (views.is_empty(), error) {
            (true, Some(error)) => Err(error),
            _ => Ok(views),
        }
    }

    async fn genesis(&self, group: &GroupName) -> anyhow::Result<Genesis> {
        let name = names::genesis(group);
        let api: Api<ConfigMap> = self.api();
        let object = api.get(&name).await;
        let object = object.map_err(|error| anyhow!("read ConfigMap {name}: {}", describe_api_error(&error)))?;
        let document = object.data.unwrap_or_default().remove(names::GENESIS_FILE);
        let document = document.with_context(|| format!("ConfigMap {name} has no {}", names::GENESIS_FILE))?;
        parse_canonical(document.as_bytes()).with_context(|| format!("ConfigMap {name}"))
    }

    async fn submit(&self, act: &Act) -> anyhow::Result<()> {
        let key = self.governance_key(&act.agency).await?;
        let mut refused = anyhow!("no node of {} runs", self.namespace());
        for node in self.endpoints().keys() {
            match self.submit_to(node, act, &key).await {
                Ok(()) => return Ok(()),
                Err(error) => refused = error,
            }
        }
        Err(refused)
    }
}
