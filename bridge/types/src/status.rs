//! The agent's answer to `GET /status`. Amounts are in the token's smallest unit.

use std::ops::{Index, IndexMut};

use alloy_primitives::{Address, B256, Bytes, U256};
use serde::{Deserialize, Serialize};

use crate::{Cause, Finality, Limits, Problem};

/// One of a bridge's two chains.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Side {
    /// The chain on which the token is locked. Deposits begin here.
    #[default]
    Foreign,
    /// The group that has the twin. Withdrawals begin here.
    Home,
}

impl Side {
    pub const BOTH: [Self; 2] = [Self::Foreign, Self::Home];

    #[must_use]
    pub const fn other(self) -> Self {
        match self {
            Self::Foreign => Self::Home,
            Self::Home => Self::Foreign,
        }
    }

    /// The name in JSON and metrics.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Foreign => "foreign",
            Self::Home => "home",
        }
    }

    /// The word for a transfer that begins on this side.
    pub const fn transfer(self) -> &'static str {
        match self {
            Self::Foreign => "deposit",
            Self::Home => "withdrawal",
        }
    }
}

impl std::fmt::Display for Side {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str(match self {
            Self::Foreign => "the foreign chain",
            Self::Home => "the group",
        })
    }
}

/// A value for each chain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sides<T> {
    pub foreign: T,
    pub home: T,
}

impl<T> Sides<T> {
    pub fn from_fn(mut value: impl FnMut(Side) -> T) -> Self {
        Self {
            foreign: value(Side::Foreign),
            home: value(Side::Home),
        }
    }
}

impl<T> Index<Side> for Sides<T> {
    type Output = T;

    fn index(&self, side: Side) -> &T {
        match side {
            Side::Foreign => &self.foreign,
            Side::Home => &self.home,
        }
    }
}

impl<T> IndexMut<Side> for Sides<T> {
    fn index_mut(&mut self, side: Side) -> &mut T {
        match side {
            Side::Foreign => &mut self.foreign,
            Side::Home => &mut self.home,
        }
    }
}

/// The bridge as one agent last saw it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Status {
    /// The agent's account, on both chains.
    pub account: Address,
    /// The gravest first. A starting agent has [`Cause::CatchingUp`].
    pub problems: Vec<Problem>,
    /// This, `chains` and `sums` are absent until both chains are read.
    pub token: Option<Token>,
    pub chains: Option<Sides<ChainStatus>>,
    pub sums: Option<Sums>,
    /// One for each side whose contracts differ from this agency's manifest.
    pub changes: Vec<Change>,
    /// At most [`Status::TRANSFERS_MAX`]: those under way, oldest first, then the last that were delivered, newest first.
    pub transfers: Vec<Transfer>,
}

impl Status {
    pub const TRANSFERS_MAX: usize = 50;

    /// The gravest problem that is more than a warning. The agent is ready if there is none.
    pub fn obstacle(&self) -> Option<&Problem> {
        self.problems.iter().find(|problem| !problem.cause.is_warning())
    }

    pub fn problem(&self, cause: Cause) -> Option<&Problem> {
        self.problems.iter().find(|problem| problem.cause == cause)
    }
}

/// The token, as its twin describes it. Its texts come from a contract: escape them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Token {
    /// On the foreign chain. The twin is the router of the group.
    pub address: Address,
    pub name: String,
    pub symbol: String,
    pub decimals: u8,
}

/// One chain, and the settings in force on it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ChainStatus {
    pub chain_id: u64,
    /// Hyperlane's number for the chain.
    pub domain: u32,
    pub router: Address,
    pub mailbox: Address,
    pub hook: Address,
    pub safe: Address,
    /// The newest block that was read.
    pub head: u64,
    pub final_height: u64,
    pub finality: Finality,
    /// The balance of the agent's account, in wei. It needs none on a group.
    pub gas_balance: U256,
    pub validators: Vec<Address>,
    pub threshold: u8,
    pub limits: Limits,
    /// The amount that the daily limit still lets be delivered here.
    pub left_today: Option<U256>,
    /// Whether only listed accounts may receive transfers that begin here.
    pub has_allow_list: bool,
    pub paused: bool,
    /// The number of the last reconciliation.
    pub era: u64,
    /// The number of transfers that ever began here.
    pub sent: u64,
    /// The number of those that are not yet delivered.
    pub under_way: u64,
}

/// The sums of the continuous check. `locked` must be at least `supply` plus `under_way`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Sums {
    pub locked: U256,
    /// Of the twin.
    pub supply: U256,
    /// In both directions.
    pub under_way: U256,
}

impl Sums {
    /// The amount that the lock lacks, or 0.
    pub fn deficit(&self) -> U256 {
        self.supply.saturating_add(self.under_way).saturating_sub(self.locked)
    }
}

/// The next transaction of a side's Safe, as this agency's manifest asks for it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Change {
    pub side: Side,
    /// Its effect, in words.
    pub summary: String,
    /// The owners of the Safe who have signed it.
    pub signers: Vec<Address>,
    pub needed: u8,
}

impl Change {
    /// Whether it lacks only its execution.
    pub fn is_signed(&self) -> bool {
        self.signers.len() >= usize::from(self.needed)
    }
}

/// A deposit or a withdrawal.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Transfer {
    /// Hyperlane's id of the message.
    pub id: B256,
    pub origin: Side,
    pub nonce: u32,
    /// The transaction and the block in which it began.
    pub transaction: B256,
    pub block: u64,
    pub recipient: Address,
    pub amount: U256,
    pub stage: Stage,
    /// The validators of the destination who have signed it. Empty once it is delivered.
    pub signers: Vec<Address>,
    /// While it is deliverable: the input of a call to the destination's mailbox, which anybody may send.
    pub delivery: Option<Bytes>,
}

/// The progress of a transfer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Stage {
    /// Its block is not yet final.
    #[default]
    Confirming,
    /// It has too few signatures.
    Signing,
    Deliverable,
    Delivered,
}
