//! The command-line arguments of `althing console` and `kubectl althing console`.

use std::path::PathBuf;

use clap::Args;

/// Arguments of `console`.
#[derive(Debug, Default, Args)]
pub struct ConsoleArgs {
    /// The node to send requests to [default: any that runs the group]
    #[arg(long, value_name = "NODE")]
    pub(super) node: Option<String>,
    /// The group in which the console starts, by name or number [default: the one with the lowest number]
    #[arg(long, value_name = "GROUP")]
    pub(super) group: Option<String>,
    /// The agency that signs, with its governance account [default: the only agency with a key here; deploying or calling a
    /// contract has no default]
    #[arg(long = "as", value_name = "AGENCY")]
    pub(super) agency: Option<String>,
    /// The key file of the account that signs, in place of an agency's: PEM, DER or a keystore, whose passphrase comes from
    /// ALTHING_PASSPHRASE_FILE, ALTHING_PASSPHRASE or a prompt
    #[arg(long, value_name = "FILE", conflicts_with = "agency")]
    pub(super) key: Option<PathBuf>,
    /// Allow votes that give a committee seat to an account that no Agency has, such as a person's
    #[arg(long)]
    pub(super) allow_unverified_seat: bool,
    /// The folder of compiled contracts
    #[arg(long, value_name = "DIR", default_value = ".")]
    pub(super) contracts: PathBuf,
    /// A single command with its parameters; if omitted, commands are read from a prompt or a pipe
    #[arg(value_name = "COMMAND", allow_negative_numbers = true)]
    pub(super) command: Vec<String>,
}

/// The console's description in `--help`.
pub const ABOUT: &str = "\
With COMMAND, run that command. Otherwise open a prompt, where help lists the commands. In piped input each line is a command, \
# starts a comment, and the first failure ends the run.

Exit codes: 0 done, 1 refused or failed, 2 no such command or wrong parameters. With -o json every command prints one JSON \
value on one line of standard output, refusals included.";
