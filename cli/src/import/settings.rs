//! Parses FISCO's INI files with Althing's own configuration parsers, and records each setting that cannot be carried
//! over to the manifests.
//!
//! The parsers reject a whole file if it has a single unsupported setting. This module therefore blanks the offending
//! line and parses the file again, until it is accepted.

use std::collections::BTreeMap;

use althing_planner::kinds::node::is_setting;
use althing_types::Genesis;
use althing_types::config::{
    ConfigError, GroupConfig, NodeConfig, Setting, group_settings, parse_group_config, parse_node_config,
};
use althing_types::genesis::{GenesisError, parse_genesis};
use althing_types::ini_file::{IniError, IniFile};
use anyhow::anyhow;

/// The maximum number of times that one file is parsed, with a further unsupported setting removed each time.
const REFUSALS_MAX: usize = 200;
const UNKNOWN: &str = "manifests have no such setting";

/// A parsed FISCO configuration file, together with the settings that could not be converted.
#[derive(Debug)]
pub(super) struct Converted<T> {
    pub(super) file: String,
    pub(super) value: T,
    /// The settings that have no equivalent in the manifests, each formatted as `section.key=value: reason`.
    pub(super) lost: Vec<String>,
}

/// A function that, given an INI section and key, returns why the setting cannot be converted, or `None` if it can.
type Reason<'a> = &'a dyn Fn(&str, &str) -> Option<&'static str>;

pub(super) fn node(file: &str, text: &str) -> anyhow::Result<Converted<NodeConfig>> {
    convert(file, text, parse_node_config, &|section, key| match (section, key) {
        ("chain", "id" | "sm_crypto") => None,
        ("network_security" | "secure", "check_cert_issuer") => {
            Some("a node accepts only the certificates of its own agency; althing sdk writes them")
        }
        _ if is_setting(section, key) => None,
        ("chain", "sm_crypto_channel" | "rsa_crypto_channel") => Some(
            "the SDK channel port uses standard TLS, even with SM cryptography; althing sdk writes the certificates",
        ),
        ("certificate_blacklist" | "crl", _) => Some("nodes get new nodeIDs; list those in spec.p2p.deny"),
        ("certificate_whitelist" | "cal", _) => Some("nodes get new nodeIDs; list those in spec.p2p.allow"),
        ("storage_security" | "data_secure", _) => {
            Some("name a Secret with a key, or a key in Vault, in spec.encryption")
        }
        ("network_security" | "secure", "crypto_provider") => {
            Some("keys are in files or Secrets by default; for a hardware module, see docs/guides/hsm.md")
        }
        ("rpc", "disable_dynamic_group") => Some("only the agency's administrators can change groups"),
        ("group" | "network_security" | "secure", _) | ("log", "log_path") => Some("the operator places the files"),
        _ if key.contains("listen_") || key == "node.N" => Some("the operator chooses addresses, ports and peers"),
        _ => Some(UNKNOWN),
    })
}

pub(super) fn genesis(file: &str, text: &str) -> anyhow::Result<Converted<Genesis>> {
    convert(file, text, parse_genesis, &|section, key| match (section, key) {
        ("consensus", "consensus_type" | "max_trans_num" | "block_tx_count_limit" | "consensus_timeout" | "node.N")
        | ("consensus", "step_duration")
        | ("state", "type")
        | ("tx", "gas_limit")
        | ("group", "id" | "timestamp") => None,
        ("consensus", "epoch_sealer_num" | "epoch_block_num") => Some("only rPBFT has epochs"),
        ("consensus", "min_elect_time" | "max_elect_time") => {
            Some("a group has one timeout, genesis.consensus.timeout")
        }
        ("evm", "enable_free_storage") => Some("gas has Ethereum's prices"),
        _ => Some(UNKNOWN),
    })
}

pub(super) fn group(file: &str, text: &str) -> anyhow::Result<Converted<GroupConfig>> {
    let mut known = group_settings();
    known.retain(has_effect);
    convert(file, text, parse_group_config, &|section, key| {
        let section = if section == "txpool" { "tx_pool" } else { section };
        let is_known = known.iter().any(|it| it.section == section && it.key == key);
        (!is_known).then_some(UNKNOWN)
    })
}

/// Returns whether the node uses a group setting, as opposed to accepting and ignoring it for compatibility with FISCO.
///
/// A setting is used if it has a default value, or is in one of the INI sections for the name and for optional limits and lists.
fn has_effect(setting: &Setting) -> bool {
    setting.default.is_some() || ["group", "flow_control", "retention", "sdk_allowlist"].contains(&setting.section)
}

/// Parses INI text into a map from `section.key` to value, which is empty if the text is malformed.
pub(super) fn entries(text: &str) -> BTreeMap<String, String> {
    let file = IniFile::parse("", text).ok();
    let entries = file.iter().flat_map(IniFile::entries);
    entries
        .map(|(section, key, value, _)| (format!("{section}.{key}"), value.to_owned()))
        .collect()
}

fn convert<T, E: Into<anyhow::Error>>(
    file: &str,
    text: &str,
    parse: fn(&str, &str) -> Result<T, E>,
    reason: Reason<'_>,
) -> anyhow::Result<Converted<T>> {
    let whole = IniFile::parse(file, text)?;
    let mut lines: Vec<&str> = text.lines().collect();
    // For each supported setting whose value Althing does not accept, the explanation, by line number.
    let mut unfit = BTreeMap::new();
    for _ in 0..REFUSALS_MAX {
        let error: anyhow::Error = match parse(file, &lines.join("\n")) {
            Ok(value) => {
                let file = file.to_owned();
                let lost = lost(&whole, &unfit, reason);
                return Ok(Converted { file, value, lost });
            }
            Err(error) => error.into(),
        };
        let blanked = match ini_error(&error) {
            Some(IniError::UnknownKey { line, .. }) => vec![*line],
            Some(IniError::UnknownSection { line, section, .. }) => {
                let entries = whole.entries().filter(|entry| entry.0 == section);
                entries.map(|entry| entry.3).chain([*line]).collect()
            }
            Some(IniError::Value {
                line,
                section,
                key,
                found,
                accepted,
                ..
            }) => {
                if reason(section, &listed(key)).is_none() {
                    let Some(why) = substitute(section, key, found, accepted) else {
                        return Err(error);
                    };
                    unfit.insert(*line, why);
                }
                vec![*line]
            }
            _ => return Err(error),
        };
        for number in blanked {
            if let Some(line) = lines.get_mut(number.saturating_sub(1)) {
                *line = "";
            }
        }
    }
    Err(anyhow!(
        "{file} has more than {REFUSALS_MAX} unknown settings, so it is no file of FISCO BCOS 2.x; remove them from a copy"
    ))
}

fn ini_error(error: &anyhow::Error) -> Option<&IniError> {
    match (
        error.downcast_ref::<ConfigError>(),
        error.downcast_ref::<GenesisError>(),
    ) {
        (Some(ConfigError::Ini(error)), _) | (_, Some(GenesisError::Ini(error))) => Some(error),
        _ => None,
    }
}

/// Returns a note that explains the replacement of a value that FISCO accepts but Althing does not. Returns `None` if
/// the import must fail instead: for malformed values, and for identity and security settings, which have no safe
/// default.
fn substitute(section: &str, key: &str, found: &str, accepted: &str) -> Option<String> {
    let is_number = found.parse::<u64>().is_ok() && !key.contains('.');
    match (section, key) {
        ("consensus", "consensus_type") if found.eq_ignore_ascii_case("rpbft") => {
            Some("there is no rPBFT; the group gets PBFT, in which all sealers vote".to_owned())
        }
        ("storage", "type") => {
            Some("the node gets RocksDB; for PostgreSQL or MongoDB, see docs/guides/databases.md".to_owned())
        }
        ("chain" | "group" | "flow_control" | "network_security" | "secure", _) => None,
        _ => (is_number || section == "log").then(|| format!("accepted is {accepted}, so the default applies")),
    }
}

fn lost(file: &IniFile, unfit: &BTreeMap<usize, String>, reason: Reason<'_>) -> Vec<String> {
    let mut lost = vec![];
    for (section, key, value, line) in file.entries().filter(|entry| !entry.2.is_empty()) {
        let key = listed(key);
        let Some(why) = unfit.get(&line).map(String::as_str).or_else(|| reason(section, &key)) else {
            continue;
        };
        // Manifests are kept in Git, so the values of secrets stay out.
        let is_secret = ["passw", "secret", "token", "username", "_key"]
            .iter()
            .any(|word| key.contains(word));
        let shown = if is_secret || key.ends_with(".N") {
            String::new()
        } else {
            format!("={value}")
        };
        let text = format!("{section}.{key}{shown}: {why}");
        if !lost.contains(&text) {
            lost.push(text);
        }
    }
    lost
}

/// Replaces the numeric index of a list key with `N`, so that `node.7` becomes `node.N`. Other keys are unchanged.
fn listed(key: &str) -> String {
    let prefix = key.rsplit_once('.').filter(|(_, index)| index.parse::<u32>().is_ok());
    prefix.map_or_else(|| key.to_owned(), |(prefix, _)| format!("{prefix}.N"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_with_an_effect_are_those_that_the_reference_explains() {
        for setting in group_settings() {
            let is_explained = !["", "Ignored."].contains(&setting.meaning);
            assert_eq!(has_effect(&setting), is_explained, "{setting:?}");
        }
    }
}
