//! Stands in for the telephone call in which agencies read out their verification phrases.

use serde_json::Value;

/// Returns a `--phrase=DIGITS` option for each agency in `inspected`, the output of `bundle inspect -o json`.
///
/// # Errors
///
/// Fails if the output is not a JSON array.
pub fn phrase_options(inspected: &str) -> anyhow::Result<Vec<String>> {
    let objects: Vec<Value> = serde_json::from_str(inspected)?;
    let details = objects
        .iter()
        .filter_map(|object| object["details"].as_array())
        .flatten();
    let phrases = details
        .filter(|detail| detail[0] == "phrase")
        .filter_map(|detail| detail[1].as_str());
    Ok(phrases.map(|phrase| format!("--phrase={phrase}")).collect())
}
