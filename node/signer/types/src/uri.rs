//! PKCS#11 URIs (RFC 7512), which name a token or a key by its attributes.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use percent_encoding::percent_decode_str;
use serde::{Deserialize, Serialize};

const TOKEN_ATTRIBUTES: [&str; 5] = ["token", "manufacturer", "model", "serial", "slot-id"];
const KEY_ATTRIBUTES: [&str; 3] = ["object", "id", "type"];
const MODULE_PATH: &str = "module-path";

/// The reason why a text is not an acceptable PKCS#11 URI. The messages never quote a value, which might be a PIN.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UriError {
    #[error("a PKCS#11 URI begins with pkcs11:")]
    Scheme,
    #[error("an attribute is not of the form name=value, or has a character that must be percent-encoded")]
    Malformed,
    #[error("a URI must not contain the PIN; put it into the Secret of secretName")]
    Pin,
    #[error("the attribute {0} is given twice")]
    Repeated(String),
    #[error("the attribute {found} is not accepted here; use {accepted}")]
    Unknown { found: String, accepted: String },
    #[error("it does not name a token; add token=LABEL")]
    NoToken,
    #[error("it does not name the vendor's library; add ?module-path=FILE, with an absolute path")]
    NoModule,
    #[error("it does not name a key; add object=LABEL or id=ID")]
    NoKey,
}

/// The percent-decoded values of a URI's attributes, by name.
type Attributes = BTreeMap<String, Vec<u8>>;

/// The URI of a token and of the library that reaches it, such as `pkcs11:token=bank?module-path=/usr/lib/vendor.so`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(into = "String")]
pub struct TokenUri {
    text: String,
    attributes: Attributes,
    module_path: String,
}

/// The URI of a key pair, such as `pkcs11:object=ca`. It may also have attributes of the token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct KeyUri {
    text: String,
    attributes: Attributes,
}

impl TokenUri {
    /// Returns the absolute path of the vendor's library.
    pub fn module_path(&self) -> &str {
        &self.module_path
    }

    /// Returns whether a token with these attributes, as pairs of name and value, is the one that the URI names.
    pub fn matches(&self, token: &[(&str, String)]) -> bool {
        matches(&self.attributes, token)
    }
}

impl KeyUri {
    /// Returns the URI of the key with this label, which must consist of letters, digits, hyphens and dots.
    pub fn of_label(label: &str) -> Self {
        Self {
            text: format!("pkcs11:object={label}"),
            attributes: Attributes::from([("object".to_owned(), label.into())]),
        }
    }

    /// Returns the key's label (`CKA_LABEL`), if the URI has one.
    pub fn label(&self) -> Option<&[u8]> {
        self.attributes.get("object").map(Vec::as_slice)
    }

    /// Returns the key's ID (`CKA_ID`), if the URI has one.
    pub fn id(&self) -> Option<&[u8]> {
        self.attributes.get("id").map(Vec::as_slice)
    }

    /// Returns whether the URI permits a token with these attributes, as pairs of name and value.
    pub fn may_be_in(&self, token: &[(&str, String)]) -> bool {
        matches(&self.attributes, token)
    }
}

fn matches(wanted: &Attributes, token: &[(&str, String)]) -> bool {
    let agrees = |(name, value): &(&str, String)| wanted.get(*name).is_none_or(|it| it == value.as_bytes());
    token.iter().all(agrees)
}

/// Parses the path and the query of a URI, which may have only the attributes named in `in_path` and `in_query`.
fn parse(text: &str, in_path: &[&str], in_query: &[&str]) -> Result<Attributes, UriError> {
    let rest = text.strip_prefix("pkcs11:").ok_or(UriError::Scheme)?;
    if rest.contains("pin-value") || rest.contains("pin-source") {
        return Err(UriError::Pin);
    }
    // Kubernetes would expand `$(NAME)` in the signer's arguments.
    if !rest.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'$') {
        return Err(UriError::Malformed);
    }
    let (path, query) = rest.split_once('?').unwrap_or((rest, ""));
    let path = path.split_terminator(';').map(|pair| (pair, in_path));
    let query = query.split_terminator('&').map(|pair| (pair, in_query));
    let mut attributes = Attributes::new();
    for (pair, accepted) in path.chain(query) {
        let (name, value) = pair.split_once('=').ok_or(UriError::Malformed)?;
        if !accepted.contains(&name) {
            let after_mark = in_query.iter().map(|name| format!(", and {name} after a ?"));
            return Err(UriError::Unknown {
                found: name.to_owned(),
                accepted: in_path.join(", ") + &after_mark.collect::<String>(),
            });
        }
        let value = percent_decode_str(value).collect();
        if attributes.insert(name.to_owned(), value).is_some() {
            return Err(UriError::Repeated(name.to_owned()));
        }
    }
    Ok(attributes)
}

impl FromStr for TokenUri {
    type Err = UriError;

    fn from_str(text: &str) -> Result<Self, UriError> {
        let mut attributes = parse(text, &TOKEN_ATTRIBUTES, &[MODULE_PATH])?;
        let module_path = attributes.remove(MODULE_PATH).and_then(|it| String::from_utf8(it).ok());
        let module_path = module_path.filter(|it| it.starts_with('/')).ok_or(UriError::NoModule)?;
        if attributes.is_empty() {
            return Err(UriError::NoToken);
        }
        Ok(Self {
            text: text.to_owned(),
            attributes,
            module_path,
        })
    }
}

impl TryFrom<String> for KeyUri {
    type Error = UriError;

    fn try_from(text: String) -> Result<Self, UriError> {
        let attributes = parse(&text, &[&KEY_ATTRIBUTES[..], &TOKEN_ATTRIBUTES].concat(), &[])?;
        let uri = Self { text, attributes };
        let names_key = [uri.label(), uri.id()].into_iter().flatten().any(|it| !it.is_empty());
        names_key.then_some(uri).ok_or(UriError::NoKey)
    }
}

impl From<TokenUri> for String {
    fn from(uri: TokenUri) -> Self {
        uri.text
    }
}

impl From<KeyUri> for String {
    fn from(uri: KeyUri) -> Self {
        uri.text
    }
}

impl fmt::Display for TokenUri {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl fmt::Display for KeyUri {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_decoded_and_compared_with_the_token() {
        let token: TokenUri = "pkcs11:token=My%20bank;serial=7?module-path=/lib/a.so".parse().unwrap();
        let found = |label: &str| {
            [
                ("token", label.to_owned()),
                ("serial", "7".into()),
                ("model", "X".into()),
            ]
        };
        assert_eq!(token.module_path(), "/lib/a.so");
        assert!(token.matches(&found("My bank")) && !token.matches(&found("other")));

        let key = KeyUri::try_from("pkcs11:token=other;id=%01%ff;object=ca;type=private".to_owned()).unwrap();
        assert_eq!((key.label(), key.id()), (Some(&b"ca"[..]), Some(&[1, 255][..])));
        assert!(key.may_be_in(&found("other")) && !key.may_be_in(&found("My bank")));
        let label = KeyUri::of_label("trade.node.a-0");
        assert_eq!(KeyUri::try_from(label.to_string()), Ok(label));
    }

    #[test]
    fn mistakes_are_explained_without_quoting_a_value() {
        for (text, says) in [
            ("token=a", "begins with pkcs11:"),
            ("pkcs11:token=a", "module-path=FILE"),
            ("pkcs11:token=a?module-path=a.so", "absolute path"),
            ("pkcs11:?module-path=/a.so", "token=LABEL"),
            ("pkcs11:token=a b?module-path=/a.so", "percent-encoded"),
            ("pkcs11:token=$(A)?module-path=/a.so", "percent-encoded"),
            ("pkcs11:token=a;token=b?module-path=/a.so", "token is given twice"),
            ("pkcs11:token=a;module-path=/a.so", "module-path after a ?"),
            ("pkcs11:token=a;object=b?module-path=/a.so", "object is not accepted"),
            (
                "pkcs11:token=a?module-path=/a.so&pin-value=8642",
                "must not contain the PIN",
            ),
        ] {
            let error = text.parse::<TokenUri>().unwrap_err().to_string();
            assert!(error.contains(says) && !error.contains("8642"), "{text}: {error}");
        }
        for text in ["pkcs11:", "pkcs11:token=a", "pkcs11:object="] {
            assert_eq!(KeyUri::try_from(text.to_owned()), Err(UriError::NoKey));
        }
    }
}
