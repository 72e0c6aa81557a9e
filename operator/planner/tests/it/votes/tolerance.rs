//! The tolerance by agency in a Group's status.

use althing_crds::v1alpha1::Power;
use althing_planner::governance::tolerance::Shares;

use super::{Fixture, group, status};

#[test]
fn status_names_the_agency_that_is_a_quorum_as_the_genesis_does() {
    let mut fixture = Fixture::new();
    let tolerance = status(&fixture.plan()).details.tolerance.clone().unwrap();
    assert_eq!(Vec::from_iter(tolerance.holders(Power::MakeBlocks)), [Some("agency-a")]);
    let manifests = &fixture.all.namespaces["trade"];
    let genesis = &manifests.groups[&group()].spec.genesis;
    assert_eq!(Shares::of_genesis(genesis, manifests).tolerance(), tolerance);
}
