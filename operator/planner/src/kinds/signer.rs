//! Plans the signers of HSMs from `spec.hsm`, and decides which keys are in an HSM (ADR 0108).
//!
//! A key that is in an HSM has a *reference* where its file would be. The reference has the public key, so planning never
//! depends on the HSM, and a signer that is down delays only new keys and new signatures.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::{Hsm, KEY_IN_FILE};
use althing_signer_types::{KeyUri, TokenUri};
use althing_types::genesis::Cryptography;

use super::hsm_key::keys_in_use;
use super::key::{self, KeyEvidence};
use super::{Context, Outcome, PlanError};
use crate::health::status::{ObjectRef, Reason};
use crate::manifest::NamespaceManifests;
use crate::name::{AgencyName, SignerName, SignerOwner};
use crate::plan::signer::{Signer, Signers};
use crate::plan::{Identity, KeyOrder, UserSecret};

const REPLICAS: i32 = 2;
/// The maximum length of a URI in `spec.hsm.keys`, and the maximum number of entries in `status.keys`.
const URI_BYTES_MAX: usize = 512;
const STATUS_KEYS_MAX: usize = 256;

impl From<&SignerName> for ObjectRef {
    fn from(name: &SignerName) -> Self {
        match name.owner() {
            SignerOwner::Agency(name) => Self::Agency(name.clone()),
            SignerOwner::Consortium(name) => Self::Consortium(name.clone()),
        }
    }
}

impl NamespaceManifests {
    /// Returns `spec.hsm` of the signer's manifest, unless that is an agency of another namespace.
    pub fn hsm(&self, signer: &SignerName) -> Option<&Hsm> {
        match signer.owner() {
            SignerOwner::Agency(name) => self.agency_hsm(name.as_str()),
            SignerOwner::Consortium(name) => self.consortiums.get(name)?.spec.hsm.as_ref(),
        }
    }

    pub(crate) fn agency_hsm(&self, agency: &str) -> Option<&Hsm> {
        let spec = &self.agencies.get(agency)?.spec;
        if spec.external.is_none() {
            spec.hsm.as_ref()
        } else {
            None
        }
    }

    /// Lists the signers that the manifests declare, each with its `spec.hsm`.
    pub fn signers(&self) -> impl Iterator<Item = (SignerName, &Hsm)> {
        self.possible_signers()
            .filter_map(|name| Some((name.clone(), self.hsm(&name)?)))
    }

    fn possible_signers(&self) -> impl Iterator<Item = SignerName> {
        let of_agencies = self.agencies.keys().map(SignerName::of_agency);
        self.consortiums
            .keys()
            .map(SignerName::of_consortium)
            .chain(of_agencies)
    }

    /// Returns the signer through which the key of `identity` is used if it is in an HSM, whether or not that signer is
    /// declared. Returns `None` for the keys that are never in one.
    pub fn signer_of(&self, identity: &Identity) -> Option<SignerName> {
        Some(match identity {
            Identity::ChainCa(key) if !key.is_provided() => SignerName::of_consortium(key.consortium()),
            Identity::AgencyCa(agency) | Identity::Governance(agency) => SignerName::of_agency(agency),
            Identity::ReplacementCa(key) | Identity::ReplacementGovernance(key) => SignerName::of_agency(key.agency()),
            Identity::Node(node) => SignerName::of_agency(&AgencyName::new(self.agency_name_of(node.as_str())?).ok()?),
            Identity::Agent(agent) => SignerName::of_agency(agent.agency()),
            _ => return None,
        })
    }
}

/// Returns one of the keys that cannot be used without this signer.
fn dependent_key<'a>(ctx: &Context<'a>, signer: &SignerName) -> Option<&'a Identity> {
    let mut keys = keys_in_use(ctx, signer).into_iter();
    keys.find_map(|(identity, uri)| uri.map(|_| identity))
}

/// Returns where each of the signer's keys is, for `status.keys`. It is empty without an HSM.
pub(crate) fn key_places(ctx: &Context<'_>, signer: &SignerName) -> BTreeMap<String, String> {
    if ctx.manifests.hsm(signer).is_none() {
        return BTreeMap::new();
    }
    let place = |uri: Option<&KeyUri>| uri.map_or_else(|| KEY_IN_FILE.to_owned(), KeyUri::to_string);
    let keys = keys_in_use(ctx, signer).into_iter().take(STATUS_KEYS_MAX);
    keys.map(|(identity, uri)| (identity.to_string(), place(uri))).collect()
}

/// Validates `spec.hsm` of the signer's manifest, or its absence.
///
/// # Errors
///
/// Fails with `PlanError::Stalled` if the field is invalid, or if it is missing although a key is in the HSM.
pub(crate) fn validate(ctx: &Context<'_>, signer: &SignerName) -> Outcome<()> {
    let Some(hsm) = ctx.manifests.hsm(signer) else {
        return dependent_key(ctx, signer).map_or(Ok(()), |identity| {
            let text = format!("spec.hsm is missing, but the key of {identity} is in the HSM; put the field back");
            Err(PlanError::stalled(Reason::InvalidSpec, text))
        });
    };
    let edition = match signer.owner() {
        SignerOwner::Agency(name) => ctx.manifests.edition_of_agency(name.as_str()),
        SignerOwner::Consortium(name) => {
            let registrar = ctx
                .manifests
                .consortiums
                .get(name)
                .and_then(|it| it.spec.registrar.as_ref());
            if registrar.is_none_or(|it| it.managed.is_none()) {
                let accepted = "spec.hsm only together with spec.registrar.managed; each Agency has its own spec.hsm";
                return Err(PlanError::field(
                    "spec.hsm",
                    "an HSM, but no managed chain key to keep in it",
                    accepted,
                ));
            }
            ctx.manifests.edition(name.as_str())
        }
    };
    if edition == Some(Cryptography::Sm) {
        let text =
            "spec.hsm cannot be used with the cryptography SM, because PKCS#11 does not define SM2; remove the field";
        return Err(PlanError::stalled(Reason::InvalidSpec, text));
    }
    token(hsm)?;
    let mut owners = BTreeMap::new();
    for (name, text) in &hsm.keys {
        let field = format!("spec.hsm.keys[{name:.100}]");
        // A key may be listed before its Node is declared.
        let is_own = |identity: Identity| match ctx.manifests.signer_of(&identity) {
            Some(found) => found == *signer,
            None => matches!((identity, signer.owner()), (Identity::Node(_), SignerOwner::Agency(_))),
        };
        if !Identity::parse(name).is_some_and(is_own) {
            return Err(PlanError::field(&field, "no such key", &key_names(signer)));
        }
        let uri = KeyUri::try_from(text.clone()).map_err(|error| invalid(&field, &error))?;
        if text.len() > URI_BYTES_MAX {
            return Err(invalid(
                &field,
                &format!("it is longer than {URI_BYTES_MAX} characters"),
            ));
        }
        if let Some(other) = owners.insert((uri.label().map(<[u8]>::to_vec), uri.id().map(<[u8]>::to_vec)), name) {
            return Err(invalid(
                &field,
                &format!("it is also the key of {other}; each needs its own"),
            ));
        }
    }
    Ok(())
}

/// Describes the names that `spec.hsm.keys` accepts.
fn key_names(signer: &SignerName) -> String {
    match signer.owner() {
        SignerOwner::Agency(name) => {
            format!(
                "agency-ca/{name}, agency-ca/{name}.NUMBER, governance/{name}, node/NODE for a node of this agency, and agent/BRIDGE.{name}"
            )
        }
        SignerOwner::Consortium(name) => format!("chain-ca/{name} for the first chain key, and chain-ca/{name}.NUMBER"),
    }
}

fn invalid(field: &str, why: &dyn std::fmt::Display) -> PlanError {
    PlanError::stalled(Reason::InvalidSpec, format!("{field}: {why}"))
}

fn token(hsm: &Hsm) -> Outcome<TokenUri> {
    hsm.uri.parse().map_err(|error| invalid("spec.hsm.uri", &error))
}

/// Plans all signers, and adds their missing keys to `orders`. A signer that is no longer declared is included while a key
/// needs it.
pub(crate) fn plan(ctx: &Context<'_>, orders: &mut Vec<KeyOrder>) -> BTreeMap<SignerName, Outcome<Signer>> {
    let planned = ctx.manifests.possible_signers().filter_map(|name| {
        let signer = match ctx.manifests.hsm(&name) {
            Some(hsm) => validate(ctx, &name).and_then(|()| plan_one(ctx, &name, hsm, orders)),
            None => Err(validate(ctx, &name).err()?),
        };
        Some((name, signer))
    });
    planned.collect()
}

fn plan_one(ctx: &Context<'_>, name: &SignerName, hsm: &Hsm, orders: &mut Vec<KeyOrder>) -> Outcome<Signer> {
    // A new key would lock out the running nodes until their references have been replaced.
    let evidence = KeyEvidence {
        found: dependent_key(ctx, name)
            .map(|identity| format!("the key of {identity} is in the HSM and is reached with this key")),
        recorded: None,
    };
    let identity = Identity::Signer(name.clone());
    let key = key::identity(ctx, &identity, Ok(Cryptography::Standard), &evidence, orders);
    // The operator's list of allowed images does not apply, because only those who may create pods can set `spec.hsm`.
    if ctx.observed.platform.runs_images() && hsm.image.is_none() {
        let accepted = "an image with althing-signer and the vendor's library (docs/guides/hsm.md)";
        return Err(PlanError::field("spec.hsm.image", "nothing", accepted));
    }
    let secret = UserSecret::hsm(&hsm.secret_name);
    if let Some(fault) = ctx
        .observed
        .credentials
        .secret_faults
        .get(&(name.into(), secret.clone()))
    {
        let text = format!("{}: {fault}", secret.field);
        let new_error = if ctx.observed.platform.may_gain_secrets() {
            PlanError::pending
        } else {
            PlanError::stalled
        };
        return Err(new_error(Reason::ReferenceMissing, text));
    }
    Ok(Signer {
        token: token(hsm)?,
        secret,
        key: key?,
        image: hsm.image.clone(),
        replicas: hsm.replicas.unwrap_or(REPLICAS),
        volume_claim: hsm.volume_claim_name.clone(),
    })
}

/// Returns the signers for the desired state.
pub(crate) fn desired(planned: &BTreeMap<SignerName, Outcome<Signer>>) -> Signers {
    let all = planned.iter();
    all.map(|(name, signer)| (name.clone(), signer.clone().ok())).collect()
}
