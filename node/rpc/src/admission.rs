//! Admission of a call on any transport: first `sdk_allowlist` and the permission read, then `flow_control.limit_req`.

use althing_types::GroupId;
use althing_types::rpc_code::{NOT_ON_ALLOWLIST, UNAUTHORIZED};

use crate::backend::{GroupUnavailable, HOW_TO_READ};
use crate::error::RpcError;
use crate::session::Session;

impl Session {
    /// Authorises and counts one call about a group, or about the node. A refused call costs other clients nothing. Administrators are
    /// neither counted nor refused, so no client can lock out the operator (ADR 0073).
    ///
    /// A group that does not run has neither lists nor a limit. The call is then one about the node, and its handler reports the group.
    pub(crate) fn admit(&self, id: Option<GroupId>) -> Result<(), RpcError> {
        if self.access.is_administrator() {
            return Ok(());
        }
        let group = id.and_then(|id| self.context.node.group(id).ok());
        match &group {
            Some(group) => self.access.authorize(&**group)?,
            None => self.authorize_node()?,
        }
        let of_group = group.and_then(|group| group.requests_per_second());
        let of_node = self.limits().requests_per_second;
        let limits = [of_group.map(|rate| (id, rate)), of_node.map(|rate| (None, rate))];
        self.context.request_rates.take(limits)
    }

    /// The running groups, each with the verdict of its lists on this client.
    pub(crate) fn verdicts(&self) -> impl Iterator<Item = (GroupId, Result<(), GroupUnavailable>)> {
        let node = &self.context.node;
        let verdict = |id| Some((id, self.access.authorize(&*node.group(id).ok()?)));
        node.groups().into_iter().filter_map(verdict)
    }

    /// Fails if groups run here and all refuse this client. It then learns nothing about the node either, such as its peers.
    pub(crate) fn authorize_node(&self) -> Result<(), RpcError> {
        let mut first = None;
        for (_, verdict) in self.verdicts() {
            let Err(why) = verdict else { return Ok(()) };
            first.get_or_insert(why);
        }
        let (code, remedy) = match first {
            None => return Ok(()),
            Some(GroupUnavailable::NotOnAllowlist(_)) => (
                NOT_ON_ALLOWLIST,
                "show a certificate whose public key is in a group's sdk_allowlist".to_owned(),
            ),
            Some(_) => (UNAUTHORIZED, format!("it needs the permission read; {HOW_TO_READ}")),
        };
        let message = format!("no group of this node admits this client: {remedy}");
        Err(RpcError::new(code, message))
    }
}
