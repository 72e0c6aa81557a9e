//! Proposals: transactions of the bridge's Safes, which their owners sign by exchanging a file.
//!
//! The file comes from another company, so nothing in it is trusted. It has no description: a signer decodes the calls
//! itself. It names the chain and the Safe only so that a file for another bridge gets a clear error.

use std::collections::BTreeMap;

use alloy_primitives::{Address, FixedBytes};
use althing_bridge_types::Side;
use serde::{Deserialize, Serialize};

use crate::abi::Call;
use crate::deployment::{Contracts, Deployment};
use crate::key::Signature;
use crate::safe::SafeTransaction;

/// The content of a proposal's file: at most one Safe transaction for each chain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Proposal {
    pub transactions: Vec<Proposed>,
}

/// One Safe transaction of a proposal, with the signatures that it has so far.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Proposed {
    pub chain: Side,
    chain_id: u64,
    safe: Address,
    /// The Safe's nonce. Any other transaction with this nonce makes the signatures invalid.
    pub nonce: u64,
    pub calls: Vec<Call>,
    /// Signatures as `r`, `s` and `v`, by signer.
    signatures: BTreeMap<Address, FixedBytes<65>>,
}

/// The reason why a proposal cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ProposalError {
    #[error("it is not a proposal: {0}")]
    Malformed(#[from] serde_json::Error),
    #[error("it must have one transaction with at least one call, or one such transaction for each chain")]
    Shape,
    #[error("it is for the Safe {safe} of chain {chain_id}, which is not this bridge's")]
    OtherBridge { chain_id: u64, safe: Address },
    #[error("the signature of {0} is not for this transaction; the file was changed after it was signed")]
    Signature(Address),
    #[error("its transactions differ from those in the first file")]
    OtherProposal,
}

impl Proposal {
    /// Parses a proposal for `deployment` from JSON, and verifies its signatures.
    ///
    /// # Errors
    ///
    /// Fails if the text is malformed, names another bridge, or has an invalid signature.
    pub fn parse(json: &[u8], deployment: &Deployment) -> Result<Self, ProposalError> {
        let proposal: Self = serde_json::from_slice(json)?;
        let has_shape = match proposal.transactions.as_slice() {
            [_] => true,
            [first, second] => first.chain != second.chain,
            _ => false,
        };
        if !has_shape || proposal.transactions.iter().any(|it| it.calls.is_empty()) {
            return Err(ProposalError::Shape);
        }
        for proposed in &proposal.transactions {
            let Proposed { chain_id, safe, .. } = *proposed;
            let contracts = &deployment.sides[proposed.chain];
            if chain_id != contracts.chain_id || safe != contracts.safe {
                return Err(ProposalError::OtherBridge { chain_id, safe });
            }
            let hash = proposed.transaction(deployment).hash;
            for (signer, signature) in proposed.signatures() {
                if signature.signer(hash) != Some(signer) {
                    return Err(ProposalError::Signature(signer));
                }
            }
        }
        Ok(proposal)
    }

    /// Serialises the proposal as indented JSON.
    pub fn render(&self) -> String {
        // No key of a map is of a type that JSON lacks.
        serde_json::to_string_pretty(self).unwrap_or_default() + "\n"
    }

    /// Adds the signatures from another copy of the same proposal. Fails if `other` has other transactions.
    pub fn merge(&mut self, other: Self) -> Result<(), ProposalError> {
        let is_same = |(one, other): (&Proposed, &Proposed)| {
            one.chain == other.chain && one.nonce == other.nonce && one.calls == other.calls
        };
        let mut pairs = self.transactions.iter().zip(&other.transactions);
        if self.transactions.len() != other.transactions.len() || !pairs.all(is_same) {
            return Err(ProposalError::OtherProposal);
        }
        for (own, other) in self.transactions.iter_mut().zip(other.transactions) {
            own.signatures.extend(other.signatures);
        }
        Ok(())
    }
}

impl Proposed {
    /// Creates an unsigned transaction in which the Safe of `contracts`, on the chain `side`, makes `calls`.
    pub const fn new(side: Side, contracts: &Contracts, nonce: u64, calls: Vec<Call>) -> Self {
        Self {
            chain: side,
            chain_id: contracts.chain_id,
            safe: contracts.safe,
            nonce,
            calls,
            signatures: BTreeMap::new(),
        }
    }

    /// Returns the transaction of the Safe, with the digest that its owners sign.
    pub fn transaction(&self, deployment: &Deployment) -> SafeTransaction {
        SafeTransaction::new(&deployment.sides[self.chain], self.nonce, &self.calls)
    }

    /// Adds the signature of `signer`, which the caller has verified.
    pub fn add(&mut self, signer: Address, signature: Signature) {
        self.signatures.insert(signer, signature.bytes().into());
    }

    /// Returns the signatures by signer. The signers need not be owners of the Safe.
    pub fn signatures(&self) -> BTreeMap<Address, Signature> {
        let all = self.signatures.iter();
        all.map(|(signer, bytes)| (*signer, Signature::from_bytes(&bytes.0)))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use althing_bridge_types::Sides;

    use super::*;
    use crate::testing::key;

    fn deployment(founder: u8) -> Deployment {
        let chain_ids = Sides { foreign: 1, home: 2 };
        Deployment::new(
            Address::ZERO,
            chain_ids,
            Sides::from_fn(|_| Address::repeat_byte(founder)),
        )
    }

    fn pause(nonce: u64, signer: &str) -> Proposal {
        let deployment = deployment(1);
        let contracts = &deployment.sides.home;
        let call = Call::new(contracts.hook, &crate::abi::Hook::pauseCall::default());
        let mut proposed = Proposed::new(Side::Home, contracts, nonce, vec![call]);
        let key = key(signer).unwrap();
        proposed.add(key.address(), key.sign(proposed.transaction(&deployment).hash).unwrap());
        Proposal {
            transactions: vec![proposed],
        }
    }

    #[test]
    fn file_that_was_changed_or_is_for_another_bridge_is_refused() {
        let text = pause(7, "a").render();
        assert_eq!(Proposal::parse(text.as_bytes(), &deployment(1)).unwrap(), pause(7, "a"));
        for (text, founder, words) in [
            (
                text.replace("\"nonce\": 7", "\"nonce\": 8"),
                1,
                "changed after it was signed",
            ),
            (text.replace("0000\"", "0001\""), 1, "changed after it was signed"),
            (
                text.replace("\"nonce\"", "\"summary\": \"pause\", \"nonce\""),
                1,
                "unknown field",
            ),
            ("{\"transactions\": []}".to_owned(), 1, "at least one call"),
            (text, 2, "not this bridge's"),
        ] {
            let error = Proposal::parse(text.as_bytes(), &deployment(founder)).unwrap_err();
            assert!(error.to_string().contains(words), "{error}");
        }
    }

    #[test]
    fn only_copies_of_one_proposal_are_merged() {
        let mut proposal = pause(7, "a");
        proposal.merge(pause(8, "c")).unwrap_err();
        proposal.merge(pause(7, "b")).unwrap();
        assert_eq!(proposal.transactions[0].signatures().len(), 2);
    }
}
