//! Converts a Node's spec into the node program's configuration types.
//!
//! Every field of the spec that ends up in `config.ini` is assigned here, except addresses and ports, which the edge
//! chooses, and backups, which a Node can inherit.

use std::collections::BTreeSet;

use althing_crds::v1alpha1::{GroupSpec, LogLevel as SpecLogLevel, NodeSpec, NodeStorage};
use althing_types::NodeId;
use althing_types::config::{GroupConfig, LogLevel, NodeConfig, StorageEngine};

use super::settings::node_config;
use crate::kinds::{Outcome, PlanError, group};
use crate::plan::{Endpoint, connection_folder};

/// Returns the node's default configuration with the Node's spec applied. Addresses, ports, peers and backups are
/// filled in later.
pub(super) fn partial_config(spec: &NodeSpec) -> Outcome<NodeConfig> {
    let mut config = node_config(&spec.settings)?;
    if let Some(encryption) = &spec.encryption {
        config.encryption.enable = true;
        let settings = [&mut config.encryption.current, &mut config.encryption.previous];
        for (provider, settings) in encryption.providers().into_iter().zip(settings) {
            settings.vault_key = provider.vault.as_ref().map(|it| it.url());
            if let Some(login) = provider.vault.and_then(|it| it.auth.kubernetes) {
                settings.vault_role = Some(login.role);
                settings.vault_auth_path = login.path;
            }
        }
    }
    if let Some(p2p) = &spec.p2p {
        config.blacklist.node_ids = node_ids("spec.p2p.deny", &p2p.deny)?;
        config.whitelist = node_ids("spec.p2p.allow", &p2p.allow)?;
    }
    if let Some(log) = &spec.log {
        set(&mut config.log.level, log.level.map(log_level));
        set(&mut config.log.max_file_mb, log.max_file_size_mb);
        config.log.access_lines_per_minute = log.access_lines_per_minute.and_then(|lines| lines.try_into().ok());
    }
    Ok(config)
}

/// Returns a group's configuration for one node, by applying the Node's `spec.storage` to the Group's `config`. The
/// Node takes precedence, because the Group's settings apply to all local nodes.
pub fn group_config(storage: &NodeStorage, endpoint: &Endpoint, mut config: GroupConfig) -> GroupConfig {
    if storage.connection.is_some() {
        connection_folder(storage, endpoint.container.is_some()).clone_into(&mut config.store.connection);
    }
    with_storage(storage, config)
}

/// Returns whether the manifests make a local node an archive node of a group. Invalid settings count as absent.
pub fn is_archive(node: &NodeSpec, group: Option<&GroupSpec>) -> bool {
    let local = group.and_then(|it| it.local.as_ref());
    let config = local.and_then(|it| group::settings::group_config(&it.settings).ok());
    with_storage(&node.storage.clone().unwrap_or_default(), config.unwrap_or_default()).archive
}

/// Overrides a group's configuration with those fields of a Node's `spec.storage` that do not depend on where the node
/// runs.
fn with_storage(storage: &NodeStorage, mut config: GroupConfig) -> GroupConfig {
    set(&mut config.storage, engine(storage));
    set(&mut config.store.local_blocks, storage.local_blocks);
    set(&mut config.store.restored, storage.restored);
    set(&mut config.archive, storage.archive);
    set(&mut config.index_accounts, storage.index_accounts);
    if let Some(retention) = storage.retention {
        config.retention = Default::default();
        config.retention.blocks = retention.blocks.and_then(|blocks| blocks.try_into().ok());
        config.retention.days = retention.days.and_then(|days| days.try_into().ok());
        set(&mut config.retention.copies, retention.copies);
    }
    config
}

/// Overwrites `setting` with the value of a manifest field, if the field is set. A number that does not convert is
/// ignored, because the schema has already refused it.
fn set<T>(setting: &mut T, field: Option<impl TryInto<T>>) {
    if let Some(Ok(value)) = field.map(TryInto::try_into) {
        *setting = value;
    }
}

/// Converts `spec.storage.engine` into the node's type by its name. The manifest and `[storage] type` use the same
/// names, which a test checks.
fn engine(storage: &NodeStorage) -> Option<StorageEngine> {
    let wanted = serde_json::json!(storage.engine?);
    let wanted = wanted.as_str()?;
    let found = StorageEngine::NAMES
        .iter()
        .find(|(name, _)| name.eq_ignore_ascii_case(wanted));
    found.map(|(_, engine)| *engine)
}

const fn log_level(level: SpecLogLevel) -> LogLevel {
    match level {
        SpecLogLevel::Trace => LogLevel::Trace,
        SpecLogLevel::Debug => LogLevel::Debug,
        SpecLogLevel::Info => LogLevel::Info,
        SpecLogLevel::Warning => LogLevel::Warning,
        SpecLogLevel::Error => LogLevel::Error,
    }
}

fn node_ids(field: &str, list: &[String]) -> Outcome<BTreeSet<NodeId>> {
    let parse = |text: &String| {
        text.parse::<NodeId>()
            .map_err(|error| PlanError::field(field, error, "128 hex digits each"))
    };
    list.iter().map(parse).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn schema() -> serde_json::Value {
        let definition = althing_crds::definitions()
            .into_iter()
            .find(|it| it.spec.names.kind == "Node");
        let definition = serde_json::json!(definition);
        definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]["properties"].clone()
    }

    #[test]
    fn manifest_can_select_every_engine_of_the_node() {
        let mut storage = NodeStorage::default();
        assert_eq!(engine(&storage), None);
        let schema = schema();
        let names = schema["storage"]["properties"]["engine"]["enum"].as_array().unwrap();
        let selected = names.iter().filter(|name| name.is_string()).map(|name| {
            storage.engine = serde_json::from_value(name.clone()).unwrap();
            engine(&storage)
        });
        let known: Vec<_> = StorageEngine::NAMES.iter().map(|(_, engine)| Some(*engine)).collect();
        assert_eq!(
            selected.collect::<Vec<_>>(),
            known,
            "StorageEngine of crds/src/v1alpha1/storage.rs"
        );
    }

    #[test]
    fn manifest_overrides_only_the_fields_that_it_has() {
        let mut spec = NodeSpec::of("agency-a");
        spec.log.get_or_insert_default().max_file_size_mb = Some(7);
        let mut expected = NodeConfig::default();
        expected.log.max_file_mb = 7;
        assert_eq!(partial_config(&spec), Ok(expected));
    }

    /// The API server fills in the schema's defaults and `althing up` does not, so they must equal an absent field.
    #[test]
    fn schema_defaults_equal_those_of_the_node() {
        fn defaults(object: &serde_json::Value) -> serde_json::Value {
            let fields = object["properties"].as_object().unwrap().iter();
            fields
                .filter_map(|(name, it)| Some((name.clone(), it.get("default")?.clone())))
                .collect()
        }
        let schema = schema();
        for (name, field) in schema.as_object().unwrap() {
            assert!(field.get("default").is_none(), "an external Node would get spec.{name}");
        }
        let mut spec = NodeSpec::of("agency-a");
        spec.log = serde_json::from_value(defaults(&schema["log"])).unwrap();
        assert!(spec.log.as_ref().unwrap().level.is_some());
        assert_eq!(partial_config(&spec), Ok(NodeConfig::default()));

        let mut storage: NodeStorage = serde_json::from_value(defaults(&schema["storage"])).unwrap();
        storage.retention = serde_json::from_value(defaults(&schema["storage"]["properties"]["retention"])).unwrap();
        assert!(storage.engine.is_some());
        let mut inherited = GroupConfig::default();
        inherited.store.local_blocks = 77;
        assert_eq!(with_storage(&storage, inherited.clone()), inherited);
    }

    #[test]
    fn ranges_of_manifests_equal_those_of_the_node() {
        let spec = schema();
        let settings = althing_types::config::node_settings();
        for (object, field, key) in [
            ("log", "maxFileSizeMb", ("log", "max_log_file_size")),
            ("log", "accessLinesPerMinute", ("log", "access_lines_per_minute")),
            ("p2p", "port", ("p2p", "listen_port")),
            ("rpc", "port", ("rpc", "jsonrpc_listen_port")),
            ("channel", "port", ("rpc", "channel_listen_port")),
            ("metrics", "port", ("metrics", "listen_port")),
        ] {
            let [low, high] =
                ["minimum", "maximum"].map(|end| spec[object]["properties"][field][end].as_f64().unwrap());
            let setting = settings.iter().find(|it| (it.section, it.key.as_str()) == key).unwrap();
            assert_eq!(
                setting.accepted,
                format!("a whole number from {low} to {high}"),
                "spec.{object}.{field}"
            );
        }
    }
}
