//! The page of a token, or of one NFT, with its holders and its history of transfers.
//!
//! The ledger has no list of holders. The page takes candidates from the token's newest transfers, and asks the contract
//! for their balances. It says so whenever that may have missed a holder.

use std::cmp::Reverse;

use althing_cli::fisco_console::decoding::TokenStandard;
use althing_types::{Address, U256};
use maud::{Markup, html};

use super::events;
use super::known::Memory;
use super::tokens::{self, Token, TokenCall};
use super::transfers::{self, Item, Transfer, parsed};
use super::view::{ROWS, Tab, View, moment, name, whole};
use crate::context::Context;
use crate::ledger::chain::{Chain, Position};
use crate::ledger::logs::{LogFilter, Scan};
use crate::page::Answer;
use crate::t;
use crate::ui::{self, Column, Table};
use crate::words::number;

/// The number of transfers after which the search for holders, or for the history of one id, ends.
const TRANSFERS_MAX: usize = 5_000;
/// The maximum number of balances or owners that the contract is asked for.
const HOLDINGS_MAX: usize = 50;
/// The maximum number of items that are shown of one batch transfer.
const ITEMS_MAX: usize = 4;

/// The token that a page is about.
#[derive(Clone, Copy)]
struct Subject<'a> {
    contract: Address,
    token: &'a Token,
    /// The NFT, or the kind of ERC-1155 token, to which the page is restricted.
    id: Option<U256>,
}

/// What one account holds, according to the contract.
struct Holding {
    account: Address,
    id: Option<U256>,
    /// The balance, or `None` if the contract failed the call.
    amount: Option<U256>,
}

/// The holdings that were asked for, and the number of candidates that were not.
struct Holdings {
    held: Vec<Holding>,
    unasked: usize,
}

/// Handles `/groups/ID/token/ADDRESS`. The URL parameter `id` selects one NFT. An address that is no token is redirected
/// to its ordinary page.
pub(super) async fn page(cx: &Context, chain: Chain<'_>, memory: &Memory, contract: Address) -> anyhow::Result<Answer> {
    let known = memory
        .identify_with_tokens(chain, vec![contract], vec![contract])
        .await?;
    let view = View {
        cx,
        group: chain.group,
        known: &known,
    };
    let Some(token) = known.tokens.get(&contract) else {
        return Ok(Answer::Redirect(view.href(format_args!("address/{contract:#x}"))));
    };
    let standard = token.standard;
    let id = match cx.address.query.get("id").map(str::parse) {
        None => None,
        Some(Ok(id)) if standard != TokenStandard::Erc20 => Some(id),
        Some(_) => return Ok(Answer::NotFound),
    };
    let subject = Subject { contract, token, id };
    let events = standard.transfer_events().iter();
    let filter = LogFilter {
        contract: Some(contract),
        kinds: events.flat_map(|it| standard.interface().topics(it)).collect(),
        ..LogFilter::default()
    };
    // Only the first page shows the holders, so later ones need no more events than they have rows.
    let before: Option<Position> = cx.address.query.parsed("before");
    let wanted = if before.is_none() || id.is_some() {
        TRANSFERS_MAX
    } else {
        ROWS as usize
    };
    let scan = Scan::new(filter, chain.blocks_up_to(chain.head().await?), before);
    let found = scan.search(chain, wanted).await?;
    let (transfers, covered) = transfers::decode(standard, &found.entries, id);
    let unread = match found.entries[..covered].last() {
        Some(last) if covered < found.entries.len() => Some(last.position()),
        _ => found.remaining,
    };

    let mut summary = html! {};
    if before.is_none() {
        let has_gaps = unread.is_some() || found.oversized.or(found.pruned).is_some();
        let holdings = holdings(chain, subject, &transfers).await?;
        let supply = supply(chain, subject).await?;
        summary = html! {
            div.split {
                (holders(view, subject, &holdings, has_gaps))
                (ui::card("facts", t!(cx, "Details", "详情"), facts(view, subject, supply)))
            }
        };
    }
    let history = history(view, subject, &transfers, unread, &events::omissions(view, &found));
    let kind = match standard {
        TokenStandard::Erc721 if id.is_some() => t!(cx, "NFT", "非同质化代币"),
        TokenStandard::Erc721 => t!(cx, "NFT collection", "非同质化代币合集"),
        _ => t!(cx, "Token", "代币"),
    };
    let lead = html! {
        span.row {
            @if !token.name.is_empty() { span.tag #name { (name(&token.name)) } }
            @if let Some(id) = id { span.strong.wrap { "#" (id) } }
            (whole(cx, &format!("{contract:#x}")))
        }
    };
    let page = view.detail(Tab::Contracts, kind, html! { (summary) (history) });
    // Finding the holders reads thousands of events.
    Ok(page.lead(lead).still().into())
}

impl Subject<'_> {
    fn call(&self, function: &'static str, arguments: impl IntoIterator<Item = String>) -> TokenCall {
        TokenCall {
            contract: self.contract,
            standard: self.token.standard,
            function,
            arguments: arguments.into_iter().collect(),
        }
    }
}

/// Asks an ERC-20 token for its total supply.
async fn supply(chain: Chain<'_>, subject: Subject<'_>) -> anyhow::Result<Option<U256>> {
    if subject.token.standard != TokenStandard::Erc20 {
        return Ok(None);
    }
    let results = tokens::call_all(chain, &[subject.call("totalSupply", [])]).await?;
    Ok(results.first().and_then(parsed))
}

/// Asks the contract who owns the NFTs in `transfers`, or else for the balances of the accounts in them.
async fn holdings(chain: Chain<'_>, subject: Subject<'_>, transfers: &[Transfer<'_>]) -> anyhow::Result<Holdings> {
    if subject.token.standard == TokenStandard::Erc721 {
        let ids = subject.id.map_or_else(|| transfers::ids(transfers), |id| vec![id]);
        let asked = ids.iter().take(HOLDINGS_MAX);
        let calls: Vec<_> = asked.map(|id| subject.call("ownerOf", [id.to_string()])).collect();
        let owners = tokens::call_all(chain, &calls).await?;
        // The call fails for an NFT that was burned.
        let held = ids.iter().zip(&owners).filter_map(|(id, owner)| {
            Some(Holding {
                account: parsed(owner).filter(|it: &Address| !it.is_zero())?,
                id: Some(*id),
                amount: None,
            })
        });
        return Ok(Holdings {
            held: held.collect(),
            unasked: ids.len() - calls.len(),
        });
    }
    let candidates = transfers::likely_holders(transfers);
    let call = |(account, id): &(Address, Option<U256>)| {
        let arguments = [account.to_string()].into_iter().chain(id.map(|id| id.to_string()));
        subject.call("balanceOf", arguments)
    };
    let calls: Vec<_> = candidates.iter().take(HOLDINGS_MAX).map(call).collect();
    let balances = tokens::call_all(chain, &calls).await?;
    let held = candidates
        .iter()
        .zip(&balances)
        .map(|(&(account, id), balance)| Holding {
            account,
            id,
            amount: parsed(balance),
        });
    let mut held: Vec<_> = held.filter(|it| it.amount != Some(U256::ZERO)).collect();
    held.sort_by_key(|it| (it.id, Reverse(it.amount)));
    Ok(Holdings {
        held,
        unasked: candidates.len() - calls.len(),
    })
}

fn facts(view: View<'_>, subject: Subject<'_>, supply: Option<U256>) -> Markup {
    let Subject { contract, token, id } = subject;
    let mut facts = vec![(t!(view, "Standard", "标准"), ui::name(&token.standard.interface().name))];
    if !token.symbol.is_empty() {
        facts.push((t!(view, "Symbol", "符号"), name(&token.symbol)));
    }
    if let Some(supply) = supply {
        let amount = html! { span.wrap { (view.amount(token, supply)) } };
        facts.push((t!(view, "Total supply", "发行总量"), amount));
    }
    facts.push((t!(view, "Contract", "合约"), view.account(contract)));
    html! {
        (ui::facts(facts))
        @if id.is_some() { a.button href=(view.token_href(contract, None)) { (t!(view, "The whole collection", "查看整个合集")) } }
        p.muted.small { (t!(view, "Any contract can claim any name and symbol. Check the address.", "任何合约都可以自称任意名称和符号，请核对地址。")) }
    }
}

/// Renders the holders. `has_gaps` says that some of the token's transfers were not read.
fn holders(view: View<'_>, subject: Subject<'_>, holdings: &Holdings, has_gaps: bool) -> Markup {
    let standard = subject.token.standard;
    let mut columns = Vec::new();
    if standard != TokenStandard::Erc20 {
        columns.push(Column::text(t!(view, "Id", "编号")));
    }
    columns.push(Column::text(t!(view, "Holder", "持有者")));
    if standard != TokenStandard::Erc721 {
        columns.push(Column::number(t!(view, "Balance", "余额")));
    }
    let mut table = Table::new(columns);
    for (index, holding) in holdings.held.iter().enumerate() {
        let mut cells = Vec::from_iter(holding.id.map(|id| view.token_id(subject.contract, id)));
        cells.push(view.account(holding.account));
        if standard != TokenStandard::Erc721 {
            let amount = holding.amount.map(|units| view.amount(subject.token, units));
            cells.push(html! { span.wrap { (amount.unwrap_or_else(|| html! { "?" })) } });
        }
        table.row(index, cells);
    }
    // The owner of one NFT is known without any transfer.
    let is_exact = standard == TokenStandard::Erc721 && subject.id.is_some();
    let body = html! {
        @if table.is_empty() { (ui::empty(t!(view, "No holder was found", "未找到持有者"), html! {})) } @else { (table) }
        @if has_gaps && !is_exact {
            p.muted.small.partial { (t!(view, "This list is partial: it comes from the token's newest transfers, and not all transfers were read.", "此列表不完整：它来自该代币最新的转账，并未读取全部转账。")) }
        }
        @if holdings.unasked > 0 {
            p.muted.small.partial { (t!(view, "This list is partial: {n} more holdings in the transfers were not checked.", "此列表不完整：转账中另有 {n} 项持有记录未核对。", n = number(holdings.unasked))) }
        }
        (view.lists_note(holdings.held.iter().map(|it| it.account)))
    };
    let aside = t!(view, "as the contract reports them now", "以合约当前报告的为准");
    ui::card_with("holders", t!(view, "Holders", "持有者"), html! { (aside) }, body)
}

/// Renders the newest of `transfers`. `unread` is the position before which no events were examined.
fn history(
    view: View<'_>,
    subject: Subject<'_>,
    transfers: &[Transfer<'_>],
    unread: Option<Position>,
    omissions: &Markup,
) -> Markup {
    let shown = &transfers[..transfers.len().min(ROWS as usize)];
    let is_full = shown.len() < transfers.len();
    let next = shown
        .last()
        .filter(|_| is_full)
        .map(|it| it.entry.position())
        .or(unread);
    let titles = [
        t!(view, "Time", "时间"),
        t!(view, "From", "发送方"),
        t!(view, "To", "接收方"),
        t!(view, "Transferred", "转移内容"),
        t!(view, "Transaction", "交易"),
    ];
    let party = |account: Address, nobody: String| {
        html! { @if account.is_zero() { span.muted { (nobody) } } @else { (view.account(account)) } }
    };
    let mut table = Table::new(titles.map(Column::text));
    for transfer in shown {
        let entry = transfer.entry;
        let cells = [
            ui::time(view.cx, moment(entry.block_timestamp.saturating_mul(1_000))),
            party(transfer.from, t!(view, "newly minted", "新铸造")),
            party(transfer.to, t!(view, "burned", "已销毁")),
            items(view, subject, &transfer.items),
            view.transaction(entry.transaction_hash),
        ];
        table.row(entry.position(), cells);
    }
    let body = html! {
        @if table.is_empty() { (ui::empty(t!(view, "No transfer was found", "未找到转账"), html! {})) } @else { (table) }
        @if let Some(unread) = unread.filter(|_| !is_full) {
            p.muted.small.partial { (t!(view, "This page covers the transfers back to block {n}.", "本页涵盖直到区块 {n} 的转账。", n = number(unread.height))) }
        }
        (omissions)
        (view.older(next))
    };
    let export = view.transfers(subject.contract, subject.token);
    let aside =
        html! { @if subject.id.is_none() { a href=(export) { (t!(view, "Filter and export", "筛选与导出")) " →" } } };
    ui::card_with(
        "history",
        t!(view, "History, newest first", "历史记录（由新到旧）"),
        aside,
        body,
    )
}

fn items(view: View<'_>, subject: Subject<'_>, items: &[Item]) -> Markup {
    html! {
        @for item in items.iter().take(ITEMS_MAX) {
            div.wrap {
                @if subject.token.standard != TokenStandard::Erc721 { (view.amount(subject.token, item.amount)) }
                @if subject.token.standard == TokenStandard::Erc1155 { " × " }
                @if let Some(id) = item.id { (view.token_id(subject.contract, id)) }
            }
        }
        (view.left_out(items.len().saturating_sub(ITEMS_MAX)))
    }
}
