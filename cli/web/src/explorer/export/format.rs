//! Encodes the rows of an export as CSV (RFC 4180) or JSON, one batch at a time.

use std::borrow::Cow;

use serde_json::{Value, json};

use super::rows::Row;

/// The file format of an export.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    Csv,
    Json,
}

impl Format {
    pub(super) const ALL: [Self; 2] = [Self::Csv, Self::Json];

    pub(super) fn named(extension: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|format| format.extension() == extension)
    }

    pub(super) const fn extension(self) -> &'static str {
        match self {
            Self::Csv => "csv",
            Self::Json => "json",
        }
    }

    pub(super) const fn media_type(self) -> &'static str {
        match self {
            Self::Csv => "text/csv; charset=utf-8",
            Self::Json => "application/json",
        }
    }
}

/// Why an export ends before its list does.
pub(super) struct Incomplete {
    pub reason: String,
    /// The path and query that export the rest, if there is a rest that can be read.
    pub next: Option<String>,
}

/// Writes one file. The results of its methods, in the order of the calls, are the file's content.
pub(super) struct Encoder {
    format: Format,
    columns: &'static [&'static str],
    has_begun: bool,
    has_rows: bool,
}

impl Encoder {
    pub(super) const fn new(format: Format, columns: &'static [&'static str]) -> Self {
        Self {
            format,
            columns,
            has_begun: false,
            has_rows: false,
        }
    }

    /// Encodes the next rows. The first call also writes the beginning of the file.
    pub(super) fn rows(&mut self, rows: &[Row]) -> Vec<u8> {
        let is_first = !std::mem::replace(&mut self.has_begun, true);
        match self.format {
            Format::Csv => {
                let header = is_first.then(|| self.columns.iter().map(|name| json!(name)).collect());
                csv_records(header.iter().chain(rows.iter().map(|row| &row.values)))
            }
            Format::Json => {
                let mut text = String::from(if is_first { "{\"rows\":[" } else { "" });
                for row in rows {
                    let fields = self.columns.iter().zip(&row.values);
                    let fields: Vec<_> = fields.map(|(name, value)| format!("\"{name}\":{value}")).collect();
                    let separator = if std::mem::replace(&mut self.has_rows, true) {
                        ","
                    } else {
                        ""
                    };
                    text += &format!("{separator}\n{{{}}}", fields.join(","));
                }
                text.into()
            }
        }
    }

    /// Encodes the end of the file. In CSV, an incomplete export has a last record that begins with `incomplete`.
    pub(super) fn end(&self, incomplete: Option<Incomplete>) -> Vec<u8> {
        match (self.format, incomplete) {
            (Format::Csv, None) => vec![],
            (Format::Csv, Some(Incomplete { reason, next })) => {
                let mut record = vec![json!("incomplete"), json!(reason), json!(next)];
                record.resize(self.columns.len().max(3), Value::Null);
                csv_records([&record])
            }
            (Format::Json, None) => "\n],\"complete\":true}\n".into(),
            (Format::Json, Some(Incomplete { reason, next })) => format!(
                "\n],\"complete\":false,\"reason\":{},\"next\":{}}}\n",
                json!(reason),
                json!(next)
            )
            .into(),
        }
    }
}

fn csv_records<'a>(records: impl IntoIterator<Item = &'a Vec<Value>>) -> Vec<u8> {
    let mut writer = csv::WriterBuilder::new()
        .terminator(csv::Terminator::CRLF)
        .from_writer(vec![]);
    for record in records {
        // Writing to memory cannot fail, and all records have the same length.
        let _ = writer.write_record(record.iter().map(|value| cell(value).into_owned()));
    }
    writer.into_inner().unwrap_or_default()
}

/// Returns the text of a CSV cell. Anybody can choose the name of an event, so text that a spreadsheet would run as a
/// formula gets a leading apostrophe.
fn cell(value: &Value) -> Cow<'_, str> {
    match value {
        Value::Null => "".into(),
        Value::String(text) if text.trim_start().starts_with(['=', '+', '-', '@']) => format!("'{text}").into(),
        Value::String(text) => text.into(),
        other => other.to_string().into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::chain::Position;

    fn file(format: Format, incomplete: Option<Incomplete>) -> String {
        let row = |values: Value| Row {
            position: Position::start_of(0),
            values: values.as_array().unwrap().clone(),
        };
        let mut encoder = Encoder::new(format, &["a", "b", "c"]);
        let parts = [
            encoder.rows(&[]),
            encoder.rows(&[row(json!([1, null, "=cmd()"]))]),
            encoder.rows(&[row(json!([2, {"note": "x,\ny"}, true]))]),
            encoder.end(incomplete),
        ];
        String::from_utf8(parts.concat()).unwrap()
    }

    #[test]
    fn batches_add_up_to_one_file_that_says_whether_it_is_complete() {
        let cut = || {
            Some(Incomplete {
                reason: "why".to_owned(),
                next: Some("/more".to_owned()),
            })
        };
        let records = "a,b,c\r\n1,,'=cmd()\r\n2,\"{\"\"note\"\":\"\"x,\\ny\"\"}\",true\r\n";
        assert_eq!(file(Format::Csv, None), records);
        assert_eq!(file(Format::Csv, cut()), format!("{records}incomplete,why,/more\r\n"));
        let rows = json!([{"a": 1, "b": null, "c": "=cmd()"}, {"a": 2, "b": {"note": "x,\ny"}, "c": true}]);
        let parsed = |incomplete| file(Format::Json, incomplete).parse::<Value>().unwrap();
        assert_eq!(parsed(None), json!({"rows": rows, "complete": true}));
        assert_eq!(
            parsed(cut()),
            json!({"rows": rows, "complete": false, "reason": "why", "next": "/more"})
        );
    }
}
