//! Parses Kubernetes Secrets found among the manifests. `althing up` takes values from them, such as the connection
//! details of an external database.

use std::collections::BTreeMap;
use std::fmt;

use k8s_openapi::ByteString;
use serde::Deserialize;
use serde_json::Value;
use zeroize::Zeroizing;

use super::FieldError;

/// The values of a Secret. Neither `Debug` nor an error shows them.
#[derive(Clone, Default, PartialEq)]
pub struct Secret(BTreeMap<String, Zeroizing<Vec<u8>>>);

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.keys()).finish()
    }
}

impl Secret {
    /// Creates a Secret with one entry.
    pub fn with_entry(key: &str, value: &[u8]) -> Self {
        Self([(key.to_owned(), Zeroizing::new(value.to_vec()))].into())
    }

    /// Returns the decoded value that the Secret stores under `key`, if any.
    pub fn get(&self, key: &str) -> Option<&[u8]> {
        self.0.get(key).map(|bytes| bytes.as_slice())
    }

    /// Reads the entries of a Secret manifest. As on Kubernetes, `stringData` takes precedence over `data`.
    pub(super) fn read(object: &Value) -> Result<Self, FieldError> {
        let mut values = BTreeMap::new();
        let encoded: BTreeMap<String, ByteString> = entries(object, "data", "a mapping of texts in base64")?;
        values.extend(encoded.into_iter().map(|(key, bytes)| (key, Zeroizing::new(bytes.0))));
        let plain: BTreeMap<String, String> = entries(object, "stringData", "a mapping of texts")?;
        values.extend(
            plain
                .into_iter()
                .map(|(key, text)| (key, Zeroizing::new(text.into_bytes()))),
        );
        Ok(Self(values))
    }
}

fn entries<'a, T: Deserialize<'a> + Default>(object: &'a Value, field: &str, accepted: &str) -> Result<T, FieldError> {
    let read = object.get(field).map_or_else(|| Ok(T::default()), T::deserialize);
    read.map_err(|_| FieldError {
        field: field.to_owned(),
        found: "something else".to_owned(),
        accepted: accepted.to_owned(),
    })
}
