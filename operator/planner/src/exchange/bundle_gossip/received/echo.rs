//! Reads the sequence numbers out of a local agency's own bundles that have come back from peers.

use althing_crds::v1alpha1::Attestation;

use crate::exchange::bundle_gossip::{BundleError, SignedBundle};
use crate::name::AgencyName;
use crate::plan::PublicKey;

/// A bundle that a local agency has signed, and that is not stored here. After a backup is restored, its sequence numbers
/// may be ahead of the local ones.
#[derive(Debug)]
pub(crate) struct Echo {
    pub(crate) agency: AgencyName,
    pub(crate) bundle: SignedBundle,
    /// The attestations inside the bundle, each with the `Kind/name` under which the agency stores it.
    pub(crate) attestations: Vec<(String, Attestation)>,
}

impl Echo {
    /// Verifies that the local agency's `key` has signed `bundle`, and collects its attestations.
    pub(super) fn open(bundle: &SignedBundle, key: &PublicKey) -> Result<Self, BundleError> {
        let (agency, attestations) = if bundle.group.is_some() {
            let contents = bundle.open_group(key)?;
            let genesis = contents
                .genesis
                .map(|it| (format!("Group/{}", it.group), it.attestation));
            let requests = contents
                .requests
                .map(|it| (format!("Wishes/{}", it.group), it.attestation));
            (contents.agency, genesis.into_iter().chain(requests).collect())
        } else {
            let contents = bundle.open(key)?;
            let own = contents.public_data.attestation;
            let own = own.map(|it| (format!("Agency/{}", contents.agency), it));
            let nodes = contents.nodes.into_iter();
            let nodes = nodes.filter_map(|(name, it)| Some((format!("Node/{name}"), it.attestation?)));
            (contents.agency, nodes.chain(own).collect())
        };
        Ok(Self {
            agency,
            bundle: bundle.clone(),
            attestations,
        })
    }
}
