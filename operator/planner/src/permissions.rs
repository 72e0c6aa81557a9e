//! Converts the entries of a group's read, send and deploy permissions from their form in manifests to their form
//! on the chain. `governance::Names` converts them back.
//!
//! A manifest may write an agency's name where the chain has its governance account. For send and deploy, `agency/…`
//! stands for that account as an administrator.

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::{GenesisPermissions, PermissionName};
use althing_types::Address;
use althing_types::permissions::{Grantee, Grantees, Permission, PermissionError};

use crate::health::status::abridge_list;
use crate::name::AgencyName;

/// The governance accounts of the namespace's Agencies.
type Accounts = BTreeMap<AgencyName, Address>;

/// The error for a permission entry in a manifest that is invalid or names an unknown agency.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EntryError {
    #[error(
        "the governance account of Agency {agency} is not known yet; add the Agency, or write its account (0x…) instead of its name. Known \
         agencies: {known}"
    )]
    UnknownAgency { agency: String, known: String },
    #[error(transparent)]
    Invalid(#[from] PermissionError),
}

/// Converts a permission's entries from a manifest into their on-chain form. Fails if an entry is invalid, or needs the
/// governance account of an agency that is not in `accounts`.
pub fn resolve(
    permission: Permission,
    entries: &[impl AsRef<str>],
    accounts: &Accounts,
) -> Result<Grantees, EntryError> {
    let entries = entries
        .iter()
        .map(|entry| resolve_entry(permission, entry.as_ref(), accounts));
    Ok(Grantees::new(entries.collect::<Result<Vec<_>, _>>()?)?)
}

fn resolve_entry(permission: Permission, entry: &str, accounts: &Accounts) -> Result<Grantee, EntryError> {
    let account = |agency: &str| match accounts.get(agency) {
        Some(account) => Ok(format!("{account:#x}")),
        // The name of an Agency begins with a letter.
        None if agency.starts_with("0x") => Ok(agency.to_owned()),
        None => Err(EntryError::UnknownAgency {
            agency: agency.to_owned(),
            known: list(accounts),
        }),
    };
    let parts: Vec<_> = entry.splitn(3, '/').collect();
    let on_chain = match (permission, parts.as_slice()) {
        (Permission::Read, ["agency", agency]) => format!("agency/{}", account(agency)?),
        (Permission::Read, ["certificate", agency, name]) => format!("certificate/{}/{name}", account(agency)?),
        (_, ["agency", agency]) => format!("administrator/{}", account(agency)?),
        _ => entry.to_owned(),
    };
    Ok(Grantee::parse(permission, &on_chain)?)
}

fn list(agencies: &Accounts) -> String {
    abridge_list(agencies.keys()).join(", ")
}

/// Returns a warning about entries of the read permission that name an unknown agency or certificate, and so may be
/// misspelt.
///
/// This is not an error, because another operator's agency may be unknown here, and an agency can issue further
/// certificates itself.
pub fn unknown_readers(entries: &[impl AsRef<str>], agencies: &Accounts) -> Option<String> {
    let is_unknown = |entry: &&str| match resolve_entry(Permission::Read, entry, agencies) {
        Ok(Grantee::Agency(agency)) => !agencies.values().any(|known| *known == agency),
        Ok(Grantee::Certificate { agency, name }) => !agencies.iter().any(|(known, account)| {
            *account == agency && matches!(name.strip_prefix(known.as_str()), Some("-sdk" | "-admin"))
        }),
        _ => false,
    };
    let unknown: BTreeSet<&str> = entries.iter().map(AsRef::as_ref).filter(is_unknown).collect();
    (!unknown.is_empty()).then(|| {
        format!(
            "permission read names {}, which is not known here; if that is a mistake, a vote corrects it. Known agencies: {}; the \
             certificate of their applications is certificate/AGENCY/AGENCY-sdk",
            abridge_list(unknown.iter()).join(", "),
            list(agencies)
        )
    })
}

/// Iterates over the permissions that `spec.genesis.permissions` sets, each with its entries.
pub fn of_genesis(spec: Option<&GenesisPermissions>) -> impl Iterator<Item = (Permission, &Vec<String>)> {
    let lists = spec.into_iter().flat_map(|spec| [&spec.read, &spec.send, &spec.deploy]);
    Permission::ALL.into_iter().zip(lists)
}

/// Converts a manifest's permission name into the node's type.
pub const fn of_name(name: PermissionName) -> Permission {
    match name {
        PermissionName::Read => Permission::Read,
        PermissionName::Send => Permission::Send,
        PermissionName::Deploy => Permission::Deploy,
    }
}

/// Converts a permission into its name in manifests.
pub const fn name_of(permission: Permission) -> PermissionName {
    match permission {
        Permission::Read => PermissionName::Read,
        Permission::Send => PermissionName::Send,
        Permission::Deploy => PermissionName::Deploy,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_agency_is_an_issuer_or_an_administrator() {
        let accounts = Accounts::from([(AgencyName::new("bank").unwrap(), Address::repeat_byte(1))]);
        let text = |permission, entry: &str| resolve(permission, &[entry], &accounts).map(|found| found.to_string());
        for entry in ["agency/bank", "certificate/bank/audit"] {
            let by_account = entry.replace("bank", &format!("{:#x}", Address::repeat_byte(1)));
            assert_eq!(text(Permission::Read, entry).unwrap(), by_account);
            // A later member needs no manifest of the agency to compute the same genesis.
            let elsewhere = resolve(Permission::Read, &[&by_account], &Accounts::new());
            assert_eq!(elsewhere.unwrap().to_string(), by_account);
            assert!(resolve(Permission::Read, &[entry], &Accounts::new()).is_err());
        }
        let administrator = Grantee::Administrator(Address::repeat_byte(1));
        assert_eq!(text(Permission::Send, "agency/bank"), Ok(administrator.to_string()));

        let unknown = text(Permission::Deploy, "agency/shop").unwrap_err().to_string();
        assert!(
            unknown.contains("shop is not known yet") && unknown.ends_with("agencies: bank"),
            "{unknown}"
        );
    }
}
