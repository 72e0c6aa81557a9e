//! The faults that a bridge agent reports.

use serde::{Deserialize, Serialize};

/// A fault that the bridge agent reports, with a description and a remedy. The texts never contain an endpoint's URL.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    pub cause: Cause,
    /// A description of the fault, as a sentence without a full stop.
    pub message: String,
    /// What an administrator should do about the fault, as a sentence without a full stop.
    pub remedy: String,
}

/// The kinds of fault that a bridge agent reports, ordered from most to least severe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Cause {
    /// The locked tokens do not cover the wrapped tokens and the undelivered transfers.
    Deficit,
    /// A chain has lost final blocks, and the owners have not yet resumed the bridge in a new epoch.
    Unreconciled,
    /// One agency can fork a group of the bridge or decides its votes, and so could be paid twice for the same tokens.
    UnsafeGroup,
    /// The contracts are missing, or their code or references to each other are not those of a bridge.
    WrongContracts,
    /// The bridge agent's configuration file, or a file that it refers to, is unreadable or invalid.
    BadConfig,
    /// The endpoints serve a chain with another id.
    WrongChain,
    /// No answer has a majority of the endpoints, or an answer contradicts itself.
    EndpointsDisagree,
    /// Too few endpoints answer.
    Unreachable,
    /// The bridge agent has not yet read both chains, or one of them lags.
    CatchingUp,
    /// The contracts do not list the bridge agent's account as a validator.
    NotASigner,
    /// The bridge agent's key is in a hardware security module that cannot be used.
    SignerUnavailable,
    /// The bridge agent's account cannot pay for a transaction.
    NoGas,
    /// A chain refuses the bridge agent's transactions, or does not include them.
    TransactionsStuck,
    /// A signer has published entries that no honest agent makes, such as a signature for a transfer that does not exist.
    FalseSignature,
    /// A JSON-RPC endpoint fails, is slow or contradicts the majority, but enough others work.
    EndpointFaulty,
    /// The destination chain refuses a signed transfer for now.
    Undeliverable,
    /// The contracts differ from the manifest.
    SettingsDiffer,
}

impl Cause {
    /// All causes, from most to least severe.
    pub const ALL: [Self; 17] = [
        Self::Deficit,
        Self::Unreconciled,
        Self::UnsafeGroup,
        Self::WrongContracts,
        Self::BadConfig,
        Self::WrongChain,
        Self::EndpointsDisagree,
        Self::Unreachable,
        Self::CatchingUp,
        Self::NotASigner,
        Self::SignerUnavailable,
        Self::NoGas,
        Self::TransactionsStuck,
        Self::FalseSignature,
        Self::EndpointFaulty,
        Self::Undeliverable,
        Self::SettingsDiffer,
    ];

    /// Returns the cause's name as used in JSON, metric labels and the reasons of Kubernetes conditions.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Deficit => "Deficit",
            Self::Unreconciled => "Unreconciled",
            Self::UnsafeGroup => "UnsafeGroup",
            Self::WrongContracts => "WrongContracts",
            Self::BadConfig => "BadConfig",
            Self::WrongChain => "WrongChain",
            Self::EndpointsDisagree => "EndpointsDisagree",
            Self::Unreachable => "Unreachable",
            Self::CatchingUp => "CatchingUp",
            Self::NotASigner => "NotASigner",
            Self::SignerUnavailable => "SignerUnavailable",
            Self::NoGas => "NoGas",
            Self::TransactionsStuck => "TransactionsStuck",
            Self::FalseSignature => "FalseSignature",
            Self::EndpointFaulty => "EndpointFaulty",
            Self::Undeliverable => "Undeliverable",
            Self::SettingsDiffer => "SettingsDiffer",
        }
    }

    /// Returns whether a problem with this cause stops the bridge agent from signing transfers.
    pub fn stops(self) -> bool {
        self <= Self::NotASigner
    }

    /// Returns whether this cause is only a warning, so that the bridge agent keeps working and stays ready.
    pub fn is_warning(self) -> bool {
        self >= Self::FalseSignature
    }
}
