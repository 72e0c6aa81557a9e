//! Reports progress on standard error: an updating line on a terminal, plain lines elsewhere.

use std::io::{IsTerminal, stderr};
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressStyle};

use crate::terminal::output::{escaped, line_to_stderr};
use crate::terminal::paint::Painter;

/// The interval at which the spinner is redrawn.
const TICK: Duration = Duration::from_millis(100);
/// How long a wait must last before it is printed as a plain line. Starting a node or voting passes through many brief
/// states that need no attention.
const QUIET: Duration = Duration::from_secs(5);

/// Reports a command's progress on standard error: with a spinner on a terminal, and as plain lines otherwise.
#[derive(Debug)]
pub struct Progress {
    bar: Option<ProgressBar>,
    last: String,
}

impl Default for Progress {
    fn default() -> Self {
        Self::new()
    }
}

impl Progress {
    /// Creates a progress reporter, with a spinner if standard error is a terminal and `NO_COLOR` is not set.
    pub fn new() -> Self {
        let is_plain = !stderr().is_terminal() || std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
        let bar = (!is_plain).then(|| {
            let bar = ProgressBar::new_spinner();
            bar.set_style(ProgressStyle::default_spinner());
            bar.enable_steady_tick(TICK);
            bar
        });
        Self {
            bar,
            last: String::new(),
        }
    }

    /// Prints a permanent line that reports a completed step.
    pub fn done(&mut self, text: &str) {
        match &self.bar {
            Some(bar) => bar.println(escaped(text, Painter::OFF)),
            None => line_to_stderr(text),
        }
    }

    /// Shows a short-lived step next to the spinner. Prints nothing if there is no spinner.
    pub fn step(&self, text: &str) {
        if let Some(bar) = &self.bar {
            bar.set_message(escaped(text, Painter::OFF));
        }
    }

    /// Reports what the command is waiting for, as the spinner's message or else as a plain line. A repeat of the
    /// previous text is ignored.
    pub fn waiting(&mut self, text: &str) {
        if self.last == text {
            return;
        }
        self.last = text.to_owned();
        match &self.bar {
            Some(bar) => bar.set_message(escaped(text, Painter::OFF)),
            None => line_to_stderr(text),
        }
    }

    /// Reports a wait that began at `start` and is usually short. Without a spinner, nothing is printed until the wait
    /// has lasted longer than `QUIET`.
    pub fn waiting_since(&mut self, start: Instant, text: &str) {
        if start.elapsed() > QUIET {
            self.waiting(text);
        } else {
            self.step(text);
        }
    }

    /// Removes the spinner from the terminal.
    pub fn finish(&mut self) {
        if let Some(bar) = self.bar.take() {
            bar.finish_and_clear();
        }
    }
}
