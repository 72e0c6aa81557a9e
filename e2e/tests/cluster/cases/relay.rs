//! Cuts pods off from a backup target, without stopping the server.

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;

/// How the relay treats new connections to the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Link {
    Open,
    /// Connections are closed at once.
    Refusing,
    /// Connections get no answer.
    Silent,
}

/// A TCP relay in front of the S3 server, with which a case cuts the pods off. A node connects anew for each backup.
pub(super) struct Relay {
    pub(super) port: u16,
    pub(super) link: watch::Sender<Link>,
    _task: JoinSet<()>,
}

impl Relay {
    pub(super) async fn start(host: &str, server_port: u16) -> anyhow::Result<Self> {
        let listener = TcpListener::bind((host, 0)).await?;
        let own = listener.local_addr()?;
        let (link, state) = watch::channel(Link::Open);
        let mut task = JoinSet::new();
        task.spawn(async move {
            let mut unanswered = Vec::new();
            while let Ok((mut client, _)) = listener.accept().await {
                let link = *state.borrow();
                match link {
                    Link::Refusing => {}
                    Link::Silent => unanswered.push(client),
                    Link::Open => {
                        unanswered.clear();
                        tokio::spawn(async move {
                            let mut server = TcpStream::connect((own.ip(), server_port)).await?;
                            tokio::io::copy_bidirectional(&mut client, &mut server).await
                        });
                    }
                }
            }
        });
        Ok(Self {
            port: own.port(),
            link,
            _task: task,
        })
    }
}
