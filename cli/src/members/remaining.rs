//! Reports the rights on contracts and tables that an agency's removal leaves behind, and what to do about each.

use std::sync::Arc;
use std::time::Duration;

use althing_governance::Governance;
use althing_planner::governance::Decision;
use althing_planner::health::status::abridge_list;
use althing_types::Address;
use althing_types::permissions::Permission;

use super::rights::{self, List, Right};
use crate::founding::session::Session;
use crate::ledger::Reader;
use crate::ledger::chain::Chain;
use crate::status::{GroupState, NamespaceStatus, Review, StatusClient};

/// The number of rights that are reported for one group. The agency can create any number of them.
const RIGHTS_MAX: usize = 100;

impl Session<'_> {
    /// Searches `group` for the rights of the agency that `decision` removes, and adds them to the report. A failure
    /// becomes a note, so that it cannot get in the way of the removal.
    pub(super) async fn report_remaining(
        &mut self,
        status: &NamespaceStatus,
        group: &GroupState,
        decision: &Decision,
        time: Duration,
    ) {
        let Some(review) = Review::of(status, group) else {
            return;
        };
        let reader = Reader::new(StatusClient::new(Arc::clone(self.backend)));
        let chain = Chain {
            backend: &reader,
            status,
            group,
        };
        if let Err(error) = Box::pin(self.search_remaining(chain, review.state(), decision, time)).await {
            self.note(rights::failure_note(&group.label(), &error));
        }
    }

    async fn search_remaining(
        &mut self,
        chain: Chain<'_>,
        state: &Governance,
        decision: &Decision,
        time: Duration,
    ) -> anyhow::Result<()> {
        let status = chain.status;
        let label = chain.group.label();
        let agency = decision.agency();
        let account = status.index.accounts[agency];
        let mut accounts = vec![account];
        // Applications deploy with accounts of their own, which an agency puts on its lists.
        for permission in [Permission::Deploy, Permission::Send] {
            let listed = rights::administered_accounts(chain, state, permission, account).await?;
            if !listed.is_empty() {
                self.note(format!(
                    "In {label}, {agency} has given the permission {permission} to {}. They lose it, unless they are also on the list of \
                     another member, which can add them with the console's command addPermittedAccounts.",
                    addresses(&listed)
                ));
            }
            let new: Vec<_> = listed.into_iter().filter(|it| !accounts.contains(it)).collect();
            accounts.extend(new);
        }
        accounts.extend(status.owners.former_accounts(agency));
        let search = rights::search(chain, &accounts, time).await?;
        // The proposal takes these rows away with the operator status.
        let is_of_operator = |right: &Right| {
            right.list.is_of_operators() && right.holders == [account] && state.operators().contains_key(&account)
        };
        let found: Vec<_> = search.rights.iter().filter(|right| !is_of_operator(right)).collect();
        if found.is_empty() {
            self.note(format!(
                "In {label}, no rights of {agency} on contracts or tables were found."
            ));
        }
        for right in found.iter().take(RIGHTS_MAX) {
            self.note(describe(right, &label, decision, account));
            if right.is_exclusive {
                let words = format!(
                    "console --group {} {}",
                    chain.group.id,
                    right.list.grant_command("ACCOUNT")
                );
                self.next(
                    actor(&right.list, decision),
                    status.platform.command(&status.index.namespace, &words),
                );
            }
        }
        if found.len() > RIGHTS_MAX {
            self.note(format!(
                "In {label}, {} more rights were found.",
                found.len() - RIGHTS_MAX
            ));
        }
        self.note(search.limits());
        Ok(())
    }
}

/// Describes one right of the agency whose governance account is `account`.
fn describe(right: &Right, group: &str, decision: &Decision, account: Address) -> String {
    let agency = decision.agency();
    let list = &right.list;
    let holder = if right.holders == [account] {
        agency.to_string()
    } else {
        format!("{agency}, through {},", addresses(&right.holders))
    };
    if !right.is_exclusive {
        return format!("In {group}, {holder} stays listed as a {list}, beside other accounts.");
    }
    let advice = match (list, decision) {
        (List::Managers(_), Decision::Leave(_)) => {
            "Appoint another manager before the proposal passes. After that, only a vote of the committee can."
        }
        (List::Managers(_), _) => "The contract keeps working, and the committee can vote for a new manager.",
        (List::ContractWriters(_), _) => "No other account can write to it until one of its managers adds a writer.",
        (List::TableWriters(_), _) => "No other account has this right until the committee votes for one.",
    };
    format!("warning: in {group}, {holder} is the only {list}. {advice}")
}

/// Returns who can add an account to `list`.
const fn actor(list: &List, decision: &Decision) -> &'static str {
    match (list, decision) {
        (List::Managers(_), Decision::Leave(_)) => "you, with the manager's key",
        (List::ContractWriters(_), _) => "a manager of the contract",
        (List::Managers(_) | List::TableWriters(_), _) => "each member, after the removal",
    }
}

fn addresses(accounts: &[Address]) -> String {
    abridge_list(accounts.iter().map(|it| format!("{it:#x}"))).join(", ")
}
