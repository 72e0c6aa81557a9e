//! Finds the line on which a field of a manifest is written, for error messages.

use std::collections::BTreeMap;

use serde_yaml::granit_parser::{Event, Parser};

use super::SourceFile;

/// The lines of one YAML document. Lines are counted from 1, from the beginning of the file.
#[derive(Debug, Default)]
pub(super) struct DocumentLines {
    /// The line of each field by its path, such as `spec.genesis.sealers[2]`. The empty path is the document itself.
    fields: BTreeMap<String, usize>,
    kind: String,
    name: String,
}

/// A mapping or list whose end the parser has not reached yet.
enum Open {
    /// `key` is the key whose value comes next, or `None` if a key comes next.
    Mapping {
        path: String,
        key: Option<String>,
    },
    List {
        path: String,
        length: usize,
    },
}

impl DocumentLines {
    /// Returns the lines of each document in `text` that is a mapping or a list. Reading stops at a syntax error.
    pub(super) fn of(text: &str) -> Vec<Self> {
        let mut documents: Vec<Self> = vec![];
        let mut open: Vec<Open> = vec![];
        for (event, span) in Parser::new_from_str(text).map_while(Result::ok) {
            let line = span.start.line();
            let scalar = match &event {
                Event::Scalar { value, .. } => value.as_ref(),
                Event::MappingStart { .. } | Event::SequenceStart { .. } | Event::Alias { .. } => "",
                Event::MappingEnd { .. } | Event::SequenceEnd { .. } => {
                    open.pop();
                    continue;
                }
                _ => continue,
            };
            let (path, is_key) = match open.last_mut() {
                None if matches!(event, Event::Scalar { .. }) => continue,
                None => {
                    documents.push(Self::default());
                    (String::new(), false)
                }
                Some(parent) => parent.next_path(scalar),
            };
            if let Some(document) = documents.last_mut() {
                document.fields.entry(path.clone()).or_insert(line);
                match path.as_str() {
                    "kind" if !is_key => scalar.clone_into(&mut document.kind),
                    "metadata.name" if !is_key => scalar.clone_into(&mut document.name),
                    _ => {}
                }
            }
            match event {
                Event::MappingStart { .. } => open.push(Open::Mapping { path, key: None }),
                Event::SequenceStart { .. } => open.push(Open::List { path, length: 0 }),
                _ => {}
            }
        }
        documents
    }

    /// Returns the line of `field` or, if that is not written, of the nearest enclosing field that is.
    pub(super) fn line(&self, field: &str) -> Option<usize> {
        let ends = field.rmatch_indices(['.', '[']).map(|(end, _)| end);
        let mut ends = std::iter::once(field.len()).chain(ends).chain([0]);
        ends.find_map(|end| self.fields.get(&field[..end]).copied())
    }
}

impl Open {
    /// Returns the path of the next item, whose text is `scalar`, and whether that item is a key.
    fn next_path(&mut self, scalar: &str) -> (String, bool) {
        match self {
            Self::List { path, length } => {
                *length += 1;
                (format!("{path}[{}]", *length - 1), false)
            }
            Self::Mapping { path, key } => match key.take() {
                Some(key) => (super::schema::join(path, &key), false),
                None => (super::schema::join(path, key.insert(scalar.to_owned())), true),
            },
        }
    }
}

/// Returns the place of a field of `object` (`Kind/name`) as `FILE:LINE`, or `None` if no file declares the object.
/// For a field that is not written, it is the place of the nearest enclosing field.
pub fn locate(files: &[SourceFile], object: &str, field: &str) -> Option<String> {
    files.iter().find_map(|file| {
        let mut documents = DocumentLines::of(&file.text).into_iter();
        let document = documents.find(|it| format!("{}/{}", it.kind, it.name) == object)?;
        Some(format!("{}:{}", file.name, document.line(field)?))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_found_in_later_documents_and_in_both_styles_of_list() {
        let text = "kind: Node\nmetadata: {name: a}\n---\n# Empty.\n---\nkind: Group\nmetadata:\n  name: a\nspec:\n  \
            sealers: [x,\n    y]\n  seats:\n    - agency: p\n    - agency: q\n      weight: 2\n";
        let files = [SourceFile {
            name: "f".to_owned(),
            text: text.to_owned(),
        }];
        for (field, line) in [
            ("spec.sealers[1]", 11),
            ("spec.seats[1].weight", 15),
            ("spec.seats[0].missing", 13),
            ("spec.seats[q]", 12),
            ("no field", 6),
        ] {
            assert_eq!(locate(&files, "Group/a", field), Some(format!("f:{line}")), "{field}");
        }
        assert_eq!(locate(&files, "Group/b", "spec"), None);
    }
}
