//! A namespace whose keys return from a backup (ADR 0042).

use althing_crds::HAS_BACKUP_ANNOTATION;
use althing_operator::plan::Identity;

use crate::support::{MemoryEdge, changed, now, running};

#[test]
fn pair_that_is_issued_before_the_restore_is_not_used() {
    let (all, lost) = running();
    let all = changed(&all, "trade", |namespace| {
        let consortium = namespace.consortiums.values_mut().next().unwrap();
        consortium.metadata.annotations = Some([(HAS_BACKUP_ANNOTATION.to_owned(), "true".to_owned())].into());
        let registrar = consortium.spec.registrar.as_mut().unwrap();
        registrar.managed = None;
        registrar.secret_name = Some("chain-pair".to_owned());
    });
    let mut edge = MemoryEdge::default();
    let identities = lost.observed.identities.into_iter();
    edge.observed.identities = identities
        .filter(|(it, _)| matches!(it, Identity::ChainCa(_)))
        .collect();
    let plan = edge.plan(&all, "trade", now());
    assert!(plan.is_at_rest(), "{:?}", plan.steps);
    assert!(plan.desired.trust.is_empty() && plan.desired.accepted.is_empty());
}
