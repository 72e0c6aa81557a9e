//! Converts a Node's `spec.settings` into the values of its `config.ini` and of its groups' `group.N.ini`, and refuses
//! settings that the operator manages itself.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use althing_types::config::{
    GroupConfig, NodeConfig, Retention, Setting, node_settings, parse_group_config, parse_node_config,
};

use crate::kinds::settings::{ini_text, refusal};
use crate::kinds::{Outcome, PlanError};

const FIELD: &str = "spec.settings";

/// The keys of `config.ini` that a Node's `spec.settings` may set. Addresses, ports, files and peers are excluded,
/// because the operator manages them.
static KEYS: LazyLock<Vec<Setting>> = LazyLock::new(|| {
    let is_allowed = |it: &Setting| match it.section {
        "rpc" | "p2p" => it.key.starts_with("max_") || it.key == "cors_origin.N",
        "log" => ["level", "max_log_file_size", "access_lines_per_minute"].contains(&it.key.as_str()),
        section => section == "flow_control",
    };
    node_settings().into_iter().filter(is_allowed).collect()
});

/// The keys of `group.N.ini` that a Node's `spec.settings` may set for all of its groups. They concern the node's disk, so
/// they differ between the nodes of a group.
const GROUP_KEYS: [&str; 6] = [
    "storage.archive",
    "storage.index_accounts",
    "storage.local_blocks",
    "retention.blocks",
    "retention.days",
    "retention.copies",
];

/// The values in a Node's `spec.settings` that take precedence over the settings of its groups.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GroupOverrides {
    archive: Option<bool>,
    index_accounts: Option<bool>,
    local_blocks: Option<u64>,
    /// Replaces a group's retention as a whole. Mixing the two could keep far more than either asks for.
    retention: Option<Retention>,
}

impl GroupOverrides {
    /// Parses the keys of `group.N.ini` among a Node's `settings` with the node's own parser. Fails on an invalid value.
    pub(crate) fn parse(settings: &BTreeMap<String, String>) -> Outcome<Self> {
        let mut own = settings.clone();
        own.retain(|name, _| GROUP_KEYS.contains(&name.as_str()));
        if own.is_empty() {
            return Ok(Self::default());
        }
        let section_of = |section: &str, _: &str| ["storage", "retention"].into_iter().find(|it| *it == section);
        let text = ini_text(FIELD, &own, section_of, unknown_key)?;
        let config = parse_group_config(FIELD, &text).map_err(|error| refusal(FIELD, error))?;
        let has = |prefix: &str| own.keys().any(|name| name.starts_with(prefix));
        Ok(Self {
            archive: has("storage.archive").then_some(config.archive),
            index_accounts: has("storage.index_accounts").then_some(config.index_accounts),
            local_blocks: has("storage.local_blocks").then_some(config.store.local_blocks),
            retention: has("retention.").then_some(config.retention),
        })
    }

    /// Returns a group's configuration with these values in place of its own.
    pub(super) fn apply(&self, mut config: GroupConfig) -> GroupConfig {
        config.archive = self.archive.unwrap_or(config.archive);
        config.index_accounts = self.index_accounts.unwrap_or(config.index_accounts);
        config.store.local_blocks = self.local_blocks.unwrap_or(config.store.local_blocks);
        config.retention = self.retention.unwrap_or(config.retention);
        config
    }
}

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
    let mut settings = settings.clone();
    settings.retain(|name, _| !GROUP_KEYS.contains(&name.as_str()));
    if settings.is_empty() {
        return Ok(NodeConfig::default());
    }
    let section_of = |section: &str, key: &str| setting(section, key).map(|it| it.section);
    // Check this first, because the parser's error would name a lower minimum.
    check_manageable(&settings)?;
    let text = ini_text(FIELD, &settings, section_of, unknown_key)?;
    parse_node_config(FIELD, &text).map_err(|error| refusal(FIELD, error))
}

fn unknown_key(field: &str) -> PlanError {
    let keys = KEYS.iter().map(|it| format!("{}.{}", it.section, it.key));
    let keys: Vec<_> = keys.chain(GROUP_KEYS.map(str::to_owned)).collect();
    let accepted = format!(
        "{}; ports and addresses have fields of their own, and the other keys of group.N.ini belong in spec.local.settings of a Group",
        keys.join(", ")
    );
    PlanError::field(field, "a key that a manifest may not set", &accepted)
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

    fn settings(entries: &[(&str, &str)]) -> BTreeMap<String, String> {
        let owned = |(key, value): &(&str, &str)| ((*key).to_owned(), (*value).to_owned());
        entries.iter().map(owned).collect()
    }

    fn config(entries: &[(&str, &str)]) -> Outcome<NodeConfig> {
        node_config(&settings(entries))
    }

    #[test]
    fn node_overrides_only_the_group_settings_that_it_names() {
        let mut of_group = GroupConfig {
            index_accounts: true,
            ..GroupConfig::default()
        };
        of_group.store.local_blocks = 77;
        of_group.retention.blocks = Some(5000);
        let applied = |entries| GroupOverrides::parse(&settings(entries)).map(|it| it.apply(of_group.clone()));
        assert_eq!(applied(&[("log.level", "debug")]), Ok(of_group.clone()));

        let mut expected = of_group.clone();
        expected.index_accounts = false;
        expected.retention.blocks = None;
        expected.retention.days = Some(90);
        let found = applied(&[("storage.index_accounts", "false"), ("retention.days", "90")]);
        assert_eq!(found, Ok(expected));
        assert!(applied(&[("retention.days", "0")]).is_err());
    }

    #[test]
    fn settings_change_their_keys_and_nothing_else() {
        let mut expected = NodeConfig::default();
        expected.rpc.max_connections = 4096;
        expected.p2p.max_nodes = 300;
        expected.rpc.cors_origins = vec!["https://shop.example".to_owned()];
        expected.flow.requests_per_second = Some(50);
        expected.log.max_file_mb = 7;
        let found = config(&[
            ("log.max_log_file_size", "7"),
            ("storage.archive", "true"),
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
            ("storage.type", "postgresql", "a key that a manifest may not set"),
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
