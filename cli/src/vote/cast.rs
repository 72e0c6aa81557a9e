//! Casts or withdraws a governance vote, and waits until the chain has recorded it. This module prints nothing.

use std::time::{Duration, Instant};

use althing_governance::{ChangeRequest, Governance, Proposal, ProposalId};
use althing_planner::governance::{Call, GovernanceTransaction, Names, rpc};
use althing_planner::name::AgencyName;
use althing_planner::pki::PrivateKey;
use althing_planner::transaction::ChainTarget;
use althing_types::Address;
use anyhow::{Context, bail, ensure};
use serde::Serialize;

use super::adopt::phrase_needed;
use super::verification::check_verified;
use crate::status::{Approval, NamespaceStatus, StatusClient};

/// How long to wait for a submitted vote to appear on the chain.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The pause between two queries of a group's state while waiting for a quorum or for a vote to be recorded.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// The result of a vote, or of its withdrawal, on the chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "outcome", rename_all = "camelCase")]
pub enum Outcome {
    /// The vote or withdrawal was recorded, but the proposal has not passed. `votes` is the committee weight now in
    /// favour, and `needed` is the weight required.
    Recorded {
        votes: u64,
        needed: u64,
    },
    Passed,
    /// Another proposal passed first, and changed the committee or one of the same subjects.
    Overtaken,
}

impl Outcome {
    /// Describes the result of a vote on `approval` in one clause.
    pub(crate) fn describe(self, approval: &Approval, names: Names<'_>) -> String {
        match (self, &approval.proposal) {
            (Self::Recorded { votes, needed }, _) => {
                format!("recorded: the proposal has {votes} of the {needed} votes that it needs")
            }
            (Self::Passed, Some(proposal)) => format!("passed: {}", names.proposal(proposal)),
            (Self::Passed, None) => format!("passed earlier: {}", approval.title.as_deref().unwrap_or_default()),
            (Self::Overtaken, _) => {
                "the vote had no effect, because another proposal passed first and made this one void".to_owned()
            }
        }
    }
}

/// The holder of a committee seat who votes: an agency of this namespace, or a person with a key file.
#[derive(Debug)]
pub struct Voter {
    /// The agency's name or, for a key file, a name made from its account.
    pub(super) name: AgencyName,
    pub(super) account: Address,
    /// The key from the file, or `None` to sign with the agency's governance key.
    key: Option<PrivateKey>,
}

impl Voter {
    /// Returns the voter for `agency`. Fails if the agency's governance key is not in the namespace.
    pub fn agency(status: &NamespaceStatus, agency: &AgencyName) -> anyhow::Result<Self> {
        let account = if status.index.own.contains(agency) {
            status.index.accounts.get(agency)
        } else {
            None
        };
        Ok(Self {
            name: agency.clone(),
            account: *account
                .with_context(|| format!("{agency} cannot vote from here, because its voting key is elsewhere"))?,
            key: None,
        })
    }

    /// Returns the voter who has `key`. Fails if that is not the key of an account.
    pub fn with_key(key: PrivateKey) -> anyhow::Result<Self> {
        let account = key.public().account().context("it is not the key of an account")?;
        Ok(Self {
            name: AgencyName::new(format!("account-{}", alloy_primitives::hex::encode(&account[..4])))?,
            account,
            key: Some(key),
        })
    }
}

/// Fails if nobody here should vote for `approval`, because it is refused or gives a right to an unverified key.
pub(crate) fn check_acceptable(status: &NamespaceStatus, approval: &Approval) -> anyhow::Result<()> {
    if let Some(refusal) = &approval.refusal {
        bail!("{refusal}");
    }
    if let Some(agency) = &approval.newcomer {
        bail!("{}", phrase_needed(agency));
    }
    Ok(check_verified(
        &approval.unverified,
        status.platform,
        approval.group_id,
    )?)
}

/// Builds the unsigned transaction with which `voter` casts or withdraws its vote on a proposal.
///
/// # Errors
///
/// Fails if the group's state or genesis is unknown, if the voter has no committee seat or has no
/// vote to withdraw, if the proposal is refused or has an unverified key, or if the group lacks the quorum to record the transaction.
pub fn build_transaction(
    status: &NamespaceStatus,
    approval: &Approval,
    voter: &Voter,
    withdraw: bool,
) -> anyhow::Result<GovernanceTransaction> {
    let agency = &voter.name;
    let name = &approval.group;
    let program = status.platform.program();
    if !withdraw {
        check_acceptable(status, approval).context("the vote was not sent")?;
    }
    let unread = || format!("none of your nodes reports the state of group {name}; {program} doctor says why");
    let group = status.group(approval.group_id).with_context(unread)?;
    let (view, proposal) = group
        .chain
        .as_ref()
        .zip(approval.proposal.as_ref())
        .with_context(unread)?;
    let genesis = group.genesis.as_ref();
    let genesis = genesis.with_context(|| format!("the genesis of group {name} cannot be read"))?;
    let account = voter.account;
    ensure!(
        view.governance.may_decide(&account),
        "{agency} has no seat on the committee of group {name}, so it cannot vote there"
    );
    // Without a quorum the vote would wait in a transaction pool, and count at some later time that the voter did not
    // choose.
    ensure!(
        !group.lacks_quorum(),
        "the vote was not sent, because group {name} cannot make blocks: {} of its {} sealers are live, and a block needs {}. \
         {program} doctor says why",
        group.possible_voters,
        group.sealers.len(),
        group.quorum
    );
    let names = status.index.names();
    let (call, subject) = if withdraw {
        let subjects = names.subjects(proposal);
        let given = view.governance.vote_of(&approval.id, &account);
        let missing =
            || format!("{agency} has not voted on {subjects} in group {name}, so there is no vote to withdraw");
        let call = Call::Withdraw {
            id: approval.id,
            voted_in: given.with_context(missing)?.height,
        };
        (call, subjects)
    } else {
        (Call::Vote(proposal.clone()), names.proposal(proposal))
    };
    Ok(GovernanceTransaction {
        group: name.clone(),
        chain: ChainTarget::of(genesis, view),
        block_hash: view.hash,
        agency: agency.clone(),
        subject,
        call,
    })
}

/// Casts or withdraws the vote of `voter` on a proposal, and waits until the chain shows the result. Nothing is sent
/// if `status` shows the result already.
///
/// # Errors
///
/// Fails if [`build_transaction`] cannot build the transaction, if it cannot be signed and submitted, if the group
/// refuses it, or if no result appears within 30 seconds.
pub async fn cast(
    client: &StatusClient,
    status: &NamespaceStatus,
    approval: &Approval,
    voter: &Voter,
    withdraw: bool,
) -> anyhow::Result<Outcome> {
    let account = voter.account;
    let result_in = |state: &Governance| outcome(state, approval.id, approval.proposal.as_ref()?, &account, withdraw);
    let chain = status.group(approval.group_id).and_then(|group| group.chain.as_ref());
    // The operator votes by itself for most proposals that the manifests declare.
    if let Some(outcome) = chain.and_then(|view| result_in(&view.governance)) {
        return Ok(outcome);
    }
    let transaction = build_transaction(status, approval, voter, withdraw)?;
    let hash = match &voter.key {
        Some(key) => client.submit_with(status, &transaction, key).await?,
        None => client.submit(status, &transaction).await?,
    };
    let receipt_request = rpc::receipt_request(approval.group_id, hash);
    let started = Instant::now();
    let request = rpc::state_request();
    let mut newer = None;
    loop {
        // The receipt is read first, so that the state below includes its block.
        let receipt = client
            .read(newer.as_ref().unwrap_or(status), approval.group_id, &receipt_request)
            .await;
        let receipt = receipt.map_or(Ok(None), |it| rpc::parse_receipt(&it))?;
        let answer = client
            .read(newer.as_ref().unwrap_or(status), approval.group_id, &request)
            .await;
        let view = match answer.ok().and_then(|answer| rpc::parse_state(&answer).ok()) {
            Some(view) => Some(view),
            // The member that is asked may have stopped, or have left by this very vote.
            None => newer
                .insert(client.fetch().await?)
                .group(approval.group_id)
                .and_then(|it| it.chain.clone()),
        };
        if matches!(receipt, Some((1, _))) {
            return Ok(Outcome::Passed);
        }
        // For access rules the state cannot tell which proposal has passed, so only the receipt counts then.
        let found = view.and_then(|view| result_in(&view.governance));
        if let Some(outcome) = found.filter(|it| *it != Outcome::Overtaken || receipt.is_some()) {
            return Ok(outcome);
        }
        if let Some((code @ ..0, reason)) = receipt {
            bail!(
                "the group refused the vote with code {code} ({reason}); docs/spec/governance.md explains the reasons"
            );
        }
        ensure!(
            started.elapsed() < TIMEOUT,
            "the vote was sent, but no block has recorded it within {} s. It may still count later; {} doctor says what is wrong with group {}",
            TIMEOUT.as_secs(),
            status.platform.program(),
            approval.group
        );
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Returns the result of an account's vote for `proposal`, or of its withdrawal, according to the governance `state`.
/// `id` is the proposal's id when the voter saw it. Returns `None` if the state does not reflect the call yet.
pub fn outcome(
    state: &Governance,
    id: ProposalId,
    proposal: &Proposal,
    account: &Address,
    withdraw: bool,
) -> Option<Outcome> {
    let is_used = |change: &althing_governance::Change| state.next_number(&change.request.subject()) > change.number;
    let mut visible = proposal
        .requests()
        .filter(|it| !matches!(it, ChangeRequest::Access(..)))
        .peekable();
    let is_in_force = visible.peek().is_some() && visible.all(|it| state.is_in_force(it));
    if proposal.changes().iter().all(is_used) && is_in_force {
        return Some(Outcome::Passed);
    }
    if proposal.changes().iter().any(is_used) || state.id_of(proposal) != id {
        return Some(Outcome::Overtaken);
    }
    (state.vote_of(&id, account).is_some() != withdraw).then(|| Outcome::Recorded {
        votes: state.weight_for(&id),
        needed: state.required_weight(),
    })
}
