//! Validates a parsed SQL statement against its table's schema, and encodes the contract call that executes it
//! (spec/ledger.md 12).

use std::collections::BTreeMap;

use alloy_sol_types::SolCall;
use althing_governance::fisco_abi::{CRUD, Crud, TABLE_FACTORY, TableFactory};
use anyhow::{Context, bail, ensure};
use serde_json::json;

use super::statement::{Filter, Operation, Schema, Statement};
use crate::fisco_console::contract::Call;
use crate::fisco_console::escape::truncated;

impl Statement {
    /// Builds the contract call that returns the schema of the statement's table.
    pub(crate) fn describe(&self) -> Call {
        let table = self.table.clone();
        Call::new(CRUD, Crud::descCall { table }.abi_encode())
    }

    /// Builds the contract call that executes the statement. Fails if the statement does not match `schema`, or if the
    /// contract would interpret it differently from standard SQL.
    pub(crate) fn call(&self, schema: &Schema) -> anyhow::Result<Call> {
        let table = self.table.clone();
        let options = String::new();
        let input = match &self.operation {
            Operation::Describe => return Ok(self.describe()),
            Operation::Create(Schema { key, fields }) => {
                let create = TableFactory::createTableCall::new((table, key.clone(), fields.join(",")));
                return Ok(Call::new(TABLE_FACTORY, create.abi_encode()));
            }
            Operation::Insert { fields, values } => {
                let fields = schema.or_all(fields);
                let names = fields.join(", ");
                let count = values.len();
                ensure!(fields.len() == count, "{count} values do not fit the fields {names}");
                let mut entry = schema.entry(fields.into_iter().zip(values.iter().map(String::as_str)))?;
                let key = entry.remove(schema.key.as_str());
                let key = key.with_context(|| format!("the key {} needs a value", schema.key))?;
                Crud::insertCall::new((table, key.to_owned(), json!(entry).to_string(), options)).abi_encode()
            }
            Operation::Select { fields, filter } => {
                fields.iter().try_for_each(|field| schema.check(field))?;
                let (key, condition) = schema.condition(filter)?;
                Crud::selectCall::new((table, key, condition, options)).abi_encode()
            }
            Operation::Update { values, filter } => {
                let entry = schema.entry(values.iter().map(|(field, value)| (field.as_str(), value.as_str())))?;
                let (key, condition) = schema.condition(filter)?;
                Crud::updateCall::new((table, key, json!(entry).to_string(), condition, options)).abi_encode()
            }
            Operation::Delete(filter) => {
                let (key, condition) = schema.condition(filter)?;
                Crud::removeCall::new((table, key, condition, options)).abi_encode()
            }
        };
        Ok(Call::new(CRUD, input))
    }
}

impl Schema {
    /// Returns the field names in `given`, or all fields of the table, key first, if `given` is empty.
    pub(crate) fn or_all<'a>(&'a self, given: &'a [String]) -> Vec<&'a str> {
        match given {
            [] => [&self.key]
                .into_iter()
                .chain(&self.fields)
                .map(String::as_str)
                .collect(),
            given => given.iter().map(String::as_str).collect(),
        }
    }

    fn check(&self, field: &str) -> anyhow::Result<()> {
        let all = self.or_all(&[]);
        let found = truncated(field);
        ensure!(
            all.contains(&field),
            "the table has no field {found}; it has {}",
            all.join(", ")
        );
        Ok(())
    }

    fn entry<'a>(
        &self,
        values: impl Iterator<Item = (&'a str, &'a str)>,
    ) -> anyhow::Result<BTreeMap<&'a str, &'a str>> {
        let mut entry = BTreeMap::new();
        for (field, value) in values {
            self.check(field)?;
            ensure!(entry.insert(field, value).is_none(), "{field} is named twice");
        }
        Ok(entry)
    }

    /// Splits a `where` clause into the two arguments that the CRUD contract takes: the key's value, and the other
    /// comparisons and the limit as JSON. Fails unless the key is compared exactly once, with `=`.
    fn condition(&self, filter: &Filter) -> anyhow::Result<(String, String)> {
        let mut ranges: BTreeMap<&str, Vec<(&str, &str)>> = BTreeMap::new();
        for comparison in &filter.comparisons {
            self.check(&comparison.field)?;
            let range = ranges.entry(&comparison.field).or_default();
            range.push((comparison.operator, &comparison.value));
        }
        let key = ranges.remove(self.key.as_str()).unwrap_or_default();
        let [("eq", key)] = key[..] else {
            bail!(
                "the where clause must compare the key once, with =, as in: where {} = 'a'",
                self.key
            );
        };
        let mut condition = json!({});
        for (field, mut range) in ranges {
            range.sort_unstable();
            check_range(field, &range)?;
            for (operator, value) in range {
                condition[field][operator] = json!(value);
            }
        }
        if let Some((offset, count)) = filter.limit {
            condition["limit"]["limit"] = json!(format!("{offset},{count}"));
        }
        Ok((key.to_owned(), condition.to_string()))
    }
}

/// Checks that the comparisons on one field, given as sorted pairs of operator and value, are a single comparison or a
/// valid integer range.
///
/// The contract keeps only one range for each field. A further comparison would replace an earlier one, and `> 1 and <
/// 1` would mean `!= 1`.
fn check_range(field: &str, sorted: &[(&str, &str)]) -> anyhow::Result<()> {
    let number = |value: &str| {
        let wrong = || {
            format!(
                "{field} is compared with {:?}, which is no integer of 64 bits; <, <=, > and >= work only on such integers",
                truncated(value)
            )
        };
        value.parse::<i64>().ok().with_context(wrong)
    };
    match *sorted {
        [("eq" | "ne", _)] => {}
        [(_, end)] => drop(number(end)?),
        [(above @ ("ge" | "gt"), low), (below @ ("le" | "lt"), high)] => {
            let low = number(low)?;
            let high = number(high)?;
            let is_closed = (above, below) == ("ge", "le");
            ensure!(
                low < high || (low == high && is_closed),
                "no value of {field} lies in that range"
            );
        }
        _ => bail!("{field} may have one comparison, or one lower and one upper bound"),
    }
    Ok(())
}
