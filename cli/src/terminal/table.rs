//! Formats text tables with aligned columns for the terminal.

use std::fmt;

use crate::terminal::paint::{Painter, Style};
use crate::terminal::wrap::elide_middle;

/// The number of spaces between two columns of a table.
const GAP: usize = 2;
/// The headers of the columns that hold names. Only these columns are shortened when a table is too wide.
const NAMES: [&str; 7] = ["BRIDGE", "NODE", "EXTERNAL NODE", "OBJECT", "AGENCY", "NAME", "LEADER"];
/// The minimum width, in characters, to which a column of names is shortened, so that the names stay recognisable.
const NARROWEST: usize = 8;

/// A text table with a header row, in which each column is as wide as its widest cell.
#[derive(Debug)]
pub(crate) struct Table {
    headers: &'static [&'static str],
    rows: Vec<Vec<(String, Style)>>,
}

impl Table {
    pub(crate) const fn new(headers: &'static [&'static str]) -> Self {
        Self {
            headers,
            rows: Vec::new(),
        }
    }

    pub(crate) fn row(&mut self, cells: Vec<String>) {
        self.painted_row(cells, 0, Style::Plain);
    }

    /// Adds a row in which the cell at index `column` is coloured with `style`.
    pub(crate) fn painted_row(&mut self, cells: Vec<String>, column: usize, style: Style) {
        let styled = |(position, cell)| (cell, if position == column { style } else { Style::Plain });
        self.rows.push(cells.into_iter().enumerate().map(styled).collect());
    }

    /// Renders the table, shortening the longest names to fit it into `width` characters if possible. Returns an empty
    /// string if the table has no rows.
    pub(crate) fn fitted(&self, width: usize, paint: Painter) -> String {
        if self.rows.is_empty() {
            return String::new();
        }
        self.text(width, paint)
    }

    fn text(&self, width: usize, paint: Painter) -> String {
        let headers: Vec<_> = self.headers.iter().map(|it| ((*it).to_owned(), Style::Dim)).collect();
        let lines = || std::iter::once(&headers).chain(&self.rows);
        let widest = |column: usize| {
            lines()
                .filter_map(|line| Some(line.get(column)?.0.chars().count()))
                .max()
        };
        let mut widths: Vec<usize> = (0..headers.len()).filter_map(widest).collect();
        while widths.iter().map(|it| it + GAP).sum::<usize>().saturating_sub(GAP) > width {
            let columns = widths.iter_mut().zip(self.headers);
            match columns.filter(|(_, header)| NAMES.contains(header)).max() {
                Some((widest, _)) if *widest > NARROWEST => *widest -= 1,
                _ => break,
            }
        }
        let line = |cells: &Vec<(String, Style)>| {
            let cells = cells.iter().zip(&widths).map(|((cell, style), width)| {
                let cell = elide_middle(cell, *width);
                paint.paint(*style, &cell) + &" ".repeat(width - cell.chars().count() + GAP)
            });
            format!("{}\n", cells.collect::<String>().trim_end())
        };
        lines().map(line).collect()
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text(usize::MAX, Painter::OFF))
    }
}

/// Formats an optional value for a table cell, with `-` for `None`.
pub(crate) fn or_dash(value: Option<impl fmt::Display>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| value.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_as_wide_as_their_widest_cell() {
        let mut table = Table::new(&["NODE", "H"]);
        table.row(vec!["node-10".into(), or_dash(Some(7))]);
        table.row(vec!["é".into(), or_dash(None::<u64>)]);
        assert_eq!(table.to_string(), "NODE     H\nnode-10  7\né        -\n");
    }
}
