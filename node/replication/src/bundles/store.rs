//! Verifies bundles, and stores the newest one for each agency key and group.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use alloy_primitives::B512;
use althing_crypto::Suite;
use althing_types::{AgencyKeyHash, B256, GroupId, NodeId};

use super::wire::{
    AGENCIES_MAX, AUDIENCE_MAX, BUNDLE_BYTES_MAX, Bundle, GROUP_BUNDLES_MAX, GROUP_BYTES_MAX, Listed, PUBLIC, Refusal,
};

/// Verifies agency certificates against the consortium root certificates that the node trusts.
pub trait Certifier {
    /// The reason why a certificate is not accepted.
    type Error: std::fmt::Display;

    fn suite(&self) -> &dyn Suite;
    /// Returns the public key of a PEM agency certificate that is currently valid, and the hash by which that key
    /// identifies the agency's nodes. Fails with the reason why the certificate is not accepted.
    fn agency_key(&self, certificate: &str) -> Result<(NodeId, AgencyKeyHash), Self::Error>;
}

/// A bundle whose form, certificate and signature are valid.
#[derive(Debug)]
pub(super) struct Verified {
    pub(super) listed: Listed,
    pub(super) bundle: Bundle,
    signer: AgencyKeyHash,
}

impl Verified {
    /// Checks a bundle's size, group, audience, certificate and signature.
    pub(super) fn new(bundle: Bundle, certifier: &impl Certifier) -> Result<Self, Refusal> {
        if bundle.bytes() > BUNDLE_BYTES_MAX {
            return Err(Refusal::Huge(bundle.bytes()));
        }
        let is_public = bundle.group == PUBLIC;
        if !is_public && GroupId::try_from(bundle.group).is_err() {
            return Err(Refusal::Group(bundle.group));
        }
        // The signature of a public bundle does not cover an audience, so anybody could add one.
        let lengths = if is_public { 0..=0 } else { 1..=AUDIENCE_MAX };
        if !lengths.contains(&bundle.audience.len()) || !bundle.audience.is_sorted_by(|one, next| one < next) {
            return Err(Refusal::Audience);
        }
        let (key, signer) = certifier
            .agency_key(&bundle.certificate)
            .map_err(|error| Refusal::Stranger(error.to_string()))?;
        let suite = certifier.suite();
        let hash = suite.hash_fn()(&bundle.signed());
        let verified = suite.verify_node(key.as_bytes(), &hash, bundle.signature.as_slice());
        verified.map_err(|_| Refusal::Forged)?;
        let listed = Listed {
            key: B512::new(*key.as_bytes()),
            group: bundle.group,
            sequence: bundle.sequence,
            digest: bundle.digest(),
        };
        Ok(Self { listed, bundle, signer })
    }

    /// Returns whether the nodes of `agency` may know of this bundle.
    pub(super) fn is_for(&self, agency: AgencyKeyHash) -> bool {
        self.bundle.group == PUBLIC
            || self.signer == agency
            || self.bundle.audience.binary_search(&B256::new(agency.0)).is_ok()
    }
}

#[derive(Debug)]
struct Held {
    verified: Verified,
    /// The number of bundles that were stored before this one, which orders bundles by arrival.
    arrival: u64,
}

/// The bundles that a node holds, by agency key and group number.
#[derive(Debug, Default)]
pub(super) struct Store {
    agencies: BTreeMap<B512, BTreeMap<u32, Held>>,
    arrivals: u64,
}

impl Store {
    /// Returns all bundles, ordered by agency key and then by group number.
    pub(super) fn iter(&self) -> impl Iterator<Item = &Verified> {
        let all = self.agencies.values().flat_map(BTreeMap::values);
        all.map(|held| &held.verified)
    }

    /// Returns all bundles in order of arrival.
    pub(super) fn by_arrival(&self) -> impl Iterator<Item = &Verified> {
        let mut all: Vec<_> = self.agencies.values().flat_map(BTreeMap::values).collect();
        all.sort_by_key(|held| held.arrival);
        all.into_iter().map(|held| &held.verified)
    }

    /// Stores a bundle if it is the newest for its key and group, and evicts that key's oldest group bundles if they no
    /// longer fit. Nothing changes if the bundle is refused.
    pub(super) fn insert(&mut self, verified: Verified) -> Result<(), Refusal> {
        let listed = verified.listed;
        if self.agencies.len() >= AGENCIES_MAX && !self.agencies.contains_key(&listed.key) {
            return Err(Refusal::Full);
        }
        let of_key = self.agencies.entry(listed.key).or_default();
        match of_key.get(&listed.group).map(|held| held.verified.listed) {
            Some(held) if held == listed => return Ok(()),
            Some(held) if held.version() > listed.version() => {
                let found = listed.sequence;
                let held = held.sequence;
                return Err(Refusal::Old { found, held });
            }
            _ => {}
        }
        let others = of_key.values().map(|held| &held.verified);
        let others = others.filter(|other| other.listed.group != listed.group);
        let evicted = surplus_groups(others.chain([&verified]));
        if evicted.contains(&listed.group) {
            return Err(Refusal::Crowded(listed.group));
        }
        of_key.retain(|group, _| !evicted.contains(group));
        let arrival = self.arrivals;
        self.arrivals += 1;
        of_key.insert(listed.group, Held { verified, arrival });
        Ok(())
    }
}

/// Returns the groups whose bundles exceed the limits for one agency key.
///
/// Bundles with higher sequence numbers are kept first, and then those with higher group numbers. The order does not
/// depend on arrival, so an evicted bundle that a peer sends again cannot evict the one that displaced it.
fn surplus_groups<'a>(bundles: impl Iterator<Item = &'a Verified>) -> Vec<u32> {
    let mut ranked: Vec<_> = bundles.map(|it| &it.bundle).filter(|it| it.group != PUBLIC).collect();
    ranked.sort_by_key(|bundle| Reverse((bundle.sequence, bundle.group)));
    let mut bytes = 0;
    let surplus = ranked.iter().enumerate().filter(|(rank, bundle)| {
        bytes += bundle.bytes();
        *rank >= GROUP_BUNDLES_MAX || bytes > GROUP_BYTES_MAX
    });
    surplus.map(|(_, bundle)| bundle.group).collect()
}
