//! Finds and renders the events of one contract, newest first.

use althing_cli::console::decoding::Log;
use althing_client::jsonrpc;
use althing_types::rpc_code;
use althing_types::{Address, B256};
use maud::{Markup, html};
use serde::Deserialize;
use serde_json::json;

use super::answers::MissingHistory;
use super::chain::{Chain, Position, quantity};
use super::view::{ROWS, View, fitting};
use crate::t;
use crate::ui::{self, Tone};
use crate::words::number;

/// The maximum number of `eth_getLogs` requests for one page. The block ranges grow exponentially, so this can cover
/// billions of blocks unless requests fail.
const SEARCHES_MAX: usize = 12;
/// The maximum size in bytes of the HTML for one page's list of events.
const LIST_BYTES: usize = 80_000;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Entry {
    #[serde(flatten)]
    log: Log,
    #[serde(deserialize_with = "quantity")]
    block_number: u64,
    #[serde(deserialize_with = "quantity")]
    log_index: u64,
    transaction_hash: B256,
}

impl Entry {
    const fn position(&self) -> Position {
        Position {
            height: self.block_number,
            index: self.log_index,
        }
    }
}

#[derive(Default)]
struct Found {
    entries: Vec<Entry>,
    /// The lowest block height that the search reached; older blocks remain to be searched.
    reached: u64,
    /// The height of a block that was skipped because its events do not fit into one response.
    crowded: Option<u64>,
    /// The height at which the search ended because no reachable node still has that block.
    pruned: Option<u64>,
}

/// Finds a page of a contract's newest events before the position `before`.
///
/// `eth_getLogs` returns the oldest events first and rejects large results. The search therefore moves backwards
/// through block ranges, which grow while it has too few events and shrink after an error.
async fn search(chain: Chain<'_>, contract: Address, before: Position, head: u64) -> anyhow::Result<Found> {
    let end = before.height.saturating_add(u64::from(before.index > 0));
    let mut found = Found {
        reached: end.min(head.saturating_add(1)),
        ..Found::default()
    };
    let mut span: u64 = 1;
    for _ in 0..SEARCHES_MAX {
        if found.reached == 0 || found.entries.len() as u64 > ROWS {
            break;
        }
        let from = found.reached.saturating_sub(span);
        let to = found.reached - 1;
        let filter = json!([{"address": contract, "fromBlock": format!("{from:#x}"), "toBlock": format!("{to:#x}")}]);
        match chain.batch(vec![("eth_getLogs", filter)]).await?.take::<Vec<Entry>>() {
            Ok(entries) => {
                span = span.saturating_mul(if entries.is_empty() { 16 } else { 4 });
                found
                    .entries
                    .extend(entries.into_iter().rev().filter(|entry| entry.position() < before));
                found.reached = from;
            }
            Err(_) if from < to => span = (to - from).div_ceil(8),
            Err(error) if error.is::<MissingHistory>() => {
                found.pruned = Some(to);
                found.reached = 0;
            }
            Err(error) if is_over_limit(&error) => {
                found.crowded = Some(from);
                found.reached = from;
                break;
            }
            Err(error) => return Err(error),
        }
    }
    Ok(found)
}

/// Returns whether a node refused a search because it has too many results.
fn is_over_limit(error: &anyhow::Error) -> bool {
    let codes = [rpc_code::LIMIT_EXCEEDED, rpc_code::RESPONSE_TOO_LARGE].map(i64::from);
    matches!(error.downcast_ref(), Some(jsonrpc::Error::Refused(error)) if codes.contains(&error.code))
}

pub(super) async fn card(view: View<'_>, chain: Chain<'_>, contract: Address, head: u64) -> anyhow::Result<Markup> {
    let before = view.cx.address.query.parsed("before").unwrap_or(Position {
        height: u64::MAX,
        index: 0,
    });
    let found = search(chain, contract, before, head).await?;
    let item = |entry: &Entry| {
        let aside = html! { span { (t!(view, "Block", "区块")) " " (view.block(entry.block_number)) } (view.transaction(entry.transaction_hash)) };
        view.event(&entry.log, &aside)
    };
    let items = fitting(found.entries.iter().take(ROWS as usize).map(item), LIST_BYTES);
    let next = match found.entries.get(..items.len()).and_then(<[_]>::last) {
        Some(last) if items.len() < found.entries.len() => Some(last.position()),
        _ => (found.reached > 0).then_some(Position {
            height: found.reached,
            index: 0,
        }),
    };
    let body = html! {
        @if !items.is_empty() {
            ul.list { @for item in &items { (item) } }
        } @else if next.is_some() {
            (ui::empty(t!(view, "No events back to block {n}", "直到区块 {n} 都没有事件", n = number(found.reached)), html! {}))
        } @else {
            (ui::empty(t!(view, "No events", "没有事件"), html! {}))
        }
        @if let Some(height) = found.crowded {
            (ui::callout(Tone::Warning, t!(view, "A block has too many events to list", "某个区块的事件过多，无法列出"), html! {
                p { (t!(view, "Its transactions show them: block ", "请在其交易中查看：区块 ")) (view.block(height)) }
            }))
        }
        @if let Some(height) = found.pruned {
            p { (t!(view, "No reachable node has the events up to block {n}.", "可访问的节点都没有区块 {n} 及之前的事件。", n = number(height))) }
        }
        (view.older(next))
    };
    Ok(ui::card(
        "events",
        t!(view, "Events, newest first", "事件（由新到旧）"),
        body,
    ))
}
