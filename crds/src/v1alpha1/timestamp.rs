//! Parses the timestamps of manifests.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::{Error, Timestamp};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};

/// The dates on which a valid time can exceed `Timestamp::MAX`, which falls on the first of them.
const LAST_DAYS: [&str; 2] = ["9999-12-30", "9999-12-31"];

/// Parses a date-time. Times at the end of the year 9999, which users write for "never", exceed `Timestamp` and are clamped to its
/// maximum.
pub fn parse_timestamp(text: &str) -> Result<Timestamp, Error> {
    text.parse().or_else(|error| {
        let rest = LAST_DAYS.iter().find_map(|day| text.strip_prefix(day));
        let is_last = rest.is_some_and(|time| format!("9999-12-29{time}").parse::<Timestamp>().is_ok());
        if is_last { Ok(Timestamp::MAX) } else { Err(error) }
    })
}

/// Deserialises a required timestamp field with `parse_timestamp`.
pub(super) fn required<'a, D: Deserializer<'a>>(from: D) -> Result<Time, D::Error> {
    let text = String::deserialize(from)?;
    parse_timestamp(&text).map(Time).map_err(D::Error::custom)
}

/// Deserialises an optional timestamp field with `parse_timestamp`.
pub(super) fn optional<'a, D: Deserializer<'a>>(from: D) -> Result<Option<Time>, D::Error> {
    let text = Option::<String>::deserialize(from)?;
    let timestamp = text.map(|text| parse_timestamp(&text).map(Time));
    timestamp.transpose().map_err(D::Error::custom)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn end_of_year_9999_is_clamped() {
        for text in ["9999-12-31T23:59:59Z", "9999-12-31T00:00:00+01:00"] {
            assert_eq!(parse_timestamp(text).unwrap(), Timestamp::MAX, "{text}");
        }
        assert_eq!(
            parse_timestamp("2026-01-01T00:00:00Z").unwrap().to_string(),
            "2026-01-01T00:00:00Z"
        );
        for text in ["9999-12-39T00:00:00Z", "9999-13-31T00:00:00Z", "soon"] {
            assert!(parse_timestamp(text).is_err(), "{text}");
        }
    }
}
