//! The entry point of `althing-operator`. All logic is in the library, so building the program for an image only takes
//! another link step.

use std::process::ExitCode;

// Each round builds and drops the JSON trees of all children. With glibc's allocator that took over a third of the processor time.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    althing_operator::main()
}
