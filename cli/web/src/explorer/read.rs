//! Renders a form for each `view` or `pure` function of a contract. Submitting a form makes a read-only call, never a
//! transaction.

use althing_cli::describe_error;
use althing_cli::fisco_console::decoding::{Interface, ReadFunction};
use althing_types::Address;
use maud::{Markup, html};

use super::transaction::{failure, result};
use super::view::{View, fitting, name, sentence};
use crate::ledger::chain::{Chain, Receipt};
use crate::t;
use crate::ui::{self, Tone};

/// The maximum size in bytes of the HTML for one page of function forms.
const FORMS_BYTES: usize = 70_000;
/// The maximum number of parameters that a contract function may have to be offered as a form.
const INPUTS_MAX: usize = 16;
const SIGNATURE_BYTES_MAX: usize = 1_024;
const ARGUMENT_BYTES_MAX: usize = 4_096;

async fn answer(
    view: View<'_>,
    chain: Chain<'_>,
    to: Address,
    interface: &Interface,
    signature: &str,
) -> anyhow::Result<Markup> {
    let hash = chain.evm_hash().await?;
    let words: Vec<&str> = view.cx.address.query.all("argument").collect();
    let input = match interface.encode(signature, &words, hash) {
        Ok(input) => input,
        Err(error) => {
            let why = html! { p { (sentence(&describe_error(&error))) } };
            return Ok(ui::callout(
                Tone::Bad,
                t!(view, "The arguments do not fit", "参数不符合要求"),
                why,
            ));
        }
    };
    let receipt: Receipt = chain.ask(chain.call(Address::ZERO, to, input.clone())).await?;
    let receipt = Receipt {
        input: input.into(),
        ..receipt
    };
    Ok(html! {
        (failure(view, Some(to), &receipt))
        (result(view, Some(to), &receipt))
        @if receipt.status == 0 && receipt.output.is_empty() { p.muted { (t!(view, "The call returned nothing.", "调用没有返回值。")) } }
    })
}

pub(super) async fn card(
    view: View<'_>,
    chain: Chain<'_>,
    to: Address,
    interface: Option<&Interface>,
) -> anyhow::Result<Markup> {
    let title = t!(view, "Read functions", "只读函数");
    let Some(interface) = interface else {
        let help =
            html! { p { a href=(view.href("contracts#files")) { (t!(view, "Add an ABI file", "添加 ABI 文件")) } } };
        return Ok(ui::card(
            "read",
            title,
            ui::empty(t!(view, "No ABI is known for this contract", "此合约的 ABI 未知"), help),
        ));
    };
    let is_small = |it: &ReadFunction| it.inputs.len() <= INPUTS_MAX && it.signature.len() <= SIGNATURE_BYTES_MAX;
    let functions: Vec<_> = interface.read_functions().filter(is_small).collect();
    let query = &view.cx.address.query;
    let called = functions
        .iter()
        .position(|it| Some(it.signature.as_str()) == query.get("function"));
    let mut answered = None;
    if let Some(index) = called {
        answered = Some(answer(view, chain, to, interface, &functions[index].signature).await?);
    }
    let from = query.parsed("from").unwrap_or(0).min(functions.len());
    let item = |(index, function): (usize, &ReadFunction)| {
        let answer = if called == Some(index) { answered.as_ref() } else { None };
        form(view, index, from, function, answer)
    };
    let forms = fitting(functions.iter().enumerate().skip(from).map(item), FORMS_BYTES);
    let end = from + forms.len();
    let link = |from: usize| view.href(format_args!("address/{to:#x}?show=read&from={from}"));
    let body = html! {
        @if functions.is_empty() {
            (ui::empty(t!(view, "Its ABI has no read functions", "其 ABI 中没有只读函数"), html! {}))
        } @else {
            ul.list { @for form in &forms { (form) } }
            (ui::pager(view.cx, (from > 0).then(|| link(from.saturating_sub(forms.len().max(1)))), (end < functions.len()).then(|| link(end))))
        }
    };
    Ok(ui::card_with(
        "read",
        title,
        html! { (t!(view, "at the newest block; nothing is signed or sent", "基于最新区块，不签名也不发送交易")) },
        body,
    ))
}

fn form(view: View<'_>, index: usize, from: usize, function: &ReadFunction, answer: Option<&Markup>) -> Markup {
    let arguments = if answer.is_some() {
        view.cx.address.query.all("argument").collect()
    } else {
        Vec::new()
    };
    let mut given = arguments.into_iter();
    html! {
        li.reader id={ "function-" (index) } {
            code.function { (name(&function.name)) }
            div.stack {
                form.inputs action={ "#function-" (index) } {
                    input type="hidden" name="show" value="read";
                    @if from > 0 { input type="hidden" name="from" value=(from); }
                    input type="hidden" name="function" value=(function.signature);
                    @for (position, (label, kind)) in function.inputs.iter().enumerate() {
                        label.field {
                            span { @if label.is_empty() { "#" (position) } @else { (name(label)) } " " code.kind { (name(kind)) } }
                            input name="argument" value=[given.next().filter(|it| it.len() <= ARGUMENT_BYTES_MAX)] maxlength=(ARGUMENT_BYTES_MAX)
                                autocomplete="off" spellcheck="false";
                        }
                    }
                    button.button { (t!(view, "Call", "调用")) span.unseen { " " (name(&function.name)) } }
                }
                @if let Some(answer) = answer { div.stack #answer { (answer) } }
            }
        }
    }
}
