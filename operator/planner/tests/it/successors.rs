//! A node keeps its process while it reports a fault that would keep it from starting again.

use althing_crds::v1alpha1::NodeSpec;
use althing_planner::manifest::Manifests;
use althing_planner::plan::Platform;
use althing_planner::plan::{RestartBlocker, RestartBlockerKind};
use althing_planner::restarts::Rule;
use althing_planner::restarts::{DisruptionReason, Verdict};
use althing_types::encryption::EncryptionStatus;
use althing_types::store::{StoreState, StoreStatus};
use serde_json::{Value, json};

use crate::gate::assert_disruptions_go_on;
use crate::support::{MemoryEdge, changed, node, now, running_in_cluster, with_key_backups};

const NODE: &str = "node-1";

/// Replaces one field of the node's spec.
fn with(all: &Manifests, field: &str, value: Value) -> Manifests {
    changed(all, "trade", |namespace| {
        let spec = &mut namespace.nodes.get_mut(NODE).unwrap().spec;
        let mut fields = serde_json::to_value(&*spec).unwrap();
        fields[field] = value;
        *spec = serde_json::from_value::<NodeSpec>(fields).unwrap();
    })
}

fn vault(key: &str, role: &str) -> Value {
    json!({"vault": {"address": "https://vault", "key": key, "auth": {"kubernetes": {"role": role}}}})
}

fn with_sealed_vault() -> (Manifests, MemoryEdge) {
    let (all, mut edge) = running_in_cluster();
    let all = with(&all, "encryption", vault("disk", "node"));
    edge.converge(&all, "trade", now());
    *encryption(&mut edge) = EncryptionStatus {
        cipher: Some("AES-256-GCM".to_owned()),
        wrapped_by: Some("vault:v1".to_owned()),
        vault_key: Some("https://vault/v1/transit/keys/disk".to_owned()),
        problem: Some("Vault is sealed".to_owned()),
    };
    (all, edge)
}

fn encryption(edge: &mut MemoryEdge) -> &mut EncryptionStatus {
    let report = edge.observed.answers.reports.get_mut(&node(NODE)).unwrap();
    report.encryption.get_or_insert_default()
}

/// Returns why `SuccessorFirst` blocks the first pending disruption, or `None` if that is allowed.
fn held(edge: &mut MemoryEdge, all: &Manifests) -> Option<String> {
    match edge.plan(all, "trade", now()).disruptions.remove(0).verdict {
        Verdict::Allowed => None,
        Verdict::Blocked { rule, why } => {
            assert_eq!(rule, Rule::SuccessorFirst, "{why}");
            Some(why)
        }
    }
}

#[test]
fn changes_wait_while_the_data_key_fails() {
    let (all, mut edge) = with_sealed_vault();
    let all = with_key_backups(&all);
    for (field, value) in [
        ("image", json!("node:2")),
        ("settings", json!({"log.max_log_file_size": "7"})),
        (
            "backup",
            json!({"target": {"s3": {"bucket": "ledgers"}, "credentialsSecretName": "s3"}, "encryptionKeySecretName": "key"}),
        ),
    ] {
        let why = held(&mut edge, &with(&all, field, value)).unwrap();
        assert!(why.contains("Vault is sealed"), "{why}");
    }
    encryption(&mut edge).problem = None;
    assert_disruptions_go_on(&all, &mut edge);
}

#[test]
fn changes_wait_while_the_key_in_an_hsm_cannot_sign() {
    let (all, mut edge) = running_in_cluster();
    edge.signer_problems.insert(node(NODE), "no token matches".to_owned());
    let all = with(&all, "image", json!("node:2"));
    assert!(held(&mut edge, &all).unwrap().contains("no token matches"));
    edge.signer_problems.clear();
    assert_eq!(held(&mut edge, &all), None);
}

#[test]
fn drain_of_a_cordoned_machine_waits_while_the_data_key_fails() {
    let (all, mut edge) = with_sealed_vault();
    let cordon = RestartBlocker {
        kind: RestartBlockerKind::MachineClosed,
        message: "it is cordoned".to_owned(),
    };
    edge.observed.nodes.restart_blockers.insert(node(NODE), cordon);
    edge.observed
        .nodes
        .evictions
        .insert(node(NODE), DisruptionReason::MachineDrained);
    assert!(held(&mut edge, &all).unwrap().contains("Vault is sealed"));
}

#[test]
fn missed_answer_does_not_release_a_restart() {
    let (all, mut edge) = with_sealed_vault();
    edge.observed
        .nodes
        .restarts
        .insert(node(NODE), DisruptionReason::RestartRequested);
    edge.observed.records.statuses = edge.plan(&all, "trade", now()).statuses;
    edge.observed.answers.reports.remove(&node(NODE));
    assert!(held(&mut edge, &all).is_some());
    edge.observed.records.statuses = edge.plan(&all, "trade", now()).statuses;
    assert!(held(&mut edge, &all).is_some());
}

#[test]
fn missed_answer_does_not_keep_a_hold_that_had_another_cause() {
    let (all, mut edge) = with_sealed_vault();
    encryption(&mut edge).problem = None;
    let refusal = RestartBlocker {
        kind: RestartBlockerKind::PodRefused,
        message: "the quota is exceeded".to_owned(),
    };
    edge.observed.nodes.restart_blockers.insert(node(NODE), refusal);
    edge.observed
        .nodes
        .restarts
        .insert(node(NODE), DisruptionReason::RestartRequested);
    assert!(held(&mut edge, &all).unwrap().contains("quota"));
    edge.observed.records.statuses = edge.plan(&all, "trade", now()).statuses;
    edge.observed.nodes.restart_blockers.clear();
    edge.observed.answers.reports.remove(&node(NODE));
    let verdict = edge.plan(&all, "trade", now()).disruptions.remove(0).verdict;
    let is_held = matches!(verdict, Verdict::Blocked { rule, .. } if rule == Rule::SuccessorFirst);
    assert!(!is_held, "{verdict:?}");
}

#[test]
fn change_of_provider_waits_until_the_former_one_is_named_as_previous() {
    let (all, mut edge) = with_sealed_vault();
    for (problem, mut wanted) in [
        (None, json!({"secretName": "disk"})),
        (None, vault("other", "node")),
        (None, vault("disk", "untested")),
        (Some("Vault does not encrypt"), json!({"secretName": "disk"})),
        (Some("Vault does not encrypt"), vault("other", "node")),
    ] {
        encryption(&mut edge).problem = problem.map(str::to_owned);
        let why = held(&mut edge, &with(&all, "encryption", wanted.clone())).unwrap();
        assert!(why.contains("spec.encryption.previous"), "{why}");
        wanted["previous"] = vault("disk", "node");
        let moved = with(&all, "encryption", wanted);
        // On one machine, every move makes the running process report a problem.
        for is_cluster in [true, false] {
            edge.observed.platform = if is_cluster {
                Platform::Cluster
            } else {
                Platform::Machine
            };
            let why = held(&mut edge, &moved);
            assert_eq!(why.is_some(), is_cluster && problem.is_some(), "{why:?}");
        }
    }
}

#[test]
fn another_role_a_suspension_and_a_node_without_its_key_do_not_wait() {
    let (all, mut edge) = with_sealed_vault();
    let repaired = with(&all, "encryption", vault("disk", "other"));
    assert_eq!(held(&mut edge, &repaired), None);
    assert_eq!(held(&mut edge, &with(&all, "suspend", json!(true))), None);
    encryption(&mut edge).cipher = None;
    assert_disruptions_go_on(&all, &mut edge);
}

#[test]
fn restart_waits_for_a_database_unless_the_change_may_repair_it() {
    for (state, upgrade_waits) in [(StoreState::Unreachable, true), (StoreState::Refused, false)] {
        let (all, mut edge) = running_in_cluster();
        let storage = |secret: &str| json!({"engine": "PostgreSQL", "connection": {"secretName": secret}});
        let report = |edge: &mut MemoryEdge, state: StoreState| {
            let store = StoreStatus {
                engine: "postgresql".to_owned(),
                address: "database:5432".to_owned(),
                server_id: None,
                state,
                percent: None,
                message: None,
            };
            edge.stores
                .insert(node(NODE), [(1_u32.try_into().unwrap(), store)].into());
        };
        let all = with(&all, "storage", storage("database"));
        report(&mut edge, StoreState::Ready);
        edge.converge(&all, "trade", now());
        report(&mut edge, state);
        edge.observed
            .nodes
            .restarts
            .insert(node(NODE), DisruptionReason::RestartRequested);
        assert!(held(&mut edge, &all).unwrap().contains("database:5432"));
        assert_eq!(
            held(&mut edge, &with(&all, "image", json!("node:2"))).is_some(),
            upgrade_waits
        );
        assert_eq!(held(&mut edge, &with(&all, "storage", storage("other"))), None);
    }
}
