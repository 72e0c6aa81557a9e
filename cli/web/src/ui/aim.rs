//! Adds options to the commands that pages suggest, so that they act on the same state directory or cluster, and the
//! same namespace, as the web console.

use althing_cli::status::Platform;

/// Inserts the options in `selectors` and, on a cluster, `-n namespace` into an `althing` or `kubectl` command
/// line. Commands of other programs are unchanged.
pub(super) fn aimed(platform: Platform, namespace: &str, selectors: &[String], line: &str) -> String {
    let aim = |command: &str| {
        let mut words: Vec<&str> = command.split(' ').collect();
        // Insert the options after the subcommand, because kubectl finds a plugin only if no option precedes its name.
        let at = match (platform, words.as_slice()) {
            (Platform::Machine, ["althing", _, ..]) => 2,
            (Platform::Cluster, ["kubectl", "althing", _, ..]) => 3,
            (Platform::Cluster, ["kubectl", ..]) => 1,
            _ => return command.to_owned(),
        };
        let mut options: Vec<&str> = selectors.iter().map(String::as_str).collect();
        if platform == Platform::Cluster && !words.contains(&"-n") {
            options.extend(["-n", namespace]);
        }
        let options = shlex::try_join(options).unwrap_or_default();
        if !options.is_empty() {
            words.insert(at, &options);
        }
        words.join(" ")
    };
    match platform {
        // Do not split at `&&` here, because a quoted path may contain it.
        Platform::Machine => aim(line),
        Platform::Cluster => line.split(" && ").map(aim).collect::<Vec<_>>().join(" && "),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_keep_the_state_the_context_and_the_namespace() {
        let here = |line: &str| aimed(Platform::Machine, "trade", &["--state".into(), "/a b".into()], line);
        assert_eq!(here("althing up -f m"), "althing up --state '/a b' -f m");
        assert_eq!(here("althing approvals"), "althing approvals --state '/a b'");
        assert_eq!(here("kill 7"), "kill 7");
        let there = |line: &str| aimed(Platform::Cluster, "trade", &["--context".into(), "c".into()], line);
        assert_eq!(
            there("kubectl althing doctor"),
            "kubectl althing doctor --context c -n trade"
        );
        assert_eq!(
            there("kubectl -n trade create x && kubectl apply -f y"),
            "kubectl --context c -n trade create x && kubectl --context c -n trade apply -f y"
        );
    }
}
