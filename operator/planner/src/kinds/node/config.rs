//! Converts a Node's spec into the node program's configuration types.
//!
//! Every field of the spec that ends up in `config.ini` is assigned here, except addresses and ports, which the edge
//! chooses, and backups, which a Node can inherit.

use std::collections::BTreeSet;

use althing_crds::v1alpha1::{GroupSpec, NodeSpec, NodeStorage};
use althing_types::NodeId;
use althing_types::config::{GroupConfig, NodeConfig, StorageEngine};

use super::settings::{GroupOverrides, node_config};
use super::validate::OwnNodeSpec;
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
    Ok(config)
}

/// Returns a group's configuration for one node, by applying the Node's `spec.storage` and `spec.settings` to the Group's
/// `config`. The Node takes precedence, because the Group's settings apply to all local nodes.
pub fn group_config(node: &OwnNodeSpec, endpoint: &Endpoint, mut config: GroupConfig) -> GroupConfig {
    let storage = &node.storage;
    if storage.connection.is_some() {
        connection_folder(storage, endpoint.container.is_some()).clone_into(&mut config.store.connection);
    }
    node.overrides.apply(with_storage(storage, config))
}

/// Returns whether the manifests make a local node an archive node of a group. Invalid settings count as absent.
pub fn is_archive(node: &NodeSpec, group: Option<&GroupSpec>) -> bool {
    let local = group.and_then(|it| it.local.as_ref());
    let config = local.and_then(|it| group::settings::group_config(&it.settings).ok());
    let overrides = GroupOverrides::parse(&node.settings).unwrap_or_default();
    overrides.apply(config.unwrap_or_default()).archive
}

/// Overrides a group's configuration with those fields of a Node's `spec.storage` that do not depend on where the node
/// runs.
fn with_storage(storage: &NodeStorage, mut config: GroupConfig) -> GroupConfig {
    set(&mut config.storage, engine(storage));
    set(&mut config.store.restored, storage.restored);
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
        let storage: NodeStorage = serde_json::from_value(defaults(&schema["storage"])).unwrap();
        assert!(storage.engine.is_some());
        assert_eq!(with_storage(&storage, GroupConfig::default()), GroupConfig::default());
    }

    #[test]
    fn ranges_of_manifests_equal_those_of_the_node() {
        let spec = schema();
        let settings = althing_types::config::node_settings();
        for (object, field, key) in [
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
