//! Four founders and a regulator, each with a namespace and a Git repository, take all decisions about their members.

use althing_e2e::cluster::Case;
use althing_e2e::decisions;

pub(crate) async fn consortium_admits_opens_a_group_expels_and_lets_leave_through_git(
    case: Case,
) -> anyhow::Result<()> {
    decisions::through_git(&case).await
}
