//! The chain id stays once a group runs with it. An API server refuses the edit itself; `althing up` has none.

use althing_crds::v1alpha1::ConsortiumSpec;

use super::ValidatedConsortium;
use crate::controller::{Context, Hold, Outcome};
use crate::genesis::GenesisDocument;
use crate::name::GroupName;
use crate::status::ObjectRef;

/// Refuses an edit of `spec.chainId`, with which every node would halt its groups.
pub(super) fn check(ctx: &Context<'_>, consortium: &ValidatedConsortium) -> Outcome<()> {
    // Only an edit counts: a Group that is pointed at another Consortium must not hold that one's nodes.
    let object = ObjectRef::Consortium(consortium.name.clone());
    let accepted = ctx.observed.accepted.get(&object);
    let before = accepted.and_then(|text| serde_json::from_str::<ConsortiumSpec>(text).ok());
    let before = before.and_then(|spec| u64::try_from(spec.chain_id).ok());
    let Some(before) = before.filter(|before| *before != consortium.chain_id) else {
        return Ok(());
    };
    let mut records = ctx.observed.genesis.iter();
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
    Err(Hold::field("spec.chainId", consortium.chain_id, &accepted))
}

/// Anybody who may create a ConfigMap can have written a record that neither a status nor a node knows.
fn is_used(ctx: &Context<'_>, group: &GroupName) -> bool {
    let status = ctx.facts(&ObjectRef::Group(group.clone()));
    let mut run = ctx.observed.processes.values().flat_map(|found| &found.process.groups);
    status.is_some_and(|facts| facts.genesis_hash.is_some()) || run.any(|it| it.name == *group)
}
