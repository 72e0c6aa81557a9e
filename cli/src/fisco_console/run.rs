//! The console's main loop. It runs a single command from the program's arguments, a script from a pipe, or an
//! interactive prompt.

use std::io::{BufRead, IsTerminal, stdin};
use std::sync::Arc;

use anyhow::Context;

use super::answer::Reply;
use super::args::ConsoleArgs;
use super::error::Refusal;
use super::escape::plain;
use super::parse::{self, Command, ParseError};
use super::prompt::{Prompt, PromptInput};
use super::render;
use super::session::Session;
use super::table::Action;
use crate::backend::Backend;
use crate::outcome::ExitStatus;
use crate::terminal::output::{self, Format};

/// The maximum length in bytes of a line of piped input. It leaves room for the largest value that a transaction can
/// store, written in hex.
const LINE_MAX: usize = 1024 * 1024;

/// Runs the console against a namespace, and returns the exit status for the process.
///
/// # Errors
///
/// Fails if the options name an unusable node, agency or key file, or if input or output fails. A command that fails is
/// reported through the exit status instead.
pub async fn run(backend: Arc<dyn Backend>, options: &ConsoleArgs, format: Format) -> anyhow::Result<ExitStatus> {
    let mut session = Session::new(backend, options)?;
    if let Some(file) = &options.key {
        session.load_key(file)?;
    }
    let mut console = Console { session, format };
    match options.command.as_slice() {
        [] if stdin().is_terminal() => console.run_prompt().await,
        [] => console.run_pipe(stdin().lock()).await,
        words => console.run_one(words).await,
    }
}

struct Console {
    session: Session,
    format: Format,
}

impl Console {
    async fn run_one(&mut self, words: &[String]) -> anyhow::Result<ExitStatus> {
        let read = parse::words(words, &self.session.names());
        Ok(self.answer(read).await?.unwrap_or(ExitStatus::Success))
    }

    /// Executes each line of `input` as a command, stopping at the first failure or at `quit`.
    async fn run_pipe(&mut self, input: impl BufRead) -> anyhow::Result<ExitStatus> {
        for (index, line) in input.lines().enumerate() {
            let line = line.with_context(|| format!("read line {} of standard input", index + 1))?;
            let read = if line.len() > LINE_MAX {
                Err(ParseError::Long { limit: LINE_MAX })
            } else {
                parse::line(&line, &self.session.names())
            };
            match self.answer(read).await? {
                None => break,
                Some(ExitStatus::Success) => {}
                Some(status) => {
                    output::error(format!("line {} was not carried out; the rest was not read", index + 1));
                    return Ok(status);
                }
            }
        }
        Ok(ExitStatus::Success)
    }

    /// Runs the interactive prompt until the user quits. A failed command does not end it.
    async fn run_prompt(&mut self) -> anyhow::Result<ExitStatus> {
        let mut prompt = Prompt::open()?;
        output::line_to_stderr("help lists the commands, quit or Ctrl-D ends the console");
        prompt.set_completions(self.session.completions().await);
        loop {
            let line = match prompt.read(&self.session.prompt())? {
                PromptInput::Line(line) => line,
                PromptInput::Interrupted => continue,
                PromptInput::End => return Ok(ExitStatus::Success),
            };
            let read = parse::line(&line, &self.session.names());
            let is_stale = read
                .as_ref()
                .is_ok_and(|read| read.as_ref().is_some_and(Command::changes_completions));
            if self.answer(read).await?.is_none() {
                return Ok(ExitStatus::Success);
            }
            if is_stale {
                prompt.set_completions(self.session.completions().await);
            }
        }
    }

    /// Executes a parsed line and prints its result or error. Returns the command's exit status, or `None` for `quit`.
    async fn answer(&mut self, read: Result<Option<Command>, ParseError>) -> anyhow::Result<Option<ExitStatus>> {
        let replied = match read {
            Ok(None) => return Ok(Some(ExitStatus::Success)),
            Ok(Some(command)) if command.row.action == Action::Quit => return Ok(None),
            Ok(Some(command)) => self.session.execute(&command).await,
            Err(parse_error) => Err(parse_error.into()),
        };
        match replied {
            Ok(reply) => self.show(&reply),
            Err(refusal) => self.show_refusal(&refusal),
        }
        .map(Some)
    }

    fn show(&self, reply: &Reply) -> anyhow::Result<ExitStatus> {
        let mut text = render::answer(&reply.answer, self.format);
        // Node names are added only on a terminal, because scripts written for FISCO's console parse this text.
        if self.format == Format::Table && std::io::stdout().is_terminal() {
            text = render::with_node_names(&text, &self.session.names());
        }
        output::text(&(text + "\n"))?;
        if let Some(note) = &reply.note {
            output::note(plain(note));
        }
        Ok(if reply.is_refused {
            ExitStatus::Failure
        } else {
            ExitStatus::Success
        })
    }

    /// Prints a command's error and returns the matching exit status. An error with a code goes to standard output as
    /// JSON, as in FISCO's console. Others go to standard error, unless the format is JSON.
    fn show_refusal(&self, refusal: &Refusal) -> anyhow::Result<ExitStatus> {
        match (self.format, refusal.code()) {
            (Format::Table, None) => output::error(refusal.printable()),
            _ => output::text(&(render::refusal(refusal) + "\n"))?,
        }
        Ok(match refusal {
            Refusal::Parse(_) => ExitStatus::UsageError,
            _ => ExitStatus::Failure,
        })
    }
}
