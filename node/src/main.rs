//! `althing-node -c config.ini`: runs one node until SIGTERM.

use std::process::ExitCode;

use althing_node::program::{self, Allocator};
use althing_node::release::Release;

#[global_allocator]
static ALLOCATOR: Allocator = Allocator;

fn main() -> ExitCode {
    program::main(Release::THIS)
}
