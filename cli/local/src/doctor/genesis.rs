//! Checks `conf/group.N.genesis` against the recorded genesis.

use althing_planner::health::status::Reason;
use std::fs;

use althing_cli::describe_error;
use althing_cli::doctor::{Finding, Subject, UP};
use althing_planner::plan::ProcessGroup;
use althing_types::genesis::{GenesisDifference, differences, parse_canonical, parse_genesis};
use anyhow::Context;

use super::snapshot::NodeSnapshot;

/// Reports a problem if the node's genesis file for `group` differs from the recorded genesis.
pub(super) fn examine(snapshot: &NodeSnapshot<'_>, group: &ProcessGroup) -> Option<Finding> {
    let name = format!("conf/group.{}.genesis", group.id);
    let why = match compare(snapshot, group, &snapshot.node.folder.join(&name)) {
        Ok(differing) if differing.is_empty() => return None,
        Ok(differing) => describe_differences(&differing),
        Err(error) => describe_error(&error),
    };
    let location = Subject::member(snapshot.name(), group.id);
    let why = format!("{name} differs from the genesis block:\n{why}");
    Some(Finding::new(location, Reason::GenesisFileDiffers, why).fixed_by(UP))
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
