//! Formats the result of verifying an external database, as text or JSON.

use std::fmt::Write;

use althing_ledger::storage::Column;
use althing_ledger::store::Verdict;
use althing_replica::join::JoinError;
use althing_replication::trust::Unproven;
use althing_types::GroupId;
use serde::Serialize;

use crate::os::one_line::one_line;

const REPAIR: &str = "Find out who wrote to the database. Then copy these rows from a backup, or restore the backup and raise \
    spec.storage.restored. Until then, a failover to another machine may fail and clients may get wrong answers about old blocks.";
const REPAIR_VOTES: &str =
    "Raise spec.storage.restored: the node then drops its vote log, and abstains until it is safe.";

/// The result of verifying one group's external database.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Report {
    group: u32,
    pub(super) intact: bool,
    /// The error that prevented the verification, if any.
    error: Option<String>,
    /// The reason why a node would reject the database's ledger, if any. Its rows are then not compared.
    refusal: Option<String>,
    height: u64,
    rows: u64,
    findings: Vec<Row>,
    /// Whether rows other than those in `findings` may be wrong too.
    partial: bool,
    advice: Option<&'static str>,
}

#[derive(Debug, Serialize)]
struct Row {
    column: &'static str,
    /// The key of the faulty row, in hex.
    key: String,
    why: &'static str,
}

impl Report {
    pub(super) fn new(group: GroupId, verdict: anyhow::Result<Verdict>) -> Self {
        let is_refused = verdict
            .as_ref()
            .is_err_and(|error| matches!(error.downcast_ref(), Some(JoinError::Refused(_))));
        // The other refusals name their own remedies.
        let has_false_rows = verdict.as_ref().map_or_else(
            |error| matches!(error.downcast_ref(), Some(JoinError::Refused(Unproven::False(_)))),
            |it| it.is_partial,
        );
        let mut error = verdict.as_ref().err().map(one_line);
        let refusal = error.take_if(|_| is_refused);
        let verdict = verdict.unwrap_or_default();

        let is_of_votes = !has_false_rows && verdict.findings.iter().all(|it| it.column == Column::Votes);
        let advice =
            (has_false_rows || !verdict.findings.is_empty()).then_some(if is_of_votes { REPAIR_VOTES } else { REPAIR });
        let rows = verdict.findings.into_iter().map(|it| Row {
            column: it.column.name(),
            key: alloy_primitives::hex::encode(it.key),
            why: it.why,
        });
        Self {
            group: group.get(),
            intact: error.is_none() && !is_refused && advice.is_none(),
            error,
            refusal,
            height: verdict.height,
            rows: verdict.rows,
            findings: rows.collect(),
            partial: has_false_rows,
            advice,
        }
    }

    pub(super) fn text(&self) -> String {
        let Self {
            group, height, rows, ..
        } = self;
        let mut text = match (&self.error, self.intact) {
            (Some(error), _) => format!("group {group}: the database cannot be checked: {error}\n"),
            (None, true) => format!("group {group}: the database is intact: blocks up to {height}, {rows} rows\n"),
            (None, false) => format!("group {group}: the database differs from the chain\n"),
        };
        if let Some(refusal) = &self.refusal {
            let _ = writeln!(text, "  {refusal}");
        }
        for Row { column, key, why } in &self.findings {
            let _ = writeln!(text, "  {column} {key}: {why}");
        }
        if self.partial {
            text += "  Further rows may be wrong: check again after the repair.\n";
        }
        if let Some(advice) = self.advice {
            let _ = writeln!(text, "  {advice}");
        }
        text
    }
}
