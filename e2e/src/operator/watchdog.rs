//! Blocks must go on: a client that never stops asking, and remembers every answer.

use std::time::Duration;

use alloy_primitives::B256;
use anyhow::Context;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::Ledger;
use crate::{PATIENCE, report_time};

/// The time between a receipt and the next transaction; it counts as part of a pause. Each transaction costs every member a block.
const INTERVAL: Duration = Duration::from_secs(1);

/// Watches one group.
#[derive(Debug)]
pub struct Watchdog {
    ledger: Ledger,
    stop: watch::Sender<bool>,
    task: JoinHandle<anyhow::Result<WatchdogReport>>,
}

/// The watchdog's observations.
#[derive(Clone, Debug, Default)]
pub struct WatchdogReport {
    /// Every transaction whose receipt a client was given.
    pub acknowledged: Vec<B256>,
    /// The longest time between two of them.
    pub longest_pause: Duration,
    /// The attempts that ended that pause, a line each.
    attempts: Vec<String>,
}

impl Watchdog {
    /// Begins to watch; the group must be able to commit now.
    pub async fn start(ledger: &Ledger) -> anyhow::Result<Self> {
        let account = ledger.account(&format!("watchdog of {:?}", ledger.members())).await?;
        ledger
            .commit(&account, PATIENCE)
            .await
            .context("before anything happens")?;
        let (stop, mut told) = watch::channel(false);
        let watched = ledger.clone();
        let task = tokio::spawn(async move {
            let mut seen = WatchdogReport::default();
            let mut last = Instant::now();
            // The last transaction is sent after `finish` was called, so that a group that has just stopped is found.
            while told.has_changed().is_ok() {
                let is_last = *told.borrow();
                let mut attempts = vec![];
                let hash = watched.commit_logged(&account, PATIENCE, &mut attempts).await?;
                seen.acknowledged.push(hash);
                if last.elapsed() > seen.longest_pause {
                    seen.longest_pause = last.elapsed();
                    seen.attempts = attempts;
                }
                if is_last {
                    break;
                }
                last = Instant::now();
                let _ = tokio::time::timeout(INTERVAL, told.changed()).await;
            }
            Ok(seen)
        });
        Ok(Self {
            ledger: ledger.clone(),
            stop,
            task,
        })
    }

    /// Ends the watch: blocks went on, and every member has everything acknowledged. Prints the longest pause beside its `bound`.
    pub async fn finish(self, bound: Duration) -> anyhow::Result<WatchdogReport> {
        self.stop.send_replace(true);
        let watched = self.task.await.context("the watchdog")??;
        let what = format!(
            "longest pause of group {} in {}",
            self.ledger.group(),
            self.ledger.namespace()
        );
        report_time(&what, watched.longest_pause, bound)
            .with_context(|| format!("attempts: {}", watched.attempts.join("; ")))?;
        self.ledger.holds(&watched.acknowledged, PATIENCE).await?;
        Ok(watched)
    }
}
