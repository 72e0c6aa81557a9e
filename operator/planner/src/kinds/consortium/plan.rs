//! Plans a consortium's root certificate authority: the chain keys and the chain certificates.
//!
//! In the registrar's namespace, the operator either generates each key once or takes a key pair from a user's Secret.
//! It does both while the consortium moves from one source to the other. Other namespaces have only
//! the certificates in `spec.trust`.

use althing_crds::v1alpha1::{ConsortiumSpec, REGISTRAR_MOVE_STEPS};
use althing_types::NodeId;
use jiff::SignedDuration;

use super::rollover::{dependants, is_among, rollover};
use super::{ManagedKeys, ValidatedConsortium};
use crate::backup::key_backup;
use crate::health::status::{ObjectRef, Reason};
use crate::kinds::certificate::{self, Certificate, DesiredCertificate};
use crate::kinds::key::{self, KeyEvidence};
use crate::kinds::{Context, Outcome, PlanError, edition};
use crate::manifest::read_spec;
use crate::name::ChainKeyName;
use crate::pki::{Profile, Role, inspect};
use crate::plan::{CertificateOrder, Identity, KeyOrder, KeyState};

/// The result of planning a consortium that has a chain certificate (root certificate).
#[derive(Clone, Debug, PartialEq)]
pub struct PlannedConsortium {
    pub consortium: ValidatedConsortium,
    /// The root CA certificate under which agency certificates are currently issued.
    pub issuing: Certificate,
    /// All trusted root CA certificates, without duplicates and with the issuing one first.
    pub trusted: Vec<Certificate>,
    /// The root CA key that signs agency certificates. `None` if the key is in another namespace, or if a user has
    /// replaced it while the old key's certificate is still the issuing one.
    pub issuer: Option<Identity>,
    /// Human-readable reasons why the rollover of the root CA certificate is waiting.
    pub waiting: Vec<String>,
    /// A description of the nodes that do not yet trust all root CA certificates. It is set only during a rollover, and
    /// only outside the namespace that runs the root CA.
    pub untrusting: Option<String>,
    /// The reason why the root CA key is unusable, if it is. This stops at most the issuing of agency certificates
    /// (ADR 0019).
    pub held: Option<PlanError>,
}

impl PlannedConsortium {
    /// Returns the trusted chain certificates in PEM.
    pub(crate) fn roots(&self) -> Vec<&str> {
        self.trusted.iter().map(|it| it.pem.as_str()).collect()
    }
}

/// Plans a consortium's root CA keys and certificates, and adds the missing ones to `keys` and `certificates`.
///
/// # Errors
///
/// Fails if no chain certificate is available yet, if a chain id in use was edited, if the revocation list goes back, or
/// if `spec.trust` cannot be applied.
pub fn plan(
    ctx: &Context<'_>,
    consortium: ValidatedConsortium,
    keys: &mut Vec<KeyOrder>,
    certificates: &mut Vec<CertificateOrder>,
) -> Outcome<PlannedConsortium> {
    super::chain_id::check(ctx, &consortium)?;
    let details = ctx.status_details(&ObjectRef::Consortium(consortium.name.clone()));
    super::revocation_order::check(details.and_then(|it| it.accepted_revocations.as_ref()), &consortium)?;
    let mut waiting = vec![];
    let mut own = vec![];
    let mut fault_of_pair = None;
    for (identity, certificate) in own_certificates(ctx, &consortium, keys, certificates) {
        match certificate {
            Ok(certificate) => own.push((identity, certificate)),
            Err(error) if identity == Identity::provided_chain_ca(consortium.name.clone()) => {
                fault_of_pair = Some(error)
            }
            // The available certificates stay usable without this one.
            Err(error) => waiting.push(error),
        }
    }
    let mut current: Vec<Certificate> = own.iter().map(|(_, certificate)| certificate.clone()).collect();
    let held = fault_of_pair.or_else(|| (own.is_empty() && !waiting.is_empty()).then(|| waiting.remove(0)));
    let former = match held {
        Some(_) => handed_out(ctx, &consortium),
        None => former(ctx, &consortium),
    };
    if let Some(error) = &held {
        let awaits_backup = matches!(error, PlanError::Pending(it) if it.reason == Reason::AwaitingKeyBackup);
        let keeps_former = awaits_backup || is_fault_of_secret(ctx, &consortium, error);
        if own.is_empty() && (former.is_empty() || !keeps_former || key_backup::awaits_restore(ctx)) {
            return Err(error.clone());
        }
        // The last issuer stays, so that a faulty Secret does not start a rollover back to a managed key.
        let last = former.first().filter(|last| !is_among(&current, last));
        current.extend(last.cloned());
        waiting.push(error.clone());
    }
    check_move(ctx, &consortium, &current)?;
    // A Secret that was overwritten no longer has the certificate that `spec.trust.issuing` names.
    if consortium.secret_name().is_some() {
        let is_pinned = |it: &&Certificate| consortium.issuing.as_ref() == Some(&it.info.fingerprint);
        current.extend(former.iter().find(is_pinned).cloned());
    }
    let rollover = rollover(ctx, &consortium, &current, &former)?;
    let issuing = rollover.trusted.first().cloned();
    let issuing = issuing
        .ok_or_else(|| PlanError::field("spec.trust.certificates", "nothing", "at least one chain certificate"))?;
    let mut signers = own.into_iter();
    let issuer = signers.find(|(_, certificate)| certificate.info.fingerprint == issuing.info.fingerprint);
    let waiting = waiting.into_iter().map(|error| match error {
        PlanError::Pending(cause) | PlanError::Stalled(cause) => cause.message,
    });
    Ok(PlannedConsortium {
        issuing,
        issuer: issuer.map(|(identity, _)| identity),
        waiting: waiting.chain(rollover.waiting).collect(),
        trusted: rollover.trusted,
        untrusting: rollover.untrusting,
        held,
        consortium,
    })
}

/// Returns each root CA key that `spec.registrar` names, from oldest to newest, with its certificate or the reason why it
/// has none. Plans the creation of missing managed keys and certificates.
fn own_certificates(
    ctx: &Context<'_>,
    consortium: &ValidatedConsortium,
    keys: &mut Vec<KeyOrder>,
    certificates: &mut Vec<CertificateOrder>,
) -> Vec<(Identity, Outcome<Certificate>)> {
    let mut all = vec![];
    if let Some(settings) = consortium.managed() {
        for number in &settings.keys {
            let identity = chain_ca(consortium, *number);
            let certificate = managed(ctx, consortium, &identity, settings.validity, keys, certificates);
            all.push((identity, certificate));
        }
    }
    if let Some(secret_name) = consortium.secret_name() {
        let identity = Identity::provided_chain_ca(consortium.name.clone());
        let certificate = provided(ctx, consortium, &identity, secret_name);
        all.push((identity, certificate));
    }
    all
}

/// Returns the root CA certificates that were last stored as trusted, with the issuing one first. They are read from
/// Secrets, because write access to a status must not be enough to add trust.
fn handed_out(ctx: &Context<'_>, consortium: &ValidatedConsortium) -> Vec<Certificate> {
    let agencies = ctx.manifests.agencies.iter();
    let agencies = agencies.filter(|(_, agency)| agency.spec.consortium == consortium.name.as_str());
    let holders = agencies.map(|(name, _)| ctx.agency_ca(name));
    let mut holders = holders.chain([
        chain_ca(consortium, 1),
        Identity::provided_chain_ca(consortium.name.clone()),
    ]);
    let text = holders.find_map(|holder| ctx.identity(&holder)?.trusted.as_deref());
    let all = althing_key_files::certificates(text.unwrap_or_default().as_bytes()).unwrap_or_default();
    let all = all.iter().take(inspect::CERTIFICATES_MAX);
    all.filter_map(|der| Certificate::read(&althing_key_files::certificate_pem(der)).ok())
        .collect()
}

/// Returns whether `error`, the reason why the root CA key is unusable, comes from a Secret that used to work and not
/// from an edit of `spec.registrar`. An edit that names an unusable Secret is refused instead, and the previous spec
/// still applies (ADR 0032).
fn is_fault_of_secret(ctx: &Context<'_>, consortium: &ValidatedConsortium, error: &PlanError) -> bool {
    let place = |spec: &ConsortiumSpec| spec.registrar.clone().map(|it| (it.managed, it.secret_name));
    let written = ctx.manifests.consortiums.get(&consortium.name);
    !matches!(error, PlanError::Pending(cause) if cause.reason == Reason::Progressing)
        && accepted_spec(ctx, consortium)
            .zip(written)
            .is_some_and(|(accepted, written)| place(&accepted) == place(&written.spec))
}

fn accepted_spec(ctx: &Context<'_>, consortium: &ValidatedConsortium) -> Option<ConsortiumSpec> {
    let object = ObjectRef::Consortium(consortium.name.clone());
    read_spec::<ConsortiumSpec>("Consortium", ctx.observed.records.accepted.get(&object)?)
}

/// Refuses an edit that replaces `managed` by `secretName` in one step, or that removes `secretName` while nodes depend
/// on its certificate. `own` has the certificates of the keys in the edited spec.
///
/// A refusal puts the accepted spec in force, and anyone who may write a ConfigMap can forge that. The stored
/// certificates must therefore confirm the edit. On Kubernetes, the API server already refuses the first kind.
fn check_move(ctx: &Context<'_>, consortium: &ValidatedConsortium, own: &[Certificate]) -> Outcome<()> {
    let Some(before) = accepted_spec(ctx, consortium).and_then(|spec| spec.registrar) else {
        return Ok(());
    };
    let provided = Identity::provided_chain_ca(consortium.name.clone());
    let is_managed = |it: &Certificate| is_among(&chain_certificates(ctx, consortium, &provided), it);
    match (before.secret_name, consortium.managed(), consortium.secret_name()) {
        (None, None, Some(_)) => {
            let trusted = handed_out(ctx, consortium);
            if trusted.first().is_some_and(is_managed) && !own.iter().any(|it| is_among(&trusted, it)) {
                return Err(PlanError::stalled(Reason::InvalidSpec, REGISTRAR_MOVE_STEPS.to_owned()));
            }
        }
        (Some(_), Some(_), None) => {
            let wanted = [own, consortium.trusted.as_slice()].concat();
            let trusted = handed_out(ctx, consortium);
            if trusted.iter().any(|it| !is_managed(it) && !is_among(&wanted, it))
                && let Some(dependants) = dependants(ctx, consortium, &wanted)
            {
                let text = format!(
                    "spec.registrar.secretName stays in force while nodes may depend on its certificate: {dependants}. To move to a \
                     managed key, first give both fields, and set spec.trust.issuing to the fingerprint of the managed certificate"
                );
                return Err(PlanError::stalled(Reason::RolloverWaits, text));
            }
        }
        _ => {}
    }
    Ok(())
}

fn chain_ca(consortium: &ValidatedConsortium, number: u16) -> Identity {
    Identity::ChainCa(ChainKeyName::new(consortium.name.clone(), number))
}

fn managed(
    ctx: &Context<'_>,
    consortium: &ValidatedConsortium,
    identity: &Identity,
    validity: SignedDuration,
    keys: &mut Vec<KeyOrder>,
    certificates: &mut Vec<CertificateOrder>,
) -> Outcome<Certificate> {
    let desired = DesiredCertificate {
        subject: identity.clone(),
        public_key: chain_key(ctx, consortium, identity, keys)?,
        issuer: identity.clone(),
        issuer_certificate: None,
        profile: Profile {
            role: Role::Chain,
            organization: consortium.name.to_string(),
            governance_account: None,
        },
        common_name: consortium.name.to_string(),
        dns_names: vec![],
        validity,
        request: None,
    };
    certificate::ensure(ctx, &desired, certificates)
}

/// Returns the earlier root CA certificates that nodes may still depend on: those of managed keys that were removed
/// from the spec, or those that were last trusted if a user provides the key.
fn former(ctx: &Context<'_>, consortium: &ValidatedConsortium) -> Vec<Certificate> {
    if consortium.secret_name().is_some() {
        return handed_out(ctx, consortium);
    }
    let Some(ManagedKeys { keys, .. }) = consortium.managed() else {
        return vec![];
    };
    let older = 1..keys.last().copied().unwrap_or(1);
    let older = older.filter(|number| !keys.contains(number));
    let read = |number| Certificate::read(certificate_of(ctx, &chain_ca(consortium, number))?).ok();
    older.filter_map(read).collect()
}

/// Returns the stored certificates of all root CA keys of the consortium, except that of `but`.
fn chain_certificates(ctx: &Context<'_>, consortium: &ValidatedConsortium, but: &Identity) -> Vec<Certificate> {
    let is_chain = |identity: &Identity| matches!(identity, Identity::ChainCa(_));
    // `ChainCa` sorts before all other identities.
    let chains = ctx
        .observed
        .keys
        .identities
        .keys()
        .take_while(|identity| is_chain(identity));
    let others = chains.filter(|identity| match identity {
        Identity::ChainCa(key) => *key.consortium() == consortium.name && *identity != but,
        _ => false,
    });
    others
        .filter_map(|other| Certificate::read(certificate_of(ctx, other)?).ok())
        .collect()
}

fn certificate_of<'a>(ctx: &Context<'a>, identity: &Identity) -> Option<&'a str> {
    ctx.identity(identity)?.certificate.as_deref()
}

fn chain_key(
    ctx: &Context<'_>,
    consortium: &ValidatedConsortium,
    identity: &Identity,
    keys: &mut Vec<KeyOrder>,
) -> Outcome<NodeId> {
    let others: Vec<Certificate> = chain_certificates(ctx, consortium, identity);
    let object = ObjectRef::Consortium(consortium.name.clone());
    let recorded = ctx
        .status_details(&object)
        .and_then(|details| details.certificate.as_deref());
    let recorded = recorded
        .and_then(|pem| Certificate::read(pem).ok())
        .and_then(|c| c.info.public_key)
        .filter(|key| others.iter().all(|other| other.info.public_key != Some(*key)));
    // An agency certificate that no other chain key has issued proves that this key has existed.
    let is_under_another = |pem: &str| {
        let mut others = others.iter();
        others.any(|other| inspect::verify_issued_by(pem, &other.pem).is_ok())
    };
    let agencies = ctx.manifests.agencies.iter().find(|(name, agency)| {
        agency.spec.consortium == consortium.name.as_str()
            && certificate_of(ctx, &ctx.agency_ca(name)).is_some_and(|pem| !is_under_another(pem))
    });
    let evidence = KeyEvidence {
        found: agencies.map(|(name, _)| format!("Agency {name} has a certificate that this key signed")),
        recorded,
    };
    key::identity(ctx, identity, Ok(consortium.cryptography), &evidence, keys)
}

/// Returns the root CA certificate from a Secret that the user provides, after checking that it is a CA certificate of
/// the right cryptographic edition and matches the Secret's key.
fn provided(
    ctx: &Context<'_>,
    consortium: &ValidatedConsortium,
    identity: &Identity,
    secret_name: &str,
) -> Outcome<Certificate> {
    let observed = ctx.identity(identity);
    if let Some(KeyState::Unreadable(why)) = observed.map(|observed| &observed.key) {
        return Err(PlanError::stalled(
            Reason::KeyUnreadable,
            format!("spec.registrar.secretName: {why}"),
        ));
    }
    let pem = observed.and_then(|observed| observed.certificate.as_deref());
    let key = observed.and_then(|observed| observed.key.public());
    let (Some(pem), Some(key)) = (pem, key) else {
        let text = format!("spec.registrar.secretName: Secret {secret_name} with tls.key and tls.crt is not there yet");
        return Err(PlanError::pending(Reason::ReferenceMissing, text));
    };
    let what = |file: &str| format!("Secret {secret_name}, {file}");
    edition::check_key(&what("tls.key"), key.kind(), identity.kind(), consortium.cryptography)?;
    let certificate = Certificate::read(pem)
        .map_err(|error| PlanError::stalled(Reason::CertificateInvalid, format!("{}: {error}", what("tls.crt"))))?;
    edition::check_certificate(&what("tls.crt"), &certificate.info, consortium.cryptography)?;
    let is_valid = |it: &Certificate| it.info.is_valid_at(ctx.now);
    if !is_valid(&certificate) && handed_out(ctx, consortium).iter().any(is_valid) {
        let from = certificate.info.not_before;
        let to = certificate.info.not_after;
        let text = format!(
            "{}: the certificate is not valid now, only from {from} to {to}",
            what("tls.crt")
        );
        return Err(PlanError::stalled(Reason::CertificateExpired, text));
    }
    if certificate.info.key() == Some(*key) && certificate.info.is_ca {
        let status = ctx.status_details(&ObjectRef::Consortium(consortium.name.clone()));
        let issuing = status.and_then(|it| Certificate::read(it.certificate.as_deref()?).ok());
        let mut published = issuing.into_iter().chain(handed_out(ctx, consortium));
        key_backup::check_key(ctx, identity, key, published.any(|it| it.info.key() == Some(*key)))?;
        Ok(certificate)
    } else {
        Err(PlanError::stalled(
            Reason::CertificateInvalid,
            format!("Secret {secret_name}: tls.crt is not a CA certificate for the key in tls.key"),
        ))
    }
}
