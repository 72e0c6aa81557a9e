//! Parses untrusted JSON within a memory limit.
//!
//! A megabyte of small JSON objects can take a hundred megabytes once it is parsed. The parsed size, called the *cost*,
//! is therefore estimated from the text first.

use std::borrow::Cow;
use std::marker::PhantomData;

use alloy_primitives::{B256, keccak256};
pub(crate) use althing_planner::plan::cost::parsed as cost;
use kube::Resource;
use kube::core::ObjectMeta;
use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;
use serde_json::value::RawValue;
use tokio::runtime::{Handle, RuntimeFlavor};

use crate::events::truncate;

/// The maximum estimated memory ([`cost`]), in bytes, that one JSON text may take once it is parsed.
pub(crate) const COST_MAX: usize = 8 << 20;
/// The estimated parsed size, in bytes, above which a JSON text is parsed in `block_in_place`, so that it does not hold
/// up other tasks.
const INLINE_COST_MAX: usize = 512 << 10;

/// Estimates the size of a request body for the rate limiter: the bytes of its strings and keys, plus a quarter of what
/// [`cost`] adds for its structure.
pub(crate) fn weight(value: &Value) -> usize {
    match value {
        Value::String(text) => text.len(),
        Value::Array(items) => items.iter().fold(16, |sum, item| sum + 16 + weight(item)),
        Value::Object(fields) => fields
            .iter()
            .fold(112, |sum, (key, field)| sum + 16 + key.len() + weight(field)),
        _ => 0,
    }
}

/// Returns the hash of a JSON value, to be kept for later comparison instead of a copy. Long-lived copies would use
/// memory that a namespace's memory budget does not count.
pub(crate) fn digest(value: &Value) -> B256 {
    keccak256(value.to_string())
}

/// Why a JSON text was not parsed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ParseError {
    #[error("it would take {} KiB of memory, and {} are allowed", .cost >> 10, .limit >> 10)]
    TooLarge { cost: usize, limit: usize },
    #[error("{}", truncate(&.0.to_string()))]
    Malformed(serde_json::Error),
}

/// Parses a JSON text. Fails if it is malformed, or if its estimated parsed size ([`cost`]) exceeds `limit` bytes.
pub(crate) fn parse<T: DeserializeOwned>(text: &str, limit: usize) -> Result<T, ParseError> {
    let cost = cost(text);
    if cost > limit {
        return Err(ParseError::TooLarge { cost, limit });
    }
    let parse = || serde_json::from_str(text).map_err(ParseError::Malformed);
    let has_workers = || Handle::try_current().is_ok_and(|it| it.runtime_flavor() == RuntimeFlavor::MultiThread);
    if cost > INLINE_COST_MAX && has_workers() {
        tokio::task::block_in_place(parse)
    } else {
        parse()
    }
}

/// A Kubernetes object as raw JSON, of which only the name, namespace, UID and resource version are parsed.
///
/// The API server stores values that `k8s_openapi` rejects, even in metadata, where kube's `DeserializeGuard` does not
/// help. If lists were parsed as a whole, one such object would fail the list for all namespaces.
#[derive(Clone, Debug)]
pub(crate) struct Unparsed<K> {
    metadata: ObjectMeta,
    text: Box<RawValue>,
    kind: PhantomData<K>,
}

impl<K: DeserializeOwned> Unparsed<K> {
    pub(crate) fn bytes(&self) -> usize {
        self.text.get().len()
    }

    pub(crate) fn cost(&self) -> usize {
        cost(self.text.get())
    }

    pub(crate) fn parse(&self) -> Result<K, ParseError> {
        parse(self.text.get(), COST_MAX)
    }
}

#[derive(Deserialize)]
struct ObjectHeader {
    metadata: ObjectIdentity,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ObjectIdentity {
    name: Option<String>,
    namespace: Option<String>,
    uid: Option<String>,
    resource_version: Option<String>,
}

impl<'de, K> Deserialize<'de> for Unparsed<K> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = Box::<RawValue>::deserialize(deserializer)?;
        let names = serde_json::from_str::<ObjectHeader>(text.get())
            .map_err(D::Error::custom)?
            .metadata;
        let metadata = ObjectMeta {
            name: names.name,
            namespace: names.namespace,
            uid: names.uid,
            resource_version: names.resource_version,
            ..ObjectMeta::default()
        };
        Ok(Self {
            metadata,
            text,
            kind: PhantomData,
        })
    }
}

impl<K> Serialize for Unparsed<K> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.text.serialize(serializer)
    }
}

impl<K: Resource> Resource for Unparsed<K> {
    type DynamicType = K::DynamicType;
    type Scope = K::Scope;

    fn kind(of: &Self::DynamicType) -> Cow<'_, str> {
        K::kind(of)
    }

    fn group(of: &Self::DynamicType) -> Cow<'_, str> {
        K::group(of)
    }

    fn version(of: &Self::DynamicType) -> Cow<'_, str> {
        K::version(of)
    }

    fn plural(of: &Self::DynamicType) -> Cow<'_, str> {
        K::plural(of)
    }

    fn metadata_api() -> bool {
        K::metadata_api()
    }

    fn meta(&self) -> &ObjectMeta {
        &self.metadata
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        &mut self.metadata
    }
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::ConfigMap;
    use kube::ResourceExt;
    use kube::core::WatchEvent;

    use super::*;

    #[test]
    fn watch_event_is_read_when_its_object_cannot_be_parsed() {
        let deep = format!("{}0{}", r#"{"f:a":"#.repeat(200), "}".repeat(200));
        for (fields, why) in [
            (r#""time":"9999-12-31T23:59:59Z""#.to_owned(), "line 1"),
            (format!(r#""fieldsV1":{deep}"#), "recursion limit"),
            (
                format!(r#""fieldsV1":[{}0]"#, r#"{"a":0},"#.repeat(20_000)),
                "KiB of memory",
            ),
        ] {
            let text = format!(
                r#"{{"type":"ADDED","object":{{"metadata":{{"name":"odd","managedFields":[{{{fields}}}]}}}}}}"#
            );
            let WatchEvent::<Unparsed<ConfigMap>>::Added(object) = serde_json::from_str(&text).unwrap() else {
                panic!("another event");
            };
            assert_eq!(object.name_any(), "odd");
            let error = object.parse().unwrap_err().to_string();
            assert!(error.contains(why), "{error}");
        }
    }
}
