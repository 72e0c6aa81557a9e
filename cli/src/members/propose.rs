//! Opens proposals: writes them into the folder of manifests, applies it, and casts the first votes.

use std::sync::Arc;

use althing_planner::name::AgencyName;
use anyhow::Context;

use crate::founding::session::Session;
use crate::founding::view::View;
use crate::status::{Approval, NamespaceStatus, StatusClient};
use crate::vote::adopt::{adopt, preview};
use crate::vote::{Outcome, Voter, build_transaction, check_acceptable, command_after_sync, conclude};

impl Session<'_> {
    /// Returns the folder of manifests, and the namespace's status as it will be once that folder is applied.
    pub(crate) async fn view_with_status(&self) -> anyhow::Result<(View, NamespaceStatus)> {
        let view = self.view().await?;
        view.consortium()?;
        let status = Box::pin(StatusClient::new(Arc::clone(self.backend)).fetch()).await?;
        let status = preview(&status, &view);
        Ok((view, status))
    }

    /// Declares `approvals`, which are for different groups, and votes for each as `agency` where that has a seat. With
    /// `--no-apply`, only writes the folder.
    ///
    /// # Errors
    ///
    /// Fails before anything is written if one of the proposals is refused or its group has no quorum. Later, fails if the
    /// folder cannot be applied or a vote is not committed.
    pub(crate) async fn propose(
        &mut self,
        view: &View,
        status: &NamespaceStatus,
        approvals: Vec<Approval>,
        agency: &AgencyName,
    ) -> anyhow::Result<()> {
        let voter = Voter::agency(status, agency)?;
        let has_seat = |approval: &Approval| {
            approval
                .may_vote
                .iter()
                .chain(&approval.may_withdraw)
                .any(|it| it == agency)
        };
        let mut folder = view.folder.clone();
        for approval in &approvals {
            let checked = if self.applies && has_seat(approval) {
                build_transaction(status, approval, &voter, false).map(drop)
            } else {
                check_acceptable(status, approval)
            };
            checked.with_context(|| format!("nothing was changed, because of {}", approval.group))?;
            adopt(&mut folder, status, approval, false)?;
        }
        self.report.proposals.extend(approvals.iter().cloned());
        let applied = self.commit_anyway(view, folder).await?;
        if !self.applies {
            self.next("you", format!("have {} applied", self.dir.display()));
        }
        let client = StatusClient::new(Arc::clone(self.backend));
        let mut open = vec![];
        for approval in &approvals {
            let group = &approval.group;
            if !has_seat(approval) {
                self.note(format!(
                    "{agency} has no seat in {group}, so its nodes pass the request on to the members."
                ));
            } else if self.applies {
                match Box::pin(conclude(&client, approval, Some(&voter), false)).await? {
                    Outcome::Recorded { votes, needed } => self.note(format!(
                        "{agency} has voted in {group}. The proposal has {votes} of the {needed} votes that it needs."
                    )),
                    outcome => {
                        self.note(format!(
                            "In {group}: {}.",
                            outcome.describe(approval, status.index.names())
                        ));
                        continue;
                    }
                }
            } else if let Some(command) = command_after_sync(view, status, approval, agency, false) {
                self.next("you, after that", command);
            }
            open.push(approval);
        }
        for approval in open {
            self.next_for_partners(approval, agency);
        }
        applied
    }

    /// Adds the command with which the other seats support an open proposal to the next steps.
    fn next_for_partners(&mut self, approval: &Approval, own: &AgencyName) {
        use althing_planner::governance::Decision;
        let mut words = format!("[kubectl] althing vote {}", approval.id);
        let mut others = approval.missing.clone();
        others.retain(|it| it != own.as_str());
        match &approval.decision {
            Some(Decision::Admit(agency, _) | Decision::ReplaceKey(agency)) => {
                words += &format!(" --phrase \"PHRASE OF {agency}\"");
            }
            Some(Decision::Expel(agency)) => others.retain(|it| it != agency.as_str()),
            Some(Decision::Leave(_)) | None => {}
        }
        if !others.is_empty() {
            self.next(others.join(", "), words);
        }
    }
}
