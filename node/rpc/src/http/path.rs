//! Parses the URL path, which selects the group for Ethereum's methods. FISCO's methods are served at every valid path.

use althing_types::GroupId;
use althing_types::config::is_group_name;

/// The group that a URL path selects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Path<'a> {
    /// The path `/`, which selects the node's default group.
    Default,
    /// The path `/group/<id>`, which selects the group with that id.
    Group(GroupId),
    /// The path `/group/<name>`, which selects the group that has this name on this node.
    Named(&'a str),
}

impl<'a> Path<'a> {
    /// Parses a URL path, ignoring a trailing slash. Returns `None` if the path is not served.
    pub(crate) fn parse(path: &'a str) -> Option<Self> {
        let trimmed = path.strip_suffix('/').unwrap_or(path);
        if trimmed.is_empty() {
            return Some(Self::Default);
        }
        let group = trimmed.strip_prefix("/group/")?;
        if is_group_name(group) {
            return Some(Self::Named(group));
        }
        let is_number = group.bytes().all(|b| b.is_ascii_digit());
        let id = is_number.then(|| group.parse::<u32>().ok()).flatten()?;
        GroupId::try_from(id).ok().map(Self::Group)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_is_the_default_group_or_a_group_by_its_id_or_name() {
        let group = |id| Some(Path::Group(GroupId::try_from(id).unwrap()));
        for (path, expected) in [
            ("/", Some(Path::Default)),
            ("", Some(Path::Default)),
            ("/group/1", group(1)),
            ("/group/2/", group(2)),
            ("/group/trade-2/", Some(Path::Named("trade-2"))),
            ("/group/2nd", None),
            ("/group/trade/x", None),
            ("/group/0", None),
            ("/group/+1", None),
            ("/group/", None),
            ("/group/32768", None),
            ("/group/1/x", None),
            ("/metrics", None),
        ] {
            assert_eq!(Path::parse(path), expected, "{path}");
        }
    }
}
