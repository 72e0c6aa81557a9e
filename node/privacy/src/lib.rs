//! Privacy algorithms: what contracts verify, and what clients compute.
