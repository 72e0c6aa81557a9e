//! Broadcasts a group's events to the RPC server, which uses them for filters, subscriptions and waits for receipts.

use althing_rpc::backend::GroupEvent;
use parking_lot::Mutex;
use tokio::sync::broadcast;

/// The number of events by which a subscriber may lag before it loses the oldest.
const LAG_MAX: usize = 4_096;

/// The broadcast channel for a group's events. It is created for the first subscriber, because it allocates its whole
/// capacity at once.
#[derive(Debug, Default)]
pub(super) struct Subscribers(Mutex<Option<broadcast::Sender<GroupEvent>>>);

impl Subscribers {
    pub(super) fn subscribe(&self) -> broadcast::Receiver<GroupEvent> {
        let mut channel = self.0.lock();
        channel
            .get_or_insert_with(|| broadcast::Sender::new(LAG_MAX))
            .subscribe()
    }

    pub(super) fn notify(&self, events: impl IntoIterator<Item = GroupEvent>) {
        let channel = self.0.lock().clone();
        if let Some(sender) = channel.filter(|sender| sender.receiver_count() > 0) {
            for event in events {
                // Fails only if the last subscriber has just left.
                let _ = sender.send(event);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use althing_types::B256;

    use super::*;

    #[test]
    fn channel_is_made_for_the_first_subscriber_and_shared() {
        let subscribers = Subscribers::default();
        subscribers.notify([GroupEvent::Pending(B256::ZERO)]);
        assert!(subscribers.0.lock().is_none());
        let receivers = [subscribers.subscribe(), subscribers.subscribe()];
        subscribers.notify([GroupEvent::Stopped]);
        for mut receiver in receivers {
            assert_eq!(receiver.try_recv(), Ok(GroupEvent::Stopped));
        }
    }
}
