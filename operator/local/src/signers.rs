//! Runs the signers of HSMs as processes on this machine, and obtains keys from them.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use althing_signer_client::{RemoteKey, probe};
use althing_signer_types::{KEY_FILE, KeyReference, PROGRAM, SignerKey};

use super::children::Children;
use super::durable::{self, Mode};
use super::nodes::Runner;
use super::process::ProcessId;
use super::stateless::Stateless;
use super::{LocalError, apply, keys, user_secrets};
use althing_planner::manifest::Manifests;
use althing_planner::name::{Namespace, SignerName};
use althing_planner::pki::hsm;
use althing_planner::plan::signer::Signer;
use althing_planner::plan::{HsmKeyOrder, Identity, KeyOrder, NamespacePlan, Step};

/// The file with the URI that the running signer was given. It serves only to notice a change.
const TOKEN_FILE: &str = "token";

/// What one run has found out about the signers.
#[derive(Debug, Default)]
pub(super) struct Signers {
    /// The SHA-256 digest of the signer's executable. It is computed once, when first needed.
    pub program: Option<String>,
    /// The signers that have been started, or found to work.
    seen: BTreeSet<(Namespace, SignerName)>,
    /// A message for each signer that does not work, and for each step that an HSM has prevented.
    pub problems: BTreeSet<String>,
    /// The steps that an HSM has prevented. They are not tried again.
    pub failed_steps: Vec<Step>,
    /// When a supervisor last forgot the problems and the failed steps, in order to try again.
    pub forgotten_at: Option<std::time::Instant>,
}

impl Runner {
    fn signer_process(&self, namespace: &Namespace, name: &SignerName) -> Stateless {
        Stateless {
            program: PROGRAM,
            folder: self.layout.signers(namespace).join(name.as_str()),
            listens: true,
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
    /// keys. Returns whether a reference has changed. A signer that does not work is noted in `signers`.
    pub(super) fn run_signers(
        &self,
        all: &Manifests,
        plan: &NamespacePlan,
        signers: &mut Signers,
        children: &mut Children,
    ) -> Result<bool, LocalError> {
        let namespace = &plan.namespace;
        self.stop_signers(namespace, |name| !plan.desired.signers.contains_key(name))?;
        let mut has_changed = false;
        for (name, signer) in &plan.desired.signers {
            let Some(signer) = signer else { continue };
            let manifests = all.namespaces.get(namespace);
            let is_own = |identity: &&Identity| manifests.and_then(|it| it.signer_of(identity)).as_ref() == Some(name);
            let identities: Vec<_> = plan.desired.identities.iter().filter(is_own).collect();
            let is_first_run = signers.seen.insert((namespace.clone(), name.clone()));
            // A signer that is not known to work is restarted, because the user may have corrected its environment.
            let is_doubtful = is_first_run && self.test_key(namespace, &identities) != Some(Ok(()));
            let must_restart = self.write_signer_files(all, namespace, name, signer)? || is_doubtful;
            let arguments = |address| althing_signer_types::arguments(&signer.token, ".", ".", address);
            let process = self.signer_process(namespace, name);
            process.run(self, must_restart, signers.program.as_deref(), arguments, children)?;
            let mut result = self.signer_address(namespace, name);
            if let Ok(address) = &result {
                for identity in &identities {
                    has_changed |= self.update_address(namespace, identity, address)?;
                }
                // A new key of the signer makes the references out of date until this plan has replaced them.
                let has_orders = plan
                    .steps
                    .iter()
                    .any(|it| matches!(it, Step::CreateKey(order) if is_own(&&order.identity)));
                if must_restart
                    && !has_orders
                    && let Some(Err(why)) = self.test_key(namespace, &identities)
                {
                    result = Err(why);
                }
            }
            if let Err(why) = result {
                signers
                    .problems
                    .insert(format!("the signer of {name} does not work: {why}"));
            }
        }
        Ok(has_changed)
    }

    /// Tests whether one of the keys of `identities` that are in an HSM can sign. Returns `None` if none is in one.
    fn test_key(&self, namespace: &Namespace, identities: &[&Identity]) -> Option<Result<(), String>> {
        let read =
            |identity: &&Identity| KeyReference::read(&apply::private_key(&self.layout, namespace, identity).ok()?);
        let key = RemoteKey::new(identities.iter().find_map(read)?);
        Some(probe(&key).map_err(|error| error.to_string()))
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
        let mut has_changed = user_secrets::update_private_file(&folder.join(KEY_FILE), Some(&key))?;
        has_changed |= user_secrets::update_private_file(&folder.join(TOKEN_FILE), Some(token.as_bytes()))?;
        has_changed |= user_secrets::write_files(&folder, all, namespace, std::slice::from_ref(&signer.secret))?;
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
        let failed = |why: &dyn std::fmt::Display| LocalError::Signer {
            what: format!("obtain the key of {} from the HSM", order.identity),
            why: why.to_string(),
        };
        let signer = apply::private_key(&self.layout, namespace, &Identity::Signer(hsm.signer.clone()))?;
        let signer = SignerKey::read(&signer).map_err(|error| failed(&error))?;
        let address = self.signer_address(namespace, &hsm.signer);
        let address = address.map_err(|why| failed(&format!("the signer does not run: {why}")))?;
        let find = |uri: &_, curve, new_for: Option<&str>| {
            Ok(RemoteKey::find(&address, &signer, uri, curve, new_for)?
                .reference()
                .clone())
        };
        let key = hsm::obtain(hsm, order.kind, find).map_err(|why| failed(&why))?;
        let path = self.layout.key(namespace, &order.identity);
        let stored = durable::read(&path)?.map(zeroize::Zeroizing::new);
        if stored.is_none_or(|file| keys::public_key(order.identity.purpose(), &file) == Ok(key.public())) {
            durable::replace(&path, key.to_pem().as_bytes(), Mode::Private)?;
        }
        Ok(())
    }
}
