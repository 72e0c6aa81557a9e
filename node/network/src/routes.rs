//! Where received frames go: one inbox per module of a group. One that is full loses its own frames and nobody else's.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use althing_types::{GroupId, NodeId};
use arc_swap::ArcSwap;
use parking_lot::Mutex;

use crate::api::{Inbound, Lane};
use crate::frame::Frame;
use crate::inbox::{Inbox, Lines};

/// The result of routing a received frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Delivery {
    /// It waits; so many others were dropped for it.
    Delivered { dropped: usize },
    /// No receiver is currently registered for the frame.
    Unclaimed,
}

/// A receiver of frames for one module of a group.
pub trait Listener: Send + Sync + 'static {
    /// Whether frames of this peer are taken. It is asked for each, by the thread that read it.
    fn hears(&self, peer: &NodeId) -> bool;
    /// A frame waits where none did. It must not wait for anything.
    fn wake(&self);
}

/// Hears everybody.
impl<F: Fn() + Send + Sync + 'static> Listener for F {
    fn hears(&self, _: &NodeId) -> bool {
        true
    }

    fn wake(&self) {
        self();
    }
}

#[derive(Clone)]
struct Route {
    lines: Weak<Mutex<Lines<NodeId, Inbound>>>,
    listener: Arc<dyn Listener>,
}

/// The table of inboxes, read without a lock by every reader.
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

    /// Opens the inbox of a module of a group; an earlier one of the same name gets nothing more.
    pub(crate) fn register(&self, group: GroupId, module: u16, listener: Arc<dyn Listener>) -> Inbox {
        let lines = Arc::new(Mutex::new(Lines::new(self.max_bytes)));
        let route = Route {
            lines: Arc::downgrade(&lines),
            listener,
        };
        let _writing = self.writing.lock();
        let mut table = self.table.load().as_ref().clone();
        table.retain(|_, route: &mut Route| route.lines.strong_count() > 0);
        table.insert((group.get(), module), route);
        self.table.store(Arc::new(table));
        Inbox(lines)
    }

    pub(crate) fn deliver(&self, peer: NodeId, lane: Lane, frame: Frame) -> Delivery {
        let table = self.table.load();
        let route = table.get(&(frame.group, frame.module));
        let Some((route, lines)) = route.and_then(|route| Some((route, route.lines.upgrade()?))) else {
            return Delivery::Unclaimed;
        };
        if !route.listener.hears(&peer) {
            return Delivery::Delivered { dropped: 0 };
        }
        let bytes = frame.wire_bytes();
        let inbound = Inbound {
            peer,
            lane,
            sequence: frame.sequence,
            payload: frame.payload,
        };
        let mut lines = lines.lock();
        let was_empty = lines.is_empty();
        let dropped = lines.push(peer, inbound, bytes);
        drop(lines);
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
    fn a_full_inbox_loses_its_own_frames_and_nobody_elses() {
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
    fn a_frame_nobody_reads_is_unclaimed() {
        let routes = Routes::new(1_000);
        assert_eq!(deliver(&routes, 1), Delivery::Unclaimed);
        drop(routes.register(group(1), 1, Arc::new(|| {})));
        assert_eq!(deliver(&routes, 1), Delivery::Unclaimed);
    }
}
