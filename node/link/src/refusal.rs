//! Why the gateway refuses a call, and why a link is frozen. Contracts can read both, so their wording is part of the protocol.

use alloy_rlp::{Decodable, Encodable};

/// The reason why the gateway refuses a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LinkRefusal {
    #[error("this group has no open link to that chain id")]
    Closed,
    #[error("the link is frozen until a vote reopens it")]
    Frozen,
    #[error("the link has expired until a vote reopens it")]
    Expired,
    #[error("the recipient must be an ERC-7930 address with a chain id, and no system contract")]
    Recipient,
    #[error("a payload may have 4096 bytes")]
    Payload,
    #[error("a message may have one gasLimit, of at most 3000000")]
    GasLimit,
    #[error("a message cannot carry coins")]
    Value,
    #[error("these are not the sealers that the link knows")]
    OtherSealers,
    #[error("the proof is not valid under the peer's sealers and signing domain that the link knows")]
    Proof,
    #[error("the block does not change the sealers to those that were given")]
    NoChange,
    #[error("the receipt has no announcement for this link and generation")]
    NoAnnouncement,
    #[error("the announcement is from the future by this group's clock")]
    Future,
    #[error("the messages are not those that were announced")]
    OtherMessages,
    #[error("the proofs are not of two blocks at one height")]
    NoFork,
    #[error("no such message waits for its execution")]
    NotWaiting,
    #[error("a message is executed only by a transaction to the gateway itself, without coins")]
    NotDirect,
    #[error("the message's recipient is not a deployed contract")]
    NoContract,
    #[error("the transaction has too little gas for the gasLimit of the message")]
    TooLittleGas,
}

/// The reason why a link is frozen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Freeze {
    #[error("the peer has certified two blocks at one height")]
    Fork = 1,
    #[error("the peer has received messages that this group has not sent")]
    UnknownMessages = 2,
    #[error("the peer has sent other messages than this group has received")]
    OtherMessages = 3,
    #[error("the peer has lost messages that it had acknowledged")]
    LostMessages = 4,
}

impl Encodable for Freeze {
    fn encode(&self, out: &mut dyn alloy_rlp::BufMut) {
        (*self as u8).encode(out);
    }
}

impl Decodable for Freeze {
    fn decode(bytes: &mut &[u8]) -> alloy_rlp::Result<Self> {
        let number = u8::decode(bytes)?;
        let all = [
            Self::Fork,
            Self::UnknownMessages,
            Self::OtherMessages,
            Self::LostMessages,
        ];
        let found = all.into_iter().find(|it| *it as u8 == number);
        found.ok_or(alloy_rlp::Error::Custom("an unknown reason for a frozen link"))
    }
}
