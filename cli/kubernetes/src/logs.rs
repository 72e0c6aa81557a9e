//! `kubectl althing logs`: prints the log of a node's container, given the name of its Node.

use std::pin::pin;

use althing_cli::logs::LogsArgs;
use althing_cli::terminal::output;
use althing_operator::lower::CONTAINER;
use althing_operator::names;
use althing_planner::name::NodeName;
use anyhow::{Context, anyhow, ensure};
use futures::{AsyncBufReadExt, TryStreamExt};
use k8s_openapi::api::core::v1::Pod;
use kube::api::LogParams;

use crate::snapshot::describe_api_error;
use crate::target::{Scope, Target};

pub(crate) async fn run(target: &Target, args: &LogsArgs) -> anyhow::Result<bool> {
    // Connect without a read timeout, because an idle node may log nothing for a long time.
    let (client, scope) = target.connect_with(None).await?;
    ensure!(scope != Scope::All, "a node is in one namespace; name it with -n");
    let node = NodeName::new(&*args.node)?;
    let wanted = LogParams {
        container: Some(CONTAINER.to_owned()),
        follow: args.follow,
        tail_lines: Some(args.tail.into()),
        ..LogParams::default()
    };
    let log = scope.api::<Pod>(&client).log_stream(&names::pod(&node), &wanted).await;
    let log = log.map_err(|error| anyhow!("read the log of Node {node} in {scope}: {}", describe_api_error(&error)))?;
    let mut lines = pin!(log.lines());
    while let Some(line) = lines.try_next().await.context("read the log")?
        && output::is_read(&(line + "\n"))?
    {}
    Ok(true)
}
