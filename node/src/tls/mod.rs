//! Authentication of clients: the access policy, TLS for the JSON-RPC and channel ports, and the admin token of a plain loopback port.

pub(crate) mod access;
pub(crate) mod channel;
pub(crate) mod client;
pub(crate) mod rpc;
pub(crate) mod secp256k1;
pub(crate) mod token_file;
