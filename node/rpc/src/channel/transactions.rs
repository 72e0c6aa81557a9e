//! Submits transactions from channel clients and pushes their receipts. The client gets the hash as the response, and
//! later the receipt in a frame with the same request id (seq). SDKs never poll.
//!
//! An SDK must have handled the hash before the receipt arrives. FISCO's Java SDK handles frames on several threads and
//! loses a receipt that overtakes the hash, and its Go SDK deadlocks. Every client therefore gets the hash twice, and the
//! receipt only after a pause (ADR 0069).

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use althing_types::{B256, Bytes, GroupId};
use jsonrpsee::types::Request;
use tokio::sync::{OwnedSemaphorePermit, mpsc};
use tokio::time::{Instant, sleep_until};

use super::commits::{Commits, RETRY};
use super::frame::{Frame, Seq, kind};
use super::link::Link;
use crate::backend::{Cancel, GroupBackend, SubmitError};
use crate::blocking::{self, submit_to_pool};
use crate::dispatch::{observe, params_of, response};
use crate::error::RpcError;
use crate::fisco::{self, Submitted};
use crate::limits::permits::Permit;
use crate::response_writer::ResponseWriter;
use crate::session::{Answer, Call, Session, hash_answer};

/// The RPC methods that submit a transaction and cause its receipt to be pushed.
const METHODS: [&str; 2] = ["sendRawTransaction", WITH_PROOFS];
const WITH_PROOFS: &str = "sendRawTransactionAndGetProof";
/// The delay before a transaction's hash is sent a second time, and the minimum further delay before its receipt. Together
/// they must outlast the time for which a busy SDK may not get to the hash, such as while it signs other transactions.
const PAUSE: Duration = Duration::from_millis(125);
/// The maximum number of transactions that are submitted to the pool, or whose receipts are read, in one step.
const BATCH_MAX: usize = 256;
/// The maximum number of outstanding receipts per connection and group, about the capacity of a pool. Further
/// transactions wait before they are submitted.
const WAITING_MAX: usize = 150_000;
/// The bytes of receipts after which one ledger read ends, so that other clients' reads can run.
const PAGE_BYTES: usize = 1 << 20;

/// A request's share of the connection's limit on unanswered requests and of the server's memory budget. Both are
/// released when it is answered.
pub(super) type InFlight = (Option<OwnedSemaphorePermit>, Vec<Permit>);

/// Submits the transactions of one channel connection, with one background task per group.
pub(super) struct Transactions {
    link: Arc<Link>,
    /// The queue to each group's submission task. The connection's limit on in-flight requests bounds its length.
    queues: HashMap<GroupId, mpsc::UnboundedSender<Box<Submission>>>,
}

struct Submission {
    asked: Asked,
    raw: Bytes,
    _in_flight: InFlight,
}

/// A request to submit a transaction that has not been answered yet.
struct Asked {
    seq: Seq,
    method: &'static str,
    request: Request<'static>,
    arrived: Instant,
}

impl Asked {
    /// Sends the JSON-RPC response and records its metrics. Returns the frame, so that it can be sent again.
    fn answer(self, link: &Link, answer: Answer) -> Frame {
        observe(&link.session, self.method, &answer, self.arrived.elapsed());
        let response = response(self.request, answer, link.session.limits().response_bytes as usize);
        let frame = Frame::json(kind::RPC, self.seq, response.into_json());
        link.push(frame.clone());
        frame
    }
}

impl Transactions {
    pub(super) fn new(link: &Arc<Link>) -> Self {
        Self {
            link: Arc::clone(link),
            queues: HashMap::new(),
        }
    }

    /// Returns the request's method name if that method submits a transaction.
    pub(super) fn method(request: &Request<'_>) -> Option<&'static str> {
        METHODS.into_iter().find(|name| *name == request.method)
    }

    /// Authorises a request and queues its transaction for the pool, or responds with an error. Transactions for one
    /// group enter the pool in order of arrival.
    pub(super) fn submit(
        &mut self,
        seq: Seq,
        method: &'static str,
        mut request: Request<'static>,
        in_flight: InFlight,
    ) {
        let session = &self.link.session;
        let params = params_of(&request);
        let admitted = session.admit(fisco::named_group(params));
        let call = admitted.and_then(|()| Call::new(session, params, Cancel::default()));
        let parsed = call.and_then(|call| Ok((fisco::group(&call)?.info().group, call.arguments.required(1, "rlp")?)));
        request.params = None;
        let asked = Asked {
            seq,
            method,
            request,
            arrived: Instant::now(),
        };
        let (id, raw) = match parsed {
            Ok(parsed) => parsed,
            Err(error) => return drop(asked.answer(&self.link, Err(error))),
        };
        let queue = self.queues.entry(id).or_insert_with(|| {
            let (queue, submissions) = mpsc::unbounded_channel();
            self.link.spawn(Receipts::new(&self.link, id).run(submissions));
            queue
        });
        // It fails only after the connection's end.
        let _ = queue.send(Box::new(Submission {
            asked,
            raw,
            _in_flight: in_flight,
        }));
    }
}

/// A submitted transaction whose receipt has yet to be pushed, with the id of the request that sent it.
type Owed = (Seq, Submitted);

/// A batch of submitted transactions whose receipts are held back, so that they cannot overtake the responses with
/// their hashes.
struct Paused {
    until: Instant,
    /// The responses with the transactions' hashes, to send again before the receipts. It is empty once they are sent.
    repeats: Vec<Frame>,
    owed: Vec<Owed>,
}

/// The task that submits one connection's transactions to one group and pushes their receipts. A transaction moves from
/// `paused` (letting its hash reach the client first) through `pooled` (awaiting a block) to `decided` (receipt ready).
struct Receipts {
    link: Arc<Link>,
    commits: Commits,
    paused: VecDeque<Paused>,
    pooled: Vec<Owed>,
    /// The transactions that were rejected, committed or dropped, whose receipts are ready to be pushed.
    decided: VecDeque<Owed>,
}

impl Receipts {
    fn new(link: &Arc<Link>, id: GroupId) -> Self {
        Self {
            link: Arc::clone(link),
            commits: Commits::of(id),
            paused: VecDeque::new(),
            pooled: Vec::new(),
            decided: VecDeque::new(),
        }
    }

    async fn run(mut self, mut submissions: mpsc::UnboundedReceiver<Box<Submission>>) {
        // The pool drops transactions without an event, so it is also asked from time to time.
        let mut next_sweep = Instant::now();
        loop {
            let pause = self.paused.front().map(|paused| paused.until);
            let is_waiting = !self.pooled.is_empty() || !self.decided.is_empty();
            let mut batch = Vec::new();
            tokio::select! {
                count = submissions.recv_many(&mut batch, BATCH_MAX), if self.pooled.len() + self.decided.len() < WAITING_MAX => {
                    if count == 0 {
                        return;
                    }
                    self.submit(batch).await;
                }
                () = sleep_until(pause.unwrap_or(next_sweep)), if pause.is_some() => {}
                () = self.commits.changed(), if is_waiting => next_sweep = Instant::now(),
                () = sleep_until(next_sweep), if is_waiting => {}
            }
            if next_sweep <= Instant::now() {
                next_sweep = Instant::now() + RETRY;
                let group = self.commits.group(&self.link.session);
                let pooled = std::mem::take(&mut self.pooled);
                self.sort(group.as_deref(), pooled);
            }
            self.resume();
            while !self.decided.is_empty() && self.push_page().await {
                self.resume();
            }
            self.decided.shrink_to(BATCH_MAX);
        }
    }

    #[expect(clippy::vec_box, reason = "the queue allocates room for 32 entries at once")]
    async fn submit(&mut self, batch: Vec<Box<Submission>>) {
        let link = &self.link;
        let dialect = self.link.dialect();
        let raw = batch.iter().map(|submission| submission.raw.clone()).collect();
        let (group, results) = match self.to_pool(raw).await {
            Ok(submitted) => submitted,
            Err(error) => {
                for submission in batch {
                    submission.asked.answer(link, Err(error.clone()));
                }
                return;
            }
        };
        let mut repeats = Vec::new();
        let mut owed = Vec::new();
        for (submission, result) in batch.into_iter().zip(results) {
            let Submission { asked, raw, .. } = *submission;
            let submitted = match result {
                Ok(hash) => Submitted::accepted(&*group, hash, asked.method == WITH_PROOFS),
                Err(why) => match dialect
                    .refuses_by_receipt()
                    .then(|| Submitted::refused(&*group, &raw, &why))
                {
                    Some(Some(refused)) => refused,
                    _ => {
                        asked.answer(link, Err(fisco::refused(&why)));
                        continue;
                    }
                },
            };
            let answer = asked.answer(link, hash_answer(&submitted.hash));
            owed.push((answer.seq, submitted));
            repeats.push(answer);
        }
        let until = Instant::now() + PAUSE;
        self.paused.push_back(Paused { until, repeats, owed });
    }

    async fn to_pool(
        &self,
        raw: Vec<Bytes>,
    ) -> Result<(Arc<dyn GroupBackend>, Vec<Result<B256, SubmitError>>), RpcError> {
        let session = &self.link.session;
        let group = session.group_of(self.commits.id).map_err(fisco::unavailable)?;
        let deadline = Instant::now() + session.limits().request_timeout;
        let results = submit_to_pool(session, "sendRawTransaction", Arc::clone(&group), raw, deadline).await?;
        Ok((group, results))
    }

    /// Advances the submitted transactions whose receipts were delayed so as not to overtake their hashes. Once a
    /// batch's delay has elapsed, it either resends the hashes and delays again, or starts to wait for the receipts.
    fn resume(&mut self) {
        let now = Instant::now();
        while let Some(mut paused) = self.paused.pop_front_if(|paused| paused.until <= now) {
            if paused.repeats.is_empty() {
                let group = self.link.session.group_of(self.commits.id).ok();
                self.sort(group.as_deref(), paused.owed);
            } else {
                paused.repeats.drain(..).for_each(|frame| self.link.push(frame));
                paused.until = now + PAUSE;
                self.paused.push_back(paused);
            }
        }
    }

    /// Puts each transaction into `decided` if it was committed, rejected or dropped, and otherwise into `pooled`. If
    /// the group is unavailable (`None`), all go into `pooled`, because the transaction pool survives a restart.
    fn sort(&mut self, group: Option<&dyn GroupBackend>, owed: Vec<Owed>) {
        for owed in owed {
            if group.is_some_and(|group| owed.1.is_decided(group)) {
                self.decided.push_back(owed);
            } else {
                self.pooled.push(owed);
            }
        }
    }

    /// Pushes the next page of receipts that are ready. Returns false if the group cannot be read at the moment.
    async fn push_page(&mut self) -> bool {
        let session = &self.link.session;
        let id = self.commits.id;
        let page: Vec<Owed> = self.decided.iter().take(BATCH_MAX).cloned().collect();
        let writer = session.writer();
        let read = blocking::write(session, &session.context.reads, &writer, move |session, writer, _| {
            read_page(session, writer, &*session.group_of(id)?, &page)
        });
        let Ok(frames) = read.await else { return false };
        self.decided.drain(..frames.len());
        session.context.metrics.channel_receipts.inc_by(frames.len() as u64);
        self.link.push_written(frames, &writer);
        true
    }
}

/// Builds receipt frames for the transactions in `page`, in order, and stops once they reach `PAGE_BYTES`.
fn read_page(
    session: &Session,
    writer: &ResponseWriter,
    group: &dyn GroupBackend,
    page: &[Owed],
) -> Result<Vec<Frame>, RpcError> {
    let mut frames = Vec::new();
    let mut bytes = 0;
    for (seq, submitted) in page {
        let frame = Frame::new(kind::RECEIPT, *seq, submitted.receipt(session, writer, group)?);
        bytes += frame.bytes();
        frames.push(frame);
        if bytes >= PAGE_BYTES {
            break;
        }
    }
    Ok(frames)
}
