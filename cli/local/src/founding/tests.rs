//! The seven rules of trust (ADR 0089), and bad input.

use std::fs;

use althing_cli::backend::Backend as _;
use althing_cli::bundle::ImportArgs;
use althing_cli::bundle::import::plan_import;
use althing_cli::founding::letter::Letter;
use althing_cli::phrase::Phrase;
use althing_cli::yaml_text::to_yaml;
use serde_json::{Value, json};

use super::testing::{Company, forged};

/// Two companies, up to the call.
struct Founding {
    a: Company,
    b: Company,
    invitation: String,
    application: String,
}

async fn registrar(options: &str) -> (Company, String) {
    let a = Company::new();
    a.runs(&format!("init trade --agency agency-a --chain-id 7 {options}"), "")
        .await;
    let invitation = a.runs("invite agency-b", "").await;
    (a, invitation)
}

async fn applicant(invitation: &str, options: &str) -> (Company, String) {
    let company = Company::new();
    let application = company.runs(&format!("join FILE {options}"), invitation).await;
    (company, application)
}

fn admit(applicant: &Company) -> String {
    format!(
        "admit FILE --phrase '{}'",
        applicant.read("git/application-phrase.txt").trim()
    )
}

fn accept(registrar: &Company) -> String {
    format!("accept FILE {}", registrar.phrase())
}

/// With the phrase that the applicant would have for this invitation.
fn admit_for(applicant: &Company, invitation: &str) -> String {
    let Letter::Invitation(invitation) = Letter::read(invitation).unwrap() else {
        panic!()
    };
    let own: Phrase = applicant.read("git/phrase.txt").parse().unwrap();
    format!("admit FILE --phrase '{}'", own.answering(invitation.id()))
}

fn objects(text: &str) -> Value {
    json!(Letter::read(text).unwrap())["objects"].clone()
}

impl Founding {
    async fn new(options: &str) -> Self {
        let (a, invitation) = registrar(options).await;
        let (b, application) = applicant(&invitation, "").await;
        Self {
            a,
            b,
            invitation,
            application,
        }
    }

    /// Returns the welcome.
    async fn finish(&self) -> String {
        let welcome = self.a.runs(&admit(&self.b), &self.application).await;
        self.b.runs(&format!("accept FILE {}", self.a.phrase()), &welcome).await;
        self.a.receive(self.b.bundle());
        welcome
    }

    /// C, up to the votes; B's nodes have its bundle.
    async fn third(&self, options: &str) -> Company {
        let (c, application) = applicant(&self.a.runs("invite agency-c", "").await, options).await;
        let welcome = self.a.runs(&admit(&c), &application).await;
        c.runs(
            &format!("accept FILE {} {}", self.a.phrase(), self.b.phrase()),
            &welcome,
        )
        .await;
        self.b.receive(c.bundle());
        c
    }
}

#[tokio::test]
async fn no_private_key_leaves_its_namespace() {
    for edition in ["", "--sm"] {
        let it = Founding::new(edition).await;
        let welcome = it.finish().await;
        let files = it.a.files().into_iter().chain(it.b.files());
        let (folders, states): (Vec<_>, Vec<_>) = files.partition(|(path, _)| path.parent().unwrap().ends_with("git"));
        let public: String = folders
            .into_iter()
            .map(|(_, text)| text)
            .chain([it.invitation, it.application, welcome])
            .collect();
        let keys: Vec<_> = states.iter().filter(|(_, text)| text.contains("PRIVATE KEY")).collect();
        assert!(keys.len() > 10 && !public.contains("PRIVATE KEY"));
        // The first line of each holds the start of the secret.
        assert!(
            keys.iter()
                .all(|(_, key)| !public.contains(key.lines().nth(1).unwrap()))
        );
    }
}

#[tokio::test]
async fn applicant_authenticates_the_chain_certificate() {
    let (a, invitation) = registrar("").await;
    let (_, false_one) = registrar("").await;
    let join = format!("join FILE {}", a.phrase());
    Company::new().refuses(&join, &false_one, "forged").await;
    // A's true public data, with a second root beside the true one.
    let root = json!(Letter::read(&false_one).unwrap())["terms"]["trust"]["certificates"][0].clone();
    let widened = forged(&invitation, |it| {
        let roots = &mut it["terms"]["trust"]["certificates"][0];
        *roots = json!(format!("{}{}", roots.as_str().unwrap(), root.as_str().unwrap()));
    });
    Company::new().refuses(&join, &widened, "forged").await;

    let deceived = Founding::new("").await;
    let welcome = deceived.a.runs(&admit(&deceived.b), &deceived.application).await;
    deceived
        .b
        .refuses(&format!("accept FILE {}", a.phrase()), &welcome, "forged")
        .await;
}

#[tokio::test]
async fn phrase_covers_an_account_that_only_the_certificate_or_request_names() {
    let it = Founding::new("").await;
    let phrase = |agency: &Value| Phrase::of("any", &serde_json::from_value(agency.clone()).unwrap(), &[]).unwrap();
    for letter in [&it.invitation, &it.application] {
        let mut agency = objects(letter)[0].clone();
        let stated = phrase(&agency);
        agency["spec"]["external"]["governanceAccount"] = Value::Null;
        assert_eq!(phrase(&agency), stated);
    }
}

#[tokio::test]
async fn import_accepts_the_founding_phrase_of_the_registrar() {
    let it = Founding::new("").await;
    let mut known = it.b.backend.applied().await.unwrap();
    known.agencies.remove("agency-a");
    let file = it.b.path("bundle.yaml");
    fs::write(&file, to_yaml(&objects(&it.invitation)[0]).unwrap()).unwrap();
    for (speaker, is_accepted) in [(&it.a, true), (&it.b, false)] {
        let args = ImportArgs {
            file: file.clone(),
            joins: vec![],
            phrases: vec![speaker.read("git/phrase.txt").parse().unwrap()],
            new_keys: vec![],
        };
        assert_eq!(plan_import(&known, &args).unwrap().is_accepted(), is_accepted);
    }
}

#[tokio::test]
async fn join_shows_who_benefits_from_the_founding_genesis() {
    let (_, invitation) = registrar("").await;
    let deployer = format!("account/0x{}", "11".repeat(20));
    let funded = format!("0x{}", "22".repeat(20));
    let unfair = forged(&invitation, |it| {
        let genesis = &mut it["terms"]["spec"]["genesis"];
        genesis["committee"]["seats"][0]["weight"] = json!(9);
        genesis["permissions"] = json!({"read": ["everybody"], "send": ["everybody"], "deploy": [deployer]});
        genesis["accounts"] = json!([{"address": funded, "balance": "1000"}]);
    });
    let (b, _) = applicant(&unfair, "").await;
    let report = b.read("report");
    for words in [
        "agency-a with weight 9",
        "decide a vote",
        deployer.as_str(),
        funded.as_str(),
    ] {
        assert!(report.contains(words), "{words}: {report}");
    }
}

#[tokio::test]
async fn registrar_authenticates_the_request() {
    let it = Founding::new("").await;
    let (_, of_thief) = applicant(&it.invitation, "").await;
    it.a.refuses(&admit(&it.b), &of_thief, "the phrase is not").await;
    for (field, value) in [
        ("address", json!("thief.example:1")),
        ("nodeId", json!("ab".repeat(64))),
    ] {
        let altered = forged(&it.application, |it| {
            it["objects"][1]["spec"]["external"][field] = value
        });
        it.a.refuses(&admit(&it.b), &altered, "signature").await;
    }
    let with_node = forged(&it.application, |it| it["objects"][1] = objects(&of_thief)[1].clone());
    it.a.refuses(&admit(&it.b), &with_node, "signature").await;
}

#[tokio::test]
async fn registrar_admits_no_account_of_another_agency() {
    let it = Founding::new("").await;
    let mut other = objects(&it.application)[0].clone();
    other["metadata"]["name"] = json!("agency-x");
    fs::write(it.a.path("git/x.yaml"), to_yaml(&other).unwrap()).unwrap();
    it.a.refuses(&admit(&it.b), &it.application, "which Agency/agency-x has")
        .await;
}

#[tokio::test]
async fn invitation_passes_on_only_declared_nodes() {
    let it = Founding::new("").await;
    it.finish().await;
    let node = "apiVersion: althing.dev/v1alpha1\nkind: Node\nmetadata: {name: agency-c-0}\nspec: {agency: agency-b}\n";
    fs::write(it.b.path("git/more.yaml"), node).unwrap();
    it.b.backend.apply(&it.b.path("git"), &[], false).await.unwrap();
    assert!(it.b.bundle().contains("agency-c-0"));
    it.a.receive(it.b.bundle());
    let invitation = it.a.runs("invite agency-c", "").await;
    assert!(invitation.contains("agency-b-0") && !invitation.contains("agency-c-0"));
    applicant(&invitation, "").await;
}

#[tokio::test]
async fn altered_invitation_fails_on_the_applicants_phrase() {
    let it = Founding::new("").await;
    let id = json!(Letter::read(&it.application).unwrap())["invitation"].clone();
    let altered = forged(&it.invitation, |it| it["expires"] = json!("2999-01-01T00:00:00Z"));
    let (deceived, application) = applicant(&altered, "").await;
    let covered = forged(&application, |it| it["invitation"] = id);
    it.a.refuses(&admit(&deceived), &covered, "the phrase is not").await;
    let with_own = format!("admit FILE {}", deceived.phrase());
    it.a.refuses(&with_own, &covered, "application phrase").await;

    // A second `join` must not vouch for terms that the folder lacks.
    let issuing = forged(&it.invitation, |it| {
        it["terms"]["trust"]["issuing"] = json!("ab".repeat(32))
    });
    let recovery = forged(&it.invitation, |it| {
        it["terms"]["spec"]["recovery"] = json!({"height": 1})
    });
    for other in [issuing, recovery] {
        deceived.refuses("join FILE", &other, "other terms").await;
    }
    let application = deceived.runs("join FILE", &it.invitation).await;
    it.a.runs(&admit(&deceived), &application).await;
}

#[tokio::test]
async fn members_authenticate_each_other_despite_the_registrar() {
    let it = Founding::new("").await;
    it.finish().await;
    let invitation = it.a.runs("invite agency-c", "").await;
    let (true_c, _) = applicant(&invitation, "").await;
    // The registrar certifies a key of its own under C's name.
    let false_c = it.third("").await;
    it.b.refuses("approve agency-c", "", "new to you").await;
    it.b.refuses(
        &format!("approve agency-c {}", true_c.phrase()),
        "",
        "the phrase is not",
    )
    .await;
    // And it shows that key to D as C's.
    it.a.receive(false_c.bundle());
    fs::write(it.a.path("git/from-agency-b.yaml"), it.b.bundle()).unwrap();
    let invitation = it.a.runs("invite agency-d", "").await;
    let join = |c: &Company| format!("join FILE {}", c.phrase());
    Company::new().refuses(&join(&true_c), &invitation, "forged").await;
    Company::new().runs(&join(&false_c), &invitation).await;
}

#[tokio::test]
async fn group_starts_only_on_equal_signed_genesis_hashes() {
    let it = Founding::new("").await;
    assert!(!it.a.has_started() && !it.b.has_started());
    let other_terms = forged(&it.invitation, |it| {
        it["terms"]["spec"]["genesis"]["gasLimit"] = json!(20_000_000)
    });
    let (deceived, application) = applicant(&other_terms, "").await;
    it.a.refuses(&admit(&deceived), &application, "another invitation")
        .await;
    let id = json!(Letter::read(&it.application).unwrap())["invitation"].clone();
    let covered = forged(&application, |it| it["invitation"] = id);
    it.a.refuses(
        &admit_for(&deceived, &it.invitation),
        &covered,
        "has not signed the genesis",
    )
    .await;
    let fewer = forged(&it.application, |it| it["sealers"] = json!(["agency-b-0"]));
    it.a.refuses(&admit(&it.b), &fewer, "has not signed the genesis").await;

    let welcome = it.a.runs(&admit(&it.b), &it.application).await;
    let unsigned = forged(&welcome, |it| {
        it["objects"][0]["spec"]["external"]["genesis"] = json!([])
    });
    it.b.refuses(&accept(&it.a), &unsigned, "has not signed the genesis")
        .await;
    assert!(it.a.has_started() && !it.b.has_started());
    it.b.runs(&accept(&it.a), &welcome).await;
    assert!(it.b.has_started());
}

#[tokio::test]
async fn no_agency_votes_for_what_it_has_not_declared() {
    let it = Founding::new("").await;
    it.finish().await;
    let removal = "  agreed:\n    members:\n      - {node: agency-b-0, role: Free, change: 1} # mine\n  groupId:";
    it.a.edit("git/group-1.yaml", "  groupId:", removal);
    let invitation = it.a.runs("invite agency-c", "").await;
    let planted = forged(&invitation, |it| it["terms"]["spec"]["agreed"] = json!({}));
    Company::new().refuses("join FILE", &planted, "spec.agreed").await;

    let c = it.third("--nodes 3").await;
    assert!(c.read("git/group-1.yaml").contains("agency-c-2") && !c.read("git/group-1.yaml").contains("Free"));
    assert!(
        !it.a.read("git/group-1.yaml").contains("agency-c"),
        "admit declares nothing"
    );
    it.a.refuses("approve agency-c", "", "--allow-more").await;
    it.a.runs("approve agency-c --allow-more --no-apply", "").await;
    let group = it.a.read("git/group-1.yaml");
    assert!(
        group.contains("agency-c-2") && group.contains("agency: agency-c") && group.contains("# mine"),
        "{group}"
    );
}

#[tokio::test]
async fn replays_are_refused() {
    let it = Founding::new("").await;
    let welcome = it.finish().await;
    let (second, application) = applicant(&it.invitation, "").await;
    it.a.refuses(&admit(&second), &application, "has been used").await;
    second.refuses(&accept(&it.a), &welcome, "another key").await;
    it.b.refuses("join FILE", &it.invitation, "has been used").await;
    let (other, _) = registrar("").await;
    other
        .refuses(&admit(&it.b), &it.application, "another invitation")
        .await;
    // C's first request, after a vote has removed it.
    let c = it.third("").await;
    let removal = "  agreed:\n    members: [{node: agency-c-0, role: Free, change: 2}]\n  groupId:";
    it.b.edit("git/group-1.yaml", "  groupId:", removal);
    it.b.refuses(&format!("approve agency-c {}", c.phrase()), "", "older than your entry")
        .await;
}

#[tokio::test]
async fn bad_files_are_refused_and_change_nothing() {
    let it = Founding::new("").await;
    let a = &it.a;
    let b = &it.b;
    let new = Company::new();
    let expired = forged(&it.invitation, |it| it["expires"] = json!("2020-01-01T00:00:00Z"));
    let own_object = forged(&it.invitation, |it| {
        it["objects"][1]["spec"] = json!({"agency": "agency-b"})
    });
    for (file, words) in [
        (expired.clone(), "expired"),
        (it.invitation.replace("chainId: 7", "chainId: 8"), "altered"),
        (own_object, "other objects"),
        (it.application.clone(), "the order is"),
        ("a: [".to_owned(), "no invitation"),
        (" ".repeat(5 << 20), "more than"),
    ] {
        new.refuses("join FILE", &file, words).await;
    }
    new.refuses("join FILE --agency agency-c", &it.invitation, "is for agency-b")
        .await;
    a.refuses("join FILE", &it.invitation, "is for agency-b").await;
    a.refuses(&admit(b), &it.invitation, "the order is").await;
    a.refuses("admit FILE --phrase 123", &it.application, "35 digits").await;
    a.refuses(
        &format!("admit FILE --phrase {:035}", 1),
        &it.application,
        "typing error",
    )
    .await;
    b.refuses(&accept(a), &it.application, "the order is").await;
    b.refuses("invite agency-c", "", "only the registrar").await;
    a.refuses("invite agency-c", "", "Admit agency-b first").await;
    a.refuses("init other", "", "already").await;

    // The registrar's copy decides the date.
    fs::write(a.path("git/agency-b.invited"), &expired).unwrap();
    let Letter::Invitation(old) = Letter::read(&expired).unwrap() else {
        panic!()
    };
    let late = forged(&it.application, |it| it["invitation"] = json!(old.id()));
    a.refuses(&admit_for(b, &expired), &late, "expired").await;
    let application = b.runs("join FILE", &a.runs("invite agency-b", "").await).await;
    let welcome = a.runs(&admit(b), &application).await;
    new.refuses(&accept(a), &welcome, "begin with").await;
    a.refuses(&accept(a), &welcome, "is for agency-b").await;
}

#[tokio::test]
async fn repeated_command_refuses_options_that_it_would_drop() {
    let same = "--nodes 2 --advertise {node}.example --storage 5Gi";
    let (a, invitation) = registrar(same).await;
    let (b, _) = applicant(&invitation, same).await;
    let init = "init trade --agency agency-a";
    for (company, command) in [(&a, init), (&b, "join FILE")] {
        company.runs(&format!("{command} {same}"), &invitation).await;
        for (option, words) in [
            ("--advertise other.example", "set spec.p2p of Node/"),
            ("--storage 9Gi", "in nodes.yaml to 9Gi"),
            ("--nodes 3", "--nodes differs"),
            ("--nodes one,two", "--nodes differs"),
        ] {
            company
                .refuses(&format!("{command} {option}"), &invitation, words)
                .await;
        }
    }
    a.refuses(&format!("{init} --sm"), "", "spec.cryptography").await;
    a.refuses(&format!("{init} --alone"), "", "group-1.draft").await;
}

#[tokio::test]
async fn join_names_the_field_that_a_new_invitation_changes() {
    let it = Founding::new("").await;
    it.a.edit("git/group-1.draft", "threshold: 50", "threshold: 66");
    let corrected = it.a.runs("invite agency-b", "").await;
    let words = "spec.genesis.committee.threshold is 66 in the invitation";
    it.b.refuses("join FILE", &corrected, words).await;
}

#[tokio::test]
async fn registrar_with_one_node_admits_a_default_application() {
    let it = Founding::new("--nodes 1").await;
    it.a.runs(&admit(&it.b), &it.application).await;
}

#[tokio::test]
async fn commands_can_be_repeated_and_keep_edits() {
    let a = Company::new();
    let b = Company::new();
    a.runs("init trade --agency agency-a --advertise a.example:4000", "")
        .await;
    assert!(a.read("git/nodes.yaml").contains("a.example:4001"));
    a.edit("git/consortium.yaml", "  registrar:\n", "  registrar: # ours\n");
    a.edit(
        "git/group-1.draft",
        "  genesis:\n",
        "  genesis:\n    state: MPT # for proofs\n",
    );
    a.runs("init trade --agency agency-a", "").await;
    let invitation = a.runs("invite agency-b", "").await;
    assert_eq!(a.runs("invite agency-b", "").await, invitation);

    assert_eq!(b.runs("join FILE --no-apply", &invitation).await, "");
    assert!(!b.path("state").exists());
    b.edit("git/agency.yaml", "spec:\n", "spec:\n  approval: Manual # by hand\n");
    b.backend.apply(&b.path("git"), &[], false).await.unwrap();
    let application = b.runs("join FILE --no-apply", &invitation).await;
    assert_eq!(b.runs("join FILE", &invitation).await, application);
    let welcome = a.runs(&admit(&b), &application).await;
    b.runs(&accept(&a), &welcome).await;

    let before = [a.files(), b.files()];
    assert_eq!(a.runs(&admit(&b), &application).await, welcome);
    b.runs(&accept(&a), &welcome).await;
    assert_eq!([a.files(), b.files()], before);
    assert!(a.read("git/consortium.yaml").contains("# ours") && a.read("git/group-1.yaml").contains("# for proofs"));
    assert!(b.read("git/agency.yaml").contains("# by hand") && b.read("git/group-1.yaml").contains("MPT"));
}

#[tokio::test]
async fn accept_requires_the_phrase_of_every_member() {
    let it = Founding::new("").await;
    it.finish().await;
    let (c, application) = applicant(&it.a.runs("invite agency-c", "").await, "").await;
    let welcome = it.a.runs(&admit(&c), &application).await;
    c.refuses("accept FILE", &welcome, "--phrase").await;
    c.refuses(&accept(&it.a), &welcome, "PHRASE OF agency-b").await;
    c.refuses(&accept(&it.b), &welcome, "PHRASE OF agency-a").await;
}

#[tokio::test]
async fn approve_without_a_phrase_refuses_another_key_under_a_known_name() {
    let it = Founding::new("").await;
    it.finish().await;
    let (_, application) = applicant(&it.a.runs("invite agency-c", "").await, "").await;
    fs::write(it.b.path("git/c.yaml"), to_yaml(&objects(&application)[0]).unwrap()).unwrap();
    // The registrar certifies a key of its own under C's name.
    it.third("").await;
    it.b.refuses("approve agency-c --no-apply", "", "new to you").await;
}
