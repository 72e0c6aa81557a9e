//! Consortia of real processes, for the end-to-end cases and the benchmarks.
//!
//! ```text
//! Manifests ──▶ althing up ──▶ Consortium ──▶ Member (pid, ports, folder): kill, start, metrics
//!                                   └──────▶ Rpc (JSON-RPC of one group on one node), Account (signs)
//! ```
//!
//! Cases use a node as a user does: through the command line, files and ports. The node's code is linked only for the transaction format of
//! the SM edition and, in `hostile`, for the messages between group members.

mod account;
mod aura;
mod binaries;
pub mod bridge;
mod browser;
mod clock;
pub mod cluster;
mod consortium;
pub mod decisions;
pub mod hostile;
mod java;
pub mod load;
mod manifests;
mod member;
pub mod mistakes;
pub mod operator;
mod pace;
mod pages;
mod phrases;
mod ports;
mod process;
mod rng;
mod rpc;
mod session;
mod shipment;
pub mod table;
mod times;
// The operator's file, and not its crate, which the harness would have to wait for in every build.
#[path = "../../operator/src/tls_provider.rs"]
pub mod tls_provider;
pub mod token;
pub mod trade;
mod wait;

pub use account::{Account, SmChain};
pub use aura::seals_in_turn;
pub use binaries::{binary, cache, repository};
pub use browser::Browser;
pub use clock::faketime_library;
pub use consortium::Consortium;
pub use java::{JavaSdk, SdkFolder};
pub use manifests::{BackupPlan, Edition, GroupPlan, Manifests, StateKind, StorePlan};
pub use member::{Member, copy_folder, own_cpu, suspend_supervisor};
pub use pace::{Intervals, Pace};
pub use pages::{MACHINE_FUNCTIONS, Page, Shell, first_missing};
pub use phrases::{filled_in, phrase_options};
pub use process::{go_module, run};
pub use rng::SeededRng;
pub use rpc::{Receipt, Rpc, RpcError};
pub use session::Session;
pub use shipment::complete_shipment;
pub use times::Stopwatch;
pub use wait::{PATIENCE, patience, poll, report_time, until, until_some};
