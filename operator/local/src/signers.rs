//! Runs the signers of HSMs as processes on this machine, and obtains keys from them.

use std::net::SocketAddr;

use althing_signer_client::RemoteKey;
use althing_signer_types::{KEY_FILE, KeyReference, PROGRAM, SignerKey};

use super::durable::{self, Mode};
use super::process::ProcessId;
use super::stateless::Stateless;
use super::supervise::{Children, Supervisor};
use super::{LocalError, apply, given, keys, program};
use althing_operator::manifest::Manifests;
use althing_operator::name::{Namespace, SignerName};
use althing_operator::pki::PrivateKey;
use althing_operator::plan::signer::Signer;
use althing_operator::plan::{HsmKeyOrder, Identity, KeyOrder, NamespacePlan};

/// The file with the URI that the running signer was given. It serves only to notice a change.
const TOKEN_FILE: &str = "token";

impl Supervisor {
    fn signer_process(&self, namespace: &Namespace, name: &SignerName) -> Stateless {
        Stateless {
            program: PROGRAM,
            folder: self.layout.signers(namespace).join(name.as_str()),
        }
    }

    /// Returns the address of a running signer, or the reason why it does not run.
    fn signer_address(&self, namespace: &Namespace, name: &SignerName) -> Result<String, String> {
        let process = self.signer_process(namespace, name);
        match (process.record(), process.live()) {
            (Some(record), Some(_)) => Ok(SocketAddr::new(self.listen, record.port).to_string()),
            (Some(record), None) => Err(record.failure.unwrap_or_else(|| process.last_words())),
            (None, _) => Err("it has not been started".to_owned()),
        }
    }

    /// Stops the signers for which `goes` returns true, and returns the processes that were terminated.
    pub(super) fn stop_signers(
        &self,
        namespace: &Namespace,
        goes: impl Fn(&SignerName) -> bool,
    ) -> Result<Vec<ProcessId>, LocalError> {
        let names = durable::entries(&self.layout.signers(namespace))?.into_iter();
        let mut ended = vec![];
        for name in names.filter_map(|name| SignerName::try_from(name).ok()).filter(goes) {
            ended.extend(self.signer_process(namespace, &name).stop(self)?);
        }
        Ok(ended)
    }

    /// Starts, restarts and stops signers to match the plan, and writes each one's address into the references of its
    /// keys. Returns whether a reference has changed.
    ///
    /// `digest` caches the SHA-256 digest of the signer's executable.
    pub(super) fn run_signers(
        &self,
        all: &Manifests,
        plan: &NamespacePlan,
        digest: &mut Option<String>,
        children: &mut Children,
    ) -> Result<bool, LocalError> {
        let namespace = &plan.namespace;
        self.stop_signers(namespace, |name| !plan.desired.signers.contains_key(name))?;
        let mut has_changed = false;
        for (name, signer) in &plan.desired.signers {
            let Some(signer) = signer else { continue };
            if digest.is_none() {
                *digest = program::sha256(&self.binary.with_file_name(PROGRAM)).ok();
            }
            let have_files_changed = self.write_signer_files(all, namespace, name, signer)?;
            let arguments = |address| althing_signer_types::arguments(&signer.token, ".", ".", address);
            let process = self.signer_process(namespace, name);
            process.run(self, have_files_changed, digest.as_deref(), arguments, children)?;
            let address = self
                .signer_address(namespace, name)
                .map_err(|why| LocalError::Certificate {
                    what: format!("start the signer of {name}"),
                    why,
                })?;
            let manifests = all.namespaces.get(namespace);
            for identity in &plan.desired.identities {
                if manifests.and_then(|it| it.signer_of(identity)).as_ref() == Some(name) {
                    has_changed |= self.update_address(namespace, identity, &address)?;
                }
            }
        }
        Ok(has_changed)
    }

    /// Writes a signer's key and the files of its Secret. Returns whether any file has changed.
    fn write_signer_files(
        &self,
        all: &Manifests,
        namespace: &Namespace,
        name: &SignerName,
        signer: &Signer,
    ) -> Result<bool, LocalError> {
        let key = apply::private_key(&self.layout, namespace, &Identity::Signer(name.clone()))?;
        let folder = self.signer_process(namespace, name).folder;
        let token = signer.token.to_string();
        let mut has_changed = given::update_private_file(&folder.join(KEY_FILE), Some(&key))?;
        has_changed |= given::update_private_file(&folder.join(TOKEN_FILE), Some(token.as_bytes()))?;
        has_changed |= given::write_files(&folder, all, namespace, std::slice::from_ref(&signer.secret))?;
        Ok(has_changed)
    }

    /// Writes `address` into the reference of `identity`, if it has one with another address. Returns whether it did.
    fn update_address(&self, namespace: &Namespace, identity: &Identity, address: &str) -> Result<bool, LocalError> {
        let path = self.layout.key(namespace, identity);
        let stored = durable::read(&path)?.map(zeroize::Zeroizing::new);
        let reference = stored.and_then(|file| KeyReference::read(&file));
        let Some(mut reference) = reference.filter(|it| it.signer_address != address) else {
            return Ok(false);
        };
        address.clone_into(&mut reference.signer_address);
        durable::replace(&path, reference.to_text().as_bytes(), Mode::Private)?;
        Ok(true)
    }

    /// Finds or generates a key in an HSM, and stores its reference, unless another key is stored.
    pub(super) fn obtain_key(
        &self,
        namespace: &Namespace,
        order: &KeyOrder,
        hsm: &HsmKeyOrder,
    ) -> Result<(), LocalError> {
        let failed = |why: &dyn std::fmt::Display| LocalError::Certificate {
            what: format!("obtain the key of {} from the HSM", order.identity),
            why: why.to_string(),
        };
        let signer = apply::private_key(&self.layout, namespace, &Identity::Signer(hsm.signer.clone()))?;
        let signer = SignerKey::read(&signer).map_err(|error| failed(&error))?;
        let address = self.signer_address(namespace, &hsm.signer);
        let address = address.map_err(|why| failed(&format!("the signer does not run: {why}")))?;
        let curve = order
            .kind
            .hsm_curve()
            .ok_or_else(|| failed(&format!("no HSM keeps {}", order.kind)))?;
        let found =
            RemoteKey::find(&address, &signer, &hsm.uri, curve, hsm.may_generate).map_err(|error| failed(&error))?;
        let key = PrivateKey::in_hsm(found.reference().clone());
        hsm.check(&key.public()).map_err(|why| failed(&why))?;
        let path = self.layout.key(namespace, &order.identity);
        let stored = durable::read(&path)?.map(zeroize::Zeroizing::new);
        if stored.is_none_or(|file| keys::public_key(order.identity.purpose(), &file) == Ok(key.public())) {
            durable::replace(&path, key.to_pem().as_bytes(), Mode::Private)?;
        }
        Ok(())
    }
}
