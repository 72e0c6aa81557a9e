//! The explorer's lists of blocks and transactions, and its page for a single block.

use althing_types::{B256, U256};
use maud::{Markup, html};
use serde::Deserialize;
use serde_json::json;

use super::export::{self, Export, Source};
use super::filter::{self, Filter};
use super::housekeeping::{self, Filtered};
use super::known::{Known, Memory};
use super::view::{ROWS, Tab, View, console_line, fitting, missing, moment, recipients, whole};
use crate::context::Context;
use crate::ledger::answers::Request;
use crate::ledger::chain::{Chain, Header, Listing, Position, quantity};
use crate::ledger::listing::ListFilter;
use crate::page::{Answer, Page};
use crate::t;
use crate::ui::{self, Column, Table, Tone};
use crate::words::{count, number};

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Totals {
    #[serde(deserialize_with = "quantity")]
    block_number: u64,
    tx_sum: U256,
    failed_tx_sum: U256,
}

/// A block's header and its number of transactions.
type Block = (Header, u64);

fn requests(chain: Chain<'_>, height: u64) -> [Request; 2] {
    let height = format!("{height:#x}");
    [
        ("getBlockHeaderByNumber", json!([chain.id(), height, true])),
        ("eth_getBlockTransactionCountByNumber", json!([height])),
    ]
}

async fn figures(cx: &Context, chain: Chain<'_>) -> anyhow::Result<(u64, Markup)> {
    let asked = vec![
        ("getTotalTransactionCount", json!([chain.id()])),
        ("getPendingTxSize", json!([chain.id()])),
    ];
    let mut answers = chain.batch(asked).await?;
    let totals: Totals = answers.take()?;
    let pending: U256 = answers.take()?;
    let source = chain.group.source.as_ref().map(ToString::to_string).unwrap_or_default();
    let markup = html! {
        div.figures #totals {
            (ui::figure(t!(cx, "Height", "块高"), number(totals.block_number), html! { (t!(cx, "read from ", "数据来自 ")) (ui::name(&source)) }))
            (ui::figure(t!(cx, "Transactions", "交易总数"), number(totals.tx_sum), t!(cx, "since the genesis", "自创世区块起")))
            (ui::figure(t!(cx, "Failed", "失败交易"), number(totals.failed_tx_sum), t!(cx, "reverted or refused", "被回滚或拒绝")))
            (ui::figure(t!(cx, "Waiting", "待打包"), number(pending), t!(cx, "in that node's pool", "位于该节点的交易池")))
        }
    };
    Ok((totals.block_number, markup))
}

pub(super) async fn list(cx: &Context, chain: Chain<'_>) -> anyhow::Result<Answer> {
    let (head, figures) = figures(cx, chain).await?;
    let first = chain.group.genesis_height;
    let end = cx
        .address
        .query
        .parsed("before")
        .unwrap_or(u64::MAX)
        .min(head.saturating_add(1))
        .max(first + 1);
    let heights = end.saturating_sub(ROWS).max(first)..end;
    let asked = heights
        .clone()
        .rev()
        .flat_map(|height| requests(chain, height))
        .collect();
    let mut answers = chain.batch(asked).await?;
    let mut blocks = Vec::new();
    for _ in heights.clone() {
        blocks.push((answers.take()?, answers.take::<U256>()?.saturating_to()));
    }
    let view = View {
        cx,
        group: chain.group,
        known: &Known::default(),
    };
    let list = html! { (table(view, &blocks)) (view.older((heights.start > first).then_some(heights.start))) };
    let body = html! { (figures) (ui::card("blocks", t!(cx, "Blocks, newest first", "区块（由新到旧）"), list)) };
    Ok(view.tab(Tab::Blocks, body).into())
}

fn table(view: View<'_>, blocks: &[Block]) -> Table {
    let mut table = Table::new([
        Column::text(t!(view, "Block", "区块")),
        Column::text(t!(view, "Time", "时间")),
        Column::text(t!(view, "Hash", "哈希")),
        Column::text(t!(view, "Sealed by", "出块节点")),
        Column::text(t!(view, "Signatures", "签名")),
        Column::number(t!(view, "Transactions", "交易数")),
        Column::number(t!(view, "Gas used", "Gas 用量")),
    ]);
    for (header, transactions) in blocks {
        let cells = [
            html! { strong { (view.block(header.number)) } },
            ui::ago(view.cx, moment(header.timestamp)),
            ui::hash(view.cx, &header.hash.to_string(), None, None),
            sealer(view, header),
            signatures(header),
            html! { (number(transactions)) },
            html! { (number(header.gas_used)) },
        ];
        table.row(header.number, cells);
    }
    table
}

fn sealer(view: View<'_>, header: &Header) -> Markup {
    match header.sealer_list.get(header.sealer as usize) {
        Some(id) => view.node(id),
        None => html! { span.muted { (t!(view, "genesis", "创世区块")) } },
    }
}

fn signatures(header: &Header) -> Markup {
    let signed = header.signature_list.len() as u64;
    let all = header.sealer_list.len() as u64;
    html! { @if all > 0 { span.row { (ui::meter(Tone::Good, signed, all)) span.muted.number { (signed) "/" (all) } } } }
}

pub(super) async fn transactions(cx: &Context, chain: Chain<'_>, memory: &Memory) -> anyhow::Result<Answer> {
    let (filter, export) = match Filter::of(cx).and_then(|filter| Ok((filter, Export::of(cx)?))) {
        Ok(both) => both,
        Err(mistake) => return Ok(filter::refusal(cx, chain, Tab::Transactions, &mistake)),
    };
    let is_filtered = filter != Filter::default();
    let filter = ListFilter {
        blocks: filter.blocks(chain).await?,
        account: filter.account,
    };
    let before = cx.address.query.parsed("before");
    if let Some(export) = export {
        let remaining = before.or_else(|| Some(Position::start_of(filter.blocks.end)));
        return Ok(export.begin(cx, chain, memory, Source::Transactions { filter, remaining }));
    }
    let (_, figures) = figures(cx, chain).await?;
    let Filtered { listing, has_hidden } = Filtered::read(cx, chain, &filter, before, ROWS).await?;
    let contracts = recipients(&listing.transactions);
    let known = memory.identify_with_tokens(chain, contracts.clone(), contracts).await?;
    let view = View {
        cx,
        group: chain.group,
        known: &known,
    };
    let list = html! {
        (filter::form(view, Tab::Transactions))
        @if !listing.transactions.is_empty() {
            (view.transactions(&listing.transactions, false))
        } @else if let Some(next) = listing.next {
            (ui::empty(t!(cx, "No transactions back to block {n}", "直到区块 {n} 都没有交易", n = number(next.height)), html! {}))
        } @else if listing.is_pruned {
            (view.pruned_transactions())
        } @else if is_filtered {
            (ui::empty(t!(cx, "No transaction passes this filter", "没有符合筛选条件的交易"), html! {}))
        } @else {
            (ui::empty(t!(cx, "No transactions yet", "暂无交易"), html! {
                p { (t!(cx, "They appear here as soon as an application sends one. The console deploys a compiled contract:", "应用发送交易后会立即显示在这里。可以用控制台部署已编译的合约：")) }
                (ui::command(cx, &console_line(view, "deploy Token.json")))
            }))
        }
        (housekeeping::note(cx, has_hidden))
        (view.lists_note(listing.transactions.iter().map(|it| it.from)))
        (view.older(listing.next))
    };
    let title = t!(cx, "Transactions, newest first", "交易（由新到旧）");
    let body = html! { (figures) (ui::card_with("transactions", title, export::links(cx), list)) };
    let page = view.tab(Tab::Transactions, body);
    // A search by time takes dozens of requests.
    Ok(if is_filtered { page.still() } else { page }.into())
}

/// Renders the page of the block with this hash.
pub(super) async fn by_hash(cx: &Context, chain: Chain<'_>, memory: &Memory, hash: B256) -> anyhow::Result<Answer> {
    #[derive(Deserialize)]
    struct Numbered {
        #[serde(deserialize_with = "quantity")]
        number: u64,
    }
    let header: Option<Numbered> = chain.ask(("eth_getHeaderByHash", json!([hash]))).await?;
    let Some(header) = header else {
        let why = t!(
            cx,
            "No block of this group has the hash {hash}.",
            "该群组没有哈希为 {hash} 的区块。"
        );
        return Ok(missing(
            cx,
            chain.group,
            Tab::Blocks,
            t!(cx, "No such block", "没有这个区块"),
            &why,
        ));
    };
    one(cx, chain, memory, header.number).await
}

pub(super) async fn one(cx: &Context, chain: Chain<'_>, memory: &Memory, height: u64) -> anyhow::Result<Answer> {
    let first = chain.group.genesis_height;
    if height < first {
        let title = t!(
            cx,
            "Block {n} is on the source chain",
            "区块 {n} 位于源链上",
            n = number(height)
        );
        let why = t!(
            cx,
            "This group took over the state of another chain, and begins at block {n}.",
            "该群组接管了另一条链的状态，从区块 {n} 开始。",
            n = number(first)
        );
        return Ok(missing(cx, chain.group, Tab::Blocks, title, &why));
    }
    let mut asked = vec![("eth_blockNumber", json!([]))];
    asked.extend(requests(chain, height));
    let mut answers = chain.batch(asked).await?;
    let head: u64 = answers.take::<U256>()?.saturating_to();
    if height > head {
        let title = t!(
            cx,
            "Block {n} does not exist yet",
            "区块 {n} 尚不存在",
            n = number(height)
        );
        let why = t!(
            cx,
            "The group's newest block is {n}.",
            "该群组的最新区块是 {n}。",
            n = number(head)
        );
        return Ok(missing(cx, chain.group, Tab::Blocks, title, &why));
    }
    let block: Block = (answers.take()?, answers.take::<U256>()?.saturating_to());
    let from = cx.address.query.parsed("from").unwrap_or(0).min(block.1);
    let end = (from + ROWS).min(block.1);
    let mut listing = Listing::default();
    if end > from {
        listing = chain
            .list(None, Some(Position { height, index: end }), end - from)
            .await?;
        listing.transactions.retain(|it| it.position.height == height);
        listing.transactions.reverse();
    }
    let contracts = recipients(&listing.transactions);
    let known = memory.identify_with_tokens(chain, contracts.clone(), contracts).await?;
    let view = View {
        cx,
        group: chain.group,
        known: &known,
    };
    let link = |from: u64| format!("{}#transactions", cx.address.with("from", Some(&from.to_string())));
    let transactions = html! {
        @if block.1 == 0 {
            (ui::empty(t!(cx, "This block has no transactions", "此区块没有交易"), html! {}))
        } @else {
            (view.transactions(&listing.transactions, true))
            (view.lists_note(listing.transactions.iter().map(|it| it.from)))
            (ui::pager(cx, (from > 0).then(|| link(from.saturating_sub(ROWS))), (end < block.1).then(|| link(end))))
        }
    };
    Ok(page(view, &block, head, transactions).into())
}

fn page(view: View<'_>, (header, count_of_transactions): &Block, head: u64, transactions: Markup) -> Page {
    let cx = view.cx;
    let height = header.number;
    let hash = |hash: B256| ui::hash(cx, &hash.to_string(), None, None);
    let at = moment(header.timestamp);
    let mut facts = vec![
        (t!(cx, "Hash", "哈希"), whole(cx, &header.hash.to_string())),
        (
            t!(cx, "Time", "时间"),
            html! { (ui::time(cx, at)) span.muted { " · " (ui::ago(cx, at)) } },
        ),
        (t!(cx, "Sealed by", "出块节点"), sealer(view, header)),
        (t!(cx, "Gas used", "Gas 用量"), html! { (number(header.gas_used)) }),
    ];
    let parent = (height > view.group.genesis_height).then(|| view.href(format_args!("block/{}", height - 1)));
    if parent.is_some() {
        facts.extend([
            (
                t!(cx, "Parent", "父区块"),
                ui::hash(cx, &header.parent_hash.to_string(), None, parent.as_deref()),
            ),
            (t!(cx, "State root", "状态根"), hash(header.state_root)),
            (t!(cx, "Transactions root", "交易根"), hash(header.transactions_root)),
            (t!(cx, "Receipts root", "回执根"), hash(header.receipts_root)),
        ]);
    }
    let all = count(
        cx.language,
        count_of_transactions,
        ["transaction", "transactions", "笔交易"],
    );
    let body = html! {
        div.split {
            (ui::card("header", t!(cx, "Header", "区块头"), ui::facts(facts)))
            (ui::card_with("signers", t!(cx, "Signatures", "签名"), signatures(header), signers(view, header)))
        }
        (ui::card_with("transactions", t!(cx, "Transactions", "交易"), html! { (all) }, transactions))
    };
    let next = (height < head).then(|| view.href(format_args!("block/{}", height + 1)));
    let title = t!(cx, "Block {n}", "区块 {n}", n = number(height));
    view.detail(Tab::Blocks, title, body).actions(html! {
        div.pager {
            @if let Some(href) = parent { a.button href=(href) { "← " (t!(cx, "Earlier block", "上一区块")) } }
            @if let Some(href) = next { a.button href=(href) { (t!(cx, "Later block", "下一区块")) " →" } }
        }
    })
}

fn signers(view: View<'_>, header: &Header) -> Markup {
    if header.sealer_list.is_empty() {
        return ui::empty(
            t!(
                view,
                "This block follows from the genesis and has no signatures",
                "此区块由创世配置生成，没有签名"
            ),
            html! {},
        );
    }
    let row = |(index, id): (u64, _)| {
        let agency = view.cx.status.node_by_id(id).and_then(|node| node.agency.as_ref());
        html! {
            li.spread {
                span.row { (view.node(id)) @if let Some(agency) = agency { span.muted.small { (ui::name(agency.as_str())) } } }
                span.row {
                    @if index == header.sealer { (ui::badge(Tone::Info, t!(view, "sealed", "出块"))) }
                    @if header.signature_list.iter().any(|it| it.index == index) {
                        (ui::badge(Tone::Good, t!(view, "signed", "已签名")))
                    } @else {
                        (ui::badge(Tone::Neutral, t!(view, "not listed", "未列入")))
                    }
                }
            }
        }
    };
    let mut sealers: Vec<_> = (0..).zip(&header.sealer_list).collect();
    sealers.sort_by_cached_key(|(_, id)| view.cx.status.node_label(id));
    let rows = fitting(sealers.into_iter().map(row), 80_000);
    html! {
        ul.list { @for row in &rows { (row) } }
        (view.left_out(header.sealer_list.len() - rows.len()))
        p.muted.small { (t!(view, "A block keeps the signatures of a quorum. A sealer that is not listed may only have been late.", "区块只保留达到法定人数的签名。未列入的共识节点可能只是签名较晚。")) }
    }
}
