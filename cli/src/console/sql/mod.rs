//! The SQL of FISCO's console. Pure.
//!
//! ```text
//! text ─▶ parse ─▶ Statement ─▶ with the table's Schema ─▶ a call of the CRUD contract
//! ```

mod grammar;
mod plan;
#[cfg(test)]
mod tests;

pub(super) use grammar::parse;
pub(super) use plan::Schema;

/// A statement about one table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Statement {
    pub table: String,
    pub operation: Operation,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Operation {
    Create(Schema),
    Describe,
    /// Without fields, the values are those of all fields.
    Insert {
        fields: Vec<String>,
        values: Vec<String>,
    },
    /// No fields stand for `*`.
    Select {
        fields: Vec<String>,
        filter: Filter,
    },
    Update {
        values: Vec<(String, String)>,
        filter: Filter,
    },
    Delete(Filter),
}

/// `where` and `limit`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Filter {
    comparisons: Vec<Comparison>,
    /// Offset and count.
    limit: Option<(u64, u64)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Comparison {
    field: String,
    /// As the CRUD contract names it: `eq`, `ne`, `gt`, `ge`, `lt` or `le`.
    operator: &'static str,
    value: String,
}
