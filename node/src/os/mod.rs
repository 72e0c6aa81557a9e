//! The node's access to the operating system: clocks, resource limits, durable files and logging.

pub mod clock;
pub(crate) mod cpu;
pub(crate) mod descriptors;
pub(crate) mod disk;
pub(crate) mod durable;
pub(crate) mod log_limit;
pub(crate) mod memory;
pub(crate) mod one_line;
pub(crate) mod pause;
pub mod telemetry;
