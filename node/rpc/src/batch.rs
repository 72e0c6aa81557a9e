//! Executes JSON-RPC batches. All calls of a batch share one deadline and one limit on the size of their responses.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use jsonrpsee::core::middleware::{BatchEntry, BatchEntryErr};
use jsonrpsee::server::{BatchResponseBuilder, MethodResponse};
use jsonrpsee::types::{Id, Request};
use tokio::time::Instant;

use crate::dispatch::{Subscriptions, admit, execute, observe, params_of, queue, response};
use crate::error::RpcError;
use crate::methods::Method;
use crate::response_writer::ResponseWriter;
use crate::session::{Answer, Session};
use crate::work::{Params, Work};

pub(crate) type Entry<'a> = Result<BatchEntry<'a>, BatchEntryErr<'a>>;

/// An entry of a batch, after its method has been looked up and access and rate limits have been checked.
enum Step<'a> {
    Call(Method, Request<'a>),
    Refused(MethodResponse),
    Notification,
}

/// Executes a batch, and returns the responses in request order.
///
/// The order of execution differs: first [`Work::Batched`] calls, then the waits of [`Work::ReadAfter`], then all other
/// calls, and last the reads of [`Work::ReadAfter`]. A receipt lookup is therefore never older than a block number from
/// the same batch. A client that sees no receipt and waits for a higher block number cannot miss its block.
pub(crate) async fn answer_batch(
    session: &Arc<Session>,
    entries: Vec<Entry<'_>>,
    subscriptions: Option<&dyn Subscriptions>,
) -> MethodResponse {
    let deadline = Instant::now() + session.limits().request_timeout;
    let limit = session.limits().response_bytes as usize;
    let steps: Vec<_> = entries.into_iter().map(|entry| step(session, entry)).collect();
    let mut batched = run_batch_handlers(session, group_by_method(&steps), deadline).await;
    let mut answers = Answers::new(limit);
    let writer = session.writer();
    let mut deferred = Vec::new();
    for step in steps {
        if !answers.may_grow(&writer, deadline).await {
            break;
        }
        match step {
            Step::Call(method, request) if matches!(method.work, Work::ReadAfter(..)) => {
                deferred.push((answers.reserve(), method, request));
            }
            Step::Call(method, request) => {
                answers.push(match batched.get_mut(method.name).and_then(VecDeque::pop_front) {
                    Some(result) => response(request, result, limit),
                    None => execute(session, method, request, subscriptions, &writer, deadline).await,
                })
            }
            Step::Refused(response) => answers.push(response),
            Step::Notification => answers.notified = true,
        }
    }
    for (slot, method, request) in deferred {
        if !answers.may_grow(&writer, deadline).await {
            break;
        }
        answers.put(
            slot,
            execute(session, method, request, subscriptions, &writer, deadline).await,
        );
    }
    let response = answers.finish();
    queue(session, &writer, &response, deadline).await;
    response
}

fn step<'a>(session: &Session, entry: Entry<'a>) -> Step<'a> {
    match entry {
        Ok(BatchEntry::Call(request)) => match admit(session, &request) {
            Ok(method) => Step::Call(method, request),
            Err(refusal) => Step::Refused(MethodResponse::error(request.id, refusal)),
        },
        Ok(BatchEntry::Notification(_)) => Step::Notification,
        Err(error) => Step::Refused(malformed(error)),
    }
}

/// Responds to a batch that contains only malformed entries and notifications, and so needs no session.
pub(crate) fn answer_without_calls(entries: Vec<Entry<'_>>) -> MethodResponse {
    let mut answers = Answers::new(usize::MAX);
    for entry in entries {
        match entry {
            Ok(_) => answers.notified = true,
            Err(error) => answers.push(malformed(error)),
        }
    }
    answers.finish()
}

fn malformed(error: BatchEntryErr<'_>) -> MethodResponse {
    let (error, id) = error.into_parts();
    MethodResponse::error(id, error)
}

/// The admitted calls of a batch, by the name of their method.
type Calls<'a> = BTreeMap<&'static str, (Work, Vec<Params<'a>>)>;

fn group_by_method<'a>(steps: &'a [Step<'_>]) -> Calls<'a> {
    let mut calls = Calls::new();
    for step in steps {
        if let Step::Call(method, request) = step {
            let (_, params) = calls.entry(method.name).or_insert_with(|| (method.work, Vec::new()));
            params.push(params_of(request));
        }
    }
    calls
}

/// Runs the handlers that take all calls of their method at once. Returns the answers of [`Work::Batched`] by method, in the order of the batch.
async fn run_batch_handlers(
    session: &Arc<Session>,
    calls: Calls<'_>,
    deadline: Instant,
) -> BTreeMap<&'static str, VecDeque<Answer>> {
    let mut batched = BTreeMap::new();
    let methods: Vec<&str> = calls.keys().copied().collect();
    for (name, (work, params)) in &calls {
        if let Work::Batched(handler) = work {
            let began = Instant::now();
            let answers = handler(session, params, &methods, deadline).await;
            for answer in &answers {
                observe(session, name, answer, began.elapsed());
            }
            batched.insert(*name, answers.into());
        }
    }
    // Waits come second: a batch may request the receipt of a transaction that it submits.
    for (work, params) in calls.values() {
        if let Work::ReadAfter(wait, _) = work {
            wait(session, params, deadline).await;
        }
    }
    batched
}

/// Collects the responses of a batch in request order, and limits their total size.
struct Answers {
    slots: Vec<Option<MethodResponse>>,
    bytes: usize,
    limit: usize,
    notified: bool,
    /// Whether the batch failed to reserve memory for its responses, so that it is answered with a single error.
    is_refused: bool,
}

impl Answers {
    fn new(limit: usize) -> Self {
        Self {
            slots: Vec::new(),
            bytes: 0,
            limit,
            notified: false,
            is_refused: false,
        }
    }

    /// Appends an empty slot for a response that is computed later, and returns its index.
    fn reserve(&mut self) -> usize {
        self.slots.push(None);
        self.slots.len() - 1
    }

    fn push(&mut self, response: MethodResponse) {
        let slot = self.reserve();
        self.put(slot, response);
    }

    fn put(&mut self, slot: usize, response: MethodResponse) {
        self.bytes = self.bytes.saturating_add(response.as_json().get().len());
        if let Some(slot) = self.slots.get_mut(slot) {
            *slot = Some(response);
        }
    }

    /// Reserves memory from the node's budget for the responses so far, and returns whether the batch may continue.
    /// Returns false if the size limit is exceeded or the reservation fails.
    async fn may_grow(&mut self, writer: &ResponseWriter, deadline: Instant) -> bool {
        if !self.is_refused && self.bytes <= self.limit {
            let reserved = tokio::time::timeout_at(deadline, writer.set_written(self.bytes)).await;
            self.is_refused = reserved != Ok(true);
        }
        !self.is_refused && self.bytes <= self.limit
    }

    fn finish(self) -> MethodResponse {
        if self.is_refused {
            return MethodResponse::error(Id::Null, RpcError::no_memory());
        }
        let mut answers = BatchResponseBuilder::new_with_limit(self.limit);
        for response in self.slots.into_iter().flatten() {
            if let Err(too_large) = answers.append(response) {
                return too_large;
            }
        }
        if answers.is_empty() && self.notified {
            MethodResponse::notification()
        } else {
            MethodResponse::from_batch(answers.finish())
        }
    }
}
