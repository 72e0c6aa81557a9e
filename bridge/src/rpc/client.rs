//! Decides which answer of a chain's endpoints to believe (spec/bridge.md 3).
//!
//! An answer counts once a required number of endpoints give it: one of the agency's own nodes, or a majority of a list of
//! URLs. An endpoint that fails, is slow or is outvoted is asked last for a while.

use std::cmp::Reverse;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use alloy_primitives::U64;
use anyhow::ensure;
use futures::stream::{FuturesUnordered, StreamExt};
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::time::{Instant, timeout};

use super::server::Server;
use super::{Error, Http, Transport};

/// The maximum number of URLs in a list. The limit is low because every request goes to every URL.
const URLS_MAX: usize = 9;
/// How long a faulty endpoint is asked only if the others do not suffice. Each request to it could cost a timeout.
const REST: Duration = Duration::from_secs(30);
/// Once enough endpoints agree, the others get the time elapsed so far plus this duration.
const GRACE: Duration = Duration::from_secs(2);
/// How many blocks apart the heights of two endpoints may be, and still confirm each other.
const LAG_MAX: u64 = 8;

/// An Ethereum JSON-RPC client for one chain. Agents and commands both read through it, so both believe the same answers.
pub struct Client {
    chain_id: u64,
    endpoints: Vec<Endpoint>,
    /// The number of endpoints that must agree.
    pub(super) needed: usize,
    /// The maximum number of blocks in the next `eth_getLogs` query.
    pub(super) span: Arc<AtomicU64>,
}

struct Endpoint {
    server: Arc<Server>,
    health: Mutex<Health>,
}

#[derive(Clone, Default)]
struct Health {
    /// The block height that the endpoint last reported.
    height: u64,
    /// The time and description of its last fault, until it agrees with the others again.
    fault: Option<(Instant, String)>,
}

/// Which answers count as the same.
enum Comparison<T> {
    /// Those for which this function holds.
    Exact(fn(&T, &T) -> bool),
    /// All, because honest endpoints can differ. The caller ranks them.
    Any,
    /// All, but they suffice only if enough of these heights are close or every endpoint has given one. Otherwise a liar
    /// could select any old block whenever one honest endpoint is slow.
    Heights(fn(&T) -> u64),
}

impl<T> Comparison<T> {
    fn agree(&self, one: &Result<T, Error>, other: &Result<T, Error>) -> bool {
        match (one, other, self) {
            (Ok(one), Ok(other), Self::Exact(is_same)) => is_same(one, other),
            (Ok(_), Ok(_), Self::Any | Self::Heights(_)) | (Err(Error::Reverted(_)), Err(Error::Reverted(_)), _) => {
                true
            }
            _ => false,
        }
    }
}

/// The index of an endpoint, and its response.
type Response<T> = (usize, Result<T, Error>);

impl Client {
    /// Creates a client for the caller's own nodes, of which it believes the first that answers.
    pub fn of_nodes(chain_id: u64, transports: Vec<Box<dyn Transport>>) -> Self {
        let servers = transports.into_iter().map(|it| Arc::new(Server::new(chain_id, it)));
        Self::new(chain_id, servers, 1, Arc::new(u64::MAX.into()))
    }

    /// Creates a client that believes a majority of the URLs in `text`. It has one on each line, and may have comments that
    /// begin with `#`. Messages call the URLs "endpoint 1" and so on.
    ///
    /// # Errors
    ///
    /// Fails if there is no URL, there are more than nine, or one is invalid or listed twice.
    pub fn of_urls(chain_id: u64, text: &str) -> anyhow::Result<Self> {
        let lines = text.lines().map(str::trim);
        let urls: Vec<_> = lines.filter(|it| !it.is_empty() && !it.starts_with('#')).collect();
        ensure!(!urls.is_empty(), "there is no URL");
        ensure!(urls.len() <= URLS_MAX, "there are more than {URLS_MAX} URLs");
        let mut transports: Vec<Box<dyn Transport>> = Vec::new();
        for (index, url) in urls.iter().enumerate() {
            let name = format!("endpoint {}", index + 1);
            ensure!(
                !urls[..index].contains(url),
                "{name} is listed twice, so its answers would count twice when the endpoints are compared"
            );
            transports.push(Box::new(Http::new(&name, url, None)?));
        }
        Ok(Self {
            needed: urls.len() / 2 + 1,
            ..Self::of_nodes(chain_id, transports)
        })
    }

    fn new(chain_id: u64, servers: impl Iterator<Item = Arc<Server>>, needed: usize, span: Arc<AtomicU64>) -> Self {
        let endpoint = |server| Endpoint {
            server,
            health: Mutex::default(),
        };
        Self {
            chain_id,
            endpoints: servers.map(endpoint).collect(),
            needed,
            span,
        }
    }

    /// Returns a client for the same endpoints, whose failures this one does not record.
    pub(crate) fn detached(&self) -> Self {
        let copy = |it: &Endpoint| Endpoint {
            server: Arc::clone(&it.server),
            health: Mutex::new(it.health.lock().clone()),
        };
        Self {
            endpoints: self.endpoints.iter().map(copy).collect(),
            span: Arc::clone(&self.span),
            ..*self
        }
    }

    /// Returns the chain id that the endpoints must report.
    pub const fn chain_id(&self) -> u64 {
        self.chain_id
    }

    /// Describes the endpoints that have failed, were slow or were outvoted while the others sufficed.
    pub fn faults(&self) -> Vec<String> {
        let faults = self.endpoints.iter().filter_map(|it| it.health.lock().fault.clone());
        faults.map(|(_, description)| description).collect()
    }

    /// Sends a request, and returns the result on which enough endpoints agree. `T` should have only the fields that the
    /// caller uses, because servers differ in others.
    ///
    /// # Errors
    ///
    /// Returns `Reverted` only if enough endpoints say so. Returns `Disagreement` if enough answer but too few agree, and
    /// otherwise the failure of one of them.
    pub async fn request<T: DeserializeOwned + PartialEq>(&self, method: &str, params: Value) -> Result<T, Error> {
        let request = |at: usize| self.endpoints[at].server.request(method, &params);
        let mut answers = self.vote(request, Comparison::Exact(T::eq), false).await?;
        Ok(answers.swap_remove(0).1)
    }

    /// Runs `read` with a client for each single endpoint, and returns the result on which enough of them agree. All
    /// answers in that result thus come from one honest endpoint. Separate requests could mix two branches of a chain.
    pub(crate) async fn agreed<T: PartialEq>(&self, read: impl AsyncFn(&Self) -> Result<T, Error>) -> Result<T, Error> {
        let read = &read;
        let request = |at: usize| {
            let server = std::iter::once(Arc::clone(&self.endpoints[at].server));
            let single = Self::new(self.chain_id, server, 1, Arc::clone(&self.span));
            async move { read(&single).await }
        };
        let mut answers = self.vote(request, Comparison::Exact(T::eq), false).await?;
        Ok(answers.swap_remove(0).1)
    }

    /// Asks for a number on which honest endpoints can differ, and returns the highest that enough of them reach. While the
    /// honest ones answer, a minority cannot push that above or below all of them. `number` takes it from a result.
    pub(super) async fn ranked<T: DeserializeOwned, N: Ord>(
        &self,
        method: &str,
        params: Value,
        number: fn(T) -> N,
    ) -> Result<N, Error> {
        let request = |at: usize| self.endpoints[at].server.request(method, &params);
        let answers = self.vote(request, Comparison::Any, false).await?;
        Ok(self.highest(answers.into_iter().map(|(_, it)| number(it))))
    }

    fn highest<N: Ord>(&self, numbers: impl Iterator<Item = N>) -> N {
        let mut numbers: Vec<_> = numbers.map(Reverse).collect();
        numbers.sort_unstable();
        numbers.swap_remove(self.needed - 1).0
    }

    /// Returns the number of the newest block that enough endpoints have.
    pub async fn height(&self) -> Result<u64, Error> {
        let params = json!([]);
        let request = |at: usize| self.endpoints[at].server.request::<U64>("eth_blockNumber", &params);
        let answers = self.vote(request, Comparison::Heights(|it| it.to()), true).await?;
        for (at, height) in &answers {
            self.endpoints[*at].health.lock().height = height.to();
        }
        Ok(self.highest(answers.iter().map(|(_, height)| height.to())))
    }

    /// Sends a request to all endpoints, and fails unless enough of them accept it. A refusal is no fault of an endpoint.
    pub(super) async fn broadcast(&self, method: &str, params: Value) -> Result<(), Error> {
        let detached = self.detached();
        let request = |at: usize| detached.endpoints[at].server.request::<Value>(method, &params);
        detached.vote(request, Comparison::Any, true).await.map(drop)
    }

    /// Returns the indexes of the endpoints, with the resting ones last and otherwise the highest first, and the number of
    /// those that do not rest.
    fn order(&self) -> (Vec<usize>, usize) {
        let rank = |(at, endpoint): (usize, &Endpoint)| {
            let health = endpoint.health.lock();
            let rests = health.fault.as_ref().is_some_and(|(since, _)| since.elapsed() < REST);
            (rests, Reverse(health.height), at)
        };
        let mut ranks: Vec<_> = self.endpoints.iter().enumerate().map(rank).collect();
        ranks.sort_unstable();
        let awake = ranks.iter().filter(|(rests, ..)| !rests).count();
        (ranks.into_iter().map(|(.., at)| at).collect(), awake)
    }

    /// Runs `request` for endpoints until enough of them agree, and returns the answers of those. If one endpoint suffices,
    /// they are asked one after the other, unless `is_for_all`.
    async fn vote<T, F: Future<Output = Result<T, Error>>>(
        &self,
        request: impl Fn(usize) -> F,
        comparison: Comparison<T>,
        is_for_all: bool,
    ) -> Result<Vec<(usize, T)>, Error> {
        let winner = |responses: &[Response<T>]| {
            let votes = |one| responses.iter().filter(|it| comparison.agree(one, &it.1)).count();
            let winner = responses.iter().position(|it| votes(&it.1) >= self.needed);
            winner.filter(|_| self.are_heights_within(LAG_MAX, responses, &comparison))
        };
        let (order, awake) = self.order();
        let batches: Vec<_> = if self.needed == 1 && !is_for_all {
            order.chunks(1).collect()
        } else {
            vec![&order[..awake], &order[awake..]]
        };
        let mut responses = Vec::new();
        for batch in batches {
            let begun = Instant::now();
            let mut waiting = FuturesUnordered::new();
            for &at in batch {
                let response = request(at);
                waiting.push(async move { (at, response.await) });
            }
            while winner(&responses).is_none()
                && let Some(response) = waiting.next().await
            {
                responses.push(response);
            }
            if winner(&responses).is_none() {
                continue;
            }
            let rest = async {
                while let Some(response) = waiting.next().await {
                    responses.push(response);
                }
            };
            let _ = timeout(begun.elapsed() + GRACE, rest).await;
            for &at in batch.iter().filter(|at| responses.iter().all(|it| it.0 != **at)) {
                self.blame(at, "is much slower than the others");
            }
            // Of two different heights, the lower may be a liar's, so the resting endpoints are asked too.
            if self.are_heights_within(0, &responses, &comparison) {
                break;
            }
        }
        match winner(&responses) {
            Some(winner) => self.conclude(responses, winner, &comparison),
            None => Err(self.failure(responses)),
        }
    }

    /// Returns false if the responses are heights, some endpoint has given none, and too few are at most `blocks` apart.
    fn are_heights_within<T>(&self, blocks: u64, responses: &[Response<T>], comparison: &Comparison<T>) -> bool {
        let Comparison::Heights(height) = comparison else {
            return true;
        };
        let mut heights: Vec<_> = responses
            .iter()
            .filter_map(|it| it.1.as_ref().ok())
            .map(height)
            .collect();
        heights.sort_unstable();
        let is_close = |some: &[u64]| some[self.needed - 1] - some[0] <= blocks;
        heights.len() == self.endpoints.len() || heights.windows(self.needed).any(is_close)
    }

    /// Records the faults of the endpoints whose response differs from that at the position `winner`, and returns the others'.
    fn conclude<T>(
        &self,
        responses: Vec<Response<T>>,
        winner: usize,
        comparison: &Comparison<T>,
    ) -> Result<Vec<(usize, T)>, Error> {
        let agrees = |it: &Response<T>| comparison.agree(&it.1, &responses[winner].1);
        let verdicts: Vec<bool> = responses.iter().map(agrees).collect();
        let mut answers = Vec::new();
        let mut reasons = Vec::new();
        for ((at, response), agrees) in responses.into_iter().zip(verdicts) {
            let health = &self.endpoints[at].health;
            // Any liar can give some number, so only an exact match with the majority ends a fault.
            if agrees && (self.needed == 1 || matches!(comparison, Comparison::Exact(_))) {
                health.lock().fault = None;
            }
            match response {
                Ok(answer) if agrees => answers.push((at, answer)),
                Err(Error::Reverted(reason)) if agrees => reasons.push(reason),
                Ok(_) | Err(Error::Reverted(_)) => self.blame(at, "contradicts the others"),
                Err(Error::Moved) => {}
                Err(Error::Malformed { .. } | Error::OtherContract { .. }) => self.blame(at, "gives malformed answers"),
                Err(error) => health.lock().fault = Some((Instant::now(), error.to_string())),
            }
        }
        if !answers.is_empty() {
            return Ok(answers);
        }
        let is_agreed = |one: &&String| reasons.iter().filter(|it| it == one).count() >= self.needed;
        let reason = reasons.iter().find(is_agreed).map(String::as_str);
        let reason = reason.unwrap_or("the call fails, and the endpoints give different reasons");
        Err(Error::Reverted(reason.to_owned()))
    }

    fn blame(&self, at: usize, fault: &str) {
        let Endpoint { server, health } = &self.endpoints[at];
        health.lock().fault = Some((Instant::now(), format!("{} {fault}", server.name())));
    }

    /// Returns the error for responses of which too few agree.
    fn failure<T>(&self, responses: Vec<Response<T>>) -> Error {
        let count = responses.len();
        let failures = responses.into_iter().filter_map(|(_, it)| it.err());
        let failures: Vec<_> = failures.filter(|it| !matches!(it, Error::Reverted(_))).collect();
        if count - failures.len() >= self.needed {
            return Error::Disagreement;
        }
        let most_telling = failures.into_iter().min_by_key(|error| match error {
            Error::Refused { .. } | Error::TooLong { .. } => 0,
            Error::WrongChain { .. } => 1,
            Error::Moved => 3,
            _ => 2,
        });
        most_telling.unwrap_or_else(|| Error::Unreachable {
            endpoint: format!("chain {}", self.chain_id),
            why: "none of its nodes here is running".to_owned(),
        })
    }
}

impl std::fmt::Debug for Client {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "Client({})", self.chain_id)
    }
}
