//! What the page of a change offers for verified and unverified keys.

#[path = "../../../src/testing/proposal.rs"]
mod proposal;

use althing_cli::status::{NamespaceStatus, Verdict};
use althing_types::Address;
use althing_types::permissions::{Grantee, Grantees, Permission};

use super::*;
use crate::network::tests::observation;
use proposal::{PARTNER, propose};

/// Returns the context of a request to approve the partner's change as the local agency.
fn approving(request: ChangeRequest) -> Context {
    let mut seen = observation(3);
    propose(&mut seen, PARTNER, request);
    let mut status = NamespaceStatus::of(&seen);
    status.groups[0].verdict = Verdict::Healthy;
    Context::of(status, "/approvals?as=bank-a&do=approve")
}

#[test]
fn seat_for_an_unnamed_account_has_no_button_and_no_tick() {
    let cx = approving(ChangeRequest::Weight(Address::repeat_byte(9), 2));
    let open = Open::of(&cx, &cx.status.approvals[0]).unwrap();
    assert!(open.offer_asked_for(&cx).is_none());
    assert!(!open.consequences.render(&cx).0.contains(&ui::icon(Tone::Good).0));
    let html = card::card(&cx, &open, true).0;
    assert!(
        html.contains("Unverified key") && html.contains("althing approve "),
        "{html}"
    );
    assert!(!html.contains("Approve as"), "{html}");
}

#[test]
fn permission_for_a_partner_shows_its_name_and_can_be_approved() {
    let grantees = Grantees::new([Grantee::Administrator(PARTNER)]).unwrap();
    let cx = approving(ChangeRequest::Permission(Permission::Send, grantees));
    let open = Open::of(&cx, &cx.status.approvals[0]).unwrap();
    assert!(open.offer_asked_for(&cx).is_some());
    let html = card::card(&cx, &open, true).0;
    assert!(html.contains("It is given to agency/bank-b."), "{html}");
}

#[test]
fn change_of_a_role_names_the_agency_of_the_node() {
    let node = observation(3).index.nodes["node-001"];
    let cx = approving(ChangeRequest::Role(node, althing_governance::Role::Observer));
    let open = Open::of(&cx, &cx.status.approvals[0]).unwrap();
    let html = card::card(&cx, &open, true).0;
    assert!(html.contains("node-001 belongs to bank-00."), "{html}");
}

#[test]
fn overview_marks_a_group_with_unaccepted_powers() {
    for is_marked in [false, true] {
        let mut status = NamespaceStatus::of(&observation(3));
        let powers = althing_crds::v1alpha1::AgencyPowers {
            agency: None,
            powers: vec![althing_crds::v1alpha1::Power::MakeBlocks],
        };
        status.groups[0].unaccepted_powers = is_marked.then_some(powers).into_iter().collect();
        let html = crate::overview::page(&Context::of(status, "/")).body.0;
        assert_eq!(html.contains("too much power"), is_marked, "{html}");
    }
}
