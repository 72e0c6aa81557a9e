//! The values of FISCO's tables: schemas, rows, conditions and the handles that name them (docs/tables.md). Nothing here reads the state;
//! `system/rows` stores rows, and `system/contracts` has the interfaces.

mod condition;
mod exception;
mod handles;
pub(crate) mod json;
pub(crate) mod prices;
pub(crate) mod row;
mod schema;
pub(crate) mod text;

pub(crate) use condition::{Comparison, Condition};
pub(crate) use exception::Exception;
pub(crate) use handles::{Handle, Handles};
pub(crate) use row::Fields;
pub(crate) use schema::{Schema, check_key, check_value, stored_name};
