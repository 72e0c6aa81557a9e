//! Remembers for which groups the shared web console needs its token, and for which a node has refused it.
//!
//! The console asks for the state of every group twice a second. A node writes each refusal of a token to its audit log,
//! where so many lines would use up the limit that real refusals need.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use althing_planner::name::NodeName;
use althing_types::rpc_code::{NOT_ON_ALLOWLIST, UNAUTHORIZED};
use anyhow::bail;
use serde_json::Value;

/// How long a refusal is repeated to callers before the node is asked again.
const PAUSE: Duration = Duration::from_secs(15);

/// A node, and the path of one of its groups.
type Target = (NodeName, String);

/// The result of the last request with the token.
enum Outcome {
    Accepted,
    Refused { at: Instant, why: String },
}

/// The result of the last request with the token, for each node and group.
#[derive(Default)]
pub(crate) struct TokenUse(Mutex<BTreeMap<Target, Outcome>>);

impl TokenUse {
    /// Returns whether a request should have the token at once. Fails if the node has just refused it.
    pub(crate) fn is_needed(&self, target: &Target, now: Instant) -> anyhow::Result<bool> {
        match self.0.lock().unwrap_or_else(PoisonError::into_inner).get(target) {
            Some(Outcome::Accepted) => Ok(true),
            Some(Outcome::Refused { at, why }) if now < *at + PAUSE => bail!("{why}"),
            // The group may have been opened to everybody since.
            Some(Outcome::Refused { .. }) | None => Ok(false),
        }
    }

    /// Records a node's answer to a request or a batch with the token.
    pub(crate) fn record(&self, target: Target, answer: &Value, now: Instant) {
        let responses = answer
            .as_array()
            .map_or_else(|| std::slice::from_ref(answer), Vec::as_slice);
        let is_refusal = |it: &Value| {
            [UNAUTHORIZED, NOT_ON_ALLOWLIST]
                .iter()
                .any(|code| it["error"]["code"] == *code)
        };
        let outcome = match responses.first() {
            Some(refusal) if responses.iter().all(is_refusal) => Outcome::Refused {
                at: now,
                why: format!("the node refuses the console's token: {}", refusal["error"]["message"]),
            },
            _ => Outcome::Accepted,
        };
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .insert(target, outcome);
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn refused_token_is_not_presented_again_for_a_while() {
        let (tokens, now) = (TokenUse::default(), Instant::now());
        let target = |path: &str| (NodeName::new("a").unwrap(), path.to_owned());
        let refusal = json!({"error": {"code": UNAUTHORIZED, "message": "no"}});
        tokens.record(target("/group/1"), &json!([refusal]), now);
        tokens.record(target("/group/2"), &json!([refusal, {"result": 1}]), now);
        assert_eq!(tokens.is_needed(&target("/group/1"), now).ok(), None);
        assert_eq!(tokens.is_needed(&target("/group/1"), now + PAUSE).ok(), Some(false));
        assert_eq!(tokens.is_needed(&target("/group/2"), now).ok(), Some(true));
    }
}
