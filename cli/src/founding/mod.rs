//! The commands that found a consortium and add agencies to it (ADR 0089).
//!
//! The registrar, which holds the chain key, and an invited agency exchange three files over any channel. They
//! authenticate the files in one telephone call, by reading out verification phrases. If the group is already running,
//! the members of its committee then vote the agency in with `approve`.
//!
//! ```text
//! registrar   init ─▶ invite ─┐                 ┌─▶ admit ─┐              each seat, for a later member
//!                        invitation        application   welcome
//! applicant                   └─▶ join ─────────┘          └─▶ accept ─▶ approve
//! ```
//!
//! Each command checks a `View` of the namespace and computes an edited `Folder` of manifests, without I/O. The module
//! `run` then writes the folder, applies it, waits for the operator's signatures, and writes the file for the other
//! agency. The only private key that these commands read is the one with which `approve` signs its votes.

mod applicant;
mod approve;
mod args;
pub(crate) mod folder;
#[cfg(feature = "fuzzing")]
pub(crate) mod fuzzing;
mod init;
pub mod letter;
mod registrar;
mod run;
mod tolerance;
mod view;

pub use args::{Command, Common};
pub use run::{Report, carry_out, run};
