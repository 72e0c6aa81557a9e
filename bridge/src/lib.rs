//! A token bridge between a foreign EVM chain and a group, built on Hyperlane's contracts (spec/bridge.md).
//!
//! The bridge locks an ERC-20 token on the foreign chain and mints a wrapped token on the group. Each signing agency
//! runs an agent, and a transfer needs the signatures of a threshold of agents. On each chain, a Safe (a
//! multi-signature wallet) of other keys, the *owners*, controls the contracts. The contracts are deployed, checked and
//! changed as follows:
//!
//! ```text
//! Settings ─▶ script ─▶ deploy ─▶ two chains ─▶ verify ─▶ OnChain ─▶ change ─▶ a proposal
//!              pure       io         rpc          io                  pure
//! ```
//!
//! # Modules
//!
//! - `abi` and `artifacts` hold the contracts' interfaces and bytecode. This project's own contracts are in
//!   `bridge/contracts`.
//! - `deployment` and `message` derive the contract addresses, and the messages and digests of transfers.
//! - `script` lists the deployment steps, and `deploy` runs them on both chains.
//! - `verify` checks deployed contracts and reads their settings, and `token` reads a token's name and decimals.
//! - `settings` represents the settings in force, and `change` derives the calls that apply the declared ones.
//! - `safe` builds the transactions of a Safe, and `proposal` is the file in which the owners sign one.
//! - `group` reads a group's governance state, and deals with the managers of its contracts.
//! - `state` reads balances and the progress of transfers without an agent.
//! - `agent` signs and delivers transfers. It runs as the program `althing-bridge`.
//! - `rpc` is a client for Ethereum's JSON-RPC that believes a majority, and `key` signs digests and transactions.
//! - `testing` provides fixtures for tests.

pub mod abi;
pub mod agent;
mod artifacts;
pub mod change;
mod deploy;
mod deployment;
mod group;
mod key;
mod message;
pub mod proposal;
pub mod rpc;
pub mod safe;
mod script;
mod settings;
pub mod state;
pub mod testing;
mod token;
mod verify;

pub use abi::Call;
pub use artifacts::Artifacts;
pub use deploy::{Party, deploy};
pub use deployment::{Contracts, Deployment, domain};
pub use key::{Fees, Key, KeyError, Signature, Unsigned};
pub use message::Message;
pub use settings::OnChain;
pub use token::read_token;
pub use verify::{VerifyError, read_settings, verify};
