//! Converts a Node's `spec.settings` into the limits in its `config.ini`, and refuses settings that the operator
//! manages itself.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use althing_types::config::{NodeConfig, Setting, node_settings, parse_node_config};

use crate::kinds::settings::{ini_text, refusal};
use crate::kinds::{Outcome, PlanError};

const FIELD: &str = "spec.settings";

/// The keys of `config.ini` that a Node's `spec.settings` may set. Addresses, ports, files and peers are excluded,
/// because the operator manages them.
static KEYS: LazyLock<Vec<Setting>> = LazyLock::new(|| {
    let is_limit = |it: &Setting| match it.section {
        "rpc" | "p2p" => it.key.starts_with("max_") || it.key == "cors_origin.N",
        section => section == "flow_control",
    };
    node_settings().into_iter().filter(is_limit).collect()
});

fn setting(section: &str, key: &str) -> Option<&'static Setting> {
    let is_named = |known: &str| {
        known
            .strip_suffix('N')
            .map_or(known == key, |list| key.starts_with(list))
    };
    KEYS.iter().find(|it| it.section == section && is_named(&it.key))
}

/// Returns whether a Node's `spec.settings` may set this key of `config.ini`.
pub fn is_setting(section: &str, key: &str) -> bool {
    setting(section, key).is_some()
}

/// Returns the default node configuration with `spec.settings` applied, using the node's own parser. Fails on a
/// forbidden key or an invalid value.
pub(super) fn node_config(settings: &BTreeMap<String, String>) -> Outcome<NodeConfig> {
    if settings.is_empty() {
        return Ok(NodeConfig::default());
    }
    let section_of = |section: &str, key: &str| setting(section, key).map(|it| it.section);
    let refuse = |field: &str| {
        let keys: Vec<_> = KEYS.iter().map(|it| format!("{}.{}", it.section, it.key)).collect();
        let accepted = format!(
            "{}; ports, addresses and the log have fields of their own",
            keys.join(", ")
        );
        PlanError::field(field, "a key that a manifest may not set", &accepted)
    };
    // Check this first, because the parser's error would name a lower minimum.
    check_manageable(settings)?;
    parse_node_config(FIELD, &ini_text(FIELD, settings, section_of, refuse)?).map_err(|error| refusal(FIELD, error))
}

/// Fails if an RPC limit is too low for the operator's own requests. Without the node's reports the operator allows no
/// restart, not even the one that would correct the limit.
fn check_manageable(settings: &BTreeMap<String, String>) -> Outcome<()> {
    for (key, least, also) in [
        ("rpc.max_connections", 16, ""),
        ("rpc.max_request_bytes", 256 << 10, ""),
        (
            "rpc.max_response_bytes",
            1 << 20,
            ", and above twice the blockBytes of each of the node's groups",
        ),
        ("rpc.max_batch_requests", 100, ""),
    ] {
        let found = settings.get(key).and_then(|text| text.parse::<u32>().ok());
        if let Some(found) = found.filter(|found| *found < least) {
            let accepted = format!("at least {least}, which the operator's own requests need{also}");
            return Err(PlanError::field(&format!("{FIELD}[{key:?}]"), found, &accepted));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config(entries: &[(&str, &str)]) -> Outcome<NodeConfig> {
        let entries = entries
            .iter()
            .map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
        node_config(&entries.collect())
    }

    #[test]
    fn settings_change_their_keys_and_nothing_else() {
        let mut expected = NodeConfig::default();
        expected.rpc.max_connections = 4096;
        expected.p2p.max_nodes = 300;
        expected.rpc.cors_origins = vec!["https://shop.example".to_owned()];
        expected.flow.requests_per_second = Some(50);
        let found = config(&[
            ("flow_control.limit_req", "50"),
            ("rpc.max_connections", "4096"),
            ("rpc.cors_origin.0", "https://shop.example"),
            ("p2p.max_nodes_limit", "300"),
        ]);
        assert_eq!(found, Ok(expected));
    }

    #[test]
    fn refusal_names_the_key_and_the_accepted_values() {
        for (key, value, words) in [
            (
                "rpc.jsonrpc_listen_port",
                "1",
                "accepted: rpc.cors_origin.N, rpc.max_connections",
            ),
            ("rpc.tls_client_ca", "other.crt", "a key that a manifest may not set"),
            ("p2p.node.0", "elsewhere:30300", "a key that a manifest may not set"),
            ("log.max_log_files", "1", "a key that a manifest may not set"),
            (
                "rpc.max_connections",
                "many",
                "\"]: found \"many\"; accepted: a whole number from 1 to 100000",
            ),
            ("rpc.max_response_bytes", "1", "above twice the blockBytes"),
            (
                "rpc.cors_origin.0",
                "https://shop.example/",
                "without a path or a final slash",
            ),
            ("rpc.max_batch_requests", "1", "at least 100"),
            ("rpc.cors_origin.0", "*\ntls_key=other.key", "spec.settings"),
        ] {
            let Err(PlanError::Stalled(refused)) = config(&[(key, value)]) else {
                panic!("{key} is accepted")
            };
            let (_, key) = key.split_once('.').unwrap();
            assert!(
                refused.message.contains(key) && refused.message.contains(words),
                "{refused:?}"
            );
        }
    }
}
