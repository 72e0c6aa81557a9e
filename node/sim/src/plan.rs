//! The configuration of a run, which is drawn from the seed before the first node starts.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use althing_consensus::{Protocol, protocol_of};
use althing_types::config::StorageEngine;
use althing_types::config::{GroupConfig, Retention};
use althing_types::genesis::{AccountText, Committee, ConsensusKind, Cryptography, SOURCE_BLOCKS, Seat, StateKind};
use althing_types::{BLOCK_LIMIT_BLOCKS, FaultModel, Genesis, GroupId, NodeId, SealerSet};
use clap::ValueEnum;

use crate::env::suite::{Crypto, IDENTITIES_MAX};
use crate::invariants::links::RECIPIENTS;
use crate::random::Random;
use crate::swarm::{Fault, Feature, Selection};
use crate::trace::Verbosity;

/// The greatest number of sealers.
pub(crate) const SEALERS_MAX: usize = 7;
/// The numbers of the accounts that may have seats in the committee.
pub(crate) const SEAT_ACCOUNTS: RangeInclusive<u64> = 1..=5;
/// The number of the account that signs the transactions of clients.
pub(crate) const CLIENT: u64 = 10;
/// The wei with which that account starts, if it sends generated programs and the genesis names no snapshot.
const CLIENT_BALANCE: u64 = 1_000;
const PROTOCOLS: [(Feature, ConsensusKind); 3] = [
    (Feature::Pbft, ConsensusKind::Pbft),
    (Feature::Raft, ConsensusKind::Raft),
    (Feature::Aura, ConsensusKind::Aura),
];

/// Restrictions on what a seed draws. By default there are none.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// Features that every run has in addition to its random ones, unless another feature excludes them. Of several protocols, a run
    /// draws one.
    pub features: Vec<Feature>,
    /// If not empty, every run has these faults and no others.
    pub faults: Vec<Fault>,
    pub verbosity: Verbosity,
}

/// The group of one run. An *identity* is the index of a node key.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    pub(crate) selected: Selection,
    pub(crate) crypto: Crypto,
    pub(crate) genesis: Genesis,
    /// The node ID of each identity, ascending.
    pub(crate) ids: Vec<NodeId>,
    /// The contents of `group.N.ini` for each identity.
    pub(crate) configs: Vec<GroupConfig>,
    /// The identity that is never admitted.
    pub(crate) outsider: Option<usize>,
    /// The number of blocks that the founders make before other nodes start.
    pub(crate) history: u64,
    /// The number of sealers at the end of the setup.
    pub(crate) sealers: usize,
}

impl Plan {
    /// A PBFT group with default settings. `founders` are the identities of its first sealers.
    pub(crate) fn new(crypto: Crypto, nodes: usize, founders: impl IntoIterator<Item = usize>) -> Self {
        let ids: Vec<NodeId> = crypto.keys[..nodes]
            .iter()
            .map(|key| NodeId::new(key.public_key()))
            .collect();
        let sealers = SealerSet::new(founders.into_iter().map(|identity| ids[identity]).collect());
        let group = GroupId::try_from(1_u32).expect("1 is a group number");
        let mut genesis = Genesis::with_defaults(1, group, sealers).expect("1 is a chain ID");
        genesis.committee = committee(&crypto, &[1, 1, 1], 50);
        Self {
            selected: Selection::default(),
            sealers: genesis.sealers.len(),
            crypto,
            genesis,
            ids,
            configs: vec![GroupConfig::default(); nodes],
            outsider: None,
            history: 0,
        }
    }

    pub(crate) fn draw(random: &mut Random, options: &Options) -> Self {
        let selected = draw_selection(random, options);
        let has = |feature| selected.features.contains(&feature);
        // A small group tolerates no lying sealer.
        let is_small = random.per_mille(if selected.faults.contains(&Fault::Liar) {
            100
        } else {
            350
        });
        let sealers = if is_small {
            1 + random.index(3)
        } else {
            [4, 4, 4, 4, 5, 6, SEALERS_MAX][random.index(7)]
        };
        // The founders of a false chain are replaced during the setup.
        let retirees = if selected.faults.contains(&Fault::FalseChain) {
            2 - usize::from(has(Feature::SoleFounder))
        } else {
            0
        };
        let sealers = if retirees > 0 { sealers.min(4) } else { sealers };
        let nodes = (sealers + retirees + random.index(3) + usize::from(has(Feature::Outsider))).min(IDENTITIES_MAX);
        let founders = if retirees > 0 {
            retirees
        } else if has(Feature::SoleFounder) {
            1
        } else if has(Feature::Retention) {
            // The time for the long history grows with the square of this number.
            sealers.min(2)
        } else {
            sealers
        };
        let first = random.index(nodes);
        let edition = Cryptography::of_sm_crypto(has(Feature::SmEdition));
        let crypto = Crypto::new(edition, has(Feature::RealSignatures));

        let mut plan = Self::new(
            crypto,
            nodes,
            (first..first + founders).map(|identity| identity % nodes),
        );
        plan.genesis.cryptography = edition;
        plan.outsider = has(Feature::Outsider).then_some((first + nodes - 1) % nodes);
        plan.sealers = sealers;
        plan.selected = selected;
        plan.draw_chain_settings(random);
        if plan.has(Feature::Links) {
            plan.add_recipients();
        }
        plan.configs = (0..nodes).map(|_| plan.draw_node_settings(random)).collect();
        plan
    }

    fn draw_chain_settings(&mut self, random: &mut Random) {
        let has = |feature| self.selected.features.contains(&feature);
        let weights = Vec::from_iter((0..random.between(1, 4)).map(|_| [1, 1, 1, 2, 3, 10][random.index(6)]));
        self.genesis.committee = committee(&self.crypto, &weights, [50, 50, 50, 66, 75, 99][random.index(6)]);
        let consensus = &mut self.genesis.consensus;
        // A short timeout fits more rounds into a run.
        consensus.timeout_ms = [1_000, 3_000][random.index(2)];
        if let Some((_, kind)) = PROTOCOLS.into_iter().find(|(feature, _)| has(*feature)) {
            consensus.kind = kind;
        }
        consensus.max_transactions = [4, 16, 1_000][random.index(3)];
        if has(Feature::Backlog) {
            consensus.max_transactions = 4;
        }
        consensus.heartbeat_ms = has(Feature::Heartbeat).then(|| random.between(500, 5_000));
        // The shortest step is below a round trip of many runs, and the longest is above the round timeout.
        let step_ms = random.choose([100, 500, 1_000, 1_000, 1_000, 2_000, 2_000, 2_000, 2_000, 5_000]);
        consensus.step_ms = if has(Feature::Aura) { step_ms } else { None };
        if has(Feature::Extension) && random.per_mille(300) {
            self.genesis.extensions = althing_program_generator::extension::switched_on();
        }
        if has(Feature::Trie) {
            self.genesis.state = StateKind::Mpt;
        }
        if has(Feature::Snapshots) {
            self.genesis.snapshot_interval = random.between(10, 16);
            self.history = random.below(24);
        }
        if has(Feature::GenesisSnapshot) {
            // A short source has all its heights within the windows of block hashes and block limits.
            let highest = [0, 30, 3 * BLOCK_LIMIT_BLOCKS, *SOURCE_BLOCKS.end()][random.index(4)];
            let source_block = random.per_mille(900).then(|| random.between(0, highest));
            self.genesis.snapshot = Some(crate::genesis_snapshot::named(source_block));
        } else if has(Feature::Programs) {
            let client = AccountText {
                address: format!("{:#x}", self.crypto.account(CLIENT).address()),
                balance: Some(CLIENT_BALANCE.to_string()),
                ..AccountText::default()
            };
            self.genesis.accounts = vec![client].try_into().expect("one account with a balance is valid");
        }
        if has(Feature::Retention) {
            // Headers are pruned only in the longer history.
            self.history += BLOCK_LIMIT_BLOCKS + [10, 10, 290][random.index(3)];
        }
    }

    /// Puts the contracts that receive messages into the genesis. The clients' account gets no coins then.
    fn add_recipients(&mut self) {
        let accounts = RECIPIENTS.map(|(address, code)| AccountText {
            address: format!("{address:#x}"),
            code: Some(alloy_primitives::hex::encode_prefixed(code)),
            ..AccountText::default()
        });
        self.genesis.accounts = Vec::from(accounts).try_into().expect("these contracts are valid");
    }

    fn draw_node_settings(&self, random: &mut Random) -> GroupConfig {
        let mut config = GroupConfig {
            index_accounts: random.per_mille(300),
            block_burst: [0, 3, 100][random.index(3)],
            ..GroupConfig::default()
        };
        config.archive = !self.has(Feature::Retention) && random.per_mille(150);
        config.store.local_blocks = [16, 10_000][random.index(2)];
        if self.has(Feature::Retention) && random.per_mille(500) {
            config.retention = Retention {
                blocks: Some(random.between(1, BLOCK_LIMIT_BLOCKS)),
                days: None,
                copies: random.between(1, 3) as u32,
            };
        } else if self.has(Feature::Databases) && random.per_mille(600) {
            use_database(&mut config);
        }
        config
    }

    pub(crate) fn has(&self, feature: Feature) -> bool {
        self.selected.features.contains(&feature)
    }

    /// Whether this node is a founder that the setup votes out, so that it can offer a false chain.
    pub(crate) fn retires(&self, id: &NodeId) -> bool {
        self.selected.faults.contains(&Fault::FalseChain) && self.genesis.sealers.contains(id)
    }

    pub(crate) fn protocol(&self) -> &'static dyn Protocol {
        protocol_of(self.genesis.consensus.kind)
    }

    pub(crate) const fn fault_model(&self) -> FaultModel {
        self.genesis.consensus.kind.fault_model()
    }

    /// The quorum of this many sealers. The formulas repeat spec/ledger.md, so that a mistake in the node's own cannot hide itself.
    pub(crate) const fn quorum(&self, sealers: usize) -> usize {
        match self.fault_model() {
            FaultModel::Byzantine => sealers - (sealers - 1) / 3,
            FaultModel::Crash => sealers / 2 + 1,
        }
    }

    pub(crate) fn identity(&self, id: &NodeId) -> Option<usize> {
        self.ids.binary_search(id).ok()
    }
}

/// A committee whose first seats have these weights.
fn committee(crypto: &Crypto, weights: &[u32], threshold: u32) -> Committee {
    let seats = SEAT_ACCOUNTS.zip(weights).map(|(number, weight)| Seat {
        account: crypto.account(number).address(),
        weight: *weight,
    });
    let mut seats = Vec::from_iter(seats);
    seats.sort();
    Committee { seats, threshold }
}

/// Makes a node keep its ledger in a database.
pub(crate) fn use_database(config: &mut GroupConfig) {
    config.storage = StorageEngine::PostgreSql;
    config.store.connection = "store".to_owned();
}

fn draw_selection(random: &mut Random, options: &Options) -> Selection {
    // Runs with few faults reach states that many faults would prevent, and the other way round.
    let density = [100, 250, 500][random.index(3)];
    // The options change no draw, so that leaving out one fault changes nothing else of a seed's group.
    let chance = |fault| match fault {
        Fault::Liar => 600,
        Fault::HeldMessages => 750,
        _ => density,
    };
    let all = Fault::value_variants().iter().copied();
    let mut faults: BTreeSet<Fault> = all.filter(|fault| random.per_mille(chance(*fault))).collect();
    // A false snapshot or chain needs a node that downloads one.
    if faults.contains(&Fault::FalseSnapshot) || faults.contains(&Fault::FalseChain) {
        faults.insert(Fault::LostDisk);
    }
    if !options.faults.is_empty() {
        faults = options.faults.iter().copied().collect();
    }

    let mut features: BTreeSet<Feature> = options.features.iter().copied().collect();
    let is_drawn = |feature: &&Feature| **feature != Feature::Links && random.per_mille(chance_of(**feature));
    features.extend(Feature::value_variants().iter().filter(is_drawn));
    let all_protocols = PROTOCOLS.map(|(protocol, _)| protocol);
    let mut named: Vec<Feature> = all_protocols
        .into_iter()
        .filter(|protocol| features.remove(protocol))
        .collect();
    if features.contains(&Feature::Links) {
        // A gateway verifies the peer's signatures on the real curves, and accepts no certificate of Raft.
        features.insert(Feature::RealSignatures);
        features.retain(|it| !matches!(it, Feature::Retention | Feature::GenesisSnapshot));
        named.retain(|it| *it != Feature::Raft);
        if named.is_empty() {
            named = vec![Feature::Pbft, Feature::Aura];
        }
    }
    features.extend(random.choose(if named.is_empty() { all_protocols.into() } else { named }));
    if features.contains(&Feature::Retention) {
        features.insert(Feature::Snapshots);
    }
    if faults.contains(&Fault::OldDisk) || faults.contains(&Fault::FalseChain) {
        features.insert(Feature::Checkpoints);
    }
    for (feature, excluded) in [
        (Feature::Aura, Feature::Heartbeat),
        (Feature::SmEdition, Feature::Replacements),
        (Feature::Retention, Feature::NewGroup),
        (Feature::Retention, Feature::RealSignatures),
    ] {
        if features.contains(&feature) {
            features.remove(&excluded);
        }
    }
    if features.contains(&Feature::RealSignatures) && options.faults.is_empty() {
        faults.insert(Fault::FalseHints);
    }
    faults.retain(|fault| features.iter().all(|feature| feature.allows(*fault)));
    Selection { features, faults }
}

/// The probability of a feature, per mille. The rare ones take much time.
const fn chance_of(feature: Feature) -> u64 {
    match feature {
        Feature::Pbft | Feature::Raft | Feature::Aura | Feature::Recovery | Feature::Links => 0,
        Feature::RealSignatures => 20,
        Feature::Retention => 25,
        Feature::Documents => 80,
        Feature::GenesisSnapshot => 200,
        Feature::SmEdition | Feature::NewGroup | Feature::Outsider | Feature::Heartbeat | Feature::Backlog => 200,
        Feature::Databases
        | Feature::Trie
        | Feature::Encryption
        | Feature::SoleFounder
        | Feature::Programs
        | Feature::Leases
        | Feature::ProtocolUpgrade
        | Feature::Extension
        | Feature::Replacements => 300,
        Feature::Snapshots | Feature::MembershipChanges | Feature::CommitteeChanges | Feature::Checkpoints => 500,
    }
}
