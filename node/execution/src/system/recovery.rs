//! Decodes and verifies a *recovery*: the document, signed by the committee, that restarts a group after a permanent
//! loss of quorum. The contract, the leader, the voters and syncing nodes must agree, so all use these functions.

use std::collections::BTreeSet;

use alloy_sol_types::SolCall;
use althing_crypto::{AccountSignature, Suite};
use althing_governance::abi::recoverCall;
use althing_governance::{Governance, RecoveryRefusal};
use althing_types::recovery::AccountSignatureBytes;
use althing_types::{Address, B256, Recovery};

/// Decodes the quorum-recovery document (which restarts a group that lost its quorum) from the call data of `recover`,
/// which must begin with the Keccak-256 selector.
pub(super) fn decode_recovery(input: &[u8]) -> Result<Recovery, RecoveryRefusal> {
    let call = recoverCall::abi_decode(input).map_err(|error| RecoveryRefusal::Document(error.to_string()))?;
    Recovery::decode(&call.document).map_err(|error| RecoveryRefusal::Document(error.to_string()))
}

/// Returns the accounts that signed a quorum-recovery document (which restarts a group that lost its quorum).
///
/// # Errors
///
/// Fails if any signature is invalid.
pub fn recovery_signers(recovery: &Recovery, suite: &dyn Suite) -> Result<BTreeSet<Address>, RecoveryRefusal> {
    let digest = recovery.digest(suite.hash_fn());
    let signer = |(index, bytes): (usize, &AccountSignatureBytes)| {
        let signature = AccountSignature::from_bytes(bytes);
        let signer = signature.and_then(|signature| suite.recover_account(&digest, &signature));
        signer.map_err(|_| RecoveryRefusal::Signature(index))
    };
    recovery.signatures.iter().enumerate().map(signer).collect()
}

/// Validates a quorum-recovery document (which restarts a group that lost its quorum) against the newest block, given
/// that block's height and hash and the governance state after it.
///
/// # Errors
///
/// Returns the requirement that the recovery does not meet.
pub fn check_recovery(
    governance: &Governance,
    recovery: &Recovery,
    newest: (u64, B256),
    suite: &dyn Suite,
) -> Result<(), RecoveryRefusal> {
    governance.check_recovery(recovery, newest, &recovery_signers(recovery, suite)?)
}
