//! Waiting until every group has committed its first blocks, with a transaction for each that there would not be otherwise.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use althing_operator::edge::local::LocalView;
use althing_operator::name::{GroupName, Namespace};
use anyhow::bail;

use crate::progress::Progress;
use crate::report::{self, GroupReport, MachineReport};
use crate::rpc::NodeClient;
use crate::{first_block, status};

/// The pause between two polls.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// How long a transaction may take to become a block before another is sent: a pool forgets when its node restarts.
const RESEND_AFTER: Duration = Duration::from_secs(10);
/// How long a ready node may take to start a group whose files it has just been given. One that does not answer for it by then is not waited
/// for: a person may have stopped the group there.
const GROUP_START_TIMEOUT: Duration = Duration::from_secs(5);

/// Waits until every node is ready and every group has its first blocks.
pub(super) async fn for_first_blocks(
    view: &LocalView,
    timeout: Duration,
    progress: &mut Progress,
) -> anyhow::Result<()> {
    let started = Instant::now();
    let mut senders = BTreeMap::<_, Sender>::new();
    loop {
        let mut report = report::fetch(view).await?;
        // A group that no manifest declares is not waited for, and is sent nothing.
        report.groups.retain(|group| group.declared);
        let (outside, inside): (Vec<_>, _) = report
            .groups
            .iter()
            .cloned()
            .partition(|group| report.is_outside(group));
        report.groups = inside;
        for group in &report.groups {
            let sender = senders.entry((group.namespace.clone(), group.id)).or_default();
            let Some(height) = sender.height_to_leave(group, Instant::now()) else {
                continue;
            };
            if send(view, group, height).await {
                sender.last = Some((height, Instant::now()));
                progress.done(&format!(
                    "transaction for block {} of group {} sent",
                    height + 1,
                    group.id
                ));
            }
        }
        let missing = missing(&report);
        if missing.is_empty() {
            let mut members = report.nodes.iter().flat_map(|node| &node.groups);
            if members.all(|member| member.height.is_some() || member.is_outside())
                || started.elapsed() > GROUP_START_TIMEOUT
            {
                for GroupReport { name, .. } in outside {
                    progress.done(&format!(
                        "no node here is a member of {name}; to ask for the votes: althing bundle export --group {name}"
                    ));
                }
                return Ok(());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
            continue;
        }
        if started.elapsed() > timeout {
            let seconds = timeout.as_secs();
            bail!(
                "after {seconds} s this is still missing:\n{}\nalthing doctor says why",
                missing.join("\n")
            );
        }
        progress.waiting(&format!("waiting: {}", missing.join(", ")));
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Tracks the last transaction sent to one group.
#[derive(Debug, Default)]
struct Sender {
    /// At which height, and when.
    last: Option<(u64, Instant)>,
}

impl Sender {
    /// The height that only a transaction of ours makes the group leave.
    fn height_to_leave(&self, group: &GroupReport, now: Instant) -> Option<u64> {
        let height = group.height.filter(|height| *height < first_block::HEIGHT)?;
        let is_under_way = self
            .last
            .is_some_and(|(at, sent)| at == height && now.duration_since(sent) < RESEND_AFTER);
        (has_quorum(group) && !is_under_way).then_some(height)
    }
}

fn has_quorum(group: &GroupReport) -> bool {
    group.live_sealers >= group.quorum()
}

/// Sends it through the first node of the group that takes it; a node that is not ready for it is asked again later.
async fn send(view: &LocalView, group: &GroupReport, height: u64) -> bool {
    let names = Namespace::new(&*group.namespace)
        .ok()
        .zip(GroupName::new(&*group.name).ok());
    let genesis = names.and_then(|(namespace, name)| view.genesis(&namespace, &name).ok()?);
    let (Some(genesis), Ok(nodes)) = (genesis, view.nodes()) else {
        return false;
    };
    for node in nodes {
        let process = &node.process;
        let is_member = process.groups.iter().any(|member| member.id.get() == group.id);
        if !is_member || process.namespace.as_str() != group.namespace || node.pid.is_none() {
            continue;
        }
        let Ok(client) = NodeClient::reader(&node) else {
            continue;
        };
        let client = client.with_any_admin_token(&node);
        if first_block::send(&client, &genesis.genesis, height).await.is_ok() {
            return true;
        }
        if let Ok(key) = view.governance_key(&process.namespace, &process.agency)
            && first_block::send_as(&client, &genesis.genesis, height, &key)
                .await
                .is_ok()
        {
            return true;
        }
    }
    false
}

/// Describes the conditions that are not met yet.
fn missing(report: &MachineReport) -> Vec<String> {
    let nodes = report
        .nodes
        .iter()
        .filter(|node| node.state != althing_operator::plan::ProcessState::Ready);
    let nodes = nodes.map(|node| match &node.not_ready {
        Some(why) if !why.is_empty() => format!("{} is not ready: {why}", node.name),
        _ => format!("{} is {}", node.name, status::state_label(node.state)),
    });
    let groups = report
        .groups
        .iter()
        .filter(|group| group.height.is_none_or(|height| height < first_block::HEIGHT));
    let groups = groups.map(|group| match group.sealers {
        0 => format!("group {} does not answer", group.id),
        sealers => format!(
            "group {} is at block {} of {} ({} of {sealers} sealers live)",
            group.id,
            group.height.unwrap_or(0),
            first_block::HEIGHT,
            group.live_sealers
        ),
    });
    nodes.chain(groups).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn group(height: u64, live_sealers: usize) -> GroupReport {
        GroupReport {
            namespace: "trade".into(),
            id: 1,
            name: "group-1".into(),
            declared: true,
            sealers: 4,
            live_sealers,
            faults_tolerated: 1,
            height: Some(height),
            endpoint: None,
        }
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
