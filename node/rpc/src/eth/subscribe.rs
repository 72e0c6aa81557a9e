//! Subscriptions over WebSocket: `newHeads`, `logs`, `newPendingTransactions`.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use althing_types::B256;
use althing_types::query::LogFilter;
use althing_types::rpc_code::INTERNAL;
use althing_types::text::shortened;
use jsonrpsee::server::{IdProvider, PendingSubscriptionSink, RegisterMethodError, RpcModule, SubscriptionSink};
use jsonrpsee::types::{ErrorObjectOwned, SubscriptionId};
use serde_json::value::RawValue;
use tokio::sync::broadcast::{Receiver, error::RecvError};
use tokio::time::Instant;

use crate::backend::{Cancel, GroupBackend, GroupEvent, GroupUnavailable, LogCursor};
use crate::blocking;
use crate::error::RpcError;
use crate::eth::logs::{PageLimits, next_logs};
use crate::eth::objects::{HeaderObject, LogObject, TransactionObject};
use crate::limits::permits::Permit;
use crate::limits::unread::ConnectionBacklog;
use crate::response_writer::ResponseWriter;
use crate::session::{Call, Session};
use crate::types::LogArguments;

/// Generates random subscription ids as hex strings, which Ethereum clients expect.
#[derive(Debug)]
pub(crate) struct HexIds;

impl IdProvider for HexIds {
    fn next_id(&self) -> SubscriptionId<'static> {
        SubscriptionId::Str(format!("{:#x}", rand::random::<u128>()).into())
    }
}

/// How long a notification may wait for a slow client before the subscription ends.
const SEND_TIMEOUT: Duration = Duration::from_secs(30);

enum Topic {
    Heads,
    Logs(LogFilter),
    Pending { full: bool },
}

/// Returns the jsonrpsee module that implements `eth_subscribe` and `eth_unsubscribe`.
pub(crate) fn subscriptions() -> Result<RpcModule<()>, RegisterMethodError> {
    let mut module = RpcModule::new(());
    module.register_subscription_raw(
        "eth_subscribe",
        "eth_subscription",
        "eth_unsubscribe",
        |params, pending, _, extensions| {
            let session = extensions.get::<Arc<Session>>().cloned();
            let start = session
                .ok_or_else(|| RpcError::new(INTERNAL, "the request has no session"))
                .and_then(|session| begin(&session, params.as_str()).map(|start| (session, start)));
            tokio::spawn(run(pending, start));
        },
    )?;
    Ok(module)
}

type SubscriptionStart = (Topic, Arc<dyn GroupBackend>, Receiver<GroupEvent>, u64, Vec<Permit>);

/// Parses an `eth_subscribe` request, counts it against the limit on subscriptions and starts to receive the group's
/// events. This happens before the response is sent, so that no event is missed.
fn begin(session: &Session, params: Option<&str>) -> Result<SubscriptionStart, RpcError> {
    let call = Call::new(session, params, Cancel::default())?;
    let name: String = call.arguments.required(0, "subscription")?;
    let topic = match name.as_str() {
        "newHeads" => Topic::Heads,
        "logs" => {
            let query: LogArguments = call.arguments.optional(1, "filter")?.unwrap_or_default();
            Topic::Logs(query.split(call.limits())?.1)
        }
        "newPendingTransactions" => Topic::Pending {
            full: call.arguments.optional(1, "full transactions")?.unwrap_or(false),
        },
        other => {
            let other = shortened(other, 64);
            return Err(RpcError::invalid(format!(
                "subscription {other:?} is not served; newHeads, logs and newPendingTransactions are"
            )));
        }
    };
    let weight = match &topic {
        Topic::Logs(filter) => filter.weight(),
        Topic::Heads | Topic::Pending { .. } => 1,
    };
    let permits = session
        .context
        .subscriptions
        .try_acquire_many(&session.client_id, weight);
    let permits = permits.ok_or_else(|| {
        RpcError::limit("this client has used up its share of the node's subscriptions; cancel one first")
    })?;
    let group = session.group()?;
    let events = group.events();
    let next = group.head().height + 1;
    let next = match (&topic, session.websocket()) {
        (Topic::Heads, Some(websocket)) => websocket.missed_heads.first(next, Instant::now()),
        _ => next,
    };
    Ok((topic, group, events, next, permits))
}

async fn run(pending: PendingSubscriptionSink, start: Result<(Arc<Session>, SubscriptionStart), RpcError>) {
    let (session, (topic, group, events, next, _permits)) = match start {
        Ok(start) => start,
        Err(error) => return pending.reject(ErrorObjectOwned::from(error)).await,
    };
    let Some(websocket) = session.websocket() else { return };
    let accepting = websocket.accepting.lock().await;
    let Ok(sink) = pending.accept().await else { return };
    drop(accepting);
    let subscription = Subscription {
        sink,
        session,
        group,
        topic: Arc::new(topic),
    };
    // A disconnect also interrupts a read or a wait for a permit, so that a departed client causes no more work.
    tokio::select! {
        () = subscription.sink.closed() => {}
        Err(reason) = subscription.follow(events, LogCursor::at(next)) => {
            // A send also fails after `eth_unsubscribe`, which must leave the connection open.
            if !subscription.sink.is_closed() {
                tracing::debug!(reason, "a subscription ended");
                subscription.session.flow.close(reason);
            }
        }
    }
}

/// The maximum number of blocks that a subscription reads in one step.
const CHUNK: u64 = 256;
/// The maximum size of the logs that a subscription reads in one step, in bytes of JSON. A larger log is read alone.
const PAGE_BYTES: usize = 1 << 20;

/// The reason why the server ends a subscription. Ethereum's protocol has no message for this, so the WebSocket is
/// closed with this text.
type EndReason = &'static str;

struct Subscription {
    sink: SubscriptionSink,
    session: Arc<Session>,
    group: Arc<dyn GroupBackend>,
    topic: Arc<Topic>,
}

impl Subscription {
    /// Sends notifications, starting at the block `next`, until an error occurs or the group stops. It must end then,
    /// so that it does not keep the group's database open.
    async fn follow(&self, mut events: Receiver<GroupEvent>, mut next: LogCursor) -> Result<Infallible, EndReason> {
        // A `newHeads` subscription may start at a block that is already committed (see `MissedHeads`).
        self.catch_up(&mut next).await?;
        loop {
            match (&*self.topic, events.recv().await) {
                (_, Ok(GroupEvent::Stopped) | Err(RecvError::Closed)) => {
                    return Err("the group has stopped on this node");
                }
                (Topic::Pending { full }, Ok(GroupEvent::Pending(hash))) => self.send_pending(hash, *full).await?,
                (Topic::Pending { .. }, _) | (_, Ok(GroupEvent::Pending(_))) => {}
                // After lost events, the blocks are read from the ledger, so heads and logs are never skipped.
                _ => self.catch_up(&mut next).await?,
            }
        }
    }

    async fn send_pending(&self, hash: B256, full: bool) -> Result<(), EndReason> {
        let writer = ResponseWriter::for_notifications(&self.session.account);
        let message = if full {
            // Fetch the transaction now, because it may have left the pool by the time a permit is free.
            let Some(recovered) = self.group.pending_transaction(&hash) else {
                return Ok(());
            };
            self.read(&writer, move |_, writer, _| {
                writer.write(&TransactionObject::new(&recovered, None))
            })
            .await?
        } else {
            self.session.flow.unread.wait_for_capacity().await;
            writer.write(&hash).map_err(|_| "a hash could not be written")?
        };
        self.send(vec![message], &writer).await
    }

    /// Sends the notifications for all blocks from `next` up to the head, and advances `next`.
    async fn catch_up(&self, next: &mut LogCursor) -> Result<(), EndReason> {
        while next.height <= self.group.head().height {
            let group = Arc::clone(&self.group);
            let topic = Arc::clone(&self.topic);
            let from = *next;
            let writer = ResponseWriter::for_notifications(&self.session.account);
            let read = self.read(&writer, move |session, writer, cancel| {
                match read_blocks(session, writer, &*group, &topic, from, &cancel) {
                    Err(error) if error.is_forked() => Ok(None),
                    read => read.map(Some),
                }
            });
            // The logs follow with the first block after the fork is settled.
            let Some((messages, after)) = read.await? else { break };
            self.send(messages, &writer).await?;
            *next = after;
        }
        Ok(())
    }

    async fn read<T: Send + 'static>(
        &self,
        writer: &Arc<ResponseWriter>,
        work: impl Fn(&Session, &Arc<ResponseWriter>, Cancel) -> Result<T, RpcError> + Send + Sync + 'static,
    ) -> Result<T, EndReason> {
        let read = blocking::write(&self.session, &self.session.context.reads, writer, work).await;
        read.map_err(|error| {
            tracing::warn!(%error, "a subscription could not read the chain");
            "the chain could not be read"
        })
    }

    /// Queues the notifications that `writer` has written on the WebSocket, and adds them to the connection's backlog.
    /// Fails if the client has lost access or reads too slowly.
    async fn send(&self, messages: Vec<Box<RawValue>>, writer: &ResponseWriter) -> Result<(), EndReason> {
        // The allowlist may have changed since the subscription began.
        match self.session.group_of(self.group.info().group) {
            // `follow` reports a group that has stopped.
            Ok(_) | Err(GroupUnavailable::Missing(_) | GroupUnavailable::NotReady(_)) => {}
            Err(_) => return Err("this client may no longer read the group on this node"),
        }
        let bytes = |message: &RawValue| message.get().len();
        let mut unsent = Unsent {
            backlog: &self.session.flow.unread,
            bytes: messages.iter().map(|message| bytes(message)).sum(),
        };
        self.session.flow.queue(unsent.bytes, Some(writer.finish()));
        for message in messages {
            // The transport closes only when its queue is empty.
            if self.session.flow.closing.has_begun() {
                return Err("the connection is closing, because another subscription on it has ended");
            }
            let bytes = bytes(&message);
            let sent = self.sink.send_timeout(message, SEND_TIMEOUT).await;
            sent.map_err(|_| "the client reads its notifications too slowly")?;
            unsent.bytes -= bytes;
        }
        Ok(())
    }
}

/// The bytes of notifications that are in a connection's backlog but not yet in jsonrpsee's queue. Dropping this takes
/// them out of the backlog, since they will never be written.
struct Unsent<'a> {
    backlog: &'a ConnectionBacklog,
    bytes: usize,
}

impl Drop for Unsent<'_> {
    fn drop(&mut self) {
        self.backlog.release(self.bytes);
        self.backlog.release_memory();
    }
}

/// Reads up to `CHUNK` blocks from `next` on. Returns their notifications for `topic`, and the cursor at which to
/// continue.
fn read_blocks(
    session: &Session,
    writer: &ResponseWriter,
    group: &dyn GroupBackend,
    topic: &Topic,
    next: LogCursor,
    cancel: &Cancel,
) -> Result<(Vec<Box<RawValue>>, LogCursor), RpcError> {
    let last = group.head().height.min(next.height.saturating_add(CHUNK - 1));
    let mut messages = Vec::new();
    match topic {
        Topic::Heads => {
            for height in next.height..=last {
                let view = group.header(height)?.ok_or_else(|| RpcError::no_block(height))?;
                let header = HeaderObject::new(view.hash, &view.header);
                messages.push(writer.write(&header.with_step(group.info().steps, view.section.unix_ms))?);
            }
            Ok((messages, LogCursor::at(last + 1)))
        }
        Topic::Logs(filter) => {
            let limits = PageLimits {
                bytes_max: PAGE_BYTES,
                work: session.limits().log_work,
            };
            let (entries, after) = next_logs(group, next, last, filter, limits, cancel)?;
            for entry in &entries {
                messages.push(writer.write(&LogObject::new(entry))?);
            }
            Ok((messages, after))
        }
        Topic::Pending { .. } => Ok((messages, LogCursor::at(last + 1))),
    }
}
