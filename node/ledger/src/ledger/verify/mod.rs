//! Checks every row of a store against the certified headers, while its node may go on writing.
//!
//! ```text
//! blocks:  0 to head, each proven by its certificate ──▶ the rows that it must have written ──▶ + tally
//! columns: every stored row up to that head ─────────────────────────────────────────────────▶ − tally ──▶ findings
//! state:   history and latest values, as each key's versions ────────────────────────────────▶ − tally
//! ```
//!
//! Nothing is executed. Memory does not grow with the ledger.

mod blocks;
mod columns;
mod state;
mod tally;

use std::collections::BTreeMap;

use althing_types::{Address, Block, CommitCertificate, Genesis, HashFn, NodeId, Receipt, SealerSet};

use self::tally::{Side, Tally};
use crate::storage::{Column, Storage, StorageError};
use crate::{keys, records};

/// A report names at most so many rows.
const FINDINGS_MAX: usize = 100;

/// The checks of a block that need consensus or execution. An error is a sentence about the row that was checked.
pub trait BlockRules {
    /// Compares the transactions with the header, and returns their senders.
    fn senders(&self, block: &Block) -> Result<Vec<Address>, String>;

    /// The sealers of the recovery that the block carries, if any.
    fn recovered_sealers(&self, block: &Block) -> Result<Option<SealerSet>, String>;

    /// Verifies the signatures only.
    fn certificate(&self, block: &Block, certificate: &CommitCertificate, sealers: &SealerSet) -> Result<(), String>;

    /// Compares the receipts with the header.
    fn receipts(&self, block: &Block, receipts: &[Receipt]) -> Result<(), String>;
}

/// A row that is changed, missing or added.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    pub column: Column,
    /// The row's key; only its beginning where `why` says that the row is one of several.
    pub key: Vec<u8>,
    pub why: String,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Verdict {
    /// The head when the check began.
    pub height: u64,
    /// Stored rows that were compared.
    pub rows: u64,
    pub findings: Vec<Finding>,
    /// Whether further rows may be wrong: the check ends at the first block that fails, and names only so many rows.
    pub is_partial: bool,
    /// Blocks from before a move into the store whose root includes a hash of the whole state. Their changes were compared only with the history.
    pub unproven_roots: u64,
}

/// How far a check has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    Block { height: u64, head: u64 },
    Rows { column: Column, done: u64 },
}

/// The inputs of a check. `genesis` and `node` are from the node's files, and are all that is trusted.
pub struct Verification<'a> {
    /// Its iterators may show later writes.
    pub store: &'a dyn Storage,
    pub genesis: &'a Genesis,
    pub node: NodeId,
    pub hash: HashFn,
    pub rules: &'a dyn BlockRules,
    pub progress: &'a dyn Fn(Progress),
}

/// Why a check ends early.
enum Stop {
    Found(Finding),
    Failed(StorageError),
}

impl From<StorageError> for Stop {
    fn from(error: StorageError) -> Self {
        Self::Failed(error)
    }
}

const MISSING: &str = "it is missing";
const ADDED: &str = "no block has written it";
const CHANGED: &str = "it differs from what the chain has written";

fn wrong(column: Column, key: &[u8], why: impl ToString) -> Stop {
    let (key, why) = (key.to_vec(), why.to_string());
    Stop::Found(Finding { column, key, why })
}

/// The records that blocks overwrite.
const OVERWRITTEN: [&[u8]; 3] = [keys::HEAD, keys::STATE_HASH, keys::INDEXED_BLOCKS];

/// A value; none if the row is absent.
type Row = Option<Vec<u8>>;

/// A check under way.
struct Check<'a> {
    of: &'a Verification<'a>,
    tally: Tally,
    findings: BTreeMap<(Column, Vec<u8>), String>,
    verdict: Verdict,
}

impl Verification<'_> {
    /// Reads the whole store about twice. An error says that it could not be read.
    pub fn run(&self) -> Result<Verdict, StorageError> {
        let mut check = Check {
            of: self,
            tally: Tally::new(),
            findings: BTreeMap::new(),
            verdict: Verdict::default(),
        };
        match check.all() {
            Ok(()) => {}
            Err(Stop::Failed(error)) => return Err(error),
            Err(Stop::Found(Finding { column, key, why })) => {
                check.note(column, &key, &why);
                check.verdict.is_partial = true;
            }
        }
        let findings = check.findings.into_iter();
        Ok(Verdict {
            findings: findings
                .map(|((column, key), why)| Finding { column, key, why })
                .collect(),
            ..check.verdict
        })
    }

    fn required(&self, column: Column, key: &[u8]) -> Result<Vec<u8>, Stop> {
        self.store.get(column, key)?.ok_or_else(|| wrong(column, key, MISSING))
    }

    fn head(&self) -> Result<u64, Stop> {
        let head = records::decode::<records::HeadRecord>(|| "head".into(), &self.required(Column::Meta, keys::HEAD)?);
        Ok(head.map_err(|error| wrong(Column::Meta, keys::HEAD, error))?.height)
    }

    /// The head's height, and the values of [`OVERWRITTEN`] as of that block.
    fn snapshot(&self) -> Result<(u64, Vec<Row>), Stop> {
        for _ in 0..1_000 {
            let height = self.head()?;
            let values = OVERWRITTEN.iter().map(|key| self.store.get(Column::Meta, key));
            let values = values.collect::<Result<_, _>>()?;
            if self.head()? == height {
                return Ok((height, values));
            }
        }
        let why = "blocks come faster than the store answers; try again with less load";
        Err(StorageError::Unavailable(why.into()).into())
    }
}

impl Check<'_> {
    fn all(&mut self) -> Result<(), Stop> {
        let (height, overwritten) = self.of.snapshot()?;
        self.verdict.height = height;
        self.blocks(&overwritten)?;
        self.columns()?;
        self.versions()?;
        let (unmatched, is_complete) = std::mem::replace(&mut self.tally, Tally::new()).finish();
        self.verdict.is_partial |= !is_complete;
        for same in unmatched.chunk_by(|one, next| (one.kind, &one.key) == (next.kind, &next.key)) {
            let [row, others @ ..] = same else { continue };
            let why = match (row.side, others) {
                (Side::Expected, []) => MISSING,
                (Side::Stored, []) => ADDED,
                _ => CHANGED,
            };
            if let Some(column) = Column::ALL.into_iter().find(|it| *it as u8 == row.kind) {
                self.note(column, &row.key, why);
            }
        }
        self.blame_versions(&unmatched)?;
        if !is_complete && self.findings.is_empty() {
            return Err(wrong(
                Column::Meta,
                &[],
                "too many rows of the store are wrong to name one",
            ));
        }
        Ok(())
    }

    fn expect(&mut self, column: Column, key: &[u8], value: &[u8]) {
        self.tally.add(Side::Expected, column as u8, key, value);
    }

    /// The first reason for a row stays.
    fn note(&mut self, column: Column, key: &[u8], why: &str) {
        if self.findings.len() < FINDINGS_MAX {
            self.findings
                .entry((column, key.to_vec()))
                .or_insert_with(|| why.to_owned());
        } else {
            self.verdict.is_partial = true;
        }
    }
}
