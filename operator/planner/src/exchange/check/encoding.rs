//! Parses the fields of public data, and accepts only the encoding that Althing itself writes.
//!
//! Partners' data is copied into statuses, invitations and terminals. A lenient parser would let a sender smuggle other
//! text there, or have two programs read one field differently.

use std::fmt::Display;
use std::str::FromStr;

use althing_types::text::with_ellipsis;

use crate::kinds::certificate::Certificate;
use crate::kinds::{Outcome, PlanError};
use crate::pki::{Request, request};

/// The maximum size of a PEM text from another agency, in bytes. The limit matters because statuses repeat such texts.
const PEM_BYTES_MAX: usize = 8192;
/// The maximum number of characters of a sender's text, or of a parser's message about it, that an error repeats.
const QUOTED_CHARS_MAX: usize = 240;

/// Shortens text that a sender may have chosen, for use in an error message.
pub(crate) fn quoted(text: impl Display) -> String {
    with_ellipsis(&text.to_string(), QUOTED_CHARS_MAX)
}

/// Parses the certificate in `field`.
pub(crate) fn certificate(field: &str, pem: &str) -> Outcome<Certificate> {
    let accepted = "a certificate in PEM";
    let found = Certificate::read(pem).map_err(|error| PlanError::field(field, quoted(error), accepted))?;
    check_pem(field, pem, &found.pem, accepted)?;
    Ok(found)
}

/// Parses the certificate signing request in `field`, and verifies its signature.
pub(super) fn signing_request(field: &str, pem: &str) -> Outcome<Request> {
    let accepted = "a certificate signing request in PEM";
    let found = request::verify(pem).map_err(|error| PlanError::field(field, quoted(error), accepted))?;
    check_pem(field, pem, &request::canonical(pem).unwrap_or_default(), accepted)?;
    Ok(found)
}

/// Checks that `pem` equals `canonical`, apart from the surrounding white space that an editor may add.
fn check_pem(field: &str, pem: &str, canonical: &str, what: &str) -> Outcome<()> {
    if pem.len() > PEM_BYTES_MAX {
        let accepted = format!("{what} of at most {PEM_BYTES_MAX} bytes");
        return Err(PlanError::field(field, format!("{} bytes", pem.len()), &accepted));
    }
    if pem.trim_matches([' ', '\t', '\r', '\n']) != canonical.trim() {
        let accepted = format!("{what} exactly as bundle export writes it: one block, in lines of 64 characters");
        let found = "other text around the PEM block, or other line breaks";
        return Err(PlanError::field(field, found, &accepted));
    }
    Ok(())
}

/// Parses a value whose canonical encoding is what its `Display` writes. `accepted` describes the format.
pub(super) fn value<T: FromStr + Display>(field: &str, text: &str, accepted: &str) -> Outcome<T> {
    let wrong = |accepted: &str| PlanError::field(field, format!("{:?}", quoted(text)), accepted);
    let value = text.parse::<T>().map_err(|_| wrong(accepted))?;
    if value.to_string() != text {
        return Err(wrong(&format!("the same value written as {value}")));
    }
    Ok(value)
}

/// Checks that a signature consists of lower-case hex digits.
pub(super) fn signature(field: &str, text: &str) -> Outcome<()> {
    if !text.bytes().all(|it| matches!(it, b'0'..=b'9' | b'a'..=b'f')) {
        return Err(PlanError::field(field, "other characters", "lower-case hex digits"));
    }
    Ok(())
}
