//! The web console that `althing web` and `kubectl althing web` serve.
//!
//! The server listens on loopback and acts with the user's own credentials. On a cluster, the operator can also run it as a
//! read-only *shared console*, to which people sign in (ADR 0107). It renders HTML on the server from the
//! namespace status that `althing-cli` collects. A page is a function of a `Context`: that status, the recent blocks,
//! the URL and the language (ADR 0082). When the status changes, a server-sent event makes the browser fetch its page
//! again and patch it in place.
//!
//! ```text
//! StatusClient ─▶ server::watch ─▶ Context ─▶ routes ─▶ Page ─▶ layout ─▶ browser
//!                       └─▶ server-sent event ─▶ the browser requests its page again
//! ```
//!
//! # Request handling
//!
//! - `server` listens, authenticates requests and polls the status. `recent` tracks each group's latest blocks.
//! - `routes` maps URLs to pages. `context` and `address` are a page's input, and `page` is its output.
//! - `backend` gives pages access to the nodes, restricted to read-only JSON-RPC methods.
//!
//! # Pages
//!
//! - `overview`, `network` and `certificates` show the health of the groups, nodes and certificates.
//! - `approvals` lists the open proposals, adopts them and votes, and `history` lists past ones.
//! - `explorer` is the block explorer, and handles search.
//! - `bridges` shows a token bridge, and prepares transfers for a browser wallet (ADR 0088).
//!
//! # Shared components
//!
//! - `layout` renders the frame around every page, and `ui` the components within it.
//! - `states`, `findings` and `change` describe health, diagnosed problems and governance changes.
//! - `wallet` describes a group to a browser wallet.
//! - `words` selects between English and Chinese.
//!
//! The styles and scripts are in the crate's `assets` folder.

pub mod address;
mod approvals;
pub mod backend;
mod bridges;
mod certificates;
mod change;
pub mod context;
mod explorer;
mod findings;
mod history;
mod layout;
mod network;
mod overview;
pub mod page;
pub mod recent;
mod routes;
mod server;
pub mod states;
mod tolerance;
pub mod ui;
mod wallet;
pub mod words;

use althing_cli::ledger;
pub use backend::Backend;
pub use context::Context;
pub use server::{WebArgs, serve, serve_shared};
