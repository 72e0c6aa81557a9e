//! Decides when a key is generated or looked up in an HSM, and when its reference is replaced (ADR 0108).

use althing_signer_types::KeyUri;

use super::{Context, Outcome, PlanError, consortium};
use crate::health::status::{ObjectRef, Reason};
use crate::name::{ConsortiumName, SignerName};
use crate::plan::signer::ObservedSigner;
use crate::plan::{HsmKeyOrder, Identity, KeyOrder, PublicKey, UserSecret};

/// The HSM in which the manifests want a key.
pub(super) struct Place {
    signer: SignerName,
    /// The key's URI in `spec.hsm.keys`, if it has an entry there.
    listed: Option<KeyUri>,
}

impl Place {
    /// Returns the HSM for the key of `identity`, or `None` if that key belongs in a file.
    pub(super) fn of(ctx: &Context<'_>, identity: &Identity) -> Option<Self> {
        let signer = ctx.manifests.signer_of(identity)?;
        let listed = ctx.manifests.hsm(&signer)?.keys.get(&identity.to_string());
        let listed = listed.and_then(|uri| uri.clone().try_into().ok());
        Some(Self { signer, listed })
    }

    /// Returns whether `spec.hsm.keys` names an existing key in the token.
    pub(super) const fn is_listed(&self) -> bool {
        self.listed.is_some()
    }

    /// Returns the order for a key that has no reference. A listed key is looked up, and must be `expected` if that is
    /// given. Any other key is generated, so the caller must know that it has never existed.
    ///
    /// # Errors
    ///
    /// Fails with `PlanError::Pending` while the signer cannot be asked, or the key of the agency's CA is missing.
    pub(super) fn order(
        self,
        ctx: &Context<'_>,
        identity: &Identity,
        expected: Option<PublicKey>,
    ) -> Outcome<HsmKeyOrder> {
        let object = ObjectRef::from(&self.signer);
        // Nodes come after their agency's CA, so that none can be given its key.
        let is_early = matches!((identity, &object), (Identity::Node(_), ObjectRef::Agency(agency))
            if public_key(ctx, &ctx.agency_ca(agency)).is_none());
        let consortium = match ctx.manifests.consortium_of(&object) {
            Some(consortium) if self.can_be_asked(ctx) && !is_early => consortium,
            _ => {
                let text = format!("the key of {identity} waits for the signer of {object}");
                return Err(PlanError::pending(Reason::SignerUnavailable, text));
            }
        };
        if let Some(uri) = self.listed {
            return Ok(lookup(ctx, self.signer, identity, uri, expected));
        }
        let uid = ctx.manifests.metadata(&identity.into()).and_then(|it| it.uid.clone());
        let mut in_use = keys_in_use(ctx, &self.signer).into_iter();
        let known_key = in_use.find_map(|(other, uri)| Some((uri?.clone(), *public_key(ctx, other)?)));
        Ok(HsmKeyOrder {
            signer: self.signer,
            uri: generated_uri(&consortium, identity),
            new_for: Some(uid.unwrap_or_default()),
            expected: None,
            known_key,
            taken: vec![],
        })
    }

    /// Returns the order that replaces what is stored for an existing `key`, if that is due. It is due for a private key
    /// that `spec.hsm.keys` lists, and for a reference with another URI or for another key of the signer.
    pub(super) fn replacement(self, ctx: &Context<'_>, identity: &Identity, key: &PublicKey) -> Option<KeyOrder> {
        // Whoever provides a TLS Secret, such as cert-manager, would write the private key again.
        let found = ctx.identity(identity).filter(|it| !it.is_tls_pair)?;
        let stored = found.reference.as_ref();
        let uri = self.listed.clone().or_else(|| Some(stored?.uri.clone()))?;
        let signer_key = self.signer_key(ctx)?.node_id()?;
        let is_current = stored.is_some_and(|it| it.uri == uri && it.signer_key.0 == *signer_key.as_bytes());
        (!is_current && self.can_be_asked(ctx)).then(|| KeyOrder {
            identity: identity.clone(),
            kind: key.kind(),
            hsm: Some(lookup(ctx, self.signer, identity, uri, Some(*key))),
        })
    }

    fn signer_key<'a>(&self, ctx: &Context<'a>) -> Option<&'a PublicKey> {
        public_key(ctx, &Identity::Signer(self.signer.clone()))
    }

    /// Returns whether the signer runs, or on a single machine, whether it can be started.
    fn can_be_asked(&self, ctx: &Context<'_>) -> bool {
        let lacks_secret = ctx.manifests.hsm(&self.signer).is_none_or(|hsm| {
            let secret = ((&self.signer).into(), UserSecret::hsm(&hsm.secret_name));
            ctx.observed.credentials.secret_faults.contains_key(&secret)
        });
        let is_stopped = matches!(
            ctx.observed.services.signers.get(&self.signer),
            Some(ObservedSigner::Stopped(_))
        );
        self.signer_key(ctx).is_some() && !lacks_secret && !is_stopped
    }
}

fn public_key<'a>(ctx: &Context<'a>, identity: &Identity) -> Option<&'a PublicKey> {
    ctx.identity(identity)?.key.public()
}

/// Returns the URI that the key of `identity` has if it was generated in an HSM. The signer recognises a node's key by
/// the second part of this label, and logs the signatures of all other keys.
fn generated_uri(consortium: &ConsortiumName, identity: &Identity) -> KeyUri {
    KeyUri::of_label(&format!(
        "{consortium}.{}.{}",
        identity.kind().as_str(),
        identity.owner()
    ))
}

/// Returns the order to look up the existing key `uri` for `identity`.
fn lookup(
    ctx: &Context<'_>,
    signer: SignerName,
    identity: &Identity,
    uri: KeyUri,
    expected: Option<PublicKey>,
) -> HsmKeyOrder {
    // A key that the identity has had already cannot be another's.
    let others = ctx
        .observed
        .keys
        .identities
        .iter()
        .filter(|(other, _)| expected.is_none() && *other != identity);
    let taken = others.filter_map(|(other, found)| Some((other.clone(), *found.key.public()?)));
    HsmKeyOrder {
        signer,
        uri,
        new_for: None,
        expected,
        known_key: None,
        taken: taken.collect(),
    }
}

/// Lists the signer's keys that exist and are in use, each with its URI if it is in the HSM.
pub(super) fn keys_in_use<'a>(ctx: &Context<'a>, signer: &SignerName) -> Vec<(&'a Identity, Option<&'a KeyUri>)> {
    let manifests = ctx.manifests;
    let is_declared = |identity: &Identity| match identity {
        Identity::ChainCa(key) => manifests.consortiums.get(key.consortium()).is_some_and(|object| {
            consortium::chain_keys(key.consortium(), object.spec.registrar.as_ref()).contains(identity)
        }),
        Identity::Agent(agent) => manifests.bridges.contains_key(agent.bridge()),
        _ => !ctx.is_replaced_ca(identity) && !ctx.is_replaced_governance_key(identity),
    };
    let present = ctx
        .observed
        .keys
        .identities
        .iter()
        .filter(|(_, it)| it.key.public().is_some());
    present
        .filter(|(identity, _)| manifests.signer_of(identity).as_ref() == Some(signer) && is_declared(identity))
        .map(|(identity, found)| (identity, found.reference.as_ref().map(|it| &it.uri)))
        .collect()
}
