//! The remedy for each rule that can block a node's restart.

use althing_planner::restarts::Rule;

/// Returns the general remedy when the safety rule `rule` blocks a node's restart. The nodes and groups concerned are
/// named in the condition's message instead.
pub(crate) const fn rule_remedy(rule: Rule) -> &'static str {
    match rule {
        Rule::SuccessorFirst => "remove the cause that would keep its new pod from starting",
        Rule::OneAtATime => {
            "wait until the other node that is down or restarting is back; if a node was evicted and still has spec.allowEviction, remove that field"
        }
        Rule::InSyncFirst => "wait until the named node is in sync, or repair it",
        Rule::NewImageProvenFirst => {
            "wait until one node has run the new image for its canary period, or correct the image"
        }
        Rule::UpgradeStopped => "go back to the former image, or try the new one again",
        Rule::QuorumFirst => "bring back the sealers that are down, or set spec.local.pauseUntil on the Group",
        Rule::AnnouncedPauseOnly => "set spec.local.pauseUntil on the Group",
        Rule::LeaseFirst => "wait until the chain grants the restart lease (docs/guides/upgrade.md)",
        Rule::GroupUndeclared => "apply the group's manifest again",
    }
}
