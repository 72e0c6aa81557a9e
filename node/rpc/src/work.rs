//! The kinds of handlers. A method's row names one, which decides where the handler runs and its order within a batch.

use std::sync::Arc;

use futures::future::BoxFuture;
use tokio::time::Instant;

use crate::session::{Answer, Call, Session};

/// The `params` of a request, as JSON text.
pub(crate) type Params<'a> = Option<&'a str>;

pub(crate) type Handler = fn(&Call<'_>) -> Answer;

/// Must return by the deadline, its last argument.
type AsyncHandler = for<'a> fn(&'a Arc<Session>, Params<'a>, Instant) -> BoxFuture<'a, Answer>;

/// As [`AsyncHandler`], for all calls of its method in a batch. A single request is a batch of one.
type BatchWait = for<'a> fn(&'a Arc<Session>, &'a [Params<'a>], Instant) -> BoxFuture<'a, ()>;

/// As [`BatchWait`], with answers. It is also given the names of all methods in the batch.
type BatchHandler = for<'a> fn(&'a Arc<Session>, &'a [Params<'a>], &[&str], Instant) -> BoxFuture<'a, Vec<Answer>>;

/// How a method is answered.
#[derive(Clone, Copy)]
pub(crate) enum Work {
    /// At once, on the runtime's thread: it costs microseconds, whatever the ledger holds.
    Now(Handler),
    /// On a blocking thread, among the reads.
    Read(Handler),
    /// On a blocking thread, among the computations.
    Compute(Handler),
    /// On a blocking thread, among the traces.
    Trace(Handler),
    /// On the runtime, by a handler that waits.
    Async(AsyncHandler),
    /// Before everything else in a batch. The handler returns one answer for each call, in order.
    Batched(BatchHandler),
    /// As `Read`, after a wait that the calls of a batch share, and after everything else in that batch.
    ReadAfter(BatchWait, Handler),
    /// By the transport: subscriptions.
    Transport,
}
