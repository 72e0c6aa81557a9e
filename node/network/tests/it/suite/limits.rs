//! Malformed, oversized, excessive or slow traffic affects only its sender.

use std::collections::BTreeSet;
use std::time::Duration;

use althing_network::{Lane, RefusalReason, SendOutcome};
use althing_types::SealerSet;
use bytes::Bytes;

use super::pki::{Authority, NodeFiles, chain};
use super::raw::{Dial, Raw, frame, hello};
use super::running::{PATIENCE, Running, config, group, settings, start, start_with, until, within};

fn parties() -> (Authority, NodeFiles, NodeFiles) {
    let root = chain("trade");
    let a = root.agency("agency-a").node("node-0");
    let b = root.agency("agency-b").node("node-1");
    (root, a, b)
}

async fn strict(a: &NodeFiles, root: &Authority) -> Running {
    let mut config = config();
    config.limits.payload_bytes = 1_000;
    config.limits.module_payload_bytes.insert(8, 100);
    config.timing.penalty = 10 * PATIENCE;
    start_with(config, settings(a, root, &[])).await
}

#[tokio::test]
async fn a_malformed_or_over_long_frame_costs_its_sender() {
    let mut over_long = frame(1, 7, &[]);
    over_long[..4].copy_from_slice(&(1_001_u32 + 11).to_be_bytes());
    let mut huge = frame(1, 7, &[]);
    huge[..4].copy_from_slice(&u32::MAX.to_be_bytes());
    let mut other_version = frame(1, 7, b"x");
    other_version[4] = 9;
    let cases = [
        over_long,
        huge,
        other_version,
        frame(1, 8, &[0; 101]),
        vec![0, 0, 0, 1, 1],
        frame(0, 99, b"no such control frame"),
        frame(0, 5, b"not groups"),
        frame(0, 1, b"a second hello"),
    ];
    for bytes in cases {
        let (root, a, b) = parties();
        let serving = strict(&a, &root).await;
        let dial = Dial::new(&b);
        let mut raw = dial.greeted(serving.local_address(), b.node_id, Lane::Consensus).await;
        raw.write(&bytes).await;
        within("the connection is closed", raw.is_closed()).await;
        serving.refuses(RefusalReason::Malformed).await;
        until("it is gone", || serving.peers().is_empty()).await;
        // It counts against the peer: for a while it is not let in again.
        let mut again = Raw(dial.tls(serving.local_address()).await.unwrap());
        again.write(&frame(0, 1, &hello(b.node_id, Lane::Bulk))).await;
        let (_, module, _) = within("answer", again.read_frame()).await.unwrap();
        assert_eq!(module, 2, "the answer is a refusal");
        until("it is counted", || serving.refused(RefusalReason::Penalty) == 1).await;
    }
}

#[tokio::test]
async fn a_first_frame_that_is_no_hello_is_refused() {
    let (root, a, b) = parties();
    let serving = strict(&a, &root).await;
    let mut raw = Raw(Dial::new(&b).tls(serving.local_address()).await.unwrap());
    raw.write(&frame(1, 7, b"")).await;
    within("the connection is closed", raw.is_closed()).await;
    serving.refuses(RefusalReason::Malformed).await;
}

#[tokio::test]
async fn our_own_over_long_frame_is_not_sent() {
    let (root, a, b) = parties();
    let node = strict(&a, &root).await;
    let peer = start(&b, &root, &[&node]).await;
    node.is_connected_to(&b.node_id).await;
    let long = Bytes::from(vec![0; 101]);
    assert_eq!(
        node.send(&b.node_id, Lane::Bulk, group(1), 8, long.clone()),
        SendOutcome::TooLong
    );
    assert_eq!(node.metric("althing_network_too_long_total"), 1);
    assert_eq!(
        node.send(&b.node_id, Lane::Bulk, group(1), 7, long),
        SendOutcome::Queued
    );
    drop(peer);
}

#[tokio::test]
async fn a_slow_reader_of_one_group_does_not_block_another() {
    let (root, a, b) = parties();
    let mut config = config();
    // Ten of the frames below.
    config.limits.inbound_bytes = 105_000;
    let node = start_with(config, settings(&a, &root, &[])).await;
    let peer = start(&b, &root, &[&node]).await;
    peer.is_connected_to(&a.node_id).await;
    let stuck = node.receives(group(1), 7);
    let lively = node.receives(group(2), 7);
    for number in 0..200_u32 {
        let payload = Bytes::from(vec![1; 10_000]);
        assert!(peer.send(&a.node_id, Lane::Bulk, group(1), 7, payload).is_queued());
        let payload = Bytes::from(number.to_be_bytes().to_vec());
        assert!(peer.send(&a.node_id, Lane::Bulk, group(2), 7, payload).is_queued());
        let inbound = lively.next().await;
        assert_eq!(inbound.payload.as_ref(), number.to_be_bytes());
    }
    assert_eq!(std::iter::from_fn(|| stuck.try_next()).count(), 10);
    assert_eq!(node.metric("althing_network_inbound_drops_total{cause=\"full\"}"), 190);
}

#[tokio::test]
async fn bandwidth_limit_refuses_only_amop() {
    let (root, a, b) = parties();
    let mut config = config();
    config.limits.outgoing_bytes_per_second = Some(1_000);
    let node = start_with(config, settings(&a, &root, &[])).await;
    let _peer = Dial::new(&b).greeted(node.local_address(), b.node_id, Lane::Bulk).await;
    until("it is connected", || node.connections() == [0, 1]).await;
    let long = Bytes::from(vec![0; 500_000]);
    let outcomes = [(); 2].map(|()| node.send_amop(&b.node_id, long.clone()));
    assert_eq!(outcomes, [SendOutcome::Queued, SendOutcome::OverBandwidth]);
    assert_eq!(node.bandwidth_debt(group(1)), Duration::ZERO);
    assert!(node.send(&b.node_id, Lane::Bulk, group(1), 7, long).is_queued());
    assert!(node.bandwidth_debt(group(1)) > Duration::ZERO);
}

#[tokio::test]
async fn stalled_peer_blocks_no_caller_and_is_disconnected() {
    let (root, a, b) = parties();
    let mut config = config();
    config.limits.queue_bytes = 1 << 20;
    config.timing.idle = Duration::from_secs(2);
    let node = start_with(config, settings(&a, &root, &[])).await;
    let dial = Dial::new(&b);
    let deaf = dial.greeted(node.local_address(), b.node_id, Lane::Bulk).await;
    until("it is connected", || node.connections() == [0, 1]).await;
    let payload = Bytes::from(vec![0; 100_000]);
    let mut full = 0;
    // The writer shares this thread, so a caller that waited for room would never return.
    for _ in 0..1_000 {
        full += usize::from(node.send(&b.node_id, Lane::Bulk, group(1), 7, payload.clone()) == SendOutcome::Full);
    }
    assert_eq!(full, 990, "the queue holds ten");
    assert_eq!(
        node.metric("althing_network_queue_drops_total{lane=\"bulk\"}"),
        full as i64
    );
    until("it is given up", || node.connections() == [0, 0]).await;
    drop(deaf);
}

#[tokio::test]
async fn a_peer_over_its_rate_is_read_more_slowly_and_loses_nothing() {
    let (root, a, b) = parties();
    let mut slow = config();
    slow.limits.frames_per_second = 1_000;
    let node = start_with(slow, settings(&a, &root, &[])).await;
    let peer = start(&b, &root, &[&node]).await;
    peer.is_connected_to(&a.node_id).await;
    let received = node.receives(group(1), 7);
    // The last thousand go over the two seconds' worth that a peer may send at once, unless the machine is slower than the rate.
    within("it is paused", async {
        while node.metric("althing_network_throttled_total") == 0 {
            for _ in 0..3_000 {
                assert!(
                    peer.send(&a.node_id, Lane::Bulk, group(1), 7, Bytes::from_static(b"x"))
                        .is_queued()
                );
            }
            for _ in 0..3_000 {
                received.next().await;
            }
        }
    })
    .await;
    assert_eq!(peer.lanes_to(&a.node_id), 2);
}

#[tokio::test]
async fn no_more_peers_than_configured_are_let_in() {
    let root = chain("trade");
    let agency = root.agency("agency-a");
    let mut small = config();
    small.limits.peers = 1;
    let hub = start_with(small, settings(&agency.node("node-0"), &root, &[])).await;
    let first = start(&agency.node("node-1"), &root, &[&hub]).await;
    first.is_connected_to(&hub.node_id()).await;
    let second = start(&agency.node("node-2"), &root, &[&hub]).await;
    hub.refuses(RefusalReason::Limit).await;
    assert_eq!((hub.peers().len(), second.peers().len()), (1, 0));
}

#[tokio::test]
async fn an_agency_with_many_nodes_takes_no_place_from_another() {
    let root = chain("trade");
    let crowd = root.agency("agency-a");
    let other = root.agency("agency-b");
    let mut small = config();
    small.limits.peers = 4;
    let hub = start_with(small, settings(&other.node("node-0"), &root, &[])).await;
    let mut many = vec![];
    for number in 1..=4 {
        let node = start(&crowd.node(&format!("node-{number}")), &root, &[&hub]).await;
        node.is_connected_to(&hub.node_id()).await;
        many.push(node);
    }
    for number in 5..=6 {
        let node = start(&other.node(&format!("node-{number}")), &root, &[&hub]).await;
        node.is_connected_to(&hub.node_id()).await;
        many.push(node);
    }
    let count = |agency: &str| hub.peers().iter().filter(|peer| peer.agency == agency).count();
    until("each has half", || (count("agency-a"), count("agency-b")) == (2, 2)).await;
}

#[tokio::test]
async fn a_member_of_a_group_finds_a_place_whoever_else_is_connected() {
    let root = chain("trade");
    let crowd = root.agency("agency-a");
    let other = root.agency("agency-b");
    let mut small = config();
    small.limits.peers = 2;
    let hub = start_with(small, settings(&crowd.node("node-0"), &root, &[])).await;
    let sealer = crowd.node("node-1");
    let free = [crowd.node("node-2"), other.node("node-3")];
    hub.set_members(group(1), &BTreeSet::from([sealer.node_id]), &SealerSet::new(vec![]));
    let mut running = vec![];
    for files in &free {
        let node = start(files, &root, &[&hub]).await;
        node.is_connected_to(&hub.node_id()).await;
        running.push(node);
    }
    // Its agency has as many peers as any other.
    let member = start(&sealer, &root, &[&hub]).await;
    until("it is connected", || hub.lanes_to(&sealer.node_id) == 2).await;
    for node in running {
        node.shutdown().await;
    }
    assert_eq!(member.lanes_to(&hub.node_id()), 2);
}

#[tokio::test]
async fn full_table_evicts_its_lowest_rank_for_a_higher_one() {
    let root = chain("trade");
    let agency = root.agency("agency-a");
    let [own, outsider, observer, followed, fellow, other_fellow] =
        [0, 1, 2, 3, 4, 5].map(|number| agency.node(&format!("node-{number}")));
    let mut small = config();
    small.limits.peers = 2;
    let hub = start_with(small, settings(&own, &root, &[])).await;
    let ids = |nodes: &[&NodeFiles]| nodes.iter().map(|node| node.node_id).collect::<BTreeSet<_>>();
    let set = |id, sealers: &[&NodeFiles], observers: &[&NodeFiles]| {
        let members = &ids(sealers) | &ids(observers);
        hub.set_members(group(id), &members, &SealerSet::new(ids(sealers).into_iter().collect()));
    };
    set(1, &[&own, &fellow, &other_fellow], &[&observer]);
    set(2, &[&followed], &[&own, &fellow]);
    let mut running = vec![];
    for (arriving, connected) in [
        (&outsider, ids(&[&outsider])),
        (&observer, ids(&[&outsider, &observer])),
        (&followed, ids(&[&observer, &followed])),
        (&fellow, ids(&[&followed, &fellow])),
        (&other_fellow, ids(&[&fellow, &other_fellow])),
    ] {
        running.push(start(arriving, &root, &[&hub]).await);
        until("the highest ranks have the places", || {
            hub.peers().len() == connected.len() && connected.iter().all(|node| hub.lanes_to(node) == 2)
        })
        .await;
    }
    // The evicted ones keep dialling.
    let is_refused = |node| hub.refusals().iter().any(|it| it.refusal.node_id == Some(node));
    until("they stay out", || {
        ids(&[&outsider, &observer, &followed]).into_iter().all(is_refused)
    })
    .await;
    assert_eq!([&fellow, &other_fellow].map(|node| hub.lanes_to(&node.node_id)), [2, 2]);
}

#[tokio::test]
async fn idle_handshakes_from_a_shared_address_keep_no_peer_out() {
    let (root, a, b) = parties();
    let mut small = config();
    small.limits.handshakes = 2;
    let node = start_with(small, settings(&a, &root, &[])).await;
    let open = || tokio::net::TcpStream::connect(node.local_address());
    // These stay open and silent, and have the peer's address, as they would behind a proxy.
    let _idle = [open().await.unwrap(), open().await.unwrap(), open().await.unwrap()];
    node.refuses(RefusalReason::Limit).await;
    let peer = start(&b, &root, &[&node]).await;
    peer.is_connected_to(&a.node_id).await;
}

#[tokio::test]
async fn outsiders_share_one_budget_when_they_are_of_one_agency() {
    let root = chain("trade");
    let agency = root.agency("agency-a");
    let mut slow = config();
    slow.limits.frames_per_second = 100;
    let hub = start_with(slow, settings(&agency.node("node-0"), &root, &[])).await;
    let mut many = vec![];
    for number in 1..=4 {
        let node = start(&agency.node(&format!("node-{number}")), &root, &[&hub]).await;
        node.is_connected_to(&hub.node_id()).await;
        many.push(node);
    }
    // Each stays within the two seconds' worth that it may send at once.
    for node in many.iter().cycle().take(4 * 150) {
        assert!(
            node.send(&hub.node_id(), Lane::Bulk, group(1), 7, Bytes::from_static(b"x"))
                .is_queued()
        );
    }
    until("they are paused", || hub.metric("althing_network_throttled_total") > 0).await;
}
