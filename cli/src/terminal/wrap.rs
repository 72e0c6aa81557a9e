//! Wraps and shortens text to fit the width of a terminal.

use crate::terminal::paint::{Painter, Style};

/// The line width, in characters, that tables and lists are fitted to.
pub const COLUMNS: usize = 80;
/// The line width, in characters, at which explanatory text is wrapped.
pub const WIDTH: usize = 100;
/// The width, in characters, of the label column that [`field`] prints, including its indentation.
const MARGIN: usize = 9;

/// Formats an indented label followed by `text`, wrapped to lines of at most `width` characters. Returns an empty
/// string if `text` is empty.
pub fn field(paint: Painter, label: &str, text: &str, width: usize) -> String {
    let lines = text.lines().flat_map(|line| wrap(line, width - MARGIN));
    let lines = lines.enumerate().map(|(position, line)| {
        let label = if position == 0 { label } else { "" };
        let label = paint.paint(Style::Dim, &format!("  {label:<width$}", width = MARGIN - 2));
        format!("{label}{line}\n")
    });
    lines.collect()
}

/// Wraps text into lines of at most `width` characters. Lines break at white space, and inside a word only if that word
/// is longer than a line.
pub fn wrap(text: &str, width: usize) -> Vec<String> {
    let width = width.max(1);
    let mut lines = vec![];
    let mut line = String::new();
    let mut length = 0;
    for word in text.split_whitespace() {
        let mut rest: Vec<char> = word.chars().collect();
        if length > 0 && length + 1 + rest.len() > width {
            lines.push(std::mem::take(&mut line));
            length = 0;
        }
        if length > 0 {
            line.push(' ');
            length += 1;
        }
        while rest.len() > width {
            let tail = rest.split_off(width);
            lines.push(rest.into_iter().collect());
            rest = tail;
        }
        length += rest.len();
        line.extend(rest);
    }
    if length > 0 {
        lines.push(line);
    }
    lines
}

/// Shortens a text to `width` characters by replacing its middle with an ellipsis.
pub fn elide_middle(text: &str, width: usize) -> String {
    let count = text.chars().count();
    if count <= width {
        return text.to_owned();
    }
    let kept = width.saturating_sub(1);
    let head = kept.div_ceil(2);
    let tail = text.chars().skip(count - (kept - head));
    text.chars().take(head).chain(['…']).chain(tail).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_break_at_spaces_and_long_words_anywhere() {
        assert_eq!(wrap("one two  three", 7), ["one two", "three"]);
        assert_eq!(wrap("a bcdefghij k", 4), ["a", "bcde", "fghi", "j k"]);
        assert!(wrap("", 4).is_empty());
    }

    #[test]
    fn a_long_name_keeps_its_ends() {
        assert_eq!(elide_middle("abcdefgh", 5), "ab…gh");
        assert_eq!(elide_middle("abcde", 5), "abcde");
    }
}
