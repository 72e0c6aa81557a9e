//! Parses and builds the URLs of the web console. A page's URL holds its entire state, so a link shows another user the
//! same view.

use std::fmt::{self, Write};
use std::str::FromStr;

/// The decoded name-value pairs of a URL's query string or of a posted form, in their original order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Fields(pub Vec<(String, String)>);

impl Fields {
    /// Parses URL-encoded fields such as `a=1&b=2`. Invalid UTF-8 becomes replacement characters.
    pub fn parse(text: &str) -> Self {
        let pairs = text.split('&').filter(|pair| !pair.is_empty()).map(|pair| {
            let pair = pair.replace('+', " ");
            let (name, value) = pair.split_once('=').unwrap_or((&pair, ""));
            (decode(name), decode(value))
        });
        Self(pairs.collect())
    }

    /// Returns the trimmed value of the first field called `name`, or `None` if it is missing or empty.
    pub fn get(&self, name: &str) -> Option<&str> {
        let found = self.0.iter().find(|(it, _)| it == name);
        found.map(|(_, value)| value.trim()).filter(|value| !value.is_empty())
    }

    /// Returns the values of all fields called `name`, such as those that a set of check boxes submits.
    pub fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        let named = self.0.iter().filter(move |(it, _)| it == name);
        named.map(|(_, value)| value.as_str())
    }

    /// Parses the value of the field called `name`. Returns `None` if it is missing or is not a valid `T`.
    pub fn parsed<T: FromStr>(&self, name: &str) -> Option<T> {
        self.get(name)?.parse().ok()
    }
}

/// The path and query string of a request's URL.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Address {
    /// The percent-decoded segments of the path; empty for `/`.
    pub segments: Vec<String>,
    pub query: Fields,
}

impl Address {
    /// Parses a path with an optional query string, such as `/groups/1/blocks?before=7`.
    pub fn parse(text: &str) -> Self {
        let (path, query) = text.split_once('?').unwrap_or((text, ""));
        Self {
            segments: path.split('/').filter(|it| !it.is_empty()).map(decode).collect(),
            query: Fields::parse(query),
        }
    }

    /// Returns this URL with the query parameter `name` set to `value`, or removed if `value` is `None`. The result is
    /// always a path on this server, so it is safe as a redirect target.
    pub fn with(&self, name: &str, value: Option<&str>) -> String {
        let mut changed = self.clone();
        changed.query.0.retain(|(it, _)| it != name);
        changed
            .query
            .0
            .extend(value.map(|value| (name.to_owned(), value.to_owned())));
        changed.to_string()
    }
}

/// Writes the path and the query. The result is always a path on this server.
impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let segments: Vec<String> = self.segments.iter().map(|it| encode(it)).collect();
        write!(f, "/{}", segments.join("/"))?;
        for (position, (name, value)) in self.query.0.iter().enumerate() {
            let mark = if position == 0 { '?' } else { '&' };
            write!(f, "{mark}{}={}", encode(name), encode(value))?;
        }
        Ok(())
    }
}

/// Percent-encodes text for use as a path segment or a query value.
pub fn encode(text: &str) -> String {
    let mut encoded = String::new();
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
            encoded.push(char::from(byte));
        } else {
            let _ = write!(encoded, "%{byte:02X}");
        }
    }
    encoded
}

fn decode(text: &str) -> String {
    let mut parts = text.split('%');
    let mut bytes = parts.next().unwrap_or_default().as_bytes().to_vec();
    for part in parts {
        let digits = part.get(..2).filter(|it| it.bytes().all(|it| it.is_ascii_hexdigit()));
        let (byte, rest) = match digits.and_then(|it| u8::from_str_radix(it, 16).ok()) {
            Some(byte) => (byte, &part[2..]),
            None => (b'%', part),
        };
        bytes.push(byte);
        bytes.extend_from_slice(rest.as_bytes());
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_decoded_and_broken_escapes_are_kept() {
        let fields = Fields::parse("q=a+b%2B%E8%8A%82&n=1&n=2&bad=%z%节%&none=");
        assert_eq!((fields.get("q"), fields.get("none")), (Some("a b+节"), None));
        assert_eq!(fields.all("n").collect::<Vec<_>>(), ["1", "2"]);
        assert_eq!(fields.get("bad"), Some("%z%节%"));
    }

    #[test]
    fn a_changed_address_stays_on_this_host() {
        let changed = |text| Address::parse(text).with("lang", None);
        assert_eq!(changed("//evil.example/?lang=zh&a=%26"), "/evil.example?a=%26");
        assert_eq!(changed("/%2Fevil.example"), "/%2Fevil.example");
        assert_eq!(changed("/\\evil.example"), "/%5Cevil.example");
    }
}
