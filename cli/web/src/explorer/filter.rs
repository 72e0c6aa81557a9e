//! The filters of the lists of transactions and events: by time, account, contract and event. They are part of a page's URL.

use std::collections::BTreeSet;
use std::ops::Range;

use althing_cli::fisco_console::decoding::{hashes, system_contracts};
use althing_types::{Address, B256};
use axum::http::StatusCode;
use jiff::Timestamp;
use jiff::civil::DateTime;
use maud::{Markup, html};
use serde::Deserialize;
use serde_json::json;

use super::housekeeping;
use super::known::Known;
use super::view::{Tab, View, moment, value};
use crate::context::Context;
use crate::ledger::answers::MissingHistory;
use crate::ledger::chain::{Chain, quantity};
use crate::ledger::logs::LogFilter;
use crate::page::Answer;
use crate::t;
use crate::ui::{self, Tone};

/// The maximum number of events that one filter can name.
const EVENTS_MAX: usize = 8;
/// The maximum length of a field that the form shows again.
const FIELD_BYTES_MAX: usize = 1_024;

/// The conditions that a list's rows must meet.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Filter {
    pub account: Option<Address>,
    pub contract: Option<Address>,
    /// The accepted events, each as a name, a signature or a topic. An empty list accepts all.
    events: Vec<String>,
    /// The earliest time of a block.
    since: Option<Timestamp>,
    /// The time from which blocks are left out.
    until: Option<Timestamp>,
}

/// A value in the URL that is not acceptable, and a sentence that says what is.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Mistake {
    pub found: String,
    pub advice: String,
}

impl Filter {
    /// Reads the URL parameters `account`, `contract`, `event`, `since` and `until`.
    pub(super) fn of(cx: &Context) -> Result<Self, Mistake> {
        let query = &cx.address.query;
        let account = |name| query.get(name).map(|text| parse_account(cx, text)).transpose();
        let time = |name| query.get(name).map(|text| parse_time(cx, text)).transpose();
        let events = query.get("event").unwrap_or_default();
        if events.split_whitespace().count() > EVENTS_MAX {
            let advice = t!(
                cx,
                "Name at most {EVENTS_MAX} events.",
                "最多可指定 {EVENTS_MAX} 个事件。"
            );
            return Err(mistake(events, advice));
        }
        Ok(Self {
            account: account("account")?,
            contract: account("contract")?,
            events: events.split_whitespace().map(str::to_owned).collect(),
            since: time("since")?,
            until: time("until")?,
        })
    }

    /// Returns whether the filter names a contract or an event.
    pub(super) const fn names_events(&self) -> bool {
        self.contract.is_some() || !self.events.is_empty()
    }

    /// Returns the filter for `eth_getLogs`. `known` supplies the ABIs in which the names of events are looked up.
    pub(super) fn of_logs(&self, cx: &Context, known: &Known) -> Result<LogFilter, Mistake> {
        let mut kinds = BTreeSet::new();
        for event in &self.events {
            let topics: Vec<B256> = match event.parse() {
                Ok(topic) => vec![topic],
                Err(_) if event.contains('(') => hashes().map(|hash| hash(event.as_bytes())).into(),
                Err(_) => {
                    let system = system_contracts().map(|(_, interface)| interface);
                    let mut topics: Vec<_> = system.flat_map(|it| it.topics(event)).collect();
                    topics.extend(known.interfaces(self.contract).flat_map(|it| it.topics(event)));
                    topics
                }
            };
            if topics.is_empty() {
                let advice = t!(
                    cx,
                    "No known ABI has an event of this name. Check its spelling, or enter its whole signature without spaces.",
                    "已知的 ABI 中没有此名称的事件。请检查拼写，或输入不含空格的完整事件签名。"
                );
                return Err(mistake(event, advice));
            }
            kinds.extend(topics);
        }
        Ok(LogFilter {
            contract: self.contract,
            kinds,
            account: self.account,
            key: None,
        })
    }

    /// Returns the heights of the blocks whose time is within the filter's.
    pub(super) async fn blocks(&self, chain: Chain<'_>) -> anyhow::Result<Range<u64>> {
        let mut blocks = chain.blocks_up_to(chain.head().await?);
        if let Some(until) = self.until {
            blocks.end = first_block_from(chain, until, blocks.end).await?.height;
        }
        if let Some(since) = self.since {
            let first = first_block_from(chain, since, blocks.end).await?;
            // Pruned blocks may be in the period too. The list must reach them, so that it can say that they are missing.
            if !first.follows_pruned {
                blocks.start = first.height;
            }
        }
        Ok(blocks)
    }
}

fn mistake(found: &str, advice: String) -> Mistake {
    let found = found.to_owned();
    Mistake { found, advice }
}

/// Parses an address, or the name of an agency, which stands for its governance account.
fn parse_account(cx: &Context, text: &str) -> Result<Address, Mistake> {
    let of_agency = || cx.status.agencies.iter().find(|it| it.name.as_str() == text)?.account;
    text.parse().ok().or_else(of_agency).ok_or_else(|| {
        let advice = t!(
            cx,
            "Enter an address of 40 hex digits, or the name of an agency.",
            "请输入 40 位十六进制地址或机构名称。"
        );
        mistake(text, advice)
    })
}

/// Parses a date with an optional time. Without an offset, it is in the time zone that the pages use.
fn parse_time(cx: &Context, text: &str) -> Result<Timestamp, Mistake> {
    let local = || cx.zone.to_timestamp(text.parse::<DateTime>().ok()?).ok();
    text.parse().ok().or_else(local).ok_or_else(|| {
        let advice = t!(
            cx,
            "Enter a date such as 2027-03-31, or a time such as 2027-03-31 14:05.",
            "请输入日期（如 2027-03-31）或时间（如 2027-03-31 14:05）。"
        );
        mistake(text, advice)
    })
}

/// The result of [`first_block_from`].
struct FirstBlock {
    height: u64,
    /// Whether no node has the block before it, whose time is therefore unknown.
    follows_pruned: bool,
}

/// Finds the first block below `end` that is not older than `time`, by bisection. Its height is `end` if there is none.
async fn first_block_from(chain: Chain<'_>, time: Timestamp, mut end: u64) -> anyhow::Result<FirstBlock> {
    #[derive(Deserialize)]
    struct Header {
        #[serde(deserialize_with = "quantity")]
        timestamp: u64,
    }
    let mut first = FirstBlock {
        height: chain.group.genesis_height,
        follows_pruned: false,
    };
    while first.height < end {
        let middle = first.height.midpoint(end);
        let request = (
            "getBlockHeaderByNumber",
            json!([chain.id(), format!("{middle:#x}"), false]),
        );
        match chain.ask::<Header>(request).await {
            Ok(header) if moment(header.timestamp) >= time => end = middle,
            Err(error) if !error.is::<MissingHistory>() => return Err(error),
            earlier => {
                first.height = middle + 1;
                first.follows_pruned = earlier.is_err();
            }
        }
    }
    Ok(first)
}

/// Renders the form that sets the filter of the list in `tab`.
pub(super) fn form(view: View<'_>, tab: Tab) -> Markup {
    let address = &view.cx.address;
    let given = |name| address.query.get(name).filter(|it| it.len() <= FIELD_BYTES_MAX);
    let text = |name, label: String| {
        html! { label.field { span { (label) } input name=(name) value=[given(name)] autocomplete="off" spellcheck="false"; } }
    };
    // A browser's field for times would refuse a date alone.
    let time = |name, label: String| {
        html! { label.field { span { (label) } input name=(name) value=[given(name)] placeholder="2027-03-31 14:05" autocomplete="off"; } }
    };
    html! {
        form.inputs.filter #filter aria-label=(t!(view, "Filter", "筛选")) {
            @if tab == Tab::Events {
                (text("contract", t!(view, "Contract", "合约")))
                (text("event", t!(view, "Event", "事件")))
            }
            (text("account", t!(view, "Account", "账户")))
            (time("since", t!(view, "Since", "开始时间")))
            (time("until", t!(view, "Before", "截止时间（不含）")))
            @if housekeeping::is_shown(view.cx) { input type="hidden" name=(housekeeping::PARAMETER) value="show"; }
            button.button { (t!(view, "Filter", "筛选")) }
        }
    }
}

/// Builds the page of `tab` for a URL with a mistake. It keeps the form, so that the mistake can be corrected.
pub(super) fn refusal(cx: &Context, chain: Chain<'_>, tab: Tab, mistake: &Mistake) -> Answer {
    let view = View {
        cx,
        group: chain.group,
        known: &Known::default(),
    };
    let why = html! { p { (value(&mistake.found)) } p { (mistake.advice) } };
    let body =
        html! { (form(view, tab)) (ui::callout(Tone::Bad, t!(cx, "This value is not accepted", "此值不被接受"), why)) };
    let card = ui::card("mistake", t!(cx, "Filter", "筛选"), body);
    view.tab(tab, card).status(StatusCode::BAD_REQUEST).still().into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::network::tests::consortium;

    #[test]
    fn times_are_in_the_zone_of_the_pages_unless_they_have_an_offset() {
        let filter = |query: &str| {
            let mut cx = Context::of(consortium(3), &format!("/?{query}"));
            cx.zone = jiff::tz::TimeZone::fixed(jiff::tz::offset(8));
            Filter::of(&cx).map_err(|mistake| mistake.found)
        };
        let midnight = "2027-03-30T16:00:00Z".parse().ok();
        for text in [
            "2027-03-31",
            "2027-03-31T00:00",
            "2027-03-31+00:00",
            "2027-03-30T16:00Z",
        ] {
            assert_eq!(filter(&format!("since={text}")).unwrap().since, midnight, "{text}");
        }
        assert_eq!(filter("account=&since="), Ok(Filter::default()));
        assert_eq!(filter("until=yesterday"), Err("yesterday".to_owned()));
        assert_eq!(filter("account=0x12"), Err("0x12".to_owned()));
    }
}
