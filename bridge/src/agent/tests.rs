//! Three cores on a model of two chains, which each reads at moments of its own.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::{Address, B256, U256};
use alloy_sol_types::SolCall;
use althing_bridge_types::{Cause, Chain, Config, Endpoints, Finality, Side, Sides, Status, Timing};
use proptest::prelude::*;

use super::core::Core;
use super::outbox::{Job, Outbox, Purpose};
use super::reading::{BlockId, Events, Reading, Sent, Snapshot};
use super::signature_pool::{self, UNKNOWN_MAX};
use crate::abi::{Call, Hook, Mailbox};
use crate::testing::{key, settings};
use crate::{Deployment, Fees, Key, Message, OnChain, Signature, Unsigned};

const AGENTS: usize = 3;
const TURN_MS: u64 = 100;
/// Blocks of the foreign chain that are not final.
const DEPTH: usize = 3;

#[derive(Clone, Default)]
struct Block {
    hash: B256,
    sender: Option<Address>,
    sent: Option<Message>,
    delivered: Option<Message>,
    entries: Vec<Hook::Signed>,
}

#[derive(Clone, Debug)]
enum Move {
    Transfer(Side, u8),
    Mine,
    /// Replaces at most so many blocks that are not final.
    Reorganise(usize),
    Restart(usize),
    Read(usize, Side),
    /// If the flag is set, its transactions are lost.
    Step(usize, bool),
}

fn moves() -> impl Strategy<Value = Vec<Move>> {
    let side = || prop::sample::select(Side::BOTH.to_vec());
    let one = prop_oneof![
        3 => (side(), 1..4_u8).prop_map(|(side, amount)| Move::Transfer(side, amount)),
        3 => Just(Move::Mine),
        1 => (1..=DEPTH).prop_map(Move::Reorganise),
        1 => (0..AGENTS).prop_map(Move::Restart),
        10 => (0..AGENTS, side()).prop_map(|(agent, side)| Move::Read(agent, side)),
        8 => (0..AGENTS, prop::bool::weighted(0.1)).prop_map(|(agent, is_lost)| Move::Step(agent, is_lost)),
    ];
    prop::collection::vec(one, 0..120)
}

struct World {
    deployment: Deployment,
    config: Config,
    chains: Sides<Vec<Block>>,
    final_height: usize,
    keys: Vec<Key>,
    cores: Vec<Core>,
    /// Every signature that an agent has ever made, by signer, kind and nonce.
    signed: BTreeMap<(Address, u8, u32), B256>,
    now_ms: u64,
}

impl World {
    fn new() -> Self {
        let keys: Vec<Key> = (0..AGENTS).map(|it| key(&it.to_string()).unwrap()).collect();
        let chain = |side: Side| Chain {
            chain_id: 1 + side as u64,
            endpoints: Endpoints::File("urls".into()),
            finality: Finality::Finalized,
            contracts: Address::repeat_byte(1 + side as u8),
        };
        let config = Config {
            bridge: String::new(),
            agency: String::new(),
            key_file: "key".into(),
            chains: Sides::from_fn(chain),
            token: Address::repeat_byte(9),
            founding: None,
            settings: settings(&keys, 2),
            reconciled: 0,
            timing: Timing {
                poll_ms: 1,
                turn_ms: TURN_MS,
                patience_ms: 1_000_000,
            },
        };
        let deployment = Deployment::of(&config);
        Self {
            cores: keys.iter().map(|it| Core::new(deployment, it.clone())).collect(),
            chains: Sides::from_fn(|_| vec![Block::default()]),
            final_height: 0,
            signed: BTreeMap::new(),
            now_ms: 0,
            deployment,
            config,
            keys,
        }
    }

    fn mine(&mut self, side: Side, block: Block) {
        self.now_ms += 1;
        let hash = U256::from(self.now_ms).into();
        self.chains[side].push(Block { hash, ..block });
        self.final_height = self
            .final_height
            .max(self.chains.foreign.len().saturating_sub(DEPTH + 1));
    }

    fn last_final(&self, side: Side) -> usize {
        match side {
            Side::Foreign => self.final_height,
            Side::Home => self.chains.home.len() - 1,
        }
    }

    fn sent(&self, side: Side) -> impl Iterator<Item = Message> {
        self.chains[side].iter().filter_map(|block| block.sent)
    }

    fn delivered(&self, side: Side) -> impl Iterator<Item = Message> {
        self.chains[side].iter().filter_map(|block| block.delivered)
    }

    fn held(&self, side: Side) -> U256 {
        let sent: U256 = self.sent(side).map(|it| it.amount).sum();
        let delivered: U256 = self.delivered(side).map(|it| it.amount).sum();
        match side {
            Side::Foreign => sent.saturating_sub(delivered),
            Side::Home => delivered - sent,
        }
    }

    fn nonce(&self, side: Side, account: Address) -> u64 {
        self.chains[side].iter().filter(|it| it.sender == Some(account)).count() as u64
    }

    fn read(&mut self, agent: usize, side: Side) {
        let chain = &self.chains[side];
        let id = |number: usize| BlockId {
            number: number as u64,
            hash: chain[number].hash,
        };
        let anchor = self.cores[agent].histories[side].anchor;
        if anchor.is_some_and(|it| chain.get(it.number as usize).map(|block| block.hash) != Some(it.hash)) {
            self.cores[agent].rewind(side);
        }
        let history = &self.cores[agent].histories[side];
        let from = history.tip.map_or(0, |_| history.final_height() + 1);
        let mut events = Events::default();
        for (number, block) in (0..).zip(chain).skip(from as usize) {
            events.sent.extend(block.sent.map(|message| Sent {
                message,
                id: message.id(),
                block: number,
                transaction: block.hash,
            }));
            events.delivered.extend(block.delivered.map(|it| (number, it.id())));
        }
        let validators = crate::settings::accounts(&self.config.settings);
        let snapshot = Snapshot {
            settings: OnChain {
                owners: validators.clone(),
                validators,
                threshold: 2,
                owners_threshold: 2,
                ..OnChain::default()
            },
            sent: self.sent(side).count() as u32,
            held: self.held(side),
            left: U256::MAX,
            balance: U256::ZERO,
            nonce: self.nonce(side, self.keys[agent].address()),
        };
        let reading = Reading {
            from,
            tip: id(chain.len() - 1),
            last_final: id(self.last_final(side)),
            events,
            snapshot: Some(snapshot),
        };
        self.cores[agent].histories[side].apply(reading).unwrap();
    }

    fn step(&mut self, agent: usize, is_lost: bool) -> Option<Status> {
        self.now_ms += 10;
        let core = &mut self.cores[agent];
        core.settle();
        let next = core.histories.home.tip?.number + 1;
        let blocks = self
            .chains
            .home
            .iter()
            .take(next as usize)
            .skip(core.signature_pool.next as usize);
        for entry in blocks.flat_map(|block| &block.entries) {
            core.signature_pool.add(&core.histories, entry);
        }
        core.signature_pool.next = next;
        let step = core.step(&self.config, self.now_ms)?;
        for side in Side::BOTH {
            let outbox = &mut self.cores[agent].outboxes[side];
            let new = step.jobs[side]
                .iter()
                .map(|job| outbox.submit(job.clone(), 1, self.now_ms));
            let new: Vec<Unsigned> = new.flatten().collect();
            for transaction in step.again[side].iter().chain(&new) {
                self.execute(self.keys[agent].address(), side, transaction, is_lost);
            }
        }
        Some(step.status)
    }

    fn execute(&mut self, signer: Address, side: Side, transaction: &Unsigned, is_lost: bool) {
        let mut block = Block {
            sender: Some(signer),
            ..Block::default()
        };
        let published = Hook::publishCall::abi_decode(&transaction.data);
        for entry in published.map(|call| call.entries).unwrap_or_default() {
            let origin = Side::BOTH[usize::from(entry.kind)];
            let mut finals = self.chains[origin][..=self.last_final(origin)]
                .iter()
                .filter_map(|it| it.sent);
            assert!(finals.any(|it| it.id() == entry.subject), "invariant 1");
            let before = self.signed.insert((signer, entry.kind, entry.nonce), entry.subject);
            assert!(before.is_none_or(|id| id == entry.subject), "invariant 2");
            block.entries.push(signed(signer, &entry));
        }
        if let Ok(call) = Mailbox::processCall::abi_decode(&transaction.data) {
            let message = Message::decode(&call.message).unwrap();
            let digest = self.deployment.digest(side.other(), &message, 0);
            let recover = |bytes: &[u8]| {
                let r = B256::from_slice(&bytes[..32]);
                let s = B256::from_slice(&bytes[32..64]);
                Signature { r, s, v: bytes[64] }.signer(digest)
            };
            let signers: BTreeSet<_> = call.metadata[68..].chunks(65).filter_map(recover).collect();
            assert_eq!(self.keys.iter().filter(|it| signers.contains(&it.address())).count(), 2);
            block.delivered = self.delivered(side).all(|it| it != message).then_some(message);
        }
        if !is_lost && transaction.nonce == self.nonce(side, signer) {
            self.mine(side, block);
        }
    }

    fn play(&mut self, moves: &[Move]) {
        for next in moves {
            match *next {
                Move::Transfer(Side::Home, amount) if self.held(Side::Home) < U256::from(amount) => {}
                Move::Transfer(side, amount) => {
                    let nonce = self.sent(side).count() as u32;
                    let recipient = Address::repeat_byte(7);
                    let sent = Some(self.deployment.message(side, nonce, recipient, U256::from(amount)));
                    self.mine(
                        side,
                        Block {
                            sent,
                            ..Block::default()
                        },
                    );
                }
                Move::Mine => self.mine(Side::Foreign, Block::default()),
                Move::Reorganise(depth) => {
                    let kept = self.chains.foreign.len().saturating_sub(depth);
                    self.chains.foreign.truncate(kept.max(self.final_height + 1));
                }
                Move::Restart(agent) => self.cores[agent] = Core::new(self.deployment, self.keys[agent].clone()),
                Move::Read(agent, side) => self.read(agent, side),
                Move::Step(agent, is_lost) => {
                    let problems = self.step(agent, is_lost).unwrap_or_default().problems;
                    let mut causes = problems.iter().map(|it| it.cause);
                    let is_quiet = causes.all(|it| matches!(it, Cause::CatchingUp | Cause::TransactionsStuck));
                    assert!(is_quiet, "a false alarm: {problems:?}");
                }
            }
        }
    }

    fn look(&mut self, agent: usize) -> Status {
        // A side that was rewound has the other read again.
        for side in [Side::Foreign, Side::Home, Side::Foreign] {
            self.read(agent, side);
        }
        self.step(agent, false).unwrap()
    }

    fn finish(&mut self) {
        for _ in 0..40 {
            self.mine(Side::Foreign, Block::default());
            (0..AGENTS).for_each(|agent| drop(self.look(agent)));
        }
    }
}

fn signed(signer: Address, entry: &Hook::Entry) -> Hook::Signed {
    Hook::Signed {
        signer,
        subject: entry.subject,
        kind: entry.kind,
        nonce: entry.nonce,
        era: entry.era,
        r: entry.r,
        s: entry.s,
        v: entry.v,
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn every_transfer_completes_without_a_false_alarm(moves in moves()) {
        let mut world = World::new();
        world.play(&[Move::Transfer(Side::Foreign, 9)]);
        world.finish();
        world.play(&moves);
        world.finish();
        for origin in Side::BOTH {
            prop_assert_eq!(world.sent(origin).count(), world.delivered(origin.other()).count());
        }
        let status = world.look(0);
        prop_assert_eq!(status.problems, []);
        prop_assert_eq!(status.sums.map(|it| it.locked), Some(world.held(Side::Home)));
    }

    #[test]
    fn nothing_is_signed_once_a_paid_transfer_is_taken_back(
        moves in moves(),
        side in prop::sample::select(Side::BOTH.to_vec()),
        restarted in prop::collection::vec(0..AGENTS, 0..4),
    ) {
        let mut world = World::new();
        world.play(&[Move::Transfer(Side::Foreign, 9), Move::Transfer(Side::Foreign, 200)]);
        world.finish();
        world.play(&[Move::Transfer(Side::Home, 5)]);
        world.play(&moves);
        world.finish();
        let last = world.chains[side].iter().rposition(|block| block.sent.is_some()).unwrap();
        world.chains[side].truncate(last);
        world.final_height = world.final_height.min(world.chains.foreign.len() - 1);
        world.play(&restarted.into_iter().map(Move::Restart).collect::<Vec<_>>());
        // Another message with the same nonce.
        world.play(&[Move::Transfer(side, 77)]);
        let before = world.signed.clone();
        world.finish();
        world.now_ms += world.config.timing.patience_ms;
        for agent in 0..AGENTS {
            let status = world.look(agent);
            prop_assert!(status.problem(Cause::Unreconciled).is_some_and(|it| it.remedy.ends_with("to 1")));
        }
        prop_assert_eq!(world.signed, before);
    }

    #[test]
    fn replacements_are_accepted_by_pools_and_bounded(prices in prop::collection::vec(1..1_000_000_u128, 1..30)) {
        let market = |price| Fees { max: price, tip: Some(price / 3) };
        let mut outbox = Outbox::new(1, Address::ZERO);
        let purpose = Purpose::Deliver(B256::ZERO);
        outbox.advance(7, U256::MAX);
        outbox.market = market(prices[0]);
        let call = Call { to: Address::ZERO, data: [1].into() };
        let mut last = outbox.submit(Job { purposes: vec![purpose], call }, 1, 0).unwrap();
        for (turn, price) in (1..).zip(prices) {
            outbox.market = market(price);
            let next = outbox.due(&[purpose].into(), turn * TURN_MS, TURN_MS).remove(0);
            prop_assert!(next.nonce == 7 && next.data == last.data && next.fees.max >= price);
            let old = last.fees;
            let new = next.fees;
            let is_raised = new.max * 10 >= old.max * 11 && new.tip.unwrap() * 10 >= old.tip.unwrap() * 11;
            prop_assert!(new == old || is_raised && new.max <= 4 * price);
            last = next;
        }
    }
}

#[test]
fn a_nonce_that_a_reorganisation_has_freed_is_filled() {
    let mut outbox = Outbox::new(1, Address::ZERO);
    outbox.advance(7, U256::ZERO);
    let call = Call {
        to: Address::ZERO,
        data: [1].into(),
    };
    let purposes = vec![Purpose::Deliver(B256::ZERO)];
    outbox.submit(Job { purposes, call }, 1, 0).unwrap();
    outbox.advance(5, U256::ZERO);
    let due = outbox.due(&BTreeSet::new(), TURN_MS, TURN_MS);
    let due: Vec<_> = due.iter().map(|it| (it.nonce, it.data.len())).collect();
    assert_eq!(due, [(5, 0), (6, 0), (7, 0)]);
}

#[test]
fn junk_of_a_validator_is_bounded_and_that_of_others_dropped() {
    let mut world = World::new();
    let junk = world.keys[2].address();
    let stranger = Address::repeat_byte(5);
    let entry = |nonce| Hook::Entry {
        kind: signature_pool::kind(Side::Foreign),
        nonce,
        ..Hook::Entry::default()
    };
    let entries = (0..3000).flat_map(|it| [junk, stranger].map(|signer| signed(signer, &entry(it))));
    let entries = entries.collect();
    world.mine(
        Side::Home,
        Block {
            entries,
            ..Block::default()
        },
    );
    world.look(0);
    assert_eq!(world.cores[0].signature_pool.unknown().count(), UNKNOWN_MAX);
    world.now_ms += world.config.timing.patience_ms;
    let problems = world.look(0).problems;
    assert!(matches!(&problems[..], [it] if it.cause == Cause::FalseSignature && it.message.starts_with("agency-c")));
}
