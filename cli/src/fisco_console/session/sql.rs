//! Executes SQL statements by calling FISCO's table contracts.

use std::collections::BTreeMap;

use alloy_sol_types::SolCall;
use althing_governance::fisco_abi::Crud;
use althing_types::Address;
use anyhow::{Context, anyhow};
use serde_json::{Value, json};

use super::Session;
use crate::fisco_console::answer::Answer;
use crate::fisco_console::argument::Argument;
use crate::fisco_console::codes::NO_TABLE;
use crate::fisco_console::error::Refusal;
use crate::fisco_console::escape::{plain, quoted};
use crate::fisco_console::sql::{Operation, Schema, Statement};

impl Session {
    pub(super) async fn sql(&self, arguments: &[Argument]) -> Result<Answer, Refusal> {
        let [Argument::Sql(statement)] = arguments else {
            return Err(anyhow!("the command takes a statement").into());
        };
        let schema = match &statement.operation {
            Operation::Create(schema) => schema.clone(),
            _ => self.schema(statement).await?,
        };
        let call = statement.call(&schema).map_err(Refusal::usage)?;
        let verb = match &statement.operation {
            Operation::Describe => {
                let fields = json!({"key_field": schema.key, "value_field": schema.fields.join(",")});
                return Ok(Answer::Json(json!([fields])));
            }
            Operation::Select { fields, .. } => {
                let rows: Vec<_> = self.read_json(&call).await?;
                return Ok(selected(&rows, &schema.or_all(fields)));
            }
            Operation::Create(_) => None,
            Operation::Insert { .. } => Some("Insert"),
            Operation::Update { .. } => Some("Update"),
            Operation::Delete(_) => Some("Remove"),
        };
        let list = match verb {
            Some(_) => format!("listUserTableManager {}", plain(&statement.table)),
            None => "listDeployAndCreateManager".to_owned(),
        };
        let (hash, count) = self.write(call, &list).await?;
        let text = match verb {
            Some(verb) => format!("{verb} OK, {} affected.", rows(count)),
            None => format!("Create '{}' Ok.", plain(&statement.table)),
        };
        let json = json!({"code": 0, "msg": "success", "rows": count, "transactionHash": hash});
        Ok(Answer::Text(text, json))
    }

    async fn schema(&self, statement: &Statement) -> Result<Schema, Refusal> {
        let (_, outcome) = self.simulate(&statement.describe(), Address::ZERO).await?;
        let found = Crud::descCall::abi_decode_returns(outcome.checked()?).context("read the table's description")?;
        if found.keyField.is_empty() {
            return Err(Refusal::Code(NO_TABLE));
        }
        Ok(Schema {
            key: found.keyField,
            fields: found.valueFields.split_terminator(',').map(str::to_owned).collect(),
        })
    }
}

/// Formats the rows that a `select` returned. Values are quoted, so that they cannot be mistaken for further fields. A
/// missing field is shown as empty, which is also how contracts see it.
fn selected(found: &[BTreeMap<String, String>], fields: &[&str]) -> Answer {
    let mut lines = Vec::new();
    let mut values = Vec::new();
    for row in found {
        let cells = fields
            .iter()
            .map(|field| (*field, row.get(*field).map_or("", String::as_str)));
        let texts = cells
            .clone()
            .map(|(field, value)| format!("{}={}", plain(field), quoted(value)));
        lines.push(format!("{{{}}}", texts.collect::<Vec<_>>().join(", ")));
        values.push(cells.collect::<Value>());
    }
    lines.push(match found.len() {
        0 => "Empty set.".to_owned(),
        count => format!("{} in set.", rows(count)),
    });
    Answer::Text(lines.join("\n"), values.into())
}

fn rows(count: usize) -> String {
    format!("{count} {}", if count == 1 { "row" } else { "rows" })
}
