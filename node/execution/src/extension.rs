//! The interface for *extensions*: system contracts that a user writes in Rust, and compiles into their own build of the
//! node (docs/guides/extensions.md).
//!
//! An extension is one function. It receives the input of a call and a [`Context`], through which it reads the caller and
//! the block, uses its own storage, emits events and pays for its computation. The node enforces the gas limit and static
//! calls, and undoes the changes of a call that fails.
//!
//! Every node must compute the same result, so the function must depend on nothing but its arguments: no clock, random
//! number, file, network, global variable, floating-point number or order of a `HashMap`. It may run on several threads
//! at once, and several times for one transaction.
//!
//! A panic is never a result. The transaction is left out of the block and dropped (ADR 0120), and a read-only call
//! returns an error with the panic's message.

pub use alloy_primitives::{Address, B256, U256};
/// Solidity's ABI. Give its macro `sol!` the attribute `#![sol(alloy_sol_types = althing_node::extension::alloy_sol_types)]`.
pub use alloy_sol_types;

pub use crate::system::{Context, Extension, Failure};

/// An extension that a group has switched on, and that the program does not have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "the group uses version {} of the extension {}, which this program does not have. Run a build of althing-node that has it \
     (docs/guides/extensions.md), and leave the data where they are",
    .0.version,
    .0.name
)]
pub struct MissingExtension(pub althing_types::extension::ExtensionSetting);
