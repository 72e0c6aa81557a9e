//! The names by which clients select this node's groups.

use std::collections::BTreeMap;

use althing_types::GroupId;
use parking_lot::RwLock;
use tracing::warn;

/// The setting `[group] name` of each group whose files the node has read.
///
/// A name stays while its group is opening or has failed, so that a client is told to try again, as for the group's number.
#[derive(Debug, Default)]
pub(crate) struct GroupNames(RwLock<BTreeMap<GroupId, Option<String>>>);

impl GroupNames {
    /// Records the name of a group, in place of any earlier one.
    pub(crate) fn set(&self, id: GroupId, name: Option<String>) {
        let mut names = self.0.write();
        if let Some(name) = &name
            && let Some((other, _)) = names
                .iter()
                .find(|(other, it)| **other != id && it.as_ref() == Some(name))
        {
            warn!(group = %id, "groups {other} and {id} both have the name {name}, so /group/{name} serves neither; change the setting group.name of one");
        }
        names.insert(id, name);
    }

    /// Returns the group with this name. Returns `None` if several have it, because a client must not reach the wrong one.
    pub(crate) fn find(&self, name: &str) -> Option<GroupId> {
        let names = self.0.read();
        let mut found = names.iter().filter(|(_, it)| it.as_deref() == Some(name));
        let (id, _) = found.next()?;
        found.next().is_none().then_some(*id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_of_two_groups_selects_neither() {
        let [one, two] = [1, 2].map(|id| GroupId::try_from(id).unwrap());
        let names = GroupNames::default();
        names.set(one, Some("trade".to_owned()));
        assert_eq!((names.find("trade"), names.find("deal")), (Some(one), None));
        names.set(two, Some("trade".to_owned()));
        assert_eq!(names.find("trade"), None);
        names.set(one, None);
        assert_eq!(names.find("trade"), Some(two));
    }
}
