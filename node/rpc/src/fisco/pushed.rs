//! Builds the receipts that are pushed to channel clients. A transaction that was rejected or dropped gets a synthetic
//! receipt with one of FISCO's error statuses.

use althing_types::{Address, B256, Bloom};
use serde_json::json;

use crate::backend::{BackendError, Dropped, GroupBackend, SubmitError};
use crate::error::RpcError;
use crate::fisco::error;
use crate::fisco::objects::ReceiptObject;
use crate::fisco::proofs::receipt_with_proofs;
use crate::fisco::result::{refusal_status, status_name};
use crate::response_writer::ResponseWriter;
use crate::session::Session;
use crate::types::Quantity;

const UNKNOWN: u32 = 1;
const INVALID_NONCE: u32 = 6;
const BLOCK_LIMIT_CHECK_FAIL: u32 = 16;
const TRANSACTION_REFUSED: u32 = 29;

/// A transaction that a FISCO SDK client has submitted, with what is needed to build its receipt later.
#[derive(Clone, Debug)]
pub(crate) struct Submitted {
    pub(crate) hash: B256,
    /// The expiry height of a FISCO transaction. `None` for an Ethereum transaction, or if it was not found in the
    /// pool.
    block_limit: Option<u64>,
    /// FISCO's status code and the reason, if the pool rejected the transaction.
    refusal: Option<(u32, String)>,
    /// Whether the client asked for Merkle proofs in the receipt.
    with_proofs: bool,
}

impl Submitted {
    pub(crate) fn accepted(group: &dyn GroupBackend, hash: B256, with_proofs: bool) -> Self {
        let pooled = group.pending_transaction(&hash);
        Self {
            hash,
            block_limit: pooled.and_then(|it| Some(it.transaction.fisco()?.request.block_limit)),
            refusal: None,
            with_proofs,
        }
    }

    /// Creates the record of a transaction that the pool rejected. Returns `None` if the group is not ready, for which
    /// FISCO has no receipt status.
    pub(crate) fn refused(group: &dyn GroupBackend, raw: &[u8], why: &SubmitError) -> Option<Self> {
        Some(Self {
            refusal: Some((refusal_status(why)?, why.to_string())),
            hash: group.hash_fn()(raw),
            block_limit: None,
            with_proofs: false,
        })
    }

    /// Returns whether the transaction was rejected or has left the pool, so that its receipt can be built. A committed
    /// transaction leaves the pool only after it is in the ledger.
    pub(crate) fn is_decided(&self, group: &dyn GroupBackend) -> bool {
        self.refusal.is_some() || group.pending_transaction(&self.hash).is_none()
    }

    /// Returns the receipt to push, as JSON. A failure to read it becomes a synthetic receipt with an error status,
    /// because the SDK waits for nothing else. This fails only if the receipt can be sent later: the node has no
    /// memory for it now, or its block is disputed. An error status would make the client send the transaction again.
    pub(crate) fn receipt(
        &self,
        session: &Session,
        writer: &ResponseWriter,
        group: &dyn GroupBackend,
    ) -> Result<String, RpcError> {
        let (status, message) = match &self.refusal {
            Some(refusal) => refusal.clone(),
            None => match self.committed(session, writer, group) {
                Ok(Some(receipt)) => return Ok(receipt),
                Ok(None) => self.dropped(group),
                Err(error) if error == RpcError::no_memory() || error.is_forked() => return Err(error),
                Err(error) => (
                    UNKNOWN,
                    format!("the transaction may be committed, but its receipt cannot be sent: {error}"),
                ),
            },
        };
        // SDKs decode these fields whatever the status is.
        let receipt = json!({
            "transactionHash": self.hash, "status": Quantity(status.into()), "statusMsg": status_name(status), "message": message,
            "blockHash": B256::ZERO, "blockNumber": "0x0", "transactionIndex": "0x0", "root": B256::ZERO, "gasUsed": "0x0",
            "from": Address::ZERO, "to": Address::ZERO, "contractAddress": Address::ZERO,
            "input": "0x", "output": "0x", "logs": [], "logsBloom": Bloom::ZERO,
        });
        Ok(Box::<str>::from(writer.write(&receipt)?).into())
    }

    /// Returns the transaction's receipt as JSON, or `None` if it is not in a block.
    fn committed(
        &self,
        session: &Session,
        writer: &ResponseWriter,
        group: &dyn GroupBackend,
    ) -> Result<Option<String>, RpcError> {
        let mined = match group.receipt(&self.hash) {
            // The transaction has just left the pool, so the blocks that this node lacks do not matter.
            Ok(None) | Err(BackendError::MaybeOlder { .. } | BackendError::Syncing { .. }) => return Ok(None),
            Ok(Some(mined)) => mined,
            Err(error) => return Err(error.into()),
        };
        let json = if self.with_proofs {
            receipt_with_proofs(session, writer, group, &mined)?
        } else {
            let height = mined.mined.location.height;
            let view = group.header(height)?.ok_or_else(|| error::no_block_number(height))?;
            writer.write(&ReceiptObject::new(&mined, view.header.state_root))?
        };
        Ok(Some(Box::<str>::from(json).into()))
    }

    fn dropped(&self, group: &dyn GroupBackend) -> (u32, String) {
        match (self.block_limit, group.dropped(&self.hash)) {
            (Some(limit), _) if limit <= group.head().height => (
                BLOCK_LIMIT_CHECK_FAIL,
                format!("no block up to its block limit {limit} has the transaction; sign it again"),
            ),
            (_, Some(reason @ Dropped::NonceUsed)) => (INVALID_NONCE, reason.to_string()),
            (_, Some(reason)) => (TRANSACTION_REFUSED, reason.to_string()),
            (_, None) => (
                TRANSACTION_REFUSED,
                "the transaction was dropped from this node's pool: another one took its nonce or randomid, or no block can hold it"
                    .to_owned(),
            ),
        }
    }
}
