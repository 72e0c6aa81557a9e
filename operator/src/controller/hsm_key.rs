//! Decides when a key is generated or looked up in an HSM, and when its reference is replaced (ADR 0108).

use althing_signer_types::KeyUri;

use super::{Context, Hold, Outcome};
use crate::name::SignerName;
use crate::plan::signer::ObservedSigner;
use crate::plan::{GivenSecret, HsmKeyOrder, Identity, KeyOrder, PublicKey};
use crate::status::{ObjectRef, Reason};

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

    /// Returns the order for a key that has no reference. It is generated only if `is_new` says that it has never
    /// existed, and the manifest does not name an existing one.
    ///
    /// # Errors
    ///
    /// Fails with `Hold::Pending` while the signer cannot be asked.
    pub(super) fn order(
        self,
        ctx: &Context<'_>,
        identity: &Identity,
        is_new: bool,
        expected: Option<PublicKey>,
    ) -> Outcome<HsmKeyOrder> {
        let object = ObjectRef::from(&self.signer);
        // The label has no namespace, so that the key is found again after a restore into another one.
        let consortium = ctx.manifests.consortium_of(&object).filter(|_| self.can_be_asked(ctx));
        let consortium = consortium.ok_or_else(|| {
            let text = format!("the key of {identity} waits for the signer of {object}");
            Hold::pending(Reason::SignerUnavailable, text)
        })?;
        let label = format!("{consortium}.{}.{}", identity.kind().as_str(), identity.owner());
        Ok(HsmKeyOrder {
            signer: self.signer,
            may_generate: is_new && self.listed.is_none(),
            uri: self.listed.unwrap_or_else(|| KeyUri::of_label(&label)),
            expected,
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
            hsm: Some(HsmKeyOrder {
                signer: self.signer,
                uri,
                may_generate: false,
                expected: Some(*key),
            }),
        })
    }

    fn signer_key<'a>(&self, ctx: &Context<'a>) -> Option<&'a PublicKey> {
        ctx.identity(&Identity::Signer(self.signer.clone()))?.key.public()
    }

    /// Returns whether the signer runs, or on a single machine, whether it can be started.
    fn can_be_asked(&self, ctx: &Context<'_>) -> bool {
        let lacks_secret = ctx.manifests.hsm(&self.signer).is_none_or(|hsm| {
            let secret = ((&self.signer).into(), GivenSecret::hsm(&hsm.secret_name));
            ctx.observed.secret_faults.contains_key(&secret)
        });
        let is_stopped = matches!(ctx.observed.signers.get(&self.signer), Some(ObservedSigner::Stopped(_)));
        self.signer_key(ctx).is_some() && !lacks_secret && !is_stopped
    }
}
