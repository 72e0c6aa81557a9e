//! Builds JSON-RPC 2.0 requests and reads their responses.
//!
//! This is the part of `althing-client` that does no I/O. It is a crate of its own so that pure code, such as the
//! operator's planner, can use it. Other code reaches it as `althing_client::jsonrpc`.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

/// The number of characters of an unexpected response that an error quotes.
const QUOTED_CHARS_MAX: usize = 200;

/// The `error` member of a response. The server chooses its content, so filter it before showing it on a terminal.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct ErrorObject {
    /// The error code, or 0 if the server gave none.
    pub code: i64,
    /// The server's description of the error, or "no reason" if it gave none.
    pub message: String,
    /// Details for programs, or `Null` if there are none.
    pub data: Value,
}

/// The reason why a response does not provide a result.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The server answered with an error.
    #[error(transparent)]
    Refused(ErrorObject),
    /// The response is not JSON-RPC, or its result has the wrong type. `found` quotes its beginning.
    #[error("{found} is not a valid response")]
    Malformed { found: String },
    /// The response to a batch has no entry for a request.
    #[error("the node left out an answer")]
    Missing,
    /// The response to a batch has several entries for one request, so none of them can be trusted.
    #[error("the node answered a request twice")]
    Duplicate,
}

/// Builds a single request.
pub fn request(method: &str, params: impl Serialize) -> Value {
    request_with_id(1, method, params)
}

/// Builds a request with a chosen id, for a batch whose ids are not consecutive.
pub fn request_with_id(id: usize, method: &str, params: impl Serialize) -> Value {
    json!({"jsonrpc": "2.0", "id": id, "method": method, "params": params})
}

/// Builds a batch from methods and their parameters. The id of each request is its position, counted from 0.
pub fn batch<'a>(calls: impl IntoIterator<Item = (&'a str, impl Serialize)>) -> Value {
    let calls = calls.into_iter().enumerate();
    calls
        .map(|(id, (method, params))| request_with_id(id, method, params))
        .collect()
}

/// Returns the error that a single response reports, if any.
pub fn error(response: &Value) -> Option<ErrorObject> {
    let error = response.get("error").filter(|error| !error.is_null())?;
    Some(ErrorObject {
        code: error["code"].as_i64().unwrap_or_default(),
        message: error["message"].as_str().unwrap_or("no reason").to_owned(),
        data: error["data"].clone(),
    })
}

/// Decodes the result of a single response. A result of `null` is valid if `T` accepts it.
///
/// # Errors
///
/// Fails if the response reports an error (even beside a result), has no result, or has a result of another type.
pub fn result<T: DeserializeOwned>(response: &Value) -> Result<T, Error> {
    if let Some(error) = error(response) {
        return Err(Error::Refused(error));
    }
    let result = response.get("result").ok_or_else(|| malformed(response))?;
    T::deserialize(result).map_err(|_| malformed(result))
}

/// Finds the response to the request `id` among the responses to a batch, which may come in any order.
///
/// # Errors
///
/// Fails if the server has refused the whole batch, or unless exactly one response has this id.
pub fn find(responses: &Value, id: usize) -> Result<&Value, Error> {
    let Some(all) = responses.as_array() else {
        return Err(error(responses).map_or_else(|| malformed(responses), Error::Refused));
    };
    let mut matching = all.iter().filter(|response| response["id"] == id);
    let first = matching.next().ok_or(Error::Missing)?;
    matching.next().map_or(Ok(first), |_| Err(Error::Duplicate))
}

/// Returns the beginning of a value's JSON text, for use in an error message.
pub fn quote(value: &Value) -> String {
    value.to_string().chars().take(QUOTED_CHARS_MAX).collect()
}

fn malformed(value: &Value) -> Error {
    Error::Malformed { found: quote(value) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_of_a_batch_are_numbered_from_zero() {
        let expected = json!([
            {"jsonrpc": "2.0", "id": 0, "method": "a", "params": [7]},
            {"jsonrpc": "2.0", "id": 1, "method": "b", "params": [8]},
        ]);
        assert_eq!(batch([("a", [7]), ("b", [8])]), expected);
    }

    #[test]
    fn null_is_a_result_but_an_absent_result_is_not() {
        assert_eq!(result(&json!({"result": null, "error": null})), Ok(None::<u8>));
        assert_eq!(result::<Option<u8>>(&json!({})), Err(malformed(&json!({}))));
    }

    #[test]
    fn error_takes_precedence_over_a_result() {
        let response = json!({"result": 1, "error": {"code": 3, "message": "no", "data": "0x"}});
        let expected = ErrorObject {
            code: 3,
            message: "no".to_owned(),
            data: json!("0x"),
        };
        assert_eq!(result::<u8>(&response), Err(Error::Refused(expected)));
    }

    #[test]
    fn only_the_beginning_of_a_wrong_result_is_quoted() {
        let error = result::<u8>(&json!({"result": "x".repeat(9_000)})).unwrap_err();
        assert!(matches!(error, Error::Malformed { found } if found.len() == QUOTED_CHARS_MAX));
    }

    #[test]
    fn responses_to_a_batch_are_matched_by_id() {
        let responses =
            json!([{"id": 1, "result": 8}, {"id": 2, "result": 1}, {"id": 0, "result": 7}, {"id": 2, "result": 2}, 5]);
        let results = [0, 1, 2, 3].map(|id| find(&responses, id).and_then(result::<u8>));
        assert_eq!(results, [Ok(7), Ok(8), Err(Error::Duplicate), Err(Error::Missing)]);
    }

    #[test]
    fn refusal_of_a_whole_batch_applies_to_each_request() {
        let response = json!({"id": null, "error": {"code": -32_010}});
        assert!(matches!(find(&response, 4), Err(Error::Refused(error)) if error.code == -32_010));
        assert!(matches!(
            find(&json!({"id": 0, "result": 1}), 0),
            Err(Error::Malformed { .. })
        ));
    }
}
