//! Canary rules for upgrades (ADR 0091). One node must run a new image for a set period before a second gets it, and
//! the rollout stops if a node exits while running that image.

use jiff::{SignedDuration, Timestamp};

use super::{NamespaceSnapshot, NodeSnapshot, Rule};
use crate::health::status::ObjectRef;
use crate::name::NodeName;
use crate::plan::{Container, Observed};

/// The default canary period for a new image, in seconds. It is twice the minute after which a liveness probe kills a
/// hung node.
pub const CANARY_SECONDS: u32 = 120;
/// How long a node must run after an exit before that exit is attributed to the machine rather than the image, and no
/// longer blocks the upgrade.
const END_FORGOTTEN_AFTER: SignedDuration = SignedDuration::from_hours(1);

/// Returns the image that `node` runs or last ran, and the image that it had before its last upgrade. The Node's status
/// preserves both while there is no process.
pub fn images(observed: &Observed, node: &NodeName) -> (Option<String>, Option<String>) {
    let object = ObjectRef::Node(node.clone());
    let status = observed.records.statuses.iter().find(|status| status.object == object);
    let last = status.and_then(|status| status.details.image.as_ref());
    let previous = status.and_then(|status| status.details.previous_image.as_ref());
    let current = observed
        .nodes
        .processes
        .get(node)
        .and_then(|found| found.process.image())
        .or(last);
    let previous = if current == last {
        previous
    } else if current == previous {
        // After a rollback, the abandoned image needs a canary period again, like a new one.
        None
    } else {
        last
    };
    (current.cloned(), previous.cloned())
}

/// A pending change of one node's image.
struct Upgrade<'a> {
    from: &'a str,
    to: &'a str,
}

fn image(container: Option<&Container>) -> Option<&str> {
    container?.image.as_deref()
}

impl<'a> Upgrade<'a> {
    /// Returns the pending image change of `node` if the canary rules apply to it. Returns `None` if the image is
    /// unchanged, the change is a rollback, or the canary period is zero.
    fn of(snapshot: &'a NamespaceSnapshot, node: &NodeName) -> Option<Self> {
        if !snapshot.canary_period.is_positive() {
            return None;
        }
        let found = snapshot.nodes.get(node)?;
        let from = image(found.container.as_ref())?;
        let to = image(found.wanted.as_ref()?.container.as_ref())?;
        (to != from && Some(to) != found.previous_image.as_deref()).then_some(Self { from, to })
    }

    /// Returns the nodes that already have the new image.
    fn upgraded(&self, snapshot: &'a NamespaceSnapshot) -> impl Iterator<Item = (&'a NodeName, &'a NodeSnapshot)> {
        let all = snapshot.nodes.iter();
        all.filter(|(_, found)| image(found.container.as_ref()) == Some(self.to))
    }
}

/// Refuses to upgrade `node` if another node has recently exited or was suspended with the new image, even after the
/// canary period. Returns the violated rule and a message, or `None`.
pub(super) fn stopped(snapshot: &NamespaceSnapshot, node: &NodeName, now: Timestamp) -> Option<(Rule, String)> {
    let upgrade = Upgrade::of(snapshot, node)?;
    let is_recent = |since: Timestamp| now.duration_since(since) < END_FORGOTTEN_AFTER;
    let end = upgrade.upgraded(snapshot).find_map(|(name, found)| {
        let ended = found.run.ended.as_ref()?;
        found.run.since.is_none_or(is_recent).then_some((name, ended))
    });
    let Upgrade { from, to } = upgrade;
    let Some((other, ended)) = end else {
        // Suspending a node deletes the record of its exits, so a suspension counts as an exit. It expires only if
        // another node has the image.
        let is_untried = upgrade.upgraded(snapshot).next().is_none();
        let (other, _) = snapshot.last_images.iter().find(|(name, (last, since))| {
            snapshot.suspended.contains(*name) && last == to && (is_untried || since.is_none_or(is_recent))
        })?;
        let why = format!(
            "{other} was suspended with {to}, which may have crashed there; remove its spec.suspend to try again, or go back to {from}"
        );
        return Some((Rule::UpgradeStopped, why));
    };
    let remedy = if snapshot.has_pods {
        format!(
            "read kubectl logs --previous {other}-0, then set spec.image back to {from}, or try again with kubectl althing restart {other}"
        )
    } else {
        format!(
            "read althing logs {other}, then put the former program back and run althing up, or continue with --canary-seconds 0"
        )
    };
    Some((
        Rule::UpgradeStopped,
        format!("{to} has crashed on {other} ({ended}); {remedy}"),
    ))
}

/// Refuses to upgrade `node` while other nodes have the new image but none has run it for the whole canary period.
/// Returns the violated rule and a message, or `None`.
///
/// The period counts from the process's start rather than its readiness, because the first node may need the second for
/// a quorum.
pub(super) fn under_way(snapshot: &NamespaceSnapshot, node: &NodeName, now: Timestamp) -> Option<(Rule, String)> {
    let upgrade = Upgrade::of(snapshot, node)?;
    let ends = upgrade.upgraded(snapshot).map(|(name, found)| {
        let end = found
            .run
            .since
            .and_then(|since| since.checked_add(snapshot.canary_period).ok());
        (name, end)
    });
    let missing = snapshot.missing.iter();
    let missing = missing.filter(|(_, container)| image(container.as_ref()) == Some(upgrade.to));
    let all = ends.chain(missing.map(|(name, _)| (name, None)));
    let (first, end) = all.min_by_key(|(_, end)| end.unwrap_or(Timestamp::MAX))?;
    let until = match end {
        Some(end) if end <= now => return None,
        Some(end) => format!("until {end:.0}"),
        None => format!("for {:#} from its start", snapshot.canary_period),
    };
    let why = format!(
        "{} runs on the canary {first} {until}; the others follow unless it crashes there",
        upgrade.to
    );
    Some((Rule::NewImageProvenFirst, why))
}
