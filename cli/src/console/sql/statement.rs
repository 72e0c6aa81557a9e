//! A parsed statement.

/// The fields of a table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Schema {
    pub key: String,
    /// All but the key.
    pub fields: Vec<String>,
}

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
    pub(super) comparisons: Vec<Comparison>,
    /// Offset and count.
    pub(super) limit: Option<(u64, u64)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Comparison {
    pub(super) field: String,
    /// As the CRUD contract names it: `eq`, `ne`, `gt`, `ge`, `lt` or `le`.
    pub(super) operator: &'static str,
    pub(super) value: String,
}
