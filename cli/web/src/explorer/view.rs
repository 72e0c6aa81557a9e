//! HTML components that the explorer's pages share. This module performs no I/O.
//!
//! Text from the chain is untrusted, because anybody who may send a transaction can choose it. Such text is escaped
//! with [`plain`], truncated, and counted against the page's size limit.

use althing_cli::fisco_console::decoding::{Decoded, Field, Log, TokenStandard, plain, system_contract};
use althing_cli::status::GroupState;
use althing_cli::terminal::wrap::elide_middle;
use althing_types::{Address, B256, Bytes, NodeId, U256};
use axum::http::StatusCode;
use jiff::Timestamp;
use maud::{Markup, html};

use super::companies::{agency_of, former_agency_of};
use super::known::{Known, Source};
use super::tokens::Token;
use crate::address::encode;
use crate::context::Context;
use crate::ledger::chain::Summary;
use crate::page::{Answer, Page, Section};
use crate::states::group_name;
use crate::t;
use crate::ui::{self, Column, Table, Tone};
use crate::words::{Language, count, number};

/// The number of rows on one page of an explorer list.
pub(super) const ROWS: u64 = 25;
const NAME_CHARS_MAX: usize = 48;
/// The maximum number of administrators that are named beside an account that they list.
const LISTERS_MAX: usize = 2;
/// The maximum number of digits that are shown of a token's id.
const ID_CHARS_MAX: usize = 20;
const VALUE_CHARS_MAX: usize = 600;
/// The maximum number of characters of an argument in the one-line summary of a call.
const INLINE_CHARS_MAX: usize = 72;
/// The maximum size in bytes of the HTML for the parameters of one call or event.
const FIELDS_BYTES: usize = 10_000;
/// The number of bytes of raw input, output or code that are shown on one page.
const DATA_BYTES: usize = 2_048;

/// Takes items until their HTML totals at least `bytes` bytes. The last item may exceed the limit, so even an oversized
/// first item is returned.
pub(super) fn fitting(items: impl Iterator<Item = Markup>, bytes: usize) -> Vec<Markup> {
    let mut used = 0;
    let fits = |item: &Markup| {
        let has_room = used < bytes;
        used += item.0.len();
        has_room
    };
    items.take_while(fits).collect()
}

/// Renders an untrusted name, such as that of a contract or table, escaped and truncated.
pub(super) fn name(text: &str) -> Markup {
    ui::name(elide_middle(&plain(text), NAME_CHARS_MAX))
}

/// Renders an untrusted value as code, escaped and truncated.
pub(super) fn value(text: &str) -> Markup {
    html! { code translate="no" { bdi { (elide_middle(&plain(text), VALUE_CHARS_MAX)) } } }
}

/// Renders a message from a node or a library. It is escaped and truncated, because it may quote untrusted text.
pub(super) fn sentence(text: &str) -> Markup {
    ui::foreign(elide_middle(&plain(text), VALUE_CHARS_MAX))
}

pub(super) fn moment(unix_ms: u64) -> Timestamp {
    Timestamp::from_millisecond(unix_ms.try_into().unwrap_or(i64::MAX)).unwrap_or(Timestamp::MAX)
}

/// A top-level tab of the explorer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Tab {
    Blocks,
    Transactions,
    Events,
    Contracts,
    Tables,
    Permissions,
    Connect,
}

impl Tab {
    const ALL: [Self; 7] = [
        Self::Blocks,
        Self::Transactions,
        Self::Events,
        Self::Contracts,
        Self::Tables,
        Self::Permissions,
        Self::Connect,
    ];

    const fn segment(self) -> &'static str {
        match self {
            Self::Blocks => "blocks",
            Self::Transactions => "transactions",
            Self::Contracts => "contracts",
            Self::Tables => "tables",
            Self::Events => "events",
            Self::Permissions => "permissions",
            Self::Connect => "connect",
        }
    }

    fn title(self, language: Language) -> String {
        match self {
            Self::Blocks => t!(language, "Blocks", "区块"),
            Self::Transactions => t!(language, "Transactions", "交易"),
            Self::Contracts => t!(language, "Contracts", "合约"),
            Self::Tables => t!(language, "Tables", "数据表"),
            Self::Events => t!(language, "Events", "事件"),
            Self::Permissions => t!(language, "Permissions", "权限"),
            Self::Connect => t!(language, "Connect", "连接"),
        }
    }
}

/// The context for rendering an explorer page: the request, the group being browsed, and the contracts identified for
/// the page.
#[derive(Clone, Copy)]
pub(super) struct View<'a> {
    pub cx: &'a Context,
    pub group: &'a GroupState,
    pub known: &'a Known,
}

impl View<'_> {
    pub(super) const fn language(&self) -> Language {
        self.cx.language
    }

    /// Returns the URL of this group's explorer page at the relative path `rest`.
    pub(super) fn href(&self, rest: impl std::fmt::Display) -> String {
        format!("/groups/{}/{rest}", self.group.id)
    }

    /// Returns whether the group is known to use FISCO's tables or contract names.
    pub(super) fn uses_fisco(&self) -> bool {
        self.cx.recent.get(&self.group.id).is_some_and(|it| it.uses_fisco)
    }

    /// Wraps `body` in the page for the tab `shown`, with links to the other tabs and groups.
    pub(super) fn tab(&self, shown: Tab, body: Markup) -> Page {
        let is_offered = |tab: &Tab| *tab != Tab::Tables || shown == Tab::Tables || self.uses_fisco();
        let tabs = Tab::ALL.into_iter().filter(is_offered).map(|tab| {
            (
                html! { (tab.title(self.language())) },
                self.href(tab.segment()),
                tab == shown,
            )
        });
        let groups = self.cx.status.groups.iter().map(|group| {
            let href = format!("/groups/{}/{}", group.id, shown.segment());
            (html! { (group_name(self.cx, group)) }, href, group.id == self.group.id)
        });
        let body = html! { (ui::tabs(&t!(self, "Explorer", "区块浏览器"), tabs)) (body) };
        Page::new(Section::Explorer, shown.title(self.language()), body)
            .actions(ui::tabs(&t!(self, "Groups", "群组"), groups))
    }

    /// Wraps `body` in a detail page, such as that of a block, with breadcrumbs to the group and to the tab `under`.
    pub(super) fn detail(&self, under: Tab, title: String, body: Markup) -> Page {
        Page::new(Section::Explorer, title, body)
            .under(
                group_name(self.cx, self.group),
                format!("/network/groups/{}", self.group.id),
            )
            .under(under.title(self.language()), self.href(under.segment()))
    }

    /// Renders the link to the list at the relative path `list`, where it can be filtered and exported.
    pub(super) fn filter_link(&self, list: impl std::fmt::Display) -> Markup {
        html! { a href=(self.href(list)) { (t!(self, "Filter and export", "筛选与导出")) " →" } }
    }

    /// Returns the URL of the list of a token's transfers.
    pub(super) fn transfers(&self, contract: Address, token: &Token) -> String {
        let events = encode(&token.standard.transfer_events().join(" "));
        self.href(format_args!("events?contract={contract:#x}&event={events}"))
    }

    /// Returns the URL of a token's page, or with `id` that of one NFT.
    pub(super) fn token_href(&self, contract: Address, id: Option<U256>) -> String {
        let query = id.map(|id| format!("?id={id}")).unwrap_or_default();
        self.href(format_args!("token/{contract:#x}{query}"))
    }

    /// Renders the id of an NFT, or of a kind of ERC-1155 token, as a link to its page.
    pub(super) fn token_id(&self, contract: Address, id: U256) -> Markup {
        html! { a.token-id href=(self.token_href(contract, Some(id))) { "#" (elide_middle(&id.to_string(), ID_CHARS_MAX)) } }
    }

    /// Renders a number of a token's smallest units as whole tokens, with the token's untrusted symbol.
    pub(super) fn amount(&self, token: &Token, units: U256) -> Markup {
        ui::name(plain(&token.amount(units)))
    }

    /// Renders the amount of an ERC-20 transfer or approval in whole tokens, or the NFT of an ERC-721 transfer. It is
    /// empty for any other call or event.
    pub(super) fn amount_of(&self, contract: Option<Address>, decoded: &Decoded) -> Markup {
        let token = contract.and_then(|it| self.known.tokens.get(&it));
        if let Some((contract, token)) = contract.zip(token)
            && token.standard == TokenStandard::Erc721
            && matches!(&*decoded.name, "transferFrom" | "safeTransferFrom" | "Transfer")
            && let Some(field) = decoded.fields.get(2).filter(|it| it.kind == "uint256")
            && let Some(id) = field.value.as_str().and_then(|it| it.parse().ok())
        {
            return html! { span.amount.strong.wrap { (name(&token.symbol)) " " (self.token_id(contract, id)) } };
        }
        let has_amount = matches!(
            &*decoded.name,
            "transfer" | "transferFrom" | "approve" | "Transfer" | "Approval"
        );
        let token = token.filter(|it| has_amount && it.standard == TokenStandard::Erc20);
        let last = decoded.fields.last().filter(|it| it.kind == "uint256");
        let units = last.and_then(|it| it.value.as_str()?.parse().ok());
        html! { @if let Some((token, units)) = token.zip(units) { span.amount.strong.wrap { (self.amount(token, units)) } } }
    }

    pub(super) fn block(&self, height: u64) -> Markup {
        html! { a.number href=(self.href(format_args!("block/{height}"))) { (number(height)) } }
    }

    pub(super) fn transaction(&self, hash: B256) -> Markup {
        ui::hash(
            self.cx,
            &hash.to_string(),
            None,
            Some(&self.href(format_args!("tx/{hash}"))),
        )
    }

    pub(super) fn node(&self, id: &NodeId) -> Markup {
        let name = self.cx.status.node_by_id(id).map(|node| node.name.as_str());
        let href = name.map(|name| format!("/network/nodes/{name}"));
        ui::hash(self.cx, &id.to_string(), name, href.as_deref())
    }

    /// Returns the name of the system contract or agency that `address` belongs to. Unlike other contract names, an
    /// attacker cannot choose these.
    pub(super) fn trusted_name(&self, address: Address) -> Option<&str> {
        system_contract(address)
            .map(|it| it.name.as_str())
            .or_else(|| agency_of(&self.cx.status, address))
    }

    /// Renders a link to an account or contract. An untrusted contract name is shown next to the address and never in
    /// its place, because another contract could claim the same name. Any other account is followed by the
    /// administrators that list it.
    pub(super) fn account(&self, address: Address) -> Markup {
        let whole = format!("{address:#x}");
        let trusted = self.trusted_name(address);
        let link = ui::hash(
            self.cx,
            &whole,
            trusted,
            Some(&self.href(format_args!("address/{whole}"))),
        );
        if trusted.is_some() {
            return link;
        }
        let contract = self.known.contracts.get(&address).map(|it| it.name.as_str());
        match contract.or_else(|| self.known.tokens.get(&address)?.label()) {
            Some(label) => html! { span.named { span.tag { (name(label)) } (link) } },
            None if let Some(remark) = self.affiliation(address) => {
                html! { span.affiliated { (link) span.muted.small { (remark) } } }
            }
            None => link,
        }
    }

    /// Renders which agency once had `account` as its governance account, or else which administrators list it.
    fn affiliation(&self, account: Address) -> Option<Markup> {
        let status = &self.cx.status;
        if let Some(agency) = former_agency_of(status, account) {
            return Some(html! { (t!(self, "replaced key of ", "已更换的密钥，原属 ")) (ui::name(agency)) });
        }
        let listers = self.known.lists.listers(account);
        let label = |it: &Address| agency_of(status, *it).map_or_else(|| ui::short(&format!("{it:#x}")), str::to_owned);
        let names: Vec<_> = listers.iter().take(LISTERS_MAX).map(label).collect();
        let more = listers.len() - names.len();
        (!names.is_empty()).then(|| {
            html! {
                (t!(self, "listed by ", "列入名单：")) (ui::name(names.join(&t!(self, ", ", "、"))))
                @if more > 0 { (t!(self, " and {more} more", "，另有 {more} 家")) }
            }
        })
    }

    /// Renders what "listed by" means if one of `accounts` is listed, and a warning if not all lists were read.
    pub(super) fn lists_note(&self, mut accounts: impl Iterator<Item = Address>) -> Markup {
        let lists = &self.known.lists;
        let has_listed = accounts.any(|it| !lists.listers(it).is_empty());
        html! {
            @if has_listed || lists.is_partial {
                p.muted.small {
                    @if has_listed { (t!(self, "Any administrator can list any account, so a listing does not prove who owns the account. ", "任何管理员都可以把任意账户列入名单，因此名单不能证明账户的归属。")) }
                    @if lists.is_partial { (t!(self, "Not all administrators' lists were read in full, so some listings may be missing.", "并非所有管理员的名单都已完整读取，部分名单信息可能缺失。")) }
                }
            }
        }
    }

    /// Renders a note on which account registered the contract's name in the contract name service (CNS), or that CNS
    /// names are not used because its history is too long.
    pub(super) fn registrant(&self, contract: Option<Address>) -> Markup {
        let is_users = contract.is_some_and(|it| system_contract(it).is_none());
        let source = contract
            .and_then(|it| self.known.contracts.get(&it))
            .map(|it| &it.source);
        match source {
            Some(Source::Registered { by, .. }) => html! {
                p.muted.small { (t!(self, "The contract's name and ABI are from CNS, registered by ", "合约的名称和 ABI 来自 CNS，注册者 ")) (self.account(*by)) }
            },
            None if is_users => self.names_cut(),
            _ => html! {},
        }
    }

    pub(super) fn names_cut(&self) -> Markup {
        html! {
            @if self.known.names_are_cut {
                p.muted.small { (t!(self, "Names and ABIs from CNS are not used: its history is too long to tell which registration came first. Add an ABI file.", "未使用 CNS 中的名称和 ABI：其历史过长，无法确定哪次注册最早。请添加 ABI 文件。")) }
            }
        }
    }

    pub(super) fn table(&self, table: &str) -> Markup {
        // No table can have a longer name, so omit the link.
        let href = (table.len() <= 64).then(|| self.href(format_args!("tables?table={}", encode(table))));
        html! { a href=[href] { (name(table)) } }
    }

    pub(super) fn status(&self, status: u64) -> Markup {
        match status {
            0 => ui::badge(Tone::Good, t!(self, "Succeeded", "成功")),
            _ => ui::badge(Tone::Bad, t!(self, "Failed", "失败")),
        }
    }

    pub(super) fn call(&self, to: Option<Address>, input: &[u8]) -> Option<Decoded> {
        let mut interfaces = self.known.interfaces(to);
        match to {
            Some(_) => interfaces.find_map(|interface| interface.call(input)),
            None => interfaces.find_map(|interface| interface.creation(input)),
        }
    }

    /// Renders the name of the function that `input` calls, or its selector if no known ABI has it.
    pub(super) fn function(&self, to: Option<Address>, input: &[u8]) -> Markup {
        let known = self
            .known
            .interfaces(to)
            .find_map(|interface| interface.function_name(input));
        html! {
            @match (to, known) {
                (None, _) => span.muted { (t!(self, "Creation", "部署合约")) },
                (_, Some(function)) => code.function { (name(&function)) },
                _ if input.is_empty() => span.muted { (t!(self, "No input", "无输入")) },
                _ => code.muted { (input.iter().take(4).collect::<Bytes>()) },
            }
        }
    }

    /// Renders a decoded call on one line, such as `transfer(0x12ab…cdef, 25)`.
    pub(super) fn line(&self, decoded: &Decoded) -> Markup {
        html! { code.call translate="no" { b { (name(&decoded.name)) } (self.inline(&decoded.fields)) } }
    }

    /// Renders the first six values of `fields`, abbreviated, as a list in parentheses.
    pub(super) fn inline(&self, fields: &[Field]) -> Markup {
        let text = |field: &Field| match address_in(field) {
            Some(address) => self
                .trusted_name(address)
                .map_or_else(|| ui::short(&field.text), str::to_owned),
            None => elide_middle(&field.text, INLINE_CHARS_MAX),
        };
        html! {
            "("
            @for (index, field) in fields.iter().take(6).enumerate() { @if index > 0 { ", " } bdi { (text(field)) } }
            @if fields.len() > 6 { ", …" }
            ")"
        }
    }

    /// Renders decoded parameters with their names, types and values. `of` is the contract that they belong to; for a
    /// system contract, nodeIDs and table names become links.
    pub(super) fn fields(&self, of: Option<Address>, fields: &[Field]) -> Markup {
        let is_system = of.and_then(system_contract).is_some();
        let shown = |field: &Field| {
            let text = field.value.as_str().unwrap_or_default();
            match (address_in(field), text.parse::<NodeId>()) {
                (Some(address), _) => self.account(address),
                (_, Ok(id)) if is_system && field.name == "node" => self.node(&id),
                _ if is_system && field.name == "table" => self.table(text),
                _ => value(&field.text),
            }
        };
        let row = |(index, field): (usize, &Field)| {
            let label = if field.name.is_empty() {
                format!("#{index}")
            } else {
                field.name.clone()
            };
            html! { div { dt { (name(&label)) " " code.kind { (name(&field.kind)) } } dd { (shown(field)) } } }
        };
        let rows = fitting(fields.iter().enumerate().map(row), FIELDS_BYTES);
        html! {
            @if !rows.is_empty() { dl.fields { @for row in &rows { (row) } } }
            (self.left_out(fields.len() - rows.len()))
        }
    }

    pub(super) fn left_out(&self, more: usize) -> Markup {
        html! { @if more > 0 { p.muted.small { (t!(self, "{more} more are not shown.", "另有 {more} 项未显示。")) } } }
    }

    /// Renders an event with its decoded parameters, or with its raw topics and data if no ABI matches. `aside` shows
    /// the event's origin next to its name.
    pub(super) fn event(&self, log: &Log, aside: &Markup) -> Markup {
        let decoded = self.known.event(log);
        html! {
            li.stack {
                div.spread {
                    @match &decoded {
                        Some(event) => span.row { code.function { (name(&event.name)) } (self.amount_of(Some(log.address), event)) },
                        None => span.muted { (t!(self, "An event without a known ABI", "ABI 未知的事件")) },
                    }
                    span.row.muted { (aside) }
                }
                @match &decoded {
                    Some(event) => (self.fields(Some(log.address), &event.fields)),
                    None => dl.fields {
                        @for (index, topic) in log.topics.iter().enumerate() {
                            div { dt { (t!(self, "Topic {index}", "主题 {index}")) } dd { code { (topic) } } }
                        }
                        div { dt { (t!(self, "Data", "数据")) } dd { (value(&log.data.to_string())) } }
                    },
                }
            }
        }
    }

    /// Renders a collapsible, paginated hex dump of `data`. The URL parameter named `id` gives the offset. The dump
    /// starts expanded if that parameter is present or `is_open` is set.
    pub(super) fn data(&self, id: &str, title: &str, data: &[u8], is_open: bool) -> Markup {
        let asked: Option<usize> = self.cx.address.query.parsed(id);
        let from = asked.unwrap_or(0).min(data.len());
        let to = (from + DATA_BYTES).min(data.len());
        let link = |from: usize| format!("{}#{id}", self.cx.address.with(id, Some(&from.to_string())));
        let size = count(self.language(), data.len(), ["byte", "bytes", "字节"]);
        html! {
            @if !data.is_empty() {
                details id=(id) open[is_open || asked.is_some()] {
                    summary { (title) " · " (size) }
                    div.stack {
                        (ui::listing(self.cx, &Bytes::copy_from_slice(&data[from..to]).to_string()))
                        @if to - from < data.len() {
                            div.spread {
                                span.muted.small { (t!(self, "Bytes {a} to {b}", "第 {a} 至 {b} 字节", a = number(from + 1), b = number(to))) }
                                (ui::pager(self.cx, (from > 0).then(|| link(from.saturating_sub(DATA_BYTES))), (to < data.len()).then(|| link(to))))
                            }
                        }
                    }
                }
            }
        }
    }

    /// Builds a table of transactions. If `is_one_block` is set, it shows each transaction's index instead of its block
    /// and time.
    pub(super) fn transactions(&self, listed: &[Summary], is_one_block: bool) -> Table {
        let mut columns = vec![Column::text(t!(self, "Transaction", "交易"))];
        if is_one_block {
            columns.push(Column::text(t!(self, "Index", "序号")));
        } else {
            columns.extend([t!(self, "Block", "区块"), t!(self, "Time", "时间")].map(Column::text));
        }
        let titles = [
            t!(self, "From", "发送方"),
            t!(self, "To", "接收方"),
            t!(self, "Function", "函数"),
            t!(self, "Status", "状态"),
        ];
        columns.extend(titles.map(Column::text));
        let mut table = Table::new(columns);
        for it in listed {
            let mut cells = vec![self.transaction(it.hash)];
            if is_one_block {
                cells.push(html! { (number(it.position.index)) });
            } else {
                cells.extend([
                    self.block(it.position.height),
                    ui::ago(self.cx, moment(it.timestamp_ms)),
                ]);
            }
            let to = it
                .to
                .or(it.contract_address)
                .map_or_else(|| html! { "–" }, |to| self.account(to));
            cells.extend([
                self.account(it.from),
                to,
                self.function(it.to, &it.selector),
                self.status(it.fisco_status),
            ]);
            table.row(it.position, cells);
        }
        table
    }

    /// Renders the end of a list of transactions whose older blocks no node has.
    pub(super) fn pruned_transactions(&self) -> Markup {
        let title = t!(
            self,
            "No reachable node has the older blocks",
            "可访问的节点都没有更早的区块"
        );
        let advice = t!(
            self,
            "A node with storage.archive keeps all of them.",
            "启用 storage.archive 的节点会保留全部区块。"
        );
        ui::empty(title, html! { p { (advice) } })
    }

    /// Renders the "Newest" and "Older" links of a list that is paginated with the URL parameter `before`. `next` is
    /// that parameter's value for the next older page.
    pub(super) fn older(&self, next: Option<impl ToString>) -> Markup {
        let address = &self.cx.address;
        let has_newer = address.query.get("before").is_some();
        html! {
            @if has_newer || next.is_some() {
                div.pager {
                    @if has_newer { a.button href=(address.with("before", None)) { "← " (t!(self, "Newest", "最新")) } }
                    @if let Some(next) = next {
                        a.button rel="next" href=(address.with("before", Some(&next.to_string()))) { (t!(self, "Older", "更早")) " →" }
                    }
                }
            }
        }
    }

    /// Renders a warning that lists the ABI files that could not be read, if there are any.
    pub(super) fn skipped_files(&self) -> Markup {
        let skipped = &self.known.files.skipped;
        let line = |(file, why): &(String, String)| html! { p { (value(file)) ": " (sentence(why)) } };
        let lines = fitting(skipped.iter().map(line), 4_000);
        let body = html! { @for line in &lines { (line) } (self.left_out(skipped.len() - lines.len())) };
        html! {
            @if !skipped.is_empty() {
                div #skipped { (ui::callout(Tone::Warning, t!(self, "These ABI files are skipped", "已跳过以下 ABI 文件"), body)) }
            }
        }
    }
}

fn address_in(field: &Field) -> Option<Address> {
    if field.kind != "address" {
        return None;
    }
    field.value.as_str()?.parse().ok()
}

/// Returns the addresses of the contracts that the given transactions call or create.
pub(super) fn recipients(listed: &[Summary]) -> Vec<Address> {
    let called = listed.iter().filter(|it| it.input_bytes > 0);
    called.filter_map(|it| it.to.or(it.contract_address)).collect()
}

/// Builds the 404 page for a block or transaction that does not exist. The page updates live, so it shows the item as
/// soon as it appears.
pub(super) fn missing(cx: &Context, group: &GroupState, under: Tab, title: String, why: &str) -> Answer {
    let body = ui::callout(Tone::Unknown, t!(cx, "Not found", "未找到"), html! { p.wrap { (why) } });
    let page = View {
        cx,
        group,
        known: &Known::default(),
    }
    .detail(under, title, body);
    page.status(StatusCode::NOT_FOUND).into()
}

/// Renders a hash or an address in full, with a copy button.
pub(super) fn whole(cx: &Context, text: &str) -> Markup {
    html! { span.whole { code { (text) } (ui::copy(cx, text)) } }
}

/// Returns the shell command that runs `command` in the `console` for this page's namespace and group.
pub(super) fn console_line(view: View<'_>, command: &str) -> String {
    let status = &view.cx.status;
    status.platform.command(
        &status.namespace,
        &format!("console --group {} {command}", view.group.id),
    )
}
