//! Holds back keys and genesis documents that are not backed up, in a namespace with `Consortium.spec.backup` (ADR 0042).
//!
//! The edge writes the backups, and reports what they contain in [`SavedKeys`]. Whatever is in use already is never held
//! back, so a target that is down delays only what is new.

use althing_types::{backup, encryption};

use crate::genesis::GenesisDocument;
use crate::health::status::{ObjectRef, Reason};
use crate::kinds::certificate::Certificate;
use crate::kinds::group::inventory;
use crate::kinds::{Context, Outcome, PlanError};
use crate::name::{GroupName, NodeName};
use crate::plan::{Identity, PublicKey, SavedKeys, UserSecret};

/// Fails unless the missing key of `identity` may be generated now.
pub(crate) fn check_new_key(ctx: &Context<'_>, identity: &Identity) -> Outcome<()> {
    let is_allowed = |saved: &SavedKeys| saved.admits_new || (!identity.kind().needs_backup() && is_in_use(ctx));
    if ctx.observed.keys.saved_keys.as_ref().is_none_or(is_allowed) {
        return Ok(());
    }
    Err(awaiting_backup(&format!(
        "the key of {identity} is not generated yet, because a backup may hold an earlier key that must be restored instead"
    )))
}

/// Fails unless `key` may be used. `is_published` says whether others know it already, as from a status.
pub(crate) fn check_key(ctx: &Context<'_>, identity: &Identity, key: &PublicKey, is_published: bool) -> Outcome<()> {
    let Some(saved) = &ctx.observed.keys.saved_keys else {
        return Ok(());
    };
    if awaits_restore(ctx) {
        return Err(awaiting_backup(&format!(
            "the key of {identity} is not used yet, because the keys may first have to be restored from a backup"
        )));
    }
    // A provided chain key arrives with its certificate. All other certificates show that the operator has used the key.
    let is_provided = matches!(identity, Identity::ChainCa(name) if name.is_provided());
    let is_certified = || {
        let found = ctx.identity(identity);
        let certificate = found.and_then(|it| Certificate::read(it.certificate.as_deref()?).ok());
        !is_provided && certificate.is_some_and(|it| it.info.key() == Some(*key))
    };
    if !identity.kind().needs_backup() || saved.keys.contains(identity) || is_published || is_certified() {
        return Ok(());
    }
    Err(awaiting_backup(&format!(
        "the new key of {identity} is not used before it is backed up"
    )))
}

/// Fails if `secret` has a user's key for a disk or for ledger backups, which is new to `node` and not backed up.
pub(crate) fn check_secret(ctx: &Context<'_>, node: &NodeName, secret: &UserSecret) -> Outcome<()> {
    let Some(saved) = &ctx.observed.keys.saved_keys else {
        return Ok(());
    };
    // The generated key needs no label, and is in every backup.
    let is_users_key = |file: &&str| secret.label.is_some() && [backup::KEY_FILE, encryption::KEY_FILE].contains(file);
    let Some(file) = secret.required_key.filter(is_users_key) else {
        return Ok(());
    };
    let found = ctx.observed.nodes.processes.get(node);
    if saved.secrets.contains(&secret.name) || found.is_some_and(|it| it.process.secrets.contains(&secret.mount())) {
        return Ok(());
    }
    Err(awaiting_backup(&format!(
        "Secret {} is not used before its entry {file} exists and is backed up",
        secret.name
    )))
}

/// Fails unless the group's genesis may be signed, published and given to nodes.
pub(crate) fn check_genesis(ctx: &Context<'_>, name: &GroupName, document: &GenesisDocument) -> Outcome<()> {
    let Some(saved) = &ctx.observed.keys.saved_keys else {
        return Ok(());
    };
    let status = ctx.status_details(&ObjectRef::Group(name.clone()));
    let is_published = status.is_some_and(|it| it.genesis_hash == Some(document.hash));
    let is_run = || {
        let mut nodes = ctx.observed.nodes.processes.keys();
        ctx.observed.groups.genesis.contains_key(name)
            && nodes.any(|node| inventory::groups_run(ctx, node).contains(&document.genesis.group_id))
    };
    if saved.genesis.contains(name) || is_published || is_run() {
        return Ok(());
    }
    Err(awaiting_backup("the genesis is not used before it is backed up"))
}

/// Returns whether the namespace has run a node or published a key of its own. A restore brings back neither processes
/// nor statuses, so this tells a namespace that has just declared its backups from one that is half restored.
fn is_in_use(ctx: &Context<'_>) -> bool {
    let manifests = ctx.manifests;
    let mut statuses = ctx.observed.records.statuses.iter();
    !ctx.observed.nodes.processes.is_empty()
        || statuses.any(|status| match &status.object {
            ObjectRef::Consortium(name) => {
                let is_registrar = manifests
                    .consortiums
                    .get(name)
                    .is_some_and(|it| it.spec.registrar.is_some());
                is_registrar && status.details.certificate.is_some()
            }
            ObjectRef::Agency(name) => {
                let is_own = manifests
                    .agencies
                    .get(name)
                    .is_some_and(|it| it.spec.external.is_none());
                is_own && status.details.governance_account.is_some()
            }
            _ => false,
        })
}

/// Returns whether nothing may be used yet, because the namespace may be about to be restored.
pub(crate) fn awaits_restore(ctx: &Context<'_>) -> bool {
    ctx.observed.keys.saved_keys.as_ref().is_some_and(|it| !it.admits_new) && !is_in_use(ctx)
}

fn awaiting_backup(what: &str) -> PlanError {
    let text = format!("{what}; see the Consortium's conditions Ready and KeysBackedUp");
    PlanError::pending(Reason::AwaitingKeyBackup, text)
}
