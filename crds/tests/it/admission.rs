//! The policies, evaluated here as the API server does; the end-to-end suite tries them on a real one.

use althing_crds::{ALLOW_DELETE_ANNOTATION, KEEP_LABEL, admission, definitions, examples};
use k8s_openapi::api::admissionregistration::v1::ValidatingAdmissionPolicySpec;
use kube_core::cel::{AdmissionRequest, VapEvaluator, VapExpression, VapResult};
use serde::Serialize;
use serde_json::{Value, json};

const PERSON: &str = "alice";

fn policy(plural: &str) -> ValidatingAdmissionPolicySpec {
    let specs = admission::policies().into_iter().filter_map(|(policy, _)| policy.spec);
    let is_of = |spec: &ValidatingAdmissionPolicySpec| {
        let rules = spec.match_constraints.iter().flat_map(|found| &found.resource_rules);
        rules
            .flatten()
            .any(|rule| rule.resources == Some(vec![plural.to_owned()]))
    };
    specs.into_iter().find(is_of).unwrap()
}

/// `None` when the policy does not look at the request, else what its validation said.
fn delete(plural: &str, object: &Value, user: &str, namespace: &Value) -> Option<VapResult> {
    ask(&policy(plural), object, &Value::Null, user, namespace)
}

/// `new` is null for a deletion.
fn ask(
    spec: &ValidatingAdmissionPolicySpec,
    object: &Value,
    new: &Value,
    user: &str,
    namespace: &Value,
) -> Option<VapResult> {
    let evaluator = VapEvaluator::builder()
        .object(new.clone())
        .old_object(object.clone())
        .namespace_object(namespace.clone())
        .request(AdmissionRequest {
            operation: if new.is_null() { "DELETE" } else { "UPDATE" }.into(),
            name: text(object, "/metadata/name"),
            namespace: text(namespace, "/metadata/name"),
            username: user.into(),
            ..AdmissionRequest::default()
        })
        .build();
    let check = |expression: &str, message_expression: Option<String>| {
        // The evaluator knows no variables: each is put where it is named.
        let variables = spec.variables.iter().flatten();
        let expression = variables.fold(expression.to_owned(), |text, variable| {
            text.replace(
                &format!("variables.{}", variable.name),
                &format!("({})", variable.expression),
            )
        });
        let expression = VapExpression {
            // It takes keys of maps for fields of a schema, whose names CEL knows escaped; the API server does not.
            expression: expression.replace(
                "'althing.dev/allow-delete'",
                "'althing__dot__dev__slash__allow__dash__delete'",
            ),
            message: None,
            message_expression,
        };
        evaluator.evaluate(&[expression]).remove(0)
    };
    let matches = spec
        .match_conditions
        .iter()
        .flatten()
        .all(|condition| check(&condition.expression, None).passed);
    let validation = spec.validations.as_ref().unwrap().first().unwrap();
    matches.then(|| check(&validation.expression, validation.message_expression.clone()))
}

fn text(value: &Value, pointer: &str) -> String {
    value.pointer(pointer).and_then(Value::as_str).unwrap().to_owned()
}

fn namespace() -> Value {
    json!({"metadata": {"name": "trade"}})
}

fn passes(plural: &str, object: &Value) -> bool {
    delete(plural, object, PERSON, &namespace()).is_none_or(|result| result.passed)
}

fn object(example: &impl Serialize, status: Value) -> Value {
    let mut value = serde_json::to_value(example).unwrap();
    value["status"] = status;
    value
}

fn live_node() -> Value {
    object(&examples::node(), json!({"groups": ["group-1", "group-2"]}))
}

fn live_group() -> Value {
    object(
        &examples::group(),
        json!({"genesisHash": format!("0x{}", "1".repeat(64))}),
    )
}

#[test]
fn policy_refuses_deletion_when_node_or_group_is_live() {
    for (plural, object, words) in [
        (
            "ledgernodes",
            live_node(),
            ["takes part in group-1, group-2", "role: Free"],
        ),
        ("ledgergroups", live_group(), ["is live with genesis 0x111", "leave it"]),
    ] {
        let result = delete(plural, &object, PERSON, &namespace()).unwrap();
        assert!(!result.passed, "{plural}");
        let said = result.message.unwrap();
        let name = text(&object, "/metadata/name");
        let command = format!("{} {name} -n trade --type=merge -p", plural.trim_end_matches('s'));
        for words in words.into_iter().chain([command.as_str()]) {
            assert!(said.contains(words), "{words:?} in {said:?}");
        }
    }
}

#[test]
fn only_the_spec_allows_the_deletion_of_a_live_manifest() {
    let bridge = json!({"metadata": {"name": "rlc"}, "spec": {"contracts": {"home": "0x2"}}});
    for (plural, mut object, parent) in [
        ("ledgernodes", live_node(), "/spec"),
        ("ledgergroups", live_group(), "/spec/local"),
        ("bridges", bridge, "/spec"),
    ] {
        object["metadata"]["annotations"] = json!({ALLOW_DELETE_ANNOTATION: "true"});
        assert!(!passes(plural, &object), "{plural}");
        for is_allowed in [true, false] {
            object.pointer_mut(parent).unwrap()["allowDelete"] = json!(is_allowed);
            assert_eq!(passes(plural, &object), is_allowed, "{plural}");
        }
    }
}

#[test]
fn deletion_is_allowed_when_node_or_group_is_unused() {
    for status in [Value::Null, json!({}), json!({"groups": []})] {
        assert!(
            passes("ledgernodes", &object(&examples::node(), status.clone())),
            "{status}"
        );
    }
    for status in [Value::Null, json!({}), json!({"genesisHash": ""})] {
        assert!(
            passes("ledgergroups", &object(&examples::group(), status.clone())),
            "{status}"
        );
    }
    for example in [
        serde_json::to_value(examples::node()),
        serde_json::to_value(examples::group()),
    ] {
        let example = example.unwrap();
        assert!(
            passes("ledgernodes", &example) && passes("ledgergroups", &example),
            "no status yet"
        );
    }
}

#[test]
fn node_of_a_partner_is_protected_while_it_is_a_member() {
    let node = |groups: &[&str]| object(&examples::external_node(), json!({"groups": groups}));
    assert!(!passes("ledgernodes", &node(&["group-1"])));
    assert!(passes("ledgernodes", &node(&[])));
}

#[test]
fn consortium_and_agency_are_protected_once_they_have_a_certificate() {
    let certified = || json!({"certificate": "PEM"});
    for (plural, mut object, words) in [
        (
            "consortiums",
            object(&examples::consortium(), certified()),
            "no longer repairs its nodes",
        ),
        (
            "agencies",
            object(&examples::agency(), certified()),
            "no longer repairs its nodes",
        ),
        (
            "agencies",
            object(
                &examples::external_agency(),
                json!({"certificate": "PEM", "groups": ["main"]}),
            ),
            "can no longer verify its nodes",
        ),
    ] {
        let result = delete(plural, &object, PERSON, &namespace()).unwrap();
        assert!(!result.passed, "{plural}");
        let said = result.message.unwrap();
        let name = text(&object, "/metadata/name");
        let command = format!("{name} -n trade {ALLOW_DELETE_ANNOTATION}=true");
        assert!(said.contains(words) && said.contains(&command), "{said}");

        let mut allowed = object.clone();
        allowed["metadata"]["annotations"] = json!({ALLOW_DELETE_ANNOTATION: "true"});
        assert!(passes(plural, &allowed), "{plural}");
        object["status"] = json!({"observedGeneration": 1});
        assert!(passes(plural, &object), "{plural} that never worked");
    }
    let departed = object(&examples::external_agency(), certified());
    assert!(passes("agencies", &departed));
}

#[test]
fn only_the_namespace_controller_deletes_a_live_manifest() {
    for (plural, object) in [("ledgernodes", live_node()), ("ledgergroups", live_group())] {
        let by = |account| {
            delete(
                plural,
                &object,
                &format!("system:serviceaccount:kube-system:{account}"),
                &namespace(),
            )
        };
        assert!(by("namespace-controller").is_none(), "{plural}");
        assert!(!by("generic-garbage-collector").unwrap().passed, "{plural}");
        let user = "system:serviceaccount:trade:namespace-controller";
        assert!(
            !delete(plural, &object, user, &namespace()).unwrap().passed,
            "one of a tenant's own is not"
        );
    }
}

#[test]
fn a_namespace_that_goes_away_takes_everything_with_it() {
    let going = json!({"metadata": {"name": "trade", "deletionTimestamp": "2026-06-01T12:00:00Z"}});
    assert!(delete("ledgernodes", &live_node(), PERSON, &going).unwrap().passed);
    assert!(delete("ledgergroups", &live_group(), PERSON, &going).unwrap().passed);
}

#[test]
fn policies_touch_objects_of_others_only_when_they_are_labelled() {
    let ours = definitions().into_iter().map(|crd| crd.spec.names.plural);
    let kept = ["secrets", "persistentvolumeclaims", "configmaps", "namespaces"];
    let others = kept.into_iter().chain(["customresourcedefinitions"]).map(str::to_owned);
    let plurals: Vec<_> = ours.chain(others).collect();
    for (policy, binding) in admission::policies() {
        let constraints = policy.spec.unwrap().match_constraints.unwrap();
        let rules = constraints.resource_rules.unwrap();
        let [rule] = rules.as_slice() else {
            panic!("one rule, found {rules:?}")
        };
        let resources = rule.resources.as_ref().unwrap();
        assert!(
            resources.iter().all(|resource| plurals.contains(resource)),
            "{resources:?}"
        );
        let selector = constraints.object_selector.unwrap();
        let is_of_others = resources.iter().any(|resource| kept.contains(&resource.as_str()));
        let labels = selector.match_labels.unwrap_or_default();
        let only_kept = labels.get(KEEP_LABEL).is_some_and(|value| value == "true");
        let mut requirements = selector.match_expressions.iter().flatten();
        let only_labelled = requirements.any(|it| it.key.starts_with("althing.dev/") && it.operator == "Exists");
        assert_eq!(only_kept || only_labelled, is_of_others, "{resources:?}");
        assert_eq!(rule.operations.as_deref(), Some(&["DELETE".to_owned()][..]));
        assert_eq!(Some(binding.spec.policy_name), policy.metadata.name);
        assert_eq!(binding.spec.validation_actions, ["Deny"]);
    }
}

#[test]
fn policy_protects_only_althing_definitions() {
    let plural = "customresourcedefinitions";
    for definition in definitions() {
        let mut definition = serde_json::to_value(definition).unwrap();
        let said = delete(plural, &definition, PERSON, &namespace()).unwrap();
        assert!(!said.passed);
        let message = said.message.unwrap();
        let name = text(&definition, "/metadata/name");
        for word in [&name, "stops their nodes", "althing.dev/allow-delete=true"] {
            assert!(message.contains(word), "{word} in {message}");
        }
        definition["metadata"]["annotations"] = json!({ALLOW_DELETE_ANNOTATION: "true"});
        assert!(passes(plural, &definition));
        definition["metadata"]["annotations"] = json!({});
        definition["spec"]["group"] = json!("example.com");
        assert!(passes(plural, &definition));
    }
}

#[test]
fn deletion_needs_annotation_when_object_is_irreplaceable() {
    let object = |name: &str, status: Value| json!({"metadata": {"name": name}, "status": status});
    for (plural, object, words) in [
        (
            "secrets",
            object("node-0-key", Value::Null),
            "kubectl annotate secret node-0-key -n trade",
        ),
        (
            "persistentvolumeclaims",
            object("node-0-data", json!({"phase": "Bound"})),
            "kubectl annotate pvc node-0-data -n trade",
        ),
        (
            "configmaps",
            object("group-1-genesis", Value::Null),
            "kubectl annotate configmap group-1-genesis -n trade",
        ),
        (
            "namespaces",
            object("trade", Value::Null),
            "kubectl annotate namespace trade",
        ),
    ] {
        let said = delete(plural, &object, PERSON, &namespace()).unwrap();
        assert!(!said.passed, "{plural}");
        let message = said.message.unwrap();
        assert!(message.contains(words), "{message}");
        let mut allowed = object;
        allowed["metadata"]["annotations"] = json!({ALLOW_DELETE_ANNOTATION: "true"});
        assert!(passes(plural, &allowed), "{plural}");
        allowed["metadata"]["annotations"] = json!({ALLOW_DELETE_ANNOTATION: "false"});
        assert!(!passes(plural, &allowed), "{plural}");
    }
    let unbound = object("node-0-data", json!({"phase": "Pending"}));
    assert!(passes("persistentvolumeclaims", &unbound), "it holds nothing");
}

#[test]
fn a_refusal_is_one_line() {
    for (policy, _) in admission::policies() {
        for validation in policy.spec.unwrap().validations.unwrap() {
            for text in [validation.message.unwrap(), validation.message_expression.unwrap()] {
                assert!(
                    !text.contains('\n'),
                    "the API server drops messages of several lines: {text}"
                );
            }
        }
    }
}

#[test]
fn contracts_are_removed_only_with_allow_delete() {
    let spec = admission::contracts_policy().0.spec.unwrap();
    let namespace = json!({"metadata": {"name": "trade"}});
    let passes = |old: &Value, new: &Value| ask(&spec, old, new, PERSON, &namespace).unwrap().passed;
    let bare = json!({"metadata": {"name": "rlc"}, "spec": {"threshold": 2}});
    let mut deployed = bare.clone();
    let mut allowed = bare.clone();
    deployed["spec"]["contracts"] = json!({"foreign": "0x1", "home": "0x2"});
    allowed["spec"]["allowDelete"] = json!(true);
    assert!(passes(&bare, &deployed) && passes(&deployed, &deployed) && passes(&deployed, &allowed));
    assert!(!passes(&deployed, &bare));
}
