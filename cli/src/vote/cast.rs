//! Casts or withdraws a governance vote, and waits until the chain has recorded it. This module prints nothing.

use std::time::{Duration, Instant};

use althing_governance::{Ballot, ChangeRequest, Governance};
use althing_planner::governance::{Call, GovernanceTransaction, Names, rpc};
use althing_planner::name::AgencyName;
use althing_planner::pki::PrivateKey;
use althing_planner::transaction::ChainTarget;
use althing_types::Address;
use anyhow::{Context, bail, ensure};
use serde::Serialize;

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
    /// The vote or withdrawal was recorded, but the change has not passed. `votes` is the committee weight now in
    /// favour, and `needed` is the weight required.
    Recorded {
        votes: u64,
        needed: u64,
    },
    Passed,
    /// A different change to the same node, committee seat or setting passed first.
    Overtaken,
}

impl Outcome {
    pub(super) fn describe(self, approval: &Approval, names: Names<'_>) -> String {
        let name = &approval.subject;
        match (self, &approval.ballot) {
            (Self::Recorded { votes, needed }, _) => {
                format!("recorded: the change has {votes} of the {needed} votes that it needs")
            }
            (Self::Passed, Some(ballot)) => format!("passed: {}", names.request(&ballot.request)),
            (Self::Passed, None) => "passed".to_owned(),
            (Self::Overtaken, _) => format!("the vote had no effect, because another change of {name} passed first"),
        }
    }
}

/// The holder of a committee seat who votes: an agency of this namespace, or a person with a key file.
#[derive(Debug)]
pub struct Voter {
    /// The agency's name or, for a key file, a name made from its account.
    name: AgencyName,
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

/// Builds the unsigned transaction with which `voter` casts or withdraws its vote on a change.
///
/// # Errors
///
/// Fails if the group's state or genesis is unknown, if the voter has no committee seat or has no
/// vote to withdraw, if the vote is for an unverified key, or if the group lacks the quorum to record the transaction.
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
        check_verified(&approval.unverified, status.platform, approval.group_id).context("the vote was not sent")?;
    }
    let unread = || format!("none of your nodes reports the state of group {name}; {program} doctor says why");
    let group = status.group(approval.group_id).with_context(unread)?;
    let (view, ballot) = group
        .chain
        .as_ref()
        .zip(approval.ballot.as_ref())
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
    let call = if withdraw {
        let subject = ballot.request.subject();
        let given = view.governance.vote_of(&subject, &account);
        let missing = || {
            format!(
                "{agency} has not voted on {} in group {name}, so there is no vote to withdraw",
                approval.subject
            )
        };
        let voted_in = given.with_context(missing)?.at.height;
        Call::Withdraw { subject, voted_in }
    } else {
        Call::Vote { ballot: ballot.clone() }
    };
    Ok(GovernanceTransaction {
        group: name.clone(),
        chain: ChainTarget::of(genesis, view),
        block_hash: view.hash,
        agency: agency.clone(),
        subject: call.subject_text(&ballot.request.subject(), status.index.names()),
        call,
    })
}

/// Casts or withdraws the vote of `voter` on a change, and waits until the chain shows the result.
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
    let transaction = build_transaction(status, approval, voter, withdraw)?;
    let account = voter.account;
    let hash = match &voter.key {
        Some(key) => client.submit_with(status, &transaction, key).await?,
        None => client.submit(status, &transaction).await?,
    };
    let receipt_request = rpc::receipt_request(approval.group_id, hash);
    let is_access = approval
        .ballot
        .as_ref()
        .is_some_and(|ballot| matches!(ballot.request, ChangeRequest::Access(..)));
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
        let found = match (view.zip(approval.ballot.as_ref()), &receipt) {
            (Some((view, ballot)), Some((code, reason))) if is_access => {
                Some(access_outcome(&view.governance, ballot, *code, reason)?)
            }
            (Some((view, ballot)), _) if !is_access => outcome(&view.governance, ballot, &account, withdraw),
            _ => None,
        };
        if let Some(outcome) = found {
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

/// Returns the result of an account's vote on `ballot`, or of its withdrawal, according to the governance `state`.
/// Returns `None` if the state does not reflect it yet.
pub fn outcome(state: &Governance, ballot: &Ballot, account: &Address, withdraw: bool) -> Option<Outcome> {
    let subject = ballot.request.subject();
    let to = ballot.request.to();
    if state.next_number(&subject) > ballot.number {
        let is_it = state.target_value(&subject) == to;
        return Some(if is_it { Outcome::Passed } else { Outcome::Overtaken });
    }
    (state.has_voted(account, ballot) != withdraw).then(|| recorded(state, ballot))
}

/// Returns the result of a vote on an access rule, or of its withdrawal, from the `code` and `reason` in its receipt. The
/// governance state does not contain these rules, so it cannot show whether the change was made.
fn access_outcome(state: &Governance, ballot: &Ballot, code: i64, reason: &str) -> anyhow::Result<Outcome> {
    ensure!(
        code >= 0,
        "the group refused the vote with code {code} ({reason}); check whether a manager or another vote has made the change already"
    );
    Ok(if code == 0 {
        recorded(state, ballot)
    } else {
        Outcome::Passed
    })
}

fn recorded(state: &Governance, ballot: &Ballot) -> Outcome {
    let request = &ballot.request;
    Outcome::Recorded {
        votes: state.tally(&request.subject(), &request.to(), ballot.force).0,
        needed: state.required_weight(),
    }
}
