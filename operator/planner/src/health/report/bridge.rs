//! Builds the status of a Bridge from its planning result and the reports of its local agents.

use althing_bridge_types::{Cause, Problem};
use althing_crds::v1alpha1::BridgeSignerStatus;
use althing_types::Address;
use althing_types::permissions::{Grantee, Permission, Permissions};

use super::StatusContext;
use crate::health::status::{
    ConditionStatus, ConditionType, ConditionUpdate, NotReadyCause, ObjectRef, ObjectStatus, Progress, Reason,
    StatusDetails, progress_conditions,
};
use crate::kinds::bridge::PlannedBridge;
use crate::kinds::{Outcome, PlanError, inherited, progress};
use crate::name::{AgencyName, AgentName, BridgeName};
use crate::plan::agent::{AgentReport, ObservedAgent};
use crate::plan::{PodProblem, PodProblemKind, RpcSecurity};

/// The maximum number of entries in a Bridge's `status.signers`, as set by the CRD's schema.
const SIGNERS_MAX: usize = 64;

impl StatusContext<'_> {
    pub(super) fn bridge(&self, name: &BridgeName, outcome: &Outcome<PlannedBridge>) -> ObjectStatus {
        let object = ObjectRef::Bridge(name.clone());
        let Ok(planned) = outcome else {
            let last = self.last_details(&object);
            return self.status(object, progress_conditions(&progress(outcome)).to_vec(), last);
        };
        let errors: Vec<_> = planned
            .own
            .keys()
            .filter_map(|it| Some((it, self.agent_error(planned, it)?)))
            .collect();
        let signers = planned.accounts.iter().take(SIGNERS_MAX).map(|(agency, account)| {
            let found = errors
                .iter()
                .find(|(it, _)| *it == agency)
                .map(|(_, error)| cause_of(error));
            let is_suspended = inherited::suspends_agency(self.ctx.manifests, agency);
            let idle = if is_suspended { Reason::Suspended } else { Reason::Done };
            let reason = found.map_or(idle, |it| it.reason);
            BridgeSignerStatus {
                agency: agency.to_string(),
                account: format!("{account:#x}"),
                reason: planned.own.contains_key(agency).then(|| reason.as_str().to_owned()),
                message: found.map(|it| it.message.clone()),
            }
        });
        let signers = signers.collect();
        let reports: Vec<_> = planned
            .own
            .keys()
            .filter_map(|it| Some((it, self.agent_report(planned, it)?)))
            .collect();
        let state = match (overall(planned, &errors), &planned.hazard) {
            (Progress::Stalled(it), _) if it.reason == Reason::Deficit => Progress::Stalled(it),
            // Agents that cannot work cannot pause the bridge either, so both problems are shown.
            (Progress::Stalled(mut it), Some(PlanError::Stalled(hazard)))
                if it.reason != Reason::UnsafeGroup && planned.lack().is_none() =>
            {
                it.message = format!("{}; also, {}", it.message, hazard.message);
                Progress::Stalled(it)
            }
            (_, Some(hazard)) => hazard.clone().progress(),
            (Progress::Ready, None) => self
                .too_few_signers(planned)
                .map_or(Progress::Ready, PlanError::progress),
            (held, None) => held,
        };
        let mut found = progress_conditions(&state).to_vec();
        found.extend(planned.lack().is_none().then(|| in_sync(planned, &reports)));
        found.extend(disturbed(&reports));
        let details = StatusDetails {
            signers,
            ..StatusDetails::default()
        };
        self.status(object, found, details)
    }

    /// Returns a finding if suspended agencies leave a bridge with fewer signers than its threshold. Returns `None` if
    /// all local agents are suspended, because the Bridge then counts as suspended itself.
    fn too_few_signers(&self, planned: &PlannedBridge) -> Option<PlanError> {
        let is_suspended = |agency: &&AgencyName| inherited::suspends_agency(self.ctx.manifests, agency);
        let signers = &planned.bridge.signers;
        let suspended: Vec<_> = signers.keys().filter(is_suspended).map(AgencyName::as_str).collect();
        let left = signers.len() - suspended.len();
        let needed = usize::from(planned.bridge.settings.threshold);
        (left < needed && !planned.own.keys().all(|it| is_suspended(&it))).then(|| {
            let text = format!(
                "no transfer is delivered: it needs {needed} signers, and the suspension of {} leaves {left}; remove spec.suspend there",
                suspended.join(", ")
            );
            PlanError::pending(Reason::NotRunning, text)
        })
    }

    fn observed_agent(&self, planned: &PlannedBridge, agency: &AgencyName) -> Option<&ObservedAgent> {
        let name = AgentName::new(planned.bridge.name.clone(), agency.clone());
        if planned.bridge.contracts.is_some() {
            self.ctx.observed.services.agents.get(&name)
        } else {
            None
        }
    }

    fn agent_report(&self, planned: &PlannedBridge, agency: &AgencyName) -> Option<&AgentReport> {
        match self.observed_agent(planned, agency)? {
            ObservedAgent::Reports(report) => Some(report),
            _ => None,
        }
    }

    /// Returns why an agency's bridge agent is not working, or `None` if it works or is suspended.
    fn agent_error(&self, planned: &PlannedBridge, agency: &AgencyName) -> Option<PlanError> {
        if inherited::suspends_agency(self.ctx.manifests, agency) {
            return None;
        }
        let reported = self.agent_report(planned, agency).and_then(|it| it.obstacle.as_ref());
        // An agent that cannot be planned keeps running and reading the chains, so its serious findings come first.
        if let Some(grave) = reported.filter(|it| it.cause <= Cause::Unreconciled) {
            return Some(error_of(grave));
        }
        if let Err(error) = planned.own.get(agency)? {
            return Some(error.clone());
        }
        let is_refused = reported.is_some_and(|it| it.cause == Cause::TransactionsStuck);
        self.lacking_permission(planned, agency, is_refused)
            .or_else(|| match self.observed_agent(planned, agency) {
                None | Some(ObservedAgent::Stopped(None)) => {
                    Some(PlanError::pending(Reason::NotRunning, "it does not run yet"))
                }
                Some(ObservedAgent::Stopped(Some(problem))) => Some(stopped(problem)),
                Some(ObservedAgent::Silent) => {
                    Some(PlanError::pending(Reason::NotObserved, "it runs and has not answered"))
                }
                Some(ObservedAgent::Reports(_)) => reported.map(error_of),
            })
    }

    fn lacking_permission(&self, planned: &PlannedBridge, agency: &AgencyName, is_refused: bool) -> Option<PlanError> {
        let client = Client {
            agency: agency.as_str(),
            governance_account: *self.outcomes.accounts.get(agency)?,
            account: *planned.accounts.get(agency)?,
            has_certificate: self
                .ctx
                .placement
                .values()
                .any(|it| it.rpc_security == RpcSecurity::Tls),
            is_refused,
        };
        let group = &planned.bridge.group;
        let lack = client.lack(self.outcomes.chain_view(self.ctx, group)?.governance.permissions())?;
        Some(PlanError::pending(
            Reason::NotPermitted,
            format!("in Group {group}, {lack}"),
        ))
    }
}

/// The credentials of a bridge agent, for checking them against a group's read and send permissions.
struct Client<'a> {
    agency: &'a str,
    /// The governance account of the agent's agency.
    governance_account: Address,
    account: Address,
    /// Whether the agent authenticates with its agency's client certificate. Otherwise it uses its nodes'
    /// admin tokens, and may always read.
    has_certificate: bool,
    /// Whether the agent reports that its transactions are not getting through.
    is_refused: bool,
}

impl Client<'_> {
    fn lack(&self, permissions: &Permissions) -> Option<String> {
        let agency = self.agency;
        let account = self.account;
        let read = permissions.get(Permission::Read);
        let send = permissions.get(Permission::Send);
        if self.has_certificate
            && !read.is_open()
            && !read.name_client(self.governance_account, &format!("{agency}-sdk"))
        {
            return Some(format!(
                "it may not read; have the committee add certificate/{agency}/{agency}-sdk to permission read"
            ));
        }
        // The lists of administrators are not in the governance state, so only a refusal shows that the account is on none.
        let may_be_listed = !self.is_refused && send.entries().iter().any(|it| matches!(it, Grantee::Administrator(_)));
        let is_entry = [Grantee::Account, Grantee::Administrator]
            .iter()
            .any(|it| send.entries().contains(&it(account)));
        (!send.is_open() && !is_entry && !may_be_listed).then(|| {
            format!(
                "permission send does not name its account; have the committee add account/{account:#x}, or an administrator run \
                 addPermittedAccounts send {account:#x}"
            )
        })
    }
}

const fn cause_of(error: &PlanError) -> &NotReadyCause {
    let (PlanError::Pending(cause) | PlanError::Stalled(cause)) = error;
    cause
}

/// Derives a Bridge's overall state from the most serious problem among its agents. The message names one
/// agent and counts the others with the same reason.
fn overall(planned: &PlannedBridge, errors: &[(&AgencyName, PlanError)]) -> Progress {
    let lack = planned.lack();
    let of_agents = errors.iter().filter(|(_, error)| Some(error) != lack.as_ref());
    let rank = |error: &PlanError| {
        (
            cause_of(error).reason != Reason::Deficit,
            matches!(error, PlanError::Pending(_)),
        )
    };
    let Some((agency, gravest)) = of_agents.min_by_key(|(_, error)| rank(error)) else {
        return lack.map_or(Progress::Ready, PlanError::progress);
    };
    let NotReadyCause { reason, message } = cause_of(gravest);
    let others = match errors.iter().filter(|(_, it)| cause_of(it).reason == *reason).count() {
        0 | 1 => String::new(),
        all => format!(" and {} more", all - 1),
    };
    let found = NotReadyCause::new(*reason, format!("the agent of {agency}{others}: {message}"));
    match gravest {
        PlanError::Pending(_) => Progress::Reconciling(found),
        PlanError::Stalled(_) => Progress::Stalled(found),
    }
}

impl From<Cause> for Reason {
    /// Returns the reason under which the operator records an agent's problem in the conditions of its Bridge.
    fn from(cause: Cause) -> Self {
        match cause {
            Cause::Deficit => Self::Deficit,
            Cause::Unreconciled => Self::Unreconciled,
            Cause::UnsafeGroup => Self::UnsafeGroup,
            Cause::WrongContracts => Self::WrongContracts,
            Cause::BadConfig | Cause::WrongChain => Self::WrongEndpoints,
            Cause::EndpointsDisagree | Cause::Unreachable | Cause::EndpointFaulty => Self::EndpointsFail,
            Cause::CatchingUp => Self::Progressing,
            Cause::NotASigner => Self::NotASigner,
            Cause::SignerUnavailable => Self::SignerUnavailable,
            Cause::NoGas => Self::NoGas,
            Cause::TransactionsStuck | Cause::Undeliverable => Self::TransfersStuck,
            Cause::FalseSignature => Self::FalseSignature,
            Cause::SettingsDiffer => Self::ContractsDiffer,
        }
    }
}

fn error_of(problem: &Problem) -> PlanError {
    let reason = Reason::from(problem.cause);
    let text = format!("{}; {}", problem.message, problem.remedy);
    if problem.cause <= Cause::WrongChain {
        PlanError::stalled(reason, text)
    } else {
        PlanError::pending(reason, text)
    }
}

fn stopped(problem: &PodProblem) -> PlanError {
    let (reason, what) = match problem.kind {
        PodProblemKind::ImageCannotBePulled => (
            Reason::ImageCannotBePulled,
            "its image, which the operator's ALTHING_BRIDGE_IMAGE names, cannot be pulled",
        ),
        PodProblemKind::PodRefused => (Reason::PodRefused, "its pod was not admitted"),
        PodProblemKind::Unschedulable => (Reason::Unschedulable, "its pod cannot be scheduled"),
        PodProblemKind::ContainerCrashes => (Reason::ContainerCrashes, "it has ended"),
        _ => (Reason::PodCannotStart, "it cannot be started"),
    };
    PlanError::pending(reason, format!("{what}: {}", problem.message))
}

fn in_sync(planned: &PlannedBridge, reports: &[(&AgencyName, &AgentReport)]) -> ConditionUpdate {
    let update = |truth, reason, text: &str| ConditionUpdate::new(ConditionType::InSync, truth, reason, text);
    // A kubelet takes up to two minutes to bring a changed file into a pod.
    let declared = planned
        .bridge
        .settings_with(&planned.accounts)
        .ok()
        .map(|it| it.fingerprint());
    let current = reports.iter().find(|(_, it)| it.compared == declared);
    match current.map(|(_, it)| &it.difference) {
        None => update(
            ConditionStatus::Unknown,
            Reason::NotObserved,
            "no agent has compared the contracts with this manifest yet",
        ),
        Some(None) => update(
            ConditionStatus::True,
            Reason::InSync,
            "the contracts agree with the manifest",
        ),
        Some(Some(Problem { message, remedy, .. })) => update(
            ConditionStatus::False,
            Reason::ContractsDiffer,
            &format!("{message}; {remedy}"),
        ),
    }
}

fn disturbed(reports: &[(&AgencyName, &AgentReport)]) -> Option<ConditionUpdate> {
    let warnings = reports
        .iter()
        .filter_map(|(agency, it)| Some((agency, it.warning.as_ref()?)));
    let (agency, gravest) = warnings.min_by_key(|(_, it)| it.cause)?;
    let (PlanError::Pending(found) | PlanError::Stalled(found)) = error_of(gravest);
    let text = format!("the agent of {agency}: {}", found.message);
    Some(ConditionUpdate::new(
        ConditionType::Disturbed,
        ConditionStatus::True,
        found.reason,
        text,
    ))
}

#[cfg(test)]
mod tests {
    use althing_types::permissions::Grantees;

    use super::*;

    #[test]
    fn lacking_permission_is_named_with_its_entry() {
        let account = Address::repeat_byte(1);
        let lack = |permission, entry: &str, has_certificate, is_refused| {
            let mut permissions = Permissions::default();
            permissions.set(permission, Grantees::parse(permission, entry).unwrap());
            let client = Client {
                agency: "bank",
                governance_account: Address::repeat_byte(3),
                account,
                has_certificate,
                is_refused,
            };
            client.lack(&permissions).unwrap_or_default()
        };
        let [bank, shop] = [3, 4].map(|byte| format!("agency/{}", Address::repeat_byte(byte)));
        let own = format!("account/{account:#x}");
        let administrator = format!("administrator/{:#x}", Address::repeat_byte(2));
        assert_eq!(lack(Permission::Read, &bank, true, false), "");
        assert_eq!(lack(Permission::Read, &shop, false, false), "");
        assert!(lack(Permission::Read, &shop, true, false).contains("certificate/bank/bank-sdk"));
        assert_eq!(lack(Permission::Send, &own, true, true), "");
        assert!(lack(Permission::Send, "nobody", true, false).contains(&own));
        assert_eq!(lack(Permission::Send, &administrator, true, false), "");
        assert!(lack(Permission::Send, &administrator, true, true).contains(&own));
    }
}
