//! Runs the steps of a plan that must happen only once or that need a private key. They create keys, certificate
//! signing requests, certificates, attestations and genesis records.
//!
//! Consecutive steps of the same kind are independent and run concurrently. Different kinds run in the plan's order.

use std::collections::BTreeMap;

use althing_key_files::PASSPHRASE;
use althing_planner::exchange::attestation_record::AttestationOrder;
use althing_planner::health::status::ObjectRef;
use althing_planner::name::GroupName;
use althing_planner::pki::PrivateKey;
use althing_planner::plan::{
    CertificateOrder, GenesisRecord, Identity, KeyReplacement, Observed, ObservedIdentity, RequestOrder, Step,
};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use futures::{StreamExt, stream};
use serde_json::{Map, json};

use super::signer::{Signer, new_key};
use super::{CONCURRENCY, CreateOutcome, Target, WriteError, Writer};
use crate::cache::{Entry, Kind};
use crate::child::{ChildBuilder, ChildKind, Retention};
use crate::diff::LiveChildren;
use crate::lower::LoweringContext;
use crate::names;
use crate::secrets::{self, KeyLocation};

/// A step of the plan that failed, with its error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StepFailure {
    /// The manifest that the step belongs to, whose status reports the failure.
    pub object: ObjectRef,
    pub step: Step,
    pub error: WriteError,
}

/// Runs the steps of one namespace's plan that create keys, certificates, and the ConfigMaps with signed public data or
/// a genesis.
#[derive(Debug)]
pub struct StepExecutor<'a> {
    pub writer: &'a Writer,
    pub namespace: &'a str,
    /// The generated objects that currently exist in the namespace.
    pub live: &'a LiveChildren,
    /// The observations on which the plan is based.
    pub observed: &'a Observed,
    /// The Secret that holds each identity's private key.
    pub locations: &'a BTreeMap<Identity, KeyLocation>,
    /// The context that builds Kubernetes objects, so that those created by steps get the same metadata as all other
    /// generated objects.
    pub lowering: &'a LoweringContext<'a>,
}

impl StepExecutor<'_> {
    /// Runs the steps that create keys, certificates, and the ConfigMaps with signed public data or a genesis.
    /// Consecutive steps of one kind form a batch, and a failure skips all later batches. Steps for files and processes
    /// are ignored, because the `lower` module turns them into Kubernetes objects.
    ///
    /// Returns the number of successful steps, and the failures.
    pub async fn execute_all(&self, steps: &[Step]) -> (usize, Vec<StepFailure>) {
        let signer = Signer::new(self.writer, self.lowering.manifests, self.observed, self.locations);
        let mut done = 0;
        let mut failures = vec![];
        for batch in steps.chunk_by(|one, other| std::mem::discriminant(one) == std::mem::discriminant(other)) {
            let results = batch.iter().filter_map(|step| Some((object_of(step)?, step)));
            let results = results.map(|(object, step)| self.execute_tagged(&signer, object, step));
            let mut results = stream::iter(results.collect::<Vec<_>>()).buffer_unordered(CONCURRENCY);
            while let Some((object, step, result)) = results.next().await {
                match result {
                    Ok(()) => done += 1,
                    Err(error) => failures.push(StepFailure {
                        object,
                        step: step.clone(),
                        error,
                    }),
                }
            }
            // Later steps may depend on a failed write. None needs what a signer has failed to make, and one agency's
            // HSM must not hold up the others.
            if failures.iter().any(|it| !matches!(it.error, WriteError::Signer { .. })) {
                break;
            }
        }
        (done, failures)
    }

    async fn execute_tagged<'s>(
        &self,
        signer: &Signer<'_>,
        object: ObjectRef,
        step: &'s Step,
    ) -> (ObjectRef, &'s Step, Result<(), WriteError>) {
        (object, step, self.execute(signer, step).await)
    }

    async fn execute(&self, signer: &Signer<'_>, step: &Step) -> Result<(), WriteError> {
        match step {
            Step::CreateKey(order) => match &order.hsm {
                Some(hsm) => {
                    self.store_reference(&order.identity, &signer.obtain(order, hsm).await?)
                        .await
                }
                None => {
                    self.create_key_secret(
                        &order.identity,
                        &new_key(&order.identity, order.kind)?,
                        is_immutable(&order.identity),
                    )
                    .await
                }
            },
            Step::ReplaceKey(order) => self.replace_key(order).await,
            Step::CreateRequest(order) => self.make_request(signer, order).await,
            Step::IssueCertificate(order) => self.issue(signer, order).await,
            Step::StoreCertificate { subject, certificate } => self.store_certificate(subject, certificate).await,
            Step::Attest(order) => self.attest(signer, order).await,
            Step::RecordGenesis(record) => self.record(record).await,
            _ => Ok(()),
        }
    }

    fn builder(&self, object: &ObjectRef) -> Result<ChildBuilder<'_>, WriteError> {
        self.lowering.builder(object).ok_or_else(|| WriteError::Missing {
            what: format!("write for {object}"),
            why: "it is gone".to_owned(),
        })
    }

    /// Stores the reference of a key in an HSM. It replaces only a private key or a reference with the same public key.
    async fn store_reference(&self, identity: &Identity, key: &PrivateKey) -> Result<(), WriteError> {
        let name = names::key_secret(identity);
        let target = Target::of(Kind::Secret);
        let text = key.to_pem();
        if let Some(secret) = self.writer.secret(self.namespace, &name).await? {
            // An ordered replacement has been planned from a Secret that the manifest may use.
            let is_ordered = self.found(identity).and_then(|it| it.key.public()) == Some(&key.public());
            if !is_ordered || !secrets::private_key(identity, &secret).is_ok_and(|it| it.public() == key.public()) {
                return Err(WriteError::Conflict {
                    what: format!("store the reference to the key of {identity}"),
                    why: format!("Secret {name} has another key"),
                });
            }
            let uid = secret.metadata.uid.unwrap_or_default();
            let mut patch = json!({"metadata": {"uid": uid, "resourceVersion": secret.metadata.resource_version}});
            if secret.immutable != Some(true) {
                patch["data"] = json!({names::KEY_FILE: STANDARD.encode(text.as_bytes()), PASSPHRASE: null});
                return self.writer.merge(self.namespace, &target, &name, &patch).await;
            }
            // If the operator stops after the deletion, the next plan finds the key in the token again.
            patch["metadata"]["annotations"] = json!({names::annotation::ALLOW_DELETE: "true"});
            let stored = self
                .writer
                .merge_as_stored(self.namespace, &target, &name, &patch)
                .await?;
            let version = stored["metadata"]["resourceVersion"].as_str().unwrap_or_default();
            self.writer
                .delete(self.namespace, &target, &name, &uid, version)
                .await?;
        }
        // A reference changes with the signer's key, and running nodes must receive that change.
        self.create_key_secret(identity, &text, false).await
    }

    /// Overwrites a revoked key in its Secret with a new one, unless another key has already taken its place.
    async fn replace_key(&self, order: &KeyReplacement) -> Result<(), WriteError> {
        let identity = &order.identity;
        let name = names::key_secret(identity);
        let secret = self.writer.secret(self.namespace, &name).await?;
        let has_old = |secret: &_| secrets::private_key(identity, secret).is_ok_and(|it| it.public() == order.old);
        let Some(secret) = secret.filter(has_old) else {
            return Ok(());
        };
        let text = new_key(identity, order.old.kind())?;
        let patch = json!({
            "metadata": {"uid": secret.metadata.uid, "resourceVersion": secret.metadata.resource_version},
            "data": {names::key_file(identity): STANDARD.encode(text.as_bytes()), PASSPHRASE: null},
        });
        self.writer
            .merge(self.namespace, &Target::of(Kind::Secret), &name, &patch)
            .await
    }

    /// Creates the Secret with the key file `text`. An existing Secret is never overwritten: the next reconciliation reads
    /// it instead (spec/safety.md 1).
    async fn create_key_secret(&self, identity: &Identity, text: &str, is_immutable: bool) -> Result<(), WriteError> {
        let name = names::key_secret(identity);
        let builder = self.builder(&names::owner_of(identity))?;
        let content = Map::from_iter([
            ("type".to_owned(), json!("Opaque")),
            ("immutable".to_owned(), json!(is_immutable)),
            (
                "data".to_owned(),
                json!({ names::key_file(identity): STANDARD.encode(text.as_bytes()) }),
            ),
        ]);
        let retention = if identity.kind().is_replaceable() {
            Retention::Unowned
        } else {
            Retention::Protected
        };
        // The Secret has no UID yet. Its manifest's UID identifies a copy that is taken before `history` records that.
        let mut annotations = BTreeMap::new();
        if names::shows_copies(identity) {
            annotations.insert(names::annotation::UID.to_owned(), builder.owner.uid.clone());
        }
        let key = builder.annotated(ChildKind::Secret, name, retention, &annotations, content);
        self.writer
            .create(self.namespace, &Target::of(Kind::Secret), &key.body)
            .await
            .map(drop)
    }

    async fn make_request(&self, signer: &Signer<'_>, order: &RequestOrder) -> Result<(), WriteError> {
        let request = signer.request(order).await?;
        let certificate = self
            .found(&order.identity)
            .and_then(|found| found.certificate.as_deref());
        self.write_certificate_secret(&order.identity, certificate, Some(&request))
            .await
    }

    async fn issue(&self, signer: &Signer<'_>, order: &CertificateOrder) -> Result<(), WriteError> {
        let certificate = signer.issue(order).await?;
        self.store_certificate(&order.subject, &certificate).await
    }

    async fn store_certificate(&self, subject: &Identity, certificate: &str) -> Result<(), WriteError> {
        let request = self.found(subject).and_then(|found| found.request.as_deref());
        self.write_certificate_secret(subject, Some(certificate), request).await
    }

    /// Signs the public data in `order` for other agencies, and stores the signatures in the signer's ConfigMap. Later
    /// reconciliations generate an identical ConfigMap, so they do not rewrite it.
    async fn attest(&self, signer: &Signer<'_>, order: &AttestationOrder) -> Result<(), WriteError> {
        let record = signer.attest(order).await?;
        let Some(child) = self.lowering.attestations(&order.signer, &record) else {
            return Ok(());
        };
        let known = self.live.get(&(ChildKind::ConfigMap, child.name.clone()));
        self.writer.child(self.namespace, &child, known).await
    }

    fn found(&self, identity: &Identity) -> Option<&ObservedIdentity> {
        self.observed.keys.identities.get(identity)
    }

    /// Writes the Secret with an identity's certificate and signing request, in the same form that later
    /// reconciliations generate.
    async fn write_certificate_secret(
        &self,
        identity: &Identity,
        certificate: Option<&str>,
        request: Option<&str>,
    ) -> Result<(), WriteError> {
        let Some(child) = self.lowering.certificate(identity, certificate, request) else {
            return Ok(());
        };
        let known = self.live.get(&(ChildKind::Secret, child.name.clone()));
        self.writer.child(self.namespace, &child, known).await
    }

    /// Creates the ConfigMap that records a group's genesis. Fails if it already exists with a different document.
    async fn record(&self, record: &GenesisRecord) -> Result<(), WriteError> {
        let Some(child) = self.lowering.genesis(record) else {
            return Ok(());
        };
        let target = Target::of(Kind::Child(ChildKind::ConfigMap));
        match self.writer.create(self.namespace, &target, &child.body).await? {
            CreateOutcome::Created => Ok(()),
            CreateOutcome::AlreadyExists => self.compare_record(&record.group, &record.document).await,
        }
    }

    async fn compare_record(&self, group: &GroupName, document: &str) -> Result<(), WriteError> {
        let name = names::genesis(group);
        let what = format!("record the genesis of {group}");
        let target = Target::of(Kind::Child(ChildKind::ConfigMap));
        let found = self.writer.get(self.namespace, &target, &name).await?;
        if found.is_some_and(|found| found["data"][names::GENESIS_FILE] == document) {
            // A previous operator wrote the same record, and the watch has not delivered it yet.
            Ok(())
        } else {
            Err(WriteError::Refused {
                what,
                why: format!("ConfigMap {name} is there and holds something else; it is never overwritten"),
            })
        }
    }
}

/// Returns whether the Secret with this identity's private key is created as immutable.
///
/// A key that can be replaced must be mutable: the kubelet never rereads an immutable Secret, so a running pod would
/// combine the old key with the new certificate. The Secret with the key of an agency's applications also
/// receives their SDK's configuration and certificates (ADR 0072).
const fn is_immutable(identity: &Identity) -> bool {
    !identity.kind().is_replaceable() && !matches!(identity, Identity::Signer(_))
}

/// Returns the manifest that a step belongs to, or `None` for the file and process steps, which `StepExecutor` does not
/// run.
pub fn object_of(step: &Step) -> Option<ObjectRef> {
    match step {
        Step::CreateKey(order) => Some(names::owner_of(&order.identity)),
        Step::ReplaceKey(order) => Some(names::owner_of(&order.identity)),
        Step::CreateRequest(order) => Some(names::owner_of(&order.identity)),
        Step::IssueCertificate(order) => Some(names::owner_of(&order.subject)),
        Step::StoreCertificate { subject, .. } => Some(names::owner_of(subject)),
        Step::Attest(order) => Some(names::owner_of(&order.signer)),
        Step::RecordGenesis(record) => Some(ObjectRef::Group(record.group.clone())),
        _ => None,
    }
}

/// Adds the operator's labels to a key Secret that a user has restored, so that the watch sees it again. The Secret's
/// data is not changed.
pub(crate) async fn adopt_key(
    writer: &Writer,
    namespace: &str,
    identity: &Identity,
    entry: &Entry,
) -> Result<(), WriteError> {
    let mut labels = names::labels(&names::owner_of(identity), None);
    if !identity.kind().is_replaceable() {
        labels.insert(names::label::KEEP.to_owned(), "true".to_owned());
    }
    let metadata = json!({
        "uid": entry.uid,
        "resourceVersion": entry.resource_version,
        "labels": labels,
    });
    let patch = json!({ "metadata": metadata });
    writer
        .merge(namespace, &Target::of(Kind::Secret), &entry.name, &patch)
        .await
}

#[cfg(test)]
mod tests {
    use althing_types::genesis::Cryptography;

    use super::*;
    use crate::names::MountedIdentity;
    use crate::testing::{Fixture, node};

    #[test]
    fn of_the_keys_in_a_pod_only_that_of_the_node_is_immutable() {
        let mounted = MountedIdentity::of_node(&Fixture::in_edition(Cryptography::Sm).manifests, &node("node-0"));
        let immutable: Vec<_> = mounted
            .iter()
            .map(|it| &it.identity)
            .filter(|it| is_immutable(it))
            .collect();
        assert_eq!((mounted.len(), immutable), (3, vec![&Identity::Node(node("node-0"))]));
    }
}
