//! Selects an agency's governance key, and lists the accounts that it has replaced (ADR 0123).
//!
//! A new governance key is generated together with a new CA key and has its number, so one signing request, one
//! certificate and one phrase cover both. During a replacement, an agency therefore has two accounts:
//!
//! - Its name stands for the *newest* account: a local key as soon as it is backed up, and a partner's as soon as a person
//!   has confirmed it.
//! - Its public data has the *certified* account, which the certificate of its present CA key names.
//!
//! Nothing here needs the old key, which may be lost.

use althing_types::Address;
use althing_types::permissions::Permission;

use super::ca_keys::{self, number};
use crate::exchange::confirmed_keys::ConfirmedKeys;
use crate::governance::account_of;
use crate::health::status::{ObjectRef, StatusDetails};
use crate::kinds::{Context, PlanError};
use crate::manifest::NamespaceManifests;
use crate::name::{AgencyName, GroupName};
use crate::pki::{inspect, request};
use crate::plan::{Identity, ObservedIdentity};

/// Returns the account that the stored certificate or signing request of a CA key names.
fn named_by(ca: &ObservedIdentity) -> Option<Address> {
    let requested = || Some(request::verify(ca.request.as_deref()?).ok()?.governance_account);
    certified_by(ca).or_else(requested)
}

fn certified_by(ca: &ObservedIdentity) -> Option<Address> {
    inspect::first(ca.certificate.as_deref()?).ok()?.governance_account
}

impl NamespaceManifests {
    /// Returns the identity of the key with which a local agency votes. The manifests must include their statuses.
    pub fn voting_key(&self, agency: &AgencyName) -> Identity {
        let status = self.agencies.get(agency).and_then(|it| it.status.as_ref());
        Identity::voting_key(agency, status.and_then(|it| it.governance_key))
    }
}

impl Context<'_> {
    /// Returns the identity of a local agency's newest governance key, which may not exist yet.
    pub(crate) fn governance_key(&self, agency: &AgencyName) -> Identity {
        Identity::governance(agency, self.governance_number(agency))
    }

    /// Returns the number of the key that [`Self::governance_key`] names. Lowering `spec.governanceKey` does not lower it.
    pub(crate) fn governance_number(&self, agency: &AgencyName) -> u16 {
        let present = self.ca_number(agency);
        let wanted = self.wanted_ca_number(agency, present);
        let is_valid =
            |number: &u16| present < *number && *number <= wanted && self.certified_account(agency).is_some();
        let declared = self.declared_governance_number(agency).filter(is_valid);
        let recorded = self.agency_status(agency).and_then(|it| number(it.governance_key));
        // A status is lost with its manifest, whereas the CA key's certificate is in every key backup.
        let mut stored = ca_keys::stored(&self.observed.keys.identities, agency);
        let used = stored.rfind(|(number, ca)| {
            let account = self.stored_account(&Identity::governance(agency, *number));
            (2..=wanted).contains(number) && account.is_some() && account == named_by(ca)
        });
        declared.max(recorded).max(used.map(|(number, _)| number)).unwrap_or(1)
    }

    fn declared_governance_number(&self, agency: &AgencyName) -> Option<u16> {
        number(self.manifests.agencies.get(agency)?.spec.governance_key)
    }

    fn agency_status(&self, agency: &AgencyName) -> Option<&StatusDetails> {
        self.status_details(&ObjectRef::Agency(agency.clone()))
    }

    /// Returns the stored governance key of a local agency that has `account`.
    pub(super) fn governance_key_of(&self, agency: &AgencyName, account: Address) -> Option<Identity> {
        let mut keys = (1..=self.governance_number(agency)).map(|number| Identity::governance(agency, number));
        keys.rfind(|key| self.stored_account(key) == Some(account))
    }

    pub(crate) fn stored_account(&self, key: &Identity) -> Option<Address> {
        self.identity(key)?.key.public()?.account()
    }

    /// Returns the account that the certificate of a local agency's present CA key names.
    pub(crate) fn certified_account(&self, agency: &AgencyName) -> Option<Address> {
        certified_by(self.identity(&self.agency_ca(agency))?)
    }

    /// Returns whether a local agency has a new governance key whose CA key waits for its certificate.
    pub(crate) fn is_replacing_governance_key(&self, agency: &AgencyName) -> bool {
        self.governance_number(agency) > self.ca_number(agency)
    }

    /// Returns whether `identity` is an agency's governance key that a later one has replaced.
    pub(crate) fn is_replaced_governance_key(&self, identity: &Identity) -> bool {
        let key = identity.as_governance();
        key.is_some_and(|(agency, number)| number < self.governance_number(agency))
    }

    /// Returns the error to report if `spec.governanceKey` is raised but has no effect.
    pub(super) fn ignored_governance_number(&self, agency: &AgencyName) -> Option<PlanError> {
        let declared = self.declared_governance_number(agency);
        let declared = declared.filter(|number| *number > self.governance_number(agency))?;
        let accepted = if self.certified_account(agency).is_some() {
            format!("{}, the next unused number", self.unused_ca_number(agency))
        } else {
            "no new key until the agency has a certificate that names its governance account".to_owned()
        };
        Some(PlanError::field("spec.governanceKey", declared, &accepted))
    }

    /// Lists the accounts that an agency had before `newest`, from the oldest to the newest.
    pub(crate) fn former_accounts(&self, agency: &AgencyName, newest: Address) -> Vec<Address> {
        let status = self.agency_status(agency);
        let mut all = status.map(|it| it.former_accounts.clone()).unwrap_or_default();
        if self
            .manifests
            .agencies
            .get(agency)
            .is_some_and(|it| it.spec.external.is_some())
        {
            let confirmed = ConfirmedKeys::of(self.manifests, agency.as_str()).accounts();
            if confirmed.contains(&newest) {
                all.extend(confirmed);
            }
        } else {
            let number = self.governance_number(agency);
            let stored = ca_keys::stored(&self.observed.keys.identities, agency);
            let earlier = stored.filter(|(earlier, _)| number > 1 && *earlier < number);
            all.extend(earlier.filter_map(|(_, ca)| named_by(ca)));
        }
        let mut former = vec![];
        for account in all.into_iter().take_while(|it| *it != newest) {
            if !former.contains(&account) {
                former.push(account);
            }
        }
        former
    }

    /// Returns the account under which a local agency's clients read: the one that the most groups permit.
    ///
    /// A node knows one account for all its groups. Keeping the old one until the votes have passed lets the clients read
    /// while the partners are being called.
    pub(super) fn reading_account(&self, agency: &AgencyName, newest: Address) -> Address {
        let may_read = |group: &GroupName, account: &Address| {
            if let Some(chain) = self.observed.answers.chains.get(group) {
                let mut readers = chain.governance.permissions().get(Permission::Read).entries().iter();
                return readers.any(|it| account_of(it) == Some(account));
            }
            let status = self.status_details(&ObjectRef::Group(group.clone()));
            let lists = status.iter().flat_map(|it| &it.permissions);
            let lists = lists.filter(|it| crate::permissions::of_name(it.permission) == Permission::Read);
            let mut readers = lists.flat_map(|it| &it.allow).filter_map(|it| it.split('/').nth(1));
            readers.any(|it| it.parse().ok().or_else(|| (it == agency.as_str()).then_some(newest)) == Some(*account))
        };
        let accounts = self.former_accounts(agency, newest).into_iter().chain([newest]);
        let groups = |account: &Address| self.manifests.groups.keys().filter(|it| may_read(it, account)).count();
        accounts.max_by_key(groups).unwrap_or(newest)
    }
}
