//! `eth_getTransactionBySenderAndNonce`, by which an application decides whether to send a transaction again.
//!
//! There is no index of nonces. An account's nonce only grows, so a binary search over past states finds the block that used one.

use althing_types::Address;
use althing_types::rpc_code::{NONCE_USED, PRUNED, SERVER};

use crate::backend::{BackendError, GroupBackend};
use crate::error::RpcError;
use crate::eth::objects::TransactionObject;
use crate::session::{Answer, Call};
use crate::types::Quantity;

/// Returns the committed or pooled transaction of a sender with a given nonce, or null if that nonce is unused.
///
/// A used nonce never gives null. It gives an error if the node no longer has the transaction, or there is none.
pub(super) fn transaction(call: &Call<'_>) -> Answer {
    let sender: Address = call.arguments.required(0, "sender")?;
    let Quantity(nonce) = call.arguments.required(1, "nonce")?;
    let group = call.group()?;
    // The pool first: a transaction leaves it only after its block can be read.
    let pending = group.pending_with_nonce(&sender, nonce);
    let head = group.head().height;
    if !is_used(&*group, &sender, nonce, head)? {
        if pending.is_none() {
            group.require_caught_up()?;
        }
        return call.answer(&pending.as_ref().map(|it| TransactionObject::new(it, None)));
    }
    let used = |code, reason: &str| RpcError {
        data: Some(NONCE_USED.to_owned()),
        ..RpcError::new(code, format!("{sender} has used its nonce {nonce}, but {reason}"))
    };
    let found = block_of_use(&*group, &sender, nonce, head).and_then(|height| group.block(height));
    let view = match found {
        Err(error @ BackendError::Pruned { .. }) => {
            return Err(used(PRUNED, &format!("this node cannot tell for what: {error}")));
        }
        other => other?,
    };
    let object = view.as_ref().and_then(|view| {
        let mut pairs = view.block.transactions.iter().zip(view.senders.iter());
        let index = pairs.position(|(it, from)| *from == sender && it.nonce() == Some(nonce))?;
        TransactionObject::of_block(view, index)
    });
    let otherwise = "not for a transaction in this group: an authorisation, the creation of a contract and an imported state \
                     also use nonces";
    call.answer(&object.ok_or_else(|| used(SERVER, otherwise))?)
}

/// Returns whether `sender` has used `nonce` in the state after block `height`.
fn is_used(group: &dyn GroupBackend, sender: &Address, nonce: u64, height: u64) -> Result<bool, BackendError> {
    Ok(group.account(sender, height)?.is_some_and(|it| it.nonce > nonce))
}

/// Returns the first height at which `nonce` is used, given that it is at `head`. Fails with [`BackendError::Pruned`] if the
/// node lacks the state before that block.
fn block_of_use(group: &dyn GroupBackend, sender: &Address, nonce: u64, head: u64) -> Result<u64, BackendError> {
    let genesis = group.info().genesis_height;
    let oldest = group.oldest().state.max(genesis);
    let (mut low, mut high) = (oldest, head);
    while low < high {
        let middle = low.midpoint(high);
        if is_used(group, sender, nonce, middle)? {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    if high == oldest && oldest > genesis {
        // This fails, with the names of the members that have older states.
        group.account(sender, oldest - 1)?;
    }
    Ok(high)
}
