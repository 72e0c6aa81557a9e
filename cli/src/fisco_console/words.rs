//! Splits and joins the words of contract calls and SQL statements, for which shell-style splitting would lose
//! significant quotation marks.

/// The reason why a line cannot be split into words.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum SplitError {
    #[error("a quotation mark is not closed, or its word continues after it; inside \"...\", write it as \\\"")]
    OpenQuote,
    #[error("a bracket is not closed; put text that begins with one in quotes")]
    OpenList,
}

/// Splits the line of a contract command into words at white space. Fails if a quotation mark or bracket is not closed.
///
/// Unlike in a shell, a quotation mark is special only at the start of a word, so that JSON passes through unchanged. A
/// word that begins with `[` or `(` is kept verbatim up to its closing bracket.
pub(super) fn split_keeping_lists(line: &str) -> Result<Vec<String>, SplitError> {
    let mut words = Vec::new();
    let mut rest = line.trim_ascii_start();
    while !rest.is_empty() && !rest.starts_with('#') {
        let (word, after) = if rest.starts_with(['"', '\'']) {
            let ends_word = |after: &str| after.chars().next().is_none_or(|next| next.is_ascii_whitespace());
            unquote(rest)
                .filter(|(_, after)| ends_word(after))
                .ok_or(SplitError::OpenQuote)?
        } else {
            let tail = if rest.starts_with(['[', '(']) {
                skip_list(rest)?
            } else {
                rest
            };
            let after = tail.trim_start_matches(|next: char| !next.is_ascii_whitespace());
            (rest.split_at(rest.len() - after.len()).0.to_owned(), after)
        };
        words.push(word);
        rest = after.trim_ascii_start();
    }
    Ok(words)
}

/// Parses the quoted string at the start of `text`, and returns its contents and the remaining text, or `None` if it is
/// not closed. The only escapes are `\"` and `\\`, within double quotes.
pub(super) fn unquote(text: &str) -> Option<(String, &str)> {
    let mut characters = text.chars();
    let quote = characters.next()?;
    let mut inside = String::new();
    loop {
        match characters.next()? {
            end if end == quote => return Some((inside, characters.as_str())),
            '\\' if quote == '"' && characters.as_str().starts_with(['"', '\\']) => inside.push(characters.next()?),
            other => inside.push(other),
        }
    }
}

/// Skips the bracketed array or tuple at the start of `rest`, and returns the text after it.
fn skip_list(mut rest: &str) -> Result<&str, SplitError> {
    let mut depth = 0_usize;
    loop {
        let mut characters = rest.chars();
        let character = characters.next().ok_or(SplitError::OpenList)?;
        rest = characters.as_str();
        match character {
            '[' | '(' => depth += 1,
            ']' | ')' if depth <= 1 => return Ok(rest),
            ']' | ')' => depth -= 1,
            _ => {}
        }
        if matches!(character, '[' | '(' | ',') && rest.trim_ascii_start().starts_with(['"', '\'']) {
            rest = unquote(rest.trim_ascii_start()).ok_or(SplitError::OpenQuote)?.1;
        }
    }
}

/// Reassembles an SQL statement that a shell has split into words.
///
/// The shell has removed the quotation marks, so each word must be a single SQL token that needs none. The error is the
/// first word that is not. If there is only one word, it is taken unchanged as the rest of the statement.
pub(super) fn join_statement(words: &[String]) -> Result<String, &str> {
    const SIGNS: [&str; 11] = ["=", "!=", "<>", "<", "<=", ">", ">=", "(", ")", ",", "*"];
    let is_plain = |word: &str| {
        let is_name = !word.is_empty() && word.chars().all(|one| one.is_alphanumeric() || one == '_');
        is_name || word.strip_prefix('-').is_some_and(|digits| is_digits(digits, 10)) || SIGNS.contains(&word)
    };
    match words.iter().find(|word| !is_plain(word)) {
        Some(word) if words.len() > 1 => Err(word),
        _ => Ok(words.join(" ")),
    }
}

pub(super) fn is_digits(text: &str, radix: u32) -> bool {
    !text.is_empty() && text.chars().all(|digit| digit.is_digit(radix))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_keep_their_quotes_and_spaces() {
        let words = split_keeping_lists(r#" f(a,b) "x \" y" '' ["a, \"]", it's] (1, [2]) '[c' # rest"#).unwrap();
        assert_eq!(words, ["f(a,b)", "x \" y", "", r#"["a, \"]", it's]"#, "(1, [2])", "[c"]);
        assert_eq!(split_keeping_lists("[\"a]"), Err(SplitError::OpenQuote));
        assert_eq!(split_keeping_lists("[a b"), Err(SplitError::OpenList));
    }

    #[test]
    fn quotes_count_only_at_the_start_of_a_word() {
        let words = split_keeping_lists(r#"{"a":1} a'b'c é\#1 "a\\b\n" 'a\\b'"#).unwrap();
        assert_eq!(words, [r#"{"a":1}"#, "a'b'c", r"é\#1", r"a\b\n", r"a\\b"]);
        assert_eq!(split_keeping_lists("'a'b"), Err(SplitError::OpenQuote));
    }

    #[test]
    fn values_from_a_shell_cannot_change_a_statement() {
        let join = |words: &[&str]| {
            let words: Vec<_> = words.iter().map(|word| (*word).to_owned()).collect();
            join_statement(&words).ok()
        };
        assert_eq!(join(&["a", ">=", "-5"]).unwrap(), "a >= -5");
        assert_eq!(join(&["* from t"]).unwrap(), "* from t");
        for value in [
            "order#1",
            "",
            "x and a = 1",
            "'x'",
            "1;",
            "a,b",
            "(a b)",
            "1,b=2",
            "`x`",
        ] {
            assert_eq!(join(&["k", "=", value]), None, "{value}");
        }
    }
}
