//! Renders the small bar charts of a group's recent transaction rate and block times.

use std::fmt::Write;

use maud::{Markup, html};

use crate::context::Context;
use crate::recent::{BLOCKS, Recent, SECONDS};
use crate::{t, words};

/// The number of seconds that one bar of the transaction rate chart covers.
const STEP: i64 = 2;
/// The number of seconds over which the current transaction rate, shown above the chart, is averaged.
const MEAN_OF: i64 = 10;
const HEIGHT: f64 = 50.0;

pub(super) fn rate(cx: &Context, recent: &Recent) -> Markup {
    let now = cx.now.as_second();
    // Align the bars to fixed times, so that only the last one changes between refreshes.
    let last = now - now.rem_euclid(STEP);
    let bars = (0..SECONDS / STEP)
        .rev()
        .map(|back| recent.rate(last - back * STEP, STEP));
    let bars: Vec<_> = bars.collect();
    let peak = bars.iter().flatten().copied().fold(0.0, f64::max);
    let current = recent.rate(now - MEAN_OF, MEAN_OF).unwrap_or_default();
    let known = |value| {
        if recent.blocks.is_empty() {
            "?".to_owned()
        } else {
            amount(value)
        }
    };
    let captions = [
        t!(cx, "last 2 minutes", "最近 2 分钟"),
        t!(cx, "peak {peak}", "峰值 {peak}", peak = known(peak)),
    ];
    chart(
        &t!(cx, "Transactions a second", "每秒交易数"),
        &known(current),
        &bars,
        peak,
        &captions,
    )
}

pub(super) fn block_times(cx: &Context, recent: &Recent) -> Markup {
    let intervals = recent.intervals();
    let mut sorted = intervals.clone();
    sorted.sort_unstable();
    let median = sorted.get(sorted.len() / 2).copied();
    let longest = sorted.last().copied().unwrap_or_default();
    // Cap the scale, because an idle group makes no blocks and one long pause would flatten all other bars.
    let top = longest.min(median.unwrap_or_default().max(1).saturating_mul(3));
    let mut bars = vec![None; (BLOCKS - 1).saturating_sub(intervals.len())];
    bars.extend(intervals.iter().map(|it| Some(*it as f64)));
    let captions = match median {
        Some(_) => [
            t!(cx, "last {n} blocks", "最近 {n} 个区块", n = recent.blocks.len()),
            t!(cx, "longest {time}", "最长 {time}", time = length(cx, longest)),
        ],
        None => [t!(cx, "needs two blocks", "至少需要两个区块"), String::new()],
    };
    let value = median.map_or_else(|| "–".to_owned(), |it| length(cx, it));
    chart(
        &t!(cx, "Median block time", "出块间隔中位数"),
        &value,
        &bars,
        top as f64,
        &captions,
    )
}

fn amount(value: f64) -> String {
    if value > 0.0 && value < 10.0 {
        format!("{value:.1}")
    } else {
        words::number(value.round() as u64)
    }
}

fn length(cx: &Context, milliseconds: i64) -> String {
    match milliseconds {
        ..1000 => t!(cx, "{milliseconds} ms", "{milliseconds} 毫秒"),
        1000..120_000 => t!(cx, "{s:.1} s", "{s:.1} 秒", s = milliseconds as f64 / 1000.0),
        _ => words::duration(cx.language, milliseconds.unsigned_abs() / 1000),
    }
}

/// Renders a bar chart with a label, a headline value and two captions. Values above `top` are clipped. Zero and
/// unknown (`None`) values get a stub, so that the chart's extent stays visible.
fn chart(label: &str, value: &str, bars: &[Option<f64>], top: f64, [left, right]: &[String; 2]) -> Markup {
    let mut filled = String::new();
    let mut stubs = String::new();
    for (position, bar) in bars.iter().enumerate() {
        let (path, height) = match bar.filter(|it| *it > 0.0) {
            Some(bar) => (&mut filled, (bar / top * HEIGHT).clamp(2.0, HEIGHT)),
            None => (&mut stubs, 2.0),
        };
        let _ = write!(path, "M{} {HEIGHT}h3v-{height:.0}h-3z", position * 4);
    }
    html! {
        div.chart {
            span.label { (label) }
            span.value { (value) }
            svg viewBox={ "0 0 " (bars.len() * 4 - 1) " " (HEIGHT) } preserveAspectRatio="none" aria-hidden="true" {
                path.grid d="M0 .5H999M0 25H999" {}
                path.stubs d=(stubs) {}
                path.bars d=(filled) {}
            }
            span.spread { span { (left) } span { (right) } }
        }
    }
}
