//! Enforces the request rate limit `flow_control.limit_req`, with a token bucket for the node and one for each group
//! (ADR 0073).

use std::collections::HashMap;
use std::time::Instant;

use althing_types::GroupId;
use althing_types::bucket::Bucket;
use althing_types::rpc_code::OVER_RATE;
use parking_lot::Mutex;

use crate::error::RpcError;

/// Identifies a rate limit: its group (`None` for the whole node) and its requests per second. The rate is part of the
/// key, because a group may restart with a different one.
type Limit = (Option<GroupId>, u32);

/// The token buckets for the request rate limits of the node and its groups.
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
    /// Charges one request to each of the given rate limits, or fails without charging if any is exhausted. Requests
    /// refused by one group's limit thus do not use up the node's.
    pub(crate) fn take(&self, limits: [Option<Limit>; 2]) -> Result<(), RpcError> {
        if limits == [None, None] {
            return Ok(());
        }
        let mut buckets = self.buckets.lock();
        let now = self.began.elapsed();
        for cost in [0, 1] {
            for limit @ (_, rate) in limits.into_iter().flatten() {
                let bucket = buckets.entry(limit).or_insert_with(|| Bucket::new(rate.into(), now));
                if !bucket.take(cost, now).is_zero() && cost == 0 {
                    return Err(used_up(limit));
                }
            }
        }
        Ok(())
    }
}

fn used_up((group, rate): Limit) -> RpcError {
    let owner = group.map_or_else(|| "this node".to_owned(), |id| format!("group {id} on this node"));
    let message =
        format!("Over QPS limit: {owner} serves {rate} requests a second (flow_control.limit_req); ask again later");
    RpcError::new(OVER_RATE, message)
}
