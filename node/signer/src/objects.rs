//! Finds and generates key pairs in a session with the token.

use std::sync::Arc;

use alloy_primitives::{B256, B512, hex};
use althing_signer_types::protocol::Failure;
use althing_signer_types::{Curve, KeyUri};
use cryptoki::mechanism::Mechanism;
use cryptoki::object::{Attribute, AttributeType, ObjectClass, ObjectHandle};
use cryptoki::session::Session;

use crate::login::failed;

/// A key pair in the token.
#[derive(Clone, Debug)]
pub(crate) struct KeyPair {
    /// The private key's handle, which is valid in all sessions of one login.
    pub private: ObjectHandle,
    /// The private key's label in the token, which may be empty.
    pub label: Arc<str>,
    /// The public key, as X followed by Y.
    pub public_key: B512,
    /// The pair's ID, if that has the length of those that the signer gives.
    pub id: Option<B256>,
}

/// Returns the curve's object identifier in DER, the form of `CKA_EC_PARAMS`.
const fn parameters(curve: Curve) -> &'static [u8] {
    match curve {
        Curve::P256 => &hex!("06082a8648ce3d030107"),
        Curve::Secp256k1 => &hex!("06052b8104000a"),
    }
}

/// Returns the attributes that `uri` gives a key.
fn names(uri: &KeyUri) -> Vec<Attribute> {
    let label = uri.label().map(|label| Attribute::Label(label.to_vec()));
    let id = uri.id().map(|id| Attribute::Id(id.to_vec()));
    label.into_iter().chain(id).collect()
}

/// Returns the only object of this class that `uri` names, or `None` if there is none.
fn only(session: &Session, uri: &KeyUri, class: ObjectClass) -> Result<Option<ObjectHandle>, Failure> {
    let template = [names(uri), vec![Attribute::Class(class)]].concat();
    match session.find_objects(&template).map_err(|error| failed(&error))?[..] {
        [] => Ok(None),
        [object] => Ok(Some(object)),
        _ => Err(Failure::Refused(
            "the token has several keys with this name; delete the wrong ones, or add id to the URI".to_owned(),
        )),
    }
}

/// Returns the key pair that `uri` names, or `None` if the token has neither of its halves.
pub(crate) fn find(session: &Session, uri: &KeyUri, curve: Curve) -> Result<Option<KeyPair>, Failure> {
    let refused = |text: &str| Err(Failure::Refused(text.to_owned()));
    let private = only(session, uri, ObjectClass::PRIVATE_KEY)?;
    let (private, public) = match (private, only(session, uri, ObjectClass::PUBLIC_KEY)?) {
        (Some(private), Some(public)) => (private, public),
        (None, None) => return Ok(None),
        (Some(_), None) => {
            return refused("the token has no public key with this name; import it beside the private key");
        }
        (None, Some(_)) => return refused("the token has only the public key; restore the private key in the HSM"),
    };
    let found = session.get_attributes(
        public,
        &[AttributeType::EcParams, AttributeType::EcPoint, AttributeType::Id],
    );
    let (point, id) = match found.map_err(|error| failed(&error))?.as_slice() {
        [Attribute::EcParams(found), Attribute::EcPoint(point), Attribute::Id(id)] if found == parameters(curve) => {
            (point.clone(), B256::try_from(id.as_slice()).ok())
        }
        _ => {
            return refused(&format!(
                "the token's key with this name is not on the curve {}",
                curve.name()
            ));
        }
    };
    let found = session.get_attributes(private, &[AttributeType::Label]);
    let label: Arc<str> = match found.map_err(|error| failed(&error))?.as_slice() {
        [Attribute::Label(label)] => String::from_utf8_lossy(label).into(),
        _ => "".into(),
    };
    // The standard wraps the uncompressed point in an OCTET STRING, and some vendors do not.
    match point[..] {
        [4, 65, 4, ref coordinates @ ..] | [4, ref coordinates @ ..] if coordinates.len() == 64 => Ok(Some(KeyPair {
            private,
            label,
            public_key: B512::from_slice(coordinates),
            id,
        })),
        _ => refused("the token's public key is not an uncompressed point"),
    }
}

/// Generates a key pair whose private key can only sign, and can never leave the token.
pub(crate) fn generate(session: &Session, uri: &KeyUri, curve: Curve, id: B256) -> Result<(), Failure> {
    let mut shared = names(uri);
    shared.extend([Attribute::Token(true), Attribute::Id(id.to_vec())]);
    let public = [Attribute::EcParams(parameters(curve).to_vec()), Attribute::Verify(true)];
    let private = [
        Attribute::Private(true),
        Attribute::Sensitive(true),
        Attribute::Extractable(false),
        Attribute::Sign(true),
        Attribute::Derive(false),
    ];
    let [public, private] = [&public[..], &private].map(|own| [&shared, own].concat());
    let generated = session.generate_key_pair(&Mechanism::EccKeyPairGen, &public, &private);
    generated.map(drop).map_err(|error| failed(&error))
}
