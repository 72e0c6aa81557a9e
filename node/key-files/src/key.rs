//! Parses private keys on P-256, secp256k1 and SM2 from PKCS#8 (RFC 5958) and SEC1 (RFC 5915), and writes them as
//! PKCS#8.

use alloy_primitives::hex;
use p256::elliptic_curve::sec1::ToSec1Point;
use zeroize::Zeroizing;

use crate::blocks::{self, Block, PRIVATE_KEY};
use crate::der::{self, BITS, Field, INTEGER, OCTETS, OID, SEQUENCE};
use crate::error::Error;

/// The object identifier `id-ecPublicKey`, which marks an elliptic curve key whose curve is given as a parameter.
const EC_PUBLIC_KEY: &[u8] = &hex!("2a8648ce3d0201");
const RSA: &str = "an RSA key";
/// The object identifiers of common unsupported key types, each with its description for error messages.
const OTHERS: [(&[u8], &str); 5] = [
    (&hex!("2a864886f70d010101"), RSA),
    (&hex!("2a864886f70d01010a"), RSA),
    (&hex!("2b6570"), "an Ed25519 key"),
    (&hex!("2b81040022"), "a P-384 key"),
    (&hex!("2b81040023"), "a P-521 key"),
];
/// The DER tag of the optional curve parameters in a SEC1 private key.
const PARAMETERS: u8 = 0xa0;
const PUBLIC_KEY: u8 = 0xa1;

/// The elliptic curves on which private keys are supported.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Curve {
    P256,
    Secp256k1,
    Sm2,
}

impl Curve {
    /// Returns the curve's common name, for messages.
    pub const fn name(self) -> &'static str {
        match self {
            Self::P256 => "P-256",
            Self::Secp256k1 => "secp256k1",
            Self::Sm2 => "SM2",
        }
    }

    const fn identifier(self) -> &'static [u8] {
        match self {
            Self::P256 => &hex!("2a8648ce3d030107"),
            Self::Secp256k1 => &hex!("2b8104000a"),
            Self::Sm2 => &hex!("2a811ccf5501822d"),
        }
    }

    const fn order(self) -> &'static [u8] {
        match self {
            Self::P256 => &hex!("00ffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551"),
            Self::Secp256k1 => &hex!("00fffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141"),
            Self::Sm2 => &hex!("00fffffffeffffffffffffffffffffffff7203df6b21c6052b53bbf40939d54123"),
        }
    }

    /// Identifies the curve from a key's DER parameters: by its object identifier, or by the order if the parameters
    /// are explicit. The other explicit parameters are ignored, and the built-in ones are used instead.
    fn of(parameters: &[u8]) -> Result<Self, Error> {
        let (named, _) = der::first(parameters).ok_or_else(damaged)?;
        let order = der::sequence(parameters).and_then(|numbers| Some(numbers.get(4)?.value));
        let is_it =
            |curve: &Self| (named.tag, named.value) == (OID, curve.identifier()) || order == Some(curve.order());
        let found = [Self::P256, Self::Secp256k1, Self::Sm2].into_iter().find(is_it);
        found.ok_or_else(|| {
            let other = OTHERS.iter().find(|(identifier, _)| *identifier == named.value);
            Error::OtherKind(other.map_or("a key of another kind", |(_, name)| name).to_owned())
        })
    }

    /// Derives the uncompressed public key from a private scalar. Returns `None` if the scalar is out of range.
    fn point(self, secret: &[u8; 32]) -> Option<[u8; 65]> {
        match self {
            Self::P256 => {
                let public = p256::SecretKey::from_slice(secret).ok()?.public_key();
                public.to_sec1_point(false).as_bytes().try_into().ok()
            }
            Self::Sm2 => {
                let public = sm2::SecretKey::from_slice(secret).ok()?.public_key();
                public.to_sec1_point(false).as_bytes().try_into().ok()
            }
            Self::Secp256k1 => {
                let mut secret = secp256k1::SecretKey::from_secret_bytes(*secret).ok()?;
                let point = secp256k1::PublicKey::from_secret_key(&secret).serialize_uncompressed();
                secret.non_secure_erase();
                Some(point)
            }
        }
    }
}

/// A private key. It is wiped when dropped, and never printed.
pub struct Key {
    curve: Curve,
    secret: Zeroizing<[u8; 32]>,
    point: [u8; 65],
}

impl std::fmt::Debug for Key {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Key({:?}, …)", self.curve)
    }
}

fn damaged() -> Error {
    Error::malformed("its key is neither PKCS#8 nor SEC1")
}

impl Key {
    /// Creates a key from its big-endian private scalar. The length may vary, because some tools drop leading zeros and
    /// Java's may add one.
    ///
    /// # Errors
    ///
    /// Fails if the scalar is zero, or too large for the curve.
    pub fn new(curve: Curve, number: &[u8]) -> Result<Self, Error> {
        let out_of_range = || {
            Error::malformed(format!(
                "its private key value is zero, or too large for {}",
                curve.name()
            ))
        };
        let number = number.strip_prefix(&[0]).unwrap_or(number);
        let mut secret = Zeroizing::new([0; 32]);
        let zeros = secret.len().checked_sub(number.len()).ok_or_else(out_of_range)?;
        secret[zeros..].copy_from_slice(number);
        let point = curve.point(&secret).ok_or_else(out_of_range)?;
        Ok(Self { curve, secret, point })
    }

    pub const fn curve(&self) -> Curve {
        self.curve
    }

    /// Returns the private scalar as big-endian bytes.
    pub fn secret(&self) -> &[u8; 32] {
        &self.secret
    }

    /// Returns the public key's coordinates, X followed by Y.
    pub const fn point(&self) -> &[u8; 64] {
        let [_, coordinates @ ..] = &self.point;
        coordinates
    }

    /// Encodes the key as unencrypted PKCS#8 in PEM, with a named curve and the uncompressed public key, which the
    /// `ring` crate requires.
    pub fn to_pem(&self) -> Zeroizing<String> {
        blocks::pem(PRIVATE_KEY, &self.to_der())
    }

    pub(crate) fn to_der(&self) -> Zeroizing<Vec<u8>> {
        let field = |tag, value: &[u8]| der::write(tag, &[value]);
        let algorithm = [field(OID, EC_PUBLIC_KEY), field(OID, self.curve.identifier())];
        let algorithm = der::write(SEQUENCE, &[&algorithm[0], &algorithm[1]]);
        let public = field(PUBLIC_KEY, &der::write(BITS, &[&[0], &self.point]));
        let inner = der::write(SEQUENCE, &[&[INTEGER, 1, 1], &field(OCTETS, self.secret()), &public]);
        der::write(SEQUENCE, &[&[INTEGER, 1, 0], &algorithm, &field(OCTETS, &inner)])
    }

    pub(crate) fn of(block: &Block) -> Result<Self, Error> {
        match &*block.label {
            PRIVATE_KEY => Self::of_pkcs8(&block.der),
            // OpenSSL 3 uses a label of its own for SM2 keys.
            "EC PRIVATE KEY" | "SM2 PRIVATE KEY" => Self::of_sec1(&block.der, None),
            "RSA PRIVATE KEY" => Err(Error::OtherKind(RSA.to_owned())),
            label => Err(Error::OtherKind(format!("a key labelled {label}"))),
        }
    }

    fn of_pkcs8(bytes: &[u8]) -> Result<Self, Error> {
        let fields = der::sequence(bytes).ok_or_else(damaged)?;
        let (algorithm, key) = match &fields[..] {
            // The version field must be 1 if the optional public key is present, and 0 otherwise.
            [version, algorithm, key, more @ ..]
                if key.tag == OCTETS
                    && version.whole == [INTEGER, 1, u8::from(more.iter().any(|it| it.tag == 0x81))] =>
            {
                (algorithm, key)
            }
            _ => return Err(damaged()),
        };
        let curve = match der::sequence(algorithm.whole).ok_or_else(damaged)?[..] {
            [name, parameters] if (name.tag, name.value) == (OID, EC_PUBLIC_KEY) => parameters,
            // GB/T 35276 allows the curve's identifier to be used as the algorithm.
            [name, ..] => name,
            [] => return Err(damaged()),
        };
        Self::of_sec1(key.value, Some(Curve::of(curve.whole)?))
    }

    fn of_sec1(bytes: &[u8], mut curve: Option<Curve>) -> Result<Self, Error> {
        let fields = der::sequence(bytes).ok_or_else(damaged)?;
        let (number, more) = match &fields[..] {
            [version, number, more @ ..] if version.whole == [INTEGER, 1, 1] && number.tag == OCTETS => (number, more),
            _ => return Err(damaged()),
        };
        let mut public = None;
        for field in more {
            match field.tag {
                PARAMETERS => {
                    let own = Curve::of(field.value)?;
                    if curve.replace(own).is_some_and(|outer| outer != own) {
                        return Err(Error::malformed("it names two curves"));
                    }
                }
                PUBLIC_KEY => public = Some(der::first(field.value).ok_or_else(damaged)?.0),
                _ => return Err(damaged()),
            }
        }
        let curve = curve.ok_or_else(|| Error::malformed("it does not say its curve"))?;
        let key = Self::new(curve, number.value)?;
        if public.is_some_and(|public| !key.has_public(public)) {
            return Err(Error::malformed("its public key does not match its private key"));
        }
        Ok(key)
    }

    /// Returns whether a DER bit string holds this key's public key, in uncompressed, hybrid or compressed form.
    fn has_public(&self, field: Field<'_>) -> bool {
        let odd = self.point[64] & 1;
        match (field.tag, field.value) {
            (BITS, [0, form, found @ ..]) if *form == 4 || *form == 6 + odd => found == self.point(),
            (BITS, [0, form, found @ ..]) if *form == 2 + odd => *found == self.point()[..32],
            _ => false,
        }
    }
}
