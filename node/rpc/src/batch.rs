//! Executes JSON-RPC batches. All calls of a batch share one deadline and one limit on the size of their responses.
//!
//! Every call gets a response with its id. A long one that exceeds the limit is replaced by an error, and short ones are
//! always sent, so the limit on the number of calls bounds the excess.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use jsonrpsee::core::middleware::{BatchEntry, BatchEntryErr};
use jsonrpsee::server::{BatchResponseBuilder, MethodResponse};
use jsonrpsee::types::Request;
use tokio::time::Instant;

use crate::dispatch::{Subscriptions, admit, execute, observe, params_of, queue, response};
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
    let mut answers = Answers::default();
    let writer = session.writer();
    let mut deferred = Vec::new();
    for step in steps {
        answers.charge(&writer, deadline).await;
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
        answers.charge(&writer, deadline).await;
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
    let mut answers = Answers::default();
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

/// Collects the responses of a batch in request order.
#[derive(Default)]
struct Answers {
    slots: Vec<Option<MethodResponse>>,
    bytes: usize,
    notified: bool,
}

impl Answers {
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

    /// Counts the responses so far against the size limit and the memory budget of `writer`.
    async fn charge(&self, writer: &ResponseWriter, deadline: Instant) {
        // If the deadline passes, the remaining calls report it.
        let _ = tokio::time::timeout_at(deadline, writer.set_written(self.bytes)).await;
    }

    fn finish(self) -> MethodResponse {
        // The writer has already applied the limit.
        let mut answers = BatchResponseBuilder::new_with_limit(usize::MAX);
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
