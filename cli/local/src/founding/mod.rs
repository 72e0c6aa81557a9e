//! Tests of the founding commands. They are in this crate because they need a real state directory.

mod testing;
mod tests;
