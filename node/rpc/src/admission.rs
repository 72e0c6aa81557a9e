//! Decides whether a call may run, on any transport. It checks the group's `sdk_allowlist` and read permission first,
//! and then the rate limit `flow_control.limit_req`.

use althing_types::GroupId;
use althing_types::rpc_code::{NOT_ON_ALLOWLIST, UNAUTHORIZED};
use althing_types::tokens::Role;

use crate::audit;
use crate::backend::{AGENCY_MISSING, GroupUnavailable, HOW_TO_READ};
use crate::error::RpcError;
use crate::session::Session;

impl Session {
    /// Authorises one call about the group `id`, or about the node if `None`, and charges it to the rate limits. A
    /// refused call is not charged. Administrators are exempt, so that no client can lock out the operator (ADR 0073).
    ///
    /// A group that is not running has no access lists or rate limit. The call is then treated as one about the node,
    /// and its handler reports that the group is unavailable.
    pub(crate) fn admit(&self, id: Option<GroupId>) -> Result<(), RpcError> {
        if self.access.is_administrator() {
            return Ok(());
        }
        let group = id.and_then(|id| self.context.node.group(id).ok());
        let verdict = match &group {
            Some(group) => self.access.authorize(&**group).map_err(RpcError::from),
            None => self.authorize_node(),
        };
        verdict.inspect_err(|refusal| self.audit_refusal(refusal))?;
        let of_group = group.and_then(|group| group.requests_per_second());
        let of_node = self.limits().requests_per_second;
        let limits = [of_group.map(|rate| (id, rate)), of_node.map(|rate| (None, rate))];
        self.context.request_rates.take(limits)
    }

    /// Authorises a call of the administrative `method`, and writes it to the audit log. `group` is the group that it names.
    pub(crate) fn admit_administration(&self, method: &str, group: Option<GroupId>) -> Result<(), RpcError> {
        let verdict = self.access.authorize_admin(method);
        let subject = self.access.subject();
        let subject = subject.as_deref().unwrap_or("anonymous");
        match verdict {
            Ok(()) => audit::administrative_call(subject, self.peer, method, group),
            Err(_) => audit::refused_administration(subject, self.peer, method),
        }
        verdict
    }

    /// Checks that the client's token, if it has one, permits it to submit transactions to `group`.
    pub(crate) fn authorize_sending(&self, group: GroupId) -> Result<(), RpcError> {
        if self.access.token_allows(Role::Send, group) {
            return Ok(());
        }
        let message = format!(
            "the token may only read group {group}; request one with the role send (`althing app admit --account`)"
        );
        let refusal = RpcError::new(UNAUTHORIZED, message);
        self.audit_refusal(&refusal);
        Err(refusal)
    }

    /// Writes a refused call to the audit log, if the client has presented a credential.
    fn audit_refusal(&self, refusal: &RpcError) {
        if let Some(subject) = self.access.subject() {
            let cause = refusal.message.split(';').next().unwrap_or_default();
            audit::refused_access(&subject, self.access.token_id(), self.peer, cause);
        }
    }

    /// Returns each running group with the result of checking this client against its allowlist and read permission.
    pub(crate) fn verdicts(&self) -> impl Iterator<Item = (GroupId, Result<(), GroupUnavailable>)> {
        let node = &self.context.node;
        let verdict = |id| Some((id, self.access.authorize(&*node.group(id).ok()?)));
        node.groups().into_iter().filter_map(verdict)
    }

    /// Checks that the client may query the node itself, for example for its peers. Fails if the node runs at least one
    /// group and all of them refuse the client.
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
            Some(GroupUnavailable::NotInToken(_)) => (UNAUTHORIZED, "its token is for other groups".to_owned()),
            Some(GroupUnavailable::AgencyNotPermitted(_)) => {
                (UNAUTHORIZED, format!("the permission read {AGENCY_MISSING}"))
            }
            Some(_) => (UNAUTHORIZED, format!("it needs the permission read; {HOW_TO_READ}")),
        };
        let message = format!("no group of this node admits this client: {remedy}");
        Err(RpcError::new(code, message))
    }
}
