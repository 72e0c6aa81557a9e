//! The simulated chains and agents, and the invariants that are checked whenever an agent acts.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use alloy_primitives::{Address, B256, Bytes, U256};
use alloy_sol_types::SolCall;
use althing_bridge_types::{Chain, Config, Endpoints, Finality, Founding, KnownOwners, Side, Sides, Status, Timing};
use althing_types::NodeId;

use super::chain::{Block, Branch};
use crate::abi::{Hook, Mailbox};
use crate::agent::core::Core;
use crate::agent::reading::{GroupState, Reading, Snapshot};
use crate::agent::signature_pool::PAUSE;
use crate::safe::SafeState;
use crate::testing::{key, settings};
use crate::{Deployment, Fees, Key, Message, OnChain, Signature, Unsigned};

pub(super) const TURN_MS: u64 = 100;
/// The number of the foreign chain's newest blocks that are not final.
pub(super) const DEPTH: usize = 3;
/// The number of sealers in a group that no agency can fork. Each has an agency of its own.
const SEALERS: u8 = 4;

/// The ways in which an endpoint can give less than the newest state.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Distortion {
    /// The number of blocks by which the endpoint lags.
    pub lag: usize,
    /// Whether the reading ends after one entry of each record, as when they have more than a reading takes.
    pub is_partial: bool,
    /// Whether the endpoint says that the lock is empty.
    pub hides_tokens: bool,
}

/// One agency's agent.
pub(super) struct Agent {
    pub core: Core,
    pub key: Key,
    /// Whether the agency is honest, and its endpoints give only blocks that exist.
    pub is_honest: bool,
    /// Whether its node follows the other branch of a forked group.
    pub is_on_fork: bool,
    /// An invented foreign chain that its endpoints serve.
    pub lie: Option<Branch>,
    /// The message that it has signed since its start, by origin, epoch and nonce.
    signed: BTreeMap<(Side, u64, u32), B256>,
}

pub(super) struct World {
    pub deployment: Deployment,
    pub config: Config,
    pub chains: Sides<Branch>,
    /// The number of the foreign chain's newest final block.
    pub final_height: usize,
    /// The branch of a forked group that will be abandoned.
    pub fork: Option<Branch>,
    pub agents: Vec<Agent>,
    /// Every signature of a transfer that an agent has broadcast, by message id and epoch. An attacker sees them all.
    pub signatures: BTreeMap<(B256, u64), BTreeMap<Address, Signature>>,
    /// Every message that has ever left a branch of a chain, with its origin.
    pub messages: BTreeMap<B256, (Side, Message)>,
    /// Whether a chain has lost final blocks for another reason than a fork by one agency. That can cause a deficit.
    pub has_lost_blocks: bool,
    pub now_ms: u64,
    blocks: u64,
}

pub(super) fn sealer(number: u8) -> NodeId {
    format!("{number:0128x}").parse().unwrap()
}

impl World {
    /// Creates a bridge of `count` honest agents, of which a majority must sign.
    pub(super) fn new(count: usize) -> Self {
        let keys: Vec<Key> = (0..count).map(|it| key(&it.to_string()).unwrap()).collect();
        let settings = settings(&keys, count as u8 / 2 + 1);
        // The further sealer is a second one of the first agency.
        let agency = |number: u8| format!("agency-{}", number % SEALERS);
        let owners = KnownOwners {
            nodes: (0..=SEALERS).map(|it| (sealer(it), agency(it))).collect(),
            seats: (0..SEALERS).map(|it| (Address::repeat_byte(it), agency(it))).collect(),
        };
        let chain = |side: Side| Chain {
            chain_id: 1 + side as u64,
            endpoints: Endpoints::File("urls".into()),
            finality: Finality::Finalized,
            contracts: Address::repeat_byte(1 + side as u8),
            owners: (side == Side::Home).then(|| owners.clone()),
        };
        let validators = Vec::from_iter(settings.agents());
        let first_block = |side| Block {
            settings: OnChain {
                safe: SafeState {
                    owners: Vec::from_iter(settings.owners()),
                    threshold: settings.threshold,
                    nonce: 0,
                },
                validators: validators.clone(),
                threshold: settings.threshold,
                limits: settings.limits,
                fee: crate::settings::fee_on(side, settings.withdrawal_fee),
                founding: Founding::of(&settings),
                ..OnChain::default()
            },
            group: (side == Side::Home).then(|| GroupState {
                sealers: (0..SEALERS).map(sealer).collect(),
                seats: owners.seats.keys().map(|account| (*account, 1)).collect(),
                required_weight: 3,
                ..GroupState::default()
            }),
            ..Block::default()
        };
        let chains = Sides::from_fn(|side| vec![Rc::new(first_block(side))]);
        let config = Config {
            bridge: String::new(),
            agency: String::new(),
            key_file: "key".into(),
            chains: Sides::from_fn(chain),
            token: Address::repeat_byte(9),
            founding: None,
            settings,
            paid_deliveries_per_day: 1000,
            timing: Timing {
                poll_ms: 1,
                turn_ms: TURN_MS,
                patience_ms: 1_000_000,
            },
        };
        let deployment = Deployment::of(&config);
        let agent = |key: Key| Agent {
            core: Core::new(deployment, key.clone()),
            key,
            is_honest: true,
            is_on_fork: false,
            lie: None,
            signed: BTreeMap::new(),
        };
        Self {
            agents: keys.into_iter().map(agent).collect(),
            chains,
            final_height: 0,
            fork: None,
            signatures: BTreeMap::new(),
            messages: BTreeMap::new(),
            has_lost_blocks: false,
            now_ms: 0,
            blocks: 0,
            deployment,
            config,
        }
    }

    pub(super) fn head(&self, side: Side) -> &Block {
        self.chains[side].last().unwrap()
    }

    /// Returns the successor of `parent` that `change` produces.
    pub(super) fn child(
        &mut self,
        side: Side,
        parent: &Block,
        change: impl FnOnce(&mut Block, &Deployment),
    ) -> Rc<Block> {
        self.blocks += 1;
        let mut block = Block {
            number: parent.number + 1,
            hash: U256::from(self.blocks).into(),
            entries: Vec::new(),
            ..parent.clone()
        };
        change(&mut block, &self.deployment);
        let new = block.sent.iter().skip(parent.sent.len());
        self.messages.extend(new.map(|it| (it.id, (side, it.message))));
        Rc::new(block)
    }

    /// Adds a block to the branch of `side` that survives.
    pub(super) fn mine(&mut self, side: Side, change: impl FnOnce(&mut Block, &Deployment)) {
        let parent = Rc::clone(self.chains[side].last().unwrap());
        let block = self.child(side, &parent, change);
        self.chains[side].push(block);
        self.final_height = self
            .final_height
            .max(self.chains.foreign.len().saturating_sub(DEPTH + 1));
    }

    /// Adds a block to the other branch of a forked group, unless that has lost the quorum by a change of its sealers.
    pub(super) fn mine_fork(&mut self, change: impl FnOnce(&mut Block, &Deployment)) {
        let Some(parent) = self.fork.as_ref().and_then(|it| it.last().cloned()) else {
            return;
        };
        if is_forkable(&parent) {
            let block = self.child(Side::Home, &parent, change);
            self.fork.get_or_insert_default().push(block);
        }
    }

    pub(super) fn transfer(&mut self, side: Side, amount: u64) {
        self.mine(side, |block, deployment| {
            block.depart(deployment, side, U256::from(amount))
        });
    }

    /// Cancels a deposit that is under way, and refunds it, as the owners do.
    pub(super) fn refund(&mut self, deposit: Message) {
        self.mine(Side::Home, |block, _| block.record_arrival(deposit.id(), true));
        self.mine(Side::Foreign, |block, _| {
            block.record_arrival(deposit.id(), true);
            block.held -= deposit.amount;
        });
    }

    /// Resumes both sides in the next epoch, as the owners do.
    pub(super) fn resume(&mut self) {
        let epochs = Side::BOTH.map(|side| self.head(side).settings.epoch);
        for side in Side::BOTH {
            self.mine(side, |block, _| {
                block.set_paused(false);
                block.settings.epoch = epochs[0].max(epochs[1]) + 1;
                block.settings.epoch_began = block.number;
            });
        }
    }

    pub(super) fn is_paused(&self) -> bool {
        Side::BOTH.iter().any(|side| self.head(*side).settings.paused)
    }

    pub(super) fn restart(&mut self, agent: usize) {
        let agent = &mut self.agents[agent];
        agent.core = Core::new(self.deployment, agent.key.clone());
        agent.signed.clear();
    }

    /// Returns the blocks that an agent's endpoints have.
    fn branch(&self, agent: usize, side: Side) -> &Branch {
        let agent = &self.agents[agent];
        let other = match side {
            Side::Foreign => agent.lie.as_ref(),
            Side::Home if agent.is_on_fork => self.fork.as_ref(),
            Side::Home => None,
        };
        other.unwrap_or(&self.chains[side])
    }

    /// Lets an agent read one chain, as `edge` does.
    pub(super) fn read(&mut self, agent: usize, side: Side, distortion: Distortion) {
        let branch = self.branch(agent, side).clone();
        let has = |id: crate::agent::reading::BlockId| branch.get(id.number as usize).is_some_and(|it| it.id() == id);
        let final_height = match side {
            Side::Foreign if self.agents[agent].lie.is_none() => self.final_height,
            _ => usize::MAX,
        };
        let Agent { core, key, .. } = &mut self.agents[agent];
        if core.histories[side].anchor.is_some_and(|it| !has(it)) {
            core.rewind(side);
        }
        let history = &mut core.histories[side];
        let head = branch.len().saturating_sub(1 + distortion.lag);
        if (head as u64) < history.final_height() {
            return;
        }
        let block = &branch[head];
        let is_extended = history.tip.is_some_and(|it| has(it) && it.number <= block.number);
        let start = if is_extended {
            history.end()
        } else {
            history.final_end()
        };
        let limit = if distortion.is_partial { 1 } else { usize::MAX };
        let sent = &block.sent[start.sent as usize..];
        let arrivals = &block.arrivals[start.arrivals as usize..];
        let snapshot = Snapshot {
            settings: block.settings.clone(),
            held: if distortion.hides_tokens && side == Side::Foreign {
                U256::ZERO
            } else {
                block.held
            },
            left: U256::MAX,
            balance: U256::MAX,
            nonce: block.nonces.get(&key.address()).copied().unwrap_or_default(),
            group: block.group.clone(),
        };
        history.apply(Reading {
            tip: block.id(),
            last_final: branch[head.min(final_height)].id(),
            start,
            sent: sent.iter().take(limit).copied().collect(),
            arrivals: arrivals.iter().take(limit).copied().collect(),
            snapshot: (sent.len().max(arrivals.len()) <= limit).then_some(snapshot),
        });
        core.outboxes.foreign.market = Fees { max: 1, tip: None };
    }

    /// Lets an agent decide and send. Its endpoints estimate each transaction at `gas`, and lose them if `is_lost`.
    pub(super) fn step(&mut self, agent: usize, gas: u64, is_lost: bool) -> Option<Status> {
        self.now_ms += 10;
        let blocks = self.branch(agent, Side::Home).clone();
        let core = &mut self.agents[agent].core;
        core.settle();
        let next = core.histories.home.tip?.number + 1;
        let unread = blocks
            .iter()
            .take(next as usize)
            .skip(core.signature_pool.next as usize);
        for entry in unread.flat_map(|block| &block.entries) {
            core.signature_pool.add(&core.histories, entry);
        }
        core.signature_pool.next = next;
        let step = core.step(&self.config, self.now_ms)?;
        let muted = &self.agents[agent].core.signature_pool.muted;
        let is_wronged = |it: &Agent| it.is_honest && muted.contains_key(&it.key.address());
        assert!(
            self.has_lost_blocks || !self.agents.iter().any(is_wronged),
            "an honest agent is muted: {muted:?}"
        );
        for side in Side::BOTH {
            let mut transactions = step.again[side].clone();
            for job in &step.jobs[side] {
                self.check_signatures(agent, &job.call.data);
                let core = &mut self.agents[agent].core;
                transactions.extend(core.submit(&self.config, side, job.clone(), gas, self.now_ms));
            }
            for transaction in &transactions {
                let is_paid_delivery =
                    side == Side::Foreign && transaction.data.starts_with(&Mailbox::processCall::SELECTOR);
                assert!(
                    !is_paid_delivery || transaction.gas <= 1_000_000,
                    "a delivery costs too much"
                );
                if !is_lost {
                    self.include(agent, side, transaction);
                }
            }
        }
        Some(step.status)
    }

    /// Lets an agent read both chains without a fault, and act.
    pub(super) fn look(&mut self, agent: usize) -> Status {
        // After a chain has lost blocks, the agent forgets the other one too.
        for side in [Side::Foreign, Side::Home, Side::Foreign] {
            self.read(agent, side, Distortion::default());
        }
        self.step(agent, 1, false).unwrap()
    }

    fn include(&mut self, agent: usize, side: Side, transaction: &Unsigned) {
        let sender = self.agents[agent].key.address();
        let is_on_fork = side == Side::Home && self.agents[agent].is_on_fork && self.fork.is_some();
        let head = if is_on_fork {
            self.branch(agent, side).last().unwrap()
        } else {
            self.head(side)
        };
        if transaction.nonce != head.nonces.get(&sender).copied().unwrap_or_default() {
            return;
        }
        let run = |block: &mut Block, deployment: &Deployment| {
            *block.nonces.entry(sender).or_default() += 1;
            block.execute(deployment, side, sender, &transaction.data);
        };
        if is_on_fork {
            self.mine_fork(run);
        } else {
            self.mine(side, run);
        }
    }

    /// Records the signatures of transfers in a call, and checks invariants 1, 2, 4 and 8 of spec/bridge.md for them.
    fn check_signatures(&mut self, agent: usize, data: &Bytes) {
        let entries = Hook::publishCall::abi_decode(data)
            .map(|call| call.entries)
            .unwrap_or_default();
        for entry in entries.iter().filter(|it| it.kind != PAUSE) {
            let Hook::Entry { subject, r, s, v, .. } = *entry;
            let origin = Side::BOTH[usize::from(entry.kind)];
            let newest_final = match origin {
                Side::Foreign => &self.chains.foreign[self.final_height],
                Side::Home => self.chains.home.last().unwrap(),
            };
            let agent = &mut self.agents[agent];
            let known = self.signatures.entry((subject, entry.epoch)).or_default();
            known.insert(agent.key.address(), Signature { r, s, v });
            if !agent.is_honest {
                continue;
            }
            let is_real = newest_final.sent.iter().any(|it| it.id == subject);
            assert!(
                is_real || self.has_lost_blocks,
                "signed a transfer that is not final, or on an abandoned branch"
            );
            let before = agent.signed.insert((origin, entry.epoch, entry.nonce), subject);
            assert!(
                before.is_none_or(|id| id == subject),
                "signed two messages with one nonce"
            );
            let home = agent.core.histories.home.snapshot.as_ref().unwrap();
            let group = home.group.as_ref().unwrap();
            assert!(
                group.recovered <= Some(home.settings.epoch_began),
                "signed after a recovery"
            );
            assert_eq!(
                group.sealers.len(),
                usize::from(SEALERS),
                "signed while one agency can fork the group"
            );
        }
    }

    /// Returns the transfers that have left the surviving branch of `origin`, and have not arrived.
    pub(super) fn under_way(&self, origin: Side) -> impl Iterator<Item = &Message> {
        let waiting = self
            .head(origin)
            .sent
            .iter()
            .filter(move |it| Side::BOTH.iter().all(|side| !self.head(*side).has_arrived(it.id)));
        waiting.map(|it| &it.message)
    }

    /// Returns the amount that the lock lacks for the wrapped tokens and the transfers under way.
    pub(super) fn deficit(&self) -> U256 {
        let under_way: U256 = Side::BOTH
            .into_iter()
            .flat_map(|it| self.under_way(it))
            .map(|it| it.amount)
            .sum();
        (self.head(Side::Home).held + under_way).saturating_sub(self.head(Side::Foreign).held)
    }

    /// Checks invariant 3 of spec/bridge.md, and that everything which has arrived was really sent.
    pub(super) fn check_backing(&self) {
        if self.has_lost_blocks {
            return;
        }
        assert_eq!(self.deficit(), U256::ZERO, "the lock does not cover the wrapped tokens");
        for origin in Side::BOTH {
            let sent: BTreeSet<_> = self.head(origin).sent.iter().map(|it| it.id).collect();
            let arrivals = &self.head(origin.other()).arrivals;
            assert!(
                arrivals.iter().all(|it| it.is_cancelled || sent.contains(&it.id)),
                "a transfer that was never sent has arrived"
            );
        }
    }
}

/// Returns whether one agency can fork the group after `block`.
pub(super) fn is_forkable(block: &Block) -> bool {
    block
        .group
        .as_ref()
        .is_some_and(|it| it.sealers.len() > usize::from(SEALERS))
}

/// Applies a vote that gives the first agency a second sealer, or takes that away again.
pub(super) fn toggle_sealer(block: &mut Block) {
    let count = if is_forkable(block) { SEALERS } else { SEALERS + 1 };
    let group = block.group.get_or_insert_default();
    group.sealers = (0..count).map(sealer).collect();
    group.sealers_changed = Some(block.number);
}
