//! The features and faults from which a seed selects, and the record of which have occurred together.

use std::collections::BTreeSet;

use clap::ValueEnum;

/// A setting of the group, or something that its users do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum Feature {
    /// The consensus protocol PBFT.
    Pbft,
    /// The consensus protocol Raft.
    Raft,
    /// The consensus protocol Aura.
    Aura,
    /// The state is Ethereum's trie instead of a chain of digests.
    Trie,
    /// The hash and the cipher are those of the SM edition.
    SmEdition,
    /// Keys sign on the edition's curves, which is much slower than the substitute. Even a single forwarded signature is verified as a batch.
    RealSignatures,
    /// Ledgers and vote logs are encrypted.
    Encryption,
    /// The snapshot interval is short, and nodes join from snapshots.
    Snapshots,
    /// Some nodes prune old blocks. The setup makes over 1,000 blocks, because a node keeps that many.
    Retention,
    /// Some nodes keep their ledgers and vote logs in databases.
    Databases,
    /// The operator refreshes the nodes' checkpoints. Otherwise their files only say that the group has had blocks.
    Checkpoints,
    /// An idle group makes empty blocks.
    Heartbeat,
    /// The setup is skipped, so the faults begin before the first block.
    NewGroup,
    /// The genesis has one sealer.
    SoleFounder,
    /// The committee adds and removes sealers during the faults.
    MembershipChanges,
    /// The seats vote at random, also on their weights and the threshold. They withdraw votes, and their calls are repeated.
    CommitteeChanges,
    /// The seats request and return leases at random, and a client submits false liveness attestations.
    Leases,
    /// Nodes get a newer program, and the committee raises the protocol version.
    ProtocolUpgrade,
    /// The group has an extension, which clients call. The genesis names it, or nodes get a program with it and the committee votes.
    Extension,
    /// The committee signs a recovery. Only faults cause this.
    Recovery,
    /// One connected node is never admitted.
    Outsider,
    /// Clients send large transactions.
    Documents,
    /// Clients send Ethereum transactions, and replace them while they wait.
    Replacements,
    /// The genesis names a snapshot, whose chunks random members submit in any order. The group usually continues the block numbers of its source.
    GenesisSnapshot,
    /// Clients send more calls than a block holds, so that nodes execute a block while they write its parent.
    Backlog,
    /// Clients deploy and call generated programs, which move coins and use the system contracts.
    Programs,
    /// A second group runs beside the first. Their clients exchange messages over a link, with honest and hostile relayers.
    Links,
}

/// Something that goes wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum Fault {
    /// A node is stopped in an orderly way, and started later.
    Restart,
    /// A process is killed. Its unsynced writes survive.
    Crash,
    /// One machine, or all, lose power. Unsynced writes are lost or torn.
    PowerFailure,
    /// A machine loses power just before or after one of its next writes.
    CrashInWrite,
    /// A machine loses power just after it has sent a vote.
    PowerFailureAfterVote,
    /// A disk refuses new data for a while.
    FullDisk,
    /// A bit of a vote log changes.
    CorruptVoteLog,
    /// Reads of one column of a ledger fail their checksums.
    CorruptLedger,
    /// A node loses its ledger, its vote log, or both.
    LostDisk,
    /// Most nodes lose their disks at once.
    LostSite,
    /// Many nodes are down, the committee signs a recovery, and they return at any moment.
    LostQuorum,
    /// A node's disk returns to a copy that is behind a height which its operator has seen.
    OldDisk,
    /// A node loses its ledger, and restores a backup of any age and of any node, also one of a false chain.
    Restore,
    /// A node is offered backups in which a block, a change of sealers or a part of the snapshot is false or missing.
    FalseBackup,
    /// A second process with an empty disk claims a node's database, while the first goes on for a while.
    TwoOwners,
    /// A node's database returns to an earlier copy.
    DatabaseRollback,
    /// A node moves from its disk into a database, or back.
    EngineChange,
    /// The founders have been voted out, and offer a second chain of any length from the genesis.
    FalseChain,
    /// All clocks are wrong by a minute or a month for a while, in either direction.
    ClockJump,
    /// One clock is wrong by five minutes.
    WrongClock,
    /// The network splits.
    Partition,
    /// Only one node learns that a block is decided, and is then isolated.
    LoneCommit,
    /// Consensus messages are held back by round, kind and receiver, so that sealers lock blocks and change views.
    HeldMessages,
    /// Messages are dropped, repeated, delayed and reordered.
    LossyLinks,
    /// Some nodes have little bandwidth.
    SlowLines,
    /// One task of a node is not scheduled for seconds, and a block exceeds its time budget.
    SlowTask,
    /// The HSM with a node's key, or with the keys of all nodes, is down, fails now and then, or is slow.
    FailingSigner,
    /// Up to f sealers, and any observers, lie. Most of them draw their messages at random.
    Liar,
    /// The only sealer of the genesis lies after the group has grown.
    LyingFounder,
    /// A member sends false parts of snapshots.
    FalseSnapshot,
    /// A member sends false blocks and certificates to sync.
    FalseBlocks,
    /// A member forwards altered transactions, or false hints for their signatures.
    FalseHints,
    /// A node is given a recovery that has too few signatures, was altered after signing, or does not fit the chain.
    ForgedRecovery,
    /// A minority of the committee, and a stranger, vote for a new member.
    UnauthorisedVote,
    /// A client sends a committed transaction again.
    Replay,
    /// A client sends a transaction that breaks one rule, such as an expired one or one for another chain.
    InvalidTransaction,
    /// Clients send transactions that trigger a planted bug in execution: a panic, an error or a leader's wrong result.
    ExecutionBug,
}

impl Feature {
    /// Whether this feature can occur together with a fault. Raft tolerates no liar, and neither does a founder that is still alone.
    /// A link waits for as long as a group's time is ahead, which may be a month after a jump of its clocks.
    pub(crate) const fn allows(self, fault: Fault) -> bool {
        !matches!(
            (self, fault),
            (Self::Raft, Fault::Liar | Fault::LyingFounder)
                | (Self::NewGroup, Fault::LyingFounder | Fault::FalseChain)
                | (Self::Links, Fault::ClockJump)
        )
    }
}

/// A set of features and a set of faults.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Selection {
    pub features: BTreeSet<Feature>,
    pub faults: BTreeSet<Fault>,
}

/// The pairs of a feature and a fault that have occurred in the same run.
#[derive(Debug, Default)]
pub struct Coverage(BTreeSet<(Feature, Fault)>);

impl Coverage {
    /// Adds what one run has reached.
    pub fn add(&mut self, reached: &Selection) {
        for feature in &reached.features {
            self.0.extend(reached.faults.iter().map(|fault| (*feature, *fault)));
        }
    }

    /// The faults that no run has combined with this feature, apart from the impossible ones.
    pub fn missing(&self, feature: Feature) -> Vec<Fault> {
        let faults = Fault::value_variants().iter().copied();
        faults
            .filter(|fault| feature.allows(*fault) && !self.0.contains(&(feature, *fault)))
            .collect()
    }
}
