//! Renders a page of governance events as a table with one row for each proposal, recovery or lease. This module performs no
//! I/O.

use althing_cli::status::GroupState;
use althing_governance::{ChangeRequest, ProposalId};
use althing_types::Address;
use maud::{Markup, html};

use super::events::{GovernanceEvent, Record};
use super::read::Excerpt;
use crate::context::Context;
use crate::ui::{self, Column, Table, Tone};
use crate::{change, t, words};

/// Builds the table. The row with the newest event comes first.
pub(super) fn table(cx: &Context, group: &GroupState, excerpt: &Excerpt) -> Table {
    let mut table = Table::new([
        Column::text(t!(cx, "Subject", "事项")),
        Column::text(t!(cx, "Events", "事件")),
    ]);
    let mut entries: Vec<Vec<&Record>> = vec![];
    for record in &excerpt.records {
        let id = record.event.id();
        match entries
            .iter_mut()
            .find(|entry| id.is_some() && entry[0].event.id() == id)
        {
            Some(entry) => entry.push(record),
            None => entries.push(vec![record]),
        }
    }
    for entry in entries {
        let newest = entry[0];
        let key = newest
            .event
            .id()
            .map_or_else(|| newest.position.to_string(), |id| id.to_string());
        let events = html! { ul.happenings { @for record in &entry { (happening(cx, group, record)) } } };
        table.row(key, [subject(cx, excerpt, &entry), events]);
    }
    table
}

/// Renders what the events of one `entry` are about.
fn subject(cx: &Context, excerpt: &Excerpt, entry: &[&Record]) -> Markup {
    let is_recovery = entry
        .iter()
        .any(|it| matches!(it.event, GovernanceEvent::Recovered(..)));
    let text = match (&entry[0].event, entry[0].event.id()) {
        (GovernanceEvent::LeaseGranted(node, _) | GovernanceEvent::LeaseEnded(node), _) => {
            t!(cx, "The restart of {it}", "重启 {it}", it = cx.status.node_label(node))
        }
        (_, Some(id)) if !is_recovery => return proposal(cx, excerpt, id),
        _ => t!(cx, "The recovery of the group", "群组恢复"),
    };
    html! { (text) }
}

/// Renders the changes of a proposal, and its title.
///
/// A title can only be checked against the state in which the proposal is open. At any other time it is quoted as a claim.
fn proposal(cx: &Context, excerpt: &Excerpt, id: ProposalId) -> Markup {
    let proposal = excerpt.proposals.get(&id);
    let mut approvals = cx.status.approvals.iter();
    let checked = approvals.find(|it| it.id == id && it.title.is_some() && it.proposal.is_some());
    let claimed = proposal
        .map(|it| it.title())
        .filter(|it| !it.is_empty() && checked.is_none());
    html! {
        div.stack.tight {
            @if let Some(approval) = checked { strong { (change::heading(cx, approval)) } }
            ul.changes {
                @for request in proposal.iter().flat_map(|it| it.requests()) {
                    li {
                        (change::title(cx, request))
                        @if let ChangeRequest::Permission(_, entries) = request { br; code.muted { (cx.status.index.names().grantees(entries)) } }
                    }
                }
            }
            @if let Some(title) = claimed {
                p.muted.small.wrap { (t!(cx, "Its proposer's title, not checked: ", "提案人所写的标题（未经核对）：")) (ui::foreign(title)) }
            }
            p.muted.small { (t!(cx, "Proposal ", "提案 ")) (ui::hash(cx, &id.to_string(), None, None)) }
        }
    }
}

/// Renders one event, with its time and the links to its block and its transaction.
fn happening(cx: &Context, group: &GroupState, record: &Record) -> Markup {
    let (tone, kind, detail) = describe(cx, group, &record.event);
    let height = record.position.height;
    let hash = record.transaction.to_string();
    html! {
        li.row data-key=(record.position) {
            (ui::badge(tone, kind))
            @if !detail.0.is_empty() { span { (detail) } }
            @if let Some(time) = record.time { span.muted.small { (ui::time(cx, time)) } }
            a.small href={ "/groups/" (group.id) "/block/" (height) } { (t!(cx, "block {it}", "区块 {it}", it = words::number(height))) }
            span.small { (ui::hash(cx, &hash, None, Some(&format!("/groups/{}/tx/{hash}", group.id)))) }
        }
    }
}

fn describe(cx: &Context, group: &GroupState, event: &GovernanceEvent) -> (Tone, String, Markup) {
    let agency = |account: &Address| {
        let href = format!("/groups/{}/address/{account}", group.id);
        html! { a href=(href) title=(account) { (ui::name(change::account(cx, account))) } }
    };
    match event {
        GovernanceEvent::Proposed(..) => (Tone::Neutral, t!(cx, "Opened", "发起"), html! {}),
        GovernanceEvent::Voted(account, _) => (Tone::Info, t!(cx, "Vote", "投票"), agency(account)),
        GovernanceEvent::Withdrawn(account, _) => (Tone::Neutral, t!(cx, "Taken back", "撤回"), agency(account)),
        GovernanceEvent::Passed(_) => (Tone::Good, t!(cx, "Passed", "通过"), html! {}),
        GovernanceEvent::Stepped { node, from, to, .. } => {
            let [from, to] = [from, to].map(|it| change::role(cx, *it).to_lowercase());
            let node = cx.status.node_label(node);
            let text = t!(cx, "{node} went from {from} to {to}", "{node} 由{from}变为{to}");
            (Tone::Good, t!(cx, "Carried out", "已执行"), html! { (text) })
        }
        GovernanceEvent::Lapsed(_, reason) => {
            let (kind, why) = lapse(cx, reason);
            (Tone::Warning, kind, html! { span title=(reason) { (why) } })
        }
        GovernanceEvent::Recovered(_, height) => {
            let text = t!(
                cx,
                "The committee named new sealers after block {height}",
                "委员会在区块 {height} 之后指定了新的共识节点"
            );
            (Tone::Bad, t!(cx, "Recovery", "恢复"), html! { (text) })
        }
        GovernanceEvent::LeaseGranted(_, until) => {
            let until = html! { @if let Some(it) = until { (t!(cx, " until ", "，截至 ")) (ui::time(cx, *it)) } };
            (
                Tone::Neutral,
                t!(cx, "Lease", "租约"),
                html! { (t!(cx, "It may be restarted", "允许重启")) (until) },
            )
        }
        GovernanceEvent::LeaseEnded(_) => (
            Tone::Neutral,
            t!(cx, "Lease", "租约"),
            html! { (t!(cx, "It has ended", "已结束")) },
        ),
    }
}

/// Returns the label and the explanation for the `reason` of an event `Lapsed`.
fn lapse(cx: &Context, reason: &str) -> (String, String) {
    let void = t!(cx, "Void", "作废");
    let aside = t!(cx, "Set aside", "搁置");
    match reason {
        "Outdated" => (
            void,
            t!(
                cx,
                "Another proposal changed one of its subjects.",
                "其他提案已变更其涉及的对象。"
            ),
        ),
        "CommitteeChanged" => (
            void,
            t!(
                cx,
                "The committee changed while it was open.",
                "表决期间委员会发生了变更。"
            ),
        ),
        "Expired" => (
            aside,
            t!(cx, "It could not be carried out within seven days.", "七天内未能执行。"),
        ),
        "Superseded" => (aside, t!(cx, "A later change replaced it.", "已被之后的变更取代。")),
        "Recovered" => (aside, t!(cx, "The group was recovered since.", "此后群组经历了恢复。")),
        _ => (
            aside,
            t!(
                cx,
                "A change could not proceed for ten minutes. It can be resumed.",
                "受阻超过十分钟，之后可以继续执行。"
            ),
        ),
    }
}

#[cfg(test)]
mod tests {
    use althing_governance::Proposal;
    use althing_types::B256;

    use super::*;
    use crate::ledger::chain::Position;
    use crate::network::tests::consortium;

    #[test]
    fn proposal_has_one_row_and_its_title_is_only_quoted() {
        let [first, second] = [1, 2].map(B256::repeat_byte);
        let proposal = Proposal::parse("expel <b>", "1 threshold 10; 1 configuration tx_count_limit 9").unwrap();
        let events = [
            GovernanceEvent::Lapsed(first, "CommitteeChanged".into()),
            GovernanceEvent::Passed(second),
            GovernanceEvent::Withdrawn(Address::ZERO, first),
            GovernanceEvent::Proposed(first, proposal.clone()),
        ];
        let record = |(event, index)| Record {
            position: Position { height: 9, index },
            time: None,
            transaction: B256::ZERO,
            event,
        };
        let excerpt = Excerpt {
            records: events.into_iter().zip((0..4).rev()).map(record).collect(),
            proposals: [(first, proposal)].into(),
            ..Excerpt::default()
        };
        let cx = Context::of(consortium(3), "/history");
        let html = html! { (table(&cx, &cx.status.groups[0], &excerpt)) }.0;
        let rows: Vec<_> = html.split("<tr data-key").skip(1).collect();
        assert_eq!(rows.len(), 2, "{html}");
        let title = r#"not checked: <samp lang="en">expel &lt;b&gt;</samp>"#;
        for text in [
            title,
            "more than 10 %",
            "tx_count_limit is set to 9",
            "Void",
            "Taken back",
            "Opened",
        ] {
            assert!(rows[0].contains(text), "{text}: {html}");
        }
    }
}
