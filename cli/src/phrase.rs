//! Verification phrases: fingerprints that agencies read to each other by telephone, to authenticate the files that
//! they have exchanged.
//!
//! A phrase has seven groups of five digits, which can be read out in any language. The first six are the fingerprint
//! (about 100 bits). The last holds check digits, which tell a typing error from the phrase of another key.

use std::fmt;
use std::str::FromStr;

use alloy_primitives::{B256, keccak256};
use althing_crds::v1alpha1::Agency;
use althing_planner::exchange::claims::effective_account;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::pki::{inspect, request};
use althing_types::NodeId;
use anyhow::Context;

/// The number of digits in a phrase, including the check digits.
const DIGITS: usize = 35;
const GROUP_DIGITS: usize = 5;
/// The number of values that a group of digits can have.
const GROUP_VALUES: u128 = 100_000;
/// The check digits are the fingerprint modulo this prime. They reveal every single wrong digit and every swap of two
/// neighbouring digits, and miss about one in 100,000 other errors.
const CHECK_MODULUS: u128 = 99_991;

/// A verification phrase: a fingerprint of an agency's identity. Its text form adds the check digits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Phrase(u128);

/// The reason why a text is not a verification phrase.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidPhrase {
    #[error("a phrase has {DIGITS} digits; put it in quotation marks")]
    Form,
    #[error("the phrase has a typing error, because its check digits do not match; have it read out again")]
    CheckDigits,
}

impl FromStr for Phrase {
    type Err = InvalidPhrase;

    fn from_str(text: &str) -> Result<Self, InvalidPhrase> {
        let digits: String = text.chars().filter(|it| !it.is_whitespace() && *it != '-').collect();
        let is_well_formed = digits.len() == DIGITS && digits.bytes().all(|it| it.is_ascii_digit());
        if !is_well_formed {
            return Err(InvalidPhrase::Form);
        }
        let number = digits.parse::<u128>().map_err(|_| InvalidPhrase::Form)?;
        let fingerprint = number / GROUP_VALUES;
        if fingerprint % CHECK_MODULUS != number % GROUP_VALUES {
            return Err(InvalidPhrase::CheckDigits);
        }
        Ok(Self(fingerprint))
    }
}

impl fmt::Display for Phrase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let number = self.0 * GROUP_VALUES + self.0 % CHECK_MODULUS;
        let digits: Vec<char> = format!("{number:0DIGITS$}").chars().collect();
        let groups: Vec<String> = digits.chunks(GROUP_DIGITS).map(String::from_iter).collect();
        f.write_str(&groups.join(" "))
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
            (Some(it), _) => (
                &it.certificate,
                &it.certificate_signing_request,
                effective_account(it).map(|account| account.to_string()),
            ),
            (None, Some(it)) => (
                &it.certificate,
                &it.certificate_signing_request,
                it.governance_account.clone(),
            ),
            (None, None) => (&None, &None, None),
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
        Ok(Self::hash(&words.join(" "), Some(key), account.as_deref()))
    }

    /// Derives the fingerprint that an invited agency reads out by telephone, from its identity's fingerprint (`self`)
    /// and the id of the invitation that it received. Nothing else proves to the inviting agency that the invitation
    /// arrived unaltered.
    pub fn answering(&self, invitation: B256) -> Self {
        Self::hash(&format!("{self} answers {invitation}"), None, None)
    }

    /// Returns whether `known` already has an Agency `name` with the key and the account that this phrase covers. The
    /// user then need not verify it again.
    pub(crate) fn is_known(&self, name: &str, known: &NamespaceManifests) -> bool {
        let agency = known.agencies.get(name);
        agency.is_some_and(|agency| Self::of(name, agency, &[]).is_ok_and(|phrase| phrase == *self))
    }

    fn hash(label: &str, key: Option<NodeId>, account: Option<&str>) -> Self {
        let key = key.map(|key| key.to_string()).unwrap_or_default();
        let account = account.unwrap_or_default().to_lowercase();
        let digest = keccak256(format!("althing/phrase/v1 {label} {key} {account}"));
        let number = digest.iter().take(16).fold(0, |all, byte| all << 8 | u128::from(*byte));
        Self(number % GROUP_VALUES.pow(6))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(name: &str, key: u8, account: &str) -> Phrase {
        Phrase::hash(name, Some(NodeId::new([key; 64])), Some(account))
    }

    #[test]
    fn phrase_differs_when_name_key_or_account_does() {
        let genuine = of("a", 1, "0xab");
        assert_eq!(genuine, of("a", 1, "0xAB"));
        assert!(![of("b", 1, "0xab"), of("a", 2, "0xab"), of("a", 1, "0xac")].contains(&genuine));
    }

    #[test]
    fn wrong_or_swapped_digits_are_a_typing_error() {
        for phrase in [Phrase(7), of("a", 1, "0xab"), of("b", 2, "0xab")] {
            let text = phrase.to_string();
            assert_eq!(text.parse(), Ok(phrase));
            let digits: Vec<char> = text.chars().filter(char::is_ascii_digit).collect();
            let check = |typed: &[char]| {
                let error = String::from_iter(typed).parse::<Phrase>().err();
                assert_eq!(error, (typed != digits).then_some(InvalidPhrase::CheckDigits));
            };
            for position in 0..DIGITS {
                let mut swapped = digits.clone();
                swapped.swap(position, position.saturating_sub(1));
                check(&swapped);
                for digit in '0'..='9' {
                    let mut typed = digits.clone();
                    typed[position] = digit;
                    check(&typed);
                }
            }
        }
    }
}
