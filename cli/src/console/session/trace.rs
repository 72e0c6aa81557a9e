//! The command `trace`.

use anyhow::anyhow;
use serde_json::json;

use super::Session;
use crate::console::answer::{Answer, Reply};
use crate::console::argument::Argument;
use crate::console::backend::{Access, ConsoleBackend};
use crate::console::call_tree::call_tree;
use crate::console::error::Refusal;

impl<P: ConsoleBackend> Session<P> {
    pub(super) async fn trace(&self, arguments: &[Argument]) -> Result<Reply, Refusal> {
        let [Argument::Hash(hash)] = arguments else {
            return Err(anyhow!("trace takes the hash of a transaction").into());
        };
        // Finds a node that serves the group.
        let (node, _) = self.call_any("getBlockNumber", json!([self.group])).await?;
        let path = format!("/group/{}", self.group);
        let ask = |only_top: bool| {
            let params = json!([hash, {"tracer": "callTracer", "tracerConfig": {"onlyTopCall": only_top}}]);
            self.call_as(&node, &path, "debug_traceTransaction", params, Access::Public)
        };
        // A tree may be too long for the node, or too deep for the JSON reader here. Its outermost call still has the reason.
        let (top, why_cut) = match ask(false).await {
            Ok(top) => (top, None),
            Err(why) => (ask(true).await?, Some(why)),
        };
        Ok(Reply {
            note: why_cut.map(|why| format!("the inner calls are left out: {why}")),
            ..Answer::Text(call_tree(&top), top).into()
        })
    }
}
