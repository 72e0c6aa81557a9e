//! Decides whether a key backup may be restored into a namespace. This module performs no I/O.
//!
//! Anybody can encrypt to a backup's recipients, so whoever can write to the target can offer keys of their own. They cannot
//! forge a backup of a given origin, so the expected origin must come from the namespace or from the user, never from the target.

use althing_operator::plan::backup::BACKUP_SECRET;
use anyhow::{bail, ensure};

const GUIDE: &str = "docs/guides/disaster-recovery.md";

/// What a backup says about its source, and what the cluster and the user say.
#[derive(Clone, Copy, Default)]
pub(super) struct Provenance<'a> {
    /// Whether the backup is a file, whose storage the user trusts.
    pub is_file: bool,
    /// The backup's origin. Only a file can lack one.
    pub origin: Option<&'a str>,
    /// The governance accounts whose private keys the backup has.
    pub accounts: &'a [String],
    /// The namespace in which the backup was written.
    pub source: &'a str,
    /// The present origin of that namespace in this cluster, if it has one that the user may read.
    pub source_origin: Option<&'a str>,
    /// The namespace into which the backup is restored.
    pub destination: &'a str,
    /// The present origin of that namespace.
    pub destination_origin: Option<&'a str>,
    /// The value of `--origin`.
    pub expected_origin: Option<&'a str>,
    /// The value of `--moved-from`.
    pub moved_from: Option<&'a str>,
}

impl Provenance<'_> {
    /// Fails if the backup may be forged, or if restoring it may run a second copy of a namespace.
    pub(super) fn check(&self) -> anyhow::Result<()> {
        self.check_origin()?;
        self.check_move()
    }

    fn check_origin(&self) -> anyhow::Result<()> {
        let found = self.origin.unwrap_or("none");
        let destination = self.destination;
        // A file without an origin was written before the namespace had `spec.backup`.
        if let (Some(origin), Some(live)) = (self.origin, self.destination_origin) {
            ensure!(
                origin == live,
                "the backup's origin is {origin}, but that of namespace {destination} is {live}, so the backup is forged or of \
                 another namespace. Check the namespace, and find out who can write to the backup's storage. If the operator \
                 has just generated new keys, see {GUIDE}#restore-from-a-file"
            );
        }
        if let Some(expected) = self.expected_origin {
            ensure!(
                self.origin == Some(expected),
                "the backup's origin is {found}, but --origin is {expected}. Unless that is mistyped, the backup is forged or of \
                 another namespace. Find out who can write to the backup's storage"
            );
        } else if !self.is_file && self.destination_origin.is_none() {
            let accounts = match self.accounts {
                [] => "none".to_owned(),
                accounts => accounts.join(", "),
            };
            bail!(
                "anybody who can write to the target could have forged this backup. Make sure that the old nodes are off, and \
                 add --origin with the origin that you noted when you set up backups. If you have no note, verify the backup \
                 first ({GUIDE}#if-you-do-not-know-the-origin). Its unverified origin is {found}. Governance accounts whose \
                 private keys it holds: {accounts}"
            );
        }
        Ok(())
    }

    fn check_move(&self) -> anyhow::Result<()> {
        let source = self.source;
        if source == self.destination {
            return Ok(());
        }
        ensure!(
            self.moved_from == Some(source),
            "the backup is of namespace {source}, not {}. Two copies of a namespace fork its ledgers and overwrite each other's \
             backups. If the nodes of {source} are off for good, add --moved-from {source}. To test a backup, use `namespace rehearse`",
            self.destination
        );
        ensure!(
            self.origin.is_none() || self.origin != self.source_origin,
            "namespace {source} still exists in this cluster with the same origin, and two copies would fork its ledgers. Stop its \
             nodes and delete its Secret {BACKUP_SECRET} first ({GUIDE}#restore-under-another-name)"
        );
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn into_empty_namespace() -> Provenance<'static> {
        Provenance {
            origin: Some("found"),
            source: "trade",
            destination: "trade",
            ..Provenance::default()
        }
    }

    #[test]
    fn backup_in_a_target_needs_an_origin_from_the_namespace_or_the_user() {
        for (is_file, destination_origin, expected_origin, is_accepted) in [
            (false, None, None, false),
            (false, None, Some("found"), true),
            (false, None, Some("other"), false),
            (false, Some("found"), None, true),
            (false, Some("other"), None, false),
            (false, Some("other"), Some("found"), false),
            (true, None, None, true),
            (true, None, Some("other"), false),
            (true, Some("other"), None, false),
        ] {
            let provenance = Provenance {
                is_file,
                destination_origin,
                expected_origin,
                ..into_empty_namespace()
            };
            assert_eq!(
                provenance.check().is_ok(),
                is_accepted,
                "{is_file} {destination_origin:?} {expected_origin:?}"
            );
        }
    }

    #[test]
    fn another_namespace_needs_a_declared_move_and_no_original() {
        for (moved_from, source_origin, is_accepted) in [
            (None, None, false),
            (Some("other"), None, false),
            (Some("trade"), Some("found"), false),
            (Some("trade"), Some("other"), true),
            (Some("trade"), None, true),
        ] {
            let provenance = Provenance {
                destination: "copy",
                expected_origin: Some("found"),
                moved_from,
                source_origin,
                ..into_empty_namespace()
            };
            assert_eq!(
                provenance.check().is_ok(),
                is_accepted,
                "{moved_from:?} {source_origin:?}"
            );
        }
    }
}
