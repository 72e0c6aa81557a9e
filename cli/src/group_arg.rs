//! Resolves an argument that names a group, such as `--group`. Every such argument accepts the name of the Group or its number.
//! The two cannot be confused, because a name begins with a letter.

use std::fmt::Display;

use althing_crds::v1alpha1::Group;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{GroupName, suggestion};
use althing_types::GroupId;
use anyhow::Context;

use crate::backend::Inventory;

/// Returns whether the argument `wanted` names the group with this name and number.
pub fn matches(wanted: &str, name: &GroupName, number: impl Display) -> bool {
    wanted == name.as_str() || wanted == number.to_string()
}

/// Returns the name of the group that `wanted` names among `groups`, each of which is a name and a number.
///
/// # Errors
///
/// Fails with a list of the groups if none matches.
pub fn find<'a, N: Display>(
    wanted: &str,
    groups: impl Iterator<Item = (&'a GroupName, N)> + Clone,
) -> anyhow::Result<(&'a GroupName, N)> {
    let found = groups.clone().find(|(name, number)| matches(wanted, name, number));
    found.with_context(|| {
        let suggestion = suggestion(wanted, groups.clone().map(|(name, _)| name));
        let listed: Vec<_> = groups.map(|(name, number)| format!("{name} ({number})")).collect();
        let listed = if listed.is_empty() {
            "none".to_owned()
        } else {
            listed.join(", ")
        };
        format!("there is no group {wanted}{suggestion}; the groups are: {listed}")
    })
}

/// Returns the Group that `wanted` names. Fails if the manifests have no such Group.
pub fn in_manifests<'a>(wanted: &str, manifests: &'a NamespaceManifests) -> anyhow::Result<(&'a GroupName, &'a Group)> {
    let (name, _) = find(
        wanted,
        manifests.groups.iter().map(|(name, it)| (name, it.spec.group_id)),
    )?;
    Ok((name, &manifests.groups[name]))
}

/// Returns the number of the group that `wanted` names. A number need not be in `inventory`, because a node can run a
/// group that has no manifest.
pub fn number(wanted: &str, inventory: &Inventory) -> anyhow::Result<GroupId> {
    match wanted.parse::<u32>() {
        Ok(number) => GroupId::try_from(number).with_context(|| format!("there is no group {number}")),
        Err(_) => Ok(*find(wanted, inventory.groups.iter())?.1),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_and_number_select_the_same_group() {
        let names = ["trade", "payments"].map(|it| GroupName::new(it).unwrap());
        let found = |wanted| find(wanted, names.iter().zip([1, 12])).map_err(|it| it.to_string());
        assert_eq!(
            [found("payments"), found("12")],
            [Ok((&names[1], 12)), Ok((&names[1], 12))]
        );
        assert_eq!(
            found("paymnets").unwrap_err(),
            "there is no group paymnets (did you mean payments?); the groups are: trade (1), payments (12)"
        );
    }
}
