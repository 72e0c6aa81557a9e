//! Signed transfers of the token, as many as a load takes.

use alloy_primitives::{Address, B256};
use althing_e2e::Account;
use althing_e2e::token::transfer;
use clap::ValueEnum;
use rayon::prelude::*;

/// The receivers of a load's transfers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Payees {
    /// Each transfer pays a new holder, so the state grows
    New,
    /// The senders pay each other, so the state stays as it is
    Known,
}

/// Signs `each` transfers to new holders for every account, from nonce 0.
pub(crate) fn sign_all(accounts: &[Account], each: u64, token: Address) -> Vec<Signed> {
    sign_from(accounts, &vec![0; accounts.len()], each, token, Payees::New)
}

/// Signs `each` transfers for every account, from its number in `nonces`, on all cores. The result is in sending order:
/// first every account's first, then every account's second.
pub(crate) fn sign_from(
    accounts: &[Account],
    nonces: &[u64],
    each: u64,
    token: Address,
    payees: Payees,
) -> Vec<Signed> {
    let rounds = (0..each).into_par_iter().map(|round| {
        let one = |(index, account): (usize, &Account)| {
            let nonce = nonces[index] + round;
            let to = match payees {
                Payees::New => account.address().create(nonce),
                Payees::Known => accounts[(index + 1) % accounts.len()].address(),
            };
            let (raw, hash) = transfer(account, nonce, token, to, 1);
            Signed { raw, hash }
        };
        accounts.iter().enumerate().map(one).collect::<Vec<_>>()
    });
    rounds.flatten().collect()
}

/// A signed transfer.
#[derive(Clone, Debug)]
pub(crate) struct Signed {
    /// The transaction as hex.
    pub(crate) raw: String,
    pub(crate) hash: B256,
}
