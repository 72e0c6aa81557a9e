//! Lines whose quotation marks must survive the splitting into words. Pure.

/// Splits as a shell does, but keeps a word that begins with `[` or `(` as it is, up to its closing bracket. `None` if a quotation mark
/// is not closed.
pub(super) fn split_keeping_lists(line: &str) -> Option<Vec<String>> {
    let mut words = Vec::new();
    let mut rest = line.trim_ascii_start();
    while !rest.is_empty() && !rest.starts_with('#') {
        let is_list = rest.starts_with(['[', '(']);
        let (word, after) = rest.split_at(word_length(rest, is_list)?);
        if is_list {
            words.push(word.to_owned());
        } else {
            words.extend(shlex::split(word)?);
        }
        rest = after.trim_ascii_start();
    }
    Some(words)
}

fn word_length(text: &str, is_list: bool) -> Option<usize> {
    let (mut quote, mut depth) = (None, 0_usize);
    let mut characters = text.char_indices();
    while let Some((index, character)) = characters.next() {
        match (quote, character) {
            (None | Some('"'), '\\') if !is_list => drop(characters.next()),
            (Some(open), _) if open == character => quote = None,
            (None, '"' | '\'') => quote = Some(character),
            (None, '[' | '(') if is_list => depth += 1,
            (None, ']' | ')') => depth = depth.saturating_sub(1),
            (None, _) if depth == 0 && character.is_ascii_whitespace() => return Some(index),
            _ => {}
        }
    }
    quote.is_none().then_some(text.len())
}

/// Joins the words of an SQL statement that a shell has split. An empty word or one with a space has lost its quotation marks there, and
/// gets them back, unless it is the whole rest or begins with a bracket or a quotation mark.
pub(super) fn join_statement(words: &[String]) -> String {
    let restore = |word: &String| {
        let is_value = word.is_empty() || (word.contains(char::is_whitespace) && !word.starts_with(['(', '\'', '"']));
        if is_value && words.len() > 1 {
            format!("'{}'", word.replace('\\', "\\\\").replace('\'', "''"))
        } else {
            word.clone()
        }
    };
    words.iter().map(restore).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_keep_their_quotes_and_spaces() {
        let words = split_keeping_lists(r#" f(a,b) "x \" y" '' ["a, ]", "b"] (1, [2]) '[c' é\ # # rest"#).unwrap();
        assert_eq!(
            words,
            ["f(a,b)", "x \" y", "", r#"["a, ]", "b"]"#, "(1, [2])", "[c", "é #"]
        );
        assert_eq!(split_keeping_lists("[\"a]"), None);
    }

    #[test]
    fn values_get_back_the_quotes_that_a_shell_took() {
        let join = |words: &[&str]| join_statement(&words.iter().map(|word| (*word).to_owned()).collect::<Vec<_>>());
        assert_eq!(
            join(&["a", "=", "it's so", "", "('x y', 1)"]),
            "a = 'it''s so' '' ('x y', 1)"
        );
        assert_eq!(join(&["* from t"]), "* from t");
    }
}
