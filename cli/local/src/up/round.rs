//! The parts of a reconciliation round that talk to the nodes. `up` and the supervisor both use them.

use std::collections::BTreeSet;

use althing_local_edge::{LocalEdge, LocalReports, LocalView};
use althing_planner::exchange::bundle_gossip::Received;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::plan::NamespacePlan;

use super::bundle_gossip;
use crate::chain;

/// What one round passes on to the next.
#[derive(Debug, Default)]
pub(crate) struct Memory {
    /// The bundles that the nodes have received from their peers.
    received: Received,
    /// The messages about refused bundles that have been shown.
    refused: BTreeSet<String>,
    /// The transactions of the last round, which have been announced.
    voted: BTreeSet<String>,
}

impl Memory {
    /// Exchanges bundles with the nodes, and gives `edge` their reports and the state of their chains.
    pub(crate) async fn observe(
        &mut self,
        edge: &mut LocalEdge,
        manifests: &NamespaceManifests,
        say: &mut dyn FnMut(&str),
    ) -> anyhow::Result<()> {
        let view = LocalView::new(edge.layout().root());
        self.received = bundle_gossip::exchange(&view, manifests, &self.received, &mut self.refused, say).await?;
        let reports = LocalReports {
            received: self.received.clone(),
            ..chain::fetch_all(&view, &manifests.namespace).await?
        };
        edge.set_reports(&manifests.namespace, reports);
        Ok(())
    }

    /// Announces the plan's transactions that the last round did not have.
    pub(crate) fn announce(&mut self, plan: &NamespacePlan, say: &mut dyn FnMut(&str)) {
        let texts: Vec<_> = plan.transactions.iter().map(ToString::to_string).collect();
        texts
            .iter()
            .filter(|it| !self.voted.contains(*it))
            .for_each(|it| say(it));
        self.voted = texts.into_iter().collect();
    }

    /// Submits the plan's votes and other governance transactions. Returns why a node has refused them, if one has; the
    /// next round sends them again.
    pub(crate) async fn vote(
        &mut self,
        view: &LocalView,
        plan: &NamespacePlan,
        say: &mut dyn FnMut(&str),
    ) -> Option<String> {
        self.announce(plan, say);
        let submitted = chain::submit(view, &plan.namespace, &plan.transactions).await;
        submitted.err().map(|error| format!("{error:#}"))
    }
}
