//! The remedy for each cause that halts a group on a node.

use althing_types::{GroupId, HaltCause};

use super::evidence::{Evidence, NodeEvidence};
use super::store;
use crate::health::status::Reason;
use crate::plan::Platform;

/// The text appended to any advice to discard a ledger. Unless its backups are moved aside too, the node would restore
/// the same ledger from them.
pub(super) const BACKUPS_ASIDE: &str = "with spec.backup, move the group's backups aside too, or the node restores the same \
                                        ledger again (docs/guides/backup.md)";
const DATA_SOUND: &str = "The data are sound; leave them where they are";

/// Returns the advice for a group that has halted on `node` because of `cause`.
pub(super) fn advice(evidence: &Evidence<'_>, node: &NodeEvidence<'_>, group: GroupId, cause: HaltCause) -> String {
    let platform = evidence.platform;
    let apply = platform.apply_command();
    let restart = match (platform, node.pid) {
        (Platform::Cluster, _) => format!("run kubectl -n {} delete pod {}-0", evidence.namespace, node.name),
        (Platform::Machine, Some(pid)) => format!("end the node (kill {pid}), which the supervisor then starts again"),
        (Platform::Machine, None) => format!("run althing restart {}", node.name),
    };
    match cause {
        HaltCause::DiskFull | HaltCause::DiskReadOnly => format!(
            "make room on the disk, and the group resumes by itself; or make it writable, then {restart}. {DATA_SOUND}"
        ),
        HaltCause::Format => {
            format!("run the version of althing-node that wrote the ledger, or a newer one. {DATA_SOUND}")
        }
        HaltCause::ProtocolVersion => {
            format!("install the release that the group's sealers run, and run {apply}. {DATA_SOUND}")
        }
        HaltCause::Extension => format!(
            "give the node the image or program with the extension that the group's sealers run, and run {apply} \
             (docs/guides/extensions.md). {DATA_SOUND}"
        ),
        HaltCause::Configuration => format!(
            "remove the cause, and the group resumes by itself; if it does not, {restart}. The data are sound: move them only if \
             the message, or the page that it cites, says so"
        ),
        HaltCause::Checkpoint => format!(
            "ask other members which chain is right. If the checkpoint or recovery is wrong, correct or remove \
             spec.local.checkpoint or spec.recovery. If the ledger is wrong, give the node an empty disk, and an empty database if \
             it uses one; {BACKUPS_ASIDE}. Either way it needs a restart: {restart} (docs/guides/history.md)"
        ),
        HaltCause::TooManyOpenFiles | HaltCause::Locked => {
            format!("remove the cause, and the group resumes by itself; if it does not, {restart}. {DATA_SOUND}")
        }
        HaltCause::KeyUnavailable => format!(
            "correct spec.encryption or its Secrets and run {apply}, or bring Vault back; the group then starts by itself. \
             {DATA_SOUND}"
        ),
        HaltCause::StoreUnavailable => Reason::StoreUnavailable.remedy(platform),
        HaltCause::StoreRefused => Reason::StoreRefused.remedy(platform),
        HaltCause::Fenced => store::advice_when_fenced(evidence, node, group),
        HaltCause::Internal => format!(
            "this is a bug in althing-node, and no fault of the disk: report it with the log, and leave the data where they are. \
             Then {restart}; if the group halts again, it needs a release with the fix. Other groups continue"
        ),
        HaltCause::Divergence => format!(
            "a quorum has certified a block that this node computes differently. Install the release that the other sealers run, \
             and {restart}. If the group halts again, or on several nodes, this is probably a bug in execution: report it with the \
             log, and keep the data. If only this node halts, its state may be damaged: see docs/guides/disaster-recovery.md; \
             {BACKUPS_ASIDE}"
        ),
        HaltCause::Storage if platform == Platform::Cluster => format!(
            "remove the cause, then {restart}; other groups continue. If the data are damaged, see \
             docs/guides/disaster-recovery.md"
        ),
        HaltCause::Storage => format!(
            "remove the cause, then {restart}; other groups continue. If the data are damaged, run althing stop {}, keep \
             data/group{group} for examination and move it away, and run althing up: the node restores or fetches the ledger, and \
             abstains until it is safe. If the cause returns: {BACKUPS_ASIDE}",
            node.name
        ),
    }
}
