//! Counters of unusual events, used to confirm that runs exercise the intended faults.

macro_rules! counts {
    ($($name:ident: $label:literal,)+) => {
        /// How often each event has occurred, in one run or in many.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
        pub struct Counts {
            $(#[doc = concat!("The number of ", $label, ".")] pub $name: u64,)+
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
    events: "events",
    blocks: "blocks decided",
    later_views: "blocks decided after a failed round",
    overlaps: "blocks built or verified while their parent was being written",
    transactions: "transactions committed",
    link_messages: "messages of another group executed",
    frozen_links: "links frozen after a loss of blocks",
    faulty_transactions: "transactions that a leader found faulty",
    membership_changes: "changes of the sealers",
    committee_changes: "changes of the seats or the threshold",
    refused_votes: "calls of the committee refused",
    recoveries: "recoveries recorded in a block",
    lost_quorums: "stalls that the specification leaves to a recovery",
    removed_ledgers: "ledgers that an administrator had to remove",
    snapshot_joins: "joins from a snapshot",
    restores: "joins from a backup",
    takeovers: "joins from a database",
    lost_votes: "lost votes that a peer revealed",
    dropped: "messages dropped",
    duplicated: "messages duplicated",
    late: "messages that were very late",
    reordered: "messages reordered",
    cut_off: "messages cut off by a partition",
    splits: "partitions",
    gossiped: "transactions sent to a peer",
    compact_hits: "transactions of compact messages that were in the pool",
    compact_misses: "transactions of compact messages that were requested",
    held: "consensus messages held back",
    locks: "round changes that claimed a lock",
    runs_with_locks: "runs of PBFT or Aura in which a round change claimed a lock",
    byzantine_runs: "runs of PBFT or Aura",
    lies: "messages invented by a liar",
    falsified: "blocks and parts of snapshots sent with a false bit or field",
    relayed_certificates: "old certificates relayed",
    evidence: "double signatures proven",
    refused: "correctly signed messages refused",
}
