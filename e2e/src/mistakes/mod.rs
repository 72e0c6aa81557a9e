//! Mistakes in manifests, drawn from the schemas of all kinds.
//!
//! ```text
//! crds/manifests ─▶ schema: every field ─┐
//! values.yaml: what people write there ──┴▶ catalogue ── rng ─▶ Change ─▶ other manifests, and back; kubectl commands
//! ```
//!
//! Pure. `tests/cluster/cases/mistakes` makes them on a cluster and holds what follows against the four `laws`.

mod catalogue;
mod change;
pub mod laws;
mod schema;

pub use catalogue::{Catalogue, Class};
pub use change::{Change, Edit, Manifest, NEW, manifest};
