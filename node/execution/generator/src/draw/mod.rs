//! Draws the parts of a case from [`Choices`](crate::Choices).
//!
//! All values come from small sets, so that independent draws often name the same account, slot or table.

mod arguments;
mod assembler;
pub(crate) mod functions;
pub(crate) mod genesis;
mod instructions;
pub(crate) mod keys;
pub(crate) mod program;
pub(crate) mod scope;
pub(crate) mod snapshot;
mod statement;
pub(crate) mod transaction;
