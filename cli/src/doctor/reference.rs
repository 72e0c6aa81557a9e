//! Generates the book's page of problems from the catalogue.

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
