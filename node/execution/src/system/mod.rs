//! The contracts that are part of the ledger: at FISCO's addresses with FISCO's interfaces and codes, and one of our own beside
//! them (spec/governance.md 1). They run over the transaction's journal, so a revert takes them back.
//!
//! ```text
//! revm ─▶ dispatch ─▶ list ─▶ a contract's `run` ─▶ call: block, signer, storage words
//!                                                └▶ governed: the governance value
//! ```
//!
//! A refused call changes nothing and returns FISCO's code. A call of an unknown function ends as an exception.

mod accounts;
mod addresses;
mod call;
mod committee;
mod configuration;
mod consensus;
mod crypto;
mod dispatch;
mod events;
#[cfg(test)]
mod example;
mod governed;
mod lifecycle;
mod list;
mod look;
mod own;
mod permission;
mod recovery;
mod rows;
mod store;
#[cfg(test)]
mod tests;
mod words;

pub(crate) use dispatch::Contracts;
pub(crate) use governed::genesis_storage;
pub(crate) use list::{functions, is_contract};
pub(crate) use look::{
    SlotCache, any_write_rules, is_account_frozen, is_contract_frozen, may_deploy, may_write, record_creation,
    speaks_for_itself,
};

pub use addresses::{CHAIN_GOVERNANCE, CONSENSUS, CRYPTO, GOVERNANCE, LIFE_CYCLE, PERMISSION, SYSTEM_CONFIG};
pub use list::system_addresses;
pub use own::{alive_call, alive_digest};
pub use recovery::{calls_recover, carried_recovery, check_recovery, recover_call, recovery_signers};
pub use store::{changed_governance, governance};
