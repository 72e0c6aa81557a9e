//! Queries several JSON-RPC endpoints of one chain and compares their answers (spec/bridge.md 3).
//!
//! An answer is accepted once a required number of endpoints give it: one for the agency's own nodes, and a majority
//! for a list of URLs. An endpoint that fails, is slow or is outvoted is skipped for a while.

use std::cmp::Reverse;
use std::time::Duration;

use alloy_primitives::{B256, Bytes};
use futures::stream::{FuturesUnordered, StreamExt};
use serde_json::json;
use tokio::time::{Instant, timeout};

use crate::rpc::{Client, Error, Http, Transport};

/// How long a faulty endpoint is skipped, provided that enough others remain. Each request to it could cost a timeout.
const REST: Duration = Duration::from_secs(30);
/// Extra time allowed for slow endpoints. Once enough have answered, the rest get the time elapsed so far plus this
/// duration.
const GRACE: Duration = Duration::from_secs(2);

/// The reason why a chain's endpoints gave no trustworthy answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Failure {
    Rpc(Error),
    /// The endpoint lacks a block, or has replaced it while it was read.
    Moved,
    Disagreement,
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::Rpc(error)
    }
}

#[derive(Debug)]
struct Endpoint {
    name: String,
    client: Client,
    /// The block height that the endpoint last reported.
    height: u64,
    fault: Option<(Instant, String)>,
}

/// The JSON-RPC endpoints of one chain, and the number of them that must agree on an answer.
#[derive(Debug)]
pub(super) struct Endpoints {
    all: Vec<Endpoint>,
    needed: usize,
}

impl Endpoints {
    pub(super) fn new(chain_id: u64, transports: Vec<Http>, needed: usize) -> Self {
        let endpoint = |transport: Http| Endpoint {
            name: transport.name().to_owned(),
            client: Client::new(chain_id, vec![Box::new(transport)]),
            height: 0,
            fault: None,
        };
        let all = transports.into_iter().map(endpoint).collect();
        Self { all, needed }
    }

    /// Returns a description of the fault of each endpoint that currently has one.
    pub(super) fn faults(&self) -> impl Iterator<Item = &str> {
        self.all.iter().filter_map(|it| Some(it.fault.as_ref()?.1.as_str()))
    }

    /// Returns the client of one usable endpoint, for answers on which no decision depends.
    pub(super) fn any(&self) -> Option<&Client> {
        self.usable().first().map(|at| &self.all[*at].client)
    }

    /// Returns the indexes of the endpoints to query, by descending block height. Recently faulty endpoints are left
    /// out unless too few would remain.
    fn usable(&self) -> Vec<usize> {
        let is_awake = |at: &usize| self.all[*at].fault.as_ref().is_none_or(|it| it.0.elapsed() >= REST);
        let mut usable: Vec<usize> = (0..self.all.len()).filter(is_awake).collect();
        if usable.len() < self.needed {
            usable = (0..self.all.len()).collect();
        }
        usable.sort_by_key(|at| Reverse(self.all[*at].height));
        usable
    }

    /// Runs `request` concurrently on the endpoints with the indexes `asked`, and records their faults. Returns each
    /// answer with its endpoint's index, or the most informative failure if too few answered.
    async fn ask<T>(
        &mut self,
        asked: Vec<usize>,
        request: impl AsyncFn(&Client) -> Result<T, Failure>,
        is_same: impl Fn(&T, &T) -> bool,
    ) -> Result<Vec<(usize, T)>, Failure> {
        let needed = self.needed;
        let suffice = |results: &[Option<Result<T, Failure>>]| {
            let answers: Vec<&T> = results.iter().flatten().flatten().collect();
            let votes = |one: &T| answers.iter().filter(|other| is_same(one, other)).count();
            answers.iter().any(|one| votes(one) >= needed)
        };
        let results = gather(asked.iter().map(|at| request(&self.all[*at].client)), suffice).await;
        let mut answers = Vec::new();
        let mut failures = Vec::new();
        for (at, result) in asked.into_iter().zip(results) {
            match result {
                None => {
                    let fault = format!("{} is much slower than the others", self.all[at].name);
                    self.all[at].fault = Some((Instant::now(), fault));
                }
                Some(Ok(answer)) => answers.push((at, answer)),
                Some(Err(failure)) => {
                    if let Failure::Rpc(error) = &failure {
                        self.all[at].fault = Some((Instant::now(), error.to_string()));
                    }
                    failures.push(failure);
                }
            }
        }
        if answers.len() >= self.needed {
            return Ok(answers);
        }
        let rank = |failure: &Failure| match failure {
            Failure::Rpc(Error::WrongChain { .. }) => 0,
            Failure::Rpc(_) => 1,
            _ => 2,
        };
        Err(failures.into_iter().min_by_key(rank).unwrap_or(Failure::Moved))
    }

    /// Queries the endpoints and returns the highest answer, by `key`, that the required number of them reach or
    /// exceed. A dishonest minority cannot push the result above or below all honest answers.
    pub(super) async fn ranked<T, K: Ord>(
        &mut self,
        request: impl AsyncFn(&Client) -> Result<T, Error>,
        key: impl Fn(&T) -> K,
    ) -> Result<T, Failure> {
        let mut answers = self
            .ask(self.usable(), async |it| Ok(request(it).await?), |_, _| true)
            .await?;
        answers.sort_by_key(|it| Reverse(key(&it.1)));
        Ok(answers.swap_remove(self.needed - 1).1)
    }

    /// Returns the highest block number that the required number of endpoints have reached.
    pub(super) async fn height(&mut self) -> Result<u64, Failure> {
        let mut answers = self
            .ask(self.usable(), async |it| Ok(it.height().await?), |_, _| true)
            .await?;
        for (at, height) in &answers {
            self.all[*at].height = *height;
            // If several endpoints must agree, a fault is cleared only by an answer that matches the majority.
            if self.needed == 1 {
                self.all[*at].fault = None;
            }
        }
        answers.sort_by_key(|it| Reverse(it.1));
        Ok(answers[self.needed - 1].1)
    }

    /// Returns the answer to `request` on which the required number of endpoints agree, and marks those that contradict
    /// it as faulty.
    pub(super) async fn agreed<T: PartialEq>(
        &mut self,
        request: impl AsyncFn(&Client) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let mut asked = self.usable();
        if self.needed == 1 {
            asked.truncate(1);
        }
        let mut answers = self.ask(asked, request, T::eq).await?;
        let votes = |answer: &T| answers.iter().filter(|it| it.1 == *answer).count();
        let winner = answers.iter().position(|it| votes(&it.1) >= self.needed);
        let winner = winner.ok_or(Failure::Disagreement)?;
        for (at, answer) in &answers {
            let endpoint = &mut self.all[*at];
            let outvoted = || (Instant::now(), format!("{} contradicts the others", endpoint.name));
            endpoint.fault = (*answer != answers[winner].1).then(outvoted);
        }
        Ok(answers.swap_remove(winner).1)
    }

    /// Runs `requests` concurrently and returns the results that arrive in time. An error response counts towards the
    /// required number of replies; an unreachable endpoint does not.
    async fn replies<T, F: Future<Output = Result<T, Error>>>(
        &self,
        requests: impl Iterator<Item = F>,
    ) -> Vec<Result<T, Error>> {
        let suffice = |results: &[Option<Result<T, Error>>]| {
            let replies = results.iter().flatten();
            replies
                .filter(|it| !matches!(it, Err(Error::Unreachable { .. })))
                .count()
                >= self.needed
        };
        gather(requests, suffice).await.into_iter().flatten().collect()
    }

    /// Returns a gas estimate: the highest that the required number of endpoints reach, or the lowest if fewer answer.
    /// An error response does not mark an endpoint as faulty. If all fail, a contract's revert reason is preferred as
    /// the error.
    pub(super) async fn estimate(&self, request: impl AsyncFn(&Client) -> Result<u64, Error>) -> Result<u64, Error> {
        let asked = self.usable().into_iter().take(2 * self.needed - 1);
        let results = self.replies(asked.map(|at| request(&self.all[at].client))).await;
        let mut answers: Vec<u64> = results.iter().flatten().copied().collect();
        answers.sort_by_key(|it| Reverse(*it));
        answers.truncate(self.needed);
        let errors = results.into_iter().filter_map(Result::err);
        match errors.min_by_key(|it| !matches!(it, Error::Reverted(_))) {
            Some(error) if answers.is_empty() => Err(error),
            _ => Ok(answers.pop().unwrap_or_default()),
        }
    }

    /// Sends a signed transaction to all usable endpoints. Returns `None` if any accepted it, and otherwise the first
    /// error.
    pub(super) async fn broadcast(&self, raw: &Bytes) -> Option<Error> {
        let send = |at: usize| {
            self.all[at]
                .client
                .request::<B256>("eth_sendRawTransaction", json!([raw]))
        };
        let results = self.replies(self.usable().into_iter().map(send)).await;
        if results.iter().any(Result::is_ok) {
            return None;
        }
        results.into_iter().find_map(Result::err)
    }
}

/// Runs `requests` concurrently until `suffice` accepts the results, and then for a grace period, so that one slow
/// endpoint cannot delay the bridge agent. Returns the results in request order, with `None` for those that were too
/// late.
async fn gather<T, F: Future<Output = T>>(
    requests: impl Iterator<Item = F>,
    suffice: impl Fn(&[Option<T>]) -> bool,
) -> Vec<Option<T>> {
    let begun = Instant::now();
    let numbered = requests.enumerate().map(|(at, it)| async move { (at, it.await) });
    let mut waiting: FuturesUnordered<_> = numbered.collect();
    let mut results: Vec<Option<T>> = std::iter::repeat_with(|| None).take(waiting.len()).collect();
    while !suffice(&results)
        && let Some((at, result)) = waiting.next().await
    {
        results[at] = Some(result);
    }
    let rest = async {
        while let Some((at, result)) = waiting.next().await {
            results[at] = Some(result);
        }
    };
    let _ = timeout(begun.elapsed() + GRACE, rest).await;
    results
}
