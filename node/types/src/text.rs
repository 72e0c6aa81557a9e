//! Makes untrusted text fit for error messages, logs and terminals, by bounding its length and removing characters that
//! control how text is displayed.

/// Returns the first `chars_max` characters of `text`.
///
/// This behaviour must never change: it shortens the error messages of rejected governance transactions, which must be
/// the same on all nodes.
pub fn shortened(text: &str, chars_max: usize) -> String {
    text.chars().take(chars_max).collect()
}

/// Like [`shortened`], but appends an ellipsis if anything was cut off.
pub fn with_ellipsis(text: &str, chars_max: usize) -> String {
    let mut kept = shortened(text, chars_max);
    if kept.len() < text.len() {
        kept.push('…');
    }
    kept
}

/// Returns whether a character can control a terminal or disguise the text around it: a C0 or C1 control (ECMA-48), a
/// line separator, a bidirectional formatting mark (Unicode, UAX 9) or a zero-width character.
pub fn is_unprintable(character: char) -> bool {
    character.is_control()
        || matches!(
            character,
            '\u{61c}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}'
        )
}

/// Replaces each [unprintable](is_unprintable) character with a space. The result is a single line.
pub fn printable(text: &str) -> String {
    text.replace(is_unprintable, " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn length_is_counted_in_characters() {
        assert_eq!(shortened("区块链", 2), "区块");
        assert_eq!(with_ellipsis("区块链", 2), "区块…");
        assert_eq!(with_ellipsis("区块链", 3), "区块链");
    }

    #[test]
    fn controls_and_invisible_characters_become_spaces() {
        assert_eq!(
            printable("a\u{1b}b\nc\u{9b}d\u{202e}e\u{2066}f\u{200b}é，"),
            "a b c d e f é，"
        );
    }
}
