//! Gives pages access to the nodes, restricted to read-only JSON-RPC methods.

pub use althing_cli::ledger::Reader as Backend;
