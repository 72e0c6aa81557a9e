//! Polls the bridge agents for their status.

use std::sync::Arc;

use super::context::Context;
use crate::node_client::ask_agents;
use crate::observe::running_agents;

/// Polls the bridge agents of a namespace, and enqueues the namespace if their status has changed. This is separate
/// from the polling of nodes, so that a slow agent does not delay it.
pub(super) async fn poll(context: Arc<Context>, namespace: String) {
    let agents = running_agents(&context.cache.objects(&namespace));
    let before = context.reports.agents(&namespace);
    if (agents.is_empty() && before.is_none()) || context.foreign.lock().contains_key(&namespace) {
        return;
    }
    let answers = ask_agents(agents, &before.unwrap_or_default()).await;
    if context.reports.set_agents(&namespace, answers) {
        context.queue.push(&namespace);
    }
}
