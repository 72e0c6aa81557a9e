//! The explorer's pages for FISCO's tables: the list of known tables, a table's fields, and the rows stored under a
//! key.

use std::collections::{BTreeMap, BTreeSet};

use althing_governance::fisco_abi::{CRUD, KV_TABLE_FACTORY, PERMISSION, TABLE_FACTORY};
use maud::{Markup, html};
use serde_json::{Value, json};

use super::account::{accounts, granted};
use super::contracts::rows;
use super::journal::Journal;
use super::known::{Known, Memory};
use super::view::{ROWS, Tab, View, console_line, fitting, moment, name, value};
use crate::address::encode;
use crate::context::Context;
use crate::ledger::chain::{Chain, inner_json};
use crate::page::Answer;
use crate::t;
use crate::ui::{self, Column, Table};

/// The maximum length in bytes of a table key.
const KEY_BYTES_MAX: usize = 255;
/// The maximum number of fields for which rows are shown as a grid. With more, each row is shown as a list.
const COLUMNS_MAX: usize = 8;
/// The maximum size in bytes of the HTML for one page of table rows.
const ROWS_BYTES: usize = 70_000;

type Row = BTreeMap<String, String>;

/// Fetches the field names of a table, key first. Returns `None` if the table does not exist.
pub(super) async fn fields(chain: Chain<'_>, table: &str) -> anyhow::Result<Option<Vec<String>>> {
    let [found] = chain.system([(CRUD, "desc", vec![table.to_owned()])]).await?;
    let lists = found.iter().filter_map(Value::as_str);
    let fields: Vec<_> = lists
        .flat_map(|list| list.split_terminator(','))
        .map(str::to_owned)
        .collect();
    Ok((!fields.is_empty()).then_some(fields))
}

pub(super) async fn page(cx: &Context, chain: Chain<'_>, memory: &Memory) -> anyhow::Result<Answer> {
    let view = View {
        cx,
        group: chain.group,
        known: &Known::default(),
    };
    let table = cx.address.query.get("table").filter(|it| it.len() <= KEY_BYTES_MAX);
    // The key is not trimmed, because spaces in it are significant.
    let key = cx
        .address
        .query
        .all("key")
        .next()
        .filter(|it| (1..=KEY_BYTES_MAX).contains(&it.len()));
    let shown = match table {
        Some(table) => one(view, chain, memory, table, key).await?,
        None => created(
            view,
            &*memory.journal(chain, TABLE_FACTORY).await?,
            &*memory.journal(chain, KV_TABLE_FACTORY).await?,
        ),
    };
    let form = html! {
        form.inputs action=(view.href("tables")) {
            label.field { span { (t!(cx, "Table", "表名")) } input name="table" value=[table] required maxlength=(KEY_BYTES_MAX) spellcheck="false"; }
            label.field { span { (t!(cx, "Key", "主键")) } input name="key" value=[key] maxlength=(KEY_BYTES_MAX) spellcheck="false"; }
            button.button.primary { (t!(cx, "Show rows", "查询记录")) }
        }
        p.muted.small { (t!(cx, "A table is read by key: the ledger keeps no list of a table's keys.", "数据表按主键读取：账本不保存主键的列表。")) }
    };
    Ok(view
        .tab(
            Tab::Tables,
            html! { (ui::card("query", t!(cx, "Read a table", "读取数据表"), form)) (shown) },
        )
        .into())
}

fn created(view: View<'_>, plain: &Journal, by_key: &Journal) -> Markup {
    let mut all: Vec<_> = plain.writes().chain(by_key.writes()).collect();
    all.sort_by_key(|(transaction, _)| std::cmp::Reverse(transaction.position));
    let (shown, pager) = rows(view.cx, &all);
    let titles = [
        t!(view, "Table", "表名"),
        t!(view, "Key", "主键"),
        t!(view, "Fields", "字段"),
        t!(view, "Created by", "创建者"),
        t!(view, "Time", "时间"),
    ];
    let mut table = Table::new(titles.map(Column::text));
    for (transaction, [title, key, fields]) in shown {
        let cells = [
            html! { strong.wrap { (view.table(title)) } },
            html! { code { (name(key)) } },
            value(&fields.replace(',', ", ")),
            view.account(transaction.from),
            ui::ago(view.cx, moment(transaction.timestamp_ms)),
        ];
        table.row(transaction.position, cells);
    }
    let hint = t!(
        view,
        "A table that a contract created is not listed. Enter its name above, or follow its link in a transaction's call tree.",
        "由合约创建的数据表不在此列。请在上方输入表名，或点击交易调用树中的链接。"
    );
    let body = html! {
        @if all.is_empty() {
            (ui::empty(t!(view, "No transaction has created a table directly", "还没有交易直接创建数据表"), html! {
                p { (hint) }
                (ui::command(view.cx, &console_line(view, "'create table goods (shelf text primary key, name text)'")))
            }))
        } @else {
            (table) (pager) p.muted.small { (hint) }
        }
    };
    ui::card("tables", t!(view, "Newest tables", "最新的数据表"), body)
}

async fn one(
    view: View<'_>,
    chain: Chain<'_>,
    memory: &Memory,
    table: &str,
    key: Option<&str>,
) -> anyhow::Result<Markup> {
    let Some(fields) = fields(chain, table).await? else {
        let help = html! { p { (name(table)) } };
        return Ok(ui::card(
            "table",
            t!(view, "Table", "数据表"),
            ui::empty(
                t!(view, "The group has no table of this name", "该群组没有这张数据表"),
                help,
            ),
        ));
    };
    let [writers] = chain
        .system([(PERMISSION, "queryByName", vec![table.to_owned()])])
        .await?;
    let journal = memory.journal(chain, CRUD).await?;
    let mut found = html! {};
    if let Some(key) = key {
        // The contract takes offsets of 31 bits.
        let from = view.cx.address.query.parsed::<u32>("from").unwrap_or(0).min(1 << 30) as usize;
        let condition = json!({"limit": {"limit": format!("{from},{}", ROWS + 1)}}).to_string();
        let [selected] = chain
            .system([(
                CRUD,
                "select",
                vec![table.to_owned(), key.to_owned(), condition, String::new()],
            )])
            .await?;
        found = ui::card_with(
            "rows",
            t!(view, "Rows", "记录"),
            value(key),
            show_rows(view, &fields, inner_json(&selected), from),
        );
    }
    let mut seen = BTreeSet::new();
    let keys = journal
        .writes()
        .filter(|(_, [of, key, _])| of == table && seen.insert(key))
        .take(ROWS as usize);
    let link = |(_, [_, key, _]): (_, &[String; 3])| {
        html! {
            a.tag href=(view.href(format_args!("tables?table={}&key={}", encode(table), encode(key)))) { (name(key)) }
        }
    };
    let keys = fitting(keys.map(link), 12_000);
    let mut facts = vec![
        (t!(view, "Key", "主键"), value(&fields[0])),
        (t!(view, "Fields", "字段"), value(&fields[1..].join(", "))),
        (
            t!(view, "May write", "可写入"),
            accounts(
                view,
                &granted(&writers),
                t!(view, "every account that may send", "所有可发送交易的账户"),
            ),
        ),
    ];
    if !keys.is_empty() {
        facts.push((
            t!(view, "Keys that clients wrote lately", "客户端最近写入的主键"),
            html! { span.row { @for key in &keys { (key) } } },
        ));
    }
    Ok(html! { (found) (ui::card("table", name(table), ui::facts(facts))) })
}

fn show_rows(view: View<'_>, fields: &[String], rows: Option<Vec<Row>>, from: usize) -> Markup {
    let Some(rows) = rows else {
        return ui::empty(
            t!(
                view,
                "The rows are too large for one call",
                "记录过大，一次调用无法读取"
            ),
            html! {},
        );
    };
    let cell = |row: &Row, field: &String| value(row.get(field).map_or("", String::as_str));
    let as_list = |row: &Row| {
        let pairs = fitting(
            fields
                .iter()
                .map(|field| html! { div { dt { (name(field)) } dd { (cell(row, field)) } } }),
            20_000,
        );
        html! { li { dl.fields { @for pair in &pairs { (pair) } } (view.left_out(fields.len() - pairs.len())) } }
    };
    let lists = fitting(rows.iter().take(ROWS as usize).map(as_list), ROWS_BYTES);
    let end = from + lists.len();
    let link = |from: usize| view.cx.address.with("from", Some(&from.to_string()));
    html! {
        @if rows.is_empty() {
            (ui::empty(t!(view, "No rows under this key", "该主键下没有记录"), html! {}))
        } @else if fields.len() > COLUMNS_MAX {
            ul.list { @for list in &lists { (list) } }
        } @else {
            div.records translate="no" { (grid(fields, &rows[..lists.len()], from, cell)) }
        }
        (ui::pager(view.cx, (from > 0).then(|| link(from.saturating_sub(ROWS as usize))), (lists.len() < rows.len()).then(|| link(end))))
    }
}

fn grid(fields: &[String], rows: &[Row], from: usize, cell: impl Fn(&Row, &String) -> Markup) -> Table {
    let titles = fields
        .iter()
        .map(|field| althing_cli::fisco_console::decoding::plain(field));
    let mut table = Table::new(titles.map(Column::text).collect::<Vec<_>>());
    for (index, row) in (from..).zip(rows) {
        table.row(index, fields.iter().map(|field| cell(row, field)).collect::<Vec<_>>());
    }
    table
}
