//! Arranges the commands of a program's top-level help under headings, with the everyday ones first.

use clap::Command;

/// Each heading with its commands, for both programs. A program shows those that it has.
const HEADINGS: [(&str, &[&str]); 7] = [
    (
        "Everyday commands",
        &["up", "status", "doctor", "logs", "web", "restart", "stop", "down"],
    ),
    (
        "Found or join a consortium",
        &["init", "invite", "join", "admit", "accept", "phrase"],
    ),
    (
        "Change a consortium",
        &[
            "approvals",
            "vote",
            "expel",
            "leave",
            "open-group",
            "replace-key",
            "revoke",
            "bundle",
        ],
    ),
    (
        "Connect applications",
        &["app", "token", "sdk", "console", "proof", "link"],
    ),
    (
        "Back up and repair",
        &[
            "backup",
            "namespace",
            "machine",
            "adopt",
            "recover",
            "store",
            "lock-out",
        ],
    ),
    ("Migrate and extend", &["import", "state", "bridge", "privacy"]),
    ("Set up your shell", &["completion", "man"]),
];

/// Returns each heading with the commands of `program` that belong under it.
pub(super) fn of(program: &Command) -> impl Iterator<Item = (&'static str, Vec<&Command>)> {
    HEADINGS.into_iter().map(|(heading, names)| {
        let commands = names.iter().filter_map(|name| program.find_subcommand(name));
        (heading, commands.collect())
    })
}

/// Replaces the single list of commands in the help of `program`, because clap has no headings for commands.
pub(super) fn apply(program: Command) -> Command {
    let styles = program.get_styles();
    let header = styles.get_header();
    let literal = styles.get_literal();
    let width = program
        .get_subcommands()
        .filter(|it| !it.is_hide_set())
        .map(|it| it.get_name().len())
        .max()
        .unwrap_or(0);
    let mut list = String::new();
    for (heading, commands) in of(&program) {
        list += &format!("{header}{heading}:{header:#}\n");
        for command in commands {
            let about = command.get_about().unwrap_or_default();
            list += &format!("  {literal}{:<width$}{literal:#}  {about}\n", command.get_name());
        }
        list.push('\n');
    }
    let template = format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{list}{header}Options:{header:#}\n{{options}}{{after-help}}"
    );
    program.help_template(template)
}
