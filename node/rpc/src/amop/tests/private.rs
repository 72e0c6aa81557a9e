use super::*;
use crate::amop::commitments::commitment;
use crate::amop::wire::PeerMessage;

const N: &str = "#!$TopicNeedVerify_t";

fn challenges(random: char) -> String {
    format!("#!$VerifyChannel_{N}_{}", random.to_string().repeat(32))
}

impl Nodes {
    fn publish(&mut self, application: u64) {
        self.subscribe(application, &[&format!("#!$PushChannel_{N}")]);
    }

    /// The challenge topics and names of the subscribers that a publisher was asked about.
    fn checks(&mut self, publisher: u64) -> Vec<(String, String)> {
        let check = |message| match message {
            ToApplication::Check {
                challenge_topic,
                subscriber,
                ..
            } => Some((challenge_topic, subscriber)),
            _ => None,
        };
        self.take(publisher).into_iter().filter_map(check).collect()
    }

    fn report(&mut self, application: u64, subscriber: &str, good: bool) {
        let topic = N.to_owned();
        let subscriber = subscriber.to_owned();
        self.send(
            application,
            FromApplication::Verdict {
                topic,
                subscriber,
                good,
            },
        );
    }

    /// The receivers of a multicast and of a request, which must be the same where there is at most one.
    fn audience(&mut self, sender: u64) -> Vec<u64> {
        self.reached();
        self.multicast(sender, N);
        self.take(sender);
        let audience = self.reached();
        self.request(sender, N);
        self.take(sender);
        assert_eq!(self.reached(), audience);
        audience
    }
}

/// Application 0 publishes, and has accepted 100.
fn accepted() -> Nodes {
    let mut nodes = Nodes::new();
    nodes.publish(0);
    nodes.subscribe(100, &[N, &challenges('a')]);
    let (_, name) = nodes.checks(0).remove(0);
    assert!(nodes.audience(0).is_empty());
    nodes.report(0, &name, true);
    assert_eq!(nodes.audience(0), [100]);
    nodes
}

#[test]
fn verdict_covers_neither_neighbours_nor_other_senders() {
    let mut nodes = accepted();
    nodes.subscribe(101, &[N, &challenges('b')]);
    nodes.subscribe(102, &[N]);
    let checks = nodes.checks(0);
    assert_eq!(checks.len(), 1);
    nodes.report(0, &checks[0].1, false);
    nodes.publish(1);
    assert_eq!(
        [0, 1, 2].map(|sender| nodes.audience(sender)),
        [vec![100], vec![], vec![]]
    );
}

#[test]
fn only_the_asked_connection_reports_and_only_once() {
    let mut nodes = Nodes::new();
    nodes.publish(0);
    nodes.publish(1);
    nodes.subscribe(2, &[N, &challenges('a')]);
    let (_, name) = nodes.checks(0).remove(0);
    for other in [1, 2] {
        nodes.report(other, &name, true);
    }
    nodes.report(0, &name, false);
    nodes.report(0, &name, true);
    assert_eq!([0, 1].map(|sender| nodes.audience(sender)), [vec![], vec![2]]);
}

#[test]
fn challenge_reaches_only_the_checked_connection() {
    let mut nodes = accepted();
    // The same random topic as the accepted subscriber's.
    nodes.subscribe(101, &[N, &challenges('a')]);
    let (topic, _) = nodes.checks(0).remove(0);
    // An SDK sends the challenge through any of its nodes.
    for sender in [0, 102, 200] {
        nodes.request(sender, &topic);
        nodes.pass(2_500);
        let got = nodes.take(101);
        let [ToApplication::Request { seq, body: got }] = &got[..] else {
            panic!("{got:?}")
        };
        assert_eq!(*got, body(&challenges('a'), "ping"));
        assert_ne!(*seq, SEQ);
    }
    nodes.reached();
    nodes.request(0, &challenges('a'));
    nodes.send(
        0,
        FromApplication::Request {
            seq: SEQ,
            body: body(&topic, "\u{2}a transaction with an address"),
        },
    );
    assert_eq!(nodes.take(0), [failure(100), failure(100)]);
    assert!(nodes.reached().is_empty());
}

#[test]
fn verdict_outlives_a_new_random_topic_but_no_reconnect() {
    let mut nodes = accepted();
    nodes.subscribe(100, &[N, &challenges('b'), "more"]);
    assert_eq!(nodes.audience(0), [100]);
    // Before the publisher's node learns of it.
    nodes.disconnect(100);
    nodes.send(100, FromApplication::Topics(vec![N.to_owned(), challenges('b')]));
    assert!(nodes.audience(0).is_empty());
    nodes.pass(200);
    assert_eq!(nodes.checks(0).len(), 1);

    let mut nodes = accepted();
    nodes.disconnect(0);
    nodes.publish(0);
    assert!(nodes.audience(0).is_empty());
}

#[test]
fn verdict_is_renewed_or_runs_out() {
    let mut nodes = accepted();
    nodes.pass(59_000);
    assert!(nodes.checks(0).is_empty());
    nodes.pass(1_000);
    let (_, name) = nodes.checks(0).remove(0);
    nodes.report(0, &name, true);
    nodes.pass(89_000);
    assert_eq!(nodes.audience(0), [100]);
    nodes.pass(1_000);
    assert!(nodes.audience(0).is_empty());
}

#[test]
fn silent_subscribers_delay_only_the_checks_of_their_node() {
    let mut nodes = Nodes::new();
    for application in (100..112).chain([200]) {
        nodes.subscribe(application, &[N, &challenges('a')]);
    }
    nodes.publish(0);
    assert_eq!(nodes.checks(0).len(), 8 + 1);
    nodes.pass(6_000);
    assert_eq!(nodes.checks(0).len(), 4);
    nodes.pass(4_000);
    assert_eq!(nodes.checks(0).len(), 4 + 1, "the second round");
}

/// The address of the application's subscription, which any publisher learns.
fn address(nodes: &mut Nodes, application: u64) -> String {
    nodes.subscribe(application, &[N, &challenges('a')]);
    nodes.checks(0).remove(0).0
}

#[test]
fn challenge_that_is_passed_on_is_signed_too_late() {
    for (holder, intruder) in [(100, 200), (100, 101), (1, 200), (100, 2), (1, 2)] {
        let mut nodes = Nodes::new();
        nodes.publish(0);
        let [of_holder, of_intruder] = [holder, intruder].map(|it| address(&mut nodes, it));
        nodes.request(0, &of_intruder);
        nodes.pass(2_500);
        let accomplice = intruder + 10;
        nodes.request(accomplice, &of_holder);
        nodes.pass(2_400);
        assert!(nodes.take(holder).is_empty());
        nodes.pass(100);
        nodes.answer_last(holder, "signature".into());
        assert_eq!(nodes.results(accomplice), [0]);
        nodes.answer_last(intruder, "signature".into());
        assert!(matches!(nodes.results(0)[..], [100 | 104]));
    }
}

#[test]
fn hostile_node_cannot_get_a_signature_in_time() {
    let mut nodes = Nodes::new();
    nodes.publish(0);
    let [of_holder, of_intruder] = [100, 200].map(|it| address(&mut nodes, it));
    let from_hostile = |nodes: &mut Nodes, message: PeerMessage| {
        nodes.at(1, |router, now, out| {
            router.on_peer(node(2), message.encode(), now, out)
        });
    };
    let [seen, wanted] = [&of_intruder, &of_holder].map(|topic| Body::new(topic, b"ping"));
    nodes.request(0, &of_intruder);
    // It passes on the commitment that it got, and makes its own as soon as it has the text.
    from_hostile(&mut nodes, PeerMessage::Commit(commitment(&seen)));
    nodes.pass(2_500);
    from_hostile(&mut nodes, PeerMessage::Commit(commitment(&wanted)));
    let delivered = [0, 1_999, 1].map(|milliseconds| {
        // No tick comes to end the attempt.
        nodes.now += Duration::from_millis(milliseconds);
        let id = 1;
        let subscriber = 0;
        let seq = SEQ;
        let body = wanted.clone();
        from_hostile(
            &mut nodes,
            PeerMessage::Request {
                id,
                subscriber,
                seq,
                body,
            },
        );
        nodes.take(100).len()
    });
    assert_eq!(delivered, [0, 0, 1]);
    // Its own clock is as slow as it likes.
    let Some(ToApplication::Request { seq, .. }) = nodes.take(200).pop() else {
        panic!("no challenge")
    };
    nodes.at(2, |router, _, out| {
        let result = 0;
        let body = "signature".into();
        router.on_application(
            connection(200),
            FromApplication::Answer { seq, result, body },
            Duration::ZERO,
            out,
        );
    });
    nodes.pass(100);
    assert_eq!(nodes.results(0), [100]);
}
