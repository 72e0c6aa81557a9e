//! Formats the explanations of `why` as text of at most 100 columns.

use althing_cli::terminal::paint::{Painter, Style};
use althing_cli::terminal::wrap::{WIDTH, field, wrap};

use super::explain::{Explanation, Verdict};

/// Formats each explanation as a paragraph. The paragraphs are separated by blank lines unless all objects are healthy.
pub(crate) fn text(found: &[Explanation], paint: Painter) -> String {
    let blocks: Vec<String> = found.iter().map(|one| block(one, paint)).collect();
    // A healthy object takes one line.
    let is_short = found.iter().all(|one| one.verdict == Verdict::Fine);
    blocks.join(if is_short { "" } else { "\n" })
}

fn block(found: &Explanation, paint: Painter) -> String {
    let name = format!("{} in {}", found.object, found.namespace);
    if found.verdict == Verdict::Fine {
        let lines = wrap(&format!("{name}: {}", found.what), WIDTH);
        return lines.join("\n") + "\n";
    }
    let state = match &found.reason {
        Some(reason) => format!("{} ({reason})", found.state.as_str()),
        None => found.state.as_str().to_owned(),
    };
    let mut text = format!(
        "{}: {}\n",
        paint.paint(Style::Strong, &name),
        paint.paint(found.state.style(), &state)
    );
    let mut push_field = |label: &str, words: &str| text.push_str(&field(paint, label, words, WIDTH));
    push_field("what", &found.what);
    if let Some(rule) = &found.rule {
        push_field("rule", rule);
    }
    for (position, line) in found.evidence.iter().enumerate() {
        push_field(if position == 0 { "found" } else { "" }, line);
    }
    if let Some(unblock) = &found.unblock {
        push_field("do", unblock);
    }
    if let Some(next) = &found.next {
        push_field("next", next);
    }
    if let Some(since) = found.since {
        push_field("since", &since.strftime("%Y-%m-%d %H:%M:%SZ").to_string());
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_cli::status::Phase;

    #[test]
    fn an_explanation_reads_from_what_to_do_to_when() {
        let found = Explanation {
            namespace: "trade".to_owned(),
            object: "Node/node-0".to_owned(),
            verdict: Verdict::Waits,
            state: Phase::Reconciling,
            reason: Some("DisruptionBlocked".to_owned()),
            what: "a restart for its image or resources waits".to_owned(),
            rule: Some("quorum first".to_owned()),
            evidence: vec!["one".to_owned(), "two ".repeat(40)],
            unblock: Some("bring back node-2".to_owned()),
            next: Some("by itself".to_owned()),
            since: Some(jiff::Timestamp::UNIX_EPOCH),
        };
        let shown = text(std::slice::from_ref(&found), Painter::OFF);
        let wanted = "\
Node/node-0 in trade: Reconciling (DisruptionBlocked)
  what   a restart for its image or resources waits
  rule   quorum first
  found  one
";
        assert!(shown.starts_with(wanted), "{shown}");
        let ends = "  do     bring back node-2\n  next   by itself\n  since  1970-01-01 00:00:00Z\n";
        assert!(shown.ends_with(ends), "{shown}");
        assert!(shown.lines().all(|line| line.chars().count() <= WIDTH), "{shown}");
        let fine = Explanation {
            verdict: Verdict::Fine,
            what: "ready; nothing is in its way".to_owned(),
            ..found
        };
        assert_eq!(
            text(&[fine], Painter::OFF),
            "Node/node-0 in trade: ready; nothing is in its way\n"
        );
    }
}
