//! Applies the steps of a plan to the state directory and the node processes. Each step is applied completely or not at
//! all.

use zeroize::Zeroizing;

use super::children::Children;
use super::durable::{self, Mode};
use super::nodes::Runner;
use super::{LocalError, certificates, keys};
use althing_planner::name::Namespace;
use althing_planner::plan::{File, FileContent, GenesisRecord, Identity, KeyOrder, KeyReplacement, Step};

/// Applies one step of a plan. A process that it starts is added to `children`.
pub(super) fn apply(
    runner: &Runner,
    children: &mut Children,
    namespace: &Namespace,
    step: &Step,
) -> Result<(), LocalError> {
    let layout = &runner.layout;
    if let Step::StartProcess(process) | Step::RestartProcess(process) | Step::AmendProcess(process) = step {
        for group in &process.groups {
            durable::remove(&layout.unstarted(namespace, &group.name))?;
        }
    }
    match step {
        Step::CreateKey(order) => match &order.hsm {
            Some(hsm) => runner.obtain_key(namespace, order, hsm),
            None => make_key(runner, namespace, order),
        },
        Step::ReplaceKey(order) => replace_key(runner, namespace, order),
        Step::CreateRequest(order) => {
            let request = certificates::request(layout, namespace, order)?;
            durable::replace(
                &layout.request(namespace, &order.identity),
                request.as_bytes(),
                Mode::Public,
            )
        }
        Step::IssueCertificate(order) => {
            let certificate = certificates::issue(layout, namespace, order)?;
            durable::replace(
                &layout.certificate(namespace, &order.subject),
                certificate.as_bytes(),
                Mode::Public,
            )
        }
        Step::StoreCertificate { subject, certificate } => durable::replace(
            &layout.certificate(namespace, subject),
            certificate.as_bytes(),
            Mode::Public,
        ),
        Step::Attest(order) => {
            let record = certificates::attest(layout, namespace, order)?;
            durable::replace(
                &layout.attestations(namespace, &order.signer),
                record.as_bytes(),
                Mode::Public,
            )
        }
        Step::RecordGenesis(record) => record_genesis(runner, namespace, record),
        Step::WriteFile(file) => write_file(runner, namespace, file),
        Step::StartProcess(process) => runner.start(process, children),
        Step::RestartProcess(process) => {
            runner.stop(namespace, &process.node)?;
            runner.start(process, children)
        }
        Step::AmendProcess(process) => runner.amend(process),
        Step::StopProcess(node) => runner.stop(namespace, node).map(drop),
    }
}

/// Generates and stores a private key, unless its file already exists. The next observation reads an existing key back
/// (spec/safety.md 1).
fn make_key(runner: &Runner, namespace: &Namespace, order: &KeyOrder) -> Result<(), LocalError> {
    let path = runner.layout.key(namespace, &order.identity);
    if path.exists() {
        return Ok(());
    }
    let pem = keys::make(&format!("make the key of {}", order.identity), order.kind)?;
    durable::create_once(&path, pem.as_bytes(), Mode::Private).map(drop)
}

/// Overwrites a revoked private key with a new one, unless another key has already taken its place.
fn replace_key(runner: &Runner, namespace: &Namespace, order: &KeyReplacement) -> Result<(), LocalError> {
    let stored = private_key(&runner.layout, namespace, &order.identity)?;
    if keys::public_key(order.identity.purpose(), &stored) != Ok(order.old) {
        return Ok(());
    }
    let pem = keys::make(&format!("replace the key of {}", order.identity), order.old.kind())?;
    durable::replace(
        &runner.layout.key(namespace, &order.identity),
        pem.as_bytes(),
        Mode::Private,
    )
}

/// Reads the PEM file of an identity's private key. Fails with `KeyMissing` if it does not exist.
pub(super) fn private_key(
    layout: &super::Layout,
    namespace: &Namespace,
    identity: &Identity,
) -> Result<Zeroizing<Vec<u8>>, LocalError> {
    let path = layout.key(namespace, identity);
    match durable::read(&path)? {
        Some(pem) => Ok(Zeroizing::new(pem)),
        None => Err(LocalError::KeyMissing {
            identity: identity.clone(),
            namespace: namespace.clone(),
            path,
        }),
    }
}

fn record_genesis(runner: &Runner, namespace: &Namespace, record: &GenesisRecord) -> Result<(), LocalError> {
    let path = runner.layout.genesis(namespace, &record.group);
    if !path.exists() {
        durable::replace(&runner.layout.unstarted(namespace, &record.group), b"", Mode::Public)?;
    }
    if durable::create_once(&path, record.document.as_bytes(), Mode::Public)? {
        return Ok(());
    }
    if durable::read(&path)?.is_some_and(|found| found == record.document.as_bytes()) {
        Ok(())
    } else {
        Err(LocalError::GenesisRecorded { path })
    }
}

fn write_file(runner: &Runner, namespace: &Namespace, file: &File) -> Result<(), LocalError> {
    let path = runner.layout.file(namespace, &file.at);
    match &file.content {
        FileContent::Text(text) => durable::replace(&path, text.as_bytes(), Mode::Public),
        FileContent::PrivateKey(identity) => {
            let pem = private_key(&runner.layout, namespace, identity)?;
            durable::replace(&path, &pem, Mode::Private)
        }
    }
}
