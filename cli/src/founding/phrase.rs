//! Verification phrases: thirty-digit fingerprints that agencies read to each other by telephone, to authenticate the
//! files that they have exchanged.

use std::fmt;
use std::str::FromStr;

use alloy_primitives::B256;
use althing_crds::v1alpha1::Agency;
use althing_operator::pki::{inspect, request};
use anyhow::Context;

use crate::bundle::inspect::phrase;

const DIGITS: usize = 30;
/// The name of the file, in an invited agency's manifest folder, that holds the verification phrase (key fingerprint)
/// to read out to the inviting agency.
pub const APPLICATION_PHRASE_FILE: &str = "application-phrase.txt";

/// A verification phrase: a fingerprint of an agency's identity, written as six groups of five digits so that it can be
/// compared by telephone.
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
    /// Computes the verification phrase (key fingerprint) over an agency's name, public key and governance account, as
    /// `bundle inspect` shows it. `roots` holds the consortium's root certificates if the agency runs the root CA, so
    /// that its phrase also covers them, and is otherwise empty.
    ///
    /// # Errors
    ///
    /// Fails if the agency has no key yet, or if a certificate or signing request is invalid.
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
        // One PEM text may hold several certificates, and the phrase must cover them all.
        for pem in roots {
            words.extend(inspect::all(pem)?.into_iter().map(|it| it.fingerprint));
        }
        words.sort();
        words.insert(0, name.to_owned());
        Ok(Self(phrase(&words.join(" "), Some(key), account.as_deref())))
    }

    /// Derives the fingerprint that an invited agency reads out by telephone, from its identity's fingerprint (`self`)
    /// and the id of the invitation that it received. Nothing else proves to the inviting agency that the invitation
    /// arrived unaltered.
    pub fn answering(&self, invitation: B256) -> Self {
        Self(phrase(&format!("{self} answers {invitation}"), None, None))
    }
}
