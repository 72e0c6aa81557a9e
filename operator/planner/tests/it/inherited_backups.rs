//! A Consortium's `spec.backup`: what its nodes inherit, and which edits are refused.

use althing_crds::v1alpha1::ConsortiumBackup;
use althing_planner::backup::target;
use althing_planner::health::status::{ConditionType, ObjectRef};
use althing_planner::manifest::Manifests;
use althing_planner::name::ConsortiumName;
use althing_planner::plan::{FileContent, NamespacePlan, SavedKeys};
use althing_types::backup::BackupConfig;
use althing_types::config::parse_node_config;
use serde_json::{Value, from_value, json};

use crate::support::{MemoryEdge, changed, node, now, sample};

fn shared() -> ConsortiumBackup {
    let target = json!({"s3": {"bucket": "bank", "prefix": "trade"}, "credentialsSecretName": "s3"});
    from_value(json!({"target": target, "recipients": ["age1a"], "schedule": {"every": "15m", "keep": 5}})).unwrap()
}

fn declaring(backup: &ConsortiumBackup) -> Manifests {
    changed(&sample(), "trade", |namespace| {
        namespace.consortiums.get_mut("trade").unwrap().spec.backup = Some(backup.clone());
    })
}

fn with_node(all: &Manifests, name: &str, backup: Value) -> Manifests {
    changed(all, "trade", |namespace| {
        namespace.nodes.get_mut(name).unwrap().spec.backup = from_value(backup).unwrap();
    })
}

fn running(all: &Manifests) -> (MemoryEdge, NamespacePlan) {
    let mut edge = MemoryEdge {
        in_cluster: true,
        ..MemoryEdge::default()
    };
    let (_, plan) = edge.converge(all, "trade", now());
    (edge, plan)
}

fn config(plan: &NamespacePlan, name: &str) -> BackupConfig {
    let path = format!("{name}/config.ini");
    let text = plan.desired.files.iter().find_map(|file| match &file.content {
        FileContent::Text(text) if file.at.to_string() == path => Some(text),
        _ => None,
    });
    parse_node_config("config.ini", text.unwrap()).unwrap().backup
}

fn assert_refused(plan: &NamespacePlan, name: &str, words: &str) {
    let status = plan.statuses.iter().find(|it| it.object.name() == name).unwrap();
    let ready = status.condition(ConditionType::Ready).unwrap();
    assert!(
        !status.is(ConditionType::Ready) && ready.message.contains(words),
        "{ready:?}"
    );
}

fn consortium() -> ObjectRef {
    ObjectRef::Consortium(ConsortiumName::new("trade").unwrap())
}

#[test]
fn nodes_inherit_the_target_as_a_whole_and_the_schedule_by_field() {
    let own = json!({"gcs": {"bucket": "own"}, "credentialsSecretName": "google"});
    let all = with_node(&declaring(&shared()), "node-1", json!({"schedule": {"keep": 9}}));
    let all = with_node(&all, "node-2", json!({"disabled": true}));
    let all = with_node(&all, "node-3", json!({"target": own, "encryptionKeySecretName": "key"}));
    let (_, plan) = running(&all);
    for (name, target, seconds, keep, secrets) in [
        ("node-0", "s3://bank/trade/ledgers", 900, 5, "s3 althing.backup"),
        ("node-1", "s3://bank/trade/ledgers", 900, 9, "s3 althing.backup"),
        ("node-2", "", 30, 2, ""),
        ("node-3", "gs://own", 900, 5, "google key"),
    ] {
        let found = config(&plan, name);
        assert_eq!(
            (found.target.as_str(), found.interval_seconds, found.keep),
            (target, seconds, keep)
        );
        let mounted = plan.desired.secrets.get(&node(name)).into_iter().flatten();
        let readable = mounted.filter(|it| it.folder == found.secret_folder);
        assert_eq!(
            readable.map(|it| it.name.as_str()).collect::<Vec<_>>().join(" "),
            secrets
        );
    }
    assert_ne!(
        config(&plan, "node-0").secret_folder,
        config(&plan, "node-3").secret_folder
    );
}

#[test]
fn schedule_without_any_target_is_refused() {
    let (mut edge, _) = running(&sample());
    let all = with_node(&sample(), "node-1", json!({"schedule": {"keep": 9}}));
    assert_refused(&edge.plan(&all, "trade", now()), "node-1", "it has no target");
}

#[test]
fn invalid_edit_keeps_the_accepted_target_but_not_the_stored_recipients() {
    let (mut edge, before) = running(&declaring(&shared()));
    let stored = edge.observed.records.accepted.get_mut(&consortium()).unwrap();
    *stored = stored.replace("age1a", "age1forged");
    let two_identities = json!({"s3": {"bucket": "other", "roleArn": "a"}, "credentialsSecretName": "s3"});
    for (field, value, words) in [
        (
            "schedule",
            json!({"verifyEvery": "often"}),
            "spec.backup.schedule.verifyEvery",
        ),
        ("target", two_identities, "only one of them"),
        ("serviceAccountName", json!("node-0"), "the name of a Node, which"),
    ] {
        let mut edited = json!(shared());
        edited[field] = value;
        let plan = edge.plan(&declaring(&from_value(edited).unwrap()), "trade", now());
        assert_refused(&plan, "trade", words);
        assert_eq!(config(&plan, "node-0"), config(&before, "node-0"));
        assert!(!plan.desired.accepted[&consortium()].contains("forged"));
    }
}

#[test]
fn unusable_secret_refuses_an_edit_but_does_not_stop_an_accepted_spec() {
    let all = declaring(&shared());
    let secret = target::of_keys(&shared()).unwrap().secrets.remove(0);
    let plan_after = |before: &Manifests| {
        let (mut edge, _) = running(before);
        let key = (consortium(), secret.clone());
        edge.observed
            .credentials
            .secret_faults
            .insert(key, "it is missing".to_owned());
        edge.plan(&all, "trade", now())
    };
    let refused = plan_after(&sample());
    assert_refused(&refused, "trade", "credentialsSecretName: it is missing");
    assert!(!config(&refused, "node-0").is_set());
    assert!(config(&plan_after(&all), "node-0").is_set());
}

#[test]
fn consortium_with_backups_shares_its_namespace_with_no_other() {
    let with_second = |all: &Manifests, backup: Option<ConsortiumBackup>| {
        changed(all, "trade", |namespace| {
            let mut second = namespace.consortiums["trade"].clone();
            second.metadata.name = Some("wine".to_owned());
            second.metadata.creation_timestamp = from_value(json!(now())).unwrap();
            second.spec.chain_id += 1;
            second.spec.backup = backup;
            namespace
                .consortiums
                .insert(ConsortiumName::new("wine").unwrap(), second);
        })
    };
    let all = declaring(&shared());
    let (mut edge, _) = running(&all);
    for backup in [None, Some(shared())] {
        let plan = edge.plan(&with_second(&all, backup), "trade", now());
        assert_refused(&plan, "wine", "Consortium trade is here too");
        assert!(config(&plan, "node-0").is_set());
    }
    let (mut edge, _) = running(&with_second(&sample(), None));
    let plan = edge.plan(&with_second(&all, None), "trade", now());
    assert_refused(&plan, "trade", "Consortium wine is here too");

    let (mut edge, _) = running(&sample());
    let plan = edge.plan(&with_second(&sample(), Some(shared())), "trade", now());
    assert_refused(&plan, "wine", "Consortium trade is here too");
    assert!(!config(&plan, "node-0").is_set());
}

#[test]
fn users_key_reaches_a_node_only_after_its_backup() {
    let all = declaring(&shared());
    let own = json!({"gcs": {"bucket": "own"}, "credentialsSecretName": "google"});
    let edited = with_node(&all, "node-3", json!({"target": own, "encryptionKeySecretName": "key"}));
    for (before, saved, is_given) in [(&all, "other", false), (&all, "key", true), (&edited, "other", true)] {
        let (mut edge, _) = running(before);
        edge.observed.keys.saved_keys = Some(SavedKeys {
            secrets: [saved.to_owned()].into(),
            ..SavedKeys::default()
        });
        let plan = edge.plan(&edited, "trade", now());
        let mut given = plan.desired.secrets.values().flatten();
        assert_eq!(given.any(|it| it.name == "key"), is_given);
    }
}

#[test]
fn authority_from_the_secret_of_the_credentials_restarts_the_nodes() {
    let mut backup = shared();
    let (mut edge, before) = running(&declaring(&backup));
    backup.target.ca_secret_name = Some("s3".to_owned());
    let after = edge.plan(&declaring(&backup), "trade", now());
    assert!(
        before.desired.processes[0]
            .needs_restart(&after.desired.processes[0])
            .is_some()
    );
}

#[test]
fn identity_for_the_consortiums_target_is_used_for_no_other_server() {
    let role = json!({"s3": {"bucket": "bank", "roleArn": "a"}});
    let mut backup = shared();
    backup.target = from_value(role.clone()).unwrap();
    let all = declaring(&backup);
    let (mut edge, _) = running(&all);
    let own = with_node(
        &all,
        "node-0",
        json!({"target": role, "encryptionKeySecretName": "key"}),
    );
    assert_refused(&edge.plan(&own, "trade", now()), "node-0", "spec.serviceAccountName");

    backup.service_account_name = Some("cloud".to_owned());
    let with_vault = changed(&declaring(&backup), "trade", |namespace| {
        let vault = json!({"address": "https://vault", "key": "disk", "auth": {"kubernetes": {"role": "node"}}});
        namespace.nodes.get_mut("node-0").unwrap().spec.encryption = from_value(json!({"vault": vault})).unwrap();
    });
    assert_refused(&edge.plan(&with_vault, "trade", now()), "node-0", "log in to Vault");
}

#[test]
fn node_cannot_send_a_metadata_servers_token_to_another_server() {
    let (mut edge, _) = running(&sample());
    for target in [
        json!({"gcs": {"bucket": "own", "endpoint": "https://example.org"}}),
        json!({"azure": {"account": "own", "container": "own"}, "proxy": "http://example.org", "caSecretName": "ca"}),
    ] {
        let all = with_node(
            &sample(),
            "node-0",
            json!({"target": target, "encryptionKeySecretName": "key"}),
        );
        assert_refused(
            &edge.plan(&all, "trade", now()),
            "node-0",
            "another server could obtain",
        );
    }
}
