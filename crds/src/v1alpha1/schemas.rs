//! Schemas that several fields share, or that replace the schema of one of Kubernetes' own types.

use schemars::{Schema, SchemaGenerator, json_schema};
use serde_json::json;

const DURATION: &str = "^([0-9]{1,9}(ms|s|m|h|d))+$";
const SIZE: &str = "^[0-9]{1,15}(Ki|Mi|Gi|Ti|Pi|k|M|G|T|P)?$";
/// A Kubernetes quantity that is not negative.
const QUANTITY: &str = "^[+]?([0-9]+([.][0-9]*)?|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]+)?$";

/// Restricts a string to durations such as `1h30m`.
pub(super) fn duration(schema: &mut Schema) {
    let message = "must be a duration with its unit (ms, s, m, h or d), such as 30s, 1h30m or 7d";
    restrict(schema, DURATION, message);
}

/// Restricts a string to whole numbers of bytes such as `20Gi`.
pub(super) fn size(schema: &mut Schema) {
    let message = "must be a whole number with a unit such as Mi, Gi or Ti, as in 20Gi";
    restrict(schema, SIZE, message);
}

/// Makes a string match `pattern`. A rule repeats the pattern, because the API server's own message only quotes it.
fn restrict(schema: &mut Schema, pattern: &str, message: &str) {
    let rule = json!({"rule": format!("self.matches('{pattern}')"), "message": message});
    schema.insert("pattern".to_owned(), json!(pattern));
    schema.insert("x-kubernetes-validations".to_owned(), json!([rule]));
}

/// Returns the schema of a container's requests and limits. That of Kubernetes' type has no bounds, accepts any string as
/// a quantity, and has claims, which a node's pod cannot use.
pub(super) fn resources(_: &mut SchemaGenerator) -> Schema {
    let amounts = |description: &str| {
        json!({
            "description": description,
            "type": "object",
            "maxProperties": 16,
            "additionalProperties": {"x-kubernetes-int-or-string": true, "maxLength": 32, "pattern": QUANTITY},
        })
    };
    json_schema!({
        "type": "object",
        "nullable": true,
        "properties": {
            "limits": amounts("The most that the container may use of each resource, such as `cpu: 2` or `memory: 4Gi`."),
            "requests": amounts("What the scheduler reserves of each resource, such as `cpu: 500m`. Defaults to its limit."),
        },
    })
}

/// Returns the schema of an object in Kubernetes' own format, which the planner validates. The full schema of an affinity
/// would add more than 50 fields to each kind that has a template.
pub(super) fn kubernetes_object(_: &mut SchemaGenerator) -> Schema {
    json_schema!({"type": "object", "nullable": true, "x-kubernetes-preserve-unknown-fields": true})
}

/// Returns the schema of a list of such objects.
pub(super) fn kubernetes_objects(_: &mut SchemaGenerator) -> Schema {
    let item = json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
    json_schema!({"type": "array", "nullable": true, "maxItems": 8, "items": item})
}
