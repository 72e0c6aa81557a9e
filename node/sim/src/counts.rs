//! Counters of unusual events, used to confirm that runs exercise the intended faults.

macro_rules! counts {
    ($($(#[$doc:meta])* $name:ident: $label:literal,)+) => {
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
        pub struct Counts {
            $($(#[$doc])* pub $name: u64,)+
        }

        impl Counts {
            /// Every count with its name, in order.
            pub fn rows(&self) -> Vec<(&'static str, u64)> {
                vec![$(($label, self.$name),)+]
            }

            /// Adds another run's counts.
            pub fn add(&mut self, other: &Self) {
                $(self.$name += other.$name;)+
            }
        }
    };
}

counts! {
    /// Packets lost by chance.
    dropped: "packets dropped",
    duplicated: "packets duplicated",
    late: "packets very late",
    /// Packets that overtook an earlier one of the same link.
    reordered: "packets reordered",
    /// Packets that a partition blocked.
    cut_off: "packets cut off by a split",
    splits: "splits of the network",
    /// Processes killed.
    crashes: "crashes",
    /// Crashes that tore off records not yet durable.
    torn_logs: "crashes that tore the vote log",
    /// Crashes between the decision of a block and its writing.
    unwritten_blocks: "crashes before a decided block was written",
    lost_logs: "vote logs lost",
    lost_ledgers: "ledgers lost",
    clock_jumps: "jumps of all clocks",
    sole_founders: "groups that began with one sealer",
    /// Abstention heights determined.
    abstentions: "abstentions through a height",
    /// Abstentions ended because a quorum had not begun.
    beginnings: "votes freed by a quorum that had not begun",
    /// Signatures of its own that showed a node the loss of its votes.
    lost_votes: "lost votes found by their signature",
    lost_votes_in_messages: "of those, in a relayed message",
    /// Runs without progress, because sealers missed the beginning and others were faulty.
    failed_beginnings: "new groups stopped by a fault",
    /// Runs without progress, because more sealers lost their disks or lied than the group tolerates.
    lost_quorums: "groups that need a recovery",
    /// Byzantine identities.
    liars: "liars",
    twins: "liars that are twins",
    equivocators: "liars that equivocate",
    /// Liars that withhold messages.
    silent: "liars that are silent",
    /// Liars that forge signatures, claims and views.
    forgers: "liars that forge",
    /// Liars that forge a new view against what others decide.
    usurpers: "liars that usurp the next view",
    amnesiacs: "liars without memory",
    lying_sync: "liars in sync",
    withholders: "liars that hide their newest blocks",
    bad_blocks: "liars that propose bad blocks",
    body_swappers: "liars that swap the bodies of blocks",
    /// Blocks sent with another body than their header's.
    swapped_bodies: "bodies swapped",
    /// New views proposed without the round changes they need.
    forged_views: "new views forged",
    /// Proposals and votes that contradict another of the same liar.
    equivocations: "equivocations sent",
    /// Forged sync responses.
    sync_lies: "lying answers of sync",
    false_heights: "false heights announced",
    withheld_blocks: "blocks withheld from sync",
    /// Decided blocks that a liar handed over as a round change and a certificate.
    relayed_certificates: "old certificates relayed",
    /// Proofs of a double signature that honest nodes found.
    evidence: "double signatures proven",
    /// Messages with good signatures that honest nodes refused.
    refused: "messages refused",
    /// Messages with bad signatures that honest nodes refused.
    unsigned: "messages with a bad signature",
    /// Blocks that an honest node took from sync.
    imported: "blocks taken from sync",
    /// Blocks that an honest node wrote.
    written: "blocks written",
    /// Blocks that an honest node wrote with a certificate of a view above 0.
    later_views: "blocks written of a later view",
    /// Blocks that an honest node wrote with 1 MiB of transactions or more.
    large_blocks: "blocks written of 1 MiB or more",
    /// Those of which two do not fit one message.
    largest_blocks: "blocks written of 4 MiB or more",
    /// Heights at which the sealers changed.
    membership_changes: "membership changes",
    /// Transactions submitted before healing.
    submitted: "transactions submitted in the chaos",
    replacements: "waiting transactions replaced",
    /// Each copy on each line counts.
    gossiped: "transactions sent to a peer",
    passed_on: "frames that an observer asked to pass on",
    compact_hits: "transactions of compact messages found",
    compact_misses: "transactions of compact messages requested",
    hidden_observers: "observers behind one member",
    slow_lines: "slow lines",
    /// Messages that spent a second or more on a line.
    slow_messages: "messages slowed by a line",
    /// Transactions that one node treats as pending and no leader includes.
    phantoms: "transactions executable on one node only",
}
