//! JSON-RPC over WebSocket.

use althing_e2e::PATIENCE;
use futures::{SinkExt, StreamExt};
use serde_json::{Value, json};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::{WebSocketStream, client_async};

pub(crate) struct Socket<S = TcpStream>(WebSocketStream<S>);

impl Socket {
    /// Connects without credentials. `url` is that of [`althing_e2e::Member::web_socket`].
    pub(crate) async fn open(url: &str) -> Self {
        let address = url.split('/').nth(2).unwrap();
        let stream = TcpStream::connect(address).await.unwrap();
        Self::over(stream, url).await
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> Socket<S> {
    /// Performs the WebSocket handshake over an open stream.
    pub(crate) async fn over(stream: S, url: &str) -> Self {
        Self(client_async(url, stream).await.unwrap().0)
    }

    /// The next answer or notification.
    pub(crate) async fn next(&mut self) -> Value {
        let text = async {
            loop {
                if let Message::Text(text) = self.0.next().await.unwrap().unwrap() {
                    return text;
                }
            }
        };
        serde_json::from_str(tokio::time::timeout(PATIENCE, text).await.unwrap().as_str()).unwrap()
    }

    pub(crate) async fn ask(&mut self, method: &str, params: Value) -> Value {
        let request = json!({"jsonrpc": "2.0", "id": 1, "method": method, "params": params});
        self.0.send(Message::text(request.to_string())).await.unwrap();
        self.next().await
    }
}
