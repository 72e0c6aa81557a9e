//! The backend for the nodes of this machine.

use std::collections::BTreeMap;
use std::path::PathBuf;

use althing_operator::edge::local::LocalView;
use althing_operator::governance::{Act, ChainView};
use althing_operator::name::{GroupName, Namespace};
use althing_operator::status::ObjectRef;
use althing_types::Genesis;
use anyhow::Context;
use clap::Args;

use super::{NamespaceIndex, VoteArgs, VoteBackend, cast, show};
use crate::args::GlobalArgs;
use crate::{chain, state, up};

#[derive(Debug, Args)]
pub(crate) struct ApprovalsArgs {
    /// The namespace of the agencies [default: the only one]
    #[arg(short, long, value_name = "NAMESPACE")]
    namespace: Option<String>,
    /// Also list the changes declared in these manifests, not only those that already have votes
    #[arg(short, long, value_name = "DIR")]
    file: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(crate) struct LocalVoteArgs {
    #[command(flatten)]
    vote_args: VoteArgs,
    #[command(flatten)]
    args: ApprovalsArgs,
}

/// `althing approvals`; false when no node answers.
pub(crate) async fn approvals(global: &GlobalArgs, args: &ApprovalsArgs) -> anyhow::Result<bool> {
    let (backend, index) = LocalBackend::find(global, args)?;
    show(&backend, index, global.output).await
}

/// `althing vote`.
pub(crate) async fn vote(global: &GlobalArgs, vote: &LocalVoteArgs) -> anyhow::Result<bool> {
    let (backend, index) = LocalBackend::find(global, &vote.args)?;
    cast(&backend, index, &vote.vote_args).await
}

/// A namespace of this machine.
pub(crate) struct LocalBackend {
    pub local: LocalView,
    pub namespace: Namespace,
}

impl LocalBackend {
    fn find(global: &GlobalArgs, args: &ApprovalsArgs) -> anyhow::Result<(Self, NamespaceIndex)> {
        let local = LocalView::new(&state::directory(global)?);
        let namespace = state::namespace(&local, args.namespace.as_deref())?;
        let mut index = read_index(&local, &namespace)?;
        if let Some(folder) = args.file.as_deref() {
            let groups = up::read(folder)?.namespaces.remove(&namespace).map(|it| it.groups);
            let declared = groups.into_iter().flatten();
            index.agreed = declared
                .filter_map(|(name, group)| Some((name, group.spec.agreed?)))
                .collect();
        }
        Ok((Self { local, namespace }, index))
    }
}

/// The nodes and accounts of a local namespace, without the changes that its manifests declare.
pub(crate) fn read_index(local: &LocalView, namespace: &Namespace) -> anyhow::Result<NamespaceIndex> {
    let nodes = local.nodes()?.into_iter().map(|node| node.process);
    let nodes = nodes.filter(|process| process.namespace == *namespace);
    let mut index = NamespaceIndex {
        nodes: nodes.map(|process| (process.node, process.node_id)).collect(),
        accounts: BTreeMap::new(),
        own: local.voters(namespace)?.into_iter().collect(),
        agreed: BTreeMap::new(),
        asks: BTreeMap::new(),
        namespace: namespace.clone(),
        remedy: "start them with althing up -f DIR",
    };
    // Partners have neither a process nor a key here.
    for status in local.statuses(namespace)? {
        match status.object {
            ObjectRef::Agency(name) => index
                .accounts
                .extend(status.facts.governance_account.map(|it| (name, it))),
            ObjectRef::Node(name) => index.nodes.extend(status.facts.node_id.map(|it| (name, it))),
            ObjectRef::Consortium(_) | ObjectRef::Group(_) => {}
        }
    }
    for agency in &index.own {
        if let Some(account) = local.governance_key(namespace, agency)?.public().account() {
            index.accounts.insert(agency.clone(), account);
        }
    }
    Ok(index)
}

impl VoteBackend for LocalBackend {
    async fn fetch_chains(&self) -> anyhow::Result<BTreeMap<GroupName, ChainView>> {
        chain::fetch_chains(&self.local, &self.namespace).await
    }

    async fn genesis(&self, group: &GroupName) -> anyhow::Result<Genesis> {
        let recorded = self.local.genesis(&self.namespace, group)?;
        let recorded = recorded.with_context(|| format!("the genesis of group {group} is not recorded here"))?;
        Ok(recorded.genesis)
    }

    async fn submit(&self, act: &Act) -> anyhow::Result<()> {
        chain::submit(&self.local, &self.namespace, std::slice::from_ref(act)).await
    }
}
