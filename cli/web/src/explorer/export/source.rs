//! Fetches the list of an export in batches, newest first.

use std::collections::VecDeque;

use althing_types::B256;

use super::rows::{self, Row};
use crate::explorer::known::{Known, Memory};
use crate::explorer::view::recipients;
use crate::ledger::chain::{Chain, Position, Summary};
use crate::ledger::listing::ListFilter;
use crate::ledger::logs::{Entry, Scan, Step};

/// The number of transactions that `althing_getTransactions` returns at most.
const TRANSACTIONS_AT_ONCE: u64 = 100;
/// The number of gaps that a file names.
const GAPS_MAX: usize = 20;

/// The list that an export reads, and how far it has got.
pub(in crate::explorer) enum Source {
    Events(Scan),
    Transactions {
        filter: ListFilter,
        /// The position before which the list continues, or `None` once it has ended.
        remaining: Option<Position>,
    },
}

/// An entry of a list.
pub(super) enum Item {
    Event(Entry),
    Transaction(Summary),
}

/// Some entries of a list, and the ABIs that decode them.
#[derive(Default)]
pub(super) struct Batch {
    pub items: VecDeque<Item>,
    known: Known,
}

impl Batch {
    /// Removes and decodes the next entry.
    pub(super) fn next_row(&mut self) -> Option<Row> {
        Some(match self.items.pop_front()? {
            Item::Event(entry) => rows::of_event(&self.known, &entry),
            Item::Transaction(summary) => rows::of_transaction(&self.known, &summary),
        })
    }
}

/// The rest of a block whose events do not fit into one response, and are therefore read from its receipts.
struct CrowdedBlock {
    /// The transactions whose receipts remain to be read, the oldest first. There is at least one.
    transactions: Vec<B256>,
    /// The position before which the list continues.
    before: Position,
}

/// Reads a [`Source`], and records what no node could provide.
pub(super) struct Reader {
    source: Source,
    crowded: Option<CrowdedBlock>,
    gaps: Vec<String>,
}

impl Reader {
    pub(super) const fn new(source: Source) -> Self {
        Self {
            source,
            crowded: None,
            gaps: vec![],
        }
    }

    /// Returns the position before which the list continues, or `None` if it has ended.
    pub(super) fn remaining(&self) -> Option<Position> {
        match (&self.crowded, &self.source) {
            (Some(block), _) => Some(block.before),
            (None, Source::Events(scan)) => scan.remaining(),
            (None, Source::Transactions { remaining, .. }) => *remaining,
        }
    }

    /// Describes the parts of the list that have been left out so far, if any.
    pub(super) fn gaps(&self) -> Option<String> {
        (!self.gaps.is_empty()).then(|| self.gaps.join("; "))
    }

    /// Fetches the next batch, which may be empty. Call it only while something [remains](Self::remaining).
    pub(super) async fn next(&mut self, chain: Chain<'_>, memory: &Memory) -> anyhow::Result<Batch> {
        let (items, contracts, gap) = match &mut self.source {
            Source::Events(scan) => {
                let (entries, gap) = events(scan, &mut self.crowded, chain).await?;
                let contracts = entries.iter().map(|it| it.log.address).collect();
                (entries.into_iter().map(Item::Event).collect(), contracts, gap)
            }
            Source::Transactions { filter, remaining } => {
                let listing = filter.list(chain, *remaining, TRANSACTIONS_AT_ONCE).await?;
                *remaining = listing.next;
                let gap = listing
                    .is_pruned
                    .then(|| "no reachable node has the older blocks".to_owned());
                let contracts = recipients(&listing.transactions);
                (
                    listing.transactions.into_iter().map(Item::Transaction).collect(),
                    contracts,
                    gap,
                )
            }
        };
        self.gaps.extend(gap);
        if self.gaps.len() > GAPS_MAX {
            self.gaps.truncate(GAPS_MAX);
            self.gaps.push("and there are further gaps".to_owned());
        }
        let known = memory.identify(chain, contracts).await?;
        Ok(Batch { items, known })
    }
}

/// Fetches the next events, and describes those that had to be left out.
async fn events(
    scan: &mut Scan,
    crowded: &mut Option<CrowdedBlock>,
    chain: Chain<'_>,
) -> anyhow::Result<(Vec<Entry>, Option<String>)> {
    if let Some(mut block) = crowded.take()
        && let Some(hash) = block.transactions.pop()
    {
        let Some(entries) = scan.in_receipt(chain, hash).await? else {
            *crowded = Some(block).filter(|it| !it.transactions.is_empty());
            return Ok((vec![], Some(format!("transaction {hash} has too many events to read"))));
        };
        block.before = entries.last().map_or(block.before, Entry::position);
        *crowded = Some(block).filter(|it| !it.transactions.is_empty());
        return Ok((entries, None));
    }
    let before = scan.remaining();
    Ok(match scan.step(chain).await? {
        Step::Events(entries) => (entries, None),
        Step::Crowded(height) => {
            let transactions = chain.transaction_hashes(height).await?;
            let before = before.filter(|_| !transactions.is_empty());
            *crowded = before.map(|before| CrowdedBlock { transactions, before });
            (vec![], None)
        }
        Step::Pruned(height) => (vec![], Some(format!("no reachable node has the blocks up to {height}"))),
    })
}
