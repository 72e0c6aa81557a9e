//! Describes what single agencies can do to a group, and how a vote changes that, in the language of the page.

use althing_cli::status::GroupState;
use althing_crds::v1alpha1::{AgencyPowers, AgencyTolerance, Power};
use althing_planner::governance::tolerance::{ToleranceChange, by_powers, small_group_note};
use maud::{Markup, html};

use crate::context::Context;
use crate::t;
use crate::ui::{self, Tone};

/// Sentences for a page, each with its severity.
type Sentences = Vec<(Tone, String)>;

/// Renders the list of what single agencies can do to `group`.
pub(crate) fn list(cx: &Context, group: &GroupState) -> Markup {
    let sentences = match &group.tolerance {
        Some(tolerance) => describe(cx, tolerance, &group.unaccepted_powers),
        None => vec![(
            Tone::Unknown,
            t!(
                cx,
                "No node reports the state of this group.",
                "没有节点提供该群组的状态。"
            ),
        )],
    };
    html! {
        ul.consequences {
            @for (tone, text) in sentences { li { (ui::icon(tone)) span { (text) } } }
        }
    }
}

/// Describes a group's tolerance. A sentence about an agency that has `unaccepted` powers is a warning.
pub(crate) fn describe(cx: &Context, tolerance: &AgencyTolerance, unaccepted: &[AgencyPowers]) -> Sentences {
    let mut sentences = vec![];
    for (powers, holders) in by_powers(&tolerance.alone) {
        let is_unaccepted = unaccepted.iter().any(|it| holders.contains(&it.agency.as_deref()));
        let tone = if is_unaccepted { Tone::Warning } else { Tone::Info };
        let who = subject(cx, &holders);
        let what = actions(cx, powers);
        sentences.push((tone, t!(cx, "On its own, {who} can {what}.", "{who} 可以独自{what}。")));
    }
    sentences.extend(remarks(cx, tolerance));
    if let Some(note) = small_group_note(tolerance) {
        let chinese = "机构数量太少：无论运行多少节点，都无法做到容忍任意一家机构的故障。";
        sentences.push((Tone::Info, t!(cx, "{note}", "{chinese}")));
    }
    sentences
}

/// Describes the powers that agencies gain, lose and keep by a vote. It is dangerous to let one agency make blocks or
/// decide votes alone.
pub(crate) fn describe_change(cx: &Context, change: &ToleranceChange) -> Sentences {
    let mut sentences = vec![];
    for (powers, holders) in by_powers(&change.gained()) {
        let takes_control = powers.contains(&Power::MakeBlocks) || powers.contains(&Power::DecideVote);
        let tone = if takes_control { Tone::Bad } else { Tone::Warning };
        let who = subject(cx, &holders);
        let what = actions(cx, powers);
        sentences.push((
            tone,
            t!(
                cx,
                "On its own, {who} will be able to {what}.",
                "此后 {who} 可以独自{what}。"
            ),
        ));
    }
    for (powers, holders) in by_powers(&change.meanwhile) {
        let who = subject(cx, &holders);
        let what = actions(cx, powers);
        let text = t!(
            cx,
            "While the sealers change one at a time, {who} can {what} on its own.",
            "在逐个变更共识节点期间，{who} 可以独自{what}。"
        );
        sentences.push((Tone::Warning, text));
    }
    for name in &change.paused_bridges {
        sentences.push((
            Tone::Bad,
            t!(cx, "The bridge {name} will pause.", "跨链桥 {name} 将暂停。"),
        ));
    }
    let mut lost = change.lost();
    // The loss of a veto has a sentence of its own, because it is a risk for the agency that loses it.
    let outvoted = lost.iter().filter(|it| it.powers.contains(&Power::BlockVote));
    let outvoted: Vec<_> = outvoted.map(|it| name(cx, it.agency.as_deref())).collect();
    if !outvoted.is_empty() {
        let who = cx.language.list(&outvoted);
        let text = t!(
            cx,
            "{who} can be outvoted, which is not possible now.",
            "{who} 将失去现有的否决权。"
        );
        sentences.push((Tone::Warning, text));
    }
    for entry in &mut lost {
        entry.powers.retain(|it| *it != Power::BlockVote);
    }
    lost.retain(|it| !it.powers.is_empty());
    for (powers, holders) in by_powers(&lost) {
        let who = subject(cx, &holders);
        let what = actions(cx, powers);
        let text = t!(
            cx,
            "On its own, {who} will no longer be able to {what}.",
            "此后 {who} 不能再独自{what}。"
        );
        sentences.push((Tone::Info, text));
    }
    for (powers, holders) in by_powers(&change.kept()) {
        let who = subject(cx, &holders);
        let what = actions(cx, powers);
        sentences.push((
            Tone::Info,
            t!(cx, "On its own, {who} can still {what}.", "{who} 仍可独自{what}。"),
        ));
    }
    sentences.extend(remarks(cx, &change.then));
    sentences
}

/// Returns the sentences about the group as a whole: that no agency has a power, that owners are unknown, or that there
/// is no committee.
fn remarks(cx: &Context, tolerance: &AgencyTolerance) -> Sentences {
    let mut sentences = vec![];
    if tolerance.alone.is_empty() {
        let tone = if tolerance.has_unknown_owners() {
            Tone::Info
        } else {
            Tone::Good
        };
        let text = t!(
            cx,
            "No agency alone can stop or fork the group, or decide or block a vote.",
            "任何机构都不能独自使群组停止或分叉，也不能独自决定或否决变更。"
        );
        sentences.push((tone, text));
    }
    if tolerance.has_unknown_owners() {
        let sealers = tolerance.unknown_sealers;
        let seats = tolerance.unknown_seats;
        let text = t!(
            cx,
            "This is the worst case, because the owners of {sealers} of the sealers and {seats} of the seats are not known here.",
            "以上按最坏情况计算：有 {sealers} 个共识节点和 {seats} 个席位的所属机构未知。"
        );
        sentences.push((Tone::Warning, text));
    }
    if !tolerance.has_committee {
        let text = t!(
            cx,
            "No committee: one vote of any account decides.",
            "没有委员会：任何账户的一票即可决定。"
        );
        sentences.push((Tone::Info, text));
    }
    sentences
}

fn name(cx: &Context, agency: Option<&str>) -> String {
    agency.map_or_else(|| t!(cx, "an unknown party", "未知方"), str::to_owned)
}

/// Returns the subject of a sentence that holds for each of the `holders`.
fn subject(cx: &Context, holders: &[Option<&str>]) -> String {
    let names: Vec<_> = holders.iter().map(|it| name(cx, *it)).collect();
    let names = cx.language.list(&names);
    if holders.len() == 1 {
        names
    } else {
        t!(cx, "each of {names}", "{names}（任一方）")
    }
}

fn actions(cx: &Context, powers: &[Power]) -> String {
    let action = |power: &Power| match power {
        Power::Stop => t!(cx, "stop the group", "使群组停止出块"),
        Power::Fork => t!(cx, "fork the ledger", "使账本分叉"),
        Power::MakeBlocks => t!(cx, "make blocks", "出块"),
        Power::DecideVote => t!(cx, "decide a vote", "决定变更"),
        Power::BlockVote => t!(cx, "block a vote", "否决变更"),
    };
    cx.language.list(&powers.iter().map(action).collect::<Vec<_>>())
}
