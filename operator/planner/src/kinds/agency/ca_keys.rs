//! Selects which of a local agency's numbered CA keys signs, and which one is to replace it (ADR 0123).
//!
//! A key signs from the moment when its certificate is stored. Lowering `spec.caKey` neither brings an earlier key back nor
//! cancels a replacement. A key that is merely stored is never adopted, because an intruder may have put it there.

use std::collections::BTreeMap;

use althing_types::NodeId;

use crate::health::status::ObjectRef;
use crate::kinds::{Context, PlanError};
use crate::manifest::NamespaceManifests;
use crate::name::AgencyName;
use crate::pki::inspect;
use crate::plan::{Identity, ObservedIdentity};

/// Lists the agency's CA keys of which something is stored, with their numbers, in ascending order.
pub fn stored<'a>(
    identities: &'a BTreeMap<Identity, ObservedIdentity>,
    agency: &AgencyName,
) -> impl DoubleEndedIterator<Item = (u16, &'a ObservedIdentity)> + use<'a> {
    let first = identities.get_key_value(&Identity::agency_ca(agency, 1));
    let later = identities.range(Identity::agency_ca(agency, 2)..=Identity::agency_ca(agency, u16::MAX));
    let all = first.into_iter().chain(later);
    all.filter_map(|(identity, found)| Some((identity.as_agency_ca()?.1, found)))
}

pub(super) fn number(value: Option<i64>) -> Option<u16> {
    u16::try_from(value?).ok()
}

impl NamespaceManifests {
    /// Lists the CA keys and governance keys that a local Agency's spec and status name by a number.
    pub fn numbered_keys(&self, agency: &AgencyName) -> impl Iterator<Item = Identity> {
        let object = self.agencies.get(agency);
        let status = object.and_then(|it| it.status.as_ref());
        let declared = object.and_then(|it| it.spec.governance_key);
        let of_ca = [
            object.and_then(|it| it.spec.ca_key),
            status.and_then(|it| it.ca_key),
            declared,
        ];
        let of_ca = of_ca.into_iter().filter_map(number);
        let of_governance = [declared, status.and_then(|it| it.governance_key)];
        let of_governance = of_governance.into_iter().filter_map(number);
        of_ca
            .map(|number| Identity::agency_ca(agency, number))
            .chain(of_governance.map(|number| Identity::governance(agency, number)))
    }
}

impl Context<'_> {
    /// Returns the identity of the CA key with which a local agency signs. For an external agency, it is the identity
    /// under which the registrar stores the certificate that it has issued.
    pub fn agency_ca(&self, agency: &AgencyName) -> Identity {
        Identity::agency_ca(agency, self.ca_number(agency))
    }

    /// Returns the number of the key that [`Self::agency_ca`] names.
    pub(crate) fn ca_number(&self, agency: &AgencyName) -> u16 {
        let stored = || stored(&self.observed.keys.identities, agency);
        // A user may delete a certificate, and a status is lost with its manifest. Attestations outlive both.
        let recorded = self.recorded_ca_number(agency);
        let highest = recorded.map_or(u16::MAX, |recorded| self.wanted_ca_number(agency, recorded));
        let used = stored()
            .rfind(|(number, it)| *number <= highest && (it.certificate.is_some() || it.attestations.is_some()));
        let used = used.map(|(number, _)| number).max(recorded);
        used.or_else(|| Some(stored().next()?.0))
            .unwrap_or_else(|| self.declared_ca_number(agency))
    }

    /// Returns the number of the key whose certificate is in the Agency's status, if there is one.
    pub(crate) fn recorded_ca_number(&self, agency: &AgencyName) -> Option<u16> {
        let details = self.status_details(&ObjectRef::Agency(agency.clone()))?;
        details.certificate.as_ref()?;
        Some(number(details.ca_key).unwrap_or(1))
    }

    /// Returns the higher of `spec.caKey` and `spec.governanceKey`, because a governance key comes with a CA key.
    fn declared_ca_number(&self, agency: &AgencyName) -> u16 {
        let object = self.manifests.agencies.get(agency);
        number(object.and_then(|it| it.spec.ca_key.max(it.spec.governance_key))).unwrap_or(1)
    }

    /// Returns the identity of the key that is to replace the agency's present CA key, if there is a replacement.
    pub(crate) fn next_agency_ca(&self, agency: &AgencyName) -> Option<Identity> {
        let present = self.ca_number(agency);
        let wanted = self.wanted_ca_number(agency, present);
        (wanted > present).then(|| Identity::agency_ca(agency, wanted))
    }

    /// Returns the highest of `present`, the successor in the Agency's status, and a valid `spec.caKey`.
    pub(super) fn wanted_ca_number(&self, agency: &AgencyName, present: u16) -> u16 {
        let status = self.status_details(&ObjectRef::Agency(agency.clone()));
        let begun = status.and_then(|it| number(it.next_ca_key)).unwrap_or(1).max(present);
        let declared = self.declared_ca_number(agency);
        if declared <= self.first_free_ca_number(agency, begun) {
            declared.max(begun)
        } else {
            begun
        }
    }

    fn first_free_ca_number(&self, agency: &AgencyName, after: u16) -> u16 {
        let mut later = after.saturating_add(1)..u16::MAX;
        let free = later.find(|number| {
            let keys = [Identity::agency_ca, Identity::governance].map(|kind| kind(agency, *number));
            keys.iter().all(|key| self.identity(key).is_none())
        });
        free.unwrap_or(u16::MAX)
    }

    /// Returns the value of `spec.caKey` or `spec.governanceKey` for which a new key is generated.
    pub(crate) fn unused_ca_number(&self, agency: &AgencyName) -> u16 {
        self.first_free_ca_number(agency, self.wanted_ca_number(agency, self.ca_number(agency)))
    }

    /// Returns the error to report if `spec.caKey` skips an unused number. Such a value has no effect, so that nobody can
    /// use up all numbers with one edit.
    pub(crate) fn skipped_ca_number(&self, agency: &AgencyName) -> Option<PlanError> {
        let declared = number(self.manifests.agencies.get(agency)?.spec.ca_key)?;
        let unused = self.unused_ca_number(agency);
        (declared > unused)
            .then(|| PlanError::field("spec.caKey", declared, &format!("{unused}, the next unused number")))
    }

    /// Returns whether `identity` is an agency's CA key that a later one has replaced.
    pub(crate) fn is_replaced_ca(&self, identity: &Identity) -> bool {
        let key = identity.as_agency_ca();
        key.is_some_and(|(agency, number)| number < self.ca_number(agency))
    }

    /// Returns the signing request that a local agency publishes, which is that of its newest key.
    pub(crate) fn agency_request(&self, agency: &AgencyName) -> Option<&String> {
        let mut keys = self.next_agency_ca(agency).into_iter().chain([self.agency_ca(agency)]);
        keys.find_map(|identity| self.identity(&identity)?.request.as_ref())
    }
}

/// Returns the number of a local agency's CA key with this public key. A key that has been deleted is recognised by its
/// certificate.
pub(crate) fn number_of(
    identities: &BTreeMap<Identity, ObservedIdentity>,
    agency: &AgencyName,
    key: Option<NodeId>,
) -> Option<u16> {
    let key = key?;
    let public_key = |found: &ObservedIdentity| match found.key.public() {
        Some(public) => public.node_id(),
        None => inspect::first(found.certificate.as_deref()?).ok()?.public_key,
    };
    let found = stored(identities, agency).rfind(|(_, found)| public_key(found) == Some(key));
    found.map(|(number, _)| number)
}
