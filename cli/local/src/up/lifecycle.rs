//! `althing restart` and `althing stop`. They run the loop of `up` with a request for one node, so that the planner applies the
//! rules of a rolling restart. A stop is recorded in the state directory, and acts as `spec.suspend` until the next `up`.

use std::time::{Duration, Instant};

use althing_cli::lifecycle::{self, LifecycleArgs, Request};
use althing_cli::members::restart_advice;
use althing_cli::status::{NodeHealth, StatusClient};
use althing_cli::terminal::progress::Progress;
use althing_local_edge::{LocalEdge, LocalSettings, LocalView};
use althing_planner::edge::plan_once;
use althing_planner::name::NodeName;
use althing_planner::plan::Step;
use althing_planner::restarts::Rule;
use althing_planner::restarts::Verdict;
use anyhow::{bail, ensure};
use clap::Args;
use jiff::Timestamp;

use super::converge::{Remaining, Until, converge};
use super::manifests::Declaration;
use super::{clock, engines, source};
use crate::args::GlobalArgs;
use crate::program::NodeOptions;
use crate::{binary, chain, namespace, state};

/// How long a group may lack the sealers to do without the node before the request is refused. Nodes that have just started
/// need a moment to connect to each other.
const QUORUM_WAIT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Debug, Args)]
pub(crate) struct Options {
    #[command(flatten)]
    args: LifecycleArgs,
    #[command(flatten)]
    node: NodeOptions,
}

/// Restarts or stops one node, and waits until it is ready or stopped.
///
/// # Errors
///
/// Fails if that would cost a group its quorum, or if `up` has other changes to apply first.
pub(crate) async fn run(global: &GlobalArgs, request: Request, options: &Options) -> anyhow::Result<bool> {
    let directory = state::directory(global)?;
    let view = LocalView::new(&directory);
    let settings = LocalSettings::new(directory, binary::of(options.node.node_binary.as_deref(), &view)?);
    let mut declaration = Declaration::read(&state::required_source(&view)?, &view)?;
    let node = options.args.node(declaration.manifests())?;
    ensure!(
        source::is_applied(&view, &declaration),
        "the manifests in {} have changed since the last althing up; apply them with althing up first, or undo the change",
        declaration.path.display()
    );
    if request == Request::Restart {
        engines::check(&settings, &declaration)?;
        lifecycle::check_parents_run(declaration.manifests(), &node)?;
        ensure!(
            !declaration.manifests().nodes[&node].spec.suspend,
            "the manifest of {node} has spec.suspend; to start the node, remove that field and run althing up"
        );
    } else {
        for status in StatusClient::fetch_all(&namespace::clients(&view)?).await? {
            lifecycle::check_not_last_sealer(&status, &node)?;
        }
    }
    let mut edge = LocalEdge::open(settings)?;
    clock::check(&mut edge, &declaration.all, false)?;
    declaration.keep_stopped(&view)?;
    declaration.set_suspended(&node, request == Request::Stop);
    edge.restrict_to([node.clone()]);
    if request == Request::Restart {
        edge.try_restart(node.clone());
    }
    check_allowed(&mut edge, &view, &declaration, &node).await?;
    edge.update_requests(&declaration.namespace, |requests| {
        let (added, removed) = match request {
            Request::Restart => (&mut requests.restarts, &mut requests.stopped),
            Request::Stop => (&mut requests.stopped, &mut requests.restarts),
        };
        added.insert(node.clone());
        removed.remove(&node);
    })?;

    let timeout = Duration::from_secs(options.args.timeout);
    let mut progress = Progress::new();
    let mut remaining = Remaining::default();
    let done = async {
        converge(
            &mut edge,
            &declaration.all,
            Until::Applied,
            timeout,
            &mut progress,
            &mut remaining,
        )
        .await?;
        let started = Instant::now();
        while let Some(reason) = pending(&view, &node, request).await? {
            ensure!(
                started.elapsed() < timeout,
                "timed out after {} s: {reason}; althing doctor {node} names the cause",
                timeout.as_secs()
            );
            progress.waiting_since(started, &format!("waiting: {reason}"));
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        // Other agencies wait for the node's lease, and there may be no supervisor to return it.
        let returns_lease = request == Request::Restart && !remaining.leases.is_empty();
        converge(
            &mut edge,
            &declaration.all,
            if returns_lease { Until::Agreed } else { Until::Applied },
            timeout,
            &mut progress,
            &mut remaining,
        )
        .await
    }
    .await;
    progress.finish();
    done?;
    lifecycle::report(request, &node, &format!("althing restart {node}"), global.output)
}

/// Fails, before anything is written, if `node` may not go down or if other nodes wait for a restart.
async fn check_allowed(
    edge: &mut LocalEdge,
    view: &LocalView,
    declaration: &Declaration,
    node: &NodeName,
) -> anyhow::Result<()> {
    let started = Instant::now();
    loop {
        edge.set_reports(
            &declaration.namespace,
            chain::fetch_all(view, &declaration.namespace).await?,
        );
        let plan = plan_once(edge, &declaration.all, declaration.manifests(), Timestamp::now())?;
        let Some(refusal) = plan.disruptions.iter().find_map(|it| match &it.verdict {
            _ if it.node != *node => Some(format!(
                "an update is pending for {} ({}); apply it with althing up, which also starts all nodes",
                it.node,
                it.reason.as_str()
            )),
            Verdict::Blocked { rule, why } if *rule != Rule::LeaseFirst => Some(why.clone()),
            _ => None,
        }) else {
            return Ok(());
        };
        if started.elapsed() > QUORUM_WAIT {
            let starts = plan.steps.iter().filter(|it| matches!(it, Step::StartProcess(_)));
            let down: Vec<_> = starts.filter_map(Step::process).map(NodeName::as_str).collect();
            let advice = (!down.is_empty() && !down.contains(&node.as_str())).then(|| {
                format!(
                    "\nFirst start the nodes that do not run, with althing restart: {}",
                    down.join(", ")
                )
            });
            let outcome = if down.contains(&node.as_str()) {
                "was not started"
            } else {
                "was left running"
            };
            // The refusal matters more than a failure to find further advice.
            let clients = namespace::clients(view).unwrap_or_default();
            let statuses = StatusClient::fetch_all(&clients).await.unwrap_or_default();
            let way_out: String = statuses.iter().map(|it| restart_advice(it, node)).collect();
            bail!(
                "{node} {outcome}: {refusal}{}{way_out}\nThe request is not kept, so repeat the command afterwards",
                advice.unwrap_or_default()
            );
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Returns what is still missing for `request`, or `None` if it has been carried out.
async fn pending(view: &LocalView, node: &NodeName, request: Request) -> anyhow::Result<Option<String>> {
    let statuses = StatusClient::fetch_all(&namespace::clients(view)?).await?;
    let found = statuses.iter().find_map(|it| it.node(node.as_str()));
    Ok(match (request, found.map(|it| it.state)) {
        (Request::Restart, Some(NodeHealth::Ready)) => None,
        (Request::Stop, state) if state.is_none_or(|it| !it.is_running()) => None,
        (Request::Stop, _) => Some(format!("{node} still runs")),
        (Request::Restart, Some(NodeHealth::Running)) => {
            let why = found
                .and_then(|it| it.not_ready.as_deref())
                .unwrap_or("it does not answer");
            Some(format!("{node} runs, but is not ready: {why}"))
        }
        (Request::Restart, _) => bail!("{node} does not run; althing doctor {node} names the cause"),
    })
}
