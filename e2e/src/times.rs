//! The durations of cases, for the list of the slowest that ends `make test-e2e`.

use std::fs::OpenOptions;
use std::io::Write;
use std::time::Instant;

/// Names the file that gets a line `SECONDS NAME` for each case (scripts/test.sh).
const VARIABLE: &str = "ALTHING_E2E_TIMES";

/// Records the time from its start until it is dropped, so also that of a case that panics.
#[derive(Debug)]
pub struct Stopwatch {
    case: String,
    started: Instant,
}

impl Stopwatch {
    pub fn start(case: String) -> Self {
        let started = Instant::now();
        Self { case, started }
    }
}

impl Drop for Stopwatch {
    fn drop(&mut self) {
        let Some(path) = std::env::var_os(VARIABLE) else { return };
        // One write, because cases of several processes append to the file.
        let line = format!("{} {}\n", self.started.elapsed().as_secs(), self.case);
        let file = OpenOptions::new().create(true).append(true).open(&path);
        if let Err(error) = file.and_then(|mut file| file.write_all(line.as_bytes())) {
            eprintln!("{VARIABLE}: append to {}: {error}", path.display());
        }
    }
}
