//! A cluster as one of two linked groups: what a relayer can ask of it, and what its committee and clients do about the link.

use std::cell::RefCell;
use std::sync::atomic::AtomicBool;
use std::task::Poll;

use alloy_primitives::TxKind;
use alloy_rlp::Decodable;
use alloy_sol_types::SolCall;
use althing_execution::{CallContext, CallOutcome, decode_revert_reason, link_end, status};
use althing_governance::{ChangeRequest, LinkPeer, LinkSetting, SolePower};
use althing_link::abi::{GATEWAY, Gateway, gasLimitCall, interoperable_address};
use althing_link::relay::{Group, Obstacle};
use althing_link::{End, Message};
use althing_proof::{BlockProof, MerklePath, ReceiptProof};
use althing_replica::env::Clock;
use althing_replica::{Replica, block_proof};
use althing_types::call::{BlockOverrides, CallRequest, StateOverrides};
use althing_types::{B256, Bytes, FiscoReceipt, ProofTree, SealerSet, U256};

use super::Cluster;
use crate::invariants::links::{MESSAGE_GAS, RECIPIENTS};
use crate::plan::CLIENT;

/// How long a relayer waits for its transactions.
const COMMIT_TIMEOUT_MS: u64 = 20_000;

/// A cluster that relayers share.
pub(crate) struct LinkedGroup {
    pub(crate) cluster: RefCell<Cluster>,
    /// The inputs of all transactions that relayers have sent, for hostile ones to repeat and alter.
    pub(crate) seen_inputs: RefCell<Vec<Vec<u8>>>,
}

impl Cluster {
    /// Draws a running member. It may be behind, or on a branch that a recovery has abandoned.
    fn any_member(&mut self) -> Option<usize> {
        let serves =
            |n: &usize| self.nodes[*n].replica().is_some_and(Replica::is_member) && !self.offers_false_chain(*n);
        let members = Vec::from_iter((0..self.nodes.len()).filter(serves));
        let newest = self.best_head().and_then(|head| self.member_with(&head));
        newest
            .filter(|_| self.random.per_mille(900))
            .or_else(|| self.random.choose(members))
    }

    fn newest_replica(&self) -> Option<&Replica> {
        self.nodes[self.member_with(&*self.best_head()?)?].replica()
    }

    /// Returns what `link offer` would write now.
    pub(crate) fn offer(&self) -> Option<LinkPeer> {
        let ledger = self.newest_replica()?.ledger();
        let newest = block_proof(ledger, ledger.head().height, 0).ok();
        if newest.is_none() && ledger.has_blocks() {
            return None;
        }
        let hash = self.plan.crypto.suite.hash_fn();
        althing_link::offer(
            ledger.genesis(),
            ledger.genesis_hash(),
            newest.as_ref(),
            SolePower::Nothing,
            hash,
        )
        .ok()
    }

    /// Returns this group's end of its link after the newest block.
    pub(crate) fn link_end(&self, peer_chain_id: u64) -> Option<End> {
        link_end(&self.newest_replica()?.ledger().state_latest(), peer_chain_id).ok()?
    }

    /// Votes for `offer` if the link is new, or its peer has been recovered since the last vote.
    pub(crate) fn open_link(&mut self, offer: LinkPeer) {
        let Some(head) = self.best_head() else { return };
        let voted = head.governance.links().get(&offer.chain_id);
        if voted.is_none_or(|it| it.peer.recovery != offer.recovery) && !self.has_pending_vote() {
            let setting = LinkSetting {
                peer: offer,
                trust_days: 14,
                generation: 1,
            };
            self.vote(ChangeRequest::Link(Box::new(setting)), false);
        }
    }

    /// Lets a client send a message to one of the peer's recipients. Most of them go to the one that works.
    pub(crate) fn send_message(&mut self, peer_chain_id: u64) {
        let index = if self.random.per_mille(700) {
            0
        } else {
            self.random.index(RECIPIENTS.len())
        };
        let call = Gateway::sendMessageCall {
            recipient: interoperable_address(peer_chain_id, RECIPIENTS[index].0),
            payload: self.random.any().to_be_bytes().repeat(self.random.index(40)).into(),
            attributes: vec![gasLimitCall::new((U256::from(MESSAGE_GAS),)).abi_encode().into()],
        };
        self.call_gateway(CLIENT, &[call.abi_encode()]);
    }

    /// Submits calls of the gateway to a member, and returns the hashes of their transactions.
    pub(crate) fn call_gateway(&mut self, account: u64, inputs: &[Vec<u8>]) -> Option<Vec<B256>> {
        let n = self.any_member()?;
        let sign = |input: &Vec<u8>| self.sign(n, account, TxKind::Call(GATEWAY), input.clone().into());
        let transactions = Vec::from_iter(inputs.iter().map(sign));
        let hash = self.plan.crypto.suite.hash_fn();
        let hashes = transactions.iter().map(|raw| hash(raw)).collect();
        self.submit(n, transactions).then_some(hashes)
    }

    /// Sometimes lets a hostile relayer use the proof in an honest one's call first, with other messages.
    fn run_ahead_of(&mut self, inputs: &[Vec<u8>]) {
        let mut calls = inputs
            .iter()
            .filter_map(|input| Gateway::acceptCall::abi_decode(input).ok());
        let Some(mut call) = calls.next().filter(|_| self.random.per_mille(300)) else {
            return;
        };
        let mut rest = &call.messages[..];
        let mut messages = Vec::from_iter(std::iter::from_fn(|| Message::decode(&mut rest).ok()));
        let index = self.random.index(messages.len().max(1));
        match (messages.get_mut(index), self.random.below(5)) {
            (None, _) => return,
            (Some(message), 0) => message.payload = vec![1].into(),
            (Some(message), 1) => message.sender = RECIPIENTS[1].0,
            (Some(message), 2) => message.recipient = RECIPIENTS[0].0,
            (Some(_), 3) => drop(messages.remove(index)),
            (Some(_), _) => messages.reverse(),
        }
        call.messages = messages.iter().flat_map(alloy_rlp::encode).collect();
        let account = self.new_account();
        self.call_gateway(account, &[call.abi_encode()]);
    }

    /// Returns whether a transaction has succeeded, or `None` if it is in no block.
    fn has_succeeded(&self, transaction: &B256) -> Option<bool> {
        let ledger = self.newest_replica()?.ledger();
        let (height, index) = ledger.transaction_position(transaction).ok()??;
        Some(ledger.receipt(height, index).ok()??.receipt.status == status::OK)
    }
}

impl LinkedGroup {
    /// Asks a random member. `question` also gets the time by that member's clock, and returns `None` if it has no answer.
    fn ask<T>(&self, question: impl FnOnce(&Replica, u64) -> Option<T>) -> Result<T, Obstacle> {
        let member = self.cluster.borrow_mut().any_member();
        let cluster = self.cluster.borrow();
        let node = member.map(|n| &cluster.nodes[n]);
        let answer = node.and_then(|node| question(node.replica()?, node.process.as_ref()?.host.unix_ms()));
        answer.ok_or_else(|| Obstacle::unavailable(self, "no answer"))
    }
}

impl Group for LinkedGroup {
    fn evm_chain_id(&self) -> u64 {
        self.cluster.borrow().plan.genesis.evm_chain_id
    }

    async fn simulate(&self, inputs: &[Vec<u8>]) -> Result<Vec<Result<Bytes, String>>, Obstacle> {
        self.ask(|replica, now_ms| inputs.iter().map(|input| simulate(replica, now_ms, input)).collect())
    }

    async fn commit(&self, inputs: &[Vec<u8>]) -> Result<Vec<Option<B256>>, Obstacle> {
        if inputs.is_empty() {
            return Ok(Vec::new());
        }
        self.seen_inputs.borrow_mut().extend_from_slice(inputs);
        self.cluster.borrow_mut().run_ahead_of(inputs);
        let account = self.cluster.borrow_mut().new_account();
        let hashes = self.cluster.borrow_mut().call_gateway(account, inputs);
        let hashes = hashes.ok_or_else(|| Obstacle::unavailable(self, "no node takes the transactions"))?;
        let deadline_ms = self.cluster.borrow().clock.now_ms() + COMMIT_TIMEOUT_MS;
        let outcome = |hash: &B256| Some(self.cluster.borrow().has_succeeded(hash)?.then_some(*hash));
        std::future::poll_fn(|_| match hashes.iter().map(outcome).collect() {
            Some(outcomes) => Poll::Ready(Ok(outcomes)),
            None if self.cluster.borrow().clock.now_ms() < deadline_ms => Poll::Pending,
            None => Poll::Ready(Err(Obstacle::unavailable(self, "the transactions are in no block"))),
        })
        .await
    }

    async fn block_proof(&self, height: Option<u64>, after: u64) -> Result<BlockProof, Obstacle> {
        self.ask(|replica, _| {
            let ledger = replica.ledger();
            block_proof(ledger, height.unwrap_or_else(|| ledger.head().height), after).ok()
        })
    }

    async fn receipt_proof(&self, transaction: B256, after: u64) -> Result<Bytes, Obstacle> {
        self.ask(|replica, _| {
            let ledger = replica.ledger();
            let (height, index) = ledger.transaction_position(&transaction).ok()??;
            let (stored, receipts) = ledger.block(height).ok()?.zip(ledger.receipts(height).ok()?)?;
            let receipts = Vec::from_iter(receipts.iter().map(|it| it.receipt.clone()));
            let each = || stored.block.transactions.iter().map(|it| &**it);
            let transaction = each().nth(index as usize)?;
            let state_root = stored.block.header.state_root;
            let proof = ReceiptProof {
                block: block_proof(ledger, height, after).ok()?,
                index,
                transaction: transaction.raw().clone(),
                receipt: alloy_rlp::encode(FiscoReceipt::new(transaction, &receipts[index as usize], state_root))
                    .into(),
                transaction_path: MerklePath::of(&ProofTree::of_transactions(each(), replica.hash_fn()), index),
                receipt_path: MerklePath::of(
                    &ProofTree::of_receipts(each(), &receipts, state_root, replica.hash_fn()),
                    index,
                ),
            };
            Some(proof.encode().into())
        })
    }

    async fn sealers(&self, height: u64) -> Result<SealerSet, Obstacle> {
        self.ask(|replica, _| replica.ledger().sealers(height).ok()?)
    }
}

/// Runs a call of the gateway as `eth_call` does in the pending block.
fn simulate(replica: &Replica, now_ms: u64, input: &[u8]) -> Option<Result<Bytes, String>> {
    let head = replica.ledger().head();
    let assembler = replica.assembler();
    let config = assembler.active_config().config();
    let context = CallContext {
        rules: &assembler.rules_after(head.height).ok()?,
        state: &replica.ledger().state_latest(),
        block: &assembler.context(head.height + 1, now_ms.max(head.unix_ms() + 1), None, &config),
        state_overrides: &StateOverrides::default(),
        block_overrides: &BlockOverrides::default(),
        gas_cap: config.gas,
        cancel: &AtomicBool::new(false),
    };
    let request = CallRequest {
        to: Some(GATEWAY),
        input: Bytes::copy_from_slice(input),
        ..CallRequest::default()
    };
    Some(match althing_execution::call(&context, &request).ok()? {
        CallOutcome::Success { output, .. } => Ok(output),
        CallOutcome::Revert { output, .. } => Err(decode_revert_reason(&output).unwrap_or_default()),
        CallOutcome::Halt(halt) => Err(halt.reason),
    })
}
