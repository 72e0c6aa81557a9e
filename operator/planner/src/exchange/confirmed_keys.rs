//! The rules for a partner's new CA key and governance key, which a person confirms in `spec.confirmedKeys` of the Consortium (ADR 0123).
//!
//! No signature can confirm a new key, because an intruder may hold all of the partner's old keys and the registrar can
//! certify any key. Nor does anything that the old key has signed, such as a sequence number, count against the new one.
//! The operator and `bundle import` both use these rules.

use althing_crds::v1alpha1::{Attestation, KeyConfirmation};
use althing_types::{Address, AgencyKeyHash, NodeId};

use crate::health::status::{Reason, StatusDetails};
use crate::kinds::{Outcome, PlanError};
use crate::manifest::NamespaceManifests;
pub use crate::pki::claimed_keys::ClaimedKeys;
use crate::pki::{Request, inspect, request};

/// The confirmed CA keys of one external agency, from the oldest to the newest. There are none for an agency that has
/// never replaced its key.
#[derive(Clone, Copy, Debug)]
pub struct ConfirmedKeys<'a> {
    agency: &'a str,
    entry: Option<&'a KeyConfirmation>,
}

impl<'a> ConfirmedKeys<'a> {
    /// Looks up the confirmed keys of `agency` in its Consortium.
    pub fn of(manifests: &'a NamespaceManifests, agency: &'a str) -> Self {
        let external = manifests.agencies.get(agency).filter(|it| it.spec.external.is_some());
        let consortium = external.and_then(|it| manifests.consortiums.get(it.spec.consortium.as_str()));
        let entry = consortium.and_then(|it| it.spec.confirmed_keys.iter().find(|entry| entry.agency == agency));
        Self { agency, entry }
    }

    /// Returns the hashes of the keys, in hex.
    pub fn hashes(&self) -> &'a [String] {
        self.entry.map_or(&[], |it| &it.key_hashes)
    }

    /// Returns the governance accounts from the oldest to the newest. There are none unless that key has been replaced.
    pub fn accounts(&self) -> Vec<Address> {
        let accounts = self.entry.iter().flat_map(|it| &it.governance_accounts);
        accounts.filter_map(|it| it.parse().ok()).collect()
    }

    /// Returns the last confirmed successor of `account`, or `account` itself if it has none.
    pub fn newest_account(&self, account: Address) -> Address {
        let later = self.accounts().into_iter().skip_while(|it| *it != account);
        later.last().unwrap_or(account)
    }

    /// Checks that the agency may have the governance account `found`, given the one that is `known` for it.
    ///
    /// # Errors
    ///
    /// Fails if the accounts differ, unless `found` was confirmed as a successor of `known`. The agency would otherwise
    /// keep its seats under the old account, and could ask for further ones under the same name.
    pub fn check_account(&self, known: Option<Address>, found: Address) -> Outcome<()> {
        let Some(known) = known.filter(|it| *it != found) else {
            return Ok(());
        };
        if self
            .accounts()
            .into_iter()
            .skip_while(|it| *it != known)
            .any(|it| it == found)
        {
            return Ok(());
        }
        let accepted = format!("{known:#x}, until you have confirmed a new governance key by the agency's phrase");
        Err(PlanError::field(
            "spec.external.governanceAccount",
            format!("{found:#x}"),
            &accepted,
        ))
    }

    fn position(&self, key: &NodeId) -> Option<usize> {
        let hash = inspect::key_hash(key).to_string();
        self.hashes().iter().position(|it| *it == hash)
    }

    /// Returns whether `key` is the key that was confirmed last.
    pub fn is_newest(&self, key: &NodeId) -> bool {
        self.position(key).is_some_and(|at| at + 1 == self.hashes().len())
    }

    /// Returns whether a later key has been confirmed in the place of `key`.
    pub fn is_replaced(&self, key: &NodeId) -> bool {
        self.position(key).is_some_and(|at| at + 1 < self.hashes().len())
    }

    /// Returns whether both keys are listed, and `new` is the later one.
    pub(crate) fn are_in_order(&self, old: &NodeId, new: &NodeId) -> bool {
        let positions = self.position(old).zip(self.position(new));
        positions.is_some_and(|(old, new)| old < new)
    }

    /// Returns the signing request in the confirmation, parsed and in PEM, if there is a valid one.
    pub fn request(&self) -> Option<(Request, String)> {
        let pem = self.entry?.certificate_signing_request.as_ref()?;
        Some((request::verify(pem).ok()?, pem.clone()))
    }

    /// Checks that the agency may have the key `found`, given the key that is `known` for it.
    ///
    /// # Errors
    ///
    /// Fails if the keys differ, unless `found` was confirmed as the successor of `known`. An earlier version of the
    /// confirmation lacks the known key, so reverting the manifests does not bring a replaced key back.
    pub fn check(&self, known: Option<NodeId>, found: Option<NodeId>) -> Outcome<()> {
        let Some(known) = known else { return Ok(()) };
        if found.is_some_and(|found| found == known || (self.is_replaced(&known) && self.is_newest(&found))) {
            return Ok(());
        }
        let text = format!(
            "Agency/{}: spec.external.certificate: found a certificate for another key; accepted: a certificate for the key that is already \
             known for this agency, {}…. If the agency has replaced its key, have it read out the new key's hash, and give that to `bundle \
             import --new-key`. If your manifests were reverted, restore spec.confirmedKeys of the Consortium. Otherwise this bundle is old or \
             not the agency's, or two agencies claim one name",
            self.agency,
            known.short()
        );
        Err(PlanError::stalled(Reason::KeyMismatch, text))
    }

    /// Checks that `key` may sign the data whose attestation is `found`, in place of the data with the attestation `kept`.
    ///
    /// # Errors
    ///
    /// Fails if a successor of `key` has been confirmed and the attestations differ, because a thief may have that key.
    pub fn check_signer(
        &self,
        key: Option<NodeId>,
        found: Option<&Attestation>,
        kept: Option<&Attestation>,
    ) -> Outcome<()> {
        if found == kept || !key.is_some_and(|key| self.is_replaced(&key)) {
            return Ok(());
        }
        let text = format!(
            "spec.external: found data that the replaced CA key of {} has signed; accepted: data that its new key has signed. Ask for a \
             bundle once it has the certificate for that key",
            self.agency
        );
        Err(PlanError::stalled(Reason::KeyMismatch, text))
    }

    /// Returns `accepted`, the attestation in the status of one of the agency's Nodes, unless a replaced key has signed
    /// it. `status` is the Agency's status, and `key` its key now.
    ///
    /// The statuses of an Agency and its Nodes are written separately. The Agency's status therefore decides: it has the
    /// key, and the sequence numbers that were accepted under that key.
    pub fn node_baseline<'s>(
        &self,
        status: Option<&StatusDetails>,
        key: Option<NodeId>,
        node: &str,
        accepted: Option<&'s Attestation>,
    ) -> Option<&'s Attestation> {
        let sequence = under_key(status, key).and_then(|it| it.node_sequences.get(node));
        accepted.filter(|it| self.entry.is_none() || sequence == Some(&it.sequence))
    }
}

/// Returns the public key of the certificate in an Agency's status.
pub fn accepted_key(status: &StatusDetails) -> Option<NodeId> {
    inspect::first(status.certificate.as_deref()?).ok()?.public_key
}

/// Returns an Agency's `status`, unless it is about another CA key than `key`. Its sequence numbers then do not count.
pub fn under_key(status: Option<&StatusDetails>, key: Option<NodeId>) -> Option<&StatusDetails> {
    status.filter(|it| accepted_key(it).zip(key).is_none_or(|(accepted, key)| accepted == key))
}

/// Returns the hash of the key in a signing request, if it differs from the key in the agency's `certificate`.
pub fn announced_key(certificate: Option<&str>, request: Option<&str>) -> Option<AgencyKeyHash> {
    let requested = inspect::key_hash(&request::verify(request?).ok()?.public_key);
    (inspect::first(certificate?).ok()?.key_hash != requested).then_some(requested)
}
