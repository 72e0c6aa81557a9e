//! Selects the cryptographic edition in which a test suite runs.
//!
//! Several packages have integration tests that must pass in every edition. Each such suite is compiled once, and reads
//! its edition from the environment variable `ALTHING_TEST_EDITION`:
//!
//! ```sh
//! ALTHING_TEST_EDITION=sm cargo test --package althing-rpc --test it suite::
//! ```
//!
//! The edition applies to the whole process, because tests start threads that need it too. A test that needs another
//! edition therefore starts its own test program again, with [`Edition::run_test`] or [`Edition::rerun`].

use std::process::Command;
use std::sync::LazyLock;

use althing_types::genesis::{Cryptography, EvmHash};

const VARIABLE: &str = "ALTHING_TEST_EDITION";

/// The cryptographic algorithms of the group under test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Edition {
    /// The standard edition. This is the default.
    Standard,
    /// The SM edition, with Keccak-256 as the hash function of the EVM.
    Sm,
    /// The SM edition, with SM3 as the hash function of the EVM. Only the tests of execution can tell it from `Sm`.
    SmEvm,
}

impl Edition {
    const ALL: [Self; 3] = [Self::Standard, Self::Sm, Self::SmEvm];

    /// Returns the edition that `ALTHING_TEST_EDITION` selects, or the standard edition if the variable is not set.
    ///
    /// # Panics
    ///
    /// Panics if the variable holds anything but the [name](Self::name) of an edition.
    pub fn current() -> Self {
        static CURRENT: LazyLock<Edition> = LazyLock::new(|| {
            let Some(name) = std::env::var_os(VARIABLE) else {
                return Edition::Standard;
            };
            let found = Edition::ALL.into_iter().find(|edition| name == edition.name());
            let accepted = Edition::ALL.map(Edition::name).join(", ");
            found.unwrap_or_else(|| panic!("{VARIABLE} is {name:?}; set it to one of {accepted}"))
        });
        *CURRENT
    }

    /// Returns the value of `ALTHING_TEST_EDITION` that selects this edition.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Standard => "standard",
            Self::Sm => "sm",
            Self::SmEvm => "sm-evm",
        }
    }

    /// Returns the `cryptography` field of a genesis of this edition.
    pub const fn cryptography(self) -> Cryptography {
        match self {
            Self::Standard => Cryptography::Standard,
            Self::Sm | Self::SmEvm => Cryptography::Sm,
        }
    }

    /// Returns the `evm_hash` field of a genesis of this edition.
    pub const fn evm_hash(self) -> EvmHash {
        match self {
            Self::Standard | Self::Sm => EvmHash::Keccak256,
            Self::SmEvm => EvmHash::Sm3,
        }
    }

    /// Runs one test of the current test program in this edition, in a child process.
    ///
    /// `name` is the test's full name, as `cargo test -- --list` prints it.
    ///
    /// # Panics
    ///
    /// Panics with the child's output if the test fails, or if no test has that name.
    pub fn run_test(self, name: &str) {
        let program = std::env::current_exe().expect("find the test program");
        let output = Command::new(program)
            .args(["--exact", name, "--color", "never"])
            .env(VARIABLE, self.name())
            .output()
            .expect("start the test program");
        let stdout = String::from_utf8_lossy(&output.stdout);
        let stderr = String::from_utf8_lossy(&output.stderr);
        // The test harness also reports success when the name matches no test.
        assert!(
            output.status.success() && stdout.contains("test result: ok. 1 passed"),
            "{name} failed or does not exist with {VARIABLE}={}:\n{stdout}{stderr}",
            self.name()
        );
    }

    /// Runs the calling test again in this edition, unless the process is already in it.
    ///
    /// Returns `true` if the test has passed in a child process. A test that is specific to one edition begins with
    /// `if Edition::Sm.rerun() { return; }`.
    ///
    /// # Panics
    ///
    /// Panics if the test fails in the child process.
    #[must_use = "the calling test must return if it has already run"]
    pub fn rerun(self) -> bool {
        if Self::current() == self {
            return false;
        }
        // The test harness names each thread after its test.
        let thread = std::thread::current();
        self.run_test(thread.name().expect("the caller is the thread of a test"));
        true
    }
}

#[cfg(test)]
mod tests {
    use super::Edition;

    #[test]
    fn rerun_selects_the_edition() {
        if Edition::SmEvm.rerun() {
            return;
        }
        assert_eq!(Edition::current(), Edition::SmEvm);
    }

    #[test]
    #[should_panic(expected = "the child failed")]
    fn rerun_reports_a_failure_of_the_child() {
        if Edition::Sm.rerun() {
            return;
        }
        // This is not a panic, which the child would count as the expected outcome.
        std::io::Write::write_all(&mut std::io::stderr(), b"the child failed").expect("write to stderr");
        std::process::exit(1);
    }

    #[test]
    #[should_panic(expected = "does not exist")]
    fn run_test_fails_for_an_unknown_name() {
        Edition::Sm.run_test("no_such_test");
    }
}
