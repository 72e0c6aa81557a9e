//! Batches: one deadline for the whole, and one bound on the memory of its answers.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use jsonrpsee::core::middleware::{Batch, BatchEntry, BatchEntryErr, RpcServiceT};
use jsonrpsee::server::{BatchResponseBuilder, MethodResponse};
use jsonrpsee::types::{ErrorObjectOwned, Id, Request};
use tokio::time::Instant;

use crate::dispatch::{answer, authorized_method, no_session, observe, params_of, response, session_of};
use crate::error::{RpcError, UNAVAILABLE};
use crate::limits::Limits;
use crate::methods::method;
use crate::permits::{Permit, PermitPool};
use crate::session::{Answer, Session};
use crate::work::{Params, Work};

/// Bytes of answers for each permit; shorter answers need none.
const PERMIT_BYTES: usize = 128 << 10;

/// The memory of all batches in progress: enough for three of the longest.
pub(crate) fn memory_pool(limits: &Limits) -> PermitPool {
    PermitPool::new(3 * limits.response_bytes as usize / PERMIT_BYTES)
}

type Entry<'a> = Result<BatchEntry<'a>, BatchEntryErr<'a>>;

/// Returns the answers in the order of the batch, but computes them in another: [`Work::Batched`], the waits of [`Work::ReadAfter`], all other
/// calls, and last the reads of [`Work::ReadAfter`].
///
/// So a receipt is never older than a block number of the same batch: a client that reads "no receipt" beside a block
/// number and waits for a higher one cannot miss its block.
pub(crate) async fn answer_batch<S>(inner: Arc<S>, batch: Batch<'_>) -> MethodResponse
where
    S: RpcServiceT<MethodResponse = MethodResponse> + Send + Sync + 'static,
{
    let entries: Vec<Entry<'_>> = batch.into_iter().collect();
    let session = entries.iter().find_map(|entry| match entry {
        Ok(BatchEntry::Call(request)) => session_of(request),
        _ => None,
    });
    let Some(session) = session else {
        return without_session(entries);
    };
    let _in_flight = session.flow.begin_request();
    let deadline = Instant::now() + session.limits().request_timeout;
    let limit = session.limits().response_bytes as usize;
    let mut batched = run_batch_handlers(&session, group_by_method(&session, &entries), deadline).await;
    let mut answers = Answers::new(limit);
    let mut deferred = Vec::new();
    for entry in entries {
        if !answers.may_grow(&session) {
            break;
        }
        match entry {
            Ok(BatchEntry::Call(request)) if is_deferred(&request) => deferred.push((answers.reserve(), request)),
            Ok(BatchEntry::Call(request)) => {
                let slot = answers.reserve();
                let response = match batched.get_mut(&*request.method).and_then(VecDeque::pop_front) {
                    Some(result) => response(request, result, limit),
                    None => answer(&*inner, &session, request, deadline).await,
                };
                answers.put(slot, response);
            }
            Ok(BatchEntry::Notification(_)) => answers.notified = true,
            Err(error) => {
                let slot = answers.reserve();
                answers.put(slot, malformed(error));
            }
        }
    }
    for (slot, request) in deferred {
        if !answers.may_grow(&session) {
            break;
        }
        let response = answer(&*inner, &session, request, deadline).await;
        answers.put(slot, response);
    }
    let response = answers.finish();
    session.flow.unread.add(response.as_json().get().len());
    response
}

/// Only malformed entries and notifications: nothing to ask a session for.
fn without_session(entries: Vec<Entry<'_>>) -> MethodResponse {
    let mut answers = Answers::new(usize::MAX);
    for entry in entries {
        match entry {
            Ok(BatchEntry::Notification(_)) => answers.notified = true,
            Ok(BatchEntry::Call(request)) => {
                let slot = answers.reserve();
                answers.put(slot, no_session(request));
            }
            Err(error) => {
                let slot = answers.reserve();
                answers.put(slot, malformed(error));
            }
        }
    }
    answers.finish()
}

fn malformed(error: BatchEntryErr<'_>) -> MethodResponse {
    let (error, id) = error.into_parts();
    MethodResponse::error(id, error)
}

/// The authorized calls of a batch, by the name of their method.
type Calls<'a> = BTreeMap<&'static str, (Work, Vec<Params<'a>>)>;

fn group_by_method<'a>(session: &Session, entries: &'a [Entry<'_>]) -> Calls<'a> {
    let mut calls = Calls::new();
    for entry in entries {
        if let Ok(BatchEntry::Call(request)) = entry
            && let Some(method) = authorized_method(session, request)
        {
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
            // The calls from the first one over `limit_req` on are left to `answer`, like any other.
            let counted = params
                .iter()
                .copied()
                .take_while(|it| session.count_request(name, *it).is_ok());
            let params: Vec<_> = counted.collect();
            let answers = handler(session, &params, &methods, deadline).await;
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

fn is_deferred(request: &Request<'_>) -> bool {
    method(&request.method).is_some_and(|method| matches!(method.work, Work::ReadAfter(..)))
}

/// The answers of a batch, each in its slot, bounded together.
struct Answers {
    slots: Vec<Option<MethodResponse>>,
    bytes: usize,
    limit: usize,
    notified: bool,
    memory: Vec<Permit>,
    /// Whether a memory permit was refused.
    is_refused: bool,
}

impl Answers {
    fn new(limit: usize) -> Self {
        Self {
            slots: Vec::new(),
            bytes: 0,
            limit,
            notified: false,
            memory: Vec::new(),
            is_refused: false,
        }
    }

    /// The next slot, to be filled later.
    fn reserve(&mut self) -> usize {
        self.slots.push(None);
        self.slots.len() - 1
    }

    fn put(&mut self, slot: usize, response: MethodResponse) {
        self.bytes = self.bytes.saturating_add(response.as_json().get().len());
        if let Some(slot) = self.slots.get_mut(slot) {
            *slot = Some(response);
        }
    }

    /// Acquires permits for the answers so far; false when they are too long, or none is free. It never waits: batches that hold permits would wait
    /// for each other.
    fn may_grow(&mut self, session: &Session) -> bool {
        while !self.is_refused && self.bytes <= self.limit && self.memory.len() < self.bytes / PERMIT_BYTES {
            match session.context.batches.try_acquire(&session.client_id) {
                Some(permit) => self.memory.push(permit),
                None => self.is_refused = true,
            }
        }
        !self.is_refused && self.bytes <= self.limit
    }

    fn finish(self) -> MethodResponse {
        if self.is_refused {
            let error = RpcError::new(
                UNAVAILABLE,
                "too many long batches are being answered; ask again, or divide this one",
            );
            return MethodResponse::error(Id::Null, ErrorObjectOwned::from(error));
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
