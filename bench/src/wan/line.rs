//! Lines with delay and a limited rate, as a relay of TCP connections. It needs no root and no support from the kernel.
//!
//! ```text
//! node ──▶ uplink of its site ──▶ half the round trip ──▶ downlink of the other site ──▶ node
//! ```
//!
//! A connection holds a bounded number of bytes, so a full line or a slow reader holds up the sender. No packet is lost, and there is no
//! slow start.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

/// A connection has the line for this long at a time, or for one packet.
const TURN: Duration = Duration::from_millis(1);
const PACKET_BYTES: usize = 1_460;
/// How far ahead a connection may book its uplink. Timers are too coarse to wait for each turn.
const QUEUE: Duration = Duration::from_millis(5);
/// The kernel would let a socket of the relay buffer megabytes.
const SOCKET_BYTES: u32 = 128 << 10;

/// The line of each site, in each direction.
#[derive(Clone, Copy, Debug)]
pub(super) struct Line {
    pub(super) round_trip: Duration,
    pub(super) bytes_per_second: f64,
}

impl Line {
    fn bytes_in(self, time: Duration) -> usize {
        (self.bytes_per_second * time.as_secs_f64()) as usize
    }

    /// Books `link` for bytes that are there at `ready`, and returns when they have passed it.
    fn book(self, link: &Mutex<Instant>, ready: Instant, bytes: usize) -> Instant {
        let mut free = link.lock().unwrap_or_else(PoisonError::into_inner);
        *free = ready.max(*free) + Duration::from_secs_f64(bytes as f64 / self.bytes_per_second);
        *free
    }
}

/// When a site's links are free again. All its connections share them.
#[derive(Debug)]
pub(super) struct Site {
    up: Mutex<Instant>,
    down: Mutex<Instant>,
}

impl Site {
    pub(super) fn new() -> Arc<Self> {
        let [up, down] = [Instant::now(); 2].map(Mutex::new);
        Arc::new(Self { up, down })
    }
}

/// The way from one site to the node of another.
#[derive(Clone, Debug)]
pub(super) struct Route {
    pub(super) line: Line,
    pub(super) from: Arc<Site>,
    pub(super) to: Arc<Site>,
    pub(super) node: SocketAddr,
}

impl Route {
    /// Returns the address to dial in place of the node's. The route ends with `tasks`.
    pub(super) fn open(self, tasks: &mut JoinSet<()>) -> io::Result<SocketAddr> {
        let socket = socket()?;
        socket.bind((Ipv4Addr::LOCALHOST, 0).into())?;
        let listener = socket.listen(16)?;
        let address = listener.local_addr()?;
        tasks.spawn(self.accept(listener));
        Ok(address)
    }

    async fn accept(self, listener: TcpListener) {
        let mut connections = JoinSet::new();
        while let Ok((near, _)) = listener.accept().await {
            while connections.try_join_next().is_some() {}
            connections.spawn(self.clone().relay(near));
        }
    }

    async fn relay(self, mut near: TcpStream) -> io::Result<()> {
        let mut far = socket()?.connect(self.node).await?;
        near.set_nodelay(true)?;
        far.set_nodelay(true)?;
        let (from_near, to_near) = near.split();
        let (from_far, to_far) = far.split();
        let there = carry(self.line, (&self.from, from_near), (&self.to, to_far));
        let back = carry(self.line, (&self.to, from_far), (&self.from, to_near));
        tokio::try_join!(there, back).map(drop)
    }
}

fn socket() -> io::Result<TcpSocket> {
    let socket = TcpSocket::new_v4()?;
    socket.set_recv_buffer_size(SOCKET_BYTES)?;
    socket.set_send_buffer_size(SOCKET_BYTES)?;
    Ok(socket)
}

/// One direction of a connection, until its sender closes it.
async fn carry(
    line: Line,
    (from, mut reader): (&Site, impl AsyncRead + Unpin),
    (to, mut writer): (&Site, impl AsyncWrite + Unpin),
) -> io::Result<()> {
    let turn = line.bytes_in(TURN).max(PACKET_BYTES);
    // As TCP's window: enough to keep the line full.
    let window = Semaphore::new(line.bytes_in(line.round_trip + 2 * QUEUE) + 2 * turn);
    let window = &window;
    let (departures, mut arrivals) = mpsc::unbounded_channel();
    let send = async move {
        let mut buffer = vec![0; turn];
        loop {
            let bytes = reader.read(&mut buffer).await?;
            if bytes == 0 {
                return io::Result::Ok(());
            }
            let room = window.acquire_many(bytes as u32).await.map_err(io::Error::other)?;
            let sent = line.book(&from.up, Instant::now(), bytes);
            let _ = departures.send((sent + line.round_trip / 2, buffer[..bytes].to_vec(), room));
            if sent > Instant::now() + QUEUE {
                sleep_until(sent - QUEUE).await;
            }
        }
    };
    let deliver = async move {
        while let Some((arrival, bytes, _room)) = arrivals.recv().await {
            sleep_until(arrival).await;
            sleep_until(line.book(&to.down, arrival, bytes.len())).await;
            writer.write_all(&bytes).await?;
        }
        writer.shutdown().await
    };
    tokio::try_join!(send, deliver).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINE: Line = Line {
        round_trip: Duration::from_millis(50),
        bytes_per_second: 1e6,
    };

    /// Milliseconds on the paused clock until `bytes` have crossed two connections at once.
    async fn crossing_ms(one: [&Site; 2], other: [&Site; 2], bytes: u64) -> u128 {
        let began = Instant::now();
        let cross = async |[from, to]: [&Site; 2]| {
            let mut arrived = Vec::new();
            let sent = tokio::io::repeat(7).take(bytes);
            carry(LINE, (from, sent), (to, &mut arrived)).await.unwrap();
            assert_eq!(arrived.len() as u64, bytes);
        };
        tokio::join!(cross(one), cross(other));
        began.elapsed().as_millis()
    }

    #[tokio::test(start_paused = true)]
    async fn connections_share_the_links_of_their_sites() {
        let [a, b, c] = [(); 3].map(|()| Site::new());
        let a = &*a;
        let b = &*b;
        let c = &*c;
        let times = [
            crossing_ms([a, b], [b, a], 1).await,
            crossing_ms([a, b], [b, a], 1_000_000).await,
            crossing_ms([a, b], [a, c], 1_000_000).await,
            crossing_ms([a, c], [b, c], 1_000_000).await,
        ];
        for (time, least) in times.into_iter().zip([25, 1_025, 2_025, 2_025]) {
            assert!((least..least + 10).contains(&time), "{times:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn sender_is_held_up_when_the_receiver_does_not_read() {
        let site = Site::new();
        let (writer, _unread) = tokio::io::duplex(1);
        let mut source = tokio::io::repeat(7).take(1_000_000);
        let carried = carry(LINE, (&site, &mut source), (&site, writer));
        tokio::time::timeout(Duration::from_secs(60), carried)
            .await
            .unwrap_err();
        assert!(source.limit() > 900_000, "{}", source.limit());
    }
}
