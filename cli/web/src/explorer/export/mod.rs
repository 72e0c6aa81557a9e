//! Exports a filtered list of transactions or events as a file, newest first.
//!
//! The file is produced while the browser receives it, so an export holds only one batch of rows in memory. If it ends
//! before the list does, the file says so, and where to continue. `source` fetches the list, `rows` defines
//! the columns, and `format` encodes them.

mod format;
mod rows;
mod source;

use std::time::{Duration, Instant};

use althing_cli::describe_error;
use althing_types::GroupId;
use anyhow::{Context as _, ensure};
use futures::StreamExt;
use maud::{Markup, html};
use tokio::sync::Semaphore;

use self::format::{Encoder, Format, Incomplete};
pub(super) use self::source::Source;
use self::source::{Batch, Reader};
use super::filter::Mistake;
use super::known::Memory;
use crate::backend::Backend;
use crate::context::Context;
use crate::ledger::chain::{Chain, Position};
use crate::page::Answer;
use crate::t;
use crate::words::number;

/// The maximum number of rows in one file.
const ROWS_MAX: u64 = 1_000_000;
/// The time after which an export fetches no further rows.
const TIME_MAX: Duration = Duration::from_secs(30 * 60);

/// The size from which a part of the file is sent before more rows are decoded.
const CHUNK_BYTES: usize = 256 << 10;

/// The turns to fetch and encode a batch. All exports together have two, which bounds their memory and the load on the nodes.
static TURNS: Semaphore = Semaphore::const_new(2);

/// An export that a URL asks for.
#[derive(Clone, Copy, Debug)]
pub(super) struct Export {
    format: Format,
    rows_max: u64,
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
            reader: Reader::new(source),
            batch: Batch::default(),
            last: None,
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
    reader: Reader,
    /// The fetched items that are not in the file yet. They are decoded one at a time, because that can expand them a lot.
    batch: Batch,
    encoder: Encoder,
    /// The position of the last row in the file.
    last: Option<Position>,
    rows_left: u64,
    began: Instant,
}

impl Job {
    /// Returns the next part of the file, and the job unless that part is the last.
    async fn next_chunk(mut self: Box<Self>) -> (Vec<u8>, Option<Box<Self>>) {
        let _turn = TURNS.acquire().await;
        let mut chunk = self.encoder.rows(&[]);
        let ending = if self.batch.items.is_empty() {
            self.fetch().await
        } else {
            None
        };
        while chunk.len() < CHUNK_BYTES
            && self.rows_left > 0
            && let Some(row) = self.batch.next_row()
        {
            self.last = Some(row.position);
            self.rows_left -= 1;
            chunk.extend(self.encoder.rows(&[row]));
        }
        let is_cut = self.rows_left == 0 && !self.batch.items.is_empty();
        let cut = is_cut.then(|| self.incomplete("the export has reached its limit of rows".to_owned(), self.last));
        let Some(incomplete) = cut.map(Some).or(ending) else {
            return (chunk, Some(self));
        };
        chunk.extend(self.encoder.end(incomplete));
        (chunk, None)
    }

    /// Fetches the next batch. If the file ends instead, it returns what the file lacks, if anything.
    async fn fetch(&mut self) -> Option<Option<Incomplete>> {
        let Some(before) = self.reader.remaining() else {
            return Some(self.reader.gaps().map(|gaps| self.incomplete(gaps, None)));
        };
        let batch = async {
            ensure!(
                self.began.elapsed() <= TIME_MAX,
                "the export has reached its limit of time"
            );
            let chain = Chain {
                backend: &self.backend,
                status: &self.cx.status,
                group: self.cx.status.group(self.group).context("the group is unknown")?,
            };
            self.reader.next(chain, &self.memory).await
        };
        match batch.await {
            Ok(batch) => self.batch = batch,
            Err(error) => return Some(Some(self.incomplete(describe_error(&error), Some(before)))),
        }
        None
    }

    fn incomplete(&self, reason: String, before: Option<Position>) -> Incomplete {
        // A file that has a link to its rest must still name the gaps in its own part.
        let gaps = before.and_then(|_| self.reader.gaps());
        Incomplete {
            reason: [Some(reason), gaps]
                .into_iter()
                .flatten()
                .collect::<Vec<_>>()
                .join("; "),
            next: before.map(|it| self.cx.address.with("before", Some(&it.to_string()))),
        }
    }
}
