//! The bridge agent's answer to `GET /status`. Amounts are in the token's smallest unit.

use std::ops::{Index, IndexMut};

use alloy_primitives::{Address, B256, Bytes, U256};
use serde::{Deserialize, Serialize};

use crate::{Cause, Fee, Finality, Limits, Problem};

/// One of a bridge's two chains.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Side {
    /// The chain on which the token is locked. Deposits begin here.
    #[default]
    Foreign,
    /// The group on which the wrapped token is minted. Withdrawals begin here.
    Home,
}

impl Side {
    /// Both sides of the bridge, the foreign chain first.
    pub const BOTH: [Self; 2] = [Self::Foreign, Self::Home];

    /// Returns the opposite side of the bridge.
    #[must_use]
    pub const fn other(self) -> Self {
        match self {
            Self::Foreign => Self::Home,
            Self::Home => Self::Foreign,
        }
    }

    /// Returns the side's name as used in JSON and metric labels.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Foreign => "foreign",
            Self::Home => "home",
        }
    }

    /// Returns what a transfer from this side is called: "deposit" or "withdrawal".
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

/// A pair of values, one for each of the bridge's two chains. It can be indexed by `Side`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sides<T> {
    pub foreign: T,
    pub home: T,
}

impl<T> Sides<T> {
    /// Creates a pair by calling `value` for each side.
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
    /// The bridge agent's account, on both chains.
    pub account: Address,
    /// The bridge agent's current problems, most severe first. An agent that is starting reports [`Cause::CatchingUp`].
    pub problems: Vec<Problem>,
    /// The bridged token. Like `chains` and `sums`, it is `None` until both chains have been read.
    pub token: Option<Token>,
    pub chains: Option<Sides<ChainStatus>>,
    pub sums: Option<Sums>,
    /// The [fingerprint](crate::Settings::fingerprint) of the declared settings with which the contracts were compared.
    pub compared: Option<B256>,
    /// Up to [`Status::TRANSFERS_MAX`] transfers: the undelivered ones, oldest first, followed by recently delivered
    /// ones, newest first.
    pub transfers: Vec<Transfer>,
}

impl Status {
    /// The maximum number of transfers that a status lists.
    pub const TRANSFERS_MAX: usize = 50;

    /// Returns the most severe problem that is not merely a warning. The bridge agent is ready if there is none.
    pub fn obstacle(&self) -> Option<&Problem> {
        self.problems.iter().find(|problem| !problem.cause.is_warning())
    }

    /// Returns the first problem with the given cause, if any.
    pub fn problem(&self, cause: Cause) -> Option<&Problem> {
        self.problems.iter().find(|problem| problem.cause == cause)
    }
}

/// The metadata of the bridged token, which the wrapped token shares. The name and symbol come from a contract, so
/// escape them before display.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Token {
    /// The token's address on the foreign chain. The wrapped token has the address of the group's router contract.
    pub address: Address,
    pub name: String,
    pub symbol: String,
    pub decimals: u8,
}

/// The status of the bridge on one chain: contract addresses, block heights and the current settings.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct ChainStatus {
    pub chain_id: u64,
    /// The 32-bit identifier of the chain in Hyperlane messages.
    pub domain: u32,
    pub router: Address,
    pub mailbox: Address,
    pub hook: Address,
    pub safe: Address,
    /// The newest block that was read.
    pub head: u64,
    pub final_height: u64,
    pub finality: Finality,
    /// The balance of the bridge agent's account, in wei. It needs none on a group.
    pub gas_balance: U256,
    pub validators: Vec<Address>,
    pub threshold: u8,
    pub limits: Limits,
    /// The fee for a transfer from this chain.
    pub fee: Fee,
    /// The amount that can still be delivered to this chain under the daily limit.
    pub left_today: U256,
    /// Whether only listed accounts may receive bridge transfers sent from this chain.
    pub has_allow_list: bool,
    pub paused: bool,
    /// The bridge's current epoch on this chain. Each resumption begins a new one.
    pub epoch: u64,
    /// The total number of transfers sent from this chain.
    pub sent: u64,
    /// The number of transfers from this chain that are not yet delivered.
    pub under_way: u64,
}

/// The totals with which the bridge agent checks that the wrapped token is fully backed: `locked` must be at least
/// `supply` plus `under_way`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Sums {
    pub locked: U256,
    /// The total supply of the wrapped token.
    pub supply: U256,
    /// The total amount of undelivered transfers in both directions.
    pub under_way: U256,
}

impl Sums {
    /// Returns the amount by which the locked tokens fall short of the wrapped supply plus undelivered transfers, or 0
    /// if they suffice.
    pub fn deficit(&self) -> U256 {
        self.supply.saturating_add(self.under_way).saturating_sub(self.locked)
    }
}

/// A token transfer over the bridge: a deposit from the foreign chain to the group, or a withdrawal in the other
/// direction.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Transfer {
    /// Hyperlane's id of the message.
    pub id: B256,
    pub origin: Side,
    pub nonce: u32,
    /// The hash of the transaction that sent the transfer on its origin chain, or `None` if that is not known yet.
    pub transaction: Option<B256>,
    pub block: u64,
    pub recipient: Address,
    pub amount: U256,
    pub stage: Stage,
    /// The destination's validators that have signed the transfer. Empty once it is delivered.
    pub signers: Vec<Address>,
    /// The call data that delivers the transfer, which anybody may send to the destination's Hyperlane mailbox
    /// contract. Present only in the stage `Deliverable`.
    pub delivery: Option<Bytes>,
}

/// The progress of a transfer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Stage {
    /// The block that contains the transfer is not yet final.
    #[default]
    Confirming,
    /// The transfer is final, but too few validators have signed it.
    Signing,
    Deliverable,
    Delivered,
    /// The owners have made sure that the transfer is never delivered, so that they can return its amount.
    Cancelled,
    /// The owners have returned the amount of a cancelled transfer. Only commands tell this stage from `Cancelled`.
    Refunded,
}

impl Stage {
    /// Returns whether a transfer in this stage is no longer under way.
    pub const fn has_ended(self) -> bool {
        matches!(self, Self::Delivered | Self::Cancelled | Self::Refunded)
    }
}
