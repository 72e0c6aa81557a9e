//! Exports a filtered list of transactions or events as a file, newest first.
//!
//! The file is produced while the browser receives it, so an export holds only one batch of rows in memory. If it ends
//! before the list does, the file says so, and where to continue. `rows` defines the columns, and `format` encodes them.

mod format;
mod rows;

use std::time::{Duration, Instant};

use althing_cli::describe_error;
use althing_types::GroupId;
use anyhow::Context as _;
use futures::StreamExt;
use maud::{Markup, html};
use tokio::sync::Semaphore;

use self::format::{Encoder, Format, Incomplete};
use self::rows::Row;
use super::filter::Mistake;
use super::known::Memory;
use super::view::recipients;
use crate::backend::Backend;
use crate::context::Context;
use crate::ledger::chain::{Chain, Position};
use crate::ledger::listing::ListFilter;
use crate::ledger::logs::{Scan, Step};
use crate::page::Answer;
use crate::t;
use crate::words::number;

/// The maximum number of rows in one file.
const ROWS_MAX: u64 = 1_000_000;
/// The time after which an export fetches no further rows.
const TIME_MAX: Duration = Duration::from_secs(30 * 60);
/// The number of transactions that `althing_getTransactions` returns at most.
const TRANSACTIONS_AT_ONCE: u64 = 100;

/// The turns to fetch and encode a batch. All exports together have two, which bounds their memory and the load on the nodes.
static TURNS: Semaphore = Semaphore::const_new(2);

/// An export that a URL asks for.
#[derive(Clone, Copy, Debug)]
pub(super) struct Export {
    format: Format,
    rows_max: u64,
}

/// The list that an export reads, and how far it has got.
pub(super) enum Source {
    Events(Scan),
    Transactions {
        filter: ListFilter,
        /// The position before which the list continues, or `None` once it has ended.
        remaining: Option<Position>,
    },
}

impl Source {
    fn remaining(&self) -> Option<Position> {
        match self {
            Self::Events(scan) => scan.remaining(),
            Self::Transactions { remaining, .. } => *remaining,
        }
    }
}

impl Export {
    /// Reads the URL parameters `format` and `limit`. Returns `None` if the URL asks for a page.
    pub(super) fn of(cx: &Context) -> Result<Option<Self>, Mistake> {
        let query = &cx.address.query;
        let Some(name) = query.get("format") else {
            return Ok(None);
        };
        let format = Format::named(name).ok_or_else(|| Mistake {
            found: name.to_owned(),
            advice: t!(cx, "An export is in CSV or JSON.", "只能导出为 CSV 或 JSON。"),
        })?;
        let rows_max = match query.get("limit") {
            None => ROWS_MAX,
            Some(text) => text
                .parse()
                .ok()
                .filter(|it| (1..=ROWS_MAX).contains(it))
                .ok_or_else(|| Mistake {
                    found: text.to_owned(),
                    advice: t!(
                        cx,
                        "An export has 1 to {n} rows.",
                        "导出的行数须在 1 至 {n} 之间。",
                        n = number(ROWS_MAX)
                    ),
                })?,
        };
        Ok(Some(Self { format, rows_max }))
    }

    /// Returns the response that streams `source`. Nothing is fetched until the browser reads it.
    pub(super) fn begin(self, cx: &Context, chain: Chain<'_>, memory: &Memory, source: Source) -> Answer {
        let (list, columns) = match source {
            Source::Events(_) => ("events", rows::EVENT_COLUMNS.as_slice()),
            Source::Transactions { .. } => ("transactions", rows::TRANSACTION_COLUMNS.as_slice()),
        };
        let job = Job {
            cx: cx.clone(),
            backend: chain.backend.clone(),
            memory: memory.clone(),
            group: chain.group.id,
            source,
            encoder: Encoder::new(self.format, columns),
            rows_left: self.rows_max,
            began: Instant::now(),
        };
        let chunks = futures::stream::unfold(Some(Box::new(job)), async |job| Some(Box::pin(job?.next_chunk()).await));
        Answer::Stream {
            name: format!(
                "{}-group-{}-{list}.{}",
                cx.status.namespace,
                chain.id(),
                self.format.extension()
            ),
            media_type: self.format.media_type(),
            chunks: chunks.boxed(),
        }
    }
}

/// Renders the links that export the list on this page, from its newest row on.
pub(super) fn links(cx: &Context) -> Markup {
    let whole = crate::address::Address::parse(&cx.address.with("before", None));
    html! {
        span.row #export {
            (t!(cx, "Export", "导出"))
            @for format in Format::ALL {
                a.button href=(whole.with("format", Some(format.extension()))) { (format.extension().to_uppercase()) }
            }
        }
    }
}

/// An export that is under way.
struct Job {
    cx: Context,
    backend: Backend,
    memory: Memory,
    group: GroupId,
    source: Source,
    encoder: Encoder,
    rows_left: u64,
    began: Instant,
}

/// The next rows of an export, and the reason why the rows after them cannot follow, if there is one.
type Batch = (Vec<Row>, Option<String>);

impl Job {
    /// Returns the next part of the file, and the job unless that part is the last.
    async fn next_chunk(mut self: Box<Self>) -> (Vec<u8>, Option<Box<Self>>) {
        let _turn = TURNS.acquire().await;
        let before = self.source.remaining();
        let (mut rows, mut obstacle, mut remaining) = match self.fetch().await {
            Ok((rows, obstacle)) => (rows, obstacle, self.source.remaining()),
            Err(error) => (vec![], Some(describe_error(&error)), before),
        };
        if rows.len() as u64 > self.rows_left || (rows.len() as u64 == self.rows_left && remaining.is_some()) {
            rows.truncate(self.rows_left as usize);
            remaining = rows.last().map(|row| row.position);
            obstacle = Some("the export has reached its limit of rows".to_owned());
        }
        self.rows_left -= rows.len() as u64;
        if obstacle.is_none() && remaining.is_some() && self.began.elapsed() > TIME_MAX {
            obstacle = Some("the export has reached its limit of time".to_owned());
        }
        let mut chunk = self.encoder.rows(&rows);
        if obstacle.is_none() && remaining.is_some() {
            return (chunk, Some(self));
        }
        let incomplete = obstacle.map(|reason| Incomplete {
            reason,
            next: remaining.map(|it| self.cx.address.with("before", Some(&it.to_string()))),
        });
        chunk.extend(self.encoder.end(incomplete));
        (chunk, None)
    }

    async fn fetch(&mut self) -> anyhow::Result<Batch> {
        if self.source.remaining().is_none() {
            return Ok((vec![], None));
        }
        let chain = Chain {
            backend: &self.backend,
            status: &self.cx.status,
            group: self.cx.status.group(self.group).context("the group is unknown")?,
        };
        let pruned = |height| format!("no reachable node has the blocks up to {height}");
        match &mut self.source {
            Source::Events(scan) => match scan.step(chain).await? {
                Step::Events(entries) => {
                    let contracts = entries.iter().map(|it| it.log.address).collect();
                    let known = self.memory.identify(chain, contracts).await?;
                    Ok((entries.iter().map(|it| rows::of_event(&known, it)).collect(), None))
                }
                Step::Crowded(height) => {
                    let reason =
                        format!("block {height} has too many matching events; narrow the filter for that block");
                    Ok((vec![], Some(reason)))
                }
                Step::Pruned(height) => Ok((vec![], Some(pruned(height)))),
            },
            Source::Transactions { filter, remaining } => {
                let listing = filter.list(chain, *remaining, TRANSACTIONS_AT_ONCE).await?;
                let known = self.memory.identify(chain, recipients(&listing.transactions)).await?;
                *remaining = listing.next;
                let missing = listing
                    .is_pruned
                    .then(|| "no reachable node has the older blocks".to_owned());
                let rows = listing.transactions.iter().map(|it| rows::of_transaction(&known, it));
                Ok((rows.collect(), missing))
            }
        }
    }
}
