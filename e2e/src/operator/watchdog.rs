//! Blocks must go on: a client that never stops asking, and remembers every answer.

use std::time::Duration;

use alloy_primitives::B256;
use anyhow::{Context, ensure};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::Ledger;

/// How long one transaction is tried before the group is said to stand still, whatever a case allows.
const LONGEST: Duration = Duration::from_secs(120);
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
            .commit(&account, Duration::from_secs(60))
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
                let hash = watched.commit_logged(&account, LONGEST, &mut attempts).await?;
                seen.acknowledged.push(hash);
                if last.elapsed() > seen.longest_pause {
                    (seen.longest_pause, seen.attempts) = (last.elapsed(), attempts);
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

    /// Ends the watch: blocks went on with no pause longer than `pause`, and every member has everything acknowledged.
    pub async fn finish(self, pause: Duration) -> anyhow::Result<WatchdogReport> {
        self.stop.send_replace(true);
        let watched = self.task.await.context("the watchdog")??;
        // The margin shows a machine that is too busy before a case fails for it.
        eprintln!(
            "    group {} paused for {:.1?} of {pause:?} allowed",
            self.ledger.group(),
            watched.longest_pause
        );
        ensure!(
            watched.longest_pause <= pause,
            "group {} stood still for {:?}, {pause:?} are allowed; attempts: {}",
            self.ledger.group(),
            watched.longest_pause,
            watched.attempts.join("; ")
        );
        self.ledger
            .holds(&watched.acknowledged, Duration::from_secs(60))
            .await?;
        Ok(watched)
    }
}
