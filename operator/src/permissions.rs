//! Converts the entries of a group's read, send and deploy permissions between their form in manifests and their form
//! on the chain.
//!
//! The forms differ in one respect. For send and deploy, a manifest's `agency/NAME` stands for that agency's governance
//! account as an administrator.

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::{GenesisPermissions, PermissionName, PermissionStatus};
use althing_governance::{Governance, Subject};
use althing_types::Address;
use althing_types::permissions::{Grantee, Grantees, Permission, PermissionError};

use crate::name::AgencyName;
use crate::status::abridge_list;

/// The path of the manifest field that declares permissions. Every message about a declared permission begins with it.
pub const AGREED_FIELD: &str = "spec.agreed.permissions";

/// The governance accounts of the namespace's Agencies.
type Accounts = BTreeMap<AgencyName, Address>;

/// The error for a permission entry in a manifest that is invalid or names an unknown agency.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EntryError {
    #[error("the governance account of Agency {agency} is not known yet; known agencies: {known}")]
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
    let grantee = |entry: &str| match entry.strip_prefix("agency/").filter(|_| permission != Permission::Read) {
        None => Ok(Grantee::parse(permission, entry)?),
        Some(agency) => {
            let account = accounts.get(agency).copied().map(Grantee::Administrator);
            account.ok_or_else(|| EntryError::UnknownAgency {
                agency: agency.to_owned(),
                known: list(accounts),
            })
        }
    };
    let entries = entries.iter().map(|entry| grantee(entry.as_ref()));
    Ok(Grantees::new(entries.collect::<Result<Vec<_>, _>>()?)?)
}

fn list<T>(agencies: &BTreeMap<AgencyName, T>) -> String {
    abridge_list(agencies.keys()).join(", ")
}

/// Returns a warning about entries of the read permission that name an unknown agency or certificate, and so may be
/// misspelt.
///
/// This is not an error, because another operator's agency may be unknown here, and an agency can issue further
/// certificates itself.
pub fn unknown_readers<T>(entries: &[impl AsRef<str>], agencies: &BTreeMap<AgencyName, T>) -> Option<String> {
    let is_unknown = |grantee: &Grantee| match grantee {
        Grantee::Agency(agency) => !agencies.contains_key(agency.as_str()),
        Grantee::Certificate { agency, name } => {
            let role = name.strip_prefix(agency.as_str());
            !agencies.contains_key(agency.as_str()) || !matches!(role, Some("-sdk" | "-admin"))
        }
        _ => false,
    };
    let parsed = entries
        .iter()
        .flat_map(|entry| Grantee::parse(Permission::Read, entry.as_ref()));
    let unknown: BTreeSet<_> = parsed.filter(is_unknown).collect();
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
    let named = Permission::ALL.into_iter().zip(lists);
    named.filter_map(|(permission, entries)| Some((permission, entries.as_ref()?)))
}

/// Converts a manifest's permission name into the node's type.
pub const fn of_name(name: PermissionName) -> Permission {
    match name {
        PermissionName::Read => Permission::Read,
        PermissionName::Send => Permission::Send,
        PermissionName::Deploy => Permission::Deploy,
    }
}

/// Returns a chain's current read, send and deploy permissions for the Group's status, with known agencies shown by
/// name. The list is empty if no permission was ever set.
pub fn in_force(governance: &Governance, accounts: &Accounts) -> Vec<PermissionStatus> {
    let status = |name| {
        let permission = of_name(name);
        let entries = governance.permissions().get(permission).entries().iter();
        let mut allow: Vec<_> = entries.map(|grantee| describe(grantee, accounts)).collect();
        allow.sort();
        let last = governance.next_number(&Subject::Permission(permission)) - 1;
        PermissionStatus {
            permission: name,
            allow,
            change: i64::try_from(last).unwrap_or(i64::MAX),
        }
    };
    let all = [PermissionName::Read, PermissionName::Send, PermissionName::Deploy].map(status);
    let is_stated = governance.permissions().stated().next().is_some() || all.iter().any(|it| it.change > 0);
    if is_stated { all.into() } else { vec![] }
}

fn describe(grantee: &Grantee, accounts: &Accounts) -> String {
    let mut known = accounts.iter();
    let agency = known.find(|(_, account)| *grantee == Grantee::Administrator(**account));
    agency.map_or_else(|| grantee.to_string(), |(name, _)| format!("agency/{name}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_agency_is_an_issuer_or_an_administrator() {
        let accounts = Accounts::from([(AgencyName::new("bank").unwrap(), Address::repeat_byte(1))]);
        let text = |permission, entry| resolve(permission, &[entry], &accounts).map(|found| found.to_string());
        assert_eq!(text(Permission::Read, "agency/bank").unwrap(), "agency/bank");
        let administrator = Grantee::Administrator(Address::repeat_byte(1));
        assert_eq!(text(Permission::Send, "agency/bank"), Ok(administrator.to_string()));
        assert_eq!(describe(&administrator, &accounts), "agency/bank");
        let unknown = text(Permission::Deploy, "agency/shop").unwrap_err().to_string();
        assert!(
            unknown.ends_with("shop is not known yet; known agencies: bank"),
            "{unknown}"
        );
    }
}
