//! The reasons for which a permission check refuses a transaction or a call frame.

use alloy_primitives::hex;
use alloy_sol_types::{Revert, SolError};
use althing_types::permissions::Permission;
use althing_types::{Address, Bytes, HashFn, U256};

use crate::evm_hash::{error_output, selector};
use crate::receipt::status;

/// Bytes of a contract's own revert data that are quoted beside a refusal.
const QUOTED_BYTES_MAX: usize = 256;

/// A missing permission. Contracts can read the message as revert data, so its wording is part of the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, thiserror::Error)]
pub(crate) enum DenialReason {
    /// The account is frozen.
    #[error("account {0:#x} is frozen; a vote of the committee can unfreeze it (unfreezeAccount of 0x1008)")]
    Account(Address),
    /// The contract is frozen.
    #[error(
        "contract {0:#x} is frozen; one of its managers or a seat of the committee can unfreeze it (unfreeze of 0x1007)"
    )]
    Contract(Address),
    /// Not everybody may deploy.
    #[error(
        "account {0:#x} may not deploy contracts; a vote (grantOperator of 0x1008) or a seat of the committee (insert of \
         _sys_tables_ at 0x1005) can permit it"
    )]
    Deployment(Address),
    /// No entry of a permission covers the account.
    #[error(
        "account {1:#x} may not {0}: permission {0} of this group does not admit it; a vote of the committee or an administrator of \
         the permission can add it"
    )]
    Unlisted(Permission, Address),
    /// A contract creates one for a signer that may not deploy.
    #[error(
        "account {account:#x} may not deploy, and contract {creator:#x} is no factory in permission deploy of this group; a vote of \
         the committee can add either"
    )]
    NoFactory {
        /// The transaction's signer.
        account: Address,
        creator: Address,
    },
    /// Not everybody may write there.
    #[error(
        "account {account:#x} may not write to contract {contract:#x}; one of its managers can permit it (grantWrite of 0x1005)"
    )]
    Write {
        /// The transaction's signer.
        account: Address,
        /// The owner of the storage.
        contract: Address,
    },
    /// Only the first frame of FISCO's format is refused for this.
    #[error("there is no contract at {0:#x}; check the address and the group")]
    NoContract(Address),
}

impl DenialReason {
    /// FISCO's status number.
    pub(crate) const fn status(self) -> u32 {
        match self {
            Self::Account(_) => status::ACCOUNT_FROZEN,
            Self::NoContract(_) => status::CALL_ADDRESS_ERROR,
            Self::Contract(_) => status::CONTRACT_FROZEN,
            Self::Deployment(_) | Self::Unlisted(..) | Self::NoFactory { .. } | Self::Write { .. } => {
                status::PERMISSION_DENIED
            }
        }
    }

    /// The revert data of the refusal.
    pub(crate) fn output(self, hash: HashFn) -> Bytes {
        error_output(&self.to_string(), hash)
    }

    /// The revert data of a transaction whose contract met this refusal and then reverted with `own`.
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

/// The text of an `Error(string)` as compilers lay it out. Receipts depend on the result, so no library decides what is lenient.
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
        ];
        let messages = all.map(|reason| reason.to_string().replace(&format!("{account:#x}"), "A"));
        assert_eq!(
            messages,
            [
                "account A is frozen; a vote of the committee can unfreeze it (unfreezeAccount of 0x1008)",
                "contract A is frozen; one of its managers or a seat of the committee can unfreeze it (unfreeze of 0x1007)",
                "account A may not deploy contracts; a vote (grantOperator of 0x1008) or a seat of the committee (insert of _sys_tables_ at 0x1005) can permit it",
                "account A may not send: permission send of this group does not admit it; a vote of the committee or an administrator of the permission can add it",
                "account A may not deploy, and contract A is no factory in permission deploy of this group; a vote of the committee can add either",
                "account A may not write to contract A; one of its managers can permit it (grantWrite of 0x1005)"
            ]
        );
    }
}
