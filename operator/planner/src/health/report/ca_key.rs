//! Says in an Agency's status what the replacement of its CA key or governance key waits for, and from whom.

use std::collections::BTreeSet;

use althing_types::AgencyKeyHash;

use super::StatusContext;
use crate::exchange::bundle_gossip::{Contents, Record};
use crate::exchange::confirmed_keys::{ClaimedKeys, ConfirmedKeys, announced_key};
use crate::exchange::participants;
use crate::governance::replacement::has_rights;
use crate::health::replaced_keys;
use crate::health::status::abridge_list;
use crate::kinds::PlanError;
use crate::kinds::agency::{PlannedAgency, ca_keys};
use crate::name::AgencyName;
use crate::pki::{CertificateInfo, inspect};

impl StatusContext<'_> {
    /// Returns the notes about a replacement of the agency's CA key. There are none once it is complete.
    pub(super) fn ca_key_notes(&self, agency: &PlannedAgency) -> Vec<String> {
        if let Some(PlanError::Pending(cause) | PlanError::Stalled(cause)) = &agency.replacement {
            return vec![format!("the present CA key stays in use: {}", cause.message)];
        }
        if agency.is_own {
            self.after_replacement(agency)
        } else {
            Vec::from_iter(self.partner_note(agency))
        }
    }

    /// Returns a note about the groups in which a replaced governance key of the agency still has its rights.
    pub(super) fn governance_key_note(&self, agency: &AgencyName) -> Option<String> {
        let former = self.outcomes.former_accounts.get(agency)?;
        let chains = self.outcomes.chains(self.ctx);
        let waiting = chains.filter(|(_, chain)| former.iter().any(|it| has_rights(&chain.view.governance, it)));
        let groups: Vec<_> = waiting.map(|(group, _)| &group.group.name).collect();
        (!groups.is_empty()).then(|| {
            format!(
                "its replaced governance key still has its seat or permissions in {}, until the vote that `approvals` shows has passed",
                abridge_list(groups.iter()).join(", ")
            )
        })
    }

    /// Describes who still depends on a local agency's earlier keys, and which of them are not revoked yet.
    fn after_replacement(&self, agency: &PlannedAgency) -> Vec<String> {
        let present = self.ctx.ca_number(&agency.name);
        let mut earlier = vec![];
        let mut earlier_keys = vec![];
        let mut valid = vec![];
        let stored = ca_keys::stored(&self.ctx.observed.keys.identities, &agency.name);
        for (_, found) in stored.filter(|(number, _)| *number < present) {
            let certificate = found.certificate.as_deref().and_then(|pem| inspect::first(pem).ok());
            // Deleting a certificate here does not end the copy that an intruder has.
            let of_key = || Some(inspect::key_hash(&found.key.public()?.point()?));
            let hash = certificate.as_ref().map(|it| it.key_hash).or_else(of_key);
            if certificate.as_ref().is_none_or(|it| it.is_valid_at(self.ctx.now)) {
                valid.extend(hash);
            }
            earlier_keys.extend(hash);
            earlier.extend(certificate);
        }
        if earlier_keys.is_empty() {
            return vec![];
        }
        let mut notes = vec![];
        let nodes = self.nodes_under(&earlier);
        if !nodes.is_empty() {
            notes.push(format!(
                "the certificates of the replaced CA key are still in use at {}",
                abridge_list(nodes.iter()).join(", ")
            ));
        }
        let partners = self.partners_accepting(agency, &earlier_keys);
        if !partners.is_empty() && self.ctx.governance_number(&agency.name) == present {
            notes.push(format!(
                "the new governance key waits for its confirmation by {}. `replace-key --resume` shows the phrase that you must read out \
                 to them",
                abridge_list(partners.iter()).join(", ")
            ));
        } else if !partners.is_empty() {
            notes.push(format!(
                "the new CA key {} waits for its confirmation by {}. Send them the output of `bundle export`, and read this hash out \
                 to them for `bundle import --new-key`",
                agency.certificate.info.key_hash,
                abridge_list(partners.iter()).join(", ")
            ));
        }
        let chain = self
            .outcomes
            .chains
            .get(&agency.consortium)
            .and_then(|it| it.as_ref().ok());
        let is_revoked =
            |key: &AgencyKeyHash| chain.is_some_and(|it| it.consortium.revocations.key_hashes.contains(key));
        valid.retain(|key| !is_revoked(key));
        if !valid.is_empty() {
            // The revocation comes first, because a long message is cut off at its end.
            notes.insert(0, replaced_keys::note(&valid, !notes.is_empty()));
        }
        notes
    }

    /// Lists the local nodes that report a certificate under one of these agency certificates.
    fn nodes_under(&self, issuers: &[CertificateInfo]) -> Vec<String> {
        let reports = self.ctx.observed.answers.reports.iter();
        let outdated = reports.filter(|(_, report)| {
            let issuer = report.tls.certificates.and_then(|it| it.issuer);
            issuer.is_some() && issuers.iter().any(|it| it.fingerprint.parse().ok() == issuer)
        });
        outdated.map(|(node, _)| format!("Node {node}")).collect()
    }

    /// Lists the external agencies that share a group with `own`, and whose newest bundle says that they accept one of these
    /// keys. An agency that has left keeps its last bundle for ever, so that one says nothing.
    fn partners_accepting(&self, own: &PlannedAgency, keys: &[AgencyKeyHash]) -> BTreeSet<&AgencyName> {
        let known_keys = |name: &AgencyName| {
            let bundle = Record::read(self.ctx.observed.records.bundles.get(name)?)?.bundle?;
            Some(serde_json::from_str::<Contents>(&bundle.body).ok()?.known_keys)
        };
        let groups = self.ctx.manifests.groups.keys();
        let partners = groups.flat_map(|group| participants::partners(self.ctx, self.outcomes, own, group));
        let outdated = partners.filter(|it| !it.is_own).map(|it| &it.name).filter(|name| {
            let known = known_keys(name).unwrap_or_default();
            keys.iter().any(|it| known.contains(&it.to_string()))
        });
        outdated.collect()
    }

    /// Describes an external agency's new key that is announced but not confirmed, or confirmed but not in use. The
    /// hash of an unconfirmed key is not shown, because it must come from the agency by telephone.
    fn partner_note(&self, agency: &PlannedAgency) -> Option<String> {
        let name = &agency.name;
        let confirmed = ConfirmedKeys::of(self.ctx.manifests, name.as_str());
        if confirmed.is_replaced(&agency.certificate.info.public_key?) {
            return Some(format!(
                "its new CA key is confirmed, and waits until {name} has the registrar's certificate and sends a bundle signed by that key"
            ));
        }
        let external = self.ctx.manifests.agencies.get(name)?.spec.external.as_ref()?;
        announced_key(
            external.certificate.as_deref(),
            external.certificate_signing_request.as_deref(),
        )?;
        let announced = ClaimedKeys::read(external.certificate_signing_request.as_deref()?)?;
        if announced.account != agency.governance_account {
            return Some(format!(
                "a new governance key is announced in its name. Call {name}, and give the phrase that it reads out to `vote`"
            ));
        }
        Some(format!(
            "it announces a new CA key, which waits for your confirmation. Ask {name} for a bundle, have it read out the key's hash, and \
             give both to `bundle import --new-key`"
        ))
    }
}
