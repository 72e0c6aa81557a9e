//! The filter object of `eth_getLogs`, `eth_newFilter` and `eth_subscribe`.

use althing_types::query::LogFilter;
use althing_types::rpc_code::SERVER;
use althing_types::{Address, B256};
use serde::Deserialize;

use crate::backend::GroupBackend;
use crate::error::RpcError;
use crate::limits::Limits;
use crate::types::BlockSelector;

/// The JSON filter parameter of `eth_getLogs`, `eth_newFilter` and log subscriptions.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct LogArguments {
    from_block: Option<BlockSelector>,
    to_block: Option<BlockSelector>,
    block_hash: Option<B256>,
    address: Option<OneOrMany<Address>>,
    topics: Option<Vec<Option<OneOrMany<Option<B256>>>>>,
}

#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum OneOrMany<T> {
    One(T),
    Many(Vec<T>),
}

impl<T> OneOrMany<T> {
    fn into_vec(self) -> Vec<T> {
        match self {
            Self::One(value) => vec![value],
            Self::Many(values) => values,
        }
    }
}

/// The blocks that a log filter covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RangeQuery {
    /// The single block with this hash.
    Hash(B256),
    /// An inclusive range of blocks. A missing bound means the newest block at the time of the query.
    Range {
        /// The first block to search, or `None` for the newest.
        from: Option<BlockSelector>,
        /// The last block to search, or `None` for the newest.
        to: Option<BlockSelector>,
    },
}

impl LogArguments {
    /// Validates the filter against the limits, and splits it into its block range and its addresses and topics.
    pub(crate) fn split(self, limits: &Limits) -> Result<(RangeQuery, LogFilter), RpcError> {
        let range = match (self.block_hash, self.from_block, self.to_block) {
            (Some(hash), None, None) => RangeQuery::Hash(hash),
            (None, from, to) => RangeQuery::Range { from, to },
            _ => {
                return Err(RpcError::invalid(
                    "cannot specify both blockHash and fromBlock/toBlock, choose one or the other",
                ));
            }
        };
        let addresses = self.address.map(OneOrMany::into_vec).unwrap_or_default();
        let given = self.topics.unwrap_or_default();
        if given.len() > 4 {
            return Err(RpcError::invalid(format!(
                "exceed max topics: found {}, an event has at most 4",
                given.len()
            )));
        }
        let alternatives = |any: Option<OneOrMany<Option<B256>>>| -> Vec<B256> {
            // A null among alternatives accepts everything, as a null in their place does.
            let alternatives = any.map(OneOrMany::into_vec).unwrap_or_default();
            alternatives.into_iter().collect::<Option<_>>().unwrap_or_default()
        };
        let topics: Vec<_> = given.into_iter().map(alternatives).collect();
        let values = addresses.len() + topics.iter().map(Vec::len).sum::<usize>();
        if values > limits.log_values {
            let limit = limits.log_values;
            return Err(RpcError::limit(format!(
                "the filter names {values} addresses and topics, at most {limit}"
            )));
        }
        Ok((range, LogFilter { addresses, topics }))
    }
}

impl RangeQuery {
    /// Returns the first and last height of the range. Fails if the range is reversed, extends beyond the head or names
    /// an unknown block.
    pub(crate) fn resolve(&self, group: &dyn GroupBackend) -> Result<(u64, u64), RpcError> {
        let head = group.head().height;
        let height = |selector: &Option<BlockSelector>| match selector.unwrap_or_default() {
            BlockSelector::Height(height) => Ok(height),
            other => other.resolve(group),
        };
        let (from, to) = match self {
            Self::Hash(hash) => {
                let height = group
                    .height_of(hash)?
                    .ok_or_else(|| RpcError::new(SERVER, "unknown block"))?;
                return Ok((height, height));
            }
            Self::Range { from, to } => (height(from)?, height(to)?),
        };
        // A range that ends with a tag asks for all events up to now, not only up to the block that a joining node has reached.
        let is_open = matches!(
            self,
            Self::Range {
                to: None | Some(BlockSelector::Head | BlockSelector::Pending),
                ..
            }
        );
        if is_open || to > head {
            group.require_caught_up()?;
        }
        if from > to {
            return Err(RpcError::invalid(format!(
                "invalid block range params: from {from} to {to}"
            )));
        }
        if to > head {
            return Err(RpcError::invalid(format!(
                "block range extends beyond current head block: to {to}, head {head}"
            )));
        }
        Ok((from, to))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn split(json: &str) -> Result<(RangeQuery, LogFilter), RpcError> {
        serde_json::from_str::<LogArguments>(json)
            .unwrap()
            .split(&Limits::default())
    }

    #[test]
    fn query_accepts_single_values_lists_and_null_topics() {
        let a = Address::repeat_byte(1);
        let t = B256::repeat_byte(2);
        let (_, one) = split(&format!(r#"{{"address":"{a}","topics":["{t}"]}}"#)).unwrap();
        let (_, many) = split(&format!(r#"{{"address":["{a}"],"topics":[["{t}"]]}}"#)).unwrap();
        assert_eq!(one, many);
        let (_, any) = split(&format!(r#"{{"address":null,"topics":[null,["{t}",null],[]]}}"#)).unwrap();
        let three_of_any = vec![Vec::new(); 3];
        assert_eq!((any.addresses, any.topics), (Vec::new(), three_of_any));
    }

    #[test]
    fn a_block_hash_excludes_a_range() {
        let hash = B256::repeat_byte(3);
        let both = split(&format!(r#"{{"blockHash":"{hash}","fromBlock":"0x1"}}"#)).unwrap_err();
        assert_eq!(both.code, althing_types::rpc_code::INVALID_PARAMS);
        assert_eq!(
            split(&format!(r#"{{"blockHash":"{hash}"}}"#)).unwrap().0,
            RangeQuery::Hash(hash)
        );
        assert!(split(r#"{"topics":[null,null,null,null,null]}"#).is_err());
    }
}
