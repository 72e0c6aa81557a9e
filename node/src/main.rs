//! `althing-node -c config.ini`: runs one node until SIGTERM.

use std::process::ExitCode;

// glibc's allocator retains the memory of large responses in the arena of every thread that built one, so those peaks
// would add up.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    althing_node::program::main(althing_node::release::Release::THIS)
}
