//! HTML components for single values: names, hashes and times.

use jiff::Timestamp;
use maud::{Markup, Render, html};

use crate::context::Context;
use crate::{t, words};

/// Renders a user-chosen name or an identifier. Browsers do not translate it, and it cannot change the text direction
/// of its surroundings.
pub fn name(text: impl Render) -> Markup {
    html! { bdi translate="no" { (text) } }
}

/// Renders an untranslated English message from a node, a library or Kubernetes, styled as program output.
pub fn foreign(text: impl Render) -> Markup {
    html! { samp lang="en" { (text) } }
}

/// Abbreviates a hash, address or nodeID to its first eight and last four hex digits.
pub fn short(whole: &str) -> String {
    let head = if whole.starts_with("0x") { 10 } else { 8 };
    match (whole.get(..head), whole.get(whole.len().saturating_sub(4)..)) {
        (Some(start), Some(end)) if whole.len() > head + 6 => format!("{start}…{end}"),
        _ => whole.to_owned(),
    }
}

/// Renders a hash, address or nodeID as the name `known_as` or else abbreviated, optionally linked to `href`. The
/// tooltip and a copy button provide the full value.
pub fn hash(cx: &Context, whole: &str, known_as: Option<&str>, href: Option<&str>) -> Markup {
    let text = match known_as {
        Some(known) => name(known),
        None => html! { code { (short(whole)) } },
    };
    html! {
        span.hash title=(whole) {
            @if let Some(href) = href { a href=(href) { (text) } } @else { (text) }
            (copy(cx, whole))
        }
    }
}

/// Renders a button that copies `text` to the clipboard. It is hidden if JavaScript is disabled.
pub fn copy(cx: &Context, text: &str) -> Markup {
    html! { button.copy type="button" data-copy=(text) aria-label=(t!(cx, "Copy", "复制")) {} }
}

/// Renders a date and time in this machine's time zone, such as `2026-12-30 12:03:11`.
pub fn time(cx: &Context, at: Timestamp) -> Markup {
    html! { time datetime=(format!("{at:.3}")) { (cx.local(at, "%Y-%m-%d %H:%M:%S")) } }
}

/// Renders a date in this machine's time zone, such as `2026-12-30`.
pub fn date(cx: &Context, at: Timestamp) -> Markup {
    html! { time datetime=(format!("{at:.0}")) { (cx.local(at, "%Y-%m-%d")) } }
}

/// Renders a time relative to now, such as `12 seconds ago` or `in 28 days`, with the exact time in the tooltip.
pub fn ago(cx: &Context, at: Timestamp) -> Markup {
    let seconds = at.as_second() - cx.now.as_second();
    let length = words::duration(cx.language, seconds.unsigned_abs());
    let text = match seconds {
        -1..=1 => t!(cx, "just now", "刚刚"),
        ..=-2 => t!(cx, "{length} ago", "{length}前"),
        _ => t!(cx, "in {length}", "{length}后"),
    };
    html! { time datetime=(format!("{at:.3}")) title=(cx.local(at, "%Y-%m-%d %H:%M:%S %:z")) { (text) } }
}
