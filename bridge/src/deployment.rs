//! The addresses of a bridge's contracts, and the messages, digests and calls of transfers between them. All addresses
//! on a chain are derived from that of its `Founder` contract, without I/O.

use std::collections::BTreeMap;

use alloy_primitives::{Address, B256, U256, eip191_hash_message, keccak256};
use alloy_sol_types::SolStruct;
use althing_bridge_types::{Config, Side, Sides};

use crate::abi::{Call, Hook, Mailbox, Pause, Router};
use crate::key::Signature;
use crate::message::Message;
use crate::safe::signing_domain;
use crate::settings::OnChain;

/// Returns the Hyperlane domain (a 32-bit chain identifier) for `chain_id`: the id itself if it fits, and otherwise a
/// hash of it.
pub fn domain(chain_id: u64) -> u32 {
    u32::try_from(chain_id).unwrap_or_else(|_| {
        let [first, second, third, fourth, ..] = keccak256(chain_id.to_be_bytes()).0;
        // Set the top bit to avoid collisions: nearly all public chains have ids below 2^31.
        u32::from_be_bytes([first | 0x80, second, third, fourth])
    })
}

/// The addresses of a bridge's contracts on one chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Contracts {
    pub chain_id: u64,
    pub domain: u32,
    /// The `Founder` contract, whose address is given in the Bridge's `spec.contracts`. It creates the other contracts,
    /// in the order of the following fields.
    pub founder: Address,
    pub safe_code: Address,
    /// The Safe multi-signature wallet that owns the bridge's contracts on this chain.
    pub safe: Address,
    pub multi_send: Address,
    pub multisig_code: Address,
    /// Hyperlane's module that checks the validators' signatures.
    pub multisig: Address,
    pub mailbox: Address,
    pub hook: Address,
    /// Hyperlane's token router. It holds the locked tokens on the foreign chain, and is the wrapped token on the
    /// group.
    pub router: Address,
}

impl Contracts {
    fn new(chain_id: u64, founder: Address) -> Self {
        Self {
            chain_id,
            domain: domain(chain_id),
            founder,
            safe_code: founder.create(1),
            safe: founder.create(2),
            multi_send: founder.create(3),
            multisig_code: founder.create(4),
            multisig: founder.create(5),
            mailbox: founder.create(6),
            hook: founder.create(7),
            router: founder.create(8),
        }
    }

    /// Returns the display name and address of each contract that the `Founder` contract creates, in order of creation.
    pub const fn created(&self) -> [(&'static str, Address); 8] {
        [
            ("Safe's code", self.safe_code),
            ("Safe", self.safe),
            ("Safe's MultiSend", self.multi_send),
            ("security module's code", self.multisig_code),
            ("security module", self.multisig),
            ("mailbox", self.mailbox),
            ("hook", self.hook),
            ("router", self.router),
        ]
    }

    /// Returns the display name and address of every contract: the `Founder`, and those that it creates.
    pub fn all(&self) -> impl Iterator<Item = (&'static str, Address)> + use<> {
        [("founder", self.founder)].into_iter().chain(self.created())
    }
}

/// The addresses of a bridge on both chains, as derived from its manifest. Use [`crate::verify`] to check that the
/// contracts exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Deployment {
    /// The address of the bridged ERC-20 token on the foreign chain.
    pub token: Address,
    pub sides: Sides<Contracts>,
}

impl Deployment {
    /// Derives all contract addresses from those of the two `Founder` factory contracts that create them.
    pub fn new(token: Address, chain_ids: Sides<u64>, founders: Sides<Address>) -> Self {
        let sides = Sides::from_fn(|side| Contracts::new(chain_ids[side], founders[side]));
        Self { token, sides }
    }

    /// Returns the deployment that a bridge agent's configuration describes.
    pub fn of(config: &Config) -> Self {
        let chain_ids = Sides::from_fn(|side| config.chains[side].chain_id);
        let founders = Sides::from_fn(|side| config.chains[side].contracts);
        Self::new(config.token, chain_ids, founders)
    }

    /// Returns the token's address on `side`: the original on the foreign chain, or the wrapped token on the group.
    pub const fn token_on(&self, side: Side) -> Address {
        match side {
            Side::Foreign => self.token,
            Side::Home => self.sides.home.router,
        }
    }

    /// Returns the call that sends `amount` from the chain `origin` to `recipient` on the other chain. Before a
    /// transfer from the foreign chain, the sender must give the router an ERC-20 allowance.
    pub fn transfer(&self, origin: Side, recipient: Address, amount: U256) -> Call {
        let function = Router::transferRemoteCall {
            destination: self.sides[origin.other()].domain,
            recipient: recipient.into_word(),
            amount,
        };
        Call::new(self.sides[origin].router, &function)
    }

    /// Builds the Hyperlane message for a transfer from the chain `origin`.
    pub fn message(&self, origin: Side, nonce: u32, recipient: Address, amount: U256) -> Message {
        let from = &self.sides[origin];
        let to = &self.sides[origin.other()];
        Message {
            nonce,
            origin: from.domain,
            sender: from.router,
            destination: to.domain,
            receiver: to.router,
            recipient,
            amount,
        }
    }

    /// Decodes the message in a mailbox's `Dispatch` event. Returns `None` unless it is a transfer of this bridge from
    /// `origin`.
    pub fn decode(&self, origin: Side, bytes: &[u8]) -> Option<Message> {
        Message::decode(bytes).filter(|it| *it == self.message(origin, it.nonce, it.recipient, it.amount))
    }

    /// Returns the Merkle tree address, root and index of the Hyperlane checkpoint for `message`. This bridge has no
    /// Merkle tree, and fills them with the origin's mailbox, the id of the destination's last resumption
    /// and the message's nonce.
    fn checkpoint(&self, origin: Side, message: &Message, destination: &OnChain) -> (B256, B256, [u8; 4]) {
        let tree = self.sides[origin].mailbox.into_word();
        (tree, destination.state_id, message.nonce.to_be_bytes())
    }

    /// Returns the digest that the bridge's validators sign to approve `message`. It covers the state id of
    /// `destination`, so the signatures count only until that side is paused or resumed.
    pub fn digest(&self, origin: Side, message: &Message, destination: &OnChain) -> B256 {
        let (tree, root, index) = self.checkpoint(origin, message, destination);
        let domain = keccak256([&message.origin.to_be_bytes()[..], &tree[..], b"HYPERLANE"].concat());
        eip191_hash_message(keccak256(
            [&domain[..], &root[..], &index[..], &message.id()[..]].concat(),
        ))
    }

    /// Returns the call that delivers `message` to the destination's mailbox with exactly these `signatures`. They must
    /// be in the order of the validator list.
    pub fn process(&self, origin: Side, message: &Message, destination: &OnChain, signatures: &[Signature]) -> Call {
        let (tree, root, index) = self.checkpoint(origin, message, destination);
        let mut metadata = [&tree[..], &root[..], &index[..]].concat();
        metadata.extend(signatures.iter().flat_map(Signature::bytes));
        let function = Mailbox::processCall {
            metadata: metadata.into(),
            message: message.encode(),
        };
        Call::new(self.sides[origin.other()].mailbox, &function)
    }

    /// Returns the call that delivers `message`, or `None` if too few of the destination's current validators have
    /// signed. The caller must have verified `signatures` against the digest for `destination`.
    pub fn delivery(
        &self,
        origin: Side,
        message: &Message,
        destination: &OnChain,
        signatures: &BTreeMap<Address, Signature>,
    ) -> Option<Call> {
        let signed = threshold_of(destination, signatures)?;
        Some(self.process(origin, message, destination, &signed))
    }

    /// Returns the digest that agents sign to pause `side` in its present state.
    pub fn pause_digest(&self, side: Side, on_chain: &OnChain) -> B256 {
        let Contracts { chain_id, hook, .. } = self.sides[side];
        Pause {
            stateId: on_chain.state_id,
        }
        .eip712_signing_hash(&signing_domain(chain_id, hook))
    }

    /// Returns the call that pauses `side`, or `None` if too few of its validators have signed. The caller must have verified
    /// `signatures` against [`Self::pause_digest`].
    pub fn pause(&self, side: Side, on_chain: &OnChain, signatures: &BTreeMap<Address, Signature>) -> Option<Call> {
        let function = Hook::pauseCall {
            stateId: on_chain.state_id,
            signatures: threshold_of(on_chain, signatures)?
                .iter()
                .flat_map(Signature::bytes)
                .collect(),
        };
        Some(Call::new(self.sides[side].hook, &function))
    }
}

/// Returns the signatures of a threshold of the validators, in the order of their list, or `None` if too few have signed.
fn threshold_of(on_chain: &OnChain, signatures: &BTreeMap<Address, Signature>) -> Option<Vec<Signature>> {
    let needed = usize::from(on_chain.threshold);
    let signed = on_chain.validators.iter().filter_map(|it| signatures.get(it));
    let signed: Vec<_> = signed.take(needed).copied().collect();
    (signed.len() == needed).then_some(signed)
}
