//! Operating system primitives for background processes: starting them detached, identifying them by pid and start
//! time, probing their ports, and stopping them.

pub(super) mod health;
pub(super) mod pid;
pub(super) mod port;
pub(super) mod start;
pub(super) mod stop;

pub use pid::ProcessId;
