use std::cell::Cell;
use std::sync::Arc;

use alloy_primitives::B512;
use althing_crypto::{NodeKey, StandardSuite, Suite};
use althing_types::{AgencyKeyHash, B256, NodeId};

use super::peer::{BURST_MS, COST_MIN_MS, REPEAT_MS};
use super::relay::{CHECKS_MAX, SENDS_MAX};
use super::*;

/// A certificate is its agency's number, and the chain has certified those below 200.
struct Chain;

fn key(agency: u8) -> Arc<dyn NodeKey> {
    StandardSuite.node_key_of(&[agency + 1; 32]).unwrap()
}

impl Certifier for Chain {
    type Error = &'static str;

    fn suite(&self) -> &dyn Suite {
        &StandardSuite
    }

    fn agency_key(&self, certificate: &str) -> Result<(NodeId, AgencyKeyHash), Self::Error> {
        let agency = certificate.parse().ok().filter(|agency| *agency < 200);
        let agency = agency.ok_or("another chain")?;
        Ok((NodeId::new(key(agency).public_key()), AgencyKeyHash([agency; 32])))
    }
}

fn signed_by(signer: u8, agency: u8, sequence: u64, body: &str) -> Bundle {
    let bundle = Bundle {
        certificate: agency.to_string(),
        sequence,
        group: PUBLIC,
        audience: vec![],
        body: body.to_owned(),
        signature: B512::ZERO,
    };
    sign(signer, bundle)
}

fn sign(signer: u8, mut bundle: Bundle) -> Bundle {
    bundle.signature = B512::new(key(signer).sign(&StandardSuite.hash_fn()(&bundle.signed())));
    bundle
}

fn bundle(agency: u8, sequence: u64) -> Bundle {
    signed_by(agency, agency, sequence, "facts")
}

fn group_bundle(agency: u8, group: u32, sequence: u64, audience: &[u8]) -> Bundle {
    let unsigned = Bundle {
        group,
        audience: audience.iter().copied().map(B256::repeat_byte).collect(),
        ..bundle(agency, sequence)
    };
    sign(agency, unsigned)
}

/// A group bundle of agency 1 for agency 0, with exactly this size.
fn sized(group: u32, sequence: u64, bytes: usize) -> Bundle {
    let mut bundle = group_bundle(1, group, sequence, &[0]);
    bundle.body += &"x".repeat(bytes - bundle.bytes());
    sign(1, bundle)
}

/// The numbers of the groups whose bundles a node holds, in ascending order.
fn groups(relay: &Relay) -> Vec<u32> {
    let mut all: Vec<_> = relay.held().iter().map(|(_, it)| it.group).collect();
    all.sort_unstable();
    all
}

fn is_bundle(message: &Message) -> bool {
    matches!(message, Message::Bundle(_))
}

/// A node, and an agency of its own.
fn peer(number: usize) -> (NodeId, AgencyKeyHash) {
    (NodeId::new([number as u8; 64]), AgencyKeyHash([number as u8; 32]))
}

fn numbers(relay: &Relay) -> Vec<(u8, u64)> {
    let held = relay.held().into_iter();
    let mut all: Vec<_> = held
        .map(|(_, it)| (it.certificate.parse().unwrap(), it.sequence))
        .collect();
    all.sort_unstable();
    all
}

/// Nodes of which each is connected to the next only.
struct Line {
    nodes: Vec<Relay>,
    now_ms: u64,
}

impl Line {
    fn new(length: usize) -> Self {
        let mut nodes: Vec<_> = (0..length).map(|_| Relay::default()).collect();
        for at in 1..length {
            nodes[at].peer_up(peer(at - 1).0, peer(at - 1).1);
            nodes[at - 1].peer_up(peer(at).0, peer(at).1);
        }
        Self { nodes, now_ms: 0 }
    }

    /// Returns the number of messages.
    fn run(&mut self, ms: u64, is_lost: impl Fn(&Message) -> bool) -> usize {
        let mut count = 0;
        for _ in 0..ms / TICK_MS {
            self.now_ms += TICK_MS;
            for from in 0..self.nodes.len() {
                for (to, bytes) in self.nodes[from].tick(self.now_ms) {
                    count += 1;
                    let node = self.nodes.get_mut(usize::from(to.as_bytes()[0]));
                    if let Some(node) = node
                        && !is_lost(&Message::decode(&bytes).unwrap())
                    {
                        let outcome = node.receive(peer(from), &bytes, &Chain);
                        assert!(matches!(
                            outcome,
                            Ok(()) | Err(Refusal::Old { .. } | Refusal::Crowded(_))
                        ));
                    }
                }
            }
        }
        count
    }

    /// Runs without losses, and returns the number of bundles that were sent.
    fn count_bundles(&mut self, ms: u64) -> usize {
        let count = Cell::new(0);
        self.run(ms, |message| {
            count.update(|count| count + usize::from(is_bundle(message)));
            false
        });
        count.get()
    }
}

#[test]
fn newest_bundles_pass_through_a_node_between() {
    let mut line = Line::new(3);
    line.nodes[0].take(bundle(1, 1), &Chain).unwrap();
    line.nodes[2].take(bundle(2, 7), &Chain).unwrap();
    line.run(2_000, |_| false);
    line.nodes[0].take(bundle(1, 2), &Chain).unwrap();
    line.run(2_000, |_| false);
    assert!(line.nodes.iter().all(|node| numbers(node) == [(1, 2), (2, 7)]));
}

#[test]
fn lost_bundle_is_sent_again_after_the_next_list() {
    let mut line = Line::new(2);
    line.nodes[0].take(bundle(1, 1), &Chain).unwrap();
    line.run(2_000, is_bundle);
    assert_eq!(numbers(&line.nodes[1]), []);
    line.run(REPEAT_MS, |_| false);
    assert_eq!(numbers(&line.nodes[1]), [(1, 1)]);
}

#[test]
fn nodes_without_bundles_fall_silent() {
    assert_eq!(Line::new(2).run(3 * REPEAT_MS, |_| false), 2);
}

#[test]
fn forged_old_huge_and_foreign_bundles_change_nothing() {
    let mut relay = Relay::default();
    relay.take(bundle(1, 5), &Chain).unwrap();
    let renumbered = Bundle {
        sequence: u64::MAX,
        ..bundle(1, 5)
    };
    for (refused, words) in [
        (signed_by(2, 1, 6, "facts"), "not signed by the key"),
        (renumbered, "not signed by the key"),
        (
            bundle(1, 4),
            "has number 4, and this node holds a newer one with number 5",
        ),
        (signed_by(1, 1, 6, &"x".repeat(BUNDLE_BYTES_MAX)), "at most 131072"),
        (bundle(200, 1), "another chain"),
    ] {
        relay.tick(0);
        let refusal = relay.receive(peer(2), &Message::Bundle(refused).encode(), &Chain);
        assert!(refusal.unwrap_err().to_string().contains(words), "{words}");
        assert_eq!(numbers(&relay), [(1, 5)]);
    }
}

#[test]
fn malformed_messages_are_refused() {
    let entry = Listed {
        key: B512::repeat_byte(1),
        group: 32_767,
        sequence: u64::MAX,
        digest: B256::ZERO,
    };
    let list = |length| Message::List(vec![entry; length]).encode().to_vec();
    let longest = list(LISTED_MAX);
    assert!(longest.len() <= 1 << 20, "the network carries it");
    assert!(Message::decode(&longest).is_ok());
    for (bytes, words) in [
        (vec![], "unknown kind"),
        (vec![3, 0xc0], "unknown kind"),
        (vec![1, 0xff], "input too short"),
        (vec![2, 0xc0], "input too short"),
        (vec![1, 0xc0, 0], "unexpected length"),
        (list(LISTED_MAX + 1), "a list of 8321 bundles"),
    ] {
        let refusal = Relay::default().receive(peer(2), &bytes, &Chain);
        assert_eq!(refusal, Err(Refusal::Malformed(words.to_owned())));
    }
}

#[test]
fn liar_hides_no_bundle_and_spends_only_its_own_checks() {
    let mut line = Line::new(2);
    line.nodes[0].take(bundle(1, 1), &Chain).unwrap();
    let claim = Listed {
        key: B512::new(key(1).public_key()),
        group: PUBLIC,
        sequence: u64::MAX,
        digest: B256::ZERO,
    };
    let claim = Message::List(vec![claim]);
    let forged = Message::Bundle(signed_by(9, 1, u64::MAX, ""));
    for _ in 0..3 {
        line.nodes[1].receive(peer(9), &claim.encode(), &Chain).unwrap();
        let flood = (0..20).map(|_| line.nodes[1].receive(peer(9), &forged.encode(), &Chain));
        assert_eq!(flood.filter(Result::is_err).count(), CHECKS_MAX);
        line.run(TICK_MS, |_| false);
    }
    assert_eq!(numbers(&line.nodes[1]), [(1, 1)]);
}

#[test]
fn agency_that_keeps_signing_is_slowed_down_and_delays_no_other() {
    let mut line = Line::new(2);
    let ticks = 20;
    let mut sent = 0;
    for sequence in 1..=ticks {
        for group in 1..=SENDS_MAX as u32 {
            line.nodes[0]
                .take(group_bundle(1, group, sequence, &[1]), &Chain)
                .unwrap();
        }
        line.nodes[0].take(bundle(2, sequence), &Chain).unwrap();
        sent += line.count_bundles(TICK_MS) as u64;
        // Node 0 has the list of node 1 only after the first tick.
        assert!(sequence == 1 || numbers(&line.nodes[1]).contains(&(2, sequence)));
    }
    let allowed = (BURST_MS + ticks * TICK_MS) / COST_MIN_MS;
    assert!(sent <= allowed + ticks, "{sent}");
}

/// Returns the recipients of the bundles in each of three ticks, if `peers` nodes of one agency lack `bundle`.
fn recipients(bundle: Bundle, peers: usize) -> [Vec<u8>; 3] {
    let mut relay = Relay::default();
    relay.take(bundle, &Chain).unwrap();
    let empty = Message::List(vec![]).encode();
    [1, 2, 3].map(|tick| {
        for node in 0..peers {
            relay.receive((peer(node).0, peer(0).1), &empty, &Chain).unwrap();
        }
        let messages = relay.tick(tick * TICK_MS).into_iter();
        let bundles = messages.filter(|(_, it)| is_bundle(&Message::decode(it).unwrap()));
        bundles.map(|(to, _)| to.as_bytes()[0]).collect()
    })
}

#[test]
fn peers_of_one_agency_take_turns_within_a_number_and_a_size() {
    let small = recipients(bundle(1, 1), 12);
    assert_eq!(small[0], [0, 1, 2, 3, 4, 5, 6, 7]);
    assert_eq!(small[1], [8, 9, 10, 11, 0, 1, 2, 3]);
    assert_eq!(recipients(sized(1, 1, BUNDLE_BYTES_MAX), 3), [[0], [1], [2]]);
}

#[test]
fn full_node_still_takes_news_of_the_agencies_it_holds() {
    let mut relay = Relay::default();
    for agency in 1..=AGENCIES_MAX as u8 {
        relay.take(bundle(agency, 1), &Chain).unwrap();
    }
    assert_eq!(relay.take(bundle(199, 1), &Chain), Err(Refusal::Full));
    assert_eq!(relay.take(group_bundle(199, 1, 1, &[1]), &Chain), Err(Refusal::Full));
    assert_eq!(relay.take(bundle(1, 2), &Chain), Ok(()));
    assert_eq!(relay.take(group_bundle(1, 1, 1, &[2]), &Chain), Ok(()));
}

#[test]
fn two_bundles_under_one_number_end_as_one() {
    let mut line = Line::new(2);
    line.nodes[0].take(signed_by(1, 1, 1, "one"), &Chain).unwrap();
    line.nodes[1].take(signed_by(1, 1, 1, "other"), &Chain).unwrap();
    line.run(1_000, |_| false);
    assert_eq!(line.nodes[0].held(), line.nodes[1].held());
}

#[test]
fn signed_bytes_have_the_specified_layout() {
    let tail: &[u8] = b"\0\0\0\0\0\0\0\x011facts";
    let sequence: &[u8] = b"\0\0\0\0\0\0\0\x05";
    assert_eq!(bundle(1, 5).signed(), [b"althing/bundle/v1", sequence, tail].concat());
    let parts: [&[u8]; 7] = [
        b"althing/group-bundle/v1",
        sequence,
        &[0, 0, 1, 2],
        &[0, 0, 0, 0, 0, 0, 0, 2],
        &[3; 32],
        &[4; 32],
        tail,
    ];
    assert_eq!(group_bundle(1, 258, 5, &[3, 4]).signed(), parts.concat());
}

#[test]
fn bundle_with_an_invalid_or_altered_group_or_audience_is_refused() {
    let with_keys = |count: usize| {
        let key = |number: usize| B256::left_padding_from(&number.to_be_bytes());
        let mut bundle = group_bundle(1, 32_767, 1, &[]);
        bundle.audience = (0..count).map(key).collect();
        sign(1, bundle)
    };
    let moved = Bundle {
        group: 2,
        ..group_bundle(1, 1, 1, &[2])
    };
    let redirected = Bundle {
        audience: vec![B256::repeat_byte(9)],
        ..group_bundle(1, 1, 1, &[2])
    };
    let mut relay = Relay::default();
    for (refused, refusal) in [
        (group_bundle(1, 32_768, 1, &[2]), Refusal::Group(32_768)),
        (group_bundle(1, PUBLIC, 1, &[2]), Refusal::Audience),
        (group_bundle(1, 1, 1, &[]), Refusal::Audience),
        (group_bundle(1, 1, 1, &[2, 2]), Refusal::Audience),
        (group_bundle(1, 1, 1, &[3, 2]), Refusal::Audience),
        (with_keys(AUDIENCE_MAX + 1), Refusal::Audience),
        (sized(1, 1, BUNDLE_BYTES_MAX + 1), Refusal::Huge(BUNDLE_BYTES_MAX + 1)),
        (moved, Refusal::Forged),
        (redirected, Refusal::Forged),
    ] {
        assert_eq!(relay.take(refused, &Chain), Err(refusal));
    }
    assert!(relay.held().is_empty());
    assert_eq!(relay.take(with_keys(AUDIENCE_MAX), &Chain), Ok(()));
}

#[test]
fn group_bundle_reaches_its_audience_and_its_signer_only() {
    let mut line = Line::new(4);
    line.nodes[1].take(bundle(0, 1), &Chain).unwrap();
    line.nodes[1].take(group_bundle(0, 7, 1, &[1, 2]), &Chain).unwrap();
    line.run(2 * REPEAT_MS, |_| false);
    let held: Vec<_> = line.nodes.iter().map(groups).collect();
    assert_eq!(held, [vec![PUBLIC, 7], vec![PUBLIC, 7], vec![PUBLIC, 7], vec![PUBLIC]]);
}

#[test]
fn public_bundle_and_several_group_bundles_pass_a_node_between_within_a_second() {
    let mut line = Line::new(3);
    line.nodes[2]
        .take(signed_by(1, 1, 1, &"x".repeat(10_000)), &Chain)
        .unwrap();
    for group in 1..=8 {
        let mut bundle = sized(group, 1, 4_000);
        bundle.audience.push(B256::repeat_byte(2));
        line.nodes[2].take(sign(1, bundle), &Chain).unwrap();
    }
    line.run(1_000, |_| false);
    assert_eq!(groups(&line.nodes[0]), Vec::from_iter(0..=8));
}

#[test]
fn outsider_gets_the_same_messages_at_the_same_times_with_and_without_group_bundles() {
    let stolen = group_bundle(1, 7, 1, &[2]);
    let guess = Listed {
        key: B512::new(key(1).public_key()),
        group: 7,
        sequence: 1,
        digest: stolen.digest(),
    };
    let seen = |has_groups: bool, is_probing: bool| {
        let mut relay = Relay::default();
        relay.peer_up(peer(9).0, peer(9).1);
        let mut seen = vec![];
        for tick in 1..=150 {
            if has_groups && tick % 7 == 2 {
                relay.take(group_bundle(1, 7, tick, &[2]), &Chain).unwrap();
            }
            // Until then the outsider sees a node without bundles, which does not repeat its list.
            if tick == 75 {
                relay.take(bundle(1, 1), &Chain).unwrap();
            }
            let list = Message::List(Vec::from_iter(is_probing.then_some(guess)));
            relay.receive(peer(9), &list.encode(), &Chain).unwrap();
            if is_probing && tick == 20 {
                let outcome = relay.receive(peer(9), &Message::Bundle(stolen.clone()).encode(), &Chain);
                assert_eq!(outcome.is_err(), has_groups);
            }
            let to_member = Message::List(vec![]).encode();
            relay.receive(peer(2), &to_member, &Chain).unwrap();
            let messages = relay.tick(tick * TICK_MS).into_iter();
            seen.extend(messages.filter(|(to, _)| *to == peer(9).0).map(|(_, it)| (tick, it)));
        }
        seen
    };
    for is_probing in [false, true] {
        assert_eq!(seen(true, is_probing), seen(false, is_probing));
    }
}

#[test]
fn agency_that_left_the_audience_gets_no_news_and_stops_sending_the_old_bundle() {
    let mut line = Line::new(2);
    line.nodes[0].take(group_bundle(0, 7, 1, &[1]), &Chain).unwrap();
    line.run(1_000, |_| false);
    line.nodes[0].take(group_bundle(0, 7, 2, &[2]), &Chain).unwrap();
    line.run(1_000, |_| false);
    assert_eq!(line.count_bundles(3 * REPEAT_MS), 0);
    assert_eq!(numbers(&line.nodes[0]), [(0, 2)]);
    assert_eq!(numbers(&line.nodes[1]), [(0, 1)]);
}

#[test]
fn new_group_evicts_only_the_oldest_group_bundle_of_its_own_signer() {
    let mut relay = Relay::default();
    relay.take(bundle(1, 1), &Chain).unwrap();
    relay.take(group_bundle(2, 1, 1, &[0]), &Chain).unwrap();
    for group in 101..=164 {
        relay.take(group_bundle(1, group, 5, &[0]), &Chain).unwrap();
    }
    relay.take(group_bundle(1, 2, 6, &[0]), &Chain).unwrap();
    let expected: Vec<_> = [PUBLIC, 1, 2].into_iter().chain(102..=164).collect();
    assert_eq!(groups(&relay), expected);
    assert_eq!(
        relay.take(group_bundle(1, 101, 5, &[0]), &Chain),
        Err(Refusal::Crowded(101))
    );
    assert_eq!(relay.take(group_bundle(1, 102, 7, &[0]), &Chain), Ok(()));
    assert_eq!(groups(&relay), expected);
}

#[test]
fn group_bundles_of_one_signer_stay_within_their_size() {
    let mut relay = Relay::default();
    relay.take(sized(1, 1, 100), &Chain).unwrap();
    relay.take(sized(2, 3, GROUP_BYTES_MAX / 2), &Chain).unwrap();
    relay.take(sized(3, 4, GROUP_BYTES_MAX / 2 - 100), &Chain).unwrap();
    assert_eq!(relay.take(sized(1, 2, 101), &Chain), Err(Refusal::Crowded(1)));
    assert_eq!(groups(&relay), [1, 2, 3]);
    relay.take(sized(4, 5, 101), &Chain).unwrap();
    assert_eq!(groups(&relay), [3, 4]);
}

#[test]
fn peer_stops_sending_a_bundle_that_was_evicted_for_groups_hidden_from_it() {
    let mut line = Line::new(2);
    line.nodes[0].take(group_bundle(0, 1, 1, &[1]), &Chain).unwrap();
    line.run(1_000, |_| false);
    for group in 2..=65 {
        line.nodes[0].take(group_bundle(0, group, 2, &[2]), &Chain).unwrap();
    }
    line.run(1_000, |_| false);
    assert_eq!(line.count_bundles(3 * REPEAT_MS), 0);
    assert_eq!(groups(&line.nodes[0]), Vec::from_iter(2..=65));
    assert_eq!(groups(&line.nodes[1]), [1]);
}
