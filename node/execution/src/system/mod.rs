//! The system contracts, which are built into the node and written in Rust (spec/governance.md 1).
//!
//! All but the governance contract 0x1100 have FISCO's addresses, interfaces and result codes. They write through the
//! transaction's journal, so a revert undoes their changes.
//!
//! ```text
//! revm ─▶ dispatch ─▶ contracts/ ─▶ call: block, signer, storage words
//!                                ├▶ governance_state: the governance state
//!                                └▶ user_table ─▶ rows: byte values
//!            └─────▶ extension_call ─▶ a user's extension
//! rights ─▶ checks ─▶ storage slots that those contracts wrote
//! ```
//!
//! A refused call changes nothing and returns a FISCO result code. A call of an unknown function halts exceptionally,
//! except in the table contracts, which behave as in FISCO.

mod access_rules;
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
mod extension_call;
mod governance_layout;
mod governance_state;
mod managers;
mod permits;
mod reasons;
mod recovery;
mod recovery_transaction;
mod rows;
mod selectors;
mod storage;
mod table_writers;
#[cfg(test)]
mod tests;
mod user_table;

pub(crate) use checks::{
    any_write_rules, check_deployer, check_writers, is_account_frozen, is_account_frozen_in, is_authorised_by_content,
    is_contract_frozen, is_factory, is_of_a_node, is_sending_closed, may_send, may_send_in, record_creation,
    send_mask_in, signer_manages_creation,
};
pub(crate) use contracts::cns::{NAME_BYTES, version_slot};
pub use contracts::gateway::link_end;
pub(crate) use contracts::parallel_config::Declaration;
pub(crate) use contracts::{NEWEST_WITH_CONTRACT, is_contract, is_refused, later_addresses};
pub(crate) use dispatch::Contracts;
pub(crate) use extension_call::ActiveExtension;
pub(crate) use governance_state::genesis_storage;
pub use managers::MANAGERS_MAX;
pub(crate) use managers::{FROZEN_COUNT, manager_words};
pub(crate) use permits::imported_code_slot;
pub(crate) use rows::Rows;
pub(crate) use selectors::{canonical, canonical_selector};
pub(crate) use storage::peek;
pub(crate) use table_writers::WriterList;
pub(crate) use user_table::creator_slot;

pub use addresses::{CHAIN_GOVERNANCE, CONSENSUS, CRYPTO, GOVERNANCE, LIFE_CYCLE, PERMISSION, SYSTEM_CONFIG};
pub use contracts::governance::{alive_call, alive_digest};
pub use contracts::{system_addresses, system_functions};
pub use extension_call::{Context, Extension, Failure};
pub use governance_layout::{GovernanceStateError, changed_governance, governance, governance_from_slots};
pub use recovery::{check_recovery, recovery_signers};
pub use recovery_transaction::{calls_recover, carried_recovery, recover_call};
