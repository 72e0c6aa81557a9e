//! The reasons for which a permission check refuses a transaction or a call frame.

use alloy_primitives::hex;
use alloy_sol_types::{Revert, SolError};
use althing_types::permissions::Permission;
use althing_types::{Address, Bytes, HashFn, U256};

use crate::evm_hash::{error_output, selector};
use crate::receipt::status;

/// The maximum number of bytes of a contract's own revert data that are quoted in a permission error.
const QUOTED_BYTES_MAX: usize = 256;

/// A missing permission. Contracts can read the message as revert data, so its wording is part of the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, thiserror::Error)]
pub(crate) enum DenialReason {
    /// The account is frozen: a governance vote has blocked its transactions.
    #[error("account {0:#x} is frozen; a vote of the committee can unfreeze it (unfreezeAccount of 0x1008)")]
    Account(Address),
    /// The contract is frozen, which blocks all calls to it.
    #[error(
        "contract {0:#x} is frozen; one of its managers can unfreeze it, unless a vote froze it, and so can a vote of the committee (unfreeze of 0x1007)"
    )]
    Contract(Address),
    /// Deployment is restricted by FISCO's list of deployers, and this account is not on it.
    #[error(
        "account {0:#x} may not deploy contracts; a vote of the committee (grantOperator of 0x1008, or insert of \
         _sys_tables_ at 0x1005) can permit it"
    )]
    Deployment(Address),
    /// The permission has not been granted to this account.
    #[error(
        "account {1:#x} may not {0}: permission {0} of this group does not admit it; an administrator of the permission can add \
         it (althing app admit), and so can a vote of the committee"
    )]
    Unlisted(Permission, Address),
    /// A contract tried to create another for a signer who may not deploy. Only contracts that governance has
    /// registered as factories may do that.
    #[error(
        "account {account:#x} may not deploy, and contract {creator:#x} is no factory in permission deploy of this group; a vote of \
         the committee can add either"
    )]
    NoFactory {
        /// The transaction's signer.
        account: Address,
        creator: Address,
    },
    /// The contract has a list of writers without the signer, and a call to it attempted to change the state.
    #[error(
        "account {account:#x} may not write to contract {contract:#x}, pay it, or make it send coins, emit events or change other contracts; one of its managers can permit it (grantWrite of 0x1005)"
    )]
    Write {
        /// The transaction's signer.
        account: Address,
        /// The contract that has the list.
        contract: Address,
    },
    /// Like `Write`, but the list has the signer, and lacks an account through which the call came.
    #[error(
        "the call to contract {contract:#x} came through {caller:#x}, which is not one of its writers; call the contract directly, or have one of its managers add that address if it is trusted (grantWrite of 0x1005)"
    )]
    WriteThrough { caller: Address, contract: Address },
    /// A FISCO-format transaction or call sent input to an address without code. Inner calls are not checked for this.
    #[error("there is no contract at {0:#x}; check the address and the group")]
    NoContract(Address),
}

impl DenialReason {
    /// Returns the FISCO status code for this denial.
    pub(crate) const fn status(self) -> u32 {
        match self {
            Self::Account(_) => status::ACCOUNT_FROZEN,
            Self::NoContract(_) => status::CALL_ADDRESS_ERROR,
            Self::Contract(_) => status::CONTRACT_FROZEN,
            Self::Deployment(_)
            | Self::Unlisted(..)
            | Self::NoFactory { .. }
            | Self::Write { .. }
            | Self::WriteThrough { .. } => status::PERMISSION_DENIED,
        }
    }

    /// Encodes this denial's message as `Error(string)` revert data.
    pub(crate) fn output(self, hash: HashFn) -> Bytes {
        error_output(&self.to_string(), hash)
    }

    /// Returns the revert data for a transaction in which an inner call was denied, and the contract then reverted with
    /// its `own` data. The result contains both messages.
    pub(crate) fn output_after(self, own: &[u8], hash: HashFn) -> Bytes {
        let text = message_in(own, hash).filter(|text| text.len() <= QUOTED_BYTES_MAX);
        let quoted = match text {
            _ if own.is_empty() || own == &self.output(hash)[..] => return self.output(hash),
            Some(text) => text.to_owned(),
            None => hex::encode_prefixed(own.get(..QUOTED_BYTES_MAX).unwrap_or(own)),
        };
        error_output(&format!("{quoted}; after this refusal: {self}"), hash)
    }
}

/// Extracts the message from `Error(string)` revert data in the layout that compilers produce. It is decoded by hand,
/// because receipts must not depend on how lenient a library is.
fn message_in(output: &[u8], hash: HashFn) -> Option<&str> {
    let words = output.strip_prefix(&selector(hash, Revert::SIGNATURE))?;
    let length = usize::try_from(U256::from_be_slice(words.get(32..64)?)).ok()?;
    str::from_utf8(words.get(64..)?.get(..length)?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Nodes with different wording would compute different blocks.
    #[test]
    fn messages_stay_as_in_protocol_version_1() {
        let account = Address::ZERO;
        let contract = Address::ZERO;
        let all = [
            DenialReason::Account(account),
            DenialReason::Contract(contract),
            DenialReason::Deployment(account),
            DenialReason::Unlisted(Permission::Send, account),
            DenialReason::NoFactory {
                account,
                creator: contract,
            },
            DenialReason::Write { account, contract },
            DenialReason::WriteThrough {
                caller: account,
                contract,
            },
        ];
        let messages = all.map(|reason| reason.to_string().replace(&format!("{account:#x}"), "A"));
        assert_eq!(
            messages,
            [
                "account A is frozen; a vote of the committee can unfreeze it (unfreezeAccount of 0x1008)",
                "contract A is frozen; one of its managers can unfreeze it, unless a vote froze it, and so can a vote of the committee (unfreeze of 0x1007)",
                "account A may not deploy contracts; a vote of the committee (grantOperator of 0x1008, or insert of _sys_tables_ at 0x1005) can permit it",
                "account A may not send: permission send of this group does not admit it; an administrator of the permission can add it (althing app admit), and so can a vote of the committee",
                "account A may not deploy, and contract A is no factory in permission deploy of this group; a vote of the committee can add either",
                "account A may not write to contract A, pay it, or make it send coins, emit events or change other contracts; one of its managers can permit it (grantWrite of 0x1005)",
                "the call to contract A came through A, which is not one of its writers; call the contract directly, or have one of its managers add that address if it is trusted (grantWrite of 0x1005)"
            ]
        );
    }
}
