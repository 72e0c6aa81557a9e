//! Tests run for every kind of group. [`support`] provides the parts that differ.

mod accounts;
mod agreement;
mod block;
mod calls;
mod cancel;
pub(crate) mod compilers;
mod configuration;
mod crypto;
mod faults;
pub(crate) mod fisco;
pub(crate) mod genesis;
pub(crate) mod lifecycle;
mod limits;
mod membership;
mod options;
pub(crate) mod permission;
mod recovery;
mod rights;
mod seats;
mod selectors;
mod simulation;
pub(crate) mod support;
pub(crate) mod system;
mod tables;
pub(crate) mod token;
mod traces;
mod work;
