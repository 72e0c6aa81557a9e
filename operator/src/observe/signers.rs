//! Derives the state of the signers of HSMs from their pods.

use std::collections::BTreeMap;

use althing_planner::name::SignerName;
use althing_planner::plan::signer::ObservedSigner;

use super::{ObservationInput, stateless};
use crate::cache::{Item, Kind, NamespaceObjects};
use crate::names::{self, label};

/// Returns the state of each declared signer.
pub(super) fn signers(input: &ObservationInput<'_>) -> BTreeMap<SignerName, ObservedSigner> {
    let declared = input.manifests.signers();
    declared
        .map(|(name, _)| (name.clone(), state(input.objects, &name)))
        .collect()
}

fn state(objects: &NamespaceObjects, signer: &SignerName) -> ObservedSigner {
    let running = names::signer_pods(signer).filter_map(|name| {
        let Item::Pod(pod) = &objects.get(&(Kind::Pod, name))?.item else {
            return None;
        };
        // A Node can have the name of the signer's StatefulSet.
        let is_signer = pod.selected_by.get(label::NAME)? == label::ALTHING_SIGNER;
        (is_signer && pod.is_running && !pod.is_terminating).then_some((pod.is_ready, pod.address?))
    });
    // The choice stays the same while all pods are ready, so a repeated request to generate a key goes to the same pod.
    match running.max() {
        Some((is_ready, address)) => ObservedSigner::Running { address, is_ready },
        None => ObservedSigner::Stopped(stateless::problem(objects, &names::signer(signer))),
    }
}
