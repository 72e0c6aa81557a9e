//! The registrar revokes with `revoke`, and a partner adopts its list.

use std::fs;
use std::sync::Arc;

use althing_cli::backend::Backend;
use althing_cli::terminal::output::Format;
use althing_cli::{describe_error, members};
use clap::Parser;
use serde_json::{Value, json};

use super::testing::{Company, Founders};
use crate::program::StartOptions;

#[derive(Parser)]
struct Line {
    #[command(subcommand)]
    command: members::Command<StartOptions>,
}

/// Runs `revoke` with `options`, in which `FILE` stands for the company's file `list`.
async fn revoke(company: &Company, options: &str) -> Result<(), String> {
    let options = options.replace("FILE", &company.path("list").display().to_string());
    let line = format!(
        "althing revoke {options} --timeout 0 -f {}",
        company.path("git").display()
    );
    let line = Line::parse_from(shlex::split(&line).unwrap());
    let backend: Arc<dyn Backend> = company.backend.clone();
    let done = Box::pin(members::run(&backend, &line.command, Format::Table)).await;
    done.map(drop).map_err(|error| describe_error(&error))
}

async fn refuses(company: &Company, options: &str, words: &str) {
    let before = company.files();
    let error = revoke(company, options).await.unwrap_err();
    assert!(error.contains(words), "{error}");
    assert_eq!(company.files(), before);
}

async fn signed_list(registrar: &Company, options: &str) -> String {
    revoke(registrar, &format!("{options} --out FILE")).await.unwrap();
    registrar.read("list")
}

#[tokio::test]
async fn registrar_extends_its_list_only_when_confirmed() {
    let founders = Founders::new(3, "").await;
    founders.finish().await;
    let [a, b, _] = &founders.all[..] else { panic!() };
    refuses(a, "--out FILE", "nothing is revoked yet").await;
    refuses(a, "--agency agency-c --out FILE", "for good: agency agency-c").await;
    refuses(a, "--agency agency-a --yes --out FILE", "your own agency").await;
    refuses(a, "--agency nobody --yes --out FILE", "no Agency with this name").await;
    refuses(a, "--node nobody --yes --out FILE", "no Node with this name").await;
    refuses(b, "--agency agency-c --yes", "only the registrar").await;

    let first = signed_list(a, "--agency agency-c --yes").await;
    assert_eq!(signed_list(a, "--agency agency-c").await, first);
    assert_eq!(signed_list(a, "").await, first);
    let second = signed_list(a, "--node agency-b-0 --yes").await;
    let [first, second] = [first, second].map(|it| serde_yaml::from_str::<Value>(&it).unwrap());
    assert_eq!([&first["sequence"], &second["sequence"]], [1, 2]);
    assert_eq!(second["accounts"], first["accounts"]);
    let applied = a.backend.applied().await.unwrap();
    let account = applied.agencies["agency-c"].status.clone().unwrap().governance_account;
    assert_eq!(second["accounts"], json!([account.unwrap().to_lowercase()]));
    assert_eq!(second["nodeIds"].as_array().unwrap().len(), 1);
}

#[tokio::test]
async fn partner_adopts_only_a_signed_and_newer_list() {
    let founders = Founders::new(3, "").await;
    founders.finish().await;
    let [a, b, _] = &founders.all[..] else { panic!() };
    let first = signed_list(a, "--agency agency-c --yes").await;
    let second = signed_list(a, "--node agency-b-0 --yes").await;
    let receive = |text: &str| fs::write(b.path("list"), text).unwrap();

    receive("-----BEGIN PRIVATE KEY-----");
    refuses(b, "--list FILE --yes", "not a revocation list").await;
    receive(&first.replace("sequence: 1", "sequence: 3"));
    refuses(b, "--list FILE --yes", "spec.revocations.signature").await;
    receive(&second);
    refuses(b, "--list FILE", "your own node agency-b-0").await;
    revoke(b, "--list FILE --yes").await.unwrap();
    assert!(b.read("git/consortium.yaml").contains("revocations"));
    revoke(b, "--list FILE").await.unwrap();
    receive(&first);
    refuses(b, "--list FILE --yes", "lacks entries of your list 2").await;
}
