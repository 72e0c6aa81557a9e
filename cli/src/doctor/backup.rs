//! Reports each ledger whose last backup attempt failed.

use althing_types::text::printable;

use super::finding::Finding;
use super::location::Subject;
use super::symptom::Symptom;
use crate::status::NamespaceStatus;

pub(crate) fn examine(status: &NamespaceStatus) -> Vec<Finding> {
    let members = status
        .own_nodes()
        .flat_map(|node| node.groups.iter().map(move |member| (node, member)));
    let failed = members.filter_map(|(node, member)| {
        Some(Finding::problem(
            Subject::member(&node.name, member.group),
            Symptom::BackupFailed,
            printable(member.backup.as_ref()?.error.as_ref()?),
            format!(
                "remove the cause; the node tries again by itself, or at once after {} backup now (docs/guides/backup.md)",
                status.platform.program()
            ),
        ))
    });
    failed.collect()
}
