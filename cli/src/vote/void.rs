//! Withdraws all open votes of an agency, and voids every governance call that it has signed so far (ADR 0030). After a
//! break-in, this makes the votes worthless that the intruder has cast or held back. This module prints nothing.

use std::fmt;
use std::time::Duration;

use althing_governance::Proposal;
use althing_planner::governance::{Call, ChainView, GovernanceTransaction, rpc};
use althing_planner::name::{AgencyName, GroupName};
use althing_planner::transaction::ChainTarget;
use althing_types::{Address, B256};
use anyhow::{Context, anyhow};
use futures::future::join_all;
use serde::Serialize;

use super::cast::{POLL_INTERVAL, Voter};
use crate::describe_error;
use crate::status::{GroupState, NamespaceStatus, StatusClient};

/// How long to wait until a group has recorded the call.
const TIMEOUT: Duration = Duration::from_secs(20);

/// The result of voiding an agency's votes in one group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Voided {
    /// The name of the Group, or its number if it has no manifest.
    pub(crate) group: String,
    /// The changes for which the agency had an open vote just before the call, in words.
    pub(crate) withdrawn: Vec<String>,
    /// Why the earlier votes may still count, or `None` if the group has recorded the call.
    pub(crate) error: Option<String>,
}

impl fmt::Display for Voided {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: ", self.group)?;
        match (&self.error, self.withdrawn.as_slice()) {
            (Some(error), _) => write!(f, "earlier votes may still count: {error}"),
            (None, []) => write!(
                f,
                "no vote was pending. Any vote that was signed earlier and is not in a block yet can no longer count"
            ),
            (None, withdrawn) => write!(
                f,
                "these votes are withdrawn, as is any that was signed earlier and is not in a block yet: {}",
                withdrawn.join("; ")
            ),
        }
    }
}

/// Voids the earlier votes of `agency` in every group in which it has a seat, and waits up to 20 seconds for the
/// receipts. A group whose state cannot be read is reported as failed, because the agency may have a seat there.
///
/// Call this only when the intruder can no longer sign: it has no effect on votes that name a later block.
///
/// # Errors
///
/// Fails if the namespace cannot be read, or does not have the agency's governance key.
pub(crate) async fn void_earlier_votes(client: &StatusClient, agency: &AgencyName) -> anyhow::Result<Vec<Voided>> {
    let status = client.fetch().await?;
    let seat = Seat {
        client,
        status: &status,
        agency,
        account: Voter::agency(&status, agency)?.account,
    };
    let may_have_seat = |group: &&GroupState| {
        let chain = group.chain.as_ref();
        chain.is_none_or(|view| view.governance.seats().contains_key(&seat.account))
    };
    let groups = status.groups.iter().filter(may_have_seat);
    let attempts: Vec<_> = groups.map(|group| seat.void_in(group)).collect();
    Ok(join_all(attempts).await)
}

/// An agency's governance account, with the means to send its transactions.
struct Seat<'a> {
    client: &'a StatusClient,
    status: &'a NamespaceStatus,
    agency: &'a AgencyName,
    account: Address,
}

/// The progress of voiding the votes in one group.
#[derive(Default)]
struct Attempts {
    /// The hashes of the sent transactions that have no receipt yet.
    pending: Vec<B256>,
    /// The hash of the block that the newest transaction names.
    named: Option<B256>,
    /// The changes for which the agency had an open vote in that block.
    open_votes: Vec<String>,
    /// The most recent failure.
    error: Option<anyhow::Error>,
}

impl Seat<'_> {
    async fn void_in(&self, group: &GroupState) -> Voided {
        let mut attempts = Attempts::default();
        let is_recorded = group.source.is_some()
            && tokio::time::timeout(TIMEOUT, self.until_recorded(group, &mut attempts)).await == Ok(true);
        let error = (!is_recorded).then(|| {
            let why = match attempts.error {
                Some(error) => describe_error(&error),
                None if group.source.is_none() => "none of your nodes in this group answers".to_owned(),
                None => format!("no block has recorded the transaction within {} s", TIMEOUT.as_secs()),
            };
            let program = self.status.platform.program();
            let agency = self.agency;
            format!(
                "{why}. Fix what `{program} doctor` reports, then run `{program} vote --withdraw-all --as {agency}`"
            )
        });
        Voided {
            group: group
                .name
                .as_ref()
                .map_or_else(|| format!("group {}", group.id), GroupName::to_string),
            withdrawn: if is_recorded { attempts.open_votes } else { vec![] },
            error,
        }
    }

    /// Returns true when the group has accepted a transaction, and false if a fork hides the result.
    async fn until_recorded(&self, group: &GroupState, attempts: &mut Attempts) -> bool {
        loop {
            match self.step(group, attempts).await {
                Ok(true) => return true,
                Ok(false) => {}
                Err(error) if error.is::<rpc::DisputedReceipt>() => {
                    attempts.error = Some(error);
                    return false;
                }
                Err(error) => attempts.error = Some(error),
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns whether the group has accepted one of the transactions. If not, sends another one for each new block,
    /// because an intruder can spoil the first with a transaction that he has signed for the same block.
    async fn step(&self, group: &GroupState, attempts: &mut Attempts) -> anyhow::Result<bool> {
        // The state is read before the receipts, so that no call is sent again for the block that has accepted it.
        let view = rpc::parse_state(&self.client.read(self.status, group.id, &rpc::state_request()).await?)?;
        for hash in attempts.pending.clone() {
            let request = rpc::receipt_request(group.id, hash);
            match rpc::parse_receipt(&self.client.read(self.status, group.id, &request).await?)? {
                Some((0.., _)) => return Ok(true),
                Some((code, reason)) => {
                    attempts.error = Some(anyhow!("the group refused the call with code {code} ({reason})"));
                    attempts.pending.retain(|it| *it != hash);
                }
                None => {}
            }
        }
        if attempts.named != Some(view.hash) {
            let genesis = group.genesis.as_ref().context("the group's genesis cannot be read")?;
            let transaction = GovernanceTransaction {
                // The name only appears in messages, so a group without a manifest can have any.
                group: group
                    .name
                    .clone()
                    .map_or_else(|| GroupName::new(format!("group-{}", group.id)), Ok)?,
                chain: ChainTarget::of(genesis, &view),
                block_hash: view.hash,
                agency: self.agency.clone(),
                call: Call::WithdrawAll,
                subject: String::new(),
            };
            attempts
                .pending
                .push(self.client.submit(self.status, &transaction).await?);
            attempts.named = Some(view.hash);
            attempts.open_votes = self.open_votes(&view);
        }
        Ok(false)
    }

    /// Describes the changes for which the agency has an open vote.
    fn open_votes(&self, view: &ChainView) -> Vec<String> {
        let voted = view
            .governance
            .proposals()
            .filter(|it| it.votes.contains_key(&self.account));
        // The changes are named instead of the title, because an intruder may have chosen that.
        let names = self.status.index.names();
        let describe =
            |proposal: &Proposal| Vec::from_iter(proposal.requests().map(|it| names.request(it))).join(" and ");
        voted.map(|it| describe(&it.proposal)).collect()
    }
}
