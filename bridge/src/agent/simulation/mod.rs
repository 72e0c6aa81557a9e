//! Runs the agents' decision logic on a model of two chains, under random faults that follow from a seed.
//!
//! The faults are reorganisations, forks of the group by one agency, lost final blocks, endpoints that lag or lie, lost
//! transactions, restarts, refunds, and a dishonest minority of signers that sees every signature and signs every pause. `world` checks the invariants
//! of spec/bridge.md throughout. At the end the faults stop, and every transfer must arrive.
//!
//! `ALTHING_BRIDGE_SEEDS=FIRST..END` selects the seeds. A failure prints the one to replay.

mod chain;
mod scenarios;
mod world;

use std::collections::BTreeMap;
use std::ops::Range;
use std::panic::{catch_unwind, resume_unwind};

use alloy_primitives::{Address, B256, U256, keccak256};
use althing_bridge_types::{Cause, Side};

use self::world::{DEPTH, Distortion, TURN_MS, World, is_forkable, toggle_sealer};
use crate::Signature;
use crate::abi::Hook;
use crate::agent::signature_pool;

const MOVES: usize = 150;
/// The number of rounds of all honest agents within which every transfer must arrive once the faults have stopped.
const ROUNDS_MAX: usize = 200;

/// One run: a world, the faults that it may have, and its random numbers.
struct Run {
    world: World,
    random: B256,
    forks: bool,
    loses_blocks: bool,
    /// Whether something has happened that an honest agent should report.
    has_cause_for_alarm: bool,
    /// Whether one agency has been able to fork the group, which is the only cause for an honest agent to sign a pause.
    has_forked: bool,
}

impl Run {
    fn new(seed: u64) -> Self {
        let count = 3 + seed as usize % 3;
        let mut run = Self {
            world: World::new(count),
            random: U256::from(seed).into(),
            forks: seed % 4 >= 2,
            loses_blocks: seed % 8 >= 5,
            has_cause_for_alarm: false,
            has_forked: false,
        };
        let tolerated = count - usize::from(run.world.config.settings.threshold);
        for agent in 0..run.below(tolerated + 1) {
            run.world.agents[agent].is_honest = false;
        }
        run
    }

    fn below(&mut self, bound: usize) -> usize {
        self.random = keccak256(self.random);
        usize::from(u16::from_be_bytes([self.random[0], self.random[1]])) % bound
    }

    /// Returns true once in `times`.
    fn once_in(&mut self, times: usize) -> bool {
        self.below(times) == 0
    }

    fn side(&mut self) -> Side {
        Side::BOTH[self.below(2)]
    }

    fn agent(&mut self) -> usize {
        self.below(self.world.agents.len())
    }

    fn play(&mut self) {
        self.world.transfer(Side::Foreign, 1000);
        self.settle();
        for _ in 0..MOVES {
            match self.below(100) {
                0..10 => self.transfer(),
                10..20 => self.world.mine(Side::Foreign, |_, _| ()),
                20..24 => self.reorganise(),
                24..27 => {
                    let agent = self.agent();
                    self.world.restart(agent);
                }
                27..31 => self.lie(),
                31..37 => self.attack(),
                37..43 if self.forks => self.fork(),
                43..45 if self.loses_blocks => self.lose_blocks(),
                45..47 => self.refund(),
                _ => self.act(),
            }
            self.world.check_backing();
            assert!(
                self.has_forked || !self.world.is_paused(),
                "a minority has paused the bridge"
            );
        }
        if is_forkable(self.world.head(Side::Home)) {
            self.world.mine(Side::Home, |block, _| toggle_sealer(block));
        }
        self.world.fork = None;
        self.settle();
        self.attack();
        self.world.check_backing();
    }

    fn transfer(&mut self) {
        let side = self.side();
        let amount = 1 + self.below(200) as u64;
        self.world.transfer(side, amount);
    }

    /// Refunds the oldest deposit that is under way, if it is final.
    fn refund(&mut self) {
        let world = &mut self.world;
        let final_count = world.chains.foreign[world.final_height].sent.len();
        let oldest = world.under_way(Side::Foreign).next().copied();
        let is_covered = world.deficit().is_zero() && !is_forkable(world.head(Side::Home)) && world.fork.is_none();
        if let Some(deposit) = oldest.filter(|it| is_covered && (it.nonce as usize) < final_count) {
            world.refund(deposit);
        }
    }

    /// Replaces blocks of the foreign chain that are not final.
    fn reorganise(&mut self) {
        let depth = 1 + self.below(DEPTH);
        let chain = &mut self.world.chains.foreign;
        chain.truncate(chain.len().saturating_sub(depth).max(self.world.final_height + 1));
    }

    /// Lets one agent read what its endpoints give, and act on it.
    fn act(&mut self) {
        let agent = self.agent();
        for side in Side::BOTH {
            let distortion = Distortion {
                lag: self.below(10).saturating_sub(7),
                is_partial: self.once_in(10),
                hides_tokens: self.once_in(400),
            };
            self.has_cause_for_alarm |= distortion.hides_tokens;
            if !self.once_in(5) {
                self.world.read(agent, side, distortion);
            }
        }
        let gas = if self.once_in(15) { 16_000_000 } else { 1 };
        let is_lost = self.once_in(10);
        let problems = self.world.step(agent, gas, is_lost).unwrap_or_default().problems;
        if self.world.agents[agent].is_honest && !self.has_cause_for_alarm {
            assert!(
                problems.iter().all(|it| it.cause > Cause::UnsafeGroup),
                "a false alarm: {problems:?}"
            );
        }
    }

    /// Makes the endpoints of a faulty agency invent a final deposit, or lets it sign a pause or publish an invalid signature.
    fn lie(&mut self) {
        let agent = self.agent();
        if self.world.agents[agent].is_honest {
            return;
        }
        if self.once_in(3) {
            let side = self.side();
            let settings = &self.world.head(side).settings;
            let subject = self.world.deployment.pause_digest(side, settings);
            let key = &self.world.agents[agent].key;
            let Signature { r, s, v } = key.sign(subject).unwrap();
            let entry = Hook::Entry {
                subject,
                kind: signature_pool::PAUSE,
                nonce: 0,
                epoch: settings.epoch,
                r,
                s,
                v,
            };
            let event = chain::signed(key.address(), &entry);
            return self.world.mine(Side::Home, |block, _| block.entries.push(event));
        }
        if self.once_in(3) {
            let Some(sent) = self.world.head(Side::Foreign).sent.last().copied() else {
                return;
            };
            let entry = Hook::Entry {
                subject: sent.id,
                kind: signature_pool::kind(Side::Foreign),
                nonce: sent.message.nonce,
                ..Hook::Entry::default()
            };
            let event = chain::signed(self.world.agents[agent].key.address(), &entry);
            self.world.mine(Side::Home, |block, _| block.entries.push(event));
            return;
        }
        let mut lie = self.world.chains.foreign.clone();
        let invent =
            |block: &mut chain::Block, deployment: &_| block.depart(deployment, Side::Foreign, U256::from(9999));
        lie.push(self.world.child(Side::Foreign, lie.last().unwrap(), invent));
        self.world.agents[agent].lie = Some(lie);
    }

    /// Delivers every message that the broadcast signatures and those of the faulty agencies suffice for.
    fn attack(&mut self) {
        let world = &mut self.world;
        for (id, (origin, message)) in world.messages.clone() {
            let side = origin.other();
            let settings = &world.head(side).settings;
            if world.head(side).has_arrived(id) {
                continue;
            }
            let Some(mut signatures) = world.signatures.get(&(id, settings.epoch)).cloned() else {
                continue;
            };
            let digest = world.deployment.digest(origin, &message, settings);
            let faulty = world.agents.iter().filter(|it| !it.is_honest);
            signatures.extend(faulty.map(|it| (it.key.address(), it.key.sign(digest).unwrap())));
            if let Some(call) = world.deployment.delivery(origin, &message, settings, &signatures) {
                world.mine(side, |block, deployment| {
                    block.execute(deployment, side, Address::ZERO, &call.data);
                });
            }
        }
    }

    /// Takes the next step of a fork: a vote lets one agency fork the group, it withdraws the same tokens on two branches,
    /// it replays on both the vote that ends its power, and the nodes on the abandoned branch return.
    fn fork(&mut self) {
        self.has_cause_for_alarm = true;
        self.has_forked = true;
        let is_open = is_forkable(self.world.head(Side::Home));
        if self.world.fork.is_none() {
            if !is_open {
                return self.world.mine(Side::Home, |block, _| toggle_sealer(block));
            }
            self.world.fork = Some(self.world.chains.home.clone());
            for agent in 0..self.world.agents.len() {
                self.world.agents[agent].is_on_fork = self.once_in(2);
            }
        }
        if !is_open {
            self.world.fork = None;
        } else if self.once_in(2) {
            // The small withdrawal gives the large one another nonce than on the surviving branch.
            let held = self.world.head(Side::Home).held.to::<u64>() / 2;
            for amount in [1, held] {
                self.world
                    .mine_fork(|block, deployment| block.depart(deployment, Side::Home, U256::from(amount)));
            }
            self.world.transfer(Side::Home, held);
        } else {
            self.world.mine_fork(|block, _| toggle_sealer(block));
            self.world.mine(Side::Home, |block, _| toggle_sealer(block));
        }
    }

    /// Takes final blocks back: by a deep reorganisation, a restore of the group, or a recovery.
    fn lose_blocks(&mut self) {
        self.has_cause_for_alarm = true;
        self.world.has_lost_blocks = true;
        self.world.fork = None;
        let side = self.side();
        let lost = 1 + self.below(12);
        let chain = &mut self.world.chains[side];
        chain.truncate(chain.len().saturating_sub(lost).max(1));
        self.world.final_height = self.world.final_height.min(self.world.chains.foreign.len() - 1);
        if side == Side::Home && self.once_in(2) {
            self.world.mine(side, |block, _| {
                block.group.get_or_insert_default().recovered = Some(block.number)
            });
        }
    }

    /// Runs the honest agents without faults until every transfer has arrived. The owners do what the agents ask for.
    fn settle(&mut self) {
        let world = &mut self.world;
        let honest: Vec<_> = (0..world.agents.len())
            .filter(|it| world.agents[*it].is_honest)
            .collect();
        let mut statuses = BTreeMap::new();
        for round in 1..=ROUNDS_MAX {
            world.mine(Side::Foreign, |_, _| ());
            world.now_ms += if round % 10 == 0 {
                world.config.timing.patience_ms + 1
            } else {
                TURN_MS / 3
            };
            for agent in &honest {
                statuses.insert(agent, world.look(*agent).problems);
            }
            let is_unreconciled = statuses.values().flatten().any(|it| it.cause == Cause::Unreconciled);
            if is_unreconciled || world.is_paused() {
                world.resume();
                continue;
            }
            world.check_backing();
            let deficit = world.deficit();
            if !deficit.is_zero() {
                world.mine(Side::Foreign, |block, _| block.held += deficit);
            }
            let is_done = |side| world.under_way(side).count() == 0;
            if Side::BOTH.into_iter().all(is_done) && statuses.values().flatten().all(|it| it.cause.is_warning()) {
                return;
            }
        }
        panic!("the bridge has stalled: {statuses:#?}");
    }
}

fn seeds() -> Range<u64> {
    let Ok(text) = std::env::var("ALTHING_BRIDGE_SEEDS") else {
        return 0..240;
    };
    let (first, end) = text.split_once("..").expect("ALTHING_BRIDGE_SEEDS is FIRST..END");
    first.parse().unwrap()..end.parse().unwrap()
}

#[test]
fn random_faults_break_no_invariant_and_every_transfer_arrives() {
    for seed in seeds() {
        if let Err(panic) = catch_unwind(|| Run::new(seed).play()) {
            eprintln!("replay with ALTHING_BRIDGE_SEEDS={seed}..{}", seed + 1);
            resume_unwind(panic);
        }
    }
}
