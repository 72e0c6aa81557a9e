//! Parses a line of console input into a command with typed arguments. This module performs no I/O.

use althing_planner::governance::Names;

use super::argument::Argument;
use super::escape::truncated;
use super::sql;
use super::table::{self, Action, Arity, CommandSpec};
use super::words::{join_statement, split_keeping_lists};

/// The arguments that request a command's help, as in `addSealer -h`. FISCO's console accepts the same ones.
const HELP: [&str; 7] = ["-h", "-help", "--h", "--H", "--help", "-H", "help"];

/// A command with its parsed arguments.
#[derive(Clone, Debug)]
pub(super) struct Command {
    pub row: &'static CommandSpec,
    /// The parsed arguments, in the order of the command's parameters.
    pub arguments: Vec<Argument>,
}

impl Command {
    /// Returns whether the command may change the known nodes, groups or accounts, so that the tab completions must be
    /// refreshed afterwards.
    pub(super) const fn changes_completions(&self) -> bool {
        matches!(
            self.row.action,
            Action::Switch | Action::Group(_) | Action::Send(_) | Action::NewAccount
        )
    }
}

/// The reason why a line of input is not a valid command.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum ParseError {
    /// A quotation mark is not closed.
    #[error("a quotation mark is not closed; write it as \\\" if it belongs to the word")]
    Quotes,
    /// The line exceeds the maximum length.
    #[error("the line is longer than {limit} bytes")]
    Long {
        /// The maximum length of a line, in bytes.
        limit: usize,
    },
    /// No command has the given name.
    #[error("there is no command {found:?}; {}", suggestion(*.nearest))]
    Unknown {
        /// The unknown command name that the user typed.
        found: String,
        /// The most similar command, as a suggestion.
        nearest: Option<&'static str>,
    },
    /// The command was given too few or too many arguments.
    #[error("{command}: {what}; usage: {usage}")]
    Count {
        command: &'static str,
        /// Describes the missing or surplus parameters.
        what: String,
        /// The command's usage line, which lists its parameters.
        usage: String,
    },
    /// An SQL statement is outside the supported subset, or arguments do not match a contract's ABI or a table's
    /// fields. Holds the error message.
    #[error("{0}")]
    Unfit(String),
    /// An argument is not a valid value for its parameter.
    #[error("{command}: {parameter} is {found:?}; accepted: {accepted}")]
    Parameter {
        command: &'static str,
        parameter: &'static str,
        /// The invalid argument that the user typed.
        found: String,
        /// A description of the values that the parameter accepts.
        accepted: String,
        /// FISCO's error code for this mistake, if it defines one.
        code: Option<i64>,
    },
}

impl ParseError {
    /// Returns FISCO's error code for this mistake, if it defines one.
    pub(super) const fn code(&self) -> Option<i64> {
        match self {
            Self::Parameter { code, .. } => *code,
            Self::Quotes | Self::Long { .. } | Self::Unknown { .. } | Self::Count { .. } | Self::Unfit(_) => None,
        }
    }
}

fn suggestion(nearest: Option<&str>) -> String {
    match nearest {
        Some(name) => format!("did you mean {name}? help lists all"),
        None => "help lists all commands".to_owned(),
    }
}

/// Parses one line of input into a command. Returns `None` if the line is blank or holds only a `#` comment.
pub(super) fn line(line: &str, names: &Names<'_>) -> Result<Option<Command>, ParseError> {
    let (name, rest) = line.trim().split_once(char::is_whitespace).unwrap_or_default();
    let split = match table::find(name).map(|row| row.action) {
        Some(Action::Sql) => Some(vec![name.to_owned(), rest.trim().to_owned()]),
        Some(Action::Contract(_)) => Some(split_keeping_lists(line).map_err(|why| ParseError::Unfit(why.to_string()))?),
        _ => shlex::split(line),
    };
    command(&split.ok_or(ParseError::Quotes)?, names)
}

/// Parses a command from the program's command-line arguments. A single argument is treated as a whole line and split
/// into words.
pub(super) fn words(words: &[String], names: &Names<'_>) -> Result<Option<Command>, ParseError> {
    match words {
        [whole] => line(whole, names),
        words => command(words, names),
    }
}

fn command(words: &[String], names: &Names<'_>) -> Result<Option<Command>, ParseError> {
    let Some((name, rest)) = words.split_first() else {
        return Ok(None);
    };
    let Some(row) = table::find(name) else {
        return Err(ParseError::Unknown {
            found: truncated(name),
            nearest: table::nearest(name),
        });
    };
    if let (Some(help), [word]) = (table::find("help"), rest)
        && HELP.contains(&word.as_str())
    {
        let arguments = vec![Argument::Text(row.name.to_owned())];
        return Ok(Some(Command { row: help, arguments }));
    }
    let arguments = match row.action {
        Action::Sql => {
            let rest = join_statement(rest).map_err(|word| {
                ParseError::Unfit(format!(
                    "{:?} may have lost its quotes in the shell; pass the statement as one argument in double quotes",
                    truncated(word)
                ))
            })?;
            let statement = sql::parse(&format!("{name} {rest}"));
            let unfit = |why: sql::SyntaxError| {
                ParseError::Unfit(format!("{}; usage: {}", truncated(&why.to_string()), row.details))
            };
            vec![Argument::Sql(Box::new(statement.map_err(unfit)?))]
        }
        _ => arguments(row, rest, names)?,
    };
    Ok(Some(Command { row, arguments }))
}

fn arguments(row: &'static CommandSpec, words: &[String], names: &Names<'_>) -> Result<Vec<Argument>, ParseError> {
    let count = |what: String| ParseError::Count {
        command: row.name,
        what,
        usage: row.usage(),
    };
    let mut needed = row
        .parameters
        .iter()
        .filter(|parameter| matches!(parameter.arity, Arity::One | Arity::Several));
    if let Some(missing) = needed.nth(words.len()) {
        let accepted = missing.kind.accepts();
        return Err(count(format!("{} is missing, accepted: {accepted}", missing.name)));
    }
    let mut read = Vec::with_capacity(words.len());
    for (index, word) in words.iter().enumerate() {
        let several = || row.parameters.last().filter(|parameter| parameter.arity.repeats());
        let Some(parameter) = row.parameters.get(index).or_else(several) else {
            let extra = truncated(word);
            return Err(count(format!("{extra:?} is one parameter too many")));
        };
        let argument = match (parameter.kind, table::find(word)) {
            (table::Kind::Command, Some(command)) => Ok(Argument::Text(command.name.to_owned())),
            (kind, _) => kind.read(word, &read, names),
        };
        read.push(argument.map_err(|error| ParseError::Parameter {
            command: row.name,
            parameter: parameter.name,
            found: truncated(word),
            accepted: error.accepted,
            code: error.code,
        })?);
    }
    Ok(read)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use althing_types::GroupId;

    use super::*;

    fn read(text: &str) -> Result<Option<Command>, ParseError> {
        let nodes = BTreeMap::new();
        let accounts = BTreeMap::new();
        let names = Names {
            nodes: &nodes,
            accounts: &accounts,
        };
        line(text, &names)
    }

    #[test]
    fn a_line_is_a_command_with_its_arguments() {
        let command = read("  getBlockByNumber \"0x1b4\" true # the last one")
            .unwrap()
            .unwrap();
        assert_eq!(command.row.name, "getBlockByNumber");
        assert_eq!(command.arguments, [Argument::Number(436), Argument::Boolean(true)]);
        let group = |id| Argument::Group(GroupId::try_from(id).unwrap());
        assert_eq!(read("s 2").unwrap().unwrap().arguments, [group(2)]);
        let started = read("startGroup node-0").unwrap().unwrap();
        assert_eq!(started.arguments, [Argument::EndPoint("node-0".to_owned())]);
        for nothing in ["", "   ", "# getBlockNumber"] {
            assert!(read(nothing).unwrap().is_none(), "{nothing}");
        }
    }

    #[test]
    fn the_last_parameter_of_generate_group_may_be_several() {
        let sealers = ["ab".repeat(64), "cd".repeat(64)].join(" ");
        let command = read(&format!("generateGroup node-0 7 1767225600000 {sealers}"))
            .unwrap()
            .unwrap();
        assert_eq!(command.arguments.len(), 5);
        assert!(read("generateGroup node-0 7 1767225600000").is_err());
        assert!(read("generateGroup node-0 7 1767225600000 abc").is_err());
    }

    #[test]
    fn sql_keeps_its_quotes_in_a_line_and_as_arguments() {
        let nodes = BTreeMap::new();
        let accounts = BTreeMap::new();
        let names = Names {
            nodes: &nodes,
            accounts: &accounts,
        };
        let text = "DELETE from t where k = 'a  #b'";
        let wanted = [Argument::Sql(Box::new(sql::parse(text).unwrap()))];
        assert_eq!(read(text).unwrap().unwrap().arguments, wanted);
        assert_eq!(words(&[text.to_owned()], &names).unwrap().unwrap().arguments, wanted);
        let refused = words(&shlex::split(text).unwrap(), &names).unwrap_err();
        assert!(refused.to_string().contains("as one argument"), "{refused}");
    }

    #[test]
    fn help_is_asked_for_in_every_way_that_fisco_s_console_takes() {
        for text in [
            "addSealer -h",
            "addSealer --help",
            "addSealer -H",
            "help addSealer",
            "h addSealer",
        ] {
            let command = read(text).unwrap().unwrap();
            assert_eq!(command.row.name, "help", "{text}");
            assert_eq!(command.arguments, [Argument::Text("addSealer".to_owned())], "{text}");
        }
    }

    #[test]
    fn mistakes_name_what_was_found_and_what_is_accepted() {
        let long = "x".repeat(200);
        let lines = [
            "getblocknumber",
            "compile HelloWorld",
            "addSealer",
            "addSealer abc",
            "addSealer node-0 node-1",
            "getBlockByNumber -1",
            "getBlockByNumber 1 yes",
            "getBlockNumber 1",
            "switch 40000",
            "setSystemConfigByKey colour red",
            "setSystemConfigByKey consensus_timeout 1",
            "setSystemConfigByKey tx_count_limit",
            "updateThreshold 49",
            "grantCommitteeMember agency-a",
            "help compile",
            "call Asset newest f",
            "newAccount p12",
            "select * from t where k = 1 order by a",
            "getCode 0x12",
            "getCode \"0x12",
            "getCode \u{1b}[31m",
            &format!("getCode {long}"),
        ];
        let describe = |line: &&str| format!("{}\n  {}", line.escape_debug(), read(line).unwrap_err());
        insta::assert_snapshot!(lines.iter().map(describe).collect::<Vec<_>>().join("\n"));
    }
}
