//! Looks up a consortium's edition (standard or SM cryptography), and refuses keys, certificates and signing requests
//! of the other edition with a uniform message.

use althing_crds::v1alpha1::{Consortium, Cryptography as Declared};
use althing_types::genesis::Cryptography;

use super::{Context, Outcome, PlanError};
use crate::health::status::Reason;
use crate::manifest::NamespaceManifests;
use crate::pki::{CertificateInfo, Request};
use crate::plan::{IdentityKind, KeyKind, KeyPurpose};

/// Returns the edition in a Consortium's `spec.cryptography`, which is immutable.
pub const fn declared(consortium: &Consortium) -> Cryptography {
    match consortium.spec.cryptography {
        Declared::Standard => Cryptography::Standard,
        Declared::SM => Cryptography::Sm,
    }
}

impl NamespaceManifests {
    /// Returns the cryptographic edition of the named Consortium, even if the rest of its spec is invalid. Returns
    /// `None` if it does not exist.
    pub fn edition(&self, consortium: &str) -> Option<Cryptography> {
        self.consortiums.get(consortium).map(declared)
    }

    /// Returns the cryptographic edition of an agency's consortium, or `None` if the Agency or the Consortium does not
    /// exist.
    pub fn edition_of_agency(&self, agency: &str) -> Option<Cryptography> {
        let agency = self.agencies.get(agency)?;
        self.edition(&agency.spec.consortium)
    }
}

/// Returns the cryptographic edition of the named Consortium, or `PlanError::Pending` if it does not exist yet.
pub fn of_consortium(ctx: &Context<'_>, consortium: &str) -> Outcome<Cryptography> {
    let edition = ctx.manifests.edition(consortium);
    edition.ok_or_else(|| {
        PlanError::missing(
            "spec.consortium",
            "Consortium",
            consortium,
            ctx.manifests.consortiums.keys(),
        )
    })
}

/// Returns the cryptographic edition of the named Agency, or `PlanError::Pending` if the Agency or its Consortium does
/// not exist yet.
pub fn of_agency(ctx: &Context<'_>, agency: &str) -> Outcome<Cryptography> {
    if !ctx.manifests.agencies.contains_key(agency) {
        return Err(PlanError::missing(
            "spec.agency",
            "Agency",
            agency,
            ctx.manifests.agencies.keys(),
        ));
    }
    let edition = ctx.manifests.edition_of_agency(agency);
    edition.ok_or_else(|| PlanError::not_ready("spec.agency", "Agency", agency))
}

/// Fails if the certificate's key does not belong to `edition`. `what` names the certificate in the message.
pub fn check_certificate(what: &str, info: &CertificateInfo, edition: Cryptography) -> Outcome<()> {
    let is_sm = |cryptography| cryptography == Some(Cryptography::Sm);
    if is_sm(info.cryptography) == is_sm(Some(edition)) {
        Ok(())
    } else {
        Err(refused(
            Reason::CertificateInvalid,
            &format!(
                "{what}: found a certificate for {}; accepted: one for",
                info.describe_key()
            ),
            KeyKind::new(KeyPurpose::Identity, edition),
            edition,
            "have a certificate issued for such a key",
        ))
    }
}

/// Fails if the key in a certificate signing request does not belong to `edition`. `what` names the request in the
/// message.
pub fn check_request(what: &str, request: &Request, edition: Cryptography) -> Outcome<()> {
    if request.cryptography == edition {
        Ok(())
    } else {
        Err(refused(
            Reason::InvalidSpec,
            &format!(
                "{what}: found a request for {}; accepted: one for",
                request.key().kind()
            ),
            KeyKind::new(KeyPurpose::Identity, edition),
            edition,
            "ask the agency for a new request with such a key",
        ))
    }
}

/// Fails if `found` is not the kind of key that an identity of kind `whose` needs in `edition`. `what` names the key in
/// the message.
pub fn check_key(what: &str, found: KeyKind, whose: IdentityKind, edition: Cryptography) -> Outcome<()> {
    let accepted = whose.key(edition);
    if found == accepted {
        Ok(())
    } else {
        Err(refused(
            Reason::KeyUnreadable,
            &format!("{what}: found {found}; accepted:"),
            accepted,
            edition,
            "replace it with a key of this edition",
        ))
    }
}

fn refused(reason: Reason, found: &str, accepted: KeyKind, edition: Cryptography, advice: &str) -> PlanError {
    let why = if accepted.cryptography() == edition {
        format!("the consortium's cryptography is {edition}")
    } else {
        format!("TLS for clients uses the standard algorithms even when the consortium's cryptography is {edition}")
    };
    PlanError::stalled(reason, format!("{found} {accepted}, because {why}; {advice}"))
}
