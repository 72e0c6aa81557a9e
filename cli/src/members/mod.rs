//! The commands with which the members of a running consortium decide about whole agencies (docs/guides/members.md).
//!
//! Each command computes one proposal for each group concerned, writes it into the folder of manifests, and opens it with
//! the user's vote. Partners adopt and support it with `vote`. Admissions begin in `founding`, and use `propose` too.
//!
//! A private group needs no proposal. `open_group` offers it to the partners, whose `vote` accepts it through `private_group`.
//! `abandon` gets out of a group that can no longer vote, and `revoke` keeps a removed agency from connecting.

mod abandon;
mod inherited_rights;
mod open_group;
#[cfg(test)]
mod open_group_tests;
mod private_group;
pub(crate) mod propose;
mod remaining;
mod remove;
mod replace_key;
mod revoke;
pub(crate) mod rights;

use std::sync::Arc;

use clap::{Args, Subcommand};

use crate::backend::Backend;
use crate::founding::{Common, Workspace};
use crate::terminal::output::Format;

pub use abandon::restart_advice;
pub use private_group::{Acceptance, accept_offer, withdraw_offer};

// A doc comment here would replace the description of the program in its help.
#[derive(Debug, Subcommand)]
#[allow(private_interfaces, reason = "other crates only parse and run a command")]
pub enum Command<P: Args> {
    /// Offer chosen partners a group that is closed to everybody else
    ///
    /// The partners see the offer in approvals, and accept it with vote. The group starts when all of them have.
    OpenGroup {
        #[command(flatten)]
        args: open_group::OpenGroupArgs,
        #[command(flatten)]
        common: Common<P>,
    },
    /// Propose to remove an agency's nodes, seat and permissions
    ///
    /// The command opens one proposal in each of your groups that the agency is in, and lists the rights that remain.
    Expel {
        #[command(flatten)]
        args: remove::ExpelArgs,
        #[command(flatten)]
        common: Common<P>,
    },
    /// Propose to remove your own agency's nodes, seat and permissions
    Leave {
        #[command(flatten)]
        args: remove::LeaveArgs,
        #[command(flatten)]
        common: Common<P>,
    },
    /// Replace your agency's governance key after a break-in or a loss
    ///
    /// The command generates a governance key and a CA key, and shows their phrase. Each partner then votes with that phrase to
    /// move your seat and permissions to the new key. After a break-in, run lock-out first.
    ReplaceKey {
        #[command(flatten)]
        args: replace_key::ReplaceKeyArgs,
        #[command(flatten)]
        common: Common<P>,
    },
    /// Refuse all connections of an agency, a node or a CA key, for good
    ///
    /// The registrar names what to revoke, and sends the signed list to the other agencies, which adopt it with --list. Without
    /// options, the command writes the registrar's present list again.
    Revoke {
        #[command(flatten)]
        args: revoke::RevokeArgs,
        #[command(flatten)]
        common: Common<P>,
    },
}

impl<P: Args> Command<P> {
    /// Returns the options for the folder of manifests.
    pub const fn common(&self) -> &Common<P> {
        match self {
            Self::OpenGroup { common, .. }
            | Self::Expel { common, .. }
            | Self::Leave { common, .. }
            | Self::ReplaceKey { common, .. }
            | Self::Revoke { common, .. } => common,
        }
    }
}

/// Runs a command, and prints its report with the next steps. Returns true on success; every failure is an error.
pub async fn run<P: Args>(backend: &Arc<dyn Backend>, command: &Command<P>, format: Format) -> anyhow::Result<bool> {
    let workspace = Workspace::new(Arc::clone(backend), command.common());
    let mut session = workspace.session();
    let done = match command {
        Command::OpenGroup { args, .. } => Box::pin(open_group::open_group(&mut session, args)).await,
        Command::Expel { args, .. } => Box::pin(remove::expel(&mut session, args)).await,
        Command::Leave { args, .. } => Box::pin(remove::leave(&mut session, args)).await,
        Command::ReplaceKey { args, common } => Box::pin(replace_key::run(&mut session, args, common)).await,
        Command::Revoke { args, .. } => Box::pin(revoke::run(&mut session, args)).await,
    };
    // What has been written or opened is reported even if a later step fails.
    let (report, done) = session.finish(done);
    if done.is_ok() || !report.is_empty() {
        report.print(format, "Your agency's phrase")?;
    }
    done.map(|()| true)
}
