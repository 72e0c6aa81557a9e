//! The command `lock-out`, which takes an agency's nodes away from an intruder who has read its keys
//! (docs/guides/break-in.md).
//!
//! The order of its steps matters:
//!
//! 1. It revokes the keys that the agency can replace alone, including those of the HSMs' signers, and waits until every
//!    running node has confirmed that.
//! 2. It voids the votes that were signed until now. Any earlier, the intruder could have the signer sign new ones.
//! 3. It starts the replacement of the CA key. Any earlier, the intruder could have the signer use the new key too.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use althing_crds::v1alpha1::{AccessRecord, Agency, KEY_IN_FILE};
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{AgencyName, NodeName};
use althing_planner::plan::Identity;
use anyhow::{Context, ensure};
use clap::Args;
use serde::Serialize;
use serde_json::json;

use crate::backend::Backend;
use crate::founding::Common;
use crate::revocation::{AgencyManifest, confirm, confirmed_by, written_lines};
use crate::status::{Platform, StatusClient};
use crate::terminal::output::{self, Format};
use crate::terminal::progress::Progress;
use crate::terminal::wrap::{WIDTH, wrap};
use crate::vote::void_earlier_votes;

/// How long voiding the votes is retried. A signer with a new key may need some of that time to log in to its HSM.
const VOTES_TIMEOUT: Duration = Duration::from_secs(60);

/// The annotation on an Agency that says whether its last lock-out is [`STARTED`] or [`COMPLETE`]. It is written together
/// with the revoked keys, so `--resume` cannot mistake an earlier revocation for a lock-out.
const STAGE: &[&str] = &["metadata", "annotations", "althing.dev/lock-out"];
const STARTED: &str = "started";
const COMPLETE: &str = "complete";

/// The arguments of `lock-out`.
#[derive(Debug, Args)]
pub struct LockOutArgs {
    /// The agency whose keys were stolen
    #[arg(value_name = "AGENCY")]
    agency: String,
    /// Confirm that all applications of the agency will be refused until they get new certificates and tokens
    #[arg(long, conflicts_with = "resume")]
    yes: bool,
    /// Continue an earlier run, without revoking the new keys again
    #[arg(long)]
    resume: bool,
}

/// What `lock-out` has done, and what is left.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct Report {
    written: BTreeSet<PathBuf>,
    /// The running nodes, all of which refuse the old keys. `None` until the revocation has been applied.
    confirmed_by: Option<Vec<NodeName>>,
    done: Vec<String>,
    /// The steps that the agency must still take by itself.
    next: Vec<String>,
    /// The steps that need other agencies.
    needs_partners: Vec<String>,
}

/// Runs `lock-out`. Returns false if the votes could not be voided in some group, or the CA key is not being replaced.
///
/// # Errors
///
/// Fails without `--yes` or `--resume`, if the manifest cannot be written or applied, and if a running node does not
/// confirm the revocation in time.
pub async fn run<F: Args>(
    backend: Arc<dyn Backend>,
    args: &LockOutArgs,
    common: &Common<F>,
    format: Format,
) -> anyhow::Result<bool> {
    let applied = backend.applied().await?;
    let mut manifest = AgencyManifest::load(&*backend, &applied, common, Some(&args.agency))?;
    let name = manifest.name.clone();
    let command = |words: &str| backend.platform().command(&applied.namespace, words);
    let resume = format!(
        "repeat this command with --resume{}",
        if args.resume { "" } else { " in place of --yes" }
    );
    let agency = applied.agencies.get(&name);
    let record = agency.and_then(|it| it.status.as_ref()?.access.as_ref());
    let (agency, record) = agency.zip(record).with_context(|| {
        format!(
            "Agency {name} has no keys in namespace {} yet, or its status does not show them",
            applied.namespace
        )
    })?;
    ensure!(
        args.yes || args.resume,
        "this revokes all client keys and tokens of {name} for good, and its applications are refused until they get new ones. To go \
         ahead, add --yes"
    );
    ensure!(
        !args.resume || manifest.annotations.get(STAGE[2]).is_some_and(|it| it == STARTED),
        "nothing was done, because the manifest of Agency {name} shows no unfinished lock-out. To start one, give --yes in place of --resume"
    );
    let mut report = Report::default();
    let mut stolen = manifest.spec.revoked_keys.clone();
    if !args.resume {
        stolen = keys_to_revoke(record, &manifest);
        let mut fields = vec![(STAGE, json!(STARTED)), (&["spec", "revokedKeys"], json!(stolen))];
        if manifest.spec.client_keys.is_some() {
            fields.push((&["spec", "clientKeys"], json!({})));
        }
        let written = manifest.change(&*backend, &fields).await;
        report
            .written
            .extend(written.context("the lock-out is NOT complete. Correct the following, and repeat this command")?);
        if common.no_apply {
            report.next.push(format!(
                "Nothing is locked out yet. Have the manifest applied, and then {resume}."
            ));
            return report.show(format).map(|()| true);
        }
    }

    let timeout = Duration::from_secs(common.timeout);
    let is_replaced = |record: &AccessRecord| {
        let is_revoked = |hash| record.revoked_keys.contains(hash);
        stolen.iter().all(is_revoked) && !record.keys.values().any(is_revoked)
    };
    let nodes = confirm(&*backend, &name, timeout, is_replaced).await;
    let nodes = nodes.context(format!(
        "the lock-out is NOT complete. Correct the following, and {resume}"
    ))?;
    report.done.push(format!(
        "The nodes of {name} refuse all its earlier certificates, and all tokens that it has issued. {}",
        confirmed_by(&nodes)
    ));
    if applied.signers_beside(&name).next().is_some() {
        report
            .done
            .push("All earlier references to keys in an HSM are invalid.".to_owned());
    }
    report.confirmed_by = Some(nodes);

    let are_votes_void = void_votes(&StatusClient::new(Arc::clone(&backend)), &name, &mut report).await;

    let fields = [
        (STAGE, json!(COMPLETE)),
        (&["spec", "caKey"], json!(unused_ca_key(agency))),
    ];
    let written = manifest.change(&*backend, &fields).await;
    let is_complete = are_votes_void && written.is_ok();
    match written {
        Ok(files) => {
            report.written.extend(files);
            let apply = "Have the manifest applied again, which generates a new CA key.";
            report.next.extend(common.no_apply.then(|| apply.to_owned()));
        }
        Err(error) => report.next.push(format!(
            "The CA key is not being replaced yet: {}. Correct that, and apply the manifest with a raised spec.caKey.",
            crate::describe_error(&error)
        )),
    }
    report
        .next
        .extend(own_steps(agency, &name, backend.platform(), &command));
    report.needs_partners = partner_steps(&applied, agency, &name);
    report.show(format).map(|()| is_complete)
}

/// Returns the new value of `spec.revokedKeys`: its present entries, and every key that is in use or that the folder lists.
fn keys_to_revoke(record: &AccessRecord, manifest: &AgencyManifest) -> Vec<String> {
    let listed = manifest.spec.client_keys.iter();
    let listed = listed.flat_map(|it| it.administrators.iter().chain(&it.applications));
    let in_use = record.keys.values().chain(&record.listed_keys).chain(listed);
    let mut seen = BTreeSet::new();
    let all = manifest.spec.revoked_keys.iter().chain(in_use);
    all.filter(|hash| seen.insert(*hash)).cloned().collect()
}

/// Returns a number above those of all the agency's CA keys. The intruder may know any stored key, even one that has no
/// certificate yet.
fn unused_ca_key(agency: &Agency) -> i64 {
    let numbers = agency.status.iter().flat_map(|it| [it.ca_key, it.next_ca_key]);
    numbers.flatten().max().unwrap_or(1) + 1
}

/// Voids the agency's earlier votes in all its groups, and adds the result to `report`. Returns whether all are void.
async fn void_votes(client: &StatusClient, agency: &AgencyName, report: &mut Report) -> bool {
    let start = Instant::now();
    let mut progress = Progress::new();
    let result = loop {
        progress.waiting_since(start, "voiding the earlier votes");
        let result = void_earlier_votes(client, agency).await;
        let is_done = result.as_ref().is_ok_and(|all| all.iter().all(|it| it.error.is_none()));
        if is_done || start.elapsed() > VOTES_TIMEOUT {
            break result;
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    };
    progress.finish();
    match result {
        Ok(groups) => {
            let (void, open): (Vec<_>, Vec<_>) = groups.iter().partition(|it| it.error.is_none());
            report.done.extend(void.iter().map(|it| format!("Group {it}.")));
            report.next.extend(open.iter().map(|it| format!("Group {it}.")));
            open.is_empty()
        }
        Err(error) => {
            report.next.push(format!(
                "Earlier votes may still count: {}. Correct that, and run the command `vote --withdraw-all --as {agency}`.",
                crate::describe_error(&error)
            ));
            false
        }
    }
}

/// Lists what the agency must still do by itself.
fn own_steps(agency: &Agency, name: &AgencyName, platform: Platform, command: &dyn Fn(&str) -> String) -> Vec<String> {
    let trust = match platform {
        Platform::Machine => String::new(),
        Platform::Cluster => format!(" Clients with a token also need the new ca.crt from the Secret {name}-sdk."),
    };
    let mut steps = vec![format!(
        "Give your applications new certificates ({}) and new tokens ({}).{trust}",
        command(&format!("sdk {name} --out DIR")),
        command(&format!("token create SUBJECT --as {name}"))
    )];
    let tokens = agency.spec.tokens.clone().unwrap_or_default();
    let issuers = tokens.issuers.iter().map(|it| it.url.clone());
    let accounts = tokens
        .service_accounts
        .iter()
        .map(|it| format!("the ServiceAccount {}/{}", it.namespace, it.name));
    let trusted: Vec<_> = issuers.chain(accounts).collect();
    if !trusted.is_empty() {
        steps.push(format!(
            "Your nodes still accept the tokens of {}. Check that you have added these yourself, and revoke what the intruder may hold.",
            trusted.join(", ")
        ));
    }
    steps
}

/// Lists what only the other agencies can repair.
fn partner_steps(applied: &NamespaceManifests, agency: &Agency, name: &AgencyName) -> Vec<String> {
    let is_in_hsm = |identity: Identity| {
        let place = agency.status.as_ref().and_then(|it| it.keys.get(&identity.to_string()));
        place.is_some_and(|place| place != KEY_IN_FILE)
    };
    let mut steps = vec![if is_in_hsm(Identity::Governance(name.clone())) {
        "The governance key: the intruder may hold votes for FISCO's contracts, and other transactions, that the HSM has signed for later. \
         They stay valid until a vote has moved your seat and permissions to a new key."
            .to_owned()
    } else {
        "The governance key: the intruder can have copied it, and can then vote as you through a partner's node until a vote has moved your \
         seat and permissions to a new key."
            .to_owned()
    }];
    let nodes = applied.nodes.iter().filter(|(_, it)| it.spec.agency == name.as_str());
    let copied = nodes
        .map(|(node, _)| node)
        .filter(|node| !is_in_hsm(Identity::Node((*node).clone())));
    let copied: Vec<_> = copied.map(NodeName::as_str).collect();
    if !copied.is_empty() {
        steps.push(format!(
            "The keys of {}: with a copy, the intruder can connect as such a node and fetch its groups' blocks, until a vote has replaced \
             the node. Your own nodes refuse one that is no sealer as soon as you list it in their spec.p2p.deny.",
            copied.join(", ")
        ));
    }
    steps.push(format!(
        "The CA key: the registrar must certify the new one, each partner must confirm it, and the registrar then revokes the old one. \
         The status of Agency {name} shows what is awaited."
    ));
    let consortium = applied.consortiums.get(agency.spec.consortium.as_str());
    if consortium.is_some_and(|it| it.spec.registrar.is_some()) {
        steps.push("The chain key, which is in this namespace: each partner must confirm its successor.".to_owned());
    }
    for bridge in applied
        .bridges
        .keys()
        .filter(|it| applied.agents_of(it).any(|agent| agent.agency() == name))
    {
        steps.push(format!(
            "The key of your agent in Bridge {bridge}: pause the bridge, and have its signers changed."
        ));
    }
    steps
}

impl Report {
    fn show(&self, format: Format) -> anyhow::Result<()> {
        if format == Format::Json {
            return output::json(self);
        }
        let mut text = written_lines(&Vec::from_iter(self.written.iter().cloned()));
        let sections = [
            ("Done:", &self.done),
            ("Next, by yourself:", &self.next),
            (
                "Only with your partners (docs/guides/break-in.md):",
                &self.needs_partners,
            ),
        ];
        for (heading, items) in sections.into_iter().filter(|(_, items)| !items.is_empty()) {
            text += &format!("\n{heading}\n");
            for item in items {
                text += &format!("- {}\n", wrap(item, WIDTH - 2).join("\n  "));
            }
        }
        output::text(&text)
    }
}
