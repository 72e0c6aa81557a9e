//! Validates and merges `spec.template`, which customises the labels, annotations, scheduling and egress of generated
//! Kubernetes objects. A Node inherits the templates of its Agency and its Consortium.

use std::collections::BTreeMap;
use std::net::IpAddr;

use althing_crds::v1alpha1::{Egress, EgressRule, Template, Toleration};

use super::{Outcome, PlanError, scheduling};
use crate::health::status::ObjectRef;
use crate::manifest::NamespaceManifests;
use crate::name::NodeName;
use crate::plan::{SecretLabel, UserSecret};

/// Label and annotation keys that a template may not use, because the operator, Kubernetes or Argo CD sets them. All keys
/// under `althing.dev` are reserved too.
const RESERVED: [&str; 7] = [
    "app.kubernetes.io/instance",
    "app.kubernetes.io/managed-by",
    "app.kubernetes.io/name",
    "app.kubernetes.io/part-of",
    "controller-revision-hash",
    "kubectl.kubernetes.io/restartedAt",
    "statefulset.kubernetes.io/pod-name",
];
/// The maximum size of an annotation's value in a template. Each annotation is copied to about ten objects per node.
const ANNOTATION_BYTES_MAX: usize = 1024;
/// The environment variables that a template may set, each with its smallest and largest value. None may load code, as
/// `LD_PRELOAD` does, or name a file, a server or a role: the pod has the node's key and the Consortium's credentials.
const VARIABLES: [(&str, u32, u32); 4] = [
    ("MIMALLOC_PURGE_DELAY", 0, 3_600_000),
    ("RAYON_NUM_THREADS", 1, 256),
    ("RUST_BACKTRACE", 0, 1),
    ("TOKIO_WORKER_THREADS", 1, 256),
];
/// The prefixes of the variables that cannot come from a Secret: those of the operator, and those that load code.
const RESERVED_PREFIXES: [&str; 2] = ["ALTHING_", "LD_"];
const NAME: &str = "up to 63 letters, digits, '-', '_' and '.', with a letter or digit at both ends";

/// Returns an object's effective `spec.template`: its own, merged over those of its parents. Invalid templates are
/// skipped.
pub fn inherited(manifests: &NamespaceManifests, object: &ObjectRef) -> Template {
    let templates = layers(manifests, object).map(|(_, template)| template.clone());
    templates.fold(Template::default(), merge)
}

/// Returns the valid templates of `object` and its parents, from the Consortium's down, each with the object that has it.
fn layers<'a>(
    manifests: &'a NamespaceManifests,
    object: &ObjectRef,
) -> impl Iterator<Item = (ObjectRef, &'a Template)> {
    let layer = |owner: ObjectRef| manifests.get(&owner)?.template().map(|template| (owner, template));
    let layers: Vec<_> = manifests.lineage(object).filter_map(layer).collect();
    layers.into_iter().rev().filter(|(_, it)| check(Some(it)).is_ok())
}

/// Returns the environment variables that a node takes from Secrets, each with its Secret.
///
/// A Secret that is labelled for the Consortium counts only if the Consortium's own template names it.
pub fn secret_variables(manifests: &NamespaceManifests, node: &NodeName) -> BTreeMap<String, UserSecret> {
    let mut variables = BTreeMap::new();
    for (owner, template) in layers(manifests, &ObjectRef::Node(node.clone())) {
        let label = match owner {
            ObjectRef::Consortium(_) => SecretLabel::Consortium,
            _ => SecretLabel::UserOrAgency,
        };
        for (variable, secret) in &template.secret_env {
            variables.insert(variable.clone(), UserSecret::variable(secret, label));
        }
    }
    variables
}

fn merge(base: Template, layer: Template) -> Template {
    let both = |base: BTreeMap<String, String>, layer| base.into_iter().chain(layer).collect();
    Template {
        labels: both(base.labels, layer.labels),
        annotations: both(base.annotations, layer.annotations),
        node_selector: both(base.node_selector, layer.node_selector),
        tolerations: layer.tolerations.or(base.tolerations),
        affinity: layer.affinity.or(base.affinity),
        topology_spread_constraints: layer.topology_spread_constraints.or(base.topology_spread_constraints),
        priority_class_name: layer.priority_class_name.or(base.priority_class_name),
        image_pull_secrets: layer.image_pull_secrets.or(base.image_pull_secrets),
        env: both(base.env, layer.env),
        secret_env: both(base.secret_env, layer.secret_env),
        sealers_apart: layer.sealers_apart.or(base.sealers_apart),
        egress: layer.egress.or(base.egress),
    }
}

/// Validates a `spec.template` by the API server's rules. An invalid value would otherwise be rejected on every
/// generated object, whereas failing here keeps the last accepted template in force.
pub(super) fn check(template: Option<&Template>) -> Outcome<()> {
    let Some(template) = template else { return Ok(()) };
    check_labels("spec.template.labels", &template.labels)?;
    check_labels("spec.template.nodeSelector", &template.node_selector)?;
    check_annotations("spec.template.annotations", &template.annotations)?;
    check_environment(&template.env)?;
    check_secret_environment(&template.secret_env)?;
    scheduling::check(template)?;
    template.egress.iter().try_for_each(check_egress)?;
    template.tolerations.iter().flatten().try_for_each(check_toleration)
}

/// Fails if there are too many annotations, or one has an invalid or reserved key or too long a value.
pub(super) fn check_annotations(field: &str, map: &BTreeMap<String, String>) -> Outcome<()> {
    // Repeat the schema's limit, because the API server does not validate the stored copy of an accepted spec.
    if map.len() > 32 {
        return Err(PlanError::field(field, format!("{} entries", map.len()), "at most 32"));
    }
    for (key, value) in map {
        check_key(field, key)?;
        if value.len() > ANNOTATION_BYTES_MAX {
            let field = format!("{field}[{key}]");
            return Err(PlanError::field(
                &field,
                format!("{} bytes", value.len()),
                "at most 1024",
            ));
        }
    }
    Ok(())
}

fn check_labels(field: &str, map: &BTreeMap<String, String>) -> Outcome<()> {
    check_annotations(field, map)?;
    match map.iter().find(|(_, value)| !value.is_empty() && !is_name(value)) {
        Some((key, value)) => Err(PlanError::field(&format!("{field}[{key}]"), format!("{value:?}"), NAME)),
        None => Ok(()),
    }
}

fn check_environment(variables: &BTreeMap<String, String>) -> Outcome<()> {
    let field = "spec.template.env";
    for (name, value) in variables {
        let Some((_, min, max)) = VARIABLES.into_iter().find(|(known, ..)| *known == name.as_str()) else {
            let found = format!("the name {:?}", format!("{name:.100}"));
            let names = VARIABLES.map(|(known, ..)| known).join(", ");
            let accepted = format!("{names}; a proxy or a role belongs in spec.backup.target");
            return Err(PlanError::field(field, found, &accepted));
        };
        let is_valid = |number: u32| (min..=max).contains(&number) && number.to_string().len() == value.len();
        if !value.parse().is_ok_and(is_valid) {
            let found = format!("{:?}", format!("{value:.100}"));
            let accepted = format!("a whole number from {min} to {max}");
            return Err(PlanError::field(&format!("{field}[{name}]"), found, &accepted));
        }
    }
    Ok(())
}

/// Validates `spec.template.secretEnv`. A variable's name is also the key of its value in the Secret. It must be in
/// capitals, which the keys of private keys, PINs and credentials are not, so a template cannot take those from a Secret
/// that was labelled for another purpose.
fn check_secret_environment(variables: &BTreeMap<String, String>) -> Outcome<()> {
    let field = "spec.template.secretEnv";
    for (name, secret) in variables {
        let is_in_capitals = is_name(name)
            && name.starts_with(|c: char| c.is_ascii_uppercase())
            && !name.contains(|c: char| c.is_ascii_lowercase() || "-.".contains(c));
        let is_reserved = RESERVED_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
            || VARIABLES.iter().any(|(known, ..)| known == name);
        if !is_in_capitals || is_reserved {
            let found = format!("the name {:?}", format!("{name:.100}"));
            let accepted = "up to 63 capitals, digits and '_', except names that begin with ALTHING_ or LD_, and those of spec.template.env";
            return Err(PlanError::field(field, found, accepted));
        }
        if !is_domain(secret) {
            // The value is not quoted, because it may be the password itself.
            let field = format!("{field}[{name}]");
            return Err(PlanError::field(&field, "another text", "the name of a Secret"));
        }
    }
    Ok(())
}

fn check_egress(egress: &Egress) -> Outcome<()> {
    let field = "spec.template.egress.allow";
    if egress.allow.contains(&EgressRule::default()) {
        return Err(PlanError::field(
            field,
            "an empty entry",
            "a network, a namespace or a port",
        ));
    }
    check_networks("spec.template.egress.networks", &egress.networks)?;
    check_networks(field, egress.allow.iter().filter_map(|rule| rule.network.as_ref()))
}

/// Fails unless each of `networks` is in the CIDR notation that the API server accepts.
pub(super) fn check_networks<'a>(field: &str, networks: impl IntoIterator<Item = &'a String>) -> Outcome<()> {
    let accepted = "the first address of a network and its length, such as 192.0.2.0/24 or 2001:db8::/32";
    match networks.into_iter().find(|text| !is_network(text)) {
        Some(text) => Err(PlanError::field(field, format!("{text:?}"), accepted)),
        None => Ok(()),
    }
}

/// Returns whether `text` is a network in CIDR notation. Like the API server, this refuses bits beyond the prefix
/// length and IPv4-mapped IPv6 addresses.
fn is_network(text: &str) -> bool {
    let Some((address, length)) = text.split_once('/') else {
        return false;
    };
    let (bits, zeros) = match address.parse() {
        Ok(IpAddr::V4(ip)) => (32, ip.to_bits().trailing_zeros()),
        Ok(IpAddr::V6(ip)) if ip.to_ipv4_mapped().is_none() => (128, ip.to_bits().trailing_zeros()),
        _ => return false,
    };
    (bits - zeros..=bits).any(|accepted| accepted.to_string() == length)
}

fn check_toleration(toleration: &Toleration) -> Outcome<()> {
    let field = "spec.template.tolerations";
    let is_complete = match toleration.operator.as_deref() {
        Some("Exists") => toleration.value.is_none(),
        _ => toleration.key.is_some() && toleration.value.as_deref().is_none_or(is_name),
    };
    if !is_complete || (toleration.toleration_seconds.is_some() && toleration.effect.as_deref() != Some("NoExecute")) {
        let accepted = "a key with a label value, or operator Exists without a value; tolerationSeconds only with effect NoExecute";
        return Err(PlanError::field(field, serde_json::json!(toleration), accepted));
    }
    toleration.key.iter().try_for_each(|key| check_key(field, key))
}

/// Fails if `key` is not a valid label or annotation key, or is reserved. The syntax is from the Kubernetes page
/// "Labels and Selectors", section "Syntax and character set".
fn check_key(field: &str, key: &str) -> Outcome<()> {
    let (prefix, name) = key
        .split_once('/')
        .map_or((None, key), |(prefix, name)| (Some(prefix), name));
    let accepted = if !is_name(name) || !prefix.is_none_or(is_domain) {
        format!("{NAME}, optionally after a DNS name and '/'")
    } else if RESERVED.contains(&key) || prefix.is_some_and(|it| it == "althing.dev" || it.ends_with(".althing.dev")) {
        "a key that neither Althing nor Kubernetes sets".to_owned()
    } else {
        return Ok(());
    };
    Err(PlanError::field(
        field,
        format!("the key {:?}", format!("{key:.100}")),
        &accepted,
    ))
}

fn is_domain(text: &str) -> bool {
    text.len() <= 253 && text.split('.').all(is_name) && !text.contains(|c: char| c == '_' || c.is_ascii_uppercase())
}

fn is_name(text: &str) -> bool {
    let is_end = |c: char| c.is_ascii_alphanumeric();
    text.len() <= 63
        && text.starts_with(is_end)
        && text.ends_with(is_end)
        && text.chars().all(|c| is_end(c) || "-_.".contains(c))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn template(value: Value) -> Template {
        serde_json::from_value(value).unwrap()
    }

    #[test]
    fn label_is_refused_when_it_is_malformed_or_reserved() {
        let is_accepted = |key: &str, value: &str| check(Some(&template(json!({"labels": {key: value}})))).is_ok();
        assert!(is_accepted("bank.example/cost-centre", "4711") && is_accepted("tier", ""));
        for key in [
            "",
            "a b",
            "A/b",
            "a/b/c",
            "althing.dev/keep",
            "seals.althing.dev/g",
            "app.kubernetes.io/name",
        ] {
            assert!(!is_accepted(key, "x"), "{key}");
        }
        assert!(!is_accepted("owner", "a@bank.example"));
    }

    #[test]
    fn egress_is_refused_when_the_api_server_would_refuse_it() {
        let is_accepted = |egress| check(Some(&template(json!({"egress": egress})))).is_ok();
        assert!(is_accepted(
            json!({"networks": ["0.0.0.0/0", "192.0.2.7/32", "2001:db8::/32"]})
        ));
        for network in [
            "192.0.2.7",
            "192.0.2.7/24",
            "192.0.2.0/33",
            "::ffff:1.0.0.0/104",
            "bank.example/24",
        ] {
            assert!(!is_accepted(json!({"allow": [{"network": network}]})), "{network}");
        }
        assert!(!is_accepted(json!({"allow": [{}]})), "it would allow everything");
    }

    #[test]
    fn environment_cannot_load_code_or_name_a_file_or_a_server() {
        let is_accepted = |name: &str, value: &str| check(Some(&template(json!({"env": {name: value}})))).is_ok();
        assert!(is_accepted("TOKIO_WORKER_THREADS", "4"));
        for name in [
            "LD_PRELOAD",
            "HTTPS_PROXY",
            "AWS_ROLE_ARN",
            "AWS_WEB_IDENTITY_TOKEN_FILE",
        ] {
            assert!(!is_accepted(name, "1"), "{name}");
        }
        for value in ["$(TOKEN)", "", "0", "04", "257"] {
            assert!(!is_accepted("TOKIO_WORKER_THREADS", value), "{value}");
        }
    }

    #[test]
    fn secret_cannot_set_a_reserved_variable_or_give_away_another_entry() {
        let is_accepted =
            |name: &str, secret: &str| check(Some(&template(json!({"secretEnv": {name: secret}})))).is_ok();
        assert!(is_accepted("HTTPS_PROXY", "proxy"));
        for name in [
            "ALTHING_PORTS",
            "LD_PRELOAD",
            "RUST_BACKTRACE",
            "pin",
            "tls.key",
            "TLS.KEY",
            "",
        ] {
            assert!(!is_accepted(name, "proxy"), "{name}");
        }
        assert!(!is_accepted("HTTPS_PROXY", "../proxy"));
    }

    #[test]
    fn maps_merge_and_lists_replace_when_inherited() {
        let base = json!({"labels": {"a": "1", "b": "1"}, "tolerations": [{"key": "k"}], "priorityClassName": "high"});
        let layer = json!({"labels": {"b": "2"}, "tolerations": []});
        let both = json!({"labels": {"a": "1", "b": "2"}, "tolerations": [], "priorityClassName": "high"});
        assert_eq!(merge(template(base), template(layer)), template(both));
    }
}
