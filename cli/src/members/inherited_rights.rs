//! Passes on the rights of a replaced governance key that the replacement's own proposal does not move: those on contracts
//! and tables, and the accounts on its lists.
//!
//! They come second because a thief with the old key can change them without a vote, and could so keep making a proposal
//! that has them out of date.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use althing_governance::{AccessRule, ChangeRequest, GovernanceLimits, Proposal};
use althing_planner::name::AgencyName;
use althing_types::permissions::Permission;
use althing_types::{Address, GroupId};

use super::rights::{self, List};
use crate::founding::session::Session;
use crate::ledger::Reader;
use crate::ledger::chain::Chain;
use crate::status::{NamespaceStatus, Review, StatusClient};

impl Session<'_> {
    /// Reports the accounts to which the `old` account of `agency` has given a permission in the group `id`. They are not
    /// copied, because a thief may have added some.
    pub(super) async fn report_lists(
        &mut self,
        status: &NamespaceStatus,
        id: GroupId,
        agency: &AgencyName,
        old: Address,
    ) {
        let Some(group) = status.group(id) else { return };
        let Some(review) = Review::of(status, group) else {
            return;
        };
        let reader = Reader::new(StatusClient::new(Arc::clone(self.backend)));
        let chain = Chain {
            backend: &reader,
            status,
            group,
        };
        let label = group.label();
        for permission in [Permission::Send, Permission::Deploy] {
            match rights::administered_accounts(chain, review.state(), permission, old).await {
                Ok(listed) if listed.is_empty() => {}
                Ok(listed) => {
                    let listed: Vec<_> = listed.iter().map(|it| format!("{it:#x}")).collect();
                    self.note(format!(
                        "warning: in {label}, these accounts on the old key's list lose the permission {permission} when the proposal \
                         passes: {}.",
                        listed.join(", ")
                    ));
                    let words = format!("console --group {id} --as {agency} addPermittedAccounts {permission} ACCOUNT");
                    let command = status.platform.command(&status.index.namespace, &words);
                    self.next(
                        "you, when the votes have passed, for each of these accounts that is yours",
                        command,
                    );
                }
                Err(error) => self.note(rights::failure_note(&label, &error)),
            }
        }
    }

    /// Proposes to give the new account of `agency` the rights that its former ones have on contracts and tables, in all
    /// groups but the `waiting` ones. `time` limits the search in each group.
    pub(super) async fn propose_inherited_rights(
        &mut self,
        agency: &AgencyName,
        waiting: &[GroupId],
        time: Duration,
    ) -> anyhow::Result<()> {
        let (view, status) = self.view_with_status().await?;
        let Some(&new) = status.index.accounts.get(agency) else {
            return Ok(());
        };
        let accounts = [status.owners.former_accounts(agency), &[new]].concat();
        let reader = Reader::new(StatusClient::new(Arc::clone(self.backend)));
        let mut approvals = vec![];
        for group in status.groups.iter().filter(|it| !waiting.contains(&it.id)) {
            let Some(review) = Review::of(&status, group) else {
                continue;
            };
            let label = group.label();
            let chain = Chain {
                backend: &reader,
                status: &status,
                group,
            };
            let search = match Box::pin(rights::search(chain, &accounts, time)).await {
                Ok(search) => search,
                Err(error) => {
                    self.note(rights::failure_note(&label, &error));
                    continue;
                }
            };
            let lacking = search.rights.iter().filter(|right| !right.holders.contains(&new));
            let lacking: BTreeSet<_> = lacking.map(|right| &right.list).collect();
            if lacking.is_empty() {
                self.note(format!("In {label}, no right of the old key is left to pass on."));
            }
            self.note(search.limits());
            let mut changes = vec![];
            // The old key may have had any number of rights. Repeating the command proposes the next ones.
            for list in lacking.into_iter().take(GovernanceLimits::CHANGES) {
                match rule(list, new).filter(|_| review.state().seats().contains_key(&new)) {
                    Some(rule) => changes.push(review.state().next_change(ChangeRequest::Access(rule, true))),
                    None => {
                        let words = format!(
                            "console --group {} {}",
                            group.id,
                            list.grant_command(&format!("{new:#x}"))
                        );
                        let actor = if matches!(list, List::ContractWriters(_)) {
                            "a manager of the contract"
                        } else {
                            "each member"
                        };
                        self.next(actor, status.platform.command(&status.index.namespace, &words));
                    }
                }
            }
            if !changes.is_empty() {
                approvals.push(review.proposal(Proposal::new("", changes)?));
            }
        }
        if approvals.is_empty() {
            return Ok(());
        }
        self.propose(&view, &status, approvals, agency).await
    }
}

/// Returns the rule that puts `account` on `list`, or `None` if no vote can do that.
fn rule(list: &List, account: Address) -> Option<AccessRule> {
    match list {
        &List::Managers(contract) => Some(AccessRule::Manager { contract, account }),
        List::TableWriters(table) => AccessRule::writer(table, account),
        List::ContractWriters(_) => None,
    }
}
