//! Searches a node's log by the fields of its lines.

/// Returns the last `count` lines of `log` that contain all of `fields`, which are pairs of name and value.
pub(super) fn last_lines_with(log: &str, fields: &[(&str, &str)], count: usize) -> String {
    let found = log.lines().rev().filter(|line| has_fields(line, fields)).take(count);
    // A peer chooses parts of some lines, which could contain terminal escape sequences.
    let mut lines: Vec<_> = found.map(althing_types::text::printable).collect();
    lines.reverse();
    lines.join("\n")
}

fn has_fields(line: &str, fields: &[(&str, &str)]) -> bool {
    fields
        .iter()
        .all(|(name, value)| field(line, name).as_deref() == Some(value))
}

/// Returns the value of the field `name` in a log line, which may be in text or JSON format. It is meant for simple
/// values such as identifiers.
fn field(line: &str, name: &str) -> Option<String> {
    if let Ok(record) = serde_json::from_str::<serde_json::Value>(line) {
        return record.get(name)?.as_str().map(str::to_owned);
    }
    // Fields follow the message, so the line is read from its end. A quoted value may come from a peer and is never split.
    let unescaped = line.replace("\\\\", "").replace("\\\"", "");
    let mut is_quoted = false;
    let mut pairs = unescaped.rsplit(|character: char| {
        is_quoted ^= character == '"';
        character == ' ' && !is_quoted
    });
    let value = pairs.find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))?;
    Some(value.trim_matches('"').to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_read_in_both_formats_and_not_from_values() {
        for line in [
            r#"2026 ERROR group=1 has halted group=12 cause="disk_full" detail="a\" cause=storage b\\""#,
            r#"{"message":"group=1 cause=storage","group":"12","cause":"disk_full"}"#,
        ] {
            assert!(has_fields(line, &[("group", "12"), ("cause", "disk_full")]), "{line}");
            assert!(!has_fields(line, &[("group", "1")]), "{line}");
        }
    }
}
