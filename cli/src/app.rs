//! The command `app admit`, which gives an application everything that it needs to use a closed group (docs/guides/applications.md).
//!
//! ```text
//! the group's permissions name the agency ─▶ the agency lists the accounts ─▶ the agency issues a token
//! ```
//!
//! Only the first step can need a vote. The token comes last, so that none is issued for an application that cannot work yet.

use std::sync::Arc;

use althing_governance::{ChangeRequest, Proposal};
use althing_planner::name::AgencyName;
use althing_types::genesis::check_spelling;
use althing_types::permissions::{Grantee, Grantees, Permission, PermissionError, Permissions};
use althing_types::{Address, GroupId};
use anyhow::{Context, ensure};
use clap::{Args, Subcommand};
use jiff::SignedDuration;

use crate::backend::Backend;
use crate::founding::session::Session;
use crate::founding::{Common, Workspace};
use crate::status::{NamespaceStatus, Review, StatusClient};
use crate::terminal::output::{self, Format};
use crate::terminal::paint::Painter;
use crate::token::{self, CreateArgs, RoleArg};
use crate::{fisco_console, group_arg};

// A doc comment here would replace the description of the command in its help.
#[derive(Debug, Subcommand)]
pub enum Command<F: Args> {
    /// Let an application use a group: permit its accounts, and print its token
    ///
    /// If the group's permissions do not name your agency yet, the command proposes to add it. Repeat the command when that vote has
    /// passed, and whenever the application needs a new token or has a further account.
    Admit {
        #[command(flatten)]
        args: AdmitArgs,
        #[command(flatten)]
        common: Common<F>,
    },
}

/// The arguments of `app admit`.
#[derive(Debug, Args)]
pub struct AdmitArgs {
    /// The application, such as shop; limits and the audit log use this name
    #[arg(value_name = "NAME", value_parser = token::subject)]
    name: String,
    /// The group that the application uses, by name or number
    #[arg(long, value_name = "GROUP")]
    group: String,
    /// The agency whose nodes the application uses [default: the only one here]
    #[arg(long = "as", value_name = "AGENCY")]
    agency: Option<String>,
    /// An account from which the application sends transactions; may be given several times [default: it may only read]
    #[arg(long = "account", value_name = "ADDRESS", value_parser = account)]
    accounts: Vec<Address>,
    /// Let the accounts deploy contracts too
    #[arg(long, requires = "accounts")]
    deploy: bool,
    /// The token's lifetime, such as 90m, 12h or 30d; at most 366d
    #[arg(long, value_name = "DURATION", default_value = "30d", value_parser = crate::lifetime::parse)]
    expires_in: SignedDuration,
}

fn account(text: &str) -> Result<Address, String> {
    let address = text.parse().ok().filter(|_| text.starts_with("0x"));
    let address = address.ok_or("accepted: an account's address, 0x and 40 hex digits")?;
    check_spelling(text, &address).map_err(|fault| fault.to_string())?;
    Ok(address)
}

/// What must change before an application can use a group.
#[derive(Debug, Default, PartialEq, Eq)]
struct Steps {
    /// The permissions to which the committee must add the agency, each with all its grantees after that change.
    votes: Vec<(Permission, Grantees)>,
    /// The permissions for which the agency puts the application's accounts on its list.
    lists: Vec<Permission>,
}

impl Steps {
    /// Returns the steps for an application with these `accounts`, of the agency whose governance account is `agency`.
    fn of(
        permissions: &Permissions,
        agency: Address,
        accounts: &[Address],
        deploys: bool,
    ) -> Result<Self, PermissionError> {
        let mut steps = Self::default();
        for permission in Permission::ALL {
            let grantees = permissions.get(permission);
            let has = |grantee: &Grantee| grantees.entries().contains(grantee);
            let (is_needed, grantee) = match permission {
                Permission::Read => (true, Grantee::Agency(agency)),
                Permission::Deploy if !deploys => continue,
                Permission::Send | Permission::Deploy => {
                    let has_own_entries = accounts.iter().all(|it| has(&Grantee::Account(*it)));
                    (!has_own_entries, Grantee::Administrator(agency))
                }
            };
            if !is_needed || grantees.is_open() {
                continue;
            }
            if permission != Permission::Read {
                steps.lists.push(permission);
            }
            if !has(&grantee) {
                let entries = grantees.entries().iter().cloned().chain([grantee]);
                steps.votes.push((permission, Grantees::new(entries)?));
            }
        }
        Ok(steps)
    }
}

/// An application, with the agency and the group that its arguments name.
struct Application<'a> {
    args: &'a AdmitArgs,
    agency: AgencyName,
    group: GroupId,
}

impl Application<'_> {
    /// Returns the governance state of the group in `status`, and the steps that the application needs in that state.
    fn steps<'a>(&self, status: &'a NamespaceStatus) -> anyhow::Result<(Review<'a>, Steps)> {
        let Self { args, agency, group } = self;
        let review = status.group(*group).and_then(|group| Review::of(status, group));
        let review =
            review.with_context(|| format!("no node has supplied the state of group {}; see status", args.group))?;
        let account = status.index.accounts.get(agency);
        let account = account.with_context(|| format!("{agency} has no governance account yet; see status"))?;
        let steps = Steps::of(review.state().permissions(), *account, &args.accounts, args.deploy)?;
        Ok((review, steps))
    }

    /// Opens one proposal that adds the agency to all the permissions that lack it.
    async fn propose(&self, session: &mut Session<'_>) -> anyhow::Result<()> {
        let (view, status) = session.view_with_status().await?;
        let (review, steps) = self.steps(&status)?;
        let requests = steps
            .votes
            .into_iter()
            .map(|(permission, all)| ChangeRequest::Permission(permission, all));
        let changes: Vec<_> = requests.map(|it| review.state().next_change(it)).collect();
        if changes.is_empty() {
            return Ok(());
        }
        let approval = review.proposal(Proposal::new("", changes)?);
        session.propose(&view, &status, vec![approval], &self.agency).await
    }
}

/// Runs `app admit`. The token is the only line on standard output, so that a shell can capture it.
///
/// `workspace` opens the folder of manifests, which is needed only for a proposal.
///
/// # Errors
///
/// Fails if the agency or the group is unknown, a vote has yet to pass, the group commits no transactions, or no token can be issued.
pub async fn admit(
    backend: Arc<dyn Backend>,
    workspace: impl Future<Output = anyhow::Result<Workspace>>,
    args: &AdmitArgs,
    format: Format,
) -> anyhow::Result<bool> {
    let manifests = backend.applied().await?;
    let wanted = CreateArgs {
        subject: args.name.clone(),
        agency: args.agency.clone(),
        role: if args.accounts.is_empty() {
            RoleArg::Read
        } else {
            RoleArg::Send
        },
        groups: vec![args.group.clone()],
        expires_in: args.expires_in,
    };
    let token = token::prepare(&manifests, &wanted)?;
    let application = Application {
        args,
        agency: AgencyName::new(&token.agency)?,
        group: token::group_id(&manifests, &args.group)?,
    };
    let Application { agency, group, .. } = &application;
    let (name, _) = group_arg::in_manifests(&args.group, &manifests)?;
    let running = backend.inventory()?.running;
    ensure!(
        running
            .iter()
            .any(|node| node.agency == *agency && node.groups.iter().any(|(_, it)| it == name)),
        "{agency} has no running node in {name}, and only its own nodes accept its tokens; start one, or give --as with a member of that group"
    );
    let client = StatusClient::new(Arc::clone(&backend));
    let (_, mut steps) = application.steps(&Box::pin(client.fetch()).await?)?;
    if !steps.votes.is_empty() {
        let lacking: Vec<_> = steps.votes.iter().map(|(permission, _)| permission.as_str()).collect();
        let need = format!(
            "the committee of {name} must first give {agency} the permission to {}",
            lacking.join(" and to ")
        );
        let workspace = workspace.await.with_context(|| need.clone())?;
        let mut session = workspace.session();
        let done = Box::pin(application.propose(&mut session)).await;
        let (mut report, done) = session.finish(done);
        let status = Box::pin(client.fetch()).await;
        let remaining = status.and_then(|status| Ok(application.steps(&status)?.1));
        // The agencies of one namespace may have voted already, by their common manifests.
        if remaining.as_ref().is_ok_and(|steps| steps.votes.is_empty()) {
            report.next.clear();
        }
        if !report.is_empty() {
            output::line_to_stderr(report.text(Painter::OFF, "").trim_end());
        }
        steps = done.and(remaining).with_context(|| need.clone())?;
        ensure!(
            steps.votes.is_empty(),
            "no token was issued, because {need}; repeat this command when that vote has passed"
        );
    }
    for permission in steps.lists {
        let listed = fisco_console::permit_accounts(Arc::clone(&backend), *group, agency, permission, &args.accounts);
        Box::pin(listed)
            .await
            .with_context(|| format!("give the accounts the permission to {permission} in {name}"))?;
        output::line_to_stderr(&format!(
            "The accounts are on the list of {agency} for the permission {permission} in {name}."
        ));
    }
    token::issue(&*backend, &token, format).await
}

#[cfg(test)]
mod tests {
    use super::*;

    const BANK: Address = Address::repeat_byte(1);
    const PARTNER: Address = Address::repeat_byte(2);
    const USER: Address = Address::repeat_byte(3);

    fn steps(grantees: [Grantee; 3], accounts: &[Address], deploys: bool) -> Steps {
        let mut permissions = Permissions::default();
        for (permission, grantee) in Permission::ALL.into_iter().zip(grantees) {
            permissions.set(permission, Grantees::new([grantee]).unwrap());
        }
        Steps::of(&permissions, BANK, accounts, deploys).unwrap()
    }

    fn closed_to_all_but(agency: Address) -> [Grantee; 3] {
        [
            Grantee::Agency(agency),
            Grantee::Administrator(agency),
            Grantee::Administrator(agency),
        ]
    }

    #[test]
    fn open_group_and_accounts_with_entries_need_only_a_token() {
        assert_eq!(
            steps([const { Grantee::Everybody }; 3], &[USER], true),
            Steps::default()
        );
        let named = [Grantee::Agency(BANK), Grantee::Account(USER), Grantee::Account(USER)];
        assert_eq!(steps(named, &[USER], true), Steps::default());
    }

    #[test]
    fn member_lists_its_accounts_only_for_what_was_requested() {
        let lists = |accounts, deploys| {
            let steps = steps(closed_to_all_but(BANK), accounts, deploys);
            assert_eq!(steps.votes, []);
            steps.lists
        };
        assert_eq!(lists(&[], false), []);
        assert_eq!(lists(&[USER], false), [Permission::Send]);
        assert_eq!(lists(&[USER], true), [Permission::Send, Permission::Deploy]);
    }

    #[test]
    fn proposal_adds_the_agency_and_keeps_the_others() {
        let both = |kind: fn(Address) -> Grantee| Grantees::new([kind(BANK), kind(PARTNER)]).unwrap();
        assert_eq!(
            steps(closed_to_all_but(PARTNER), &[USER], false).votes,
            [
                (Permission::Read, both(Grantee::Agency)),
                (Permission::Send, both(Grantee::Administrator))
            ]
        );
    }

    #[test]
    fn mistyped_address_is_refused() {
        let address = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8";
        assert_eq!(account(address), account(&address.to_lowercase()));
        assert!(
            account(&address.replace("79C8", "78C8"))
                .unwrap_err()
                .contains("checksum")
        );
        assert!(
            account(&address.replace("79C8", ""))
                .unwrap_err()
                .contains("40 hex digits")
        );
    }
}
