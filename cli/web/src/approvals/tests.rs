//! What the card of a proposal shows and offers, and what its form accepts.

#[path = "../../../src/testing/proposal.rs"]
mod proposal;

use althing_cli::status::{NamespaceStatus, Verdict};
use althing_cli::vote::Choice;
use althing_governance::{Proposal, Role};
use althing_planner::governance::{Deployment, Effect};
use althing_types::permissions::{Grantee, Grantees, Permission};
use althing_types::{Address, NodeId};

use super::*;
use crate::address::Fields;
use crate::context::Viewer;
use crate::network::tests::observation;
use crate::words::Language;
use proposal::{PARTNER, propose};

const STRANGER: Address = Address::repeat_byte(9);
/// A phrase with valid check digits.
const PHRASE: &str = "00000 00000 00000 00000 00000 00001 00001";

/// Returns the context of a request to approve the partner's change as the local agency.
fn approving(request: ChangeRequest) -> Context {
    approving_list("", vec![request])
}

/// Does the same for a list of changes with a title.
fn approving_list(title: &str, requests: Vec<ChangeRequest>) -> Context {
    let mut seen = observation(3);
    // The first proposal only sets the chain up.
    propose(&mut seen, PARTNER, ChangeRequest::Threshold(60));
    let chain = seen.chains.values_mut().next().unwrap();
    let changes = requests.into_iter().map(|it| chain.governance.next_change(it));
    let proposal = Proposal::new(title, changes.collect()).unwrap();
    chain.governance.vote(chain.now, PARTNER, &proposal, 1).unwrap();
    let mut status = NamespaceStatus::of(&seen);
    status.approvals.retain(|it| it.proposal.as_ref() == Some(&proposal));
    status.groups[0].verdict = Verdict::Healthy;
    Context {
        folder: Some("/my manifests".into()),
        ..Context::of(status, "/approvals?as=bank-a&do=approve")
    }
}

fn expulsion() -> Vec<ChangeRequest> {
    vec![ChangeRequest::Weight(PARTNER, 0), ChangeRequest::Frozen(PARTNER, true)]
}

/// Returns the context for the admission of an unknown agency that asks for a seat of weight 2.
fn admitting() -> Context {
    let node = ChangeRequest::Role(NodeId::new([7; 64]), Role::Sealer);
    approving_list(
        "admit bank-c as a member",
        vec![node, ChangeRequest::Weight(STRANGER, 2)],
    )
}

fn only(cx: &Context) -> Open<'_> {
    Open::of(cx, &cx.status.approvals[0]).unwrap()
}

fn card_of(cx: &Context) -> String {
    card::card(cx, &only(cx), true).0
}

/// Checks the form with its own footing and these further `fields`.
fn posted(cx: &Context, fields: &str) -> Result<Choice, String> {
    let open = only(cx);
    let footing = open.footing(cx, open.offers().next().unwrap());
    let form = Fields::parse(&format!("{fields}&footing={footing}"));
    form::read(cx, &open, &form).map(|(_, choice)| choice)
}

#[test]
fn decision_has_one_card_with_every_change_in_both_languages() {
    let mut cx = approving_list("expel bank-b", expulsion());
    for (language, texts) in [
        (
            Language::English,
            [
                "Expel bank-b",
                "bank-b loses its seat",
                "Account bank-b is frozen",
                "Transactions of bank-b have no effect",
                "Approve as bank-a",
            ],
        ),
        (
            Language::Chinese,
            [
                "开除 bank-b",
                "bank-b 失去席位",
                "冻结账户 bank-b",
                "bank-b 的交易不会生效",
                "以 bank-a 批准",
            ],
        ),
    ] {
        cx.language = language;
        let html = card_of(&cx);
        for text in texts {
            assert!(html.contains(text), "{text}: {html}");
        }
    }
}

#[test]
fn false_title_is_no_heading_and_cannot_be_approved() {
    let mut requests = expulsion();
    requests.push(ChangeRequest::Threshold(70));
    let cx = approving_list("expel bank-b", requests);
    assert_eq!(only(&cx).title, "A list of 3 changes");
    let html = card_of(&cx);
    assert!(
        html.contains("misdescribes the list") && !html.contains("Approve as"),
        "{html}"
    );
    assert!(posted(&cx, "name=bank-b").is_err());
    assert!(!waits_for_user(&cx.status.approvals[0]));
}

#[test]
fn form_is_bound_to_its_proposal_and_needs_the_name_of_the_expelled() {
    let cx = approving_list("expel bank-b", expulsion());
    assert!(!posted(&cx, "name=bank-b").unwrap().no_adopt);
    assert!(posted(&cx, "name=bank-a").unwrap_err().contains("type bank-b"));
    let other = approving_list("", expulsion());
    let footing = only(&other).footing(&other, only(&other).offers().next().unwrap());
    let refusal = posted(&cx, &format!("name=bank-b&footing={footing}")).unwrap_err();
    assert!(refusal.contains("out of date"), "{refusal}");
}

#[test]
fn without_a_folder_a_decision_has_a_command_and_a_single_change_a_button() {
    let mut cx = approving_list("expel bank-b", expulsion());
    cx.folder = None;
    let html = card_of(&cx);
    let command = format!("althing vote {} --as bank-a -f DIR", cx.status.approvals[0].id);
    assert!(html.contains(&command) && !html.contains("Approve as"), "{html}");
    assert!(posted(&cx, "name=bank-b").is_err());

    let mut cx = approving(ChangeRequest::Config("tx_count_limit".into(), "900".into()));
    cx.folder = None;
    assert!(posted(&cx, "").unwrap().no_adopt);
}

#[test]
fn new_agency_needs_its_phrase_and_a_tick_for_more_than_its_share() {
    let cx = admitting();
    let open = only(&cx);
    assert_eq!(open.title, "Unverified: Admit bank-c as a member");
    let html = form::confirmation(&cx, &open, open.offer_asked_for(&cx).unwrap()).0;
    for text in [
        r#"name="phrase""#,
        r#"name="allow-more""#,
        "--allow-more -f '/my manifests'",
    ] {
        assert!(html.contains(text), "{text}: {html}");
    }
    let post = |fields: &str| posted(&cx, &format!("name=bank-c&{fields}"));
    assert!(post("allow-more=yes").unwrap_err().contains("35 digits"));
    assert!(post(&format!("phrase={PHRASE}")).unwrap_err().contains("tick the box"));
    let choice = post(&format!("phrase={PHRASE}&allow-more=yes")).unwrap();
    assert!(choice.allow_more && !choice.no_adopt);
    assert_eq!(choice.phrase, Some(PHRASE.parse().unwrap()));
}

#[test]
fn passed_decision_offers_its_adoption_except_on_a_shared_console() {
    let mut status = (*approving_list("expel bank-b", expulsion()).status).clone();
    let approval = &mut status.approvals[0];
    approval.passed = true;
    approval.proposal = None;
    approval.may_vote.clear();
    let mut cx = Context::of(status, "/approvals?do=adopt");
    cx.folder = Some("manifests".into());
    assert!(card_of(&cx).contains("?do=adopt"));
    assert_eq!(posted(&cx, "name=bank-b").unwrap().agency, None);

    cx.folder = None;
    cx.viewer = Some(Viewer {
        name: "alice".into(),
        subject: "1".into(),
        groups: None,
    });
    let html = card_of(&cx);
    assert!(
        html.contains("cannot edit your manifests") && !html.contains("?do=adopt"),
        "{html}"
    );
}

#[test]
fn opening_or_closing_a_group_needs_more_than_a_click() {
    let is_dangerous = |effect: Effect| consequences::severity(&effect) == Tone::Bad;
    let revoked = |deployment| Effect::Operator {
        account: Address::ZERO,
        is_granted: false,
        deployment,
    };
    assert!(is_dangerous(revoked(Deployment::Opens)) && !is_dangerous(revoked(Deployment::Stays)));
    let permission = |added, removed| Effect::Permission {
        permission: Permission::Send,
        added,
        removed,
    };
    assert!(is_dangerous(permission(vec![Grantee::Everybody], vec![])));
    assert!(is_dangerous(permission(vec![], vec![Grantee::Everybody])));
    assert!(!is_dangerous(permission(vec![], vec![Grantee::Account(Address::ZERO)])));
}

#[test]
fn seat_for_an_unnamed_account_has_no_button_and_no_tick() {
    let cx = approving(ChangeRequest::Weight(STRANGER, 2));
    let open = Open::of(&cx, &cx.status.approvals[0]).unwrap();
    assert!(open.offer_asked_for(&cx).is_none());
    assert!(!open.consequences.render(&cx).0.contains(&ui::icon(Tone::Good).0));
    let html = card::card(&cx, &open, true).0;
    assert!(
        html.contains("Unverified key") && html.contains("althing bundle import "),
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
    assert!(html.contains("adds agency/bank-b"), "{html}");
}

#[test]
fn change_of_a_role_names_the_agency_of_the_node() {
    let node = observation(3).index.nodes["node-001"];
    let cx = approving(ChangeRequest::Role(node, Role::Observer));
    let open = Open::of(&cx, &cx.status.approvals[0]).unwrap();
    let html = card::card(&cx, &open, true).0;
    assert!(html.contains("<code>node-001</code> of bank-00"), "{html}");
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
        let html = crate::overview::page(&Context::of(status, "/"), &maud::html! {}).body.0;
        assert_eq!(html.contains("too much power"), is_marked, "{html}");
    }
}
