//! Routes received frames to inboxes. Each module of each group has its own inbox, so a full inbox does not affect the
//! others.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use althing_types::{GroupId, NodeId};
use arc_swap::ArcSwap;
use parking_lot::Mutex;

use crate::api::{Inbound, Lane};
use crate::frame::Frame;
use crate::inbox::{FairQueue, Inbox};

/// The result of routing a received frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Delivery {
    /// The frame has an inbox, and was queued there unless the listener rejected its sender. `dropped` is the number of
    /// frames that were evicted to make room.
    Delivered { dropped: usize },
    /// No receiver is currently registered for the frame.
    Unclaimed,
}

/// The callbacks with which the owner of an inbox filters senders and learns of new frames.
pub trait Listener: Send + Sync + 'static {
    /// Returns whether to queue a frame from this peer. It is called for every frame, on the thread that read it.
    fn accepts(&self, peer: &NodeId) -> bool;
    /// Called when a frame arrives in an empty inbox. It must not block.
    fn wake(&self);
}

/// A closure can serve as a listener: it accepts frames from every peer, and is called as `wake`.
impl<F: Fn() + Send + Sync + 'static> Listener for F {
    fn accepts(&self, _: &NodeId) -> bool {
        true
    }

    fn wake(&self) {
        self();
    }
}

#[derive(Clone)]
struct Route {
    queue: Weak<Mutex<FairQueue<NodeId, Inbound>>>,
    listener: Arc<dyn Listener>,
}

/// Maps each group and receiving component (module) to its inbox. Connections read the map without locking.
pub(crate) struct Routes {
    table: ArcSwap<HashMap<(u32, u16), Route>>,
    writing: Mutex<()>,
    max_bytes: usize,
}

impl std::fmt::Debug for Routes {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_set().entries(self.table.load().keys()).finish()
    }
}

impl Routes {
    pub(crate) fn new(max_bytes: usize) -> Self {
        Self {
            table: ArcSwap::default(),
            writing: Mutex::new(()),
            max_bytes,
        }
    }

    /// Opens the inbox for a module of a group. An earlier inbox for the same group and module receives no more frames.
    pub(crate) fn register(&self, group: GroupId, module: u16, listener: Arc<dyn Listener>) -> Inbox {
        self.open(group.get(), module, listener)
    }

    /// Opens the inbox for a raw group number and a module, replacing any earlier one. Group 0 is for frames that
    /// belong to no group.
    pub(crate) fn open(&self, group: u32, module: u16, listener: Arc<dyn Listener>) -> Inbox {
        let queue = Arc::new(Mutex::new(FairQueue::new(self.max_bytes)));
        let route = Route {
            queue: Arc::downgrade(&queue),
            listener,
        };
        let _writing = self.writing.lock();
        let mut table = self.table.load().as_ref().clone();
        table.retain(|_, route: &mut Route| route.queue.strong_count() > 0);
        table.insert((group, module), route);
        self.table.store(Arc::new(table));
        Inbox(queue)
    }

    pub(crate) fn deliver(&self, peer: NodeId, lane: Lane, frame: Frame) -> Delivery {
        let table = self.table.load();
        let route = table.get(&(frame.group, frame.module));
        let Some((route, queue)) = route.and_then(|route| Some((route, route.queue.upgrade()?))) else {
            return Delivery::Unclaimed;
        };
        if !route.listener.accepts(&peer) {
            return Delivery::Delivered { dropped: 0 };
        }
        let bytes = frame.wire_bytes();
        let inbound = Inbound {
            peer,
            lane,
            sequence: frame.sequence,
            payload: frame.payload,
        };
        let mut queue = queue.lock();
        let was_empty = queue.is_empty();
        let dropped = queue.push(peer, inbound, bytes);
        drop(queue);
        if was_empty {
            route.listener.wake();
        }
        Delivery::Delivered { dropped }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};

    use super::*;

    fn group(id: u32) -> GroupId {
        GroupId::try_from(id).unwrap()
    }

    fn deliver(routes: &Routes, group: u32) -> Delivery {
        let frame = Frame {
            group,
            module: 1,
            sequence: 1,
            payload: vec![1; 600].into(),
        };
        routes.deliver(NodeId::new([1; 64]), Lane::Bulk, frame)
    }

    #[test]
    fn full_inbox_loses_only_its_own_frames() {
        let routes = Routes::new(1_000);
        let told = Arc::new(AtomicU32::new(0));
        let counted = Arc::clone(&told);
        let slow = routes.register(
            group(1),
            1,
            Arc::new(move || {
                counted.fetch_add(1, Ordering::Relaxed);
            }),
        );
        let other = routes.register(group(2), 1, Arc::new(|| {}));
        assert_eq!(deliver(&routes, 1), Delivery::Delivered { dropped: 0 });
        assert_eq!(deliver(&routes, 2), Delivery::Delivered { dropped: 0 });
        assert_eq!(deliver(&routes, 1), Delivery::Delivered { dropped: 1 });
        assert_eq!(told.load(Ordering::Relaxed), 1);
        assert!(slow.serve(drop) && !slow.serve(drop) && !other.is_empty());
    }

    #[test]
    fn frame_is_unclaimed_when_no_inbox_exists() {
        let routes = Routes::new(1_000);
        assert_eq!(deliver(&routes, 1), Delivery::Unclaimed);
        drop(routes.register(group(1), 1, Arc::new(|| {})));
        assert_eq!(deliver(&routes, 1), Delivery::Unclaimed);
    }
}
