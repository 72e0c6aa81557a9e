//! The Overview page's card of recent transactions, which merges those of several groups.

use std::cmp::Reverse;
use std::time::Duration;

use futures::future::join_all;
use maud::{Markup, html};
use tokio::time::timeout;

use super::housekeeping::Filtered;
use super::known::{Known, Memory};
use super::view::{View, moment, recipients};
use crate::backend::Backend;
use crate::context::Context;
use crate::ledger::chain::{Chain, Listing, Summary};
use crate::ledger::listing::ListFilter;
use crate::states::group_name;
use crate::t;
use crate::ui;

/// The number of transactions on the card.
const ROWS: usize = 6;
/// The maximum number of groups that are asked.
const GROUPS_MAX: usize = 4;
/// How long the card waits for a group. The Overview page must appear even if a node hangs, because it reports that.
const PATIENCE: Duration = Duration::from_secs(2);

/// Renders the card, or nothing if no group has a node that could be asked.
pub(crate) async fn card(cx: &Context, backend: &Backend, memory: &Memory) -> Markup {
    let status = &*cx.status;
    let groups: Vec<_> = status
        .groups
        .iter()
        .filter(|it| it.source.is_some())
        .take(GROUPS_MAX)
        .collect();
    if groups.is_empty() {
        return html! {};
    }
    let mut readings = Vec::new();
    for &group in &groups {
        let chain = Chain { backend, status, group };
        readings.push(timeout(PATIENCE, Box::pin(read(cx, chain, memory))));
    }
    let results = join_all(readings).await;
    let mut rows = Vec::new();
    let mut covered = Vec::new();
    let mut is_whole_ledger = true;
    for (&group, result) in groups.iter().zip(&results) {
        if let Ok(Ok((listing, known))) = result {
            let view = View { cx, group, known };
            rows.extend(listing.transactions.iter().map(|it| (view, it)));
            covered.push(group_name(cx, group));
            is_whole_ledger &= listing.next.is_none() && !listing.is_pruned;
        }
    }
    rows.sort_by_key(|(_, it)| Reverse(it.timestamp_ms));
    rows.truncate(ROWS);
    let is_partial = covered.len() < status.groups.len();
    let body = html! {
        @if !rows.is_empty() {
            ul.list.tight { @for (view, transaction) in &rows { (row(*view, transaction)) } }
            @if let Some((view, it)) = rows.iter().find(|(view, it)| !view.known.lists.listers(it.from).is_empty()) {
                (view.lists_note([it.from].into_iter()))
            }
        } @else if covered.is_empty() {
            p.muted { (t!(cx, "No node has listed its transactions in time.", "没有节点及时返回交易列表。")) }
        } @else if is_whole_ledger {
            p.muted {
                (t!(cx, "No application has sent a transaction yet. ", "还没有应用发送交易。"))
                a href={ "/groups/" (groups[0].id) "/connect" } { (t!(cx, "Connect an application or a wallet", "连接应用或钱包")) }
            }
        } @else {
            p.muted { (t!(cx, "The newest blocks have no transactions of applications.", "最新的区块中没有应用的交易。")) }
        }
        @if is_partial && !covered.is_empty() {
            p.muted.small { (t!(cx, "This list covers only ", "此列表仅涵盖 ")) (ui::name(cx.language.list(&covered))) }
        }
    };
    let busiest = rows.first().map_or(groups[0], |(view, _)| view.group);
    let all = html! { a href={ "/groups/" (busiest.id) "/transactions" } { (t!(cx, "See all", "查看全部")) " →" } };
    ui::card_with("latest", t!(cx, "Recent transactions", "最近的交易"), all, body)
}

async fn read(cx: &Context, chain: Chain<'_>, memory: &Memory) -> anyhow::Result<(Listing, Known)> {
    let filter = ListFilter {
        blocks: 0..u64::MAX,
        account: None,
    };
    let listing = Filtered::read(cx, chain, &filter, None, ROWS as u64).await?.listing;
    let contracts = recipients(&listing.transactions);
    let known = memory.identify_with_tokens(chain, contracts.clone(), contracts).await?;
    Ok((listing, known))
}

fn row(view: View<'_>, transaction: &Summary) -> Markup {
    html! {
        li.latest data-key=(transaction.hash) {
            span.row {
                a href=(view.href(format_args!("tx/{}", transaction.hash))) { (view.function(transaction.to, &transaction.selector)) }
                @if transaction.fisco_status != 0 { (view.status(transaction.fisco_status)) }
            }
            span.row.parties {
                (view.account(transaction.from))
                @if let Some(to) = transaction.to.or(transaction.contract_address) { span.muted { "→" } (view.account(to)) }
            }
            span.muted.small {
                @if view.cx.status.groups.len() > 1 { (ui::name(group_name(view.cx, view.group))) " · " }
                (ui::ago(view.cx, moment(transaction.timestamp_ms)))
            }
        }
    }
}
