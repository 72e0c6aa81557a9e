//! Validates the bridge settings that an agency declares, and represents the settings in force on a chain.

use std::collections::BTreeSet;

use alloy_primitives::{Address, U256};
use althing_bridge_types::{Fee, Founding, Limits, Settings, Side, Token};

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
    /// The Safe that owns the contracts. Changes made by bridge agents keep its owners equal to the validators.
    pub safe: SafeState,
    pub limits: Limits,
    /// The fee for a transfer from this chain.
    pub fee: Fee,
    /// Whether bridge transfers from this chain may go only to the recipients in `listed`. Declaring an allow-list sets
    /// this only on the foreign chain, so that withdrawals from the group's chain stay unrestricted.
    pub restricted: bool,
    pub listed: BTreeSet<Address>,
    /// Whether the pause that follows the manifests is set. See also [`Self::is_closed`].
    pub paused: bool,
    /// Whether the agencies have paused the bridge by hand. They must then also end that pause by hand.
    pub is_emergency: bool,
    pub epoch: u64,
    /// The number of the block in which the epoch began. For epoch 0, that is the block that created the hook.
    pub epoch_began: u64,
    /// The Safe's owners and threshold at deployment. They had full control of the bridge until they were replaced.
    pub founding: Founding,
    pub token: Token,
}

impl OnChain {
    /// Returns whether either kind of pause is in force, so that the contracts refuse transfers and deliveries.
    pub const fn is_closed(&self) -> bool {
        self.paused || self.is_emergency
    }
}

/// The reason why declared bridge settings are invalid. Such settings are never deployed or signed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidSettings(String);

/// Validates the bridge settings that an agency declares.
///
/// # Errors
///
/// Fails if there are more than 32 signers, the threshold is out of range or one agency reaches it alone, an account is
/// reserved or listed twice, the limits contradict each other, or the fee is out of range.
pub fn check_settings(settings: &Settings) -> Result<(), InvalidSettings> {
    let refuse = |why: String| Err(InvalidSettings(why));
    let signers = &settings.signers;
    let threshold = usize::from(settings.threshold);
    if signers.len() > SIGNERS_MAX || !(1..=signers.len()).contains(&threshold) {
        return refuse(format!(
            "spec.threshold is {threshold} of {} signers; accepted are a threshold from 2 to the number of signers, and at most \
             {SIGNERS_MAX} signers",
            signers.len()
        ));
    }
    for signer in signers {
        let agency = &signer.agency;
        let account = signer.account;
        if signers.iter().filter(|it| it.agency == *agency).count() >= threshold {
            return refuse(format!(
                "{agency} alone reaches spec.threshold {threshold}, and could take all tokens; raise the threshold"
            ));
        }
        // A Safe marks the end of its list with address 1.
        if account <= Address::with_last_byte(1) || signers.iter().filter(|it| it.account == account).count() > 1 {
            return refuse(format!(
                "spec.signers: {account} of {agency} is not an account of its own (it is listed twice, or is a reserved address); take \
                 the account from the status of that agency's Bridge"
            ));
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

/// Returns the signers' accounts in ascending order, so that their order in a manifest does not matter.
pub(crate) fn accounts(settings: &Settings) -> Vec<Address> {
    let accounts: BTreeSet<_> = settings.signers.iter().map(|signer| signer.account).collect();
    accounts.into_iter().collect()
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
