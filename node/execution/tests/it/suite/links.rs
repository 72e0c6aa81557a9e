//! The gateway: what it accepts from a peer, and how it calls recipients. The simulator tests links between running groups.

use alloy_primitives::hex;
use alloy_sol_types::{SolCall, SolValue};
use althing_execution::{decode_revert_reason, link_end, status};
use althing_governance::{LinkSetting, SolePower};
use althing_link::abi::{GATEWAY, Gateway, gasLimitCall, interoperable_address};
use althing_link::{Announcement, End, Freeze, LinkRefusal, Message, Stream};
use althing_test_edition::Edition;
use althing_types::genesis::Cryptography;
use althing_types::{Address, Bytes, Log, U256};

use super::support::*;
use super::system::{Chain, NOW, vote_call};

#[path = "../../../../proof/tests/it/chain.rs"]
#[expect(dead_code, reason = "the verifier's own tests use the rest")]
mod certified;

const DAY: u64 = 86_400;
/// Stores its gas, its caller and the origin in the slots 0 to 2, and returns its selector.
const RECIPIENT: &[u8] = &hex!("5a5f55 33600155 32600255 5f3560e01c60e01b5f52 60205ff3");

/// A group with an open link to a peer of the other edition, whose blocks the test certifies.
struct Scene {
    chain: Chain,
    peer: certified::Chain,
    peer_id: u64,
    /// All messages that the peer has sent.
    sent: Vec<Message>,
    recipient: Address,
}

impl Scene {
    fn new() -> Self {
        let edition = Cryptography::of_sm_crypto(!Edition::current().cryptography().sm_crypto());
        let peer = certified::Chain::new(edition, 1..5, |_| {});
        let mut chain = Chain::new();
        let mut scene = Self {
            recipient: chain.deploy(sender(1), RECIPIENT),
            peer_id: peer.genesis.evm_chain_id,
            chain,
            peer,
            sent: vec![],
        };
        scene.set_peer_clock(0);
        assert_eq!(scene.vote(scene.setting()), "");
        scene
    }

    /// Returns the setting for the peer's present offer.
    fn setting(&self) -> LinkSetting {
        let peer = &self.peer;
        let newest = peer.clone().add(1).proof(0).block;
        let offer = althing_link::offer(
            &peer.genesis,
            peer.genesis_hash(),
            Some(&newest),
            SolePower::Nothing,
            peer.suite.hash_fn(),
        );
        LinkSetting {
            peer: offer.unwrap(),
            trust_days: 14,
            generation: 1,
        }
    }

    /// Has a majority vote for a setting, and returns the reason of a refusal.
    fn vote(&mut self, setting: LinkSetting) -> String {
        let change = self
            .chain
            .group()
            .next_change(althing_governance::ChangeRequest::Link(Box::new(setting)));
        let mut vote = |seat| {
            self.chain
                .code_and_reason(seat, vote_call(&change.to_string(), self.chain.height))
                .1
        };
        [vote(1), vote(2), vote(3)][0].clone()
    }

    /// Makes the peer's next block a minute older than this group's, plus `seconds`.
    fn set_peer_clock(&mut self, seconds: u64) {
        self.peer.head.section.unix_ms = (NOW + self.chain.height + seconds - 60) * 1_000;
        self.peer = self.peer.clone().add(0);
    }

    fn end(&self) -> End {
        link_end(&self.chain.state, self.peer_id).unwrap().unwrap()
    }

    fn sealers(&self) -> Bytes {
        self.peer
            .clone()
            .change_to(self.peer.sealers.clone())
            .changes
            .pop()
            .unwrap()
            .sealers
    }

    fn push(&mut self, recipient: Address) {
        self.sent.push(Message {
            sequence: self.sent.len() as u64 + 1,
            sender: sender(5),
            recipient,
            gas: 200_000,
            payload: Bytes::from_static(b"pay"),
        });
    }

    fn announcement(&self) -> Announcement {
        let route = self.end().inbound();
        Announcement {
            route,
            sent: self
                .sent
                .iter()
                .fold(Stream::default(), |stream, it| stream.with(it.id(route))),
            received: Stream::default(),
        }
    }

    /// Has the peer certify an announcement by the contract `emitter`, and returns the call that brings it here.
    fn certify(&mut self, emitter: Address, announcement: Announcement) -> Gateway::acceptCall {
        let mut receipt = certified::receipt(Bytes::new());
        receipt.logs = vec![Log {
            address: emitter,
            data: (&announcement.event()).into(),
        }];
        self.peer = self
            .peer
            .clone()
            .add_contents(vec![(self.peer.transaction(0), receipt)]);
        let mut proof = self.peer.proof(0);
        proof.block.changes.clear();
        let messages = self.sent.iter().flat_map(alloy_rlp::encode).collect();
        Gateway::acceptCall::new((self.peer_id, self.sealers(), proof.encode().into(), messages))
    }

    fn announce(&mut self) -> Gateway::acceptCall {
        self.certify(GATEWAY, self.announcement())
    }

    fn block_proof(peer: &certified::Chain) -> Bytes {
        let mut proof = peer.block_proof();
        proof.changes.clear();
        alloy_rlp::encode(proof).into()
    }

    /// Has the peer change its sealers, and returns the call that relays it.
    fn change_sealers(&mut self) -> Gateway::followCall {
        let old = self.sealers();
        self.peer = self.peer.clone().change_to(5..9);
        Gateway::followCall::new((self.peer_id, old, Self::block_proof(&self.peer), self.sealers()))
    }

    fn call(&mut self, call: &impl SolCall) -> Result<(), String> {
        let (status, output, _) = self.chain.call(sender(9), GATEWAY, call.abi_encode());
        if status == status::OK {
            Ok(())
        } else {
            Err(decode_revert_reason(&output).unwrap_or_default())
        }
    }

    #[track_caller]
    fn refuses(&mut self, call: &impl SolCall, refusal: LinkRefusal) {
        let before = self.end();
        assert_eq!(self.call(call), Err(refusal.to_string()));
        assert_eq!(self.end(), before);
    }

    fn relay(&mut self) {
        let call = self.announce();
        self.call(&call).unwrap();
    }

    fn execution(&self, sequence: u64) -> Gateway::executeCall {
        Gateway::executeCall::new((self.peer_id, sequence))
    }

    fn message(&self) -> Gateway::sendMessageCall {
        Gateway::sendMessageCall::new((interoperable_address(self.peer_id, place(7)), Bytes::new(), vec![]))
    }

    fn slot(&self, slot: u64) -> U256 {
        althing_types::StateReader::storage(&self.chain.state, &self.recipient, &U256::from(slot)).unwrap()
    }
}

#[test]
fn message_is_executed_once_with_its_gas_and_without_the_relayers_identity() {
    let mut scene = Scene::new();
    scene.push(scene.recipient);
    let call = scene.announce();
    scene.refuses(&scene.execution(1), LinkRefusal::NotWaiting);
    scene.call(&call).unwrap();

    let short = Tx::call(sender(8), 0, GATEWAY, scene.execution(1).abi_encode()).gas(240_000);
    let output = &scene.chain.commit(&[short.make()]).receipts[0].output;
    assert_eq!(
        decode_revert_reason(output),
        Some(LinkRefusal::TooLittleGas.to_string())
    );
    let forwarder = scene.chain.deploy(sender(1), &forwarder(GATEWAY));
    let (_, output, _) = scene.chain.call(sender(9), forwarder, scene.execution(1).abi_encode());
    assert_eq!(decode_revert_reason(&output), Some(LinkRefusal::NotDirect.to_string()));

    scene.call(&scene.execution(1)).unwrap();
    let gateway = U256::from_be_bytes(GATEWAY.into_word().0);
    assert_eq!(
        [0, 1, 2].map(|slot| scene.slot(slot)),
        [U256::from(199_998), gateway, gateway]
    );
    scene.call(&call).unwrap();
    scene.refuses(&scene.execution(1), LinkRefusal::NotWaiting);
}

#[test]
fn failed_messages_stay_and_block_no_other() {
    let mut scene = Scene::new();
    // The last one executes its own message again, and returns what the gateway answers.
    let again = scene.execution(5).abi_encode();
    let reenters = [
        &hex!("6044 601b 5f 39 5f5f60445f5f611102 5a f1 3d5f5f3e 3d5ff3 000000")[..],
        &again,
    ]
    .concat();
    for code in [REVERTER, LOOP, &hex!("00"), &hex!("60205ff3"), &reenters] {
        let recipient = scene.chain.deploy(sender(1), code);
        scene.push(recipient);
    }
    scene.push(sender(1));
    scene.push(scene.recipient);
    scene.relay();
    for sequence in 1..=4 {
        assert!(scene.call(&scene.execution(sequence)).is_err(), "message {sequence}");
    }
    scene.refuses(&scene.execution(5), LinkRefusal::NotDirect);
    scene.refuses(&scene.execution(6), LinkRefusal::NoContract);
    scene.call(&scene.execution(7)).unwrap();
    assert_eq!(scene.end().waiting, 6);
}

#[test]
fn only_the_announced_messages_of_this_route_are_accepted() {
    let mut scene = Scene::new();
    scene.push(scene.recipient);
    scene.push(scene.recipient);
    let good = scene.announce();
    let mut altered = scene.sent.clone();
    altered[1].payload = Bytes::from_static(b"pax");
    let reordered = [scene.sent[1].clone(), scene.sent[0].clone()];
    for messages in [&altered[..], &reordered, &scene.sent.clone()[..1]] {
        let messages = messages.iter().flat_map(alloy_rlp::encode).collect();
        scene.refuses(
            &Gateway::acceptCall {
                messages,
                ..good.clone()
            },
            LinkRefusal::OtherMessages,
        );
    }
    let imitated = scene.certify(place(1), scene.announcement());
    scene.refuses(&imitated, LinkRefusal::NoAnnouncement);
    let route = scene.end().outbound();
    let reflected = scene.certify(
        GATEWAY,
        Announcement {
            route,
            ..scene.announcement()
        },
    );
    scene.refuses(&reflected, LinkRefusal::NoAnnouncement);

    let mut proof = althing_proof::ReceiptProof::decode(&scene.announce().receiptProof).unwrap();
    let short = scene
        .peer
        .certificate(&(1..5), 2, althing_consensus::pbft::Phase::Commit);
    proof.block.block.certificate = short.encode().into();
    let call = Gateway::acceptCall {
        receiptProof: proof.encode().into(),
        ..good.clone()
    };
    scene.refuses(&call, LinkRefusal::Proof);

    // A dishonest quorum gets no system contract called either.
    scene.push(althing_execution::GOVERNANCE);
    let call = scene.announce();
    scene.refuses(&call, LinkRefusal::OtherMessages);
    scene.call(&good).unwrap();
}

#[test]
fn former_sealers_are_refused_even_after_votes_that_repeat_their_offer() {
    let mut scene = Scene::new();
    let first = scene.setting();
    let former = scene.peer.clone();
    let follow = scene.change_sealers();
    let skipping = scene.announce();
    scene.refuses(&skipping, LinkRefusal::OtherSealers);
    scene.call(&follow).unwrap();
    scene.call(&skipping).unwrap();
    for (trust_days, generation) in [(7, 1), (0, 1), (14, 1), (14, 2)] {
        assert_eq!(
            scene.vote(LinkSetting {
                trust_days,
                generation,
                ..first
            }),
            ""
        );
    }

    let present = std::mem::replace(&mut scene.peer, former.add(1).add(1));
    let forged = scene.announce();
    scene.refuses(&forged, LinkRefusal::OtherSealers);
    let [one, other] = [1, 2].map(|count| Scene::block_proof(&scene.peer.clone().add(count)));
    scene.peer = present;
    let evidence = Gateway::freezeCall::new((scene.peer_id, scene.sealers(), one, other));
    scene.refuses(&evidence, LinkRefusal::Proof);
}

#[test]
fn offer_that_is_overtaken_during_its_vote_counts_only_for_a_closed_link() {
    let mut scene = Scene::new();
    let first = scene.setting();
    let follow = scene.change_sealers();
    scene.call(&follow).unwrap();
    let stale = scene.setting();
    let old = scene.sealers();
    scene.peer = scene.peer.clone().change_to(9..13);
    let follow = Gateway::followCall::new((scene.peer_id, old, Scene::block_proof(&scene.peer), scene.sealers()));
    scene.call(&follow).unwrap();
    let newest = scene.end().view;
    assert_eq!(scene.vote(stale), "");
    assert_eq!(scene.end().view, newest);

    // A closed link also goes back to an older offer.
    for (open, next) in [(stale, stale), (stale, first)] {
        assert_eq!(scene.vote(LinkSetting { trust_days: 0, ..open }), "");
        assert_eq!(scene.vote(next), "");
        assert_eq!(scene.end().view.sealers, next.peer.sealers);
    }
}

/// The committee tries the peer's true offer first, and only then closes the link to get rid of the sealers that it has followed.
#[test]
fn offer_that_a_working_link_has_ignored_is_taken_after_a_close() {
    let mut scene = Scene::new();
    let former = scene.peer.clone();
    scene.change_sealers();
    let honest = scene.setting();
    scene.peer = former;
    let old = scene.sealers();
    scene.peer = scene.peer.clone().add(50).change_to(9..13);
    let follow = Gateway::followCall::new((scene.peer_id, old, Scene::block_proof(&scene.peer), scene.sealers()));
    scene.call(&follow).unwrap();

    assert_eq!(scene.vote(honest), "");
    assert_ne!(scene.end().view.sealers, honest.peer.sealers);
    assert_eq!(
        scene.vote(LinkSetting {
            trust_days: 0,
            ..honest
        }),
        ""
    );
    assert_eq!(scene.vote(honest), "");
    assert_eq!(scene.end().view.sealers, honest.peer.sealers);
}

#[test]
fn close_changes_nothing_else_and_no_vote_uses_up_the_generations() {
    let mut scene = Scene::new();
    let first = scene.setting();
    scene.change_sealers();
    let other_offer = scene.setting().peer;
    for (peer, trust_days, generation) in [(other_offer, 0, 1), (first.peer, 0, 2), (first.peer, 14, 102)] {
        let setting = LinkSetting {
            peer,
            trust_days,
            generation,
        };
        assert!(scene.vote(setting).contains("InvalidLink"), "{setting:?}");
    }
    assert_eq!(
        scene.vote(LinkSetting {
            generation: 101,
            ..first
        }),
        ""
    );
}

#[test]
fn link_expires_from_the_certified_time_and_a_replay_renews_nothing() {
    let mut scene = Scene::new();
    scene.push(scene.recipient);
    scene.set_peer_clock(DAY);
    let call = scene.announce();
    scene.refuses(&call, LinkRefusal::Future);
    scene.chain.height += 14 * DAY - 100;
    scene.call(&call).unwrap();
    scene.chain.height += DAY - 100;
    scene.call(&call).unwrap();
    scene.chain.height += 300;
    scene.set_peer_clock(0);
    let call = scene.announce();
    scene.refuses(&call, LinkRefusal::Expired);
    scene.call(&scene.execution(1)).unwrap();

    assert_eq!(
        scene.vote(LinkSetting {
            trust_days: 15,
            ..scene.setting()
        }),
        ""
    );
    scene.call(&call).unwrap();
    scene.refuses(&scene.execution(1), LinkRefusal::NotWaiting);
}

#[test]
fn fork_freezes_the_link_until_a_vote_names_other_sealers() {
    let mut scene = Scene::new();
    scene.push(scene.recipient);
    scene.relay();
    let [one, other] = [1, 2].map(|count| Scene::block_proof(&scene.peer.clone().add(count)));
    let evidence = Gateway::freezeCall::new((scene.peer_id, scene.sealers(), one.clone(), other));
    let same = Gateway::freezeCall {
        otherBlockProof: one,
        ..evidence.clone()
    };
    scene.refuses(&same, LinkRefusal::NoFork);
    scene.call(&evidence).unwrap();
    scene.refuses(&scene.execution(1), LinkRefusal::Frozen);
    scene.refuses(&scene.message(), LinkRefusal::Frozen);

    // The same sealers sign in another domain after a recovery.
    scene.peer = scene.peer.clone().recover_with(1..5);
    assert_eq!(scene.vote(scene.setting()), "");
    scene.refuses(&evidence, LinkRefusal::Proof);
    scene.relay();
    scene.call(&scene.execution(1)).unwrap();
}

#[test]
fn recovery_stops_the_link_until_a_vote() {
    let mut scene = Scene::new();
    let before = scene.setting();
    scene.peer = scene.peer.clone().recover_with(1..5);
    let call = scene.announce();
    scene.refuses(&call, LinkRefusal::Proof);
    assert_eq!(scene.vote(scene.setting()), "");
    scene.call(&call).unwrap();
    assert!(scene.vote(before).contains("OldOffer"));
}

#[test]
fn acknowledgement_deletes_messages_and_its_loss_freezes_the_link() {
    let mut scene = Scene::new();
    scene.call(&scene.message()).unwrap();
    let older = scene.announce();
    let received = scene.end().sent;
    let acknowledging = scene.certify(
        GATEWAY,
        Announcement {
            received,
            ..scene.announcement()
        },
    );
    scene.call(&acknowledging).unwrap();
    let outbox = Gateway::outboxCall::new((scene.peer_id, 1, 1)).abi_encode();
    assert_eq!(
        scene.chain.call(sender(9), GATEWAY, outbox).1,
        Bytes::new().abi_encode()
    );
    scene.call(&older).unwrap();
    assert_eq!(scene.end().frozen, None);
    scene.relay();
    assert_eq!(scene.end().frozen, Some(Freeze::LostMessages));

    let next = LinkSetting {
        generation: 2,
        ..scene.setting()
    };
    assert_eq!(scene.vote(next), "");
    assert_eq!((scene.end().sent.count, scene.end().frozen), (0, None));
    scene.refuses(&acknowledging, LinkRefusal::NoAnnouncement);
    assert!(scene.vote(scene.setting()).contains("OldGeneration"));
}

#[test]
fn link_freezes_if_either_group_has_lost_messages_that_the_other_has_accepted() {
    let mut scene = Scene::new();
    scene.push(scene.recipient);
    scene.relay();
    scene.sent[0].payload = Bytes::new();
    scene.relay();
    assert_eq!(scene.end().frozen, Some(Freeze::OtherMessages));

    for own in 0..2 {
        let mut scene = Scene::new();
        (0..own).for_each(|_| scene.call(&scene.message()).unwrap());
        let received = Stream::default().with(althing_types::B256::ZERO);
        let call = scene.certify(
            GATEWAY,
            Announcement {
                received,
                ..scene.announcement()
            },
        );
        scene.call(&call).unwrap();
        assert_eq!(scene.end().frozen, Some(Freeze::UnknownMessages));
    }
}

#[test]
fn message_must_be_within_the_bounds() {
    let mut scene = Scene::new();
    let gas = |gas: u64| Bytes::from(gasLimitCall::new((U256::from(gas),)).abi_encode());
    let with =
        |recipient, bytes, attributes| Gateway::sendMessageCall::new((recipient, vec![0; bytes].into(), attributes));
    let good = scene.message().recipient;
    for (call, refusal) in [
        (with(good.clone(), 4_097, vec![]), LinkRefusal::Payload),
        (with(good.clone(), 0, vec![gas(3_000_001)]), LinkRefusal::GasLimit),
        (with(good.clone(), 0, vec![gas(1), gas(1)]), LinkRefusal::GasLimit),
        (
            with(interoperable_address(scene.peer_id, GATEWAY), 0, vec![]),
            LinkRefusal::Recipient,
        ),
        (with(interoperable_address(5, place(7)), 0, vec![]), LinkRefusal::Closed),
    ] {
        scene.refuses(&call, refusal);
    }
    assert!(scene.call(&with(good.clone(), 0, vec![Bytes::new()])).is_err());
    scene.call(&with(good, 4_096, vec![gas(3_000_000)])).unwrap();
}
