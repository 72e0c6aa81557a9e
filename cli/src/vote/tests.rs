//! What `approvals` shows about the keys in a change, and which votes `vote` refuses.

use althing_governance::{AccessRule, ChangeRequest, Role};
use althing_types::Address;
use althing_types::permissions::{Grantee, Grantees, Permission};
use serde_json::json;

use super::*;
use crate::describe_error;
use crate::status::Observation;
use crate::testing::proposal::{OWN, PARTNER, propose};
use crate::testing::status::{id, node, observation};

const STRANGER: Address = Address::repeat_byte(9);

fn proposed(voter: Address, request: ChangeRequest) -> Observation {
    let sealers = ["a", "b"];
    let mut seen = observation(
        sealers
            .map(|name| node(name, Some(1), &sealers).seeing(&sealers))
            .into(),
    );
    propose(&mut seen, voter, request);
    seen
}

fn grant(permission: Permission, grantee: Grantee) -> ChangeRequest {
    ChangeRequest::Permission(permission, Grantees::new([grantee]).unwrap())
}

fn listing(seen: &Observation) -> String {
    render::text(&NamespaceStatus::of(seen), Painter::for_stdout())
}

/// Returns the description of the local agency's vote or withdrawal, or the reason why it is refused.
fn vote(seen: &Observation, withdraw: bool) -> Result<String, String> {
    let status = NamespaceStatus::of(seen);
    let planned = build_transaction(
        &status,
        &status.approvals[0],
        &Voter::agency(&status, status.index.own.first().unwrap()).unwrap(),
        withdraw,
    );
    planned.map(|it| it.to_string()).map_err(|error| describe_error(&error))
}

fn certificate(agency: Address) -> Grantee {
    Grantee::Certificate {
        agency,
        name: "app".to_owned(),
    }
}

#[test]
fn right_for_an_unnamed_key_is_refused_with_the_way_to_verify_it() {
    for (request, remedy) in [
        (
            ChangeRequest::Weight(STRANGER, 1),
            "althing bundle import FILE --phrase",
        ),
        (
            ChangeRequest::Role(id("x"), Role::Sealer),
            "althing bundle import FILE --phrase",
        ),
        (ChangeRequest::Role(id("x"), Role::Observer), "external: {}"),
        (
            ChangeRequest::Access(AccessRule::manager(Address::ZERO, STRANGER), true),
            "grantContractStatusManager",
        ),
        (
            ChangeRequest::Operator(STRANGER, true),
            "--group 1 --as AGENCY grantOperator ADDRESS",
        ),
        (ChangeRequest::Weight(STRANGER, 1), "--allow-unverified-seat"),
        (grant(Permission::Read, Grantee::Agency(STRANGER)), "bundle import"),
        (grant(Permission::Read, certificate(STRANGER)), "bundle import"),
        (
            grant(Permission::Send, Grantee::Administrator(STRANGER)),
            "bundle import",
        ),
        (grant(Permission::Send, Grantee::Account(STRANGER)), "permission: Send"),
        (
            grant(Permission::Deploy, Grantee::Factory(STRANGER)),
            "permission: Deploy",
        ),
    ] {
        let seen = proposed(PARTNER, request.clone());
        for text in [listing(&seen), vote(&seen, false).unwrap_err()] {
            assert!(text.contains("unverified") && text.contains(remedy), "{text}");
            assert!(!text.contains("althing vote"), "{text}");
        }
        vote(&proposed(OWN, request), true).unwrap();
    }
}

#[test]
fn unnamed_member_can_lose_rights_but_not_gain_them() {
    for (request, is_allowed) in [
        (ChangeRequest::Weight(PARTNER, 0), true),
        (ChangeRequest::Weight(PARTNER, 1), true),
        (ChangeRequest::Weight(PARTNER, 3), false),
        (ChangeRequest::Role(id("b"), Role::Observer), true),
        (ChangeRequest::Role(id("b"), Role::Free), true),
        (ChangeRequest::Access(AccessRule::frozen(STRANGER), true), true),
        (ChangeRequest::Frozen(STRANGER, true), true),
    ] {
        let mut seen = proposed(PARTNER, request);
        seen.index.accounts.remove("bank-b");
        seen.index.nodes.remove("b");
        let status = NamespaceStatus::of(&seen);
        assert_eq!(
            status.approvals[0].unverified.is_empty(),
            is_allowed,
            "{}",
            listing(&seen)
        );
    }
}

#[test]
fn declared_account_is_verified_only_for_the_declared_permission() {
    let entry = Grantee::Account(STRANGER);
    // This change is not the next one, so that only the partner's change is open.
    let agreed = json!({"permissions": [{"permission": "Send", "allow": [entry.to_string()], "change": 2}]});
    for (request, is_allowed) in [
        (grant(Permission::Send, entry.clone()), true),
        (grant(Permission::Deploy, entry), false),
        (ChangeRequest::Operator(STRANGER, true), false),
        (ChangeRequest::Weight(STRANGER, 1), false),
    ] {
        let mut seen = proposed(PARTNER, request);
        let group = althing_planner::name::GroupName::new("group-1").unwrap();
        seen.index
            .agreed
            .insert(group, serde_json::from_value(agreed.clone()).unwrap());
        assert_eq!(vote(&seen, false).is_ok(), is_allowed, "{}", listing(&seen));
    }
}

#[test]
fn voters_see_which_agency_gets_a_permission() {
    for (permission, grantee, name) in [
        (Permission::Send, Grantee::Administrator(PARTNER), "agency/bank-b"),
        (Permission::Send, Grantee::Account(PARTNER), "(bank-b)"),
        (Permission::Read, Grantee::Agency(PARTNER), "agency/bank-b"),
        (Permission::Read, certificate(PARTNER), "certificate/bank-b/app"),
    ] {
        let seen = proposed(PARTNER, grant(permission, grantee));
        let shown = json!(NamespaceStatus::of(&seen).approvals[0]);
        for text in [
            shown["changes"][0]["to"].to_string(),
            shown["effects"].to_string(),
            vote(&seen, false).unwrap(),
        ] {
            assert!(text.contains(name), "{text}");
        }
        assert!(listing(&seen).contains("althing vote"));
    }
}

#[test]
fn change_of_a_role_names_the_agency_of_the_node() {
    let text = listing(&proposed(PARTNER, ChangeRequest::Role(id("b"), Role::Observer)));
    assert!(text.contains("b of agency-a: Sealer → Observer"), "{text}");
}

/// Returns two agencies, of which the partner has voted for these changes under this title.
fn proposed_list(title: &str, requests: Vec<ChangeRequest>) -> Observation {
    let mut seen = proposed(PARTNER, ChangeRequest::Threshold(60));
    let chain = seen.chains.values_mut().next().unwrap();
    let changes = requests.into_iter().map(|it| chain.governance.next_change(it));
    let proposal = althing_governance::Proposal::new(title, changes.collect()).unwrap();
    chain.governance.withdraw_all(chain.now, PARTNER).unwrap();
    let height = chain.now.height;
    chain.governance.vote(chain.now, PARTNER, &proposal, height).unwrap();
    seen
}

#[test]
fn only_the_whole_id_selects_a_proposal() {
    let seen = proposed(PARTNER, ChangeRequest::Threshold(60));
    let id = NamespaceStatus::of(&seen).approvals[0].id;
    assert!(listing(&seen).contains(&format!("althing vote {id} --as bank-a\n")));
    assert_eq!(parse_id(&id.to_string()), Ok(id));
    assert!(parse_id(&id.to_string()[..64]).unwrap_err().contains("whole id"));
}

#[test]
fn list_is_one_card_with_its_combined_effect() {
    let requests = vec![ChangeRequest::Weight(OWN, 1), ChangeRequest::Weight(PARTNER, 1)];
    let seen = proposed_list("", requests);
    let status = NamespaceStatus::of(&seen);
    let [approval] = status.approvals.as_slice() else {
        panic!("{}", listing(&seen));
    };
    assert_eq!(approval.changes.len(), 2);
    let [effect] = approval.effects.as_slice() else {
        panic!("{:?}", approval.effects);
    };
    assert!(effect.contains("2 of 2 votes instead of 3 of 4"), "{effect}");
}

#[test]
fn false_title_is_not_shown_as_a_title_and_gets_no_vote() {
    for title in ["routine maintenance", "bank-b leaves", "admit bank-b as an observer"] {
        let seen = proposed_list(title, vec![ChangeRequest::Weight(PARTNER, 100)]);
        let text = listing(&seen);
        assert!(text.contains("weight 2 → 100") && text.contains("  void "), "{text}");
        assert!(!text.contains("  title ") && !text.contains("althing vote"), "{text}");
        assert!(vote(&seen, false).unwrap_err().contains(title), "{title}");
    }
}

#[test]
fn list_that_would_lose_the_quorum_is_refused() {
    let requests = vec![ChangeRequest::Role(id("a"), Role::Free), ChangeRequest::Threshold(60)];
    let mut status = NamespaceStatus::of(&proposed_list("", requests));
    assert_eq!(status.approvals[0].refusal, None);
    status.groups[0].live = vec![id("a")];
    status.review_proposals();
    let refusal = status.approvals[0].refusal.as_deref().unwrap();
    assert!(
        refusal.contains("lose its quorum") && refusal.ends_with("replace b"),
        "{refusal}"
    );
}

#[test]
fn removal_under_an_unknown_name_is_marked_or_refused() {
    let freeze = || {
        vec![
            ChangeRequest::Frozen(STRANGER, true),
            ChangeRequest::Operator(STRANGER, false),
        ]
    };
    let approval = |title| {
        let mut seen = proposed(PARTNER, ChangeRequest::Operator(STRANGER, true));
        let chain = seen.chains.values_mut().next().unwrap();
        let state = &mut chain.governance;
        let grant = state.proposals().next().unwrap().proposal;
        state.vote(chain.now, OWN, &grant, chain.now.height).unwrap();
        let changes = freeze().into_iter().map(|it| state.next_change(it));
        let removal = althing_governance::Proposal::new(title, changes.collect()).unwrap();
        state.vote(chain.now, PARTNER, &removal, chain.now.height).unwrap();
        NamespaceStatus::of(&seen).approvals.remove(0)
    };
    let expulsion = approval("expel bank-x");
    assert_eq!(expulsion.refusal, None);
    assert!(expulsion.risks[0].contains("the title is unverified"), "{expulsion:?}");
    assert!(approval("bank-x leaves").refusal.unwrap().contains("cannot be checked"));
}
