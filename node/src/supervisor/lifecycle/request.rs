//! Derives a genesis from a `generateGroup` request. Equal requests yield the same genesis on every node.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use althing_types::genesis::{Cryptography, parse_genesis};
use althing_types::text::shortened;
use althing_types::{Genesis, GroupId, NodeId};
use anyhow::{Context as _, anyhow, bail};
use serde_json::Value;

/// The number of characters of invalid input that an error quotes.
const QUOTED_CHARS_MAX: usize = 64;

/// The keys that are accepted in the parameter object of `generateGroup`.
const KEYS: [&str; 3] = ["timestamp", "sealers", "enable_free_storage"];
/// How far the timestamp of a requested genesis may be ahead of this node's clock, in seconds.
const AHEAD_SECONDS_MAX: u64 = 60;

/// Builds a genesis from `asked`, the parameter object of a `generateGroup` request.
///
/// # Errors
///
/// Fails if a key is unknown, or the timestamp or the sealers are missing or invalid.
pub(super) fn genesis(
    chain_id: u64,
    cryptography: Cryptography,
    group: GroupId,
    asked: &Value,
) -> anyhow::Result<Genesis> {
    let asked = asked.as_object().context(
        "the second parameter is not an object; accepted is {\"timestamp\": \"ms\", \"sealers\": [nodeID, ...]}",
    )?;
    if let Some(unknown) = asked.keys().find(|key| !KEYS.contains(&key.as_str())) {
        bail!(
            "the key {:?} is not known; accepted: {}",
            shortened(unknown, QUOTED_CHARS_MAX),
            KEYS.join(", ")
        );
    }
    match asked.get("enable_free_storage") {
        None | Some(Value::Bool(false)) => {}
        Some(_) => bail!(
            "enable_free_storage: free storage is not supported, because this ledger has one gas table; false is accepted"
        ),
    }
    let timestamp = timestamp(asked.get("timestamp"))?;
    let sealers = sealers(asked.get("sealers"))?;
    // Absent keys take the defaults of group.N.genesis, which is read here as from a file.
    let mut text = "[consensus]\n".to_owned();
    for (index, sealer) in sealers.iter().enumerate() {
        let _ = writeln!(text, "node.{index}={sealer}");
    }
    let _ = writeln!(text, "\n[group]\nid={group}\ntimestamp={timestamp}\n");
    let sm_crypto = cryptography.sm_crypto();
    let _ = writeln!(text, "[chain]\nid={chain_id}\nsm_crypto={sm_crypto}");
    Ok(parse_genesis("the request", &text)?)
}

/// Refuses a genesis with a future timestamp: contracts would see that time until the clocks reach it.
pub(super) fn not_ahead(genesis: Genesis, now_seconds: u64) -> anyhow::Result<Genesis> {
    match (genesis.timestamp_ms / 1000).saturating_sub(now_seconds) {
        ahead if ahead > AHEAD_SECONDS_MAX => Err(anyhow!(
            "timestamp is {ahead} s ahead of this node's clock; accepted is a time that has passed, in milliseconds since 1970 (UTC)"
        )),
        _ => Ok(genesis),
    }
}

/// Parses the `timestamp` of a `generateGroup` request: milliseconds since 1970, as a decimal string or a number.
fn timestamp(asked: Option<&Value>) -> anyhow::Result<u64> {
    let accepted = "accepted are milliseconds since 1970 as decimal text, such as \"1767225600000\"";
    let asked = asked.ok_or_else(|| anyhow!("timestamp is missing; {accepted}"))?;
    let text = asked.as_str().map_or_else(|| asked.to_string(), str::to_owned);
    let digits = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let number = digits.then(|| text.parse().ok()).flatten();
    number.ok_or_else(|| anyhow!("timestamp is {:?}; {accepted}", shortened(&text, QUOTED_CHARS_MAX)))
}

fn sealers(asked: Option<&Value>) -> anyhow::Result<BTreeSet<NodeId>> {
    let accepted = "accepted is a list of nodeIDs, 128 hex digits each";
    let asked = asked.and_then(Value::as_array);
    let asked = asked.ok_or_else(|| anyhow!("sealers is missing or is not a list; {accepted}"))?;
    if asked.is_empty() {
        bail!("sealers is empty; {accepted}");
    }
    let mut sealers = BTreeSet::new();
    for (index, sealer) in asked.iter().enumerate() {
        let text = sealer.as_str().map_or_else(|| sealer.to_string(), str::to_lowercase);
        let node: NodeId = text.parse().map_err(|_| {
            anyhow!(
                "sealers[{index}] is {:?}; {accepted}",
                shortened(&text, QUOTED_CHARS_MAX)
            )
        })?;
        if !sealers.insert(node) {
            bail!("sealers[{index}], node {}, is named twice", node.short());
        }
    }
    Ok(sealers)
}

#[cfg(test)]
mod tests {
    use althing_types::genesis::{canonical_document, render_genesis};
    use serde_json::json;

    use super::*;

    fn asked(asked: &Value) -> anyhow::Result<Genesis> {
        genesis(20_260, Cryptography::Standard, GroupId::try_from(7).unwrap(), asked)
    }

    #[test]
    fn genesis_is_refused_when_its_time_is_to_come() {
        let genesis = asked(&json!({"timestamp": "1767225600000", "sealers": ["ab".repeat(64)]})).unwrap();
        assert!(not_ahead(genesis.clone(), 1_767_225_590).is_ok());
        let why = not_ahead(genesis, 1_767_225_600 - 8 * 3600).unwrap_err().to_string();
        assert!(why.starts_with("timestamp is 28800 s ahead"), "{why}");
    }

    #[test]
    fn genesis_ignores_order_and_case_of_request() {
        let a = "ab".repeat(64);
        let b = "cd".repeat(64);
        let one = asked(&json!({"timestamp": "1767225600000", "sealers": [a, b]})).unwrap();
        let other = asked(&json!({"sealers": [b, a.to_uppercase()], "timestamp": 1_767_225_600_000_u64})).unwrap();
        assert_eq!(canonical_document(&one), canonical_document(&other));
        assert_eq!(parse_genesis("group.7.genesis", &render_genesis(&one)).unwrap(), one);
        assert_eq!(
            (one.group_id.get(), one.chain_id, one.timestamp_ms),
            (7, 20_260, 1_767_225_600_000)
        );
    }

    #[test]
    fn error_names_the_fault_when_the_request_is_invalid() {
        let node = "ab".repeat(64);
        for (request, words) in [
            (json!([]), "not an object"),
            (json!({"sealers": [node]}), "timestamp is missing"),
            (json!({"timestamp": "soon", "sealers": [node]}), "timestamp is \"soon\""),
            (json!({"timestamp": "-1", "sealers": [node]}), "timestamp is \"-1\""),
            (json!({"timestamp": -1, "sealers": [node]}), "timestamp is \"-1\""),
            (
                json!({"timestamp": "99999999999999999999", "sealers": [node]}),
                "milliseconds",
            ),
            (
                json!({"timestamp": "9999999999999999", "sealers": [node]}),
                "9007199254740991",
            ),
            (json!({"timestamp": "1"}), "sealers is missing"),
            (json!({"timestamp": "1", "sealers": []}), "sealers is empty"),
            (json!({"timestamp": "1", "sealers": ["abc"]}), "sealers[0] is \"abc\""),
            (json!({"timestamp": "1", "sealers": [node, 5]}), "sealers[1] is \"5\""),
            (json!({"timestamp": "1", "sealers": [node, node]}), "is named twice"),
            (
                json!({"timestamp": "1", "sealers": [node], "enable_free_storage": true}),
                "one gas table",
            ),
            (
                json!({"timestamp": "1", "sealers": [node], "colour": 1}),
                "\"colour\" is not known",
            ),
        ] {
            let error = asked(&request).unwrap_err().to_string();
            assert!(error.contains(words), "{request}: {error}");
        }
    }
}
