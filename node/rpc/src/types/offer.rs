//! The fields of a call object that only a transaction needs.

use alloy_primitives::U128;
use serde::Deserialize;
use serde_json::value::RawValue;

use crate::backend::Offer;
use crate::error::RpcError;
use crate::types::Quantity;

/// Read from the same object as [`super::CallArguments`].
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct OfferArguments {
    #[serde(rename = "type")]
    kind: Option<Quantity>,
    gas_price: Option<U128>,
    max_fee_per_gas: Option<U128>,
    max_priority_fee_per_gas: Option<U128>,
    access_list: Option<serde::de::IgnoredAny>,
    blob_versioned_hashes: Option<Vec<serde::de::IgnoredAny>>,
    pub(crate) authorization_list: Option<Box<RawValue>>,
}

impl OfferArguments {
    /// The type that is named, or else the one that the other fields imply. A missing price is the lowest that is valid.
    pub(crate) fn offer(&self) -> Result<Offer, RpcError> {
        if self.gas_price.is_some() && self.max_fee_per_gas.or(self.max_priority_fee_per_gas).is_some() {
            return Err(RpcError::invalid(
                "both gasPrice and (maxFeePerGas or maxPriorityFeePerGas) specified",
            ));
        }
        let kind = match (self.kind, self.gas_price) {
            _ if self
                .blob_versioned_hashes
                .as_ref()
                .is_some_and(|hashes| !hashes.is_empty()) =>
            {
                3
            }
            (Some(Quantity(named)), _) => named,
            _ if self.authorization_list.is_some() => 4,
            (None, Some(_)) => u64::from(self.access_list.is_some()),
            (None, None) => 2,
        };
        let Ok(kind @ (0..=2 | 4)) = u8::try_from(kind) else {
            return Err(RpcError::invalid(format!("transaction type {kind} is not accepted")));
        };
        let tip = self.max_priority_fee_per_gas.unwrap_or_default().to();
        let max_fee = self.gas_price.or(self.max_fee_per_gas).map_or(tip, |fee| fee.to());
        if max_fee < tip {
            return Err(RpcError::invalid(format!(
                "maxFeePerGas ({max_fee}) < maxPriorityFeePerGas ({tip})"
            )));
        }
        Ok(Offer { kind, max_fee, tip })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn type_and_prices_follow_from_the_fields_that_are_given() {
        for (json, expected) in [
            ("{}", Some((2, 0, 0))),
            (r#"{"gasPrice":"0x5"}"#, Some((0, 5, 0))),
            (r#"{"gasPrice":"0x5","accessList":[]}"#, Some((1, 5, 0))),
            (r#"{"type":"0x0"}"#, Some((0, 0, 0))),
            (r#"{"maxPriorityFeePerGas":"0x3"}"#, Some((2, 3, 3))),
            (r#"{"authorizationList":[{}]}"#, Some((4, 0, 0))),
            (r#"{"maxPriorityFeePerGas":"0x3","maxFeePerGas":"0x2"}"#, None),
            (r#"{"gasPrice":"0x3","maxFeePerGas":"0x3"}"#, None),
            (r#"{"blobVersionedHashes":["0x01"]}"#, None),
        ] {
            let offer = serde_json::from_str::<OfferArguments>(json).unwrap().offer();
            assert_eq!(offer.ok().map(|it| (it.kind, it.max_fee, it.tip)), expected, "{json}");
        }
    }
}
