//! Nothing: this package is its list of dependencies, see `workspace-hack/Cargo.toml`.
