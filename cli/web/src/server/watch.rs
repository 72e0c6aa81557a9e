//! Polls the namespace's status and publishes it to all pages.
//!
//! A single loop serves any number of browser tabs. It pauses when nobody has used the status for a while, and resumes
//! with the next request.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use althing_cli::describe_error;
use althing_cli::status::NamespaceStatus;
use althing_types::GroupId;
use futures::FutureExt;
use futures::future::join_all;
use jiff::Timestamp;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep_until};

use crate::backend::Backend;
use crate::recent::Recent;

/// The minimum interval between two polls of the namespace's status.
const PERIOD: Duration = Duration::from_millis(500);
/// The interval after which pages are refreshed even if the status is unchanged, because their charts and relative
/// times depend on the clock.
pub(super) const TICK: Duration = Duration::from_secs(5);
/// How long a poll may take before pages report a failure. It exceeds [`TICK`], after which even an unchanged status is
/// published, so a late result always replaces the failure notice.
const LATE: Duration = Duration::from_secs(8);
/// How long polling continues after the last request or subscriber, before it pauses.
const LINGER: Duration = Duration::from_secs(10);

/// The result of the most recent poll of the namespace's status.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct LatestStatus {
    pub status: Arc<NamespaceStatus>,
    pub recent: Arc<BTreeMap<GroupId, Recent>>,
    /// The last time that any of the namespace's nodes responded. It is set only while none responds or polling fails.
    pub last_heard: Option<Timestamp>,
    /// The error of the latest poll, if it failed. The status is then that of an earlier poll.
    pub failure: Option<String>,
    /// Whether polling is active. If `false`, the status may be arbitrarily old.
    pub is_current: bool,
}

impl LatestStatus {
    /// Returns the part of this status that is about `groups`, or all of it for `None`. If `rpc_url` is given, it becomes
    /// the base of each group's endpoint.
    pub(super) fn view(mut self, groups: Option<&BTreeSet<GroupId>>, rpc_url: Option<&str>) -> Self {
        if let Some(groups) = groups {
            self.status = Arc::new(self.status.restricted_to(groups));
            let recent = self.recent.iter().filter(|(id, _)| groups.contains(id));
            self.recent = Arc::new(recent.map(|(id, blocks)| (*id, blocks.clone())).collect());
        }
        if let Some(url) = rpc_url {
            for group in &mut Arc::make_mut(&mut self.status).groups {
                group.endpoint = Some(format!("{url}/group/{}", group.id));
            }
        }
        self
    }
}

/// Polls the namespace's status on demand, and broadcasts the latest result to its subscribers.
#[derive(Debug)]
pub(super) struct Watch {
    latest: watch::Sender<LatestStatus>,
    wanted: Notify,
}

impl Watch {
    pub(super) fn new(status: NamespaceStatus) -> Self {
        let latest = LatestStatus {
            status: Arc::new(status),
            recent: Arc::default(),
            last_heard: None,
            failure: None,
            is_current: false,
        };
        Self {
            latest: watch::Sender::new(latest),
            wanted: Notify::new(),
        }
    }

    /// Subscribes to status updates. Polling resumes if it was paused, and continues as long as the receiver exists.
    pub(super) fn subscribe(&self) -> watch::Receiver<LatestStatus> {
        self.wanted.notify_one();
        self.latest.subscribe()
    }

    /// Returns the latest status. If polling was paused, waits up to `patience` for a fresh result before falling back
    /// to the stale one.
    pub(super) async fn latest(&self, patience: Duration) -> LatestStatus {
        let mut updates = self.subscribe();
        drop(tokio::time::timeout(patience, updates.wait_for(|latest| latest.is_current)).await);
        self.latest.borrow().clone()
    }

    /// Awaits a poll, and publishes a failure notice if it takes longer than `patience`. The poll is not cancelled,
    /// because a slow cluster's status would then never arrive.
    async fn await_refresh(
        &self,
        mut refreshing: impl Future<Output = LatestStatus> + Unpin,
        patience: Duration,
        heard: Option<Timestamp>,
    ) -> LatestStatus {
        if let Ok(latest) = tokio::time::timeout(patience, &mut refreshing).await {
            return latest;
        }
        self.latest.send_modify(|latest| {
            latest.failure = Some(format!("no answer within {} s; still waiting", patience.as_secs()));
            latest.last_heard = heard;
            latest.is_current = true;
        });
        refreshing.await
    }

    pub(super) async fn run(&self, backend: &Backend) {
        let mut heard = None;
        loop {
            self.wanted.notified().await;
            let mut read = Instant::now();
            let mut told = Instant::now();
            while read.elapsed() < LINGER {
                let began = Instant::now();
                let old = self.latest.borrow().clone();
                let last_heard = heard;
                let refreshing = Box::pin(refresh(backend, &old, &mut heard));
                let latest = self.await_refresh(refreshing, LATE, last_heard).await;
                if latest != old || told.elapsed() >= TICK {
                    self.latest.send_replace(latest);
                    told = Instant::now();
                }
                sleep_until(began + PERIOD).await;
                if self.wanted.notified().now_or_never().is_some() || self.latest.receiver_count() > 0 {
                    read = Instant::now();
                }
            }
            self.latest.send_modify(|latest| latest.is_current = false);
        }
    }
}

async fn refresh(backend: &Backend, old: &LatestStatus, heard: &mut Option<Timestamp>) -> LatestStatus {
    let status = match backend.client().diagnose().await {
        Ok(status) => status,
        Err(error) => {
            return LatestStatus {
                failure: Some(describe_error(&error)),
                last_heard: *heard,
                is_current: true,
                ..old.clone()
            };
        }
    };
    let is_heard = status.own_nodes().any(|node| node.unreachable.is_none());
    if is_heard {
        *heard = Some(Timestamp::now());
    }
    let mut following = vec![];
    for group in &status.groups {
        following.push(follow(backend, &status, group.id, old.recent.get(&group.id)));
    }
    let recent = join_all(following).await.into_iter().flatten().collect();
    LatestStatus {
        status: Arc::new(status),
        recent: Arc::new(recent),
        last_heard: if is_heard { None } else { *heard },
        failure: None,
        is_current: true,
    }
}

/// Returns a group's recent blocks, updated with any new ones, or `None` if they have never been read. If fetching
/// fails, `old` is kept without an error, because the status already reports unreachable nodes.
async fn follow(
    backend: &Backend,
    status: &NamespaceStatus,
    group: GroupId,
    old: Option<&Recent>,
) -> Option<(GroupId, Recent)> {
    let mut recent = old.cloned().unwrap_or_default();
    let is_new = status.group(group)?.height != old.map(Recent::height);
    let is_read = is_new && recent.follow(backend, status, group).await.is_ok();
    (is_read || old.is_some()).then_some((group, recent))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_late_refresh_is_reported_and_still_awaited() {
        let watch = Watch::new(crate::network::tests::consortium(3));
        let mut updates = watch.subscribe();
        let answer = updates.borrow().clone();
        // It answers only after the pages have been told.
        let refreshing = Box::pin(async move {
            drop(updates.wait_for(|it| it.failure.is_some() && it.is_current).await);
            answer
        });
        assert_eq!(
            watch.await_refresh(refreshing, Duration::ZERO, None).await.failure,
            None
        );
    }
}
