//! Describes a group's tolerance by agency in English, for the command line.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::{AgencyPowers, AgencyTolerance, Power};

pub(super) const NOBODY: &str = "no agency alone can stop or fork the group, or decide or block a vote";

/// Describes what each agency can do to a group alone, in clauses that are separated by semicolons.
pub fn describe(tolerance: &AgencyTolerance) -> String {
    let powers = match tolerance.alone.as_slice() {
        [] => NOBODY.to_owned(),
        [AgencyPowers { agency: Some(only), .. }, ..] if tolerance.agencies == 1 && !tolerance.has_unknown_owners() => {
            format!("{only} is the only agency, and controls the group")
        }
        entries => describe_powers(entries),
    };
    [vec![powers], caveats(tolerance)].concat().join("; ")
}

/// Describes the given powers, such as "agency-a alone can stop the group".
pub fn describe_powers(entries: &[AgencyPowers]) -> String {
    clauses(entries, "can").join("; ")
}

/// Returns a clause about the unknown owners, if there are any, and one about a missing committee.
pub fn caveats(tolerance: &AgencyTolerance) -> Vec<String> {
    let unknown = tolerance.has_unknown_owners().then(|| {
        format!(
            "this is the worst case, because the owners of {} of the sealers and {} of the seats are not known here",
            tolerance.unknown_sealers, tolerance.unknown_seats
        )
    });
    let open = (!tolerance.has_committee).then(|| "there is no committee, so any account decides a vote".to_owned());
    unknown.into_iter().chain(open).collect()
}

/// Returns an explanation for a group of several agencies that are too few to tolerate the failure of each.
pub fn small_group_note(tolerance: &AgencyTolerance) -> Option<&'static str> {
    match tolerance.agencies {
        _ if !tolerance.unavoidable.contains(&Power::Stop) => None,
        2 => Some("Two agencies cannot tolerate each other's failure, however many nodes they run."),
        3 => Some("Three agencies are too few to tolerate the failure of each of them: that takes four."),
        _ => None,
    }
}

/// Collects the agencies that have the same powers, so that they can share a sentence.
pub fn by_powers(entries: &[AgencyPowers]) -> BTreeMap<&[Power], Vec<Option<&str>>> {
    let mut holders: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for entry in entries {
        holders
            .entry(entry.powers.as_slice())
            .or_default()
            .push(entry.agency.as_deref());
    }
    holders
}

/// Returns one clause for each set of powers in `entries`. `verb` stands between the agencies and their powers.
pub(super) fn clauses(entries: &[AgencyPowers], verb: &str) -> Vec<String> {
    let clauses = by_powers(entries).into_iter().map(|(powers, holders)| {
        let names: Vec<_> = holders.iter().map(|it| it.unwrap_or("an unknown party")).collect();
        let actions: Vec<_> = powers.iter().copied().map(action).collect();
        format!("{} alone {verb} {}", list(&names, "or"), list(&actions, "and"))
    });
    clauses.collect()
}

const fn action(power: Power) -> &'static str {
    match power {
        Power::Stop => "stop the group",
        Power::Fork => "fork the ledger",
        Power::MakeBlocks => "make blocks",
        Power::DecideVote => "decide a vote",
        Power::BlockVote => "block a vote",
    }
}

fn list(items: &[&str], conjunction: &str) -> String {
    match items {
        [others @ .., last] if !others.is_empty() => format!("{} {conjunction} {last}", others.join(", ")),
        _ => items.concat(),
    }
}
