//! Runs one established connection to a peer.
//!
//! The reader splits incoming bytes into frames, handles control frames and routes the others to their inboxes. It
//! waits only for the peer and for rate limits, never for an inbox. The writer sends queued frames in batches.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use althing_types::NodeId;
use arc_swap::ArcSwap;
use bytes::{Bytes, BytesMut};
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, ReadHalf, WriteHalf};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::api::{Lane, ServedGroup};
use crate::budget::Budget;
use crate::certificate_update::CertificateUpdate;
use crate::context::{NetworkContext, unix_ms};
use crate::frame::{BUNDLE_PAYLOAD_BYTES, CONTROL_GROUP, CONTROL_PAYLOAD_BYTES, Frame, control, take_frame};
use crate::hello::decode_groups;
use crate::non_members::LONG_BYTES;
use crate::queue::OutQueue;
use crate::refusal::{Refusal, RefusalReason};
use crate::routes::Delivery;
use crate::tls::VerifiedPeer;
use crate::verify::verify_peer;

/// The size of one read. The buffer grows by this as bytes arrive, never by the length that a header declares.
const READ_BYTES: usize = 16 << 10;

/// The payload size from which a frame is written directly to the stream instead of being copied into the batch buffer.
const WRITE_DIRECT_BYTES: usize = 16 << 10;

/// The size of the pieces in which a large payload is written. Each piece counts as progress, so that a slow link is
/// not mistaken for a stalled one.
const WRITE_PIECE_BYTES: usize = 64 << 10;

/// The number of frames that a certificate update is charged against the peer's rate limit, to reflect the cost of
/// verifying a certificate chain.
const UPDATE_COST_FRAMES: usize = 500;

/// The time allowed for sending TLS `close_notify`.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_millis(500);

/// The asynchronous byte stream over which a connection runs.
pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// Identifies the remote process of a connection and the side that dialled, for choosing between duplicate connections.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Origin {
    /// A random number that identifies the peer's process, and changes with each restart.
    pub(crate) instance: u64,
    pub(crate) dialled_by_us: bool,
}

/// The shared state of one established connection to a peer.
#[derive(Debug)]
pub(crate) struct Connection {
    pub(crate) id: u64,
    pub(crate) lane: Lane,
    /// The peer's nodeID, fixed for the life of the connection.
    pub(crate) node_id: NodeId,
    /// The certificates that the peer presented last.
    peer: ArcSwap<VerifiedPeer>,
    pub(crate) origin: Origin,
    pub(crate) address: SocketAddr,
    pub(crate) queue: OutQueue,
    /// The groups that this node has last announced on this connection, in ascending order.
    pub(crate) announced: Mutex<Vec<ServedGroup>>,
    /// Cancelling this token stops the connection's reader and writer.
    pub(crate) stop: CancellationToken,
    /// Notified whenever the peer answers a ping.
    pub(crate) pong: Notify,
    /// The time at which data were last received, in milliseconds since the network started.
    last_received: AtomicU64,
    /// The total number of bytes received on this connection, including incomplete frames.
    pub(crate) received_bytes: AtomicU64,
    /// The time at which the last write finished, in milliseconds since the network started.
    last_written: AtomicU64,
    /// The time at which the current write began or last made progress, in milliseconds since the network started. It
    /// is 0 while nothing is being written.
    writing_since: AtomicU64,
}

impl Connection {
    pub(crate) fn new(
        context: &NetworkContext,
        lane: Lane,
        peer: VerifiedPeer,
        origin: Origin,
        address: SocketAddr,
    ) -> Self {
        let limits = &context.config.limits;
        Self {
            id: context.next_connection(),
            lane,
            node_id: peer.identity.node_id,
            peer: ArcSwap::from_pointee(peer),
            origin,
            address,
            queue: OutQueue::new(lane, limits.queue_frames, limits.queue_bytes),
            announced: Mutex::default(),
            stop: context.stop.child_token(),
            pong: Notify::new(),
            last_received: AtomicU64::new(context.now_ms()),
            received_bytes: AtomicU64::new(0),
            last_written: AtomicU64::new(context.now_ms()),
            writing_since: AtomicU64::new(0),
        }
    }

    /// Returns the peer's most recently accepted certificates and the identity in them.
    pub(crate) fn peer(&self) -> Arc<VerifiedPeer> {
        self.peer.load_full()
    }

    /// Closes the connection and logs `why`, unless it is already closed.
    pub(crate) fn close(&self, why: &str) {
        if !self.stop.is_cancelled() {
            let node_id = self.node_id.short();
            let lane = self.lane.as_str();
            tracing::info!(
                peer = node_id,
                agency = self.peer().identity.agency,
                lane,
                why,
                "connection closed"
            );
            self.stop.cancel();
        }
    }

    /// Pings a silent peer, and closes an idle or stalled connection. `now` is in milliseconds.
    pub(crate) fn check_liveness(&self, now: u64, heartbeat: Duration, idle: Duration) {
        let silent = Duration::from_millis(now.saturating_sub(self.last_received.load(Ordering::Relaxed)));
        let writing = match self.writing_since.load(Ordering::Relaxed) {
            0 => Duration::ZERO,
            since => Duration::from_millis(now.saturating_sub(since)),
        };
        // A peer that is sending a large frame cannot get a ping through, so this node also pings whenever it has not
        // written for a while.
        let unwritten = Duration::from_millis(now.saturating_sub(self.last_written.load(Ordering::Relaxed)));
        if silent > idle {
            self.close("the peer is silent");
        } else if writing > idle {
            self.close("the peer does not read our data");
        } else if silent.max(unwritten) >= heartbeat {
            self.queue.push_control(control::PING, Bytes::new());
        }
    }

    /// Pings the peer and returns whether it answers within `timeout`. The connection is closed if it does not.
    pub(crate) async fn probe(&self, timeout: Duration) -> bool {
        let answered = self.pong.notified();
        tokio::pin!(answered);
        answered.as_mut().enable();
        self.queue.push_control(control::PING, Bytes::new());
        tokio::select! {
            () = self.stop.cancelled() => false,
            () = answered => true,
            () = tokio::time::sleep(timeout) => {
                self.close("a second connection arrived from the peer, and the existing connection does not answer a ping");
                false
            }
        }
    }

    /// Reads and writes frames until either side closes the connection. `buffer` holds any bytes that were already read
    /// after the peer's hello message.
    pub(crate) async fn run<S: Stream>(&self, context: &NetworkContext, stream: S, buffer: BytesMut) {
        let (from_peer, to_peer) = tokio::io::split(stream);
        let reading = async {
            let end = tokio::select! {
                () = self.stop.cancelled() => return,
                end = self.read(context, from_peer, buffer) => end,
            };
            match end {
                ReadError::Lost(why) => self.close(&why),
                ReadError::Offence(refusal) => {
                    context.record_offence(self.node_id);
                    context.refuse(
                        &refusal.of(self.node_id),
                        self.address.ip(),
                        context.direction(self.origin),
                    );
                    self.close("the peer sent a malformed frame");
                }
            }
        };
        tokio::join!(reading, self.write_until_stopped(context, to_peer));
    }

    async fn read<S: Stream>(
        &self,
        context: &NetworkContext,
        mut from_peer: ReadHalf<S>,
        mut buffer: BytesMut,
    ) -> ReadError {
        let limits = &context.config.limits;
        let new_budget = || Budget::new(limits.bytes_per_second, limits.frames_per_second, context.now());
        let quota = context
            .non_members
            .quota_of(self.peer().identity.agency_key, new_budget());
        let mut own_budget = new_budget();
        let mut permit = None;
        loop {
            let is_member = context.table.is_member(&self.node_id);
            let cost = if is_member {
                self.take_frames_throttled(&mut own_budget, context, &mut buffer).await
            } else {
                self.take_frames_throttled(&mut *quota.budget.lock().await, context, &mut buffer)
                    .await
            };
            if let Err(refusal) = cost {
                return ReadError::Offence(refusal);
            }
            if buffer.len() < LONG_BYTES {
                if permit.take().is_some() {
                    // Copy the remaining bytes, which would otherwise keep the large frame's allocation alive.
                    buffer = BytesMut::from(&buffer[..]);
                }
            } else if permit.is_none() && !is_member {
                permit = quota.long_frames.acquire().await.ok();
            }
            buffer.reserve(READ_BYTES);
            match from_peer.read_buf(&mut buffer).await {
                Ok(0) => return ReadError::Lost("the peer closed it".to_owned()),
                Ok(bytes) => {
                    self.last_received.store(context.now_ms(), Ordering::Relaxed);
                    self.received_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
                }
                Err(error) => return ReadError::Lost(error.to_string()),
            }
        }
    }

    /// Dispatches all complete frames in `buffer`, and then sleeps if the peer has exceeded its rate limit.
    async fn take_frames_throttled(
        &self,
        budget: &mut Budget,
        context: &NetworkContext,
        buffer: &mut BytesMut,
    ) -> Result<(), Refusal> {
        let cost = self.take_frames(context, buffer)?;
        if let Some(pause) = budget.charge(cost.bytes, cost.frames + cost.surcharge, context.now()) {
            context.metrics.throttled.inc();
            tokio::time::sleep(pause).await;
        }
        Ok(())
    }

    fn take_frames(&self, context: &NetworkContext, buffer: &mut BytesMut) -> Result<ReadCost, Refusal> {
        let limit_of = |group, module| match group {
            CONTROL_GROUP if module == control::BUNDLES => BUNDLE_PAYLOAD_BYTES,
            CONTROL_GROUP if module != control::AMOP => CONTROL_PAYLOAD_BYTES,
            _ => context.config.limits.payload_bytes_of(module),
        };
        let mut cost = ReadCost::default();
        while let Some(frame) =
            take_frame(buffer, limit_of).map_err(|error| Refusal::new(RefusalReason::Malformed, error.to_string()))?
        {
            cost.frames += 1;
            cost.bytes += frame.wire_bytes();
            if (frame.group, frame.module) == (CONTROL_GROUP, control::CERTIFICATE_UPDATE) {
                cost.surcharge += UPDATE_COST_FRAMES;
            }
            self.receive(context, frame)?;
        }
        if cost.frames > 0 {
            let metrics = context.metrics.lane(self.lane);
            metrics.received_frames.inc_by(cost.frames as u64);
            metrics.received_bytes.inc_by(cost.bytes as u64);
        }
        Ok(cost)
    }

    fn receive(&self, context: &NetworkContext, frame: Frame) -> Result<(), Refusal> {
        let is_carried = matches!(
            (frame.module, self.lane),
            (control::AMOP | control::BUNDLES, Lane::Bulk)
        );
        if frame.group == CONTROL_GROUP && !is_carried {
            return self.receive_control(context, frame);
        }
        match context.routes.deliver(self.node_id, self.lane, frame) {
            Delivery::Delivered { dropped } => drop(context.metrics.inbound_full.inc_by(dropped as u64)),
            Delivery::Unclaimed => drop(context.metrics.inbound_unclaimed.inc()),
        }
        Ok(())
    }

    fn receive_control(&self, context: &NetworkContext, frame: Frame) -> Result<(), Refusal> {
        match frame.module {
            control::PING => self.queue.push_control(control::PONG, Bytes::new()),
            control::PONG => self.pong.notify_waiters(),
            // Only this lane carries announcements, so that an older one never overtakes a newer one.
            control::GROUPS if self.lane == Lane::Consensus => {
                let groups = decode_groups(frame.payload)?;
                context.report_genesis_mismatch(&self.node_id, &groups);
                context.table.set_groups(self, groups);
                context.announce(self);
            }
            control::CERTIFICATE_UPDATE => {
                self.receive_certificates(context, CertificateUpdate::decode(frame.payload)?)?
            }
            other => {
                let detail = format!(
                    "control frame {other} on the {} lane, where it is not allowed",
                    self.lane.as_str()
                );
                return Err(Refusal::new(RefusalReason::Malformed, detail));
            }
        }
        Ok(())
    }

    /// Adopts the peer's new certificates if they verify. Otherwise the previous ones remain in use, so that a root
    /// certificate that this node does not trust yet does not close the connection.
    fn receive_certificates(&self, context: &NetworkContext, update: CertificateUpdate) -> Result<(), Refusal> {
        let credentials = context.credentials.load();
        let direction = context.direction(self.origin);
        let time = unix_ms() / 1_000;
        if context.table.set_trust(&self.node_id, update.trust_hash) {
            // The peer's trust set changed, so it may now accept certificates that it rejected before.
            context.send_certificates_to_peer(&self.node_id, &credentials);
        }
        let verified = verify_peer(&update.chain, &credentials.trust, &credentials.lists, time, direction);
        match verified {
            Ok(identity) if identity.node_id == self.node_id => {
                self.peer.store(Arc::new(VerifiedPeer {
                    identity,
                    chain: update.chain,
                    verified_at: time,
                }));
            }
            Ok(other) => {
                let detail = format!(
                    "the certificate update is for {}, not for the peer that sent it",
                    other.node_id
                );
                return Err(Refusal::new(RefusalReason::IdentityMismatch, detail));
            }
            Err(refusal) => context.refuse(&refusal.of(self.node_id), self.address.ip(), direction),
        }
        Ok(())
    }

    async fn write_until_stopped<S: Stream>(&self, context: &NetworkContext, mut to_peer: WriteHalf<S>) {
        let failed = tokio::select! {
            () = self.stop.cancelled() => None,
            error = self.write(context, &mut to_peer) => Some(error),
        };
        match failed {
            Some(error) => self.close(&error.to_string()),
            None => drop(tokio::time::timeout(SHUTDOWN_TIMEOUT, to_peer.shutdown()).await),
        }
    }

    /// Writes queued frames in batches, with one flush per batch. Returns only when a write fails.
    async fn write<S: Stream>(&self, context: &NetworkContext, to_peer: &mut WriteHalf<S>) -> std::io::Error {
        let mut batch: Vec<Frame> = Vec::new();
        let mut bytes = BytesMut::new();
        loop {
            self.queue.take(&mut batch).await;
            let progress = || self.writing_since.store(context.now_ms().max(1), Ordering::Relaxed);
            progress();
            let frames = batch.len();
            let size = batch.iter().map(Frame::wire_bytes).sum::<usize>();
            if let Err(error) = write_batch(to_peer, &mut batch, &mut bytes, progress).await {
                return error;
            }
            self.writing_since.store(0, Ordering::Relaxed);
            self.last_written.store(context.now_ms(), Ordering::Relaxed);
            let metrics = context.metrics.lane(self.lane);
            metrics.sent_frames.inc_by(frames as u64);
            metrics.sent_bytes.inc_by(size as u64);
        }
    }
}

async fn write_batch<W: AsyncWrite + Unpin>(
    to_peer: &mut W,
    batch: &mut Vec<Frame>,
    bytes: &mut BytesMut,
    progress: impl Fn(),
) -> std::io::Result<()> {
    for frame in batch.drain(..) {
        bytes.extend_from_slice(&frame.header());
        if frame.payload.len() < WRITE_DIRECT_BYTES {
            bytes.extend_from_slice(&frame.payload);
        } else {
            to_peer.write_all(bytes).await?;
            bytes.clear();
            for piece in frame.payload.chunks(WRITE_PIECE_BYTES) {
                to_peer.write_all(piece).await?;
                progress();
            }
        }
    }
    to_peer.write_all(bytes).await?;
    bytes.clear();
    to_peer.flush().await
}

/// The reason why reading from a peer ended: the connection was lost, or the peer violated the protocol.
enum ReadError {
    Lost(String),
    Offence(Refusal),
}

#[derive(Default)]
struct ReadCost {
    frames: usize,
    bytes: usize,
    /// An additional charge against the rate limit for expensive messages, expressed as a number of frames.
    surcharge: usize,
}
