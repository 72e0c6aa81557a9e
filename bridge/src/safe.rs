//! Reads the Safe (a multi-signature wallet) that owns a bridge's contracts on one chain, and builds its transactions.

use std::collections::BTreeMap;

use alloy_primitives::{Address, B256, U256};
use alloy_sol_types::{Eip712Domain, SolCall, SolStruct};

use crate::abi::{Call, Safe, SafeTx};
use crate::deployment::Contracts;
use crate::key::Signature;
use crate::rpc::{Block, Client, Error};

/// The sentinel address that marks the start and end of a Safe's linked lists of owners and modules.
pub(crate) const SENTINEL: Address = Address::with_last_byte(1);
const DELEGATE_CALL: u8 = 1;

/// The owners of a Safe, and what its next transaction needs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SafeState {
    /// The owners, in the order of the Safe's linked list.
    pub owners: Vec<Address>,
    /// The number of owners that must sign a transaction.
    pub threshold: u8,
    /// The number of transactions that the Safe has executed, which is the nonce of the next one.
    pub nonce: u64,
}

impl SafeState {
    /// Reads the state of the Safe at the address `safe`. Fails if a request fails, or if no Safe is there.
    pub async fn read(client: &Client, safe: Address, block: Block) -> Result<Self, Error> {
        let block = client.pin(block).await?;
        Ok(Self {
            owners: client.call(safe, &Safe::getOwnersCall, block).await?,
            threshold: client.call(safe, &Safe::getThresholdCall, block).await?.saturating_to(),
            nonce: client.call(safe, &Safe::nonceCall, block).await?.saturating_to(),
        })
    }
}

/// Returns the EIP-712 domain of the messages that `contract` checks.
pub(crate) fn signing_domain(chain_id: u64, contract: Address) -> Eip712Domain {
    Eip712Domain {
        chain_id: Some(U256::from(chain_id)),
        verifying_contract: Some(contract),
        ..Eip712Domain::default()
    }
}

/// A batch of calls that a Safe multi-signature wallet executes atomically.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SafeTransaction {
    /// The digest that the owners sign. It covers the chain, the Safe and its nonce.
    pub hash: B256,
    safe: Address,
    message: SafeTx,
}

impl SafeTransaction {
    /// Creates the transaction that makes `calls` from the Safe in `contracts`, under the Safe's `nonce`.
    pub fn new(contracts: &Contracts, nonce: u64, calls: &[Call]) -> Self {
        let packed = calls.iter().flat_map(|call| {
            let length = U256::from(call.data.len()).to_be_bytes::<32>();
            [&[0][..], &call.to[..], &[0; 32], &length, &call.data].concat()
        });
        let transactions = packed.collect();
        // With no gas and no price stated, a failing call reverts all and leaves the nonce unused.
        let message = SafeTx {
            to: contracts.multi_send,
            data: Safe::multiSendCall { transactions }.abi_encode().into(),
            operation: DELEGATE_CALL,
            nonce: U256::from(nonce),
            ..SafeTx::default()
        };
        let domain = signing_domain(contracts.chain_id, contracts.safe);
        Self {
            hash: message.eip712_signing_hash(&domain),
            safe: contracts.safe,
            message,
        }
    }

    /// Returns the call that executes this transaction, which any account may send, or `None` if too few current owners
    /// have signed. The caller must have verified `signatures`.
    pub fn execution(&self, safe: &SafeState, signatures: &BTreeMap<Address, Signature>) -> Option<Call> {
        let needed = usize::from(safe.threshold);
        // A Safe requires signatures in ascending order of the signers' addresses.
        let of_owners = signatures.iter().filter(|(it, _)| safe.owners.contains(it));
        let signed: Vec<_> = of_owners.take(needed).map(|(_, it)| it.bytes()).collect();
        let function = Safe::execTransactionCall {
            to: self.message.to,
            data: self.message.data.clone(),
            operation: self.message.operation,
            signatures: signed.concat().into(),
            ..Safe::execTransactionCall::default()
        };
        (signed.len() == needed).then(|| Call::new(self.safe, &function))
    }
}
