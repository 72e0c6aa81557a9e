//! The operator as a program. Everything is in the library, so that an image is one more link of it.

use std::process::ExitCode;

// Each round builds and drops the JSON trees of all children. With glibc's allocator that took over a third of the processor time.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    althing_kubernetes::main()
}
