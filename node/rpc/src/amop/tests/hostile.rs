use super::*;
use crate::amop::wire::{PeerMessage, TOPICS_MAX};

fn names(count: usize) -> Vec<String> {
    (0..count).map(|number| number.to_string()).collect()
}

fn list(count: usize) -> Bytes {
    let topics = names(count).into_iter().map(|name| (name, 0)).collect();
    PeerMessage::Topics { version: 1, topics }.encode()
}

#[test]
fn waiting_requests_are_bounded_and_given_back() {
    let mut nodes = Nodes::new();
    nodes.subscribe(100, &["t"]);
    (0..513).for_each(|_| nodes.request(0, "t"));
    assert_eq!(nodes.take(0), [failure(103)]);
    nodes.request(1, "t");
    assert_eq!((nodes.take(1), nodes.take(100).len()), (vec![], 513));
    for application in [0, 100] {
        nodes.disconnect(application);
    }
    nodes.pass(2_000);
    assert!(
        nodes
            .routers
            .iter()
            .all(|router| router.requests.len() == 0 && router.quotas.is_empty())
    );
}

#[test]
fn flood_of_multicasts_is_refused_for_its_sender_alone() {
    let mut nodes = Nodes::new();
    nodes.subscribe(100, &["t"]);
    (0..3_000).for_each(|_| nodes.multicast(0, "t"));
    assert_eq!(nodes.take(0).last(), Some(&failure(103)));
    assert_eq!(nodes.take(100).len(), 2_001);
    nodes.multicast(1, "t");
    assert_eq!(nodes.take(100).len(), 1);
}

#[test]
fn oversized_and_malformed_bodies_are_answered() {
    let mut nodes = Nodes::new();
    nodes.subscribe(100, &["t"]);
    let long = body("t", &"x".repeat(4 << 20));
    for (body, result) in [
        (long, 103),
        (Bytes::new(), 100),
        (vec![0].into(), 100),
        (vec![9, b't'].into(), 100),
    ] {
        nodes.send(0, FromApplication::Request { seq: SEQ, body });
        assert_eq!(nodes.take(0), [failure(result)]);
    }
}

#[test]
fn connection_with_too_many_topics_keeps_those_it_had() {
    let mut nodes = Nodes::new();
    // The second list gives up one topic and adds two.
    for (list, held) in [
        (&names(1_024)[..], 1_024),
        (&names(1_026)[1..], 1_023),
        (&names(1_024)[..], 1_024),
    ] {
        nodes.send(0, FromApplication::Topics(list.to_vec()));
        assert_eq!(nodes.routers[0].directory.subscription_count(), held);
    }
    assert_eq!(nodes.lines.events, [Event::TopicsRefused]);
}

#[test]
fn listed_topics_are_bounded_as_json() {
    let mut nodes = Nodes::new();
    let long = names(100).into_iter().map(|name| name + &"\u{1}".repeat(250));
    nodes.send(0, FromApplication::Topics(long.collect()));
    nodes.pass(200);
    let json = serde_json::to_string(&nodes.routers[1].directory.listed(&node(0))[..]).unwrap();
    assert!((60 << 10..=64 << 10).contains(&json.len()), "{}", json.len());
}

#[test]
fn long_answers_are_charged_to_the_answering_connection() {
    let mut nodes = Nodes::new();
    nodes.subscribe(100, &["t"]);
    let results = [3 << 20, 3 << 20, 3 << 20, 3 << 20, 100].map(|bytes| {
        nodes.request(0, "t");
        nodes.answer_last(100, vec![0; bytes].into());
        nodes.results(0)
    });
    assert_eq!(results.concat(), [0, 0, 0, 103, 0]);
}

#[test]
fn commitments_of_a_peer_are_bounded_and_given_back() {
    let mut nodes = Nodes::new();
    for number in 0..=4_096_u16 {
        let commit = PeerMessage::Commit(alloy_primitives::keccak256(number.to_be_bytes()).0);
        nodes.at(0, |router, now, out| router.on_peer(node(1), commit.encode(), now, out));
    }
    assert_eq!(nodes.lines.events, [Event::Refused]);
    nodes.pass(5_000);
    assert!(nodes.routers[0].quotas.is_empty());
}

#[test]
fn nodes_of_an_agency_share_a_quota_of_topics() {
    let mut router = Router::new(node(0), [0; 32]);
    let mut lines = Lines::default();
    let taken = [(1, 1), (2, 1), (3, 1), (4, 2)].map(|(peer, agency)| {
        router.directory.peer_up(node(peer), AgencyKeyHash([agency; 32]));
        router.on_peer(node(peer), list(TOPICS_MAX), Duration::ZERO, &mut lines);
        !router.directory.listed(&node(peer)).is_empty()
    });
    assert_eq!(taken, [true, true, false, true]);
}

#[test]
fn answers_count_only_from_the_party_that_was_asked() {
    let mut nodes = Nodes::new();
    nodes.subscribe(100, &["t"]);
    let request = FromApplication::Request {
        seq: SEQ,
        body: body("t", ""),
    };
    nodes.routers[0].on_application(connection(0), request, nodes.now, &mut nodes.lines);
    let sent = PeerMessage::decode(nodes.lines.frames[0].2.clone());
    let Some(PeerMessage::Request { id, .. }) = sent else {
        panic!("{sent:?}")
    };
    let forged = PeerMessage::Answer {
        id,
        result: 0,
        body: Bytes::new(),
    }
    .encode();
    nodes.at(0, |router, now, out| router.on_peer(node(2), forged, now, out));
    nodes.send(
        101,
        FromApplication::Answer {
            seq: SEQ,
            result: 0,
            body: Bytes::new(),
        },
    );
    assert_eq!(nodes.reached(), [100]);
}

#[test]
fn node_does_not_relay_for_a_peer() {
    let mut nodes = Nodes::new();
    nodes.subscribe(100, &["t"]);
    let body = Body::new("t", &[]);
    let request = PeerMessage::Request {
        id: 1,
        subscriber: 0,
        seq: SEQ,
        body: body.clone(),
    };
    for message in [
        request,
        PeerMessage::Multicast {
            seq: SEQ,
            subscribers: vec![],
            body,
        },
    ] {
        nodes.at(0, |router, now, out| {
            router.on_peer(node(2), message.encode(), now, out)
        });
    }
    assert!(nodes.reached().is_empty());
}

#[test]
fn decoder_refuses_what_no_honest_node_sends() {
    let multicast = |subscribers| {
        PeerMessage::Multicast {
            seq: SEQ,
            subscribers,
            body: Body::new("t", &[]),
        }
        .encode()
    };
    let topics = |name: &str, number| {
        PeerMessage::Topics {
            version: 1,
            topics: vec![(name.to_owned(), number)],
        }
        .encode()
    };
    let whole = multicast(vec![1, 2]);
    assert!(PeerMessage::decode(whole.clone()).is_some());
    let cut = (0..whole.len()).map(|end| whole.slice(..end));
    let wrong = [
        multicast(vec![1, 1]),
        multicast((1..=257).collect()),
        topics("t", 1),
        topics("#!$TopicNeedVerify_t", 0),
        topics("#!$PushChannel_t", 0),
        list(TOPICS_MAX + 1),
        vec![5].into(),
        vec![6].into(),
    ];
    for bytes in cut.chain(wrong) {
        assert_eq!(PeerMessage::decode(bytes), None);
    }
}
