//! The kinds of RPC handlers. A method's kind determines on which thread it runs, which concurrency limit applies, and
//! its order within a batch.

use std::sync::Arc;

use futures::future::BoxFuture;
use tokio::time::Instant;

use crate::session::{Answer, Call, Session};

/// The `params` of a request, as JSON text.
pub(crate) type Params<'a> = Option<&'a str>;

pub(crate) type Handler = fn(&Call<'_>) -> Answer;

/// An asynchronous RPC handler. It must return by the deadline, which is its last argument.
type AsyncHandler = for<'a> fn(&'a Arc<Session>, Params<'a>, Instant) -> BoxFuture<'a, Answer>;

/// A function that waits, until the deadline at most, on behalf of all calls of one method in a batch. A single request
/// is a batch of one.
type BatchWait = for<'a> fn(&'a Arc<Session>, &'a [Params<'a>], Instant) -> BoxFuture<'a, ()>;

/// A handler that answers all calls of one method in a batch at once. It also receives the names of all methods in the
/// batch, and the deadline.
type BatchHandler = for<'a> fn(&'a Arc<Session>, &'a [Params<'a>], &[&str], Instant) -> BoxFuture<'a, Vec<Answer>>;

/// An RPC method's handler, together with how it is scheduled.
#[derive(Clone, Copy)]
pub(crate) enum Work {
    /// Runs directly on the async runtime. The handler must take only microseconds, whatever the ledger holds.
    Now(Handler),
    /// Runs on a blocking thread, under the concurrency limit for reads.
    Read(Handler),
    /// Runs on a blocking thread, under the concurrency limit for calls, searches and proofs.
    Compute(Handler),
    /// Runs on a blocking thread, under the concurrency limit for traces.
    Trace(Handler),
    /// Runs as a future on the async runtime.
    Async(AsyncHandler),
    /// First runs like `Async`. Its result is then the only parameter of the second handler, which runs like `Read`.
    AsyncThenRead(AsyncHandler, Handler),
    /// Handles all calls of the method in a batch at once, before any other call. The handler returns one result per
    /// call, in order.
    Batched(BatchHandler),
    /// First waits once for all calls of the method in a batch. Each call then runs like `Read`, after all other calls
    /// of the batch.
    ReadAfter(BatchWait, Handler),
    /// Handled by jsonrpsee's WebSocket service. Used for subscribing and unsubscribing.
    Transport,
}
