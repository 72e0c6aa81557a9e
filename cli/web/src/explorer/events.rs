//! The lists of events: those of a whole group with a filter, and those of one contract.

use althing_types::Address;
use maud::{Markup, html};

use super::export::{self, Export, Source};
use super::filter::{self, Filter};
use super::housekeeping;
use super::known::Memory;
use super::view::{ROWS, Tab, View, fitting, moment};
use crate::context::Context;
use crate::ledger::chain::Chain;
use crate::ledger::logs::{Entry, Found, LogFilter, Scan};
use crate::page::Answer;
use crate::t;
use crate::ui::{self, Tone};
use crate::words::number;

/// The maximum size in bytes of the HTML for one page's list of events.
const LIST_BYTES: usize = 80_000;
/// The number of further events that a page reads if housekeeping has taken the place of its rows.
const REFILL_EVENTS: usize = 500;

/// Handles `/groups/ID/events`: the group's events that pass the URL's filter, as a page or as an export.
pub(super) async fn page(cx: &Context, chain: Chain<'_>, memory: &Memory) -> anyhow::Result<Answer> {
    let refuse = |mistake| Ok(filter::refusal(cx, chain, Tab::Events, &mistake));
    let (filter, export) = match Filter::of(cx).and_then(|filter| Ok((filter, Export::of(cx)?))) {
        Ok(both) => both,
        Err(mistake) => return refuse(mistake),
    };
    let named = memory
        .identify_contracts(chain, Vec::from_iter(filter.contract))
        .await?;
    let logs = match filter.of_logs(cx, &named) {
        Ok(logs) => logs,
        Err(mistake) => return refuse(mistake),
    };
    let blocks = filter.blocks(chain).await?;
    let scan = Scan::new(logs.clone(), blocks.clone(), cx.address.query.parsed("before"));
    if let Some(export) = export {
        return Ok(export.begin(cx, chain, memory, Source::Events(scan)));
    }
    let mut found = scan.search(chain, ROWS as usize).await?;
    let is_housekeeping = |entry: &Entry| housekeeping::is_event(&entry.log);
    let has_hidden = !housekeeping::is_shown(cx) && !filter.names_events() && found.entries.iter().any(is_housekeeping);
    if has_hidden {
        found.entries.retain(|it| !is_housekeeping(it));
        if found.entries.len() < ROWS as usize && found.remaining.is_some() {
            let more = Scan::new(logs, blocks, found.remaining)
                .search(chain, REFILL_EVENTS)
                .await?;
            found
                .entries
                .extend(more.entries.into_iter().filter(|it| !is_housekeeping(it)));
            found.remaining = more.remaining;
            found.oversized = found.oversized.or(more.oversized);
            found.pruned = more.pruned;
        }
    }
    let contracts = found.entries.iter().take(ROWS as usize).map(|it| it.log.address);
    let contracts: Vec<_> = contracts.collect();
    let known = memory.identify_with_tokens(chain, contracts.clone(), contracts).await?;
    let view = View {
        cx,
        group: chain.group,
        known: &known,
    };
    let body =
        html! { (filter::form(view, Tab::Events)) (list(view, &found, true)) (housekeeping::note(cx, has_hidden)) };
    let page = view.tab(
        Tab::Events,
        ui::card_with("events", title(view), export::links(cx), body),
    );
    // A search by time takes dozens of requests.
    Ok(if filter == Filter::default() {
        page
    } else {
        page.still()
    }
    .into())
}

/// Renders the events of one contract, for its page.
pub(super) async fn card(view: View<'_>, chain: Chain<'_>, contract: Address, head: u64) -> anyhow::Result<Markup> {
    let filter = LogFilter {
        contract: Some(contract),
        ..LogFilter::default()
    };
    let scan = Scan::new(filter, chain.blocks_up_to(head), view.cx.address.query.parsed("before"));
    let found = scan.search(chain, ROWS as usize).await?;
    let more = view.filter_link(format_args!("events?contract={contract:#x}"));
    Ok(ui::card_with("events", title(view), more, list(view, &found, false)))
}

fn title(view: View<'_>) -> String {
    t!(view, "Events, newest first", "事件（由新到旧）")
}

fn list(view: View<'_>, found: &Found, names_contracts: bool) -> Markup {
    let item = |entry: &Entry| {
        let aside = html! {
            @if names_contracts { (view.account(entry.log.address)) }
            (ui::time(view.cx, moment(entry.block_timestamp.saturating_mul(1_000))))
            span { (t!(view, "Block", "区块")) " " (view.block(entry.block_number)) }
            (view.transaction(entry.transaction_hash))
        };
        view.event(&entry.log, &aside)
    };
    let items = fitting(found.entries.iter().take(ROWS as usize).map(item), LIST_BYTES);
    let next = match found.entries.get(..items.len()).and_then(<[_]>::last) {
        Some(last) if items.len() < found.entries.len() => Some(last.position()),
        _ => found.remaining,
    };
    html! {
        @if !items.is_empty() {
            ul.list { @for item in &items { (item) } }
        } @else if let Some(next) = next {
            (ui::empty(t!(view, "No events back to block {n}", "直到区块 {n} 都没有事件", n = number(next.height)), html! {}))
        } @else {
            (ui::empty(t!(view, "No events", "没有事件"), html! {}))
        }
        (omissions(view, found))
        (view.older(next))
    }
}

/// Renders the notices about blocks that a search could not read.
pub(super) fn omissions(view: View<'_>, found: &Found) -> Markup {
    html! {
        @if let Some(height) = found.oversized {
            (ui::callout(Tone::Warning, t!(view, "The events of a transaction are left out", "某笔交易的事件未列出"), html! {
                p { (t!(view, "Its receipt exceeds the node's limit on responses. It is in block ", "其回执超出节点的响应大小上限。所在区块：")) (view.block(height)) }
            }))
        }
        @if let Some(height) = found.pruned {
            p { (t!(view, "No reachable node has the events up to block {n}.", "可访问的节点都没有区块 {n} 及之前的事件。", n = number(height))) }
        }
    }
}
