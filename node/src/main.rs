//! `althing-node -c config.ini`: runs one node until SIGTERM.

use std::process::ExitCode;

// glibc's allocator keeps the memory of large answers in the arena of each thread that ever built one, so that the peaks of clients add up.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    althing_node::program::main(althing_node::release::Release::THIS)
}
