//! Verifies the signatures of transactions that peers have forwarded: in batches where the peers have sent hints, and
//! on several threads (ADR 0103).

use std::sync::Arc;

use althing_crypto::HintedSignature;
use althing_execution::{SenderError, signed_digest};
use althing_types::{B256, Bytes, RecoveredTransaction, Transaction};
use rayon::ThreadPool;
use rayon::prelude::*;

use super::admission::Admission;
use crate::env::Clock;

/// The maximum number of signatures in one batch. A larger one gains little more, and could not use a second thread.
const BATCH_MAX: usize = 1_024;
/// The number of signatures that a thread takes at a time to verify them one by one.
const SINGLES_MAX: usize = 32;

/// A peer's transaction that has passed all checks except that of its signature.
#[derive(Clone, Debug)]
pub(crate) struct Forwarded {
    pub(crate) transaction: Arc<Transaction>,
    /// The peer's untrusted hint, or empty.
    pub(crate) hint: Bytes,
}

/// The result of verifying one forwarded signature.
#[derive(Debug)]
pub(crate) struct Verdict {
    pub(crate) sender: Result<RecoveredTransaction, SenderError>,
    /// Whether the peer's hint was found to be false. The transaction may be valid nevertheless.
    pub(crate) has_false_hint: bool,
    /// The transaction's share of the processor time, in seconds.
    pub(crate) seconds: f64,
}

/// Verifies the signatures of forwarded transactions.
pub(crate) struct Verifier<'a> {
    pub(crate) admission: &'a Admission,
    pub(crate) clock: &'a dyn Clock,
    /// The threads to use, or `None` for the calling thread.
    pub(crate) threads: Option<&'a ThreadPool>,
}

/// Transactions that one thread verifies, each with its position in the input. A batch has the seed of its weights.
struct Job<'a> {
    items: &'a [(usize, &'a Forwarded)],
    seed: Option<B256>,
}

impl Verifier<'_> {
    /// Returns a verdict for each transaction, in order. `random` draws a secret random number; if it cannot, the
    /// signatures are verified one by one.
    pub(crate) fn verify<'f>(
        &self,
        all: impl Iterator<Item = &'f Forwarded>,
        random: impl Fn() -> Option<B256>,
    ) -> Vec<Verdict> {
        let needs_hint = |(_, it): &(usize, &Forwarded)| {
            !it.hint.is_empty() && self.admission.senders.get(&it.transaction.hash()).is_none()
        };
        let (mut hinted, mut singles): (Vec<_>, Vec<_>) = all.enumerate().partition(needs_hint);
        if hinted.len() < self.admission.suite.batch_min() {
            singles.append(&mut hinted);
        }
        let batch_size = hinted.len().div_ceil(hinted.len().div_ceil(BATCH_MAX).max(1)).max(1);
        let batches = hinted.chunks(batch_size).map(|items| Job { items, seed: random() });
        let others = singles.chunks(SINGLES_MAX).map(|items| Job { items, seed: None });
        let jobs: Vec<Job<'_>> = batches.chain(others).collect();
        let mut verdicts: Vec<(usize, Verdict)> = if jobs.len() > 1
            && let Some(threads) = self.threads
        {
            threads.install(|| jobs.par_iter().flat_map_iter(|job| self.run(job)).collect())
        } else {
            jobs.iter().flat_map(|job| self.run(job)).collect()
        };
        verdicts.sort_unstable_by_key(|(position, _)| *position);
        verdicts.into_iter().map(|(_, verdict)| verdict).collect()
    }

    fn run(&self, job: &Job<'_>) -> Vec<(usize, Verdict)> {
        let cpu = self.clock.cpu_timer();
        let items = job.items.iter().map(|(_, forwarded)| *forwarded);
        let found: Vec<_> = match job.seed.map(|seed| self.batch(items.clone(), &seed)) {
            Some(Some(recovered)) => recovered.into_iter().map(|it| (Ok(it), false)).collect(),
            // A failed batch says nothing about any one transaction in it.
            Some(None) => items.map(|it| self.compare_hint(it)).collect(),
            None => items
                .map(|it| (self.admission.sender(Arc::clone(&it.transaction)), false))
                .collect(),
        };
        let seconds = cpu.seconds() / found.len() as f64;
        let verdicts = found.into_iter().map(|(sender, has_false_hint)| Verdict {
            sender,
            has_false_hint,
            seconds,
        });
        job.items.iter().map(|(position, _)| *position).zip(verdicts).collect()
    }

    /// Returns the transactions with their senders, or `None` if any signature or hint is false.
    fn batch<'f>(
        &self,
        items: impl Iterator<Item = &'f Forwarded> + Clone,
        seed: &B256,
    ) -> Option<Vec<RecoveredTransaction>> {
        let Admission {
            suite, ids, senders, ..
        } = self.admission;
        let hinted = items.clone().map(|Forwarded { transaction, hint }| {
            let (digest, signature) = signed_digest(suite.as_ref(), ids.evm, transaction).ok()?;
            Some(HintedSignature {
                digest,
                signature,
                hint,
            })
        });
        let found = suite.recover_accounts(&hinted.collect::<Option<Vec<_>>>()?, seed)?;
        let recovered = items.zip(found).map(|(forwarded, sender)| RecoveredTransaction {
            transaction: Arc::clone(&forwarded.transaction),
            sender,
        });
        Some(recovered.inspect(|it| senders.insert(it)).collect())
    }

    /// Verifies a signature alone, and also returns whether the peer's hint is false. The cache of senders is not
    /// read: a liar could otherwise hide behind a second copy of its transaction.
    fn compare_hint(&self, forwarded: &Forwarded) -> (Result<RecoveredTransaction, SenderError>, bool) {
        let admitted = self.admission.recover_with_hint(Arc::clone(&forwarded.transaction));
        let has_false_hint = admitted.as_ref().is_ok_and(|it| it.hint != forwarded.hint);
        (admitted.map(|it| it.recovered), has_false_hint)
    }
}
