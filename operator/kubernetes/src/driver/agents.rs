//! Polls the agents of bridges.

use std::sync::Arc;

use super::context::Context;
use crate::node_client::ask_agents;
use crate::observe::running_agents;

/// Asks the agents of a namespace, apart from its nodes, whose answers must not wait for theirs.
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
