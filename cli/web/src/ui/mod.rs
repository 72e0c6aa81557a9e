//! The parts that pages are made of. `assets/console.css` has their looks, and lists the classes for layout at its top.
//!
//! The content policy forbids `style` attributes and inline scripts. Text of others goes through maud's escaping, never through `PreEscaped`.

mod aim;
mod table;
mod values;

use maud::{Markup, Render, html};

pub use table::{Column, ROWS_MAX, Table};
pub use values::{ago, copy, date, foreign, hash, name, short, time};

use crate::context::Context;
use crate::t;

/// How a state is to be taken. Each has a shape of its own, since colour is never the only sign.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tone {
    Neutral,
    Info,
    Good,
    Unknown,
    Warning,
    Bad,
}

impl Tone {
    /// The class that sets the variables `--tone` and `--tint`.
    pub const fn class(self) -> &'static str {
        match self {
            Self::Neutral => "neutral",
            Self::Info => "info",
            Self::Good => "good",
            Self::Unknown => "unknown",
            Self::Warning => "warning",
            Self::Bad => "bad",
        }
    }

    /// The reference to its shape among the symbols of the layout.
    pub fn symbol(self) -> String {
        format!("#i-{}", self.class())
    }
}

/// The shape of a tone. It is hidden from screen readers, so words must stand beside it.
pub fn icon(tone: Tone) -> Markup {
    html! { svg.icon.(tone.class()) aria-hidden="true" { use href=(tone.symbol()) {} } }
}

/// A word or two on a tinted ground, with the shape of the tone unless that is neutral or informing.
pub fn badge(tone: Tone, text: impl Render) -> Markup {
    html! { span.badge.(tone.class()) { @if tone > Tone::Info { (icon(tone)) } (text) } }
}

/// A panel under an `h2`. Live updates recognise it by its `id`.
pub fn card(id: &str, title: impl Render, body: Markup) -> Markup {
    card_with(id, title, html! {}, body)
}

/// The same with a link, a badge or a remark at the right of its title.
pub fn card_with(id: &str, title: impl Render, aside: Markup, body: Markup) -> Markup {
    html! {
        section.card id=(id) {
            header { h2 { (title) } @if !aside.0.is_empty() { div.aside { (aside) } } }
            div.body { (body) }
        }
    }
}

/// Labels beside their values.
pub fn facts(rows: impl IntoIterator<Item = (String, Markup)>) -> Markup {
    html! { dl.facts { @for (label, value) in rows { div { dt { (label) } dd { (value) } } } } }
}

/// A large figure between its label and a remark. Several go into a `div.figures`.
pub fn figure(label: impl Render, value: impl Render, remark: impl Render) -> Markup {
    html! { div.figure { span.label { (label) } span.value { (value) } span.remark { (remark) } } }
}

/// A tinted message: a warning, an error with its remedy, a missing right, the result of a vote.
pub fn callout(tone: Tone, title: impl Render, body: Markup) -> Markup {
    html! { div.callout.(tone.class()) { (icon(tone)) div { strong { (title) } (body) } } }
}

/// Stands for a list that has nothing. `help` says how to fill it, usually with a [`command`].
pub fn empty(title: impl Render, help: Markup) -> Markup {
    html! { div.empty { (icon(Tone::Neutral)) strong { (title) } (help) } }
}

/// A line to type, with a button that copies it. It gets the options that make it act on this consortium.
pub fn command(cx: &Context, line: &str) -> Markup {
    let line = aim::aimed(cx.status.platform, cx.status.namespace.as_str(), &cx.selectors, line);
    html! { div.command { code translate="no" { (line) } (copy(cx, &line)) } }
}

/// Several lines, such as YAML or hexadecimal data, with a button that copies them.
pub fn listing(cx: &Context, text: &str) -> Markup {
    html! { div.listing { pre translate="no" { (text) } (copy(cx, text)) } }
}

/// Links to the variants of a page, each with its address and whether it is the one shown.
pub fn tabs(label: &str, links: impl IntoIterator<Item = (Markup, String, bool)>) -> Markup {
    html! {
        nav.tabs aria-label=(label) {
            @for (text, href, is_current) in links { a href=(href) aria-current=[is_current.then_some("true")] { (text) } }
        }
    }
}

/// Links to the rows before and after those shown.
pub fn pager(cx: &Context, previous: Option<String>, next: Option<String>) -> Markup {
    html! {
        @if previous.is_some() || next.is_some() {
            div.pager {
                @if let Some(href) = previous { a.button rel="prev" href=(href) { "← " (t!(cx, "Previous", "上一页")) } }
                @if let Some(href) = next { a.button rel="next" href=(href) { (t!(cx, "Next", "下一页")) " →" } }
            }
        }
    }
}

/// The rows of a long list that the field `from` of the address selects, and their [`pager`].
pub fn paged<'a, T>(cx: &Context, all: &'a [T]) -> (&'a [T], Markup) {
    let from = cx.address.query.parsed("from").unwrap_or(0).min(all.len());
    let to = (from + ROWS_MAX).min(all.len());
    let link = |from: usize| cx.address.with("from", Some(&from.to_string()));
    let previous = (from > 0).then(|| link(from.saturating_sub(ROWS_MAX)));
    (&all[from..to], pager(cx, previous, (to < all.len()).then(|| link(to))))
}

/// A bar of `all` segments of which `filled` have the tone, such as votes of those needed. Words must stand beside it.
pub fn meter(tone: Tone, filled: u64, all: u64) -> Markup {
    // Beyond a dozen, the gaps would be wider than the segments.
    let segments = all.clamp(1, 12);
    let lit = filled.min(all).saturating_mul(segments) / all.max(1);
    html! { span.meter.(tone.class()) aria-hidden="true" { @for it in 0..segments { i.on[it < lit] {} } } }
}
