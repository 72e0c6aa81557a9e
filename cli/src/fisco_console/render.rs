//! Formats the results of console commands, either as text in the style of FISCO's console or, for `-o json`, as one
//! JSON value on one line.

use althing_planner::governance::Names;
use serde_json::{Value, json};

use super::answer::{Answer, SentTransaction, Tally};
use super::contract::Grant;
use super::error::Refusal;
use super::escape::{plain, quoted};
use crate::terminal::output::Format;
use crate::terminal::table::Table;

/// The number of spaces by which each nesting level of JSON output is indented.
const INDENT: usize = 4;

/// Formats a command's result in the given output format, without a trailing newline.
pub(super) fn answer(answer: &Answer, format: Format) -> String {
    match format {
        Format::Json => compact(&value(answer)),
        Format::Table => text(answer),
    }
}

/// Appends `# NAME` to each line of `text` that contains the nodeID of a known Node.
pub(super) fn with_node_names(text: &str, names: &Names<'_>) -> String {
    let nodes: Vec<_> = names.nodes.iter().map(|(name, id)| (name, id.to_string())).collect();
    let named = |line: &str| {
        let found = nodes.iter().filter(|(_, id)| line.contains(id));
        found.fold(line.to_owned(), |line, (name, _)| format!("{line}  # {name}"))
    };
    text.split('\n').map(named).collect::<Vec<_>>().join("\n")
}

/// Formats an error as one line of JSON, with the fields `code` and `msg` if it has an error code, and the field
/// `error` otherwise.
pub(super) fn refusal(refusal: &Refusal) -> String {
    let words = refusal.to_string();
    compact(&match refusal.code() {
        Some(code) => json!({"code": code, "msg": words}),
        None => json!({ "error": words }),
    })
}

fn text(answer: &Answer) -> String {
    match answer {
        Answer::Json(value) => pretty(value, 0),
        Answer::Line(Value::String(text)) => plain(text),
        Answer::Line(value) => line(value),
        Answer::Text(text, _) => text.lines().map(plain).collect::<Vec<_>>().join("\n"),
        Answer::Grants(grants) if grants.is_empty() => "Empty set.".to_owned(),
        Answer::Grants(grants) => table(grants).to_string().trim_end().to_owned(),
        Answer::Sent(sent) => sent_text(sent),
        Answer::Nothing(words) => (*words).to_owned(),
    }
}

fn value(answer: &Answer) -> Value {
    match answer {
        Answer::Json(value) | Answer::Line(value) | Answer::Text(_, value) => value.clone(),
        Answer::Grants(grants) => grants
            .iter()
            .map(|(grant, agency)| grant_value(grant, agency.as_ref()))
            .collect(),
        Answer::Sent(sent) => sent_value(sent),
        Answer::Nothing(_) => Value::Null,
    }
}

fn grant_value(grant: &Grant, agency: Option<&String>) -> Value {
    json!({"address": grant.address, "enable_num": grant.enable_num, "agency": agency})
}

fn table(grants: &[(Grant, Option<String>)]) -> Table {
    let mut table = Table::new(&["address", "enable_num", "agency"]);
    for (grant, agency) in grants {
        let agency = agency.as_deref().unwrap_or("-");
        table.row([grant.address.as_str(), &grant.enable_num, agency].map(plain).into());
    }
    table
}

/// Returns the status message for a sent transaction: `vote recorded` while more votes are needed, and otherwise
/// `success`.
///
/// The message is needed because the result code 0 printed beside it is ambiguous: FISCO's contracts return it for a
/// recorded vote, but its console prints it for a completed change.
fn outcome(sent: &SentTransaction) -> &'static str {
    match sent.vote {
        Some(_) => "vote recorded",
        None => "success",
    }
}

fn sent_value(sent: &SentTransaction) -> Value {
    let mut value = json!({"code": 0, "msg": outcome(sent), "transactionHash": sent.hash});
    if let Some(tally) = &sent.vote {
        let Tally {
            change,
            what,
            effect,
            votes,
            needed,
            voted,
            missing,
            next: _,
        } = tally;
        value["vote"] = json!({
            "change": change, "what": what, "effect": effect, "votes": votes, "needed": needed, "voted": voted, "missing": missing,
        });
    }
    value
}

fn sent_text(sent: &SentTransaction) -> String {
    let code = compact(&json!({"code": 0, "msg": outcome(sent)}));
    let mut lines = vec![format!("TransactionHash: {}", plain(&sent.hash)), code];
    if let Some(tally) = &sent.vote {
        let listed = |names: &[String]| match names {
            [] => "-".to_owned(),
            names => plain(&names.join(", ")),
        };
        lines.extend([
            format!("change:  {} ({})", plain(&tally.change), plain(&tally.what)),
            format!("effect:  {}", plain(&tally.effect)),
            format!("votes:   {} of {}", tally.votes, tally.needed),
            format!("voted:   {}", listed(&tally.voted)),
            format!("missing: {}", listed(&tally.missing)),
            plain(&tally.next),
        ]);
    }
    lines.join("\n")
}

/// Formats a value as JSON on one line, without spaces.
fn compact(value: &Value) -> String {
    joined(value, ",", compact)
}

/// Formats a value as JSON on one line with a space after each comma, as FISCO's console prints lists of numbers.
fn line(value: &Value) -> String {
    joined(value, ", ", line)
}

fn joined(value: &Value, between: &str, part: fn(&Value) -> String) -> String {
    match value {
        Value::Array(values) => format!("[{}]", values.iter().map(part).collect::<Vec<_>>().join(between)),
        Value::Object(fields) => {
            let fields = fields
                .iter()
                .map(|(key, value)| format!("{}:{}", quoted(key), part(value)));
            format!("{{{}}}", fields.collect::<Vec<_>>().join(between))
        }
        Value::String(text) => quoted(text),
        Value::Null | Value::Bool(_) | Value::Number(_) => value.to_string(),
    }
}

/// Formats a value as indented JSON in the layout of FISCO's console. `depth` is the current nesting level.
fn pretty(value: &Value, depth: usize) -> String {
    let inside = |open: char, close: char, parts: Vec<String>| {
        let inner = " ".repeat(INDENT * (depth + 1));
        let outer = " ".repeat(INDENT * depth);
        let parts: Vec<String> = parts.into_iter().map(|part| format!("{inner}{part}")).collect();
        format!("{open}\n{}\n{outer}{close}", parts.join(",\n"))
    };
    match value {
        Value::Array(values) if !values.is_empty() => {
            inside('[', ']', values.iter().map(|value| pretty(value, depth + 1)).collect())
        }
        Value::Object(fields) if !fields.is_empty() => {
            let field = |(key, value): (&String, &Value)| format!("{}:{}", quoted(key), pretty(value, depth + 1));
            inside('{', '}', fields.iter().map(field).collect())
        }
        other => compact(other),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn both(found: &Answer) -> String {
        format!(
            "{}\n--- json\n{}",
            answer(found, Format::Table),
            answer(found, Format::Json)
        )
    }

    fn tally() -> Tally {
        Tally {
            change: "0xd7238db5a6f5".to_owned(),
            what: "node-2 is to be a sealer".to_owned(),
            effect: "4 sealers instead of 3".to_owned(),
            votes: 1,
            needed: 2,
            voted: vec!["agency-a".to_owned()],
            missing: vec!["agency-b".to_owned(), "agency-c".to_owned()],
            next: "others vote by: addSealer".to_owned(),
        }
    }

    #[test]
    fn answers_look_as_fisco_s_console_shows_them() {
        let grant = Grant {
            address: "0x22".to_owned(),
            enable_num: "0".to_owned(),
        };
        let sent = |vote| {
            Answer::Sent(SentTransaction {
                hash: "0xab".to_owned(),
                vote,
            })
        };
        let answers = [
            Answer::Line(json!(12)),
            Answer::Line(json!("1000")),
            Answer::Line(json!([1, 2])),
            Answer::Json(json!([])),
            Answer::Json(json!({"nodeId": "ab", "peers": [{"view": 1}, {}], "none": null})),
            Answer::Text("threshold: 50%\n".to_owned(), json!({"threshold": 50})),
            Answer::Grants(vec![]),
            Answer::Grants(vec![(grant.clone(), Some("agency-a".to_owned())), (grant, None)]),
            sent(None),
            sent(Some(tally())),
            Answer::Nothing("no block has it"),
        ];
        insta::assert_snapshot!(answers.iter().map(both).collect::<Vec<_>>().join("\n=====\n"));
    }

    #[test]
    fn answers_escape_control_characters() {
        let hostile = "\u{1b}[2J\u{9b}31m";
        let grant = Grant {
            address: hostile.to_owned(),
            enable_num: hostile.to_owned(),
        };
        let mut vote = tally();
        vote.what = hostile.to_owned();
        vote.missing = vec![hostile.to_owned()];
        for found in [
            Answer::Line(json!(hostile)),
            Answer::Line(json!([hostile])),
            Answer::Json(json!({hostile: [hostile]})),
            Answer::Text(hostile.to_owned(), json!(hostile)),
            Answer::Grants(vec![(grant, Some(hostile.to_owned()))]),
            Answer::Sent(SentTransaction {
                hash: hostile.to_owned(),
                vote: Some(vote),
            }),
        ] {
            for format in [Format::Table, Format::Json] {
                let shown = answer(&found, format);
                assert!(!shown.chars().any(|c| c.is_control() && c != '\n'), "{shown:?}");
            }
        }
    }

    #[test]
    fn a_line_for_scripts_is_json() {
        let found = Answer::Json(json!({"a": ["\u{202e}", 1.5, true, null]}));
        let line = answer(&found, Format::Json);
        assert!(!line.contains('\n'));
        assert_eq!(
            serde_json::from_str::<Value>(&line).unwrap(),
            json!({"a": ["\u{202e}", 1.5, true, null]})
        );
    }

    #[test]
    fn line_with_a_known_node_id_ends_with_its_name() {
        let [known, other] = [1, 2].map(|byte| althing_types::NodeId::new([byte; 64]));
        let names = Names {
            nodes: &[("node-0".to_owned().try_into().unwrap(), known)].into(),
            accounts: &std::collections::BTreeMap::new(),
        };
        assert_eq!(
            with_node_names(&format!("{known},\n{other}"), &names),
            format!("{known},  # node-0\n{other}")
        );
    }
}
