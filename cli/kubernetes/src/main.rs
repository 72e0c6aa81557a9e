//! The entry point of `kubectl-althing`. All of its code is in the library `althing_kubectl`.

use std::process::ExitCode;

fn main() -> ExitCode {
    althing_kubectl::main()
}
