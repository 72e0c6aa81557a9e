//! Validates the bridge settings that an agency declares, and represents the settings in force on a chain.

use std::collections::BTreeSet;

use alloy_primitives::{Address, B256, U256};
use althing_bridge_types::{Fee, Founding, Limits, Settings, Side, Token, is_majority};

use crate::abi::Hook;
use crate::safe::SafeState;

const SIGNERS_MAX: usize = 32;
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
    /// The id of the last pause or resumption, which the signatures for the next one must name.
    pub state_id: B256,
    pub epoch: u64,
    /// The number of the block in which the epoch began. For epoch 0, that is the block that created the hook.
    pub epoch_began: u64,
    /// The Safe's owners and threshold at deployment. They had full control of the bridge until they were replaced.
    pub founding: Founding,
    pub token: Token,
}

/// The reason why declared bridge settings are invalid. Such settings are never deployed or signed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidSettings(String);

/// Validates the bridge settings that an agency declares.
///
/// # Errors
///
/// Fails if there are more than 32 signers, the threshold is no majority or one agency reaches it alone, an account is
/// reserved or listed twice, the limits contradict each other, or the fee is out of range.
pub fn check_settings(settings: &Settings) -> Result<(), InvalidSettings> {
    let refuse = |why: String| Err(InvalidSettings(why));
    let signers = &settings.signers;
    let threshold = usize::from(settings.threshold);
    if signers.len() > SIGNERS_MAX || !is_majority(threshold, signers.len()) {
        return refuse(format!(
            "spec.threshold is {threshold} of {} signers; accepted are a majority of at least 2, and at most {SIGNERS_MAX} signers",
            signers.len()
        ));
    }
    let mut accounts = BTreeSet::new();
    for signer in signers {
        let agency = &signer.agency;
        if signers.iter().filter(|it| it.agency == *agency).count() >= threshold {
            return refuse(format!(
                "{agency} alone reaches spec.threshold {threshold}, and could take all tokens; raise the threshold"
            ));
        }
        for account in [signer.account, signer.owner] {
            // A Safe marks the end of its list with address 1.
            if account <= Address::with_last_byte(1) || !accounts.insert(account) {
                return refuse(format!(
                    "spec.signers: {account} of {agency} is listed twice, or is a reserved address; each agent and each owner needs \
                     an account of its own"
                ));
            }
        }
    }
    let Limits {
        minimum,
        maximum,
        daily,
    } = settings.limits;
    if ![U256::ONE, minimum, maximum, daily, U256::from(u128::MAX)].is_sorted() {
        return refuse("spec.limits: accepted are 1 <= minimum <= maximum <= daily < 2^128".to_owned());
    }
    // Without a share of the amount, a holder could use up the daily limit for nothing by moving tokens back and forth.
    let fee = settings.withdrawal_fee;
    if !(1..=Fee::BASIS_POINTS_MAX).contains(&fee.basis_points) || fee.flat > U256::from(u128::MAX) {
        return refuse(format!(
            "spec.withdrawalFee: accepted are 1 to {} basisPoints, and a flat part below 2^128",
            Fee::BASIS_POINTS_MAX
        ));
    }
    Ok(())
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
