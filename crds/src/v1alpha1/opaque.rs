//! The encoding of signed data in `spec.external` and in statuses.
//!
//! The schemas declare such a value only as a bounded string, so its format can change without a new API version. The
//! only format so far is `v1.` followed by the base64 of the value's compact JSON.
//!
//! Deserialisation accepts every string, because an error would hide the whole object from the operator, and fail every
//! list that contains it. A string that cannot be decoded yields a value without content or signature, whose field
//! `undecoded` keeps the string. The planner refuses that value when it verifies the signature.

use std::borrow::Cow;
use std::collections::BTreeSet;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use super::agency::{AgencyTrust, SignedGenesis, SignedRequests};
use super::common::Attestation;
use crate::NAME_BYTES_MAX;

const PREFIX: &str = "v1.";

/// A type that manifests carry as an opaque string.
trait Opaque: Sized {
    /// The maximum length of the string.
    const BYTES_MAX: usize;

    fn to_json(&self) -> serde_json::Result<Vec<u8>>;

    /// Parses the content, or returns `None` if it is malformed or out of bounds.
    fn from_json(json: &[u8]) -> Option<Self>;
}

fn encode(value: &impl Opaque) -> serde_json::Result<String> {
    Ok(format!("{PREFIX}{}", STANDARD.encode(value.to_json()?)))
}

fn decode<T: Opaque>(text: &str) -> Option<T> {
    if text.len() > T::BYTES_MAX {
        return None;
    }
    let json = STANDARD.decode(text.trim().strip_prefix(PREFIX)?).ok()?;
    let value = T::from_json(&json)?;
    // Accepting only the encoder's own output refuses unknown fields, which may be part of what was signed.
    (value.to_json().ok()? == json).then_some(value)
}

/// Implements the string form of a type. The last argument is the path of the field that keeps an undecodable string.
///
/// The type derives serde's traits with `remote = "Self"`, which generates inherent functions for its JSON instead.
macro_rules! opaque {
    ($name:ident, $bytes_max:expr, $is_valid:ident, $($undecoded:ident).+) => {
        impl Opaque for $name {
            const BYTES_MAX: usize = $bytes_max;

            fn to_json(&self) -> serde_json::Result<Vec<u8>> {
                let mut json = Vec::<u8>::new();
                $name::serialize(self, &mut serde_json::Serializer::new(&mut json))?;
                Ok(json)
            }

            fn from_json(json: &[u8]) -> Option<Self> {
                let parsed = $name::deserialize(&mut serde_json::Deserializer::from_slice(json));
                parsed.ok().filter($is_valid)
            }
        }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                let text = match &self.$($undecoded).+ {
                    Some(text) => text.clone(),
                    None => encode(self).map_err(<S::Error as serde::ser::Error>::custom)?,
                };
                serializer.serialize_str(&text)
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                let text = String::deserialize(deserializer)?;
                let decoded = decode::<Self>(&text);
                let undecoded = decoded.is_none().then_some(text);
                let mut value = decoded.unwrap_or_default();
                value.$($undecoded).+ = undecoded;
                Ok(value)
            }
        }

        impl JsonSchema for $name {
            fn inline_schema() -> bool {
                true
            }

            fn schema_name() -> Cow<'static, str> {
                stringify!($name).into()
            }

            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                json_schema!({"type": "string", "maxLength": Self::BYTES_MAX})
            }
        }
    };
}

opaque!(Attestation, 4 << 10, is_attestation, undecoded);
opaque!(AgencyTrust, 4 << 10, is_trust, undecoded);
opaque!(SignedGenesis, 320 << 10, is_genesis, attestation.undecoded);
opaque!(SignedRequests, 64 << 10, is_requests, attestation.undecoded);

/// Returns the content of the opaque string `text`, for display. `field` is the name of the field or list that holds
/// it. Returns `None` if that field is not opaque, or if the string cannot be decoded.
pub fn opaque_content(field: &str, text: &str) -> Option<Value> {
    let json = match field {
        "attestation" => decode::<Attestation>(text)?.to_json(),
        "trust" => decode::<AgencyTrust>(text)?.to_json(),
        "genesis" => decode::<SignedGenesis>(text)?.to_json(),
        "requests" => decode::<SignedRequests>(text)?.to_json(),
        _ => return None,
    };
    serde_json::from_slice(&json.ok()?).ok()
}

fn is_attestation(attestation: &Attestation) -> bool {
    is_counter(attestation.sequence) && is_hex(&attestation.signature, 128)
}

fn is_trust(trust: &AgencyTrust) -> bool {
    is_hash(&trust.certificates) && is_hash(&trust.issuer)
}

fn is_genesis(signed: &SignedGenesis) -> bool {
    is_name(&signed.group)
        && is_hash(&signed.hash)
        && signed
            .document
            .as_ref()
            .is_none_or(|it| it.len() <= SignedGenesis::DOCUMENT_BYTES_MAX)
        && signed.checkpoint.as_ref().is_none_or(|it| it.len() <= 49_152)
        && is_attestation(&signed.attestation)
}

fn is_requests(signed: &SignedRequests) -> bool {
    let mut nodes = BTreeSet::new();
    is_name(&signed.group)
        && signed.members.len() <= 256
        && signed
            .members
            .iter()
            .all(|it| is_name(&it.node) && is_counter(it.change) && nodes.insert(&it.node))
        && signed
            .seat
            .is_none_or(|it| (1..=1_000_000).contains(&it.weight) && is_counter(it.change))
        && is_attestation(&signed.attestation)
}

fn is_counter(number: i64) -> bool {
    (1..(1_i64 << 53)).contains(&number)
}

fn is_hex(text: &str, digits: usize) -> bool {
    text.len() == digits && text.bytes().all(|it| matches!(it, b'0'..=b'9' | b'a'..=b'f'))
}

fn is_hash(text: &str) -> bool {
    text.strip_prefix("0x").is_some_and(|digits| is_hex(digits, 64))
}

fn is_name(text: &str) -> bool {
    text.len() <= NAME_BYTES_MAX
        && text.starts_with(|it: char| it.is_ascii_lowercase())
        && !text.ends_with('-')
        && text.bytes().all(|it| matches!(it, b'0'..=b'9' | b'a'..=b'z' | b'-'))
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    const MEMBER: &str = r#"{"node":"n","role":"Sealer","change":1}"#;

    fn v1(json: &str) -> String {
        format!("v1.{}", STANDARD.encode(json))
    }

    fn requests(members: &str, sequence: i64) -> String {
        let signature = "ab".repeat(64);
        let attestation = v1(&format!(r#"{{"sequence":{sequence},"signature":"{signature}"}}"#));
        v1(&format!(
            r#"{{"group":"g","members":[{members}],"attestation":"{attestation}"}}"#
        ))
    }

    #[test]
    fn first_format_is_read_and_written() {
        let text = requests(MEMBER, 7);
        let read: SignedRequests = from_value(json!(text)).unwrap();
        assert_eq!(read.attestation.sequence, 7);
        assert_eq!(json!(read), json!(text));
        assert_eq!(opaque_content("requests", &text).unwrap()["members"][0]["node"], "n");
    }

    #[test]
    fn undecodable_string_is_kept_and_has_no_content() {
        for text in [
            String::new(),
            "v1.?".to_owned(),
            requests(MEMBER, 1).replace("v1.", "v2."),
            requests(MEMBER, 0),
            requests(MEMBER, i64::MAX),
            requests(&[MEMBER, MEMBER].join(","), 1),
            requests(&MEMBER.replace('}', r#","newer":1}"#), 1),
            requests(&MEMBER.replace(r#""n""#, r#""../n""#), 1),
        ] {
            let read: SignedRequests = from_value(json!(text)).unwrap();
            assert_eq!(read.attestation.undecoded.as_ref(), Some(&text));
            assert!(read.members.is_empty(), "{text}");
            assert_eq!(json!(read), json!(text));
        }
    }
}
