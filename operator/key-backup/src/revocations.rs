//! Keeps a restore from readmitting client keys and tokens that were revoked after the backup. This module performs no I/O.
//!
//! Whoever can delete the newer backups makes an old one look like the newest, and the manifests may be as old. Only the user
//! can therefore say when the last revocation was.

use std::str::FromStr;

use althing_planner::manifest::NamespaceManifests;
use althing_planner::plan::Platform;
use anyhow::{Context, bail};
use jiff::Timestamp;

/// The value of `--last-revocation`: when the user last revoked or replaced a client key or a token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LastRevocation {
    Never,
    At(Timestamp),
}

impl FromStr for LastRevocation {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text == "never" {
            return Ok(Self::Never);
        }
        let time = text.parse().map(Self::At);
        time.map_err(|_| "expected never, or a time with its zone, such as 2027-01-08T14:30:00Z")
    }
}

/// Checks that restoring a backup which the target has offered readmits no revoked client key or token. `written` is the time
/// that the backup records, and `manifests` are those that the restored nodes will run with.
///
/// # Errors
///
/// Fails if the user has not said when the last revocation was, or if the backup is older than that. Neither matters if every
/// agency's `spec.lockOut` is later than the backup, because the operator then replaces all client keys that the backup has.
pub fn check_revocations(
    written: Option<Timestamp>,
    last: Option<LastRevocation>,
    manifests: Option<&NamespaceManifests>,
) -> anyhow::Result<()> {
    let written = written.context("the backup does not record when it was written, so it is damaged or forged")?;
    let is_later = |lock_out: &String| lock_out.parse::<Timestamp>().is_ok_and(|time| time > written);
    let agencies = manifests.into_iter().flat_map(|it| it.agencies.values());
    let mut own = agencies.filter(|it| it.spec.external.is_none()).peekable();
    if own.peek().is_some() && own.all(|it| it.spec.lock_out.as_ref().is_some_and(is_later)) {
        return Ok(());
    }
    let lock_out = "set spec.lockOut of each of your Agencies to the present time, which replaces all their client keys and tokens";
    match last {
        None => bail!(
            "this backup was written at {written:.0}, and whoever can delete later ones can use it to bring back a revoked key. Add \
             --last-revocation with the time at which you last revoked or replaced a client key or a token, or with never. If you \
             do not know, {lock_out}"
        ),
        Some(LastRevocation::At(time)) if time >= written => bail!(
            "this backup was written at {written:.0}, before your last revocation, so it would bring back what you have revoked. \
             Later backups have failed or were deleted. Get one of them back, or else {lock_out}"
        ),
        Some(_) => Ok(()),
    }
}

/// Returns the warning for a restore from a file or a copy, whose age the user has chosen.
pub fn stale_revocations(platform: Platform) -> String {
    format!(
        "your nodes will accept the client keys and tokens that were valid at the time of this backup, unless the manifests revoke \
         them. If a key has been replaced or stolen since, run `{} lock-out AGENCY` after the restore",
        platform.program()
    )
}

#[cfg(test)]
mod tests {
    use althing_planner::name::{AgencyName, Namespace};
    use serde_json::json;

    use super::*;

    const BEFORE: &str = "2027-01-01T00:00:00Z";
    const WRITTEN: &str = "2027-01-02T00:00:00Z";
    const AFTER: &str = "2027-01-03T00:00:00Z";

    /// Returns the refusal for agencies with these values of `spec.lockOut`, or an empty text.
    fn refusal(last: Option<&str>, lock_outs: &[Option<&str>]) -> String {
        let mut manifests = NamespaceManifests::new(Namespace::new("trade").unwrap());
        for (number, lock_out) in lock_outs.iter().enumerate() {
            let agency = json!({"metadata": {}, "spec": {"consortium": "trade", "lockOut": lock_out}});
            let name = AgencyName::new(format!("agency-{number}")).unwrap();
            manifests.agencies.insert(name, serde_json::from_value(agency).unwrap());
        }
        let last = last.map(|it| it.parse().unwrap());
        let checked = check_revocations(WRITTEN.parse().ok(), last, Some(&manifests));
        checked.err().map(|it| it.to_string()).unwrap_or_default()
    }

    #[test]
    fn backup_must_be_later_than_the_last_revocation() {
        assert_eq!(refusal(Some("never"), &[None]), "");
        assert_eq!(refusal(Some(BEFORE), &[None]), "");
        assert!(refusal(Some(AFTER), &[None]).contains("before your last revocation"));
        assert!(refusal(None, &[None]).contains("Add --last-revocation"));
    }

    #[test]
    fn only_a_later_lock_out_of_every_agency_makes_an_old_backup_safe() {
        for last in [None, Some(AFTER)] {
            assert_eq!(refusal(last, &[Some(AFTER), Some(AFTER)]), "");
            for lock_outs in [&[][..], &[Some(BEFORE)], &[Some("first")], &[Some(AFTER), None]] {
                assert_ne!(refusal(last, lock_outs), "", "{lock_outs:?}");
            }
        }
    }
}
