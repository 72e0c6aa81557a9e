use std::sync::Arc;

use alloy_primitives::B512;
use althing_crypto::{NodeKey, StandardSuite, Suite};
use althing_types::{AgencyKeyHash, B256, NodeId};

use super::relay::{CHECKS_MAX, REPEAT_MS};
use super::*;

/// A certificate is its agency's number, and the chain has certified those below 200.
struct Chain;

fn key(agency: u8) -> Arc<dyn NodeKey> {
    StandardSuite.node_key_of(&[agency; 32]).unwrap()
}

impl Certifier for Chain {
    type Error = &'static str;

    fn suite(&self) -> &dyn Suite {
        &StandardSuite
    }

    fn agency_key(&self, certificate: &str) -> Result<NodeId, Self::Error> {
        let agency = certificate.parse().ok().filter(|agency| *agency < 200);
        Ok(NodeId::new(key(agency.ok_or("another chain")?).public_key()))
    }
}

fn signed_by(signer: u8, agency: u8, sequence: u64, body: &str) -> Bundle {
    let mut bundle = Bundle {
        certificate: agency.to_string(),
        sequence,
        body: body.to_owned(),
        signature: B512::ZERO,
    };
    bundle.signature = B512::new(key(signer).sign(&StandardSuite.hash_fn()(&bundle.signed())));
    bundle
}

fn bundle(agency: u8, sequence: u64) -> Bundle {
    signed_by(agency, agency, sequence, "facts")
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
                        node.receive(peer(from), &bytes, &Chain).unwrap();
                    }
                }
            }
        }
        count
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
    line.run(2_000, |message| matches!(message, Message::Bundle(_)));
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
    assert!(matches!(
        relay.receive(peer(2), &[1, 0xff], &Chain),
        Err(Refusal::Malformed(_))
    ));
}

#[test]
fn liar_hides_no_bundle_and_spends_only_its_own_checks() {
    let mut line = Line::new(2);
    line.nodes[0].take(bundle(1, 1), &Chain).unwrap();
    let claim = Listed {
        key: B512::new(key(1).public_key()),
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
fn agency_that_keeps_signing_delays_no_other() {
    let mut line = Line::new(2);
    line.nodes[0].take(bundle(2, 1), &Chain).unwrap();
    let mut seen = std::collections::BTreeSet::new();
    for sequence in 1..=10 {
        line.nodes[0].take(bundle(1, sequence), &Chain).unwrap();
        line.run(TICK_MS, |_| false);
        seen.extend(numbers(&line.nodes[1]));
    }
    assert!(seen.contains(&(2, 1)) && seen.len() == 3, "{seen:?}");
}

#[test]
fn peers_of_one_agency_take_turns() {
    let mut relay = Relay::default();
    relay.take(bundle(1, 1), &Chain).unwrap();
    for node in 1..=3 {
        let empty = Message::List(vec![]).encode();
        relay
            .receive((peer(node).0, AgencyKeyHash([255; 32])), &empty, &Chain)
            .unwrap();
    }
    let sent = [1, 2, 3, 4].map(|tick| {
        let messages = relay.tick(tick * TICK_MS).into_iter();
        messages
            .filter(|(_, it)| matches!(Message::decode(it), Ok(Message::Bundle(_))))
            .count()
    });
    assert_eq!(sent, [1, 1, 1, 0]);
}

#[test]
fn full_node_still_takes_news_of_the_agencies_it_holds() {
    let mut relay = Relay::default();
    for agency in 1..=AGENCIES_MAX as u8 {
        relay.take(bundle(agency, 1), &Chain).unwrap();
    }
    assert_eq!(relay.take(bundle(199, 1), &Chain), Err(Refusal::Full));
    assert_eq!(relay.take(bundle(1, 2), &Chain), Ok(()));
}

#[test]
fn two_bundles_under_one_number_end_as_one() {
    let mut line = Line::new(2);
    line.nodes[0].take(signed_by(1, 1, 1, "one"), &Chain).unwrap();
    line.nodes[1].take(signed_by(1, 1, 1, "other"), &Chain).unwrap();
    line.run(1_000, |_| false);
    assert_eq!(line.nodes[0].held(), line.nodes[1].held());
}
