//! The one loop that looks at the namespace while anybody reads, whatever the number of tabs.

use std::collections::BTreeMap;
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

/// The least time from one look to the next.
const PERIOD: Duration = Duration::from_millis(500);
/// Pages are told of a change at least so often, because their charts and ages move with the clock.
const TICK: Duration = Duration::from_secs(5);
/// Pages are told of a failure when a look takes longer. It exceeds [`TICK`], so the late result is always published.
const LATE: Duration = Duration::from_secs(8);
/// The loop rests when it has had no reader for so long.
const LINGER: Duration = Duration::from_secs(10);

/// The result of the last look.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct LatestStatus {
    pub scene: Arc<NamespaceStatus>,
    pub recent: Arc<BTreeMap<GroupId, Recent>>,
    /// Set while no own node answers, or the look fails: the time of the last look that had an answer.
    pub last_heard: Option<Timestamp>,
    /// The reason why the namespace could not be read. `scene` is an earlier one then.
    pub failure: Option<String>,
    /// False while the loop rests.
    pub is_current: bool,
}

#[derive(Debug)]
pub(super) struct Watch {
    sight: watch::Sender<LatestStatus>,
    wanted: Notify,
}

impl Watch {
    pub(super) fn new(scene: NamespaceStatus) -> Self {
        let sight = LatestStatus {
            scene: Arc::new(scene),
            recent: Arc::default(),
            last_heard: None,
            failure: None,
            is_current: false,
        };
        Self {
            sight: watch::Sender::new(sight),
            wanted: Notify::new(),
        }
    }

    /// The loop runs as long as the receiver lives.
    pub(super) fn subscribe(&self) -> watch::Receiver<LatestStatus> {
        self.wanted.notify_one();
        self.sight.subscribe()
    }

    /// A current sight, or an old one if none comes within `patience`.
    pub(super) async fn sight(&self, patience: Duration) -> LatestStatus {
        let mut sights = self.subscribe();
        drop(tokio::time::timeout(patience, sights.wait_for(|sight| sight.is_current)).await);
        self.sight.borrow().clone()
    }

    /// A late look goes on, or a slow cluster would never be seen.
    async fn await_look(
        &self,
        mut looking: impl Future<Output = LatestStatus> + Unpin,
        patience: Duration,
        heard: Option<Timestamp>,
    ) -> LatestStatus {
        if let Ok(sight) = tokio::time::timeout(patience, &mut looking).await {
            return sight;
        }
        self.sight.send_modify(|sight| {
            sight.failure = Some(format!("no answer within {} s; still waiting", patience.as_secs()));
            sight.last_heard = heard;
            sight.is_current = true;
        });
        looking.await
    }

    pub(super) async fn run(&self, backend: &Backend) {
        let mut heard = None;
        loop {
            self.wanted.notified().await;
            let mut read = Instant::now();
            let mut told = Instant::now();
            while read.elapsed() < LINGER {
                let began = Instant::now();
                let old = self.sight.borrow().clone();
                let last_heard = heard;
                let looking = Box::pin(look(backend, &old, &mut heard));
                let sight = self.await_look(looking, LATE, last_heard).await;
                if sight != old || told.elapsed() >= TICK {
                    self.sight.send_replace(sight);
                    told = Instant::now();
                }
                sleep_until(began + PERIOD).await;
                if self.wanted.notified().now_or_never().is_some() || self.sight.receiver_count() > 0 {
                    read = Instant::now();
                }
            }
            self.sight.send_modify(|sight| sight.is_current = false);
        }
    }
}

async fn look(backend: &Backend, old: &LatestStatus, heard: &mut Option<Timestamp>) -> LatestStatus {
    let scene = match backend.lookout().look().await {
        Ok(scene) => scene,
        Err(error) => {
            return LatestStatus {
                failure: Some(describe_error(&error)),
                last_heard: *heard,
                is_current: true,
                ..old.clone()
            };
        }
    };
    let is_heard = scene.own_nodes().any(|node| node.silence.is_none());
    if is_heard {
        *heard = Some(Timestamp::now());
    }
    let mut following = vec![];
    for group in &scene.groups {
        following.push(follow(backend, &scene, group.id, old.recent.get(&group.id)));
    }
    let recent = join_all(following).await.into_iter().flatten().collect();
    LatestStatus {
        scene: Arc::new(scene),
        recent: Arc::new(recent),
        last_heard: heard.filter(|_| !is_heard),
        failure: None,
        is_current: true,
    }
}

/// Keeps the old blocks if no member gives new ones. The scene already says which nodes do not answer.
async fn follow(
    backend: &Backend,
    scene: &NamespaceStatus,
    group: GroupId,
    old: Option<&Recent>,
) -> Option<(GroupId, Recent)> {
    let mut recent = old.cloned().unwrap_or_default();
    let is_new = scene.group(group)?.height != old.map(Recent::height);
    let is_read = is_new && recent.follow(backend, scene, group).await.is_ok();
    (is_read || old.is_some()).then_some((group, recent))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_late_look_is_reported_and_still_awaited() {
        let watch = Watch::new(crate::network::tests::consortium(3));
        let mut sights = watch.subscribe();
        let answer = sights.borrow().clone();
        // It answers only after the pages have been told.
        let looking = Box::pin(async move {
            drop(sights.wait_for(|it| it.failure.is_some() && it.is_current).await);
            answer
        });
        assert_eq!(watch.await_look(looking, Duration::ZERO, None).await.failure, None);
    }
}
