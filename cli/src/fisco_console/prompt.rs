//! The console's interactive prompt, with line editing, tab completion and history.

use std::path::PathBuf;

use anyhow::Context as _;
use rustyline::completion::Completer;
use rustyline::error::ReadlineError;
use rustyline::highlight::Highlighter;
use rustyline::hint::Hinter;
use rustyline::history::FileHistory;
use rustyline::validate::Validator;
use rustyline::{CompletionType, Config, Context, Editor, Helper};

use super::complete::{Completions, complete};
use super::history;
use crate::terminal::output;

/// The maximum number of lines kept in the command history.
const HISTORY_LINES: usize = 1_000;

/// The result of reading from the prompt.
pub(super) enum PromptInput {
    Line(String),
    /// The user discarded the current line with Ctrl-C.
    Interrupted,
    /// The user ended the input with Ctrl-D.
    End,
}

/// A line editor that reads commands from the terminal.
pub(super) struct Prompt {
    editor: Editor<CompletionHelper, FileHistory>,
    /// The path of the history file, or `None` if the history cannot be saved.
    history: Option<PathBuf>,
}

impl Prompt {
    /// Sets up the line editor and loads the command history. An unusable history file causes only a warning.
    pub(super) fn open() -> anyhow::Result<Self> {
        let config = Config::builder()
            .completion_type(CompletionType::List)
            .history_ignore_space(true)
            .max_history_size(HISTORY_LINES)
            .and_then(|builder| builder.history_ignore_dups(true))
            .context("set the prompt up")?
            .build();
        let mut editor = Editor::with_config(config).context("take the terminal")?;
        editor.set_helper(Some(CompletionHelper::default()));
        let history = match history::file() {
            Ok(file) => editor.load_history(&file).map(|()| file).map_err(anyhow::Error::from),
            Err(error) => Err(error),
        };
        let history = history.inspect_err(|error| {
            output::warning(format!("no history is kept: {}", crate::outcome::describe_error(error)));
        });
        Ok(Self {
            editor,
            history: history.ok(),
        })
    }

    /// Replaces the candidates that tab completion offers.
    pub(super) fn set_completions(&mut self, words: Completions) {
        if let Some(helper) = self.editor.helper_mut() {
            helper.words = words;
        }
    }

    /// Shows `prompt` and blocks until the user enters a line. Blocking is acceptable because the program has no other
    /// work in the meantime.
    pub(super) fn read(&mut self, prompt: &str) -> anyhow::Result<PromptInput> {
        match self.editor.readline(prompt) {
            Ok(line) => {
                self.add_to_history(&line);
                Ok(PromptInput::Line(line))
            }
            Err(ReadlineError::Interrupted) => Ok(PromptInput::Interrupted),
            Err(ReadlineError::Eof) => Ok(PromptInput::End),
            Err(error) => Err(error).context("read a line from the terminal"),
        }
    }

    /// Adds a line to the history and writes it to the history file immediately, so that it survives if the console is
    /// killed.
    fn add_to_history(&mut self, line: &str) {
        let added = self.editor.add_history_entry(line);
        if let (Ok(true), Some(file)) = (added, &self.history)
            && let Err(error) = self.editor.append_history(file)
        {
            output::warning(format!("the history cannot be kept: {error}"));
            self.history = None;
        }
    }
}

#[derive(Default)]
struct CompletionHelper {
    words: Completions,
}

impl Completer for CompletionHelper {
    type Candidate = String;

    fn complete(&self, line: &str, position: usize, _: &Context<'_>) -> rustyline::Result<(usize, Vec<String>)> {
        Ok(complete(line.get(..position).unwrap_or(line), &self.words))
    }
}

impl Hinter for CompletionHelper {
    type Hint = String;
}

impl Highlighter for CompletionHelper {}

impl Validator for CompletionHelper {}

impl Helper for CompletionHelper {}
