//! The bridge's client of Ethereum's JSON-RPC.
//!
//! `client` decides which answers to believe, and `read` and `send` build the requests. `server` and `http` carry a request
//! to one endpoint.

mod client;
mod error;
mod http;
mod read;
mod send;
mod server;
mod values;

pub use self::client::Client;
pub use self::error::{Error, printable};
pub use self::http::{Http, Transport};
pub use self::values::{Block, Filter, Log, Receipt};
