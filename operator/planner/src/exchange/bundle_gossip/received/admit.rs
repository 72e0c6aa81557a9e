//! Verifies the bundles that local nodes have received from their peers, and decides which of them to store. A bundle
//! is an agency's signed public data. It passes the same check as one that a user imports from a file.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use althing_crds::v1alpha1::Agency;

use super::{Echo, renewals};
use crate::exchange::bundle_gossip::bundle::retain_newest;
use crate::exchange::bundle_gossip::record::is_declared;
use crate::exchange::bundle_gossip::{BundleError, GroupContents, Record, SignedBundle};
use crate::exchange::check::{Checker, pinned_key};
use crate::exchange::confirmed_keys::{ClaimedKeys, ConfirmedKeys};
use crate::kinds::Context;
use crate::kinds::agency::ca_keys;
use crate::kinds::certificate::Certificate;
use crate::name::{AgencyName, ConsortiumName, GroupName};
use crate::pipeline::outcomes::Outcomes;
use crate::pki::inspect;
use crate::plan::PublicKey;

/// The maximum number of agencies without a manifest whose gossiped public data is kept, for users to approve. Those
/// with the newest certificates are preferred.
const UNKNOWN_MAX: usize = 8;

/// The result of verifying the bundles of public agency data that local nodes have received by gossip.
#[derive(Debug, Default)]
pub(crate) struct Arrivals {
    /// The bundle data to store for each agency, including data that is unchanged.
    pub(crate) records: BTreeMap<AgencyName, Record>,
    /// For each declared agency whose newest received bundle of public data was refused, the reason.
    pub(crate) refusals: BTreeMap<AgencyName, String>,
    /// For each local agency whose renewed certificate was refused, the reason.
    pub(crate) refused_renewals: BTreeMap<AgencyName, renewals::Refusal>,
    /// For each declared agency, the certificates of unconfirmed keys that have signed bundles in its name, the newest first.
    /// The governance account of each has signed its key.
    pub(crate) other_keys: BTreeMap<AgencyName, Vec<String>>,
    /// Local agencies' bundles that came back from peers and are not stored here.
    pub(crate) echoes: Vec<Echo>,
}

/// The signed group bundles of a local agency.
#[derive(Debug, Default)]
pub(crate) struct GroupBundles {
    /// The bundles about Groups that have a manifest.
    pub(crate) declared: BTreeMap<GroupName, SignedBundle>,
    /// The bundles that withdraw the offers of deleted Groups, by number.
    pub(crate) withdrawn: BTreeMap<u32, SignedBundle>,
}

impl Arrivals {
    /// Adds the `public` bundles and the `of_groups` bundles that local agencies have signed to the records to be stored.
    pub(crate) fn keep_own(
        &mut self,
        outcomes: &Outcomes,
        public: &BTreeMap<AgencyName, SignedBundle>,
        of_groups: &BTreeMap<AgencyName, GroupBundles>,
    ) {
        for agency in outcomes.agencies.values().flatten() {
            let name = &agency.name;
            let empty = || Record::empty(agency.consortium.clone());
            if let Some(bundle) = public.get(name) {
                self.records.entry(name.clone()).or_insert_with(empty).bundle = Some(bundle.clone());
            }
            if let Some(bundles) = of_groups
                .get(name)
                .filter(|it| !it.declared.is_empty() || self.records.contains_key(name))
            {
                let record = self.records.entry(name.clone()).or_insert_with(empty);
                record.groups.clone_from(&bundles.declared);
                record.undeclared.clone_from(&bundles.withdrawn);
            }
        }
    }
}

pub(crate) fn admit(ctx: &Context<'_>, outcomes: &Outcomes) -> Arrivals {
    let stored = ctx.observed.records.bundles.iter();
    let mut arrivals = Arrivals {
        records: stored
            .filter_map(|(name, text)| Some((name.clone(), Record::read(text)?)))
            .collect(),
        ..Arrivals::default()
    };
    for record in arrivals.records.values_mut() {
        record.follow(ctx.manifests);
    }
    let received = ctx.observed.answers.received.values();
    let received = received.filter_map(|it| Some((&**it, Certificate::read(&it.certificate).ok()?)));
    let mut received: Vec<_> = received.collect();
    // Public bundles come first, because they establish the keys of unknown agencies.
    received.sort_by_key(|(bundle, it)| (bundle.group.is_some(), Reverse((it.info.not_before, bundle.sequence))));
    let keys: Vec<_> = ctx
        .manifests
        .agencies
        .keys()
        .filter_map(|name| Some((key_of(ctx, name)?, name)))
        .collect();
    let mut unknown = 0;
    for (bundle, certificate) in &received {
        let Some(key) = certificate.info.key() else { continue };
        // An outside authority may have rewritten the subject, so a declared agency is found by its key.
        let declared = keys.iter().find(|(known, _)| *known == key).map(|(_, name)| *name);
        let declared = declared.or_else(|| confirmed_owner(ctx, key)).cloned();
        let Some(name) = declared
            .clone()
            .or_else(|| AgencyName::new(certificate.info.common_name.as_str()).ok())
        else {
            continue;
        };
        // Nodes hold the last bundle of a replaced key until that key is revoked.
        if is_replaced(ctx, &name, key) {
            continue;
        }
        let arrival = Arrival {
            ctx,
            name: &name,
            bundle,
            certificate,
            key,
        };
        let outcome = match ctx.manifests.agencies.get(&name) {
            None if bundle.group.is_some() => {
                let public = arrivals.records.get(&name).and_then(|it| it.bundle.as_ref());
                if public.and_then(SignedBundle::signer) == Some(key) {
                    // An agency without a manifest has no status in which a refusal could be reported.
                    let _ = arrival.store_group(&mut arrivals.records);
                }
                continue;
            }
            None if unknown == UNKNOWN_MAX => continue,
            None => {
                unknown += usize::from(arrival.store_public(outcomes, &mut arrivals.records).is_ok());
                continue;
            }
            // A newcomer knows only an agency's present key, while nodes still hold the last bundle of its former one.
            Some(agency) if declared.is_none() && is_older_than_known(certificate, agency) => continue,
            Some(_) if declared.is_none() => {
                let others = arrivals.other_keys.entry(name.clone()).or_default();
                others.extend(arrival.has_proven_account().then(|| certificate.pem.clone()));
                Err(Rejection::OtherKey)
            }
            Some(agency) if agency.spec.external.is_none() => {
                let echo = Echo::open(bundle, &key).map_err(Rejection::Bundle);
                echo.map(|it| arrivals.echoes.push(it))
            }
            Some(_) if bundle.group.is_some() => arrival.store_group(&mut arrivals.records),
            Some(_) => arrival.store_public(outcomes, &mut arrivals.records),
        };
        if let Err(why) = outcome {
            arrivals.refusals.entry(name).or_insert_with(|| why.to_string());
        }
    }
    bound_unknown(ctx, &mut arrivals.records);
    renewals::adopt(ctx, outcomes, &mut arrivals);
    arrivals
}

/// Returns the public key that must sign a declared agency's bundles: the key in the manifest of an external agency, or
/// the stored key of a local one.
fn key_of(ctx: &Context<'_>, name: &AgencyName) -> Option<PublicKey> {
    match &ctx.manifests.agencies.get(name)?.spec.external {
        Some(external) => pinned_key(external),
        None => ctx.identity(&ctx.agency_ca(name))?.key.public().copied(),
    }
}

/// Returns whether `certificate` was issued before the one in the manifest of an external agency.
fn is_older_than_known(certificate: &Certificate, agency: &Agency) -> bool {
    let known = agency.spec.external.as_ref().and_then(|it| it.certificate.as_deref());
    let known = known.and_then(|pem| Certificate::read(pem).ok());
    known.is_some_and(|it| certificate.info.not_before < it.info.not_before)
}

/// Returns the external agency for which a person has confirmed `key` as the new CA key.
fn confirmed_owner<'a>(ctx: &Context<'a>, key: PublicKey) -> Option<&'a AgencyName> {
    let key = key.node_id()?;
    let mut agencies = ctx.manifests.agencies.keys();
    agencies.find(|name| ConfirmedKeys::of(ctx.manifests, name.as_str()).is_newest(&key))
}

/// Returns whether `key` is an earlier CA key of a local agency, or of an external one whose new key is confirmed.
fn is_replaced(ctx: &Context<'_>, name: &AgencyName, key: PublicKey) -> bool {
    let confirmed = ConfirmedKeys::of(ctx.manifests, name.as_str());
    let number = ca_keys::number_of(&ctx.observed.keys.identities, name, key.node_id());
    key.node_id().is_some_and(|key| confirmed.is_replaced(&key)) || number.is_some_and(|it| it < ctx.ca_number(name))
}

/// Why a received bundle of public agency data is not stored.
#[derive(Debug, thiserror::Error)]
enum Rejection {
    #[error(transparent)]
    Bundle(#[from] BundleError),
    #[error(
        "it is not signed by the key that is already known for this agency (a new key must be confirmed with `bundle import --new-key`, or a new governance key with `vote --phrase`)"
    )]
    OtherKey,
    #[error("the agency is revoked")]
    Revoked,
    #[error("its contents contradict its certificate")]
    ContradictsCertificate,
    #[error("it describes a different agency, Agency {agency} of Consortium {consortium}")]
    OtherAgency {
        agency: AgencyName,
        consortium: ConsortiumName,
    },
    #[error("Consortium {0} is not ready")]
    ConsortiumNotReady(ConsortiumName),
    #[error(
        "it does not fit into the record beside the agency's other data; delete the Nodes that the agency no longer has"
    )]
    NoRoom,
    #[error("{0}")]
    InvalidPublicData(String),
}

/// A received bundle of an external or unknown agency, with the certificate and key needed to verify it.
struct Arrival<'a> {
    ctx: &'a Context<'a>,
    name: &'a AgencyName,
    bundle: &'a SignedBundle,
    certificate: &'a Certificate,
    key: PublicKey,
}

impl Arrival<'_> {
    /// Returns whether this is a public bundle in which the account that its certificate names has signed its key.
    fn has_proven_account(&self) -> bool {
        let public = self.bundle.group.is_none().then(|| self.bundle.open(&self.key).ok());
        let proof = public.flatten().and_then(|it| it.public_data.governance_proof);
        ClaimedKeys::of_certificate(&self.certificate.pem, proof.as_deref()).is_some()
    }

    fn store_public(&self, outcomes: &Outcomes, records: &mut BTreeMap<AgencyName, Record>) -> Result<(), Rejection> {
        let manifests = self.ctx.manifests;
        let record = records.get(self.name);
        // Ignore a stored bundle that this key has not signed, whatever its sequence number.
        let stored = record.and_then(|it| it.bundle.as_ref());
        let before = stored.and_then(|it| Some((it, it.open(&self.key).ok()?)));
        let declared = manifests.agencies.get(self.name);
        // Some local nodes lag behind others, so an older bundle is not an error.
        let is_older = match (&before, stored) {
            (Some((stored, _)), _) => stored.version() >= self.bundle.version(),
            (None, Some(stored)) => declared.is_none() && began(stored) >= began(self.bundle),
            (None, None) => false,
        };
        if is_older {
            return Ok(());
        }
        let contents = self.bundle.open(&self.key)?;
        let consortium = &contents.consortium;
        self.check_names(&contents.agency, consortium)?;
        let chain = outcomes.chains.get(consortium).and_then(|chain| chain.as_ref().ok());
        let chain = chain.ok_or_else(|| Rejection::ConsortiumNotReady(consortium.clone()))?;
        if contents.public_data.certificate.as_ref() != Some(&self.bundle.certificate) {
            return Err(Rejection::ContradictsCertificate);
        }
        if declared.is_none() && chain.consortium.revocations.has_agency(self.certificate) {
            return Err(Rejection::Revoked);
        }
        let before = before.map(|(_, contents)| contents);
        Checker::bundle(self.ctx, &contents, before.as_ref(), &chain.roots()).map_err(Rejection::InvalidPublicData)?;
        // What another key has signed is not kept.
        let mut groups = record.map(|it| it.groups.clone()).unwrap_or_default();
        groups.retain(|_, it| it.signer() == Some(self.key));
        let mut undeclared = record.map(|it| it.undeclared.clone()).unwrap_or_default();
        undeclared.retain(|_, it| it.signer() == Some(self.key));
        let record = record.filter(|_| before.is_some());
        let mut nodes = record.map(|it| it.nodes.clone()).unwrap_or_default();
        nodes.extend(before.into_iter().flat_map(|it| it.nodes));
        let has_manifest = |node: &str| {
            manifests
                .nodes
                .get(node)
                .is_some_and(|it| it.spec.agency == self.name.as_str())
        };
        nodes.retain(|node, _| has_manifest(node.as_str()) && !contents.nodes.contains_key(node));
        let record = Record {
            bundle: Some(self.bundle.clone()),
            groups,
            undeclared,
            nodes,
            ..Record::empty(contents.consortium)
        };
        self.insert(record, records)
    }

    /// Stores a group bundle, if its Group has a manifest here or it is an offer. Any other stays among the received bundles,
    /// and is stored when that manifest appears.
    fn store_group(&self, records: &mut BTreeMap<AgencyName, Record>) -> Result<(), Rejection> {
        let unverified = self.bundle.parse::<GroupContents>()?;
        let name = unverified.group.clone();
        let group = self.ctx.manifests.groups.get(&name);
        let is_another = unverified.concerns_offer() && !is_declared(self.ctx.manifests, &name, self.bundle);
        let Some(group) = group.filter(|_| !is_another) else {
            return self.store_offer(unverified.offer.is_some(), records);
        };
        let record = records.get(self.name);
        let stored = record.and_then(|it| it.groups.get(&name));
        if stored.is_some_and(|it| it.version() >= self.bundle.version() && it.verify(&self.key).is_ok()) {
            return Ok(());
        }
        let contents = self.bundle.open_group(&self.key)?;
        self.check_names(&contents.agency, &contents.consortium)?;
        if group.spec.consortium != contents.consortium.as_str() {
            return Ok(());
        }
        let checked = Checker::for_plan(self.ctx).group_bundle(&contents, self.key);
        checked.map_err(Rejection::InvalidPublicData)?;
        let mut record = record.cloned().unwrap_or_else(|| Record::empty(contents.consortium));
        record.groups.insert(name, self.bundle.clone());
        retain_newest(&mut record.groups);
        self.insert(record, records)
    }

    /// Stores a bundle about a group without a manifest, if it offers that group to a local agency. Otherwise the bundle only
    /// removes the sender's earlier offer with the same number.
    fn store_offer(&self, is_offer: bool, records: &mut BTreeMap<AgencyName, Record>) -> Result<(), Rejection> {
        let manifests = self.ctx.manifests;
        let record = records.get(self.name);
        let stored = record.and_then(|it| it.undeclared.get(&self.bundle.group?));
        let is_older = stored.is_some_and(|it| it.version() >= self.bundle.version() && it.verify(&self.key).is_ok());
        if is_older || !manifests.agencies.contains_key(self.name) || (!is_offer && stored.is_none()) {
            return Ok(());
        }
        let contents = self.bundle.open_group(&self.key)?;
        self.check_names(&contents.agency, &contents.consortium)?;
        let checked = Checker::for_plan(self.ctx).group_bundle(&contents, self.key);
        checked.map_err(Rejection::InvalidPublicData)?;
        let mut founders = contents.offer.iter().flat_map(|it| &it.founders);
        let is_own = |name: &str| {
            manifests
                .agencies
                .get(name)
                .is_some_and(|it| it.spec.external.is_none())
        };
        let is_addressed = founders.any(|it| is_own(&it.agency));
        let mut record = record.cloned().unwrap_or_else(|| Record::empty(contents.consortium));
        if is_addressed {
            record.add_undeclared(self.bundle.clone());
        } else {
            record.undeclared.retain(|number, _| Some(*number) != self.bundle.group);
        }
        self.insert(record, records)
    }

    /// Checks that a bundle describes the agency whose key has signed it.
    fn check_names(&self, agency: &AgencyName, consortium: &ConsortiumName) -> Result<(), Rejection> {
        let declared = self.ctx.manifests.agencies.get(self.name);
        if agency != self.name || declared.is_some_and(|it| it.spec.consortium != consortium.as_str()) {
            return Err(Rejection::OtherAgency {
                agency: agency.clone(),
                consortium: consortium.clone(),
            });
        }
        Ok(())
    }

    fn insert(&self, record: Record, records: &mut BTreeMap<AgencyName, Record>) -> Result<(), Rejection> {
        if !record.fits() {
            return Err(Rejection::NoRoom);
        }
        records.insert(self.name.clone(), record);
        Ok(())
    }
}

fn began(bundle: &SignedBundle) -> Option<jiff::Timestamp> {
    Some(inspect::first(&bundle.certificate).ok()?.not_before)
}

fn bound_unknown(ctx: &Context<'_>, records: &mut BTreeMap<AgencyName, Record>) {
    let unknown = records
        .iter()
        .filter(|(name, _)| !ctx.manifests.agencies.contains_key(*name));
    let mut unknown: Vec<_> = unknown
        .map(|(name, it)| (Reverse(it.bundle.as_ref().and_then(began)), name.clone()))
        .collect();
    unknown.sort();
    for (_, name) in unknown.iter().skip(UNKNOWN_MAX) {
        records.remove(name);
    }
}
