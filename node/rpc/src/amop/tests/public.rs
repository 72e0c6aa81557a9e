use std::collections::BTreeSet;

use super::*;

fn pong() -> FromApplication {
    FromApplication::Answer {
        seq: SEQ,
        result: 0,
        body: body("t", "pong"),
    }
}

#[test]
fn request_reaches_one_random_subscriber_and_is_answered() {
    let mut nodes = Nodes::new();
    for application in [1, 100, 101, 200] {
        nodes.subscribe(application, &["t"]);
    }
    let mut chosen = BTreeSet::new();
    for _ in 0..60 {
        nodes.request(0, "t");
        let [subscriber] = nodes.reached()[..] else {
            panic!("not one subscriber")
        };
        chosen.insert(subscriber);
        nodes.send(subscriber, pong());
        assert_eq!(
            nodes.take(0),
            [ToApplication::Answer {
                seq: SEQ,
                result: 0,
                body: body("t", "pong")
            }]
        );
    }
    assert_eq!(chosen, BTreeSet::from([1, 100, 101, 200]));
}

#[test]
fn request_fails_at_once_without_a_subscriber() {
    let mut nodes = Nodes::new();
    nodes.subscribe(100, &["t", "_block_notify_1"]);
    assert_eq!(*nodes.routers[0].directory.listed(&node(1)), ["t"]);
    nodes.subscribe(100, &["_block_notify_1"]);
    for topic in ["t", "_block_notify_1"] {
        nodes.request(0, topic);
        assert_eq!(nodes.take(0), [failure(100)]);
    }
}

#[test]
fn silent_subscribers_get_five_seconds_each() {
    let mut nodes = Nodes::new();
    for application in [100, 101, 200] {
        nodes.subscribe(application, &["t"]);
    }
    nodes.request(0, "t");
    let mut asked = BTreeSet::new();
    for _ in 0..3 {
        nodes.pass(4_900);
        let [subscriber] = nodes.reached()[..] else {
            panic!("not one subscriber")
        };
        asked.insert(subscriber);
        nodes.pass(100);
    }
    assert_eq!((asked.len(), nodes.take(0)), (3, vec![failure(104)]));
}

#[test]
fn silent_node_gets_thirty_seconds() {
    let mut nodes = Nodes::new();
    nodes.subscribe(100, &["t"]);
    nodes.lines.loses = true;
    nodes.request(0, "t");
    nodes.pass(29_900);
    assert_eq!(nodes.take(0), []);
    nodes.pass(100);
    assert_eq!(nodes.take(0), [failure(100)]);
}

#[test]
fn request_moves_on_when_a_connection_ends() {
    let mut nodes = Nodes::new();
    nodes.subscribe(100, &["t"]);
    nodes.subscribe(200, &["t"]);
    nodes.request(0, "t");
    let first = nodes.reached()[0];
    nodes.disconnect(first);
    let second = 300 - first;
    assert_eq!(nodes.reached(), [second]);
    nodes.at(0, |router, now, out| {
        router.on_peer_down(node(second as usize / 100), now, out)
    });
    assert_eq!(nodes.take(0), [failure(100)]);
}

#[test]
fn multicast_reaches_each_subscriber_once() {
    let mut nodes = Nodes::new();
    for application in [1, 100, 101, 200] {
        nodes.subscribe(application, &["t"]);
    }
    nodes.subscribe(201, &["other"]);
    nodes.multicast(0, "t");
    assert_eq!(
        nodes.take(0),
        [ToApplication::Answer {
            seq: SEQ,
            result: 0,
            body: body("t", "")
        }]
    );
    assert_eq!(
        nodes.take(200),
        [ToApplication::Multicast {
            seq: SEQ,
            body: body("t", "news")
        }]
    );
    assert_eq!(nodes.reached(), [1, 100, 101]);
}

#[test]
fn refused_send_is_reported_as_103() {
    let mut nodes = Nodes::new();
    nodes.subscribe(100, &["t"]);
    nodes.lines.refuses = true;
    nodes.request(0, "t");
    nodes.multicast(0, "t");
    assert_eq!(nodes.take(0), [failure(103), failure(103)]);
}

#[test]
fn seq_is_replaced_where_it_would_be_mistaken() {
    let mut nodes = Nodes::new();
    nodes.subscribe(0, &["t"]);
    for sender in [0, 100, 200] {
        nodes.request(sender, "t");
    }
    let kept = |it: &ToApplication| matches!(it, ToApplication::Request { seq: SEQ, .. });
    assert_eq!(nodes.take(0).iter().map(kept).collect::<Vec<_>>(), [false, true, false]);
    nodes.send(0, pong());
    assert_eq!(nodes.reached(), [100]);
}

#[test]
fn topics_heal_after_losses_and_restarts() {
    let mut nodes = Nodes::new();
    let known = |nodes: &Nodes| nodes.routers[0].directory.listed(&node(1)).to_vec();
    nodes.lines.loses = true;
    nodes.subscribe(100, &["t"]);
    nodes.lines.loses = false;
    assert!(known(&nodes).is_empty());
    nodes.pass(3_100);
    assert_eq!(known(&nodes), ["t"]);

    // Only one end notices the new connection.
    nodes.at(0, |router, now, out| router.on_peer_down(node(1), now, out));
    nodes.routers[0].directory.peer_up(node(1), AgencyKeyHash([1; 32]));
    nodes.pass(200);
    assert_eq!(known(&nodes), ["t"]);

    nodes.routers[1] = Nodes::new().routers.swap_remove(1);
    nodes.pass(3_100);
    assert!(known(&nodes).is_empty());
}
