//! Offers to open a private group (spec/governance.md 3).
//!
//! An offer is not a manifest. It has only a few [`OfferTerms`], from which every founder derives the same Group with
//! [`spec`], so the sender cannot put anything else into its partners' manifests. It travels in the sender's group bundle,
//! beside the signed genesis hash, which ties the names in the terms to keys.

use std::collections::BTreeSet;

use alloy_primitives::keccak256;
use althing_crds::v1alpha1::{GroupSpec, OfferFounder, OfferTerms};
use althing_types::{B256, GroupId};
use jiff::{SignedDuration, Timestamp};
use serde_json::{Value, json};

use crate::manifest::NamespaceManifests;
use crate::name::{AgencyName, GroupName, NodeName};

/// The maximum number of offers that are kept of one agency. Those that it has signed last are preferred.
pub const OFFERS_MAX: usize = 8;
/// The maximum number of founders of an offered group.
pub const FOUNDERS_MAX: usize = 16;
/// The maximum number of sealers of an offered group.
pub const SEALERS_MAX: usize = 64;
/// How long after the time in its terms an offer is shown to the partners.
pub const LIFETIME: SignedDuration = SignedDuration::from_hours(7 * 24);
/// The domain separator of an offer's id, which keeps it distinct from the id of any proposal.
const ID_DOMAIN: &[u8] = b"althing/group-offer/v1";

/// Checks that `terms` are within the limits, and in their only permitted order.
///
/// # Errors
///
/// Fails with a message that quotes nothing of the terms, because another agency may have written them.
pub fn check(terms: &OfferTerms) -> Result<(), String> {
    let founders = &terms.founders;
    let sealers: Vec<_> = founders.iter().flat_map(|it| &it.sealers).collect();
    if !(2..=FOUNDERS_MAX).contains(&founders.len()) {
        return Err(format!("a private group has 2 to {FOUNDERS_MAX} founders"));
    }
    if sealers.len() > SEALERS_MAX || founders.iter().any(|it| it.sealers.is_empty()) {
        return Err(format!(
            "a private group has at least one sealer of each founder, and at most {SEALERS_MAX} in all"
        ));
    }
    if number(terms).is_none() {
        return Err("the number of a group is 1 to 32767".to_owned());
    }
    let are_names = GroupName::new(terms.group.as_str()).is_ok()
        && founders.iter().all(|it| AgencyName::new(it.agency.as_str()).is_ok())
        && sealers.iter().all(|it| NodeName::new(it.as_str()).is_ok());
    let is_sorted = founders.is_sorted_by(|one, next| one.agency < next.agency)
        && founders.iter().all(|it| it.sealers.is_sorted())
        && BTreeSet::from_iter(&sealers).len() == sealers.len();
    if !are_names || !is_sorted {
        return Err("the names in an offer must be valid, sorted and distinct".to_owned());
    }
    Ok(())
}

/// Returns the group's number, or `None` if it is out of range.
pub fn number(terms: &OfferTerms) -> Option<GroupId> {
    GroupId::try_from(u32::try_from(terms.group_id).ok()?).ok()
}

/// Returns the time at which partners stop showing an offer.
pub fn expiry(terms: &OfferTerms) -> Timestamp {
    terms.timestamp.0.checked_add(LIFETIME).unwrap_or(Timestamp::MAX)
}

/// Returns the id by which a person accepts an offer. It covers the terms, and through `genesis_hash` the chain id, the
/// sealers' keys and the agencies' accounts.
pub fn id(terms: &OfferTerms, genesis_hash: B256) -> B256 {
    // Serialising strings and numbers cannot fail.
    let terms = serde_json::to_vec(terms).unwrap_or_default();
    keccak256([ID_DOMAIN, genesis_hash.as_slice(), &terms].concat())
}

/// Returns the `spec` of the Group that `terms` describe, without `spec.local` and without the fields that have their
/// default values.
pub fn spec(consortium: &str, terms: &OfferTerms) -> Value {
    let founders = || terms.founders.iter();
    let sealers: Vec<_> = founders().flat_map(|it| &it.sealers).collect();
    let seats: Vec<_> = founders().map(|it| json!({"agency": it.agency, "weight": 1})).collect();
    let allowed: Vec<_> = founders().map(|it| format!("agency/{}", it.agency)).collect();
    json!({
        "consortium": consortium,
        "groupId": terms.group_id,
        "genesis": {
            "timestamp": terms.timestamp,
            "sealers": sealers,
            "committee": {"seats": seats, "threshold": 50},
            "permissions": {"read": allowed, "send": allowed, "deploy": allowed},
        },
    })
}

/// Returns [`spec`] in parsed form, or `None` if the time in `terms` cannot be written in a manifest.
pub fn parsed_spec(consortium: &str, terms: &OfferTerms) -> Option<GroupSpec> {
    serde_json::from_value(spec(consortium, terms)).ok()
}

/// Returns the terms from which the Group `name` is derived, or `None` if its genesis has anything that terms cannot
/// express.
pub fn terms_of(manifests: &NamespaceManifests, name: &GroupName) -> Option<OfferTerms> {
    let written = &manifests.groups.get(name)?.spec;
    let genesis = &written.genesis;
    let founder = |agency: &String| {
        let sealers = genesis.sealers.iter();
        let sealers = sealers.filter(|node| manifests.agency_name_of(node) == Some(agency.as_str()));
        OfferFounder {
            agency: agency.clone(),
            sealers: sealers.cloned().collect(),
        }
    };
    let seats = &genesis.committee.as_ref()?.seats;
    let terms = OfferTerms {
        group: name.to_string(),
        group_id: written.group_id,
        timestamp: genesis.timestamp.clone(),
        founders: seats.iter().map(|seat| founder(&seat.agency)).collect(),
    };
    check(&terms).ok()?;
    let mut derived = parsed_spec(&written.consortium, &terms)?.genesis;
    derived.hash.clone_from(&genesis.hash);
    (derived == *genesis).then_some(terms)
}
