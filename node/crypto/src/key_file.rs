//! Parses private key files in PEM, as PKCS#8 or SEC1, which OpenSSL, FISCO's tools and the operator write.

use p256::pkcs8::PrivateKeyInfoRef;
use p256::pkcs8::der::asn1::ObjectIdentifier;
use p256::pkcs8::der::{Decode, pem};
use sec1::{EcParameters, EcPrivateKey};
use zeroize::Zeroizing;

use crate::KeyError;
use crate::curve::{CurveParameters, NAMES};

/// The maximum size of a private key file, in bytes.
const KEY_FILE_BYTES_MAX: usize = 16 * 1024;
/// The object identifier `id-ecPublicKey`, which marks an elliptic curve key whose curve is given as a parameter.
const EC_PUBLIC_KEY: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.10045.2.1");
/// The end of the PEM parameters block that OpenSSL's `ecparam` writes before a key. That block is skipped, because the
/// key names its own curve.
const PARAMETERS_END: &str = " PARAMETERS-----";

/// Parses a PEM private key and returns its scalar as big-endian bytes. Fails if the key is malformed, encrypted or not
/// on `curve`.
pub(crate) fn parse_secret(text: &str, curve: &CurveParameters) -> Result<Zeroizing<[u8; 32]>, KeyError> {
    let malformed = |why: String| KeyError::Malformed {
        curve: curve.name.text,
        why,
    };
    if text.len() > KEY_FILE_BYTES_MAX {
        let why = format!("it has {} bytes, at most {KEY_FILE_BYTES_MAX} are accepted", text.len());
        return Err(malformed(why));
    }
    let text = text.rsplit_once(PARAMETERS_END).map_or(text, |(_, key)| key);
    let (label, der) = pem::decode_vec(text.trim_start().as_bytes()).map_err(|e| malformed(e.to_string()))?;
    let der = Zeroizing::new(der);
    match label {
        "PRIVATE KEY" => {
            let info = PrivateKeyInfoRef::from_der(&der).map_err(|e| malformed(e.to_string()))?;
            let named = match info.algorithm.oid {
                EC_PUBLIC_KEY => info.algorithm.parameters_oid().map_err(|e| malformed(e.to_string()))?,
                // GB/T 35276 allows the curve's identifier to be used as the algorithm.
                oid => oid,
            };
            check_curve(named, curve)?;
            let key = EcPrivateKey::from_der(info.private_key.as_bytes()).map_err(|e| malformed(e.to_string()))?;
            let point = info.public_key.and_then(|bits| bits.as_bytes());
            checked_secret(&key, point, curve)
        }
        // OpenSSL 3 uses a label of its own for SM2 keys.
        "EC PRIVATE KEY" | "SM2 PRIVATE KEY" => {
            let key = EcPrivateKey::from_der(&der).map_err(|e| malformed(e.to_string()))?;
            if key.parameters.is_none() {
                return Err(malformed("it does not say its curve".to_owned()));
            }
            checked_secret(&key, None, curve)
        }
        "ENCRYPTED PRIVATE KEY" => Err(malformed("it is encrypted; decrypt it first".to_owned())),
        // The error omits the label: a broken file might have key material there.
        _ => Err(malformed(
            "its label is neither PRIVATE KEY nor EC PRIVATE KEY".to_owned(),
        )),
    }
}

/// Returns the private scalar of a parsed key, after checking its range and that any curve and public key in the file
/// match it.
fn checked_secret(
    key: &EcPrivateKey<'_>,
    point: Option<&[u8]>,
    curve: &CurveParameters,
) -> Result<Zeroizing<[u8; 32]>, KeyError> {
    let malformed = |why: String| KeyError::Malformed {
        curve: curve.name.text,
        why,
    };
    if let Some(EcParameters::NamedCurve(named)) = key.parameters {
        check_curve(named, curve)?;
    }
    let found = key.private_key;
    let secret = <[u8; 32]>::try_from(found)
        .map_err(|_| malformed(format!("its number has {} bytes, accepted are 32", found.len())))?;
    let secret = Zeroizing::new(secret);
    let own = (curve.public_key)(&secret).ok_or_else(|| curve.out_of_range())?;
    if [key.public_key, point]
        .into_iter()
        .flatten()
        .all(|point| encodes_key(point, &own))
    {
        Ok(secret)
    } else {
        Err(malformed("its public key is another private key's".to_owned()))
    }
}

/// Checks that the identifier `found` is that of `curve`. The error names the key's actual curve.
fn check_curve(found: ObjectIdentifier, curve: &CurveParameters) -> Result<(), KeyError> {
    if found == curve.name.oid {
        return Ok(());
    }
    let name = NAMES.iter().find(|name| name.oid == found);
    Err(KeyError::OtherCurve {
        curve: curve.name.text,
        found: name.map_or_else(|| found.to_string(), |name| name.text.to_owned()),
    })
}

/// Returns whether `point`, in compressed or uncompressed SEC1 form, encodes `public_key`.
fn encodes_key(point: &[u8], public_key: &[u8; 64]) -> bool {
    let (x, y) = public_key.split_at(32);
    match point {
        [4, coordinates @ ..] => coordinates == public_key,
        [sign @ (2 | 3), found @ ..] => found == x && y.last().is_some_and(|low| low & 1 == sign & 1),
        _ => false,
    }
}
