//! Sends the console's JSON-RPC requests, trying the next node when one cannot answer, and formats the results of query
//! commands.

use althing_client::jsonrpc;
use althing_types::rpc_code::{GROUP_MISSING, NOT_IN_GROUP, NOT_READY};
use anyhow::{Context, anyhow};
use serde_json::{Value, json};

use super::Session;
use crate::backend::{Access, RunningNode};
use crate::fisco_console::answer::Answer;
use crate::fisco_console::argument::Argument;
use crate::fisco_console::error::{Refusal, is_missing_history};
use crate::fisco_console::table::{ResultFormat, RpcQuery};

/// The JSON-RPC error codes of FISCO BCOS 2.x that mean that a node does not serve the group, so that another node
/// should be tried.
pub(super) const TRY_NEXT_NODE: [i64; 3] = [GROUP_MISSING as i64, NOT_IN_GROUP as i64, NOT_READY as i64];

impl Session {
    pub(super) async fn query(&self, request: RpcQuery, arguments: &[Argument]) -> Result<Answer, Refusal> {
        let mut params = if request.takes_group {
            vec![json!(self.group)]
        } else {
            vec![]
        };
        // FISCO's block methods require the boolean third parameter, which is optional in the console.
        let takes_flag = matches!(request.method, "getBlockByHash" | "getBlockByNumber");
        let is_flag = |argument: &Argument| matches!(argument, Argument::Boolean(_));
        let not_given = (takes_flag && !arguments.iter().any(is_flag)).then_some(json!(false));
        let given = arguments
            .iter()
            .filter(|argument| !matches!(argument, Argument::EndPoint(_)));
        params.extend(given.map(Argument::json).chain(not_given));
        if matches!(request.method, "addPeers" | "erasePeers") {
            params = vec![Value::Array(params)];
        }
        let end_point = arguments.iter().find_map(|argument| match argument {
            Argument::EndPoint(name) => Some(name),
            _ => None,
        });
        let params = Value::Array(params);
        let result = match end_point {
            Some(name) => self.call_at(&self.running(name)?, request.method, params).await?,
            None => self.call(request.method, params).await?,
        };
        format_result(request, result)
    }

    /// Calls a FISCO JSON-RPC method on the first node that can answer it, and returns the result.
    pub(super) async fn call(&self, method: &str, params: Value) -> Result<Value, Refusal> {
        self.call_any(method, params).await.map(|(_, result)| result)
    }

    /// Calls a FISCO JSON-RPC method on the first node that can answer it, and returns that node with the result. If no
    /// node can, returns the first node's error.
    pub(super) async fn call_any(&self, method: &str, params: Value) -> Result<(RunningNode, Value), Refusal> {
        let mut first = None;
        for node in self.candidates()? {
            match self.call_at(&node, method, params.clone()).await {
                Ok(result) => return Ok((node, result)),
                Err(Refusal::Node { code, message }) if !TRY_NEXT_NODE.contains(&code) => {
                    return Err(Refusal::Node { code, message });
                }
                Err(refusal) => first = first.or(Some(refusal)),
            }
        }
        Err(first.unwrap_or_else(|| anyhow!("no node was asked").into()))
    }

    /// Calls a FISCO JSON-RPC method on the given node, without falling back to others.
    pub(super) async fn call_at(&self, node: &RunningNode, method: &str, params: Value) -> Result<Value, Refusal> {
        self.call_as(node, "/", method, params, Access::Public).await
    }

    pub(super) async fn call_as(
        &self,
        node: &RunningNode,
        path: &str,
        method: &str,
        params: Value,
        access: Access,
    ) -> Result<Value, Refusal> {
        let request = jsonrpc::request(method, params);
        let asked = self.backend.post(&node.name, path, &request, access).await;
        let answer = asked.with_context(|| format!("ask Node {} ({}) for {method}", node.name, node.end_point))?;
        jsonrpc::result(&answer).map_err(|error| {
            let jsonrpc::Error::Refused(error) = error else {
                return unexpected_response(method, &answer).into();
            };
            let code = error.code;
            let message = format!("Node {}: {error}", node.name);
            if is_missing_history(&error) {
                Refusal::MissingHistory { code, message }
            } else {
                Refusal::Node { code, message }
            }
        })
    }
}

fn unexpected_response(method: &str, answer: &Value) -> anyhow::Error {
    let found = jsonrpc::quote(answer);
    anyhow!("{method} was answered with {found}, which is not a valid response")
}

/// Converts a query's JSON-RPC result into the form in which FISCO's console displays it.
fn format_result(request: RpcQuery, result: Value) -> Result<Answer, Refusal> {
    let number = |value: &Value| quantity(value).ok_or_else(|| unexpected_response(request.method, value));
    Ok(match request.shape {
        ResultFormat::Json => Answer::Json(result),
        ResultFormat::Line => Answer::Line(result),
        ResultFormat::Number => Answer::Line(json!(number(&result)?)),
        ResultFormat::Totals => {
            let field = |name: &str| number(result.get(name).unwrap_or(&Value::Null));
            Answer::Json(json!({
                "txSum": field("txSum")?,
                "blockNumber": field("blockNumber")?,
                "failedTxSum": field("failedTxSum")?,
            }))
        }
        ResultFormat::OrNothing(words) if result.is_null() || result == "0x" => Answer::Nothing(words),
        ResultFormat::OrNothing(_) if result.is_string() => Answer::Line(result),
        ResultFormat::OrNothing(_) => Answer::Json(result),
    })
}

/// Parses a JSON-RPC hex quantity such as `"0x1f"`.
pub(super) fn quantity(value: &Value) -> Option<u64> {
    let digits = value.as_str()?.strip_prefix("0x")?;
    u64::from_str_radix(digits, 16).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shape(shape: ResultFormat, result: Value) -> Result<Answer, String> {
        let request = RpcQuery {
            method: "getSomething",
            takes_group: true,
            shape,
        };
        format_result(request, result).map_err(|refusal| refusal.to_string())
    }

    #[test]
    fn results_take_the_shape_that_fisco_s_console_gives_them() {
        assert_eq!(shape(ResultFormat::Number, json!("0x1f")), Ok(Answer::Line(json!(31))));
        let totals = json!({"txSum": "0xa", "blockNumber": "0x2", "failedTxSum": "0x0"});
        let decimal = json!({"txSum": 10, "blockNumber": 2, "failedTxSum": 0});
        assert_eq!(shape(ResultFormat::Totals, totals), Ok(Answer::Json(decimal)));
        assert_eq!(
            shape(ResultFormat::OrNothing("none"), Value::Null),
            Ok(Answer::Nothing("none"))
        );
        assert_eq!(
            shape(ResultFormat::OrNothing("none"), json!("0x")),
            Ok(Answer::Nothing("none"))
        );
        assert_eq!(
            shape(ResultFormat::OrNothing("none"), json!("0x60")),
            Ok(Answer::Line(json!("0x60")))
        );
    }

    #[test]
    fn error_quotes_an_unexpected_result() {
        for (found, result) in [
            (ResultFormat::Number, json!("thirty")),
            (ResultFormat::Number, json!({"a": "b".repeat(1_000)})),
            (ResultFormat::Totals, json!({"txSum": "0xa"})),
        ] {
            let response = shape(found, result).unwrap_err();
            assert!(
                response.starts_with("getSomething was answered with") && response.len() < 300,
                "{response}"
            );
        }
    }
}
