//! Accepts connections on the channel port: performs the TLS handshake, authenticates the client and creates its
//! session.

use std::net::SocketAddr;
use std::sync::Arc;

use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use tokio_util::sync::CancellationToken;

use super::connection;
use super::reader::End;
use crate::client::{Access, ClientRefusal, ClientRegistration, ListenerTls, LiveClients};
use crate::http::connection::close_when_unread;
use crate::limits::flow_control::FlowControl;
use crate::metrics::ConnectionRefusal;
use crate::session::{ListenerContext, Session};

/// The settings of the listener for FISCO's SDK protocol, the channel.
#[derive(Clone, Debug)]
pub struct ChannelConfig {
    /// The address to listen on; port 0 takes a free one.
    pub listen: SocketAddr,
    /// The listener's TLS. A client is served only if [`ListenerTls::client`] accepts its certificate.
    pub tls: Arc<dyn ListenerTls>,
}

/// The listener for FISCO's SDKs: its address, TLS settings and connected clients.
#[derive(Debug)]
pub(crate) struct ChannelListener {
    pub(crate) local_addr: SocketAddr,
    tls: Arc<dyn ListenerTls>,
    clients: Arc<LiveClients>,
}

impl ChannelListener {
    pub(crate) fn new(local_addr: SocketAddr, tls: Arc<dyn ListenerTls>) -> Self {
        Self {
            local_addr,
            tls,
            clients: Arc::default(),
        }
    }

    /// Disconnects the channel clients whose certificates are no longer accepted, and returns the reasons. See
    /// [`LiveClients::recheck`].
    pub(crate) fn recheck_clients(&self) -> Vec<String> {
        self.clients.recheck(&*self.tls)
    }

    /// Authenticates an accepted socket, and serves it until it closes or the server shuts down.
    pub(crate) async fn serve(
        &self,
        context: Arc<ListenerContext>,
        stream: TcpStream,
        number: u64,
        shutdown: CancellationToken,
    ) {
        let metrics = context.metrics.clone();
        let peer = stream.peer_addr().ok();
        super::link::limit_unsent(&stream);
        // Boxed, so that a connection does not keep the memory of its handshake.
        let accepting = Box::pin(self.accept(context, stream, number));
        let (stream, session, _registration) = match shutdown.run_until_cancelled(accepting).await {
            None => return,
            Some(Ok(accepted)) => accepted,
            Some(Err(why)) => {
                metrics.refuse(ConnectionRefusal::Handshake);
                return tracing::debug!(?peer, "channel client refused: {why}");
            }
        };
        let period = session.limits().unread_timeout;
        tokio::spawn(close_when_unread(Arc::downgrade(&session.flow), period));
        metrics.channel_connections.inc();
        let ended = shutdown.run_until_cancelled(connection::serve(session, stream)).await;
        metrics.channel_connections.dec();
        if let Some(Err(end)) = ended {
            if let End::Fault(fault, _) = &end {
                metrics.channel_fault(*fault);
            }
            tracing::debug!(?peer, "a channel connection ended: {end}");
        }
    }

    async fn accept(
        &self,
        context: Arc<ListenerContext>,
        stream: TcpStream,
        number: u64,
    ) -> Result<(Box<TlsStream<TcpStream>>, Session, ClientRegistration), ClientRefusal> {
        let handshake = TlsAcceptor::from(self.tls.server_config()).accept(stream);
        let stream = timeout(context.limits.arrival_timeout, handshake).await;
        let stream = stream.map_err(|_| ClientRefusal::HandshakeTimeout)?;
        let stream = stream.map_err(ClientRefusal::Handshake)?;
        let chain = stream.get_ref().1.peer_certificates().unwrap_or_default();
        let flow = Arc::new(FlowControl::default());
        let (client, registration) = self.clients.admit(&*self.tls, number, chain, Arc::clone(&flow))?;
        let client_id = client.read().id();
        let account = flow.unread.bind_client(&client_id, &context.unread);
        let session = Session {
            connection: number,
            client_id,
            peer: stream.get_ref().0.peer_addr().ok(),
            access: Access::Authenticated(client),
            flow,
            account,
            transport: None,
            context,
        };
        Ok((Box::new(stream), session, registration))
    }
}
