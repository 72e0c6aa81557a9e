//! Connects the AMOP broker, which routes messages between applications, to the peer network and a timer.

use std::sync::Arc;

use althing_network::{Inbox, NetworkEvent, NetworkHandle, SendOutcome};
use althing_rpc::amop::{Amop, Sent, TICK};
use althing_types::NodeId;
use prometheus_client::registry::Registry;
use tokio::sync::Notify;
use tokio::sync::broadcast::error::RecvError;
use tokio::time::MissedTickBehavior;
use tokio_util::sync::CancellationToken;

/// Creates the AMOP broker, and the task that passes network events and ticks to it. Spawn that task on the clients'
/// runtime, because peers control how much work it does.
pub(crate) fn connect(
    network: &NetworkHandle,
    registry: &mut Registry,
    stop: CancellationToken,
) -> (Arc<Amop>, impl Future<Output = ()> + Send + use<>) {
    let sender = network.clone();
    let send = move |peer: &NodeId, payload| match sender.send_amop(peer, payload) {
        SendOutcome::NotConnected => Sent::Gone,
        outcome if outcome.is_queued() => Sent::Queued,
        _ => Sent::Refused,
    };
    let amop = Arc::new(Amop::new(network.node_id(), send, registry));
    (Arc::clone(&amop), feed(amop, network.clone(), stop))
}

async fn feed(amop: Arc<Amop>, network: NetworkHandle, stop: CancellationToken) {
    let arrived = Arc::new(Notify::new());
    let waker = Arc::clone(&arrived);
    let inbox = network.register_amop(move || waker.notify_one());
    let mut events = network.events();
    let mut ticks = tokio::time::interval(TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let up = |peer: NodeId| {
        if let Some(identity) = network.identity_of(&peer) {
            amop.peer_up(peer, identity.agency_key);
        }
    };
    let all_up = || network.peers().iter().for_each(|peer| up(peer.node_id));
    all_up();
    loop {
        tokio::select! {
            () = stop.cancelled() => return,
            _ = ticks.tick() => amop.tick(),
            () = arrived.notified() => serve_one(&amop, &inbox, &arrived).await,
            event = events.recv() => match event {
                Ok(NetworkEvent::PeerUp { node_id, .. }) => up(node_id),
                Ok(NetworkEvent::PeerDown { node_id }) => amop.peer_down(node_id),
                Ok(NetworkEvent::GroupsChanged { .. }) => {}
                Err(RecvError::Lagged(_)) => {
                    amop.peers().into_iter().for_each(|peer| amop.peer_down(peer));
                    all_up();
                }
                Err(RecvError::Closed) => return,
            },
        }
    }
}

/// Passes one peer message to the AMOP broker and then yields, so that a flood cannot delay timers or clients on this
/// thread.
async fn serve_one(amop: &Amop, inbox: &Inbox, arrived: &Notify) {
    if inbox.serve(|frame| amop.receive(frame.peer, frame.payload)) {
        arrived.notify_one();
        tokio::task::yield_now().await;
    }
}
