//! Builds the status of every object from the planning results and the nodes' reports. This file covers Consortium and
//! Agency objects, and the submodules cover the other kinds.

mod access;
mod backup;
mod bridge;
pub(crate) mod bundle_gossip;
mod ca_key;
mod group;
mod node;
pub(crate) mod problems;
mod signer;
mod store;
mod suspension;
mod voted_out;

use std::collections::{BTreeMap, BTreeSet};
use std::iter;

use jiff::Timestamp;

use crate::backup::restore;
use crate::exchange::bundle_gossip::received::Overlaid;
use crate::exchange::confirmed_keys::{accepted_key, under_key};
use crate::exchange::signing::Signatures;
use crate::governance::VotePlan;
use crate::health::status::{
    ConditionStatus, ConditionType, ConditionUpdate, ObjectRef, ObjectStatus, Progress, Reason, StatusDetails,
    abridge_list, conditions, progress_conditions,
};
use crate::kinds::agency::PlannedAgency;
use crate::kinds::agency::revoked::unlisted_tokens_note;
use crate::kinds::certificate::Certificate;
use crate::kinds::consortium::{PlannedConsortium, RevocationList};
use crate::kinds::signer::key_places;
use crate::kinds::{Context, Outcome, PlanError, console, progress};
use crate::name::{AgencyName, ConsortiumName, GroupName, NodeName, SignerName};
use crate::pipeline::accepted::Refusals;
use crate::pipeline::checkpoints::Checkpoints;
use crate::pipeline::outcomes::Outcomes;
use crate::pipeline::revocations::RevocationsByConsortium;
use crate::pipeline::runtimes::NodeRuntimes;
use crate::pki::{renewal, request};
use crate::plan::Step;
use crate::restarts::Disruption;
use crate::restarts::NamespaceSnapshot;

/// The results of all planning stages, from which the objects' statuses are built.
pub(crate) struct StatusContext<'a> {
    pub(crate) ctx: &'a Context<'a>,
    pub(crate) outcomes: &'a Outcomes,
    pub(crate) signed: &'a Signatures,
    pub(crate) checkpoints: &'a Checkpoints<'a>,
    pub(crate) revocations: &'a RevocationsByConsortium,
    /// The objects whose edited spec was refused, each with the reason.
    pub(crate) refused: &'a Refusals,
    /// What gossip has changed in the manifests.
    pub(crate) overlaid: &'a Overlaid,
    pub(crate) runtimes: &'a NodeRuntimes,
    pub(crate) snapshot: &'a NamespaceSnapshot,
    pub(crate) diagnosis: &'a problems::Diagnosis,
    pub(crate) vote_plans: &'a BTreeMap<GroupName, VotePlan>,
    pub(crate) disruptions: &'a [Disruption],
    pub(crate) steps: &'a [Step],
    /// The suspended nodes that have stopped or are allowed to stop now.
    pub(crate) suspended: &'a BTreeSet<NodeName>,
}

/// The maximum number of nodes whose attestation sequence number an Agency's status keeps, as set by the CRD's schema.
const NODE_SEQUENCES_MAX: usize = 256;

impl StatusContext<'_> {
    /// Builds the statuses of all objects in the namespace.
    pub(crate) fn statuses(&self) -> Vec<ObjectStatus> {
        let outcomes = self.outcomes;
        let consortiums = outcomes.chains.iter().map(|(name, chain)| self.consortium(name, chain));
        let nodes: Vec<_> = outcomes
            .nodes
            .iter()
            .map(|(name, node)| self.node(name, node))
            .collect();
        let agencies = outcomes.agencies.iter().map(|(name, agency)| {
            let mut status = self.agency(name, agency);
            status.details.node_sequences = self.node_sequences(&status, &nodes);
            status
        });
        let agencies: Vec<_> = agencies.collect();
        let groups = outcomes.groups.iter().map(|(name, group)| self.group(name, group));
        let bridges = outcomes.bridges.iter().map(|(name, bridge)| self.bridge(name, bridge));
        consortiums
            .chain(agencies)
            .chain(groups)
            .chain(nodes)
            .chain(bridges)
            .collect()
    }

    /// Returns the sequence numbers of an external agency's Nodes that were accepted under the CA key in its new status.
    fn node_sequences(&self, of_agency: &ObjectStatus, nodes: &[ObjectStatus]) -> BTreeMap<String, i64> {
        let agency = &of_agency.object;
        let accepted = nodes.iter().filter_map(|status| {
            let spec = &self.ctx.manifests.nodes.get(status.object.name())?.spec;
            let is_accepted = self.outcomes.nodes.get(status.object.name())?.is_ok();
            if spec.external.is_none() || spec.agency != agency.name() || !is_accepted {
                return None;
            }
            Some((
                status.object.name().to_owned(),
                status.details.attestation.as_ref()?.sequence,
            ))
        });
        let before = under_key(self.ctx.status_details(agency), accepted_key(&of_agency.details));
        let mut sequences = before.map(|it| it.node_sequences.clone()).unwrap_or_default();
        sequences.extend(accepted);
        sequences.into_iter().take(NODE_SEQUENCES_MAX).collect()
    }

    pub(super) fn status(
        &self,
        object: ObjectRef,
        mut found: Vec<ConditionUpdate>,
        details: StatusDetails,
    ) -> ObjectStatus {
        self.note_suspension(&object, &mut found);
        bundle_gossip::blame_partner(self.ctx, self.overlaid, &object, &mut found);
        if let Some(error) = self.refused.get(&object) {
            let (PlanError::Pending(mut cause) | PlanError::Stalled(mut cause)) = error.clone();
            cause
                .message
                .push_str("; the last accepted spec stays in force until it is corrected");
            let refused = progress_conditions(&Progress::Stalled(cause));
            found.retain(|finding| refused.iter().all(|new| new.kind != finding.kind));
            found.extend(refused);
        }
        let before = self
            .ctx
            .observed
            .records
            .statuses
            .iter()
            .find(|status| status.object == object);
        let before = before.map(|status| status.conditions.as_slice()).unwrap_or_default();
        let generation = self.ctx.manifests.metadata(&object).and_then(|it| it.generation);
        ObjectStatus {
            conditions: conditions(&found, before, generation, self.ctx.now),
            object,
            details,
        }
    }

    /// Returns the data in an object's previous status. The new status starts from it, so that known values survive
    /// while the object cannot be planned.
    pub(super) fn last_details(&self, object: &ObjectRef) -> StatusDetails {
        self.ctx.status_details(object).cloned().unwrap_or_default()
    }

    /// Returns the `CertificatesValid` condition for an object's certificates, and the earliest time at which one of
    /// them expires.
    pub(super) fn certificates(&self, all: &[&Certificate]) -> (ConditionUpdate, Option<Timestamp>) {
        let expired = all.iter().find(|it| !it.info.is_valid_at(self.ctx.now));
        let first = all.iter().min_by_key(|it| it.info.not_after);
        let (truth, reason) = match expired {
            None => (ConditionStatus::True, Reason::CertificatesCurrent),
            Some(_) => (ConditionStatus::False, Reason::CertificateExpired),
        };
        let described = expired.or(first).map(|described| &described.info);
        let text = described.map_or_else(String::new, |info| {
            format!(
                "the certificate is valid from {} to {}",
                info.not_before, info.not_after
            )
        });
        let end = first.map(|first| first.info.not_after);
        (
            ConditionUpdate::new(ConditionType::CertificatesValid, truth, reason, text),
            end,
        )
    }

    pub(super) fn no_certificate() -> ConditionUpdate {
        let text = "there is no usable certificate yet";
        ConditionUpdate::new(
            ConditionType::CertificatesValid,
            ConditionStatus::Unknown,
            Reason::NotObserved,
            text,
        )
    }

    fn consortium(&self, name: &ConsortiumName, chain: &Outcome<PlannedConsortium>) -> ObjectStatus {
        let object = ObjectRef::Consortium(name.clone());
        let held = chain.as_ref().ok();
        let held = held.and_then(|chain| chain.held.clone().or_else(|| console::fault(self.ctx, name)));
        let signer = SignerName::of_consortium(name);
        let progress = self.with_signer(&signer, held.map_or_else(|| progress(chain), PlanError::progress));
        let mut found = progress_conditions(&progress).to_vec();
        let mut details = self.last_details(&object);
        details.keys = key_places(self.ctx, &signer);
        match chain {
            Ok(chain) => {
                let (valid, end) = self.certificates(&[&chain.issuing]);
                found.push(valid);
                details.certificate = Some(chain.issuing.pem.clone());
                details.fingerprint = Some(chain.issuing.info.fingerprint.clone());
                details.revocations = self.signed.revocations.get(name).cloned();
                details.accepted_revocations = self.revocations.get(name).and_then(|it| it.accepted.clone());
                details.trusted = chain.trusted.iter().map(|it| it.pem.clone()).collect();
                details.certificate_not_after = end;
            }
            Err(_) => found.push(Self::no_certificate()),
        }
        found.extend(self.trust_in_sync(name));
        found.extend(chain.as_ref().ok().map(|chain| self.renewal_needed(chain)));
        let mut status = self.status(object, found, details);
        if self
            .ctx
            .observed
            .keys
            .restore
            .as_ref()
            .is_some_and(|it| !it.is_complete)
        {
            status.add_note(&restore::how_to_complete(self.ctx.observed.platform));
        }
        // The ledgers do not depend on the console's pod, so it leaves the Consortium ready.
        let has_console = console::declared(self.ctx.manifests).is_some_and(|(owner, _)| owner == name);
        if has_console && let Some(problem) = self.ctx.observed.services.console_problem.as_ref() {
            status.add_note(&format!("the web console does not run: {}", problem.message));
        }
        status
    }

    /// Builds a Consortium's `RenewalNeeded` condition. It is true if the root CA certificate is due for renewal and
    /// this operator does not manage it. Every certificate under it becomes invalid when it expires.
    fn renewal_needed(&self, chain: &PlannedConsortium) -> ConditionUpdate {
        let is_managed = chain.consortium.managed().is_some() && chain.consortium.secret_name().is_none();
        let info = &chain.issuing.info;
        if is_managed || !renewal::is_due(info, self.ctx.now) {
            return ConditionUpdate::new(
                ConditionType::RenewalNeeded,
                ConditionStatus::False,
                Reason::CertificatesCurrent,
                "",
            );
        }
        let text = format!(
            "the chain certificate is valid until {} and is not renewed automatically: all nodes refuse each other when it expires. Have the next one issued in time, and follow \"A key pair bought from a certificate authority\" in docs/guides/keys.md",
            info.not_after
        );
        ConditionUpdate::new(
            ConditionType::RenewalNeeded,
            ConditionStatus::True,
            Reason::BoughtElsewhere,
            text,
        )
    }

    /// Builds a Consortium's `InSync` condition, which is false while a rollover of the root CA certificate or a
    /// revocation is waiting.
    fn trust_in_sync(&self, name: &ConsortiumName) -> Option<ConditionUpdate> {
        let chain = self.outcomes.chains.get(name)?.as_ref().ok()?;
        let revoked = self.revocations.get(name)?;
        let reason = match (&revoked.forced, chain.waiting.is_empty()) {
            (_, false) => Reason::RolloverWaits,
            (Some(_), true) => Reason::RevocationForced,
            (None, true) => Reason::RevocationWaits,
        };
        let waiting = [revoked.forced.as_slice(), &chain.waiting, &revoked.waiting].concat();
        let (truth, reason, text) = if waiting.is_empty() {
            (ConditionStatus::True, Reason::InSync, trusted(chain, self.outcomes))
        } else {
            (ConditionStatus::False, reason, waiting.join("; "))
        };
        Some(ConditionUpdate::new(ConditionType::InSync, truth, reason, text))
    }

    fn agency(&self, name: &AgencyName, agency: &Outcome<PlannedAgency>) -> ObjectStatus {
        let object = ObjectRef::Agency(name.clone());
        let access = self.outcomes.access.get(name);
        let held = agency.as_ref().ok();
        let held = held.and_then(|agency| agency.held.clone().or_else(|| access?.fault.clone()));
        let signer = SignerName::of_agency(name);
        let progress = self.with_signer(&signer, held.map_or_else(|| progress(agency), PlanError::progress));
        let mut found = progress_conditions(&progress).to_vec();
        let mut details = self.last_details(&object);
        details.keys = key_places(self.ctx, &signer);
        if let Some(account) = self.outcomes.accounts.get(name) {
            details.governance_account = Some(*account);
            details.former_accounts = self.ctx.former_accounts(name, *account);
            // The number stays with the account until the next key can be used.
            if self.ctx.stored_account(&self.ctx.governance_key(name)) == Some(*account) {
                details.governance_key = Some(i64::from(self.ctx.governance_number(name))).filter(|number| *number > 1);
            }
        }
        if access.is_none() {
            let nodes = self
                .ctx
                .manifests
                .nodes
                .iter()
                .filter(|(_, it)| it.spec.agency == name.as_str());
            let groups = nodes.flat_map(|(node, _)| self.outcomes.groups_of(self.ctx, node));
            details.groups = Vec::from_iter(groups.collect::<std::collections::BTreeSet<_>>());
        }
        let next_ca = self.ctx.next_agency_ca(name);
        details.next_ca_key = next_ca.and_then(|it| Some(it.as_agency_ca()?.1.into()));
        details.unused_ca_key = access.map(|_| self.ctx.unused_ca_number(name).into());
        if let Some(pem) = self.ctx.agency_request(name) {
            details.csr_fingerprint = request::verify(pem).ok().map(|request| request.fingerprint);
            details.certificate_signing_request = Some(pem.clone());
        }
        let authority = access.and_then(|it| it.authority.as_ref().ok());
        if let Some(authority) = authority {
            details.client_authority = Some(authority.pem.clone());
        }
        if let Some(access) = access
            && let Some(policy) = &access.policy
        {
            details.access = Some(access.record.clone());
            details.access_digest = Some(policy.digest());
        }
        found.extend(self.revocations_confirmed(name));
        match agency {
            Ok(agency) => {
                let all: Vec<_> = iter::once(&agency.certificate).chain(authority).collect();
                let (valid, end) = self.certificates(&all);
                found.push(valid);
                details.certificate = Some(agency.certificate.pem.clone());
                details.ca_key = Some(i64::from(self.ctx.ca_number(name))).filter(|number| *number > 1);
                details.certificate_not_after = end;
                if !agency.is_own {
                    details.governance_proof.clone_from(&agency.governance_proof);
                    details.attestation = agency.attestation.clone().or_else(|| details.attestation.take());
                    details.trust = None;
                }
            }
            Err(_) => found.push(Self::no_certificate()),
        }
        // Until the new public data is signed, keep the previous attestation so that its sequence stays visible.
        if let Some(record) = self.signed.agencies.get(name) {
            details.attestation = Some(record.attestation());
            details.governance_proof.clone_from(&record.governance_proof);
            details.trust.clone_from(&record.trust);
        }
        let mut status = self.status(object, found, details);
        if let (Some(access), Some(declared)) = (access, self.ctx.manifests.agencies.get(name))
            && let Some(note) = unlisted_tokens_note(&access.record, &declared.spec)
        {
            status.add_note(&note);
        }
        let notes = agency.iter().flat_map(|agency| self.ca_key_notes(agency));
        for note in notes.chain(self.governance_key_note(name)) {
            status.add_note(&note);
        }
        status
    }
}

fn trusted(chain: &PlannedConsortium, outcomes: &Outcomes) -> String {
    let signs = chain.issuing.info.fingerprint.get(..16).unwrap_or_default();
    let mut text = vec![match chain.trusted.len() {
        1 => format!("the chain certificate {signs} is trusted"),
        several => format!("{several} chain certificates are trusted, {signs} signs"),
    }];
    if chain.consortium.revocations != RevocationList::default() {
        text.push("all revocations are enforced".to_owned());
    }
    // A mistyped entry must not look like a successful revocation.
    let list = &chain.consortium.revocations;
    let agencies = || outcomes.agencies.values().flatten();
    let accounts = list.accounts.iter().map(|account| {
        let owner = agencies().find(|it| it.governance_account == *account);
        match owner {
            Some(agency) => format!("Agency {} is revoked", agency.name),
            None => format!("the revoked account {account:#x} is not that of any Agency here"),
        }
    });
    let keys = list.key_hashes.iter().map(|key| {
        let owner = agencies().find(|it| it.certificate.info.key_hash == *key);
        match owner {
            Some(agency) => format!(
                "the current CA key of Agency {} is refused, but only an entry in spec.revocations.accounts covers its other keys",
                agency.name
            ),
            None => format!("the revoked key {key} is not the current key of any Agency here"),
        }
    });
    text.extend(abridge_list(accounts));
    text.extend(abridge_list(keys));
    text.join("; ")
}
