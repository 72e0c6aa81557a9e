//! Shows how a quorum-recovery document changes a group's sealers, and checks that it takes no control from the agencies
//! that are asked to sign it. This module performs no I/O.

use althing_crds::v1alpha1::Power;
use althing_governance::{Governance, Role};
use althing_planner::governance::tolerance::ToleranceChange;
use althing_types::{NodeId, Recovery};

use crate::status::NamespaceStatus;

/// Returns lines that name the sealers which `document` keeps, adds and drops, and what each agency can then do alone.
pub(super) fn describe(status: &NamespaceStatus, state: &Governance, document: &Recovery) -> Vec<String> {
    let before = state.sealers();
    let after = &document.sealers;
    let (kept, added): (Vec<NodeId>, Vec<NodeId>) =
        after.as_slice().iter().copied().partition(|it| before.contains(it));
    let mut dropped = before.as_slice().to_vec();
    dropped.retain(|it| !after.contains(it));
    let mut lines = Vec::new();
    for (label, ids) in [("kept", kept), ("added", added), ("dropped", dropped)] {
        if !ids.is_empty() {
            lines.push(format!("sealers {label}: {}", names(status, &ids)));
        }
    }
    lines.push(ToleranceChange::of_recovery(state, &status.owners, after).to_string());
    lines
}

/// Lists the reasons why the agencies `signers` should not sign a `document` that another agency has created: it drops a
/// sealer of theirs that can vote, or it gives another agency a quorum although they have a usable sealer.
pub(super) fn objections(
    status: &NamespaceStatus,
    state: &Governance,
    document: &Recovery,
    signers: &[String],
) -> Vec<String> {
    let is_signer = |agency: &str| signers.iter().any(|it| it == agency);
    let mut dropped = Vec::new();
    let mut has_usable_sealer = false;
    for (node, member) in status.hosts(document.group) {
        let is_signers_node = node.agency.as_ref().is_some_and(|it| is_signer(it.as_str()));
        let Some(id) = node
            .node_id
            .filter(|it| is_signers_node && state.role(it) == Role::Sealer)
        else {
            continue;
        };
        // A sealer that has lost its vote log is usable, because a document can list its incarnation.
        has_usable_sealer |= member.can_vote() || member.incarnation.is_some();
        if member.can_vote() && !document.sealers.contains(&id) {
            dropped.push(id);
        }
    }
    let mut objections = Vec::new();
    if !dropped.is_empty() {
        objections.push(format!(
            "the document drops sealers of yours that can vote: {}. Ask for a document that keeps them; to give them up, add --force",
            names(status, &dropped)
        ));
    }
    for gain in ToleranceChange::of_recovery(state, &status.owners, &document.sealers).gained() {
        let agency = gain.agency.as_deref();
        if has_usable_sealer && gain.powers.contains(&Power::MakeBlocks) && !agency.is_some_and(is_signer) {
            objections.push(format!(
                "the document gives {} a quorum of the sealers, so that it can make blocks alone. Ask for a document with other \
                 sealers; to accept this, add --force",
                agency.unwrap_or("an unknown party")
            ));
        }
    }
    objections
}

fn names(status: &NamespaceStatus, ids: &[NodeId]) -> String {
    let mut names: Vec<_> = ids.iter().map(|id| status.node_with_agency(id)).collect();
    names.sort();
    names.join(", ")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use althing_planner::governance::tolerance::Owners;
    use althing_planner::name::NodeName;
    use althing_types::genesis::Genesis;
    use althing_types::{B256, SealerSet};

    use super::*;
    use crate::testing::status::{document, first_group, id, node, status_of};

    /// `a` and `b` belong to the signer, agency-a, and the others to agency-x.
    const SEALERS: [&str; 5] = ["a", "b", "x", "y", "z"];

    /// Returns a namespace in which `b` is stopped and `a` has this height, and the state of its group.
    fn scene(height: Option<u64>) -> (NamespaceStatus, Governance) {
        let mut status = status_of(vec![node("a", height, &SEALERS), node("b", None, &[])]);
        status.index.nodes = SEALERS.map(|it| (NodeName::new(it).unwrap(), id(it))).into();
        status.owners = Owners::new(&status.index.nodes, &BTreeMap::new(), |name| {
            Some(if name.as_str() < "c" { "agency-a" } else { "agency-x" })
        });
        let sealers = SealerSet::new(SEALERS.map(id).to_vec());
        let genesis = Genesis::with_defaults(7, first_group(), sealers).unwrap();
        (status, Governance::new(&genesis, B256::ZERO))
    }

    fn objections_to(height: Option<u64>, sealers: &[&str]) -> String {
        let (status, state) = scene(height);
        objections(&status, &state, &document(7, sealers), &["agency-a".to_owned()]).join("\n")
    }

    #[test]
    fn signer_objects_to_losing_a_voting_sealer_or_its_share_of_the_quorum() {
        assert_eq!(objections_to(Some(7), &["a", "x"]), "");
        assert_eq!(objections_to(Some(7), &["a"]), "");
        assert_eq!(objections_to(None, &["x"]), "");

        let dropped = objections_to(Some(7), &["b", "x"]);
        assert!(
            dropped.contains("can vote: a of agency-a.") && !dropped.contains("quorum"),
            "{dropped}"
        );
        let outvoted = objections_to(Some(7), &["a", "x", "y", "z"]);
        assert!(
            outvoted.starts_with("the document gives agency-x a quorum"),
            "{outvoted}"
        );
    }

    #[test]
    fn description_names_the_sealers_with_their_agencies() {
        let (status, state) = scene(Some(7));
        let lines = describe(&status, &state, &document(7, &["x"]));
        assert_eq!(lines[0], "sealers kept: x of agency-x");
        assert!(
            lines[1].starts_with("sealers dropped: a of agency-a, b of agency-a, y of"),
            "{lines:?}"
        );
        assert!(lines[2].contains("agency-x alone will be able to"), "{lines:?}");
    }
}
