//! The contracts that are part of the ledger: at FISCO's addresses with FISCO's interfaces and codes, and one of our own beside
//! them (spec/governance.md 1). They run over the transaction's journal, so a revert takes them back.
//!
//! ```text
//! revm ─▶ dispatch ─▶ contracts/ ─▶ call: block, signer, storage words
//!                                ├▶ governance_state: the governance value
//!                                └▶ user_table ─▶ rows: byte values
//! rights ─▶ checks ─▶ single words that those contracts wrote
//! ```
//!
//! A refused call changes nothing and returns FISCO's code. A call of an unknown function ends as an exception, except at the table
//! contracts, which follow FISCO.

mod access_table;
mod account_index;
mod addresses;
mod arguments;
mod budget;
mod call;
mod checks;
mod codes;
mod contracts;
mod dispatch;
mod events;
mod governance_layout;
mod governance_state;
mod permits;
mod reasons;
mod recovery;
mod recovery_transaction;
mod rows;
mod selectors;
mod storage;
#[cfg(test)]
mod tests;
mod user_table;

pub(crate) use checks::{
    any_write_rules, check_deployer, is_account_frozen, is_authorised_by_content, is_contract_frozen, is_factory,
    is_of_a_node, is_sending_closed, may_send, may_send_in, may_write, record_creation, send_mask_in,
};
pub(crate) use contracts::parallel_config::Declaration;
pub(crate) use contracts::{NEWEST_WITH_CONTRACT, is_contract, is_refused, later_addresses};
pub(crate) use dispatch::Contracts;
pub(crate) use governance_state::genesis_storage;
pub(crate) use selectors::canonical;

pub use addresses::{CHAIN_GOVERNANCE, CONSENSUS, CRYPTO, GOVERNANCE, LIFE_CYCLE, PERMISSION, SYSTEM_CONFIG};
pub use contracts::governance::{alive_call, alive_digest};
pub use contracts::system_addresses;
pub use governance_layout::{changed_governance, governance, governance_from_slots};
pub use recovery::{check_recovery, recovery_signers};
pub use recovery_transaction::{calls_recover, carried_recovery, recover_call};
