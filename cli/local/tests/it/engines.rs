//! `althing up` with a manifest that selects MongoDB, and node programs with and without it.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use crate::{Outcome, althing};

/// Runs `althing up` on the sample for MongoDB, with a node program that supports only `engines`.
fn up(folder: &Path, engines: &str, options: &[&str]) -> Outcome {
    let program = folder.join("althing-node");
    fs::write(&program, format!("#!/bin/sh\necho 'storage engines    {engines}'\n")).unwrap();
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    let sample = concat!(env!("CARGO_MANIFEST_DIR"), "/../../deploy/samples/mongodb");
    let arguments = ["up", "-f", sample, "--node-binary", program.to_str().unwrap()];
    althing(&folder.join("state"), &[&arguments, options].concat())
}

#[test]
fn mongodb_is_refused_before_anything_is_written_if_the_node_program_lacks_it() {
    for options in [&[][..], &["--dry-run"]] {
        let folder = tempfile::tempdir().unwrap();
        let outcome = up(folder.path(), "rocksdb postgresql", options);
        assert_eq!(outcome.code, Some(1), "{}", outcome.err);
        for words in [
            "nodes.yaml:9",
            "node-0",
            "without MongoDB",
            "a release",
            "--features mongodb",
        ] {
            assert!(outcome.err.contains(words), "no {words:?} in: {}", outcome.err);
        }
        assert!(!folder.path().join("state").exists());
    }
}

#[test]
fn mongodb_is_accepted_if_the_node_program_has_it() {
    let folder = tempfile::tempdir().unwrap();
    let outcome = up(folder.path(), "rocksdb postgresql mongodb", &["--dry-run"]);
    assert!(outcome.out.contains("althing up would:"), "{}", outcome.err);
}
