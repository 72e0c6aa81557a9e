//! The console's `trace` command, which shows the tree of calls that a transaction made.

use althing_types::B256;
use althing_types::rpc_code::{INCOMPLETE_TRACE, METHOD_NOT_FOUND};
use anyhow::anyhow;
use serde_json::json;

use super::Session;
use super::query::TRY_NEXT_NODE;
use crate::backend::{Access, RunningNode};
use crate::fisco_console::answer::{Answer, Reply};
use crate::fisco_console::argument::Argument;
use crate::fisco_console::call_tree::call_tree;
use crate::fisco_console::error::Refusal;

impl Session {
    /// Traces a transaction at the first node that has its block and the state before that block.
    pub(super) async fn trace(&self, arguments: &[Argument]) -> Result<Reply, Refusal> {
        let [Argument::Hash(hash)] = arguments else {
            return Err(anyhow!("trace takes the hash of a transaction").into());
        };
        let mut refusals = Vec::new();
        for node in self.candidates()? {
            match self.trace_at(&node, hash).await {
                Err(refusal @ Refusal::Node { code, .. })
                    if code != i64::from(METHOD_NOT_FOUND) && !TRY_NEXT_NODE.contains(&code) =>
                {
                    return Err(refusal);
                }
                Err(refusal) => refusals.push(refusal),
                Ok(reply) => return Ok(reply),
            }
        }
        Err(summarize(refusals))
    }

    async fn trace_at(&self, node: &RunningNode, hash: &B256) -> Result<Reply, Refusal> {
        // Call a FISCO method first, because these have distinct error codes for a node that does not serve the group.
        self.call_at(node, "getBlockNumber", json!([self.group])).await?;
        let path = format!("/group/{}", self.group);
        let ask = |only_top: bool| {
            let params = json!([hash, {"tracer": "callTracer", "tracerConfig": {"onlyTopCall": only_top}}]);
            self.call_as(node, &path, "debug_traceTransaction", params, Access::Public)
        };
        // The full trace may exceed the node's size limit or the JSON parser's depth limit. Fall back to the outermost
        // call, which still has the revert reason.
        let (top, why_cut) = match ask(false).await {
            Ok(top)
                if top["error"]
                    .as_str()
                    .is_some_and(|error| error.ends_with(INCOMPLETE_TRACE)) =>
            {
                (ask(true).await?, Some(anyhow!(INCOMPLETE_TRACE).into()))
            }
            Ok(top) => (top, None),
            Err(missing @ Refusal::MissingHistory { .. }) => return Err(missing),
            Err(why) => (ask(true).await?, Some(why)),
        };
        Ok(Reply {
            note: why_cut.map(|why| format!("the inner calls are left out: {why}")),
            ..Answer::Text(call_tree(&top), top).into()
        })
    }
}

/// Combines the reasons why each node gave no trace into one error.
fn summarize(refusals: Vec<Refusal>) -> Refusal {
    let missing = refusals.iter().find(|it| matches!(it, Refusal::MissingHistory { .. }));
    let Some(code) = missing.and_then(Refusal::code) else {
        return refusals
            .into_iter()
            .next()
            .unwrap_or_else(|| anyhow!("no node was asked").into());
    };
    let serves_group = |refusal: &&Refusal| !refusal.code().is_some_and(|code| TRY_NEXT_NODE.contains(&code));
    let reasons: Vec<_> = refusals.iter().filter(serves_group).map(ToString::to_string).collect();
    let message = format!(
        "none of the nodes asked can provide the block and the state that this trace needs; an archive node keeps both (docs/guides/applications.md). {}",
        reasons.join(". ")
    );
    Refusal::MissingHistory { code, message }
}
