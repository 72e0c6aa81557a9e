//! `flow_control.limit_req`: the requests a second of the node and of each group (ADR 0073).

use std::collections::HashMap;
use std::time::Instant;

use althing_types::GroupId;
use althing_types::bucket::Bucket;
use parking_lot::Mutex;

use crate::error::{OVER_RATE, RpcError};
use crate::fisco::named_group;
use crate::session::Session;
use crate::work::Params;

/// A group, or none for the node, with its requests a second. The rate is part of the key, because a group may start again with another.
type Limit = (Option<GroupId>, u32);

#[derive(Debug)]
pub(crate) struct RequestRates {
    began: Instant,
    buckets: Mutex<HashMap<Limit, Bucket>>,
}

impl Default for RequestRates {
    fn default() -> Self {
        Self {
            began: Instant::now(),
            buckets: Mutex::default(),
        }
    }
}

impl RequestRates {
    /// Charges all limits or none, so that the refused requests of one group cost the others nothing. Returns the limit that is used up.
    fn take(&self, limits: [Option<Limit>; 2]) -> Result<(), Limit> {
        if limits == [None, None] {
            return Ok(());
        }
        let mut buckets = self.buckets.lock();
        let now = self.began.elapsed();
        for cost in [0, 1] {
            for limit @ (_, rate) in limits.into_iter().flatten() {
                let bucket = buckets.entry(limit).or_insert_with(|| Bucket::new(rate.into(), now));
                if !bucket.take(cost, now).is_zero() && cost == 0 {
                    return Err(limit);
                }
            }
        }
        Ok(())
    }
}

impl Session {
    /// Counts one call, or refuses it. Administrators are neither counted nor refused, so no client can lock out the operator.
    pub(crate) fn count_request(&self, method: &str, params: Params<'_>) -> Result<(), RpcError> {
        if self.access.is_administrator() {
            return Ok(());
        }
        // Ethereum's methods have a prefix and mean the group of the path. FISCO's name it first.
        let id = if method.contains('_') {
            self.group_id().ok()
        } else {
            named_group(params)
        };
        // A client that a group refuses uses none of that group's allowance.
        let of_group = id.and_then(|id| self.group_of(id).ok()?.requests_per_second());
        let of_node = self.limits().requests_per_second;
        let limits = [of_group.map(|rate| (id, rate)), of_node.map(|rate| (None, rate))];
        self.context.request_rates.take(limits).map_err(|(group, rate)| {
            let owner = group.map_or_else(|| "this node".to_owned(), |id| format!("group {id} on this node"));
            let message = format!(
                "Over QPS limit: {owner} serves {rate} requests a second (flow_control.limit_req); ask again later"
            );
            RpcError::new(OVER_RATE, message)
        })
    }
}
