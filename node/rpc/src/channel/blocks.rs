//! Notifies FISCO SDK clients of new blocks. They derive the expiry height (`blockLimit`) of their transactions from
//! these notifications.

use std::collections::BTreeMap;
use std::sync::Arc;

use althing_types::GroupId;
use futures::stream::{FuturesUnordered, StreamExt};
use tokio::sync::watch;

use super::commits::{Commits, RETRY};
use super::frame::{Frame, NO_SEQ, kind, with_topic};
use super::link::Link;
use super::topics::Topics;
use crate::amop::BLOCKS;

/// The maximum number of block notifications sent at once. A client that is further behind gets only the newest.
const HEIGHTS_MAX: u64 = 256;

/// The block subscriptions of one connection.
pub(super) struct Blocks {
    link: Arc<Link>,
    /// Passes the subscribed groups to the notification task, each with its height when the client last sent its
    /// topics. `None` until the first subscription starts that task.
    wanted: Option<watch::Sender<Wanted>>,
}

type Wanted = BTreeMap<GroupId, Option<u64>>;

impl Blocks {
    pub(super) fn new(link: &Arc<Link>) -> Self {
        let link = Arc::clone(link);
        Self { link, wanted: None }
    }

    /// Replaces the connection's block subscriptions with the groups that `topics` names. A subscription that remains
    /// misses no block.
    pub(super) fn follow(&mut self, topics: &Topics) {
        let id = |topic: &String| GroupId::try_from(topic.strip_prefix(BLOCKS)?.parse::<u32>().ok()?).ok();
        let height = |id| (id, self.link.session.group_of(id).ok().map(|group| group.head().height));
        let wanted: Wanted = topics.iter().filter_map(id).map(height).collect();
        if let Some(sender) = &self.wanted {
            sender.send_replace(wanted);
        } else if !wanted.is_empty() {
            let (sender, receiver) = watch::channel(wanted);
            self.link.spawn(run(Arc::clone(&self.link), receiver));
            self.wanted = Some(sender);
        }
    }
}

async fn run(link: Arc<Link>, mut wanted: watch::Receiver<Wanted>) {
    let mut subscriptions = BTreeMap::new();
    loop {
        link.session.flow.unread.wait_for_capacity().await;
        let is_missing = {
            let wanted = wanted.borrow_and_update();
            subscriptions.retain(|id, _| wanted.contains_key(id));
            // Only the node's groups cost a timer or a signal, however many the client names.
            for id in link.session.context.node.groups() {
                let Some(&announced) = wanted.get(&id) else { continue };
                let commits = Commits::of(id);
                let subscription = subscriptions.entry(id).or_insert(Subscription { commits, announced });
                subscription.announce(&link);
            }
            subscriptions.len() < wanted.len()
        };
        let mut commits: FuturesUnordered<_> = subscriptions.values_mut().map(|it| it.commits.changed()).collect();
        tokio::select! {
            Some(()) = commits.next() => {}
            () = tokio::time::sleep(RETRY), if is_missing => {}
            changed = wanted.changed() => if changed.is_err() {
                return;
            },
        }
    }
}

struct Subscription {
    commits: Commits,
    /// The last height that was announced to the client, or the height at which it subscribed.
    announced: Option<u64>,
}

impl Subscription {
    fn announce(&mut self, link: &Link) {
        let Some(group) = self.commits.group(&link.session) else {
            return;
        };
        let id = self.commits.id;
        let head = group.head().height;
        let first = self.announced.replace(head).map_or(head, |last| last + 1);
        for height in first.max((head + 1).saturating_sub(HEIGHTS_MAX))..=head {
            let content = link.dialect().block(id, height);
            let body = with_topic(&format!("{BLOCKS}{}", id.get()), content.as_bytes());
            link.push(Frame::new(kind::BLOCK, NO_SEQ, body));
        }
    }
}
