//! Validates an object against a Kubernetes structural schema. Only the subset of OpenAPI v3 that this project's CRDs
//! use is supported. CEL rules are not evaluated here.

use std::collections::{BTreeMap, BTreeSet};

use althing_types::text::with_ellipsis;
use regex::Regex;
use serde_json::Value;

use crate::name::suggestion;

/// A validation error for one field: its path, the value found and what would be accepted.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{field}: found {found}; accepted: {accepted}")]
pub struct FieldError {
    /// The path of the field, such as `spec.genesis.sealers[2]`.
    pub field: String,
    /// The offending value, possibly truncated.
    pub found: String,
    pub accepted: String,
}

/// The maximum number of characters of an invalid value that an error message quotes.
const SHOWN_CHARACTERS_MAX: usize = 60;

const ENTRY: &str = "everybody, agency/NAME, certificate/AGENCY/NAME, account/0x…, administrator/0x… or factory/0x…";
const PERMISSION: &str = "a list of entries; write [] for nobody, or [everybody]";
/// Plain descriptions that replace hard-to-read regular expressions in error messages. Each pair is a fragment that
/// identifies the pattern, and its description.
const FORMS: [(&str, &str); 4] = [
    ("^(everybody|", ENTRY),
    ("(ms|s|m|h|d)", "a duration with its unit, such as 2s, 500ms or 24h"),
    ("(Ki|Mi|Gi|", "a size in whole numbers with its unit, such as 20Gi"),
    ("[KMGTPE]i|", "a quantity that is not negative, such as 2, 500m or 4Gi"),
];

/// Validates `value` against `schema`, and returns an error for each violation.
pub(super) fn check(value: &Value, schema: &Value) -> Vec<FieldError> {
    let mut validator = SchemaValidator::default();
    validator.value("", value, schema);
    validator.errors
}

#[derive(Default)]
struct SchemaValidator {
    patterns: BTreeMap<String, Option<Regex>>,
    errors: Vec<FieldError>,
}

impl SchemaValidator {
    fn refuse(&mut self, field: &str, found: impl Into<String>, accepted: impl Into<String>) {
        self.errors.push(FieldError {
            field: field.to_owned(),
            found: found.into(),
            accepted: accepted.into(),
        });
    }

    fn value(&mut self, field: &str, value: &Value, schema: &Value) {
        if schema.get("x-kubernetes-preserve-unknown-fields") == Some(&Value::Bool(true)) {
            return;
        }
        if value.is_null() {
            // Blank permissions look as if they admitted nobody, and would admit everybody as missing ones do.
            if schema.pointer("/properties/read").is_some_and(is_permission) {
                self.refuse(field, "nothing", format!("read, send and deploy, each {PERMISSION}"));
            } else if schema.get("nullable") != Some(&Value::Bool(true)) {
                self.refuse(field, "nothing", describe_type(schema));
            }
            return;
        }
        if schema.get("x-kubernetes-int-or-string") == Some(&Value::Bool(true)) && !value.is_string() {
            if !(value.is_i64() || value.is_u64()) {
                self.refuse(field, show(value), "a whole number or a text");
            }
            return;
        }
        if let Some((pattern, words)) = form(schema)
            && !value.as_str().is_some_and(|text| self.matches(pattern, text))
        {
            return self.refuse(field, show(value), words);
        }
        match (schema.get("type").and_then(Value::as_str), value) {
            (Some("object"), Value::Object(_)) => self.object(field, value, schema),
            (Some("array"), Value::Array(items)) => self.list(field, items, schema),
            (Some("string"), Value::String(text)) => self.text(field, text, schema),
            (Some("integer"), Value::Number(number)) if number.is_i64() || number.is_u64() => {
                self.number(field, value, schema);
            }
            (Some("number"), Value::Number(_)) => self.number(field, value, schema),
            (Some("boolean"), Value::Bool(_)) | (None, _) => {}
            (Some("string"), Value::Number(_) | Value::Bool(_)) => {
                self.refuse(
                    field,
                    show(value),
                    format!("{}, in quotation marks", describe_type(schema)),
                );
            }
            _ => self.refuse(field, show(value), describe_type(schema)),
        }
    }

    fn object(&mut self, field: &str, value: &Value, schema: &Value) {
        let Some(map) = value.as_object() else { return };
        let properties = schema.get("properties").and_then(Value::as_object);
        let additional = schema.get("additionalProperties").filter(|inner| inner.is_object());
        if let Some(bound) = bound(schema, "maxProperties").filter(|bound| map.len() > *bound) {
            self.refuse(
                field,
                format!("{} entries", map.len()),
                format!("at most {bound} entries"),
            );
        }
        let required = schema.get("required").and_then(Value::as_array).into_iter().flatten();
        for name in required
            .filter_map(Value::as_str)
            .filter(|name| !map.contains_key(*name))
        {
            let inner = properties
                .and_then(|properties| properties.get(name))
                .map(describe_type);
            self.refuse(
                &join(field, name),
                "nothing",
                inner.unwrap_or_else(|| "a value".to_owned()),
            );
        }
        for (name, inner) in map {
            let known = properties.and_then(|properties| properties.get(name)).or(additional);
            match known {
                Some(schema) => self.value(&join(field, name), inner, schema),
                None if properties.is_none() => {}
                None => {
                    let names: Vec<_> = properties
                        .into_iter()
                        .flat_map(|p| p.keys().map(String::as_str))
                        .collect();
                    let found = format!("an unknown field{}", suggestion(name, &names));
                    self.refuse(&join(field, name), found, names.join(", "));
                }
            }
        }
    }

    fn list(&mut self, field: &str, items: &[Value], schema: &Value) {
        if let Some(bound) = bound(schema, "maxItems").filter(|bound| items.len() > *bound) {
            self.refuse(
                field,
                format!("{} entries", items.len()),
                format!("at most {bound} entries"),
            );
            return;
        }
        if let Some(bound) = bound(schema, "minItems").filter(|bound| items.len() < *bound) {
            self.refuse(field, format!("{} entries", items.len()), format!("at least {bound}"));
        }
        if let Some(inner) = schema.get("items") {
            for (index, item) in items.iter().enumerate() {
                self.value(&format!("{field}[{index}]"), item, inner);
            }
        }
        self.repeats(field, items, schema);
    }

    /// Reports duplicate values in a list of Kubernetes type `set`, and duplicate keys in a list of type `map`.
    fn repeats(&mut self, field: &str, items: &[Value], schema: &Value) {
        let kind = schema.get("x-kubernetes-list-type").and_then(Value::as_str);
        let keys: Vec<&str> = match kind {
            Some("set") => vec![],
            Some("map") => {
                let keys = schema.get("x-kubernetes-list-map-keys").and_then(Value::as_array);
                keys.into_iter().flatten().filter_map(Value::as_str).collect()
            }
            _ => return,
        };
        let mut seen = BTreeSet::new();
        for (index, item) in items.iter().enumerate() {
            let key = match keys.as_slice() {
                [] => item.to_string(),
                keys => keys
                    .iter()
                    .map(|key| item.get(key).map(Value::to_string).unwrap_or_default())
                    .collect(),
            };
            if !seen.insert(key.clone()) {
                self.refuse(
                    &format!("{field}[{index}]"),
                    format!("{} a second time", short(&key)),
                    "every entry once",
                );
            }
        }
    }

    fn text(&mut self, field: &str, text: &str, schema: &Value) {
        if let Some(variants) = schema.get("enum").and_then(Value::as_array) {
            if !variants.iter().any(|variant| variant == text) {
                let text = short(text);
                let suggestion = suggestion(&text, variants.iter().filter_map(Value::as_str));
                self.refuse(field, format!("{text:?}{suggestion}"), describe_enum(variants));
            }
            return;
        }
        let characters = text.chars().count();
        if let Some(bound) = bound(schema, "maxLength").filter(|bound| characters > *bound) {
            self.refuse(
                field,
                format!("{characters} characters"),
                format!("at most {bound} characters"),
            );
            return;
        }
        if let Some(bound) = bound(schema, "minLength").filter(|bound| characters < *bound) {
            self.refuse(
                field,
                format!("{characters} characters"),
                format!("at least {bound} characters"),
            );
            return;
        }
        if let Some(pattern) = schema.get("pattern").and_then(Value::as_str)
            && !self.matches(pattern, text)
        {
            self.refuse(
                field,
                format!("{:?}", short(text)),
                format!("a text of the form {pattern}"),
            );
        }
        if schema.get("format").and_then(Value::as_str) == Some("date-time")
            && althing_crds::v1alpha1::parse_timestamp(text).is_err()
        {
            self.refuse(
                field,
                format!("{:?}", short(text)),
                "a moment such as 2026-01-01T00:00:00Z",
            );
        }
    }

    fn matches(&mut self, pattern: &str, text: &str) -> bool {
        let compiled = self
            .patterns
            .entry(pattern.to_owned())
            .or_insert_with(|| Regex::new(pattern).ok());
        compiled.as_ref().is_some_and(|pattern| pattern.is_match(text))
    }

    fn number(&mut self, field: &str, value: &Value, schema: &Value) {
        let limit = |name| schema.get(name).and_then(Value::as_f64);
        let Some(number) = value.as_f64() else { return };
        let low = limit("minimum");
        let high = limit("maximum");
        if low.is_some_and(|low| number < low) || high.is_some_and(|high| number > high) {
            let accepted = match (low, high) {
                (Some(low), Some(high)) => format!("{low} to {high}"),
                (Some(low), None) => format!("at least {low}"),
                (_, Some(high)) => format!("at most {high}"),
                _ => String::new(),
            };
            self.refuse(field, show(value), accepted);
        }
    }
}

/// Returns a string schema's regular expression with its plain description, if `FORMS` has one for it.
fn form(schema: &Value) -> Option<(&str, &'static str)> {
    let pattern = schema.get("pattern")?.as_str()?;
    let (_, words) = FORMS.into_iter().find(|(part, _)| pattern.contains(part))?;
    Some((pattern, words))
}

fn bound(schema: &Value, name: &str) -> Option<usize> {
    schema
        .get(name)
        .and_then(Value::as_u64)
        .and_then(|bound| usize::try_from(bound).ok())
}

pub(super) fn join(field: &str, name: &str) -> String {
    match field {
        "" => name.to_owned(),
        _ => format!("{field}.{name}"),
    }
}

fn short(text: &str) -> String {
    with_ellipsis(text, SHOWN_CHARACTERS_MAX)
}

/// Returns whether `schema` describes the list of a permission's entries.
fn is_permission(schema: &Value) -> bool {
    schema
        .get("items")
        .and_then(form)
        .is_some_and(|(_, words)| words == ENTRY)
}

fn show(value: &Value) -> String {
    match value {
        Value::Null => "nothing".to_owned(),
        Value::Object(_) => "a mapping".to_owned(),
        Value::Array(_) => "a list".to_owned(),
        Value::String(text) => format!("the text {:?}", short(text)),
        other => short(&other.to_string()),
    }
}

fn describe_enum(variants: &[Value]) -> String {
    let variants: Vec<_> = variants.iter().filter_map(Value::as_str).collect();
    variants.join(", ")
}

fn describe_type(schema: &Value) -> String {
    if is_permission(schema) {
        return PERMISSION.to_owned();
    }
    if let Some(variants) = schema.get("enum").and_then(Value::as_array) {
        return describe_enum(variants);
    }
    match schema.get("type").and_then(Value::as_str) {
        Some("object") => "a mapping",
        Some("array") => "a list",
        Some("string") => "a text",
        Some("integer") => "a whole number",
        Some("number") => "a number",
        Some("boolean") => "true or false",
        _ => "a value",
    }
    .to_owned()
}
