//! Fixtures for the tests of this crate and of the two programs, which include these files by path.

pub(crate) mod backend;
pub(crate) mod bundle;
mod manifests;
pub(crate) mod proposal;
pub(crate) mod status;

pub(crate) use manifests::*;
