//! Renders a genesis with the governance accounts that its founders had at the time.
//!
//! A manifest names agencies, and a name stands for the agency's newest account. A genesis never changes, so it keeps the
//! account of a key that has been replaced since.

use std::collections::BTreeMap;

use althing_types::permissions::Permission;
use althing_types::{Address, B256, Genesis};

use crate::genesis::GenesisDocument;
use crate::governance::account_of;
use crate::kinds::Outcome;
use crate::name::AgencyName;

type Accounts = BTreeMap<AgencyName, Address>;

/// The maximum number of combinations of accounts that are tried to match a hash.
const ATTEMPTS_MAX: usize = 256;

/// Calls `render` with the accounts that the `recorded` genesis names. Without a record, it looks for the accounts that
/// give the known `hash`. A new group gets the `newest` accounts.
pub(super) fn render_as_founded(
    newest: &Accounts,
    former: &BTreeMap<AgencyName, Vec<Address>>,
    recorded: Option<&GenesisDocument>,
    hash: Option<B256>,
    render: impl Fn(&Accounts) -> Outcome<Genesis>,
) -> Outcome<Genesis> {
    let replaced = former
        .iter()
        .flat_map(|(agency, accounts)| accounts.iter().map(move |it| (agency, *it)));
    if let Some(recorded) = recorded {
        let mut accounts = newest.clone();
        let named = replaced.filter(|(_, account)| names(&recorded.genesis, account));
        accounts.extend(named.map(|(agency, account)| (agency.clone(), account)));
        return render(&accounts);
    }
    let mut attempts = vec![newest.clone()];
    for (agency, account) in replaced.filter(|_| hash.is_some()) {
        let unchanged = attempts.iter().filter(|it| it.get(agency) == newest.get(agency));
        let mut changed: Vec<_> = unchanged.cloned().collect();
        for accounts in &mut changed {
            accounts.insert(agency.clone(), account);
        }
        attempts.extend(changed);
        attempts.truncate(ATTEMPTS_MAX);
    }
    let mut earlier = attempts
        .iter()
        .skip(1)
        .filter_map(|it| GenesisDocument::of(render(it).ok()?).ok());
    earlier
        .find(|it| Some(it.hash) == hash)
        .map_or_else(|| render(newest), |it| Ok(it.genesis))
}

fn names(genesis: &Genesis, account: &Address) -> bool {
    let mut entries = Permission::ALL
        .into_iter()
        .flat_map(|it| genesis.permissions.get(it).entries());
    genesis.committee.seats.iter().any(|seat| seat.account == *account)
        || entries.any(|it| account_of(it) == Some(account))
}

/// Returns `manifest` with the seats and permission lists of `recorded`, unless they differ in length. A comparison of
/// the two then ignores which accounts they name.
pub(super) fn with_recorded_accounts(manifest: &Genesis, recorded: &Genesis) -> Genesis {
    let lengths = |genesis: &Genesis| Permission::ALL.map(|it| genesis.permissions.get(it).entries().len());
    let mut result = manifest.clone();
    if manifest.committee.seats.len() == recorded.committee.seats.len() {
        result.committee.seats.clone_from(&recorded.committee.seats);
    }
    if lengths(manifest) == lengths(recorded) {
        result.permissions.clone_from(&recorded.permissions);
    }
    result
}
