//! Generates the book's page of problems from the catalogue, and the lines of the alerts' runbook that quote it.

use althing_planner::health::severity::Severity;
use althing_planner::health::status::Reason;

use crate::manual::reference::{check, escape, notice};
use crate::status::Platform;

#[test]
fn reference_page_is_current() {
    let mut page = format!(
        "# Problems\n\n`doctor` and the web console report these problems. The first column is the `reason` in `doctor -o json`, and in \
         the condition that reports the same problem.\nA *problem* makes `doctor` exit with status 1, and a *warning* does not. The table \
         gives the usual severity, and the remedy on a cluster.\n`doctor` adds the facts, and the commands for your platform.\n\n{}\n\
         | reason | severity | what is wrong | what to do |\n| --- | --- | --- | --- |\n",
        notice()
    );
    let mut reasons = Reason::ALL.to_vec();
    reasons.sort_by_key(|it| it.as_str());
    for reason in reasons {
        let severity = match reason.entry().severity {
            Some(Severity::Problem) => "problem",
            Some(Severity::Warning) => "warning",
            None => continue,
        };
        let [what, remedy] =
            [reason.headline(), &reason.remedy(Platform::Cluster)].map(|it| escape(it).replace('*', "\\*"));
        page += &format!("| `{}` | {severity} | {what} | {remedy} |\n", reason.as_str());
    }
    assert_eq!(check("problems.md", &page), None);
}

#[test]
fn reference_page_of_alerts_quotes_the_catalogue() {
    const QUOTE: &str = "> `doctor` reports this as ";
    let read = |file: &str| {
        let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        std::fs::read_to_string(root.join(file)).unwrap()
    };
    let rules: serde_json::Value = serde_yaml::from_str(&read("charts/althing/files/alerts.yaml")).unwrap();
    let groups = rules["groups"].as_array().unwrap();
    let runbook = read("docs/reference/alerts.md");
    let paragraphs: Vec<_> = runbook.split("\n\n").filter(|it| !it.starts_with(QUOTE)).collect();
    let mut page = paragraphs.join("\n\n");
    for rule in groups.iter().flat_map(|it| it["rules"].as_array().unwrap()) {
        let Some(name) = rule["annotations"]["reason"].as_str() else {
            continue;
        };
        let reason = Reason::ALL.iter().find(|it| it.as_str() == name);
        let reason = reason.unwrap_or_else(|| panic!("{} names {name}, which the catalogue lacks", rule["alert"]));
        assert!(reason.entry().severity.is_some(), "{name} is not a problem");
        let heading = format!("### {}\n\n", rule["alert"].as_str().unwrap());
        let quote = format!("{QUOTE}[`{name}`](problems.md): {}.", escape(reason.headline()));
        page = page.replacen(&heading, &format!("{heading}{quote}\n\n"), 1);
    }
    assert_eq!(check("alerts.md", &page), None);
}
