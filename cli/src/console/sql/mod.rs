//! The SQL of FISCO's console. Pure.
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
