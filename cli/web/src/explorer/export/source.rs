//! Fetches the list of an export in batches, newest first.

use std::collections::VecDeque;

use super::rows::{self, Row};
use crate::explorer::housekeeping::TRANSACTIONS_AT_ONCE;
use crate::explorer::known::{Known, Memory};
use crate::explorer::view::recipients;
use crate::ledger::chain::{Chain, Position, Summary};
use crate::ledger::listing::ListFilter;
use crate::ledger::logs::{Entry, Scan, Step};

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

/// Reads a [`Source`], and records what no node could provide.
pub(super) struct Reader {
    source: Source,
    gaps: Vec<String>,
}

impl Reader {
    pub(super) const fn new(source: Source) -> Self {
        Self { source, gaps: vec![] }
    }

    /// Returns the position before which the list continues, or `None` if it has ended.
    pub(super) fn remaining(&self) -> Option<Position> {
        match &self.source {
            Source::Events(scan) => scan.remaining(),
            Source::Transactions { remaining, .. } => *remaining,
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
                let (entries, gap) = events(scan, chain).await?;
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
        let known = memory.identify_contracts(chain, contracts).await?;
        Ok(Batch { items, known })
    }
}

/// Fetches the next events, and describes those that had to be left out.
async fn events(scan: &mut Scan, chain: Chain<'_>) -> anyhow::Result<(Vec<Entry>, Option<String>)> {
    Ok(match scan.step(chain).await? {
        Step::Events(entries) => (entries, None),
        Step::Oversized(height) => (
            vec![],
            Some(format!(
                "a receipt in block {height} exceeds the node's rpc.max_response_bytes"
            )),
        ),
        Step::Pruned(height) => (vec![], Some(format!("no reachable node has the blocks up to {height}"))),
    })
}
