//! The endpoints of one chain, of which a number must agree (spec/bridge.md 3).

use std::cmp::Reverse;
use std::time::Duration;

use alloy_primitives::{B256, Bytes};
use futures::stream::{FuturesUnordered, StreamExt};
use serde_json::json;
use tokio::time::{Instant, timeout};

use crate::rpc::{Client, Error, Http, Transport};

/// A faulty endpoint is left out this long while the others suffice, because each request to it may cost a timeout.
const REST: Duration = Duration::from_secs(30);
/// Once enough endpoints have answered, the others get as long again, and this much more.
const GRACE: Duration = Duration::from_secs(2);

/// The reasons for which a chain gives no answer that can be believed.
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
    /// As it last reported.
    height: u64,
    fault: Option<(Instant, String)>,
}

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

    /// The faults of single endpoints, in words.
    pub(super) fn faults(&self) -> impl Iterator<Item = &str> {
        self.all.iter().filter_map(|it| Some(it.fault.as_ref()?.1.as_str()))
    }

    /// The indexes of those to ask, the highest chain first.
    fn usable(&self) -> Vec<usize> {
        let is_awake = |at: &usize| self.all[*at].fault.as_ref().is_none_or(|it| it.0.elapsed() >= REST);
        let mut usable: Vec<usize> = (0..self.all.len()).filter(is_awake).collect();
        if usable.len() < self.needed {
            usable = (0..self.all.len()).collect();
        }
        usable.sort_by_key(|at| Reverse(self.all[*at].height));
        usable
    }

    /// The answers by index, or the most telling failure if they are too few.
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

    /// The highest answer that enough endpoints reach. A minority can push it neither above nor below all honest ones.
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

    /// The newest block that enough endpoints have.
    pub(super) async fn height(&mut self) -> Result<u64, Failure> {
        let mut answers = self
            .ask(self.usable(), async |it| Ok(it.height().await?), |_, _| true)
            .await?;
        for (at, height) in &answers {
            self.all[*at].height = *height;
            // Where all are compared, only an answer that agrees ends a fault.
            if self.needed == 1 {
                self.all[*at].fault = None;
            }
        }
        answers.sort_by_key(|it| Reverse(it.1));
        Ok(answers[self.needed - 1].1)
    }

    /// The answer that enough endpoints give.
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

    /// The results that come in time. A refusal counts as a reply.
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

    /// Like `ranked`, but any one answer suffices, and a refusal is no fault. The error is a contract's reason, if one gave it.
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

    /// Sends a transaction to all. Returns a refusal if none has taken it.
    pub(super) async fn broadcast(&self, raw: &Bytes) -> Option<Error> {
        let send = |at: usize| {
            self.all[at]
                .client
                .request::<B256>("eth_sendRawTransaction", json!([raw]))
        };
        let results = self.replies(self.usable().into_iter().map(send)).await;
        let is_taken = results.iter().any(Result::is_ok);
        results.into_iter().find_map(Result::err).filter(|_| !is_taken)
    }
}

/// The results in order, with None for the late ones. A slow endpoint must not set the pace of all.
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
