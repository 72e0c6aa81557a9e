//! Checks token bridges for problems reported by this namespace's agents, and for agents that are not running.

use std::collections::BTreeMap;

use althing_bridge_types::Cause;
use althing_planner::health::severity::Severity;
use althing_planner::health::status::{ObjectRef, Reason};

use super::finding::{Finding, UP};
use super::location::Subject;
use crate::status::{AgentHealth, BridgeState, BridgeVerdict, NamespaceStatus, Platform, SignerState, Unreachable};

/// Returns the findings about every bridge of the namespace.
pub(crate) fn examine(status: &NamespaceStatus) -> Vec<Finding> {
    let mut findings = vec![];
    for bridge in &status.bridges {
        findings.extend(reported(bridge));
        if bridge.verdict == BridgeVerdict::NotDeployed {
            findings.push(undeployed(status.platform, bridge));
            continue;
        }
        let down = bridge.signers.iter().filter(|it| it.state == AgentHealth::Down);
        findings.extend(down.map(|signer| stopped(bridge, signer)));
        findings.extend(suspension(status.platform, bridge));
    }
    findings
}

/// Converts the problems that a bridge's agents report into findings. Identical reports from several agents
/// become one finding.
fn reported(bridge: &BridgeState) -> Vec<Finding> {
    let mut agencies = BTreeMap::<_, Vec<&str>>::new();
    for signer in &bridge.signers {
        for it in &signer.problems {
            let said = (it.cause, &it.message, &it.remedy);
            agencies.entry(said).or_default().push(signer.agency.as_str());
        }
    }
    let found = agencies.into_iter().map(|((cause, why, remedy), agencies)| {
        let location = Subject::agents(&bridge.name, &agencies);
        let is_warning = cause.is_warning() || cause == Cause::CatchingUp;
        Finding {
            severity: if is_warning {
                Severity::Warning
            } else {
                Severity::Problem
            },
            ..Finding::new(location, cause.into(), why).advising(remedy)
        }
    });
    found.collect()
}

fn undeployed(platform: Platform, bridge: &BridgeState) -> Finding {
    let program = platform.program();
    let apply = platform.apply_command();
    let advice = format!(
        "deploy them with {program} bridge deploy --bridge {} --key FILE (docs/add-ons/bridge.md), then {apply}",
        bridge.name
    );
    let why = "the manifest has no spec.contracts, so no agent runs";
    Finding::new(
        Subject::Object(ObjectRef::Bridge(bridge.name.clone())),
        Reason::NotDeployed,
        why,
    )
    .advising(advice)
}

fn stopped(bridge: &BridgeState, signer: &SignerState) -> Finding {
    // An agent without a process record was never started. The last `up` recorded the reason in the Bridge's status.
    let why = (signer.unreachable.as_ref().map(Unreachable::message)).or(bridge.obstacle.as_deref());
    let mut why = why.unwrap_or("it was not started").to_owned();
    why.extend(signer.log.as_ref().map(|it| format!("; its log is {}", it.display())));
    Finding::new(
        Subject::agents(&bridge.name, &[signer.agency.as_str()]),
        Reason::AgentDown,
        why,
    )
    .fixed_by(UP)
}

/// Reports a problem if suspending some, but not all, of this namespace's bridge agents has left the bridge
/// with fewer signers than a transfer needs.
fn suspension(platform: Platform, bridge: &BridgeState) -> Option<Finding> {
    let apply = platform.apply_command();
    let suspended = bridge.signers.iter().filter(|it| it.state == AgentHealth::Suspended);
    let suspended: Vec<_> = suspended.map(|it| it.agency.as_str()).collect();
    let left = bridge.signers.len() - suspended.len();
    let needed = bridge.threshold;
    (left < needed && (1..bridge.own_signers().count()).contains(&suspended.len())).then(|| {
        let why = format!("it is suspended, which leaves {left} of the {needed} signers that a transfer needs");
        let advice = format!("remove spec.suspend from the Agency, then {apply}");
        Finding::new(Subject::agents(&bridge.name, &suspended), Reason::AgentDown, why).advising(advice)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::status::bridge_status;
    use althing_planner::health::severity::Severity::{Problem, Warning};

    #[test]
    fn suspension_is_a_finding_only_below_the_threshold() {
        let mut status = bridge_status([Some(&[]); 3]);
        for (index, findings) in [0, 1, 0].into_iter().enumerate() {
            status.bridges[0].signers[index].state = AgentHealth::Suspended;
            assert_eq!(examine(&status).len(), findings);
        }
    }

    #[test]
    fn equal_problems_are_one_finding_on_both_platforms() {
        assert_eq!(examine(&bridge_status([Some(&[]); 3])), []);
        let mut status = bridge_status([
            Some(&[Cause::NoGas, Cause::EndpointFaulty]),
            Some(&[Cause::NoGas]),
            None,
        ]);
        let found = |status: &NamespaceStatus| -> Vec<_> {
            let all = examine(status).into_iter();
            all.map(|it| (it.severity, it.location.to_string())).collect()
        };
        let at = |severity, agencies| (severity, format!("Bridge/rlc at {agencies}"));
        assert_eq!(
            found(&status),
            [at(Problem, "a, b"), at(Warning, "a"), at(Problem, "c")]
        );
        let local = found(&status);
        status.platform = Platform::Cluster;
        assert_eq!(found(&status), local);
    }
}
