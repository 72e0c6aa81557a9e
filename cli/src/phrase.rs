//! Verification phrases: fingerprints that agencies read to each other by telephone, to authenticate the files that
//! they have exchanged.
//!
//! A phrase consists of groups of five digits, which can be read out in any language. The last group holds check digits,
//! which tell a typing error from the phrase of other data.

use std::fmt;
use std::str::FromStr;

use alloy_primitives::{U256, keccak256};
use althing_crds::v1alpha1::Agency;
use althing_planner::exchange::claims::effective_account;
use althing_planner::exchange::confirmed_keys::ClaimedKeys;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::pki::{inspect, request};
use althing_types::{Address, NodeId};
use anyhow::Context;
use serde_json::{Value, json};

/// The name of the file in the manifest folder that keeps an invited agency's own phrase.
pub(crate) const PHRASE_FILE: &str = "phrase.txt";

const GROUP_DIGITS: usize = 5;
/// The number of values that a group of digits can have.
const GROUP_VALUES: U256 = U256::from_limbs([100_000, 0, 0, 0]);
/// The check digits are the fingerprint modulo this prime. They reveal every single wrong digit and every swap of two
/// neighbouring digits, and miss about one in 100,000 other errors.
const CHECK_MODULUS: U256 = U256::from_limbs([99_991, 0, 0, 0]);

/// A fingerprint whose text form has `DIGITS` digits, including the check digits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fingerprint<const DIGITS: usize>(U256);

/// The phrase of an agency, which covers its name and keys with about 100 bits. That suffices because a forger must match
/// a value that the agency has chosen.
pub type Phrase = Fingerprint<35>;

/// The phrase of a group, which covers its chain certificates, members and genesis with 215 bits. Whoever relays the files
/// influences what all sides see, and could search for two versions with the same shorter phrase (ADR 0089).
pub type GroupPhrase = Fingerprint<70>;

/// The reason why a text is not a verification phrase.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidPhrase {
    #[error(
        "this phrase must have {0} digits, in quotation marks; the phrase of an agency has 35 digits, and that of a group has 70"
    )]
    Form(usize),
    #[error("the phrase has a typing error, because its check digits do not match; have it read out again")]
    CheckDigits,
}

impl<const DIGITS: usize> FromStr for Fingerprint<DIGITS> {
    type Err = InvalidPhrase;

    fn from_str(text: &str) -> Result<Self, InvalidPhrase> {
        let digits: String = text.chars().filter(|it| !it.is_whitespace() && *it != '-').collect();
        let is_well_formed = digits.len() == DIGITS && digits.bytes().all(|it| it.is_ascii_digit());
        let number = U256::from_str_radix(&digits, 10).ok().filter(|_| is_well_formed);
        let (fingerprint, check) = number.ok_or(InvalidPhrase::Form(DIGITS))?.div_rem(GROUP_VALUES);
        if fingerprint % CHECK_MODULUS != check {
            return Err(InvalidPhrase::CheckDigits);
        }
        Ok(Self(fingerprint))
    }
}

impl<const DIGITS: usize> fmt::Display for Fingerprint<DIGITS> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let number = (self.0 * GROUP_VALUES + self.0 % CHECK_MODULUS).to_string();
        let digits: Vec<char> = format!("{number:0>DIGITS$}").chars().collect();
        let groups: Vec<String> = digits.chunks(GROUP_DIGITS).map(String::from_iter).collect();
        f.write_str(&groups.join(" "))
    }
}

impl<const DIGITS: usize> Fingerprint<DIGITS> {
    /// Computes the fingerprint of `data`. The data must consist of lists and scalars only, because the order of an
    /// object's fields is not defined.
    pub(crate) fn hash(data: &Value) -> Self {
        let digest = keccak256(json!(["althing/phrase/v1", DIGITS, data]).to_string());
        let values = U256::from(10).pow(U256::from(DIGITS - GROUP_DIGITS));
        Self(U256::from_be_bytes(digest.0) % values)
    }
}

impl Phrase {
    /// Computes the phrase of an agency's name, CA key and governance account.
    ///
    /// # Errors
    ///
    /// Fails if the agency has no key yet, or if its certificate or signing request is invalid.
    pub fn of(name: &str, agency: &Agency) -> anyhow::Result<Self> {
        let (key, account) = keys_of(name, agency)?;
        Ok(Self::of_keys(name, key, account))
    }

    /// Computes the phrase that the agency `name` has with the keys that are `claimed` for it.
    pub(crate) fn of_claim(name: &str, claimed: &ClaimedKeys) -> Self {
        Self::of_keys(name, claimed.ca_key, Some(claimed.account))
    }

    fn of_keys(name: &str, ca_key: NodeId, account: Option<Address>) -> Self {
        Self::hash(&json!([name, ca_key.to_string(), account]))
    }

    /// Returns whether `known` already has an Agency `name` with the key and the account that this phrase covers. The
    /// user then need not verify it again.
    pub(crate) fn is_known(&self, name: &str, known: &NamespaceManifests) -> bool {
        let agency = known.agencies.get(name);
        agency.is_some_and(|agency| Self::of(name, agency).is_ok_and(|phrase| phrase == *self))
    }
}

/// Returns the CA key and the governance account of a local or external agency. Fails if it has no valid certificate or
/// signing request.
pub(crate) fn keys_of(name: &str, agency: &Agency) -> anyhow::Result<(NodeId, Option<Address>)> {
    let (certificate, request, account) = match (&agency.spec.external, &agency.status) {
        (Some(it), _) => (&it.certificate, &it.certificate_signing_request, effective_account(it)),
        (None, Some(it)) => (
            &it.certificate,
            &it.certificate_signing_request,
            it.governance_account.as_ref().and_then(|account| account.parse().ok()),
        ),
        (None, None) => (&None, &None, None),
    };
    let key = match (certificate, request) {
        (Some(pem), _) => inspect::first(pem)?.public_key,
        (None, Some(pem)) => Some(request::verify(pem)?.public_key),
        (None, None) => None,
    };
    Ok((key.with_context(|| format!("Agency/{name} has no key yet"))?, account))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check_typing_errors<const DIGITS: usize>(phrase: &Fingerprint<DIGITS>) {
        let text = phrase.to_string();
        assert_eq!(text.parse().as_ref(), Ok(phrase));
        let digits: Vec<char> = text.chars().filter(char::is_ascii_digit).collect();
        let check = |typed: &[char]| {
            let error = String::from_iter(typed).parse::<Fingerprint<DIGITS>>().err();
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

    #[test]
    fn wrong_or_swapped_digits_are_a_typing_error() {
        check_typing_errors::<35>(&Fingerprint(U256::from(7)));
        for data in [json!("a"), json!("b")] {
            check_typing_errors(&Phrase::hash(&data));
            check_typing_errors(&GroupPhrase::hash(&data));
        }
    }

    #[test]
    fn phrase_of_a_group_has_more_than_200_bits() {
        let longest = (0..20).map(|it| GroupPhrase::hash(&json!(it)).0.bit_len()).max();
        assert!(longest > Some(210), "{longest:?}");
        let of_agency = Phrase::hash(&json!(0)).to_string();
        assert_eq!(of_agency.parse::<GroupPhrase>(), Err(InvalidPhrase::Form(70)));
    }
}
