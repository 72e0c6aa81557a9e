//! Collects the answers to a batch of JSON-RPC requests. A request stays open while the nodes asked so far lack its block or state.

use std::collections::VecDeque;
use std::fmt;

use crate::fisco_console::is_missing_history;
use althing_client::jsonrpc;
use althing_types::rpc_code::METHOD_NOT_FOUND;
use anyhow::ensure;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// A JSON-RPC method name and its parameters.
pub type Request = (&'static str, Value);

/// The error for a block or a state that no node could provide. It holds a node's message, which names the members that have the data.
#[derive(Debug)]
pub struct MissingHistory(pub String);

impl fmt::Display for MissingHistory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "no reachable node of this namespace can provide this part of the history: {}",
            self.0
        )
    }
}

impl std::error::Error for MissingHistory {}

/// The requests of a JSON-RPC batch in order, each with the best response that any node has given so far.
pub struct Answers(VecDeque<(Request, Option<Value>)>);

impl Answers {
    pub fn new(requests: Vec<Request>) -> Self {
        Self(requests.into_iter().map(|request| (request, None)).collect())
    }

    /// Returns the batch to send to the next node, or `None` if every request has its final answer.
    pub fn open_requests(&self) -> Option<Value> {
        let open = self
            .0
            .iter()
            .enumerate()
            .filter(|(_, ((method, _), response))| !response.as_ref().is_some_and(|it| is_final(method, it)));
        let batch: Vec<_> = open
            .map(|(id, ((method, params), _))| jsonrpc::request_with_id(id, method, params))
            .collect();
        (!batch.is_empty()).then_some(Value::Array(batch))
    }

    /// Records a node's response to [`Self::open_requests`]. Fails if the node has refused the whole batch.
    pub fn accept(&mut self, responses: Value) -> anyhow::Result<()> {
        ensure!(
            responses.is_array(),
            "the node refuses: {}",
            responses["error"]["message"]
        );
        for (id, ((method, _), best)) in self.0.iter_mut().enumerate() {
            if let Ok(response) = jsonrpc::find(&responses, id)
                && (best.is_none() || is_final(method, response))
            {
                *best = Some(response.clone());
            }
        }
        Ok(())
    }

    /// Removes and decodes the next answer. A node's error becomes its message, or a [`MissingHistory`].
    pub fn take<T: DeserializeOwned>(&mut self) -> anyhow::Result<T> {
        let response = self.0.pop_front().and_then(|(_, response)| response);
        jsonrpc::result(&response.ok_or(jsonrpc::Error::Missing)?).map_err(|error| match error {
            jsonrpc::Error::Refused(error) if is_missing_history(&error) => MissingHistory(error.message).into(),
            other => other.into(),
        })
    }
}

/// Returns whether a response is definitive. It is not if the node lacks the requested history or the method, since
/// another node may have it.
fn is_final(method: &str, response: &Value) -> bool {
    // This method does not tell a pruned transaction from an unknown one.
    let may_be_pruned = method == "eth_getTransactionReceipt" && response.get("result") == Some(&Value::Null);
    !may_be_pruned
        && jsonrpc::error(response)
            .is_none_or(|error| !is_missing_history(&error) && error.code != i64::from(METHOD_NOT_FOUND))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn error(id: u64, code: i64, data: Option<&str>) -> Value {
        json!({"id": id, "error": {"code": code, "message": format!("error {code}"), "data": data}})
    }

    #[test]
    fn receipt_that_one_node_may_have_pruned_is_requested_from_the_next() {
        let mut answers = Answers::new(vec![("eth_getTransactionReceipt", json!([]))]);
        answers.accept(json!([{"id": 0, "result": null}])).unwrap();
        assert!(answers.open_requests().is_some());
        answers.accept(json!([{"id": 0, "result": 7}])).unwrap();
        assert_eq!(answers.take::<u64>().unwrap(), 7);
    }

    #[test]
    fn only_requests_for_missing_history_go_to_the_next_node() {
        let mut answers = Answers::new(["a", "b", "c", "d"].map(|method| (method, json!([]))).into());
        let first = json!([{"id": 0, "result": null}, error(1, -32_000, Some("NoState")), error(2, -32_000, None), error(3, 4_444, Some("0x9"))]);
        answers.accept(first).unwrap();
        let open = answers.open_requests().unwrap();
        let methods: Vec<_> = open.as_array().unwrap().iter().map(|it| &it["method"]).collect();
        assert_eq!(methods, ["b", "d"]);

        answers
            .accept(json!([error(3, i64::from(METHOD_NOT_FOUND), None), {"id": 1, "result": 7}]))
            .unwrap();
        assert_eq!(answers.take::<Option<u64>>().unwrap(), None);
        assert_eq!(answers.take::<u64>().unwrap(), 7);
        assert_eq!(answers.take::<u64>().unwrap_err().to_string(), "error -32000");
        let missing = answers.take::<u64>().unwrap_err();
        assert_eq!(missing.downcast::<MissingHistory>().unwrap().0, "error 4444");
    }
}
