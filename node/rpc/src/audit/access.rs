//! The access log: a line for each call that a client was allowed to make, and for each transaction that it has submitted. It is
//! off unless `log.access_lines_per_minute` is set.

use althing_types::{B256, GroupId};
use tracing::info;

use super::quotas::{CALL, Origin, TRANSACTION};
use super::{COMPLETE, summary};
use crate::backend::SubmitError;
use crate::limits::permits::ClientId;
use crate::session::Session;
use crate::types::check_shape;
use crate::work::Params;

impl Session {
    /// Writes a permitted call to the access log. `params` is the JSON of its parameters.
    pub(crate) fn log_call(&self, method: &str, group: Option<GroupId>, params: Params<'_>) {
        self.log_access(CALL, method, group, || {
            let params = params.unwrap_or("[]");
            // No handler accepts such parameters, and summarising them would take much memory.
            check_shape(params, self.limits()).map_or_else(|_| "…".to_owned(), |()| summary::of(params))
        });
    }

    /// Writes to the access log that the client uses a topic of FISCO's channel, for messages or for block notifications.
    pub(crate) fn log_topic(&self, method: &str, topic: &str) {
        self.log_access(CALL, method, None, || summary::value(topic));
    }

    /// Writes the pool's decision about a submitted transaction to the access log. A rejection counts as a call, because
    /// anybody can make rejected transactions, and could otherwise use up the quota for accepted ones.
    pub(crate) fn log_submission(&self, method: &str, group: GroupId, result: &Result<B256, SubmitError>) {
        match result {
            Ok(hash) => self.log_access(TRANSACTION, method, Some(group), || hash.to_string()),
            Err(why) => self.log_access(CALL, method, Some(group), || summary::rejection(why)),
        }
    }

    fn log_access(&self, kind: &'static str, method: &str, group: Option<GroupId>, what: impl FnOnce() -> String) {
        let Some(quotas) = &self.context.access_quotas else {
            return;
        };
        let subject = self.access.subject().unwrap_or_else(|| match &self.client_id {
            ClientId::Address(address) => format!("anonymous at {address}"),
            _ => "anonymous at localhost".to_owned(),
        });
        if quotas.admits(kind, Origin::of(&self.access), &subject) {
            info!(
                target: COMPLETE,
                audit = kind,
                subject,
                token_id = self.access.token_id(),
                peer = self.peer.map(display),
                group = group.map(display),
                method,
                what = what(),
                "a client used the node"
            );
        }
    }
}
