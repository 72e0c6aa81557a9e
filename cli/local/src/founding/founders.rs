//! The rules of trust for the founders of a group (ADR 0089), and bad input.

use std::fs;

use althing_cli::founding::letter::Letter;
use althing_cli::phrase::Phrase;
use althing_cli::yaml_text::to_yaml;
use serde_json::{Value, json};

use super::testing::{Company, Founders, applicant, contents, forged, gossip, leave_out};

/// Returns the phrase that `accept` shows to a founder for a welcome, and checks that showing it changes nothing.
async fn shown(company: &Company, welcome: &str) -> anyhow::Result<String> {
    let before = company.files();
    company.tries("accept FILE", &[welcome]).await?;
    assert_eq!(company.files(), before);
    Ok(format!("accept FILE --no-wait {}", company.shown_phrase()))
}

#[tokio::test]
async fn group_starts_when_the_last_of_four_founders_has_accepted() {
    for edition in ["", "--sm"] {
        let it = Founders::new(4, edition).await;
        let all = Vec::from_iter(&it.all);
        let (welcome, accept) = it.admit().await;
        for company in &all {
            assert_eq!(shown(company, &welcome).await.unwrap(), accept);
        }
        for company in &all[1..] {
            company.runs(&accept, &[&welcome]).await;
        }
        gossip(&all).await;
        assert!(all.iter().all(|it| !it.has_started()));
        all[3]
            .refuses(&accept.replace("--no-wait", ""), &[&welcome], "waits for agency-a")
            .await;
        all[0].runs(&accept, &[&welcome]).await;
        gossip(&all).await;
        assert!(all.iter().all(|it| it.has_started()));

        let files = all.iter().flat_map(|it| it.files());
        let (folders, states): (Vec<_>, Vec<_>) = files.partition(|(path, _)| path.parent().unwrap().ends_with("git"));
        let sent = it.invitations.iter().chain(&it.applications).chain([&welcome]).cloned();
        let public: String = folders.into_iter().map(|(_, text)| text).chain(sent).collect();
        let keys: Vec<_> = states.iter().filter(|(_, text)| text.contains("PRIVATE KEY")).collect();
        assert!(keys.len() > 10 && !public.contains("PRIVATE KEY"));
        // The first line of each key holds the start of the secret.
        assert!(
            keys.iter()
                .all(|(_, key)| !public.contains(key.lines().nth(1).unwrap()))
        );
    }
}

#[tokio::test]
async fn other_terms_have_another_phrase() {
    let it = Founders::new(3, "").await;
    let (welcome, accept) = it.admit().await;
    let other = Founders::new(3, "").await;
    let false_one = other.admit().await.0;
    let root = contents(&false_one)["terms"]["trust"]["certificates"][0].clone();
    let second_root = forged(&welcome, |it| {
        let roots = &mut it["terms"]["trust"]["certificates"][0];
        *roots = json!(format!("{}{}", roots.as_str().unwrap(), root.as_str().unwrap()));
    });
    let changed = |path: &str, value: Value| forged(&welcome, |it| *it.pointer_mut(path).unwrap() = value);
    let fewer = forged(&welcome, |it| {
        leave_out(it, "agency-c");
        let genesis = &mut it["terms"]["spec"]["genesis"];
        genesis["sealers"].as_array_mut().unwrap().pop();
        genesis["committee"]["seats"].as_array_mut().unwrap().pop();
    });
    let b = &it.all[1];
    for file in [
        second_root,
        fewer,
        changed("/terms/spec/genesis/committee/seats/0/weight", json!(9)),
        changed("/terms/spec/genesis/sealers", json!(["agency-a-0"])),
        changed("/terms/spec/groupId", json!(2)),
        changed("/terms/group", json!("other")),
        changed(
            "/terms/spec/genesis/sealers",
            json!(["agency-c-0", "agency-b-0", "agency-a-0"]),
        ),
    ] {
        assert_ne!(shown(b, &file).await.unwrap(), accept);
        b.refuses(&accept, &[&file], "different files").await;
    }
    b.refuses(&accept, &[&false_one], "another key for agency-b").await;
    b.refuses(&accept, &[&changed("/terms/chainId", json!(8))], "chain id")
        .await;
    let planted = forged(&welcome, |it| it["terms"]["spec"]["agreed"] = json!({}));
    b.refuses(&accept, &[&planted], "spec.agreed").await;
    let moved = contents(&welcome).to_string().replace("127.0.0.1", "thief.example");
    let moved = serde_json::from_str(&moved).unwrap();
    b.refuses(&accept, &[&forged(&welcome, |it| *it = moved)], "signature")
        .await;
}

#[tokio::test]
async fn forged_founder_is_noticed_on_the_call_and_replaced() {
    let it = Founders::new(3, "").await;
    let [a, b, c] = it.all.as_slice() else { panic!() };
    let (thief, of_thief) = applicant(&it.invitations[1], "").await;
    let (welcome, accept) = it.admit_with("admit FILE", &[&it.applications[0], &of_thief]).await;
    c.refuses("accept FILE", &[&welcome], "somebody else has applied in your name")
        .await;
    thief.runs(&accept, &[&welcome]).await;
    gossip(&[a, &thief]).await;
    assert!(!a.has_started() && !thief.has_started());

    a.refuses("admit FILE", &[&it.applications[1]], "admit --without agency-c")
        .await;
    a.runs("admit --without agency-c", &[]).await;
    let invitation = a.runs("invite agency-c", &[]).await;
    let again = forged(&of_thief, |it| {
        let Letter::Invitation(invitation) = Letter::read(&invitation).unwrap() else {
            panic!()
        };
        it["invitation"] = json!(invitation.id());
    });
    a.refuses("admit FILE", &[&again], "revoked").await;
    let application = c.runs("join FILE", &[&invitation]).await;
    let (welcome, accept) = it.admit_with("admit FILE", &[&application]).await;
    for company in [a, b, c] {
        company.runs(&accept, &[&welcome]).await;
    }
    gossip(&[a, b, c]).await;
    assert!(a.has_started() && b.has_started() && c.has_started());
    let account = &contents(&of_thief)["objects"][0]["spec"]["external"]["governanceAccount"];
    let consortium = b.read("git/consortium.yaml").to_lowercase();
    assert!(
        consortium.contains(&account.as_str().unwrap().to_lowercase()),
        "{consortium}"
    );
}

#[tokio::test]
async fn founder_that_never_applies_is_dropped_only_on_request() {
    let it = Founders::new(3, "").await;
    let [a, b, _] = it.all.as_slice() else { panic!() };
    a.refuses("admit", &[], "--without agency-b,agency-c").await;
    a.refuses("admit FILE", &[&it.applications[0]], "--without agency-c")
        .await;
    let (welcome, accept) = it
        .admit_with("admit FILE --without agency-c", &[&it.applications[0]])
        .await;
    a.refuses("admit FILE", &[&it.applications[1]], "withdrawn").await;
    for company in [a, b] {
        company.runs(&accept, &[&welcome]).await;
    }
    gossip(&[a, b]).await;
    assert!(a.has_started() && b.has_started());
    a.refuses("admit --without agency-b", &[], "cannot be replaced").await;
}

#[tokio::test]
async fn founder_that_stops_after_the_call_is_dropped_with_a_new_phrase() {
    let it = Founders::new(3, "").await;
    let [a, b, c] = it.all.as_slice() else { panic!() };
    let (first, accept_first) = it.admit().await;
    for company in [a, b] {
        company.runs(&accept_first, &[&first]).await;
    }
    gossip(&[a, b]).await;
    let (second, accept_second) = it.admit_with("admit --without agency-c", &[]).await;
    b.refuses(&accept_first, &[&second], "different files").await;
    c.refuses("accept FILE", &[&second], "you are agency-c").await;
    let stripped = forged(&second, |it| drop(it["terms"]["revocations"].take()));
    b.refuses(&accept_second, &[&stripped], "different files").await;
    let unsigned = forged(&second, |it| it["terms"]["revocations"]["sequence"] = json!(999));
    b.refuses(&accept_second, &[&unsigned], "revocations were altered")
        .await;
    // C's late signature completes those that B has, and B's node gets the first group.
    c.runs(&accept_first, &[&first]).await;
    gossip(&[b, c]).await;
    assert!(b.has_started() && !a.has_started());

    for company in [a, b] {
        company.runs(&accept_second, &[&second]).await;
    }
    gossip(&[a, b]).await;
    assert!(a.has_started() && b.has_started());
    assert!(!b.path("git/from-agency-c.yaml").exists() && !b.path("git/group-1.yaml").exists());
    b.refuses(&accept_first, &[&first], "out of date").await;
}

#[tokio::test]
async fn closed_group_admits_exactly_the_founders_that_remain() {
    let it = Founders::new(3, "--closed").await;
    let [a, b, _] = it.all.as_slice() else { panic!() };
    let (first, accept_first) = it.admit().await;
    a.runs(&accept_first, &[&first]).await;
    assert_eq!(a.read("git/group-1.yaml").matches("agency/agency-c").count(), 3);

    let (second, accept_second) = it.admit_with("admit --without agency-c", &[]).await;
    for company in [a, b] {
        company.runs(&accept_second, &[&second]).await;
        let group: serde_json::Value = serde_yaml::from_str(&company.read("git/group-2.yaml")).unwrap();
        let founders = json!(["agency/agency-a", "agency/agency-b"]);
        let expected = json!({"read": founders, "send": founders, "deploy": founders});
        assert_eq!(group["spec"]["genesis"]["permissions"], expected);
    }
}

#[tokio::test]
async fn drop_without_apply_goes_on_only_when_the_old_genesis_is_gone() {
    let it = Founders::new(3, "").await;
    let [a, b, _] = it.all.as_slice() else { panic!() };
    let (first, accept_first) = it.admit().await;
    b.runs(&accept_first, &[&first]).await;
    a.refuses("admit --without agency-cc", &[], "agency-b,agency-c").await;
    let (second, accept) = it.admit_with("admit --without agency-c", &[]).await;
    for _ in 0..2 {
        b.runs(&format!("{accept} --no-apply"), &[&second]).await;
        assert!(
            b.read("report")
                .contains("the recorded genesis of group-1 must be deleted")
        );
        b.reconcile().await;
    }
    fs::remove_file(b.path("state/default/genesis/group-1.json")).unwrap();
    for company in [a, b] {
        company.runs(&accept, &[&second]).await;
    }
    gossip(&[a, b]).await;
    assert!(a.has_started() && b.has_started());
}

#[tokio::test]
async fn welcome_cannot_end_a_group_that_has_a_block() {
    let it = Founders::new(2, "").await;
    let welcome = it.finish().await;
    let b = &it.all[1];
    let next = forged(&welcome, |it| it["terms"]["group"] = json!("group-2"));
    b.refuses("accept FILE", &[&next], "you have the group group-1 already")
        .await;
    b.refuses(
        &format!("accept FILE --phrase {:070}", 0),
        &[&welcome],
        "different files",
    )
    .await;
    it.all[0].refuses("admit", &[], "has started").await;
}

#[tokio::test]
async fn founders_with_different_genesis_documents_start_nothing() {
    let it = Founders::new(3, "").await;
    let [a, b, c] = it.all.as_slice() else { panic!() };
    let (welcome, accept) = it.admit().await;
    let other = forged(&welcome, |it| {
        it["terms"]["spec"]["genesis"]["gasLimit"] = json!(20_000_000)
    });
    a.runs(&accept, &[&welcome]).await;
    b.runs(&accept, &[&welcome]).await;
    // C confirms its own phrase without the call.
    c.runs(&shown(c, &other).await.unwrap(), &[&other]).await;
    gossip(&[a, b, c]).await;
    assert!(it.all.iter().all(|it| !it.has_started()));
    c.runs(&accept, &[&welcome]).await;
    gossip(&[a, b, c]).await;
    gossip(&[a, b, c]).await;
    assert!(it.all.iter().all(Company::has_started));
}

#[tokio::test]
async fn altered_invitation_costs_the_applicant_no_keys() {
    let it = Founders::new(2, "").await;
    let root = contents(&Founders::new(2, "").await.invitations[0])["terms"]["trust"].clone();
    let altered = forged(&it.invitations[0], |it| it["terms"]["trust"] = root);
    let (b, application) = applicant(&altered, "").await;
    it.all[0]
        .refuses("admit FILE", &[&application], "another invitation")
        .await;
    let application = b.runs("join FILE", &[&it.invitations[0]]).await;
    let (welcome, accept) = it.admit_with("admit FILE", &[&application]).await;
    b.runs(&accept, &[&welcome]).await;
}

#[tokio::test]
async fn accept_shows_who_benefits_from_the_genesis() {
    let it = Founders::new(2, "").await;
    let deployer = format!("account/0x{}", "11".repeat(20));
    let funded = format!("0x{}", "22".repeat(20));
    let unfair = forged(&it.admit().await.0, |it| {
        let genesis = &mut it["terms"]["spec"]["genesis"];
        genesis["committee"]["seats"][0]["weight"] = json!(9);
        genesis["permissions"] = json!({"read": ["everybody"], "send": ["everybody"], "deploy": [deployer]});
        let decoys = (0..30).map(|it| format!("0x1{it:039}")).chain([funded.clone()]);
        genesis["accounts"] = decoys.map(|it| json!({"address": it, "balance": "1000"})).collect();
        genesis["consensus"] = json!({"type": "Raft"});
    });
    shown(&it.all[1], &unfair).await.unwrap();
    let report = it.all[1].read("report");
    for words in ["agency-a with weight 9", "decide a vote", "Raft", &deployer, &funded] {
        assert!(report.contains(words), "{words}: {report}");
    }
}

#[tokio::test]
async fn phrase_of_an_agency_covers_its_name_key_and_account() {
    let it = Founders::new(3, "").await;
    let phrase = |name, agency: &Value| Phrase::of(name, &serde_json::from_value(agency.clone()).unwrap()).unwrap();
    let [b, c] = [0, 1].map(|index| contents(&it.applications[index])["objects"][0].clone());
    let with = |field: &str, value: &Value| {
        let mut agency = b.clone();
        agency["spec"]["external"][field] = value.clone();
        phrase("b", &agency)
    };
    let genuine = phrase("b", &b);
    assert_ne!(phrase("c", &b), genuine);
    for field in ["governanceAccount", "certificateSigningRequest"] {
        assert_ne!(with(field, &c["spec"]["external"][field]), genuine);
    }
    assert_eq!(
        with("governanceAccount", &Value::Null),
        genuine,
        "the request names it too"
    );
}

#[tokio::test]
async fn altered_applications_are_refused() {
    let it = Founders::new(2, "").await;
    let a = &it.all[0];
    let application = &it.applications[0];
    let (_, of_thief) = applicant(&it.invitations[0], "").await;
    let moved = forged(application, |it| {
        it["objects"][1]["spec"]["external"]["address"] = json!("thief.example:1")
    });
    let with_node = forged(application, |it| {
        it["objects"][1] = contents(&of_thief)["objects"][1].clone()
    });
    for altered in [moved, with_node] {
        a.refuses("admit FILE", &[&altered], "signature").await;
    }
    let mut other = contents(application)["objects"][0].clone();
    other["metadata"]["name"] = json!("agency-x");
    fs::write(a.path("git/x.yaml"), to_yaml(&other).unwrap()).unwrap();
    a.refuses("admit FILE", &[application], "which Agency/agency-x has")
        .await;
}

#[tokio::test]
async fn bad_files_are_refused_and_change_nothing() {
    let it = Founders::new(2, "").await;
    let [a, b] = it.all.as_slice() else { panic!() };
    let invitation = &it.invitations[0];
    let application = &it.applications[0];
    let new = Company::new();
    let expired = forged(invitation, |it| it["expires"] = json!("2020-01-01T00:00:00Z"));
    for (file, words) in [
        (expired.clone(), "expired"),
        (invitation.replace("chainId: 7", "chainId: 8"), "altered"),
        (application.clone(), "the order is"),
        ("a: [".to_owned(), "no invitation"),
        (" ".repeat(5 << 20), "more than"),
    ] {
        new.refuses("join FILE", &[&file], words).await;
    }
    new.refuses("join FILE --agency agency-c", &[invitation], "is for agency-b")
        .await;
    new.refuses("join FILE --nodes agency-a-0", &[invitation], "other names")
        .await;
    a.refuses("join FILE", &[invitation], "is for agency-b").await;
    a.refuses("admit FILE", &[invitation], "the order is").await;
    a.refuses(
        &format!("admit FILE {}", b.phrase()),
        &[application],
        "leave out --phrase",
    )
    .await;
    b.refuses("accept FILE", &[application], "the order is").await;
    b.refuses("invite agency-c", &[], "only the registrar").await;
    a.refuses("init other", &[], "already").await;
    a.refuses("phrase", &[], "has not started").await;
    let other = Founders::new(2, "").await;
    other.all[0]
        .refuses("admit FILE", &[application], "another invitation")
        .await;

    // The registrar's copy decides the date.
    fs::write(a.path("git/agency-b.invited"), &expired).unwrap();
    let Letter::Invitation(old) = Letter::read(&expired).unwrap() else {
        panic!()
    };
    let late = forged(application, |it| it["invitation"] = json!(old.id()));
    a.refuses("admit FILE", &[&late], "expired").await;
    let application = b.runs("join FILE", &[&a.runs("invite agency-b", &[]).await]).await;

    let closed = "  genesis:\n    permissions: {read: [agency/nobody], send: [], deploy: []}\n";
    a.edit("git/group-1.draft", "  genesis:\n", closed);
    a.refuses("admit FILE", &[&application], "correct the manifest or draft")
        .await;
    a.edit("git/group-1.draft", "agency/nobody", "agency/agency-b");
    let (welcome, accept) = it.admit_with("admit FILE", &[&application]).await;
    new.refuses(&accept, &[&welcome], "begin with").await;
    b.refuses(&format!("accept FILE {}", b.phrase()), &[&welcome], "70 digits")
        .await;
    b.refuses(&format!("accept FILE --phrase {:070}", 1), &[&welcome], "typing error")
        .await;
    a.edit("git/group-1.draft", "threshold: 50", "threshold: 66");
    a.refuses(&accept, &[&welcome], "run `admit` again").await;
    b.runs(&accept, &[&welcome]).await;
    b.refuses("join FILE", &[invitation], "has been used").await;
}

#[tokio::test]
async fn repeated_command_refuses_options_that_it_would_drop() {
    let same = "--nodes 2 --advertise {node}.example --storage 5Gi";
    let init = "init trade --agency agency-a";
    let a = Company::new();
    a.runs(&format!("{init} {same}"), &[]).await;
    let invitation = a.runs("invite agency-b", &[]).await;
    let (b, _) = applicant(&invitation, same).await;
    for (company, command) in [(&a, init), (&b, "join FILE")] {
        company.runs(&format!("{command} {same}"), &[&invitation]).await;
        for (option, words) in [
            ("--advertise other.example", "set spec.p2p of Node/"),
            ("--storage 9Gi", "in nodes.yaml to 9Gi"),
            ("--nodes 3", "--nodes differs"),
            ("--nodes one,two", "--nodes differs"),
        ] {
            company
                .refuses(&format!("{command} {option}"), &[&invitation], words)
                .await;
        }
    }
    a.refuses(&format!("{init} --sm"), &[], "spec.cryptography").await;
    a.refuses(&format!("{init} --closed"), &[], "open to everybody").await;
    a.refuses(&format!("{init} --alone"), &[], "group-1.draft").await;
}

#[tokio::test]
async fn commands_can_be_repeated_and_keep_edits() {
    let a = Company::new();
    let b = Company::new();
    a.runs("init trade --agency agency-a --advertise a.example:4000", &[])
        .await;
    assert!(a.read("git/nodes.yaml").contains("a.example:4001"));
    a.edit("git/consortium.yaml", "  registrar:\n", "  registrar: # ours\n");
    a.edit(
        "git/group-1.draft",
        "  genesis:\n",
        "  genesis:\n    state: MPT # for proofs\n",
    );
    a.runs("init trade --agency agency-a", &[]).await;
    let invitation = a.runs("invite agency-b", &[]).await;
    assert_eq!(a.runs("invite agency-b", &[]).await, invitation);

    assert_eq!(b.runs("join FILE --no-apply", &[&invitation]).await, "");
    assert!(!b.path("state").exists());
    b.edit("git/agency.yaml", "spec:\n", "spec:\n  approval: Manual # by hand\n");
    b.reconcile().await;
    let application = b.runs("join FILE --no-apply", &[&invitation]).await;
    assert_eq!(b.runs("join FILE", &[&invitation]).await, application);
    let welcome = a.runs("admit FILE", &[&application]).await;
    let accept = format!("accept FILE --no-wait {}", a.shown_phrase());
    for company in [&a, &b] {
        company.runs(&accept, &[&welcome]).await;
    }

    let before = [a.files(), b.files()];
    a.runs("admit FILE", &[&application]).await;
    assert!(accept.ends_with(&a.shown_phrase()));
    for company in [&a, &b] {
        company.runs(&accept, &[&welcome]).await;
    }
    assert_eq!([a.files(), b.files()], before);
    assert!(a.read("git/consortium.yaml").contains("# ours") && a.read("git/group-1.yaml").contains("# for proofs"));
    assert!(b.read("git/agency.yaml").contains("# by hand") && b.read("git/group-1.yaml").contains("MPT"));
}
