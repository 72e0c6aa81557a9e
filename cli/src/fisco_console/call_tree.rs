//! Renders a trace in the format of geth's `callTracer` as an indented tree for the terminal.

use alloy_primitives::U256;
use serde_json::Value;

use super::escape::plain;

/// The maximum number of bytes of a call's output that are shown; longer output is truncated.
const DATA_BYTES_MAX: usize = 36;
/// The maximum number of bytes of revert data that are shown. This fits a custom error of eight 32-byte words, which
/// the user needs in full to decode it.
const ERROR_BYTES_MAX: usize = 260;

/// Renders a call trace with one line for each call, followed by whether the transaction succeeded or why it failed.
pub(super) fn call_tree(top: &Value) -> String {
    let mut lines = vec![format!("from {}", field(top, "from"))];
    branch(top, "", "", &mut lines);
    match failure(top) {
        None => lines.push("succeeded".to_owned()),
        Some(reason) => {
            lines.push(format!("failed: {reason}"));
            // Also show the innermost failure, because a contract often replaces or drops the revert reason of a call
            // that it made.
            let chain = std::iter::successors(Some(top), |frame| calls(frame).last());
            let innermost = chain.map_while(|frame| Some((frame, failure(frame)?))).last();
            if let Some((frame, cause)) = innermost.filter(|(_, cause)| *cause != reason) {
                lines.push(format!(
                    "after: {} {}: {cause}",
                    field(frame, "type"),
                    field(frame, "to")
                ));
            }
        }
    }
    lines.join("\n")
}

/// Appends the lines for a call frame and its nested calls to `lines`. `first` prefixes the frame's own line, and
/// `indent` the lines of the nested calls.
fn branch(frame: &Value, first: &str, indent: &str, lines: &mut Vec<String>) {
    let kind = field(frame, "type");
    let mut line = format!("{first}{kind} {}", field(frame, "to"));
    if let Some(input) = frame["input"].as_str().filter(|input| *input != "0x") {
        line += &format!(" {}", abridged(input, 4));
    }
    if let Some(value) = number(frame, "value").filter(|value| !value.is_zero()) {
        line += &format!(" value {value}");
    }
    line += &format!(" gas {}", number(frame, "gasUsed").unwrap_or_default());
    match (failure(frame), frame["output"].as_str()) {
        (Some(reason), _) => line += &format!(" ✗ {reason}"),
        (None, Some(output)) if !kind.starts_with("CREATE") => {
            line += &format!(" → {}", abridged(output, DATA_BYTES_MAX));
        }
        (None, _) => {}
    }
    lines.push(line);
    let calls = calls(frame);
    for (index, call) in calls.iter().enumerate() {
        let is_last = index + 1 == calls.len();
        let (fork, stem) = if is_last {
            ("└─ ", "   ")
        } else {
            ("├─ ", "│  ")
        };
        branch(call, &format!("{indent}{fork}"), &format!("{indent}{stem}"), lines);
    }
}

fn calls(frame: &Value) -> &[Value] {
    frame["calls"].as_array().map_or(&[], Vec::as_slice)
}

/// Returns a failed call frame's error, followed by its revert reason or else its raw revert data. Returns `None` if
/// the call succeeded.
fn failure(frame: &Value) -> Option<String> {
    let error = plain(frame["error"].as_str()?);
    Some(match (frame["revertReason"].as_str(), frame["output"].as_str()) {
        (Some(reason), _) => format!("{error}: {}", plain(reason)),
        (None, Some(data)) => format!("{error}: {}", abridged(data, ERROR_BYTES_MAX)),
        (None, None) => error,
    })
}

/// Returns a string field of a call frame, or `-` if it is missing. The text is escaped, because a line break in it
/// could be mistaken for another call.
fn field(frame: &Value, name: &str) -> String {
    plain(frame[name].as_str().unwrap_or("-"))
}

fn number(frame: &Value, name: &str) -> Option<U256> {
    frame[name].as_str()?.parse().ok()
}

/// Truncates `0x`-prefixed hex data to `bytes` bytes, and appends the full length if anything was cut.
fn abridged(hex: &str, bytes: usize) -> String {
    let shown: String = hex.chars().take(2 + 2 * bytes).collect();
    if shown.len() == hex.len() {
        plain(hex)
    } else {
        format!("{}… ({} bytes)", plain(&shown), hex.len() / 2 - 1)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn tree_shows_the_innermost_reason_and_escapes_it() {
        let refused = json!({"type": "CREATE2", "gasUsed": "0x0", "error": "execution reverted", "revertReason": "no\nsucceeded\u{1b}"});
        let read = json!({"type": "STATICCALL", "to": "0xcc", "gasUsed": "0xa", "input": "0x", "output": "0x01"});
        let top = json!({
            "type": "CALL", "from": "0xaa", "to": "0xbb", "gasUsed": "0x5208", "value": "0x10", "input": "0x0102030405",
            "error": "execution reverted", "output": "0xdeadbeef",
            "calls": [{"type": "DELEGATECALL", "to": "0xdd", "gasUsed": "0x14", "calls": [read]}, refused],
        });
        let expected = [
            "from 0xaa",
            "CALL 0xbb 0x01020304… (5 bytes) value 16 gas 21000 ✗ execution reverted: 0xdeadbeef",
            "├─ DELEGATECALL 0xdd gas 20",
            "│  └─ STATICCALL 0xcc gas 10 → 0x01",
            "└─ CREATE2 - gas 0 ✗ execution reverted: no\\u000asucceeded\\u001b",
            "failed: execution reverted: 0xdeadbeef",
            "after: CREATE2 -: execution reverted: no\\u000asucceeded\\u001b",
        ];
        assert_eq!(call_tree(&top), expected.join("\n"));
    }
}
