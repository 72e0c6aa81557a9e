//! The messages that a transaction has sent to other groups or executed, each with its transaction in the other group.

use alloy_sol_types::SolEvent;
use althing_cli::fisco_console::decoding::{Log, hashes};
use althing_link::abi::Gateway::{MessageExecuted, MessageSent};
use althing_link::abi::{GATEWAY, parse_interoperable_address};
use althing_types::{B256, U256};
use maud::{Markup, html};

use super::view::{View, whole};
use crate::ledger::chain::Chain;
use crate::ledger::logs::{LogFilter, Scan};
use crate::states::group_name;
use crate::{t, ui};

/// The number of messages that one page follows. Each needs a search.
const MESSAGES_MAX: usize = 8;

struct Message {
    id: B256,
    peer_chain_id: u64,
    /// Whether this group is the source.
    is_sent: bool,
}

impl Message {
    fn of(log: &Log) -> Option<Self> {
        let [kind, id, rest @ ..] = &log.topics[..] else {
            return None;
        };
        let is =
            |signature: &str| log.address == GATEWAY && hashes().iter().any(|hash| hash(signature.as_bytes()) == *kind);
        let is_sent = is(MessageSent::SIGNATURE);
        let peer_chain_id = if is_sent {
            let (_, recipient, ..) = MessageSent::abi_decode_data(&log.data).ok()?;
            parse_interoperable_address(&recipient)?.0
        } else {
            let topic = rest.first().filter(|_| is(MessageExecuted::SIGNATURE))?;
            U256::from_be_bytes(topic.0).try_into().ok()?
        };
        Some(Self {
            id: *id,
            peer_chain_id,
            is_sent,
        })
    }
}

/// Renders the messages among a transaction's `logs`, or nothing if there are none.
pub(super) async fn card(view: View<'_>, chain: Chain<'_>, logs: &[Log]) -> Markup {
    let mut rows = Vec::new();
    for message in logs.iter().filter_map(Message::of).take(MESSAGES_MAX) {
        let id = message.peer_chain_id;
        let direction = if message.is_sent {
            t!(view, "To chain {id}", "发往链 {id}")
        } else {
            t!(view, "From chain {id}", "来自链 {id}")
        };
        let other_side = other_side(view, chain, &message).await;
        rows.push(html! { p { (direction) ": " (whole(view.cx, &message.id.to_string())) br; (other_side) } });
    }
    let more = logs.iter().filter_map(Message::of).skip(MESSAGES_MAX).count();
    rows.extend((more > 0).then(|| view.left_out(more)));
    html! {
        @if !rows.is_empty() {
            (ui::card("messages", t!(view, "Messages between groups", "跨群组消息"), html! { @for row in rows { (row) } }))
        }
    }
}

/// Renders a link to the message's transaction in the other group, or the reason why there is none.
async fn other_side(view: View<'_>, chain: Chain<'_>, message: &Message) -> Markup {
    let mut groups = chain.status.groups.iter();
    let Some(group) = groups.find(|it| it.chain_id == Some(message.peer_chain_id)) else {
        let text = t!(
            view,
            "That group cannot be read here. Its gateway's events have the same id.",
            "此处无法读取该群组。其网关的事件使用同一个 ID。"
        );
        return html! { span.muted { (text) } };
    };
    let filter = LogFilter {
        contract: Some(GATEWAY),
        key: Some(message.id),
        ..LogFilter::default()
    };
    let peer = Chain { group, ..chain };
    let search = async {
        Scan::new(filter, peer.blocks_up_to(peer.head().await?), None)
            .search(peer, 0)
            .await
    };
    let found = search.await.ok();
    let is_complete = found
        .as_ref()
        .is_some_and(|it| it.remaining.is_none() && it.pruned.is_none() && it.oversized.is_none());
    let name = group_name(view.cx, group);
    match found.and_then(|it| it.entries.into_iter().next()) {
        Some(entry) => html! {
            a.message href={ "/groups/" (group.id) "/tx/" (entry.transaction_hash) } {
                (t!(view, "Its transaction in {name}", "它在 {name} 中的交易"))
            }
        },
        None if is_complete && message.is_sent => {
            html! { span.muted { (t!(view, "It has not been executed in {name} yet.", "它尚未在 {name} 中执行。")) } }
        }
        None => {
            html! { span.muted { (t!(view, "The search in {name} has not found its transaction.", "未在 {name} 中找到对应的交易。")) } }
        }
    }
}
