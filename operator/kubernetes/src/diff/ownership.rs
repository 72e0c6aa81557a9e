//! Ownership of live objects.

use super::LiveChild;
use crate::child::{Child, ChildKind};
use crate::names::label;

/// Whether a live object is the desired child of the same name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ownership {
    /// It is the child, however somebody edited it.
    Owned,
    /// It is being deleted.
    Terminating,
    /// It is another owner's: who, in words.
    Foreign(String),
}

/// Determines ownership by the controller reference. Without one (the child outlives its owner, or the reference was removed), the labels
/// decide. An object with neither is foreign, even if its content matches.
pub fn ownership(child: &Child, live: &LiveChild) -> Ownership {
    if live.is_terminating() {
        return Ownership::Terminating;
    }
    let kind = child.owner.object.kind();
    let name = child.owner.object.name();
    match live.controller() {
        Some(controller) if controller.uid == child.owner.uid => Ownership::Owned,
        // Its owner was deleted and made again: the garbage collector is about to take it.
        Some(controller) if controller.kind == kind && controller.name == name => {
            Ownership::Foreign(format!("of an earlier {kind}/{name} and about to be collected"))
        }
        // The API server does not bound these fields, and no budget counts an unwatched object.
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

/// Says what to do when the name of this child is taken. A claim may hold a restored ledger, so its removal is never advised.
pub fn remedy(child: &Child) -> String {
    let owner = &child.owner.object;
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
