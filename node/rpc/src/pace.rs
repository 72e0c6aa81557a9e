//! The connections of one client read in turns, so that many connections get no more of the runtime's time than one.
//!
//! Unmasking and parsing run on the threads that also serve all other clients and the peers. Tokio lets every task read 128 times before it
//! runs the next, so fifty full sockets kept everybody else waiting for seconds. No rate is set: turns on an idle runtime follow at once.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::Mutex;
use tokio::task::JoinHandle;

use crate::shares::{Asker, PerClient};

/// Bytes after which a connection waits for its next turn.
const TURN_BYTES: usize = 32 << 10;

/// The queue of each client's connections.
#[derive(Debug, Default)]
pub(crate) struct ReadTurns(PerClient<Mutex<()>>);

impl ReadTurns {
    /// Wraps a connection of this client. Its first turn begins at once.
    pub(crate) fn pace<S>(&self, stream: S, asker: &Asker) -> Paced<S> {
        Paced {
            stream,
            queue: self.0.get_or_insert_with(asker, Mutex::default),
            bytes: 0,
            turn: None,
        }
    }
}

/// A stream that is read in turns. Writing passes through.
pub(crate) struct Paced<S> {
    stream: S,
    queue: Arc<Mutex<()>>,
    /// Bytes read in this turn.
    bytes: usize,
    /// Ends when the next turn begins. It is a task because the transport may stop polling this stream, which must not block the queue.
    turn: Option<JoinHandle<()>>,
}

async fn wait_for_turn(queue: Arc<Mutex<()>>) {
    let _first = queue.lock().await;
    tokio::task::yield_now().await;
}

impl<S: AsyncRead + Unpin> AsyncRead for Paced<S> {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        if this.bytes >= TURN_BYTES {
            let turn = this
                .turn
                .get_or_insert_with(|| tokio::spawn(wait_for_turn(Arc::clone(&this.queue))));
            let begun = ready!(Pin::new(turn).poll(cx));
            (this.bytes, this.turn) = (0, None);
            begun?;
        }
        let before = buffer.filled().len();
        ready!(Pin::new(&mut this.stream).poll_read(cx, buffer))?;
        this.bytes += buffer.filled().len() - before;
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Paced<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::time::Duration;

    use futures::future::poll_immediate;
    use tokio::io::{AsyncReadExt, Repeat, repeat};

    use super::*;

    fn endless(turns: &ReadTurns, address: &str) -> Paced<Repeat> {
        turns.pace(repeat(0), &Asker::at(address.parse().unwrap()))
    }

    async fn read_turn(stream: &mut Paced<Repeat>) {
        stream.read_exact(&mut vec![0; TURN_BYTES]).await.unwrap();
    }

    #[tokio::test]
    async fn client_reads_no_more_than_another_when_it_has_many_connections() {
        const CONNECTIONS: usize = 50;
        const TURNS: usize = 100;
        let (turns, read) = (ReadTurns::default(), Arc::new(AtomicUsize::new(0)));
        for _ in 0..CONNECTIONS {
            let (mut stream, read) = (endless(&turns, "10.0.0.1"), Arc::clone(&read));
            tokio::spawn(async move {
                for _ in 0..TURNS {
                    read_turn(&mut stream).await;
                    read.fetch_add(1, Ordering::Relaxed);
                }
            });
        }
        let mut other = endless(&turns, "10.0.0.2");
        for _ in 0..TURNS {
            read_turn(&mut other).await;
        }
        let read = read.load(Ordering::Relaxed);
        assert!((TURNS / 2..=CONNECTIONS + 2 * TURNS).contains(&read), "{read} turns");
    }

    #[tokio::test]
    async fn connection_reads_on_when_another_stops_while_it_waits() {
        let turns = ReadTurns::default();
        let [mut stopped, mut other] = [(); 2].map(|()| endless(&turns, "10.0.0.1"));
        read_turn(&mut stopped).await;
        assert!(poll_immediate(read_turn(&mut stopped)).await.is_none());
        for _ in 0..3 {
            let read = tokio::time::timeout(Duration::from_secs(60), read_turn(&mut other));
            read.await.unwrap();
        }
    }
}
