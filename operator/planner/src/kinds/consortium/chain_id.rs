//! Keeps a Consortium's chain id from changing once a group runs with it. On Kubernetes the API server refuses such an
//! edit, but `althing up` has no API server.

use althing_crds::v1alpha1::ConsortiumSpec;

use super::ValidatedConsortium;
use crate::genesis::GenesisDocument;
use crate::health::status::ObjectRef;
use crate::kinds::{Context, Outcome, PlanError};
use crate::name::GroupName;

/// Fails if `spec.chainId` was edited while a genesis in use has the previous value. With the new value, every node
/// would halt its groups.
pub(super) fn check(ctx: &Context<'_>, consortium: &ValidatedConsortium) -> Outcome<()> {
    // Only an edit counts. A Group that is changed to name another Consortium must not block that consortium's nodes.
    let object = ObjectRef::Consortium(consortium.name.clone());
    let accepted = ctx.observed.records.accepted.get(&object);
    let before = accepted.and_then(|text| serde_json::from_str::<ConsortiumSpec>(text).ok());
    let before = before.and_then(|spec| u64::try_from(spec.chain_id).ok());
    let Some(before) = before.filter(|before| *before != consortium.chain_id) else {
        return Ok(());
    };
    let mut records = ctx.observed.groups.genesis.iter();
    let found = records.find(|(group, document)| {
        let declared = ctx.manifests.groups.get(*group);
        declared.is_none_or(|it| it.spec.consortium == consortium.name.as_str())
            && is_used(ctx, group)
            && GenesisDocument::recorded(document).is_ok_and(|record| record.genesis.chain_id == before)
    });
    let Some((group, _)) = found else { return Ok(()) };
    let accepted = format!(
        "{before}, which the genesis of {group} has. A genesis never changes: undo the edit, or begin a new consortium with new ledgers"
    );
    Err(PlanError::field("spec.chainId", consortium.chain_id, &accepted))
}

/// Returns whether the Group's status or a node's process shows that the group is in use. A genesis record alone is no
/// proof, because anyone who may create a ConfigMap could have written it.
fn is_used(ctx: &Context<'_>, group: &GroupName) -> bool {
    let status = ctx.status_details(&ObjectRef::Group(group.clone()));
    let mut run = ctx
        .observed
        .nodes
        .processes
        .values()
        .flat_map(|found| &found.process.groups);
    status.is_some_and(|details| details.genesis_hash.is_some()) || run.any(|it| it.name == *group)
}
