//! A partner confirms an agency's new governance key from a file.

use std::fs;
use std::sync::Arc;

use althing_cli::backend::Backend;
use althing_cli::bundle::ImportArgs;
use althing_cli::bundle::import::{ImportPlan, plan_import};
use althing_cli::phrase::Phrase;
use althing_cli::status::NamespaceStatus;
use althing_cli::terminal::output::Format;
use althing_cli::vote::Choice;
use althing_cli::{describe_error, members};
use althing_crds::v1alpha1::Agency;
use althing_local_edge::LocalView;
use althing_planner::exchange::bundle_gossip::manifests_of;
use althing_planner::exchange::confirmed_keys::ClaimedKeys;
use althing_planner::pki::inspect;
use clap::Parser;
use serde_json::json;

use super::testing::{Company, Founders, gossip};
use crate::program::StartOptions;

/// What agency-b publishes after raising `spec.governanceKey`.
struct Announcement {
    bundle: String,
    keys: ClaimedKeys,
    phrase: Phrase,
}

async fn announce(company: &Company, number: u16) -> Announcement {
    let before = if number == 2 {
        String::new()
    } else {
        format!("  governanceKey: {}\n", number - 1)
    };
    let text = company.read("git/agency.yaml");
    let raised = text.replacen(
        &format!("spec:\n{before}"),
        &format!("spec:\n  governanceKey: {number}\n"),
        1,
    );
    fs::write(company.path("git/agency.yaml"), raised).unwrap();
    company.reconcile().await;
    let status = company.backend.applied.lock().unwrap().agencies["agency-b"]
        .status
        .clone();
    let request = status.unwrap().certificate_signing_request.unwrap();
    let spec = json!({"consortium": "trade", "external": {"certificateSigningRequest": request}});
    let applicant = Agency::new("agency-b", serde_json::from_value(spec).unwrap());
    Announcement {
        bundle: manifests_of(&company.records()["agency-b"]).unwrap(),
        keys: ClaimedKeys::read(&request).unwrap(),
        phrase: Phrase::of("agency-b", &applicant).unwrap(),
    }
}

fn import(
    company: &Company,
    bundle: &str,
    phrase: Option<&Phrase>,
    new_key: Option<String>,
) -> anyhow::Result<ImportPlan> {
    fs::write(company.path("bundle.yaml"), bundle)?;
    let args = ImportArgs {
        file: company.path("bundle.yaml"),
        joins: vec![],
        phrases: phrase.into_iter().cloned().collect(),
        new_keys: new_key.into_iter().map(|it| it.parse().unwrap()).collect(),
    };
    plan_import(&company.backend.applied.lock().unwrap(), &args)
}

#[tokio::test]
async fn only_the_phrase_of_the_newest_key_confirms_an_account() {
    let founders = Founders::new(2, "").await;
    founders.finish().await;
    let [a, b] = &founders.all[..] else { unreachable!() };
    let given_up = announce(b, 2).await;
    let newest = announce(b, 3).await;

    for phrase in [None, Some(&given_up.phrase)] {
        assert!(
            import(a, &newest.bundle, phrase, None)
                .unwrap()
                .confirmations()
                .is_empty()
        );
    }
    let hash = format!("agency-b={}", inspect::key_hash(&newest.keys.ca_key));
    let refusal = describe_error(&import(a, &newest.bundle, None, Some(hash)).err().unwrap());
    assert!(refusal.contains("by the agency's phrase"), "{refusal}");

    let namespace = a.backend.applied.lock().unwrap().namespace.clone();
    for announcement in [&given_up, &newest] {
        let plan = import(a, &announcement.bundle, Some(&announcement.phrase), None).unwrap();
        plan.confirmations()[0].write_into(&a.path("git"), &namespace).unwrap();
        a.reconcile().await;
        let status = a.backend.applied.lock().unwrap().agencies["agency-b"]
            .status
            .clone()
            .unwrap();
        assert_eq!(status.governance_account, Some(announcement.keys.account.to_string()));
    }
    let refusal = describe_error(&import(a, &given_up.bundle, Some(&given_up.phrase), None).err().unwrap());
    assert!(refusal.contains("never returns"), "{refusal}");

    // The manifests still have the old account, which must not enter the phrase that new members compare.
    gossip(&[a, b]).await;
    for company in [a, b] {
        company.runs("phrase", &[]).await;
    }
    assert_eq!(a.shown_phrase(), b.shown_phrase());
}

#[tokio::test]
async fn phrase_of_the_replaced_key_is_recognised() {
    let founders = Founders::new(2, "").await;
    founders.finish().await;
    let [a, b] = &founders.all[..] else { unreachable!() };
    let old = b.read("git/phrase.txt").parse().unwrap();
    let new = announce(b, 2).await.phrase;
    gossip(&[a, b]).await;
    let mut seen = a.observation();
    seen.statuses = LocalView::new(&a.path("state"))
        .statuses(&seen.index.namespace)
        .unwrap();
    let id = NamespaceStatus::of(&seen).approvals[0].id;
    *a.backend.observation.lock().unwrap() = Some(seen);
    let heard = |phrase| Choice {
        phrase: Some(phrase),
        ..Choice::default()
    };
    a.refuses_vote(id, &heard(old), "that is being replaced").await;
    a.adopts(id, &heard(new)).await.unwrap();
}

#[tokio::test]
async fn replacement_rewrites_the_phrase_file() {
    #[derive(Parser)]
    struct Line {
        #[command(subcommand)]
        command: members::Command<StartOptions>,
    }
    let founders = Founders::new(2, "").await;
    founders.finish().await;
    let b = &founders.all[1];
    let new = announce(b, 2).await.phrase;
    let mut seen = b.observation();
    seen.chains.clear();
    *b.backend.observation.lock().unwrap() = Some(seen);
    let folder = b.path("git").display().to_string();
    let line = Line::parse_from(["althing", "replace-key", "agency-b", "--resume", "-f", &folder]);
    let backend: Arc<dyn Backend> = b.backend.clone();
    Box::pin(members::run(&backend, &line.command, Format::Table))
        .await
        .unwrap();
    assert_eq!(b.read("git/phrase.txt"), format!("{new}\n"));
}
