//! Plans the replacement of an agency's CA key, for the agency itself and for the registrar (ADR 0123).
//!
//! The new key is generated and certified like a first key, while the present one goes on signing. Once the certificate
//! is stored, [`super::ca_keys`] selects the new key, and everything below it is issued and signed again.

use althing_types::{Address, NodeId};

use super::external::certify;
use super::plan::{
    CaKey, Orders, awaits_trust, check_not_evading_revocation, kept_certificate, own_certificate, within_dates,
};
use super::{ValidatedAgency, ca_keys};
use crate::exchange::check::{AgencyData, Checker};
use crate::exchange::confirmed_keys::ConfirmedKeys;
use crate::health::status::Reason;
use crate::kinds::certificate::Certificate;
use crate::kinds::consortium::PlannedConsortium;
use crate::kinds::key::{self, KeyEvidence};
use crate::kinds::{Context, Outcome, PlanError};
use crate::name::AgencyName;
use crate::pki::inspect;
use crate::plan::Identity;

/// Plans the next CA key of a local agency and its certificate. `answer` is the certificate in `spec.certificate`.
/// The certificate names the newest governance `account`. Returns what the replacement waits for, or `None` if there is no replacement.
pub(super) fn plan_next_key(
    ctx: &Context<'_>,
    agency: &ValidatedAgency,
    chain: &PlannedConsortium,
    account: Outcome<Address>,
    answer: Option<&Certificate>,
    orders: &mut Orders,
) -> Option<PlanError> {
    let identity = ctx.next_agency_ca(&agency.name)?;
    let edition = Ok(chain.consortium.cryptography);
    let public_key = key::identity(ctx, &identity, edition, &KeyEvidence::default(), &mut orders.keys);
    let key = match account {
        Ok(account) => CaKey {
            identity,
            public_key,
            account,
        },
        Err(error) => return Some(error),
    };
    let answer = answer.filter(|it| key.public_key.as_ref().ok() == it.info.public_key.as_ref());
    // Storing the certificate retires the present key for good, so peers must accept the certificate from then on.
    if let Some(answer) = answer {
        let present = kept_certificate(ctx, agency, chain).ok();
        let untrusted = present.and_then(|present| awaits_trust(ctx, chain, &present, answer));
        let obstacle = untrusted.or_else(|| within_dates(ctx, "spec.certificate", answer).err());
        if obstacle.is_some() {
            return obstacle;
        }
    }
    own_certificate(ctx, agency, chain, &key, answer, orders).err()
}

/// Returns the certificate that stands for `spec.certificate` when the CA key `identity` is planned. If `written`
/// certifies another of the agency's keys, as during a replacement or after a revert, the stored certificate stays.
pub(super) fn answer_for(ctx: &Context<'_>, identity: &Identity, written: Option<&Certificate>) -> Option<Certificate> {
    let written = written?;
    let (agency, number) = identity.as_agency_ca()?;
    match ca_keys::number_of(&ctx.observed.keys.identities, agency, written.info.public_key) {
        Some(other) if other != number => Certificate::read(ctx.identity(identity)?.certificate.as_deref()?).ok(),
        _ => Some(written.clone()),
    }
}

/// Returns the reason why a local agency waits, if the registrar has not certified its new key yet.
pub(super) fn awaits_registrar(ctx: &Context<'_>, agency: &AgencyName, key: &NodeId) -> PlanError {
    if ctx.is_replacing_governance_key(agency) {
        let text = "the new governance key and CA key wait for the registrar's certificate. `replace-key --resume` shows the phrase that \
                    you must read out to the registrar and all other partners";
        return PlanError::pending(Reason::AwaitingCertificate, text);
    }
    let hash = inspect::key_hash(key);
    let text = format!(
        "the new CA key {hash} waits for the registrar's certificate. Send the output of `bundle export` to the registrar and all other \
         partners, and read this hash out to them for `bundle import --new-key`"
    );
    PlanError::pending(Reason::AwaitingCertificate, text)
}

/// In the registrar's namespace, returns the certificate for the confirmed new key of an admitted external agency, and
/// plans it when needed. Returns `None` elsewhere, and if there is no signing request for that key.
pub(super) fn certify_confirmed_key(
    ctx: &Context<'_>,
    agency: &ValidatedAgency,
    chain: &PlannedConsortium,
    data: &AgencyData,
    orders: &mut Orders,
) -> Option<Outcome<Certificate>> {
    chain.consortium.admitted.get(&agency.name)?;
    let confirmed = ConfirmedKeys::of(ctx.manifests, agency.name.as_str());
    let mut requests = confirmed.request().into_iter().chain(data.request.clone());
    let (request, pem) = requests.find(|(request, _)| confirmed.is_newest(&request.public_key))?;
    let account = confirmed.newest_account(data.account);
    if request.governance_account != account {
        let found = format!("a request for the account {:#x}", request.governance_account);
        let accepted = format!("one for {account:#x}, because no other governance account is confirmed");
        return Some(Err(PlanError::field(
            "spec.confirmedKeys of the Consortium",
            found,
            &accepted,
        )));
    }
    let check = || {
        Checker::for_plan(ctx).check_claim(&agency.name, agency.consortium.as_str(), account)?;
        // A new account must not be a way out of the revocation of the present one.
        let subject = Identity::AgencyCa(agency.name.clone());
        check_not_evading_revocation(ctx, &subject, request.public_key, data.account, chain)
    };
    Some(check().and_then(|()| certify(ctx, agency, chain, &request, &pem, orders)))
}
