//! Compares a bundle with the objects of a namespace, and classifies each object of the bundle as added, changed,
//! unchanged or refused. This module performs no I/O.

mod check;
mod fields;

use std::collections::BTreeMap;

use althing_planner::accounts;
use althing_planner::manifest::{Manifests, NamespaceManifests};
use jiff::Timestamp;
use serde::Serialize;
use serde_json::Value;

pub(super) use fields::{differences, fields};

use self::check::Checks;
use self::fields::Field;
use crate::terminal::wrap::{WIDTH, wrap};

/// The minimum width, in terminal columns, to which a value in the diff is wrapped, however long the field names are.
const VALUE_WIDTH_MIN: usize = 40;
/// The path prefix of a Group's genesis accounts. There may be thousands, so the text output truncates these fields.
const ACCOUNTS: &str = "spec.genesis.accounts[";
/// The maximum number of genesis account fields that the text output lists for one Group.
const ACCOUNT_FIELDS_MAX: usize = 30;

/// The outcome of importing one manifest from another agency into the namespace.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Outcome {
    /// The object does not exist in the namespace yet.
    Added,
    /// The object exists in the namespace, and the import would change its fields.
    Changed,
    /// The object exists in the namespace, and the import would leave it unchanged.
    Same,
    /// The object failed validation, which prevents the whole file of manifests from being imported.
    Refused,
}

/// A field whose value differs between an existing object and the manifest being imported.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct FieldChange {
    /// The field's path, such as `spec.external.address`.
    pub field: String,
    /// The field's current value in the namespace, if set.
    pub before: Option<String>,
    /// The field's value in the manifest being imported, if set.
    pub after: Option<String>,
}

/// The effect that importing another agency's manifests would have on one object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Change {
    /// The affected object, written as `Kind/name`.
    pub(super) object: String,
    pub(super) outcome: Outcome,
    /// The fields that are added, changed or removed.
    pub(super) fields: Vec<FieldChange>,
    /// The reasons why the object cannot be imported. Each message names the object, the field, the value found and the
    /// accepted values.
    pub(super) refusals: Vec<String>,
    /// Warnings about the object that do not prevent the import.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) warnings: Vec<String>,
}

/// The context against which another agency's manifests are validated before they are imported.
#[derive(Clone, Copy, Debug)]
pub(super) struct ImportContext<'a> {
    /// The namespace's current objects, including statuses.
    pub(super) known: &'a NamespaceManifests,
    /// The groups named with `--join`, which are accepted although none of this namespace's agencies or nodes is in
    /// them yet.
    pub(super) joins: &'a [String],
    /// The current time, against which the validity periods of certificates are checked.
    pub(super) now: Timestamp,
}

/// Returns the effect that importing each manifest in `bundle` would have, in the order of application: Agencies,
/// Nodes, Groups.
pub(super) fn diff(context: ImportContext<'_>, bundle: &Manifests) -> Vec<Change> {
    let mut changes = vec![];
    for found in bundle.namespaces.values() {
        let elsewhere = found.namespace != context.known.namespace;
        let of_namespace = of(context, found).into_iter().map(|mut change| {
            if elsewhere {
                let text = format!(
                    "{}: metadata.namespace: found {}; accepted: none, or {}",
                    change.object, found.namespace, context.known.namespace
                );
                change.refuse(vec![text]);
            }
            change
        });
        changes.extend(of_namespace);
    }
    changes
}

fn of(context: ImportContext<'_>, bundle: &NamespaceManifests) -> Vec<Change> {
    let known = context.known;
    let checks = Checks { context, bundle };
    let mut changes = vec![];
    for name in bundle.consortiums.keys() {
        let text = format!(
            "Consortium/{name}: kind: found Consortium; accepted: Agency, Node and Group. Each namespace writes its own Consortium"
        );
        let mut change = Change::between(format!("Consortium/{name}"), None, &BTreeMap::new());
        change.refuse(vec![text]);
        changes.push(change);
    }
    for (name, object) in &bundle.agencies {
        let before = known.agencies.get(name).map(|known| of_spec(&known.spec));
        let mut change = Change::between(format!("Agency/{name}"), before.as_ref(), &of_spec(&object.spec));
        change.refuse(checks.agency(name, object));
        changes.push(change);
    }
    for (name, object) in &bundle.nodes {
        let before = known.nodes.get(name).map(|known| of_spec(&known.spec));
        let mut change = Change::between(format!("Node/{name}"), before.as_ref(), &of_spec(&object.spec));
        change.refuse(checks.node(name, object));
        changes.push(change);
    }
    for (name, object) in &bundle.groups {
        let here = known.groups.get(name);
        // An existing Group is never overwritten, so it is compared with itself; `checks.group` refuses a different genesis.
        let before = here.map(|_| of_spec(&object.spec));
        let mut change = Change::between(format!("Group/{name}"), before.as_ref(), &of_spec(&object.spec));
        change.refuse(checks.group(name, object));
        let found = accounts::of_spec(&object.spec.genesis.accounts).ok();
        change.warnings.extend(found.as_ref().and_then(accounts::key_warning));
        changes.push(change);
    }
    changes
}

fn of_spec(spec: &impl Serialize) -> BTreeMap<String, Field> {
    fields(&serde_json::to_value(spec).unwrap_or(Value::Null))
}

impl Change {
    /// Returns the change of an object from the fields `before`, which are `None` for a new object, to those `after`.
    pub(super) fn between(
        object: String,
        before: Option<&BTreeMap<String, Field>>,
        after: &BTreeMap<String, Field>,
    ) -> Self {
        let changed = differences(before.unwrap_or(&BTreeMap::new()), after);
        let outcome = match (before, changed.is_empty()) {
            (None, _) => Outcome::Added,
            (Some(_), false) => Outcome::Changed,
            (Some(_), true) => Outcome::Same,
        };
        Self {
            object,
            outcome,
            fields: changed,
            refusals: vec![],
            warnings: vec![],
        }
    }

    pub(super) fn refuse(&mut self, refusals: Vec<String>) {
        if !refusals.is_empty() {
            self.outcome = Outcome::Refused;
            self.refusals.extend(refusals);
        }
    }

    /// Returns whether an import would write this object, because it is new or changed.
    pub(super) fn is_written(&self) -> bool {
        matches!(self.outcome, Outcome::Added | Outcome::Changed)
    }
}

/// Formats the changes as a diff for the terminal, with `-` before old values, `+` before new values and `!` before
/// warnings and errors.
pub(super) fn text(changes: &[Change]) -> String {
    let mut all = String::new();
    for change in changes {
        let outcome = match change.outcome {
            Outcome::Added => "added",
            Outcome::Changed => "changed",
            Outcome::Same => "same",
            Outcome::Refused => "REFUSED",
        };
        all += &format!("{}: {outcome}\n", change.object);
        // A refused object shows only its refusals.
        let shown: &[FieldChange] = if change.outcome == Outcome::Refused {
            &[]
        } else {
            &change.fields
        };
        let (of_accounts, mut fields): (Vec<&FieldChange>, Vec<&FieldChange>) =
            shown.iter().partition(|one| one.field.starts_with(ACCOUNTS));
        fields.extend(of_accounts.iter().take(ACCOUNT_FIELDS_MAX));
        let width = fields.iter().map(|one| label(&one.field).chars().count());
        let width = width.max().unwrap_or(0);
        for one in fields {
            for (sign, value) in [('-', &one.before), ('+', &one.after)] {
                let value = value.as_deref().unwrap_or_default();
                let room = WIDTH.saturating_sub(width + 6).max(VALUE_WIDTH_MIN);
                for (number, line) in wrap(value, room).iter().enumerate() {
                    let (sign, label) = if number == 0 {
                        (sign, label(&one.field))
                    } else {
                        (' ', "")
                    };
                    all += &format!("  {sign} {label:<width$}  {line}\n");
                }
            }
        }
        if of_accounts.len() > ACCOUNT_FIELDS_MAX {
            let more = of_accounts.len() - ACCOUNT_FIELDS_MAX;
            all += &format!("    and {more} more fields of genesis.accounts; -o json lists all\n");
        }
        let warnings = change.warnings.iter().map(|text| format!("warning: {text}"));
        for remark in warnings.chain(change.refusals.iter().cloned()) {
            for (number, line) in wrap(&remark, WIDTH - 4).iter().enumerate() {
                all += &format!("  {} {line}\n", if number == 0 { "!" } else { " " });
            }
        }
    }
    all
}

/// Shortens a field's path for display by removing the prefix `spec.external.` or `spec.`.
fn label(field: &str) -> &str {
    let short = field.strip_prefix("spec.external.");
    short.or_else(|| field.strip_prefix("spec.")).unwrap_or(field)
}

#[cfg(test)]
mod tests;
