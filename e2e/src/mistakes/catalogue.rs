//! Values that people write into each field.

use std::collections::BTreeMap;

use anyhow::{Context, bail};
use serde::Deserialize;
use serde_json::Value;

use super::change::{Change, Edit, NEW};
use super::schema::{self, FieldPath};
use crate::SeededRng;

/// One change in so many has two edits, as one commit would.
const TWICE: u64 = 4;
/// One edit in so many is that of a new object, which goes again when it is undone.
const ANEW: u64 = 4;
/// One edit in so many is refused by the schema, which is soon done with.
const REFUSED: u64 = 8;

/// A class of values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Class {
    /// The field is left out.
    Absent,
    /// Another value that makes sense.
    Usual,
    /// One that makes none.
    Wrong,
    /// Less than makes sense.
    Small,
    /// More than makes sense.
    Large,
    /// One that belongs to somebody or something else.
    Others,
}

/// The file with the values.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct ValuesFile {
    /// The spec of a new object of each kind.
    new: BTreeMap<String, Value>,
    /// The objects of each kind that are changed, by the start of the path: the longest that fits counts.
    objects: BTreeMap<String, BTreeMap<String, Vec<String>>>,
    /// The first entry of lists, and objects, in which a single field makes no sense.
    around: BTreeMap<String, BTreeMap<String, Value>>,
    /// The starts of the paths of what cannot be taken back: the chain or a volume has it.
    lasting: BTreeMap<String, Vec<String>>,
    /// The fields whose effect nobody sees before something else happens.
    unseen: BTreeMap<String, Vec<String>>,
    values: BTreeMap<String, BTreeMap<String, BTreeMap<Class, Value>>>,
}

/// Every field of all kinds with its classes of values.
#[derive(Debug)]
pub struct Catalogue {
    written: ValuesFile,
    fields: BTreeMap<FieldPath, Values>,
}

/// The values of one field.
#[derive(Debug)]
struct Values {
    /// Those that the schema accepts.
    accepted: Vec<(Class, Value)>,
    /// Those that it refuses.
    refused: Vec<(Class, Value)>,
}

impl Catalogue {
    /// Reads it. A field without values, and values of a field that is none, are errors.
    pub fn read() -> anyhow::Result<Self> {
        let written: ValuesFile = serde_yaml::from_str(include_str!("values.yaml")).context("values.yaml")?;
        let mut schemas = schema::fields()?;
        let mut fields = BTreeMap::new();
        for (kind, paths) in &written.values {
            for (path, values) in paths {
                let place = (kind.clone(), path.clone());
                let schema = schemas.remove(&place);
                let schema = schema.with_context(|| format!("values.yaml: {kind} has no field {path}"))?;
                let written = values.iter().map(|(class, value)| (*class, value.clone()));
                let values = Values {
                    accepted: [(Class::Absent, Value::Null)].into_iter().chain(written).collect(),
                    refused: schema::refused(&schema),
                };
                fields.insert(place, values);
            }
        }
        if let Some((kind, path)) = schemas.into_keys().next() {
            bail!("values.yaml has no values for {path} of {kind}: write at least one that people would write there");
        }
        Ok(Self { written, fields })
    }

    /// How many fields there are.
    pub fn len(&self) -> usize {
        self.fields.len()
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.fields.is_empty()
    }

    /// Draws the change of this number; new objects are named after it.
    pub fn draw(&self, rng: &mut SeededRng, number: u64) -> Change {
        let count = if rng.below(TWICE) == 0 { 2 } else { 1 };
        Change((0..count).filter_map(|_| self.edit(rng, number)).collect())
    }

    fn edit(&self, rng: &mut SeededRng, number: u64) -> Option<Edit> {
        let ((kind, path), values) = self.fields.iter().nth(rng.index(self.fields.len()))?;
        let is_refused = rng.below(REFUSED) == 0 && !values.refused.is_empty();
        let classes = if is_refused { &values.refused } else { &values.accepted };
        let (class, value) = classes.get(rng.index(classes.len()))?;
        let objects = self.written.objects.get(kind)?;
        let fitting = objects.iter().filter(|(start, _)| path.starts_with(start.as_str()));
        let (start, names) = fitting.max_by_key(|(start, _)| start.len())?;
        // A new object of another agency needs signatures.
        let is_new = names.is_empty() || start.is_empty() && rng.below(ANEW) == 0;
        let name = if is_new {
            format!("{NEW}-{number}")
        } else {
            names.get(rng.index(names.len()))?.clone()
        };
        let around = self.written.around.get(kind).into_iter().flatten();
        let around = around.filter(|(start, _)| path.starts_with(start.as_str()));
        Some(Edit {
            kind: kind.clone(),
            name,
            spec: is_new.then(|| self.made(kind, number)).flatten(),
            path: path.clone(),
            around: around.map(|(start, value)| (start.clone(), value.clone())).collect(),
            class: *class,
            value: value.clone(),
        })
    }

    /// The spec of a new object. No two have one number: some of them last.
    fn made(&self, kind: &str, number: u64) -> Option<Value> {
        let mut spec = self.written.new.get(kind)?.clone();
        for field in ["chainId", "groupId"] {
            if let Some(first) = spec.get(field).and_then(Value::as_u64) {
                spec[field] = (first + number).into();
            }
        }
        Some(spec)
    }

    /// Whether it cannot be taken back.
    pub fn is_lasting(&self, change: &Change) -> bool {
        // Nodes leave a group at their next restart.
        let is_group = |edit: &Edit| edit.kind == "Group" && edit.spec.is_some();
        let mut edits = change.0.iter();
        edits.any(|edit| is_among(&self.written.lasting, edit) || is_group(edit))
    }

    /// Whether nobody sees its effect before something else happens.
    pub fn is_unseen(&self, change: &Change) -> bool {
        // A value from the object's own status writes down what holds already.
        let is_own = |edit: &Edit| {
            edit.value
                .as_str()
                .is_some_and(|text| text.contains(&format!("/{}/status/", edit.name)))
        };
        change
            .0
            .iter()
            .any(|edit| is_among(&self.written.unseen, edit) || is_own(edit))
    }
}

fn is_among(places: &BTreeMap<String, Vec<String>>, edit: &Edit) -> bool {
    let mut starts = places.get(&edit.kind).into_iter().flatten();
    starts.any(|start| edit.path.starts_with(start.as_str()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_field_has_classes_of_values() {
        let catalogue = Catalogue::read().unwrap();
        assert!(catalogue.len() > 80, "{} fields", catalogue.len());
        for ((kind, path), values) in &catalogue.fields {
            assert!(values.accepted.len() >= 2, "{kind} {path}: {values:?}");
        }
    }

    #[test]
    fn the_same_dice_draw_the_same_changes() {
        let catalogue = Catalogue::read().unwrap();
        let draw = || {
            let mut rng = SeededRng::default();
            (0..50)
                .map(|number| catalogue.draw(&mut rng, number))
                .collect::<Vec<_>>()
        };
        let drawn = draw();
        assert_eq!(drawn, draw());
        assert!(drawn.iter().all(|change| !change.0.is_empty()));
    }
}
