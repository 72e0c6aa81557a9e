//! Decides whether an existing object belongs to the manifest that wants its name, and may therefore be overwritten.

use super::LiveChild;
use crate::child::{Child, ChildKind};
use crate::names::label;

/// Whether an existing object belongs to the manifest that wants to write an object of the same name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ownership {
    /// The object belongs to the manifest, even if somebody has edited it.
    Owned,
    /// The object is being deleted, and cannot be written until it is gone.
    Terminating,
    /// The object belongs to another owner, which the text describes.
    Foreign(String),
}

/// Determines whether `live` belongs to the owner of `child`.
///
/// The controller reference decides. If there is none, because the object outlives its owner or the reference was
/// removed, the labels decide. An object with neither is foreign, even if its content matches.
pub fn ownership(child: &Child, live: &LiveChild) -> Ownership {
    if live.is_terminating() {
        return Ownership::Terminating;
    }
    let kind = child.owner.object.kind();
    let name = child.owner.object.name();
    match live.controller() {
        Some(controller) if controller.uid == child.owner.uid => Ownership::Owned,
        // The owner was deleted and recreated, so the garbage collector is about to delete this object.
        Some(controller) if controller.kind == kind && controller.name == name => Ownership::Foreign(format!(
            "left over from an earlier {kind}/{name} and about to be garbage-collected"
        )),
        // The API server does not bound the length of these fields.
        Some(controller) => Ownership::Foreign(format!(
            "controlled by {:.63}/{:.253}",
            controller.kind, controller.name
        )),
        None => match (live.label(label::KIND), live.label(label::OWNER)) {
            (Some(k), Some(n)) if k == kind && n == name => Ownership::Owned,
            (Some(k), Some(n)) => Ownership::Foreign(format!("labelled as {k}/{n}'s")),
            _ => Ownership::Foreign(format!("not labelled as {kind}/{name}'s")),
        },
    }
}

/// Returns advice for the user when the name of `child` is taken. It never advises deleting a PersistentVolumeClaim,
/// which may hold a restored ledger.
pub fn remedy(child: &Child) -> String {
    let owner = &child.owner.object;
    if child.is_of_console() {
        return "remove the conflicting object, because the shared web console needs this name".to_owned();
    }
    if child.kind != ChildKind::PersistentVolumeClaim {
        return format!("rename {owner}, or remove the conflicting object");
    }
    let labels = [
        (label::MANAGED_BY, label::ALTHING),
        (label::KIND, owner.kind()),
        (label::OWNER, owner.name()),
        (label::KEEP, "true"),
    ];
    let labels = labels.map(|(key, value)| format!("{key}={value}")).join(" ");
    let namespace = child.body["metadata"]["namespace"].as_str().unwrap_or_default();
    format!(
        "rename {owner} or, if the claim holds its ledger and has no controller, as after a restore, run \
         kubectl -n {namespace} label pvc {} {labels} --overwrite",
        child.name
    )
}
