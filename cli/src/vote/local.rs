//! `althing approvals` and `althing vote`.

use std::path::PathBuf;

use clap::Args;

use super::{VoteArgs, run, show};
use crate::args::GlobalArgs;
use crate::status::{LocalBackend, StatusClient};

#[derive(Debug, Args)]
pub(crate) struct ApprovalsArgs {
    /// The namespace of the agencies [default: the only one]
    #[arg(short, long, value_name = "NAMESPACE")]
    namespace: Option<String>,
    /// The manifests whose declared changes count beside those that have votes [default: those of the last up]
    #[arg(short, long, value_name = "DIR")]
    file: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(crate) struct LocalVoteArgs {
    #[command(flatten)]
    vote_args: VoteArgs,
    #[command(flatten)]
    args: ApprovalsArgs,
}

/// False when no node answers.
pub(crate) async fn approvals(global: &GlobalArgs, args: &ApprovalsArgs) -> anyhow::Result<bool> {
    show(&lookout(global, args)?, global.output).await
}

pub(crate) async fn vote(global: &GlobalArgs, vote: &LocalVoteArgs) -> anyhow::Result<bool> {
    run(&lookout(global, &vote.args)?, &vote.vote_args, global.output).await
}

fn lookout(global: &GlobalArgs, args: &ApprovalsArgs) -> anyhow::Result<StatusClient> {
    let backend = LocalBackend::open(global, args.namespace.as_deref())?;
    Ok(StatusClient::new(backend.with_manifests(args.file.as_deref())?))
}
