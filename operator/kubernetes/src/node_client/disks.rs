//! Reads the state of nodes' disks from their metrics, which are public and use plain HTTP.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use althing_client::http::Connection;
use althing_operator::disk::Disk;
use althing_operator::metrics::sample;
use althing_operator::name::NodeName;
use tokio::net::TcpStream;
use tracing::debug;

use super::client::RequestError;

const TIMEOUT: Duration = Duration::from_secs(3);
const METRICS_BYTES_MAX: usize = 4 << 20;
/// The number of samples that are parsed from one response, which a tenant can forge.
const SAMPLES_MAX: usize = 16;

/// The disk of each node that has reported one.
pub type Disks = BTreeMap<NodeName, Disk>;

/// Asks the nodes at their metrics addresses, one at a time to bound the memory. Nodes that do not answer are omitted.
pub async fn ask_disks(nodes: BTreeMap<NodeName, SocketAddr>) -> Disks {
    let mut disks = Disks::new();
    for (node, address) in nodes {
        let answer = tokio::time::timeout(TIMEOUT, ask(address)).await;
        match answer.unwrap_or(Err(RequestError::TimedOut)) {
            Ok(disk) => disks.extend(disk.map(|disk| (node, disk))),
            Err(error) => debug!(%node, "no metrics: {error}"),
        }
    }
    disks
}

async fn ask(address: SocketAddr) -> Result<Option<Disk>, RequestError> {
    let mut connection = Connection::over(TcpStream::connect(address).await?, "localhost", ()).await?;
    let body = connection.send("/metrics", None, METRICS_BYTES_MAX).await?;
    let lines = str::from_utf8(&body).unwrap_or_default().lines();
    let lines = lines.filter(|line| line.starts_with("althing_data_") && !line.contains('{'));
    let samples: Vec<_> = lines.take(SAMPLES_MAX).filter_map(sample).collect();
    Ok(Disk::of(&samples))
}
