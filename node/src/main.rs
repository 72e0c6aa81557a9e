//! `althing-node -c config.ini`: runs one node until SIGTERM.

use std::process::ExitCode;

// glibc's allocator keeps freed memory in the arena of the thread that allocated it. Large responses and RocksDB's
// cache move from thread to thread, so their peaks would add up until the node exceeds its memory limit.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    althing_node::program::main(althing_node::release::Release::THIS)
}
