//! The addresses of a bridge, and the calls and digests that follow from them.

use std::collections::BTreeMap;

use alloy_primitives::{Address, B256, U256, eip191_hash_message, keccak256};
use althing_bridge_types::{Config, Side, Sides};

use crate::abi::{Call, Mailbox, Router};
use crate::key::Signature;
use crate::message::Message;
use crate::settings::OnChain;

/// Hyperlane's number for a chain: its id if that fits 32 bits, and otherwise a hash of it.
pub fn domain(chain_id: u64) -> u32 {
    u32::try_from(chain_id).unwrap_or_else(|_| {
        let [first, second, third, fourth, ..] = keccak256(chain_id.to_be_bytes()).0;
        // The ids of public chains are nearly all in the lower half.
        u32::from_be_bytes([first | 0x80, second, third, fourth])
    })
}

/// The contracts on one chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Contracts {
    pub chain_id: u64,
    pub domain: u32,
    /// The address in `spec.contracts`. It has created the others, in this order.
    pub founder: Address,
    pub safe_code: Address,
    /// The owner of everything.
    pub safe: Address,
    pub multi_send: Address,
    pub multisig_code: Address,
    /// Hyperlane's module that checks the validators' signatures.
    pub multisig: Address,
    pub mailbox: Address,
    pub hook: Address,
    /// The lock on the foreign chain, the twin on the group.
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

    /// All that the founder creates, with their names in messages.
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
}

/// A bridge as its manifest names it. Only [`crate::verify`] tells whether it exists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Deployment {
    /// On the foreign chain.
    pub token: Address,
    pub sides: Sides<Contracts>,
}

impl Deployment {
    pub fn new(token: Address, chain_ids: Sides<u64>, founders: Sides<Address>) -> Self {
        let sides = Sides::from_fn(|side| Contracts::new(chain_ids[side], founders[side]));
        Self { token, sides }
    }

    pub fn of(config: &Config) -> Self {
        let chain_ids = Sides::from_fn(|side| config.chains[side].chain_id);
        let founders = Sides::from_fn(|side| config.chains[side].contracts);
        Self::new(config.token, chain_ids, founders)
    }

    /// The token or its twin.
    pub const fn token_on(&self, side: Side) -> Address {
        match side {
            Side::Foreign => self.token,
            Side::Home => self.sides.home.router,
        }
    }

    /// The call that begins a transfer. A deposit first needs an approval of the router.
    pub fn transfer(&self, origin: Side, recipient: Address, amount: U256) -> Call {
        let function = Router::transferRemoteCall {
            destination: self.sides[origin.other()].domain,
            recipient: recipient.into_word(),
            amount,
        };
        Call::new(self.sides[origin].router, &function)
    }

    /// The message of a transfer.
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

    /// Reads the message of a `Dispatch`. None unless it is a transfer of this bridge from `origin`.
    pub fn decode(&self, origin: Side, bytes: &[u8]) -> Option<Message> {
        Message::decode(bytes).filter(|it| *it == self.message(origin, it.nonce, it.recipient, it.amount))
    }

    /// Hyperlane's checkpoint, with the mailbox in place of a Merkle tree and the destination's era in place of its root.
    fn checkpoint(&self, origin: Side, message: &Message, era: u64) -> (B256, B256, [u8; 4]) {
        let tree = self.sides[origin].mailbox.into_word();
        (tree, U256::from(era).into(), message.nonce.to_be_bytes())
    }

    /// The digest that validators sign.
    pub fn digest(&self, origin: Side, message: &Message, era: u64) -> B256 {
        let (tree, root, index) = self.checkpoint(origin, message, era);
        let domain = keccak256([&message.origin.to_be_bytes()[..], &tree[..], b"HYPERLANE"].concat());
        eip191_hash_message(keccak256(
            [&domain[..], &root[..], &index[..], &message.id()[..]].concat(),
        ))
    }

    /// The call that delivers with exactly these signatures, which must be in the order of the validators.
    pub fn process(&self, origin: Side, message: &Message, era: u64, signatures: &[Signature]) -> Call {
        let (tree, root, index) = self.checkpoint(origin, message, era);
        let mut metadata = [&tree[..], &root[..], &index[..]].concat();
        metadata.extend(signatures.iter().flat_map(Signature::bytes));
        let function = Mailbox::processCall {
            metadata: metadata.into(),
            message: message.encode(),
        };
        Call::new(self.sides[origin.other()].mailbox, &function)
    }

    /// The call that delivers, if enough of the destination's present validators are among the checked `signatures` of its era.
    pub fn delivery(
        &self,
        origin: Side,
        message: &Message,
        destination: &OnChain,
        signatures: &BTreeMap<Address, Signature>,
    ) -> Option<Call> {
        let needed = usize::from(destination.threshold);
        let signed = destination.validators.iter().filter_map(|it| signatures.get(it));
        let signed: Vec<_> = signed.take(needed).copied().collect();
        (signed.len() == needed).then(|| self.process(origin, message, destination.era, &signed))
    }
}
