//! Checks `conf/group.N.genesis` against the recorded genesis.

use std::fs;

use althing_cli::describe_error;
use althing_cli::doctor::{Finding, Subject, Symptom, UP};
use althing_planner::plan::ProcessGroup;
use althing_types::genesis::{GenesisDifference, differences, parse_canonical, parse_genesis};
use anyhow::Context;

use super::snapshot::NodeSnapshot;

/// The name of the gauge that is non-zero if a group's genesis file differed from block 0 when the node started.
const DIFFERS: &str = "althing_genesis_differs";

/// Reports a problem if the node's genesis file for `group` differs from the recorded genesis. Warns if the file is
/// correct now, but the node's metrics show that it differed from block 0 at startup.
pub(super) fn examine(snapshot: &NodeSnapshot<'_>, group: &ProcessGroup) -> Option<Finding> {
    let id = group.id.to_string();
    let location = Subject::member(snapshot.name(), group.id);
    let file = snapshot.node.folder.join(format!("conf/group.{id}.genesis"));
    let what = Symptom::GenesisDiffers { group: group.id.get() };
    let why = match compare(snapshot, group, &file) {
        Ok(differing) if differing.is_empty() => {
            let was_edited = snapshot
                .samples(DIFFERS)
                .any(|sample| sample.label("group") == id && sample.value > 0.0);
            return was_edited.then(|| {
                Finding::warning(
                    location,
                    Symptom::GenesisDiffered,
                    "the genesis file is correct now, but differed from block 0 when the node started; the node uses the genesis in block \
                     0, and the alarm stays until its next start",
                    "restart the node. If the alarm remains, the node holds a different ledger under this groupId: declare a Group with \
                     another name and groupId",
                )
            });
        }
        Ok(differing) => describe_differences(&differing),
        Err(error) => describe_error(&error),
    };
    Some(Finding::problem(
        location,
        what,
        why,
        "restore the file (althing up writes the recorded one); the node uses the genesis in block 0, so the ledger is unaffected. A \
         genesis cannot be changed; for a different one, declare a new group",
    ).fixed_by(UP))
}

/// Returns the fields in which the genesis `file` differs from the group's recorded genesis. Fails if either cannot be
/// read.
fn compare(
    snapshot: &NodeSnapshot<'_>,
    group: &ProcessGroup,
    file: &std::path::Path,
) -> anyhow::Result<Vec<GenesisDifference>> {
    let record = snapshot.layout.genesis(&snapshot.node.process.namespace, &group.name);
    let read = |path: &std::path::Path| fs::read(path).with_context(|| path.display().to_string());
    let recorded = parse_canonical(&read(&record)?).with_context(|| record.display().to_string())?;
    let text = String::from_utf8_lossy(&read(file)?).into_owned();
    let found = parse_genesis(&file.display().to_string(), &text)?;
    Ok(differences(&found, &recorded))
}

fn describe_differences(differing: &[GenesisDifference]) -> String {
    let lines = differing
        .iter()
        .map(|one| format!("{} is {}, recorded is {}", one.field, one.left, one.right));
    lines.collect::<Vec<_>>().join("\n")
}
