//! Tests run in every edition.

pub(crate) mod pki;
pub(crate) mod raw;
pub(crate) mod running;

mod announcements;
mod lanes;
mod limits;
mod probe;
mod refusals;
mod reload;
mod server_name;
mod start;
mod verify;

/// Returns the edition under test.
pub(crate) fn edition() -> pki::Edition {
    pki::Edition::current()
}
