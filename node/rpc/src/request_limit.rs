//! Charges a call to `flow_control.limit_req` of the node and of the group that it asks (ADR 0073).

use crate::error::{OVER_RATE, RpcError};
use crate::fisco::named_group;
use crate::session::Session;
use crate::work::Params;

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
