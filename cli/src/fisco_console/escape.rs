//! Escapes untrusted text, so that it cannot control the terminal.

use althing_types::text::is_unprintable;

/// The maximum number of characters of rejected input that an error message quotes.
const QUOTED_CHARS_MAX: usize = 140;

/// Shortens user input to the length that an error message may quote.
pub(super) fn truncated(word: &str) -> String {
    crate::terminal::wrap::elide_middle(word, QUOTED_CHARS_MAX)
}

/// Makes untrusted text safe to print, by writing control, bidirectional and zero-width characters as escapes such as
/// `\u001b`.
pub fn plain(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        if is_unprintable(character) {
            escape(&mut escaped, character);
        } else {
            escaped.push(character);
        }
    }
    escaped
}

/// Formats untrusted text as a JSON string literal (RFC 8259), with control, bidirectional and zero-width characters
/// escaped.
pub(super) fn quoted(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len() + 2);
    escaped.push('"');
    for character in text.chars() {
        match character {
            '"' | '\\' => escaped.extend(['\\', character]),
            _ if is_unprintable(character) => escape(&mut escaped, character),
            _ => escaped.push(character),
        }
    }
    escaped.push('"');
    escaped
}

/// Appends `character` to `text` as a `\uXXXX` escape. All characters that need escaping are in the Basic Multilingual
/// Plane, so no surrogate pair is needed.
fn escape(text: &mut String, character: char) {
    text.push_str(&format!("\\u{:04x}", u32::from(character)));
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOSTILE: &str = "a\u{1b}[31m\u{9b}2J\r\n\u{7}\u{7f}\u{202e}é\"\\";

    #[test]
    fn escape_sequences_are_shown_and_not_obeyed() {
        assert_eq!(
            plain(HOSTILE),
            "a\\u001b[31m\\u009b2J\\u000d\\u000a\\u0007\\u007f\\u202eé\"\\"
        );
    }

    #[test]
    fn quoted_text_round_trips_through_json() {
        let read: String = serde_json::from_str(&quoted(HOSTILE)).unwrap();
        assert_eq!(read, HOSTILE);
        assert!(!quoted(HOSTILE).chars().any(char::is_control));
    }
}
