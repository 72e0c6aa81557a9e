//! The thirty digits that an agency reads out by telephone. Pure.

use std::fmt;
use std::str::FromStr;

use alloy_primitives::B256;
use althing_crds::v1alpha1::Agency;
use althing_operator::pki::{inspect, request};
use anyhow::Context;

use crate::bundle::inspect::phrase;

const DIGITS: usize = 30;
/// In an applicant's folder: the phrase for the registrar.
pub const APPLICATION_PHRASE_FILE: &str = "application-phrase.txt";

/// Six groups of five digits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Phrase(String);

/// The error for a text that does not consist of exactly thirty digits.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("a phrase has {DIGITS} digits; put it in quotation marks")]
pub struct InvalidPhrase;

impl FromStr for Phrase {
    type Err = InvalidPhrase;

    fn from_str(text: &str) -> Result<Self, InvalidPhrase> {
        let digits: Vec<char> = text.chars().filter(|it| !it.is_whitespace() && *it != '-').collect();
        if digits.len() != DIGITS || !digits.iter().all(char::is_ascii_digit) {
            return Err(InvalidPhrase);
        }
        let groups: Vec<String> = digits.chunks(5).map(String::from_iter).collect();
        Ok(Self(groups.join(" ")))
    }
}

impl fmt::Display for Phrase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Phrase {
    /// Over an agency's name, key and account, as `bundle inspect` shows it. The registrar's also covers the chain certificates, which
    /// are given only for it.
    pub fn of(name: &str, agency: &Agency, roots: &[String]) -> anyhow::Result<Self> {
        let (certificate, request, account) = match (&agency.spec.external, &agency.status) {
            (Some(it), _) => (&it.certificate, &it.certificate_signing_request, &it.governance_account),
            (None, Some(it)) => (&it.certificate, &it.certificate_signing_request, &it.governance_account),
            (None, None) => (&None, &None, &None),
        };
        let key = match certificate {
            Some(pem) => inspect::first(pem)?.public_key,
            None => request
                .as_deref()
                .map(request::verify)
                .transpose()?
                .map(|it| it.public_key),
        };
        let key = key.with_context(|| format!("Agency/{name} has no key yet"))?;
        let mut words = vec![];
        // Every block: one text may hold several certificates.
        for pem in roots {
            words.extend(inspect::all(pem)?.into_iter().map(|it| it.fingerprint));
        }
        words.sort();
        words.insert(0, name.to_owned());
        Ok(Self(phrase(&words.join(" "), Some(key), account.as_deref())))
    }

    /// The phrase of an application: over the applicant's own, and the invitation as it saw it. Nothing else authenticates that.
    pub fn answering(&self, invitation: B256) -> Self {
        Self(phrase(&format!("{self} answers {invitation}"), None, None))
    }
}
