//! Estimates the memory that JSON takes. Planning and the Kubernetes edge's object cache both use these estimates, so
//! that they agree on what fits into a namespace's memory budget.

/// Estimates the bytes that a JSON text takes as a `serde_json::Value`. Brackets and commas inside strings count too,
/// because the operator stores JSON in strings.
pub fn parsed(text: &str) -> usize {
    let marks = [('{', 512), ('[', 128), (',', 64)];
    let marks = marks.map(|(mark, bytes)| text.matches(mark).count() * bytes);
    text.len() + marks.iter().sum::<usize>()
}

/// Returns the bytes that a cached JSON text counts against a namespace's memory budget. The text is parsed only during
/// a reconciliation, so it counts with a quarter of its parsed size, but at least its length.
pub fn cached(text: &str) -> usize {
    text.len().max(parsed(text) / 4)
}
