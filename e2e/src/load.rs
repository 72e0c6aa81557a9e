//! Transactions that go on while nodes die, and a memory of what was acknowledged.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use alloy_primitives::B256;
use tokio::sync::Mutex;
use tokio::task::JoinHandle;

use crate::{Account, PATIENCE, Receipt, Rpc, poll};

/// The transactions for which a receipt was returned.
pub type Acknowledged = BTreeMap<B256, Receipt>;

/// Signs an account's transaction with the given nonce, and returns it as hex with its hash.
pub type Sign = fn(&Account, u64) -> (String, B256);

/// A running load.
#[derive(Debug)]
pub struct Load {
    stop: Arc<AtomicBool>,
    acknowledged: Arc<Mutex<Acknowledged>>,
    count: Arc<AtomicU64>,
    workers: Vec<JoinHandle<()>>,
}

impl Load {
    /// Starts a load of empty transfers.
    pub fn start(accounts: Vec<Account>, nodes: &[Rpc]) -> Self {
        Self::start_with(accounts, nodes, Account::nothing, PATIENCE)
    }

    /// Starts one worker for each account. A worker sends a transaction to one node and asks the next node for the
    /// receipt. The accounts must not have sent anything before. [`Load::stop`] panics if a transaction had no receipt
    /// after `patience`.
    pub fn start_with(accounts: Vec<Account>, nodes: &[Rpc], sign: Sign, patience: Duration) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let acknowledged = Arc::new(Mutex::new(Acknowledged::new()));
        let count = Arc::new(AtomicU64::new(0));
        let worker = |(index, account)| {
            let stop = Arc::clone(&stop);
            let acknowledged = Arc::clone(&acknowledged);
            let count = Arc::clone(&count);
            let nodes = nodes.to_vec();
            tokio::spawn(async move {
                for nonce in 0.. {
                    if stop.load(Ordering::Relaxed) {
                        return;
                    }
                    let first = index + usize::try_from(nonce).unwrap_or(0);
                    let Some(receipt) = include(sign(&account, nonce), &nodes, first, patience, &stop).await else {
                        return;
                    };
                    acknowledged.lock().await.insert(receipt.transaction_hash, receipt);
                    count.fetch_add(1, Ordering::Relaxed);
                }
            })
        };
        let workers = accounts.into_iter().enumerate().map(worker).collect();
        Self {
            stop,
            acknowledged,
            count,
            workers,
        }
    }

    /// Transactions acknowledged so far.
    pub fn count(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }

    /// Stops, and gives everything that was acknowledged.
    pub async fn stop(self) -> Acknowledged {
        self.stop.store(true, Ordering::Relaxed);
        for worker in self.workers {
            worker.await.expect("a worker of the load panicked");
        }
        self.acknowledged.lock().await.clone()
    }
}

/// Sends a signed transaction, given as hex with its hash, to node after node, and returns its receipt.
///
/// # Panics
/// If no node has returned the receipt after `patience`.
pub async fn commit(transaction: (String, B256), nodes: &[Rpc], patience: Duration) -> Receipt {
    let receipt = include(transaction, nodes, 0, patience, &AtomicBool::new(false)).await;
    receipt.expect("nobody can stop it")
}

/// Sends one transaction to node after node until somebody returns its receipt. A returned hash promises nothing, so the
/// same bytes are sent again until then.
async fn include(
    (raw, hash): (String, B256),
    nodes: &[Rpc],
    mut turn: usize,
    patience: Duration,
    stop: &AtomicBool,
) -> Option<Receipt> {
    let started = std::time::Instant::now();
    while started.elapsed() < patience {
        let to = &nodes[turn % nodes.len()];
        let from = &nodes[(turn + 1) % nodes.len()];
        turn += 1;
        // Ignore errors (node down, already known, already mined): only the receipt counts.
        let _ = to.send_raw(&raw).await;
        let look = || async { from.receipt(hash).await.ok().flatten() };
        if let Some(receipt) = poll(Duration::from_secs(1), look).await {
            return Some(receipt);
        }
        if stop.load(Ordering::Relaxed) {
            return None;
        }
    }
    panic!("transaction {hash} was not included within {patience:?} by anybody");
}

/// Checks on one node that everything acknowledged is where it was said to be.
pub async fn is_all_there(acknowledged: &Acknowledged, node: &Rpc) {
    for (hash, expected) in acknowledged {
        let found = node.receipt(*hash).await.expect("the node answers");
        assert_eq!(
            found.as_ref(),
            Some(expected),
            "{hash} was acknowledged; {} says otherwise",
            node.url()
        );
    }
}
