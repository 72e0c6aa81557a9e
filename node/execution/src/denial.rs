//! The reasons for which a permission check refuses a transaction or a call frame.

use althing_types::{Address, Bytes, HashFn};

use crate::evm_hash::error_output;
use crate::receipt::status;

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
            Self::Deployment(_) | Self::Write { .. } => status::PERMISSION_DENIED,
        }
    }

    /// The revert data of the refusal.
    pub(crate) fn output(self, hash: HashFn) -> Bytes {
        error_output(&self.to_string(), hash)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Nodes with different wording would compute different blocks.
    #[test]
    fn messages_stay_as_in_protocol_version_1() {
        let (account, contract) = (Address::ZERO, Address::ZERO);
        let all = [
            DenialReason::Account(account),
            DenialReason::Contract(contract),
            DenialReason::Deployment(account),
            DenialReason::Write { account, contract },
        ];
        let messages = all.map(|reason| reason.to_string().replace(&format!("{account:#x}"), "A"));
        assert_eq!(
            messages,
            [
                "account A is frozen; a vote of the committee can unfreeze it (unfreezeAccount of 0x1008)",
                "contract A is frozen; one of its managers or a seat of the committee can unfreeze it (unfreeze of 0x1007)",
                "account A may not deploy contracts; a vote (grantOperator of 0x1008) or a seat of the committee (insert of _sys_tables_ at 0x1005) can permit it",
                "account A may not write to contract A; one of its managers can permit it (grantWrite of 0x1005)"
            ]
        );
    }
}
