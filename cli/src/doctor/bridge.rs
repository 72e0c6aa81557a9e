//! Bridges: the problems that the own agents report, agents that do not run, and contracts that differ from the manifest.

use std::collections::BTreeMap;

use althing_bridge_types::Cause;

use super::finding::{Finding, UP};
use super::symptom::Symptom;
use crate::status::{AgentHealth, BridgeState, BridgeVerdict, NamespaceStatus, Platform, SignerState, Unreachable};

/// Returns the findings about every bridge of the namespace.
pub(crate) fn examine(scene: &NamespaceStatus) -> Vec<Finding> {
    let mut findings = vec![];
    for bridge in &scene.bridges {
        let place = format!("Bridge/{}", bridge.name);
        findings.extend(reported(&place, bridge));
        if bridge.verdict == BridgeVerdict::NotDeployed {
            findings.push(undeployed(scene.place, &place, bridge));
            continue;
        }
        let down = bridge.signers.iter().filter(|it| it.state == AgentHealth::Down);
        findings.extend(down.map(|signer| stopped(scene.place, &place, bridge, signer)));
        findings.extend(suspension(scene.place, &place, bridge));
        findings.extend(differences(scene.place, &place, bridge));
    }
    findings
}

/// Agents that say the same make one finding.
fn reported(place: &str, bridge: &BridgeState) -> Vec<Finding> {
    let mut agencies = BTreeMap::<_, Vec<&str>>::new();
    for signer in &bridge.signers {
        for it in &signer.problems {
            let said = (it.cause, &it.message, &it.remedy);
            agencies.entry(said).or_default().push(signer.agency.as_str());
        }
    }
    let found = agencies.into_iter().map(|((cause, why, remedy), agencies)| {
        let place = format!("{place} at {}", agencies.join(", "));
        let symptom = Symptom::Agent { cause };
        if cause.is_warning() || cause == Cause::CatchingUp {
            Finding::warning(place, symptom, why, remedy)
        } else {
            Finding::problem(place, symptom, why, remedy)
        }
    });
    found.collect()
}

fn undeployed(platform: Platform, place: &str, bridge: &BridgeState) -> Finding {
    let program = platform.program();
    let apply = platform.apply_command();
    let advice = format!(
        "deploy them with {program} bridge deploy --bridge {} --key FILE (docs/bridge.md), then {apply}",
        bridge.name
    );
    let why = "the manifest has no spec.contracts, so no agent runs";
    Finding::warning(place, Symptom::BridgeNotDeployed, why, advice)
}

fn stopped(platform: Platform, place: &str, bridge: &BridgeState, signer: &SignerState) -> Finding {
    // An agent without a record was never started, and the last `up` has said why.
    let why = (signer.silence.as_ref().map(Unreachable::message)).or(bridge.obstacle.as_deref());
    let mut why = why.unwrap_or("it was not started").to_owned();
    why.extend(signer.log.as_ref().map(|it| format!("; its log is {}", it.display())));
    let advice = match platform {
        Platform::Machine => "althing up starts it; it reads all that it has missed from the chains",
        Platform::Cluster => "check its pod; once it runs, it reads all that it has missed from the chains",
    };
    Finding::problem(format!("{place} at {}", signer.agency), Symptom::AgentDown, why, advice).mended_by(UP)
}

/// A suspension is no fault, unless it leaves too few signers to agents that are meant to work.
fn suspension(platform: Platform, place: &str, bridge: &BridgeState) -> Option<Finding> {
    let apply = platform.apply_command();
    let suspended = bridge.signers.iter().filter(|it| it.state == AgentHealth::Suspended);
    let suspended: Vec<_> = suspended.map(|it| it.agency.as_str()).collect();
    let left = bridge.signers.len() - suspended.len();
    let needed = bridge.threshold;
    (left < needed && (1..bridge.own_signers().count()).contains(&suspended.len())).then(|| {
        let why = format!("it is suspended, which leaves {left} of the {needed} signers that a transfer needs");
        let advice = format!("remove spec.suspend from the Agency, then {apply}");
        Finding::problem(
            format!("{place} at {}", suspended.join(", ")),
            Symptom::AgentDown,
            why,
            advice,
        )
    })
}

fn differences<'a>(platform: Platform, place: &'a str, bridge: &'a BridgeState) -> impl Iterator<Item = Finding> + 'a {
    let program = platform.program();
    bridge.changes.iter().map(move |it| {
        let signed = it.signers.len();
        let needed = it.needed;
        let why = format!("on {}, {signed} of {needed} have signed: {}", it.side, it.summary);
        let advice = if it.is_signed() {
            format!("it waits for an agent with coins to execute it; {program} bridge status lists the agents' accounts and coins")
        } else {
            "have the other agencies declare the same in their Bridges, or take your change back".to_owned()
        };
        Finding::warning(place, Symptom::BridgeDiffers, why, advice)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::status::bridge_status;
    use althing_operator::severity::Severity::{Problem, Warning};

    #[test]
    fn suspension_is_a_finding_only_below_the_threshold() {
        let mut scene = bridge_status([Some(&[]); 3]);
        for (index, findings) in [0, 1, 0].into_iter().enumerate() {
            scene.bridges[0].signers[index].state = AgentHealth::Suspended;
            assert_eq!(examine(&scene).len(), findings);
        }
    }

    #[test]
    fn signed_change_waits_for_coins_and_not_for_partners() {
        for (signed, words) in [(1, "declare the same"), (2, "with coins")] {
            let mut scene = bridge_status([Some(&[]); 3]);
            scene.bridges[0].changes.push(althing_bridge_types::Change {
                signers: vec![alloy_primitives::Address::ZERO; signed],
                needed: 2,
                ..Default::default()
            });
            let found = format!("{:?}", examine(&scene));
            assert!(found.contains(words), "{found}");
        }
    }

    #[test]
    fn equal_problems_are_one_finding_on_both_platforms() {
        assert_eq!(examine(&bridge_status([Some(&[]); 3])), []);
        let mut scene = bridge_status([
            Some(&[Cause::NoGas, Cause::EndpointFaulty]),
            Some(&[Cause::NoGas]),
            None,
        ]);
        let found = |scene: &NamespaceStatus| -> Vec<_> {
            let all = examine(scene).into_iter();
            all.map(|it| (it.severity, it.location)).collect()
        };
        let at = |severity, agencies| (severity, format!("Bridge/rlc at {agencies}"));
        assert_eq!(found(&scene), [at(Problem, "a, b"), at(Warning, "a"), at(Problem, "c")]);
        let local = found(&scene);
        scene.place = Platform::Cluster;
        assert_eq!(found(&scene), local);
    }
}
