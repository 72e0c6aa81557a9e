//! Plans and verifies attestations. An attestation is an agency's signature over its public data, with a
//! sequence number that increases when the data changes.
//!
//! Attestations are verified whenever an object is read, so that write access to a Git repository is not enough to swap
//! an account or an address (spec/governance.md 3). They reach other agencies along this path:
//!
//! ```text
//! own data ─▶ Statement ─▶ order ─▶ (an edge signs) ─▶ record ─▶ status ─▶ bundle ─▶ spec.external ─▶ check
//! ```

use std::collections::BTreeSet;

use alloy_primitives::{Bytes, keccak256};
use althing_crds::v1alpha1::{
    AgencyTrust, AgreedMember, Attestation, ExternalAgency, ExternalNode, RequestedSeat, SignedGenesis, SignedRequests,
};
use althing_types::{Address, B256};

use crate::exchange::attestation_record::{AttestationOrder, AttestationRecord, Attestations, UnsignedStatement};
use crate::genesis::hash_of;
use crate::health::status::Reason;
use crate::kinds::checkpoint::parse_checkpoint;
use crate::kinds::{Outcome, PlanError};
use crate::pki::{governance_proof, signature};
use crate::plan::{Identity, PublicKey};

/// The domain separation tag, which distinguishes attestations from everything else that an agency's key signs.
const TAG: &str = "althing/attestation/v1";
/// The field name under which a group's checkpoint (trusted block) appears in a signed statement.
const CHECKPOINT: &str = "checkpoint";
/// The highest sequence number that an agency continues from. Only a thief of its key signs a higher one, and following
/// that could leave the agency and its next key without further numbers, which end below 2^53.
const CONTINUED_SEQUENCE_MAX: i64 = 1 << 52;
/// The path of the manifest field that holds the attestation of an external Agency or Node.
pub const FIELD: &str = "spec.external.attestation";

/// The public data about one object that an agency signs in an attestation.
///
/// The signed bytes consist of a tag, the object's kind and name, the sequence number, and each field with its value or
/// a marker for its absence. Values are trimmed, because an editor may append a newline to a certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Statement<'a> {
    /// The kind of object that the statement is about, such as `Agency` or `Node`.
    pub kind: &'static str,
    pub name: &'a str,
    /// The signed data as pairs of field name and value. `None` means that the field is absent.
    pub fields: Vec<(&'static str, Option<&'a str>)>,
    /// The report of which certificates the agency's nodes trust and present, if `fields` includes one.
    pub trust: Option<&'a AgencyTrust>,
}

impl<'a> Statement<'a> {
    /// Builds the statement that an agency signs about itself: its certificate, signing request, governance account and
    /// trusted certificates.
    pub fn agency(name: &'a str, consortium: &'a str, external: &'a ExternalAgency) -> Self {
        let mut fields = vec![
            ("consortium", Some(consortium)),
            ("certificate", external.certificate.as_deref()),
            (
                "certificateSigningRequest",
                external.certificate_signing_request.as_deref(),
            ),
            ("governanceAccount", external.governance_account.as_deref()),
        ];
        if let Some(trust) = &external.trust {
            fields.push(("trust.certificates", Some(&trust.certificates)));
            fields.push(("trust.issuer", Some(&trust.issuer)));
        }
        Self {
            kind: "Agency",
            name,
            fields,
            trust: external.trust.as_ref(),
        }
    }

    /// Returns the statement as an applicant has signed it, before its certificate was issued.
    pub fn without_certificate(mut self) -> Self {
        for (_, value) in self.fields.iter_mut().filter(|(field, _)| *field == "certificate") {
            *value = None;
        }
        self
    }

    /// Builds the statement that an agency signs about one of its nodes: its nodeID, address and certificate.
    pub fn node(name: &'a str, agency: &'a str, external: &'a ExternalNode) -> Self {
        Self {
            kind: "Node",
            name,
            fields: vec![
                ("agency", Some(agency)),
                ("nodeId", external.node_id.as_deref()),
                ("address", external.address.as_deref()),
                ("certificate", external.certificate.as_deref()),
            ],
            trust: None,
        }
    }

    /// Builds the statement with the genesis hash that an agency has computed for a group. The hash covers the chain
    /// id, the group number and the rest of the genesis.
    pub fn genesis(group: &'a str, hash: &'a str) -> Self {
        Self {
            kind: "Group",
            name: group,
            fields: vec![("genesisHash", Some(hash))],
            trust: None,
        }
    }

    /// Adds a checkpoint (a block that the agency recommends other agencies to trust) to a statement about a genesis
    /// hash. `None` adds nothing.
    pub fn with_checkpoint(mut self, checkpoint: Option<&'a str>) -> Self {
        self.fields.extend(checkpoint.map(|text| (CHECKPOINT, Some(text))));
        self
    }

    /// Builds the statement with the roles and the committee seat that an agency requests in a group. `text` comes from
    /// [`requests_text`].
    pub fn requests(group: &'a str, text: &'a str) -> Self {
        Self {
            // Both strings are part of the signed bytes, so they differ from the name of the field.
            kind: "Wishes",
            name: group,
            fields: vec![("wishes", Some(text))],
            trust: None,
        }
    }

    /// Returns `Kind/name`, the key under which the attestation of this statement is stored.
    pub fn object(&self) -> String {
        format!("{}/{}", self.kind, self.name)
    }

    /// Prepares the statement for signing under `sequence`.
    pub fn unsigned(&self, sequence: i64) -> UnsignedStatement {
        let checkpoint = self.fields.iter().find(|(field, _)| *field == CHECKPOINT);
        UnsignedStatement {
            object: self.object(),
            sequence,
            data_hash: self.fingerprint(),
            message: self.message(&sequence.to_string()),
            trust: self.trust.cloned(),
            checkpoint: checkpoint.and_then(|(_, text)| text.map(str::to_owned)),
        }
    }

    /// Returns a hash that identifies the statement's content, regardless of the sequence number. The hashed bytes
    /// never equal a signed message, because they have a word in place of that number.
    pub fn fingerprint(&self) -> B256 {
        keccak256(self.message("facts"))
    }

    /// Returns whether `attestation` has the signature of `key` over this statement.
    pub fn is_attested_by(&self, key: &PublicKey, attestation: &Attestation) -> bool {
        let message = self.message(&attestation.sequence.to_string());
        alloy_primitives::hex::decode(&attestation.signature).is_ok_and(|it| signature::verify(key, &message, &it))
    }

    /// Encodes the statement as the bytes to sign.
    fn message(&self, sequence: &str) -> Bytes {
        let mut message = Vec::new();
        let mut put = |text: &str| {
            message.extend((text.len() as u64).to_be_bytes());
            message.extend(text.as_bytes());
        };
        for text in [TAG, self.kind, self.name, sequence] {
            put(text);
        }
        for (field, value) in &self.fields {
            put(field);
            put(if value.is_some() { "given" } else { "absent" });
            put(value.unwrap_or_default().trim());
        }
        message.into()
    }
}

/// Serialises an agency's requested node roles and committee seat for signing. The result is JSON, with the fields in
/// the order of their declaration.
pub fn requests_text(members: &[AgreedMember], seat: Option<RequestedSeat>) -> String {
    // Serialisation cannot fail, because the values are only strings and numbers.
    serde_json::to_string(&(members, seat)).unwrap_or_default()
}

/// The existing knowledge against which an attestation is verified: the agency's public key and the newest accepted
/// attestation of the same object.
#[derive(Clone, Copy, Debug, Default)]
pub struct Baseline<'a> {
    /// The agency's public key, or `None` if no certificate of the agency is known.
    pub key: Option<PublicKey>,
    /// The newest attestation of the object that was accepted earlier. A lower sequence number is refused.
    pub newest: Option<&'a Attestation>,
}

/// Verifies that `found` is a valid attestation of `statement`. `field` is its path in the manifest, for messages.
///
/// # Errors
///
/// Fails if the attestation is missing or undecodable, is not signed by the agency's key, is older than the newest accepted one, or
/// reuses that one's sequence number for different data.
pub fn check(field: &str, found: Option<&Attestation>, statement: &Statement<'_>, before: Baseline<'_>) -> Outcome<()> {
    let object = statement.object();
    if found.is_some_and(|it| it.undecoded.is_some()) {
        return Err(undecodable(&format!("{object}: {field}")));
    }
    if statement.trust.is_some_and(|it| it.undecoded.is_some()) {
        return Err(undecodable(&format!("{object}: spec.external.trust")));
    }
    // Without the last accepted sequence number, old data could be replayed.
    if before.newest.is_some_and(|it| it.undecoded.is_some()) {
        let text = format!(
            "{object}: the last accepted attestation cannot be decoded. Upgrade to the version of Althing that accepted it, or delete the object and import a new bundle"
        );
        return Err(PlanError::stalled(Reason::AttestationInvalid, text));
    }
    let Some(attestation) = found else {
        let text = format!(
            "{object}: {field}: found none; accepted: the agency key's signature over the data in spec.external. Take a new bundle from the \
             agency"
        );
        return Err(PlanError::stalled(Reason::AttestationMissing, text));
    };
    let wrong = |part: &str, found: &str, accepted: &str| {
        let text = format!("{object}: {field}{part}: found {found}; accepted: {accepted}");
        PlanError::stalled(Reason::AttestationInvalid, text)
    };
    let part = ".signature";
    let over = "the agency key's signature over the data in spec.external";
    let key = before
        .key
        .ok_or_else(|| wrong(part, "no agency certificate to check it with", over))?;
    if !statement.is_attested_by(&key, attestation) {
        return Err(wrong(part, "a signature of another key or over other data", over));
    }
    match before.newest {
        Some(newest) if attestation.sequence < newest.sequence => {
            let found = format!(
                "{}, which is older than the sequence number already accepted",
                attestation.sequence
            );
            let accepted = format!("{} or more; take a new bundle from the agency", newest.sequence);
            Err(wrong(".sequence", &found, &accepted))
        }
        // The known signature does not match this data, so the agency has signed two statements with one number.
        Some(newest)
            if attestation.sequence == newest.sequence
                && newest != attestation
                && !statement.is_attested_by(&key, newest) =>
        {
            let found = format!(
                "{}, which was already accepted with different data",
                attestation.sequence
            );
            let accepted = format!(
                "{} for changed data; two bundles contradict each other: ask the agency why, and import a new bundle",
                newest.sequence.saturating_add(1)
            );
            Err(wrong(".sequence", &found, &accepted))
        }
        _ => Ok(()),
    }
}

/// Returns the error for an opaque string at `field` that could not be decoded.
fn undecodable(field: &str) -> PlanError {
    let text = format!(
        "{field}: found a value that cannot be decoded; accepted: an unchanged value from bundle export. Take a new bundle from the agency; if a newer Althing has exported it, upgrade first"
    );
    PlanError::stalled(Reason::AttestationInvalid, text)
}

/// Fails if the list entry at `field` could not be decoded, or if its `group` is among those `seen` before. The schema
/// can check neither, because the entries are opaque.
fn check_entry<'a>(
    field: &str,
    group: &'a str,
    attestation: &Attestation,
    seen: &mut BTreeSet<&'a str>,
) -> Outcome<()> {
    if attestation.undecoded.is_some() {
        return Err(undecodable(field));
    }
    if !seen.insert(group) {
        return Err(PlanError::field(
            field,
            format!("{group} a second time"),
            "one entry for each group",
        ));
    }
    Ok(())
}

/// Verifies that the governance account which an agency states, or else the `certified` one in its certificate or
/// signing request, has signed the agency's CA key `key`.
pub fn check_account(external: &ExternalAgency, certified: Option<Address>, key: Option<PublicKey>) -> Outcome<()> {
    let stated = external.governance_account.as_deref().and_then(|it| it.parse().ok());
    let proof = external.governance_proof.as_deref();
    let signer = proof
        .zip(key)
        .and_then(|(proof, key)| governance_proof::signer(proof, &key));
    if signer.is_some() && signer == stated.or(certified) {
        return Ok(());
    }
    let (reason, found) = match proof {
        None => (Reason::AttestationMissing, "none"),
        Some(_) => (
            Reason::AttestationInvalid,
            "a signature of another account or over another key",
        ),
    };
    let text = format!(
        "spec.external.governanceProof: found {found}; accepted: the governance account's signature over the agency's key. The account may \
         belong to another agency; import a new bundle from the agency that this manifest describes"
    );
    Err(PlanError::stalled(reason, text))
}

/// Verifies the genesis hashes that an agency has signed with `key`. Fails if a signature is invalid, or if an attached
/// document or checkpoint (trusted block) does not belong to its hash.
pub fn check_genesis(signed: &[SignedGenesis], key: Option<PublicKey>) -> Outcome<()> {
    let mut groups = BTreeSet::new();
    for (position, one) in signed.iter().enumerate() {
        let field = format!("spec.external.genesis[{position}]");
        check_entry(&field, &one.group, &one.attestation, &mut groups)?;
        let statement = Statement::genesis(&one.group, &one.hash).with_checkpoint(one.checkpoint.as_deref());
        let before = Baseline { key, newest: None };
        check(
            &format!("{field}.attestation"),
            Some(&one.attestation),
            &statement,
            before,
        )?;
        if let Some(text) = &one.checkpoint {
            let field = format!("{}: {field}.checkpoint", statement.object());
            parse_checkpoint(&field, text, one.hash.parse().unwrap_or_default())?;
        }
        // `key` is `Some` here, because `check` fails without it.
        let hash = one.document.as_deref().zip(key);
        let hash = hash.map(|(document, key)| hash_of(key.kind().cryptography(), document));
        if let Some(hash) = hash.filter(|hash| hash.to_string() != one.hash) {
            let text = format!(
                "{}: {field}.document: found a document with the hash {hash}; accepted: the one with {}",
                statement.object(),
                one.hash
            );
            return Err(PlanError::stalled(Reason::AttestationInvalid, text));
        }
    }
    Ok(())
}

/// Verifies that an agency has signed its requests for node roles or a committee seat, and that they concern only its
/// own nodes. `owner` returns the agency of a known Node.
pub fn check_requests<'o>(
    agency: &str,
    requests: &[SignedRequests],
    key: Option<PublicKey>,
    owner: impl Fn(&str) -> Option<&'o str>,
) -> Outcome<()> {
    let mut groups = BTreeSet::new();
    for (position, one) in requests.iter().enumerate() {
        let field = format!("spec.external.requests[{position}]");
        check_entry(&field, &one.group, &one.attestation, &mut groups)?;
        let text = requests_text(&one.members, one.seat);
        let statement = Statement::requests(&one.group, &text);
        let before = Baseline { key, newest: None };
        check(
            &format!("{field}.attestation"),
            Some(&one.attestation),
            &statement,
            before,
        )?;
        for member in &one.members {
            if let Some(other) = owner(&member.node).filter(|owner| *owner != agency) {
                let text = format!(
                    "{}: {field}.members[{}]: found a node of {other}; accepted: one of {agency}, which may request changes only for itself",
                    statement.object(),
                    member.node
                );
                return Err(PlanError::stalled(Reason::AttestationInvalid, text));
            }
        }
    }
    Ok(())
}

/// Determines which statements a local key must sign, by comparing the required statements with the key's stored
/// attestations.
#[derive(Clone, Debug)]
pub struct AttestationPlanner {
    signer: Identity,
    before: Attestations,
    unsigned: Vec<UnsignedStatement>,
    /// The public key against which stored signatures are verified. It is set only if the signer's key may have been
    /// replaced since they were made.
    key: Option<PublicKey>,
}

impl AttestationPlanner {
    /// Creates a planner for `signer`. `record` is the JSON text of its stored attestations, if any.
    pub fn new(signer: Identity, record: Option<&str>) -> Self {
        Self {
            signer,
            before: record.map(Attestations::read).unwrap_or_default(),
            unsigned: vec![],
            key: None,
        }
    }

    /// Makes the planner order a new signature wherever the stored one was not made by `key`. With `None`, stored
    /// signatures are not verified.
    pub fn by_key(self, key: Option<PublicKey>) -> Self {
        Self { key, ..self }
    }

    fn is_by_key(&self, signed: &AttestationRecord, message: impl FnOnce() -> Vec<u8>) -> bool {
        self.key.is_none_or(|key| {
            let found = alloy_primitives::hex::decode(&signed.signature).unwrap_or_default();
            signature::verify(&key, &message(), &found)
        })
    }

    /// Returns the latest stored attestation of `object`, which has the form `Kind/name`.
    pub fn last(&self, object: &str) -> Option<&AttestationRecord> {
        self.before.0.get(object)
    }

    /// Returns the highest stored sequence number among the objects whose names begin with `prefix`, or 0.
    pub fn highest_sequence(&self, prefix: &str) -> i64 {
        let records = self.before.0.iter().filter(|(object, _)| object.starts_with(prefix));
        records.map(|(_, it)| it.sequence).max().unwrap_or(0)
    }

    /// Returns the stored attestation of `statement`. If there is none, orders one with the next sequence number and
    /// returns `None`.
    ///
    /// `remembered` is the previous attestation from the object's status. It keeps the sequence from restarting if the
    /// stored attestations are lost.
    pub fn attest(&mut self, statement: &Statement<'_>, remembered: Option<&Attestation>) -> Option<Attestation> {
        let before = self.last(&statement.object());
        if let Some(signed) = before.filter(|signed| signed.data_hash == statement.fingerprint())
            && self.is_by_key(signed, || statement.unsigned(signed.sequence).message.to_vec())
        {
            return Some(signed.attestation());
        }
        let newest = [
            before.map(|signed| signed.sequence),
            remembered.map(|known| known.sequence),
        ];
        let sequence = newest.into_iter().flatten().max().unwrap_or(0).max(0).saturating_add(1);
        self.unsigned.push(statement.unsigned(sequence));
        None
    }

    /// Returns the stored signature over `message` in hex. If there is none, plans its creation and returns `None`.
    /// This is for messages that are not statements: revocation lists, gossiped bundles and the proofs of nodes' keys.
    pub fn sign(&mut self, object: String, sequence: i64, message: Vec<u8>) -> Option<String> {
        let data_hash = keccak256(&message);
        if let Some(signed) = self
            .before
            .0
            .get(&object)
            .filter(|signed| signed.data_hash == data_hash)
            && self.is_by_key(signed, || message.clone())
        {
            return Some(signed.signature.clone());
        }
        self.unsigned.push(UnsignedStatement {
            object,
            sequence,
            data_hash,
            message: message.into(),
            checkpoint: None,
            trust: None,
        });
        None
    }

    /// Takes note of an attestation by this key that was seen elsewhere. If the stored attestations are behind it, as
    /// after a restore, the object is signed again with a higher sequence number.
    pub fn continue_after(&mut self, object: String, seen: &Attestation) {
        let is_known = |last: &AttestationRecord| last.sequence > seen.sequence || last.attestation() == *seen;
        if seen.sequence <= CONTINUED_SEQUENCE_MAX && !self.last(&object).is_some_and(is_known) {
            let unknown = AttestationRecord {
                sequence: seen.sequence,
                data_hash: B256::ZERO,
                signature: seen.signature.clone(),
                governance_proof: None,
                checkpoint: None,
                trust: None,
            };
            self.before.0.insert(object, unknown);
        }
    }

    /// Returns whether every statement requested so far already has a signature.
    pub const fn is_complete(&self) -> bool {
        self.unsigned.is_empty()
    }

    /// Returns the instruction for the operator's I/O layer to create the missing signatures, or `None` if everything
    /// is signed.
    pub fn order(self) -> Option<AttestationOrder> {
        (!self.unsigned.is_empty()).then_some(AttestationOrder {
            governance: self
                .signer
                .as_agency_ca()
                .map(|(agency, _)| Identity::Governance(agency.clone())),
            signer: self.signer,
            before: self.before,
            unsigned: self.unsigned,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::name::AgencyName;
    use crate::pki::PrivateKey;
    use crate::pki::testing::entropy;
    use crate::plan::KeyKind;

    const HASH: &str = "0xabababababababababababababababababababababababababababababababab";

    fn key() -> (PrivateKey, PublicKey) {
        let key = PrivateKey::generate(KeyKind::P256, &mut entropy(1)).unwrap();
        let public = key.public();
        (key, public)
    }

    fn signing(record: Option<&str>) -> AttestationPlanner {
        AttestationPlanner::new(Identity::AgencyCa(AgencyName::new("agency-d").unwrap()), record)
    }

    fn statement<'a>(account: Option<&'a str>, certificate: Option<&'a str>) -> Statement<'a> {
        Statement {
            kind: "Agency",
            name: "agency-d",
            fields: vec![("governanceAccount", account), ("certificate", certificate)],
            trust: None,
        }
    }

    fn signed(statement: &Statement<'_>, record: Option<&str>) -> (Attestation, String) {
        let mut first = signing(record);
        assert_eq!(first.attest(statement, None), None, "not signed yet");
        let record = first.order().unwrap().sign(&key().0, None).unwrap().to_text();
        let mut second = signing(Some(&record));
        let found = second.attest(statement, None).unwrap();
        assert_eq!(second.order(), None, "what is signed is not signed again");
        (found, record)
    }

    fn reason(outcome: Outcome<()>) -> Option<Reason> {
        match outcome.err()? {
            PlanError::Stalled(cause) | PlanError::Pending(cause) => Some(cause.reason),
        }
    }

    #[test]
    fn an_attestation_holds_for_its_facts_sequence_and_key_only() {
        let stranger = PrivateKey::generate(KeyKind::P256, &mut entropy(2)).unwrap().public();
        let (_, id) = key();
        let right = statement(Some("0x01"), None);
        let (attestation, _) = signed(&right, None);
        let before = |key| Baseline { key, newest: None };
        let check = |found: Option<&Attestation>, statement: &Statement<'_>, key| {
            reason(check(FIELD, found, statement, before(key)))
        };
        assert_eq!(check(Some(&attestation), &right, Some(id)), None);
        assert_eq!(check(None, &right, Some(id)), Some(Reason::AttestationMissing));
        let mut renamed = right.clone();
        let mut of_a_node = right.clone();
        renamed.name = "agency-e";
        of_a_node.kind = "Node";
        let others = [
            statement(Some("0x02"), None),
            statement(Some("0x01"), Some("")),
            statement(None, None),
            renamed,
            of_a_node,
        ];
        for other in others {
            let found = check(Some(&attestation), &other, Some(id));
            assert_eq!(found, Some(Reason::AttestationInvalid), "{other:?}");
        }
        let later = Attestation {
            sequence: attestation.sequence + 1,
            ..attestation.clone()
        };
        assert!(check(Some(&later), &right, Some(id)).is_some());
        assert!(check(Some(&attestation), &right, Some(stranger)).is_some());
        assert!(check(Some(&attestation), &right, None).is_some());
    }

    #[test]
    fn sequence_grows_with_new_facts_and_older_one_is_refused() {
        let (_, id) = key();
        let old = statement(Some("0x01"), None);
        let new = statement(Some("0x01"), Some("renewed"));
        let (first, record) = signed(&old, None);
        let (second, record) = signed(&new, Some(&record));
        let (third, _) = signed(&old, Some(&record));
        assert_eq!([first.sequence, second.sequence, third.sequence], [1, 2, 3]);
        let before = Baseline {
            key: Some(id),
            newest: Some(&second),
        };
        assert_eq!(
            reason(check(FIELD, Some(&first), &old, before)),
            Some(Reason::AttestationInvalid)
        );
        assert_eq!(reason(check(FIELD, Some(&second), &new, before)), None);
        assert_eq!(reason(check(FIELD, Some(&third), &old, before)), None);
    }

    #[test]
    fn one_sequence_stands_for_one_set_of_facts() {
        let (_, id) = key();
        let one = statement(Some("0x01"), None);
        let other = statement(Some("0x02"), None);
        // A record that was lost with its statuses, or two operators that signed at once: both are number 1.
        let (first, _) = signed(&one, None);
        let (second, _) = signed(&other, None);
        assert_eq!((first.sequence, second.sequence), (1, 1));
        let before = |newest| Baseline {
            key: Some(id),
            newest: Some(newest),
        };
        let Err(PlanError::Stalled(cause)) = check(FIELD, Some(&second), &other, before(&first)) else {
            panic!("it was accepted");
        };
        assert_eq!(cause.reason, Reason::AttestationInvalid);
        assert!(
            cause
                .message
                .contains("attestation.sequence: found 1, which was already accepted with different data; accepted: 2"),
            "{}",
            cause.message
        );
        assert_eq!(reason(check(FIELD, Some(&first), &one, before(&first))), None);
    }

    #[test]
    fn a_lost_record_does_not_make_sequences_begin_again() {
        let known = Attestation {
            sequence: 7,
            signature: String::new(),
            undecoded: None,
        };
        let mut again = signing(Some("not a record"));
        assert_eq!(again.attest(&statement(None, None), Some(&known)), None);
        assert_eq!(again.order().unwrap().unsigned[0].sequence, 8);
    }

    #[test]
    fn a_repeated_or_altered_genesis_is_refused() {
        let (_, id) = key();
        let (attestation, _) = signed(&Statement::genesis("group-1", HASH), None);
        let mut one = SignedGenesis {
            group: "group-1".to_owned(),
            hash: HASH.to_owned(),
            document: None,
            checkpoint: None,
            attestation,
        };
        assert_eq!(reason(check_genesis(std::slice::from_ref(&one), Some(id))), None);
        assert_eq!(
            reason(check_genesis(&[one.clone(), one.clone()], Some(id))),
            Some(Reason::InvalidSpec)
        );
        let mut other_group = one.clone();
        other_group.group = "group-2".to_owned();
        let mut other_hash = one.clone();
        other_hash.hash = HASH.replace("ab", "cd");
        for altered in [other_group, other_hash] {
            assert_eq!(
                reason(check_genesis(&[altered], Some(id))),
                Some(Reason::AttestationInvalid)
            );
        }
        one.document = Some("{}".to_owned());
        assert!(reason(check_genesis(&[one], Some(id))).is_some());
    }

    #[test]
    fn a_checkpoint_must_be_signed_well_formed_and_of_the_signed_genesis() {
        let check = |signed_text: Option<&str>, sent: Option<&str>| {
            let statement = Statement::genesis("group-1", HASH).with_checkpoint(signed_text);
            let one = SignedGenesis {
                group: "group-1".to_owned(),
                hash: HASH.to_owned(),
                document: None,
                checkpoint: sent.map(str::to_owned),
                attestation: signed(&statement, None).0,
            };
            reason(check_genesis(&[one], Some(key().1)))
        };
        let right = althing_types::CheckpointFile::new(HASH.parse().unwrap()).render();
        assert_eq!(check(Some(&right), Some(&right)), None);
        assert_eq!(check(None, Some(&right)), Some(Reason::AttestationInvalid));
        assert_eq!(check(Some(&right), None), Some(Reason::AttestationInvalid));
        for wrong in ["{}", &right.replace("abab", "cdcd")] {
            assert_eq!(check(Some(wrong), Some(wrong)), Some(Reason::InvalidSpec));
        }
    }

    #[test]
    fn a_line_s_end_that_an_editor_added_is_no_other_fact() {
        let one = statement(None, Some("pem"));
        let other = statement(None, Some("pem\n"));
        assert_eq!(one.unsigned(1), other.unsigned(1));
    }
}
