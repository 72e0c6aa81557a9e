//! The data types of FISCO's tables: schemas, rows, conditions, and the handles through which contracts use them
//! (spec/ledger.md 12).
//!
//! This module does not access the state. `system/rows` stores rows, and `system/contracts` implements the contract
//! interfaces.

mod condition;
mod exception;
mod handles;
pub(crate) mod json;
pub(crate) mod page;
pub(crate) mod prices;
pub(crate) mod row;
mod schema;
pub(crate) mod text;

pub(crate) use condition::{Comparison, Condition};
pub(crate) use exception::Exception;
pub(crate) use handles::{Handle, Handles};
pub(crate) use row::Fields;
pub(crate) use schema::{Schema, check_key, check_value, stored_name};
