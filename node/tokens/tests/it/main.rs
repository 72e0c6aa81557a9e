//! Tests of the authenticator, with a provider on loopback. The end-to-end cases use a real provider and a real cluster.

#![allow(clippy::unwrap_used, reason = "a helper that fails should fail its test")]

mod claims;
mod discovery;
mod support;
