//! Stands in for the telephone call in which agencies read out their verification phrases.

use serde_json::Value;

/// Replaces the placeholders in commands of docs/guides/members.md, for a reader who plays all companies in one folder.
///
/// A phrase is read from its owner's folder, or from agency B. `ID` becomes the first id that the voter's `approvals` lists.
/// A command that needs a proposal first waits for it, because no person is as fast as a script.
pub fn filled_in(commands: &str) -> String {
    let mut script = String::new();
    for line in commands.lines() {
        let program = line.split(' ').next().unwrap_or_default();
        if line.ends_with(" approvals") || line.contains(" vote ID") {
            script += &format!(
                "until id=$({program} approvals 2>&1 | grep -oE '^0x[0-9a-f]{{64}}' | sed -n 1p); do sleep 0.5; done\n"
            );
        }
        script += &line
            .replace(" vote ID", " vote $id")
            .replace("PHRASE OF group-1", "$(as_b phrase --group group-1)")
            .replace("PHRASE OF agency-c", "$(cat agency-c/phrase.txt)")
            .replace("PHRASE OF regulator", "$(cat regulator/phrase.txt)");
        script.push('\n');
    }
    script
}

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
