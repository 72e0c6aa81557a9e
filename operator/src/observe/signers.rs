//! Derives the state of the signers of HSMs from their pods.

use std::collections::BTreeMap;

use althing_planner::name::SignerName;
use althing_planner::plan::Identity;
use althing_planner::plan::signer::ObservedSigner;

use super::{ObservationInput, stateless};
use crate::cache::{Item, Kind};
use crate::names::{self, label};

/// Returns the state of each declared signer.
pub(super) fn signers(input: &ObservationInput<'_>) -> BTreeMap<SignerName, ObservedSigner> {
    let declared = input.manifests.signers();
    declared.map(|(name, _)| (name.clone(), state(input, &name))).collect()
}

fn state(input: &ObservationInput<'_>, signer: &SignerName) -> ObservedSigner {
    let key = input.contents.keys.get(&Identity::Signer(signer.clone()));
    let key = key.and_then(|it| it.public()?.node_id());
    let running = names::signer_pods(signer).filter_map(|name| {
        let Item::Pod(pod) = &input.objects.get(&(Kind::Pod, name))?.item else {
            return None;
        };
        // A Node can have the name of the signer's StatefulSet.
        let is_signer = pod.selected_by.get(label::NAME)? == label::ALTHING_SIGNER;
        (is_signer && pod.is_running).then_some(pod)
    });
    let running: Vec<_> = running.collect();
    let has_outdated_pod = running.iter().any(|pod| pod.signer_key != key);
    let usable = running.iter().filter(|pod| !pod.is_terminating);
    // The choice stays the same while all pods are ready, so a repeated request to generate a key goes to the same pod.
    match usable
        .filter_map(|pod| Some((pod.signer_key == key, pod.is_ready, pod.address?)))
        .max()
    {
        Some((_, is_ready, address)) => ObservedSigner::Running {
            address,
            is_ready,
            has_outdated_pod,
        },
        None => ObservedSigner::Stopped(stateless::problem(input.objects, &names::signer(signer))),
    }
}
