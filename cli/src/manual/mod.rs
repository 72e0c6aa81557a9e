//! Adds headings, usage examples, shell completion and man pages to the command lines of `althing` and `kubectl althing`.

mod examples;
mod headings;
pub(crate) mod reference;

use std::ffi::OsString;
use std::path::PathBuf;

use anyhow::Context;
use clap::{Arg, ArgMatches, Command, Parser, value_parser};
use clap_complete::Shell;

use crate::describe_error;
use crate::status::Platform;
use crate::terminal::output;

/// The heading under which a command's `--help` lists the options that all commands share.
pub const GLOBAL_OPTIONS: &str = "Global options";
/// The hidden first argument with which the script `kubectl_complete-althing` requests completions from the program.
const COMPLETE: &str = "__complete";
/// The number of examples in a program's top-level help. A subcommand's help shows all of its examples.
const FIRST_EXAMPLES: usize = 3;

/// Parses the process's command-line arguments. Like `--help`, the commands `completion` and `man` are handled here and
/// exit the process.
pub fn parse<P: Parser>(platform: Platform) -> P {
    let mut program = documented(P::command(), platform);
    let arguments: Vec<OsString> = std::env::args_os().collect();
    if let [_, first, words @ ..] = arguments.as_slice()
        && first == COMPLETE
    {
        let words: Vec<_> = words.iter().map(|word| word.to_string_lossy().into_owned()).collect();
        end(output::text(&candidates(program, &words)));
    }
    // clap's own setting for this has no effect if a variable such as ALTHING_STATE supplies an option.
    if arguments.len() <= 1 {
        end(program.print_help().or_else(|error| match error.kind() {
            std::io::ErrorKind::BrokenPipe => Ok(()),
            _ => Err(error.into()),
        }));
    }
    let matches = program.clone().get_matches_from(arguments);
    match matches.subcommand() {
        Some(("completion", matches)) => end(completion(as_file(program, platform), matches)),
        Some(("man", matches)) => end(man(as_file(program, platform), matches)),
        _ => P::from_arg_matches(&matches).unwrap_or_else(|error| error.format(&mut program).exit()),
    }
}

fn end(outcome: anyhow::Result<()>) -> ! {
    if let Err(error) = &outcome {
        output::error(describe_error(error));
    }
    std::process::exit(i32::from(outcome.is_err()))
}

/// Renames the clap command to the executable's file name, such as `kubectl-althing`, by which shells and `man` look it
/// up.
fn as_file(program: Command, platform: Platform) -> Command {
    let name = match platform {
        Platform::Machine => "althing",
        Platform::Cluster => "kubectl-althing",
    };
    program.name(name).display_name(name).bin_name(name)
}

fn completion(mut program: Command, matches: &ArgMatches) -> anyhow::Result<()> {
    let shell = *matches.get_one::<Shell>("SHELL").context("which shell?")?;
    let name = program.get_name().to_owned();
    let mut script = vec![];
    clap_complete::generate(shell, &mut program, name, &mut script);
    output::text(&String::from_utf8_lossy(&script))
}

fn man(program: Command, matches: &ArgMatches) -> anyhow::Result<()> {
    let folder = matches.get_one::<PathBuf>("DIR").context("which folder?")?;
    let written = std::fs::create_dir_all(folder).and_then(|()| clap_mangen::generate_to(program, folder));
    written.with_context(|| format!("write the man pages to {}", folder.display()))
}

/// Returns the subcommands or options that complete the last of `words`, in the format of kubectl's plugin completion:
/// one on each line, followed by a directive.
fn candidates(mut program: Command, words: &[String]) -> String {
    program.build();
    let (begun, before) = words.split_last().map_or(("", words), |(last, before)| (last, before));
    let command = before
        .iter()
        .fold(&program, |it, word| it.find_subcommand(word).unwrap_or(it));
    let all: Vec<String> = if begun.starts_with('-') {
        let options = command.get_arguments().filter_map(Arg::get_long);
        options.map(|long| format!("--{long}")).collect()
    } else {
        command.get_subcommands().map(|it| it.get_name().to_owned()).collect()
    };
    let found: String = all
        .iter()
        .filter(|it| it.starts_with(begun))
        .map(|it| format!("{it}\n"))
        .collect();
    // Directive 4 disables file name completion, and 0 leaves the word to the shell's default completion.
    format!("{found}:{}\n", if found.is_empty() { 0 } else { 4 })
}

/// Adds the `completion` and `man` subcommands to a program, headings to its help, and examples to the help of every command.
fn documented(program: Command, platform: Platform) -> Command {
    let shell = Arg::new("SHELL")
        .required(true)
        .value_parser(value_parser!(Shell))
        .help("The shell");
    let folder = Arg::new("DIR")
        .required(true)
        .value_parser(value_parser!(PathBuf))
        .help("The folder to write");
    let completion = Command::new("completion").about("Print the completion script for a shell");
    let man = Command::new("man").about("Write a man page for each command into a folder");
    let program = program.subcommands([completion.arg(shell), man.arg(folder)]);
    headings::apply(with_examples(program, platform, ""))
}

/// Adds examples to the help of `command` and all its subcommands. `path` holds the subcommand names that lead to
/// `command`, each followed by a space.
fn with_examples(command: Command, platform: Platform, path: &str) -> Command {
    let count = if path.is_empty() { FIRST_EXAMPLES } else { usize::MAX };
    let lines = examples_of(platform, path).take(count);
    let lines: String = lines.map(|line| format!("\n  {} {line}", platform.program())).collect();
    let rest = command.get_after_help().map(|text| format!("\n\n{text}"));
    let command = command.after_help(format!("Examples:{lines}{}", rest.unwrap_or_default()));
    command.mut_subcommands(|it| {
        let path = format!("{path}{} ", it.get_name());
        with_examples(it, platform, &path)
    })
}

fn examples_of(platform: Platform, path: &str) -> impl Iterator<Item = &'static str> {
    let all = examples::of(platform).iter().copied();
    all.filter(move |line| format!("{line} ").starts_with(path))
}

/// Returns a message if the book's page of this program's commands is stale, for use in tests.
pub fn check_reference<P: Parser>(platform: Platform) -> Option<String> {
    let name = match platform {
        Platform::Machine => "commands.md",
        Platform::Cluster => "kubectl-commands.md",
    };
    reference::check(name, &reference::page(&documented(P::command(), platform), platform))
}

/// Checks a program's help, for use in tests. Returns a message for each command that has no heading or no example, for
/// each example that does not parse, and for each letter that abbreviates different options in different commands.
pub fn faults<P: Parser>(platform: Platform) -> Vec<String> {
    let program = documented(P::command(), platform);
    let listed: Vec<_> = headings::of(&program)
        .flat_map(|(_, commands)| commands)
        .map(Command::get_name)
        .collect();
    let unlisted = program
        .get_subcommands()
        .filter(|it| !it.is_hide_set() && !listed.contains(&it.get_name()));
    let mut faults: Vec<_> = unlisted.map(|it| format!("{} has no heading", it.get_name())).collect();
    let mut letters = std::collections::BTreeMap::new();
    let mut open = vec![(String::new(), &program)];
    while let Some((path, command)) = open.pop() {
        open.extend(
            command
                .get_subcommands()
                .filter(|it| !it.is_hide_set())
                .map(|it| (format!("{path}{} ", it.get_name()), it)),
        );
        for (letter, long) in command
            .get_arguments()
            .filter_map(|it| it.get_short().zip(it.get_long()))
        {
            let first = *letters.entry(letter).or_insert(long);
            faults.extend((first != long).then(|| format!("-{letter} is both --{first} and --{long}")));
        }
        if command.has_subcommands() {
            continue;
        }
        faults.extend(
            examples_of(platform, &path)
                .next()
                .is_none()
                .then(|| format!("{path}has no example")),
        );
        for line in examples_of(platform, &path) {
            let words = shlex::split(&format!("program {line}")).unwrap_or_default().into_iter();
            let refused = program
                .clone()
                .try_get_matches_from(words.take_while(|word| !word.starts_with('>')));
            faults.extend(refused.err().map(|error| format!("{line}: {error}")));
        }
    }
    faults
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, Parser)]
    enum Program {
        Status,
        Fly {
            #[arg(long)]
            high: bool,
        },
    }

    #[test]
    fn missing_and_refused_examples_are_faults() {
        let faults = faults::<Program>(Platform::Machine).join("\n");
        assert!(
            faults.contains("fly has no heading")
                && faults.contains("fly has no example")
                && faults.contains("status --watch: "),
            "{faults}"
        );
    }

    #[test]
    fn kubectl_is_offered_the_commands_and_options_that_fit() {
        let offered = |words: &[&str]| {
            let words: Vec<_> = words.iter().map(|word| (*word).to_owned()).collect();
            candidates(<Program as clap::CommandFactory>::command(), &words)
        };
        assert_eq!(offered(&["st"]), "status\n:4\n");
        assert_eq!(offered(&["fly", "--hi"]), "--high\n:4\n");
        assert_eq!(offered(&["fly", ""]), ":0\n");
    }
}
