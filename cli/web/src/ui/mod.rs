//! The HTML components from which pages are built. `assets/console.css` styles them, and lists the layout classes at
//! its top.
//!
//! The Content Security Policy forbids `style` attributes and inline scripts. Untrusted text must go through maud's
//! escaping, never through `PreEscaped`.

mod aim;
mod table;
mod values;

use maud::{Markup, Render, html};

pub use table::{Column, ROWS_MAX, Table};
pub use values::{ago, copy, date, foreign, hash, name, short, time};

use crate::context::Context;
use crate::t;

/// The severity of a status or message, which selects its colour and icon. Each tone has a distinct icon, so that
/// colour is never the only cue.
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
    /// Returns the CSS class that sets the colour variables `--tone` and `--tint`.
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

    /// Returns the fragment URL of this tone's icon among the page's SVG symbols, such as `#i-good`.
    pub fn symbol(self) -> String {
        format!("#i-{}", self.class())
    }
}

/// Renders the icon of a tone. Screen readers skip it, so it must be accompanied by text.
pub fn icon(tone: Tone) -> Markup {
    html! { svg.icon.(tone.class()) aria-hidden="true" { use href=(tone.symbol()) {} } }
}

/// Renders a short label on a coloured background, with an icon unless the tone is `Neutral` or `Info`.
pub fn badge(tone: Tone, text: impl Render) -> Markup {
    html! { span.badge.(tone.class()) { @if tone > Tone::Info { (icon(tone)) } (text) } }
}

/// Renders a panel with an `h2` title. Live updates identify the panel by its `id`.
pub fn card(id: &str, title: impl Render, body: Markup) -> Markup {
    card_with(id, title, html! {}, body)
}

/// Renders a panel with an `h2` title, and with `aside` (such as a link or a badge) to the right of the title.
pub fn card_with(id: &str, title: impl Render, aside: Markup, body: Markup) -> Markup {
    html! {
        section.card id=(id) {
            header { h2 { (title) } @if !aside.0.is_empty() { div.aside { (aside) } } }
            div.body { (body) }
        }
    }
}

/// Renders pairs of label and value as a description list.
pub fn facts(rows: impl IntoIterator<Item = (String, Markup)>) -> Markup {
    html! { dl.facts { @for (label, value) in rows { div { dt { (label) } dd { (value) } } } } }
}

/// Renders a summary tile: a large value between its label and a remark. Put several into a `div.figures`.
pub fn figure(label: impl Render, value: impl Render, remark: impl Render) -> Markup {
    html! { div.figure { span.label { (label) } span.value { (value) } span.remark { (remark) } } }
}

/// Renders a coloured message box with an icon and a title, for example for a warning, an error or the result of a
/// vote.
pub fn callout(tone: Tone, title: impl Render, body: Markup) -> Markup {
    html! { div.callout.(tone.class()) { (icon(tone)) div { strong { (title) } (body) } } }
}

/// Renders the placeholder for an empty list. `help` explains how to add entries, usually with a [`command`].
pub fn empty(title: impl Render, help: Markup) -> Markup {
    html! { div.empty { (icon(Tone::Neutral)) strong { (title) } (help) } }
}

/// Renders a shell command with a copy button, after adding the options that make it act on the displayed namespace.
pub fn command(cx: &Context, line: &str) -> Markup {
    let line = aim::aimed(cx.status.platform, cx.status.namespace.as_str(), &cx.selectors, line);
    html! { div.command { code translate="no" { (line) } (copy(cx, &line)) } }
}

/// Renders preformatted text, such as YAML or hex data, with a copy button.
pub fn listing(cx: &Context, text: &str) -> Markup {
    html! { div.listing { pre translate="no" { (text) } (copy(cx, text)) } }
}

/// Renders a tab bar. Each link is given as its text, its URL and whether it is the current tab. `label` names the bar
/// for screen readers.
pub fn tabs(label: &str, links: impl IntoIterator<Item = (Markup, String, bool)>) -> Markup {
    html! {
        nav.tabs aria-label=(label) {
            @for (text, href, is_current) in links { a href=(href) aria-current=[is_current.then_some("true")] { (text) } }
        }
    }
}

/// Renders "Previous" and "Next" buttons for the URLs that are given.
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

/// Paginates a list. Returns up to `ROWS_MAX` rows starting at the URL parameter `from`, and the [`pager`] for the
/// other pages.
pub fn paged<'a, T>(cx: &Context, all: &'a [T]) -> (&'a [T], Markup) {
    let from = cx.address.query.parsed("from").unwrap_or(0).min(all.len());
    let to = (from + ROWS_MAX).min(all.len());
    let link = |from: usize| cx.address.with("from", Some(&from.to_string()));
    let previous = (from > 0).then(|| link(from.saturating_sub(ROWS_MAX)));
    (&all[from..to], pager(cx, previous, (to < all.len()).then(|| link(to))))
}

/// Renders a segmented progress bar that shows `filled` out of `all`, such as votes cast out of votes needed. Screen
/// readers skip it, so it must be accompanied by text.
pub fn meter(tone: Tone, filled: u64, all: u64) -> Markup {
    // Beyond a dozen, the gaps would be wider than the segments.
    let segments = all.clamp(1, 12);
    let lit = filled.min(all).saturating_mul(segments) / all.max(1);
    html! { span.meter.(tone.class()) aria-hidden="true" { @for it in 0..segments { i.on[it < lit] {} } } }
}
