//! The bridge's settings that are in force on a chain.

use std::collections::BTreeSet;

use alloy_primitives::{Address, B256, U256};
use althing_bridge_types::{Fee, Founding, Limits, Side, Token};

use crate::abi::Hook;
use crate::safe::SafeState;

/// The maximum number of accounts that one transaction adds to the allow-list, and also that it removes. Each costs
/// about 45,000 gas.
pub(crate) const LIST_STEP: usize = 64;

/// The bridge's current settings on one chain, as read from its contracts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OnChain {
    /// The accounts that sign transfers, in the order in which a delivery must list their signatures.
    pub validators: Vec<Address>,
    pub threshold: u8,
    /// The Safe that owns the contracts.
    pub safe: SafeState,
    pub limits: Limits,
    /// The fee for a transfer from this chain.
    pub fee: Fee,
    /// Whether bridge transfers from this chain may go only to the recipients in `listed`. Declaring an allow-list sets
    /// this only on the foreign chain, so that withdrawals from the group's chain stay unrestricted.
    pub restricted: bool,
    pub listed: BTreeSet<Address>,
    pub paused: bool,
    /// The id of the last pause or resumption, which the signatures of transfers and for the next pause must name.
    pub state_id: B256,
    pub epoch: u64,
    /// The number of the block in which the epoch began. For epoch 0, that is the block that created the hook.
    pub epoch_began: u64,
    /// The Safe's owners and threshold at deployment. They had full control of the bridge until they were replaced.
    pub founding: Founding,
    pub token: Token,
}

/// Returns the fee for a transfer from `side`. Deposits are free, because their senders pay for gas and agents do not.
pub(crate) fn fee_on(side: Side, withdrawal_fee: Fee) -> Fee {
    match side {
        Side::Foreign => Fee::default(),
        Side::Home => withdrawal_fee,
    }
}

impl From<Limits> for Hook::Limits {
    fn from(
        Limits {
            minimum,
            maximum,
            daily,
        }: Limits,
    ) -> Self {
        Self {
            minimum,
            maximum,
            daily,
        }
    }
}

impl From<Hook::Limits> for Limits {
    fn from(
        Hook::Limits {
            minimum,
            maximum,
            daily,
        }: Hook::Limits,
    ) -> Self {
        Self {
            minimum,
            maximum,
            daily,
        }
    }
}

impl From<Fee> for Hook::Fee {
    fn from(fee: Fee) -> Self {
        Self {
            flat: fee.flat,
            basisPoints: U256::from(fee.basis_points),
        }
    }
}

impl From<Hook::Fee> for Fee {
    fn from(fee: Hook::Fee) -> Self {
        Self {
            flat: fee.flat,
            basis_points: fee.basisPoints.saturating_to(),
        }
    }
}
