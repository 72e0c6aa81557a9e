//! Validates the affinity and the topology spread constraints of a `spec.template`. They have Kubernetes' own format, which
//! the CRDs do not describe, so the API server accepts any object there.

use althing_crds::v1alpha1::Template;
use althing_types::text::with_ellipsis;
use k8s_openapi::api::core::v1::{Affinity, TopologySpreadConstraint};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::{Outcome, PlanError};

/// The maximum size of an affinity or a constraint, as JSON. It is copied into the StatefulSet of every node.
const BYTES_MAX: usize = 8192;
/// The maximum number of characters of outside input that an error quotes.
const QUOTED_CHARACTERS_MAX: usize = 100;
/// The fields that take one of a few words, with those words.
const CHOICES: [(&str, &[&str]); 4] = [
    ("operator", &["In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt"]),
    ("whenUnsatisfiable", &["DoNotSchedule", "ScheduleAnyway"]),
    ("nodeAffinityPolicy", &["Honor", "Ignore"]),
    ("nodeTaintsPolicy", &["Honor", "Ignore"]),
];

/// Fails for a misspelt or missing field, and for the values that are most often wrong. The API server checks the rest
/// when the operator writes a StatefulSet.
pub(super) fn check(template: &Template) -> Outcome<()> {
    if let Some(affinity) = &template.affinity {
        check_as::<Affinity>("spec.template.affinity", affinity)?;
    }
    for (index, constraint) in template.topology_spread_constraints.iter().flatten().enumerate() {
        let field = format!("spec.template.topologySpreadConstraints[{index}]");
        check_as::<TopologySpreadConstraint>(&field, constraint)?;
    }
    Ok(())
}

fn check_as<T: Serialize + DeserializeOwned>(field: &str, written: &Value) -> Outcome<()> {
    let bytes = written.to_string().len();
    if bytes > BYTES_MAX {
        let accepted = format!("at most {BYTES_MAX}");
        return Err(PlanError::field(field, format!("{bytes} bytes"), &accepted));
    }
    let parsed = T::deserialize(written)
        .map_err(|error| PlanError::field(field, quoted(&error.to_string()), "the format of a pod spec"))?;
    compare(field, written, &json!(parsed))
}

/// Compares a value as it was written with the result of parsing it. Kubernetes' types drop unknown fields, and give
/// required fields an empty value, instead of failing.
fn compare(field: &str, written: &Value, parsed: &Value) -> Outcome<()> {
    if let (Value::Array(written), Value::Array(parsed)) = (written, parsed) {
        let mut items = written.iter().zip(parsed).enumerate();
        return items.try_for_each(|(index, (written, parsed))| compare(&format!("{field}[{index}]"), written, parsed));
    }
    let (Value::Object(written), Value::Object(parsed)) = (written, parsed) else {
        return Ok(());
    };
    let below = |name: &str| format!("{field}.{}", quoted(name));
    if let Some(name) = written.keys().find(|name| !parsed.contains_key(*name)) {
        let found = "an unknown or empty field";
        return Err(PlanError::field(&below(name), found, "the fields of a pod spec"));
    }
    // The keys of `matchLabels` are labels, which may have the name of a field.
    for (name, parsed) in parsed.iter().filter(|(name, _)| *name != "matchLabels") {
        let missing = || PlanError::field(&below(name), "nothing", "a value, as in a pod spec");
        let written = written.get(name).ok_or_else(missing)?;
        check_value(&below(name), name, parsed)?;
        compare(&below(name), written, parsed)?;
    }
    Ok(())
}

fn check_value(field: &str, name: &str, value: &Value) -> Outcome<()> {
    let number = value.as_i64().unwrap_or_default();
    let choice = CHOICES.into_iter().find(|(known, _)| *known == name);
    let accepted = match (name, choice) {
        (_, Some((_, words))) if !words.iter().any(|word| value == word) => words.join(", "),
        ("weight", _) if !(1..=100).contains(&number) => "1 to 100".to_owned(),
        ("maxSkew" | "minDomains", _) if number < 1 => "at least 1".to_owned(),
        ("nodeSelectorTerms", _) if *value == json!([]) => "at least one term".to_owned(),
        _ => return Ok(()),
    };
    Err(PlanError::field(field, quoted(&value.to_string()), &accepted))
}

fn quoted(text: &str) -> String {
    with_ellipsis(text, QUOTED_CHARACTERS_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(template: Value) -> String {
        match check(&serde_json::from_value(template).unwrap()) {
            Ok(()) => String::new(),
            Err(PlanError::Stalled(cause) | PlanError::Pending(cause)) => cause.message,
        }
    }

    #[test]
    fn mistake_in_a_constraint_is_refused_with_its_path() {
        let valid = json!({
            "maxSkew": 1, "topologyKey": "rack", "whenUnsatisfiable": "DoNotSchedule",
            "labelSelector": {"matchLabels": {"operator": "bank"}},
        });
        assert_eq!(refusal(json!({"topologySpreadConstraints": [valid]})), "");
        for (name, value, words) in [
            ("maxSkew", json!(0), "[0].maxSkew"),
            ("maxSkew", json!("one"), "the format of a pod spec"),
            ("whenUnsatisfiable", json!("Never"), "DoNotSchedule, ScheduleAnyway"),
            ("labelSelector", json!({"matchLabel": {}}), "labelSelector.matchLabel"),
            ("topologyKey", json!("x".repeat(BYTES_MAX)), "at most 8192"),
        ] {
            let mut constraint = valid.clone();
            constraint[name] = value;
            let message = refusal(json!({"topologySpreadConstraints": [constraint]}));
            assert!(message.contains(words), "{name}: {message}");
        }
    }

    #[test]
    fn affinity_without_a_required_field_is_refused() {
        let rules = json!({"requiredDuringSchedulingIgnoredDuringExecution": [{"labelSelector": {}}]});
        let message = refusal(json!({"affinity": {"podAntiAffinity": rules}}));
        assert!(message.contains("Execution[0].topologyKey"), "{message}");
    }
}
