//! The rules of trust for an agency that joins a running group (ADR 0089).

use std::fs;

use althing_cli::status::NamespaceStatus;
use althing_cli::vote::Choice;
use althing_cli::yaml_text::to_yaml;
use althing_governance::ProposalId;
use althing_planner::exchange::bundle_gossip::{Record, manifests_of};
use althing_planner::governance::{AgencyRole, Decision};
use althing_planner::name::AgencyName;
use althing_planner::pki::{PrivateKey, inspect};
use althing_planner::plan::KeyPurpose;
use althing_types::CheckpointFile;
use serde_json::{Value, json};

use super::mutations::mutations;
use super::testing::{Company, Founders, applicant, contents, forged, gossip, leave_out};

/// A running group of agency-a and agency-b.
async fn running() -> Founders {
    let it = Founders::new(2, "").await;
    it.finish().await;
    it
}

/// Lets the registrar invite and admit a new company, and returns it with its welcome.
async fn admitted(registrar: &Company, name: &str, options: &str) -> (Company, String) {
    let invitation = registrar.runs(&format!("invite {name}"), &[]).await;
    let (company, application) = applicant(&invitation, options).await;
    let welcome = registrar
        .runs(&format!("admit FILE {}", company.phrase()), &[&application])
        .await;
    (company, welcome)
}

/// Returns the command that accepts a welcome with the phrase that `member` reads out.
async fn accept(member: &Company) -> String {
    member.runs("phrase", &[]).await;
    format!("accept FILE {}", member.shown_phrase())
}

/// Takes agency-c up to the votes. The members have its bundles.
async fn third(it: &Founders, options: &str) -> Company {
    let (c, welcome) = admitted(&it.all[0], "agency-c", options).await;
    c.runs(&accept(&it.all[1]).await, &[&welcome]).await;
    gossip(&[&it.all[0], &it.all[1], &c]).await;
    c
}

/// Shows `member` a chain on which the registrar has opened the admission of `newcomer`, and returns the proposal's id.
fn show_admission(registrar: &Company, member: &Company, newcomer: &Company) -> ProposalId {
    let name = AgencyName::new(newcomer.name()).unwrap();
    let mut seen = registrar.observation();
    let status = NamespaceStatus::of(&seen);
    let (group, mut chain) = seen.chains.pop_first().unwrap();
    let nodes = status.owners.nodes_of(name.as_str()).collect();
    let decision = Decision::Admit(name, AgencyRole::Member);
    let proposal = decision
        .proposal(&chain.governance, status.directory(), &nodes)
        .unwrap();
    let account = status.index.accounts[registrar.name().as_str()];
    let height = chain.now.height;
    chain.governance.vote(chain.now, account, &proposal, height).unwrap();
    let id = chain.governance.id_of(&proposal);
    let mut shown = member.observation();
    shown.chains.insert(group, chain);
    *member.backend.observation.lock().unwrap() = Some(shown);
    id
}

/// Returns the choice of a voter to whom `company` has read out its phrase.
fn heard_from(company: &Company) -> Choice {
    Choice {
        phrase: Some(company.read("git/phrase.txt").parse().unwrap()),
        ..Choice::default()
    }
}

/// Makes it seem, until the next apply, that the company's nodes have reported the state of `group-1`.
fn know_chain(company: &Company) {
    let mut applied = company.backend.applied.lock().unwrap();
    let status = applied.groups.get_mut("group-1").unwrap().status.as_mut();
    status.unwrap().protocol_version = Some(1);
}

fn trusted_height(company: &Company) -> u64 {
    let file = company.read(&format!(
        "state/default/nodes/{}-0/conf/group.1.checkpoint",
        company.name()
    ));
    CheckpointFile::parse(&file).unwrap().checkpoint.unwrap().height
}

#[tokio::test]
async fn newcomer_gets_the_recorded_genesis_and_the_confirmed_checkpoint() {
    let it = running().await;
    let c = third(&it, "").await;
    let record = "state/default/genesis/group-1.json";
    assert_eq!(c.read(record), it.all[1].read(record));
    assert_eq!(trusted_height(&c), 5);
}

#[tokio::test]
async fn newcomer_needs_no_manifest_of_a_founder() {
    let it = running().await;
    let (c, welcome) = admitted(&it.all[0], "agency-c", "").await;
    let without = forged(&welcome, |it| leave_out(it, "agency-b"));
    c.runs(&accept(&it.all[1]).await, &[&without]).await;
    assert!(
        c.has_started()
            && c.read("report")
                .contains("lacks the keys and addresses of the member agency-b")
    );
    c.refuses(
        &format!("accept FILE --phrase {:070}", 0),
        &[&without],
        "does not have this phrase",
    )
    .await;
    c.runs(&accept(&it.all[1]).await, &[&welcome]).await;
    assert!(c.path("git/from-agency-b.yaml").exists());
}

#[tokio::test]
async fn newcomer_takes_no_recovery_or_revocations_that_the_members_lack() {
    let it = running().await;
    let [a, b] = it.all.as_slice() else { panic!() };
    let list = format!(
        "spec:\n  revocations: {{sequence: 1, nodeIds: [{}]}}\n",
        "ab".repeat(64)
    );
    a.edit("git/consortium.yaml", "spec:\n", &list);
    a.reconcile().await;
    let (c, welcome) = admitted(a, "agency-c", "").await;
    c.refuses(&accept(b).await, &[&welcome], "1 revocations").await;
    let planted = forged(&welcome, |it| it["terms"]["spec"]["recovery"] = json!("junk"));
    c.runs(&accept(a).await, &[&planted]).await;
    assert!(c.has_started() && !c.read("git/group-1.yaml").contains("junk"));
}

#[tokio::test]
async fn member_counts_although_its_only_node_has_no_manifest() {
    let it = running().await;
    let [a, b] = it.all.as_slice() else { panic!() };
    let declared = a.read("git/from-agency-b.yaml");
    fs::write(
        a.path("git/from-agency-b.yaml"),
        declared.split("\n---\n").next().unwrap(),
    )
    .unwrap();
    a.reconcile().await;
    assert_eq!(accept(a).await, accept(b).await);
}

#[tokio::test]
async fn members_phrase_exposes_lies_of_the_registrar() {
    let it = running().await;
    let (c, welcome) = admitted(&it.all[0], "agency-c", "").await;
    let accept = accept(&it.all[1]).await;
    c.refuses("accept FILE", &[&welcome], "members other than agency-a")
        .await;
    let checkpoint = forged(&welcome, |it| {
        let text = &mut it["terms"]["running"]["checkpoint"];
        *text = json!(text.as_str().unwrap().replace("0707", "0808"));
    });
    let omitted = forged(&welcome, |it| {
        leave_out(it, "agency-b");
        it["terms"]["running"]["members"]
            .as_object_mut()
            .unwrap()
            .remove("agency-b");
    });
    let invented = forged(&welcome, |it| {
        it["terms"]["running"]["members"]["agency-x"] = json!(format!("0x{:040}", 1))
    });
    let other = running().await;
    let other = contents(&admitted(&other.all[0], "agency-c", "").await.1);
    let genesis = forged(&welcome, |it| {
        it["terms"]["spec"] = other["terms"]["spec"].clone();
        for field in ["genesis", "checkpoint"] {
            it["terms"]["running"][field] = other["terms"]["running"][field].clone();
        }
    });
    let root = forged(&welcome, |it| {
        let roots = it["terms"]["trust"]["certificates"].as_array_mut().unwrap();
        let issuing = inspect::first(roots[0].as_str().unwrap()).unwrap().fingerprint;
        roots.push(other["terms"]["trust"]["certificates"][0].clone());
        it["terms"]["trust"]["issuing"] = json!(issuing);
    });
    for lie in [checkpoint, omitted, invented, genesis, root] {
        c.refuses(&accept, &[&lie], "does not have this phrase").await;
    }
    let unlisted = forged(&welcome, |it| {
        it["terms"]["running"]["members"]["agency-b"] = json!(format!("0x{:040}", 1))
    });
    c.refuses(&accept, &[&unlisted], "not among its members").await;
    let other_terms = forged(&welcome, |it| it["terms"]["spec"]["genesis"]["state"] = json!("MPT"));
    c.refuses(&accept, &[&other_terms], "differs from the recorded genesis")
        .await;
    let as_founder = forged(&welcome, |it| {
        it["terms"]["spec"]["genesis"]["sealers"][1] = json!("agency-c-0")
    });
    c.refuses(&accept, &[&as_founder], "as a founder").await;
    c.runs(&accept, &[&welcome]).await;
}

#[tokio::test]
async fn registrar_authenticates_the_application() {
    let it = running().await;
    let a = &it.all[0];
    let invitation = a.runs("invite agency-c", &[]).await;
    let (c, application) = applicant(&invitation, "").await;
    let (thief, of_thief) = applicant(&invitation, "").await;
    let admit = format!("admit FILE {}", c.phrase());
    a.refuses("admit FILE", &[&application], "--phrase").await;
    a.refuses(&admit, &[&of_thief], "the phrase is not").await;
    let welcome = a.runs(&admit, &[&application]).await;
    assert_eq!(a.runs(&admit, &[&application]).await, welcome);
    a.refuses(&format!("admit FILE {}", thief.phrase()), &[&of_thief], "has been used")
        .await;
    thief.refuses(&accept(a).await, &[&welcome], "another key").await;
}

#[tokio::test]
async fn members_authenticate_a_newcomer_despite_the_registrar() {
    let it = running().await;
    let b = &it.all[1];
    let (true_c, application) = applicant(&it.all[0].runs("invite agency-c", &[]).await, "").await;
    // The registrar certifies a key of its own under C's name.
    let false_c = third(&it, "").await;
    let id = show_admission(&it.all[0], b, &false_c);
    b.refuses_vote(id, &Choice::default(), "new to you").await;
    b.refuses_vote(id, &heard_from(&true_c), "the phrase is not").await;
    let agency: Value = contents(&application)["objects"][0].clone();
    fs::write(b.path("git/c.yaml"), to_yaml(&agency).unwrap()).unwrap();
    b.refuses_vote(id, &Choice::default(), "new to you").await;
}

#[tokio::test]
async fn no_agency_votes_for_what_it_has_not_declared() {
    let it = running().await;
    let [a, b] = it.all.as_slice() else { panic!() };
    let removal = "  agreed:\n    members:\n      - {node: agency-b-0, role: Free, change: 1} # mine\n  groupId:";
    for member in [a, b] {
        member.edit("git/group-1.yaml", "  groupId:", removal);
    }
    let c = third(&it, "--nodes 3").await;
    assert!(c.read("git/group-1.yaml").contains("agency-c-2") && !c.read("git/group-1.yaml").contains("Free"));
    let id = show_admission(a, b, &c);
    b.refuses_vote(id, &heard_from(&c), "--allow-more").await;
    let choice = Choice {
        allow_more: true,
        ..heard_from(&c)
    };
    b.adopts(id, &choice).await.unwrap();
    let group = b.read("git/group-1.yaml");
    for expected in [
        "title: admit agency-c as a member",
        "agency-c-2",
        "agency: agency-c",
        "# mine",
    ] {
        assert!(group.contains(expected), "{group}");
    }
    assert!(b.read("git/from-agency-c.yaml").contains("agency-c-2"));
}

#[tokio::test]
async fn observer_requests_neither_a_sealer_nor_a_seat() {
    let it = running().await;
    let [a, b] = it.all.as_slice() else { panic!() };
    let (c, application) = applicant(&a.runs("invite agency-c --role observer", &[]).await, "").await;
    let welcome = a.runs(&format!("admit FILE {}", c.phrase()), &[&application]).await;
    c.runs(&accept(b).await, &[&welcome]).await;
    let agreed = c.backend.applied.lock().unwrap().groups["group-1"].spec.agreed.clone();
    let observer = json!({"node": "agency-c-0", "role": "Observer", "change": 1});
    assert_eq!(json!(agreed), json!({"members": [observer]}));
}

#[tokio::test]
async fn welcome_has_only_the_nodes_that_are_in_the_group() {
    let it = running().await;
    let [a, b] = it.all.as_slice() else { panic!() };
    let node = "apiVersion: althing.dev/v1alpha1\nkind: Node\nmetadata: {name: agency-d-0}\nspec: {agency: agency-b}\n";
    fs::write(b.path("git/more.yaml"), node).unwrap();
    b.reconcile().await;
    gossip(&[a, b]).await;
    admitted(a, "agency-c", "").await;
    let (d, welcome) = admitted(a, "agency-d", "--nodes spare").await;
    assert!(welcome.contains("agency-b-0") && !welcome.contains("agency-d-0") && !welcome.contains("agency-c"));
    d.runs(&accept(b).await, &[&welcome]).await;
}

#[tokio::test]
async fn no_mutation_of_a_members_bundle_keeps_a_newcomer_out() {
    let it = running().await;
    let [a, b] = it.all.as_slice() else { panic!() };
    let (c, application) = applicant(&a.runs("invite agency-c", &[]).await, "").await;
    let admit = format!("admit FILE {}", c.phrase());
    let genuine = contents(&a.runs(&admit, &[&application]).await);
    let without_b = |mut welcome: Value| {
        leave_out(&mut welcome, "agency-b");
        welcome
    };
    let record = |company: &Company| Record::read(&company.records()[&company.name()]).unwrap();
    let key = b.read("state/default/identities/agency-ca/agency-b/key.pem");
    let key = PrivateKey::from_pem(KeyPurpose::Identity, &key).unwrap();
    let all = mutations(&record(b).bundle.unwrap(), &key, &record(a).bundle.unwrap());
    // The commands get each bundle although the operator would not have stored it.
    let all = all.into_iter().filter_map(|(what, bundle)| {
        let bundle = Some(bundle);
        Some((what, manifests_of(&Record { bundle, ..record(b) }.to_text())?))
    });
    let mut tried = 0;
    for (what, manifests) in all {
        tried += 1;
        a.backend.received.lock().unwrap().insert(b.name(), manifests);
        let welcome = a
            .tries(&format!("{admit} --no-apply"), &[&application])
            .await
            .expect(&what);
        assert_eq!(a.reported("send").as_array().map(Vec::len), Some(1), "{what}");
        assert_eq!(without_b(contents(&welcome)), without_b(genuine.clone()), "{what}");
        // The terms, and with them the phrase, are unchanged. Everything else has been checked when `accept` asks for it.
        c.refuses("accept FILE", &[&welcome], "call the members").await;
    }
    assert!(tried > 50, "{tried}");
}

#[tokio::test]
async fn newcomer_joins_a_group_that_has_no_block_yet() {
    let it = Founders::new(2, "").await;
    let (welcome, accept) = it.admit().await;
    for company in &it.all {
        company.runs(&accept, &[&welcome]).await;
    }
    gossip(&Vec::from_iter(&it.all)).await;
    assert!(third(&it, "").await.has_started());
}

#[tokio::test]
async fn any_member_admits_a_known_agency_to_a_further_group() {
    let it = Founders::new(3, "").await;
    it.finish().await;
    let [a, b, c] = it.all.as_slice() else { panic!() };
    let genesis =
        "{timestamp: '2026-01-01T00:00:00Z', sealers: [agency-b-0], committee: {seats: [{agency: agency-b}]}}";
    let deal = format!(
        "apiVersion: althing.dev/v1alpha1\nkind: Group\nmetadata: {{name: deal}}\nspec: {{consortium: trade, groupId: 9, genesis: {genesis}}}\n"
    );
    fs::write(b.path("git/deal.yaml"), deal).unwrap();
    b.reconcile().await;
    a.refuses("invite agency-c", &[], "admit --agency agency-c --group group-1")
        .await;
    b.refuses(
        "admit --agency agency-x --group deal --role member",
        &[],
        "no manifest here",
    )
    .await;
    b.refuses(
        "admit --agency agency-c --group group-1 --role observer",
        &[],
        "is a member",
    )
    .await;
    b.refuses("admit --agency agency-c --group deal", &[], "--role").await;
    for (company, role) in [(a, "member"), (c, "observer")] {
        let admit = format!("admit --agency {} --group deal --role {role}", company.name());
        let welcome = b.runs(&admit, &[]).await;
        b.runs("phrase --group deal", &[]).await;
        let consortium = company.read("git/consortium.yaml");
        company.refuses("accept FILE", &[&welcome], "call the members").await;
        company
            .runs(&format!("accept FILE {}", b.shown_phrase()), &[&welcome])
            .await;
        assert_eq!(company.read("git/consortium.yaml"), consortium);
        assert_eq!(company.read("git/group-deal.yaml").contains("Sealer"), role == "member");
        let record = "state/default/genesis/deal.json";
        assert_eq!(company.read(record), b.read(record));
    }
}

#[tokio::test]
async fn returning_agency_gets_the_new_members_and_requests_its_role_again() {
    let it = running().await;
    let [a, b] = it.all.as_slice() else { panic!() };
    let c = third(&it, "").await;
    // C has left, and has never heard of agency-b.
    fs::remove_file(c.path("git/from-agency-b.yaml")).unwrap();
    let left = "  agreed:\n    proposals:\n      - {title: agency-c leaves, members: [{node: agency-c-0, role: Free, change: 2}]}\n";
    c.edit("git/group-1.yaml", "  agreed:\n", left);
    c.reconcile().await;
    know_chain(&c);
    let welcome = a.runs("admit --agency agency-c --role member", &[]).await;
    let welcome = forged(&welcome, |it| {
        it["changes"] = json!({"nodes": {"agency-c-0": 3}, "seat": 3})
    });
    c.refuses("accept FILE", &[&welcome], "call the members").await;
    c.runs(&accept(b).await, &[&welcome]).await;
    assert!(c.path("git/from-agency-b.yaml").exists() && !c.read("report").contains("lacks"));
    let agreed = c.backend.applied.lock().unwrap().groups["group-1"].spec.agreed.clone();
    let request = json!({
        "members": [{"node": "agency-c-0", "role": "Sealer", "change": 3}],
        "committee": [{"agency": "agency-c", "weight": 1, "change": 3}],
    });
    assert_eq!(json!(agreed), request);
    know_chain(&c);
    c.runs("accept FILE", &[&welcome]).await;
    assert_eq!(c.reported("written"), json!([]));
}

#[tokio::test]
async fn founder_accepts_a_welcome_although_its_manifest_has_no_hash() {
    let it = running().await;
    let [a, b] = it.all.as_slice() else { panic!() };
    let welcome = a.runs("admit --agency agency-b --role member", &[]).await;
    know_chain(b);
    b.runs("accept FILE", &[&welcome]).await;
    assert!(b.read("report").contains("you have been admitted"));
}
