//! Runs the commands for a group's `read`, `send` and `deploy` permissions.
//!
//! The manifests declare a permission's entries, and the committee votes on them. An entry may name an administrator, who then maintains a list
//! of permitted accounts without further votes.

use std::collections::BTreeMap;
use std::sync::Arc;

use alloy_sol_types::SolCall;
use althing_governance::abi::Lists::{addAccountsCall, listAccountsCall, removeAccountsCall};
use althing_governance::fisco_abi::PERMISSION;
use althing_governance::{Governance, Subject, Value, abi};
use althing_planner::governance::ChainView;
use althing_planner::name::AgencyName;
use althing_planner::permissions::of_name;
use althing_types::permissions::{Grantee, Grantees, Permission};
use althing_types::{Address, GroupId};
use anyhow::{Context, anyhow};
use serde_json::json;

use super::Session;
use super::admitted::Admissions;
use crate::backend::{Backend, RunningNode};
use crate::fisco_console::answer::{Answer, Reply};
use crate::fisco_console::args::ConsoleArgs;
use crate::fisco_console::argument::{Argument, texts};
use crate::fisco_console::contract::Call;
use crate::fisco_console::error::Refusal;
use crate::fisco_console::table::PermissionAction;

/// The maximum number of accounts that one transaction adds to or removes from the list of permitted accounts that a
/// permission's administrator maintains. This many fit within the lowest gas limit that a group can have.
const ACCOUNTS_AT_ONCE: usize = 100;

/// Puts `accounts` on the list that `agency` keeps for `permission` in `group`, and waits until that is committed.
pub(crate) async fn permit_accounts(
    backend: Arc<dyn Backend>,
    group: GroupId,
    agency: &AgencyName,
    permission: Permission,
    accounts: &[Address],
) -> anyhow::Result<()> {
    let options = ConsoleArgs {
        group: Some(group.to_string()),
        agency: Some(agency.to_string()),
        ..ConsoleArgs::default()
    };
    let session = Session::new(backend, &options)?;
    let listed = session.change_list(permission, accounts, true).await;
    listed.map(drop).map_err(|refusal| anyhow!(refusal.printable()))
}

impl Session {
    pub(super) async fn permission(&self, action: PermissionAction, arguments: &[Argument]) -> Result<Reply, Refusal> {
        let words = texts(arguments);
        let Some(permission) = words.first() else {
            return Ok(self.list_permissions().await?.into());
        };
        let permission: Permission = permission.parse().context("read the permission")?;
        let accounts = arguments.iter().filter_map(|argument| match argument {
            Argument::Address(account) => Some(*account),
            _ => None,
        });
        let accounts: Vec<Address> = accounts.collect();
        let answer = match action {
            PermissionAction::List => self.list_permissions().await?,
            PermissionAction::AddAccounts => self.change_list(permission, &accounts, true).await?,
            PermissionAction::RemoveAccounts => return self.remove_accounts(permission, &accounts).await,
            PermissionAction::ListAccounts => {
                let administrator = accounts.first().context("name the administrator")?;
                let list = self.read_list(permission, *administrator).await?;
                let list: Vec<_> = list.iter().map(|account| format!("{account:#x}")).collect();
                Answer::Text(list.join("\n"), json!(list))
            }
        };
        Ok(answer.into())
    }

    async fn any_view(&self) -> Result<(RunningNode, ChainView), Refusal> {
        let (node, _) = self.call_any("getBlockNumber", json!([self.group])).await?;
        let view = self.chain_view(&node).await?;
        Ok((node, view))
    }

    async fn list_permissions(&self) -> Result<Answer, Refusal> {
        let (_, view) = self.any_view().await?;
        let found = self.names().permissions(&view.governance);
        if found.is_empty() {
            let text = "this group has no permissions: everybody may read, send and deploy";
            return Ok(Answer::Text(text.to_owned(), json!([])));
        }
        let lines = found.iter().map(|it| {
            let allow = crate::status::render::allowed(it);
            format!("{} (change {}): {allow}", of_name(it.permission), it.change)
        });
        Ok(Answer::Text(lines.collect::<Vec<_>>().join("\n"), json!(found)))
    }

    async fn remove_accounts(&self, permission: Permission, accounts: &[Address]) -> Result<Reply, Refusal> {
        let (_, view) = self.any_view().await?;
        let mut reply = Reply::from(self.change_list(permission, accounts, false).await?);
        let grantees = view.governance.permissions().get(permission);
        let notes = self
            .still_admitted(&view.governance, permission, grantees, accounts)
            .await;
        reply.note = (!notes.is_empty()).then(|| notes.join("; "));
        Ok(reply)
    }

    /// Returns a note for each of `accounts` that still has `permission` after a revocation, given the remaining
    /// `grantees`. A grantee may be an administrator, who keeps a list of further permitted accounts. If such a list
    /// cannot be read, that produces a note instead of an error.
    async fn still_admitted(
        &self,
        governance: &Governance,
        permission: Permission,
        grantees: &Grantees,
        accounts: &[Address],
    ) -> Vec<String> {
        let mut lists = BTreeMap::new();
        let mut unread = None;
        if !accounts.is_empty() {
            for entry in grantees.entries() {
                let Grantee::Administrator(administrator) = entry else {
                    continue;
                };
                match self.read_list(permission, *administrator).await {
                    Ok(list) => drop(lists.insert(*administrator, list)),
                    Err(why) => {
                        unread = Some(format!(
                            "the list of {} was not read: {why}",
                            self.names().agency(administrator)
                        ))
                    }
                }
            }
        }
        let is_operator = |account: &Address| governance.value(&Subject::Operator(*account)) == Value::Flag(true);
        let admissions = Admissions {
            permission,
            grantees,
            lists,
            operators: accounts.iter().copied().filter(is_operator).collect(),
            names: self.names(),
        };
        admissions.describe(accounts).into_iter().chain(unread).collect()
    }

    async fn change_list(
        &self,
        permission: Permission,
        accounts: &[Address],
        is_added: bool,
    ) -> Result<Answer, Refusal> {
        let mut changed = 0;
        for some in accounts.chunks(ACCOUNTS_AT_ONCE) {
            let arguments = (permission.to_string(), some.to_vec());
            let input = if is_added {
                addAccountsCall::new(arguments).abi_encode()
            } else {
                removeAccountsCall::new(arguments).abi_encode()
            };
            changed += self.write(Call::new(PERMISSION, input), "listPermissions").await?.1;
        }
        let done = if is_added { "added" } else { "removed" };
        let text = format!("{done} {changed} of {}", accounts.len());
        Ok(Answer::Text(text, json!({done: changed})))
    }

    async fn read_list(&self, permission: Permission, administrator: Address) -> Result<Vec<Address>, Refusal> {
        let mut accounts = vec![];
        loop {
            let call = listAccountsCall::new((permission.to_string(), administrator, accounts.len() as u64));
            let call = Call::new(PERMISSION, call.abi_encode());
            let (_, outcome) = self.simulate(&call, Address::ZERO).await?;
            let page = listAccountsCall::abi_decode_returns(outcome.checked()?).context("read the list")?;
            accounts.extend_from_slice(&page);
            if (page.len() as u64) < abi::LISTED_MAX {
                return Ok(accounts);
            }
        }
    }
}
