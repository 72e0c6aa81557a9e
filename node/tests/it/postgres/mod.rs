//! The tests that start a PostgreSQL server. `make test-e2e` runs every module of this name, and `make test` none.

mod forgeries;
mod stores;
