//! Event filters of the channel protocol. A filter pushes the matching logs of past blocks and then those of each new
//! block, one page at a time and only as fast as the client reads.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use althing_types::query::{LogEntry, LogFilter};
use althing_types::text::shortened;
use althing_types::{Address, B256, Bytes, GroupId};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio_util::task::AbortOnDropHandle;

use super::commits::{Commits, RETRY};
use super::frame::{Frame, NO_SEQ, kind, split_topic, with_topic};
use super::link::Link;
use crate::backend::{Cancel, GroupBackend, GroupUnavailable, LogCursor};
use crate::blocking;
use crate::error::RpcError;
use crate::eth::{PageLimits, next_logs};
use crate::fisco::Decimal;
use crate::limits::Limits;
use crate::limits::permits::Permit;
use crate::response_writer::ResponseWriter;
use crate::session::Session;
use crate::types::{Quantity, check_shape};

/// FISCO's result codes for event filters.
mod code {
    pub(super) const SUCCESS: i32 = 0;
    pub(super) const FINISHED: i32 = 1;
    pub(super) const INVALID_PARAMS: i32 = -41000;
    pub(super) const INVALID_REQUEST: i32 = -41001;
    pub(super) const GROUP_MISSING: i32 = -41002;
    pub(super) const INVALID_RANGE: i32 = -41003;
    pub(super) const NOT_PERMITTED: i32 = -41006;
}

const FILTER_ID_BYTES_MAX: usize = 128;
const TOPICS_MAX: usize = 4;
/// The maximum size of the logs in one pushed frame, in bytes of JSON. A larger log gets a frame of its own.
const PAGE_BYTES: usize = 256 << 10;
/// The maximum number of database reads for one page of logs, weighted as for [`Limits::log_work`].
const PAGE_WORK: u64 = 10_000;
/// The number of blocks behind the head from which an event filter counts as a historical search. It then shares the
/// concurrency limit of expensive queries (`Limits::computations`), so that it does not delay reads of receipts and new
/// blocks.
const LIVE_BLOCKS: u64 = 16;

/// The pause between the response to a registration and the filter's first events, which is FISCO's. The Go and Python SDKs
/// install their handler only when they have the response, and silently drop what arrives before.
const FIRST_EVENTS_PAUSE: Duration = Duration::from_millis(100);
/// The pause between a filter's last events and the frame that ends it. FISCO's Java SDK handles frames on several threads,
/// and WeBASE-Front reports no events if the end overtakes them.
const FINISHED_PAUSE: Duration = Duration::from_millis(100);

/// The rejection of a filter request: FISCO's result code, and a message that its SDKs only log.
type Refusal = (i32, String);

/// The running event filters of one connection, by filter id.
pub(super) struct Filters {
    link: Arc<Link>,
    running: HashMap<String, AbortOnDropHandle<Option<()>>>,
}

impl Filters {
    pub(super) fn new(link: &Arc<Link>) -> Self {
        Self {
            link: Arc::clone(link),
            running: HashMap::new(),
        }
    }

    /// Handles a frame that registers an event filter, and sends the response. The filter replaces any with the same
    /// id.
    pub(super) fn register(&mut self, frame: &Frame) {
        match self.accept(&frame.body) {
            Ok(filter) => {
                self.answer(frame, Ok(()));
                let id = filter.asked.id.clone();
                self.running
                    .insert(id, AbortOnDropHandle::new(self.link.spawn(filter.run())));
            }
            Err(refusal) => self.answer(frame, Err(refusal)),
        }
    }

    pub(super) fn unregister(&mut self, frame: &Frame) {
        #[derive(Deserialize)]
        struct Named {
            #[serde(rename = "filterID")]
            id: String,
        }
        // An unknown filter is no error, as in FISCO: SDKs ask any of their nodes, and a filter may just have ended.
        let removed =
            decode(&frame.body, self.link.session.limits()).map(|Named { id }| drop(self.running.remove(&id)));
        self.answer(frame, removed);
    }

    fn answer(&self, frame: &Frame, result: Result<(), Refusal>) {
        let answer = match result {
            Ok(()) => json!({"result": code::SUCCESS}),
            Err((code, message)) => json!({"result": code, "message": message}),
        };
        let body = with_topic("", answer.to_string().as_bytes());
        self.link.push(Frame::new(frame.kind, frame.seq, body));
    }

    fn accept(&mut self, body: &[u8]) -> Result<Filter, Refusal> {
        let session = &self.link.session;
        let mut asked = Registration::parse(body, session.limits())?;
        match session.group_of(asked.group) {
            Ok(group) => {
                let admitted = session.admit(Some(asked.group));
                admitted.map_err(|refusal| (refusal.code, refusal.message))?;
                let from = *asked.from.get_or_insert_with(|| group.head().height);
                let own = group.info().require_own_events(from, asked.to);
                own.map_err(|error| (code::INVALID_RANGE, error.to_string()))?;
            }
            // An SDK registers again as soon as a node has restarted, and gives a filter up for good when it is refused.
            Err(GroupUnavailable::NotReady(_)) => {}
            Err(why @ (GroupUnavailable::Missing(_) | GroupUnavailable::NotMember(_))) => {
                return Err((code::GROUP_MISSING, why.to_string()));
            }
            Err(
                why @ (GroupUnavailable::NotOnAllowlist(_)
                | GroupUnavailable::NotPermitted(_)
                | GroupUnavailable::AgencyNotPermitted(_)
                | GroupUnavailable::NotInToken(_)),
            ) => {
                return Err((code::NOT_PERMITTED, why.to_string()));
            }
        }
        if let Some(from) = asked.from.filter(|from| *from > asked.to) {
            return Err((
                code::INVALID_RANGE,
                format!("fromBlock {from} is after toBlock {}", asked.to),
            ));
        }
        self.running.retain(|_, task| !task.is_finished());
        let limit = session.limits().subscriptions_per_connection as usize;
        if self.running.len() >= limit {
            return Err((
                code::INVALID_REQUEST,
                format!("a connection may have at most {limit} filters; remove one first"),
            ));
        }
        let permits = session
            .context
            .subscriptions
            .try_acquire_many(&session.client_id, asked.filter.weight());
        let full = "this client has used up its share of the node's subscriptions; cancel one first";
        let permits = permits.ok_or_else(|| (code::INVALID_REQUEST, full.to_owned()))?;
        session.context.metrics.channel_filters.inc();
        let params = split_topic(body).and_then(|(_, content)| std::str::from_utf8(content).ok());
        session.log_call("channel_registerFilter", Some(asked.group), params);
        Ok(Filter {
            link: Arc::clone(&self.link),
            asked: Arc::new(asked),
            _permits: permits,
        })
    }
}

/// Parses the JSON in the body of a filter frame, skipping the empty topic that precedes it.
fn decode<T: serde::de::DeserializeOwned>(body: &[u8], limits: &Limits) -> Result<T, Refusal> {
    let invalid = |why: String| (code::INVALID_PARAMS, shortened(&why, 200));
    let text = split_topic(body).and_then(|(_, content)| std::str::from_utf8(content).ok());
    let text = text.ok_or_else(|| invalid("expected the byte 1 and JSON".to_owned()))?;
    check_shape(text, limits).map_err(|error| invalid(error.message))?;
    serde_json::from_str(text).map_err(|error| invalid(error.to_string()))
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Parameters {
    #[serde(rename = "groupID")]
    group: Decimal,
    #[serde(rename = "filterID")]
    id: String,
    from_block: Option<Bound>,
    to_block: Option<Bound>,
    addresses: Option<Vec<Address>>,
    topics: Option<Vec<Option<Position>>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase", expecting = "a block number or \"latest\"")]
enum Bound {
    Latest,
    #[serde(untagged)]
    Height(Decimal),
}

#[derive(Deserialize)]
#[serde(untagged, expecting = "a topic of 32 bytes in hex, a list of topics, or null")]
enum Position {
    One(B256),
    AnyOf(Vec<B256>),
    Text(Empty),
}

#[derive(Deserialize)]
enum Empty {
    #[serde(rename = "")]
    Empty,
}

/// A validated request to register an event filter.
pub(super) struct Registration {
    id: String,
    group: GroupId,
    /// The first block to search, or `None` for the latest block.
    from: Option<u64>,
    to: u64,
    filter: LogFilter,
}

impl Registration {
    pub(super) fn parse(body: &[u8], limits: &Limits) -> Result<Self, Refusal> {
        let asked: Parameters = decode(body, limits)?;
        let accepted = |position| match position {
            Some(Position::One(topic)) => vec![topic],
            Some(Position::AnyOf(topics)) => topics,
            Some(Position::Text(Empty::Empty)) | None => Vec::new(),
        };
        let addresses = asked.addresses.unwrap_or_default();
        let mut topics: Vec<Vec<B256>> = asked.topics.into_iter().flatten().map(accepted).collect();
        let values = addresses.len() + topics.iter().map(Vec::len).sum::<usize>();
        if topics.len() > TOPICS_MAX
            || values > limits.log_values
            || !(1..=FILTER_ID_BYTES_MAX).contains(&asked.id.len())
        {
            let message = format!(
                "a filter may have {TOPICS_MAX} positions of topics, {} addresses and topics, and a filterID of 1 to {FILTER_ID_BYTES_MAX} bytes",
                limits.log_values
            );
            return Err((code::INVALID_PARAMS, message));
        }
        // Unlike in Ethereum, a wildcard position also matches a log that has no topic there.
        while topics.pop_if(|position| position.is_empty()).is_some() {}
        let Decimal(number) = asked.group;
        let group = asked.group.group();
        let height = |bound| match bound {
            Some(Bound::Height(Decimal(height))) => Some(height),
            Some(Bound::Latest) | None => None,
        };
        Ok(Self {
            id: asked.id,
            group: group.ok_or_else(|| (code::GROUP_MISSING, format!("a group id is 1 to 32767, found {number}")))?,
            from: height(asked.from_block),
            to: height(asked.to_block).unwrap_or(u64::MAX),
            filter: LogFilter { addresses, topics },
        })
    }
}

struct Filter {
    link: Arc<Link>,
    asked: Arc<Registration>,
    _permits: Vec<Permit>,
}

impl Drop for Filter {
    fn drop(&mut self) {
        self.link.session.context.metrics.channel_filters.dec();
    }
}

impl Filter {
    /// Pushes matching logs to the client until the filter's last block. If the group stops or cannot be read, it
    /// retries from the same position, because FISCO's Java SDK ignores pushed errors.
    async fn run(self) {
        let session = &self.link.session;
        let mut commits = Commits::of(self.asked.group);
        let mut next = self.asked.from.map(LogCursor::at);
        tokio::time::sleep(FIRST_EVENTS_PAUSE).await;
        while next.is_none_or(|next| next.height <= self.asked.to) {
            let heights = commits
                .group(session)
                .map(|it| (it.info().genesis_height, it.head().height));
            // A filter that was accepted before its group was ready may begin on the source chain, which can never be read.
            if let Some((genesis, _)) = heights
                && next.is_some_and(|next| next.height < genesis)
            {
                next = Some(LogCursor::at(genesis));
                continue;
            }
            let head = heights.map(|(_, head)| head);
            next = next.or_else(|| head.map(LogCursor::at));
            let Some((from, head)) = next.zip(head).filter(|(from, head)| from.height <= *head) else {
                commits.changed().await;
                continue;
            };
            let is_live = head - from.height < LIVE_BLOCKS;
            let pool = if is_live {
                &session.context.reads
            } else {
                &session.context.computations
            };
            let link = Arc::clone(&self.link);
            let asked = Arc::clone(&self.asked);
            let writer = ResponseWriter::for_notifications(&session.account);
            let read = blocking::write(session, pool, &writer, move |session, writer, cancel| {
                let (page, after) = read_page(session, writer, &asked, from, head.min(asked.to), &cancel)?;
                // The page is queued while the permit is held, so that the next filter to get the permit sees it in the
                // backlog.
                link.push_written(page.into_iter().collect(), writer);
                Ok(after)
            });
            match read.await {
                Ok(after) => next = Some(after),
                Err(error) => {
                    tracing::debug!(%error, "an event filter could not read the chain");
                    tokio::time::sleep(RETRY).await;
                }
            }
        }
        tokio::time::sleep(FINISHED_PAUSE).await;
        let finished = json!({"result": code::FINISHED, "filterID": self.asked.id, "logs": []});
        self.link.push(Frame::new(kind::EVENTS, NO_SEQ, finished.to_string()));
    }
}

#[derive(Serialize)]
struct Page<'a> {
    result: i32,
    #[serde(rename = "filterID")]
    id: &'a str,
    logs: Vec<LogObject<'a>>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct LogObject<'a> {
    /// The block's height, as a decimal string.
    block_number: String,
    block_hash: B256,
    address: Address,
    data: &'a Bytes,
    topics: &'a [B256],
    transaction_hash: B256,
    transaction_index: Quantity,
    /// The log's index within its transaction (not within the block, as in Ethereum).
    log_index: Quantity,
}

impl<'a> LogObject<'a> {
    /// Creates the JSON form of a log. `first` is the index in the block of its transaction's first log.
    fn new(entry: &'a LogEntry, first: u64) -> Self {
        Self {
            block_number: entry.location.height.to_string(),
            block_hash: entry.location.block_hash,
            address: entry.log.address,
            data: &entry.log.data.data,
            topics: entry.log.data.topics(),
            transaction_hash: entry.transaction,
            transaction_index: Quantity(entry.location.index),
            log_index: Quantity(entry.log_index.saturating_sub(first)),
        }
    }
}

/// Reads the next page of matching logs, from the cursor `from` up to block `last`. Returns the frame to push, if any
/// log matched, and the cursor at which to continue.
fn read_page(
    session: &Session,
    writer: &ResponseWriter,
    asked: &Registration,
    from: LogCursor,
    last: u64,
    cancel: &Cancel,
) -> Result<(Option<Frame>, LogCursor), RpcError> {
    let group = session.group_of(asked.group)?;
    let limits = PageLimits {
        bytes_max: PAGE_BYTES,
        work: session.limits().log_work.min(PAGE_WORK),
    };
    let (entries, after) = next_logs(&*group, from, last, &asked.filter, limits, cancel)?;
    if entries.is_empty() {
        return Ok((None, after));
    }
    let page = Page {
        result: code::SUCCESS,
        id: &asked.id,
        logs: objects(&*group, &entries)?,
    };
    Ok((Some(Frame::json(kind::EVENTS, NO_SEQ, writer.write(&page)?)), after))
}

fn objects<'a>(group: &dyn GroupBackend, entries: &'a [LogEntry]) -> Result<Vec<LogObject<'a>>, RpcError> {
    let mut objects = Vec::with_capacity(entries.len());
    for entries in entries.chunk_by(|one, next| one.transaction == next.transaction) {
        let receipt = group.receipt(&entries[0].transaction)?;
        let first = receipt.map_or(0, |receipt| receipt.first_log_index);
        objects.extend(entries.iter().map(|entry| LogObject::new(entry, first)));
    }
    Ok(objects)
}

#[cfg(test)]
mod tests {
    use althing_types::json_size;

    use super::*;
    use crate::longest::{self, assert_within};

    #[test]
    fn longest_events_are_within_the_sizes_by_which_pages_are_filled() {
        for event in longest::events() {
            assert_within(&LogObject::new(&event, 0), json_size::event(&event.log));
        }
    }
}
