//! Parses the URL path, which selects the group for Ethereum's methods. FISCO's methods are served at every valid path.

use althing_types::GroupId;

/// The group that a URL path selects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Path {
    /// The path `/`, which selects the node's default group.
    Default,
    /// The path `/group/<id>`, which selects the group with that id.
    Group(GroupId),
}

impl Path {
    /// Parses a URL path, ignoring a trailing slash. Returns `None` if the path is not served.
    pub(crate) fn parse(path: &str) -> Option<Self> {
        let trimmed = path.strip_suffix('/').unwrap_or(path);
        if trimmed.is_empty() {
            return Some(Self::Default);
        }
        let digits = trimmed.strip_prefix("/group/")?;
        let plain = !digits.is_empty() && digits.bytes().all(|b| b.is_ascii_digit());
        let id = plain.then(|| digits.parse::<u32>().ok()).flatten()?;
        GroupId::try_from(id).ok().map(Self::Group)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_is_the_default_group_or_a_group_by_its_id() {
        let group = |id| Some(Path::Group(GroupId::try_from(id).unwrap()));
        for (path, expected) in [
            ("/", Some(Path::Default)),
            ("", Some(Path::Default)),
            ("/group/1", group(1)),
            ("/group/2/", group(2)),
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
