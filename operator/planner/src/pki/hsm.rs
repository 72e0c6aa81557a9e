//! Obtains a key from an HSM, and decides whether it may be used (ADR 0108).

use althing_signer_types::{Curve, KeyReference, KeyUri};

use super::PrivateKey;
use crate::plan::{HsmKeyOrder, KeyKind};

/// Carries out `order` for a key of this `kind`.
///
/// `find` asks the signer for the key with a URI and a curve. If its last argument is present, it generates the key for
/// the object that this text identifies.
///
/// # Errors
///
/// Fails, with a message for the user, if `find` fails, or the token or its key is not the right one.
pub fn obtain(
    order: &HsmKeyOrder,
    kind: KeyKind,
    find: impl Fn(&KeyUri, Curve, Option<&str>) -> Result<KeyReference, althing_crypto::SignError>,
) -> Result<PrivateKey, String> {
    let find = |uri, kind: KeyKind, new_for| {
        let curve = kind.hsm_curve().ok_or_else(|| format!("no HSM keeps {kind}"))?;
        let reference = find(uri, curve, new_for).map_err(|error| error.to_string())?;
        Ok::<_, String>(PrivateKey::in_hsm(reference))
    };
    if let Some((uri, known)) = &order.known_key {
        let wrong_token =
            |why: &str| format!("no key is generated, because the HSM token must hold the earlier keys, but {why}");
        if find(uri, known.kind(), None).map_err(|why| wrong_token(&why))?.public() != *known {
            return Err(wrong_token(&format!(
                "it holds a different key at {uri}; check spec.hsm.uri"
            )));
        }
    }
    let (uri, key) = (&order.uri, find(&order.uri, kind, order.new_for.as_deref())?);
    if order.expected.is_some_and(|expected| expected != key.public()) {
        return Err(format!(
            "the key {uri} in the token is another key than the one that this identity has had; \
             correct spec.hsm.keys, or restore the key in the HSM"
        ));
    }
    match order.taken.iter().find(|(_, taken)| *taken == key.public()) {
        Some((owner, _)) => Err(format!(
            "{uri} is the key of {owner}, and each needs its own; correct spec.hsm.keys"
        )),
        None => Ok(key),
    }
}
