//! Renders a manifest's map of `section.key: value` settings as INI text, so that the node's own parser can validate
//! it.

use std::collections::BTreeMap;

use althing_types::config::ConfigError;
use althing_types::ini_file::{IniError, IniWriter};

use crate::health::status::Reason;
use crate::kinds::{Outcome, PlanError};

/// The maximum length of a setting's key. FISCO's longest key has 36 characters, and list entries append a dot and a
/// number.
const KEY_CHARACTERS_MAX: usize = 64;

/// Renders `settings`, the map in the manifest field `field`, as INI text.
///
/// `section_of` returns the section's name if a `(section, key)` pair may be set. For any other entry, `refuse` builds
/// the error from the entry's field path.
pub(super) fn ini_text(
    field: &str,
    settings: &BTreeMap<String, String>,
    section_of: impl Fn(&str, &str) -> Option<&'static str>,
    refuse: impl Fn(&str) -> PlanError,
) -> Outcome<String> {
    let mut sections: BTreeMap<&'static str, Vec<(&str, &str)>> = BTreeMap::new();
    for (name, value) in settings {
        let found = name.split_once('.').filter(|(_, key)| is_key(key));
        let found = found.and_then(|(section, key)| Some((section_of(section, key)?, key)));
        let (section, key) = found.ok_or_else(|| refuse(&format!("{field}[{name:?}]")))?;
        sections.entry(section).or_default().push((key, value));
    }
    let mut ini = IniWriter::default();
    for (section, entries) in sections {
        ini.section(section);
        for (key, value) in entries {
            ini.text(key, value)
                .map_err(|error| PlanError::stalled(Reason::InvalidSpec, format!("{field}: {error}")))?;
        }
    }
    Ok(ini.finish())
}

/// Converts an INI parser error into an error about the settings map in the manifest field `field`. It names the map
/// entry instead of a line, because the user never sees the INI text.
pub(super) fn refusal(field: &str, error: ConfigError) -> PlanError {
    let entry = |section: &str, key: &str| format!("{field}[\"{section}.{key}\"]");
    match error {
        ConfigError::Ini(IniError::Value {
            section,
            key,
            found,
            accepted,
            ..
        }) => PlanError::field(&entry(&section, &key), format!("{found:?}"), &accepted),
        ConfigError::Ini(IniError::UnknownKey {
            section, key, accepted, ..
        }) => PlanError::field(&entry(&section, &key), "an unknown key", &accepted),
        other => PlanError::stalled(Reason::InvalidSpec, other.to_string()),
    }
}

fn is_key(key: &str) -> bool {
    key.len() <= KEY_CHARACTERS_MAX
        && key.starts_with(|c: char| c.is_ascii_alphabetic())
        && key.chars().all(|c| c.is_ascii_alphanumeric() || c == '_' || c == '.')
}
