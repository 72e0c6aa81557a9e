//! Reports each ledger whose last backup attempt failed, or whose backups are late.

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
        let backup = member.backup.as_ref()?;
        let subject = Subject::member(&node.name, member.group);
        let late = backup.unsaved.filter(|it| it.is_late);
        let loss = late.map(|it| crate::backup::loss(it, jiff::Timestamp::now()));
        let Some(error) = &backup.error else {
            let advice = "wait if the node is writing its first backup or catching up; otherwise check that the target answers, and \
                          is fast enough (docs/guides/backup.md)";
            return Some(Finding::warning(subject, Symptom::BackupFailed, loss?, advice));
        };
        let loss = loss.map(|it| format!("; {it}")).unwrap_or_default();
        Some(Finding::problem(
            subject,
            Symptom::BackupFailed,
            printable(error) + &loss,
            format!(
                "remove the cause; the node tries again by itself, or at once after {} backup now (docs/guides/backup.md)",
                status.platform.program()
            ),
        ))
    });
    failed.collect()
}
