//! The commands for links between groups (docs/guides/links.md).
//!
//! `offer` and `propose` need a namespace. `relay` needs only a folder for each group, which `access` reads.

mod access;
mod offer;
mod propose;
mod relay;

use clap::{Args, Subcommand};

pub use self::offer::{OfferArgs, offer};
pub use self::propose::{CloseArgs, OpenArgs, close, open};
pub use self::relay::{AccountArgs, RelayArgs, account, relay};
use crate::founding::Common;

/// The subcommands of `link`.
#[derive(Debug, Subcommand)]
pub enum Command<P: Args> {
    /// Write what another group's committee needs to link to one of your groups
    Offer(OfferArgs),
    /// Propose to open your group's end of a link, to reopen it, or to change how long it trusts the peer
    Open {
        #[command(flatten)]
        args: OpenArgs,
        #[command(flatten)]
        common: Common<P>,
    },
    /// Propose to close your group's end of a link; its messages are kept
    Close {
        #[command(flatten)]
        args: CloseArgs,
        #[command(flatten)]
        common: Common<P>,
    },
    /// Print the account with which a relayer sends in a group, and generate its key if there is none
    Account(AccountArgs),
    /// Relay the messages between two linked groups, until it is stopped
    Relay(RelayArgs),
}
