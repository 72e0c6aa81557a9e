//! Parses the block parameter of Ethereum's methods: a tag, a number, a hash or an EIP-1898 object.

use std::fmt;

use althing_types::B256;
use althing_types::text::shortened;
use serde::de::value::MapAccessDeserializer;
use serde::de::{Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};

use crate::backend::{BackendError, GroupBackend};
use crate::error::RpcError;
use crate::types::Quantity;

/// The block that a request refers to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum BlockSelector {
    /// The newest block. The tags `latest`, `safe` and `finalized` all select it, because every committed block is
    /// final.
    #[default]
    Head,
    /// The tag `pending`. It also selects the newest block, but calls run in the next block's environment, and nonces
    /// include pooled transactions.
    Pending,
    /// The tag `earliest`, which selects the genesis block.
    Earliest,
    /// The block at this height.
    Height(u64),
    Hash(B256),
}

impl BlockSelector {
    /// Returns the height of the selected block, or `None` if it does not exist. Fails if the node lacks the blocks to
    /// know that, or if the block is on the chain from which the group took its state.
    pub(crate) fn find(&self, group: &dyn GroupBackend) -> Result<Option<u64>, BackendError> {
        let head = group.head().height;
        match self {
            Self::Head | Self::Pending => Ok(Some(head)),
            Self::Earliest => Ok(Some(group.info().genesis_height)),
            Self::Height(height) if *height <= head => group.info().require_own(*height).map(|()| Some(*height)),
            Self::Height(_) => group.require_caught_up().map(|()| None),
            Self::Hash(hash) => group.height_of(hash),
        }
    }

    /// Returns the height of the selected block, and fails if it does not exist.
    pub(crate) fn resolve(&self, group: &dyn GroupBackend) -> Result<u64, RpcError> {
        self.find(group)?.ok_or_else(|| match self {
            Self::Hash(hash) => RpcError::no_block(format_args!("no block has the hash {hash}")),
            Self::Height(height) => RpcError::no_block(format_args!(
                "block {height} is above the head, {}",
                group.head().height
            )),
            Self::Earliest => RpcError::no_block("earliest"),
            Self::Head | Self::Pending => RpcError::no_block("latest"),
        })
    }

    fn parse(text: &str) -> Option<Self> {
        match text {
            "latest" | "safe" | "finalized" => Some(Self::Head),
            "pending" => Some(Self::Pending),
            "earliest" => Some(Self::Earliest),
            hash if hash.len() == 66 => hash.parse().ok().map(Self::Hash),
            number => Quantity::parse(number).map(Self::Height),
        }
    }
}

struct SelectorVisitor;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Eip1898 {
    block_number: Option<Quantity>,
    block_hash: Option<B256>,
}

impl<'de> Visitor<'de> for SelectorVisitor {
    type Value = BlockSelector;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("latest, earliest, pending, safe, finalized, a block number in hex, a block hash, or an object with blockNumber or blockHash")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<BlockSelector, E> {
        let shown = || shortened(text, 80);
        BlockSelector::parse(text).ok_or_else(|| E::invalid_value(serde::de::Unexpected::Str(&shown()), &self))
    }

    fn visit_u64<E: Error>(self, height: u64) -> Result<BlockSelector, E> {
        Ok(BlockSelector::Height(height))
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<BlockSelector, A::Error> {
        match Eip1898::deserialize(MapAccessDeserializer::new(map))? {
            Eip1898 {
                block_number: Some(height),
                block_hash: None,
            } => Ok(BlockSelector::Height(height.0)),
            Eip1898 {
                block_number: None,
                block_hash: Some(hash),
            } => Ok(BlockSelector::Hash(hash)),
            _ => Err(A::Error::custom(
                "either blockNumber or blockHash is accepted, not both and not neither",
            )),
        }
    }
}

impl<'de> Deserialize<'de> for BlockSelector {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(SelectorVisitor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn safe_and_finalized_are_the_latest_block_and_eip_1898_is_read() {
        let read = |json: &str| serde_json::from_str::<BlockSelector>(json);
        for tag in ["latest", "safe", "finalized"] {
            assert_eq!(read(&format!("{tag:?}")).unwrap(), BlockSelector::Head);
        }
        assert_eq!(read("\"pending\"").unwrap(), BlockSelector::Pending);
        assert_eq!(read("\"earliest\"").unwrap(), BlockSelector::Earliest);
        assert_eq!(read("\"0x10\"").unwrap(), BlockSelector::Height(16));
        assert_eq!(read("{\"blockNumber\":\"0x10\"}").unwrap(), BlockSelector::Height(16));
        let hash = B256::repeat_byte(7);
        assert_eq!(read(&format!("\"{hash}\"")).unwrap(), BlockSelector::Hash(hash));
        assert_eq!(
            read(&format!("{{\"blockHash\":\"{hash}\",\"requireCanonical\":true}}")).unwrap(),
            BlockSelector::Hash(hash)
        );
        for wrong in [
            "\"newest\"",
            "{}",
            "\"16\"",
            "true",
            &format!("{{\"blockNumber\":\"0x1\",\"blockHash\":\"{hash}\"}}"),
        ] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }
}
