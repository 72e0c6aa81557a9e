//! The block explorer, with search and pages for blocks, transactions, events, accounts, contracts, tokens, tables and
//! permissions (docs/guides/web-console.md). Below `/groups/ID`, the paths `tx`, `block`, `address` and `token` are those of
//! EIP-3091, to which wallets link.
//!
//! It keeps no copy of the chain, and queries the nodes for every page. `known` finds the names and ABIs of
//! contracts, `companies` the agencies behind accounts, and `view` renders the parts that pages share. `tokens`
//! recognises token contracts, `filter` and `housekeeping` narrow the lists, and `export` streams them as files.
//!
//! ```text
//! ledger: the nodes' answers ─┬─▶ view: shared parts ─▶ one file for each page
//! known: ABI files, journal ──┘
//! ```

mod account;
mod balances;
mod blocks;
mod codes;
mod companies;
mod connect;
mod contracts;
mod deployed;
mod events;
mod export;
mod filter;
mod housekeeping;
mod journal;
mod known;
pub(crate) mod latest;
mod messages;
mod permissions;
mod read;
mod search;
mod tables;
mod token_page;
mod tokens;
mod transaction;
mod transfers;
mod view;

use althing_cli::status::GroupState;
use maud::html;

pub(crate) use known::Memory;

use crate::backend::Backend;
use crate::context::Context;
use crate::ledger::chain::Chain;
use crate::overview;
use crate::page::{Answer, Page, Section};
use crate::states::group_name;
use crate::{t, ui};
use known::Known;
use view::{Tab, View};

/// Handles the explorer's URLs: `/explorer`, `/search`, `/tx/…` and `/groups/…`.
pub(crate) async fn route(cx: &Context, backend: &Backend, memory: &Memory) -> anyhow::Result<Answer> {
    let path = cx.path();
    let groups = &cx.status.groups;
    let (group, rest) = match path[..] {
        ["search"] => {
            return Ok(search::page(cx, backend, memory, cx.address.query.get("q").unwrap_or_default()).await);
        }
        ["tx", hash] => return Ok(search::page(cx, backend, memory, hash).await),
        ["explorer"] => {
            let first = groups
                .iter()
                .find(|group| group.source.is_some())
                .or_else(|| groups.first());
            (first, &["blocks"][..])
        }
        ["groups", id, ref rest @ ..] => (cx.group(id), rest),
        _ => return Ok(Answer::NotFound),
    };
    let Some(group) = group else {
        return Ok(if groups.is_empty() {
            without_groups(cx)
        } else {
            Answer::NotFound
        });
    };
    if group.source.is_none() {
        return Ok(unreachable(cx, group));
    }
    let chain = Chain {
        backend,
        status: &cx.status,
        group,
    };
    match *rest {
        [] | ["blocks"] => blocks::list(cx, chain).await,
        ["block", height] if let Ok(height) = height.parse() => blocks::one(cx, chain, memory, height).await,
        ["block", hash] if let Ok(hash) = hash.parse() => blocks::by_hash(cx, chain, memory, hash).await,
        ["transactions"] => blocks::transactions(cx, chain, memory).await,
        ["tx", hash] if let Ok(hash) = hash.parse() => transaction::page(cx, chain, memory, hash).await,
        ["tx", hash, "proof"] if let Ok(hash) = hash.parse() => transaction::proof(chain, hash).await,
        ["address", address] if let Ok(address) = address.parse() => account::page(cx, chain, memory, address).await,
        ["token", address] if let Ok(address) = address.parse() => token_page::page(cx, chain, memory, address).await,
        ["events"] => events::page(cx, chain, memory).await,
        ["permissions"] => permissions::page(cx, chain).await,
        ["connect"] => connect::page(cx, chain).await,
        ["contracts"] => contracts::page(cx, chain, memory).await,
        ["tables"] => tables::page(cx, chain, memory).await,
        _ => Ok(Answer::NotFound),
    }
}

fn without_groups(cx: &Context) -> Answer {
    let help = overview::how_to_open_group(cx);
    let body = ui::card(
        "groups",
        t!(cx, "Groups", "群组"),
        ui::empty(t!(cx, "There is no group yet", "还没有群组"), help),
    );
    Page::new(Section::Explorer, t!(cx, "Explorer", "区块浏览器"), body).into()
}

fn unreachable(cx: &Context, group: &GroupState) -> Answer {
    let help = html! {
        p { (t!(cx, "The explorer reads the group's ledger from a sealer or an observer of this namespace.", "账本数据须从本命名空间的共识节点或观察节点读取。")) }
        p { a href={ "/network/groups/" (group.id) } { (t!(cx, "Show its nodes", "查看其节点")) } }
    };
    let body = ui::card(
        "silent",
        ui::name(group_name(cx, group)),
        ui::empty(t!(cx, "No member of this group answers", "该群组没有成员应答"), help),
    );
    View {
        cx,
        group,
        known: &Known::default(),
    }
    .tab(Tab::Blocks, body)
    .into()
}
