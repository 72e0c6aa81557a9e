//! The memory that JSON takes. The plan and the edge that caches its objects must count alike.

/// Estimates the bytes that a text takes as a `serde_json::Value`. Marks inside strings count too: records hold JSON there.
pub fn parsed(text: &str) -> usize {
    let marks = [('{', 512), ('[', 128), (',', 64)];
    let marks = marks.map(|(mark, bytes)| text.matches(mark).count() * bytes);
    text.len() + marks.iter().sum::<usize>()
}

/// The bytes that a text takes of a namespace's budget. It is parsed only for a reconciliation, so a part of that cost counts.
pub fn cached(text: &str) -> usize {
    text.len().max(parsed(text) / 4)
}
