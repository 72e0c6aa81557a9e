//! Renders the output of the console's `help` command from the command table.

use serde_json::{Value, json};

use super::answer::Answer;
use super::table::{self, Arity, CommandSpec, Section};
use crate::terminal::wrap::{WIDTH, wrap};

/// The indentation of a parameter's line in a command's help, in spaces.
const INDENT: usize = 2;

/// Returns the help for the named command, or the list of all commands if `name` is absent or unknown.
pub(super) fn answer(name: Option<&str>) -> Answer {
    match name.and_then(table::find) {
        Some(row) => Answer::Text(of_one(row), value(row)),
        None => Answer::Text(all(), table::rows().map(value).collect()),
    }
}

fn all() -> String {
    let width = table::rows().map(|row| row.name.len()).max().unwrap_or(0);
    let mut text = String::new();
    for section in Section::ALL {
        text += &format!("{}\n", section.title());
        for row in table::rows().filter(|row| row.section == section) {
            text += &format!("  {:<width$}  {}\n", row.name, row.summary);
        }
    }
    text + "COMMAND -h, or help COMMAND, shows a command's parameters"
}

fn of_one(row: &CommandSpec) -> String {
    let mut lines = vec![row.summary.to_owned(), format!("usage: {}", row.usage())];
    if !row.aliases.is_empty() {
        lines.push(format!("also:  {}", row.aliases.join(", ")));
    }
    let width = row
        .parameters
        .iter()
        .map(|parameter| parameter.name.len())
        .max()
        .unwrap_or(0);
    for parameter in row.parameters {
        let arity = match parameter.arity {
            Arity::One => "",
            Arity::Optional => "optional; ",
            Arity::Several => "one or more; ",
            Arity::Any => "any number; ",
        };
        let about = format!("{arity}{}", parameter.kind.accepts());
        let mut name = parameter.name;
        for line in wrap(&about, WIDTH - INDENT * 2 - width) {
            lines.push(format!("  {name:<width$}  {line}"));
            name = "";
        }
    }
    if !row.details.is_empty() {
        lines.extend(wrap(row.details, WIDTH));
    }
    lines.join("\n")
}

fn value(row: &CommandSpec) -> Value {
    let parameters = row.parameters.iter().map(|parameter| {
        let arity = match parameter.arity {
            Arity::One => "one",
            Arity::Optional => "optional",
            Arity::Several => "several",
            Arity::Any => "any",
        };
        json!({"name": parameter.name, "accepts": parameter.kind.accepts(), "need": arity})
    });
    json!({
        "name": row.name,
        "aliases": row.aliases,
        "section": row.section.title(),
        "summary": row.summary,
        "parameters": parameters.collect::<Vec<_>>(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fisco_console::render;
    use crate::manual::reference;
    use crate::terminal::output::Format;

    #[test]
    fn help_lists_every_command_under_one_heading() {
        let text = all();
        for row in table::rows() {
            let line = |line: &&str| line.split_whitespace().next() == Some(row.name);
            assert_eq!(text.lines().filter(line).count(), 1, "{}", row.name);
        }
        insta::assert_snapshot!(text);
    }

    #[test]
    fn reference_page_is_current() {
        let mut page = format!(
            "# Console commands\n\nThese commands run in `althing console` and `kubectl althing console`, which [FISCO's console](../add-ons/fisco-console.md) explains.\n\
             In the console, `help COMMAND` describes the parameters of a command.\n\n{}",
            reference::notice()
        );
        for section in Section::ALL {
            page += &format!(
                "\n## {}\n\n| command | result or effect |\n| --- | --- |\n",
                section.title()
            );
            for row in table::rows().filter(|row| row.section == section) {
                let text = reference::escape(&format!("{}. {}", row.summary, row.details));
                page += &format!("| `{}` | {} |\n", row.usage().replace('|', "\\|"), text.trim_end());
            }
        }
        assert_eq!(reference::check("console-commands.md", &page), None);
    }

    #[test]
    fn help_of_a_command_says_what_it_takes() {
        let names = [
            "addSealer",
            "generateGroup",
            "getBlockByNumber",
            "switch",
            "setSystemConfigByKey",
        ];
        let texts = names.map(|name| render::answer(&answer(Some(name)), Format::Table));
        insta::assert_snapshot!(texts.join("\n\n"));
    }

    #[test]
    fn every_command_has_help_that_names_its_parameters() {
        for row in table::rows() {
            let text = of_one(row);
            assert!(text.contains(&row.usage()), "{text}");
            assert!(
                row.parameters
                    .iter()
                    .all(|parameter| text.contains(parameter.kind.accepts().split(' ').next().unwrap()))
            );
            assert!(text.lines().all(|line| line.chars().count() <= WIDTH), "{text}");
        }
    }
}
