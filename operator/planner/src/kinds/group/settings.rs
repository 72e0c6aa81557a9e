//! Converts a Group's `spec.local.settings` into the configuration for the nodes' `group.N.ini` files.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use althing_types::config::{GroupConfig, StorageEngine, group_settings, parse_group_config};

use crate::kinds::settings::{ini_text, refusal};
use crate::kinds::{Outcome, PlanError};

/// Parses a Group's `spec.local.settings`. They are rendered as an INI file and read with the node's parser, so that
/// operator and node interpret them identically. Fails on invalid settings, and on settings for an external database.
pub(crate) fn group_config(settings: &BTreeMap<String, String>) -> Outcome<GroupConfig> {
    // Cached, because every reconciliation needs the sections and `group_settings` renders every setting.
    static SECTIONS: LazyLock<Vec<&str>> = LazyLock::new(|| {
        let mut sections: Vec<_> = group_settings().iter().map(|setting| setting.section).collect();
        sections.dedup();
        sections
    });
    const FIELD: &str = "spec.local.settings";
    let section_of = |section: &str, _: &str| SECTIONS.iter().copied().find(|known| *known == section);
    let refuse = |field: &str| {
        let accepted = format!("section.key with a section of {}", SECTIONS.join(", "));
        PlanError::field(field, "a key that group.N.ini does not have", &accepted)
    };
    let text = ini_text(FIELD, settings, section_of, refuse)?;
    let config = parse_group_config(FIELD, &text).map_err(|error| refusal(FIELD, error))?;
    // An external database must be declared on the Node, so that the operator can plan its Secret and volume.
    if config.storage != StorageEngine::RocksDb || !config.store.connection.is_empty() || config.store.restored != 0 {
        let found = "an external database in storage.type, storage.connection or storage.restored";
        return Err(PlanError::field(
            FIELD,
            found,
            "an external database in spec.storage of each Node",
        ));
    }
    Ok(config)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(entries: &[(&str, &str)]) -> BTreeMap<String, String> {
        entries
            .iter()
            .map(|(key, value)| ((*key).to_owned(), (*value).to_owned()))
            .collect()
    }

    #[test]
    fn settings_reach_the_node_as_they_were_meant() {
        let config = group_config(&settings(&[
            ("tx_pool.limit", "20000"),
            ("sync.allow_free_node", "true"),
        ]))
        .unwrap();
        assert_eq!((config.tx_pool.limit, config.sync.allow_free_node), (20_000, true));
        assert_eq!(group_config(&settings(&[])).unwrap(), GroupConfig::default());
    }

    #[test]
    fn rule_8_manifest_text_injects_no_section_or_key() {
        for (key, value) in [
            ("tx_pool.limit", "1\n[consensus]\nttl=3"),
            ("tx_pool.limit\nx", "1"),
            ("tx_pool]\n[sync.x", "1"),
            ("tx_pool.limit", "1;2"),
            ("tx_pool.no_such_key", "1"),
            ("no_such_section.key", "1"),
            ("limit", "1"),
            ("tx_pool.limit", "many"),
            ("tx_pool.", "1"),
            ("storage.type", "postgresql"),
            ("storage.connection", "conf"),
        ] {
            let error = group_config(&settings(&[(key, value)])).unwrap_err();
            assert!(matches!(error, PlanError::Stalled(_)), "{key:?} = {value:?}");
        }
    }
}
