//! Parses the parameters of FISCO's methods, and looks up the groups and blocks that they name. Failures have FISCO's
//! error codes.

use std::fmt;
use std::sync::Arc;

use althing_types::text::shortened;
use althing_types::{B256, GroupId, Receipt};
use serde::de::{Error, Visitor};
use serde::{Deserialize, Deserializer};

use crate::backend::{BlockView, GroupBackend, HeaderView, MinedReceipt};
use crate::error::RpcError;
use crate::fisco::error;
use crate::session::Call;
use crate::types::Quantity;

/// Returns the group whose id is the first parameter. Fails if it is unavailable or the client may not read it.
pub(crate) fn group(call: &Call<'_>) -> Result<Arc<dyn GroupBackend>, RpcError> {
    let group = call.session.group_of(group_id(call)?);
    group.map_err(|why| call.session.explain(why, error::group))
}

/// Parses the first parameter as a group id.
pub(super) fn group_id(call: &Call<'_>) -> Result<GroupId, RpcError> {
    let number: Decimal = call.arguments.required(0, "groupID")?;
    number.group().ok_or_else(|| error::no_group(number.0))
}

/// Returns the group id in the first parameter, if it is valid, without parsing the other parameters. It accepts the
/// same forms as [`group`].
pub(crate) fn named_group(params: Option<&str>) -> Option<GroupId> {
    let first = params?.trim_start().strip_prefix('[')?;
    let number = Decimal::deserialize(&mut serde_json::Deserializer::from_str(first));
    number.ok()?.group()
}

/// Parses the parameter at `index` as a block height. Fails if it is above the head or below the genesis block.
pub(super) fn height(call: &Call<'_>, index: usize, group: &dyn GroupBackend) -> Result<u64, RpcError> {
    let Decimal(height) = call.arguments.required(index, "blockNumber")?;
    group.info().require_own(height).map_err(error::backend)?;
    if height <= group.head().height {
        Ok(height)
    } else {
        group.require_caught_up().map_err(error::backend)?;
        Err(error::no_block_number(height))
    }
}

/// Returns the height of the block whose hash is the parameter at `index`. Fails if the hash is unknown.
pub(super) fn height_of_hash(call: &Call<'_>, index: usize, group: &dyn GroupBackend) -> Result<u64, RpcError> {
    let hash: B256 = call.arguments.required(index, "blockHash")?;
    group
        .height_of(&hash)
        .map_err(error::backend)?
        .ok_or_else(|| error::no_block_hash(hash))
}

/// Returns the block at `height`, or FISCO's error if there is none.
pub(super) fn block(group: &dyn GroupBackend, height: u64) -> Result<BlockView, RpcError> {
    group
        .block(height)
        .map_err(error::backend)?
        .ok_or_else(|| error::no_block_number(height))
}

/// Returns the header at `height`, or FISCO's error if there is none.
pub(super) fn header(group: &dyn GroupBackend, height: u64) -> Result<HeaderView, RpcError> {
    let found = group.header(height).map_err(error::backend)?;
    found.ok_or_else(|| error::no_block_number(height))
}

/// Returns the receipts of the block at `height`, or FISCO's error if there is no such block.
pub(super) fn receipts(group: &dyn GroupBackend, height: u64) -> Result<Arc<Vec<Receipt>>, RpcError> {
    let found = group.receipts(height).map_err(error::backend)?;
    found.ok_or_else(|| error::no_block_number(height))
}

/// Returns the receipt of the transaction whose hash is the second parameter, or `None` if it is not committed. Fails
/// if the pool has dropped the transaction.
pub(super) fn mined_receipt(call: &Call<'_>, group: &dyn GroupBackend) -> Result<Option<MinedReceipt>, RpcError> {
    let hash: B256 = call.arguments.required(1, "transactionHash")?;
    match group.receipt(&hash).map_err(error::backend)? {
        None => group
            .dropped(&hash)
            .map_or(Ok(None), |reason| Err(RpcError::dropped(reason))),
        found => Ok(found),
    }
}

/// A numeric parameter, which may be a JSON number, a decimal string or a `0x`-prefixed hex string.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Decimal(pub(crate) u64);

impl Decimal {
    /// Converts the number to a group id, or returns `None` if it is out of range.
    pub(crate) fn group(self) -> Option<GroupId> {
        GroupId::try_from(u32::try_from(self.0).ok()?).ok()
    }
}

struct DecimalVisitor;

impl Visitor<'_> for DecimalVisitor {
    type Value = Decimal;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a number, such as 436, \"436\" or \"0x1b4\"")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Decimal, E> {
        let digits = !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
        let decimal = digits.then(|| text.parse().ok()).flatten();
        let shown = || shortened(text, 80);
        decimal
            .or_else(|| Quantity::parse(text))
            .map(Decimal)
            .ok_or_else(|| E::invalid_value(serde::de::Unexpected::Str(&shown()), &self))
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<Decimal, E> {
        Ok(Decimal(number))
    }
}

impl<'de> Deserialize<'de> for Decimal {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(DecimalVisitor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_json_decimal_text_or_hex_text() {
        for text in ["436", "\"436\"", "\"0x1b4\""] {
            assert_eq!(serde_json::from_str::<Decimal>(text).unwrap(), Decimal(436), "{text}");
        }
        for text in ["-1", "\"\"", "\"1b4\"", "\"+1\"", "null"] {
            assert!(serde_json::from_str::<Decimal>(text).is_err(), "{text}");
        }
    }
}
