//! Waits until every node is ready and every group has committed its first blocks. A group seals blocks only on demand,
//! so this module also sends the transactions that trigger them.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use althing_cli::status::{GroupState, NamespaceStatus, StatusClient, render};
use althing_cli::terminal::progress::Progress;
use althing_local_edge::LocalView;
use althing_planner::manifest::Manifests;
use althing_types::CheckpointFile;
use anyhow::bail;

use crate::rpc::NodeClient;
use crate::{first_block, namespace};

/// The pause between two status queries while `up` waits for the first blocks.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// How long to wait for a block after sending a transaction before sending another. A node loses its transaction pool
/// when it restarts.
const RESEND_AFTER: Duration = Duration::from_secs(10);
/// How long a ready node may take to start a group whose files it has just been given. After that, `up` stops waiting
/// for it, because an administrator may have stopped the group on that node.
const GROUP_START_TIMEOUT: Duration = Duration::from_secs(5);

/// Waits until every node is ready and every group has its first blocks.
pub(super) async fn for_first_blocks(
    view: &LocalView,
    manifests: &Manifests,
    timeout: Duration,
    progress: &mut Progress,
) -> anyhow::Result<()> {
    let started = Instant::now();
    let mut senders = BTreeMap::<_, Sender>::new();
    let clients = namespace::clients(view)?;
    let mut copied = 0;
    let mut last_copied = started;
    loop {
        let statuses = StatusClient::fetch_all(&clients).await?;
        let groups = statuses
            .iter()
            .flat_map(|status| status.groups.iter().map(move |it| (status, it)));
        // Skip groups that no manifest declares, and groups in which no node of this machine is a member.
        let (outside, inside): (Vec<_>, Vec<_>) = groups
            .filter(|(_, group)| group.declared)
            .partition(|(status, group)| status.hosts(group.id).all(|(_, member)| member.is_outside()));
        // A group makes no blocks for clients until it has its genesis snapshot.
        let (loading, inside): (Vec<_>, Vec<_>) = inside
            .into_iter()
            .partition(|(status, group)| status.loading(group.id).is_some());
        for (_, group) in &inside {
            let sender = senders.entry((group.namespace.clone(), group.id)).or_default();
            let Some(height) = sender.height_to_leave(group, Instant::now()) else {
                continue;
            };
            if send(view, group, height).await {
                sender.last = Some((height, Instant::now()));
            }
        }
        let mut missing = missing(&statuses, inside.iter().map(|(_, group)| *group));
        missing.extend(
            inside
                .iter()
                .filter_map(|(_, group)| below_declared_checkpoint(manifests, group)),
        );
        if missing.is_empty() {
            let mut members = render::own_nodes(&statuses).flat_map(|node| &node.groups);
            if members.all(|member| member.height.is_some() || member.is_outside() || !member.declared)
                || started.elapsed() > GROUP_START_TIMEOUT
            {
                for name in outside.iter().map(|(_, group)| group.label()) {
                    progress.done(&format!(
                        "none of your nodes is a member of {name} yet. Its members learn of your request once your nodes connect to theirs; if \
                         they cannot, send them the output of althing bundle export --group {name}"
                    ));
                }
                for name in loading.iter().map(|(_, group)| group.label()) {
                    progress.done(&format!(
                        "{name} serves no client until its snapshot is loaded; run althing state load FILE --group {name}"
                    ));
                }
                return Ok(());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
            continue;
        }
        // Copying a large state from an external database may take longer than the timeout, so progress resets the
        // timer.
        let members = render::own_nodes(&statuses).flat_map(|node| &node.groups);
        let percents = members.filter_map(|member| member.store.as_ref()?.percent);
        if std::mem::replace(&mut copied, percents.map(u64::from).sum::<u64>()) < copied {
            last_copied = Instant::now();
        }
        if last_copied.elapsed() > timeout {
            let seconds = timeout.as_secs();
            bail!(
                "the ledger is not ready after {seconds} s:\n{}\nalthing doctor says why",
                missing.join("\n")
            );
        }
        progress.waiting_since(started, &format!("waiting: {}", missing.join(". Also, ")));
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Tracks the last transaction that `up` sent to make a group produce one of its first blocks.
#[derive(Debug, Default)]
struct Sender {
    /// The group's height when the last transaction was sent, and the time of sending.
    last: Option<(u64, Instant)>,
}

impl Sender {
    /// Returns the group's current height if a transaction should be sent now to produce its next block. Returns `None`
    /// if the group already has its first blocks, lacks a quorum, or was recently sent a transaction at this height.
    fn height_to_leave(&self, group: &GroupState, now: Instant) -> Option<u64> {
        let height = group
            .height
            .filter(|_| group.sealed_blocks() < Some(first_block::BLOCKS))?;
        let is_under_way = self
            .last
            .is_some_and(|(at, sent)| at == height && now.duration_since(sent) < RESEND_AFTER);
        (group.live.len() >= group.quorum && !is_under_way).then_some(height)
    }
}

/// Sends a transaction without effect to make `group` produce a block, trying its running nodes in turn. Returns false
/// if no node accepted it, in which case the caller retries later.
async fn send(view: &LocalView, group: &GroupState, height: u64) -> bool {
    let (Some(genesis), Ok(nodes)) = (&group.genesis, view.processes(&group.namespace)) else {
        return false;
    };
    for node in nodes {
        let process = &node.process;
        let is_member = process.groups.iter().any(|member| member.id == group.id);
        if !is_member || node.pid.is_none() {
            continue;
        }
        let Ok(client) = NodeClient::reader(&node) else {
            continue;
        };
        if first_block::send(&client, genesis, height).await.is_ok() {
            return true;
        }
        if let Ok(key) = view.governance_key(&process.namespace, &process.agency)
            && first_block::send_as(&client, genesis, height, &key).await.is_ok()
        {
            return true;
        }
    }
    false
}

/// Returns a message for each node that is neither ready nor suspended, and for each group that lacks its first blocks.
fn missing<'a>(statuses: &[NamespaceStatus], groups: impl Iterator<Item = &'a GroupState>) -> Vec<String> {
    let nodes = statuses.iter().flat_map(|status| {
        let unready = status.own_nodes().filter(|node| !node.state.is_as_declared());
        unready.filter(|node| !status.awaits_partners(node))
    });
    let nodes = nodes.map(|node| match &node.not_ready {
        Some(why) if !why.is_empty() => format!("{} is not ready: {why}", node.name),
        _ => format!("{} is {}", node.name, node.state.as_str()),
    });
    let groups = groups.filter_map(|group| match group.sealed_blocks() {
        None => Some(format!("group {} does not answer", group.id)),
        Some(first_block::BLOCKS..) => None,
        Some(made) => Some(format!(
            "group {} has made {made} of its first {} blocks, and {} of its {} sealers are live",
            group.id,
            first_block::BLOCKS,
            group.live.len(),
            group.sealers.len()
        )),
    });
    nodes.chain(groups).collect()
}

/// Describes a group that has not reached the block in its `spec.local.checkpoint`.
///
/// Readiness does not show this at once, because the setting reaches a running node through a file, which it takes a
/// moment to read.
fn below_declared_checkpoint(manifests: &Manifests, group: &GroupState) -> Option<String> {
    let manifest = manifests
        .namespaces
        .get(&group.namespace)?
        .groups
        .get(group.name.as_ref()?)?;
    let text = manifest.spec.local.as_ref()?.checkpoint.as_ref()?;
    let declared = CheckpointFile::parse(text).ok()?.checkpoint?.height;
    let height = group.height.filter(|height| *height < declared)?;
    Some(format!(
        "group {} is at block {height}, and spec.local.checkpoint names block {declared}",
        group.id
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::status::{node, status_of};

    fn group(height: u64, live: usize) -> GroupState {
        let mut group = status_of(vec![node("a", Some(height), &["a", "b", "c", "d"])])
            .groups
            .remove(0);
        group.live = group.sealers[..live].to_vec();
        group
    }

    #[test]
    fn sender_submits_once_for_each_first_block_only() {
        let now = Instant::now();
        let mut sender = Sender::default();
        assert_eq!(sender.height_to_leave(&group(0, 4), now), Some(0));
        sender.last = Some((0, now));
        assert_eq!(sender.height_to_leave(&group(0, 4), now), None);
        assert_eq!(sender.height_to_leave(&group(1, 4), now), Some(1));
        assert_eq!(sender.height_to_leave(&group(2, 4), now), None);
    }

    #[test]
    fn sender_waits_for_quorum_and_resends_lost_transaction() {
        let now = Instant::now();
        let sender = Sender { last: Some((1, now)) };
        assert_eq!(sender.height_to_leave(&group(1, 2), now + RESEND_AFTER), None);
        assert_eq!(sender.height_to_leave(&group(1, 3), now + RESEND_AFTER), Some(1));
    }
}
