//! Founds a consortium and adds agencies to it, with three files and one call (ADR 0089).
//!
//! ```text
//! registrar   init ─▶ invite ─┐                 ┌─▶ admit ─┐              each seat, for a later member
//!                        invitation        application   welcome
//! applicant                   └─▶ join ─────────┘          └─▶ accept ─▶ approve
//! ```
//!
//! Every command is `View ─▶ checks ─▶ Folder`, which is pure, and then `run`: write the folder, apply it, wait for the operator's
//! signatures, write the file for the other side. No private key is read but by the vote of `approve`.

mod applicant;
mod approve;
mod args;
mod folder;
mod init;
pub mod letter;
pub mod phrase;
mod registrar;
mod run;
mod view;

pub use args::{Command, Common};
pub use run::{Report, carry_out, run};
