//! Fetches the status of bridge agents. The status is public, so the requests use plain HTTP.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use althing_bridge_types::{PORT, STATUS_BYTES_MAX, STATUS_PATH, Status};
use althing_client::http::Connection;
use althing_planner::name::AgentName;
use althing_planner::plan::agent::AgentReport;
use futures::{StreamExt, stream};
use tokio::net::TcpStream;
use tracing::debug;

use super::client::RequestError;
use super::limits::{PARSED_BYTES_MAX, parse};

const TIMEOUT: Duration = Duration::from_secs(3);
/// The maximum number of concurrent requests to the bridge agents of one namespace. It limits the memory for
/// responses in flight; only a few KiB of each are kept afterwards.
const CONCURRENCY: usize = 4;

/// The latest status response of each bridge agent in a namespace.
pub type AgentAnswers = BTreeMap<AgentName, AgentAnswer>;

/// The latest status that a bridge agent has reported.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AgentAnswer {
    pub report: AgentReport,
    /// Whether the bridge agent missed the last poll, so that the report is from the poll before.
    is_stale: bool,
}

/// Fetches the status of each bridge agent from its IP address. An agent that misses one poll keeps its report from
/// `before`, so that a lost packet changes no condition. After a second miss it is omitted.
pub async fn ask_agents(agents: BTreeMap<AgentName, IpAddr>, before: &AgentAnswers) -> AgentAnswers {
    let requests = agents.into_iter().map(|(agent, ip)| async move {
        let answer = tokio::time::timeout(TIMEOUT, ask(SocketAddr::new(ip, PORT))).await;
        let answer = match answer.unwrap_or(Err(RequestError::TimedOut)) {
            Ok(report) => AgentAnswer {
                report,
                is_stale: false,
            },
            Err(error) => {
                debug!(%agent, "{error}");
                let report = before.get(&agent).filter(|it| !it.is_stale)?.report.clone();
                AgentAnswer { report, is_stale: true }
            }
        };
        Some((agent, answer))
    });
    let answers: Vec<_> = stream::iter(requests.collect::<Vec<_>>())
        .buffer_unordered(CONCURRENCY)
        .collect()
        .await;
    answers.into_iter().flatten().collect()
}

async fn ask(address: SocketAddr) -> Result<AgentReport, RequestError> {
    let mut connection = Connection::over(TcpStream::connect(address).await?, "localhost", ()).await?;
    let body = connection.send(STATUS_PATH, None, STATUS_BYTES_MAX).await?;
    let status: Status = parse(&body, PARSED_BYTES_MAX / 2)?;
    Ok((&status).into())
}
