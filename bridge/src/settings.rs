//! Validates the bridge settings that an agency declares, and represents the settings in force on a chain.

use std::collections::BTreeSet;

use alloy_primitives::{Address, U256};
use althing_bridge_types::{Founding, Limits, Settings, Token};

use crate::abi::Hook;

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
    /// The owners of the Safe multi-signature wallet, in the order of its linked list. Changes made by bridge agents
    /// keep them equal to the validators.
    pub owners: Vec<Address>,
    pub owners_threshold: u8,
    /// The Safe's nonce, which is the number of transactions that it has executed.
    pub safe_nonce: u64,
    pub limits: Limits,
    /// Whether bridge transfers from this chain may go only to the recipients in `listed`. Declaring an allow-list sets
    /// this only on the foreign chain, so that withdrawals from the group's chain stay unrestricted.
    pub restricted: bool,
    pub listed: BTreeSet<Address>,
    pub paused: bool,
    pub epoch: u64,
    /// The Safe's owners and threshold at deployment. They had full control of the bridge until they were replaced.
    pub founding: Founding,
    pub token: Token,
    /// The block in which the Hyperlane mailbox contract was deployed. Searches for the bridge's events start here.
    pub first_block: u64,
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
/// reserved or listed twice, or the limits contradict each other.
pub fn check_settings(settings: &Settings) -> Result<(), InvalidSettings> {
    let refuse = |why: String| Err(InvalidSettings(why));
    let signers = &settings.signers;
    let threshold = usize::from(settings.threshold);
    if signers.len() > SIGNERS_MAX || !(1..=signers.len()).contains(&threshold) {
        return refuse(format!(
            "spec.threshold is {threshold} of {} signers; accepted are 2 to all of at most {SIGNERS_MAX}",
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
                "spec.signers: {account} of {agency} is not an account of its own; take it from the status of that agency's Bridge"
            ));
        }
    }
    let limits = Hook::Limits::from(settings.limits);
    if limits.minimum > limits.maximum || limits.maximum > limits.daily {
        return refuse(
            "spec.limits: the minimum must not exceed the maximum, and the maximum must not exceed the daily limit"
                .to_owned(),
        );
    }
    Ok(())
}

/// Returns the signers' accounts in ascending order, so that their order in a manifest does not matter.
pub(crate) fn accounts(settings: &Settings) -> Vec<Address> {
    let accounts: BTreeSet<_> = settings.signers.iter().map(|signer| signer.account).collect();
    accounts.into_iter().collect()
}

impl From<Limits> for Hook::Limits {
    fn from(limits: Limits) -> Self {
        let daily = limits.per_day.unwrap_or(U256::MAX);
        Self {
            minimum: limits.minimum.unwrap_or_default().max(U256::ONE),
            maximum: limits.per_transfer.unwrap_or(daily),
            daily,
        }
    }
}

impl From<Hook::Limits> for Limits {
    fn from(limits: Hook::Limits) -> Self {
        let unless = |absent, value| (value != absent).then_some(value);
        Self {
            minimum: unless(U256::ONE, limits.minimum),
            per_transfer: unless(U256::MAX, limits.maximum),
            per_day: unless(U256::MAX, limits.daily),
        }
    }
}
