//! The explorer's page for one transaction, which shows its status, decoded call and result, events and call tree.

use althing_cli::describe_error;
use althing_cli::fisco_console::decoding::{Field, plain, revert_reason, system_contract};
use althing_types::genesis::ConsensusKind;
use althing_types::rpc_code::INCOMPLETE_TRACE;
use althing_types::text::with_ellipsis;
use althing_types::{Address, B256, Bytes, U256};
use anyhow::Context as _;
use futures::StreamExt;
use maud::{Markup, html};
use serde::Deserialize;
use serde_json::json;

use super::codes::{code_meaning, status_meaning};
use super::known::Memory;
use super::view::{Tab, View, fitting, missing, moment, sentence, value, whole};
use crate::context::Context;
use crate::ledger::chain::{Chain, Position, Receipt, Summary};
use crate::page::Answer;
use crate::t;
use crate::ui::{self, Tone};
use crate::words::{count, number};

/// The maximum size in bytes of the HTML for a page's list of events and, separately, for its list of calls.
const LIST_BYTES: usize = 40_000;
/// The number of events, and of calls, for which the contract's ABI is looked up. It is more than can be displayed
/// within [`LIST_BYTES`].
const LOOKED_UP: usize = 120;
/// The maximum indentation level of the call tree. Deeper calls are not indented further.
const INDENT_MAX: usize = 6;
/// The maximum number of characters of an input that are shown as text. The raw input has all of it.
const TEXT_CHARS_MAX: usize = 4_000;

/// A transaction as returned by FISCO's `getTransactionByHash`. `to` is the zero address for a contract creation.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Signed {
    from: Address,
    to: Address,
    input: Bytes,
    value: U256,
    nonce: U256,
    /// The last block that may include the transaction. It is zero for Ethereum-format transactions, which unlike
    /// FISCO-format ones have no such limit.
    block_limit: U256,
}

impl Signed {
    fn is_in_fisco_format(&self) -> bool {
        !self.block_limit.is_zero()
    }

    /// Returns whether to show the fields of FISCO's format. Althing's own programs, such as relayers, call system contracts in that
    /// format, which does not concern a reader who has no application for FISCO.
    fn shows_fisco_fields(&self, view: View<'_>) -> bool {
        self.is_in_fisco_format() && (view.uses_fisco() || system_contract(self.to).is_none())
    }
}

/// One call and its nested calls, in the format of geth's `callTracer`.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Frame {
    #[serde(rename = "type")]
    kind: String,
    to: Option<Address>,
    input: Bytes,
    output: Bytes,
    value: U256,
    gas_used: U256,
    error: Option<String>,
    calls: Vec<Frame>,
    /// Whether the node has left out the inner calls.
    #[serde(skip)]
    is_incomplete: bool,
}

impl Frame {
    /// Moves the node's mark of an incomplete trace out of this top call's error. The call would otherwise be shown as failed.
    fn without_mark(mut self) -> Self {
        if let Some(own) = self
            .error
            .as_ref()
            .and_then(|error| error.strip_suffix(INCOMPLETE_TRACE))
        {
            self.error = own.strip_suffix("; ").map(str::to_owned);
            self.is_incomplete = true;
        }
        self
    }

    /// Returns this call and all nested calls in execution order, each with its nesting depth.
    fn flattened(&self) -> Vec<(usize, &Self)> {
        let mut frames = Vec::new();
        let mut open = vec![(0, self)];
        while let Some((depth, frame)) = open.pop() {
            frames.push((depth, frame));
            open.extend(frame.calls.iter().rev().map(|call| (depth + 1, call)));
        }
        frames
    }
}

pub(super) async fn page(cx: &Context, chain: Chain<'_>, memory: &Memory, hash: B256) -> anyhow::Result<Answer> {
    // Fetch the transaction and its receipt separately: both contain the input, which can take half of the maximum
    // response size.
    let signed: Option<Signed> = chain.ask(("getTransactionByHash", json!([chain.id(), hash]))).await?;
    let Some(signed) = signed else {
        let why = t!(
            cx,
            "No block of this group has {hash}, and it does not wait in the node's pool.",
            "该群组的区块中没有 {hash}，节点的交易池中也没有。"
        );
        return Ok(missing(
            cx,
            chain.group,
            Tab::Transactions,
            t!(cx, "No such transaction", "没有这笔交易"),
            &why,
        ));
    };
    let receipt: Option<Receipt> = chain.ask(("getTransactionReceipt", json!([chain.id(), hash]))).await?;
    let Some(receipt) = receipt else {
        let known = memory.identify(chain, vec![signed.to]).await?;
        return Ok(waiting(
            View {
                cx,
                group: chain.group,
                known: &known,
            },
            hash,
            &signed,
        ));
    };
    let after = Position {
        height: receipt.block_number,
        index: receipt.transaction_index + 1,
    };
    let summary = chain
        .list(None, Some(after), 1)
        .await?
        .transactions
        .pop()
        .context("the node does not list the transaction")?;
    let trace = chain
        .ask::<Frame>(("debug_traceTransaction", json!([hash, {"tracer": "callTracer"}])))
        .await
        .map(Frame::without_mark);
    let frames = trace.as_ref().map(Frame::flattened);
    let first = |field| cx.address.query.parsed(field).unwrap_or(0);
    let mut addresses: Vec<_> = summary.to.or(summary.contract_address).into_iter().collect();
    addresses.extend(
        receipt
            .logs
            .iter()
            .skip(first("events"))
            .take(LOOKED_UP)
            .map(|log| log.address),
    );
    addresses.extend(
        frames
            .iter()
            .flatten()
            .skip(first("calls"))
            .take(LOOKED_UP)
            .filter_map(|(_, frame)| frame.to),
    );
    let emitters = receipt
        .logs
        .iter()
        .skip(first("events"))
        .take(LOOKED_UP)
        .map(|log| log.address);
    let candidates = summary.to.into_iter().chain(emitters).collect();
    let known = memory.identify_with_tokens(chain, addresses, candidates).await?;
    let view = View {
        cx,
        group: chain.group,
        known: &known,
    };
    let messages = super::messages::card(view, chain, &receipt.logs).await;
    let body = html! {
        (failure(view, summary.to, &receipt))
        @if summary.authorizations > 0 {
            (ui::callout(Tone::Warning, t!(cx, "It has authorisations (EIP-7702)", "包含授权（EIP-7702）"), html! {
                p { (t!(cx, "An authorisation makes an account run the code of a contract, in this and later transactions.", "授权会使账户在本交易及后续交易中运行某个合约的代码。")) }
            }))
        }
        (view.skipped_files())
        div.halves {
            (ui::card("facts", t!(cx, "Details", "详情"), facts(view, &signed, &summary, &receipt)))
            (ui::card("call", t!(cx, "Call", "调用"), html! { (call(view, summary.to, &signed.input)) (result(view, summary.to, &receipt)) (view.registrant(summary.to)) }))
        }
        (messages)
        (events(view, &receipt))
        (call_tree(view, &frames))
    };
    let page = view.detail(Tab::Transactions, t!(cx, "Transaction", "交易"), body);
    // Disable live updates: the transaction cannot change, and every render re-executes its block for the trace.
    Ok(page.lead(whole(cx, &hash.to_string())).still().into())
}

/// Sends the proof of a transaction as a file, which is the one that `proof get` writes.
pub(super) async fn proof(chain: Chain<'_>, hash: B256) -> anyhow::Result<Answer> {
    let Some(file) = chain.receipt_proof(hash, 0).await? else {
        return Ok(Answer::NotFound);
    };
    Ok(Answer::Stream {
        name: althing_cli::proof::file_name(&hash),
        media_type: "application/octet-stream",
        chunks: futures::stream::iter([file.into()]).boxed(),
    })
}

/// Renders the link to the proof of a transaction, or the reason why its group has none.
fn proof_link(view: View<'_>, hash: B256) -> Markup {
    if view.group.protocol == Some(ConsensusKind::Raft) {
        return html! { span.muted { (t!(view, "None, because the group uses Raft", "该群组使用 Raft，无法提供证明")) } };
    }
    html! {
        a #proof href={ "/groups/" (view.group.id) "/tx/" (hash) "/proof" } download {
            (t!(view, "Download a file that can be verified without a node", "下载无需节点即可验证的文件"))
        }
        br;
        span.muted {
            (t!(view, "It reveals the whole transaction. Its reader needs the genesis: see ", "该文件会公开整笔交易。验证者还需要创世配置，参见 "))
            code { "docs/guides/proofs.md" }
        }
    }
}

fn waiting(view: View<'_>, hash: B256, signed: &Signed) -> Answer {
    let to = Some(signed.to).filter(|to| !to.is_zero());
    let mut facts = vec![
        (
            t!(view, "Status", "状态"),
            ui::badge(Tone::Unknown, t!(view, "Waits for a block", "等待打包")),
        ),
        (t!(view, "From", "发送方"), view.account(signed.from)),
    ];
    facts.extend(to.map(|to| (t!(view, "To", "接收方"), view.account(to))));
    facts.extend(ordering(view, signed));
    let body = html! {
        div.halves {
            (ui::card("facts", t!(view, "Details", "详情"), ui::facts(facts)))
            (ui::card("call", t!(view, "Call", "调用"), call(view, to, &signed.input)))
        }
    };
    let page = view.detail(Tab::Transactions, t!(view, "Transaction", "交易"), body);
    page.lead(whole(view.cx, &hash.to_string())).into()
}

fn ordering(view: View<'_>, signed: &Signed) -> Vec<(String, Markup)> {
    if !signed.is_in_fisco_format() {
        return vec![(t!(view, "Nonce", "账户序号"), html! { (number(signed.nonce)) })];
    }
    if !signed.shows_fisco_fields(view) {
        return vec![];
    }
    vec![
        (
            t!(view, "Random id", "随机数"),
            ui::hash(view.cx, &format!("{:#x}", signed.nonce), None, None),
        ),
        (
            t!(view, "Block limit", "块高上限"),
            html! { (number(signed.block_limit)) },
        ),
    ]
}

fn facts(view: View<'_>, signed: &Signed, summary: &Summary, receipt: &Receipt) -> Markup {
    let at = moment(summary.timestamp_ms);
    let mut facts = vec![(t!(view, "Status", "状态"), view.status(receipt.status))];
    if signed.shows_fisco_fields(view) {
        let status = value(&format!("{:#x} {}", receipt.status, receipt.status_msg));
        facts.push((t!(view, "In FISCO's receipt", "FISCO 回执状态"), status));
    }
    facts.extend([
        (
            t!(view, "Block", "区块"),
            html! {
                (view.block(receipt.block_number)) span.muted { " · " (t!(view, "index {n}", "序号 {n}", n = number(receipt.transaction_index))) }
            },
        ),
        (t!(view, "Time", "时间"), ui::time(view.cx, at)),
        (t!(view, "From", "发送方"), view.account(summary.from)),
    ]);
    facts.extend(summary.to.map(|to| (t!(view, "To", "接收方"), view.account(to))));
    facts.extend(
        summary
            .contract_address
            .map(|new| (t!(view, "Created", "创建的合约"), view.account(new))),
    );
    if !signed.value.is_zero() {
        facts.push((
            t!(view, "Value", "金额"),
            html! { span.wrap { (number(signed.value)) " wei" } },
        ));
    }
    facts.push((t!(view, "Gas used", "Gas 用量"), html! { (number(receipt.gas_used)) }));
    facts.extend(ordering(view, signed));
    facts.push((t!(view, "Proof", "证明"), proof_link(view, summary.hash)));
    html! { (ui::facts(facts)) (view.lists_note([summary.from].into_iter())) }
}

/// Renders a notice that explains why a transaction or call failed, or what a system contract's negative result code
/// means. The markup is empty on success.
pub(super) fn failure(view: View<'_>, to: Option<Address>, receipt: &Receipt) -> Markup {
    if receipt.status != 0 {
        let reason = revert_reason(view.known.interfaces(to), &receipt.output);
        let body = html! { @if let Some(reason) = &reason { p #reason { (value(reason)) } } };
        return ui::callout(
            Tone::Bad,
            status_meaning(view.language(), receipt.status, reason.as_deref()),
            body,
        );
    }
    let fields = to
        .and_then(system_contract)
        .and_then(|it| it.result(&receipt.input, &receipt.output));
    let code = fields.and_then(|fields| {
        fields
            .first()
            .filter(|it| it.kind == "int256")?
            .text
            .parse::<i64>()
            .ok()
    });
    html! {
        @if let Some(code) = code.filter(|code| *code < 0) {
            (ui::callout(Tone::Warning, t!(view, "The contract refused with the code {code}", "合约已拒绝，返回码 {code}"), html! {
                p { (code_meaning(view.language(), code)) }
            }))
        }
    }
}

fn call(view: View<'_>, to: Option<Address>, input: &[u8]) -> Markup {
    let decoded = view.call(to, input);
    let text = if to.is_some() { as_text(input) } else { None };
    let shows_hex = decoded.is_none() && text.is_none() && input.len() <= 512;
    html! {
        @if let Some(decoded) = &decoded {
            p.headline { (view.line(decoded)) }
            (view.amount_of(to, decoded))
            (view.fields(to, &decoded.fields))
        } @else if let Some(text) = text {
            h3 { (t!(view, "The input as text", "输入数据（文本形式）")) }
            p.headline.text-input #text { (ui::name(text)) }
        } @else if input.is_empty() {
            (ui::empty(t!(view, "It has no input, and calls no function", "没有输入数据，未调用任何函数"), html! {}))
        } @else {
            p.headline { (view.function(to, input)) }
            p.muted {
                (t!(view, "No known ABI fits this input. ", "没有与此输入匹配的 ABI。"))
                a href=(view.href("contracts#files")) { (t!(view, "Add an ABI file", "添加 ABI 文件")) }
            }
        }
        (view.data("input", &t!(view, "Raw input", "原始输入"), input, shows_hex))
    }
}

/// Returns the input for display if it is text, as when a transaction only records a note. The arguments of a call always
/// have zero bytes, so only a bare selector can be mistaken for text; it is too short to count.
fn as_text(input: &[u8]) -> Option<String> {
    let is_binary = |it: char| it.is_control() && !matches!(it, '\n' | '\r' | '\t');
    let text = str::from_utf8(input)
        .ok()
        .filter(|it| it.len() > 4 && !it.contains(is_binary))?;
    let lines: Vec<_> = with_ellipsis(text, TEXT_CHARS_MAX).lines().map(plain).collect();
    Some(lines.join("\n"))
}

fn returned(view: View<'_>, to: Option<Address>, input: &[u8], output: &[u8]) -> Option<Vec<Field>> {
    let mut interfaces = view.known.interfaces(Some(to?));
    interfaces
        .find_map(|interface| interface.result(input, output))
        .filter(|fields| !fields.is_empty())
}

pub(super) fn result(view: View<'_>, to: Option<Address>, receipt: &Receipt) -> Markup {
    let fields = if receipt.status == 0 {
        returned(view, to, &receipt.input, &receipt.output)
    } else {
        None
    };
    html! {
        @if let Some(fields) = fields { h3 { (t!(view, "Result", "返回值")) } div #result { (view.fields(to, &fields)) } }
        (view.data("output", &t!(view, "Raw output", "原始输出"), &receipt.output, false))
    }
}

/// Renders as many items of a list as fit into `LIST_BYTES`, starting at the index in the URL parameter named `id`,
/// with links to the other pages.
fn portion<T>(view: View<'_>, id: &str, class: &str, all: &[T], item: impl Fn(usize, &T) -> Markup) -> Markup {
    let from = view.cx.address.query.parsed(id).unwrap_or(0).min(all.len());
    let items = fitting(
        all.iter().enumerate().skip(from).map(|(index, it)| item(index, it)),
        LIST_BYTES,
    );
    let end = from + items.len();
    let link = |from: usize| format!("{}#{id}", view.cx.address.with(id, Some(&from.to_string())));
    html! {
        ul class=(class) { @for item in &items { (item) } }
        @if items.len() < all.len() {
            div.spread {
                span.muted.small { (t!(view, "{a} to {b}", "第 {a} 至 {b} 项", a = number(from + 1), b = number(end))) }
                (ui::pager(view.cx, (from > 0).then(|| link(from.saturating_sub(items.len().max(1)))), (end < all.len()).then(|| link(end))))
            }
        }
    }
}

fn events(view: View<'_>, receipt: &Receipt) -> Markup {
    let event = |index: usize, log: &althing_cli::fisco_console::decoding::Log| {
        view.event(log, &html! { (view.account(log.address)) span.number { "#" (index) } })
    };
    let all = count(view.language(), receipt.logs.len(), ["event", "events", "个事件"]);
    html! {
        @if !receipt.logs.is_empty() {
            (ui::card_with("events", t!(view, "Events", "事件"), html! { (all) }, portion(view, "events", "list", &receipt.logs, event)))
        }
    }
}

fn call_tree(view: View<'_>, frames: &Result<Vec<(usize, &Frame)>, &anyhow::Error>) -> Markup {
    let title = t!(view, "Call tree", "调用树");
    match frames {
        Ok(frames) => {
            let all = count(view.language(), frames.len(), ["call", "calls", "次调用"]);
            let list = portion(view, "calls", "tree", frames, |_, (depth, frame)| {
                branch(view, *depth, frame)
            });
            if frames.first().is_some_and(|(_, top)| top.is_incomplete) {
                let note = t!(
                    view,
                    "The inner calls are left out, because the trace is too large.",
                    "调用跟踪过大，已省略内部调用。"
                );
                return ui::card("calls", title, html! { (list) p.muted { (note) } });
            }
            ui::card_with("calls", title, html! { (all) }, list)
        }
        Err(why) => {
            let help = html! { p { (sentence(&describe_error(why))) } };
            ui::card(
                "calls",
                title,
                ui::empty(t!(view, "No trace is available", "没有可用的调用跟踪"), help),
            )
        }
    }
}

fn branch(view: View<'_>, depth: usize, frame: &Frame) -> Markup {
    let called = if frame.kind.starts_with("CREATE") {
        None
    } else {
        frame.to
    };
    let decoded = view.call(called, &frame.input);
    let table = match &decoded {
        Some(call) if called.and_then(system_contract).is_some() => call
            .fields
            .iter()
            .filter(|field| field.name == "table")
            .find_map(|field| field.value.as_str()),
        _ => None,
    };
    let result = if frame.error.is_none() {
        returned(view, called, &frame.input, &frame.output)
    } else {
        None
    };
    html! {
        li class={ "depth-" (depth.min(INDENT_MAX)) } {
            div.spread {
                span.row {
                    span.unseen { (t!(view, "Depth {depth}", "第 {depth} 层")) }
                    code.kind { (super::view::name(&frame.kind)) }
                    @if let Some(to) = frame.to { (view.account(to)) }
                    @match &decoded {
                        Some(decoded) => (view.line(decoded)),
                        None => (view.function(called, &frame.input)),
                    }
                    @if let Some(fields) = result {
                        code.call.muted { "→ " (view.inline(&fields)) }
                    }
                    @if let Some(table) = table { span.small { (t!(view, "table ", "数据表 ")) (view.table(table)) } }
                    @if !frame.value.is_zero() { span.wrap { (number(frame.value)) " wei" } }
                }
                span.muted.small.number { (number(frame.gas_used)) " gas" }
            }
            @if let Some(error) = &frame.error {
                p.bad.toned {
                    (ui::icon(Tone::Bad)) " " (sentence(error))
                    @if let Some(reason) = revert_reason(view.known.interfaces(called), &frame.output) { ": " (value(&reason)) }
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn top_call_of_an_incomplete_trace_keeps_only_its_own_error() {
        for (error, own, is_incomplete) in [
            (INCOMPLETE_TRACE.to_owned(), None, true),
            (format!("out of gas; {INCOMPLETE_TRACE}"), Some("out of gas"), true),
            ("out of gas".to_owned(), Some("out of gas"), false),
        ] {
            let top = Frame::deserialize(json!({"error": error})).unwrap().without_mark();
            assert_eq!((top.error.as_deref(), top.is_incomplete), (own, is_incomplete));
        }
    }
}
