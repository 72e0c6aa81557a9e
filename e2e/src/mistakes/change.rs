//! A change of manifests: one or two fields that get other values.

use std::collections::BTreeMap;

use anyhow::{Context, ensure};
use serde_json::{Value, json};

use super::catalogue::Class;

/// The first word of the names of objects that a change makes.
pub const NEW: &str = "new";

/// The specs of manifests, by kind and name.
pub type Manifest = BTreeMap<(String, String), Value>;

/// One field that gets another value.
#[derive(Clone, Debug, PartialEq)]
pub struct Edit {
    pub kind: String,
    /// The object.
    pub name: String,
    /// The spec of an object that is made for it.
    pub spec: Option<Value>,
    /// The field, as `agreed.members[].role`: of a list the first entry is meant.
    pub path: String,
    /// Parts of the spec that are there before the field can be, by their paths, the outer ones first.
    pub around: Vec<(String, Value)>,
    /// The class of the value.
    pub class: Class,
    /// The value; null leaves the field out.
    pub value: Value,
}

/// Edits that are made at once.
#[derive(Clone, Debug, PartialEq)]
pub struct Change(pub Vec<Edit>);

impl Edit {
    fn place(&self) -> (String, String) {
        (self.kind.clone(), self.name.clone())
    }

    /// Words of which a sentence about it has one, in small letters: the field, the list or the part of the spec that it is in, the value or what
    /// the value names. A genesis is refused as a whole, and so is signed public data.
    pub(super) fn signs(&self) -> Vec<String> {
        let lists = self.path.split('.').filter_map(|part| part.strip_suffix("[]"));
        let field = self.path.rsplit('.').next();
        let part = self.path.split(['.', '[']).next().map(|part| format!("spec.{part}"));
        let named = self
            .value
            .as_object()
            .into_iter()
            .flatten()
            .map(|(name, _)| name.as_str());
        let texts = lists.chain(field).chain(named).chain(self.value.as_str());
        let texts = texts.filter(|text| text.len() > 2).map(str::to_owned);
        // Removing the last field removes the spec, and the API server reports only that.
        let no_spec = self.value.is_null().then(|| "spec: invalid value: \"null\"".to_owned());
        texts
            .chain(no_spec)
            .chain(part)
            .map(|text| text.to_lowercase())
            .collect()
    }

    /// Changes the manifests.
    fn make(&self, manifests: &mut Manifest) -> anyhow::Result<()> {
        if let Some(spec) = &self.spec {
            manifests.entry(self.place()).or_insert_with(|| spec.clone());
        }
        let spec = manifests.get_mut(&self.place());
        let spec = spec.with_context(|| format!("there is no {} {}", self.kind, self.name))?;
        if !self.value.is_null() {
            for (path, value) in &self.around {
                let held = at(spec, path)?;
                if held.is_null() {
                    *held = value.clone();
                }
            }
        }
        match self.path.rsplit_once('.') {
            _ if self.value != Value::Null => *at(spec, &self.path)? = self.value.clone(),
            Some((parent, field)) => {
                // A part that is not there is not made in order to leave its field out.
                let pointer = format!("/{}", parent.replace("[]", "/0").replace('.', "/"));
                if let Some(fields) = spec.pointer_mut(&pointer).and_then(Value::as_object_mut) {
                    fields.remove(field);
                }
            }
            None => drop(spec.as_object_mut().context("a spec")?.remove(&self.path)),
        }
        prune(spec);
        Ok(())
    }
}

/// The place of a field, made where it is not.
fn at<'a>(spec: &'a mut Value, path: &str) -> anyhow::Result<&'a mut Value> {
    let mut place = spec;
    for part in path.split('.').filter(|part| !part.is_empty()) {
        let (field, is_list) = part.strip_suffix("[]").map_or((part, false), |field| (field, true));
        ensure!(place.is_object() || place.is_null(), "{path}: {field} of {place}");
        place = &mut place[field];
        if is_list {
            if place.as_array().is_none_or(Vec::is_empty) {
                *place = json!([null]);
            }
            place = &mut place[0];
        }
    }
    Ok(place)
}

/// Takes out what is null or was only there to hold a field.
fn prune(value: &mut Value) {
    if let Some(fields) = value.as_object_mut() {
        fields.values_mut().for_each(prune);
        fields.retain(|_, value| !value.is_null() && *value != json!([null]));
    }
}

impl Change {
    /// The manifests after it.
    pub fn of(&self, manifests: &Manifest) -> anyhow::Result<Manifest> {
        let mut changed = manifests.clone();
        for edit in &self.0 {
            edit.make(&mut changed).with_context(|| edit.to_string())?;
        }
        Ok(changed)
    }

    /// The commands that make it, after which these manifests hold.
    pub fn commands(&self, changed: &Manifest) -> String {
        let mut places: Vec<_> = self.0.iter().map(Edit::place).collect();
        places.dedup();
        let command = |(kind, name): (String, String)| {
            let manifest = manifest(&kind, &name, changed.get(&(kind.clone(), name.clone()))?);
            Some(format!(
                "kubectl apply --server-side --force-conflicts -f - <<< '{manifest}'"
            ))
        };
        places.into_iter().filter_map(command).collect::<Vec<_>>().join("\n")
    }
}

/// A whole manifest.
pub fn manifest(kind: &str, name: &str, spec: &Value) -> Value {
    json!({"apiVersion": "althing.dev/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": spec})
}

impl std::fmt::Display for Edit {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut value = self.value.to_string();
        if let Some((end, _)) = value.char_indices().nth(80) {
            value.truncate(end);
            value.push('…');
        }
        let Self {
            kind,
            name,
            path,
            class,
            ..
        } = self;
        write!(f, "{kind}/{name} {path}: {value} ({class:?})")
    }
}

impl std::fmt::Display for Change {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let edits: Vec<String> = self.0.iter().map(ToString::to_string).collect();
        f.write_str(&edits.join(", and "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn edit(path: &str, value: Value) -> Edit {
        Edit {
            kind: "Group".to_owned(),
            name: "g".to_owned(),
            spec: None,
            path: path.to_owned(),
            around: vec![],
            class: Class::Usual,
            value,
        }
    }

    fn changed(edit: &Edit, spec: Value) -> Value {
        let place = ("Group".to_owned(), "g".to_owned());
        let manifests = Manifest::from([(place.clone(), spec)]);
        Change(vec![edit.clone()]).of(&manifests).unwrap()[&place].clone()
    }

    #[test]
    fn a_field_is_set_where_it_is_and_made_where_it_is_not() {
        assert_eq!(
            changed(&edit("a.b", json!(1)), json!({"a": {"c": 2}})),
            json!({"a": {"b": 1, "c": 2}})
        );
        assert_eq!(changed(&edit("a.b", json!(1)), json!({})), json!({"a": {"b": 1}}));
        assert_eq!(
            changed(&edit("a[].b", json!(1)), json!({"a": [{"b": 0}, {"b": 0}]})),
            json!({"a": [{"b": 1}, {"b": 0}]})
        );
        let mut inside = edit("a[].b", json!(1));
        inside.around = vec![("a[]".to_owned(), json!({"b": 0, "c": 0}))];
        assert_eq!(changed(&inside, json!({})), json!({"a": [{"b": 1, "c": 0}]}));
    }

    #[test]
    fn a_field_that_is_left_out_leaves_nothing_behind() {
        assert_eq!(
            changed(&edit("a.b", Value::Null), json!({"a": {"b": 1}, "c": 1})),
            json!({"a": {}, "c": 1})
        );
        assert_eq!(changed(&edit("a[].b", Value::Null), json!({"c": 1})), json!({"c": 1}));
        assert_eq!(changed(&edit("a.b[].c", Value::Null), json!({})), json!({}));
        assert_eq!(changed(&edit("c", Value::Null), json!({"c": 1})), json!({}));
    }

    #[test]
    fn a_change_is_told_as_a_person_would_type_it() {
        let place = ("Group".to_owned(), "g".to_owned());
        let change = Change(vec![edit("a", json!(1)), edit("b", json!(2))]);
        let commands = change.commands(&change.of(&Manifest::from([(place, json!({}))])).unwrap());
        assert_eq!(commands.lines().count(), 1);
        assert!(commands.contains(r#""spec":{"a":1,"b":2}"#), "{commands}");
    }
}
