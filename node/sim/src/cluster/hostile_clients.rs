//! Clients that submit transactions which every pool must refuse.

use alloy_consensus::{TxEip1559, TxEip7702, TxLegacy};
use alloy_eips::eip7702::{Authorization, SignedAuthorization};
use alloy_primitives::TxKind;
use alloy_sol_types::SolCall;
use althing_execution::GOVERNANCE;
use althing_governance::abi::recoverCall;
use althing_types::{Address, BLOCK_LIMIT_BLOCKS, Bytes, FiscoRequest, U256};

use super::Cluster;
use super::workload::NOBODY;
use crate::genesis_snapshot;
use crate::invariants::require;
use crate::plan::CLIENT;

impl Cluster {
    /// Submits an invalid transaction to a node, and returns whether it runs.
    pub(super) fn submit_invalid(&mut self, n: usize) -> bool {
        if self.nodes[n].process.is_none() || self.nodes[n].record.has_false_chain {
            return false;
        }
        let (flaw, is_accepted) = match self.random.below(20) {
            0 if self.plan.genesis.snapshot.is_none() => ("a chunk without a genesis snapshot", self.submit_chunk(n)),
            1 => ("two transactions with one randomid", self.submit_same_random_id(n)),
            kind => {
                let (flaw, transaction) = match kind {
                    2 => ("a transaction without a chain ID", self.unprotected_transaction()),
                    3 => ("authorisations without signatures", self.unsigned_authorisations()),
                    4..10 => self.invalid_ethereum_transaction(),
                    _ => self.invalid_fisco_transaction(n),
                };
                (flaw, self.submit(n, vec![transaction]))
            }
        };
        let verdict = require(!is_accepted, "validity", format_args!("its pool accepts {flaw}"));
        self.judge(format_args!("node {n}"), verdict);
        true
    }

    /// Submits a chunk of a genesis snapshot, and returns whether the node has accepted it.
    fn submit_chunk(&mut self, n: usize) -> bool {
        let chunk = genesis_snapshot::chunks()[0].clone();
        let is_accepted = self.nodes[n].replica().is_some_and(|it| it.submit_chunk(chunk).is_ok());
        self.apply_effects(n);
        is_accepted
    }

    /// Submits two transactions that have the same randomid, and returns whether the node has accepted both.
    fn submit_same_random_id(&mut self, n: usize) -> bool {
        let request = self.request(n, NOBODY, Bytes::new());
        [1, 2].into_iter().all(|byte: u8| {
            let input = vec![byte].into();
            let transaction = self.sign_request(
                CLIENT,
                FiscoRequest {
                    input,
                    ..request.clone()
                },
            );
            self.submit(n, vec![transaction])
        })
    }

    fn unprotected_transaction(&mut self) -> Bytes {
        let request = TxLegacy {
            chain_id: None,
            gas_limit: 21_000,
            to: NOBODY,
            ..TxLegacy::default()
        };
        let account = self.new_account();
        self.sign_ethereum(account, request)
    }

    fn unsigned_authorisations(&mut self) -> Bytes {
        let chain_id = self.plan.genesis.evm_chain_id;
        let authorisation = Authorization {
            chain_id: U256::from(chain_id),
            address: Address::ZERO,
            nonce: 0,
        };
        let request = TxEip7702 {
            chain_id,
            gas_limit: 500_000,
            authorization_list: vec![SignedAuthorization::new_unchecked(authorisation, 0, U256::ZERO, U256::ZERO); 10],
            ..TxEip7702::default()
        };
        let account = self.new_account();
        self.sign_ethereum(account, request)
    }

    fn invalid_fisco_transaction(&mut self, n: usize) -> (&'static str, Bytes) {
        let mut request = self.request(n, NOBODY, Bytes::new());
        let flaw = match (self.random.below(7), self.committed_request(n)) {
            (0 | 1, Some(committed)) => {
                request.random_id = committed.random_id;
                "a randomid that its sender has used"
            }
            (2, _) => {
                request.chain_id = self.random.near(request.chain_id);
                "a transaction for another chain"
            }
            (3, _) => {
                request.group_id = self.random.near(request.group_id);
                "a transaction for another group"
            }
            (4, _) => {
                // The node may have decided blocks that it has not acknowledged yet.
                request.block_limit = self.nodes[n].height() + BLOCK_LIMIT_BLOCKS + 100;
                "a block limit that is too far ahead"
            }
            (5, _) => {
                (request.to, request.input) = (TxKind::Call(GOVERNANCE), recoverCall::SELECTOR.into());
                "a client's recovery"
            }
            _ => {
                request.block_limit = self.nodes[n].height();
                "a transaction that has expired"
            }
        };
        (flaw, self.sign_request(CLIENT, request))
    }

    /// Returns a client's request from one of a node's recent blocks.
    fn committed_request(&mut self, n: usize) -> Option<FiscoRequest> {
        let client = self.address(CLIENT);
        let recent = self.history.branch(&self.nodes[n].record.head.as_ref()?.hash).take(30);
        let signed = recent.flat_map(|it| it.block.transactions.iter().zip(&it.senders));
        let own = signed.filter(|(_, sender)| **sender == client);
        let committed = self.random.choose(own.filter_map(|(it, _)| it.fisco()))?;
        Some(committed.request.clone())
    }

    fn invalid_ethereum_transaction(&mut self) -> (&'static str, Bytes) {
        let mut request = TxEip1559 {
            chain_id: self.plan.genesis.evm_chain_id,
            gas_limit: 21_000,
            to: NOBODY,
            ..TxEip1559::default()
        };
        let flaw = match self.random.below(5) {
            0 => {
                request.chain_id ^= 1;
                "a transaction for another chain"
            }
            1 => {
                request.nonce = 1 << 32;
                "a nonce that is too far ahead"
            }
            2 => {
                request.max_priority_fee_per_gas = 1;
                "a tip above the fee cap"
            }
            3 => {
                request.gas_limit -= 1;
                "a transaction without the gas for itself"
            }
            _ => {
                request.value = U256::ONE;
                "a transfer of more than the balance"
            }
        };
        let account = self.new_account();
        (flaw, self.sign_ethereum(account, request))
    }
}
