//! The token bridge: its contracts on two chains, and the agent that each agency runs.
//!
//! ```text
//! Settings ─▶ script ─▶ deploy ─▶ two chains ─▶ verify ─▶ OnChain ─▶ change ─▶ a transaction of a Safe
//!              pure       io         rpc          io                  pure
//! ```

pub mod abi;
mod artifacts;
pub mod change;
mod deploy;
mod deployment;
mod key;
mod message;
pub mod rpc;
mod script;
mod settings;
pub mod state;
pub mod testing;
mod verify;

pub use abi::Call;
pub use artifacts::Artifacts;
pub use deploy::{Party, deploy};
pub use deployment::{Contracts, Deployment, domain};
pub use key::{Fees, Key, KeyError, Signature, Unsigned};
pub use message::Message;
pub use settings::{InvalidSettings, OnChain, check_settings};
pub use verify::{VerifyError, verify};
