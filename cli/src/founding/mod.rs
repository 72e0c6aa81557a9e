//! The commands that found a consortium and add agencies to it (ADR 0089).
//!
//! The registrar, which holds the chain key, and each invited agency exchange three files over any channel.
//!
//! ```text
//! registrar   init ─▶ invite ─┐                 ┌─▶ admit ─┐
//!                        invitation        application   welcome
//! applicant                   └─▶ join ─────────┘          └─▶ accept
//! ```
//!
//! The files are authenticated by telephone. Founders all get the same welcome, and compare its phrase in one call before
//! each of them, including the registrar, runs `accept`. A later member hears the group's phrase from the members, who get it
//! from `phrase`, and then vote the agency in with `vote`. `admit` opens that proposal.
//!
//! Each command checks a `View` of the namespace and computes an edited `Folder` of manifests, without I/O. The modules
//! `run` and `session` then write the folder, apply it, wait for the operator's signatures, and write the file for the other
//! agency. The only private key that these commands read is the one with which `admit` signs its vote.

mod accept;
mod admit;
pub(crate) mod args;
pub(crate) mod folder;
pub(crate) mod founders;
#[cfg(feature = "fuzzing")]
pub(crate) mod fuzzing;
mod init;
mod invite;
mod join;
pub mod letter;
pub(crate) mod members;
mod run;
pub(crate) mod session;
pub(crate) mod tolerance;
pub(crate) mod view;

pub use args::{Command, Common};
pub use run::{carry_out, run};
pub use session::{Report, Workspace};
