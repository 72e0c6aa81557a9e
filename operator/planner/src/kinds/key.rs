//! Decides when a private key is generated.
//!
//! A key is generated only once (spec/safety.md 1), on the curve that the consortium's edition requires. If a key is
//! missing but there is evidence that it has existed, its object is stalled until the key is restored.

use althing_types::genesis::Cryptography;
use althing_types::{Address, NodeId};

use super::certificate::Certificate;
use super::hsm_key::Place;
use super::{Context, Outcome, PlanError, edition};
use crate::backup::{key_backup, restore};
use crate::health::status::{ObjectRef, Reason};
use crate::plan::{Identity, KeyOrder, KeyState, PublicKey};

impl From<&Identity> for ObjectRef {
    /// Returns the manifest that a key belongs to.
    fn from(identity: &Identity) -> Self {
        match identity {
            Identity::ChainCa(key) => Self::Consortium(key.consortium().clone()),
            Identity::ReplacementCa(key) | Identity::ReplacementGovernance(key) => Self::Agency(key.agency().clone()),
            Identity::AgencyCa(name)
            | Identity::Governance(name)
            | Identity::Sdk(name)
            | Identity::Admin(name)
            | Identity::Relayer(name)
            | Identity::SmRelayer(name)
            | Identity::ClientAuthority(name) => Self::Agency(name.clone()),
            Identity::Node(name) | Identity::Listener(name) | Identity::Channel(name) => Self::Node(name.clone()),
            Identity::Agent(name) => Self::Bridge(name.bridge().clone()),
            Identity::Signer(name) => name.into(),
        }
    }
}

/// Evidence that a key has existed. Such a key is never generated again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyEvidence<R> {
    /// A description of something that proves the key has existed, such as a certificate that it issued.
    pub found: Option<String>,
    /// The public key or address that was recorded earlier, if any. The stored key must match it.
    pub recorded: Option<R>,
}

impl<R> Default for KeyEvidence<R> {
    fn default() -> Self {
        Self {
            found: None,
            recorded: None,
        }
    }
}

/// Returns the public key of an identity, or plans the generation of the key if there is no evidence that it ever
/// existed. While the cryptographic edition is unknown, an existing key is accepted and none is generated.
///
/// # Errors
///
/// Returns `PlanError::Pending` until the key is generated, and `PlanError::Stalled` if it is lost, unreadable or not
/// the recorded one.
pub fn identity(
    ctx: &Context<'_>,
    identity: &Identity,
    edition: Outcome<Cryptography>,
    evidence: &KeyEvidence<NodeId>,
    orders: &mut Vec<KeyOrder>,
) -> Outcome<NodeId> {
    ensure(
        ctx,
        identity,
        edition,
        evidence,
        (PublicKey::point, PublicKey::Identity),
        orders,
    )
}

/// Returns the address of an account key, or plans the generation of the key if there is no evidence that it ever
/// existed.
///
/// # Errors
///
/// Returns `PlanError::Pending` until the key is generated, and `PlanError::Stalled` if it is lost, unreadable or not
/// the recorded one.
pub fn account(
    ctx: &Context<'_>,
    identity: &Identity,
    edition: Outcome<Cryptography>,
    evidence: &KeyEvidence<Address>,
    orders: &mut Vec<KeyOrder>,
) -> Outcome<Address> {
    ensure(
        ctx,
        identity,
        edition,
        evidence,
        (PublicKey::account, PublicKey::Account),
        orders,
    )
}

/// The conversions between a public key and the part of it that a caller records.
type Conversions<R> = (fn(&PublicKey) -> Option<R>, fn(Cryptography, R) -> PublicKey);

fn ensure<R: Copy + PartialEq>(
    ctx: &Context<'_>,
    identity: &Identity,
    edition: Outcome<Cryptography>,
    evidence: &KeyEvidence<R>,
    (half, whole): Conversions<R>,
    orders: &mut Vec<KeyOrder>,
) -> Outcome<R> {
    let observed = ctx.identity(identity);
    match observed.map(|observed| &observed.key) {
        Some(KeyState::Present(key)) => {
            let edition = edition.unwrap_or_else(|_| key.kind().cryptography());
            let what = format!("the key of {identity}");
            edition::check_key(&what, key.kind(), identity.kind(), edition)?;
            match (half(key), &evidence.recorded) {
                (Some(public), recorded) if recorded.as_ref().is_none_or(|recorded| *recorded == public) => {
                    key_backup::check_key(ctx, identity, key, recorded.is_some())?;
                    orders.extend(Place::of(ctx, identity).and_then(|place| place.replacement(ctx, identity, key)));
                    Ok(public)
                }
                _ => Err(PlanError::stalled(
                    Reason::KeyMismatch,
                    format!("the key of {identity} differs from the recorded one; put the first key back"),
                )),
            }
        }
        Some(KeyState::Unreadable(why)) => Err(PlanError::stalled(
            Reason::KeyUnreadable,
            format!("the key of {identity} cannot be read: {why}"),
        )),
        None | Some(KeyState::Missing) => {
            let certificate = observed.and_then(|observed| observed.certificate.as_ref());
            let found = match (&evidence.found, &evidence.recorded, certificate) {
                (Some(found), _, _) => Some(found.as_str()),
                (None, Some(_), _) => Some("its public key is recorded"),
                (None, None, Some(_)) if !identity.kind().is_replaceable() => Some("its certificate exists"),
                (None, None, _) => None,
            };
            let place = Place::of(ctx, identity);
            // A listed key is only looked up, which cannot make a new identity.
            if !place.as_ref().is_some_and(Place::is_listed) {
                check_never_existed(ctx, identity, found, place.is_some())?;
            }
            key_backup::check_new_key(ctx, identity)?;
            let edition = edition?;
            let certified = || Certificate::read(certificate?).ok()?.info.key();
            let expected = || evidence.recorded.map(|it| whole(edition, it)).or_else(certified);
            orders.push(KeyOrder {
                identity: identity.clone(),
                kind: identity.kind().key(edition),
                hsm: place.map(|place| place.order(ctx, identity, expected())).transpose()?,
            });
            Err(PlanError::pending(
                Reason::Progressing,
                format!("the key of {identity} is being made"),
            ))
        }
    }
}

/// Checks that a missing key may be made. `found` is the evidence that it has existed, if there is any.
fn check_never_existed(ctx: &Context<'_>, identity: &Identity, found: Option<&str>, has_hsm: bool) -> Outcome<()> {
    let text = if let Some(found) = found {
        let or_list = if has_hsm {
            ", or if it is in the HSM, list it in spec.hsm.keys"
        } else {
            ""
        };
        format!(
            "the key of {identity} is missing, but {found}: a key that has existed is never made again; put it back from a backup{or_list}"
        )
    } else if ctx.observed.keys.restore.as_ref().is_some_and(|it| !it.is_complete) && !identity.kind().is_replaceable()
    {
        format!(
            "the key of {identity} is not in the restored backup. Restore a newer one, or accept a new key: {}",
            restore::how_to_complete(ctx.observed.platform)
        )
    } else {
        return Ok(());
    };
    Err(PlanError::stalled(Reason::KeyMissing, text))
}
