//! Bridges: keys, agents and conditions.

use althing_bridge_types::{Cause, Endpoints, Finality, Problem};
use althing_crds::v1alpha1::{AgencyTolerance, Bridge};
use althing_planner::health::status::{Condition, ConditionStatus, ConditionType, ObjectStatus, Reason};
use althing_planner::manifest::Manifests;
use althing_planner::name::{AgentName, BridgeName};
use althing_planner::plan::agent::{AgentReport, ObservedAgent};
use althing_planner::plan::{Identity, NamespacePlan};
use althing_types::genesis::Cryptography;
use serde_json::{Value, json};

use crate::support::{MemoryEdge, changed, edition, now};

/// The sample, in which each agency has one sealer and one seat in `group-1`. `group-2` is not safe for a bridge.
fn sample() -> Manifests {
    changed(&crate::support::sample(), "trade", |it| {
        it.nodes.get_mut("node-1").unwrap().spec.agency = "agency-d".to_owned();
        it.nodes.get_mut("node-2").unwrap().spec.agency = "agency-c".to_owned();
        let committee = json!({"seats": seats("abcd"), "threshold": 50});
        it.groups.get_mut("group-1").unwrap().spec.genesis.committee = serde_json::from_value(committee).unwrap();
    })
}

fn address(digit: &str) -> String {
    format!("0x{}", digit.repeat(40))
}

fn agent(letter: char) -> AgentName {
    format!("rlc.agency-{letter}").try_into().unwrap()
}

fn signers(letters: &str) -> Value {
    let owner = |letter: char| format!("0x{:040x}", u32::from(letter));
    let signer = |it| json!({"agency": format!("agency-{it}"), "owner": owner(it)});
    letters.chars().map(signer).collect()
}

fn seats(letters: &str) -> Value {
    letters
        .chars()
        .map(|it| json!({"agency": format!("agency-{it}")}))
        .collect()
}

/// Converges the sample with a deployed bridge that has these fields instead.
fn apply(edge: &mut MemoryEdge, fields: Value) -> NamespacePlan {
    edge.converge(&with_bridge(fields), "trade", now()).1
}

fn with_bridge(fields: Value) -> Manifests {
    let mut spec = json!({
        "group": "group-1", "foreign": {"chainId": 1, "endpointsSecretName": "ethereum"}, "token": {"address": address("1")},
        "signers": signers("abc"), "threshold": 2, "contracts": {"foreign": address("2"), "home": address("3")},
        "limits": {"minimum": "1", "daily": "1000"},
    });
    spec.as_object_mut()
        .unwrap()
        .extend(fields.as_object().unwrap().clone());
    let bridge = Bridge::new("rlc", serde_json::from_value(spec).unwrap());
    changed(&sample(), "trade", |it| {
        drop(it.bridges.insert(BridgeName::new("rlc").unwrap(), bridge))
    })
}

fn status(plan: &NamespacePlan) -> &ObjectStatus {
    plan.statuses.last().unwrap()
}

fn ready(plan: &NamespacePlan) -> &Condition {
    status(plan).condition(ConditionType::Ready).unwrap()
}

/// All three agents work, and the contracts agree with the manifest. None in the SM edition, which has no bridges.
fn working() -> Option<MemoryEdge> {
    let mut edge = MemoryEdge::default();
    edge.converge(&sample(), "trade", now());
    let plan = apply(&mut edge, json!({}));
    if edition() == Cryptography::Sm {
        assert!(ready(&plan).message.contains("SM edition"), "{:?}", ready(&plan));
        assert!(!edge.keys.contains_key(&Identity::Agent(agent('a'))));
        return None;
    }
    let settings = &plan.desired.agents[&agent('a')].as_ref().unwrap().config.settings;
    let report = AgentReport {
        compared: Some(settings.fingerprint()),
        ..AgentReport::default()
    };
    edge.observed.services.agents = ['a', 'b', 'c']
        .map(|it| (agent(it), ObservedAgent::Reports(report.clone())))
        .into();
    Some(edge)
}

fn report(edge: &mut MemoryEdge, letter: char, cause: Cause) {
    let Some(ObservedAgent::Reports(report)) = edge.observed.services.agents.get_mut(&agent(letter)) else {
        panic!("{letter} does not report");
    };
    let message = "it is so".to_owned();
    let remedy = "fix it".to_owned();
    let place = if cause == Cause::SettingsDiffer {
        &mut report.difference
    } else if cause.is_warning() {
        &mut report.warning
    } else {
        &mut report.obstacle
    };
    *place = Some(Problem { cause, message, remedy });
}

#[test]
fn accounts_are_known_before_the_deployment() {
    let Some(mut edge) = working() else { return };
    let given_up = changed(&with_bridge(json!({"contracts": null})), "trade", |it| {
        it.bridges.get_mut("rlc").unwrap().spec.allow_delete = true;
    });
    let plan = edge.converge(&given_up, "trade", now()).1;
    assert_eq!(
        (ready(&plan).reason, plan.desired.agents.len()),
        (Reason::NotDeployed, 0)
    );
    assert!(ready(&plan).message.contains("althing bridge deploy --bridge rlc"));
    assert_eq!(status(&plan).details.signers.len(), 3);
}

#[test]
fn bridge_is_refused_where_one_agency_controls_a_group() {
    if edition() == Cryptography::Sm {
        return;
    }
    let undeployed = with_bridge(json!({"contracts": null}));
    let with_genesis = |field: &str, value: Value| {
        changed(&undeployed, "trade", |it| {
            let genesis = &mut it.groups.get_mut("group-1").unwrap().spec.genesis;
            let mut fields = json!(genesis);
            fields[field] = value;
            *genesis = serde_json::from_value(fields).unwrap();
        })
    };
    for (all, words) in [
        (
            with_genesis("consensus", json!({"type": "Raft"})),
            "alone can fork the ledger",
        ),
        (
            with_genesis("sealers", json!(["node-0", "node-1", "node-2"])),
            "alone can fork the ledger",
        ),
        (
            with_genesis("committee", json!({"seats": seats("a"), "threshold": 50})),
            "agency-a alone can decide a vote",
        ),
        (with_genesis("committee", Value::Null), "there is no committee"),
    ] {
        let mut edge = MemoryEdge::default();
        let plan = edge.converge(&all, "trade", now()).1;
        assert_eq!(ready(&plan).reason, Reason::UnsafeGroup, "{words}");
        assert!(ready(&plan).message.contains(words), "{:?}", ready(&plan));
        assert!(!edge.keys.contains_key(&Identity::Agent(agent('a'))));
    }
}

#[test]
fn deployed_bridge_keeps_its_agents_and_is_reported_once_one_agency_decides_votes() {
    let Some(mut edge) = working() else { return };
    let config = |plan: &NamespacePlan| plan.desired.agents[&agent('a')].clone().unwrap().config;
    let before = config(&apply(&mut edge, json!({})));
    let owners = before.chains.home.owners.as_ref().unwrap();
    assert_eq!((owners.nodes.len(), owners.seats.len()), (6, 4));

    let group = edge
        .observed
        .records
        .statuses
        .iter_mut()
        .find(|it| it.object.name() == "group-1");
    let alone = serde_json::from_value(json!([{"agency": "agency-a", "powers": ["DecideVote"]}])).unwrap();
    group.unwrap().details.tolerance = Some(AgencyTolerance {
        alone,
        has_committee: true,
        ..AgencyTolerance::default()
    });
    let plan = edge.plan(&with_bridge(json!({})), "trade", now());
    // The agents pause by themselves, so that neither the pause nor its end depends on the operator.
    assert_eq!(config(&plan), before);
    assert!(status(&plan).is(ConditionType::Stalled));
    assert!(
        ready(&plan).message.starts_with("the bridge must pause"),
        "{:?}",
        ready(&plan)
    );
}

#[test]
fn agent_asks_only_the_nodes_of_its_agency() {
    let Some(mut edge) = working() else { return };
    let plan = apply(&mut edge, json!({}));
    assert!(status(&plan).is(ConditionType::Ready) && status(&plan).is(ConditionType::InSync));
    let planned = plan.desired.agents[&agent('b')].as_ref().unwrap();
    let nodes = &crate::support::namespace_of(&sample(), "trade").nodes;
    assert!(planned.nodes.iter().all(|it| nodes[it].spec.agency == "agency-b"));
    let home = &planned.config.chains.home;
    let Endpoints::Nodes { urls, tls, tokens } = &home.endpoints else {
        panic!("{home:?}");
    };
    assert!(urls[0].ends_with("/group/1") && tls.is_none() && tokens.len() == urls.len());
    assert_eq!(
        (home.finality, planned.config.settings.signers.len()),
        (Finality::Depth(0), 3)
    );
}

#[test]
fn wrong_bridge_keeps_its_agents_and_affects_nothing_else() {
    let Some(mut edge) = working() else { return };
    let before = apply(&mut edge, json!({}));
    let given = |account: &str| json!([{"agency": "agency-a", "account": account}, {"agency": "agency-b"}]);
    let owned_by = |account: &str| {
        let mut signers = signers("abc");
        signers[0]["owner"] = json!(account);
        json!({"signers": signers})
    };
    let config = &before.desired.agents[&agent('a')].as_ref().unwrap().config;
    let seat = config.chains.home.owners.as_ref().unwrap().seats.keys().next().unwrap();
    for (fields, words) in [
        (json!({"threshold": 1}), "no agency may decide alone"),
        (json!({"signers": signers("abcd")}), "a majority of the 4 signers"),
        (
            owned_by(&status(&before).details.signers[2].account),
            "both the agent of agency-c and the owner of agency-a",
        ),
        (owned_by(&seat.to_string()), "both the governance account of"),
        (json!({"contracts": null}), "deployed contracts (foreign: 0x2222"),
        (json!({"signers": signers("aa")}), "each Agency once"),
        (json!({"signers": signers("ax")}), "Agency agency-x is not declared"),
        (
            json!({"signers": given(&address("4"))}),
            "the account of the agent's key",
        ),
        (json!({"group": "none"}), "Group none is not declared"),
        (json!({"token": {"address": address("0")}}), "other than 0"),
        (
            json!({"allowList": ["0x607F4C5BB672230e8672085532f7e901544a7376"]}),
            "checksum",
        ),
        (
            json!({"limits": {"minimum": "1", "maximum": "9", "daily": "8"}}),
            "at least 9",
        ),
        (json!({"withdrawalFee": {"basisPoints": 0}}), "1 to 1000"),
        (
            json!({"foreign": {"chainId": 663_879_681, "endpointsSecretName": "ethereum"}}),
            "another chain id than that of Group group-1",
        ),
    ] {
        let plan = apply(&mut edge, fields);
        assert!(status(&plan).is(ConditionType::Stalled), "{words}");
        assert!(ready(&plan).message.contains(words), "{:?}", ready(&plan));
        assert_eq!(plan.desired, before.desired, "{words}");
        assert_eq!(
            plan.statuses.split_last().unwrap().1,
            before.statuses.split_last().unwrap().1
        );
    }
}

#[test]
fn deleted_key_is_replaced_unless_the_spec_gives_its_account() {
    let Some(mut edge) = working() else { return };
    let account = |plan: &NamespacePlan| status(plan).details.signers[0].account.clone();
    let before = apply(&mut edge, json!({}));
    edge.observed.keys.identities.remove(&Identity::Agent(agent('a')));
    edge.keys.remove(&Identity::Agent(agent('a')));
    let mut pinned = signers("abc");
    pinned[0]["account"] = json!(account(&before));
    let plan = apply(&mut edge, json!({"signers": pinned}));
    assert_eq!(ready(&plan).reason, Reason::KeyMissing);
    assert_eq!(plan.desired.agents[&agent('b')], before.desired.agents[&agent('b')]);
    assert_ne!(account(&apply(&mut edge, json!({}))), account(&before));
}

#[test]
fn no_agent_runs_until_every_signer_has_an_owner() {
    let Some(mut edge) = working() else { return };
    let plan = apply(&mut edge, json!({"signers": seats("abc")}));
    assert_eq!(ready(&plan).reason, Reason::AwaitingAccount);
    assert!(ready(&plan).message.contains("agency-a has no owner"));
}

#[test]
fn contracts_are_in_sync_only_with_the_manifest_that_an_agent_has_compared() {
    let Some(mut edge) = working() else { return };
    let in_sync = |plan: &NamespacePlan| status(plan).condition(ConditionType::InSync).unwrap().clone();
    let plan = apply(&mut edge, json!({"signers": signers("ab")}));
    assert!(!plan.desired.agents.contains_key(&agent('c')));
    assert_eq!(in_sync(&plan).status, ConditionStatus::Unknown);
    report(&mut edge, 'a', Cause::SettingsDiffer);
    let plan = apply(&mut edge, json!({}));
    assert_eq!(in_sync(&plan).message, "it is so; fix it");
    assert!(status(&plan).is(ConditionType::Ready) && !status(&plan).is(ConditionType::InSync));
}

#[test]
fn gravest_report_of_an_agent_becomes_the_condition() {
    let Some(mut edge) = working() else { return };
    report(&mut edge, 'a', Cause::FalseSignature);
    let plan = apply(&mut edge, json!({}));
    assert!(status(&plan).is(ConditionType::Disturbed));
    assert_eq!(ready(&plan).status, ConditionStatus::True);
    for (letter, cause, reason, is_stalled) in [
        ('a', Cause::NoGas, Reason::NoGas, false),
        ('b', Cause::WrongChain, Reason::WrongEndpoints, true),
        ('c', Cause::Deficit, Reason::Deficit, true),
    ] {
        report(&mut edge, letter, cause);
        let plan = apply(&mut edge, json!({}));
        assert_eq!(
            (ready(&plan).reason, status(&plan).is(ConditionType::Stalled)),
            (reason, is_stalled)
        );
        assert_eq!(
            ready(&plan).message,
            format!("the agent of agency-{letter}: it is so; fix it")
        );
    }
}

#[test]
fn suspension_below_the_threshold_is_not_ready() {
    for (letters, is_ready) in [("a", true), ("ab", false), ("abc", true)] {
        let Some(mut edge) = working() else { return };
        let all = changed(&with_bridge(json!({})), "trade", |it| {
            for letter in letters.chars() {
                it.agencies
                    .get_mut(format!("agency-{letter}").as_str())
                    .unwrap()
                    .spec
                    .suspend = true;
            }
        });
        let plan = edge.plan(&all, "trade", now());
        let found = ready(&plan);
        assert_eq!(found.status == ConditionStatus::True, is_ready, "{found:?}");
        assert_eq!(found.message.contains("agency-a, agency-b leaves 1"), !is_ready);
    }
}
