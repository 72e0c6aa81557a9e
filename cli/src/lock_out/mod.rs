//! The command `lock-out`, which takes an agency's nodes away from an intruder who has read its keys
//! (docs/guides/break-in.md).
//!
//! The order of its steps matters:
//!
//! 1. It revokes the keys that the agency can replace alone, including those of the HSMs' signers, and waits until every
//!    running node has confirmed that.
//! 2. It voids the votes that were signed until now. Any earlier, the intruder could have the signer sign new ones.
//! 3. It starts the replacement of the CA key. Any earlier, the intruder could have the signer use the new key too.
//! 4. It starts new backups. Any earlier, a bucket that is down or a node that cannot restart would hold up the other steps.

mod backups;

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
use jiff::Timestamp;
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

/// The annotation on an Agency that has the value of `spec.lockOut` once that lock-out has started a new CA key.
const COMPLETED: &str = "althing.dev/completed-lock-out";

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

/// Runs `lock-out`. Returns false if the votes could not be voided in some group, the CA key is not being replaced, or
/// new backups have not been started.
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
    ensure!(
        args.yes || args.resume,
        "this revokes all client keys and tokens of {name} for good, and its applications are refused until they get new ones. To go \
         ahead, add --yes"
    );
    let mut report = Report::default();
    let id = start(&*backend, args, &applied, &mut manifest, &mut report).await?;
    if common.no_apply && !args.resume {
        let next = format!("Nothing is locked out yet. Have the manifest applied, and then {resume}.");
        report.next.push(next);
        return report.show(format).map(|()| true);
    }

    let timeout = Duration::from_secs(common.timeout);
    let is_replaced = |record: &AccessRecord| {
        record.lock_outs.contains(&id) && !record.keys.values().any(|hash| record.revoked_keys.contains(hash))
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

    // The status is read again, because only now does it account for every stored key.
    let applied = backend.applied().await?;
    let agency = applied.agencies.get(&name).context("the Agency has disappeared")?;
    let is_ca_key_new = replace_ca_key(&*backend, agency, &id, common.no_apply, &mut manifest, &mut report).await?;
    let started = backups::start(&*backend, &mut manifest, &id, &resume, &mut report).await;
    if let Err(error) = &started {
        report.next.push(format!(
            "New backups have not been started: {}. Correct that, and {resume}.",
            crate::describe_error(error)
        ));
    }
    let are_backups_new = started.unwrap_or(false);
    let is_complete = are_votes_void && is_ca_key_new && are_backups_new;
    report
        .next
        .extend(own_steps(&applied, agency, &name, backend.platform(), &command));
    report.next.extend(keys_without_owner(&*backend, &applied).await);
    report.needs_partners = partner_steps(&applied, agency, &name, &command);
    report.show(format).map(|()| is_complete)
}

/// Writes a new `spec.lockOut` into the manifest, or finds the unfinished one, and applies it. Returns that value.
async fn start(
    backend: &dyn Backend,
    args: &LockOutArgs,
    applied: &NamespaceManifests,
    manifest: &mut AgencyManifest,
    report: &mut Report,
) -> anyhow::Result<String> {
    let live = applied.agencies.get(&manifest.name);
    let id = if args.resume {
        let written = manifest.spec.lock_out.clone();
        let awaits_backups = match &written {
            Some(id) => backups::are_unfinished(backend, applied, id).await?,
            None => false,
        };
        let unfinished = written.filter(|id| manifest.annotations.get(COMPLETED) != Some(id) || awaits_backups);
        unfinished.with_context(|| {
            format!(
                "nothing was done, because the manifest of Agency {} has no unfinished lock-out; doctor shows whether the operator still waits for something. To start another lock-out, give --yes in place of --resume",
                manifest.name
            )
        })?
    } else {
        Timestamp::now().to_string()
    };
    let mut fields: Vec<(&[&str], _)> = vec![];
    if live.and_then(|it| it.spec.lock_out.as_ref()) != Some(&id) {
        fields.push((&["spec", "lockOut"], json!(id)));
        if manifest.spec.client_keys.is_some() || live.is_some_and(|it| it.spec.client_keys.is_some()) {
            fields.push((
                &["spec", "clientKeys"],
                json!({"administrators": [], "applications": []}),
            ));
        }
    }
    let written = manifest.change(backend, &fields).await;
    let written = written.context("the lock-out is NOT complete. Correct the following, and repeat this command")?;
    report.written.extend(written);
    Ok(id)
}

/// Raises `spec.caKey`, unless the lock-out `id` has done so already. Returns whether the key is being replaced.
async fn replace_ca_key(
    backend: &dyn Backend,
    agency: &Agency,
    id: &str,
    no_apply: bool,
    manifest: &mut AgencyManifest,
    report: &mut Report,
) -> anyhow::Result<bool> {
    if manifest.annotations.get(COMPLETED).is_some_and(|it| it == id) {
        return Ok(true);
    }
    let ca_key = agency.status.as_ref().and_then(|it| it.unused_ca_key);
    let fields = [
        (["metadata", "annotations", COMPLETED].as_slice(), json!(id)),
        (
            &["spec", "caKey"],
            json!(ca_key.context("the Agency's status has no unusedCaKey")?),
        ),
    ];
    match manifest.change(backend, &fields).await {
        Ok(files) => {
            report.written.extend(files);
            let apply = "Have the manifest applied again, which generates a new CA key.";
            report.next.extend(no_apply.then(|| apply.to_owned()));
            Ok(true)
        }
        Err(error) => {
            report.next.push(format!(
                "The CA key is not being replaced yet: {}. Correct that and apply the manifest. If the intruder may have put a key \
                 into the HSM, raise spec.caKey once more to skip it.",
                crate::describe_error(&error)
            ));
            Ok(false)
        }
    }
}

/// Returns a step for the keys whose objects do not exist. The operator would use them for a new object of that name.
async fn keys_without_owner(backend: &dyn Backend, applied: &NamespaceManifests) -> Option<String> {
    let stored = match backend.stored_keys().await {
        Ok(stored) => stored,
        Err(error) => {
            return Some(format!(
                "Look for keys that the intruder has added; listing them failed: {error:#}."
            ));
        }
    };
    let unused = stored
        .into_iter()
        .filter(|(_, owner)| applied.get(owner).is_none_or(|it| it.is_external()));
    let unused: Vec<_> = unused.map(|(place, _)| place).collect();
    (!unused.is_empty()).then(|| {
        format!(
            "Delete these keys, or never use their names. No manifest owns them, and the intruder may have put them there for a Node or \
             Agency that you declare later: {}.",
            unused.join(", ")
        )
    })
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
fn own_steps(
    applied: &NamespaceManifests,
    agency: &Agency,
    name: &AgencyName,
    platform: Platform,
    command: &dyn Fn(&str) -> String,
) -> Vec<String> {
    let trust = match platform {
        Platform::Machine => String::new(),
        Platform::Cluster => format!(" Clients with a token also need the new ca.crt from the Secret {name}-sdk."),
    };
    let mut steps = vec![format!(
        "Give your applications new certificates ({}) and new tokens ({}).{trust}",
        command(&format!("sdk {name} --out DIR")),
        command(&format!("token create SUBJECT --as {name}"))
    )];
    for (group, manifest) in &applied.groups {
        let mut settings = manifest.spec.local.iter().flat_map(|it| it.settings.keys());
        if settings.any(|key| key.starts_with("sdk_allowlist.")) {
            steps.push(format!(
                "Put the new public keys of your applications into the sdk_allowlist of Group {group}."
            ));
        }
    }
    let mut nodes = applied.nodes.iter().filter(|(_, it)| it.spec.agency == name.as_str());
    if nodes.any(|(_, it)| it.spec.backup.as_ref().is_some_and(|it| it.target.is_some())) {
        steps.push(
            "Give each node that has a backup target of its own a new encryption key and a new target.".to_owned(),
        );
    }
    if applied.relayers().any(|(_, it)| it.agency == name.as_str()) {
        steps.push(
            "Replace the keys of your relayers, and their credentials for other groups (docs/guides/break-in.md)."
                .to_owned(),
        );
    }
    steps.push(format!(
        "The intruder can have given rights to accounts of his own. In each group, check your lists for send and deploy ({}), and the \
         managers of your contracts.",
        command(&format!("console listPermittedAccounts send {name}"))
    ));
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
fn partner_steps(
    applied: &NamespaceManifests,
    agency: &Agency,
    name: &AgencyName,
    command: &dyn Fn(&str) -> String,
) -> Vec<String> {
    let is_in_hsm = |identity: Identity| {
        let place = agency.status.as_ref().and_then(|it| it.keys.get(&identity.to_string()));
        place.is_some_and(|place| place != KEY_IN_FILE)
    };
    let danger = if is_in_hsm(applied.voting_key(name)) {
        "the intruder may hold votes for FISCO's contracts, and other transactions, that the HSM has signed for later. They stay valid"
    } else {
        "the intruder can have copied it, and can then vote as you through a partner's node"
    };
    let mut steps = vec![format!(
        "The governance key: {danger} until a vote has moved your seat and permissions to a new key. Start that now, with {}. Its \
         phrase also confirms the new CA key.",
        command(&format!("replace-key {name} --yes"))
    )];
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
        steps.push("The chain key, which you hold: each partner must confirm its successor.".to_owned());
    }
    for bridge in applied
        .bridges
        .keys()
        .filter(|it| applied.agents_of(it).any(|agent| agent.agency() == name))
    {
        steps.push(format!(
            "The key of your agent in Bridge {bridge}: follow docs/add-ons/bridge-emergency.md to replace it."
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
