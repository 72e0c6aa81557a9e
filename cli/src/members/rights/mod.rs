//! Finds the rights that accounts have on the contracts and tables of a group.
//!
//! The state cannot list these rights. `candidates` therefore searches the history for contracts and tables that may be
//! concerned, and this module reads their present lists. Everything that it reports is true, but it can miss rights, and
//! [`Search::limits`] says which.

mod candidates;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use alloy_sol_types::SolCall;
use althing_governance::abi::Lists::listAccountsCall;
use althing_governance::fisco_abi::{
    CNS_TABLE, DEPLOY_TABLE, LIFE_CYCLE, LifeCycle, PERMISSION, Permission as Writers,
};
use althing_governance::{Governance, abi};
use althing_types::Address;
use althing_types::permissions::{Grantee, Permission};
use anyhow::{Context, ensure};
use serde::Deserialize;
use tokio::time::{Instant, timeout_at};

use crate::describe_error;
use crate::ledger::answers::Request;
use crate::ledger::chain::{Chain, Receipt};
use crate::terminal::progress::Progress;

/// The default for how long a search reads the history of one group, in seconds.
pub(crate) const SEARCH_SECONDS: u16 = 5;
/// The number of lists that one batch reads. The longest lists of writers still fit into a response.
const LISTS_AT_ONCE: usize = 16;

/// A list of accounts that have a right on one contract or table.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum List {
    /// The accounts that may freeze the contract, and choose its managers and writers.
    Managers(Address),
    ContractWriters(Address),
    /// The writers of a user's table, or of one of the system tables [`DEPLOY_TABLE`] and [`CNS_TABLE`].
    TableWriters(String),
}

/// A list that has at least one of the accounts that were searched for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Right {
    pub list: List,
    /// Those of the accounts that are on the list.
    pub holders: Vec<Address>,
    /// Whether the list has no other account.
    pub is_exclusive: bool,
}

/// The result of a search in one group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Search {
    /// The rights that were found, the exclusive ones first.
    pub rights: Vec<Right>,
    /// The newest block when the search began.
    head: u64,
    /// Where and why the search of the history ended, if that was before block 1.
    cut: Option<candidates::Cut>,
    /// The number of accounts whose own transactions were not read.
    unread_accounts: usize,
    /// The number of lists that there was no time to read.
    unread_lists: usize,
}

/// Searches a group for the rights of `accounts`, of which the most important come first. It reads the history for at most
/// `time`, and then the lists for at most as long.
///
/// # Errors
///
/// Fails if the group's nodes do not answer.
pub(crate) async fn search(chain: Chain<'_>, accounts: &[Address], time: Duration) -> anyhow::Result<Search> {
    let label = chain.group.label();
    let progress = Progress::new();
    progress.step(&format!("searching {label} for rights on contracts and tables"));
    let head = chain.head().await?;
    let found = candidates::find(chain, accounts, head, Instant::now() + time).await?;
    let accounts: BTreeSet<_> = accounts.iter().copied().collect();
    let deadline = Instant::now() + time;
    let mut rights = vec![];
    let mut unread_lists = found.lists.len();
    for lists in found.lists.chunks(LISTS_AT_ONCE) {
        progress.step(&format!(
            "reading {unread_lists} lists of managers and writers in {label}"
        ));
        let requests = lists.iter().map(|list| list.request(chain)).collect();
        let Some(answers) = until_deadline(deadline, chain.batch(requests)).await else {
            break;
        };
        let mut answers = answers?;
        for list in lists {
            let listed = list.decode(&answers.take()?);
            let listed = listed.with_context(|| format!("read the list for the role of {list}"))?;
            let holders: Vec<_> = listed.iter().copied().filter(|it| accounts.contains(it)).collect();
            if !holders.is_empty() {
                rights.push(Right {
                    list: list.clone(),
                    is_exclusive: holders.len() == listed.len(),
                    holders,
                });
            }
        }
        unread_lists -= lists.len();
    }
    rights.sort_by_key(|right| (!right.is_exclusive, right.list.clone()));
    Ok(Search {
        rights,
        head,
        cut: found.cut,
        unread_accounts: found.unread_accounts,
        unread_lists,
    })
}

/// Runs `work`, unless the `deadline` has passed or passes first.
async fn until_deadline<T>(deadline: Instant, work: impl Future<Output = T>) -> Option<T> {
    // A timeout alone would never end a series of steps that are each ready at once.
    if Instant::now() >= deadline {
        return None;
    }
    timeout_at(deadline, work).await.ok()
}

/// Returns the accounts to which `administrator` has given `permission`, or only the first [`abi::LISTED_MAX`]. The
/// result is empty if it is no administrator of that permission in `state`.
pub(crate) async fn administered_accounts(
    chain: Chain<'_>,
    state: &Governance,
    permission: Permission,
    administrator: Address,
) -> anyhow::Result<Vec<Address>> {
    let entries = state.permissions().get(permission).entries();
    if !entries.contains(&Grantee::Administrator(administrator)) {
        return Ok(vec![]);
    }
    let call = listAccountsCall::new((permission.to_string(), administrator, 0));
    let receipt: Receipt = chain
        .ask(chain.call(Address::ZERO, PERMISSION, call.abi_encode()))
        .await?;
    let accounts = listAccountsCall::abi_decode_returns(&receipt.output);
    let mut accounts = accounts.with_context(|| format!("read the list for the permission {permission}"))?;
    accounts.truncate(abi::LISTED_MAX as usize);
    Ok(accounts)
}

/// Returns the note for a search in `group` that has failed with `error`.
pub(crate) fn failure_note(group: &str, error: &anyhow::Error) -> String {
    format!(
        "warning: the search for rights on contracts and tables in {group} has failed: {}.",
        describe_error(error)
    )
}

impl Search {
    /// Says in sentences how far the search has reached, and which rights it cannot have found.
    pub(crate) fn limits(&self) -> String {
        let head = self.head;
        let mut text = match self.cut {
            None => format!("The search covered all of the group's blocks, up to block {head}."),
            Some(cut) => {
                let why = match cut.reason {
                    candidates::CutReason::Time => "its time was over; allow more with --search SECONDS",
                    candidates::CutReason::Unavailable => "none of your nodes can provide that block",
                };
                format!(
                    "The search went back from block {head}, and ended at block {}, because {why}.",
                    cut.height
                )
            }
        };
        if self.unread_lists > 0 {
            text += &format!(
                " It had no time to read {} lists; allow more with --search SECONDS.",
                self.unread_lists
            );
        }
        if self.unread_accounts > 0 {
            text += &format!(
                " It did not look for contracts that {} further accounts have deployed.",
                self.unread_accounts
            );
        }
        text + " It can miss rights that came with the genesis or its snapshot, and rights on contracts that other contracts have created or configured."
    }
}

impl List {
    fn request(&self, chain: Chain<'_>) -> Request {
        let (to, input) = match self {
            &Self::Managers(target) => (LIFE_CYCLE, LifeCycle::listManagerCall { target }.abi_encode()),
            &Self::ContractWriters(target) => (PERMISSION, Writers::queryPermissionCall { target }.abi_encode()),
            Self::TableWriters(table) => (PERMISSION, Writers::queryByNameCall::new((table.clone(),)).abi_encode()),
        };
        chain.call(Address::ZERO, to, input)
    }

    /// Decodes the answer to [`Self::request`]. An address without a contract has no managers.
    fn decode(&self, receipt: &Receipt) -> anyhow::Result<Vec<Address>> {
        #[derive(Deserialize)]
        struct Row {
            address: Address,
        }
        ensure!(
            receipt.status == 0,
            "the call has failed with status {}",
            receipt.status
        );
        if let Self::Managers(_) = self {
            return Ok(LifeCycle::listManagerCall::abi_decode_returns(&receipt.output)?.managers);
        }
        let rows = Writers::queryByNameCall::abi_decode_returns(&receipt.output)?;
        let rows: Vec<Row> = serde_json::from_str(&rows)?;
        Ok(rows.into_iter().map(|row| row.address).collect())
    }

    /// Returns whether every operator account is on the list for as long as it has that status.
    pub(crate) fn is_of_operators(&self) -> bool {
        matches!(self, Self::TableWriters(table) if [DEPLOY_TABLE, CNS_TABLE].contains(&table.as_str()))
    }

    /// Returns the console command that adds `account` to the list. For a contract's writers, only a manager can run it.
    /// For the other lists, it is also a vote of the committee.
    pub(crate) fn grant_command(&self, account: &str) -> String {
        match self {
            Self::Managers(contract) => format!("grantContractStatusManager {contract:#x} {account}"),
            Self::ContractWriters(contract) => format!("grantContractWritePermission {contract:#x} {account}"),
            Self::TableWriters(table) if table == DEPLOY_TABLE => format!("grantDeployAndCreateManager {account}"),
            Self::TableWriters(table) if table == CNS_TABLE => format!("grantCNSManager {account}"),
            Self::TableWriters(table) => format!("grantUserTableManager {table} {account}"),
        }
    }
}

/// Names the role of an account on the list, such as `manager of contract 0x…`.
impl fmt::Display for List {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Managers(contract) => write!(f, "manager of contract {contract:#x}"),
            Self::ContractWriters(contract) => write!(f, "writer of contract {contract:#x}"),
            Self::TableWriters(table) if table == DEPLOY_TABLE => write!(f, "deployer of contracts ({table})"),
            Self::TableWriters(table) if table == CNS_TABLE => write!(f, "writer of contract names ({table})"),
            Self::TableWriters(table) => write!(f, "writer of table {table}"),
        }
    }
}
