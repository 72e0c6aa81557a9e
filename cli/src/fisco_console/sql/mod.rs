//! Translates the SQL statements of FISCO's console into calls of the table contracts. This module performs no I/O.
//!
//! ```text
//! text ─▶ parse ─▶ Statement ─▶ with the table's Schema ─▶ a call of the CRUD contract
//! ```

mod grammar;
mod plan;
mod statement;
#[cfg(test)]
mod tests;

pub(super) use grammar::{SyntaxError, parse};
pub(super) use statement::{Operation, Schema, Statement};
