//! The explorer's Contracts page, which lists the deployed contracts, the user's ABI files and the system contracts.
//! In a group that uses FISCO's contract name service (CNS), it also lists the registered names.

use althing_cli::fisco_console::decoding::system_contracts;
use althing_cli::status::Platform;
use althing_governance::abi::ADDRESS as GOVERNANCE;
use althing_governance::fisco_abi::{CNS, PERMISSION};
use althing_link::abi::GATEWAY;
use althing_types::Address;
use maud::{Markup, html};
use serde::Deserialize;

use super::deployed::Deployed;
use super::journal::Journal;
use super::known::Memory;
use super::view::{ROWS, Tab, View, fitting, moment, name, value};
use crate::address::encode;
use crate::context::Context;
use crate::ledger::chain::{Chain, inner_json};
use crate::page::Answer;
use crate::t;
use crate::ui::{self, Column, Table};

/// The maximum length in bytes of a name in the contract name service.
const NAME_BYTES_MAX: usize = 128;
/// The maximum number of matching contract addresses that are listed for one ABI file.
const ADDRESSES_MAX: usize = 10;

/// One version of a name in the contract name service, and the address registered for it.
#[derive(Deserialize)]
pub(super) struct Registration {
    version: String,
    address: Address,
}

/// Fetches all versions that the contract name service has for `name`, oldest first.
pub(super) async fn versions(chain: Chain<'_>, name: &str) -> anyhow::Result<Vec<Registration>> {
    let [found] = chain.system([(CNS, "selectByName", vec![name.to_owned()])]).await?;
    Ok(inner_json(&found).unwrap_or_default())
}

/// Paginates a list. Returns the rows that start at the URL parameter `from`, and links to the previous and next pages.
pub(super) fn rows<'a, T>(cx: &Context, all: &'a [T]) -> (&'a [T], Markup) {
    let from = cx.address.query.parsed("from").unwrap_or(0).min(all.len());
    let end = (from + ROWS as usize).min(all.len());
    let link = |from: usize| cx.address.with("from", Some(&from.to_string()));
    let previous = (from > 0).then(|| link(from.saturating_sub(ROWS as usize)));
    (
        &all[from..end],
        ui::pager(cx, previous, (end < all.len()).then(|| link(end))),
    )
}

pub(super) async fn page(cx: &Context, chain: Chain<'_>, memory: &Memory) -> anyhow::Result<Answer> {
    let deployed = Deployed::search(chain, cx.address.query.parsed("before")).await?;
    let contracts: Vec<_> = deployed.addresses().collect();
    let known = memory.identify_with_tokens(chain, contracts.clone(), contracts).await?;
    let matched = memory.matched(chain).await?;
    let view = View {
        cx,
        group: chain.group,
        known: &known,
    };
    let asked = cx.address.query.get("name").filter(|name| name.len() <= NAME_BYTES_MAX);
    let journal = memory.journal(chain, CNS).await?;
    let names = match asked {
        Some(asked) => Some(of_name(view, asked, versions(chain, asked).await?)),
        None => (journal.is_cut || journal.writes().next().is_some()).then(|| newest(view, &journal)),
    };
    let form = html! {
        form.inputs action=(view.href("contracts")) {
            input name="name" value=[asked] maxlength=(NAME_BYTES_MAX) aria-label=(t!(cx, "Name of a contract", "合约名称")) placeholder=(t!(cx, "Name of a contract", "合约名称"));
            button.button { (t!(cx, "Look up", "查询")) }
        }
    };
    let is_listed = |address: &Address| view.uses_fisco() || [GOVERNANCE, GATEWAY, PERMISSION].contains(address);
    let system = html! {
        ul.chips { @for (address, interface) in system_contracts().filter(|(address, _)| is_listed(address)) {
            li { a href=(view.href(format_args!("address/{address:#x}"))) {
                (ui::name(&interface.name)) code.muted { "0x" (format!("{address:x}").trim_start_matches('0')) }
            } }
        } }
    };
    let body = html! {
        (view.skipped_files())
        @if asked.is_none() { (deployed.card(view)) }
        @if let Some(names) = names { (ui::card_with("names", t!(cx, "Contract names (CNS)", "合约命名服务（CNS）"), form, names)) }
        div.halves {
            (ui::card("files", t!(cx, "ABI files", "ABI 文件"), files(view, &matched)))
            (ui::card("system", t!(cx, "The ledger's own contracts", "系统合约"), system))
        }
    };
    // Finding the contracts reads up to 2,000 transactions.
    Ok(view.tab(Tab::Contracts, body).still().into())
}

fn of_name(view: View<'_>, asked: &str, mut versions: Vec<Registration>) -> Markup {
    if versions.is_empty() {
        return ui::empty(
            t!(view, "This name is not registered", "该名称尚未注册"),
            html! { p { (name(asked)) } },
        );
    }
    versions.reverse();
    let (shown, pager) = rows(view.cx, &versions);
    let mut table = Table::new(
        [
            t!(view, "Name", "名称"),
            t!(view, "Version", "版本"),
            t!(view, "Contract", "合约"),
        ]
        .map(Column::text),
    );
    for (index, it) in shown.iter().enumerate() {
        table.row(index, [name(asked), name(&it.version), view.account(it.address)]);
    }
    html! { (table) (pager) }
}

fn newest(view: View<'_>, journal: &Journal) -> Markup {
    let all: Vec<_> = journal.writes().collect();
    let (shown, pager) = rows(view.cx, &all);
    let titles = [
        t!(view, "Name", "名称"),
        t!(view, "Version", "版本"),
        t!(view, "Contract", "合约"),
        t!(view, "Registered by", "注册者"),
        t!(view, "Time", "时间"),
        t!(view, "Transaction", "交易"),
    ];
    let mut table = Table::new(titles.map(Column::text));
    for (transaction, [contract, version, target]) in shown {
        let cells = [
            html! { a.strong.wrap href=(view.href(format_args!("contracts?name={}", encode(contract)))) { (name(contract)) } },
            html! { span.wrap { (name(version)) } },
            target
                .parse()
                .map_or_else(|_| name(target), |address| view.account(address)),
            view.account(transaction.from),
            ui::ago(view.cx, moment(transaction.timestamp_ms)),
            view.transaction(transaction.hash),
        ];
        table.row(transaction.position, cells);
    }
    html! {
        (table) (pager)
        @if journal.is_cut { p.muted.small { (t!(view, "These are the newest. Look older ones up by their name.", "这里只列出最新的记录，更早的请按名称查询。")) } }
        (view.names_cut())
    }
}

fn files(view: View<'_>, matched: &[(Address, String)]) -> Markup {
    let files = &view.known.files.read;
    let item = |(file, interface): &(String, std::sync::Arc<althing_cli::fisco_console::decoding::Interface>)| {
        let named = interface.addresses();
        let found = matched.iter().filter(|it| it.1 == *file && !named.contains(&it.0));
        let addresses: Vec<Address> = named.iter().copied().chain(found.map(|it| it.0)).collect();
        html! {
            li.spread {
                span.strong.wrap { (name(&interface.name)) }
                span.row.muted { @for address in addresses.iter().take(ADDRESSES_MAX) { (view.account(*address)) } (value(file)) }
                (view.left_out(addresses.len().saturating_sub(ADDRESSES_MAX)))
            }
        }
    };
    let items = fitting(files.iter().map(item), 40_000);
    html! {
        @if !items.is_empty() { ul.list { @for item in &items { (item) } } }
        (view.left_out(files.len() - items.len()))
        @if view.cx.status.platform == Platform::Machine {
            p.muted { (t!(view, "Calls and events are decoded with the files in this folder: plain ABIs, and artifacts of Foundry or Hardhat.", "调用和事件按此目录中的文件解码：可以是纯 ABI，也可以是 Foundry 或 Hardhat 的编译产物。")) }
            @let source = view.cx.status.source.as_deref().and_then(|it| if it.is_file() { it.parent() } else { Some(it) });
            @let folder = source.map_or_else(|| "contracts".into(), |it| it.join("contracts"));
            (ui::command(view.cx, &format!("mkdir -p {0} && cp out/Token.sol/Token.json {0}", folder.display())))
        } @else {
            p.muted { (t!(view, "Calls and events are decoded with the entries of each labelled ConfigMap: plain ABIs, and artifacts of Foundry or Hardhat.", "调用和事件按带标签的 ConfigMap 解码：可以是纯 ABI，也可以是 Foundry 或 Hardhat 的编译产物。")) }
            @let namespace = &view.cx.status.namespace;
            (ui::command(view.cx, &format!("kubectl -n {namespace} create configmap abi --from-file=Token.json && kubectl -n {namespace} label configmap abi althing.dev/abi=true")))
        }
    }
}
