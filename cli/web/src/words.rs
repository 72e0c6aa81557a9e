//! Localisation of the pages into English and Chinese. There are no translation files: the `t!` macro takes both
//! versions of a message where it is used.

/// A language in which pages can be displayed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Language {
    #[default]
    English,
    /// Chinese, written in simplified characters.
    Chinese,
}

impl Language {
    /// Returns the language tag for the HTML `lang` attribute.
    pub const fn tag(self) -> &'static str {
        match self {
            Self::English => "en",
            Self::Chinese => "zh-Hans",
        }
    }

    /// Returns the first supported language in a comma-separated list of language tags, such as an `Accept-Language`
    /// header.
    pub fn first_of(list: &str) -> Option<Self> {
        list.split(',')
            .find_map(|tag| match tag.trim().split(['-', ';']).next()? {
                "en" => Some(Self::English),
                "zh" => Some(Self::Chinese),
                _ => None,
            })
    }

    /// Returns `self`, so that [`t!`](crate::t) accepts a `Language` as well as a context.
    pub const fn language(self) -> Self {
        self
    }

    /// Joins items into a list in this language, such as `a, b and c`.
    pub fn list(self, items: &[impl AsRef<str>]) -> String {
        let items: Vec<&str> = items.iter().map(AsRef::as_ref).collect();
        match (self, items.split_last()) {
            (Self::English, Some((last, others))) if !others.is_empty() => format!("{} and {last}", others.join(", ")),
            _ => items.join("、"),
        }
    }
}

/// Formats a message in English or Chinese, according to the language of the first argument, and returns a `String`.
///
/// Both versions are format strings: `t!(cx, "{live} of {all} live", "{all} 个中 {live} 个在线", all = sealers.len())`. A
/// message that lacks a language, or omits a named argument in one of them, does not compile.
#[macro_export]
macro_rules! t {
    ($cx:expr, $english:literal, $chinese:literal $(, $name:ident = $value:expr)* $(,)?) => {
        match $cx.language() {
            $crate::words::Language::English => format!($english $(, $name = $value)*),
            $crate::words::Language::Chinese => format!($chinese $(, $name = $value)*),
        }
    };
}

/// Formats a non-negative integer with thousands separators, such as `1,204`.
pub fn number(value: impl ToString) -> String {
    let digits = value.to_string();
    let mut text = String::new();
    for (position, digit) in digits.chars().enumerate() {
        if position > 0 && (digits.len() - position).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Formats a number with its noun, such as `1 node` or `3 nodes`. The array holds the English singular, the English
/// plural, and the Chinese noun with its measure word, such as `个节点`.
pub fn count(language: Language, value: impl ToString, [one, many, chinese]: [&str; 3]) -> String {
    let value = number(value);
    let noun = match language {
        Language::English if value == "1" => one,
        Language::English => many,
        Language::Chinese => chinese,
    };
    format!("{value} {noun}")
}

/// Formats a number of seconds in a single suitable unit, such as `28 days`.
pub fn duration(language: Language, seconds: u64) -> String {
    const DAY: u64 = 86_400;
    let (unit, nouns) = match seconds {
        0..120 => (1, ["second", "seconds", "秒"]),
        120..7_200 => (60, ["minute", "minutes", "分钟"]),
        _ if seconds < 2 * DAY => (3_600, ["hour", "hours", "小时"]),
        _ if seconds < 730 * DAY => (DAY, ["day", "days", "天"]),
        // Round to the nearest year, so that a new five-year certificate is not shown with four years left.
        _ => return count(language, (seconds + 182 * DAY) / (365 * DAY), ["year", "years", "年"]),
    };
    count(language, seconds / unit, nouns)
}

#[cfg(test)]
mod tests {
    use super::Language::{Chinese, English};
    use super::*;

    #[test]
    fn numbers_lists_and_durations_read_in_both_languages() {
        assert_eq!(
            [0, 999, 1204, 1_000_000].map(number),
            ["0", "999", "1,204", "1,000,000"]
        );
        assert_eq!(English.list(&["a", "b", "c"]), "a, b and c");
        assert_eq!(
            (English.list(&["a"]), Chinese.list(&["a", "b"])),
            ("a".into(), "a、b".into())
        );
        assert_eq!(duration(English, 1), "1 second");
        assert_eq!(duration(Chinese, 28 * 86_400 + 5), "28 天");
    }

    #[test]
    fn the_browsers_first_known_language_is_chosen() {
        assert_eq!(Language::first_of("de-DE, zh-CN;q=0.9, en;q=0.8"), Some(Chinese));
        assert_eq!(Language::first_of("fr"), None);
    }
}
