//! The command-line arguments of `init`, `invite`, `join`, `admit`, `accept` and `phrase`.
//!
//! The type parameter `P` holds the options that differ between `althing` and `kubectl althing`.

use std::path::PathBuf;
use std::str::FromStr;

use althing_planner::governance::AgencyRole;
use althing_planner::name::{AgencyName, ConsortiumName, NameError, NodeName};
use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, Subcommand};

use crate::phrase::{GroupPhrase, Phrase};

/// How long an invitation is valid by default.
pub(super) const INVITATION_LIFETIME: &str = "7d";

// A doc comment here would replace the description of the program in its help.
#[derive(Debug, Subcommand)]
#[allow(private_interfaces, reason = "other crates only parse and run a command")]
pub enum Command<P: Args> {
    /// Write and apply the manifests of a new consortium
    ///
    /// With one agency or with --invite, the group stays a draft until all founders have accepted it. Otherwise all agencies
    /// run here, and the group starts at once.
    #[command(mut_arg("manifests", new_folder))]
    Init {
        #[command(flatten)]
        args: InitArgs,
        #[command(flatten)]
        common: Common<P>,
    },
    /// Write invitations for other agencies (only the registrar can)
    Invite {
        #[command(flatten)]
        args: InviteArgs,
        #[command(flatten)]
        common: Common<P>,
    },
    /// Answer an invitation: make your keys, and write an application
    #[command(mut_arg("manifests", new_folder))]
    Join {
        #[command(flatten)]
        args: JoinArgs,
        #[command(flatten)]
        common: Common<P>,
    },
    /// Certify the agencies that have answered your invitations, and write their welcome file
    ///
    /// For an agency that joins a running group, the command also opens the proposal that admits it. With --agency, any member
    /// of a group does that for an agency that is in the consortium already.
    Admit {
        #[command(flatten)]
        args: AdmitArgs,
        #[command(flatten)]
        common: Common<P>,
    },
    /// Confirm the group in a welcome file by its phrase, and start your nodes
    ///
    /// Every founder runs this command, including the registrar. Without --phrase, it shows a new group's terms and phrase, and
    /// on a terminal asks whether all founders have the same one.
    Accept {
        #[command(flatten)]
        args: AcceptArgs,
        #[command(flatten)]
        common: Common<P>,
    },
    /// Show the phrase of a running group, which you read out to a new agency
    Phrase {
        /// The group, by name or number [default: the only one]
        #[arg(long, value_name = "GROUP")]
        group: Option<String>,
        #[command(flatten)]
        common: Common<P>,
    },
}

impl<P: Args> Command<P> {
    /// Returns the options that all consortium set-up commands (such as `init` and `join`) share.
    pub const fn common(&self) -> &Common<P> {
        match self {
            Self::Init { common, .. }
            | Self::Invite { common, .. }
            | Self::Join { common, .. }
            | Self::Admit { common, .. }
            | Self::Accept { common, .. }
            | Self::Phrase { common, .. } => common,
        }
    }
}

#[derive(Debug, Args)]
pub struct Common<P: Args> {
    /// Your folder of manifests, which the command edits [default: on one machine that of the last up, otherwise manifests]
    #[arg(short = 'f', long, value_name = "DIR")]
    pub(crate) manifests: Option<PathBuf>,
    /// Only write the folder; repeat the command when it has been applied
    #[arg(long)]
    pub no_apply: bool,
    /// How long to wait, in seconds
    #[arg(long, value_name = "SECONDS", default_value_t = 180)]
    pub timeout: u64,
    #[command(flatten)]
    pub options: P,
}

impl<P: Args> Common<P> {
    /// Returns the folder of manifests. `last` is the folder that was applied last, if the platform records it.
    pub fn folder(&self, last: Option<PathBuf>) -> PathBuf {
        let last = last.filter(|it| it.is_dir());
        self.manifests.clone().or(last).unwrap_or_else(|| "manifests".into())
    }
}

#[derive(Debug, Args)]
pub(super) struct InitArgs {
    /// The name of the consortium
    #[arg(value_name = "CONSORTIUM", default_value = "trade", value_parser = name::<ConsortiumName>)]
    pub(super) consortium: ConsortiumName,
    /// Your agency, or several with commas
    #[arg(long = "agency", value_name = "AGENCY", value_delimiter = ',', value_parser = name::<AgencyName>,
          default_value = "agency-a,agency-b,agency-c,agency-d")]
    pub(super) agencies: Vec<AgencyName>,
    /// Also write invitations for the other founders, named with commas
    #[arg(long, value_name = "AGENCY", value_delimiter = ',', value_parser = name::<AgencyName>, conflicts_with = "alone")]
    pub(super) invite: Vec<AgencyName>,
    /// The chain id [default: a random one]
    #[arg(long, value_name = "N")]
    pub(super) chain_id: Option<i64>,
    /// Use the Chinese SM cryptography (SM2, SM3, SM4)
    #[arg(long)]
    pub(super) sm: bool,
    /// Start the group with one agency; others then join by vote
    #[arg(long)]
    pub(super) alone: bool,
    /// Let only the founders read, send and deploy. Members that are admitted later get the same permissions
    #[arg(long)]
    pub(super) closed: bool,
    #[command(flatten)]
    pub(super) nodes: NodeArgs,
}

#[derive(Debug, Args)]
pub(super) struct NodeArgs {
    /// The number of an agency's nodes, or their names with commas [default: for init, 2 with fewer than four founders
    /// and otherwise 1; for join, the number that the invitation suggests]
    #[arg(long, value_name = "N")]
    pub(super) nodes: Option<Nodes>,
    /// HOST or HOST:PORT at which other agencies reach a node; {node} stands for its name [default: the nodes are reachable
    /// only within this cluster or machine]
    #[arg(long, value_name = "HOST")]
    pub(super) advertise: Option<String>,
    /// On a cluster, create no load balancer for each node: your own Gateway or ingress controller passes TLS for each
    /// advertised name through to the Service NODE-p2p. The advertised port then defaults to 443
    #[arg(long, requires = "advertise")]
    pub(super) passthrough: bool,
    /// The size of each node's volume on a cluster, such as 100Gi
    #[arg(long, value_name = "SIZE")]
    pub(super) storage: Option<String>,
}

/// The value of `--nodes`: either the number of nodes to create, or their names.
#[derive(Clone, Debug)]
pub(super) enum Nodes {
    Count(u8),
    Named(Vec<NodeName>),
}

impl FromStr for Nodes {
    type Err = NameError;

    fn from_str(text: &str) -> Result<Self, NameError> {
        match text.parse() {
            Ok(count @ 1..) => Ok(Self::Count(count)),
            _ => text.split(',').map(name).collect::<Result<_, _>>().map(Self::Named),
        }
    }
}

#[derive(Debug, Args)]
pub(super) struct InviteArgs {
    /// The names that the invited agencies will have
    #[arg(value_name = "AGENCY", required = true, value_delimiter = ',', value_parser = name::<AgencyName>)]
    pub(super) agencies: Vec<AgencyName>,
    /// The group that the invited agency is to join, by name or number [default: the only one]
    #[arg(long, value_name = "GROUP")]
    pub(super) group: Option<String>,
    /// A member gets sealers, a seat and the members' permissions. An observer gets a copy of the ledger, and may only read
    #[arg(long, value_name = "ROLE", default_value = "member", value_parser = role_parser())]
    pub(super) role: AgencyRole,
    /// How long the invitation is valid, such as 12h or 14d; at most 366d
    #[arg(long, value_name = "DURATION", default_value = INVITATION_LIFETIME, value_parser = crate::lifetime::parse)]
    pub(super) expires_in: jiff::SignedDuration,
    /// The file to write, if you invite one agency [default: AGENCY-invitation.yaml]
    #[arg(long, value_name = "FILE")]
    pub(super) out: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(super) struct JoinArgs {
    #[arg(value_name = "INVITATION", help = "The file that the registrar sent")]
    pub(super) file: PathBuf,
    /// Refuse an invitation for another agency than this one
    #[arg(long, value_name = "AGENCY", value_parser = name::<AgencyName>)]
    pub(super) agency: Option<AgencyName>,
    #[command(flatten)]
    pub(super) nodes: NodeArgs,
    /// The file to write [default: AGENCY-application.yaml]
    #[arg(long, value_name = "FILE")]
    pub(super) out: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(super) struct AdmitArgs {
    /// The files that the invited agencies sent: those of all founders that are not admitted yet, or that of one agency that joins a running group
    #[arg(value_name = "APPLICATION")]
    pub(super) files: Vec<PathBuf>,
    /// The 35-digit phrase that the agency read out to you; only for a running group
    #[arg(long, value_name = "DIGITS")]
    pub(super) phrase: Option<Phrase>,
    /// Found the group without these invited agencies, named with commas; a certificate that they have is revoked
    #[arg(long, value_name = "AGENCY", value_delimiter = ',', value_parser = name::<AgencyName>)]
    pub(super) without: Vec<AgencyName>,
    /// Admit this agency of the consortium to a further group, or to one that it has left; it needs no invitation
    #[arg(long, value_name = "AGENCY", value_parser = name::<AgencyName>, requires = "role",
          conflicts_with_all = ["files", "phrase", "without"])]
    pub(super) agency: Option<AgencyName>,
    /// With --agency, the group, by name or number [default: the only one]
    #[arg(long, value_name = "GROUP", requires = "agency", conflicts_with = "files")]
    pub(super) group: Option<String>,
    /// With --agency, its role in the group
    #[arg(long, value_name = "ROLE", value_parser = role_parser(), requires = "agency", conflicts_with = "files")]
    pub(super) role: Option<AgencyRole>,
    /// Let the new agency have more nodes than you have
    #[arg(long)]
    pub(super) allow_more: bool,
    /// The file to write [default: GROUP-welcome.yaml for founders, otherwise AGENCY-welcome.yaml]
    #[arg(long, value_name = "FILE")]
    pub(super) out: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(super) struct AcceptArgs {
    #[arg(value_name = "WELCOME", help = "The file that the registrar sent")]
    pub(super) file: PathBuf,
    /// The group's 70-digit phrase, which all founders have confirmed, or which the members of a running group read out to you
    #[arg(long, value_name = "DIGITS")]
    pub(super) phrase: Option<GroupPhrase>,
    /// Do not wait until the other founders have accepted too; the group starts by itself when they have
    #[arg(long)]
    pub(super) no_wait: bool,
}

fn role_parser() -> impl TypedValueParser<Value = AgencyRole> {
    PossibleValuesParser::new(["member", "observer"]).map(|text| match text.as_str() {
        "observer" => AgencyRole::Observer,
        _ => AgencyRole::Member,
    })
}

pub(crate) fn name<N: TryFrom<String, Error = NameError>>(text: &str) -> Result<N, NameError> {
    N::try_from(text.to_owned())
}

/// Changes `--manifests` for the commands that begin a folder. They must not default to the folder of another consortium.
fn new_folder(argument: clap::Arg) -> clap::Arg {
    argument
        .default_value("manifests")
        .help("The folder of manifests to write; keep it in Git")
}
