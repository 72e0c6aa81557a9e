//! The settings of a bridge: the rules for declared ones, and those in force.

use std::collections::BTreeSet;

use alloy_primitives::{Address, U256};
use althing_bridge_types::{Founding, Limits, Settings, Token};

use crate::abi::Hook;

const SIGNERS_MAX: usize = 32;
/// One transaction adds so many accounts to the allow-list, and removes as many. Each costs about 45,000 gas.
pub(crate) const LIST_STEP: usize = 64;

/// The settings in force on one chain.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OnChain {
    /// In the order that their signatures must have.
    pub validators: Vec<Address>,
    pub threshold: u8,
    /// The Safe's, in the order of its list. Changes keep them equal to the validators.
    pub owners: Vec<Address>,
    pub owners_threshold: u8,
    /// The number of changes so far.
    pub safe_nonce: u64,
    pub limits: Limits,
    /// Whether only `listed` accounts may receive. Never on the group.
    pub restricted: bool,
    pub listed: BTreeSet<Address>,
    pub paused: bool,
    pub era: u64,
    /// The first owners. Until they were replaced, they could do anything.
    pub founding: Founding,
    pub token: Token,
    /// No event of the bridge is older.
    pub first_block: u64,
}

/// Settings that are neither deployed nor signed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidSettings(String);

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
            "spec.limits: the minimum, the maximum and the daily limit must not fall in this order".to_owned(),
        );
    }
    Ok(())
}

/// The signers' accounts, ascending, so that the order in a manifest does not matter.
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
