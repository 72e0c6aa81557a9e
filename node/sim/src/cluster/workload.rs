//! The clients: they deploy contracts, write and clear storage, send documents and generated programs, and replace waiting transactions.

use alloy_consensus::{SignableTransaction, Signed, TxEip1559, TxEnvelope};
use alloy_eips::eip2718::Encodable2718;
use alloy_primitives::{Signature, TxKind, hex};
use alloy_sol_types::SolCall;
use althing_crypto::Signer;
use althing_execution::fisco_signature;
use althing_program_generator::{Action, Choices, Scope, bytes_of_seed, extension};
use althing_replica::txpool::Origin;
use althing_replication::WAITING_REPORTED;
use althing_types::{Address, Bytes, FiscoRequest, U256};

use super::event::Event;
use super::{Cluster, Phase};
use crate::genesis_snapshot;
use crate::plan::CLIENT;
use crate::swarm::Feature;

/// The interval between replacements, which is shorter than the shortest round.
const REPLACE_MS: u64 = 100;
/// An address without code.
pub(super) const NOBODY: TxKind = TxKind::Call(Address::repeat_byte(0xee));
/// EVM code that deploys the bytes that follow it.
const CONSTRUCTOR: [u8; 13] = hex!("600d380380600d6000396000f3");
/// EVM code that stores the second word of its input under the first, and logs the first.
const CONTRACT: [u8; 16] = hex!("6020356000355560003560006000a100");

impl Cluster {
    /// Schedules single transactions and bursts within the next `duration_ms`, with idle times between them.
    pub(super) fn schedule_clients(&mut self, duration_ms: u64) {
        for _ in 0..self.random.between(2, 12) {
            let at_ms = self.random.below(duration_ms);
            for _ in 0..self.random.between(1, 4) {
                self.clock.after(at_ms + self.random.below(1_500), Event::Submit);
            }
        }
    }

    /// Lets a client of a random member submit something.
    pub(super) fn submit_any(&mut self) {
        let serves = |n: &usize| {
            self.nodes[*n].replica().is_some_and(|replica| replica.is_member()) && !self.offers_false_chain(*n)
        };
        let members = Vec::from_iter((0..self.nodes.len()).filter(serves));
        let Some(n) = self.random.choose(members) else {
            return;
        };
        if self.load_genesis_snapshot(n) {
            return;
        }
        let is_wanted = |feature| self.phase == Phase::Faults && self.plan.has(feature);
        let transactions = if is_wanted(Feature::Replacements) && self.random.per_mille(100) {
            let duration_ms = self.random.below(3_000);
            return self.keep_replacing(n, duration_ms);
        } else if is_wanted(Feature::Documents) && self.random.per_mille(200) {
            self.reached.features.insert(Feature::Documents);
            let bytes = 2_000 << self.random.below(6);
            (0..self.random.between(1, 8))
                .map(|_| self.document(n, bytes))
                .collect()
        } else if is_wanted(Feature::Programs) && self.random.per_mille(600) {
            self.reached.features.insert(Feature::Programs);
            (0..self.random.between(1, 3)).map(|_| self.program(n)).collect()
        } else if self.plan.has(Feature::Extension) && self.random.per_mille(300) {
            let call = extension::Tally::addCall::new((U256::from(self.random.below(4)), U256::ONE));
            vec![self.sign(n, CLIENT, TxKind::Call(extension::ADDRESS), call.abi_encode().into())]
        } else if self.contracts.len() < 8 && self.random.per_mille(200) {
            // The longer contracts exceed the limit of the next protocol version, so the version decides their result.
            let padding = vec![0; self.random.index(96)];
            vec![self.sign(
                n,
                CLIENT,
                TxKind::Create,
                [&CONSTRUCTOR[..], &CONTRACT, &padding].concat().into(),
            )]
        } else if is_wanted(Feature::Backlog) && self.random.per_mille(300) {
            (0..self.random.between(5, 14)).map(|_| self.call(n)).collect()
        } else {
            vec![self.call(n)]
        };
        self.submit(n, transactions);
    }

    /// Returns a new transaction for node `n` that writes or clears one of a few slots of a random contract.
    fn call(&mut self, n: usize) -> Bytes {
        let contract = self
            .random
            .choose(&self.contracts)
            .map_or(NOBODY, |contract| TxKind::Call(*contract));
        let words = [self.random.below(4), self.random.below(3)].map(|word| U256::from(word).to_be_bytes::<32>());
        self.sign(n, CLIENT, contract, words.concat().into())
    }

    /// Returns a new transaction for node `n` that deploys a generated program, or calls a contract of any kind.
    fn program(&mut self, n: usize) -> Bytes {
        let sender = self.plan.crypto.account(CLIENT).address();
        let scope = Scope::of_client(sender, &self.contracts);
        let bytes = bytes_of_seed(self.random.any());
        let action = Action::draw(&mut Choices::new(&bytes), &scope, sender);
        let request = FiscoRequest {
            value: action.value,
            ..self.request(n, action.to, action.input())
        };
        self.sign_request(CLIENT, request)
    }

    /// If node `n` lacks a part of the genesis snapshot, submits some random chunks to it and returns true. They may be pending
    /// or loaded already.
    pub(super) fn load_genesis_snapshot(&mut self, n: usize) -> bool {
        let Some(replica) = self.nodes[n]
            .replica()
            .filter(|it| it.loading().is_ok_and(|it| it.is_some()))
        else {
            return false;
        };
        for chunk in genesis_snapshot::chunks() {
            if self.random.per_mille(500) {
                // A node that refuses it, for example because it is no member, is asked again later.
                let _ = replica.submit_chunk(chunk.clone());
            }
        }
        self.apply_effects(n);
        true
    }

    /// A new transaction with this many bytes of input, for node `n`.
    pub(crate) fn document(&mut self, n: usize, bytes: usize) -> Bytes {
        self.sign(n, CLIENT, NOBODY, vec![0; bytes].into())
    }

    /// Signs a new transaction in FISCO's format, for node `n`.
    pub(super) fn sign(&mut self, n: usize, account: u64, to: TxKind, input: Bytes) -> Bytes {
        let request = self.request(n, to, input);
        self.sign_request(account, request)
    }

    /// Returns a new request with a block limit that suits the height of node `n`.
    pub(super) fn request(&mut self, n: usize, to: TxKind, input: Bytes) -> FiscoRequest {
        FiscoRequest {
            random_id: U256::from(self.random.any()),
            block_limit: self.nodes[n].height() + 500,
            to,
            input,
            chain_id: self.plan.genesis.chain_id,
            group_id: self.plan.genesis.group_id.get().into(),
            ..FiscoRequest::default()
        }
    }

    pub(super) fn sign_request(&self, account: u64, request: FiscoRequest) -> Bytes {
        let crypto = &self.plan.crypto;
        let signature = crypto
            .account(account)
            .sign(&request.signing_hash(crypto.suite.hash_fn()));
        request.signed(fisco_signature(&signature)).encode()
    }

    pub(super) fn sign_ethereum<T>(&self, account: u64, request: T) -> Bytes
    where
        T: SignableTransaction<Signature>,
        TxEnvelope: From<Signed<T>>,
    {
        let signed = self.plan.crypto.account(account).sign(&request.signature_hash());
        let signature = Signature::new(signed.r, signed.s, signed.signer == Signer::OddY(true));
        TxEnvelope::from(request.into_signed(signature)).encoded_2718().into()
    }

    /// Returns the number of an account that has no coins and has sent nothing.
    pub(crate) fn new_account(&mut self) -> u64 {
        CLIENT + 1 + self.random.below(1 << 40)
    }

    /// Submits transactions to a node, and returns whether it has accepted any.
    pub(crate) fn submit(&mut self, n: usize, transactions: Vec<Bytes>) -> bool {
        self.submit_as(n, Origin::client(1), transactions)
    }

    /// Submits a transaction of a new account through a client that has sent nothing else. Returns it if the node has
    /// accepted it.
    pub(super) fn submit_as_new_client(&mut self, n: usize) -> Option<Bytes> {
        let account = self.new_account();
        let transaction = self.sign(n, account, NOBODY, vec![0].into());
        self.submit_as(n, Origin::client(3), vec![transaction.clone()])
            .then_some(transaction)
    }

    fn submit_as(&mut self, n: usize, origin: Origin, transactions: Vec<Bytes>) -> bool {
        let Some(replica) = self.nodes[n].replica() else {
            return false;
        };
        let answers = replica.pool().submit(transactions, origin, replica.ledger());
        self.apply_effects(n);
        answers.iter().any(Result::is_ok)
    }

    /// Submits transactions from a new account, and replaces them for up to `duration_ms` while they wait.
    pub(crate) fn keep_replacing(&mut self, n: usize, duration_ms: u64) {
        let account = self.new_account();
        self.replace(n, account, 0, duration_ms / REPLACE_MS);
    }

    /// Submits as many transactions as the pool reports to the consensus, so that none of those stays the same.
    pub(super) fn replace(&mut self, node: usize, account: u64, tip: u64, last_tip: u64) {
        let sign = |nonce| {
            let request = TxEip1559 {
                chain_id: self.plan.genesis.evm_chain_id,
                nonce,
                gas_limit: 21_000,
                max_fee_per_gas: tip.into(),
                max_priority_fee_per_gas: tip.into(),
                to: NOBODY,
                ..TxEip1559::default()
            };
            self.sign_ethereum(account, request)
        };
        if !self.submit(node, (0..WAITING_REPORTED as u64).map(sign).collect()) {
            return;
        }
        if tip > 0 {
            self.reached.features.insert(Feature::Replacements);
        }
        if tip < last_tip {
            self.clock.after(
                REPLACE_MS,
                Event::Replace {
                    node,
                    account,
                    tip: tip + 1,
                    last_tip,
                },
            );
        }
    }

    /// Submits a transaction of a recent block again, and returns whether there is one.
    pub(super) fn replay_transaction(&mut self, n: usize) -> bool {
        let Some(head) = self.best_head() else { return false };
        let recent = self
            .history
            .branch(&head.hash)
            .take(30)
            .flat_map(|it| &it.block.transactions);
        let Some(transaction) = self.random.choose(recent) else {
            return false;
        };
        self.submit(n, vec![transaction.raw().clone()]);
        true
    }
}
