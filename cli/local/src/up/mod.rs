//! `althing up`: starts or updates the consortium that the manifests describe.
//!
//! 1. `manifests` reads the files, `immutable` refuses forbidden edits, `engines` refuses a database that the node's program
//!    lacks, and `clock` checks that the system clock has not jumped.
//! 2. `source` records the manifests, a supervisor is started, and `converge` plans and applies steps until none is left.
//!    The supervisor shares `round` with it, and begins once `up` has ended.
//! 3. `wait` waits for the nodes and each group's first blocks, and `agents` waits for the bridge agents.
//! 4. `converge` runs again if there is work that needs running groups, such as votes.
//! 5. `backups` checks that the declared backups work.
//!
//! `dry_run` shows what these steps would do, and `lifecycle` restarts or stops one node with the same loop.
//! `foreground` makes this process the supervisor instead.

mod agents;
mod apply;
mod backups;
mod bundle_gossip;
pub(crate) mod clock;
mod converge;
mod dry_run;
mod engines;
mod foreground;
mod immutable;
pub(crate) mod lifecycle;
mod manifests;
pub(crate) mod round;
mod routine;
mod source;
mod wait;

use std::path::PathBuf;
use std::time::Duration;

use althing_cli::status::{NamespaceStatus, NodeHealth, StatusClient, render};
use althing_cli::terminal::output::{self, Format};
use althing_cli::terminal::paint::Painter;
use althing_cli::terminal::progress::Progress;
use althing_cli::terminal::wrap::COLUMNS;
use althing_local_edge::{LocalEdge, LocalView, Turn};
use althing_planner::manifest::Manifests;
use althing_planner::restarts::CANARY_SECONDS;
use clap::Args;
use jiff::SignedDuration;

use self::converge::Until;
use crate::args::GlobalArgs;
use crate::program::StartOptions;
use crate::{chain, namespace, state, supervisor};

pub(crate) use apply::{apply, catch_up, patch};
pub(crate) use manifests::{Declaration, read};
pub(crate) use source::last_applied;

#[derive(Debug, Args)]
pub(crate) struct Options {
    /// All manifests: a folder, or one file [default: those of the last up]
    #[arg(short = 'f', long, value_name = "DIR")]
    manifests: Option<PathBuf>,
    /// Show what would be created, restarted, stopped and voted on, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Be the supervisor until a signal arrives, for systemd and containers; what stop or down has stopped stays stopped
    #[arg(long, conflicts_with_all = ["dry_run", "accept_clock"])]
    foreground: bool,
    #[command(flatten)]
    start: StartOptions,
    /// How long to wait for the groups' first blocks and for each step of a rolling restart, in seconds
    #[arg(long, value_name = "SECONDS", default_value_t = 120)]
    timeout: u64,
    /// How long one node runs a new althing-node before the others follow, in seconds; with 0 they follow even if that node crashes
    #[arg(long, value_name = "SECONDS", env = "ALTHING_CANARY_SECONDS", default_value_t = CANARY_SECONDS)]
    canary_seconds: u32,
    /// Renew certificates even if the clock has jumped since the last run
    #[arg(long)]
    accept_clock: bool,
}

impl Options {
    /// Returns the options of `althing up -f MANIFESTS`. Fails if one of their environment variables is invalid.
    pub(crate) fn of(manifests: &std::path::Path) -> anyhow::Result<Self> {
        let command = Self::augment_args(clap::Command::new("up"));
        let matches = command.try_get_matches_from(["up".as_ref(), "-f".as_ref(), manifests])?;
        Ok(clap::FromArgMatches::from_arg_matches(&matches)?)
    }
}

/// Applies the manifests, waits for the nodes and groups to run, and prints a summary. Returns false if an object is
/// stalled and needs the user's intervention.
pub(crate) async fn run(global: &GlobalArgs, options: &Options) -> anyhow::Result<bool> {
    let mut settings = options.start.settings_of_up(global)?;
    settings.canary_period = SignedDuration::from_secs(options.canary_seconds.into());
    if options.foreground {
        return foreground::run(&settings, options.manifests.as_deref()).await;
    }
    let view = LocalView::new(&settings.state);
    let path = options
        .manifests
        .clone()
        .map_or_else(|| state::required_source(&view), Ok)?;
    let declaration = Declaration::read(&path, &view)?;
    engines::check(&settings, &declaration)?;
    if options.dry_run {
        return dry_run::run(&settings, &declaration, global.output).await;
    }
    let manifests = &declaration.all;
    let timeout = Duration::from_secs(options.timeout);

    let left_out = agents::undeclared(&view, manifests);
    let mut progress = Progress::new();
    let mut remaining = converge::Remaining::default();
    let applied = async {
        let _turn = hold_supervisor(&view)?;
        let mut edge = LocalEdge::open(settings.clone())?;
        clock::check(&mut edge, manifests, options.accept_clock)?;
        edge.update_requests(&declaration.namespace, |it| it.stopped.clear())?;
        hand_over(&mut edge, &declaration)?;
        converge::converge(
            &mut edge,
            manifests,
            Until::Confirmed,
            timeout,
            &mut progress,
            &mut remaining,
        )
        .await?;
        // Releases the state directory, so that other commands such as `down` can run during the wait.
        drop(edge);
        wait::for_first_blocks(&view, manifests, timeout, &mut progress).await?;
        let has_agents = agents::wait(&view, timeout, &mut progress).await?;
        let until_agreed =
            declares_changes(manifests) || !remaining.leases.is_empty() || !remaining.rollovers.is_empty();
        // What the first rounds were waiting for may have happened since.
        let is_outdated = !remaining.waiting.is_empty() || !remaining.undecided.is_empty();
        if until_agreed
            || is_outdated
            || has_agents
            || has_partners(manifests)
            || has_recovered_group(&view, manifests).await?
        {
            let mut edge = LocalEdge::open(settings.clone())?;
            converge::converge(
                &mut edge,
                manifests,
                if until_agreed { Until::Agreed } else { Until::Confirmed },
                timeout,
                &mut progress,
                &mut remaining,
            )
            .await?;
        }
        anyhow::Ok(())
    }
    .await;
    progress.finish();
    // Print these messages even after a timeout, because they often explain it.
    let is_accepted = report(&declaration, &remaining, applied.is_ok());
    for bridge in left_out.difference(&agents::undeclared(&view, manifests)) {
        output::note(format!(
            "Bridge {bridge} is deployed and no longer among the manifests, so its agents here were stopped. Its contracts still accept \
             tokens; to have those transfers delivered, declare the Bridge again"
        ));
    }
    applied?;
    let statuses = StatusClient::fetch_all(&namespace::clients(&view)?).await?;
    output::text(&match global.output {
        Format::Json => render::json(&statuses)?,
        Format::Table => summary(&statuses),
    })?;
    check_not_halted(&statuses)?;
    backups::check_keys(&view, declaration.manifests(), timeout).await?;
    backups::check(&settings, &declaration.namespace).await?;
    Ok(is_accepted)
}

/// Keeps a supervisor in the background from working until the result is dropped, so that this command can report every
/// step and vote. A service goes on, because the command leaves all steps to it.
fn hold_supervisor(view: &LocalView) -> anyhow::Result<Option<Turn>> {
    if supervisor::is_service(view)? {
        return Ok(None);
    }
    supervisor::warn_of_stopped_service(view);
    Ok(Some(Turn::of_command(view.layout())?))
}

/// Makes `declaration` what the supervisor works on, and makes sure that one runs. That comes before the first step, so that
/// the supervisor completes a change that is interrupted, instead of undoing it.
fn hand_over(edge: &mut LocalEdge, declaration: &Declaration) -> anyhow::Result<()> {
    source::record_checked(edge, declaration)?;
    edge.record_settings()?;
    edge.set_down(false)?;
    supervisor::provide(edge)
}

/// Prints the planner's notes, warnings and errors about the objects, and with `shows_waits` also what they wait for.
/// Returns false if a manifest must be corrected.
fn report(declaration: &Declaration, remaining: &converge::Remaining, shows_waits: bool) -> bool {
    let describe = |(object, message): &(_, String)| declaration.describe(object, message);
    if shows_waits {
        for it in remaining.waiting.iter().chain(&remaining.undecided) {
            output::line_to_stderr(&format!("waiting: {}", describe(it)));
        }
    }
    remaining.notes.iter().map(describe).for_each(output::note);
    remaining.warnings.iter().map(describe).for_each(output::warning);
    remaining.stalled.iter().map(describe).for_each(output::error);
    // Only a partner can supply an object later. Without one, the name is a mistake.
    let is_complete = shows_waits && !has_partners(&declaration.all);
    let unknown = if is_complete {
        declaration.unknown_members(&remaining.waiting)
    } else {
        vec![]
    };
    unknown.iter().for_each(output::error);
    let has_wrong_name = is_complete && remaining.lacks_object;
    if has_wrong_name {
        output::error(
            "a manifest names an object that is not declared; correct the name or add the object, and run althing up again",
        );
    }
    remaining.stalled.is_empty() && unknown.is_empty() && !has_wrong_name
}

/// Fails if a group that the manifests declare has halted on one of this machine's nodes.
fn check_not_halted(statuses: &[NamespaceStatus]) -> anyhow::Result<()> {
    let halted = render::own_nodes(statuses).filter(|node| node.groups.iter().any(|it| it.declared && it.halted));
    let names: Vec<_> = halted.map(|node| node.name.as_str()).collect();
    anyhow::ensure!(
        names.is_empty(),
        "a group has halted on {}; althing doctor says why",
        names.join(", ")
    );
    Ok(())
}

/// Formats the final output of `up`: the tables of groups and bridges, the number of ready nodes, and the commands that
/// show more.
fn summary(statuses: &[NamespaceStatus]) -> String {
    let ready = render::own_nodes(statuses).filter(|node| node.state == NodeHealth::Ready);
    let ready = ready.count();
    let all = render::own_nodes(statuses).count();
    let mut groups = render::group_tables(statuses, COLUMNS, Painter::for_stdout());
    let bridges = render::bridges(statuses, COLUMNS, Painter::for_stdout());
    if !bridges.is_empty() {
        groups = format!("{groups}\n{bridges}");
    }
    for group in statuses.iter().flat_map(|status| &status.groups) {
        if !group.declared && !group.live.is_empty() {
            groups += &format!(
                "\nGroup {} has no manifest and keeps running: removing a manifest stops no ledger. To stop it, see althing doctor.\n",
                group.id
            );
        }
    }
    let suspended = match render::own_nodes(statuses)
        .filter(|node| node.state == NodeHealth::Suspended)
        .count()
    {
        0 => String::new(),
        count => format!(", {count} suspended"),
    };
    format!(
        "\n{groups}\n{ready} of {all} nodes are ready{suspended}. Details: althing status. In a browser: althing web\n"
    )
}

/// Returns whether any group's chain has recorded a restart after a loss of quorum. `up` then reconciles once more to
/// compare the chain with the quorum-recovery document in `spec.recovery`, because nodes that had just started did not
/// respond the first time.
async fn has_recovered_group(view: &LocalView, manifests: &Manifests) -> anyhow::Result<bool> {
    for namespace in manifests.namespaces.keys() {
        let chains = chain::fetch_chains(view, namespace).await?;
        if chains.values().any(|chain| !chain.governance.recoveries().is_empty()) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns whether any Agency is external, meaning that its keys are held elsewhere. The signed data sent to such an
/// agency includes block checkpoints, which exist only after a group's first block.
fn has_partners(manifests: &Manifests) -> bool {
    let namespaces = manifests.namespaces.values();
    let mut agencies = namespaces.flat_map(|namespace| namespace.agencies.values());
    agencies.any(|agency| agency.spec.external.is_some())
}

/// Returns whether any Group declares governance changes in `spec.agreed`.
fn declares_changes(manifests: &Manifests) -> bool {
    let namespaces = manifests.namespaces.values();
    let mut groups = namespaces.flat_map(|namespace| namespace.groups.values());
    groups.any(|group| group.spec.agreed.is_some())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::status::{node, status_of};

    #[test]
    fn halted_node_fails_the_command() {
        let mut statuses = [status_of(vec![node("a", Some(7), &["a"])])];
        check_not_halted(&statuses).unwrap();
        statuses[0].nodes[0].groups[0].halted = true;
        assert!(
            check_not_halted(&statuses)
                .unwrap_err()
                .to_string()
                .contains("halted on a;")
        );
    }
}
