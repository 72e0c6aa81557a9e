//! Converts the extensions that a Group's manifest declares to the values of the chain (docs/guides/extensions.md).

use althing_crds::v1alpha1::GenesisExtension;
use althing_types::extension::{ExtensionError, ExtensionSetting, Extensions};

use crate::kinds::{Outcome, PlanError};

/// Parses the fields that `spec.genesis.extensions` and `spec.agreed.extensions` share.
pub(crate) fn setting(name: &str, version: i32, address: &str) -> Result<ExtensionSetting, ExtensionError> {
    Ok(ExtensionSetting {
        name: name.parse()?,
        version: u32::try_from(version).map_err(|_| ExtensionError::Form)?,
        address: address.parse()?,
    })
}

/// Converts `spec.genesis.extensions`.
pub(crate) fn of_genesis(declared: &[GenesisExtension]) -> Outcome<Extensions> {
    declared.iter().try_fold(Extensions::NONE, |all, extension| {
        let GenesisExtension { name, version, address } = extension;
        let refuse = |accepted: &str| {
            let field = format!("spec.genesis.extensions[{name}]");
            PlanError::field(&field, format!("version {version} at {address}"), accepted)
        };
        if all.iter().any(|earlier| earlier.name.as_str() == name) {
            return Err(refuse("each name once"));
        }
        let added = setting(name, *version, address).and_then(|setting| all.with(setting));
        added.map_err(|error| refuse(&format!("another value, because {error}")))
    })
}
