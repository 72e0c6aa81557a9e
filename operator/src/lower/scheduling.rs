//! Combines the affinity in a `spec.template` with the operator's own placement of pods.

use althing_crds::v1alpha1::Template;
use k8s_openapi::api::core::v1::{Affinity, NodeSelector};
use serde::Deserialize;

/// Returns the template's affinity. The planner has validated it.
fn declared(template: &Template) -> Option<Affinity> {
    Affinity::deserialize(template.affinity.as_ref()?).ok()
}

/// Returns the affinity of the pods that are not nodes: only the template's choice of machines. Its rules about other pods
/// are written for nodes, and could leave no machine for a backup pod or a signer.
pub(super) fn machine_affinity(template: &Template) -> Option<Affinity> {
    Some(Affinity {
        node_affinity: Some(declared(template)?.node_affinity?),
        ..Affinity::default()
    })
}

/// Returns the affinity of a node's pod: the template's rules, and those in `apart`, which keep sealers apart. The pod must
/// meet the requirements of both, and the weights of their preferences add up.
pub(super) fn affinity(template: &Template, apart: Option<Affinity>) -> Option<Affinity> {
    let Some(mut affinity) = declared(template) else {
        return apart;
    };
    let apart = apart.unwrap_or_default();
    if let Some(own) = apart.pod_anti_affinity {
        let rules = affinity.pod_anti_affinity.get_or_insert_default();
        append(
            &mut rules.preferred_during_scheduling_ignored_during_execution,
            own.preferred_during_scheduling_ignored_during_execution,
        );
        append(
            &mut rules.required_during_scheduling_ignored_during_execution,
            own.required_during_scheduling_ignored_during_execution,
        );
    }
    let machines = apart.node_affinity.unwrap_or_default();
    if let Some(own) = machines.required_during_scheduling_ignored_during_execution {
        let machines = affinity.node_affinity.get_or_insert_default();
        let required = &mut machines.required_during_scheduling_ignored_during_execution;
        *required = Some(match required.take() {
            Some(declared) => intersection(&declared, &own),
            None => own,
        });
    }
    Some(affinity)
}

/// Returns a selector for the machines that both selectors accept. The terms of a selector are alternatives, so appending
/// one list to the other would widen the choice.
fn intersection(one: &NodeSelector, other: &NodeSelector) -> NodeSelector {
    let mut terms = vec![];
    for first in &one.node_selector_terms {
        for second in &other.node_selector_terms {
            let mut term = first.clone();
            append(&mut term.match_expressions, second.match_expressions.clone());
            append(&mut term.match_fields, second.match_fields.clone());
            terms.push(term);
        }
    }
    NodeSelector {
        node_selector_terms: terms,
    }
}

fn append<T>(list: &mut Option<Vec<T>>, more: Option<Vec<T>>) {
    if let Some(more) = more {
        list.get_or_insert_default().extend(more);
    }
}
