//! The web console: pages rendered from the values of `althing-cli`, served on loopback and kept live by server-sent events.
//!
//! ```text
//! StatusClient ─▶ server/watch ─▶ NamespaceStatus, Recent ─▶ Context ─▶ routes ─▶ Page ─▶ layout ─▶ browser
//!            one loop            └─▶ an event ─▶ the script asks for its page again, and morphs it
//! ```

pub mod address;
mod approvals;
pub mod backend;
mod bridges;
mod certificates;
mod change;
pub mod context;
mod explorer;
mod findings;
mod forms;
mod history;
mod layout;
mod network;
mod overview;
pub mod page;
pub mod recent;
mod routes;
mod server;
pub mod states;
pub mod ui;
pub mod words;

pub use backend::Backend;
pub use context::Context;
pub use server::{WebArgs, serve};
