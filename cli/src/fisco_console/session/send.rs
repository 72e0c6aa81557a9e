//! Signs and sends transactions with the session's account, waits for their receipts, and reports the progress of
//! votes.

use std::time::{Duration, Instant};

use alloy_primitives::{B256, Bytes, TxKind};
use althing_governance::{AccessRule, ChangeRequest, Proposal};
use althing_planner::governance::tolerance::{Owners, ToleranceChange};
use althing_planner::governance::{ChainView, Effect, rpc};
use althing_planner::transaction::ChainTarget;
use althing_types::{Address, GroupId};
use anyhow::{Context, anyhow};
use serde_json::{Value, json};

use super::Session;
use super::query::quantity;
use crate::backend::{Access, RunningNode};
use crate::fisco_console::account::Account;
use crate::fisco_console::answer::{Answer, Reply, SentTransaction, Tally};
use crate::fisco_console::argument::Argument;
use crate::fisco_console::contract::{Call, Function, code};
use crate::fisco_console::error::Refusal;
use crate::fisco_console::outcome::Outcome;
use crate::vote::check_verified;

/// How long the console waits for a transaction to be included in a block.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The interval at which the console polls for a transaction's receipt.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

impl Session {
    pub(super) async fn send(
        &self,
        command: &'static str,
        function: Function,
        arguments: &[Argument],
    ) -> Result<Reply, Refusal> {
        let call = function
            .call(arguments)
            .with_context(|| format!("{command}: the arguments do not match the contract's function"))?;
        let signer = self.signer().await?;
        // Simulate first, so that a refused or unsupported call sends no transaction.
        let (node, trial) = self.simulate(&call, signer.address).await?;
        self.check_membership(&node, function, arguments).await?;
        self.result_code(&node, command, &call, trial.returned())
            .map_err(|refusal| refusal.explained_for(function))?;
        let request = function.change_request(arguments);
        self.check_keys(&node, request.as_ref()).await?;
        let before = match &request {
            Some(_) => self.chain_view(&node).await.ok(),
            None => None,
        };
        let replaced = self.replaced_vote_note(before.as_ref(), request.as_ref(), signer.address);
        let outcome = self
            .transact(&node, call.to.into(), call.input.clone(), &signer)
            .await?;
        let hash = outcome.hash.unwrap_or_default().to_string();
        let code = self.result_code(&node, command, &call, outcome.returned())?;
        let mut reply = self
            .sent(&node, command, hash, code, request.as_ref(), before.as_ref())
            .await?;
        reply.note = reply
            .note
            .into_iter()
            .chain(replaced)
            .reduce(|first, second| format!("{first}; {second}"));
        Ok(reply)
    }

    /// Fails if `request` gives a role or a seat to a key that no manifest names. For other rights it is enough that the
    /// user has typed the account, because manifests cannot declare them.
    async fn check_keys(&self, node: &RunningNode, request: Option<&ChangeRequest>) -> anyhow::Result<()> {
        let Some(request) = request else { return Ok(()) };
        match request {
            ChangeRequest::Role(..) => {}
            ChangeRequest::Weight(..) if !self.allow_unverified_seat => {}
            _ => return Ok(()),
        }
        let group = GroupId::try_from(self.group).context("the group of this session")?;
        let view = self.chain_view(node).await?;
        let unverified = self.names().unverified(&view.governance, request, &[]);
        check_verified(&unverified, self.backend.platform(), group).context("the vote was not sent")
    }

    /// Returns a note if `request` replaces an earlier vote by `account` on the same subject.
    fn replaced_vote_note(
        &self,
        view: Option<&ChainView>,
        request: Option<&ChangeRequest>,
        account: Address,
    ) -> Option<String> {
        let request = request?;
        let view = view?;
        let subject = request.subject();
        let to = view.governance.single_votes(&subject).remove(&account);
        let earlier = ChangeRequest::of(&subject, &to.filter(|to| *to != request.to())?)?;
        Some(format!(
            "this replaces your earlier vote that {}",
            self.names().request(&earlier)
        ))
    }

    /// Builds the reply for a successful system contract transaction that returned `code`. If the transaction was a
    /// vote, code 0 means that more votes are needed, and the reply includes the current tally. `before` is the state
    /// before the transaction, from which the effect of a deciding vote is computed.
    pub(super) async fn sent(
        &self,
        node: &RunningNode,
        command: &'static str,
        hash: String,
        code: i64,
        request: Option<&ChangeRequest>,
        before: Option<&ChainView>,
    ) -> Result<Reply, Refusal> {
        let mut sent = SentTransaction { hash, vote: None };
        let mut note = None;
        if let Some(request) = request {
            match code {
                0 => sent.vote = Some(self.tally(node, command, request).await?),
                _ => note = self.passed_note(before, request).await,
            }
        }
        Ok(Reply {
            answer: Answer::Sent(sent),
            note,
            is_refused: false,
        })
    }

    /// Simulates a write through a table or permission contract, and sends it as a transaction if that succeeds.
    /// Returns the transaction's hash and the number of affected rows.
    ///
    /// `list` names the console command that lists the permitted accounts; a permission error refers to it.
    pub(super) async fn write(&self, call: Call, list: &str) -> Result<(String, usize), Refusal> {
        let signer = self.signer().await?;
        let (node, trial) = self.simulate(&call, signer.address).await?;
        trial.checked().map_err(|refusal| refusal.listed_by(list))?;
        let outcome = self.transact(&node, call.to.into(), call.input, &signer).await?;
        let rows = code(outcome.checked().map_err(|refusal| refusal.listed_by(list))?)
            .and_then(|rows| usize::try_from(rows).ok());
        let rows = rows.context("the contract's output is no number")?;
        Ok((outcome.hash.unwrap_or_default().to_string(), rows))
    }

    /// Decodes the result code in a system contract's output. Fails if the code is negative, or if there is no code,
    /// which is reported as an unsupported command.
    fn result_code(
        &self,
        node: &RunningNode,
        command: &'static str,
        call: &Call,
        output: Option<&[u8]>,
    ) -> Result<i64, Refusal> {
        match output.and_then(code) {
            None => Err(self.unsupported(node, command, call)),
            Some(code) if code < 0 => Err(Refusal::Code(code)),
            Some(code) => Ok(code),
        }
    }

    /// Signs and sends a transaction, and waits for its receipt.
    pub(super) async fn transact(
        &self,
        node: &RunningNode,
        to: TxKind,
        input: Bytes,
        signer: &Account,
    ) -> Result<Outcome, Refusal> {
        let signed = signer.sign(self.chain(node).await?, to, input)?;
        self.call_at(node, "sendRawTransaction", json!([self.group, signed.raw]))
            .await?;
        self.receipt(node, signed.hash).await
    }

    /// Fetches from `node` what is needed to sign a transaction for the current group: the chain id and the block
    /// height.
    async fn chain(&self, node: &RunningNode) -> Result<ChainTarget, Refusal> {
        let version = self.call_at(node, "getClientVersion", json!([])).await?;
        let chain_id = version.get("Chain Id").and_then(Value::as_str);
        let chain_id = chain_id.and_then(|text| text.parse::<u64>().ok());
        let height = self.call_at(node, "getBlockNumber", json!([self.group])).await?;
        Ok(ChainTarget {
            chain_id: chain_id
                .with_context(|| format!("getClientVersion was answered with {version}, which names no Chain Id"))?,
            group: GroupId::try_from(self.group).context("the group of this session")?,
            height: quantity(&height)
                .with_context(|| format!("getBlockNumber was answered with {height}, which is no quantity"))?,
        })
    }

    async fn receipt(&self, node: &RunningNode, hash: B256) -> Result<Outcome, Refusal> {
        let started = Instant::now();
        loop {
            let receipt = self
                .call_at(node, "getTransactionReceipt", json!([self.group, hash]))
                .await?;
            if !receipt.is_null() {
                let outcome = serde_json::from_value(receipt).with_context(|| format!("read the receipt of {hash}"))?;
                return Ok(Outcome {
                    hash: Some(hash),
                    ..outcome
                });
            }
            let elapsed = started.elapsed();
            if elapsed >= TIMEOUT {
                return Err(anyhow!(
                    "transaction {hash} was sent and is in no block after {} s; getTransactionReceipt says when it is",
                    elapsed.as_secs()
                )
                .into());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Reads the governance state from `node`, and counts the votes for the requested change.
    async fn tally(&self, node: &RunningNode, command: &'static str, request: &ChangeRequest) -> anyhow::Result<Tally> {
        let view = self.chain_view(node).await?;
        let effect = self.describe_effect(&view, request).await;
        Ok(self.count_votes(&view, command, request, effect))
    }

    /// Describes what `request` changes in `view`, including the powers of single agencies.
    async fn describe_effect(&self, view: &ChainView, request: &ChangeRequest) -> String {
        // The vote has been cast, so unreadable manifests must not fail the command. The owners are then unknown.
        let manifests = self.backend.applied().await.ok();
        let owners = Owners::new(&self.index.nodes, &self.index.accounts, |node| {
            manifests.as_ref()?.agency_name_of(node.as_str())
        });
        let effects = Effect::of(&view.governance, &[request]);
        let effects: Vec<_> = effects.iter().map(|it| it.describe(self.names())).collect();
        let effect = effects.join("; ");
        let bridges = manifests.as_ref().and_then(|manifests| {
            let mut groups = manifests.groups.iter();
            let (name, _) = groups.find(|(_, it)| it.spec.group_id.to_string() == self.group.to_string())?;
            Some(manifests.bridges_on(name.as_str()))
        });
        match ToleranceChange::of(
            view,
            &owners,
            std::slice::from_ref(request),
            &bridges.unwrap_or_default(),
        ) {
            Some(change) => format!("{effect}; {change}"),
            None => effect,
        }
    }

    pub(super) async fn chain_view(&self, node: &RunningNode) -> anyhow::Result<ChainView> {
        let path = format!("/group/{}", self.group);
        let response = self
            .backend
            .post(&node.name, &path, &rpc::state_request(), Access::Public)
            .await?;
        rpc::parse_state(&response).context("read the state of the vote")
    }

    fn count_votes(&self, view: &ChainView, command: &'static str, request: &ChangeRequest, effect: String) -> Tally {
        let governance = &view.governance;
        let names = self.names();
        let program = self.backend.platform().program();
        let id = governance.id_of(&Proposal::single(governance.next_change(request.clone())));
        let has_voted = |account: &&Address| governance.vote_of(&id, account).is_some();
        let (voted, missing): (Vec<&Address>, Vec<&Address>) = governance.seats().keys().partition(has_voted);
        let named = |accounts: Vec<&Address>| accounts.into_iter().map(|account| names.agency(account)).collect();
        let query_hint = match request {
            ChangeRequest::Weight(..) => "queryVotesOfMember and ",
            ChangeRequest::Threshold(_) => "queryVotesOfThreshold and ",
            ChangeRequest::Role(..)
            | ChangeRequest::Config(..)
            | ChangeRequest::Operator(..)
            | ChangeRequest::Permission(..)
            | ChangeRequest::Access(..)
            | ChangeRequest::Extension(_)
            | ChangeRequest::Link(_)
            | ChangeRequest::Frozen(..) => "",
        };
        // `vote` refuses a key that no manifest names.
        let how = if names.unverified(governance, request, &[]).is_empty() {
            format!("or by {program} vote {id}")
        } else if matches!(request, ChangeRequest::Weight(..)) {
            "with --allow-unverified-seat and the address from its owner".to_owned()
        } else {
            "with the address from its owner".to_owned()
        };
        Tally {
            what: names.request(request),
            effect,
            votes: governance.weight_for(&id),
            needed: governance.required_weight(),
            voted: named(voted),
            missing: named(missing),
            next: format!(
                "others vote by {command} too, {how}; for the open votes, see {query_hint}{program} approvals"
            ),
            change: id.to_string(),
        }
    }

    /// Returns a note on a change that has passed: when it takes effect, and how it changes the state `before`.
    async fn passed_note(&self, before: Option<&ChainView>, request: &ChangeRequest) -> Option<String> {
        let name = self.names().subject(&request.subject());
        let what = match request {
            ChangeRequest::Role(..) => format!(
                "{name} is to be {}, in steps that each need a live quorum; getSealerList and getObserverList show when the change is complete",
                self.names().value(&request.to())
            ),
            ChangeRequest::Config(..) => return Some(format!("passed: {name} holds from the next block")),
            // A manager makes these changes without a vote, and gets the same result code.
            ChangeRequest::Access(AccessRule::Frozen { .. } | AccessRule::Manager { .. }, _) => return None,
            ChangeRequest::Weight(..)
            | ChangeRequest::Threshold(_)
            | ChangeRequest::Operator(..)
            | ChangeRequest::Permission(..)
            | ChangeRequest::Access(..)
            | ChangeRequest::Extension(_)
            | ChangeRequest::Link(_)
            | ChangeRequest::Frozen(..) => self.names().request(request),
        };
        Some(match before {
            Some(view) => format!("passed: {what}; effect: {}", self.describe_effect(view, request).await),
            None => format!("passed: {what}"),
        })
    }
}
