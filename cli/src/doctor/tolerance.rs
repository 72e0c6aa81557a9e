//! The check that no single agency has more power over a group than is unavoidable or accepted.

use althing_crds::v1alpha1::{AgencyPowers, Power};
use althing_planner::governance::tolerance::{caveats, describe_powers, unaccepted};
use althing_planner::health::status::{ObjectRef, Reason};

use super::finding::Finding;
use super::location::Subject;
use crate::status::{GroupState, NamespaceStatus};

/// Warns about each group of this namespace's nodes in which an agency has a power that the manifest does not accept.
pub(super) fn examine(status: &NamespaceStatus) -> impl Iterator<Item = Finding> {
    let hosted = status.groups.iter().filter(|it| status.hosts(it.id).next().is_some());
    hosted.filter_map(finding)
}

/// Returns whether `finding` only says that a group tolerates no fault, which its `spec.local.pauseForRestarts` accepts.
pub(super) fn is_chosen(status: &NamespaceStatus, finding: &Finding) -> bool {
    let name = match &finding.location.subject {
        Subject::Group(id) => status.group(*id).and_then(|it| it.name.as_ref()),
        Subject::Object(ObjectRef::Group(name)) => Some(name),
        _ => None,
    };
    let local = || status.manifests.as_ref()?.groups.get(name?)?.spec.local.as_ref();
    finding.reason == Reason::NoFaultTolerated && local().is_some_and(|it| it.pause_for_restarts)
}

fn finding(group: &GroupState) -> Option<Finding> {
    let alone = group.unaccepted_powers.clone();
    if alone.is_empty() {
        return None;
    }
    let tolerance = group.tolerance.as_ref()?;
    let has = |power| alone.iter().any(|it| it.powers.contains(&power));
    let mut why = vec![];
    let mut advice = vec![];
    if tolerance.has_unknown_owners() {
        advice
            .push("import the bundles of the agencies that have no manifest here, or vote their sealers and seats out");
    }
    if has(Power::Stop) || has(Power::MakeBlocks) {
        why.push(format!(
            "a block needs {} of the {} sealers, and too many of them belong to one agency",
            group.quorum,
            group.sealers.len()
        ));
        advice.push("give each agency the same number of sealers in spec.agreed.members");
    } else if has(Power::Fork) {
        why.push("one agency has more sealers than the consensus protocol tolerates as malicious".to_owned());
        advice.push(
            "agencies that do not trust each other need PBFT or Aura, and fewer than a third of the sealers each",
        );
    }
    if tolerance.has_committee && (has(Power::DecideVote) || has(Power::BlockVote)) {
        why.push("the other seats cannot outvote one agency".to_owned());
        advice.push("give each agency a seat of the same weight in spec.agreed.committee, with a threshold of 50");
    }
    if !tolerance.has_committee {
        advice.push("only a new group can have a committee (spec.genesis.committee)");
    }
    why.extend(caveats(tolerance));
    // The value replaces the whole list, so it repeats the powers that are accepted already.
    let entries: Vec<_> = unaccepted(tolerance, &[]).iter().map(yaml).collect();
    let advice = format!(
        "{}\nTo accept it instead, set spec.local.acceptedPowers of the Group to [{}] (docs/concepts/trust.md)",
        advice.join("\n"),
        entries.join(", ")
    );
    Some(
        Finding::new(
            Subject::Group(group.id),
            Reason::PowerConcentrated,
            format!("{}: {}", describe_powers(&alone), why.join("; ")),
        )
        .advising(advice),
    )
}

/// Formats an entry of `spec.local.acceptedPowers` in YAML's flow style.
fn yaml(entry: &AgencyPowers) -> String {
    let agency = entry.agency.as_ref().map(|name| format!("agency: {name}, "));
    format!("{{{}powers: {:?}}}", agency.unwrap_or_default(), entry.powers)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use althing_governance::{BlockTime, Governance};
    use althing_planner::governance::ChainView;
    use althing_planner::name::{AgencyName, GroupName};
    use althing_types::genesis::Seat;
    use althing_types::{Address, B256, Genesis, SealerSet};

    use super::*;
    use crate::status::{Observation, render};
    use crate::terminal::paint::Painter;
    use crate::testing::manifests;
    use crate::testing::status::{first_group, id, node, observation};

    /// A group in which agency-a runs three sealers and agency-b one. Each has a seat.
    fn three_and_one() -> Observation {
        let names = ["a-0", "a-1", "a-2", "b-0"];
        let mut seen = observation(names.map(|it| node(it, Some(7), &names)).to_vec());
        seen.nodes.get_mut("b-0").unwrap().agency = AgencyName::new("agency-b").ok();
        let mut genesis = Genesis::with_defaults(1, first_group(), SealerSet::new(names.map(id).to_vec())).unwrap();
        for (byte, agency) in [(1, "agency-a"), (2, "agency-b")] {
            let account = Address::repeat_byte(byte);
            genesis.committee.seats.push(Seat { account, weight: 1 });
            seen.index.accounts.insert(AgencyName::new(agency).unwrap(), account);
        }
        genesis.committee.threshold = 50;
        let chain = ChainView {
            hash: B256::ZERO,
            now: BlockTime { height: 7, unix_ms: 0 },
            governance: Governance::new(&genesis, B256::ZERO),
        };
        seen.chains.insert(first_group(), chain);
        seen
    }

    fn warning(seen: &Observation) -> Option<Finding> {
        examine(&NamespaceStatus::of(seen)).next()
    }

    #[test]
    fn warning_ends_with_the_advised_value_and_returns_with_an_unknown_owner() {
        let mut seen = three_and_one();
        let found = warning(&seen).unwrap();
        assert!(found.why.starts_with("agency-a alone can make blocks: "), "{found}");

        let value = &found.advice[found.advice.find('[').unwrap()..=found.advice.rfind(']').unwrap()];
        let mut manifests = manifests();
        let local = manifests
            .groups
            .get_mut("group-1")
            .unwrap()
            .spec
            .local
            .get_or_insert_default();
        local.accepted_powers = serde_yaml::from_str(value).unwrap();
        seen.manifests = Some(Arc::new(manifests));
        assert_eq!(warning(&seen), None);
        let text = render::tables(&[NamespaceStatus::of(&seen)], false, Painter::OFF);
        assert!(
            text.contains("group 1: agency-a alone can stop the group, fork the ledger, make blocks"),
            "{text}"
        );

        seen.index.accounts.remove("agency-b");
        let found = warning(&seen).unwrap();
        assert!(
            found.why.contains("decide a vote") && found.why.contains("1 of the seats"),
            "{found}"
        );
    }

    #[test]
    fn vote_shows_the_powers_that_are_gained_lost_and_kept() {
        let shown = |agreed: &str| {
            let mut seen = three_and_one();
            let group = GroupName::new("group-1").unwrap();
            seen.index.agreed.insert(group, serde_yaml::from_str(agreed).unwrap());
            NamespaceStatus::of(&seen)
                .approvals
                .remove(0)
                .tolerance
                .map(|it| it.to_string())
        };
        assert_eq!(
            shown("members: [{node: a-2, role: Observer, change: 1}]").unwrap(),
            "agency-b alone will be able to stop the group and fork the ledger; \
             agency-a alone will no longer be able to make blocks; \
             agency-a alone can still stop the group, fork the ledger and block a vote; \
             agency-b alone can still block a vote"
        );
        let seat = shown("committee: [{agency: agency-b, weight: 2, change: 1}]").unwrap();
        assert!(
            seat.starts_with("agency-b alone will be able to decide a vote;"),
            "{seat}"
        );
        assert_eq!(
            shown("systemConfig: [{key: tx_count_limit, value: '9', change: 1}]"),
            None
        );
    }
}
