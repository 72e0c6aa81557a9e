//! Which peers are told of a node's groups.

use std::collections::BTreeSet;

use althing_network::{Lane, ServedGroup};
use althing_types::{NodeId, SealerSet};

use super::pki::chain;
use super::raw::{Dial, Raw, frame};
use super::running::{Running, group, served, settings, start, until, within};

const PING: u16 = 3;
const PONG: u16 = 4;
const GROUPS: u16 = 5;

fn set_members(node: &Running, id: u32, members: &[NodeId]) {
    let members: BTreeSet<_> = members.iter().copied().collect();
    node.set_members(group(id), &members, &SealerSet::new(vec![]));
}

fn encoded(groups: &[ServedGroup]) -> Vec<u8> {
    let mut bytes = (groups.len() as u16).to_be_bytes().to_vec();
    for served in groups {
        bytes.extend(served.group.get().to_be_bytes());
        bytes.extend(served.genesis_hash);
    }
    bytes
}

/// Returns the announcements that the node has sent since the last call. The answer to a ping marks their end.
async fn announcements(raw: &mut Raw) -> Vec<Vec<u8>> {
    raw.write(&frame(0, PING, &[])).await;
    let mut payloads = vec![];
    loop {
        match within("frame", raw.read_frame()).await.unwrap() {
            (0, PONG, _) => return payloads,
            (0, PING, _) => {}
            (0, GROUPS, payload) => payloads.push(payload),
            other => panic!("{other:?}"),
        }
    }
}

/// A node that serves groups 1 and 2, and a peer of another agency that is a member of neither.
async fn node_and_outsider() -> (Running, Raw, NodeId) {
    let root = chain("trade");
    let node = start(&root.agency("agency-a").node("node-0"), &root, &[]).await;
    node.set_groups(vec![served(1, 1), served(2, 2)]);
    let files = root.agency("agency-b").node("node-1");
    let dial = Dial::new(&files);
    let raw = dial.greeted(node.local_address(), files.node_id, Lane::Consensus).await;
    (node, raw, files.node_id)
}

#[tokio::test]
async fn outsider_is_sent_nothing_when_groups_change_or_it_guesses_wrongly() {
    let (node, mut raw, outsider) = node_and_outsider().await;
    set_members(&node, 1, &[NodeId::new([1; 64])]);
    node.set_groups(vec![served(1, 1), served(3, 3)]);
    raw.write(&frame(0, GROUPS, &encoded(&[served(1, 9), served(2, 1)])))
        .await;
    assert!(announcements(&mut raw).await.is_empty());
    assert!(!node.is_announced_to(group(1), &outsider));
    assert_eq!(node.metric("althing_network_genesis_differs_total"), 1);
}

#[tokio::test]
async fn peer_is_told_of_a_group_from_its_admission_until_the_group_stops() {
    let (node, mut raw, peer) = node_and_outsider().await;
    set_members(&node, 2, &[peer]);
    assert_eq!(announcements(&mut raw).await, [encoded(&[served(2, 2)])]);
    set_members(&node, 2, &[NodeId::new([1; 64])]);
    assert!(announcements(&mut raw).await.is_empty());
    assert!(node.is_announced_to(group(2), &peer) && !node.is_announced_to(group(1), &peer));
    node.set_groups(vec![served(1, 1)]);
    node.set_groups(vec![served(1, 1), served(2, 2)]);
    assert_eq!(announcements(&mut raw).await, [encoded(&[])]);
}

#[tokio::test]
async fn peer_is_told_of_a_group_whose_genesis_hash_it_knows() {
    let (_node, mut raw, _) = node_and_outsider().await;
    raw.write(&frame(0, GROUPS, &encoded(&[served(2, 2)]))).await;
    raw.write(&frame(0, GROUPS, &encoded(&[]))).await;
    assert_eq!(announcements(&mut raw).await, [encoded(&[served(2, 2)])]);
}

#[tokio::test]
async fn public_group_is_announced_to_every_peer() {
    let (node, mut raw, _) = node_and_outsider().await;
    node.set_public(group(1), true);
    node.set_public(group(3), true);
    node.set_public(group(3), false);
    node.set_groups(vec![served(1, 1), served(2, 2), served(3, 3)]);
    assert_eq!(announcements(&mut raw).await, [encoded(&[served(1, 1)])]);
}

#[tokio::test]
async fn two_nodes_find_each_other_when_only_one_lists_the_other() {
    let root = chain("trade");
    let member = start(&root.agency("agency-a").node("node-0"), &root, &[]).await;
    let files = root.agency("agency-b").node("node-1");
    member.set_groups(vec![served(1, 1)]);
    set_members(&member, 1, &[files.node_id]);
    // The second start finds a node that has already announced the group to this nodeID.
    for _ in 0..2 {
        let joiner = start(&files, &root, &[&member]).await;
        joiner.set_groups(vec![served(1, 1)]);
        until("each lists the other", || {
            member.peers_of(group(1)) == [files.node_id] && joiner.peers_of(group(1)) == [member.node_id()]
        })
        .await;
        joiner.shutdown().await;
        until("it is gone", || member.peers().is_empty()).await;
    }
}

#[tokio::test]
async fn would_be_members_both_notice_that_their_genesis_differs() {
    let root = chain("trade");
    let first = start(&root.agency("agency-a").node("node-0"), &root, &[]).await;
    let files = root.agency("agency-b").node("node-1");
    let second = start(&files, &root, &[]).await;
    let founders = [first.node_id(), second.node_id()];
    for (node, genesis) in [(&first, 1), (&second, 2)] {
        node.set_groups(vec![served(1, genesis)]);
        set_members(node, 1, &founders);
    }
    second.reload(settings(&files, &root, &[&first])).unwrap();
    for node in [&first, &second] {
        until("it is counted", || {
            node.metric("althing_network_genesis_differs_total") > 0
        })
        .await;
        assert_eq!(node.peers_of(group(1)), []);
    }
}
