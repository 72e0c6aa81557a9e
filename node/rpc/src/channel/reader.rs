//! Reads complete channel frames. Buffers grow only as bytes arrive, and count towards the same per-client memory limit
//! as HTTP bodies.

use std::io;

use althing_types::rpc_code::{OVERSIZED, UNAVAILABLE};
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::time::{Instant, timeout, timeout_at};

use super::frame::{Frame, HEADER_BYTES, Header};
use super::link::Link;
use crate::error::RpcError;
use crate::http::body::{SHORT_BODY_BYTES, permits_for};
use crate::limits::decode_queue::DecodeQueue;
use crate::limits::permits::Permit;
use crate::metrics::ChannelFault;

/// The reason why a FISCO SDK connection was closed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum End {
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The node closed the connection. The string is a description for the log.
    #[error("{1}")]
    Fault(ChannelFault, String),
}

/// The result of reading one channel frame.
pub(super) enum Arrival {
    /// A complete frame, with its reservation in the server's memory budget for requests.
    Whole(Frame, Vec<Permit>),
    /// A frame whose body was skipped because of a size or memory limit. The connection stays open, because an SDK
    /// takes 20 s to reconnect.
    Discarded(Header, RpcError),
}

/// Reads frames from one channel connection, enforcing its timeouts and size limits.
pub(super) struct Reader<'a, S> {
    stream: S,
    link: &'a Link,
    turns: DecodeQueue,
}

impl<'a, S: AsyncRead + Unpin> Reader<'a, S> {
    pub(super) fn new(stream: S, link: &'a Link) -> Self {
        let turns = link.session.context.decode_queues.queue(&link.session.client_id);
        Self { stream, link, turns }
    }

    /// Reads the next frame, and then waits in the queue that shares decoding time fairly among clients. Fails on an
    /// I/O error, a timeout or an invalid length.
    pub(super) async fn next(&mut self) -> Result<Arrival, End> {
        let limits = self.link.session.limits();
        let mut idle_since = Instant::now();
        let first = loop {
            match timeout_at(idle_since + limits.channel_idle_timeout, self.stream.read_u8()).await {
                Ok(first) => break first?,
                // Caliper sends no heartbeats, and may only be waiting for blocks.
                Err(_) if self.link.last_written() > idle_since => idle_since = self.link.last_written(),
                Err(_) => return Err(End::Fault(ChannelFault::Idle, "no frame in either direction".into())),
            }
        };
        let late = |_| End::Fault(ChannelFault::Unfinished, "a frame took too long to arrive".into());
        let arrival = timeout(limits.arrival_timeout, self.rest(first))
            .await
            .map_err(late)??;
        let bytes = match &arrival {
            Arrival::Whole(frame, _) => frame.body.len(),
            Arrival::Discarded(header, _) => header.body_bytes,
        };
        if let Some(turn) = self.turns.charge(bytes, 1) {
            // It fails only when the runtime ends.
            let _ = turn.await;
        }
        Ok(arrival)
    }

    async fn rest(&mut self, first: u8) -> Result<Arrival, End> {
        let mut head = [first; HEADER_BYTES];
        self.stream.read_exact(&mut head[1..]).await?;
        let header = Header::parse(&head).map_err(|bad| End::Fault(ChannelFault::Malformed, bad.to_string()))?;
        let session = &self.link.session;
        let length = header.body_bytes;
        let limit = session.limits().body_bytes as usize;
        if length > limit {
            let error = format!("the frame has {length} bytes, at most {limit} are accepted");
            return self.discard(header, length, RpcError::new(OVERSIZED, error)).await;
        }
        let mut body = Vec::new();
        let mut memory = Vec::new();
        while body.len() < length {
            let begin = body.len();
            let end = length.min(body.len() + SHORT_BODY_BYTES);
            while memory.len() < permits_for(end) {
                let Some(permit) = session.context.bodies.try_acquire(&session.client_id) else {
                    drop((body, memory));
                    let error = RpcError::new(
                        UNAVAILABLE,
                        "the node is receiving too many large requests at once; send this one again",
                    );
                    return self.discard(header, length - begin, error).await;
                };
                memory.push(permit);
            }
            body.resize(end, 0);
            self.stream.read_exact(&mut body[begin..]).await?;
        }
        Ok(Arrival::Whole(header.with_body(body.into()), memory))
    }

    async fn discard(&mut self, header: Header, bytes: usize, error: RpcError) -> Result<Arrival, End> {
        tokio::io::copy(&mut (&mut self.stream).take(bytes as u64), &mut tokio::io::sink()).await?;
        Ok(Arrival::Discarded(header, error))
    }
}
