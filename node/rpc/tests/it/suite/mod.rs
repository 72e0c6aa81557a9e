//! Listener tests common to all editions. The differences are confined to [`transactions`].

use super::EDITION;

mod administration;
pub(crate) mod chain;
mod channel;
mod ethereum;
mod filters;
mod fisco;
mod hostile;
mod limits;
mod node;
mod proofs;
mod readers;
mod receipts;
mod scan;
pub(crate) mod server;
mod shares;
mod specification;
pub(crate) mod transactions;
mod transport;
mod verifier;
mod websocket;
