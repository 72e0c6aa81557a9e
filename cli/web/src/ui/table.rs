//! Responsive HTML tables. On a narrow screen each row becomes a block, in which every cell is labelled with its
//! column's title.

use maud::{Markup, Render, html};

/// The maximum number of table or list rows shown on one page.
pub const ROWS_MAX: usize = 50;

/// The title and the alignment of a column.
#[derive(Clone, Debug)]
pub struct Column {
    title: String,
    is_number: bool,
}

impl Column {
    /// Creates a left-aligned column for text.
    pub fn text(title: String) -> Self {
        let is_number = false;
        Self { title, is_number }
    }

    /// Creates a right-aligned column for numbers.
    pub fn number(title: String) -> Self {
        let is_number = true;
        Self { title, is_number }
    }
}

/// An HTML table, which maud renders with `(table)`. As a direct child of a card, it spans the card's full width.
#[derive(Clone, Debug)]
pub struct Table {
    columns: Vec<Column>,
    rows: Vec<(String, Vec<Markup>)>,
}

impl Table {
    /// Creates a table with the given columns and no rows.
    pub fn new(columns: impl Into<Vec<Column>>) -> Self {
        Self {
            columns: columns.into(),
            rows: vec![],
        }
    }

    /// Appends a row. `key` must be unique in the table: live updates use it to keep the focus in the row when other
    /// rows are inserted above it.
    pub fn row(&mut self, key: impl ToString, cells: impl Into<Vec<Markup>>) {
        self.rows.push((key.to_string(), cells.into()));
    }

    /// Returns whether the table has no rows.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }
}

impl Render for Table {
    fn render(&self) -> Markup {
        html! {
            table.table {
                thead { tr { @for it in &self.columns { th.number[it.is_number] scope="col" { (it.title) } } } }
                tbody {
                    @for (key, cells) in &self.rows {
                        tr data-key=(key) {
                            @for (column, cell) in self.columns.iter().zip(cells) {
                                td.number[column.is_number] data-label=(column.title) { div { (cell) } }
                            }
                        }
                    }
                }
            }
        }
    }
}
