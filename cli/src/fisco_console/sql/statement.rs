//! The syntax tree of the console's SQL statements.

/// The names of a table's key field and of its other fields.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Schema {
    pub key: String,
    /// The names of the table's fields, excluding the key.
    pub fields: Vec<String>,
}

/// A parsed SQL statement, which operates on one table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Statement {
    pub table: String,
    pub operation: Operation,
}

/// The kind of an SQL statement, with its clauses.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Operation {
    Create(Schema),
    Describe,
    /// An `insert` statement. If `fields` is empty, `values` covers all fields of the table, key first.
    Insert {
        fields: Vec<String>,
        values: Vec<String>,
    },
    /// A `select` statement. An empty `fields` stands for `select *`.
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

/// The `where` and `limit` clauses of an SQL statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Filter {
    pub(super) comparisons: Vec<Comparison>,
    /// The `limit` clause, as the number of rows to skip and the maximum number of rows.
    pub(super) limit: Option<(u64, u64)>,
}

/// One comparison of a field with a value in a `where` clause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Comparison {
    pub(super) field: String,
    /// The comparison operator, by its name in the CRUD contract: `eq`, `ne`, `gt`, `ge`, `lt` or `le`.
    pub(super) operator: &'static str,
    pub(super) value: String,
}
