//! Carries Kubernetes objects as JSON text, so that each object of a list or watch is parsed by itself.

use std::borrow::Cow;
use std::marker::PhantomData;

use kube::Resource;
use kube::core::ObjectMeta;
use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::RawValue;

use crate::events::truncate;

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
    /// Parses the whole object. The error is the parser's message, truncated because it can quote a long value.
    pub(crate) fn parse(&self) -> Result<K, String> {
        serde_json::from_str(self.text.get()).map_err(|error| truncate(&error.to_string()))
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
        ] {
            let text = format!(
                r#"{{"type":"ADDED","object":{{"metadata":{{"name":"odd","managedFields":[{{{fields}}}]}}}}}}"#
            );
            let WatchEvent::<Unparsed<ConfigMap>>::Added(object) = serde_json::from_str(&text).unwrap() else {
                panic!("another event");
            };
            assert_eq!(object.name_any(), "odd");
            let error = object.parse().unwrap_err();
            assert!(error.contains(why), "{error}");
        }
    }
}
