//! The encoding of a token transfer as a Hyperlane message.

use alloy_primitives::{Address, B256, Bytes, U256, keccak256};

const VERSION: u8 = 3;

/// A Hyperlane message that carries one token transfer from the router contract on one chain to that on the other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Message {
    /// The transfer's sequence number on its origin chain, counted from 0 without gaps.
    pub nonce: u32,
    /// The Hyperlane domain (chain identifier) of the chain that sends the message.
    pub origin: u32,
    /// The address of the router contract on the origin chain.
    pub sender: Address,
    pub destination: u32,
    /// The address of the router contract on the destination chain.
    pub receiver: Address,
    /// The account that gets the tokens.
    pub recipient: Address,
    pub amount: U256,
}

impl Message {
    /// Encodes the message in Hyperlane's format, version 3.
    pub fn encode(&self) -> Bytes {
        let parts: [&[u8]; 8] = [
            &[VERSION],
            &self.nonce.to_be_bytes(),
            &self.origin.to_be_bytes(),
            &self.sender.into_word().0,
            &self.destination.to_be_bytes(),
            &self.receiver.into_word().0,
            &self.recipient.into_word().0,
            &self.amount.to_be_bytes::<32>(),
        ];
        parts.concat().into()
    }

    /// Decodes a message. Returns `None` unless `bytes` is exactly what [`Self::encode`] produces for it.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let number = |at: usize| Some(u32::from_be_bytes(*bytes.get(at..)?.first_chunk()?));
        let word = |at: usize| Some(B256::from(*bytes.get(at..)?.first_chunk::<32>()?));
        let message = Self {
            nonce: number(1)?,
            origin: number(5)?,
            sender: Address::from_word(word(9)?),
            destination: number(41)?,
            receiver: Address::from_word(word(45)?),
            recipient: Address::from_word(word(77)?),
            amount: word(109)?.into(),
        };
        (message.encode().as_ref() == bytes).then_some(message)
    }

    /// Returns the message id, which is the Keccak-256 hash of the encoded message.
    pub fn id(&self) -> B256 {
        keccak256(self.encode())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn other_bytes_never_give_the_same_message(at in 0..141_usize, flip in 1..=255_u8, length in 0..200_usize) {
            let message = Message {
                nonce: 1,
                origin: 2,
                sender: Address::repeat_byte(3),
                destination: 4,
                receiver: Address::repeat_byte(5),
                recipient: Address::repeat_byte(6),
                amount: U256::from(7),
            };
            let mut bytes = message.encode().to_vec();
            prop_assert_eq!(Message::decode(&bytes), Some(message));
            bytes[at] ^= flip;
            prop_assert_ne!(Message::decode(&bytes), Some(message));
            bytes.resize(length, 0);
            prop_assert!(length == 141 || Message::decode(&bytes).is_none());
        }
    }
}
