//! The faults that an agent reports.

use serde::{Deserialize, Serialize};

/// A fault, in words that hold no URL.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    pub cause: Cause,
    /// A sentence without a full stop.
    pub message: String,
    /// The next step for an administrator, likewise.
    pub remedy: String,
}

/// The kinds of faults, the gravest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Cause {
    /// The locked tokens do not cover their twins and the transfers under way.
    Deficit,
    /// A chain has taken back final blocks, and the agencies have not yet reconciled both sides.
    Unreconciled,
    /// The contracts are missing, or their code or wiring is not that of a bridge.
    WrongContracts,
    /// The agent's file, or one that it names, cannot be used.
    BadConfig,
    /// The endpoints serve a chain with another id.
    WrongChain,
    /// No answer has a majority of the endpoints, or an answer contradicts itself.
    EndpointsDisagree,
    /// Too few endpoints answer.
    Unreachable,
    /// The agent has not yet read both chains, or one of them lags.
    CatchingUp,
    /// The contracts do not list the agent's account.
    NotASigner,
    /// The agent's account cannot pay for a transaction.
    NoGas,
    /// A chain refuses the agent's transactions, or does not include them.
    TransactionsStuck,
    /// A signer published a signature that is invalid, or for a transfer that does not exist.
    FalseSignature,
    /// An endpoint fails, is slow or is outvoted, and the others suffice.
    EndpointFaulty,
    /// The destination refuses a signed transfer for now.
    Undeliverable,
}

impl Cause {
    pub const ALL: [Self; 14] = [
        Self::Deficit,
        Self::Unreconciled,
        Self::WrongContracts,
        Self::BadConfig,
        Self::WrongChain,
        Self::EndpointsDisagree,
        Self::Unreachable,
        Self::CatchingUp,
        Self::NotASigner,
        Self::NoGas,
        Self::TransactionsStuck,
        Self::FalseSignature,
        Self::EndpointFaulty,
        Self::Undeliverable,
    ];

    /// The name in JSON, metrics and the reasons of conditions.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Deficit => "Deficit",
            Self::Unreconciled => "Unreconciled",
            Self::WrongContracts => "WrongContracts",
            Self::BadConfig => "BadConfig",
            Self::WrongChain => "WrongChain",
            Self::EndpointsDisagree => "EndpointsDisagree",
            Self::Unreachable => "Unreachable",
            Self::CatchingUp => "CatchingUp",
            Self::NotASigner => "NotASigner",
            Self::NoGas => "NoGas",
            Self::TransactionsStuck => "TransactionsStuck",
            Self::FalseSignature => "FalseSignature",
            Self::EndpointFaulty => "EndpointFaulty",
            Self::Undeliverable => "Undeliverable",
        }
    }

    /// Whether the agent signs no transfer meanwhile.
    pub fn stops(self) -> bool {
        self <= Self::NotASigner
    }

    /// Whether the agent still does all its work. Otherwise it is not ready.
    pub fn is_warning(self) -> bool {
        self >= Self::FalseSignature
    }

    /// Whether it can pass without an administrator.
    pub fn is_transient(self) -> bool {
        matches!(self, Self::Unreachable | Self::CatchingUp | Self::Undeliverable)
    }
}
